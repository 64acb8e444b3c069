//! A single buffer for the names of all nodes, and for UIDs that are not in canonical form.

use crate::pages::reserve_one_eighth;
use crate::slab::NONE;

/// The position of a text in [`Texts`]. `at` is in units of [`UNIT`] bytes, `len` in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TextRef {
    pub(crate) at: u32,
    pub(crate) len: u32,
}

/// Texts are allocated in units of this many bytes. This lets a text reuse the freed block of a text of similar length,
/// and lets a 32-bit position address 32 GiB.
pub(crate) const UNIT: usize = 8;
/// Each size up to this many units has its own size class. Larger sizes are rounded up to one of eight classes per
/// power of two, so a block is at most an eighth too large.
const EXACT_CLASSES: usize = 32;
/// The number of size classes. With 32-bit lengths, there are 24 powers of two above the exact classes.
const CLASSES: usize = EXACT_CLASSES + 8 * 24;

/// A buffer of texts with a free list for each size class. Each free block stores the position of the next one. If
/// objects are created and deleted at the same rate, the buffer neither grows nor needs compaction.
#[derive(Clone, Debug)]
pub(crate) struct Texts {
    bytes: Vec<u8>,
    free: [u32; CLASSES],
    used_units: usize,
}

impl Texts {
    pub(crate) fn with_capacity_bytes(capacity: usize) -> Texts {
        Texts { bytes: Vec::with_capacity(capacity), free: [NONE; CLASSES], used_units: 0 }
    }

    pub(crate) fn get(&self, text: TextRef) -> &[u8] {
        let start = text.at as usize * UNIT;
        &self.bytes[start..start + text.len as usize]
    }

    /// Stores a text. The caller must check with [`Texts::units`] and [`Texts::units_max`] that there is room.
    pub(crate) fn insert(&mut self, text: &[u8]) -> TextRef {
        let len = u32::try_from(text.len()).unwrap_or(u32::MAX);
        if len == 0 {
            return TextRef { at: 0, len };
        }
        let (class, units) = class_and_units(text.len());
        self.used_units += units;
        let head = self.free[class];
        let at = if head == NONE {
            let at = self.units();
            reserve_one_eighth(&mut self.bytes, units * UNIT);
            self.bytes.resize(self.bytes.len() + units * UNIT, 0);
            u32::try_from(at).unwrap_or(u32::MAX)
        } else {
            let start = head as usize * UNIT;
            let mut next = [0; 4];
            next.copy_from_slice(&self.bytes[start..start + 4]);
            self.free[class] = u32::from_ne_bytes(next);
            head
        };
        let start = at as usize * UNIT;
        self.bytes[start..start + text.len()].copy_from_slice(text);
        TextRef { at, len }
    }

    pub(crate) fn remove(&mut self, text: TextRef) {
        if text.len == 0 {
            return;
        }
        let (class, units) = class_and_units(text.len as usize);
        self.used_units -= units;
        let start = text.at as usize * UNIT;
        self.bytes[start..start + 4].copy_from_slice(&self.free[class].to_ne_bytes());
        self.free[class] = text.at;
    }

    /// Size of the buffer in units, including free blocks.
    pub(crate) fn units(&self) -> usize {
        self.bytes.len() / UNIT
    }

    /// An upper bound on the units needed to store `texts` strings with a total length of `bytes`.
    pub(crate) fn units_max(texts: usize, bytes: usize) -> usize {
        texts + 2 * (bytes / UNIT)
    }

    pub(crate) fn used_bytes(&self) -> usize {
        self.used_units * UNIT
    }

    pub(crate) fn capacity_bytes(&self) -> usize {
        self.bytes.capacity()
    }
}

/// The size class of a text with `len` bytes, and the number of units in a block of this class. `len` must not be 0.
pub(crate) fn class_and_units(len: usize) -> (usize, usize) {
    let units = len.div_ceil(UNIT);
    if units <= EXACT_CLASSES {
        return (units - 1, units);
    }
    // From 33 to 64 units, the sizes are 36, 40, and so on.
    let step = units.next_power_of_two() / 16;
    let steps = units.div_ceil(step);
    (EXACT_CLASSES + 8 * (step.trailing_zeros() as usize - 2) + steps - 9, steps * step)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn freed_places_are_reused() {
        let mut texts = Texts::with_capacity_bytes(0);
        let mut place = texts.insert(b"pod-0000000000");
        let units = texts.units();
        for i in 0..1_000 {
            texts.remove(place);
            place = texts.insert(format!("pod-{i:010}").as_bytes());
        }
        assert_eq!(texts.units(), units);
        texts.remove(place);
        assert_eq!(texts.used_bytes(), 0);
    }

    /// A free block is never reused for a text that does not fit into it.
    #[test]
    fn texts_do_not_overwrite_each_other() {
        let lengths: Vec<usize> =
            (1..=41).chain([64, 65, 72, 73, 128, 129]).map(|units| units * UNIT).collect();
        for &first in &lengths {
            for &second in &lengths {
                let mut texts = Texts::with_capacity_bytes(0);
                let place = texts.insert("a".repeat(first).as_bytes());
                let neighbour = texts.insert(b"neighbour");
                texts.remove(place);
                let place = texts.insert("b".repeat(second).as_bytes());
                assert_eq!(texts.get(neighbour), b"neighbour", "{first} bytes, then {second}");
                assert_eq!(texts.get(place), "b".repeat(second).as_bytes());
            }
        }
    }

    /// Rounding up to a size class must waste little memory, because tenants can choose UIDs of more than a megabyte.
    #[test]
    fn f3_long_text_takes_one_eighth_more_at_most() {
        for len in [257, 289, 513, 1_100_000, u32::MAX as usize] {
            let (class, units) = class_and_units(len);
            assert!(class < CLASSES && len <= units * UNIT, "{len}");
            assert!((units - 1) * UNIT < len + len / 8, "{len}: {units} units");
        }
    }

    proptest! {
        #[test]
        fn texts_keep_their_content(steps in prop::collection::vec((any::<bool>(), ".{0,20}|.{250,600}"), 0..60)) {
            let mut texts = Texts::with_capacity_bytes(0);
            let mut held: Vec<(TextRef, String)> = Vec::new();
            for (remove, text) in steps {
                if remove && !held.is_empty() {
                    let (place, _) = held.swap_remove(text.len() % held.len());
                    texts.remove(place);
                } else {
                    let before = texts.units();
                    held.push((texts.insert(text.as_bytes()), text.clone()));
                    prop_assert!(texts.units() - before <= Texts::units_max(1, text.len()));
                }
                for (place, text) in &held {
                    prop_assert_eq!(texts.get(*place), text.as_bytes());
                }
            }
        }
    }
}

//! The sizes of the largest cascades of the last week (R5h). They show which cascades would have exceeded a given
//! `--cascade-limit`.
//!
//! Objects are counted when a watch shows that they are gone, so it does not matter which garbage collector runs.

use std::cmp::Reverse;
use std::time::Duration;

use gc_graph::{Coordinate, Uid};

use super::{Deletion, Journal};

/// How long the size of a cascade is kept.
pub const SIZES_KEPT: Duration = Duration::from_secs(7 * 86_400);
/// The maximum number of cascades whose sizes are stored. At this limit, the smallest cascades are dropped until half
/// remain.
const SIZES_MAX: usize = 512;

/// The objects that were deleted because of one owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastCascade {
    /// The owner that a user or a controller has deleted.
    pub owner: Coordinate,
    /// The number of deleted objects, not counting the owner.
    pub objects: usize,
    /// When the owner was deleted.
    pub time: String,
}

#[derive(Clone, Debug)]
pub(super) struct Size {
    pub(super) root: Deletion,
    pub(super) objects: usize,
    last_at: Duration,
}

impl Journal {
    /// The recent cascades, largest first. `within` is the maximum time since a cascade last deleted an object.
    pub fn cascades(&self, now: Duration, within: Duration) -> Vec<PastCascade> {
        let recent = self.sizes.values().filter(|size| now.saturating_sub(size.last_at) <= within);
        let mut recent: Vec<&Size> = recent.collect();
        recent.sort_by_key(|size| (Reverse(size.objects), &size.root.uid));
        let describe = |size: &Size| PastCascade {
            owner: size.root.coordinate(),
            objects: size.objects,
            time: self.time(size.root.moment.at),
        };
        recent.into_iter().map(describe).collect()
    }

    /// Counts a removed object towards the size of its cascade.
    pub(super) fn count_in_cascade(&mut self, now: Duration, uid: &Uid) {
        let Some(root) = self.deletion_entry(uid).and_then(|entry| self.causes(entry).pop()) else { return };
        if let Some(size) = self.sizes.get_mut(&root.uid) {
            (size.objects, size.last_at) = (size.objects + 1, now);
            return;
        }
        if SIZES_MAX <= self.sizes.len() {
            let recent =
                self.sizes.drain().filter(|(_, size)| now.saturating_sub(size.last_at) <= SIZES_KEPT);
            let mut recent: Vec<_> = recent.collect();
            recent.sort_by_key(|(_, size)| Reverse((size.objects, size.last_at)));
            self.sizes.extend(recent.into_iter().take(SIZES_MAX / 2));
        }
        self.sizes.insert(root.uid.clone(), Size { root, objects: 1, last_at: now });
    }
}

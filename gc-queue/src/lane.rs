//! The ready items that have the same flow and the same priority, first in, first out.

use std::collections::VecDeque;

use crate::turns::Place;

/// Takes the place of a removed item. No item has this slot.
const GAP: u32 = u32::MAX;

/// A queue of slots (indices into `WorkQueue::entries`) that can remove any slot in amortized constant time.
///
/// All lanes share one vector `positions`, in which `positions[slot] - popped` is the index of a slot in its lane.
#[derive(Debug, Default)]
pub(crate) struct Lane {
    /// Neither the first nor the last element is a [`GAP`].
    slots: VecDeque<u32>,
    /// How many elements were removed from the front of `slots`. The count wraps around on overflow.
    popped: u32,
    gaps: u32,
    /// The place of the lane's flow in the round-robin order. Valid while the lane is not empty.
    pub(crate) place: Place,
}

impl Lane {
    pub(crate) fn len(&self) -> usize {
        self.slots.len() - self.gaps as usize
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    #[inline]
    pub(crate) fn front(&self) -> Option<u32> {
        self.slots.front().copied()
    }

    pub(crate) fn into_slots(self) -> impl Iterator<Item = u32> {
        self.slots.into_iter().filter(|slot| *slot != GAP)
    }

    #[inline]
    pub(crate) fn push(&mut self, slot: u32, positions: &mut Vec<u32>) {
        if positions.len() <= slot as usize {
            positions.resize(slot as usize + 1, 0);
        }
        positions[slot as usize] = self.popped.wrapping_add(self.slots.len() as u32);
        self.slots.push_back(slot);
    }

    #[inline]
    pub(crate) fn pop_front(&mut self) {
        self.slots.pop_front();
        self.popped = self.popped.wrapping_add(1);
        if self.gaps > 0 {
            self.trim();
        }
    }

    /// Removes a slot of this lane, and moves the last slot into its place.
    pub(crate) fn swap_remove(&mut self, slot: u32, positions: &mut [u32]) {
        let position = positions[slot as usize];
        if let Some(&last) = self.slots.back() {
            positions[last as usize] = position;
        }
        self.slots.swap_remove_back(position.wrapping_sub(self.popped) as usize);
        self.trim();
    }

    /// Removes a slot of this lane, and keeps the order of the others.
    pub(crate) fn remove(&mut self, slot: u32, positions: &mut Vec<u32>) {
        let index = positions[slot as usize].wrapping_sub(self.popped);
        self.slots[index as usize] = GAP;
        self.gaps += 1;
        self.trim();
        // While higher priorities occupy all workers, no gap reaches the front, so gaps would add up without a limit.
        if self.gaps as usize > self.len() {
            let empty = Lane { place: self.place, ..Lane::default() };
            for slot in std::mem::replace(self, empty).into_slots() {
                self.push(slot, positions);
            }
        }
    }

    /// Removes the gaps at both ends.
    #[cold]
    fn trim(&mut self) {
        while self.slots.front() == Some(&GAP) {
            self.slots.pop_front();
            self.popped = self.popped.wrapping_add(1);
            self.gaps -= 1;
        }
        while self.slots.back() == Some(&GAP) {
            self.slots.pop_back();
            self.gaps -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn lane_matches_a_list_while_positions_wrap(
            steps in prop::collection::vec((0u8..6, 0u32..20), 0..300)
        ) {
            let mut lane = Lane { popped: u32::MAX - 5, ..Lane::default() };
            let mut positions = Vec::new();
            let mut list: Vec<u32> = Vec::new();
            for (step, slot) in steps {
                match (step, list.iter().position(|other| *other == slot)) {
                    (_, None) => {
                        lane.push(slot, &mut positions);
                        list.push(slot);
                    }
                    (0, Some(_)) => {
                        lane.pop_front();
                        list.remove(0);
                    }
                    (1, Some(index)) => {
                        lane.swap_remove(slot, &mut positions);
                        list.swap_remove(index);
                    }
                    (_, Some(index)) => {
                        lane.remove(slot, &mut positions);
                        list.remove(index);
                    }
                }
                prop_assert_eq!((lane.len(), lane.is_empty()), (list.len(), list.is_empty()));
                prop_assert_eq!(lane.front(), list.first().copied());
            }
            prop_assert_eq!(lane.into_slots().collect::<Vec<u32>>(), list);
        }
    }

    #[test]
    fn gaps_behind_a_starved_item_are_freed() {
        let mut lane = Lane { place: 7, ..Lane::default() };
        let mut positions = Vec::new();
        lane.push(2, &mut positions);
        lane.push(1, &mut positions);
        for round in 0..10_000 {
            lane.push(round % 2, &mut positions);
            lane.remove(1 - round % 2, &mut positions);
            assert!(lane.slots.len() <= 4);
        }
        assert_eq!(lane.place, 7);
    }
}

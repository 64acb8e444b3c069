//! The data that only priorities other than 0 need. A queue allocates it when it gets the first such item.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use hashbrown::HashMap;

use crate::lane::Lane;
use crate::turns::Turns;

/// The priority of items that are added without one.
pub(crate) const DEFAULT: i32 = 0;

#[derive(Debug, Default)]
pub(crate) struct Priorities {
    /// The priority of each slot that is pending or delayed. Any other slot has [`DEFAULT`], or is beyond the end.
    by_slot: Vec<i32>,
    /// For each priority with ready items, the flows of these items in round-robin order.
    turns: BTreeMap<i32, Turns>,
    /// The ready items by priority and flow. No lane is empty.
    lanes: HashMap<(i32, u32), Lane>,
}

impl Priorities {
    pub(crate) fn of(&self, slot: u32) -> i32 {
        self.by_slot.get(slot as usize).copied().unwrap_or(DEFAULT)
    }

    pub(crate) fn set(&mut self, slot: u32, priority: i32) {
        if self.by_slot.len() <= slot as usize {
            self.by_slot.resize(slot as usize + 1, DEFAULT);
        }
        self.by_slot[slot as usize] = priority;
    }

    /// Each slot whose priority is not [`DEFAULT`], with that priority.
    pub(crate) fn slots(&self) -> impl Iterator<Item = (u32, i32)> {
        (0..).zip(self.by_slot.iter().copied()).filter(|(_, priority)| *priority != DEFAULT)
    }

    /// The priorities in `range` that have ready items, with their flows. The highest is first.
    pub(crate) fn descending(&self, range: impl RangeBounds<i32>) -> impl Iterator<Item = (i32, &Turns)> {
        self.turns.range(range).rev().map(|(priority, turns)| (*priority, turns))
    }

    pub(crate) fn lane(&self, priority: i32, flow: u32) -> Option<&Lane> {
        self.lanes.get(&(priority, flow))
    }

    /// All lanes with their priorities, in no particular order.
    pub(crate) fn lanes(&self) -> impl Iterator<Item = (i32, &Lane)> {
        self.lanes.iter().map(|((priority, _), lane)| (*priority, lane))
    }

    /// Calls `change` with a lane and the round-robin order of its priority. Both exist only while they are not empty.
    #[inline(never)]
    pub(crate) fn change(&mut self, priority: i32, flow: u32, change: impl FnOnce(&mut Lane, &mut Turns)) {
        let lane = self.lanes.entry((priority, flow)).or_default();
        let turns = self.turns.entry(priority).or_default();
        change(lane, turns);
        if turns.is_empty() {
            self.turns.remove(&priority);
        }
        if lane.is_empty() {
            self.lanes.remove(&(priority, flow));
        }
    }

    /// All lanes with their flows. The lanes of one priority are in round-robin order.
    pub(crate) fn into_lanes(mut self) -> Vec<(u32, Lane)> {
        let mut lanes = Vec::new();
        for (priority, turns) in self.turns {
            for flow in turns.iter() {
                lanes.push((flow, self.lanes.remove(&(priority, flow)).unwrap_or_default()));
            }
        }
        lanes
    }
}

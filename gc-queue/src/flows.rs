//! Fair queuing of ready items. A flow is a FIFO sub-queue, for example for one tenant. The flow that occupies the
//! fewest workers is served first. If several flows occupy equally few, they take turns.
//!
//! This rule applies within the highest priority that has a ready item. A flow has a [`Lane`] for each priority, but
//! only one count of workers.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use crate::lane::Lane;
use crate::priorities::{self, Priorities};
use crate::turns::Turns;

/// The flow of items that are added without a flow key.
pub(crate) const DEFAULT: u64 = 0;

/// The maximum number of flows that `next` compares to choose an item. `next` stops at the first flow that occupies no
/// worker, so it reaches this limit only if at least this many workers are busy.
const FLOWS_COMPARED_MAX: usize = 128;

#[derive(Debug)]
pub(crate) struct Flows {
    /// Index 0 holds the [`DEFAULT`] flow, which is never removed. Items of that flow need no lookup in `by_key`.
    flows: Vec<Flow>,
    free: Vec<u32>,
    by_key: HashMap<u64, u32>,
    /// The flows with ready items of the default priority, in round-robin order.
    turns: Turns,
    /// `None` while all items have the default priority.
    priorities: Option<Box<Priorities>>,
    /// Lets a [`Lane`] find a ready item without a search.
    positions: Vec<u32>,
    len: usize,
    /// A flow that occupies this many workers gets no further one.
    pub(crate) workers_max: u32,
}

#[derive(Debug, Default)]
struct Flow {
    key: u64,
    /// The flow's ready items of the default priority.
    ready: Lane,
    /// Number of the flow's items in the queue, ready or not. Always 0 for the default flow, which is never removed.
    items: u32,
    /// Number of the flow's items that are being processed.
    processing: u32,
}

/// The item that [`Flows::next`] has chosen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Turn {
    pub(crate) slot: u32,
    pub(crate) priority: i32,
    flow: u32,
}

impl Default for Flows {
    fn default() -> Flows {
        Flows {
            flows: vec![Flow::default()],
            free: Vec::new(),
            by_key: HashMap::new(),
            turns: Turns::default(),
            priorities: None,
            positions: Vec::new(),
            len: 0,
            workers_max: u32::MAX,
        }
    }
}

impl Flows {
    /// Increments the item count of the flow with this key, creating the flow if needed. Returns the flow's index. The
    /// items of the default flow are not counted.
    #[inline]
    pub(crate) fn join(&mut self, key: u64) -> u32 {
        if key == DEFAULT { 0 } else { self.join_counted(key) }
    }

    fn join_counted(&mut self, key: u64) -> u32 {
        let flow = self.by_key.get(&key).copied().unwrap_or_else(|| self.add_flow(key));
        self.flows[flow as usize].items += 1;
        flow
    }

    /// Decrements the flow's item count. When the count reaches zero, removes the flow and returns its key. Does nothing
    /// for the default flow.
    #[inline]
    pub(crate) fn leave(&mut self, flow: u32) -> Option<u64> {
        if flow == 0 { None } else { self.leave_counted(flow) }
    }

    fn leave_counted(&mut self, flow: u32) -> Option<u64> {
        let left = &mut self.flows[flow as usize];
        left.items -= 1;
        if left.items > 0 {
            return None;
        }
        left.ready = Lane::default();
        self.by_key.remove(&left.key);
        self.free.push(flow);
        Some(left.key)
    }

    /// Whether an item stays in `flow` when it is added again with the flow key `key`.
    pub(crate) fn stays(&self, flow: u32, key: u64) -> bool {
        key == DEFAULT || self.flows[flow as usize].key == key
    }

    pub(crate) fn key(&self, flow: u32) -> u64 {
        self.flows[flow as usize].key
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The priority of a slot that is pending or delayed. Any other slot has the default.
    #[inline]
    pub(crate) fn priority(&self, slot: u32) -> i32 {
        self.priorities.as_ref().map_or(priorities::DEFAULT, |priorities| priorities.of(slot))
    }

    /// Sets the priority of an item that is not ready.
    pub(crate) fn set_priority(&mut self, slot: u32, priority: i32) {
        if self.priority(slot) != priority {
            self.priorities.get_or_insert_default().set(slot, priority);
        }
    }

    /// Moves a ready item to the end of its flow in another priority. The other items keep their order.
    pub(crate) fn move_to_priority(&mut self, flow: u32, slot: u32, priority: i32) {
        self.remove(flow, slot);
        self.set_priority(slot, priority);
        self.push(flow, slot);
    }

    /// Appends an item to its flow.
    #[inline]
    pub(crate) fn push(&mut self, flow: u32, slot: u32) {
        self.change(self.priority(slot), flow, move |lane, turns, positions| {
            if lane.is_empty() {
                lane.place = turns.push_back(flow);
            }
            lane.push(slot, positions);
        });
        self.len += 1;
    }

    /// Removes a ready item from its flow. The other items keep their order.
    pub(crate) fn remove(&mut self, flow: u32, slot: u32) {
        self.remove_with(flow, slot, Lane::remove);
    }

    /// Removes a ready item from its flow, and moves the flow's last item of the same priority into the gap.
    pub(crate) fn swap_remove(&mut self, flow: u32, slot: u32) {
        self.remove_with(flow, slot, |lane, slot, positions| lane.swap_remove(slot, positions));
    }

    fn remove_with(&mut self, flow: u32, slot: u32, remove: fn(&mut Lane, u32, &mut Vec<u32>)) {
        self.change(self.priority(slot), flow, |lane, turns, positions| {
            remove(lane, slot, positions);
            if lane.is_empty() {
                turns.remove(lane.place);
            }
        });
        self.len -= 1;
    }

    /// Calls `change` with a lane, the round-robin order of its priority, and `positions`.
    #[inline(always)] // Otherwise the rare branch makes the default priority slower.
    fn change(
        &mut self,
        priority: i32,
        flow: u32,
        change: impl FnOnce(&mut Lane, &mut Turns, &mut Vec<u32>),
    ) {
        let positions = &mut self.positions;
        match &mut self.priorities {
            Some(others) if priority != priorities::DEFAULT => {
                others.change(priority, flow, move |lane, turns| change(lane, turns, positions));
            }
            _ => change(&mut self.flows[flow as usize].ready, &mut self.turns, positions),
        }
    }

    /// Chooses the next item to process. A flow that may have no further worker is passed over, even for a flow whose
    /// items have a lower priority.
    #[inline]
    pub(crate) fn next(&self) -> Option<Turn> {
        let Some(others) = &self.priorities else { return self.next_of_default_priority() };
        let next_of = |(priority, turns)| {
            let flow = self.least_busy(turns)?;
            Some(Turn { slot: others.lane(priority, flow)?.front()?, priority, flow })
        };
        let higher = others.descending(priorities::DEFAULT..).find_map(next_of);
        let not_lower = higher.or_else(|| self.next_of_default_priority());
        not_lower.or_else(|| others.descending(..priorities::DEFAULT).find_map(next_of))
    }

    #[inline]
    fn next_of_default_priority(&self) -> Option<Turn> {
        let flow = self.least_busy(&self.turns)?;
        let slot = self.flows[flow as usize].ready.front()?;
        Some(Turn { slot, priority: priorities::DEFAULT, flow })
    }

    /// The first of the flows that occupy the fewest workers, and that may have one more.
    ///
    /// Plain round-robin order would be unfair, because a flow with slow items would soon occupy all workers.
    #[inline]
    fn least_busy(&self, turns: &Turns) -> Option<u32> {
        let workers = turns.iter().map(|flow| (flow, self.flows[flow as usize].processing));
        let mut best = None;
        let mut fewest = u32::MAX;
        for (flow, workers) in
            workers.filter(|(_, workers)| *workers < self.workers_max).take(FLOWS_COMPARED_MAX)
        {
            if workers < fewest {
                best = Some(flow);
                fewest = workers;
            }
            if workers == 0 {
                break;
            }
        }
        best
    }

    /// The lanes that have ready items, with their priorities.
    fn lanes(&self) -> impl Iterator<Item = (i32, &Lane)> {
        let default = self.turns.iter().map(|flow| (priorities::DEFAULT, &self.flows[flow as usize].ready));
        default.chain(self.priorities.iter().flat_map(|others| others.lanes()))
    }

    /// The first ready item of each flow in each priority.
    pub(crate) fn fronts(&self) -> impl Iterator<Item = u32> {
        self.lanes().filter_map(|(_, lane)| lane.front())
    }

    pub(crate) fn len_by_priority(&self) -> BTreeMap<i32, usize> {
        let mut lens = BTreeMap::new();
        for (priority, lane) in self.lanes() {
            *lens.entry(priority).or_default() += lane.len();
        }
        lens
    }

    /// Removes the item that [`Flows::next`] returned, and counts it as being processed. Its flow moves to the back of
    /// the round-robin order.
    #[inline]
    pub(crate) fn start(&mut self, turn: Turn) {
        let Turn { slot, priority, flow } = turn;
        self.flows[flow as usize].processing += 1;
        self.change(priority, flow, move |lane, turns, _| {
            lane.pop_front();
            if lane.is_empty() {
                turns.remove(lane.place);
            } else {
                turns.move_to_back(lane.place);
            }
        });
        if priority != priorities::DEFAULT {
            self.set_priority(slot, priorities::DEFAULT);
        }
        self.len -= 1;
    }

    /// Records that an item of this flow is no longer being processed.
    pub(crate) fn finish(&mut self, flow: u32) {
        self.flows[flow as usize].processing -= 1;
    }

    /// Records that an item has changed its flow while it is being processed.
    pub(crate) fn move_processing(&mut self, from: u32, to: u32) {
        self.finish(from);
        self.flows[to as usize].processing += 1;
    }

    /// Updates the slots after the queue has compacted its entries, and compacts the flows. Keeps the order, and frees
    /// unused memory. Returns the new index for each old index of a flow.
    pub(crate) fn renumber(&mut self, new_slots: &[u32]) -> Vec<u32> {
        let empty = Flows { workers_max: self.workers_max, ..Flows::default() };
        let mut old = std::mem::replace(self, empty);
        self.flows[0].processing = old.flows[0].processing;
        let mut new_flows = vec![0; old.flows.len()];
        for (flow, new) in old.flows.iter().zip(&mut new_flows).filter(|(flow, _)| flow.items > 0) {
            *new = self.add_flow(flow.key);
            self.flows[*new as usize] = Flow { ready: Lane::default(), ..*flow };
        }
        // The priorities come first, because `push` reads them.
        let others = old.priorities.unwrap_or_default();
        for (slot, priority) in others.slots() {
            self.set_priority(new_slots[slot as usize], priority);
        }
        let mut lanes = others.into_lanes();
        for flow in old.turns.iter() {
            lanes.push((flow, std::mem::take(&mut old.flows[flow as usize].ready)));
        }
        for (flow, lane) in lanes {
            for slot in lane.into_slots() {
                self.push(new_flows[flow as usize], new_slots[slot as usize]);
            }
        }
        new_flows
    }

    fn add_flow(&mut self, key: u64) -> u32 {
        let flow = Flow { key, ..Flow::default() };
        let index = match self.free.pop() {
            Some(index) => {
                self.flows[index as usize] = flow;
                index
            }
            None => {
                self.flows.push(flow);
                // There are at most as many flows as items, so 32 bits are enough.
                u32::try_from(self.flows.len() - 1).unwrap_or(0)
            }
        };
        self.by_key.insert(key, index);
        index
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pop(flows: &mut Flows) -> Option<u32> {
        let turn = flows.next()?;
        flows.start(turn);
        Some(turn.slot)
    }

    fn pop_all(flows: &mut Flows) -> Vec<u32> {
        std::iter::from_fn(|| pop(flows)).collect()
    }

    #[test]
    fn f2_flows_take_turns_and_keep_their_order() {
        let mut flows = Flows::default();
        let (many, few) = (flows.join(7), flows.join(8));
        (0..5).for_each(|slot| flows.push(many, slot));
        (10..12).for_each(|slot| flows.push(few, slot));
        flows.push(0, 20);
        assert_eq!(flows.len(), 8);
        assert_eq!(pop_all(&mut flows), [0, 10, 20, 1, 11, 2, 3, 4]);
    }

    #[test]
    fn f2_dropped_items_do_not_reorder_others() {
        let mut flows = Flows::default();
        let (odd, even) = (flows.join(1), flows.join(2));
        (0..10).for_each(|slot| flows.push(if slot % 2 == 1 { odd } else { even }, slot));
        (0..5).for_each(|slot| flows.remove(if slot % 2 == 1 { odd } else { even }, slot));
        flows.renumber(&[0, 0, 0, 0, 0, 0, 1, 2, 3, 4]);
        assert_eq!(flows.len(), 5);
        assert_eq!(pop_all(&mut flows), [1, 0, 3, 2, 4]);
    }

    #[test]
    fn f2_items_are_found_after_any_change() {
        let mut flows = Flows::default();
        (0..10).for_each(|slot| flows.push(0, slot));
        assert_eq!([pop(&mut flows), pop(&mut flows)], [Some(0), Some(1)]);
        [3, 9, 7].into_iter().for_each(|slot| flows.swap_remove(0, slot));
        flows.remove(0, 2);
        flows.renumber(&[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        flows.swap_remove(0, 4);
        assert_eq!((flows.len(), pop_all(&mut flows)), (3, vec![8, 6, 5]));
    }

    #[test]
    fn only_items_with_priorities_need_their_memory() {
        let mut flows = Flows::default();
        flows.set_priority(0, priorities::DEFAULT);
        flows.push(0, 0);
        assert!(flows.priorities.is_none());
        flows.move_to_priority(0, 0, 5);
        assert_eq!(pop_all(&mut flows), [0]);
        assert_eq!(flows.lanes().count(), 0);
        flows.renumber(&[0]);
        assert!(flows.priorities.is_none());
    }

    #[test]
    fn f3_empty_flows_are_removed() {
        let mut flows = Flows::default();
        for key in 1..1_000 {
            let flow = flows.join(key);
            assert_eq!(flows.leave(flow), Some(key));
        }
        assert_eq!((flows.flows.len(), flows.by_key.len()), (2, 0));
    }
}

//! Fair queuing of ready items. A flow is a FIFO sub-queue, for example for one tenant. The flow that occupies the
//! fewest workers is served first. If several flows occupy equally few, they take turns.

use std::collections::VecDeque;

use hashbrown::HashMap;

use crate::rate_limiter::RateLimiter;

/// The flow of items that are added without a flow key.
pub(crate) const DEFAULT: u64 = 0;

/// When only the default flow remains, `Flows::flows` shrinks to this capacity.
const FLOWS_KEPT: usize = 64;

/// The maximum number of flows that `next` compares to choose an item. `next` stops at the first flow that occupies no
/// worker, so it reaches this limit only if at least this many workers are busy.
const FLOWS_COMPARED_MAX: usize = 128;

#[derive(Debug, Default)]
pub(crate) struct Flows {
    /// Index 0 holds the [`DEFAULT`] flow, which is never removed. Items of that flow need no lookup in `by_key`.
    flows: Vec<Flow>,
    free: Vec<u32>,
    by_key: HashMap<u64, u32>,
    /// The flows with ready items, in round-robin order.
    turns: VecDeque<u32>,
    /// Lets `remove` find a ready item without a search. `positions[slot] - Flow::popped` is the item's index in
    /// `Flow::ready`.
    positions: Vec<u32>,
    len: usize,
    /// The rate limiter that each new flow copies, so that the failures of one flow do not delay the retries of others.
    rate_limiter: RateLimiter,
}

#[derive(Debug)]
struct Flow {
    key: u64,
    /// The slots (indices into `WorkQueue::entries`) of the flow's ready items.
    ready: VecDeque<u32>,
    /// How many items were removed from the front of `ready`. The count wraps around on overflow.
    popped: u32,
    /// Number of the flow's items in the queue, ready or not. Always 0 for the default flow, which is never removed.
    items: u32,
    /// Number of the flow's items that are being processed.
    processing: u32,
    rate_limiter: RateLimiter,
}

impl Flows {
    pub(crate) fn new(rate_limiter: RateLimiter) -> Flows {
        let mut flows = Flows { rate_limiter, ..Flows::default() };
        flows.flows.push(flows.new_flow(DEFAULT));
        flows
    }

    /// Increments the item count of the flow with this key, creating the flow if needed. Returns the flow's index. The
    /// items of the default flow are not counted.
    pub(crate) fn join(&mut self, key: u64) -> u32 {
        if key == DEFAULT {
            return 0;
        }
        let flow = self.by_key.get(&key).copied().unwrap_or_else(|| self.add_flow(key));
        self.flows[flow as usize].items += 1;
        flow
    }

    /// Decrements the flow's item count, and removes the flow when the count reaches zero. Does nothing for the default
    /// flow.
    pub(crate) fn leave(&mut self, flow: u32) {
        if flow == 0 {
            return;
        }
        let left = &mut self.flows[flow as usize];
        left.items -= 1;
        if left.items == 0 {
            left.ready = VecDeque::new();
            self.by_key.remove(&left.key);
            self.free.push(flow);
            if self.by_key.is_empty() {
                self.flows.truncate(1);
                self.flows.shrink_to(FLOWS_KEPT);
                (self.free, self.by_key) = (Vec::new(), HashMap::new());
            }
        }
    }

    /// Whether an item stays in `flow` when it is added again with the flow key `key`.
    pub(crate) fn stays(&self, flow: u32, key: u64) -> bool {
        key == DEFAULT || self.flows[flow as usize].key == key
    }

    pub(crate) fn rate_limiter(&mut self, flow: u32) -> &mut RateLimiter {
        &mut self.flows[flow as usize].rate_limiter
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Appends an item to its flow.
    pub(crate) fn push(&mut self, flow: u32, slot: u32) {
        let Flow { ready, popped, .. } = &mut self.flows[flow as usize];
        if ready.is_empty() {
            self.turns.push_back(flow);
        }
        if self.positions.len() <= slot as usize {
            self.positions.resize(slot as usize + 1, 0);
        }
        self.positions[slot as usize] = popped.wrapping_add(ready.len() as u32);
        ready.push_back(slot);
        self.len += 1;
    }

    /// Removes a ready item from its flow, and moves the flow's last item into the gap.
    pub(crate) fn remove(&mut self, flow: u32, slot: u32) {
        let Flow { ready, popped, .. } = &mut self.flows[flow as usize];
        let position = self.positions[slot as usize];
        if let Some(&last) = ready.back() {
            self.positions[last as usize] = position;
        }
        ready.swap_remove_back(position.wrapping_sub(*popped) as usize);
        if ready.is_empty() {
            self.turns.retain(|other| *other != flow);
        }
        self.len -= 1;
    }

    /// Chooses the next item to process. Returns its flow's index in `turns` (for [`Flows::start`]) and its slot.
    ///
    /// Plain round-robin order would be unfair, because a flow with slow items would soon occupy all workers.
    pub(crate) fn next(&self) -> Option<(usize, u32)> {
        if self.turns.len() == 1 {
            return Some((0, *self.flows[self.turns[0] as usize].ready.front()?));
        }
        let mut best: Option<(usize, &Flow)> = None;
        for (turn, flow) in self.turns.iter().take(FLOWS_COMPARED_MAX).enumerate() {
            let flow = &self.flows[*flow as usize];
            if best.is_none_or(|(_, best)| flow.processing < best.processing) {
                best = Some((turn, flow));
            }
            if flow.processing == 0 {
                break;
            }
        }
        best.and_then(|(turn, flow)| Some((turn, *flow.ready.front()?)))
    }

    /// The first ready item of each flow.
    pub(crate) fn fronts(&self) -> impl Iterator<Item = u32> {
        self.turns.iter().filter_map(|flow| self.flows[*flow as usize].ready.front().copied())
    }

    /// Removes the item that [`Flows::next`] returned, and counts it as being processed. Its flow moves to the back of
    /// the round-robin order.
    pub(crate) fn start(&mut self, turn: usize) {
        let flow = self.turns[turn];
        let Flow { ready, popped, processing, .. } = &mut self.flows[flow as usize];
        ready.pop_front();
        *popped = popped.wrapping_add(1);
        *processing += 1;
        // If only one flow has ready items, avoid `VecDeque::remove`, the slowest step of this function.
        match (self.turns.len(), ready.is_empty()) {
            (1, true) => self.turns.clear(),
            (1, false) => {}
            (_, is_empty) => {
                self.turns.remove(turn);
                self.turns.extend((!is_empty).then_some(flow));
            }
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

    /// Replaces each ready slot with the result of `new_slot`, or drops it if the result is `None`. Keeps the order,
    /// and frees unused memory.
    pub(crate) fn rebuild(&mut self, new_slot: impl Fn(u32) -> Option<u32>) {
        let ready: Vec<_> = self.flows.iter_mut().map(|flow| std::mem::take(&mut flow.ready)).collect();
        (self.len, self.positions) = (0, Vec::new());
        for flow in std::mem::take(&mut self.turns) {
            for slot in ready[flow as usize].iter().copied().filter_map(&new_slot) {
                self.push(flow, slot);
            }
        }
    }

    fn add_flow(&mut self, key: u64) -> u32 {
        let flow = self.new_flow(key);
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

    fn new_flow(&self, key: u64) -> Flow {
        let rate_limiter = self.rate_limiter.clone();
        Flow { key, ready: VecDeque::new(), popped: 0, items: 0, processing: 0, rate_limiter }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pop(flows: &mut Flows) -> Option<u32> {
        let (turn, slot) = flows.next()?;
        flows.start(turn);
        Some(slot)
    }

    fn pop_all(flows: &mut Flows) -> Vec<u32> {
        std::iter::from_fn(|| pop(flows)).collect()
    }

    #[test]
    fn f2_flows_take_turns_and_keep_their_order() {
        let mut flows = Flows::new(RateLimiter::default());
        let (many, few) = (flows.join(7), flows.join(8));
        (0..5).for_each(|slot| flows.push(many, slot));
        (10..12).for_each(|slot| flows.push(few, slot));
        flows.push(0, 20);
        assert_eq!((flows.next(), flows.len()), (Some((0, 0)), 8));
        assert_eq!(pop_all(&mut flows), [0, 10, 20, 1, 11, 2, 3, 4]);
    }

    #[test]
    fn f2_dropped_items_do_not_reorder_others() {
        let mut flows = Flows::new(RateLimiter::default());
        let (odd, even) = (flows.join(1), flows.join(2));
        (0..10).for_each(|slot| flows.push(if slot % 2 == 1 { odd } else { even }, slot));
        flows.rebuild(|slot| slot.checked_sub(5));
        assert_eq!(flows.len(), 5);
        assert_eq!(pop_all(&mut flows), [1, 0, 3, 2, 4]);
    }

    #[test]
    fn f2_items_are_found_after_any_change() {
        let mut flows = Flows::new(RateLimiter::default());
        flows.flows[0].popped = u32::MAX - 2;
        (0..10).for_each(|slot| flows.push(0, slot));
        assert_eq!([pop(&mut flows), pop(&mut flows)], [Some(0), Some(1)]);
        [3, 9, 7].into_iter().for_each(|slot| flows.remove(0, slot));
        flows.rebuild(|slot| (slot != 2).then_some(slot));
        flows.remove(0, 4);
        assert_eq!((flows.len(), pop_all(&mut flows)), (3, vec![8, 6, 5]));
    }

    #[test]
    fn f3_empty_flows_are_removed() {
        let mut flows = Flows::new(RateLimiter::default());
        for key in 1..1_000 {
            let flow = flows.join(key);
            flows.leave(flow);
        }
        assert_eq!((flows.flows.len(), flows.free.len(), flows.by_key.capacity()), (1, 0, 0));
        let many: Vec<u32> = (1..1_000).map(|key| flows.join(key)).collect();
        many.into_iter().for_each(|flow| flows.leave(flow));
        assert_eq!((flows.flows.len(), flows.free.len(), flows.by_key.capacity()), (1, 0, 0));
        assert!(flows.flows.capacity() <= FLOWS_KEPT);
    }
}

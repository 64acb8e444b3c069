//! Compares the queue with a simple reference model that uses linear searches.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_queue::{AddOptions, Delay, Limit, RateLimiter, TokenBucket, WorkQueue};
use proptest::prelude::*;

const ITEMS: u16 = 8;
const BACK_OFF_MAX: Duration = Duration::from_millis(20);
/// The time between two tokens, of which a bucket holds two.
const INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Debug)]
enum Step {
    Add(u16),
    AddAfter(u16, Duration),
    AddRateLimited(u16),
    AddWith(u16, AddOptions),
    RescheduleAfter(u16, Duration),
    Drop(u16),
    Remove(u16),
    Get,
    Done(u16),
    Forget(u16),
    Pass(Duration),
    ShutDown,
    ShutDownNow,
}

fn options() -> impl Strategy<Value = AddOptions> {
    let delay = prop_oneof![
        3 => Just(Delay::None),
        1 => (0u64..40).prop_map(|ms| Delay::For(Duration::from_millis(ms))),
        1 => Just(Delay::RateLimited),
    ];
    (-2..=2, 0u64..3, delay).prop_map(|(priority, flow, delay)| AddOptions {
        priority,
        flow,
        delay,
        ..AddOptions::default()
    })
}

fn step_with_options() -> impl Strategy<Value = Step> {
    prop_oneof![step(), (0..ITEMS, options()).prop_map(|(item, options)| Step::AddWith(item, options))]
}

fn step() -> impl Strategy<Value = Step> {
    let item = 0..ITEMS;
    let delay = (0u64..40).prop_map(Duration::from_millis);
    prop_oneof![
        6 => item.clone().prop_map(Step::Add),
        4 => (item.clone(), delay.clone()).prop_map(|(item, delay)| Step::AddAfter(item, delay)),
        4 => item.clone().prop_map(Step::AddRateLimited),
        2 => (item.clone(), delay.clone()).prop_map(|(item, delay)| Step::RescheduleAfter(item, delay)),
        1 => item.clone().prop_map(Step::Drop),
        1 => item.clone().prop_map(Step::Remove),
        10 => Just(Step::Get),
        9 => item.clone().prop_map(Step::Done),
        2 => item.prop_map(Step::Forget),
        6 => delay.prop_map(Step::Pass),
        1 => prop_oneof![Just(Step::ShutDown), Just(Step::ShutDownNow)],
    ]
}

fn limiter() -> RateLimiter {
    RateLimiter::new(Limit::MaxOf(vec![
        Limit::Exponential { base: Duration::from_millis(1), max: BACK_OFF_MAX },
        Limit::TokenBucket(TokenBucket::every(INTERVAL, 2)),
    ]))
}

/// A time, and a number that orders equal times.
type Moment = (Duration, usize);

#[derive(Default)]
struct Item {
    pending: bool,
    processing: bool,
    timer: Option<Moment>,
    /// The end of the back-off, if the item waits for a retry.
    retry: Option<Moment>,
    requeues: u32,
    priority: i32,
    /// The priority with which the item was last handed out.
    started_priority: i32,
    flow: u64,
}

impl Item {
    fn is_waiting(&self) -> bool {
        self.timer.is_some() || self.retry.is_some()
    }

    fn is_added(&self) -> bool {
        self.pending || self.is_waiting()
    }

    fn is_in_queue(&self) -> bool {
        self.is_added() || self.processing
    }
}

/// A priority and a flow.
type Lane = (i32, u64);

struct Model {
    items: BTreeMap<u16, Item>,
    ready: Vec<u16>,
    /// The lanes with ready items, in round-robin order.
    turns: Vec<Lane>,
    /// When each bucket is full again. If the bucket is shared, only flow 0 has one.
    full_at: BTreeMap<u64, Duration>,
    is_shared: bool,
    workers_per_flow: usize,
    now: Duration,
    calls: usize,
    adds: u64,
    dropped: u64,
    /// The items that `shut_down_now` must return.
    undone: BTreeSet<u16>,
    shut_down: bool,
}

impl Model {
    fn new(is_shared: bool, workers_per_flow: usize) -> Self {
        let items = (0..ITEMS).map(|item| (item, Item::default())).collect();
        let (ready, now) = (Vec::new(), Duration::ZERO);
        Self {
            items,
            ready,
            turns: Vec::new(),
            full_at: BTreeMap::new(),
            workers_per_flow,
            undone: BTreeSet::new(),
            now,
            calls: 0,
            adds: 0,
            dropped: 0,
            is_shared,
            shut_down: false,
        }
    }

    fn item(&mut self, item: u16) -> &mut Item {
        self.items.entry(item).or_default()
    }

    fn bucket(&self, item: u16) -> u64 {
        if self.is_shared { 0 } else { self.items[&item].flow }
    }

    fn lane(&self, item: u16) -> Lane {
        (self.items[&item].priority, self.items[&item].flow)
    }

    fn push(&mut self, item: u16) {
        self.ready.push(item);
        if !self.turns.contains(&self.lane(item)) {
            self.turns.push(self.lane(item));
        }
    }

    fn remove_ready(&mut self, item: u16) {
        self.ready.retain(|other| *other != item);
        let lane = self.lane(item);
        if !self.ready.iter().any(|other| self.lane(*other) == lane) {
            self.turns.retain(|other| *other != lane);
        }
    }

    /// Resets the items that have left the queue.
    fn clean_up(&mut self) {
        for state in self.items.values_mut() {
            if !state.is_added() {
                state.priority = 0;
            }
            if !state.is_in_queue() {
                state.flow = 0;
            }
        }
    }

    fn move_to_flow(&mut self, item: u16, flow: u64) {
        let now = self.now;
        if !self.is_shared
            && let Some((at, _)) = &mut self.item(item).retry
        {
            *at = now.max(*at);
        }
        let Some(index) = self.ready.iter().position(|other| *other == item) else {
            self.item(item).flow = flow;
            return;
        };
        let last = self.ready.iter().rposition(|other| self.lane(*other) == self.lane(item));
        self.ready.swap(index, last.unwrap_or(index));
        self.remove_ready(item);
        self.item(item).flow = flow;
        self.push(item);
    }

    fn request_priority(&mut self, item: u16, priority: i32) {
        if self.item(item).is_added() && priority <= self.item(item).priority {
            return;
        }
        let is_ready = self.ready.contains(&item);
        if is_ready {
            self.remove_ready(item);
        }
        self.item(item).priority = priority;
        if is_ready {
            self.push(item);
        }
    }

    fn keep_priority(&mut self, item: u16) {
        let state = self.item(item);
        if state.processing && !state.is_added() {
            state.priority = state.started_priority;
        }
    }

    fn add_with(&mut self, item: u16, options: AddOptions) -> bool {
        self.admit(item, |model| {
            if options.flow != 0 && options.flow != model.item(item).flow {
                model.move_to_flow(item, options.flow);
            }
            if options.priority == 0 && options.delay != Delay::None {
                model.keep_priority(item);
            } else {
                model.request_priority(item, options.priority);
            }
            match options.delay {
                Delay::None => model.add(item),
                Delay::For(delay) => model.wait(item, delay),
                Delay::RateLimited => model.add_rate_limited(item),
                other => unreachable!("the model lacks {other:?}"),
            }
        })
    }

    fn drop_item(&mut self, item: u16) -> bool {
        let is_dropped = self.item(item).is_added() && !self.item(item).processing;
        if is_dropped {
            self.remove_ready(item);
            *self.item(item) = Item::default();
            self.dropped += 1;
        }
        is_dropped
    }

    /// Calls `add` unless the queue is shut down. Returns whether the item has become ready.
    fn admit(&mut self, item: u16, add: impl FnOnce(&mut Self)) -> bool {
        let was_ready = self.ready.contains(&item);
        if !self.shut_down {
            add(self);
        } else if !self.item(item).pending {
            self.dropped += 1;
            self.undone.insert(item);
        }
        !was_ready && self.ready.contains(&item)
    }

    fn add(&mut self, item: u16) {
        (self.item(item).timer, self.item(item).retry) = (None, None);
        if !self.item(item).pending {
            self.item(item).pending = true;
            self.adds += 1;
            if !self.item(item).processing {
                self.push(item);
            }
        }
    }

    /// The earlier of `old` and the moment after `delay`.
    fn earlier(&mut self, old: Option<Moment>, delay: Duration) -> Option<Moment> {
        self.calls += 1;
        old.into_iter().chain([(self.now + delay, self.calls)]).min()
    }

    fn wait(&mut self, item: u16, delay: Duration) {
        if delay.is_zero() {
            self.add(item);
        } else if !self.item(item).pending {
            self.item(item).timer = self.earlier(self.items[&item].timer, delay);
        }
    }

    fn add_rate_limited(&mut self, item: u16) {
        let back_off = Duration::from_millis(1 << self.item(item).requeues.min(10)).min(BACK_OFF_MAX);
        self.item(item).requeues += 1;
        if !self.item(item).pending {
            self.item(item).retry = self.earlier(self.items[&item].retry, back_off);
            self.pass(Duration::ZERO);
        }
    }

    /// The next delay to end: when, of which item, and whether it takes a token.
    fn next_due(&self) -> Option<(Moment, u16, bool)> {
        let timers = self.items.iter().filter_map(|(&item, state)| Some((state.timer?, item, false)));
        let retries = self.items.iter().filter_map(|(&item, state)| {
            let (at, call) = state.retry?;
            let bucket = self.bucket(item);
            let is_ahead = |(other, its): (&u16, &Item)| {
                self.bucket(*other) == bucket && its.retry.is_some_and(|retry| retry < (at, call))
            };
            let token_at = self.full_at.get(&bucket).map_or(at, |full_at| full_at.saturating_sub(INTERVAL));
            (!self.items.iter().any(is_ahead)).then_some(((at.max(token_at), call), item, true))
        });
        timers.chain(retries).min()
    }

    fn pass(&mut self, time: Duration) {
        self.now += time;
        while let Some(((at, _), item, takes_token)) = self.next_due().filter(|due| due.0.0 <= self.now) {
            if takes_token {
                let full_at = self.full_at.entry(self.bucket(item)).or_default();
                *full_at = at.max(*full_at) + INTERVAL;
            }
            self.add(item);
        }
    }

    fn next_lane(&self) -> Option<Lane> {
        let workers = |flow| self.count(|state| state.processing && state.flow == flow);
        let open = self.turns.iter().filter(|(_, flow)| workers(*flow) < self.workers_per_flow);
        open.min_by_key(|(priority, flow)| (-priority, workers(*flow))).copied()
    }

    fn get(&mut self) -> Option<u16> {
        let lane = self.next_lane()?;
        let item = *self.ready.iter().find(|item| self.lane(**item) == lane)?;
        self.turns.retain(|other| *other != lane);
        self.turns.push(lane);
        self.remove_ready(item);
        let state = self.item(item);
        assert!(!state.processing, "never with two workers");
        (state.pending, state.processing) = (false, true);
        state.started_priority = lane.0;
        Some(item)
    }

    fn done(&mut self, item: u16) -> bool {
        let was = std::mem::take(&mut self.item(item).processing);
        if was && self.item(item).pending {
            self.push(item);
        }
        was
    }

    fn shut_down(&mut self, is_dropped: fn(&Item) -> bool) {
        self.shut_down = true;
        for item in 0..ITEMS {
            if is_dropped(self.item(item)) {
                self.undone.insert(item);
                if !self.drop_item(item) {
                    self.dropped += 1;
                    let state = self.item(item);
                    (state.pending, state.timer, state.retry) = (false, None, None);
                }
            }
        }
    }

    fn next_ready(&self) -> Option<Duration> {
        if self.next_lane().is_some() { Some(self.now) } else { Some(self.next_due()?.0.0) }
    }

    fn count(&self, which: impl Fn(&Item) -> bool) -> usize {
        self.items.values().filter(|state| which(state)).count()
    }
}

/// Applies the step to the queue and to the model, and compares their results.
fn take(queue: &mut WorkQueue<u16>, model: &mut Model, step: &Step) -> Result<(), TestCaseError> {
    let now = model.now;
    let plain = |delay| AddOptions { delay, ..AddOptions::default() };
    match *step {
        Step::Add(item) => prop_assert_eq!(queue.add(now, item), model.add_with(item, plain(Delay::None))),
        Step::AddAfter(item, delay) => {
            let expected = model.add_with(item, plain(Delay::For(delay)));
            prop_assert_eq!(queue.add_after(now, item, delay), expected);
        }
        Step::AddRateLimited(item) => {
            prop_assert_eq!(
                queue.add_rate_limited(now, item),
                model.add_with(item, plain(Delay::RateLimited))
            );
        }
        Step::AddWith(item, options) => {
            prop_assert_eq!(queue.add_with(now, item, options), model.add_with(item, options));
        }
        Step::Drop(item) => {
            queue.retain(|other| *other != item);
            model.drop_item(item);
        }
        Step::Remove(item) => prop_assert_eq!(queue.remove(&item), model.drop_item(item)),
        Step::RescheduleAfter(item, delay) => {
            let expected = model.admit(item, |model| {
                model.keep_priority(item);
                (model.item(item).timer, model.item(item).retry) = (None, None);
                model.wait(item, delay);
            });
            prop_assert_eq!(queue.reschedule_after(now, item, delay), expected);
        }
        Step::Get => prop_assert_eq!(queue.get(now), model.get()),
        Step::Done(item) => prop_assert_eq!(queue.done(now, &item), model.done(item)),
        Step::Forget(item) => {
            queue.forget(&item);
            model.item(item).requeues = 0;
        }
        Step::Pass(time) => {
            model.pass(time);
            queue.advance_to(model.now);
        }
        Step::ShutDown => {
            queue.shut_down();
            model.shut_down(Item::is_waiting);
        }
        Step::ShutDownNow => {
            let mut undone = queue.shut_down_now();
            undone.sort_unstable();
            model.shut_down(Item::is_added);
            prop_assert_eq!(undone, Vec::from_iter(std::mem::take(&mut model.undone)));
        }
    }
    // A retry that has moved to another flow may find a token there.
    model.pass(Duration::ZERO);
    queue.advance_to(model.now);
    model.clean_up();
    Ok(())
}

fn compare(queue: &mut WorkQueue<u16>, model: &Model) -> Result<(), TestCaseError> {
    prop_assert_eq!((queue.len(), queue.is_empty()), (model.ready.len(), model.ready.is_empty()));
    let mut by_priority = BTreeMap::new();
    for item in &model.ready {
        *by_priority.entry(model.items[item].priority).or_default() += 1;
    }
    prop_assert_eq!(queue.len_by_priority(), by_priority);
    prop_assert_eq!(queue.waiting_len(), model.count(Item::is_waiting));
    prop_assert_eq!(queue.processing_len(), model.count(|state| state.processing));
    prop_assert_eq!(queue.next_ready(model.now), model.next_ready());
    let drained = model.shut_down && model.ready.is_empty() && queue.processing_len() == 0;
    prop_assert_eq!(queue.is_drained(), drained);
    for (item, state) in &model.items {
        prop_assert_eq!(queue.num_requeues(item), state.requeues, "item {}", item);
    }
    let metrics = queue.metrics(model.now);
    prop_assert_eq!(metrics.depth, model.ready.len());
    prop_assert_eq!(metrics.pending_again, model.count(|state| state.pending && state.processing));
    prop_assert_eq!(metrics.adds_total, model.adds);
    prop_assert_eq!(metrics.dropped_total, model.dropped);
    Ok(())
}

/// Makes the queue grow and then free its memory, which must change nothing about the other items.
fn burst(queue: &mut WorkQueue<u16>, model: &mut Model) {
    if !model.shut_down {
        (100..1_200).for_each(|item| _ = queue.add_after(model.now, item, INTERVAL));
        queue.retain(|item| *item < ITEMS);
        model.dropped += 1_100;
    }
}

/// After each operation, the queue and the model must have the same result, counts and metrics.
fn run(steps: &[Step], mut model: Model, burst_before: usize) -> Result<(), TestCaseError> {
    let queue = WorkQueue::new(if model.is_shared { limiter().shared_by_flows() } else { limiter() });
    let mut queue = queue.with_max_workers_per_flow(model.workers_per_flow);
    for (index, step) in steps.iter().enumerate() {
        if index == burst_before {
            burst(&mut queue, &mut model);
        }
        take(&mut queue, &mut model, step)?;
        compare(&mut queue, &model)?;
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn q1_the_queue_agrees_with_the_model(steps in prop::collection::vec(step(), 1..120)) {
        run(&steps, Model::new(false, usize::MAX), usize::MAX)?;
    }

    #[test]
    fn priorities_and_flows_agree_with_the_model(
        steps in prop::collection::vec(step_with_options(), 1..120),
        is_shared: bool,
        workers_per_flow in prop::sample::select(&[1, 2, usize::MAX]),
        burst_before in 0usize..200,
    ) {
        run(&steps, Model::new(is_shared, workers_per_flow), burst_before)?;
    }
}

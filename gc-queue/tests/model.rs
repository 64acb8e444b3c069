//! Compares the queue with a simple reference model that uses linear searches.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_queue::{AddOptions, Delay, Limit, RateLimiter, TokenBucket, WorkQueue};
use proptest::prelude::*;

const ITEMS: u8 = 8;

#[derive(Clone, Debug)]
enum Step {
    Add(u8),
    AddAfter(u8, Duration),
    AddRateLimited(u8),
    AddWith(u8, AddOptions),
    RescheduleAfter(u8, Duration),
    Drop(u8),
    Get,
    Done(u8),
    Forget(u8),
    Pass(Duration),
    ShutDown,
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
        10 => Just(Step::Get),
        9 => item.clone().prop_map(Step::Done),
        2 => item.prop_map(Step::Forget),
        6 => delay.prop_map(Step::Pass),
        1 => Just(Step::ShutDown),
    ]
}

fn limiter() -> RateLimiter {
    RateLimiter::new(Limit::MaxOf(vec![
        Limit::Exponential { base: Duration::from_millis(1), max: Duration::from_millis(20) },
        Limit::TokenBucket(TokenBucket::per_second(20, 2)),
    ]))
}

#[derive(Default)]
struct Item {
    pending: bool,
    processing: bool,
    /// Set while the item is delayed: its due time, a sequence number that orders items with the same due time, and
    /// whether the item holds a rate-limit token.
    waiting: Option<(Duration, usize, bool)>,
    requeues: u32,
    priority: i32,
    /// The priority with which the item was last handed out.
    started_priority: i32,
    flow: u64,
}

impl Item {
    fn is_added(&self) -> bool {
        self.pending || self.waiting.is_some()
    }

    fn is_in_queue(&self) -> bool {
        self.is_added() || self.processing
    }
}

/// A priority and a flow.
type Lane = (i32, u64);

struct Model {
    items: BTreeMap<u8, Item>,
    ready: Vec<u8>,
    /// The lanes with ready items, in round-robin order.
    turns: Vec<Lane>,
    /// A flow keeps its limiter for ever. If the bucket is shared, only flow 0 has one.
    limiters: BTreeMap<u64, RateLimiter>,
    is_shared: bool,
    now: Duration,
    calls: usize,
    adds: u64,
    dropped: u64,
    shut_down: bool,
}

impl Model {
    fn new(is_shared: bool) -> Self {
        let items = (0..ITEMS).map(|item| (item, Item::default())).collect();
        let (ready, now) = (Vec::new(), Duration::ZERO);
        Self {
            items,
            ready,
            turns: Vec::new(),
            limiters: BTreeMap::new(),
            now,
            calls: 0,
            adds: 0,
            dropped: 0,
            is_shared,
            shut_down: false,
        }
    }

    fn item(&mut self, item: u8) -> &mut Item {
        self.items.entry(item).or_default()
    }

    fn limiter(&mut self, item: u8) -> &mut RateLimiter {
        let flow = if self.is_shared { 0 } else { self.items[&item].flow };
        self.limiters.entry(flow).or_insert_with(limiter)
    }

    fn lane(&self, item: u8) -> Lane {
        (self.items[&item].priority, self.items[&item].flow)
    }

    fn push(&mut self, item: u8) {
        self.ready.push(item);
        if !self.turns.contains(&self.lane(item)) {
            self.turns.push(self.lane(item));
        }
    }

    fn remove_ready(&mut self, item: u8) {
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

    fn release_token(&mut self, item: u8) {
        if let Some((.., token)) = &mut self.item(item).waiting
            && std::mem::take(token)
        {
            self.limiter(item).give_back();
        }
    }

    fn move_to_flow(&mut self, item: u8, flow: u64) {
        if !self.is_shared {
            self.release_token(item);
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

    fn request_priority(&mut self, item: u8, priority: i32) {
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

    fn keep_priority(&mut self, item: u8) {
        let state = self.item(item);
        if state.processing && !state.is_added() {
            state.priority = state.started_priority;
        }
    }

    fn add_with(&mut self, item: u8, options: AddOptions) -> bool {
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
                Delay::For(delay) => model.wait(item, delay, false, false),
                Delay::RateLimited => model.add_rate_limited(item),
                other => unreachable!("the model lacks {other:?}"),
            }
        })
    }

    fn drop_item(&mut self, item: u8) {
        if self.item(item).is_added() && !self.item(item).processing {
            self.release_token(item);
            self.remove_ready(item);
            *self.item(item) = Item::default();
            self.dropped += 1;
        }
    }

    /// Calls `add` unless the queue is shut down. Returns whether an item has become ready.
    fn admit(&mut self, item: u8, add: impl FnOnce(&mut Self)) -> bool {
        let ready_before = self.ready.len();
        if !self.shut_down {
            add(self);
        } else if !self.item(item).pending {
            self.dropped += 1;
        }
        self.ready.len() > ready_before
    }

    fn add(&mut self, item: u8) {
        if let Some((.., true)) = self.item(item).waiting.take() {
            self.limiter(item).give_back();
        }
        if !self.item(item).pending {
            self.item(item).pending = true;
            self.adds += 1;
            if !self.item(item).processing {
                self.push(item);
            }
        }
    }

    fn wait(&mut self, item: u8, delay: Duration, replace: bool, token: bool) {
        self.calls += 1;
        let moment = (self.now + delay, self.calls, token);
        let earlier = self.item(item).waiting.is_some_and(|waiting| waiting.0 <= moment.0);
        if delay.is_zero() && !self.item(item).pending {
            self.add(item);
        } else if self.item(item).pending || (earlier && !replace) {
            if token {
                self.limiter(item).give_back();
            }
        } else if let Some((.., true)) = self.item(item).waiting.replace(moment) {
            self.limiter(item).give_back();
        }
    }

    fn add_rate_limited(&mut self, item: u8) {
        let requeues = self.item(item).requeues;
        self.item(item).requeues += 1;
        if !self.item(item).pending {
            let mut held = false;
            if let Some((.., token)) = &mut self.item(item).waiting {
                held = std::mem::take(token);
            }
            if held {
                self.limiter(item).give_back();
            }
            let now = self.now;
            let delay = self.limiter(item).when(now, requeues);
            let at = self.now + delay;
            match self.item(item).waiting {
                Some((moment, call, _)) if held && moment <= at => {
                    self.item(item).waiting = Some((moment, call, true));
                }
                _ => self.wait(item, delay, false, true),
            }
        }
    }

    fn pass(&mut self, time: Duration) {
        self.now += time;
        loop {
            let due = self.items.iter().filter_map(|(&item, state)| Some((state.waiting?, item)));
            let Some((moment, item)) = due.min().filter(|(moment, _)| moment.0 <= self.now) else { break };
            assert!(moment.0 > self.now - time, "a moment is not in the past");
            self.item(item).waiting = None;
            self.add(item);
        }
    }

    fn get(&mut self) -> Option<u8> {
        let workers = |flow| self.count(|state| state.processing && state.flow == flow);
        let lane = *self.turns.iter().min_by_key(|(priority, flow)| (-priority, workers(*flow)))?;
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

    fn done(&mut self, item: u8) -> bool {
        let was = std::mem::take(&mut self.item(item).processing);
        if was && self.item(item).pending {
            self.push(item);
        }
        was
    }

    fn shut_down(&mut self) {
        self.shut_down = true;
        self.dropped += self.count(|state| state.waiting.is_some()) as u64;
        for state in self.items.values_mut() {
            if state.waiting.take().is_some() && !state.pending && !state.processing {
                state.requeues = 0;
            }
        }
    }

    fn next_ready(&self) -> Option<Duration> {
        if !self.ready.is_empty() {
            return Some(self.now);
        }
        self.items.values().filter_map(|state| Some(state.waiting?.0)).min()
    }

    fn count(&self, which: impl Fn(&Item) -> bool) -> usize {
        self.items.values().filter(|state| which(state)).count()
    }
}

/// Applies the step to the queue and to the model, and compares their results.
fn take(queue: &mut WorkQueue<u8>, model: &mut Model, step: &Step) -> Result<(), TestCaseError> {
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
        Step::RescheduleAfter(item, delay) => {
            let expected = model.admit(item, |model| {
                model.keep_priority(item);
                model.wait(item, delay, true, false);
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
            model.shut_down();
        }
    }
    model.clean_up();
    Ok(())
}

fn compare(queue: &mut WorkQueue<u8>, model: &Model) -> Result<(), TestCaseError> {
    prop_assert_eq!((queue.len(), queue.is_empty()), (model.ready.len(), model.ready.is_empty()));
    let mut by_priority = BTreeMap::new();
    for item in &model.ready {
        *by_priority.entry(model.items[item].priority).or_default() += 1;
    }
    prop_assert_eq!(queue.len_by_priority(), by_priority);
    prop_assert_eq!(queue.waiting_len(), model.count(|state| state.waiting.is_some()));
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

/// After each operation, the queue and the model must have the same result, counts and metrics.
fn run(steps: &[Step], mut model: Model) -> Result<(), TestCaseError> {
    let mut queue = WorkQueue::new(if model.is_shared { limiter().shared_by_flows() } else { limiter() });
    for step in steps {
        take(&mut queue, &mut model, step)?;
        compare(&mut queue, &model)?;
    }
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn q1_the_queue_agrees_with_the_model(steps in prop::collection::vec(step(), 1..120)) {
        run(&steps, Model::new(false))?;
    }

    #[test]
    fn priorities_and_flows_agree_with_the_model(
        steps in prop::collection::vec(step_with_options(), 1..120),
        is_shared: bool,
    ) {
        run(&steps, Model::new(is_shared))?;
    }
}

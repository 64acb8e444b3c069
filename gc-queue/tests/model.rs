//! Compares the queue with a simple reference model that uses linear searches.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_queue::{Limit, RateLimiter, TokenBucket, WorkQueue};
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Step {
    Add(u8),
    AddAfter(u8, Duration),
    AddRateLimited(u8),
    RescheduleAfter(u8, Duration),
    Get,
    Done(u8),
    Forget(u8),
    Pass(Duration),
    ShutDown,
}

fn step() -> impl Strategy<Value = Step> {
    let item = 0u8..6;
    let delay = (0u64..40).prop_map(Duration::from_millis);
    prop_oneof![
        6 => item.clone().prop_map(Step::Add),
        4 => (item.clone(), delay.clone()).prop_map(|(item, delay)| Step::AddAfter(item, delay)),
        4 => item.clone().prop_map(Step::AddRateLimited),
        2 => (item.clone(), delay.clone()).prop_map(|(item, delay)| Step::RescheduleAfter(item, delay)),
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
}

struct Model {
    items: BTreeMap<u8, Item>,
    ready: Vec<u8>,
    limiter: RateLimiter,
    now: Duration,
    calls: usize,
    adds: u64,
    shut_down: bool,
}

impl Model {
    fn new() -> Self {
        let items = (0..6).map(|item| (item, Item::default())).collect();
        let (ready, now) = (Vec::new(), Duration::ZERO);
        Self { items, ready, limiter: limiter(), now, calls: 0, adds: 0, shut_down: false }
    }

    fn item(&mut self, item: u8) -> &mut Item {
        self.items.entry(item).or_default()
    }

    /// Calls `add` unless the queue is shut down. Returns whether an item has become ready.
    fn admit(&mut self, add: impl FnOnce(&mut Self)) -> bool {
        let ready_before = self.ready.len();
        if !self.shut_down {
            add(self);
        }
        self.ready.len() > ready_before
    }

    fn add(&mut self, item: u8) {
        if let Some((.., true)) = self.item(item).waiting.take() {
            self.limiter.give_back();
        }
        if !self.item(item).pending {
            self.item(item).pending = true;
            self.adds += 1;
            if !self.item(item).processing {
                self.ready.push(item);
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
                self.limiter.give_back();
            }
        } else if let Some((.., true)) = self.item(item).waiting.replace(moment) {
            self.limiter.give_back();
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
                self.limiter.give_back();
            }
            let delay = self.limiter.when(self.now, requeues);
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
        let item = (!self.ready.is_empty()).then(|| self.ready.remove(0))?;
        let state = self.item(item);
        assert!(!state.processing, "never with two workers");
        (state.pending, state.processing) = (false, true);
        Some(item)
    }

    fn done(&mut self, item: u8) -> bool {
        let was = std::mem::take(&mut self.item(item).processing);
        if was && self.item(item).pending {
            self.ready.push(item);
        }
        was
    }

    fn shut_down(&mut self) {
        self.shut_down = true;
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
    match *step {
        Step::Add(item) => prop_assert_eq!(queue.add(now, item), model.admit(|it| it.add(item))),
        Step::AddAfter(item, delay) => {
            let expected = model.admit(|it| it.wait(item, delay, false, false));
            prop_assert_eq!(queue.add_after(now, item, delay), expected);
        }
        Step::AddRateLimited(item) => {
            prop_assert_eq!(queue.add_rate_limited(now, item), model.admit(|it| it.add_rate_limited(item)));
        }
        Step::RescheduleAfter(item, delay) => {
            let expected = model.admit(|it| it.wait(item, delay, true, false));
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
            queue.advance(model.now);
        }
        Step::ShutDown => {
            queue.shut_down();
            model.shut_down();
        }
    }
    Ok(())
}

fn compare(queue: &mut WorkQueue<u8>, model: &Model) -> Result<(), TestCaseError> {
    prop_assert_eq!((queue.len(), queue.is_empty()), (model.ready.len(), model.ready.is_empty()));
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
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 600, failure_persistence: None, ..ProptestConfig::default() })]

    /// After each random operation, the queue and the model must have the same result, counts and metrics.
    #[test]
    fn q1_the_queue_agrees_with_the_model(steps in prop::collection::vec(step(), 1..120)) {
        let (mut queue, mut model) = (WorkQueue::new(limiter()), Model::new());
        for step in &steps {
            take(&mut queue, &mut model, step)?;
            compare(&mut queue, &model)?;
        }
    }
}

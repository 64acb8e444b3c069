//! A model of kube-controller-manager's garbage collector: its workers, its requests, its queue and its client.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::{Propagation, Reply};
use gc_queue::{RateLimiter, WorkQueue};
use hashbrown::HashMap;

use super::{Cost, Gateway, Outage, name_prefix};

const WORKERS: usize = 20;
/// The collector gets twice the `--kube-api-qps` of 20, and the `--kube-api-burst` of 30.
const REQUEST_INTERVAL: Duration = Duration::from_millis(25);
const BURST: u32 = 30;
/// client-go repeats a request this often if the reply has a `Retry-After`.
const RETRIES_MAX: u32 = 10;

/// An item of the queue. Each has the number of its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Item {
    Owner(usize),
    Dependent(usize, usize),
}

/// A request of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Call {
    Read,
    /// The DELETE of a dependent, or the patch that releases it.
    WriteDependent,
    RemoveFinalizer,
}

struct Attempt {
    item: Item,
    /// The requests that follow, with how many of each are sent at once. The next one is last.
    calls: Vec<(Call, usize)>,
    in_flight: usize,
    has_failed: bool,
}

enum Event {
    Send { worker: usize, call: Call, retries: u32 },
    Reply { worker: usize, call: Call, is_ok: bool },
}

struct Model {
    policy: Propagation,
    gateway: Gateway,
    queue: WorkQueue<Item>,
    /// Unlike [`WorkQueue`], client-go reserves a token at the time of the failure.
    rate_limiter: RateLimiter,
    failures: HashMap<Item, u32>,
    workers: [Option<Attempt>; WORKERS],
    /// The number of dependents that each owner still has.
    dependents: Vec<usize>,
    /// By their time, and then in the order in which they were added.
    events: BTreeMap<(Duration, u64), Event>,
    last_event: u64,
    /// When the token bucket is full again.
    refilled_at: Duration,
    now: Duration,
}

pub(super) fn cost(outage: &Outage, policy: Propagation, gateway: Gateway) -> Cost {
    let mut model = Model {
        policy,
        gateway,
        queue: WorkQueue::default(),
        rate_limiter: RateLimiter::client_go(),
        failures: HashMap::new(),
        workers: Default::default(),
        dependents: vec![outage.dependents; outage.owners],
        events: BTreeMap::new(),
        last_event: 0,
        refilled_at: Duration::ZERO,
        now: Duration::ZERO,
    };
    for owner in 0..outage.owners {
        if policy == Propagation::Orphan {
            model.queue.add(Duration::ZERO, Item::Owner(owner));
            continue;
        }
        for dependent in 0..outage.dependents {
            model.queue.add(Duration::ZERO, Item::Dependent(owner, dependent));
        }
    }
    while model.step() {}
    model.gateway.cost(model.now)
}

impl Model {
    /// Lets the next thing happen. Returns false if nothing is left.
    fn step(&mut self) -> bool {
        let event_at = self.events.first_key_value().map(|((at, _), _)| *at);
        if let Some(worker) = self.workers.iter().position(Option::is_none)
            && let Some(ready_at) = self.queue.next_ready(self.now)
            && event_at.is_none_or(|at| ready_at < at)
        {
            self.now = self.now.max(ready_at);
            self.workers[worker] = self.queue.get(self.now).map(|item| self.attempt(item));
            self.go_on(worker);
            return true;
        }
        let Some(((at, _), event)) = self.events.pop_first() else { return false };
        self.now = at;
        match event {
            Event::Send { worker, call, retries } => self.send(worker, call, retries),
            Event::Reply { worker, call, is_ok } => self.take_reply(worker, call, is_ok),
        }
        true
    }

    fn attempt(&self, item: Item) -> Attempt {
        let (read, delete) = ((Call::Read, 1), (Call::WriteDependent, 1));
        let mut calls = match item {
            // The watch has shown that the owner is gone, so only the dependent is read.
            Item::Dependent(..) if self.policy == Propagation::Background => vec![read, delete],
            Item::Dependent(..) => vec![read, read, delete],
            Item::Owner(owner) if self.policy == Propagation::Orphan => {
                vec![(Call::WriteDependent, self.dependents[owner]), read, (Call::RemoveFinalizer, 1)]
            }
            Item::Owner(_) => vec![read, read, (Call::RemoveFinalizer, 1)],
        };
        calls.retain(|(_, count)| 0 < *count);
        calls.reverse();
        Attempt { item, calls, in_flight: 0, has_failed: false }
    }

    /// Sends the next requests of an attempt, or ends it.
    fn go_on(&mut self, worker: usize) {
        let Some(attempt) = &mut self.workers[worker] else { return };
        if !attempt.has_failed
            && let Some((call, count)) = attempt.calls.pop()
        {
            attempt.in_flight = count;
            return (0..count).for_each(|_| self.send(worker, call, 0));
        }
        if attempt.has_failed {
            let failures = self.failures.entry(attempt.item).or_default();
            self.queue.add_after(self.now, attempt.item, self.rate_limiter.when(self.now, *failures));
            *failures += 1;
        } else {
            self.failures.remove(&attempt.item);
        }
        self.queue.done(self.now, &attempt.item);
        self.workers[worker] = None;
    }

    fn send(&mut self, worker: usize, call: Call, retries: u32) {
        self.refilled_at = self.refilled_at.max(self.now) + REQUEST_INTERVAL;
        let sent_at = self.refilled_at.saturating_sub(REQUEST_INTERVAL * BURST).max(self.now);
        let (time, failure) = self.gateway.meet(&name_prefix(0), call != Call::Read, Duration::MAX, sent_at);
        let (delay, event) = match failure.as_ref().and_then(Reply::retry_after) {
            Some(delay) if retries < RETRIES_MAX => {
                (delay, Event::Send { worker, call, retries: retries + 1 })
            }
            _ => (Duration::ZERO, Event::Reply { worker, call, is_ok: failure.is_none() }),
        };
        self.last_event += 1;
        self.events.insert((sent_at + time + delay, self.last_event), event);
    }

    fn take_reply(&mut self, worker: usize, call: Call, is_ok: bool) {
        let Some(attempt) = &mut self.workers[worker] else { return };
        let (Item::Owner(owner) | Item::Dependent(owner, _)) = attempt.item;
        attempt.has_failed |= !is_ok;
        attempt.in_flight -= 1;
        if is_ok && call == Call::WriteDependent {
            self.dependents[owner] -= 1;
            if self.dependents[owner] == 0 && self.policy == Propagation::Foreground {
                self.queue.add(self.now, Item::Owner(owner));
            }
        }
        if attempt.in_flight == 0 {
            self.go_on(worker);
        }
    }
}

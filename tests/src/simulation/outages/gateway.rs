//! Delays requests and lets them fail, as their [`Outage`] says, and counts them.

use std::time::Duration;

use gc_api::Reply;

use super::{Cost, Fault, Outage};
use crate::random::Random;

/// Stands between a collector and the API server.
pub(in crate::simulation) struct Gateway {
    outages: Vec<Played>,
    began_at: Duration,
    chance: Random,
}

struct Played {
    outage: Outage,
    /// When each request in flight ends, and whether it has a seat.
    in_flight: Vec<(Duration, bool)>,
    cost: Cost,
}

/// What the names of an outage's objects begin with.
pub(in crate::simulation) fn name_prefix(outage: usize) -> String {
    format!("o{outage}-")
}

impl Gateway {
    pub(in crate::simulation) fn new(outages: &[Outage], seed: u64, now: Duration) -> Gateway {
        let played = |&outage| Played { outage, in_flight: Vec::new(), cost: Cost::default() };
        Gateway {
            outages: outages.iter().map(played).collect(),
            began_at: now,
            chance: Random::apart(seed, 41),
        }
    }

    /// How long a request for the object `name` takes, and its reply if it fails.
    pub(in crate::simulation) fn meet(
        &mut self,
        name: &str,
        is_write: bool,
        timeout: Duration,
        now: Duration,
    ) -> (Duration, Option<Reply>) {
        let number = (0..self.outages.len()).find(|number| name.starts_with(&name_prefix(*number)));
        let Some(played) = number.map(|number| &mut self.outages[number]) else {
            return (Duration::ZERO, None);
        };
        let age = now.saturating_sub(self.began_at + played.outage.begins_at);
        played.in_flight.retain(|(ends_at, _)| now < *ends_at);
        let delay = played.delay(is_write, age);
        let time = played.outage.latency.saturating_add(delay);
        let failure = match played.failure(is_write, age, &mut self.chance) {
            None if timeout < time => Some(Reply::Failed("timeout".into())),
            failure => failure,
        };
        let time = time.min(timeout);
        played.in_flight.push((now + time, failure.is_none()));
        played.cost.requests += 1;
        played.cost.failed_requests += u32::from(failure.is_some());
        played.cost.slow_requests += u32::from(!delay.is_zero());
        played.cost.in_flight = played.cost.in_flight.max(played.in_flight.len());
        (time, failure)
    }

    pub(in crate::simulation) fn end_faults(&mut self) {
        self.outages.iter_mut().for_each(|played| played.outage.fault = Fault::None);
    }

    pub(in crate::simulation) fn count_attempt(&mut self) {
        self.outages.iter_mut().for_each(|played| played.cost.attempts += 1);
    }

    /// The cost of the last outage, if its deletions have ended `now`.
    pub(in crate::simulation) fn cost(&self, now: Duration) -> Cost {
        let cost = |it: &Played| Cost { time: now - self.began_at - it.outage.begins_at, ..it.cost };
        self.outages.last().map(cost).unwrap_or_default()
    }
}

impl Played {
    fn fault(&self, age: Duration) -> Fault {
        if age < self.outage.lasts { self.outage.fault } else { Fault::None }
    }

    fn delay(&self, is_write: bool, age: Duration) -> Duration {
        match self.fault(age) {
            Fault::Queued(delay) => delay,
            Fault::SlowReads(delay) if !is_write => delay,
            Fault::SlowWrites(delay) if is_write => delay,
            Fault::ReadsHangAfter(start) if !is_write && start <= age => Duration::MAX,
            _ => Duration::ZERO,
        }
    }

    fn failure(&self, is_write: bool, age: Duration, chance: &mut Random) -> Option<Reply> {
        let rejection =
            || Reply::TooManyRequests { retry_after: Duration::from_secs(1), message: "429".into() };
        let taken_seats = self.in_flight.iter().filter(|(_, has_seat)| *has_seat).count();
        match self.fault(age) {
            Fault::Rejected(permille) => chance.permille(permille).then(rejection),
            Fault::Seats(seats) => (seats <= taken_seats).then(rejection),
            Fault::WritesFail if is_write => Some(Reply::Failed("500".into())),
            Fault::WritesFlapAfter(start) if is_write && (age < start || age.as_secs() % 17 < 14) => {
                Some(Reply::Failed("500".into()))
            }
            Fault::Forbidden => Some(Reply::Refused("403".into())),
            _ => None,
        }
    }
}

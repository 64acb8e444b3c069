//! Decides how many requests may be in flight while the API server rejects some for lack of seats. This file reads no
//! clock and takes no lock; [`throttle`](super::throttle) runs its decisions.
//!
//! There is no limit until a request is rejected. The requests that are still in flight then show how many the server
//! accepts, and the limit becomes three quarters of them. The rest is left to watches and to the renewal of a Lease,
//! which need seats too. Successes raise the limit again, until the next rejection.
//!
//! A gateway can reject a part of all requests, however few they are. So the limit ends if lowering it has not
//! helped, or cannot help. For a while, only a large share of rejections brings it back.

use std::collections::VecDeque;
use std::time::Duration;

use hashbrown::HashMap;

/// After a rejection, the limit does not rise for this long. The server doubles its `Retry-After` if it rejects three
/// requests a second, and shortens it if it rejects fewer than one.
const HELD_FOR: Duration = Duration::from_secs(2);
/// The limit ends after this time without a rejection, so that it does not slow down the next large task.
const LIMITED_FOR: Duration = Duration::from_secs(10);
/// An older request no longer counts. Otherwise one write that waits for a tenant's webhook could stop all others.
const COUNTED_FOR: Duration = Duration::from_secs(1);
/// If a kind of request was rejected in this many different seconds and never served in between, fewer requests do not
/// help it. It may have a priority level of its own, or an overloaded aggregated API. It then lowers the limit no more.
const REJECTED_SECONDS_MAX: u32 = 3;
/// The limit has not helped if this many requests that obeyed it are rejected before it rises again.
const FUTILE_REJECTIONS: u32 = 2;
/// While rejections are not caused by this client, more than this many of the last 32 requests must get one to lower the limit.
const UNRELATED_REJECTIONS_MAX: u32 = 10;
/// The size of [`Seats::rejections`] at which it is cleared.
const KINDS_MAX: usize = 10_000;

/// The requests in flight, the line of those that wait, and the limit. `K` identifies a request.
#[derive(Debug)]
pub struct Seats<K> {
    limit: Option<Limit>,
    taken: Vec<Seat<K>>,
    waiting: VecDeque<K>,
    /// By the kind of request, if the last one of this kind was rejected.
    rejections: HashMap<String, Rejections>,
    /// One bit for each recent request, which is set if it was rejected.
    recent: u32,
    /// Until this time, some rejections are known not to be caused by this client.
    unrelated_until: Duration,
}

#[derive(Debug)]
struct Seat<K> {
    holder: K,
    taken_at: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Limit {
    seats: usize,
    rejected_at: Duration,
    /// The successes since `seats` has changed.
    successes: usize,
    /// The rejections of requests that began under a lowered limit, since `seats` has last risen.
    futile_rejections: u32,
}

#[derive(Debug)]
struct Rejections {
    seconds: u32,
    counted_at: Duration,
}

impl<K> Default for Seats<K> {
    fn default() -> Seats<K> {
        Seats {
            limit: None,
            taken: Vec::new(),
            waiting: VecDeque::new(),
            rejections: HashMap::new(),
            recent: 0,
            unrelated_until: Duration::ZERO,
        }
    }
}

impl<K: Clone + PartialEq> Seats<K> {
    /// Gives `request` a seat if it is first in line and one is free. If not, it keeps its position in the line.
    pub fn take(&mut self, request: &K, now: Duration) -> bool {
        let is_next = self.waiting.front().is_none_or(|first| first == request);
        if is_next && self.limit(now).is_none_or(|limit| self.in_flight(now) < limit.seats) {
            self.waiting.pop_front();
            self.taken.push(Seat { holder: request.clone(), taken_at: now });
            return true;
        }
        if !self.waiting.contains(request) {
            self.waiting.push_back(request.clone());
        }
        false
    }

    pub(crate) fn has_seat(&self, request: &K) -> bool {
        self.taken.iter().any(|seat| seat.holder == *request)
    }

    /// Frees the seat of `request`, or its position in the line.
    pub fn leave(&mut self, request: &K) {
        self.taken.retain(|seat| seat.holder != *request);
        self.waiting.retain(|waiting| waiting != request);
    }

    /// The waiting request that gets the next seat.
    pub fn first_in_line(&self) -> Option<&K> {
        self.waiting.front()
    }

    /// Records that the server has processed a request, with any result. The limit rises by one when as many requests
    /// as it allows have been processed.
    pub fn served(&mut self, kind: &str, now: Duration) {
        self.rejections.remove(kind);
        self.recent <<= 1;
        let Some(limit) = self.limit.as_mut().filter(|limit| limit.rejected_at + HELD_FOR <= now) else {
            return;
        };
        limit.successes += 1;
        if limit.successes >= limit.seats {
            limit.seats += 1;
            limit.successes = 0;
            limit.futile_rejections = 0;
        }
    }

    /// Records that the server had no seat for `request`, and frees its seat here.
    pub fn rejected(&mut self, request: &K, kind: &str, now: Duration) {
        let taken_at = self.taken.iter().find(|seat| seat.holder == *request).map(|seat| seat.taken_at);
        self.leave(request);
        self.recent = self.recent << 1 | 1;
        if self.count_rejection(kind, now) > REJECTED_SECONDS_MAX {
            return;
        }
        let mut futile_rejections = 0;
        if let Some(limit) = self.limit(now) {
            let has_obeyed_limit = taken_at.is_some_and(|taken_at| limit.rejected_at < taken_at);
            // After `HELD_FOR`, the limit rises again, so a rejection only shows that it has risen too far.
            let is_futile = has_obeyed_limit && now < limit.rejected_at + HELD_FOR;
            futile_rejections = limit.futile_rejections + u32::from(is_futile);
            let was_alone = self.taken.is_empty() && limit.seats == 1;
            if was_alone || FUTILE_REJECTIONS <= futile_rejections {
                self.limit = None;
                self.unrelated_until = now + LIMITED_FOR;
            }
        }
        if now < self.unrelated_until && self.recent.count_ones() <= UNRELATED_REJECTIONS_MAX {
            return;
        }
        let in_flight = self.in_flight(now);
        let seats = match self.limit(now) {
            None => in_flight * 3 / 4,
            // Some accepted requests may have ended before the rejection arrived.
            Some(limit) => (in_flight.max(limit.seats - 1) * 3 / 4).min(limit.seats),
        };
        let seats = seats.max(1);
        self.limit = Some(Limit { seats, rejected_at: now, successes: 0, futile_rejections });
    }

    /// Whether [`Seats::served`] would change anything.
    pub(crate) fn awaits_successes(&self, now: Duration) -> bool {
        self.limit(now).is_some() || !self.rejections.is_empty() || now < self.unrelated_until
    }

    /// Returns in how many different seconds this kind was rejected since it was last served.
    fn count_rejection(&mut self, kind: &str, now: Duration) -> u32 {
        if self.rejections.len() >= KINDS_MAX {
            self.rejections.clear();
        }
        let rejections =
            self.rejections.entry_ref(kind).or_insert(Rejections { seconds: 1, counted_at: now });
        if rejections.counted_at + Duration::from_secs(1) <= now {
            rejections.seconds = rejections.seconds.saturating_add(1);
            rejections.counted_at = now;
        }
        rejections.seconds
    }

    fn limit(&self, now: Duration) -> Option<Limit> {
        self.limit.filter(|limit| now < limit.rejected_at + LIMITED_FOR)
    }

    fn in_flight(&self, now: Duration) -> usize {
        self.taken.iter().filter(|seat| now < seat.taken_at + COUNTED_FOR).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PODS: &str = "DELETE pods";

    fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    /// How many of a hundred new requests get a seat. They all leave again.
    fn free(seats: &mut Seats<u32>, now: Duration) -> usize {
        let requests = 1_000..1_100;
        let count = requests.clone().filter(|request| seats.take(request, now)).count();
        requests.for_each(|request| seats.leave(&request));
        count
    }

    /// Thirty requests were sent at the time 0. The server has served `accepted` of them, and rejected the others.
    fn after_burst(accepted: u32) -> Seats<u32> {
        let mut seats = Seats::default();
        assert!((0..30).all(|request| seats.take(&request, ms(0))));
        (accepted..30).for_each(|request| seats.rejected(&request, PODS, ms(0)));
        for request in 0..accepted {
            seats.served(PODS, ms(0));
            seats.leave(&request);
        }
        seats
    }

    #[test]
    fn f5_limit_leaves_some_accepted_seats_free() {
        let limits = [0, 1, 3, 20, 30].map(|accepted| free(&mut after_burst(accepted), ms(1)));
        assert_eq!(limits, [1, 1, 2, 15, 100]);
    }

    #[test]
    fn f5_successes_raise_the_limit_after_a_pause() {
        let mut seats = after_burst(3);
        (0..100).for_each(|_| seats.served(PODS, ms(1_999)));
        assert_eq!(free(&mut seats, ms(1_999)), 2);
        (0..2 + 3 + 4).for_each(|_| seats.served(PODS, ms(2_000)));
        assert_eq!(free(&mut seats, ms(9_999)), 5);
        assert_eq!(free(&mut seats, ms(10_000)), 100);
    }

    #[test]
    fn f5_requests_get_seats_in_order() {
        let mut seats = after_burst(1);
        assert_eq!([1, 2, 3].map(|request| seats.take(&request, ms(1))), [true, false, false]);
        seats.leave(&1);
        assert_eq!([4, 3, 2].map(|request| seats.take(&request, ms(2))), [false, false, true]);
        seats.leave(&3);
        assert_eq!(seats.first_in_line(), Some(&4));
    }

    #[test]
    fn f2_slow_request_loses_its_seat() {
        let mut seats = after_burst(1);
        assert!(seats.take(&1, ms(0)));
        assert_eq!([999, 1_000].map(|now| free(&mut seats, ms(now))), [0, 1]);
    }

    #[test]
    fn f1_always_rejected_kind_stops_limiting_others() {
        let mut seats = Seats::default();
        for second in 0..=12 {
            seats.rejected(&0, "GET secrets", ms(second * 1_000));
        }
        assert_eq!(free(&mut seats, ms(12_000)), 100);
        seats.served("GET secrets", ms(13_000));
        seats.rejected(&0, "GET secrets", ms(13_000));
        assert_eq!(free(&mut seats, ms(13_000)), 1);
    }

    #[test]
    fn f5_rejection_of_the_only_request_ends_the_limit() {
        let mut seats = after_burst(1);
        (0..32).for_each(|_| seats.served(PODS, ms(0)));
        assert!(seats.take(&0, ms(1)));
        seats.rejected(&0, PODS, ms(1));
        assert_eq!(free(&mut seats, ms(1)), 100);

        assert!((0..30).all(|request| seats.take(&request, ms(2))));
        (3..30).for_each(|request| seats.rejected(&request, PODS, ms(2)));
        (0..3).for_each(|request| seats.leave(&request));
        assert_eq!(free(&mut seats, ms(2)), 2, "its own load still limits the client");
    }

    #[test]
    fn f5_limit_ends_if_lowering_it_does_not_help() {
        let mut seats = after_burst(20);
        (0..32).for_each(|_| seats.served(PODS, ms(0)));
        let limits = [1, 2].map(|now| {
            assert!(seats.take(&0, ms(now)));
            seats.rejected(&0, PODS, ms(now));
            free(&mut seats, ms(now))
        });
        assert_eq!(limits, [10, 100]);
    }

    /// Forty workers always have a request. The server needs 10 ms for each, and has no queue.
    #[test]
    fn f5_steady_load_is_rarely_rejected() {
        for capacity in [1, 3, 10, 25] {
            let mut seats = Seats::default();
            let (mut served, mut late_rejections) = (0, 0);
            for now in (0..6_000).map(|step| ms(step * 10)) {
                let mut sent = Vec::new();
                let in_line: Vec<u32> = seats.waiting.iter().copied().collect();
                for worker in in_line.iter().copied().chain((0..40).filter(|it| !in_line.contains(it))) {
                    if seats.take(&worker, now) {
                        sent.push(worker);
                    }
                }
                for worker in sent.split_off(capacity.min(sent.len())) {
                    seats.rejected(&worker, PODS, now);
                    late_rejections += usize::from(!now.is_zero());
                }
                for worker in sent {
                    seats.served(PODS, now);
                    seats.leave(&worker);
                    served += 1;
                }
            }
            assert!(late_rejections <= 30, "{capacity} seats: {late_rejections} rejections in a minute");
            assert!(served >= 6_000 * capacity * 2 / 3, "{capacity} seats: {served} requests in a minute");
        }
    }
}

//! Whether the facts behind a decision still hold.
//!
//! An API server can be restored from a backup. Deleted objects then exist again, and whatever was read before may
//! be wrong. Two rules prevent decisions on such facts:
//!
//! - When a watch notices the restore, a new *epoch* begins, and evidence from earlier epochs is void.
//! - A restore takes longer than [`PROOF_AGE_MAX`], so it cannot happen between two facts that are at most that far
//!   apart. If the earlier facts are older than that when the next response arrives, the evidence has *expired*.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// How long a proof that an owner is absent, or any other fact in [`Evidence`], stays valid. After that, the owner is
/// read again before a dependent is deleted. Restoring a server from a backup takes longer than this, so a proof from
/// before a restore cannot cause the deletion of a restored owner's dependents.
pub const PROOF_AGE_MAX: Duration = Duration::from_secs(5);
/// How long a read that found an owner in foreground deletion is trusted and may be reused for other dependents. This
/// is about the time of one read and one delete. It is short because a second DELETE can change the owner's policy to
/// Orphan, and then no dependent should be deleted.
pub const WAITING_AGE_MAX: Duration = Duration::from_millis(50);

/// The time until which a fact that was established at `since` stays valid.
pub fn valid_until(since: Duration) -> Duration {
    since.saturating_add(PROOF_AGE_MAX)
}

/// The age of one or several facts about the objects on the API server, and the epoch to which they belong.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evidence {
    epoch: u64,
    since: Duration,
    has_expired: bool,
}

impl Evidence {
    /// Adds a fact of the same epoch. The evidence is as old as its oldest fact.
    pub fn include(&mut self, since: Duration) {
        self.since = self.since.min(since);
    }

    /// Adds a response that has just arrived. `answer` has the time and the epoch at which its request was sent, and
    /// the result takes both. The result is marked as expired if `self` has expired, or is now older than
    /// [`PROOF_AGE_MAX`].
    #[must_use]
    pub fn followed_by(self, answer: Evidence, clock: &Clock) -> Evidence {
        let has_expired = self.has_expired || !clock.is_recent(self.since);
        Evidence { has_expired, ..answer }
    }

    /// Whether the server may have been restored between two of the facts.
    pub fn has_expired(self) -> bool {
        self.has_expired
    }

    /// The time from which the age of the evidence is measured. Each response resets it to the time when its request
    /// was sent. Adding an older fact moves it back to the time of that fact.
    pub fn since(self) -> Duration {
        self.since
    }
}

/// The current time, and the epoch of the API server's data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Clock {
    now: Duration,
    /// When the watch event that is being applied was received. Never later than `now`.
    received_at: Duration,
    epoch: u64,
}

impl Clock {
    /// Advances the clock. An earlier time is ignored, because calls from different threads can arrive out of order.
    pub fn set_now(&mut self, now: Duration) {
        self.now = self.now.max(now);
        self.received_at = self.now;
    }

    /// Sets the time at which the watch event that is being applied was received.
    pub fn set_received_at(&mut self, received_at: Duration) {
        self.received_at = self.now.min(received_at);
    }

    /// The current time.
    pub fn now(&self) -> Duration {
        self.now
    }

    /// When the watch event that is being applied was received.
    pub fn received_at(&self) -> Duration {
        self.received_at
    }

    /// The number of restores that were noticed.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Makes all earlier evidence void, after a restore from a backup.
    pub fn begin_epoch(&mut self) {
        self.epoch += 1;
    }

    /// New evidence with the current time and epoch.
    pub fn evidence(&self) -> Evidence {
        Evidence { epoch: self.epoch, since: self.now, has_expired: false }
    }

    /// Whether the server was restored after the evidence was collected.
    pub fn is_void(&self, evidence: Evidence) -> bool {
        evidence.epoch != self.epoch
    }

    /// Whether a fact that was established at `since` is still valid.
    pub fn is_recent(&self, since: Duration) -> bool {
        self.now <= valid_until(since)
    }

    /// Whether a read at `since` that found an owner in foreground deletion is still trusted.
    pub fn is_waiting_recent(&self, since: Duration) -> bool {
        self.now.saturating_sub(since) <= WAITING_AGE_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether evidence expires during a series of requests such as `0-2 2-5`. Each pair is the send time and the
    /// response time in seconds. Facts expire after five seconds.
    fn has_expired(answers: &str) -> bool {
        let mut clock = Clock::default();
        let mut evidence: Option<Evidence> = None;
        for answer in answers.split(' ') {
            let (sent, arrived) = answer.split_once('-').unwrap();
            let second = |text: &str| Duration::from_secs(text.parse().unwrap());
            clock.set_now(second(sent));
            let request = clock.evidence();
            clock.set_now(second(arrived));
            evidence = Some(evidence.map_or(request, |before| before.followed_by(request, &clock)));
        }
        evidence.unwrap().has_expired()
    }

    #[test]
    fn s7_evidence_expires_after_a_gap_between_responses() {
        assert!(!has_expired("0-9"), "a single slow answer needs no other");
        assert!(
            !has_expired("0-2 2-5 5-7 7-10"),
            "the facts may be old if each answer confirms them in time"
        );
        assert!(has_expired("0-2 2-6"), "the server may have been restored from 0 to 6 s");
        assert!(has_expired("0-2 2-6 6-7"), "later answers do not repair a gap");
    }

    #[test]
    fn s7_evidence_is_as_old_as_its_oldest_response() {
        let mut clock = Clock::default();
        clock.set_now(Duration::from_secs(10));
        let mut evidence = clock.evidence();
        evidence.include(Duration::from_secs(7));
        evidence.include(Duration::from_secs(8));
        assert_eq!(evidence.since(), Duration::from_secs(7));
        clock.set_now(Duration::from_secs(13));
        assert!(evidence.followed_by(clock.evidence(), &clock).has_expired());
    }

    #[test]
    fn s7_restore_invalidates_earlier_evidence() {
        let mut clock = Clock::default();
        let before = clock.evidence();
        assert!(!clock.is_void(before));
        clock.begin_epoch();
        assert!(clock.is_void(before) && !clock.is_void(clock.evidence()));
    }

    #[test]
    fn s7_clock_never_goes_back() {
        let mut clock = Clock::default();
        for (set, now) in [(200, 200), (150, 200), (201, 201)] {
            clock.set_now(Duration::from_secs(set));
            clock.set_received_at(Duration::from_secs(999));
            assert_eq!([clock.now(), clock.received_at()], [Duration::from_secs(now); 2]);
        }
    }
}

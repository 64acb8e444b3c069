#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

use std::time::Duration;

/// The `leaseDurationSeconds` that a leader sets when it releases the Lease. A Lease with no holder and at most this
/// duration can be acquired immediately.
const RELEASED_DURATION: Duration = Duration::from_secs(1);
/// The minimum time between two requests after a conflict, or after a watch reported a change of the Lease. It limits
/// the request rate if the Lease changes constantly.
const REQUEST_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// client-go ignores the fraction of a second in `renewTime`. It can therefore count the duration of a Lease from a
/// renewal that is this much older than the last one.
const RENEW_TIME_PRECISION: Duration = Duration::from_secs(1);

/// The three durations of kube-controller-manager's `--leader-elect-…` flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// How long other instances wait after the last change of the Lease before they take it over.
    pub lease_duration: Duration,
    /// How long the leader may write after it sent its last successful renewal. Shorter than `lease_duration`.
    pub renew_deadline: Duration,
    /// The interval at which the leader renews the Lease, and at which other candidates poll it.
    pub retry_period: Duration,
}

impl Default for Timing {
    fn default() -> Timing {
        Timing {
            lease_duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_secs(2),
        }
    }
}

impl Timing {
    /// The `leaseDurationSeconds` that the leader writes. It is rounded up, because other candidates may have other
    /// settings, and then only this field keeps them from taking over while the leader still writes.
    fn written_duration(&self) -> Duration {
        let needed = self.lease_duration.max(self.renew_deadline.saturating_add(RENEW_TIME_PRECISION));
        Duration::from_secs(needed.as_secs().saturating_add(u64::from(0 < needed.subsec_nanos())))
    }
}

/// The fields of a Lease (`coordination.k8s.io/v1`) that decide who leads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lease {
    /// `metadata.uid`. Empty in a request that creates the Lease.
    pub uid: String,
    /// `metadata.resourceVersion`, which is a precondition of every update.
    pub resource_version: String,
    /// `spec.holderIdentity`; empty if nobody holds the Lease.
    pub holder: String,
    /// `spec.leaseDurationSeconds`.
    pub duration: Duration,
    /// `spec.leaseTransitions`.
    pub transitions: u32,
    /// `spec.acquireTime`, which is only informational. `None` in a request means the time of the request.
    pub acquire_time: Option<String>,
}

/// A request for the Lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseRequest {
    /// Read the Lease with a quorum read.
    Read,
    /// Create the Lease. The server refuses if it already exists.
    Create(Lease),
    /// Replace the Lease if it still has this UID and this resourceVersion.
    Update(Lease),
}

/// The server's answer, reduced to what the election depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeaseReply {
    /// The Lease as it was read or written.
    Lease(Lease),
    /// The Lease does not exist.
    NotFound,
    /// Somebody else has changed, created or deleted the Lease.
    Conflict,
    /// Any other error. The state of the Lease is unknown.
    Failed,
}

/// What the caller does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Next {
    /// Send this request and pass its reply to [`LeaderElector::handle`].
    Send(LeaseRequest),
    /// Call [`LeaderElector::next`] again at this time.
    Wait(Duration),
}

/// One candidate in the election. The caller passes in monotonic time, from a clock that keeps running while the
/// process is suspended.
#[derive(Clone, Debug)]
pub struct LeaderElector {
    identity: String,
    timing: Timing,
    /// The last observed Lease, and when it was last seen to change.
    observed: Option<(Lease, Duration)>,
    /// The request to send at `next_at`.
    request: LeaseRequest,
    next_at: Duration,
    sent_at: Duration,
    /// The deadline for this instance's writes. Set when it acquires or renews the Lease, and cleared when it sees
    /// another holder or releases the Lease.
    leader_until: Option<Duration>,
}

impl LeaderElector {
    /// Creates a candidate. `identity` must be unique to this process, even across restarts on the same host.
    pub fn new(identity: &str, timing: Timing) -> LeaderElector {
        LeaderElector {
            identity: identity.to_owned(),
            timing,
            observed: None,
            request: LeaseRequest::Read,
            next_at: Duration::ZERO,
            sent_at: Duration::ZERO,
            leader_until: None,
        }
    }

    /// Whether this instance may write now.
    pub fn is_leader(&self, now: Duration) -> bool {
        self.leader_until.is_some_and(|until| now < until)
    }

    /// The time until which this instance may write without another renewal.
    pub fn leader_until(&self) -> Option<Duration> {
        self.leader_until
    }

    /// Who holds the Lease, as last seen.
    pub fn holder(&self) -> Option<&str> {
        self.observed.as_ref().map(|(lease, _)| lease.holder.as_str()).filter(|holder| !holder.is_empty())
    }

    /// The identity of this candidate.
    pub fn identity(&self) -> &str {
        &self.identity
    }

    /// The time until which this instance may assume that some instance leads. `None` if it knows of no holder.
    pub fn known_until(&self) -> Option<Duration> {
        let (lease, changed_at) = self.observed.as_ref().filter(|(lease, _)| !lease.holder.is_empty())?;
        // Add `renew_deadline` as a grace period, for the next leader to take over and for this instance to notice.
        Some(*changed_at + self.expires_after(lease) + self.timing.renew_deadline)
    }

    /// The next request, or the time at which it is due.
    pub fn next(&mut self, now: Duration) -> Next {
        if now < self.next_at {
            return Next::Wait(self.next_at);
        }
        self.sent_at = now;
        Next::Send(self.request.clone())
    }

    /// Schedules an early read of the Lease. Call this when a watch reports that the Lease was changed or deleted. The
    /// leader ignores the call, since its next renewal detects the change.
    pub fn notify(&mut self, now: Duration) {
        if !self.is_leader(now) {
            self.next_at = self.next_at.min(now.max(self.sent_at + REQUEST_INTERVAL_MIN));
        }
    }

    /// Processes the reply to the request that [`LeaderElector::next`] returned.
    pub fn handle(&mut self, now: Duration, reply: LeaseReply) {
        let was_write = !matches!(self.request, LeaseRequest::Read);
        self.request = LeaseRequest::Read;
        self.next_at = self.sent_at + self.timing.retry_period;
        match reply {
            LeaseReply::Lease(lease) if was_write && lease.holder == self.identity => {
                self.leader_until = Some(self.sent_at + self.timing.renew_deadline);
                self.request = LeaseRequest::Update(self.claim(&lease));
                self.observed = Some((lease, now));
            }
            LeaseReply::Lease(lease) => self.read(now, lease),
            LeaseReply::NotFound => self.missing(now),
            LeaseReply::Conflict => self.next_at = now + REQUEST_INTERVAL_MIN,
            LeaseReply::Failed => {}
        }
    }

    /// Returns the request that releases the Lease, so that another instance takes over at once. Send it only after all
    /// other writes of this instance have finished. `None` if this instance does not hold the Lease.
    pub fn release(&mut self) -> Option<LeaseRequest> {
        self.leader_until.take()?;
        let (lease, _) = self.observed.take()?;
        let released = Lease { holder: String::new(), duration: RELEASED_DURATION, ..lease };
        Some(LeaseRequest::Update(released))
    }

    fn read(&mut self, now: Duration, lease: Lease) {
        let is_unchanged = |(seen, _): &&(Lease, Duration)| {
            seen.uid == lease.uid && seen.resource_version == lease.resource_version
        };
        let changed_at = self.observed.as_ref().filter(is_unchanged).map_or(now, |(_, at)| *at);
        if lease.holder != self.identity {
            self.leader_until = None;
        }
        let is_released = lease.holder.is_empty() && lease.duration <= RELEASED_DURATION;
        // Take the Lease at once only if it was released, or if this instance was the last leader. It is not enough
        // that `holder` is empty or names this instance. Somebody may have edited the Lease by hand, and the old leader
        // may then keep writing until its next renewal fails.
        let is_free = self.leader_until.is_some() || is_released;
        let free_at = if is_free { now } else { changed_at + self.expires_after(&lease) };
        self.take_at(now, free_at, LeaseRequest::Update(self.claim(&lease)));
        self.observed = Some((lease, changed_at));
    }

    /// Schedules the creation of a missing Lease. If another instance held the deleted Lease, that instance may write
    /// until its next renewal fails. The creation then waits until the deleted Lease would have expired.
    fn missing(&mut self, now: Duration) {
        let free_at = match &self.observed {
            Some((lease, changed_at)) if self.leader_until.is_none() => {
                *changed_at + self.expires_after(lease)
            }
            _ => now,
        };
        self.take_at(now, free_at, LeaseRequest::Create(self.claim(&Lease::default())));
    }

    /// How long the Lease must stay unchanged before it expires. This is at least the configured duration, because
    /// somebody may have shortened the duration in the Lease by hand.
    fn expires_after(&self, lease: &Lease) -> Duration {
        lease.duration.max(self.timing.lease_duration)
    }

    fn take_at(&mut self, now: Duration, free_at: Duration, claim: LeaseRequest) {
        if free_at <= now {
            self.request = claim;
            self.next_at = now;
        } else {
            self.next_at = self.next_at.min(free_at);
        }
    }

    /// The Lease with this instance as its holder.
    fn claim(&self, lease: &Lease) -> Lease {
        let is_renewal = lease.holder == self.identity;
        Lease {
            uid: lease.uid.clone(),
            resource_version: lease.resource_version.clone(),
            holder: self.identity.clone(),
            duration: self.timing.written_duration(),
            transitions: lease.transitions.saturating_add(u32::from(!is_renewal && !lease.uid.is_empty())),
            acquire_time: lease.acquire_time.clone().filter(|_| is_renewal),
        }
    }
}

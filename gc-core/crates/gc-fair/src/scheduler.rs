//! Decides when the garbage collector works. Its workers ask two questions, and obey the answers.
//!
//! **May this work start now?** [`Scheduler::admit`] asks one mechanism for each kind of [`Work`]:
//!
//! | Work | Mechanism | If it may not start |
//! |---|---|---|
//! | A read | The [`CircuitBreaker`] of its resource | The worker waits while the resource answers. Otherwise the object is postponed. |
//! | The read of an owner | Single flight: one worker reads it for all | The worker waits for the result. If that is late, the object is postponed. |
//! | A write | None. The circuit breaker only learns how it has ended. | |
//! | The slot for a write of a delete attempt | The [`WriteBulkhead`] | The worker waits for 100 ms. Then the object waits until a slot is free. |
//! | Work that can occupy a worker for long | The [`Bulkheads`] of its [`Class`] | The object is postponed. |
//!
//! **When does this object run next?** [`Scheduler::after_attempt`] decides by the [`Ending`] of its attempt:
//!
//! | Ending | The next attempt |
//! |---|---|
//! | Finished | None |
//! | Postponed or blocked | After the delay in the ending |
//! | Polled, or failed after it has left the graph | After the back-off of its queue, which is that of client-go |
//! | Failed | After the exponential back-off of [`FailedAttempts`], and its share of the retries, in which each of its [requests](Failure::requests) counts |
//! | Failed with a 429 for a write | After the `Retry-After`, and the same share |
//!
//! An object runs earlier if a watch event queues it, if another object wakes it ([`Schedule::woken`]), or if it is a
//! probe ([`Scheduler::due_probes`]). Once a request is admitted, only the limits of gc-client can delay it.

use std::hash::Hash;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use hashbrown::HashMap;

use crate::breaker::{Admission, CircuitBreaker, RequestEnd};
use crate::bulkheads::{Bulkheads, Slot};
use crate::ending::{Ending, Failure};
use crate::failed_attempts::FailedAttempts;
use crate::limits::Class;
use crate::write_bulkhead::WriteBulkhead;

/// The timeout of every write. A webhook can delay it, and the API server itself gives up after 34 s.
const WRITE_TIMEOUT: Duration = Duration::from_secs(35);
/// The longest time that a read waits before it asks again. Usually, the end of another request comes earlier.
const READ_WAIT_MAX: Duration = Duration::from_millis(50);
/// How long a worker waits for the slot of a write before it turns to other objects. Without a webhook, a slot is free
/// within milliseconds, and waiting is cheaper than a second attempt.
const WRITE_WAIT_MAX: Duration = Duration::from_millis(100);
/// Each worker may have this many release threads while releases are quick. More would only cost memory.
const QUICK_RELEASE_THREADS: usize = 4;
/// If releases take this long, those threads send fewer than the 40 requests a second of kube-controller-manager. With
/// a shorter time, a server that is merely busy would get more requests at once.
const SLOW_RELEASE: Duration = Duration::from_millis(1_600);
/// An object without a slot for its write is woken when one is free, or runs after this time.
const BLOCKED_WRITE_DELAY: Duration = Duration::from_secs(1_000);
/// An object that still needs a broken resource is retried within this time, which exceeds the longest back-off.
const FAILURE_AGE_MAX: Duration = Duration::from_secs(1_200);

/// The limits of all workers. `T` identifies an object.
#[derive(Clone, Debug)]
pub struct Scheduler<T> {
    breaker: CircuitBreaker,
    /// The owners that a worker reads for all, each with the time at which it began.
    owner_reads: Vec<(Target, Duration)>,
    bulkheads: Bulkheads<u64>,
    /// The number of release threads while releases are quick, and while they are slow.
    release_threads: (usize, usize),
    /// Until this time, releases count as slow, because one has just taken [`SLOW_RELEASE`].
    releases_slow_until: Duration,
    write_bulkhead: WriteBulkhead<T>,
    failed_deletes: FailedAttempts<T>,
    failed_orphans: FailedAttempts<T>,
    /// For each object that polls an owner, the number of its attempts up to the last poll. These attempts increase the
    /// back-off, but do not count as failures.
    polls: HashMap<T, u32>,
}

/// The queue of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Job {
    /// Checks objects, and deletes those that are garbage.
    Delete,
    /// Releases the dependents of owners that are deleted with Orphan.
    Orphan,
}

/// Something that needs a [`Permit`]. Namespaces and names are numbers that the caller chooses, such as hashes.
#[derive(Debug)]
pub enum Work<'a, T> {
    /// A GET.
    Read(&'a Target),
    /// The time from the decision to read an owner until the result is in the state. An owner's dependents are queued
    /// together, so several workers need it at once. One that has had to wait looks into the state before it reads.
    OwnerRead(Target),
    /// A DELETE or a patch.
    Write(&'a Target),
    /// The slot that the delete attempt of an object holds around each [`Work::Write`].
    WriteSlot(&'a Target, &'a T),
    /// Work of this class in a namespace.
    Slow {
        /// Selects the bulkhead.
        class: Class,
        /// The namespace whose share it uses.
        namespace: u64,
        /// For a class with one slot for each object, its name. Otherwise 0.
        name: u64,
    },
    /// The reads of many owners in this namespace. If others fill that bulkhead, it gets a slot for a short time.
    ManyOwners(u64),
}

/// Whether work may start now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// Pass the permit to [`Scheduler::finish`] when the work has ended.
    Start(Permit),
    /// Ask again when other work of the same kind has started or ended, and at the latest after this time.
    Wait(Duration),
    /// End the attempt.
    Postpone(Postponement),
}

/// When an object is tried again whose work may not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Postponement {
    /// The time until its next attempt.
    pub delay: Duration,
    /// Whether to log that the resource is broken. True at most once a minute for each resource.
    pub should_warn: bool,
}

/// Permission for one piece of work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Permit {
    /// The timeout of a request.
    pub timeout: Duration,
    began_at: Duration,
    slot: Option<Slot>,
    is_awaited: bool,
}

/// What follows an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Schedule<T> {
    /// When the object runs next.
    pub next_run: NextRun,
    /// The number of this attempt since the object's last success or poll.
    pub attempts: u32,
    /// Other objects of the same queue that run now.
    pub woken: Vec<T>,
}

/// When an object runs next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextRun {
    /// Not until something changes. Its back-off ends.
    Never,
    /// After this time. Its back-off stays as it is.
    After(Duration),
    /// After the back-off of its queue.
    RetryByQueue,
    /// After this time. The attempt counts as a retry of its queue.
    RetryAfter(Duration),
}

impl<T: Clone + Eq + Hash> Scheduler<T> {
    /// `workers` is the value of `--concurrent-gc-syncs`. At most `release_threads_max` additional threads release
    /// dependents, for example because the process may open only a few files.
    pub fn new(workers: usize, release_threads_max: usize) -> Scheduler<T> {
        let quick_threads = workers.saturating_mul(QUICK_RELEASE_THREADS).min(release_threads_max);
        Scheduler {
            breaker: CircuitBreaker::new(workers),
            owner_reads: Vec::new(),
            bulkheads: Bulkheads::new(workers),
            release_threads: (quick_threads, release_threads_max),
            releases_slow_until: Duration::ZERO,
            write_bulkhead: WriteBulkhead::new(workers),
            failed_deletes: FailedAttempts::default(),
            failed_orphans: FailedAttempts::default(),
            polls: HashMap::new(),
        }
    }

    /// Decides whether `work` may start now. The caller has first asked for it at `asked_at`.
    pub fn admit(&mut self, work: &Work<'_, T>, asked_at: Duration, now: Duration) -> Decision {
        match *work {
            Work::Read(target) => self.admit_read(target, now),
            Work::OwnerRead(ref owner) => self.admit_owner_read(owner, asked_at, now),
            Work::Write(_) => Decision::Start(Permit { timeout: WRITE_TIMEOUT, ..Permit::new(now) }),
            Work::WriteSlot(target, object) => self.admit_write(target, object, asked_at, now),
            Work::Slow { class, namespace, name } => {
                if class == Class::ReleaseThread {
                    let (quick, slow) = self.release_threads;
                    self.bulkheads.cap(class, if now < self.releases_slow_until { slow } else { quick });
                }
                Decision::of_slot(self.bulkheads.take_for_object(class, &namespace, name, now), now)
            }
            Work::ManyOwners(namespace) => {
                let slot =
                    self.bulkheads.take_or(Class::ManyOwners, Class::ManyOwnersBriefly, &namespace, now);
                Decision::of_slot(slot, now)
            }
        }
    }

    fn admit_read(&mut self, target: &Target, now: Duration) -> Decision {
        match self.breaker.admit_read(target, now) {
            Admission::Send => {
                let timeout = self.breaker.response_timeout(&target.resource, now);
                Decision::Start(Permit { timeout, ..Permit::new(now) })
            }
            Admission::Wait => Decision::Wait(READ_WAIT_MAX),
            Admission::Postpone { delay, should_warn } => {
                Decision::Postpone(Postponement { delay, should_warn })
            }
        }
    }

    fn admit_owner_read(&mut self, owner: &Target, asked_at: Duration, now: Duration) -> Decision {
        // A worker waits for one read only, or those that keep arriving could starve it.
        let running = self.owner_reads.iter().find(|(read, began_at)| read == owner && *began_at <= asked_at);
        let Some(&(_, began_at)) = running else {
            let is_awaited = asked_at == now;
            if is_awaited {
                self.owner_reads.push((owner.clone(), now));
            }
            return Decision::Start(Permit { is_awaited, ..Permit::new(now) });
        };
        let late_at = began_at + self.breaker.late_after(&owner.resource);
        if now < late_at {
            return Decision::Wait(late_at - now);
        }
        let (delay, should_warn) = self.breaker.postpone(&owner.resource, now);
        Decision::Postpone(Postponement { delay, should_warn })
    }

    fn admit_write(&mut self, target: &Target, object: &T, asked_at: Duration, now: Duration) -> Decision {
        if self.write_bulkhead.take(target) {
            return Decision::Start(Permit::new(now));
        }
        let gives_up_at = asked_at + WRITE_WAIT_MAX;
        if now < gives_up_at {
            return Decision::Wait(gives_up_at - now);
        }
        self.write_bulkhead.add_waiting(target, object.clone());
        Decision::Postpone(Postponement { delay: BLOCKED_WRITE_DELAY, should_warn: false })
    }

    /// Records the end of admitted work. `end` counts only for a read or a write.
    pub fn finish(&mut self, work: &Work<'_, T>, permit: Permit, end: RequestEnd, now: Duration) {
        match *work {
            Work::Read(target) => self.breaker.finish_read(target, permit.began_at, now, end),
            Work::OwnerRead(ref owner) => {
                self.owner_reads.retain(|(read, _)| !(permit.is_awaited && read == owner));
            }
            Work::Write(target) => self.breaker.finish_write(target, permit.began_at, now, end),
            Work::WriteSlot(target, _) => {
                self.write_bulkhead.release(target, now.saturating_sub(permit.began_at));
            }
            Work::Slow { .. } | Work::ManyOwners(_) => {
                let is_release = matches!(work, Work::Slow { class: Class::ReleaseThread, .. });
                if is_release && permit.began_at + SLOW_RELEASE <= now {
                    self.releases_slow_until = now + SLOW_RELEASE;
                }
                if let Some(slot) = permit.slot {
                    self.bulkheads.release(slot);
                }
            }
        }
    }

    /// Whether the holder of a short slot must give it up, because other namespaces wait.
    pub fn must_yield(&self, permit: Permit, now: Duration) -> bool {
        permit.slot.is_some_and(|slot| self.bulkheads.must_yield(slot, now))
    }

    /// Whether several namespaces wait for reads of `resource`. The caller then has to wake all waiting workers, because
    /// it does not know whose turn it is.
    pub fn is_contended(&self, resource: &ApiResource) -> bool {
        self.breaker.is_contended(resource)
    }

    /// Decides when `object` runs next. `retries` is its number of retries in its queue. An object for which `may_wake`
    /// returns false keeps its back-off, also after a 429 or if another one recovers.
    pub fn after_attempt(
        &mut self,
        job: Job,
        object: &T,
        ending: &Ending,
        retries: u32,
        may_wake: impl Fn(&T) -> bool,
        now: Duration,
    ) -> Schedule<T> {
        let mut attempts = (retries + 1).saturating_sub(self.polls.get(object).copied().unwrap_or_default());
        // Any delete attempt can leave a slot free, also one that was woken for it and then needs no write.
        let mut woken = Vec::new();
        if job == Job::Delete {
            woken.extend(self.next_blocked_write());
        }
        let next_run = match ending {
            Ending::Finished(_) => {
                self.polls.remove(object);
                woken.extend(self.failed_attempts(job).recover(object, may_wake));
                NextRun::Never
            }
            Ending::Postponed(delay, _) | Ending::Blocked(delay, _) => NextRun::After(*delay),
            Ending::Polled(_) => {
                attempts = retries + 1;
                self.polls.insert(object.clone(), attempts);
                NextRun::RetryByQueue
            }
            Ending::Failed(Failure { retry_group: None, .. }) => NextRun::RetryByQueue,
            &Ending::Failed(Failure {
                retry_group: Some(group),
                requests,
                retry_after,
                back_off_max,
                ..
            }) => {
                // A 429 says when to ask again, so the back-off is no longer than that.
                let back_off_max = retry_after.filter(|_| may_wake(object)).unwrap_or(back_off_max);
                let back_off = self.failed_attempts(job).add(object, group, requests, back_off_max, now);
                NextRun::RetryAfter(back_off.max(retry_after.unwrap_or_default()))
            }
        };
        Schedule { next_run, attempts, woken }
    }

    /// The objects that run now, to test whether failed requests work again. Call this once a second.
    pub fn due_probes(&mut self, job: Job, may_wake: impl Fn(&T) -> bool, now: Duration) -> Vec<T> {
        self.failed_attempts(job).due_probes(may_wake, now)
    }

    /// Whether the last attempt of `object` has failed, and the next one is not due yet. So it is with a probe.
    pub fn is_early(&mut self, job: Job, object: &T, now: Duration) -> bool {
        self.failed_attempts(job).is_early(object, now)
    }

    /// When [`Scheduler::due_probes`] may next return an object.
    pub fn next_probe_at(&self) -> Option<Duration> {
        [&self.failed_deletes, &self.failed_orphans]
            .into_iter()
            .filter_map(FailedAttempts::next_probe_at)
            .min()
    }

    /// An object of the delete queue that has waited for the slot of a write, if one is free now.
    pub fn next_blocked_write(&mut self) -> Option<T> {
        self.write_bulkhead.next_waiting()
    }

    /// Forgets the objects for which `is_kept` returns false, and frees their memory.
    pub fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        self.write_bulkhead.retain_waiting(&is_kept);
        self.failed_deletes.retain(&is_kept);
        self.failed_orphans.retain(&is_kept);
        self.polls.retain(|object, _| is_kept(object));
    }

    /// Forgets how the resources have answered. Call this when another API server may be answering.
    pub fn reset_breaker(&mut self) {
        self.breaker.reset();
    }

    /// The number of resources that do not answer, or whose writes keep failing.
    pub fn broken_resources(&self, now: Duration) -> usize {
        self.breaker.recently_broken_len(now, FAILURE_AGE_MAX)
    }

    fn failed_attempts(&mut self, job: Job) -> &mut FailedAttempts<T> {
        match job {
            Job::Delete => &mut self.failed_deletes,
            Job::Orphan => &mut self.failed_orphans,
        }
    }
}

impl<T> Work<'_, T> {
    /// The object that is read or changed.
    pub fn target(&self) -> Option<&Target> {
        match self {
            Work::Read(target) | Work::Write(target) | Work::WriteSlot(target, _) => Some(target),
            Work::OwnerRead(target) => Some(target),
            Work::Slow { .. } | Work::ManyOwners(_) => None,
        }
    }
}

impl Decision {
    fn of_slot(slot: Result<Slot, Duration>, now: Duration) -> Decision {
        match slot {
            Ok(slot) => Decision::Start(Permit { slot: Some(slot), ..Permit::new(now) }),
            Err(delay) => Decision::Postpone(Postponement { delay, should_warn: false }),
        }
    }
}

impl Permit {
    fn new(now: Duration) -> Permit {
        Permit { timeout: Duration::MAX, began_at: now, slot: None, is_awaited: false }
    }

    /// Whether other workers may wait for the end of this [`Work::OwnerRead`].
    pub fn is_awaited(self) -> bool {
        self.is_awaited
    }

    /// Whether it has a short slot whose time is over.
    pub fn is_expired(self, now: Duration) -> bool {
        self.slot.is_some_and(|slot| slot.is_expired(now))
    }
}

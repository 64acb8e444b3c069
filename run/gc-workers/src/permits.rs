//! Asks the [`Scheduler`] whether work may start, waits when it says so, and returns each permit when its guard is
//! dropped.

use std::sync::MutexGuard;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use gc_fair::{Class, Decision, Permit, Postponement, RequestEnd, Scheduler, Work};
use gc_graph::Uid;

use crate::flows::flow;
use crate::host::{Host, Report, Signal};

/// Work that has started. If this is dropped before its end is recorded, a request counts as failed.
pub struct PermitGuard<'a, H: Host> {
    host: &'a H,
    work: Work<'a, Uid>,
    permit: Permit,
    has_waited: bool,
    end: RequestEnd,
}

/// Waits until `work` may start, which usually takes no time or some milliseconds.
///
/// # Errors
///
/// The attempt must end.
// A lock that `Host::wait` gets is released during the wait.
#[expect(clippy::await_holding_lock)]
pub(crate) async fn admit<'a, H: Host>(
    host: &'a H,
    work: Work<'a, Uid>,
) -> Result<PermitGuard<'a, H>, Postponement> {
    let mut scheduler = host.scheduler();
    let asked_at = host.now();
    let mut now = asked_at;
    let mut has_waited = false;
    loop {
        match scheduler.admit(&work, asked_at, now) {
            Decision::Start(permit) => {
                // Another read may be next in turn now.
                if let Work::Read(target) | Work::Write(target) = work {
                    wake_reads(host, scheduler, &target.resource);
                }
                return Ok(PermitGuard { host, work, permit, has_waited, end: RequestEnd::Failed });
            }
            Decision::Wait(time_max) => {
                let signal = match work {
                    Work::WriteSlot(..) => Signal::WriteSlotFreed,
                    Work::OwnerRead(_) => Signal::OwnerRead,
                    _ => Signal::RequestChanged,
                };
                scheduler = host.wait(scheduler, signal, time_max).await;
                now = host.now();
                has_waited = true;
            }
            Decision::Postpone(postponement) => {
                drop(scheduler);
                if postponement.should_warn
                    && let Some(target) = work.target()
                {
                    host.report(Report::Unanswered(&target.resource));
                }
                return Err(postponement);
            }
        }
    }
}

/// Like [`admit`], for a bulkhead of slow work, which never makes a worker wait. The error is the retry delay.
pub(crate) fn admit_slow<'a, H: Host>(
    host: &'a H,
    work: Work<'a, Uid>,
) -> Result<PermitGuard<'a, H>, Duration> {
    let mut scheduler = host.scheduler();
    let now = host.now();
    match scheduler.admit(&work, now, now) {
        Decision::Start(permit) => {
            Ok(PermitGuard { host, work, permit, has_waited: false, end: RequestEnd::Failed })
        }
        Decision::Wait(delay) | Decision::Postpone(Postponement { delay, .. }) => Err(delay),
    }
}

/// Takes a slot for the namespace of `object`. The error is the retry delay.
pub(crate) fn take_slot<'h, H: Host>(
    host: &'h H,
    class: Class,
    object: &Uid,
) -> Result<PermitGuard<'h, H>, Duration> {
    admit_slow(host, Work::Slow { class, namespace: flow(host, object), name: 0 })
}

/// Takes the only slot of `class` for this name. The error is the retry delay.
pub(crate) fn take_slot_for_name<'h, H: Host>(
    host: &'h H,
    class: Class,
    name: &Target,
) -> Result<PermitGuard<'h, H>, Duration> {
    admit_slow(host, Work::Slow { class, namespace: host.hash(&name.namespace), name: host.hash(name) })
}

/// The slot for one more thread that releases dependents in the namespace `flow`, if one is free.
pub fn take_release_thread<H: Host>(host: &H, flow: u64) -> Option<PermitGuard<'_, H>> {
    admit_slow(host, Work::Slow { class: Class::ReleaseThread, namespace: flow, name: 0 }).ok()
}

/// Unlocks the scheduler, and wakes the workers whose read of `resource` may start now.
fn wake_reads(host: &impl Host, scheduler: MutexGuard<'_, Scheduler<Uid>>, resource: &ApiResource) {
    let is_contended = scheduler.is_contended(resource);
    drop(scheduler);
    if is_contended {
        host.notify_all(Signal::RequestChanged);
    } else {
        host.notify_one(Signal::RequestChanged);
    }
}

impl<H: Host> PermitGuard<'_, H> {
    /// The timeout of the request.
    pub(crate) fn timeout(&self) -> Duration {
        self.permit.timeout
    }

    pub(crate) fn has_waited(&self) -> bool {
        self.has_waited
    }

    /// Records how the request has ended.
    pub(crate) fn finish(mut self, end: RequestEnd) {
        self.end = end;
    }

    /// See [`Permit::is_expired`].
    pub(crate) fn is_expired(&self) -> bool {
        self.permit.is_expired(self.host.now())
    }

    /// See [`Scheduler::must_yield`].
    pub(crate) fn must_yield(&self) -> bool {
        self.host.scheduler().must_yield(self.permit, self.host.now())
    }
}

impl<H: Host> Drop for PermitGuard<'_, H> {
    fn drop(&mut self) {
        let now = self.host.now();
        let mut scheduler = self.host.scheduler();
        scheduler.finish(&self.work, self.permit, self.end, now);
        match self.work {
            Work::Read(target) | Work::Write(target) => wake_reads(self.host, scheduler, &target.resource),
            Work::WriteSlot(..) => {
                drop(scheduler);
                // If the woken worker has another namespace and cannot use the slot, the others find it at their timeout.
                self.host.notify_one(Signal::WriteSlotFreed);
            }
            Work::OwnerRead(_) if self.permit.is_awaited() => {
                drop(scheduler);
                self.host.notify_all(Signal::OwnerRead);
            }
            Work::OwnerRead(_) | Work::Slow { .. } | Work::ManyOwners(_) => {}
        }
    }
}

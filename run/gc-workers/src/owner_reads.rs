//! Schedules the reads of one delete attempt. It shares a read with other workers, or reads many owners in parallel
//! while it holds a slot (F2).

use std::time::Duration;

use gc_api::{HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD, Outcome, Reply, Request, Target, Why};
use gc_core::DeleteAttempt;
use gc_fair::{Class, Work};
use hashbrown::{HashMap, HashSet};

use crate::flows::{flow, is_huge};
use crate::host::{Host, Threads};
use crate::not_sent::{NotSent, wait_for_slot};
use crate::permits::{PermitGuard, admit, admit_slow, take_slot};
use crate::requests::read;

/// A long attempt prefetches owners in batches of this size, with [`OWNER_READERS`] threads. A proof of absence is
/// valid for only a few seconds, so the first proofs would expire if thousands of owners were read one by one.
const OWNERS_AT_ONCE: usize = 64;
const OWNER_READERS: usize = 8;

/// The result of each read of a batch, with the time at which it began.
type Prefetched = HashMap<Target, (Duration, Result<Reply, NotSent>)>;

/// What the worker does with a request of its attempt.
pub(crate) enum Next {
    /// Send the request.
    Send,
    /// Use this reply to the same request, which was sent at this time.
    Prefetched(Duration, Reply),
    /// Another worker has read the owner. Step the attempt without a reply, so that it uses the result in the state.
    StepAgain,
    /// End the attempt with this outcome.
    End(Outcome),
}

/// The reads of one attempt.
pub(crate) struct OwnerReads<'s, H: Host> {
    host: &'s H,
    /// The number of owners that the attempt has read without a slot.
    count: usize,
    /// The attempt needs a slot if it reads many owners, or if its object is huge.
    slot: Option<PermitGuard<'s, H>>,
    is_huge: bool,
    prefetched: Prefetched,
    /// The read that other workers may be waiting for.
    reading: Option<PermitGuard<'s, H>>,
    /// Whether the last result of [`OwnerReads::prepare`] was [`Next::StepAgain`].
    has_waited: bool,
}

impl<'s, H: Host> OwnerReads<'s, H> {
    pub(crate) fn new(host: &'s H) -> OwnerReads<'s, H> {
        let prefetched = Prefetched::new();
        OwnerReads {
            host,
            count: 0,
            slot: None,
            is_huge: false,
            prefetched,
            reading: None,
            has_waited: false,
        }
    }

    pub(crate) fn has_slot(&self) -> bool {
        self.slot.is_some()
    }

    /// Wakes the workers that wait for this attempt's read. Call this after each step, which has stored the result of
    /// the read in the state.
    pub(crate) fn end_shared_read(&mut self) {
        self.reading = None;
    }

    /// Decides how `request` gets its reply. `turn` is the attempt's token of the rate limit, if that is still unspent.
    pub(crate) async fn prepare(
        &mut self,
        attempt: &DeleteAttempt,
        request: &Request,
        turn: &mut Option<H::Token<'_>>,
    ) -> Next {
        // Wait for another worker's read only once. If the owner is still unknown afterwards, this worker reads it.
        let has_waited = std::mem::take(&mut self.has_waited);
        if let Request::Read(target) = request
            && !has_waited
        {
            if let Err(delay) = self.count_read(attempt) {
                return Next::End(wait_for_slot(delay));
            }
            if attempt.reads_owner() {
                if self.has_slot() && !self.prefetched.contains_key(target) {
                    // Other threads may send all of these reads, so do not keep other attempts waiting for the turn.
                    *turn = None;
                    if let Some(outcome) = self.prefetch(attempt).await {
                        return Next::End(outcome);
                    }
                }
                if let Some(next) = self.reuse_read(target).await {
                    return next.unwrap_or_else(|not_sent| Next::End(not_sent.outcome(request)));
                }
            }
        }
        // Discard the prefetched replies. If this request leads to a conflict, the attempt decides again and needs fresh
        // reads.
        self.prefetched.clear();
        Next::Send
    }

    /// Uses a prefetched read of `owner`, or that of another worker. `None` if this worker must read the owner.
    async fn reuse_read(&mut self, owner: &Target) -> Option<Result<Next, NotSent>> {
        // Keep the reply in the map: another reference may have the same name with a different UID.
        if let Some((sent_at, result)) = self.prefetched.get(owner).cloned() {
            return Some(result.map(|reply| Next::Prefetched(sent_at, reply)));
        }
        match admit(self.host, Work::OwnerRead(owner.clone())).await {
            Ok(reading) if reading.has_waited() => {
                self.has_waited = true;
                Some(Ok(Next::StepAgain))
            }
            Ok(reading) => {
                self.reading = Some(reading);
                None
            }
            Err(late) if late.should_warn => Some(Err(NotSent::Unanswered(late.delay))),
            // The server may not be the cause: the other worker may still wait for the rate limit.
            Err(late) => Some(Err(NotSent::OwnerIsBeingRead(late.delay))),
        }
    }

    /// Counts the attempt's next read, and takes a slot if the attempt is long or its object is huge. If no slot is
    /// free, returns the retry delay as the error.
    fn count_read(&mut self, attempt: &DeleteAttempt) -> Result<(), Duration> {
        let (host, uid, owners_len) = (self.host, attempt.uid(), attempt.owners_len());
        if !self.is_huge && owners_len.map_or_else(|| is_huge(host, uid), |len| HUGE_OBJECT_THRESHOLD < len) {
            self.slot = Some(take_slot(host, Class::HugeObject, uid)?);
            self.is_huge = true;
        }
        if self.has_slot() || !attempt.reads_owner() {
            return Ok(());
        }
        self.count += 1;
        // At the first owner read, count the reads that will follow, so that a long attempt can be postponed before it
        // reads any owner.
        let reads = match self.count {
            1 => attempt.next_owner_reads(&mut host.state(), MANY_OWNERS_THRESHOLD + 1).len(),
            reads => reads,
        };
        if MANY_OWNERS_THRESHOLD < reads {
            self.slot = Some(admit_slow(host, Work::ManyOwners(flow(host, uid)))?);
        }
        Ok(())
    }

    /// Reads the attempt's next batch of owners in parallel, and stops early if the attempt must give up its slot.
    /// Returns an outcome if the attempt must end.
    async fn prefetch(&mut self, attempt: &DeleteAttempt) -> Option<Outcome> {
        let (host, slot) = (self.host, self.slot.as_mut()?);
        if host.state().graph().get(attempt.uid()).is_none() {
            return Some(Outcome::Forget(Why::LeftGraph));
        }
        // Only brief slots expire. Move to a long slot, or yield if another namespace waits.
        if slot.is_expired() {
            match take_slot(host, Class::ManyOwners, attempt.uid()) {
                Ok(unlimited) => *slot = unlimited,
                Err(delay) if slot.must_yield() => return Some(wait_for_slot(delay)),
                Err(_) => {}
            }
        }
        let mut owners = attempt.next_owner_reads(&mut host.state(), OWNERS_AT_ONCE);
        // Deduplicate without reordering. If the slot expires during the batch, the owners that remain unread are then
        // those that the attempt needs last.
        let mut seen = HashSet::new();
        owners.retain(|owner| seen.insert(owner.clone()));
        let read_owner = async |owner: &Target| {
            if slot.must_yield() {
                return None;
            }
            let sent_at = host.now();
            Some((owner.clone(), (sent_at, read(host, owner, false).await.map(Reply::trimmed))))
        };
        let replies = host.in_parallel(&owners, Threads::Readers(OWNER_READERS), read_owner).await;
        self.prefetched = replies.into_iter().flatten().collect();
        None
    }
}

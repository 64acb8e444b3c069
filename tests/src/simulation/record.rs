//! The orphan record (O4): the collector's requests and sweeps.
//!
//! The record is part of [`Truth`](super::truth::Truth), so a restore from a backup rolls it back with the objects.

use std::time::Duration;

use gc_core::State;
use gc_core::orphan_record::{RecordEvent, RecordRequest, Sweep, SweepList};

use super::jobs::has_jobs;
use super::link::Link;
use super::stored_record::Stored;
use super::truth::Violation;
use crate::random::Random;

/// The delay after a read has failed.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// How many owners the collectors of a run may record. 0 means that there is no leader election.
pub(super) fn capacity(seed: u64) -> usize {
    // The TTL controller is simulated with a single leader.
    if has_jobs(seed) {
        return 0;
    }
    Random::apart(seed, 20).one_of(&[0, 0, 1, 3, 1_000, 1_000])
}

impl Stored {
    /// Lets this write arrive, whose `version` is its precondition. Returns whether it was accepted.
    pub(super) fn arrive(self, link: &mut Link) -> Result<bool, Violation> {
        if self.version != link.truth.record.version {
            return Ok(false);
        }
        link.truth.unless_ignored(link.truth.judge_record(&self))?;
        link.truth.record = Stored { version: link.truth.step, owners: self.owners };
        Ok(true)
    }
}

#[derive(Debug)]
enum Traffic {
    Sent(RecordRequest),
    Back(RecordEvent),
}

/// The threads of gc-daemon that store and sweep the record.
#[derive(Debug, Default)]
pub(super) struct Keeper {
    version: u64,
    traffic: Option<Traffic>,
    retry_at: Duration,
    sweep: Option<Sweep>,
    to_list: Vec<SweepList>,
}

impl Keeper {
    pub(super) fn is_idle(&self) -> bool {
        self.traffic.is_none() && self.sweep.is_none()
    }

    /// When [`Keeper::request_step`] is possible.
    pub(super) fn next_request(&self, state: &State) -> Option<Duration> {
        (self.traffic.is_some() || state.record_request().is_some()).then_some(self.retry_at)
    }

    /// When [`Keeper::sweep_step`] is possible.
    pub(super) fn next_sweep(&self, state: &State, is_collecting: bool) -> Option<Duration> {
        match self.sweep {
            Some(_) => Some(Duration::ZERO),
            None => state.next_sweep().filter(|_| is_collecting && !state.is_record_unread()),
        }
    }

    /// Sends a request, lets it arrive, or returns its result.
    pub(super) fn request_step(
        &mut self,
        state: &State,
        link: &mut Link,
    ) -> Result<Option<RecordEvent>, Violation> {
        match self.traffic.take() {
            None => self.traffic = state.record_request().map(Traffic::Sent),
            Some(Traffic::Back(event)) => return Ok(Some(event)),
            Some(Traffic::Sent(request)) => self.traffic = self.arrive(request, link)?.map(Traffic::Back),
        }
        Ok(None)
    }

    fn arrive(&mut self, request: RecordRequest, link: &mut Link) -> Result<Option<RecordEvent>, Violation> {
        link.requests += 1;
        let generation = request.generation;
        let fails = link.is_away() || link.faults.permille(link.fault_permille);
        let Some(owners) = request.write else {
            if fails {
                self.retry_at = link.now + RETRY_DELAY;
                return Ok(None);
            }
            self.version = link.truth.record.version;
            return Ok(Some(RecordEvent::Read { generation, owners: link.truth.record.owners.clone() }));
        };
        let write = Stored { version: self.version, owners: owners.clone() };
        if fails {
            link.late_records.extend((!link.is_away()).then_some(write));
            return Ok(Some(RecordEvent::WriteFailed));
        }
        if !write.arrive(link)? {
            return Ok(Some(RecordEvent::Outdated));
        }
        self.version = link.truth.record.version;
        Ok(Some(RecordEvent::Written { generation, owners }))
    }

    /// Ends the connection of a write that is on its way, and returns the write.
    pub(super) fn cut(&mut self) -> Option<Stored> {
        let Some(Traffic::Sent(request)) = &self.traffic else { return None };
        let write = Stored { version: self.version, owners: request.write.clone()? };
        self.traffic = Some(Traffic::Back(RecordEvent::WriteFailed));
        Some(write)
    }

    /// Begins a sweep, sends one of its lists, or returns its result.
    pub(super) fn sweep_step(
        &mut self,
        state: &State,
        link: &mut Link,
    ) -> Result<Option<RecordEvent>, Violation> {
        let Some(sweep) = &mut self.sweep else {
            self.sweep = state.due_sweep();
            self.to_list = self.sweep.iter().flat_map(Sweep::unfinished).cloned().collect();
            return Ok(None);
        };
        let Some(list) = self.to_list.pop() else {
            return Ok(self.sweep.take().map(|sweep| RecordEvent::Swept(Box::new(sweep))));
        };
        if link.list_whole(&list.resource, &list.namespace, |meta| sweep.add(&list, meta))?.is_ok() {
            sweep.finish(&list);
        }
        Ok(None)
    }
}

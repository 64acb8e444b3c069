//! Passes what the controllers do to the journal.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_api::Request;
use gc_core::{Reason, State};
use gc_journal::journal::PastCascade;
use gc_telemetry::observer::{AuditId, Event, Observer};
use gc_telemetry::sources::Sources;
use gc_threads::ThreadError;
use log::info;

use crate::observed::ObservedDeletions;
use crate::shared::SharedJournal;

/// The maximum number of cascading deletions that are logged after a summary, largest first.
const NAMED_CASCADES_MAX: usize = 5;

/// The journal as a part of gc-daemon. It is an [`Observer`], and has metrics, sections of `/status` and pages.
#[derive(Debug)]
pub struct JournalPart {
    /// The entries, which other parts may read.
    pub journal: Arc<SharedJournal>,
    pub(crate) observed: ObservedDeletions,
    pub(crate) state: Arc<Mutex<State>>,
}

impl JournalPart {
    /// Begins an empty journal. Each entry is also written to `file`, if there is one.
    ///
    /// # Errors
    ///
    /// The thread that writes the file could not be started.
    pub fn start(sources: &Sources, file: Option<PathBuf>) -> Result<JournalPart, ThreadError> {
        let journal = Arc::new(SharedJournal::starting_at(sources.start));
        if let Some(path) = file {
            journal.write_to(path)?;
        }
        Ok(JournalPart { journal, observed: ObservedDeletions::default(), state: Arc::clone(&sources.state) })
    }

    fn log_largest_cascades(&self, period: Duration) {
        for PastCascade { owner, objects, .. } in
            self.journal.cascades(period).iter().take(NAMED_CASCADES_MAX)
        {
            info!("{objects} objects are gone so far because of the deletion of {owner}");
        }
    }
}

impl Observer for JournalPart {
    fn observe(&self, event: &Event<'_>) {
        match *event {
            Event::RoleChanged { is_standby, is_collecting } => {
                self.observed.set_standby(is_standby);
                self.journal.set_collecting(is_collecting);
            }
            Event::Watch { state, source, event } => {
                self.observed.observe(&self.journal, state, source, event);
            }
            Event::Written { audit_id: Some(id), reply, end, .. } => {
                self.journal.answered(id.number, reply, end);
            }
            Event::DeletionsSummarized(period) => self.log_largest_cascades(period),
            Event::Tick { .. } => {
                self.journal.tick();
                self.observed.tick(&self.journal);
            }
            Event::Stopped => {
                self.observed.flush(&self.journal);
                self.journal.flush();
            }
            _ => {}
        }
    }

    fn before_write(&self, request: &Request, reason: Option<Reason<'_>>) -> Option<AuditId> {
        self.journal.record(request, reason)
    }
}

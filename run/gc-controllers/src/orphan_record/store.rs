//! The thread that reads and writes the orphan record. All owners that arrive during one write share the next one.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, select};
use gc_core::orphan_record::{Owners, RecordEvent};
use gc_threads::lock;
use log::{info, warn};

use super::apply;
use super::lease::{Failure, RecordLease};
use crate::workers::Shared;

/// The pause after a write, for each byte. etcd keeps every version for five to ten minutes, so at most 60 MB of them.
const PAUSE_PER_BYTE: Duration = Duration::from_micros(10);
const READ_RETRY_DELAY: Duration = Duration::from_secs(1);
/// An API server that has just started can refuse everybody. If a refusal lasts longer, this account lacks the
/// permission, and collection goes on without the record.
const FORBIDDEN_FOR_MAX: Duration = Duration::from_secs(10);
/// More conflicts in a row count as a failed write.
const CONFLICTS_MAX: u32 = 3;

/// What the event loop and the store tell each other.
#[derive(Default)]
pub(super) struct News {
    /// The resourceVersion of the last watch event for the Lease, or 0 once it was handled.
    pub watched_version: AtomicU64,
    /// Set while deletions wait because reads of the record fail.
    pub read_failure: Mutex<Option<String>>,
}

pub(super) struct Store {
    shared: Arc<Shared>,
    lease: RecordLease,
    news: Arc<News>,
    conflicts: u32,
    forbidden_since: Option<Instant>,
    last_warning: Option<String>,
}

impl Store {
    pub(super) fn new(shared: Arc<Shared>, lease: RecordLease, news: Arc<News>) -> Store {
        Store { shared, lease, news, conflicts: 0, forbidden_since: None, last_warning: None }
    }

    /// Runs until `stop` is disconnected.
    pub(super) fn run(mut self, stop: &Receiver<()>) {
        loop {
            let is_stopped = match self.send_next() {
                Some(pause) => stop.recv_timeout(pause) != Err(RecvTimeoutError::Timeout),
                None => select! {
                    recv(stop) -> _ => true,
                    recv(self.shared.record_signals.woken) -> _ => false,
                },
            };
            if is_stopped {
                return;
            }
        }
    }

    /// Returns the pause before the next request, or `None` if no request was due.
    fn send_next(&mut self) -> Option<Duration> {
        if !self.shared.context.leadership.is_leader() {
            return None;
        }
        if self.lease.version() < self.news.watched_version.swap(0, Ordering::SeqCst) {
            apply(&self.shared, RecordEvent::Outdated);
        }
        let request = self.shared.state().record_request()?;
        Some(match request.write {
            Some(owners) => self.write(request.generation, owners),
            None => self.read(request.generation),
        })
    }

    fn read(&mut self, generation: u64) -> Duration {
        let read = self.lease.read();
        *lock(&self.news.read_failure) = None;
        let failure = match read {
            Ok(owners) => {
                self.forbidden_since = None;
                apply(&self.shared, RecordEvent::Read { generation, owners });
                return Duration::ZERO;
            }
            Err(failure) => failure,
        };
        let is_unusable = match failure {
            Failure::Invalid(_) => true,
            Failure::Forbidden(_) => {
                FORBIDDEN_FOR_MAX < self.forbidden_since.get_or_insert_with(Instant::now).elapsed()
            }
            _ => false,
        };
        if is_unusable {
            self.warn(format!(
                "{} is ignored, so it protects no dependent after a restart, and deletions with Orphan wait for a search: {failure}",
                self.lease
            ));
            apply(&self.shared, RecordEvent::Unusable { generation });
        } else {
            let message = format!("no garbage is deleted until {} can be read: {failure}", self.lease);
            *lock(&self.news.read_failure) = Some(message.clone());
            self.warn(message);
        }
        READ_RETRY_DELAY
    }

    fn write(&mut self, generation: u64, owners: Owners) -> Duration {
        match self.lease.write(&owners) {
            Ok(bytes) => {
                self.conflicts = 0;
                if self.last_warning.take().is_some() {
                    info!("{} works again", self.lease);
                }
                apply(&self.shared, RecordEvent::Written { generation, owners });
                return PAUSE_PER_BYTE * u32::try_from(bytes).unwrap_or_default();
            }
            Err(Failure::Conflict) if self.conflicts < CONFLICTS_MAX => {
                self.conflicts += 1;
                apply(&self.shared, RecordEvent::Outdated);
            }
            Err(failure) => {
                self.conflicts = 0;
                self.warn(format!(
                    "cannot write {}, so deletions with Orphan wait for a search: {failure}",
                    self.lease
                ));
                apply(&self.shared, RecordEvent::WriteFailed);
            }
        }
        Duration::ZERO
    }

    fn warn(&mut self, message: String) {
        if self.last_warning.as_ref() != Some(&message) && !self.shared.context.is_stopping() {
            warn!("{message}");
        }
        self.last_warning = Some(message);
    }
}

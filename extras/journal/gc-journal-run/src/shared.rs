//! The journal, a log of why objects were deleted or patched. The workers and the event loop append to it, and
//! `/debug/journal` serves it.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use gc_api::{ApiResource, MetaBatch, Reply, Request, WatchEvent};
use gc_core::{Reason, State};
use gc_fair::RequestEnd;
use gc_graph::{Coordinate, Graph, Node, SourceId};
use gc_journal::journal::{
    ActionName, DeletionQuery, Deletions, Journal, PastCascade, Query, RECORDS_MAX, Record, SIZES_KEPT,
    Summary, Volumes,
};
use gc_telemetry::observer::AuditId;
use gc_threads::{ThreadError, lock};
use jiff::Timestamp;

use crate::file::JournalFile;
use crate::parameters::{self, InvalidParameter};

/// The journal's memory limit, enough for about 13,000 entries. Memory is allocated as entries are added.
const BYTES_MAX: usize = 4 << 20;
/// The memory limit for the entries that one query reads from the files, enough for about 200,000.
const READ_BYTES_MAX: usize = 64 << 20;
/// How often a query searches the files for owners. Each restart within a cascade needs one search.
const OWNER_SEARCHES_MAX: usize = 4;

/// A query parameter that [`SharedJournal::find`] does not know.
#[derive(Debug, thiserror::Error)]
#[error("unknown parameter {0:?}; use uid, resource, namespace, name or auditID")]
pub struct UnknownParameter(String);

/// A thread-safe journal, with the clock that timestamps its entries.
#[derive(Debug)]
pub struct SharedJournal {
    start: Instant,
    journal: Mutex<Journal>,
    /// The file that also receives the entries. Unset without `--journal-file` (R5c).
    file: OnceLock<JournalFile>,
    /// Held while a query has entries of the files in memory, so that only one query at a time does.
    reading: Mutex<()>,
}

impl SharedJournal {
    /// An empty journal. `start` is the present, and the origin of the times in the evidence of attempts.
    pub(crate) fn starting_at(start: Instant) -> SharedJournal {
        // `instance` is the prefix of all audit IDs. It is random, so that different processes use different IDs.
        let random = RandomState::new().hash_one(0) as u32;
        let instance = format!("gc-daemon-{random:08x}");
        let journal = Mutex::new(Journal::new(instance, Timestamp::now(), BYTES_MAX));
        SharedJournal { start, journal, file: OnceLock::new(), reading: Mutex::default() }
    }

    /// From now on, writes each new entry to the file `path` as well as to memory.
    ///
    /// # Errors
    ///
    /// The thread that writes the file could not be started.
    pub(crate) fn write_to(&self, path: PathBuf) -> Result<(), ThreadError> {
        let file = JournalFile::start(path).map_err(|error| ThreadError::cannot_start("journal", &error))?;
        // `set` cannot fail, because this function is called only once.
        let _ = self.file.set(file);
        Ok(())
    }

    /// Waits, with a short timeout, until all queued entries are written to the file.
    pub(crate) fn flush(&self) {
        self.file.get().into_iter().for_each(JournalFile::flush);
    }

    /// The number of entries that could not be written to the file.
    pub(crate) fn lost_count(&self) -> u64 {
        self.file.get().map_or(0, JournalFile::lost_count)
    }

    /// The time since the start that the journal was created with.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Resynchronizes with the system clock, so that timestamps match the API server's audit log. Call this every
    /// second.
    pub(crate) fn tick(&self) {
        lock(&self.journal).set_system_time(self.now(), Timestamp::now());
    }

    /// See [`Journal::set_collecting`].
    pub(crate) fn set_collecting(&self, is_collecting: bool) {
        lock(&self.journal).set_collecting(self.now(), is_collecting);
    }

    /// Records a write that is about to be sent, and returns its audit ID.
    pub(crate) fn record(&self, request: &Request, reason: Option<Reason<'_>>) -> Option<AuditId> {
        let mut journal = lock(&self.journal);
        let number = match reason {
            Some(reason) => journal.record(self.now(), request, reason),
            None => journal.record_without_reason(self.now(), request),
        }?;
        Some(AuditId { text: journal.audit_id(number), number })
    }

    /// Records the reply to the write with this number.
    pub(crate) fn answered(&self, number: u64, reply: &Reply, end: RequestEnd) {
        let mut journal = lock(&self.journal);
        let first_new = journal.next_number();
        match reply {
            // The request was never sent, for example because another instance is the leader. Record it as refused,
            // because `Failed` would mean that the server may have applied it.
            Reply::Failed(why) if end == RequestEnd::NotSent => {
                journal.answered(number, &Reply::Refused(why.clone()));
            }
            reply => journal.answered(number, reply),
        }
        if let Some(file) = self.file.get() {
            let numbers = [number].into_iter().chain(first_new..journal.next_number());
            let records: Vec<_> = numbers.map(|it| journal.stored_record_at(it)).collect();
            drop(journal);
            records.into_iter().for_each(|record| file.add(record));
        }
    }

    /// Records the deletions in a watch event; see [`Journal::observe_with`]. Call this before the event is applied to the
    /// state.
    pub(crate) fn observe_with(
        &self,
        state: &State,
        source: SourceId,
        event: &WatchEvent<MetaBatch>,
        begun: &mut dyn FnMut(&Journal, &Arc<ApiResource>, Node<'_>),
    ) {
        // Most events are not deletions, so check before taking the lock.
        if Journal::can_show_deletions(event) {
            let mut journal = lock(&self.journal);
            let first = journal.next_number();
            journal.observe_with(self.now(), state, source, event, begun);
            if let Some(file) = self.file.get() {
                let numbers = (first..journal.next_number()).chain(journal.revised_numbers().iter().copied());
                numbers.for_each(|number| file.add(journal.stored_record_at(number)));
            }
        }
    }

    /// Calls `read` while the journal is locked. It must be quick, because the event loop waits for this lock.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Journal) -> T) -> T {
        read(&lock(&self.journal))
    }

    /// The deleted objects that these URL query parameters select, and their root causes. `may_list` gets a resource
    /// and a namespace, and says whether the client may see such objects. The files are read only if the entries in
    /// memory do not cover the period, or lack the deletion of an owner.
    ///
    /// # Errors
    ///
    /// A parameter is unknown, or its value is invalid.
    pub fn deleted(
        &self,
        parameters: &[(String, String)],
        may_list: &dyn Fn(&str, &str) -> bool,
    ) -> Result<Deletions, InvalidParameter> {
        let query = parameters::parse(parameters, Timestamp::now())?;
        let journal = lock(&self.journal).clone();
        let file = self.file.get().filter(|file| file.is_readable());
        let mut deletions = journal.deleted(&query, may_list);
        // With `because`, objects are not even selected if a part of their chain of causes is missing.
        let lacks_owner = deletions.causes.iter().any(|cause| !cause.object.was_observed)
            || (!query.because.is_empty() && journal.unobserved_owners().next().is_some());
        if let Some(file) = file.filter(|_| lacks_owner || query.since < journal.complete_since_time()) {
            deletions = self.deleted_with_file(&journal, file, &query, may_list);
        }
        journal.mark_terminating(&mut deletions);
        deletions.has_file = file.is_some();
        Ok(deletions)
    }

    /// Like [`SharedJournal::deleted`], but also says what has become of the claims and volumes, and which older
    /// deletions are unfinished. `state` is not locked while `may_list` runs.
    ///
    /// # Errors
    ///
    /// A parameter is unknown, or its value is invalid.
    pub fn deleted_with_volumes(
        &self,
        state: &Mutex<State>,
        parameters: &[(String, String)],
        may_list: &dyn Fn(&str, &str) -> bool,
    ) -> Result<Deletions, InvalidParameter> {
        let mut deletions = self.deleted(parameters, may_list)?;
        deletions.mark_terminating_in(lock(state).graph());
        let pairs = deletions.claims_and_volumes(&lock(state));
        deletions.volumes = Volumes::new(pairs, may_list);
        Ok(deletions)
    }

    /// See [`Journal::claim_of`].
    pub fn claim_of(&self, graph: &Graph, volume: &str) -> Option<Coordinate> {
        lock(&self.journal).claim_of(graph, volume)
    }

    fn deleted_with_file(
        &self,
        journal: &Journal,
        file: &JournalFile,
        query: &DeletionQuery,
        may_list: &dyn Fn(&str, &str) -> bool,
    ) -> Deletions {
        let _reading = lock(&self.reading);
        let mut all = Journal::new(String::new(), Timestamp::UNIX_EPOCH, READ_BYTES_MAX);
        let mut restorer = all.restorer(&query.namespace);
        let oldest = file.read_since(query.since, |record| restorer.add(&record));
        journal.stored_records().for_each(|record| restorer.add(&record));
        restore_owners(&mut all, file, BTreeSet::new());
        // Unless a file was dropped, the files have all entries of this process.
        let started_at = (!file.may_have_dropped_files()).then(|| journal.started_at());
        let begin = oldest.into_iter().chain(started_at).fold(journal.complete_since_time(), Timestamp::min);
        let mut deletions = all.deleted(query, may_list);
        deletions.complete_since = deletions.complete_since.max(begin);
        (deletions.started_at, deletions.unwritten_entries) = (journal.started_at(), file.lost_count());
        deletions
    }

    /// Summarizes the deletions of the last hour.
    pub fn summary(&self) -> Summary {
        // Summarize a copy, to hold the journal lock only briefly. The event loop waits for the journal lock while it
        // holds the state lock, so a long wait would also block the workers.
        let journal = lock(&self.journal).clone();
        journal.summary(self.now())
    }

    /// The number of seconds since a direct or indirect dependent of `target` was last removed. If `target` is a
    /// namespace or a CRD, the objects in that namespace or of that kind count as dependents.
    pub fn last_gone_seconds(&self, target: &Coordinate) -> Option<u64> {
        let journal = lock(&self.journal).clone();
        journal.last_gone(target).map(|at| self.now().saturating_sub(at).as_secs())
    }

    /// The cascading deletions that have deleted an object recently, largest first. `within` is how far to look back.
    pub(crate) fn cascades(&self, within: Duration) -> Vec<PastCascade> {
        lock(&self.journal).cascades(self.now(), within)
    }

    /// The cascading deletions of the past seven days, largest first (R5h). Namespace deletions are excluded, because
    /// `--cascade-limit` does not apply to them.
    pub(crate) fn cascades_of_owners(&self) -> Vec<PastCascade> {
        let mut cascades = self.cascades(SIZES_KEPT);
        cascades.retain(|it| (it.owner.api_version.as_str(), it.owner.kind.as_str()) != ("v1", "Namespace"));
        cascades
    }

    /// The number of entries in memory.
    pub(crate) fn entry_count(&self) -> usize {
        lock(&self.journal).entry_count()
    }

    /// The entries that match these URL query parameters, newest first. Older entries may come from the journal file.
    ///
    /// # Errors
    ///
    /// A parameter is unknown.
    pub fn find(&self, parameters: &[(String, String)]) -> Result<Vec<Record>, UnknownParameter> {
        let mut query = Query::default();
        for (key, value) in parameters {
            let field = match key.as_str() {
                "uid" => &mut query.uid,
                "resource" => &mut query.resource,
                "namespace" => &mut query.namespace,
                "name" => &mut query.name,
                "auditID" => &mut query.audit_id,
                _ => return Err(UnknownParameter(key.clone())),
            };
            value.clone_into(field);
        }
        let mut found = lock(&self.journal).find(&query);
        let is_own_deletion = |record: &Record| {
            matches!(record.action, ActionName::Delete | ActionName::WouldDelete)
                && !record.ends_grace_period()
        };
        // If none of the entries found in memory is a deletion by gc-daemon, search the file too. The entry for the
        // deletion may have been evicted from memory, or written before a restart.
        if let Some(file) = self.file.get()
            && !found.iter().any(is_own_deletion)
        {
            let is_new = |old: &Record| found.iter().all(|it| (&it.time, &it.uid) != (&old.time, &old.uid));
            let earlier: Vec<Record> = file.find(&query).filter(is_new).collect();
            found.extend(earlier);
            found.truncate(RECORDS_MAX);
        }
        // A plain listing shows the entries as they were written.
        let names_object = !query.uid.is_empty() || !query.name.is_empty();
        let roots = found.iter().filter_map(|record| record.causes.last());
        let unobserved: BTreeSet<String> =
            roots.filter(|it| !it.was_observed).map(|it| it.uid.clone()).collect();
        if let Some(file) = self.file.get().filter(|_| names_object && !unobserved.is_empty()) {
            let _reading = lock(&self.reading);
            let mut owners = Journal::new(String::new(), Timestamp::UNIX_EPOCH, READ_BYTES_MAX);
            restore_owners(&mut owners, file, unobserved);
            found.iter_mut().for_each(|record| owners.complete_causes(record));
        }
        Ok(found)
    }
}

/// Adds the deletions of the `wanted` owners and of the journal's unobserved owners from the files, whatever their age.
/// A held object can be deleted long after its owner, and by another process.
fn restore_owners(journal: &mut Journal, file: &JournalFile, mut wanted: BTreeSet<String>) {
    let mut searched = BTreeSet::new();
    for _ in 0..OWNER_SEARCHES_MAX {
        wanted
            .extend(journal.unobserved_owners().map(ToString::to_string).filter(|it| !searched.contains(it)));
        if wanted.is_empty() {
            return;
        }
        let mut restorer = journal.restorer("");
        file.entries_of(&wanted).for_each(|record| restorer.add(&record));
        searched.append(&mut wanted);
    }
}

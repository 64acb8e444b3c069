//! The lines of the journal file, and how a journal is built from them again.
//!
//! A line has the causes that were known when it was written. A cause whose watch was behind is missing there, so
//! queries put the lines back into a [`Journal`], which finds the causes again.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, OwnerReference};
use gc_core::OwnerFact;
use gc_graph::Uid;
use hashbrown::HashMap;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::moment::Moment;
use super::{ACCEPTED, ActionName, Deletion, DeletionRecord, Entry, Journal, Name, Record};

/// A line of the journal file: a [`Record`] with further fields, which older files lack.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoredRecord {
    #[serde(flatten)]
    record: Record,
    #[serde(default)]
    api_version: String,
    #[serde(default)]
    kind: String,
    /// The resourceVersion of the first event that showed the deletion; 0 if it is unknown.
    #[serde(default)]
    deleted_version: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    was_seen_late: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    bypassed_collector: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_ephemeral: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_scratch: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    was_destroyed: bool,
}

/// Adds stored entries to a journal.
pub struct Restorer<'a> {
    journal: &'a mut Journal,
    namespace: &'a str,
    /// The resources by name and API version, so that entries share them.
    resources: HashMap<(String, String), Arc<ApiResource>>,
}

impl Journal {
    /// The entry with this number as a line for the journal file, if the journal still has it.
    pub fn stored_record_at(&self, number: u64) -> Option<StoredRecord> {
        let entry = self.entry(number)?;
        Some(StoredRecord {
            record: self.record_at(number)?,
            api_version: entry.resource.api_version(),
            kind: entry.resource.kind.clone(),
            deleted_version: entry.version,
            was_seen_late: entry.is_late,
            bypassed_collector: entry.is_bypass,
            is_ephemeral: entry.is_ephemeral,
            is_scratch: entry.is_scratch,
            was_destroyed: entry.is_destroyed,
        })
    }

    /// All entries, oldest first.
    pub fn stored_records(&self) -> impl Iterator<Item = StoredRecord> {
        (self.first..self.next_number()).filter_map(|number| self.stored_record_at(number))
    }

    /// Prepares to add stored entries. Unless `namespace` is empty, those of other namespaces are skipped.
    pub fn restorer<'a>(&'a mut self, namespace: &'a str) -> Restorer<'a> {
        Restorer { journal: self, namespace, resources: HashMap::new() }
    }

    /// Converts a timestamp to the time since the journal's start. `None` if it is invalid or earlier.
    fn parse_time(&self, text: &str) -> Option<Duration> {
        text.parse::<Timestamp>().ok()?.duration_since(self.started).try_into().ok()
    }

    /// Keeps what a line says about its causes, whose own lines may be too old to be read.
    fn restore_causes(&mut self, record: &Record, moment: Moment) {
        let to_deletion = |cause: &DeletionRecord| {
            Some(Deletion {
                object: Name::new(&cause.api_version, &cause.kind, &cause.name),
                place: None,
                uid: Uid::new(&cause.uid),
                moment: Moment::at(self.parse_time(&cause.time)?),
                was_observed: cause.was_observed,
            })
        };
        let causes: Vec<Deletion> = record.causes.iter().map_while(to_deletion).collect();
        for (level, cause) in causes.iter().enumerate().filter(|(_, cause)| cause.was_observed) {
            // The file does not say when a container was gone, but it still existed for each of its contents.
            if cause.object.is_container()
                && [&*record.namespace, &*record.resource].contains(&&*cause.object.name)
            {
                self.add_container(cause, Some(moment));
            }
            let is_unknown =
                self.owners.get(&cause.uid).is_some_and(|it| it.place.is_none() && it.causes.is_empty());
            if is_unknown && self.deletion_entry(&cause.uid).is_none() {
                self.summarize(cause.clone(), causes.iter().skip(level + 1).cloned().collect());
            }
        }
    }
}

impl Restorer<'_> {
    /// Adds an entry if it shows that its object was deleted. Of several entries for one object, the first counts: a
    /// process that starts while the object is terminating does not know why.
    pub fn add(&mut self, stored: &StoredRecord) {
        let record = &stored.record;
        let is_deletion = match record.action {
            ActionName::ObservedDeletion => true,
            ActionName::Delete if record.ends_grace_period() => false,
            ActionName::Delete => record.answer == ACCEPTED || !record.gone.is_empty(),
            ActionName::WouldDelete | ActionName::PatchOwnerReferences | ActionName::PatchFinalizers => false,
        };
        let is_wanted = self.namespace.is_empty() || ["", self.namespace].contains(&&*record.namespace);
        let Some(at) = self.journal.parse_time(&record.time).filter(|_| is_deletion && is_wanted) else {
            return;
        };
        let mut entry = self.new_entry(stored, at);
        let (journal, moment) = (&mut *self.journal, entry.moment());
        if entry.object().is_container() {
            journal.add_container(&entry.to_deletion(), Some(entry.gone_at.map_or(moment, Moment::at)));
        }
        if let Some(known) = journal.deletions.get(&entry.uid).copied().and_then(|it| journal.entry_mut(it)) {
            known.gone_at = known.gone_at.or(entry.gone_at);
            known.is_ephemeral |= entry.is_ephemeral;
            known.is_scratch |= entry.is_scratch;
            known.is_destroyed |= entry.is_destroyed;
            return journal.restore_causes(record, moment);
        }
        let owners = record.owners.iter().map(|owner| {
            let [api_version, kind, name, uid] =
                [&owner.api_version, &owner.kind, &owner.name, &owner.uid].map(String::clone);
            let reference = OwnerReference { api_version, kind, name, uid, ..OwnerReference::default() };
            let age = Duration::try_from_secs_f64(owner.age_seconds).unwrap_or_default();
            journal.add_owner(
                at,
                &reference,
                owner.state,
                OwnerFact { source: owner.source, since: at.saturating_sub(age) },
            )
        });
        entry.owners = owners.collect();
        journal.restore_causes(record, moment);
        journal.push(entry);
    }

    /// An entry without owners, policy and answer.
    fn new_entry(&mut self, stored: &StoredRecord, at: Duration) -> Entry {
        let record = &stored.record;
        let key = (record.resource.clone(), stored.api_version.clone());
        Entry {
            at,
            resource: Arc::clone(self.resources.entry(key).or_insert_with(|| stored.resource().into())),
            namespace: record.namespace.as_str().into(),
            name: record.name.as_str().into(),
            uid: Uid::new(&record.uid),
            action: record.action,
            policy: "",
            reason: record.reason,
            owners: [].into(),
            answer: "".into(),
            is_refused: false,
            gone_at: self.journal.parse_time(&record.gone),
            is_seen: true,
            version: stored.deleted_version,
            is_late: stored.was_seen_late,
            is_bypass: stored.bypassed_collector,
            is_ephemeral: stored.is_ephemeral,
            is_scratch: stored.is_scratch || stored.is_ephemeral,
            is_destroyed: stored.was_destroyed,
        }
    }
}

impl StoredRecord {
    /// The kind and the version are empty for a line of an older file, unless the object is a container.
    fn resource(&self) -> ApiResource {
        let (plural, group) = self.record.resource.split_once('.').unwrap_or((&self.record.resource, ""));
        let (version, kind) = match self.record.resource.as_str() {
            "namespaces" => ("v1", "Namespace"),
            "customresourcedefinitions.apiextensions.k8s.io" => ("v1", "CustomResourceDefinition"),
            _ => (self.api_version.rsplit('/').next().unwrap_or_default(), self.kind.as_str()),
        };
        ApiResource::new(group, version, plural, kind)
    }
}

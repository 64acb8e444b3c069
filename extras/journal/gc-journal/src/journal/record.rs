//! Queries of the journal, and the serializable form of its entries.

use std::time::Duration;

use gc_api::OwnerReference;
use gc_core::{Class, FactSource};
use gc_graph::Uid;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{Deletion, Entry, Journal, OwnerEntry, ReasonName, ends_grace_period};

/// A query returns this many entries at most.
pub const RECORDS_MAX: usize = 100;

/// A filter for journal entries. An empty field matches every entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// The UID of the object.
    pub uid: String,
    /// The resource, as in `deployments.apps`.
    pub resource: String,
    /// The namespace.
    pub namespace: String,
    /// The name of the object.
    pub name: String,
    /// The audit ID of a request.
    pub audit_id: String,
}

impl Query {
    /// Whether the query selects an entry.
    pub fn selects(&self, record: &Record) -> bool {
        let wanted = [&self.uid, &self.resource, &self.namespace, &self.name, &self.audit_id];
        let record = [&record.uid, &record.resource, &record.namespace, &record.name, &record.audit_id];
        wanted.iter().zip(record).all(|(wanted, text)| wanted.is_empty() || *wanted == text)
    }
}

/// One change of an object, and its reason.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// When the request was sent, or when the deletion was observed.
    pub time: String,
    /// The resource, as in `deployments.apps`.
    pub resource: String,
    /// The object's namespace; empty for a cluster-scoped object.
    pub namespace: String,
    /// The object's name.
    pub name: String,
    /// The object's UID.
    pub uid: String,
    /// What happened.
    pub action: ActionName,
    /// The propagation policy of a delete request; empty for a patch, or if another client deleted the object.
    pub policy: String,
    /// Why the object was deleted or changed.
    pub reason: ReasonName,
    /// The object's owners, as they were known at the time of the decision.
    pub owners: Vec<OwnerRecord>,
    /// The chain of deletions that caused this change, from the direct cause to the root of the cascade.
    pub causes: Vec<DeletionRecord>,
    /// The ID of the request in the API server's audit log; empty if another client deleted the object.
    pub audit_id: String,
    /// The API server's answer; empty if there is none.
    pub answer: String,
    /// When a watch reported that the object is gone; empty until then.
    pub gone: String,
}

impl Record {
    /// Whether this is a DELETE of a pod that was already terminating. An earlier record says why it was deleted.
    pub fn ends_grace_period(&self) -> bool {
        ends_grace_period(self.action, self.reason)
    }
}

/// What has happened to an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ActionName {
    /// gc-daemon sent a request to delete the object.
    Delete,
    /// gc-daemon would have deleted the object, but ran in dry-run mode.
    WouldDelete,
    /// Owner references were removed, or made non-blocking.
    PatchOwnerReferences,
    /// The finalizer `orphan` or `foregroundDeletion` was removed, or that of a claim or a volume was added or removed.
    PatchFinalizers,
    /// Another client deleted the object.
    ObservedDeletion,
}

/// An owner, with the evidence for its state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OwnerRecord {
    /// The owner's API version.
    pub api_version: String,
    /// The owner's kind.
    pub kind: String,
    /// The owner's name. Empty if the owner references with this UID have different names, and it is not known which
    /// name is correct.
    pub name: String,
    /// The owner's UID.
    pub uid: String,
    /// The owner's state at the time of the decision. `None` if it was unknown.
    pub state: Option<Class>,
    /// The source of the evidence for `state`.
    pub source: FactSource,
    /// The age of the evidence at the time of the decision.
    pub age_seconds: f64,
}

/// A deletion that has caused another deletion or a patch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletionRecord {
    /// The object's API version.
    pub api_version: String,
    /// The object's kind.
    pub kind: String,
    /// The object's name.
    pub name: String,
    /// The object's UID.
    pub uid: String,
    /// When the object was deleted, or when it was first known to be absent. Never later than its effect.
    pub time: String,
    /// Whether the deletion was observed. If not, the object may never have existed.
    pub was_observed: bool,
}

impl Journal {
    /// The `Audit-ID` header for the request of entry `number`. It identifies the request in the API server's audit
    /// log.
    pub fn audit_id(&self, number: u64) -> String {
        format!("{}-{number}", self.audit_id_prefix)
    }

    /// The entries that a query selects, newest first, and at most [`RECORDS_MAX`].
    pub fn find(&self, query: &Query) -> Vec<Record> {
        let uid = Uid::new(&query.uid);
        let number = query.audit_id.rsplit_once('-').and_then(|(_, number)| number.parse().ok());
        let number = number.filter(|number| self.audit_id(*number) == query.audit_id);
        let fits = |wanted: &str, text: &str| wanted.is_empty() || wanted == text;
        let entries = self.entries.iter().enumerate().rev().map(|(i, entry)| (self.first + i as u64, entry));
        let selected = entries.filter(|(at, entry)| {
            (query.audit_id.is_empty() || number == Some(*at))
                && (query.uid.is_empty() || entry.uid == uid)
                && fits(&query.name, &entry.name)
                && fits(&query.namespace, &entry.namespace)
                && (fits(&query.resource, &entry.resource.resource)
                    || query.resource == entry.resource.to_string())
        });
        selected.take(RECORDS_MAX).map(|(number, entry)| self.to_record(number, entry)).collect()
    }

    /// Continues the causes of a record from another journal, if they end with an owner whose deletion only this
    /// journal has.
    pub fn complete_causes(&self, record: &mut Record) {
        let root = record.causes.last().filter(|root| !root.was_observed);
        let Some(entry) = root.and_then(|root| self.deletion_entry(&Uid::new(&root.uid))) else { return };
        // An owner that was deleted later was only absent for a wrong reference, such as one from another namespace.
        if record.time.parse().is_ok_and(|time: Timestamp| time < self.timestamp(entry.at)) {
            return;
        }
        let Some(root) = record.causes.pop() else { return };
        let mut causes = self.causes(entry);
        causes.insert(0, entry.to_deletion());
        // A standby can see a deletion later than the leader, and clocks differ.
        let latest = root.time.parse().unwrap_or(Timestamp::MAX);
        record.causes.extend(causes.into_iter().map(|cause| {
            let time = self.timestamp(cause.moment.at).min(latest).to_string();
            let cause = self.to_deletion_record(cause);
            // Lines of older files have no kind.
            let named =
                if cause.kind.is_empty() && cause.uid == root.uid { root.clone() } else { cause.clone() };
            DeletionRecord { time, was_observed: cause.was_observed, ..named }
        }));
    }

    /// The entry with this number, if the journal still has it.
    pub fn record_at(&self, number: u64) -> Option<Record> {
        Some(self.to_record(number, self.entry(number)?))
    }

    /// Formats a time as an RFC 3339 timestamp with millisecond precision.
    pub(super) fn time(&self, at: Duration) -> String {
        self.timestamp(at).to_string()
    }

    /// Converts a time to the wall-clock time, with millisecond precision.
    pub(super) fn timestamp(&self, at: Duration) -> Timestamp {
        let time = self.started.checked_add(at).unwrap_or(self.started);
        Timestamp::from_millisecond(time.as_millisecond()).unwrap_or(time)
    }

    fn to_deletion_record(
        &self,
        Deletion { object, uid, moment, was_observed, .. }: Deletion,
    ) -> DeletionRecord {
        let [api_version, kind, name] = object.texts();
        DeletionRecord {
            api_version,
            kind,
            name,
            uid: uid.to_string(),
            time: self.time(moment.at),
            was_observed,
        }
    }

    fn to_record(&self, number: u64, entry: &Entry) -> Record {
        let is_request = entry.action != ActionName::ObservedDeletion;
        Record {
            time: self.time(entry.at),
            resource: entry.resource.to_string(),
            namespace: entry.namespace.to_string(),
            name: entry.name.to_string(),
            uid: entry.uid.to_string(),
            action: entry.action,
            policy: entry.policy.to_owned(),
            reason: entry.reason,
            owners: entry.owners.iter().map(|owner| self.to_owner_record(owner)).collect(),
            causes: self.causes(entry).into_iter().map(|it| self.to_deletion_record(it)).collect(),
            audit_id: if is_request { self.audit_id(number) } else { String::new() },
            answer: entry.answer.to_string(),
            gone: entry.gone_at.map(|at| self.time(at)).unwrap_or_default(),
        }
    }

    fn to_owner_record(&self, entry: &OwnerEntry) -> OwnerRecord {
        let OwnerReference { api_version, kind, name, uid, .. } = self.reference_to(&entry.uid);
        let [api_version, kind, name] =
            entry.absent_as.as_ref().map_or([api_version, kind, name], |it| it.texts());
        let age_seconds = f64::from(entry.age_ms) / 1e3;
        OwnerRecord { api_version, kind, name, uid, state: entry.class, source: entry.source, age_seconds }
    }
}

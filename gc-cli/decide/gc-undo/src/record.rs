//! What is known about the life of one object. All versions are resourceVersions of the server's storage.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use gc_api::{ObjectExt, ObjectId, Reference, is_built_in, is_stub};
use gc_deployers::helm::Release;
use gc_volumes::{Volume, keys};
use serde_json::{Value, json};

use crate::link::{self, Link, Owner};
use crate::object::{is_being_deleted, is_uninstalled, revive, version_of};
use crate::routine::{is_incidental, is_routine};

/// The bounds of an unknown time, in seconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    /// 0 if nothing is known.
    pub earliest_s: i64,
    /// Never before `earliest_s`.
    pub latest_s: i64,
}

/// Records by their UIDs.
pub type Records = BTreeMap<String, Record>;

/// One object. It is *intact* until its deletion begins.
#[derive(Clone, Debug)]
pub struct Record {
    /// Its kind and name.
    pub id: Reference,
    /// The API version in which it was read.
    pub api_version: String,
    /// Its UID.
    pub uid: String,
    /// The last version at which it is known to have been intact.
    pub intact_at: Option<u64>,
    /// The first version at which its deletion is known to have begun.
    pub deleted_by: Option<u64>,
    /// The first version at which it is known to have been gone.
    pub gone_by: Option<u64>,
    /// Whether another object has its name now.
    pub is_recreated: bool,
    /// Whether it was deleted with the Orphan policy.
    pub orphans: bool,
    /// Whether a cluster deletes such objects all day.
    pub is_routine: bool,
    /// The Helm release whose uninstallation has begun with this object.
    pub release: Option<String>,
    /// Between these two times, in seconds since the Unix epoch, a trash has seen its deletion begin.
    pub trashed_s: Option<(i64, i64)>,
    /// Whether no source that was searched has the object any more, so that it cannot be taken back.
    pub is_name_only: bool,
    /// Whether a source has the object, but only its metadata can be parsed.
    pub is_unreadable: bool,
    /// When it was deleted, if only the journal knows it. Its versions are then no resourceVersions.
    pub(crate) noted_s: Option<Period>,
    /// Whether its deletion is probably the work of a program, and not of a person.
    pub(crate) is_incidental: bool,
    pub(crate) created_s: Option<i64>,
    /// The version of its creation, if a watch has shown that.
    pub(crate) created_at: Option<u64>,
    pub(crate) deleted_s: Option<i64>,
    pub(crate) owners: Vec<Owner>,
    pub(crate) follows: Vec<Link>,
    pub(crate) leads: Vec<Link>,
    /// For a record of Helm that was read whole: where its release has its objects.
    target_namespace: Option<String>,
    /// The whole object. Text takes a fraction of the memory of a [`Value`], and copies of the record share it.
    json: Option<Arc<str>>,
    json_version: u64,
}

impl Record {
    /// The record of an object that was listed at `version`. Its metadata, `apiVersion` and `kind` are enough.
    pub fn listed(object: &Value, version: u64) -> Record {
        let id = object.reference();
        let mut record = Record {
            api_version: object.api_version().into(),
            uid: object.uid().into(),
            intact_at: None,
            deleted_by: None,
            gone_by: None,
            is_recreated: false,
            orphans: false,
            is_routine: is_routine(object),
            is_incidental: is_incidental(object),
            release: None,
            trashed_s: None,
            is_name_only: false,
            is_unreadable: false,
            noted_s: None,
            created_s: object.created_s(),
            created_at: None,
            deleted_s: None,
            owners: link::owners(object),
            follows: link::of_follower(&id, object),
            leads: Vec::new(),
            target_namespace: None,
            json: None,
            json_version: 0,
            id,
        };
        record.observe(object, version);
        record
    }

    /// Records that the object had this metadata at `version`.
    pub fn observe(&mut self, object: &Value, version: u64) {
        self.orphans |= object.finalizers().any(|name| name == "orphan");
        if !is_being_deleted(object) {
            self.intact_at = self.intact_at.max(Some(version));
            return;
        }
        lower(&mut self.deleted_by, version_of(object));
        self.deleted_s = self.deleted_s.or(object.deleted_s());
        if is_uninstalled(object) {
            self.release = object.helm_release().map(String::from);
        }
    }

    /// Records that the object no longer existed at `version`.
    pub fn observe_absence(&mut self, version: u64) {
        lower(&mut self.deleted_by, version);
        lower(&mut self.gone_by, version);
    }

    /// Adds what a trash knows about the same object. The API server knows better what has become of it.
    pub(crate) fn merge_trashed(&mut self, trashed: Record) {
        if !self.is_exact() && trashed.deleted_by < self.deleted_by {
            *self = Record { gone_by: self.gone_by, is_recreated: self.is_recreated, ..trashed };
        } else {
            self.trashed_s = trashed.trashed_s;
        }
    }

    /// Keeps the whole object, as it is to be restored. For a volume, the latest version stays, because only its last
    /// reclaim policy says whether the disk was kept. After a [stub](gc_api::parse_object_or_stub), the record has no
    /// object, because an earlier version would be restored as if it were the last.
    pub fn set_object(&mut self, object: &Value) {
        if self.is_core("PersistentVolume") && version_of(object) < self.json_version {
            return;
        }
        self.is_unreadable = is_stub(object);
        if self.is_unreadable {
            self.json = None;
            return;
        }
        self.json_version = version_of(object);
        self.owners = link::owners(object);
        self.follows = link::of_follower(&self.id, object);
        self.leads = link::of_leader(&self.id, object);
        self.is_routine = is_routine(object);
        self.is_incidental = is_incidental(object);
        if !self.is_superseded() {
            self.target_namespace = Release::of_record(object).map(|release| release.target_namespace);
        }
        self.json = Some(self.with_order_of_deletion(object).to_string().into());
    }

    /// The last version of a volume no longer shows that it was deleted before its claim.
    fn with_order_of_deletion<'v>(&self, object: &'v Value) -> Cow<'v, Value> {
        if !self.is_core("PersistentVolume") {
            return Cow::Borrowed(object);
        }
        let earlier = self.object();
        if !earlier.iter().chain([object]).any(|version| Volume::new(version).may_leave_disk()) {
            return Cow::Borrowed(object);
        }
        let mut kept = object.clone();
        let metadata = kept.get_mut("metadata").and_then(Value::as_object_mut);
        let annotations = metadata.map(|metadata| metadata.entry("annotations").or_insert_with(|| json!({})));
        if let Some(Value::Object(annotations)) = annotations {
            annotations.insert(keys::DELETED_FIRST.into(), "true".into());
        }
        Cow::Owned(kept)
    }

    /// The links to what has gone with the release whose uninstallation has begun with this object.
    pub(crate) fn release_links(&self) -> Vec<Link> {
        let Some(name) = &self.release else { return Vec::new() };
        let storage_namespace = self.id.namespace.clone();
        let target_namespace = self.target_namespace.clone().unwrap_or_else(|| storage_namespace.clone());
        link::of_release(&Release { name: name.clone(), storage_namespace, target_namespace }).into()
    }

    /// Its API version, kind, name and UID.
    pub fn object_id(&self) -> ObjectId {
        ObjectId::new(&self.api_version, &self.id.kind, &self.id.namespace, &self.id.name, &self.uid)
    }

    /// Makes this the record of an object that its source has forgotten. A cluster deletes too many routine ones to keep.
    pub(crate) fn forget(&mut self) {
        self.is_name_only = true;
        self.json.take_if(|_| self.is_routine);
    }

    /// Whether its metadata does not show what it takes along, why it went, or whether that is routine.
    pub fn needs_contents(&self) -> bool {
        match (&*self.id.group, &*self.id.kind) {
            ("", "PersistentVolumeClaim" | "PersistentVolume") => true,
            ("", "Pod") | ("batch", "Job") => !self.is_routine,
            (group, _) => self.release.is_some() || self.is_definition() || !is_built_in(group),
        }
    }

    /// Whether it can be taken back, and no other object has its name.
    pub fn is_missing(&self) -> bool {
        !self.is_name_only && !self.is_recreated
    }

    /// Whether more than the metadata was read.
    pub fn has_object(&self) -> bool {
        self.json.is_some()
    }

    /// The size of the whole object as JSON, or 0 if that was not read.
    pub(crate) fn bytes(&self) -> usize {
        self.json.as_deref().map_or(0, str::len)
    }

    /// The whole object, without the marks of its deletion.
    pub fn object(&self) -> Option<Value> {
        let mut object = serde_json::from_str(self.json.as_ref()?).ok()?;
        revive(&mut object);
        Some(object)
    }

    /// Whether the object is of this built-in kind without an API group.
    pub fn is_core(&self, kind: &str) -> bool {
        self.id.group.is_empty() && self.id.kind == kind
    }

    /// Whether the object is a CustomResourceDefinition.
    pub fn is_definition(&self) -> bool {
        self.id.group == "apiextensions.k8s.io" && self.id.kind == "CustomResourceDefinition"
    }

    /// The version just before the deletion, as far as that is known.
    pub fn before(&self) -> u64 {
        self.intact_at.unwrap_or(self.deleted_by.unwrap_or(0).saturating_sub(1))
    }

    /// When it was created, in seconds since the Unix epoch.
    pub fn created_s(&self) -> Option<i64> {
        self.created_s
    }

    /// Whether the very write that began the deletion is known.
    pub fn is_exact(&self) -> bool {
        self.intact_at.is_some_and(|version| version.checked_add(1) == self.deleted_by)
    }

    /// Sorts the objects that say most about a deletion first: containers, then data, then what runs.
    pub fn importance(&self) -> u8 {
        match (&*self.id.group, &*self.id.kind) {
            ("", "Namespace") => 0,
            _ if self.is_definition() || self.release.is_some() => 1,
            ("", "PersistentVolumeClaim" | "PersistentVolume") => 2,
            ("", "Secret") => 3,
            ("apps", _) => 4,
            ("", "ConfigMap") => 5,
            (group, _) if !is_built_in(group) => 5,
            _ => 6,
        }
    }

    /// Whether it counts as the contents of a namespace, unlike what Kubernetes puts into each.
    pub(crate) fn is_content(&self) -> bool {
        let is_default_account = self.is_core("ServiceAccount") && self.id.name == "default";
        !self.id.namespace.is_empty() && !self.is_routine && !is_default_account
    }

    /// Whether it is the record of an earlier revision of a Helm release.
    pub(crate) fn is_superseded(&self) -> bool {
        self.is_routine && self.id.name.starts_with("sh.helm.release.")
    }

    /// Its namespace, or its name if it is one. Empty for other cluster-scoped objects.
    pub fn home(&self) -> &str {
        if self.is_core("Namespace") { &self.id.name } else { &self.id.namespace }
    }

    /// Whether its deletion has begun, and waits for a finalizer or a grace period.
    pub fn is_terminating(&self) -> bool {
        self.deleted_by.is_some() && self.gone_by.is_none() && self.release.is_none()
    }

    /// The namespace to which its followers are confined, apart from cluster-scoped ones. Empty if they can be anywhere.
    pub fn reach(&self) -> &str {
        let lists_others = self.leads.iter().any(|link| matches!(link, Link::Listed(_) | Link::Release(..)));
        if lists_others || self.release.is_some() { "" } else { self.home() }
    }
}

fn lower(bound: &mut Option<u64>, version: u64) {
    *bound = Some(bound.map_or(version, |old| old.min(version)));
}

//! The one interface to the places that remember deleted objects.

use std::collections::BTreeSet;

use gc_api::{ApiResource, Reference};

use crate::findings::Findings;
use crate::record::{Record, Records};

/// The places that remember deleted objects. The implementation sends the requests and reads the clock.
pub trait Sources {
    /// Asks the API server about its last minutes. `known` has the records that earlier answers have given.
    fn ask_server(&self, query: &Query, known: &Records) -> Answer;
    /// Asks the trash of gc-daemon. `None` if the cluster has no trash, or if that cannot be opened.
    fn ask_trash(&self, query: &Query) -> Option<Answer>;
    /// The API server's time in seconds since the Unix epoch.
    fn now_s(&self) -> i64;
}

/// What a source is asked. If it cannot know that, its answer is empty.
#[derive(Clone, Debug)]
pub enum Query {
    /// The whole objects in a scope that were deleted.
    Deleted(Scope),
    /// These records again, with the very write that began their deletion.
    Pinpoint(Vec<Record>),
    /// The objects that may have gone with these roots, as they were just before.
    Around(Vec<Record>),
    /// What the source may lack in a scope, and which resources it does not record.
    Coverage(Scope),
}

/// The reply of a source.
#[derive(Debug, Default)]
pub struct Answer {
    /// The objects, and the resources that were not read in full.
    pub found: Findings,
    /// A sentence for each other part that was not read.
    pub omissions: Vec<String>,
    /// The resources for which objects that existed only briefly can be missing.
    pub sampled: BTreeSet<String>,
    /// The resources that a restore needs, and that the source does not record, for [`Query::Coverage`].
    pub unrecorded: BTreeSet<String>,
    /// The oldest version at which the server can list.
    pub oldest_version: Option<u64>,
}

/// A kind, or one name of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The API group.
    pub group: String,
    /// The kind.
    pub kind: String,
    /// Empty for all objects.
    pub name: String,
    /// Whether the kind has namespaces.
    pub is_namespaced: bool,
    /// The namespace of a manifest. Empty for that of the selection.
    pub namespace: String,
}

impl Wanted {
    /// `name` is empty for all objects of the resource.
    pub fn new(resource: &ApiResource, name: &str) -> Wanted {
        Wanted {
            group: resource.group.clone(),
            kind: resource.kind.clone(),
            name: name.into(),
            is_namespaced: resource.namespaced,
            namespace: String::new(),
        }
    }

    pub(crate) fn core(kind: &str, is_namespaced: bool) -> Wanted {
        Wanted {
            group: String::new(),
            kind: kind.into(),
            name: String::new(),
            is_namespaced,
            namespace: String::new(),
        }
    }

    /// Whether this is a built-in kind without an API group.
    pub fn is_core(&self, kind: &str) -> bool {
        self.group.is_empty() && self.kind == kind
    }

    pub(crate) fn matches(&self, Record { id, .. }: &Record) -> bool {
        self.group == id.group
            && self.kind == id.kind
            && ["", &id.name].contains(&&*self.name)
            && ["", &id.namespace].contains(&&*self.namespace)
    }
}

/// A part of the past.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// Empty for all kinds.
    pub kinds: Vec<Wanted>,
    /// `None` for all. The Namespace objects of these are in the scope too.
    pub namespaces: Option<BTreeSet<String>>,
    /// Whether "all kinds" includes the cluster-scoped ones.
    pub has_cluster_scoped: bool,
    /// If there are any, a source may leave out all other objects.
    pub uids: Vec<String>,
    /// If there are any, a source may leave out an object unless one is its kind, name, UID or Helm release, or the kind
    /// or UID of an owner or of its service account.
    pub words: BTreeSet<String>,
    /// A source may leave out earlier deletions. In seconds since the Unix epoch.
    pub from_s: i64,
    /// The same for later ones.
    pub to_s: i64,
    /// If this is set, a source may leave out custom resources that existed only briefly.
    pub brief: Option<Brief>,
    /// A source may leave out the objects with these names. Those that would cost most come first.
    pub needless: Vec<Reference>,
}

/// The versions that a search for the neighbors of one object has to look at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Brief {
    /// No neighbor was deleted before this version.
    pub start: u64,
    /// The version at which the neighbors are most likely to have existed.
    pub sample: u64,
}

impl Scope {
    /// With more namespaces than this, one read of the whole cluster is faster.
    const NAMESPACES_MAX: usize = 8;

    /// All kinds in a namespace, or everything if that is empty.
    pub(crate) fn of_namespace(namespace: &str) -> Scope {
        Scope {
            kinds: Vec::new(),
            namespaces: (!namespace.is_empty()).then(|| [namespace.to_owned()].into()),
            has_cluster_scoped: namespace.is_empty(),
            uids: Vec::new(),
            words: BTreeSet::new(),
            from_s: 0,
            to_s: i64::MAX,
            brief: None,
            needless: Vec::new(),
        }
    }

    /// All kinds in some namespaces, and all cluster-scoped ones.
    pub(crate) fn of_namespaces(namespaces: BTreeSet<String>) -> Scope {
        let is_few = namespaces.len() <= Scope::NAMESPACES_MAX && !namespaces.contains("");
        Scope { namespaces: is_few.then_some(namespaces), ..Scope::of_namespace("") }
    }

    /// Whether this is all kinds in all namespaces.
    pub(crate) fn is_everything(&self) -> bool {
        self.kinds.is_empty() && self.namespaces.is_none() && self.uids.is_empty() && self.needless.is_empty()
    }

    /// Whether an object is in the scope, whatever the time.
    pub fn contains(&self, record: &Record) -> bool {
        let is_listed = self.namespaces.as_ref().map(|namespaces| namespaces.contains(record.home()));
        if record.is_core("Namespace") && is_listed == Some(true) {
            return true;
        }
        if !self.uids.is_empty() {
            return self.uids.contains(&record.uid);
        }
        let is_of_kind = self.kinds.iter().any(|wanted| wanted.matches(record));
        if record.id.namespace.is_empty() {
            return is_of_kind || self.kinds.is_empty() && self.has_cluster_scoped;
        }
        is_listed != Some(false) && (is_of_kind || self.kinds.is_empty())
    }
}

//! Which deleted objects a command line selects.

use std::collections::BTreeSet;

use gc_api::{LabelSelector, ObjectExt};

use crate::deletion::Intent;
use crate::record::Record;
use crate::source::{Scope, Wanted};

/// With more names than this, reading their kinds takes fewer requests.
const NAMES_MAX: usize = 16;

/// The arguments of a command. The default selects all deletions that are not routine.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The types, with or without names.
    pub types: Vec<Wanted>,
    /// The UIDs.
    pub uids: Vec<String>,
    /// Words that are no type that the server has. They select nothing, and only guide the suggestions.
    pub unknown_words: Vec<String>,
    /// The labels that an object had.
    pub labels: Option<LabelSelector>,
    /// The name of a Helm release.
    pub release: Option<String>,
    /// Empty for all.
    pub namespace: String,
    /// The start of the period, in seconds since the Unix epoch.
    pub since_s: Option<i64>,
}

impl Selection {
    /// Whether only some resources are read.
    pub fn is_narrow(&self) -> bool {
        !self.types.is_empty() || self.release.is_some()
    }

    /// Whether a selected object can be in a namespace.
    pub fn is_namespaced(&self) -> bool {
        self.types.is_empty() || self.types.iter().any(|wanted| wanted.is_namespaced)
    }

    /// The namespace in which one of the types is selected. Empty for all, or if it is cluster-scoped.
    pub fn namespace_of<'a>(&'a self, wanted: &'a Wanted) -> &'a str {
        match &*wanted.namespace {
            _ if !wanted.is_namespaced => "",
            "" => &self.namespace,
            own => own,
        }
    }

    /// The namespaces in which objects are selected. `None` for all.
    pub(crate) fn namespaces(&self) -> Option<BTreeSet<String>> {
        let namespaced = self.types.iter().filter(|wanted| wanted.is_namespaced);
        let mut namespaces: BTreeSet<String> =
            namespaced.map(|wanted| self.namespace_of(wanted).into()).collect();
        if self.types.is_empty() {
            namespaces.insert(self.namespace.clone());
        }
        Some(namespaces).filter(|namespaces| !namespaces.contains(""))
    }

    /// The types to read, each once and in any of the namespaces.
    fn searched_types(&self) -> Vec<Wanted> {
        let mut searched = Vec::new();
        for mut wanted in self.types.iter().cloned() {
            wanted.namespace.clear();
            if NAMES_MAX < self.types.len() && !wanted.is_core("Namespace") {
                wanted.name.clear();
            }
            if !searched.contains(&wanted) {
                searched.push(wanted);
            }
        }
        searched
    }

    /// Where the selected objects can be.
    pub fn scope(&self) -> Scope {
        let mut scope = Scope::of_namespace(&self.namespace);
        scope.kinds = match self.release {
            Some(_) => vec![Wanted::core("Secret", true), Wanted::core("ConfigMap", true)],
            None => self.searched_types(),
        };
        scope.namespaces = self.namespaces();
        scope.uids.clone_from(&self.uids);
        scope.words = self.words();
        scope.from_s = self.since_s.unwrap_or(0);
        scope
    }

    /// See [`Scope::words`]. Empty if any object can be selected.
    fn words(&self) -> BTreeSet<String> {
        let types = self.searched_types();
        let types =
            types.iter().map(|wanted| if wanted.name.is_empty() { &wanted.kind } else { &wanted.name });
        let mut words: BTreeSet<String> = types.chain(&self.uids).chain(&self.release).cloned().collect();
        if !words.is_empty() {
            // The Namespace object may have been deleted too.
            words.extend(self.namespaces().unwrap_or_default());
        }
        words
    }

    /// Whether the object is selected, whatever the time of its deletion.
    pub fn selects(&self, record: &Record) -> bool {
        let names_kinds = !self.uids.is_empty() || !self.types.is_empty();
        (names_kinds || !record.is_routine) && self.matches(record)
    }

    /// Like [`Selection::selects`], but also for an object whose deletion is routine.
    pub(crate) fn matches(&self, record: &Record) -> bool {
        let is_named = self.uids.contains(&record.uid) || self.types.iter().any(|it| it.matches(record));
        let is_open = self.uids.is_empty() && self.types.is_empty();
        let is_inside = self.namespace.is_empty() || ["", &self.namespace].contains(&&*record.id.namespace);
        (is_named || is_open) && is_inside && self.unknown_words.is_empty() && self.has_labels(record)
    }

    fn has_labels(&self, record: &Record) -> bool {
        if self.release.is_none() && self.labels.is_none() {
            return true;
        }
        let object = record.object().unwrap_or_default();
        self.release.as_deref().is_none_or(|name| object.helm_release() == Some(name))
            && self.labels.as_ref().is_none_or(|labels| labels.matches(&object))
    }

    /// Whether the arguments have the UID or the name of this object.
    pub fn names(&self, record: &Record) -> bool {
        self.uids.contains(&record.uid)
            || self.types.iter().any(|it| !it.name.is_empty() && it.matches(record))
    }

    /// The named objects that are not among `records`.
    pub fn missing(&self, records: &[&Record]) -> Vec<String> {
        let mut missing = Vec::new();
        for wanted in self.types.iter().filter(|wanted| !wanted.name.is_empty()) {
            if !records.iter().any(|record| wanted.matches(record)) {
                missing.push(format!("{}/{}", wanted.kind.to_lowercase(), wanted.name));
            }
        }
        missing.extend(self.uids.iter().filter(|uid| records.iter().all(|it| it.uid != **uid)).cloned());
        missing
    }

    /// How precisely this says what to take back.
    pub fn intent(&self) -> Intent {
        let has_names = self.types.iter().any(|wanted| !wanted.name.is_empty());
        let has_place = self.namespaces().is_some();
        match self.since_s {
            _ if !self.uids.is_empty() || has_names && has_place => Intent::Named,
            Some(time_s) => Intent::Since(time_s),
            None if self.is_narrow() || self.labels.is_some() => Intent::Matching,
            None => Intent::Open,
        }
    }
}

//! Which deleted objects a command line selects, and where they are looked for.

use std::collections::BTreeSet;

use gc_api::LabelSelector;
use gc_client::ApiResource;
use gc_past::{Past, Place};
use gc_undo::{Intent, Record};

use super::trash::Window;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::style::Style;

#[derive(Default)]
pub(crate) struct Filter {
    /// Each type with a name, which is empty for all its objects.
    pub(crate) types: Vec<(ApiResource, String)>,
    pub(crate) uids: Vec<String>,
    pub(crate) labels: Option<LabelSelector>,
    pub(crate) release: Option<String>,
    /// Empty for all.
    pub(crate) namespace: String,
    pub(crate) since_s: Option<i64>,
}

impl Filter {
    /// Adds a type, or the types of a category such as `all`.
    pub(crate) fn add(
        &mut self,
        cluster: &Cluster,
        word: &str,
        name: &str,
        style: &Style,
    ) -> Result<(), Failure> {
        for word in cluster.types.category(word).unwrap_or_else(|| vec![word.into()]) {
            let resource = cluster.resource(&word).ok_or_else(|| {
                Failure::new(format!("the server doesn't have a resource type {word:?}")).hint(format!(
                    "if its definition was deleted, run: {} undo crd{}",
                    style.program, style.cluster_flags
                ))
            })?;
            self.types.push((resource.clone(), name.into()));
        }
        Ok(())
    }

    pub(super) fn has_type(&self, name: &str) -> bool {
        self.types.iter().any(|(resource, _)| resource.to_string() == name)
    }

    /// Whether only some resources are read.
    pub(super) fn is_narrow(&self) -> bool {
        !self.types.is_empty() || self.release.is_some()
    }

    pub(super) fn places<'a>(&'a self, past: &'a Past) -> Vec<Place<'a>> {
        let place = |resource| Place::new(resource, &self.namespace);
        let mut places: Vec<Place<'_>> = match &self.release {
            Some(_) => {
                ["Secret", "ConfigMap"].iter().filter_map(|kind| past.resource("", kind)).map(place).collect()
            }
            None if self.types.is_empty() => past.places(&self.namespace).collect(),
            None => self.types.iter().map(|(resource, name)| place(resource).named(name)).collect(),
        };
        let is_namespaced =
            self.types.is_empty() || self.types.iter().any(|(resource, _)| resource.namespaced);
        let namespaces =
            past.resource("", "Namespace").filter(|_| is_namespaced && !self.namespace.is_empty());
        places.extend(namespaces.map(|resource| place(resource).named(&self.namespace)));
        places
    }

    /// The part of the trash that can have a selected object.
    pub(super) fn window(&self) -> Window {
        let home =
            self.types.iter().map(|(resource, name)| match (resource.namespaced, &*resource.resource) {
                (true, _) => Some(self.namespace.clone()),
                (false, "namespaces") => Some(name.clone()),
                (false, _) => None,
            });
        let all: BTreeSet<String> =
            home.flatten().chain(self.types.is_empty().then(|| self.namespace.clone())).collect();
        Window {
            namespaces: (!all.contains("")).then_some(all),
            from_s: self.since_s.unwrap_or(0),
            to_s: i64::MAX,
        }
    }

    /// Whether an object is in one of the [places](Filter::places), or has a wanted UID.
    pub(super) fn reads(&self, record: &Record) -> bool {
        let is_home = record.is_core("Namespace") && record.id.name == self.namespace;
        let is_inside = self.namespace.is_empty() || record.id.namespace == self.namespace;
        let is_named =
            self.uids.contains(&record.uid) || self.types.iter().any(|wanted| matches(wanted, record));
        is_home || is_named || self.types.is_empty() && self.uids.is_empty() && is_inside
    }

    pub(crate) fn selects(&self, record: &Record) -> bool {
        let is_release = |name: &String| {
            let labels = &record.object().unwrap_or_default()["metadata"]["labels"];
            labels["owner"] == "helm" && labels["name"] == **name
        };
        let is_named =
            self.uids.contains(&record.uid) || self.types.iter().any(|wanted| matches(wanted, record));
        let is_open = self.uids.is_empty() && self.types.is_empty() && !record.is_routine;
        (is_named || is_open)
            && (self.namespace.is_empty() || ["", &self.namespace].contains(&&*record.id.namespace))
            && self.release.as_ref().is_none_or(is_release)
            && self.labels.as_ref().is_none_or(|labels| labels.matches(&record.object().unwrap_or_default()))
    }

    /// The named objects that are not among `records`.
    pub(crate) fn missing(&self, records: &[&Record]) -> Vec<String> {
        let named = self
            .types
            .iter()
            .filter(|it| !it.1.is_empty() && !records.iter().any(|record| matches(it, record)));
        let uids = self.uids.iter().filter(|uid| records.iter().all(|record| record.uid != **uid));
        named
            .map(|(resource, name)| format!("{}/{name}", resource.kind.to_lowercase()))
            .chain(uids.cloned())
            .collect()
    }

    pub(crate) fn intent(&self) -> Intent {
        let has_names = self.types.iter().any(|(_, name)| !name.is_empty());
        let has_place =
            !self.namespace.is_empty() || self.types.iter().all(|(resource, _)| !resource.namespaced);
        match self.since_s {
            _ if !self.uids.is_empty() || has_names && has_place => Intent::Named,
            Some(time_s) => Intent::Since(time_s),
            None if self.is_narrow() || self.labels.is_some() => Intent::Matching,
            None => Intent::Open,
        }
    }
}

fn matches((resource, name): &(ApiResource, String), Record { id, .. }: &Record) -> bool {
    (&resource.group, &resource.kind) == (&id.group, &id.kind) && (name.is_empty() || *name == id.name)
}

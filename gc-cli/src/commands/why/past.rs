//! The one search of `why` in the past, for all objects that it is asked about.

use std::collections::BTreeMap;

use gc_api::{ObjectExt, Reference, Target};
use gc_client::ListQuery;
use gc_print::Command;
use gc_undo::{History, Record, Selection, Wanted};

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::past::{self, Sources, journal, print};

/// With more names of one resource than this, one search for the whole resource is faster.
const NAMES_MAX: usize = 8;

pub(super) struct Past {
    sources: Sources,
    history: History,
    /// The same names in all namespaces, once that was needed.
    elsewhere: Option<History>,
}

/// A deleted object in its history.
#[derive(Clone, Copy)]
pub(super) struct Remembered<'a> {
    pub(super) history: &'a History,
    pub(super) record: &'a Record,
}

impl Past {
    /// Finds the deleted objects with the names of `targets`, and what can have taken them along. `None` if there is no
    /// target, or nothing can be listed.
    pub(super) fn read(
        cluster: &Cluster,
        connection: &Connection,
        daemon: Option<&str>,
        targets: &[&Target],
        style: &Style,
    ) -> Option<Past> {
        let mut selection = Selection::default();
        selection.namespace.clone_from(&targets.first()?.namespace);
        let mut by_place: BTreeMap<String, Vec<&Target>> = BTreeMap::new();
        for target in targets {
            by_place.entry(target.resource.path(&target.namespace, "")).or_default().push(target);
        }
        for targets in by_place.into_values() {
            let is_whole = NAMES_MAX < targets.len();
            for target in targets.iter().take(if is_whole { 1 } else { NAMES_MAX }) {
                let mut wanted = Wanted::new(&target.resource, if is_whole { "" } else { &target.name });
                wanted.namespace.clone_from(&target.namespace);
                selection.types.push(wanted);
            }
        }
        let sources = Sources::find(cluster, connection, daemon).ok()?;
        let history = past::search(cluster, &sources, selection, style);
        Some(Past { sources, history, elsewhere: None })
    }

    /// The UID of the newest deleted object for each of `targets` that has one.
    pub(super) fn uids(&self, targets: &[&Target]) -> Vec<String> {
        targets.iter().filter_map(|target| Some(self.newest(target)?.record.uid.clone())).collect()
    }

    /// Adds what the journal knows about the deletions of these objects.
    pub(super) fn add_journal(
        &mut self,
        cluster: &Cluster,
        daemon: &Daemon,
        uids: &[String],
    ) -> Result<(), Failure> {
        journal::add_cascades(cluster, daemon, &mut self.history, uids)
    }

    pub(super) fn newest(&self, target: &Target) -> Option<Remembered<'_>> {
        let wanted =
            Reference::new(&target.resource.group, &target.resource.kind, &target.namespace, &target.name);
        let named = self.history.found.records.values().filter(|record| record.id == wanted);
        let record =
            named.filter(|record| record.deleted_by.is_some()).max_by_key(|record| record.deleted_by)?;
        Some(Remembered { history: &self.history, record })
    }

    /// For a user who has forgotten `-n`. Returns whether it has named one.
    pub(super) fn name_other_namespaces(
        &mut self,
        cluster: &Cluster,
        target: &Target,
        out: &mut Report<'_>,
    ) -> bool {
        if target.namespace.is_empty() {
            return false;
        }
        let has_living = name_living(cluster, target, out);
        let history = self.elsewhere.get_or_insert_with(|| {
            let mut selection = self.history.selection.clone();
            selection.namespace.clear();
            for wanted in &mut selection.types {
                wanted.namespace.clear();
            }
            past::search_narrowly(cluster, &self.sources, selection, out.style)
        });
        let mut newest: BTreeMap<&str, &Record> = BTreeMap::new();
        for record in history.found.records.values().filter(|record| record.deleted_by.is_some()) {
            let is_meant = record.id.kind == target.resource.kind && record.id.name == target.name;
            if is_meant
                && newest.get(&*record.id.namespace).is_none_or(|other| other.deleted_by < record.deleted_by)
            {
                newest.insert(&record.id.namespace, record);
            }
        }
        for record in newest.values().take(out.style.shown_max()) {
            let when = print::ago(history.period(record), history.now_s);
            let text = format!(
                "{} was deleted {when}. To see why, and how to take that back:",
                print::subject(record)
            );
            out.advise(&text, Command::plugin("why").object(&record.id));
        }
        has_living || !newest.is_empty()
    }
}

/// Names the objects that have the name of `target` in other namespaces. Returns whether there is one.
fn name_living(cluster: &Cluster, target: &Target, out: &mut Report<'_>) -> bool {
    let query = ListQuery { name: &target.name, may_be_stale: true, ..ListQuery::default() };
    let mut objects = cluster.list_whole(&target.resource, query).for_advice().unwrap_or_default();
    objects.retain(|object| object.name() == target.name && object.namespace() != target.namespace);
    for object in objects.iter().take(out.style.shown_max()) {
        let Target { resource, name, .. } = target;
        let id = Reference::new(&resource.group, &resource.kind, object.namespace(), name);
        let text = format!("The namespace {} has an object of this name:", id.namespace);
        out.advise(&text, Command::plugin("why").object(&id));
    }
    !objects.is_empty()
}

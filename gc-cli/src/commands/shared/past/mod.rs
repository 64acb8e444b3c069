//! Searches the API server's recent past for deletions, for `undo`, `deleted`, `why` and `delete`.

mod filter;
pub(crate) mod print;
pub(crate) mod trash;

use std::collections::BTreeSet;

use gc_client::ApiResource;
use gc_past::{Findings, Gap, Past, Place};
use gc_undo::{Deletion, Period, Record, deletions};

pub(crate) use self::filter::Filter;
use self::trash::Trash;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::style::Style;

/// A list of all recent deletions reads this much of the trash. Unpacked, it is about ten times as large.
const LISTED_TRASH_BYTES_MAX: u64 = 16 << 20;

pub(crate) fn resources(cluster: &Cluster) -> Vec<ApiResource> {
    cluster.discovery.resources.iter().filter(|resource| resource.preferred).cloned().collect()
}

pub(crate) fn open(cluster: &Cluster) -> Result<Past, Failure> {
    let progress = cluster.progress;
    let show = move |done, total| progress.into_iter().for_each(|progress| progress.show_past(done, total));
    Ok(Past::open(&cluster.client, resources(cluster), &cluster.namespace, show)?)
}

/// The deleted objects that a filter may select.
pub(crate) struct Search<'a> {
    pub(crate) past: Past,
    pub(crate) filter: &'a Filter,
    pub(crate) found: Findings,
    pub(crate) now_s: i64,
    pub(crate) trash: Option<Trash>,
    /// The UIDs of the objects that the API server has not shown.
    pub(crate) only_in_trash: BTreeSet<String>,
    /// Sentences about what the trash may lack.
    pub(crate) trash_gaps: Vec<String>,
}

impl<'a> Search<'a> {
    pub(crate) fn run(cluster: &Cluster, filter: &'a Filter) -> Result<Search<'a>, Failure> {
        let past = open(cluster)?;
        let mut found = std::thread::scope(|scope| {
            let clock =
                std::thread::Builder::new().name("leases".into()).spawn_scoped(scope, || past.lease_clock());
            let mut found = past.scan(filter.places(&past));
            found.clock.merge(clock.ok().and_then(|thread| thread.join().ok()).unwrap_or_default());
            found
        });
        if !filter.has_type("namespaces") && !filter.namespace.is_empty() {
            found.gaps.remove("namespaces");
        }
        if !filter.is_narrow() {
            found.gaps.extend(unavailable(cluster));
        }
        let mut search = Search {
            past,
            filter,
            found,
            now_s: cluster.now_s(),
            trash: None,
            only_in_trash: BTreeSet::new(),
            trash_gaps: Vec::new(),
        };
        search.pinpoint();
        Ok(search)
    }

    /// Also searches the trash.
    pub(crate) fn add_trash(&mut self, trash: Trash, style: &Style) {
        let (filter, window) = (self.filter, self.filter.window());
        let is_bounded = filter.is_narrow() || filter.since_s.is_some() || !filter.uids.is_empty();
        let is_wanted = |object: &serde_json::Value| filter.reads(&Record::listed(object, 0));
        let (records, unread) = trash.read(
            &window,
            if is_bounded { u64::MAX } else { LISTED_TRASH_BYTES_MAX },
            &is_wanted,
            style,
        );
        for (uid, trashed) in records {
            if let Some(record) = self.found.records.get_mut(&uid) {
                record.merge_trashed(trashed);
            } else {
                self.only_in_trash.insert(uid.clone());
                self.found.records.insert(uid, trashed);
            }
        }
        self.trash_gaps = [unread, trash.gaps(&window, self.now_s, style)].concat();
        self.trash = Some(trash);
        self.pinpoint();
    }

    /// Whether the trash records a resource, or leaves it out because controllers derive its objects.
    pub(crate) fn is_in_trash(&self, name: &str) -> bool {
        let is_needed =
            self.past.resources.iter().any(|it| it.to_string() == name && gc_trash::is_watched(it));
        self.trash.as_ref().is_some_and(|trash| !is_needed || trash.records(name))
    }

    /// Also reads the other resources, which have the leaders and followers of the selected objects.
    pub(crate) fn widen(&mut self) {
        if !self.filter.is_narrow() {
            return;
        }
        let roots = self.deletions().into_iter().flat_map(|deletion| deletion.roots);
        let places: Vec<Place<'_>> = match Vec::from_iter(BTreeSet::from_iter(roots.map(Record::reach)))[..] {
            [] => return,
            [namespace] => self.past.places(namespace).collect(),
            _ => self.past.places("").collect(),
        };
        let more = self.past.scan(places);
        self.found.merge(more);
    }

    /// The selected deletions, the newest first.
    pub(crate) fn deletions(&self) -> Vec<Deletion<'_>> {
        let is_recent = |record: &Record| self.filter.since_s <= Some(self.period(record).latest_s);
        self.deletions_of(&|record| is_recent(record) && self.filter.selects(record))
    }

    pub(crate) fn deletions_of(&self, is_wanted: &dyn Fn(&Record) -> bool) -> Vec<Deletion<'_>> {
        deletions(&self.found.records, is_wanted, &self.found.clock, self.now_s)
    }

    pub(crate) fn period(&self, record: &Record) -> Period {
        self.found.clock.deletion(record, self.now_s)
    }

    /// The order of deletions decides which are roots, so a more exact root can uncover others.
    fn pinpoint(&mut self) {
        let mut tried = BTreeSet::new();
        loop {
            let roots = self.deletions().into_iter().flat_map(|deletion| deletion.roots);
            let inexact = roots.filter(|root| !root.is_exact()).map(|root| root.uid.clone());
            let new: BTreeSet<String> = inexact.filter(|uid| tried.insert(uid.clone())).collect();
            if new.is_empty() {
                return;
            }
            self.past.pinpoint(
                self.found.records.values_mut().filter(|record| new.contains(&record.uid)).collect(),
            );
        }
    }
}

/// The API versions whose resources are unknown.
pub(crate) fn unavailable(cluster: &Cluster) -> impl Iterator<Item = (String, Gap)> {
    cluster.discovery.failed.iter().map(|(version, cause)| (version.clone(), Gap::Failed(cause.clone())))
}

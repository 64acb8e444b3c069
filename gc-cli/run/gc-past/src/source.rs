//! Answers the queries of gc-undo from the server's past.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::thread;

use gc_api::ListQuery;
use gc_threads::Task;
use gc_undo::{Answer, Findings, Gap, Query, Record, Records, Scope};

use crate::scan::Scan;
use crate::server::{Past, Place};

/// Proxies refuse a URL of more than 8 KB, and a later page also has its token there.
const EXCEPT_BYTES_MAX: usize = 4 << 10;
/// What each name adds to the URL, besides itself.
const EXCEPT_PREFIX: &str = "%2Cmetadata.name%21%3D";

impl Past {
    /// Answers a query of gc-undo. `known` has the records that earlier answers have given.
    pub fn answer(&self, query: &Query, known: &Records) -> Answer {
        let mut answer = Answer::default();
        match query {
            Query::Deleted(scope) => {
                let scan = self.search_with_clock(scope, known);
                answer.found = scan.found;
                answer.sampled = scan.sampled;
            }
            Query::Pinpoint(records) => {
                let mut records = records.clone();
                self.pinpoint(records.iter_mut().collect());
                answer.found.records =
                    records.into_iter().map(|record| (record.uid.clone(), record)).collect();
            }
            Query::Around(roots) => {
                answer.found = self.around(&Vec::from_iter(roots), known);
                let undefined = self.undefined(roots, &answer.found);
                answer.found.gaps.extend(undefined);
            }
            Query::Coverage(_) => {}
        }
        answer.oldest_version = Some(self.oldest());
        answer
    }

    /// The first search also reads the Leases that tell the time.
    fn search_with_clock(&self, scope: &Scope, known: &Records) -> Scan {
        thread::scope(|threads| {
            // The searches need it only after their watches. If the thread does not start, they measure it then.
            Task::start(threads, "oldest", || self.oldest());
            let is_first = !self.has_read_clock.swap(true, Ordering::Relaxed);
            let clock = is_first.then(|| Task::start(threads, "leases", || self.lease_clock()));
            let homes = self.homes(scope);
            let has_homes = !homes.is_empty();
            let mut places = self.places_of(scope);
            for definition in known.values().filter(|record| record.is_definition()) {
                for place in
                    places.iter_mut().filter(|place| place.resource.to_string() == definition.id.name)
                {
                    place.defined_until = place.defined_until.max(Some(definition.before()));
                }
            }
            if let Some(brief) = scope.brief {
                places = self.worth_searching(places, brief);
            }
            let needless = places.iter().map(|place| needless_names(place, scope));
            let selectors = Vec::from_iter(needless.map(|names| ListQuery::fields_without(&names)));
            let skips_contents = self.skips_contents.load(Ordering::Relaxed) && scope.kinds.is_empty();
            for (place, selector) in places.iter_mut().zip(&selectors) {
                // The last version of a volume says whether its disk was kept, and can come long after its deletion.
                place.skips_contents = skips_contents && place.resource.kind != "PersistentVolume";
                place.except = selector;
            }
            let mut scan = self.search([places, homes].concat());
            // Most users may not list namespaces, and need not.
            if has_homes {
                scan.found.gaps.remove("namespaces");
                scan.sampled.remove("namespaces");
            }
            if let Some(clock) = clock.and_then(Task::join) {
                scan.found.clock.merge(clock);
            }
            scan
        })
    }

    fn places_of<'p>(&'p self, scope: &'p Scope) -> Vec<Place<'p>> {
        let namespaces: Vec<&str> = match &scope.namespaces {
            Some(namespaces) => namespaces.iter().map(String::as_str).collect(),
            None => vec![""],
        };
        let mut places = Vec::new();
        for wanted in &scope.kinds {
            let Some(resource) = self.resource(&wanted.group, &wanted.kind) else { continue };
            let namespaces = if resource.namespaced { &namespaces[..] } else { &[""] };
            places.extend(
                namespaces.iter().map(|namespace| Place::new(resource, namespace).named(&wanted.name)),
            );
        }
        if scope.kinds.is_empty() {
            places.extend(namespaces.iter().flat_map(|namespace| self.places(namespace)));
            if scope.has_cluster_scoped && scope.namespaces.is_some() {
                places.extend(self.places("").filter(|place| !place.resource.namespaced));
            }
        }
        places
    }

    /// The Namespace objects of a scope, unless its other places have them.
    fn homes<'p>(&'p self, scope: &'p Scope) -> Vec<Place<'p>> {
        let has_all = scope.kinds.is_empty() && scope.has_cluster_scoped;
        let is_wanted = scope.kinds.iter().any(|wanted| wanted.is_core("Namespace"));
        let Some(resource) = self.resource("", "Namespace").filter(|_| !has_all && !is_wanted) else {
            return Vec::new();
        };
        scope.namespaces.iter().flatten().map(|name| Place::new(resource, "").named(name)).collect()
    }

    /// The resources that existed before `roots` were deleted, and whose definitions have gone since.
    fn undefined(&self, roots: &[Record], found: &Findings) -> BTreeMap<String, Gap> {
        let start = roots.iter().map(Record::before).min();
        let mut gaps = BTreeMap::new();
        for definition in found.records.values().filter(|record| record.is_definition()) {
            let is_served = self.resources.iter().any(|resource| resource.to_string() == definition.id.name);
            if start < definition.gone_by && definition.trashed_s.is_none() && !is_served {
                gaps.insert(definition.id.name.clone(), Gap::Undefined);
            }
        }
        gaps
    }
}

/// As many of the names in [`Scope::needless`] as fit into a request for this place.
fn needless_names<'s>(place: &Place<'_>, scope: &'s Scope) -> Vec<&'s str> {
    let mut names = Vec::new();
    let mut bytes = 0;
    for id in &scope.needless {
        // In a list of all namespaces, the name would also hide the objects of the others.
        if id.namespace != place.namespace
            || id.kind != place.resource.kind
            || id.group != place.resource.group
        {
            continue;
        }
        bytes += EXCEPT_PREFIX.len() + id.name.len();
        if EXCEPT_BYTES_MAX < bytes {
            break;
        }
        names.push(&*id.name);
    }
    names
}

//! Reads what went with the roots of one deletion. The trash stands in for what the server no longer has.

use std::collections::BTreeSet;

use gc_api::claims_of;

use crate::findings::{Findings, Gap};
use crate::history::History;
use crate::links::Links;
use crate::record::{Record, Records};
use crate::source::{Query, Scope, Sources};

/// A gap in the trash matters if it comes within this time of a member's deletion.
const GAP_MARGIN_S: i64 = 60;

/// The words of a query go into a URL.
const WORDS_MAX: usize = 100;

#[derive(Debug)]
pub(crate) struct Surroundings {
    pub(crate) roots: Vec<Record>,
    /// Before the server has answered, the records that it may need. Afterwards, its answer.
    pub(crate) found: Findings,
    /// The deleted volumes in the trash.
    pub(crate) volumes: Records,
    /// Sentences about what the trash may lack.
    pub(crate) omissions: BTreeSet<String>,
    /// The deleted namespaces that have taken a root along.
    emptied: BTreeSet<String>,
    /// The part of the trash that was read.
    scope: Scope,
}

impl Surroundings {
    pub(crate) fn read(roots: Vec<Record>, history: &History, sources: &dyn Sources) -> Surroundings {
        let mut surroundings = Surroundings::new(roots, history);
        // The trash comes first, because its records stand in for what the server can no longer list.
        if history.has_trash {
            surroundings.read_trash(history, sources);
        }
        surroundings.read_server(history, sources);
        if history.has_trash && surroundings.has_expired(history) {
            surroundings.check_trash_coverage(history, sources);
        }
        surroundings
    }

    fn new(mut roots: Vec<Record>, history: &History) -> Surroundings {
        // A namespace is emptied in any order, so dependents can go before their owner.
        let mut emptied = BTreeSet::new();
        for root in &mut roots {
            if let Some(version) = history.before_namespace_of(root) {
                root.intact_at = Some(version);
                emptied.insert(root.id.namespace.clone());
            }
        }
        let mut scope = Scope::of_namespaces(BTreeSet::new());
        let start_s = roots.iter().map(|root| history.period(root).earliest_s).min();
        scope.from_s = start_s.unwrap_or(0) - GAP_MARGIN_S;
        Surroundings {
            roots,
            found: Findings::default(),
            volumes: Records::new(),
            omissions: BTreeSet::new(),
            emptied,
            scope,
        }
    }

    /// The roots and their followers.
    pub(crate) fn members(&self) -> Vec<&Record> {
        Links::new(&self.found.records).members(self.roots.iter().map(|root| &*root.uid))
    }

    /// The version just before the first root was deleted.
    pub(crate) fn start(&self) -> Option<u64> {
        self.roots.iter().map(Record::before).min()
    }

    fn read_trash(&mut self, history: &History, sources: &dyn Sources) {
        self.found.records = history.found.records.clone();
        while self.extend_scope() {
            let answer = sources.ask_trash(&Query::Deleted(self.scope.clone())).unwrap_or_default();
            self.omissions.extend(answer.omissions);
            self.add_trashed(answer.found.records);
        }
    }

    /// The PVCs of pods among the members become roots too, so this can take more than one query.
    fn read_server(&mut self, history: &History, sources: &dyn Sources) {
        loop {
            let known = if history.has_trash { &self.found.records } else { &history.found.records };
            let answer = sources.ask_server(&Query::Around(self.roots.clone()), known);
            self.omissions.extend(answer.omissions);
            self.found = answer.found;
            let claims = self.claims_of_pods();
            if claims.is_empty() {
                return;
            }
            self.roots.extend(claims);
        }
    }

    /// Whether the server has forgotten a part of the deletion.
    fn has_expired(&self, history: &History) -> bool {
        self.start() < Some(history.oldest_version) || self.found.gaps.values().any(is_expired)
    }

    /// A resource that the server has forgotten is no gap if the trash has recorded it.
    fn check_trash_coverage(&mut self, history: &History, sources: &dyn Sources) {
        let times = self.members().into_iter().filter_map(|member| member.trashed_s);
        let end_s = times.map(|(_, latest_s)| latest_s).max().unwrap_or(history.now_s);
        let scope = Scope { to_s: end_s + GAP_MARGIN_S, ..self.scope.clone() };
        let answer = sources.ask_trash(&Query::Coverage(scope)).unwrap_or_default();
        self.omissions.extend(answer.omissions);
        if self.roots.iter().all(|root| root.trashed_s.is_some()) {
            self.found.gaps.retain(|name, gap| !is_expired(gap) || answer.unrecorded.contains(name));
        }
    }

    /// Each member can lead to more objects, and a Helm release or an inventory also to other namespaces. Returns whether
    /// the scope has grown.
    fn extend_scope(&mut self) -> bool {
        let members = self.members();
        let reach: BTreeSet<String> = members.iter().map(|member| member.reach().into()).collect();
        let mut scope = self.scope.clone();
        scope.namespaces = scope.namespaces.filter(|_| !reach.contains("")).map(|read| &reach | &read);
        scope.words = words_of_followers(&members).unwrap_or_default();
        let has_grown = scope != self.scope;
        self.scope = scope;
        has_grown
    }

    /// The claims that a namespace has taken along with the pods among the members. No owner leads to those of a
    /// StatefulSet, and without them it would start on empty disks.
    fn claims_of_pods(&self) -> Vec<Record> {
        let members = self.members();
        let mut mounted = BTreeSet::new();
        for pod in members.iter().filter(|it| it.is_core("Pod") && self.emptied.contains(&it.id.namespace)) {
            let object = pod.object().unwrap_or_default();
            mounted.extend(claims_of(&object).into_iter().map(|used| [pod.id.namespace.clone(), used.claim]));
        }
        let start = self.start();
        let claims = self.found.records.values().filter(|record| {
            record.is_core("PersistentVolumeClaim")
                && start < record.deleted_by
                && mounted.contains(&[record.id.namespace.clone(), record.id.name.clone()])
                && members.iter().all(|member| member.id != record.id)
        });
        let mut claims = Vec::from_iter(claims.cloned());
        for claim in &mut claims {
            claim.intact_at = start;
        }
        claims
    }

    fn add_trashed(&mut self, trashed: Records) {
        let start = self.start();
        for (uid, record) in trashed {
            if record.is_core("PersistentVolume") {
                self.volumes.insert(uid.clone(), record.clone());
            }
            if start < record.deleted_by {
                self.found.records.entry(uid).or_insert(record);
            }
        }
    }
}

/// `None` if it is better to read all objects.
fn words_of_followers(members: &[&Record]) -> Option<BTreeSet<String>> {
    let mut words = BTreeSet::new();
    for member in members {
        words.insert(member.uid.clone());
        words.extend(member.release.clone());
        for link in &member.leads {
            words.insert(link.word()?.into());
        }
    }
    (words.len() <= WORDS_MAX).then_some(words)
}

/// Whether the server has had the objects, and no longer shows them.
fn is_expired(gap: &Gap) -> bool {
    matches!(gap, Gap::Expired | Gap::Undefined)
}

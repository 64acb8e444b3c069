//! Collects what the sources know about deletions.

use std::collections::BTreeSet;

use crate::deletion::{Deletion, Grouping, Intent, group};
use crate::findings::Findings;
use crate::links::{Links, Notes};
use crate::record::{Period, Record};
use crate::selection::Selection;
use crate::source::{Answer, Query, Scope, Sources};

/// The deleted objects that a selection may mean.
#[derive(Debug)]
pub struct History {
    /// What the user has asked for.
    pub selection: Selection,
    /// The objects, their times, and the resources that the server has not shown in full.
    pub found: Findings,
    /// The UIDs of the objects that only the trash has shown.
    pub only_in_trash: BTreeSet<String>,
    /// Sentences about what the trash may lack of the selection.
    pub omissions: BTreeSet<String>,
    /// The resources for which objects that existed only briefly can be missing.
    pub sampled: BTreeSet<String>,
    /// The oldest version at which the server can list.
    pub oldest_version: u64,
    /// The time of the last answer, in seconds since the Unix epoch.
    pub now_s: i64,
    pub(crate) has_trash: bool,
    pub(crate) notes: Notes,
    searched: Vec<Scope>,
    pinpointed: BTreeSet<String>,
}

impl History {
    /// A history in which nothing was searched yet.
    pub fn new(selection: Selection, now_s: i64) -> History {
        History {
            selection,
            found: Findings::default(),
            only_in_trash: BTreeSet::new(),
            omissions: BTreeSet::new(),
            sampled: BTreeSet::new(),
            oldest_version: 0,
            now_s,
            has_trash: false,
            notes: Notes::default(),
            searched: Vec::new(),
            pinpointed: BTreeSet::new(),
        }
    }

    /// Searches both sources for the selected objects.
    pub fn search_selection(&mut self, sources: &dyn Sources) {
        let scope = self.selection.scope();
        self.search(sources, scope.clone());
        self.ask_trash(sources, &Query::Coverage(scope));
        self.pinpoint_roots(sources);
    }

    /// Also searches a scope, unless an earlier search has covered it.
    pub(crate) fn search(&mut self, sources: &dyn Sources, scope: Scope) {
        if self.searched.iter().any(|it| *it == scope || it.is_everything() && it.from_s <= scope.from_s) {
            return;
        }
        self.searched.push(scope.clone());
        self.search_server(sources, scope.clone());
        self.search_trash(sources, scope);
    }

    fn search_server(&mut self, sources: &dyn Sources, scope: Scope) {
        let found = self.ask_server(sources, &Query::Deleted(scope));
        self.found.merge(found);
    }

    pub(crate) fn search_trash(&mut self, sources: &dyn Sources, scope: Scope) {
        self.ask_trash(sources, &Query::Deleted(scope));
    }

    /// Also searches the server for the leaders and followers of the selected objects, which are of other kinds.
    pub(crate) fn widen(&mut self, sources: &dyn Sources) {
        if let Some(scope) = self.wider_scope(false) {
            self.search_server(sources, scope);
        }
        self.pinpoint_roots(sources);
    }

    /// Searches both sources for all that a list of everything would count with the selected objects, such as a
    /// cluster-scoped owner or a volume.
    pub fn widen_fully(&mut self, sources: &dyn Sources) {
        let in_trash = self.wider_scope_in_trash();
        if let Some(scope) = self.wider_scope(true) {
            self.search_server(sources, scope);
        }
        if let Some(scope) = in_trash {
            self.search_trash(sources, scope);
        }
        self.pinpoint_roots(sources);
    }

    /// All kinds in the namespaces of the selected deletions. `None` if the selection is that wide already.
    fn wider_scope(&self, has_cluster_scoped: bool) -> Option<Scope> {
        if !self.selection.is_narrow() {
            return None;
        }
        let roots = self.deletions().into_iter().flat_map(|deletion| deletion.roots);
        match Vec::from_iter(BTreeSet::from_iter(roots.map(Record::reach)))[..] {
            [] => None,
            [namespace] => Some(Scope { has_cluster_scoped, ..Scope::of_namespace(namespace) }),
            _ => Some(Scope::of_namespace("")),
        }
    }

    /// The trash is read only around the newest selected deletion.
    fn wider_scope_in_trash(&self) -> Option<Scope> {
        /// A namespace or an owner can take this long to delete its contents.
        const MARGIN_S: i64 = 600;
        if !self.selection.is_narrow() {
            return None;
        }
        let deletions = self.deletions();
        let newest = deletions.first()?;
        let mut scope = Scope::of_namespace(newest.first.reach());
        scope.has_cluster_scoped = true;
        scope.from_s = newest.period.earliest_s - MARGIN_S;
        scope.to_s = newest.period.latest_s + MARGIN_S;
        Some(scope)
    }

    /// Finds the very writes that began the selected deletions. Call it after each search.
    pub(crate) fn pinpoint_roots(&mut self, sources: &dyn Sources) {
        // The order of deletions decides which are roots, so a more exact root can uncover others.
        while self.pinpoint(sources, self.possible_roots()) {}
    }

    fn possible_roots(&self) -> Vec<Record> {
        let mut records: Vec<Record> = if self.selection.intent() == Intent::Named {
            // Two lists can make an object seem to follow its namespace or definition, although it went just before.
            self.found.records.values().filter(|record| self.selection.selects(record)).cloned().collect()
        } else {
            self.deletions().into_iter().flat_map(|deletion| deletion.roots).cloned().collect()
        };
        // What went with an object also depends on when its namespace began to go.
        let homes = BTreeSet::from_iter(records.iter().map(|record| record.id.namespace.clone()));
        let is_known = |home: &Record| records.iter().any(|record| record.uid == home.uid);
        let namespaces = self.deleted_namespaces().filter(|it| homes.contains(&it.id.name) && !is_known(it));
        let namespaces = Vec::from_iter(namespaces.cloned());
        records.extend(namespaces);
        records
    }

    fn deleted_namespaces(&self) -> impl Iterator<Item = &Record> {
        self.found
            .records
            .values()
            .filter(|record| record.is_core("Namespace") && record.deleted_by.is_some())
    }

    /// The last version before the deletion of the namespace that has taken `record` along, if one has.
    pub(crate) fn before_namespace_of(&self, record: &Record) -> Option<u64> {
        let has_emptied = |namespace: &&Record| {
            namespace.id.name == record.id.namespace
                && namespace.is_exact()
                && namespace.before() < record.before()
                && namespace.gone_by.is_none_or(|gone| record.before() < gone)
        };
        self.deleted_namespaces().find(has_emptied).map(Record::before)
    }

    /// Makes these records exact. Each is tried once. Returns whether there was one to try.
    pub(crate) fn pinpoint(&mut self, sources: &dyn Sources, mut records: Vec<Record>) -> bool {
        records.retain(|record| !record.is_exact() && !self.pinpointed.contains(&record.uid));
        if records.is_empty() {
            return false;
        }
        self.pinpointed.extend(records.iter().map(|record| record.uid.clone()));
        let exact = self.ask_server(sources, &Query::Pinpoint(records));
        self.found.records.extend(exact.records);
        true
    }

    fn ask_server(&mut self, sources: &dyn Sources, query: &Query) -> Findings {
        let answer = sources.ask_server(query, &self.found.records);
        self.record_limits(answer, sources.now_s())
    }

    fn ask_trash(&mut self, sources: &dyn Sources, query: &Query) {
        if let Some(answer) = sources.ask_trash(query) {
            let trashed = self.record_limits(answer, sources.now_s());
            self.add_trashed(trashed);
        }
    }

    /// Records what an answer says about the reach of its source, and returns its objects.
    fn record_limits(&mut self, answer: Answer, now_s: i64) -> Findings {
        self.now_s = now_s;
        self.oldest_version = answer.oldest_version.unwrap_or(self.oldest_version);
        self.omissions.extend(answer.omissions);
        self.sampled.extend(answer.sampled);
        answer.found
    }

    fn add_trashed(&mut self, trashed: Findings) {
        self.has_trash = true;
        for (uid, trashed) in trashed.records {
            if let Some(record) = self.found.records.get_mut(&uid) {
                record.merge_trashed(trashed);
            } else {
                self.only_in_trash.insert(uid.clone());
                self.found.records.insert(uid, trashed);
            }
        }
    }

    /// Keeps the deletions of an `earlier` search that the sources have forgotten since, within the selected period.
    pub fn add_forgotten(&mut self, earlier: Findings) {
        self.found.clock.merge(earlier.clock);
        for (uid, mut record) in earlier.records {
            if record.gone_by.is_some() && self.selection.since_s <= Some(self.period(&record).latest_s) {
                record.forget();
                self.found.records.entry(uid).or_insert(record);
            }
        }
    }

    pub(crate) fn links(&self) -> Links<'_> {
        Links::new(&self.found.records).with_journal(&self.notes)
    }

    /// The selected deletions, the newest first.
    pub fn deletions(&self) -> Vec<Deletion<'_>> {
        self.deletions_with(&|_| true)
    }

    /// The same without the Nodes that the user has not named. Autoscalers remove those all day, and creating the object
    /// brings no machine back.
    pub(crate) fn restorable_deletions(&self) -> Vec<Deletion<'_>> {
        let is_kind_named = self.selection.types.iter().any(|wanted| wanted.is_core("Node"));
        self.deletions_with(&|record| {
            !record.is_core("Node") || is_kind_named || self.selection.uids.contains(&record.uid)
        })
    }

    fn deletions_with(&self, is_allowed: &dyn Fn(&Record) -> bool) -> Vec<Deletion<'_>> {
        let grouping = match self.selection.intent() {
            Intent::Named | Intent::Matching => Grouping::ByKind,
            Intent::Open | Intent::Since(_) => Grouping::ByCommand,
        };
        let selection = &self.selection;
        // Helm deletes its earlier records all day, but beside a selected object they are part of the accident.
        let is_wanted = |record: &Record| {
            let is_selected =
                selection.selects(record) || record.is_superseded() && selection.matches(record);
            is_selected && is_allowed(record) && selection.since_s <= Some(self.period(record).latest_s)
        };
        let mut deletions = group(&self.links(), &is_wanted, grouping, &self.found.clock, self.now_s);
        deletions.retain(|deletion| deletion.roots.iter().any(|root| selection.selects(root)));
        deletions
    }

    /// The deletions of the wanted objects, the newest first. Each is what one command can have deleted.
    pub fn deletions_of(&self, is_wanted: &dyn Fn(&Record) -> bool) -> Vec<Deletion<'_>> {
        group(&self.links(), is_wanted, Grouping::ByCommand, &self.found.clock, self.now_s)
    }

    /// When the deletion of an object began.
    pub fn period(&self, record: &Record) -> Period {
        self.found.clock.deletion(record, self.now_s)
    }

    /// For how many seconds the server is known to remember. `None` if that could not be measured.
    pub fn remembered_s(&self) -> Option<i64> {
        let oldest = self.found.clock.between(self.oldest_version, self.oldest_version, self.now_s);
        Some(self.now_s - oldest.latest_s).filter(|seconds| 0 < *seconds)
    }
}

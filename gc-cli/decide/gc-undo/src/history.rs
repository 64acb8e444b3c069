//! Collects what the sources know about deletions.

use std::collections::{BTreeSet, VecDeque};

use crate::deletion::{Deletion, Grouping, Intent, group};
use crate::findings::Findings;
use crate::links::{Links, Notes};
use crate::record::{Period, Record};
use crate::selection::Selection;
use crate::source::{Answer, Origin, Query, Read, Scope};

/// The deleted objects that a selection may mean. The caller passes the answer to each [`History::next_read`] to
/// [`History::observe`], until there is no read left.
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
    pending: VecDeque<Read>,
    pinpointed: BTreeSet<String>,
}

impl History {
    /// Begins the search for a selection.
    pub fn new(selection: Selection, now_s: i64) -> History {
        let scope = selection.scope();
        let mut history = History {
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
            pending: VecDeque::new(),
            pinpointed: BTreeSet::new(),
        };
        history.search(scope.clone());
        history.pending.push_back(Read { origin: Origin::Trash, query: Query::Coverage(scope) });
        history
    }

    /// Also searches a scope, unless an earlier search has covered it.
    pub(crate) fn search(&mut self, scope: Scope) {
        if self.searched.iter().any(|it| *it == scope || it.is_everything() && it.from_s <= scope.from_s) {
            return;
        }
        self.searched.push(scope.clone());
        self.pending.push_back(Read { origin: Origin::Server, query: Query::Deleted(scope.clone()) });
        self.search_trash(scope);
    }

    pub(crate) fn search_trash(&mut self, scope: Scope) {
        self.pending.push_back(Read { origin: Origin::Trash, query: Query::Deleted(scope) });
    }

    /// Also searches the server for the leaders and followers of the selected objects, which are of other kinds.
    pub(crate) fn widen(&mut self) {
        self.widen_server(false);
    }

    fn widen_server(&mut self, has_cluster_scoped: bool) {
        if !self.selection.is_narrow() {
            return;
        }
        let roots = self.deletions().into_iter().flat_map(|deletion| deletion.roots);
        let scope = match Vec::from_iter(BTreeSet::from_iter(roots.map(Record::reach)))[..] {
            [] => return,
            [namespace] => Scope { has_cluster_scoped, ..Scope::of_namespace(namespace) },
            _ => Scope::of_namespace(""),
        };
        self.pending.push_back(Read { origin: Origin::Server, query: Query::Deleted(scope) });
    }

    /// Searches both sources for all that a list of everything would count with the selected objects, such as a
    /// cluster-scoped owner or a volume.
    pub fn widen_fully(&mut self) {
        self.widen_server(true);
        self.widen_in_trash();
    }

    /// Like [`History::widen`], for the trash. It is read only around the newest selected deletion.
    pub(crate) fn widen_in_trash(&mut self) {
        /// A namespace or an owner can take this long to delete its contents.
        const MARGIN_S: i64 = 600;
        let deletions = self.deletions();
        let Some(newest) = deletions.first().filter(|_| self.selection.is_narrow()) else { return };
        let mut scope = Scope::of_namespace(newest.first.reach());
        scope.has_cluster_scoped = true;
        scope.from_s = newest.period.earliest_s - MARGIN_S;
        scope.to_s = newest.period.latest_s + MARGIN_S;
        self.search_trash(scope);
    }

    /// What to ask next. `None` if the search is complete.
    pub fn next_read(&mut self) -> Option<Read> {
        if let Some(read) = self.pending.pop_front() {
            return Some(read);
        }
        // The order of deletions decides which are roots, so a more exact root can uncover others.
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
        self.pinpoint(records)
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

    /// The read that makes these records exact. Each is tried once.
    pub(crate) fn pinpoint(&mut self, mut records: Vec<Record>) -> Option<Read> {
        records.retain(|record| !record.is_exact() && !self.pinpointed.contains(&record.uid));
        self.pinpointed.extend(records.iter().map(|record| record.uid.clone()));
        (!records.is_empty()).then_some(Read { origin: Origin::Server, query: Query::Pinpoint(records) })
    }

    /// Records the answer to a read. It is `None` if the source does not exist, or cannot be opened.
    pub fn observe(&mut self, read: &Read, answer: Option<Answer>, now_s: i64) {
        self.now_s = now_s;
        let Some(answer) = answer else { return };
        self.oldest_version = answer.oldest_version.unwrap_or(self.oldest_version);
        self.omissions.extend(answer.omissions);
        self.sampled.extend(answer.sampled);
        match (read.origin, &read.query) {
            (Origin::Server, Query::Pinpoint(_)) => self.found.records.extend(answer.found.records),
            (Origin::Server, _) => self.found.merge(answer.found),
            (Origin::Trash, _) => self.add_trashed(answer.found),
        }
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

//! What an undo has found so far, and the reads that add to it. The command in gc-cli calls them in order, and saves,
//! retains and asks in between.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_read::Api;
use gc_volumes::Volume;
use serde_json::Value;

use crate::contents::{Contents, whole_objects};
use crate::deletion::Deletion;
use crate::disks::{Storage, needs_retain_before_choice, needs_retain_for_restore};
use crate::history::History;
use crate::listing::{self, ListFiles};
use crate::neighbors::{self, Neighbors};
use crate::record::Record;
use crate::rescue::{Endangered, LiveStorage};
use crate::selection::Selection;
use crate::source::{Scope, Sources, Wanted};
use crate::suggest::suggestions;
use crate::surroundings::Surroundings;

/// A claim or a volume that goes within this time of a chosen deletion may belong to the same accident. A claim goes
/// only after its pods.
const SAME_ACCIDENT_S: i64 = 180;

/// The result of [`Undo::search`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// The arguments select no deletion. The history has [`suggestions`].
    Nothing,
    /// The arguments mean all of [`Undo::rows`], and these are chosen.
    Chosen,
    /// The user has to choose among [`Undo::rows`].
    Ambiguous,
}

/// One undo.
#[derive(Debug)]
pub struct Undo {
    history: History,
    /// The contents of the listed deletions that may not have finished, by the UID of the first root.
    ongoing: BTreeMap<String, Contents>,
    /// The roots of each chosen deletion.
    chosen: Vec<Vec<Record>>,
    /// The UIDs of the roots that the user has seen, and has not chosen.
    declined: BTreeSet<String>,
    contents: Contents,
    /// Whether `contents` has not changed since [`Undo::mark_saved`].
    is_saved: bool,
    /// The PVs whose PVCs were being deleted before the search, and that were not offered.
    endangered: Vec<Value>,
    /// The live PVs of the members. `None` if they cannot be listed.
    volumes: Option<Vec<Value>>,
    /// The UIDs of the CRDs that were offered.
    offered_definitions: BTreeSet<String>,
    /// `None` until they are searched for.
    neighbors: Option<Neighbors>,
}

impl Undo {
    /// Reads nothing yet.
    pub fn new(selection: Selection, now_s: i64) -> Undo {
        Undo {
            history: History::new(selection, now_s),
            ongoing: BTreeMap::new(),
            chosen: Vec::new(),
            declined: BTreeSet::new(),
            contents: Contents::default(),
            is_saved: true,
            endangered: Vec::new(),
            volumes: None,
            offered_definitions: BTreeSet::new(),
            neighbors: None,
        }
    }

    /// The PVs and VolumeSnapshotContents whose data the present state alone shows to be in danger. Unless `can_ask`, these
    /// are only those that the arguments select. A content that belongs to a [group](gc_claims::Snapshot::group) cannot be
    /// retained, and is only to be named.
    pub fn to_retain_before_search(&mut self, storage: LiveStorage, can_ask: bool) -> Vec<Value> {
        let History { selection, now_s, .. } = &self.history;
        self.contents.copied_disks = storage.copied_disks();
        let mut urgent = storage.endangered_contents(selection, can_ask, *now_s);
        for Endangered { volume, is_selected, .. } in storage.endangered(selection, *now_s) {
            if is_selected || can_ask {
                urgent.push(volume);
            } else {
                self.endangered.push(volume);
            }
        }
        urgent
    }

    /// Searches for the deletions that the arguments select.
    pub fn search(&mut self, sources: &dyn Sources) -> Found {
        self.history.search_selection(sources);
        let count = self.rows().len();
        if count == 0 {
            self.search_other_namespaces(sources);
            self.search_for_suggestions(sources);
            return Found::Nothing;
        }
        if self.history.selection.intent().means_all(&self.history.deletions()) {
            self.choose(&Vec::from_iter(0..count), 0);
            return Found::Chosen;
        }
        self.history.widen(sources);
        // The wider search can show that a deletion is older than the period.
        if self.rows().is_empty() {
            self.search_for_suggestions(sources);
            return Found::Nothing;
        }
        Found::Ambiguous
    }

    /// A search for one name is fast, and looks at more versions than a search for everything.
    fn search_other_namespaces(&mut self, sources: &dyn Sources) {
        if self.history.selection.is_narrow() {
            let elsewhere = Scope { namespaces: None, from_s: 0, ..self.history.selection.scope() };
            self.history.search(sources, elsewhere);
            self.history.pinpoint_roots(sources);
        }
    }

    fn search_for_suggestions(&mut self, sources: &dyn Sources) {
        if suggestions(&self.history).is_empty() {
            self.history.search(sources, Scope::of_namespace(""));
            self.history.pinpoint_roots(sources);
        }
    }

    /// The objects of all [`Undo::rows`]. A deletion that may not have finished is read in full.
    pub fn read_listed(&mut self, sources: &dyn Sources) -> ListFiles {
        for roots in listing::ongoing(&self.history).into_iter().rev() {
            let Some(first) = roots.first().map(|root| root.uid.clone()) else { continue };
            let surroundings = Surroundings::read(roots, &self.history, sources);
            self.ongoing.entry(first).or_default().add(surroundings, &self.history);
        }
        listing::files(&self.history, &self.ongoing)
    }

    /// The PVs of all [`Undo::rows`] whose data can be destroyed while the user chooses.
    pub fn to_retain_before_choice(&self, api: &Api) -> Vec<Value> {
        let mut members: Vec<&Record> = self.rows().into_iter().flat_map(|row| row.members).collect();
        members.retain(|member| !self.history.only_in_trash.contains(&member.uid));
        members.extend(self.ongoing.values().flat_map(Contents::members));
        let mut volumes = live_volumes(api, &members).unwrap_or_default();
        volumes.retain(|volume| needs_retain_before_choice(&Volume::new(volume), self.history.now_s));
        volumes
    }

    /// Takes back the deletions at these positions of [`Undo::rows`], of which the user has seen the first `shown`. Of
    /// several roots with one name, the first counts.
    pub fn choose(&mut self, positions: &[usize], shown: usize) {
        let mut names = BTreeSet::new();
        for (position, row) in listing::rows(&self.history).into_iter().enumerate() {
            if positions.contains(&position) {
                let roots = row.roots.iter().filter(|root| !names.contains(&root.id));
                self.chosen.push(roots.copied().cloned().collect());
                names.extend(row.roots.iter().map(|root| &root.id));
            } else if position < shown {
                self.declined.extend(row.roots.iter().map(|root| root.uid.clone()));
            }
        }
        self.chosen.retain(|roots| !roots.is_empty());
        self.ongoing.clear();
    }

    /// Reads what went with the chosen deletions. A later call can find more than an earlier one.
    pub fn read_members(&mut self, sources: &dyn Sources) {
        self.contents.gaps.clear();
        for roots in self.chosen.iter().rev() {
            let surroundings = Surroundings::read(roots.clone(), &self.history, sources);
            self.contents.add(surroundings, &self.history);
        }
        self.is_saved = false;
    }

    /// The PVs of the members that have to be retained for the restore. Pass them to [`Undo::record_offered`] afterwards.
    pub fn to_retain_for_restore(&mut self, api: &Api) -> Vec<Value> {
        self.volumes = live_volumes(api, &self.contents.members());
        let Some(volumes) = &mut self.volumes else { return Vec::new() };
        self.endangered.retain(|earlier| volumes.iter().all(|volume| volume.uid() != earlier.uid()));
        if self.contents.update_volumes(volumes) {
            self.is_saved = false;
        }
        let now_s = self.history.now_s;
        volumes.extract_if(.., |volume| needs_retain_for_restore(&Volume::new(volume), now_s)).collect()
    }

    /// Records PVs as they are after the offer, whether or not they were retained.
    pub fn record_offered(&mut self, volumes: Vec<Value>) {
        self.endangered.retain(|earlier| volumes.iter().all(|volume| volume.uid() != earlier.uid()));
        if self.chosen.is_empty() {
            return;
        }
        // A terminating PV can disappear at any time, and then only the file says that its disk was retained.
        if self.contents.update_volumes(&volumes) {
            self.is_saved = false;
        }
        self.volumes.get_or_insert_default().extend(volumes);
    }

    /// The CRDs among the members that no earlier call has returned. The server lists the past objects of a CRD only while
    /// that exists.
    pub fn new_definitions(&mut self) -> Vec<Value> {
        let mut objects = Vec::new();
        for definition in self.contents.members.values().filter(|member| member.is_definition()) {
            // Only the trash has the objects of an expired version.
            let is_readable =
                definition.trashed_s.is_none() || self.history.oldest_version <= definition.before();
            if is_readable && self.offered_definitions.insert(definition.uid.clone()) {
                objects.extend(definition.object());
            }
        }
        objects
    }

    /// Chooses the objects that the manifests name, and that were deleted before their CRD. The first search could not
    /// read those. Returns whether there is one.
    pub fn choose_named_custom_resources(&mut self, sources: &dyn Sources) -> bool {
        let mut scope = self.history.selection.scope();
        scope.kinds.retain(|wanted| self.contents.defines(&wanted.group, &wanted.kind));
        if scope.kinds.is_empty() {
            return false;
        }
        self.history.search(sources, scope);
        self.history.pinpoint_roots(sources);

        let mut names: BTreeSet<_> =
            self.contents.members.values().chain(self.roots()).map(|it| &it.id).collect();
        let mut named = Vec::new();
        // The deletions come newest first, and only one object of a name can come back.
        for root in self.history.deletions().into_iter().flat_map(|deletion| deletion.roots) {
            let is_new = !names.contains(&root.id) && !self.declined.contains(&root.uid);
            if is_new && self.contents.defines(&root.id.group, &root.id.kind) {
                names.insert(&root.id);
                named.push(root.clone());
            }
        }
        if named.is_empty() {
            return false;
        }
        self.chosen.push(named);
        true
    }

    /// Searches for what else was deleted at about that time, and returns its objects. `None` if there is nothing to
    /// offer, and for each call after the first.
    pub fn find_neighbors(&mut self, sources: &dyn Sources) -> Option<Vec<Value>> {
        if self.neighbors.is_some() {
            return None;
        }
        self.search_neighbors(sources);
        let neighbors = loop {
            self.history.pinpoint_roots(sources);
            let neighbors = neighbors::find(&self.contents, &self.history, &self.declined);
            // A list has only shown that an object was gone at some later version. Its exact time can be out of range.
            if !self.history.pinpoint(sources, neighbors.roots.clone()) {
                break neighbors;
            }
        };
        self.contents.add_gaps_of_search(&self.history);
        if self.contents.leave_out_derived_from(&neighbors.members) {
            self.is_saved = false;
        }
        let objects = (!neighbors.roots.is_empty()).then(|| whole_objects(&neighbors.members));
        self.neighbors = Some(neighbors);
        objects
    }

    fn search_neighbors(&mut self, sources: &dyn Sources) {
        let mut scope = neighbors::scope(&self.contents, &self.history);
        scope.needless = neighbors::large_members(&self.contents);
        if let [only] = Vec::from_iter(self.roots())[..] {
            scope.brief = neighbors::brief(only, &self.contents, &self.history, scope.from_s);
        }
        if self.roots().all(|root| self.history.only_in_trash.contains(&root.uid)) {
            // The server has forgotten that time.
            self.history.search_trash(sources, scope);
        } else {
            self.history.search(sources, scope);
        }
        if let Some(scope) = neighbors::deployer_scope(&self.contents) {
            self.history.search(sources, scope);
        }
    }

    /// Adds the deleted PVs of the PVCs among the members, because their disks may have survived.
    pub fn add_deleted_volumes(&mut self, sources: &dyn Sources) {
        let Some(live) = &self.volumes else { return };
        let claims = self.contents.claims_without_volume(live);
        if claims.is_empty() {
            return;
        }
        let mut scope = Scope::of_namespaces(BTreeSet::new());
        scope.kinds = vec![Wanted::core("PersistentVolume", false)];
        scope.words = ["PersistentVolume".to_owned()].into();
        scope.from_s = neighbors::scope(&self.contents, &self.history).from_s;
        self.history.search(sources, scope);
        self.history.pinpoint_roots(sources);

        // A list may have shown a PV before it was retained.
        let deleted = self.history.found.records.values().filter(|it| it.is_core("PersistentVolume"));
        let deleted = deleted.cloned().collect();
        self.history.pinpoint(sources, deleted);
        if self.contents.add_retained_volumes(&claims, &self.history) {
            self.is_saved = false;
        }
    }

    /// Removes the neighbors that are not worth an offer.
    pub fn drop_neighbors(&mut self, is_needless: impl Fn(&Record) -> bool) {
        let Some(neighbors) = &mut self.neighbors else { return };
        neighbors.roots.retain(|root| !is_needless(root));
    }

    /// Chooses the neighbors too.
    pub fn accept_neighbors(&mut self) {
        let Some(neighbors) = &mut self.neighbors else { return };
        neighbors.members.clear();
        neighbors.roots.clear();
        neighbors.deployers.clear();
        self.chosen.append(&mut neighbors.commands);
    }

    /// Adds live objects that the user is told to delete.
    pub fn add_live(&mut self, objects: &[Value]) {
        for object in objects {
            self.contents.add_live(object);
            self.is_saved = false;
        }
    }

    /// Replaces the saved copies of these members.
    pub fn amend_members(&mut self, objects: &[Value]) {
        for object in objects {
            if let Some(member) = self.contents.members.get_mut(object.uid()) {
                member.set_object(object);
                self.is_saved = false;
            }
        }
    }

    /// All objects for the file, if they have changed since [`Undo::mark_saved`].
    pub fn unsaved(&self) -> Option<Vec<Value>> {
        (!self.is_saved).then(|| self.contents.objects())
    }

    /// Records that the file has the objects of [`Undo::unsaved`].
    pub fn mark_saved(&mut self) {
        self.is_saved = true;
    }

    /// What the sources have shown.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// The selected deletions, the most important first.
    pub fn rows(&self) -> Vec<Deletion<'_>> {
        listing::rows(&self.history)
    }

    /// The roots of the chosen deletions.
    pub fn roots(&self) -> impl Iterator<Item = &Record> {
        self.chosen.iter().flatten()
    }

    /// What went with them.
    pub fn contents(&self) -> &Contents {
        &self.contents
    }

    /// The neighbors that are not taken back.
    pub fn neighbors(&self) -> Option<&Neighbors> {
        self.neighbors.as_ref()
    }

    /// The live volumes of the members. `None` if they cannot be listed.
    pub fn volumes(&self) -> Option<&[Value]> {
        self.volumes.as_deref()
    }

    /// Whether this time, in seconds since the Unix epoch, is about that of a chosen deletion.
    pub fn is_time_of_deletion(&self, time_s: i64) -> bool {
        let mut periods = self.roots().map(|root| self.history.period(root));
        periods.any(|period| (period.latest_s - time_s).abs() <= SAME_ACCIDENT_S)
    }

    /// The volumes in `storage` whose claims have begun to go at that time, although no known link leads to them. Those
    /// of [`Undo::endangered`] are left out.
    pub fn unlinked_volumes(&self, storage: LiveStorage) -> Vec<Value> {
        let members = self.contents.members();
        let linked = Storage::among(&members);
        let mut found = storage.endangered(&Selection::default(), self.history.now_s);
        found.retain(|Endangered { volume, since_s, .. }| {
            self.is_time_of_deletion(*since_s)
                && !linked.as_ref().is_some_and(|linked| linked.has(volume))
                && self.endangered.iter().all(|known| Volume::new(known).uid != Volume::new(volume).uid)
        });
        found.into_iter().map(|it| it.volume).collect()
    }

    /// The volumes whose claims are going, and that were not offered, because nobody can be asked.
    pub fn endangered(&self) -> &[Value] {
        &self.endangered
    }
}

/// The live PVs of these objects. `None` if they cannot be listed.
fn live_volumes(api: &Api, members: &[&Record]) -> Option<Vec<Value>> {
    let Some(storage) = Storage::among(members) else { return Some(Vec::new()) };
    api.list_volumes(|volume| storage.has(volume)).optional()
}

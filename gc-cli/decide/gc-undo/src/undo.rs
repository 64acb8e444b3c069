//! The state machine of an undo: it says what to read, save and ask, and the caller does it.

use std::collections::{BTreeMap, BTreeSet};

use gc_volumes::Volume;
use serde_json::Value;

use crate::contents::{Contents, whole_objects};
use crate::deletion::Deletion;
use crate::disks::{Storage, needs_retain_before_choice, needs_retain_for_restore};
use crate::history::History;
use crate::listing::{self, ListFiles};
use crate::neighbors::{self, Neighbors};
use crate::record::{Record, Records};
use crate::rescue::{Endangered, LiveStorage};
use crate::selection::Selection;
use crate::source::{Answer, Read, Scope, Wanted};
use crate::surroundings::Surroundings;

/// A claim or a volume that goes within this time of a chosen deletion may belong to the same accident. A claim goes
/// only after its pods.
const SAME_ACCIDENT_S: i64 = 180;

/// What the caller does next.
#[derive(Debug)]
pub enum Step {
    /// Lists the volumes, claims and namespaces, and passes them to [`Undo::observe_storage`].
    ReadStorage,
    /// Lists the volumes, and passes them to [`Undo::observe_volumes`]. Does nothing if that fails.
    ReadVolumes,
    /// Offers to retain these volumes, and passes them to [`Undo::observe_retained`] as they are afterwards.
    /// If [`LiveStorage`] has had contents of snapshots, some of those can be among them. One that belongs to a
    /// [group](gc_claims::Snapshot::group) is only named, because its own policy keeps nothing.
    Retain(Vec<Value>),
    /// Asks a source, with [`Undo::known`], and passes its answer to [`Undo::observe`].
    Read(Read),
    /// Saves the deletions of the list.
    SaveList(ListFiles),
    /// Shows [`Undo::rows`], and passes the user's answer to [`Undo::choose`].
    Choose,
    /// Says which deletions are taken back. These are the positions in [`Undo::rows`].
    Announce(Vec<usize>),
    /// Saves these objects, in place of those of the last such step.
    Save(Vec<Value>),
    /// Offers to create these definitions, and calls [`Undo::read_again`] once they are served.
    CreateDefinitions(Vec<Value>),
    /// Saves these objects in a file of their own, shows [`Undo::neighbors`], and calls [`Undo::accept_neighbors`] if
    /// the user wants them.
    OfferNeighbors(Vec<Value>),
    /// Works out what the user must delete before terminating members can go, and passes that to [`Undo::add_live`].
    /// The advice is printed only after the next `Save`.
    ExplainTerminating,
    /// Restores [`Undo::contents`]. This is the last step.
    Restore,
    /// Says that nothing is selected, with the [`suggestions`](crate::suggestions). This is the last step.
    NotFound,
}

/// In the order in which they come. After new definitions or neighbors, the undo goes back to `ReadContents`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    ReadStorage,
    Rescue,
    Search,
    SearchOtherNamespaces,
    SearchEverything,
    ReadList,
    SaveList,
    RetainForList,
    Choose,
    ReadContents,
    ReadVolumes,
    Retain,
    CreateDefinitions,
    FindNamed,
    AddNamed,
    FindNeighbors,
    OfferNeighbors,
    FindDeletedVolumes,
    AddDeletedVolumes,
    Restore,
}

/// One undo.
#[derive(Debug)]
pub struct Undo {
    phase: Phase,
    can_ask: bool,
    history: History,
    /// The deletions whose contents are being read. The last is next.
    unread: Vec<Surroundings>,
    /// The contents of the listed deletions that may not have finished, by the UID of the first root.
    ongoing: BTreeMap<String, Contents>,
    /// The roots of each chosen deletion.
    chosen: Vec<Vec<Record>>,
    /// The UIDs of the roots that the user has seen, and has not chosen.
    declined: BTreeSet<String>,
    contents: Contents,
    is_saved: bool,
    /// The live volumes whose claims were going before the search.
    endangered: Vec<Value>,
    /// Those of them that are offered before the search.
    urgent: Vec<Value>,
    /// The live volumes of the members. `None` if they cannot be listed.
    volumes: Option<Vec<Value>>,
    /// The UIDs of the definitions that were offered.
    offered_definitions: BTreeSet<String>,
    /// `None` until they are searched for.
    neighbors: Option<Neighbors>,
}

impl Undo {
    /// `can_ask` says whether a person answers the questions. If not, only what the selection covers is changed.
    pub fn new(selection: Selection, can_ask: bool, now_s: i64) -> Undo {
        Undo {
            phase: Phase::ReadStorage,
            can_ask,
            history: History::new(selection, now_s),
            unread: Vec::new(),
            ongoing: BTreeMap::new(),
            chosen: Vec::new(),
            declined: BTreeSet::new(),
            contents: Contents::default(),
            is_saved: true,
            endangered: Vec::new(),
            urgent: Vec::new(),
            volumes: None,
            offered_definitions: BTreeSet::new(),
            neighbors: None,
        }
    }

    /// Decides what to do next.
    pub fn step(&mut self) -> Step {
        loop {
            // A deleted object can expire at any moment, so nothing comes between reading and saving it.
            if !self.is_saved {
                self.is_saved = true;
                return Step::Save(self.contents.objects());
            }
            if let Some(step) = self.advance() {
                return step;
            }
        }
    }

    /// Returns `None` if only the phase has changed.
    fn advance(&mut self) -> Option<Step> {
        match self.phase {
            Phase::ReadStorage => self.then(Phase::Rescue, Some(Step::ReadStorage)),
            Phase::Rescue => self.rescue(),
            Phase::Search => self.read_history().or_else(|| self.conclude_search()),
            Phase::SearchOtherNamespaces => self.read_history().or_else(|| self.search_everything()),
            Phase::SearchEverything => self.read_history().or(Some(Step::NotFound)),
            Phase::ReadList => self.read_history().or_else(|| self.begin_list()),
            Phase::SaveList => self.read_surroundings().or_else(|| self.save_list()),
            Phase::RetainForList => self.read_volumes(Phase::Choose),
            Phase::Choose => self.retain(needs_retain_before_choice).or_else(|| Some(self.ask())),
            Phase::ReadContents => self.read_surroundings().or_else(|| self.finish_contents()),
            Phase::ReadVolumes => self.read_volumes(Phase::Retain),
            Phase::Retain => self.retain_for_restore(),
            Phase::CreateDefinitions => self.create_definitions(),
            Phase::FindNamed => self.search_named(),
            Phase::AddNamed => self.read_history().or_else(|| self.add_named()),
            Phase::FindNeighbors => self.search_neighbors(),
            Phase::OfferNeighbors => self.read_history().or_else(|| self.offer_neighbors()),
            Phase::FindDeletedVolumes => self.search_deleted_volumes(),
            Phase::AddDeletedVolumes => self.read_history().or_else(|| self.add_deleted_volumes()),
            Phase::Restore => Some(Step::Restore),
        }
    }

    fn then(&mut self, phase: Phase, step: Option<Step>) -> Option<Step> {
        self.phase = phase;
        step
    }

    fn rescue(&mut self) -> Option<Step> {
        let offered = std::mem::take(&mut self.urgent);
        self.then(Phase::Search, (!offered.is_empty()).then_some(Step::Retain(offered)))
    }

    fn read_history(&mut self) -> Option<Step> {
        self.history.next_read().map(Step::Read)
    }

    fn conclude_search(&mut self) -> Option<Step> {
        let rows = self.rows();
        if rows.is_empty() {
            // A search for one name is fast, and looks at more versions than one for everything.
            let mut elsewhere = self.history.selection.scope();
            if self.history.selection.is_narrow() {
                elsewhere.namespaces = None;
                elsewhere.from_s = 0;
                self.history.search(elsewhere);
            }
            return self.then(Phase::SearchOtherNamespaces, None);
        }
        if self.history.selection.intent().means_all(&self.history.deletions()) {
            let all: Vec<usize> = (0..rows.len()).collect();
            self.choose(&all, 0);
            return Some(Step::Announce(all));
        }
        self.history.widen();
        self.then(Phase::ReadList, None)
    }

    fn search_everything(&mut self) -> Option<Step> {
        if crate::suggest::suggestions(&self.history).is_empty() {
            self.history.search(Scope::of_namespace(""));
        }
        self.then(Phase::SearchEverything, None)
    }

    fn begin_list(&mut self) -> Option<Step> {
        // The wider search can show that a deletion is older than the period.
        if self.rows().is_empty() {
            return self.then(Phase::SearchOtherNamespaces, None);
        }
        let ongoing = listing::ongoing(&self.history).into_iter();
        self.unread = ongoing.map(|roots| Surroundings::new(roots, &self.history)).collect();
        self.then(Phase::SaveList, None)
    }

    fn save_list(&mut self) -> Option<Step> {
        let files = listing::files(&self.history, &self.ongoing);
        self.then(Phase::RetainForList, Some(Step::SaveList(files)))
    }

    fn ask(&mut self) -> Step {
        self.volumes = None;
        Step::Choose
    }

    /// Reads the contents of the deletions in `unread`, one after the other.
    fn read_surroundings(&mut self) -> Option<Step> {
        while let Some(mut surroundings) = self.unread.pop() {
            if let Some(read) = surroundings.next_read(&self.history) {
                self.unread.push(surroundings);
                return Some(Step::Read(read));
            }
            let contents = match surroundings.roots.first() {
                Some(first) if self.phase == Phase::SaveList => {
                    self.ongoing.entry(first.uid.clone()).or_default()
                }
                _ => &mut self.contents,
            };
            contents.add(surroundings, &self.history);
        }
        None
    }

    fn finish_contents(&mut self) -> Option<Step> {
        self.is_saved = false;
        self.then(Phase::ReadVolumes, None)
    }

    /// The objects whose volumes matter now: those of the list before the choice, and the chosen ones after it.
    fn at_stake(&self) -> Vec<&Record> {
        if !self.chosen.is_empty() {
            return self.contents.members();
        }
        let mut members: Vec<&Record> = self.rows().into_iter().flat_map(|row| row.members).collect();
        members.retain(|member| !self.history.only_in_trash.contains(&member.uid));
        members.extend(self.ongoing.values().flat_map(Contents::members));
        members
    }

    fn read_volumes(&mut self, next: Phase) -> Option<Step> {
        let has_storage = Storage::among(&self.at_stake()).is_some();
        self.volumes = (!has_storage).then(Vec::new);
        self.then(next, has_storage.then_some(Step::ReadVolumes))
    }

    /// Takes the volumes that are in danger out of `volumes`, so that each is offered once.
    fn retain(&mut self, is_in_danger: fn(&Volume<'_>, i64) -> bool) -> Option<Step> {
        let now_s = self.history.now_s;
        let volumes = self.volumes.as_mut()?;
        let offered: Vec<Value> =
            volumes.extract_if(.., |it| is_in_danger(&Volume::new(it), now_s)).collect();
        (!offered.is_empty()).then_some(Step::Retain(offered))
    }

    fn retain_for_restore(&mut self) -> Option<Step> {
        if let Some(volumes) = &self.volumes {
            self.is_saved = !self.contents.update_volumes(volumes);
        }
        let step = self.retain(needs_retain_for_restore);
        self.then(Phase::CreateDefinitions, step)
    }

    /// The server lists the past objects of a definition only if that exists.
    fn create_definitions(&mut self) -> Option<Step> {
        let mut objects = Vec::new();
        for definition in self.contents.members.values().filter(|member| member.is_definition()) {
            // Only the trash has the objects of an expired version.
            let is_readable =
                definition.trashed_s.is_none() || self.history.oldest_version <= definition.before();
            if is_readable && self.offered_definitions.insert(definition.uid.clone()) {
                objects.extend(definition.object());
            }
        }
        self.then(Phase::FindNamed, (!objects.is_empty()).then_some(Step::CreateDefinitions(objects)))
    }

    /// Manifests can name objects that went before their definition. The first search could not read those.
    fn search_named(&mut self) -> Option<Step> {
        let mut scope = self.history.selection.scope();
        scope.kinds.retain(|wanted| self.contents.defines(&wanted.group, &wanted.kind));
        if scope.kinds.is_empty() {
            return self.then(Phase::FindNeighbors, None);
        }
        self.history.search(scope);
        self.then(Phase::AddNamed, None)
    }

    fn add_named(&mut self) -> Option<Step> {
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
            return self.then(Phase::FindNeighbors, None);
        }
        self.chosen.push(named);
        self.read_again();
        None
    }

    fn search_neighbors(&mut self) -> Option<Step> {
        if self.neighbors.is_some() {
            return self.then(Phase::FindDeletedVolumes, None);
        }
        let mut scope = neighbors::scope(&self.contents, &self.history);
        scope.needless = neighbors::large_members(&self.contents);
        if let [only] = Vec::from_iter(self.roots())[..] {
            scope.brief = neighbors::brief(only, &self.contents, &self.history, scope.from_s);
        }
        if self.roots().all(|root| self.history.only_in_trash.contains(&root.uid)) {
            // The server has forgotten that time.
            self.history.search_trash(scope);
        } else {
            self.history.search(scope);
        }
        if let Some(scope) = neighbors::deployer_scope(&self.contents) {
            self.history.search(scope);
        }
        self.then(Phase::OfferNeighbors, None)
    }

    fn offer_neighbors(&mut self) -> Option<Step> {
        let neighbors = neighbors::find(&self.contents, &self.history, &self.declined);
        // A list has only shown that an object was gone at some later version. Its exact time can be out of range.
        if let Some(read) = self.history.pinpoint(neighbors.roots.clone()) {
            return Some(Step::Read(read));
        }

        self.contents.add_gaps_of_search(&self.history);
        if self.contents.leave_out_derived_from(&neighbors.members) {
            self.is_saved = false;
        }
        let step =
            (!neighbors.roots.is_empty()).then(|| Step::OfferNeighbors(whole_objects(&neighbors.members)));
        self.neighbors = Some(neighbors);
        self.then(Phase::FindDeletedVolumes, step)
    }

    fn claims_without_volume(&self) -> BTreeSet<String> {
        self.volumes.as_ref().map(|live| self.contents.claims_without_volume(live)).unwrap_or_default()
    }

    fn search_deleted_volumes(&mut self) -> Option<Step> {
        if !self.claims_without_volume().is_empty() {
            let mut scope = Scope::of_namespaces(BTreeSet::new());
            scope.kinds = vec![Wanted::core("PersistentVolume", false)];
            scope.words = ["PersistentVolume".to_owned()].into();
            scope.from_s = neighbors::scope(&self.contents, &self.history).from_s;
            self.history.search(scope);
        }
        self.then(Phase::AddDeletedVolumes, None)
    }

    fn add_deleted_volumes(&mut self) -> Option<Step> {
        let claims = self.claims_without_volume();
        // A list may have shown a volume before it was retained.
        let volumes = self.history.found.records.values().filter(|it| it.is_core("PersistentVolume"));
        let volumes = volumes.filter(|_| !claims.is_empty()).cloned().collect();
        if let Some(read) = self.history.pinpoint(volumes) {
            return Some(Step::Read(read));
        }
        self.is_saved = !self.contents.add_retained_volumes(&claims, &self.history);
        self.then(Phase::Restore, Some(Step::ExplainTerminating))
    }

    /// Records the result of [`Step::ReadStorage`].
    pub fn observe_storage(&mut self, storage: LiveStorage) {
        self.contents.copied_disks = storage.copied_disks();
        self.urgent = storage.endangered_contents(&self.history.selection, self.can_ask, self.history.now_s);
        for Endangered { volume, is_selected, .. } in
            storage.endangered(&self.history.selection, self.history.now_s)
        {
            if is_selected || self.can_ask {
                self.urgent.push(volume.clone());
            }
            self.endangered.push(volume);
        }
    }

    /// Records the result of [`Step::ReadVolumes`].
    pub fn observe_volumes(&mut self, mut volumes: Vec<Value>) {
        let at_stake = self.at_stake();
        let storage = Storage::among(&at_stake);
        volumes.retain(|volume| storage.as_ref().is_some_and(|storage| storage.has(volume)));
        // The next step decides about these, from their present state.
        if !self.chosen.is_empty() {
            self.endangered
                .retain(|it| volumes.iter().all(|volume| Volume::new(volume).uid != Volume::new(it).uid));
        }
        self.volumes = Some(volumes);
    }

    /// Records the volumes of [`Step::Retain`], whether or not they were retained.
    pub fn observe_retained(&mut self, volumes: Vec<Value>) {
        let offered: BTreeSet<&str> = volumes.iter().map(|volume| Volume::new(volume).uid).collect();
        self.endangered.retain(|volume| !offered.contains(Volume::new(volume).uid));
        if self.chosen.is_empty() {
            return;
        }
        // A terminating volume can go at any time, and then only the file says that its disk was retained.
        if self.contents.update_volumes(&volumes) {
            self.is_saved = false;
        }
        self.volumes.get_or_insert_default().extend(volumes);
    }

    /// Records the answer to [`Step::Read`]. It is `None` if the source does not exist, or cannot be opened.
    pub fn observe(&mut self, read: &Read, answer: Option<Answer>, now_s: i64) {
        match self.unread.last_mut() {
            Some(surroundings) => surroundings.observe(answer.unwrap_or_default()),
            None => self.history.observe(read, answer, now_s),
        }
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
        self.read_again();
    }

    /// Reads the contents of the chosen deletions, because there may be more than before.
    pub fn read_again(&mut self) {
        self.unread =
            self.chosen.iter().map(|roots| Surroundings::new(roots.clone(), &self.history)).collect();
        self.contents.gaps.clear();
        self.phase = Phase::ReadContents;
    }

    /// Removes the neighbors that are not worth an offer.
    pub fn drop_neighbors(&mut self, is_needless: impl Fn(&Record) -> bool) {
        let Some(neighbors) = &mut self.neighbors else { return };
        neighbors.roots.retain(|root| !is_needless(root));
    }

    /// Takes back the neighbors too.
    pub fn accept_neighbors(&mut self) {
        let Some(neighbors) = &mut self.neighbors else { return };
        neighbors.members.clear();
        neighbors.roots.clear();
        neighbors.deployers.clear();
        self.chosen.append(&mut neighbors.commands);
        self.read_again();
    }

    /// Adds live objects that the user is told to delete.
    pub fn add_live(&mut self, objects: &[Value]) {
        for object in objects {
            self.contents.add_live(object);
            self.is_saved = false;
        }
    }

    /// The records that the query of [`Step::Read`] builds on.
    pub fn known(&self) -> &Records {
        self.unread.last().map_or(&self.history.found.records, |it| it.known(&self.history))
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

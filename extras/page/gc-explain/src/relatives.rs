//! Finds an object by name, and its transitive owners and dependents.

use std::collections::BTreeMap;

use gc_graph::{Coordinate, Graph, Node, OwnerReference, OwnerState, Uid};
use hashbrown::HashMap;
use serde::Serialize;

/// The maximum number of objects that the live page shows. A larger diagram would be hard to read.
const OBJECTS_MAX: usize = 50;
/// The maximum number of transitive owners that are shown. The rest are only counted.
const OWNERS_MAX: usize = 20;
/// The maximum number of dependents that are shown per owner. The rest are only counted.
const DEPENDENTS_MAX: usize = 10;
/// The maximum number of owner references that [`Relatives::new`] reads. This limits the time under the state lock to a
/// few milliseconds.
const REFERENCES_MAX: usize = 20_000;
/// A search by name returns this many objects at most.
pub const FOUND_MAX: usize = 20;
/// The maximum number of search words. Each is compared with every object under the state lock.
const WORDS_MAX: usize = 5;

/// An object with its transitive owners and dependents.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Relatives {
    /// Up to 50 objects, starting with the requested object.
    pub objects: Vec<Relative>,
    /// Whether all owner references were read. If not, `hidden_owners` and `hidden_dependents` are lower bounds.
    pub is_complete: bool,
}

/// An object among the [`Relatives`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Relative {
    /// The object.
    #[serde(flatten)]
    pub object: Coordinate,
    /// Whether the object exists, and whether it is being deleted.
    pub state: RelativeState,
    /// The depth relative to the requested object: positive for dependents, negative for owners.
    pub level: i32,
    /// The indexes of its owners in [`Relatives::objects`].
    pub owners: Vec<usize>,
    /// The number of its owners that are not shown. Always zero if `level` is positive.
    pub hidden_owners: usize,
    /// The number of its dependents that are not shown, by kind. Always empty if `level` is negative.
    pub hidden_dependents: BTreeMap<String, usize>,
}

/// What the graph knows about an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum RelativeState {
    /// The object exists and is not being deleted.
    Exists,
    /// The object is being deleted.
    Terminating,
    /// The object is referenced as an owner, but does not exist.
    Absent,
    /// The object is referenced as an owner, and it is not known yet whether it exists.
    Unknown,
}

/// Finds objects by `text`, which is either a UID or search words such as `pod shop/web`. Each word must be a substring
/// of the name, or equal the namespace or the kind. The shortest names come first, because they usually belong to
/// owners.
///
/// `is_included` filters the matches before the results are truncated. A lookup by UID is not filtered.
pub fn search(graph: &Graph, text: &str, mut is_included: impl FnMut(Node<'_>) -> bool) -> Vec<Coordinate> {
    if let Some(node) = graph.get(&Uid::new(text.trim())) {
        return vec![node.coordinate()];
    }
    let words = text.split([' ', '/']).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.take(WORDS_MAX).collect();
    let is_found = |node: &Node<'_>, word: &str| {
        node.name().contains(word) || node.namespace() == word || node.kind().eq_ignore_ascii_case(word)
    };
    let mut found: Vec<Node<'_>> = Vec::new();
    if !words.is_empty() {
        found.extend(
            graph.nodes().filter(|node| words.iter().all(|word| is_found(node, word)) && is_included(*node)),
        );
    }
    if FOUND_MAX < found.len() {
        found.select_nth_unstable_by_key(FOUND_MAX, |node| node.name().len());
        found.truncate(FOUND_MAX);
    }
    found.sort_by_key(|node| (node.name().len(), node.name(), node.namespace(), node.kind()));
    found.into_iter().map(Node::coordinate).collect()
}

impl Relatives {
    /// Collects the relatives of an object, or the garbage that a deleted owner has left. The result is empty if there
    /// is neither.
    pub fn new(graph: &Graph, uid: &Uid) -> Relatives {
        let mut search = Search {
            graph,
            objects: Vec::new(),
            indexes: HashMap::new(),
            references_read: 0,
            is_truncated: false,
        };
        let mut at = match graph.get(uid) {
            Some(node) => {
                search.add(node.coordinate(), state_of(node), 0);
                search.add_owners();
                let first_dependent = search.objects.len();
                search.add_dependents(0, node.dependents());
                first_dependent
            }
            None => {
                search.add_absent_owner(uid);
                1
            }
        };
        while at < search.objects.len() {
            search.add_dependents(at, search.node(at).into_iter().flat_map(Node::dependents));
            at += 1;
        }
        Relatives {
            is_complete: search.references_read < REFERENCES_MAX && !search.is_truncated,
            objects: search.objects,
        }
    }
}

struct Search<'g> {
    graph: &'g Graph,
    objects: Vec<Relative>,
    indexes: HashMap<Uid, usize>,
    references_read: usize,
    /// Whether the search for the dependents of an absent owner has stopped early.
    is_truncated: bool,
}

impl<'g> Search<'g> {
    fn add(&mut self, object: Coordinate, state: RelativeState, level: i32) -> usize {
        let index = self.objects.len();
        self.indexes.insert(object.uid.clone(), index);
        let (owners, hidden_dependents) = (Vec::new(), BTreeMap::new());
        self.objects.push(Relative { object, state, level, owners, hidden_owners: 0, hidden_dependents });
        index
    }

    fn node(&self, index: usize) -> Option<Node<'g>> {
        self.graph.get(&self.objects.get(index)?.object.uid)
    }

    /// Adds the transitive owners of the requested object.
    fn add_owners(&mut self) {
        let mut at = 0;
        while at < self.objects.len() {
            let (mut owners, mut hidden) = (Vec::new(), 0);
            let level = self.objects[at].level - 1;
            for (reference, state) in self.node(at).into_iter().flat_map(Node::owner_states) {
                if REFERENCES_MAX <= self.references_read {
                    break;
                }
                self.references_read += 1;
                match self.indexes.get(&Uid::new(&reference.uid)).copied() {
                    Some(known) if owners.contains(&known) => {}
                    Some(known) => owners.push(known),
                    None if self.objects.len() <= OWNERS_MAX => {
                        let (object, state) = describe(&reference, state);
                        owners.push(self.add(object, state, level));
                    }
                    None => hidden += 1,
                }
            }
            (self.objects[at].owners, self.objects[at].hidden_owners) = (owners, hidden);
            at += 1;
        }
    }

    /// Adds an owner that is not in the graph, and those of its dependents that no other owner keeps.
    fn add_absent_owner(&mut self, uid: &Uid) {
        let (mut owner, mut dependents) = (None, Vec::new());
        let is_complete = self.graph.cascade(uid, "", REFERENCES_MAX, |node| {
            if let Some(reference) = node.owner_references().find(|it| Uid::new(&it.uid) == *uid) {
                owner.get_or_insert_with(|| reference.coordinate_in(""));
                dependents.push(node);
            }
        });
        if let Some(owner) = owner {
            self.add(owner, RelativeState::Absent, 0);
            self.add_dependents(0, dependents);
        }
        self.is_truncated = !is_complete;
    }

    fn add_dependents(&mut self, of: usize, dependents: impl IntoIterator<Item = Node<'g>>) {
        let (level, mut added) = (self.objects[of].level + 1, 0);
        for dependent in dependents {
            if REFERENCES_MAX <= self.references_read {
                return;
            }
            self.references_read += 1;
            let index = match self.indexes.get(&dependent.uid()).copied() {
                Some(known) => known,
                None if added < DEPENDENTS_MAX && self.objects.len() < OBJECTS_MAX => {
                    added += 1;
                    self.add(dependent.coordinate(), state_of(dependent), level)
                }
                None => {
                    let kind = dependent.kind().to_owned();
                    *self.objects[of].hidden_dependents.entry(kind).or_default() += 1;
                    continue;
                }
            };
            if !self.objects[index].owners.contains(&of) {
                self.objects[index].owners.push(of);
            }
        }
    }
}

fn state_of(node: Node<'_>) -> RelativeState {
    match node {
        node if node.is_virtual() => RelativeState::Unknown,
        node if node.is_being_deleted() => RelativeState::Terminating,
        _ => RelativeState::Exists,
    }
}

/// The coordinate and the state of an owner. If the owner is not in the graph, its namespace is left empty.
fn describe(reference: &OwnerReference, state: OwnerState<'_>) -> (Coordinate, RelativeState) {
    let state = match state {
        OwnerState::Observed(owner) | OwnerState::Virtual(owner) => {
            return (owner.coordinate(), state_of(owner));
        }
        OwnerState::Absent => RelativeState::Absent,
        OwnerState::Unknown => RelativeState::Unknown,
    };
    (reference.coordinate_in(""), state)
}

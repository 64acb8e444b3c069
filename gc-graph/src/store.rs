//! The graph's storage: nodes, edges, names and the table of UIDs. The rules of garbage collection are in `graph.rs`.
//!
//! A node takes 52 bytes:
//!
//! | bytes | content |
//! |---|---|
//! | 16 | the UID, or the position of its text if it is not canonical |
//! | 8 | the resourceVersion, if it is a number |
//! | 8 | the position of the name |
//! | 4 + 4 | the IDs of the namespace and of the kind with its apiVersion; both are interned |
//! | 4 | the first owner reference |
//! | 4 | the first owner reference that names this node, which starts the list of dependents |
//! | 2 | the watch that reported the object |
//! | 2 | flags |
//!
//! An owner reference takes 24 bytes: its dependent, its owner, the next reference of the dependent, the next and the
//! previous reference in the owner's list, and the flags. If the apiVersion, kind or name in the reference differs from
//! the owner's, the three are interned, and the last field also holds their ID. A name takes its length, rounded up to
//! a multiple of 8 bytes. An entry in the table of UIDs takes 6 to 12 bytes. An object with one owner and a name of 24
//! characters takes about 113 bytes in total. A node in foreground deletion takes 28 more
//! bytes, for counters of the references to it.
//!
//! Nodes and references are stored in pages of 4,096, so they do not move when the graph grows.

use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashMap, HashTable};

use crate::change::{Observation, OwnerReferenceRef, TypedName};
use crate::intern::Interner;
use crate::slab::{NONE, Slab};
use crate::texts::{TextRef, Texts};
use crate::uid::{Uid, UidRef};

/// The ID of the empty namespace. It is never released.
pub(crate) const CLUSTER_SCOPED: u32 = 0;

/// The object is known only from owner references, and is not currently considered absent.
pub(crate) const VIRTUAL: u16 = 1;
/// The object is proved absent. The node is kept only while owner references name it, and `Graph::get` and
/// `Graph::nodes` skip it.
pub(crate) const ABSENT: u16 = 1 << 1;
pub(crate) const BEING_DELETED: u16 = 1 << 2;
pub(crate) const IN_FOREGROUND_DELETION: u16 = 1 << 3;
pub(crate) const ORPHANING: u16 = 1 << 4;
/// Tracks whether a node was seen since the latest list of its watch began. The node was seen if this bit equals
/// `Source::parity`. Each new list flips `Source::parity`, which marks all nodes as unseen at once.
pub(crate) const PARITY: u16 = 1 << 5;
/// The UID is not canonical. The first eight bytes of the `uid` field hold a [`TextRef`].
const UID_IS_TEXT: u16 = 1 << 6;
/// The object has the finalizer `orphan` or `foregroundDeletion`, but is not being deleted.
pub(crate) const HAS_POLICY_FINALIZER: u16 = 1 << 8;
/// A second watch reports the object under another kind. Later observations do not clear this flag.
pub(crate) const TWO_KINDS: u16 = 1 << 9;
/// Some of the metadata could not be read at the last observation (S9).
pub(crate) const MALFORMED: u16 = 1 << 10;
/// The object has not been observed since the first owner reference to it was added. Only virtual and absent nodes have
/// this flag.
pub(crate) const NEVER_OBSERVED: u16 = 1 << 11;
/// Flags that only observed nodes have. Virtual and absent nodes have none of them.
pub(crate) const OBSERVED: u16 = BEING_DELETED
    | IN_FOREGROUND_DELETION
    | ORPHANING
    | PARITY
    | HAS_POLICY_FINALIZER
    | TWO_KINDS
    | MALFORMED;

/// A node (52 bytes).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct NodeSlot {
    uid: [u8; 16],
    /// For an observed node: the two halves of the resourceVersion, or 0 if it is not a number. A virtual or absent
    /// node has no version and reuses the field: `[0]` is the mark of [`Store::set_ambiguous`], and `[1]` is the time
    /// of the last proof of absence.
    version: [u32; 2],
    pub(crate) name: TextRef,
    pub(crate) namespace: u32,
    /// [`NONE`] marks a free slot.
    pub(crate) kind: u32,
    pub(crate) first_reference: u32,
    pub(crate) first_dependent: u32,
    pub(crate) source: u16,
    /// Changed only by [`Store::change_flags`].
    flags: u16,
}

/// The reference has `controller: true`.
pub(crate) const CONTROLLER: u32 = 1;
pub(crate) const BLOCKS: u32 = 1 << 1;
const FLAG_BITS: u32 = 2;
/// The alias ID of a reference that needs no `Alias`, because its apiVersion, kind and name match the owner's node.
const NO_ALIAS: u32 = NONE >> FLAG_BITS;

/// An owner reference (24 bytes).
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Edge {
    /// [`NONE`] marks a free slot.
    pub(crate) dependent: u32,
    /// [`NONE`] if the reference has no UID.
    pub(crate) owner: u32,
    pub(crate) next_reference: u32,
    pub(crate) next_dependent: u32,
    /// The previous edge in the owner's list. The first edge points to the last edge.
    pub(crate) previous_dependent: u32,
    /// The low bits are flags. The others are the ID of an [`Alias`], or [`NO_ALIAS`].
    alias_and_flags: u32,
}

impl Edge {
    pub(crate) fn has(&self, flag: u32) -> bool {
        self.alias_and_flags & flag != 0
    }

    pub(crate) fn alias(&self) -> u32 {
        self.alias_and_flags >> FLAG_BITS
    }

    /// Whether the reference has the same apiVersion, kind and name as the owner's node. The namespace is not compared.
    pub(crate) fn matches_owner(&self) -> bool {
        self.alias() == NO_ALIAS
    }

    fn set_alias(&mut self, alias: u32) {
        let flags = self.alias_and_flags & ((1 << FLAG_BITS) - 1);
        self.alias_and_flags = alias << FLAG_BITS | flags;
    }
}

/// A kind with its apiVersion.
#[derive(Clone, Debug, Default)]
pub(crate) struct KindName {
    pub(crate) api_version: Box<str>,
    pub(crate) kind: Box<str>,
}

impl KindName {
    pub(crate) fn is(&self, api_version: &str, kind: &str) -> bool {
        *self.kind == *kind && *self.api_version == *api_version
    }
}

/// The apiVersion, kind and name in an owner reference. Stored only if they differ from those of the owner's node, or
/// if the reference has no UID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Alias {
    pub(crate) kind: u32,
    pub(crate) name: Box<str>,
}

/// Counts the references to a node in foreground deletion, so that checking whether the node is blocked takes constant
/// time. A node with more than `REQUEUED_REFERENCES_MAX` references keeps its counts if its propagation policy changes,
/// which saves a recount if the policy changes back. Other nodes have no counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReferenceCounts {
    pub(crate) references: u32,
    /// References that block the node's deletion.
    pub(crate) blocking: u32,
    /// Blocking references of dependents that are not being deleted.
    pub(crate) idle: u32,
    /// Number of changes to the node or its dependents since `should_queue_owner` last returned true.
    pub(crate) changes: u32,
    /// An upper bound for the references in `idle` that were added since then.
    pub(crate) late: u32,
}

impl ReferenceCounts {
    fn add(&mut self, blocks: bool, is_idle: bool) {
        self.references += 1;
        self.blocking += u32::from(blocks);
        self.idle += u32::from(blocks && is_idle);
    }

    fn remove(&mut self, blocks: bool, is_idle: bool) {
        self.references -= 1;
        self.blocking -= u32::from(blocks);
        self.idle -= u32::from(blocks && is_idle);
    }
}

/// The maximum size of a graph. Indexes have 32 bits, and the IDs of aliases have 30.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) nodes: usize,
    pub(crate) edges: usize,
    pub(crate) aliases: usize,
    pub(crate) text_units: usize,
}

impl Limits {
    pub(crate) const MAX: Limits = Limits {
        nodes: NONE as usize - 1,
        edges: NONE as usize - 1,
        aliases: NO_ALIAS as usize - 1,
        text_units: NONE as usize - 1,
    };
}

#[derive(Clone, Debug)]
pub(crate) struct Store {
    pub(crate) nodes: Slab<NodeSlot>,
    pub(crate) edges: Slab<Edge>,
    pub(crate) texts: Texts,
    pub(crate) kinds: Interner<KindName>,
    pub(crate) namespaces: Interner<Box<str>>,
    pub(crate) aliases: Interner<Alias>,
    /// Finds a node by its UID. Never iterate over this table: its order is not deterministic.
    pub(crate) table: HashTable<u32>,
    hasher: DefaultHashBuilder,
    /// The [`ReferenceCounts`] by node index. The map's order is not deterministic, so no result may depend on it.
    pub(crate) reference_counts: HashMap<u32, ReferenceCounts>,
    /// The number of nodes with the flag [`VIRTUAL`]. The next two fields count [`ABSENT`] and [`MALFORMED`] nodes.
    pub(crate) virtual_len: usize,
    pub(crate) absent_len: usize,
    pub(crate) malformed_len: usize,
    pub(crate) limits: Limits,
}

#[cfg(any(test, feature = "fixture"))]
thread_local! {
    static EDGES_READ: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

/// Number of owner references that this thread has read, in all graphs. Tests use this number to check the complexity
/// of an operation without measuring time.
#[cfg(any(test, feature = "fixture"))]
pub fn edges_read() -> u64 {
    EDGES_READ.get()
}

impl Default for Store {
    fn default() -> Store {
        let mut store = Store {
            nodes: Slab::default(),
            edges: Slab::default(),
            texts: Texts::with_capacity_bytes(0),
            kinds: Interner::default(),
            namespaces: Interner::default(),
            aliases: Interner::default(),
            table: HashTable::new(),
            hasher: DefaultHashBuilder::default(),
            reference_counts: HashMap::new(),
            virtual_len: 0,
            absent_len: 0,
            malformed_len: 0,
            limits: Limits::MAX,
        };
        // Intern the empty namespace first, so that its ID is `CLUSTER_SCOPED`.
        store.intern_namespace("");
        store
    }
}

/// Lookups.
impl Store {
    pub(crate) fn node(&self, index: u32) -> &NodeSlot {
        &self.nodes.slots[index as usize]
    }

    pub(crate) fn node_mut(&mut self, index: u32) -> &mut NodeSlot {
        &mut self.nodes.slots[index as usize]
    }

    pub(crate) fn edge(&self, edge: u32) -> &Edge {
        #[cfg(any(test, feature = "fixture"))]
        EDGES_READ.set(EDGES_READ.get() + 1);
        &self.edges.slots[edge as usize]
    }

    fn edge_mut(&mut self, edge: u32) -> &mut Edge {
        &mut self.edges.slots[edge as usize]
    }

    pub(crate) fn flags(&self, index: u32) -> u16 {
        self.node(index).flags
    }

    /// Whether the node has any of the flags in `flag`.
    pub(crate) fn is(&self, index: u32, flag: u16) -> bool {
        self.node(index).flags & flag != 0
    }

    /// All nodes, including absent ones.
    pub(crate) fn indexes(&self) -> impl Iterator<Item = u32> + '_ {
        (0..).zip(self.nodes.slots.iter()).filter(|(_, node)| node.kind != NONE).map(|(index, _)| index)
    }

    /// The owner references of a node, in order.
    pub(crate) fn references(&self, index: u32) -> impl Iterator<Item = u32> + '_ {
        self.references_from(self.node(index).first_reference)
    }

    /// The reference `first`, and those of the same dependent after it.
    pub(crate) fn references_from(&self, first: u32) -> impl Iterator<Item = u32> + '_ {
        chain(first, |edge| self.edge(edge).next_reference)
    }

    /// All references to a node. References from the same dependent are adjacent, because they are always added
    /// together.
    pub(crate) fn references_to(&self, index: u32) -> impl Iterator<Item = u32> + '_ {
        chain(self.node(index).first_dependent, |edge| self.edge(edge).next_dependent)
    }

    /// One edge for each dependent of a node, in the order in which they were added.
    pub(crate) fn dependents(&self, index: u32) -> impl Iterator<Item = u32> + '_ {
        let mut last = NONE;
        self.references_to(index).filter(move |&edge| {
            let dependent = self.edge(edge).dependent;
            std::mem::replace(&mut last, dependent) != dependent
        })
    }

    /// All references of one dependent to one owner. `first` is the first of them.
    pub(crate) fn group(&self, first: u32) -> impl Iterator<Item = u32> + '_ {
        let dependent = self.edge(first).dependent;
        chain(first, |edge| self.edge(edge).next_dependent)
            .take_while(move |&edge| self.edge(edge).dependent == dependent)
    }

    pub(crate) fn uid(&self, index: u32) -> UidRef<'_> {
        let node = self.node(index);
        if node.flags & UID_IS_TEXT == 0 {
            return UidRef::Canonical(node.uid);
        }
        UidRef::Text(self.texts.get(text_of_uid(&node.uid)))
    }

    pub(crate) fn to_uid(&self, index: u32) -> Uid {
        self.uid(index).to_uid()
    }

    pub(crate) fn find(&self, uid: UidRef<'_>) -> Option<u32> {
        self.table.find(self.hash_uid(uid), |&index| self.has_uid(index, uid)).copied()
    }

    /// Finds a node by its UID, but only if the node has at least one of `flags`.
    pub(crate) fn find_with(&self, uid: &Uid, flags: u16) -> Option<u32> {
        self.find(uid.as_ref()).filter(|&index| self.is(index, flags))
    }

    pub(crate) fn has_uid(&self, index: u32, uid: UidRef<'_>) -> bool {
        match uid {
            UidRef::Canonical(bytes) => self.node(index).uid == bytes && !self.is(index, UID_IS_TEXT),
            UidRef::Text(_) => self.uid(index) == uid,
        }
    }

    fn hash_uid(&self, uid: UidRef<'_>) -> u64 {
        match uid {
            UidRef::Canonical(bytes) => self.hasher.hash_one(u128::from_ne_bytes(bytes)),
            UidRef::Text(text) => self.hasher.hash_one(text),
        }
    }

    /// The resourceVersion of an observed node, or 0.
    pub(crate) fn version(&self, index: u32) -> u64 {
        let [low, high] = self.node(index).version;
        if self.is(index, VIRTUAL | ABSENT) { 0 } else { u64::from(low) | u64::from(high) << 32 }
    }

    pub(crate) fn kind(&self, index: u32) -> &KindName {
        self.kinds.get(self.node(index).kind)
    }

    pub(crate) fn namespace(&self, index: u32) -> &str {
        self.namespaces.get(self.node(index).namespace)
    }

    pub(crate) fn name(&self, index: u32) -> &str {
        // The conversion cannot fail, because only valid UTF-8 is stored.
        std::str::from_utf8(self.texts.get(self.node(index).name)).unwrap_or_default()
    }

    /// Compares bytes. This is faster than using [`Store::name`], which validates the name as UTF-8.
    pub(crate) fn has_name(&self, index: u32, name: &str) -> bool {
        self.texts.get(self.node(index).name) == name.as_bytes()
    }

    pub(crate) fn typed_name(&self, index: u32) -> TypedName<'_> {
        let kind = self.kind(index);
        [&kind.api_version, &kind.kind, self.name(index)]
    }

    pub(crate) fn is_named(&self, index: u32, [api_version, kind, name]: TypedName<'_>) -> bool {
        self.has_name(index, name) && self.kind(index).is(api_version, kind)
    }

    pub(crate) fn is_at(&self, index: u32, name: TypedName<'_>, namespace: &str) -> bool {
        self.is_named(index, name) && self.namespace(index) == namespace
    }

    /// The owner's apiVersion, kind and name in a reference.
    pub(crate) fn owner_in_reference(&self, edge: u32) -> TypedName<'_> {
        let edge = self.edge(edge);
        if edge.matches_owner() {
            return self.typed_name(edge.owner);
        }
        let alias = self.aliases.get(edge.alias());
        let kind = self.kinds.get(alias.kind);
        [&kind.api_version, &kind.kind, &alias.name]
    }

    pub(crate) fn find_kind(&self, api_version: &str, kind: &str) -> Option<u32> {
        self.kinds.find(|| self.hasher.hash_one((api_version, kind)), |held| held.is(api_version, kind))
    }

    fn find_alias(&self, [api_version, kind, name]: TypedName<'_>) -> Option<u32> {
        let kind = self.find_kind(api_version, kind)?;
        let hash = || self.hasher.hash_one((kind, name));
        self.aliases.find(hash, |held| held.kind == kind && *held.name == *name)
    }

    /// Whether the graph is certain to stay within its [`Limits`] if it stores `seen`. Assumes the worst case, in which
    /// the object and all its owners are new.
    pub(crate) fn fits(&self, seen: &Observation<'_>) -> bool {
        let references = seen.owner_references.len();
        let of_owners =
            seen.owner_references.iter().map(|reference| reference.uid.len() + reference.name.len());
        let bytes = seen.uid.len() + seen.name.len() + of_owners.sum::<usize>();
        let units = self.texts.units() + Texts::units_max(2 + 2 * references, bytes);
        // Each reference may need two aliases: its own, and one for its owner's old name if that name changes.
        self.nodes.len() + 1 + references <= self.limits.nodes
            && self.edges.len() + references <= self.limits.edges
            && self.aliases.len() + 2 * references < self.limits.aliases
            && units <= self.limits.text_units
    }
}

/// Follows a linked list until [`NONE`].
fn chain(first: u32, next: impl Fn(u32) -> u32) -> impl Iterator<Item = u32> {
    let unless_none = |edge| (edge != NONE).then_some(edge);
    std::iter::successors(unless_none(first), move |&edge| unless_none(next(edge)))
}

/// Nodes.
impl Store {
    /// Adds a node without flags, references and dependents. The UID must not be in the graph.
    pub(crate) fn insert_node(&mut self, uid: UidRef<'_>, name: TypedName<'_>, namespace: u32) -> u32 {
        let [api_version, kind, name] = name;
        let hash = self.hash_uid(uid);
        let (uid, flags) = match uid {
            UidRef::Canonical(bytes) => (bytes, 0),
            UidRef::Text(text) => (uid_of_text(self.texts.insert(text)), UID_IS_TEXT),
        };
        self.namespaces.add_use(namespace);
        let node = NodeSlot {
            uid,
            version: [0; 2],
            name: self.texts.insert(name.as_bytes()),
            namespace,
            kind: self.intern_kind(api_version, kind),
            first_reference: NONE,
            first_dependent: NONE,
            source: 0,
            flags,
        };
        let index = self.nodes.insert(node);
        self.insert_into_table(hash, index);
        index
    }

    fn insert_into_table(&mut self, hash: u64, index: u32) {
        let mut table = std::mem::take(&mut self.table);
        table.insert_unique(hash, index, |&other| self.hash_uid(self.uid(other)));
        self.table = table;
    }

    /// Frees a node that has neither references nor dependents.
    pub(crate) fn remove_node(&mut self, index: u32) {
        let hash = self.hash_uid(self.uid(index));
        if let Ok(entry) = self.table.find_entry(hash, |&other| other == index) {
            entry.remove();
        }
        self.stop_counting(index);
        let node = *self.node(index);
        self.change_flags(index, node.flags, 0);
        if node.flags & UID_IS_TEXT != 0 {
            self.texts.remove(text_of_uid(&node.uid));
        }
        self.texts.remove(node.name);
        self.namespaces.release(node.namespace);
        self.kinds.release(node.kind);
        self.node_mut(index).kind = NONE;
        self.nodes.free.push(index);
    }

    /// Clears the flags `clear`, then sets the flags `set`, and updates the counts of virtual, absent and malformed
    /// nodes.
    #[inline]
    pub(crate) fn change_flags(&mut self, index: u32, clear: u16, set: u16) {
        let before = self.flags(index);
        let after = before & !clear | set;
        self.node_mut(index).flags = after;
        let update =
            |len: usize, flag| len + usize::from(after & flag != 0) - usize::from(before & flag != 0);
        self.virtual_len = update(self.virtual_len, VIRTUAL);
        self.absent_len = update(self.absent_len, ABSENT);
        self.malformed_len = update(self.malformed_len, MALFORMED);
    }

    /// Stores a resourceVersion as a number, or 0 if it does not convert to a number and back to the same string.
    pub(crate) fn set_version(&mut self, index: u32, version: &str) {
        // `parse` accepts leading zeros and a leading plus sign, which the conversion back would lose.
        let number: u64 = if version.starts_with(['0', '+']) { 0 } else { version.parse().unwrap_or(0) };
        #[expect(clippy::cast_possible_truncation, reason = "the halves of the number are what is wanted")]
        let halves = [number as u32, (number >> 32) as u32];
        self.node_mut(index).version = halves;
    }

    /// Resets the field `version`. In a virtual or absent node, this clears the proof time and the mark that
    /// [`Store::set_ambiguous`] sets.
    pub(crate) fn clear_version(&mut self, index: u32) {
        self.node_mut(index).version = [0; 2];
    }

    /// Records that the owner references to this virtual or absent node might not match its apiVersion, kind, namespace
    /// or name. Callers must then check every reference.
    pub(crate) fn set_ambiguous(&mut self, index: u32) {
        self.node_mut(index).version[0] = 1;
    }

    pub(crate) fn is_ambiguous(&self, index: u32) -> bool {
        self.node(index).version[0] != 0
    }

    /// Stores the time at which a virtual or absent node was proved absent; 0 if there is no proof.
    pub(crate) fn set_proof_time(&mut self, index: u32, proof_time: u32) {
        self.node_mut(index).version[1] = proof_time;
    }

    pub(crate) fn proof_time_of(&self, index: u32) -> u32 {
        self.node(index).version[1]
    }

    /// Changes the coordinates of a node. The owner references to the node keep the apiVersion, kind and name that they
    /// were observed with.
    pub(crate) fn set_coordinate(&mut self, index: u32, name: TypedName<'_>, namespace: &str) {
        let is_named = self.is_named(index, name);
        if is_named && self.namespace(index) == namespace {
            return;
        }
        if self.is(index, VIRTUAL | ABSENT) {
            // The proof of absence applies only to the old coordinates.
            self.set_proof_time(index, 0);
        }
        let namespace = self.intern_namespace(namespace);
        self.namespaces.release(self.node(index).namespace);
        self.set_namespace(index, namespace);
        if is_named {
            return;
        }
        if self.node(index).first_dependent != NONE {
            self.update_aliases(index, name);
        }
        let [api_version, kind, name] = name;
        let kind = self.intern_kind(api_version, kind);
        let new_name = self.texts.insert(name.as_bytes());
        let NodeSlot { kind: old_kind, name: old_name, .. } = *self.node(index);
        self.texts.remove(old_name);
        self.kinds.release(old_kind);
        let node = self.node_mut(index);
        (node.kind, node.name) = (kind, new_name);
    }

    /// Updates the aliases of the references to a node. Call this before renaming the node. References that use the old
    /// name get an `Alias` that preserves it, and references that use the new name lose their alias.
    fn update_aliases(&mut self, index: u32, new_name: TypedName<'_>) {
        let new = self.find_alias(new_name);
        let [api_version, kind, name] = self.typed_name(index).map(str::to_owned);
        let old = self.intern_alias([&api_version, &kind, &name]);
        let mut at = self.node(index).first_dependent;
        while at != NONE {
            let edge = *self.edge(at);
            if edge.matches_owner() {
                self.aliases.add_use(old);
                self.edge_mut(at).set_alias(old);
            } else if Some(edge.alias()) == new {
                self.release_alias(edge.alias());
                self.edge_mut(at).set_alias(NO_ALIAS);
            }
            at = edge.next_dependent;
        }
        self.release_alias(old);
    }

    pub(crate) fn intern_namespace(&mut self, namespace: &str) -> u32 {
        let hash = || self.hasher.hash_one(namespace);
        self.namespaces.intern(hash, |held| **held == *namespace, || namespace.into())
    }

    fn intern_kind(&mut self, api_version: &str, kind: &str) -> u32 {
        let hash = || self.hasher.hash_one((api_version, kind));
        let make = || KindName { api_version: api_version.into(), kind: kind.into() };
        self.kinds.intern(hash, |held| held.is(api_version, kind), make)
    }

    fn intern_alias(&mut self, [api_version, kind, name]: TypedName<'_>) -> u32 {
        // An alias adds one to the reference count of its kind, no matter how many edges use the alias.
        let kind = self.intern_kind(api_version, kind);
        let hash = || self.hasher.hash_one((kind, name));
        let is = |held: &Alias| held.kind == kind && *held.name == *name;
        let id = self.aliases.intern(hash, is, || Alias { kind, name: name.into() });
        if self.aliases.count(id) > 1 {
            self.kinds.release(kind);
        }
        id
    }

    fn release_alias(&mut self, id: u32) {
        if let Some(gone) = self.aliases.release(id) {
            self.kinds.release(gone.kind);
        }
    }
}

/// Edges.
impl Store {
    /// Appends an edge to the dependent's list of references and to the owner's list of dependents. `previous` is the
    /// dependent's last edge, or [`NONE`] if this is the first. `owner` is [`NONE`] if the reference has no UID.
    pub(crate) fn insert_edge(
        &mut self,
        dependent: u32,
        previous: u32,
        owner: u32,
        reference: &OwnerReferenceRef<'_>,
    ) -> u32 {
        let name = reference.typed_name();
        let alias =
            if owner != NONE && self.is_named(owner, name) { NO_ALIAS } else { self.intern_alias(name) };
        let controls = if reference.controller == Some(true) { CONTROLLER } else { 0 };
        let flags = controls | if reference.blocks() { BLOCKS } else { 0 };
        let edge = self.edges.insert(Edge {
            dependent,
            owner,
            next_reference: NONE,
            next_dependent: NONE,
            previous_dependent: NONE,
            alias_and_flags: alias << FLAG_BITS | flags,
        });
        if previous == NONE {
            self.node_mut(dependent).first_reference = edge;
        } else {
            self.edge_mut(previous).next_reference = edge;
        }
        if owner != NONE {
            self.link(edge, owner);
            self.update_counts(edge, ReferenceCounts::add);
        }
        edge
    }

    fn link(&mut self, edge: u32, owner: u32) {
        let first = self.node(owner).first_dependent;
        let last = if first == NONE {
            self.node_mut(owner).first_dependent = edge;
            edge
        } else {
            // The head's back link points to the tail.
            let last = std::mem::replace(&mut self.edge_mut(first).previous_dependent, edge);
            self.edge_mut(last).next_dependent = edge;
            last
        };
        self.edge_mut(edge).previous_dependent = last;
    }

    /// Removes an edge from its owner's list of dependents. The edge must have an owner.
    pub(crate) fn unlink(&mut self, edge: u32) {
        let Edge { owner, next_dependent: next, previous_dependent: previous, .. } = *self.edge(edge);
        let first = self.node(owner).first_dependent;
        if edge == first {
            self.node_mut(owner).first_dependent = next;
        } else {
            self.edge_mut(previous).next_dependent = next;
        }
        // Update the back link of the next edge, or of the head if the tail was removed.
        let follower = if next != NONE { next } else { self.node(owner).first_dependent };
        if follower != NONE {
            self.edge_mut(follower).previous_dependent = previous;
        }
        let edge = self.edge_mut(edge);
        (edge.next_dependent, edge.previous_dependent) = (NONE, NONE);
    }

    /// Frees an edge. If the edge has an owner, call [`Store::unlink`] first.
    pub(crate) fn remove_edge(&mut self, edge: u32) {
        let gone = *self.edge(edge);
        if gone.owner != NONE {
            self.update_counts(edge, ReferenceCounts::remove);
        }
        if !gone.matches_owner() {
            self.release_alias(gone.alias());
        }
        self.edge_mut(edge).dependent = NONE;
        self.edges.free.push(edge);
    }
}

/// Counts of references to nodes in foreground deletion.
impl Store {
    /// Whether an edge blocks the deletion of its owner. A reference from another namespace is invalid and never
    /// blocks, so that no tenant can block the objects of other tenants (D3).
    pub(crate) fn blocks(&self, edge: &Edge) -> bool {
        let [dependent, owner] = [edge.dependent, edge.owner].map(|index| self.node(index).namespace);
        // The namespace of an unobserved owner is only a guess, so a mismatch does not invalidate the reference.
        let is_guess = self.is(edge.owner, VIRTUAL | ABSENT);
        edge.has(BLOCKS) && (dependent == owner || [dependent, owner].contains(&CLUSTER_SCOPED) || is_guess)
    }

    /// Moves a node to another namespace. Cross-namespace references do not block, so the [`ReferenceCounts`] of the
    /// node and of its owners are recomputed.
    fn set_namespace(&mut self, index: u32, namespace: u32) {
        if std::mem::replace(&mut self.node_mut(index).namespace, namespace) == namespace {
            return;
        }
        let nodes = self.references(index).map(|edge| self.edge(edge).owner).chain([index]);
        let counted: Vec<u32> = nodes.filter(|node| self.reference_counts.contains_key(node)).collect();
        counted.into_iter().for_each(|node| self.start_counting(node));
    }

    /// Computes and stores the [`ReferenceCounts`] of a node, replacing any previous counts.
    pub(crate) fn start_counting(&mut self, index: u32) {
        let counts = self.count_references(index);
        self.reference_counts.insert(index, ReferenceCounts { late: counts.idle, ..counts });
    }

    /// Adds the references of a node to the `late` counts of its owners. Call this after the references have changed.
    pub(crate) fn count_late_references(&mut self, index: u32) {
        let edges = self.references(index).map(|edge| self.edge(edge));
        let owners: Vec<u32> = edges.filter(|edge| edge.has(BLOCKS)).map(|edge| edge.owner).collect();
        for owner in owners {
            if let Some(counts) = self.reference_counts.get_mut(&owner) {
                counts.late = counts.late.saturating_add(1);
            }
        }
    }

    pub(crate) fn count_references(&self, index: u32) -> ReferenceCounts {
        let mut counts = ReferenceCounts::default();
        for edge in self.references_to(index).map(|edge| self.edge(edge)) {
            counts.add(self.blocks(edge), !self.is(edge.dependent, BEING_DELETED));
        }
        counts
    }

    /// Discards the node's [`ReferenceCounts`], if any. Does nothing unless the node has the flag [`BEING_DELETED`], so
    /// call this before clearing the flag.
    pub(crate) fn stop_counting(&mut self, index: u32) {
        if self.is(index, BEING_DELETED) {
            self.reference_counts.remove(&index);
        }
    }

    pub(crate) fn reference_counts(&self, index: u32) -> Option<&ReferenceCounts> {
        if self.is(index, BEING_DELETED) { self.reference_counts.get(&index) } else { None }
    }

    /// Updates the `idle` counts of a node's owners. Call this when the node gets a deletion timestamp, or loses it
    /// after a restore.
    pub(crate) fn update_owner_counts(&mut self, index: u32, is_being_deleted: bool) {
        let mut at = self.node(index).first_reference;
        while at != NONE {
            let Edge { owner, next_reference, .. } = *self.edge(at);
            if owner != NONE
                && self.blocks(self.edge(at))
                && self.is(owner, BEING_DELETED)
                && let Some(counts) = self.reference_counts.get_mut(&owner)
            {
                counts.idle = if is_being_deleted { counts.idle - 1 } else { counts.idle + 1 };
            }
            at = next_reference;
        }
    }

    /// Updates the counts of the owner after an edge was added, or before it is removed.
    fn update_counts(&mut self, edge: u32, update: fn(&mut ReferenceCounts, bool, bool)) {
        let edge = *self.edge(edge);
        if self.is(edge.owner, BEING_DELETED) {
            let (blocks, is_idle) = (self.blocks(&edge), !self.is(edge.dependent, BEING_DELETED));
            if let Some(counts) = self.reference_counts.get_mut(&edge.owner) {
                update(counts, blocks, is_idle);
            }
        }
    }

    /// Whether to queue an owner in foreground deletion after it has changed, or after a dependent was removed or
    /// stopped blocking it. If some blocking dependents are not being deleted yet, each attempt for the owner iterates
    /// over its dependents. Such an owner is queued only when the number of changes exceeds an eighth of the references
    /// to it, so all attempts together take linear time. If all those dependents may be late, the owner is queued at
    /// once: nobody deletes them, so no further change may come.
    pub(crate) fn should_queue_owner(&mut self, owner: u32) -> bool {
        let Some(counts) = self.reference_counts.get_mut(&owner) else { return true };
        counts.changes += 1;
        let should_queue = counts.idle <= counts.late || counts.references / 8 < counts.changes;
        if should_queue {
            counts.changes = 0;
            counts.late = 0;
        }
        should_queue
    }
}

fn uid_of_text(text: TextRef) -> [u8; 16] {
    let mut bytes = [0; 16];
    bytes[..4].copy_from_slice(&text.at.to_ne_bytes());
    bytes[4..8].copy_from_slice(&text.len.to_ne_bytes());
    bytes
}

fn text_of_uid(bytes: &[u8; 16]) -> TextRef {
    let [a, b, c, d, e, f, g, h, ..] = *bytes;
    TextRef { at: u32::from_ne_bytes([a, b, c, d]), len: u32::from_ne_bytes([e, f, g, h]) }
}

/// Memory use and compaction.
impl Store {
    pub(crate) fn memory_bytes(&self) -> usize {
        self.nodes.memory_bytes()
            + self.edges.memory_bytes()
            + self.texts.capacity_bytes()
            + self.kinds.memory_bytes()
            + self.namespaces.memory_bytes()
            + self.aliases.memory_bytes()
            + self.table.allocation_size()
            + self.reference_counts.allocation_size()
    }

    /// Compacts the store when less than half of its memory is in use, unless it is smaller than 256 KiB. Only nodes,
    /// edges and texts count towards these sizes. The amortized cost per change is constant.
    pub(crate) fn shrink_if_sparse(&mut self) {
        const SMALL_BYTES: usize = 256 << 10;
        let (node, edge) = (size_of::<NodeSlot>(), size_of::<Edge>());
        let held = self.nodes.slots.capacity() * node
            + self.edges.slots.capacity() * edge
            + self.texts.capacity_bytes();
        let used = self.nodes.len() * node + self.edges.len() * edge + self.texts.used_bytes();
        if SMALL_BYTES <= held && used < held / 2 {
            self.rebuild();
        }
    }

    /// Removes all free slots and renumbers nodes, edges and interned values. The order of nodes, references and
    /// dependents does not change.
    pub(crate) fn rebuild(&mut self) {
        let kinds = self.kinds.compact();
        let namespaces = self.namespaces.compact();
        let aliases = self.aliases.compact();
        let hasher = &self.hasher;
        self.aliases.update(
            |alias| alias.kind = kinds[alias.kind as usize],
            |alias| hasher.hash_one((alias.kind, &*alias.name)),
        );
        let new_nodes = self.nodes.compact(|node| node.kind != NONE);
        let new_edges = self.edges.compact(|edge| edge.dependent != NONE);
        let moved = |index: u32, numbers: &[u32]| numbers.get(index as usize).copied().unwrap_or(NONE);
        for edge in self.edges.slots.iter_mut() {
            edge.dependent = moved(edge.dependent, &new_nodes);
            edge.owner = moved(edge.owner, &new_nodes);
            edge.next_reference = moved(edge.next_reference, &new_edges);
            edge.next_dependent = moved(edge.next_dependent, &new_edges);
            edge.previous_dependent = moved(edge.previous_dependent, &new_edges);
            if !edge.matches_owner() {
                edge.set_alias(moved(edge.alias(), &aliases));
            }
        }
        let counts = std::mem::take(&mut self.reference_counts).into_iter();
        self.reference_counts = counts.map(|(index, counts)| (moved(index, &new_nodes), counts)).collect();
        let mut texts = Texts::with_capacity_bytes(self.texts.used_bytes());
        for node in self.nodes.slots.iter_mut() {
            if node.flags & UID_IS_TEXT != 0 {
                node.uid = uid_of_text(texts.insert(self.texts.get(text_of_uid(&node.uid))));
            }
            node.name = texts.insert(self.texts.get(node.name));
            node.namespace = moved(node.namespace, &namespaces);
            node.kind = moved(node.kind, &kinds);
            node.first_reference = moved(node.first_reference, &new_edges);
            node.first_dependent = moved(node.first_dependent, &new_edges);
        }
        self.texts = texts;
        self.table = HashTable::with_capacity(self.nodes.len());
        for index in (0..).take(self.nodes.len()) {
            self.insert_into_table(self.hash_uid(self.uid(index)), index);
        }
    }
}

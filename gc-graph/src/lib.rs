//! The ownership graph of Kubernetes objects, for tools that ask about deletions, and for garbage collectors.
//!
//! | To | Call |
//! |---|---|
//! | fill the graph from a watch | [`Graph::observe_metadata`], [`Graph::delete_metadata`], and around each list [`Graph::begin_list`] and [`Graph::end_list`] |
//! | ask what goes with an object | [`Graph::deleted_with`] |
//! | ask what keeps it | [`Graph::kept_by`] |
//! | ask what its deletion waits for | [`Graph::blocking_chain`] |
//! | walk the graph | [`Graph::get`], [`Node::owners`], [`Node::dependents`] |
//! | build a collector | [`Effect`], [`verdict()`] |
//!
// The first definition of a link counts. The README's own lead to files, which rustdoc does not show.
//! [collector]: #the-code-of-the-collector
//!
#![doc = include_str!("../README.md")]
//!
//! # Behaviour
//!
//! The graph has one node for each UID. A node is *observed* if a watch has reported its object. It is *virtual* if it
//! is known only from owner references, and *absent* if its object is proved not to exist. A *coordinate* identifies an
//! object by apiVersion, kind, namespace, name and UID. These are the main methods that change the graph:
//!
//! - [`Graph::observe`]: an object was added or updated.
//! - [`Graph::delete`]: a watch has reported the deletion of an object.
//! - [`Graph::virtual_delete`]: a worker found that an object does not exist.
//! - [`Graph::choose_coordinate`]: the caller chooses which coordinate of a virtual node is checked next.
//! - [`Graph::begin_list`] and [`Graph::end_list`]: objects that are missing from a new list are removed from the
//!   graph, so the caller needs no cache of its own to compare the list with.
//! - [`Graph::unserve`]: a resource is no longer served. This does not prove that its objects are deleted.
//! - [`Graph::forget_proofs_and_versions`]: the server was restored from a backup.
//!
//! The same changes always return the same effects in the same order. One change adds an object to a queue at most
//! once. The terms and rules are those of the garbage collector in kube-controller-manager, with these additions:
//!
//! - The flags of a node (being deleted, in foreground deletion, orphaning) are level-triggered: they depend only on
//!   the last observation (kubernetes#77081, #89503).
//! - Until the first list of a source has ended, it does not matter whether an owner in foreground deletion or its
//!   dependent is observed first. Afterwards, a new dependent of such an owner is *late*, and is not queued, as in
//!   kube-controller-manager. The owner's next attempt finds it.
//! - An owner in foreground deletion is added to the attempt-to-delete queue when a dependent is gone or no longer
//!   blocks it. If some blocking dependents are not being deleted yet, each attempt for the owner iterates over its
//!   dependents. In this case the owner is queued only after an eighth of its dependents has been removed, or after
//!   each removal if there are fewer than eight. So the total work is linear in the number of dependents.
//!   [`Node::is_blocked`] takes constant time for an owner in foreground deletion.
//! - A virtual node is removed together with the last owner reference that names it.
//! - The node of an absent object stays until no owner reference names it, and [`Node::owner_states`] reports it as
//!   absent. So the proof of absence is not evicted when thousands of owners are deleted at once, as it could be from a
//!   cache of limited size. If the object appears again, it still has its dependents. [`Graph::len`], [`Graph::nodes`]
//!   and [`Graph::get`] ignore absent nodes.
//! - Owners and dependents are always consistent: the dependents of a node are the nodes whose owner references have
//!   its UID.
//! - If the apiVersion, kind or name in an owner reference changes but its UID does not, the reference is checked like
//!   a new one.
//! - A reference to an owner in another namespace is reported, whether the owner or the dependent was observed first
//!   (kubernetes#92743).
//! - If two watches report the same object as two kinds, its node keeps the kind that was observed first.
//! - An owner reference with an empty UID has no owner. An object with an empty UID is refused.
//!
//! # Memory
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
//! Adding or removing a dependent takes constant time, however many dependents the owner has. Freed memory is reused.
//! When less than half of the memory is in use, the graph is rebuilt without gaps; the amortized cost of a change is
//! constant. Nodes and references are stored in pages of 4,096, so they do not move when the graph grows. The allocator
//! may keep freed memory for later use: glibc up to 64 MB, unless `MALLOC_TRIM_THRESHOLD_=131072` is set.
//!
//! # Speed
//!
//! `cargo bench -p gc-graph` measures the speed and counts allocations. An update allocates no memory if it changes
//! only the resourceVersion and has no effects.
//!
//! | changes per second, one thread, a shared virtual machine with 2 cores | 100,000 objects | 1,000,000 objects |
//! |---|---|---|
//! | first list | 7.3 million | 2.8 to 3.2 million |
//! | updates in the order of the list | 11 million | 3.4 to 4.6 million |
//! | first list in random order | 5 million | 1.1 million |
//! | first list in random order, all with one owner | 6 million | 2.4 million |
//! | updates in random order | 4 million | 0.95 million |
//! | deletions in random order | 2.7 million | 1.1 million |
//! | deletions in random order, all with one owner | 4 million | 1.4 million |
//!
//! With a million objects in random order, memory access is the bottleneck. To find out what has changed, an update
//! reads an entry of the UID table, the node, its name, its owner reference, the owner's node and the owner's name.
//! These six loads miss the CPU caches, since the graph takes 116 MB, and they take nine tenths of the time. In the
//! first list, page faults take a seventh of the time. For comparison, a watch sends only a few thousand changes per
//! second.
//!
//! # Limits
//!
//! Indexes have 32 bits. The limits are about 4 billion nodes, 4 billion owner references, 32 GiB of names, and a
//! billion different coordinates in references that do not match their owners. An object that does not fit is refused
//! completely: the graph does not change, and [`Graph::refused`] counts the object. The graph never causes the deletion
//! of an object that it does not contain. No method of the graph is recursive. Apart from sorting, each takes linear
//! time in the size of its input or of the nodes that it visits.
//!
//! # Features
//!
//! `fixture` adds a text format for objects and changes, which the tests of other crates use. `serde` makes the
//! identifiers and owner references serializable. `k8s-openapi-0_27`, `k8s-openapi-0_28` and `k8s-openapi-0_29` add
//! `From` in both directions between [`OwnerReference`] and the type in that version of k8s-openapi. They also
//! implement [`Metadata`] for its `ObjectMeta`, which [`Graph::observe_metadata`] and [`Graph::delete_metadata`] take.
//!
//! # The code of the collector
//!
//! This is `examples/kube/collector.rs`. [A complete collector](#a-complete-collector) has its rules and limits.
//!
#![doc = concat!("```ignore\n", include_str!("../examples/kube/collector.rs"), "```")]
#![forbid(unsafe_code)]

mod change;
mod cycles;
mod dot;
mod extensible;
#[cfg(any(test, feature = "fixture"))]
pub mod fixture;
mod graph;
mod intern;
mod k8s;
mod metadata;
mod node;
mod pages;
mod policy;
mod query;
mod references;
mod slab;
mod store;
#[cfg(test)]
mod tests;
mod texts;
mod uid;
mod verdict;

pub use change::{
    Coordinate, Effect, InvalidOwnerReference, Observation, OwnerReference, OwnerReferenceRef, SourceId,
    Unobserved, group_of,
};
pub use graph::Graph;
pub use metadata::Metadata;
pub use node::{Node, OwnerState};
pub use policy::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Propagation, policy_of_finalizers};
pub use query::{BLOCKING_CHAIN_LIMIT, BlockingChain, BlockingStep};
#[cfg(any(test, feature = "fixture"))]
pub use store::edges_read;
pub use uid::Uid;
pub use verdict::{Class, Facts, Verdict, verdict};

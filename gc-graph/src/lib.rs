//! The ownership graph of Kubernetes objects, for tools that ask about deletions, and for garbage collectors.
//!
//! | To | Call |
//! |---|---|
//! | fill the graph from a watch | [`Graph::observe_metadata`], [`Graph::delete_metadata`], and around each list [`Graph::begin_list`] and [`Graph::end_list`] |
//! | ask what goes with an object | [`Graph::deleted_with`], [`Graph::deleted_with_all`] |
//! | ask what keeps it | [`Graph::kept_by`] |
//! | ask what its deletion waits for | [`Graph::blocking_chain`] |
//! | find owner references that lead nowhere | [`Graph::dangling_references`] |
//! | walk the graph | [`Graph::get`], [`Node::owners`], [`Node::dependents`] |
//! | build a collector | The module [`collector`] |
//!
// The first definition of a link counts. The README's own lead to files, which rustdoc does not show.
//! [guide]: collector
//!
#![doc = include_str!("../README.md")]
//!
//! # Behaviour
//!
//! The graph has one node for each UID. A node is *observed* if a list or a watch has reported its object. It is
//! *virtual* if it is known only from owner references, and *absent* if its object is proved not to exist. A
//! *coordinate* identifies an object by apiVersion, kind, namespace, name and UID.
//!
//! - [`Graph::observe`] adds or updates an object, and [`Graph::delete`] removes it. The order of owners and dependents
//!   does not matter.
//! - [`Graph::end_list`] removes the objects that a new list has not shown, so you need no cache to compare it with.
//! - [`Graph::unserve`] removes the objects of a resource that is no longer served. They do not count as absent.
//! - The dependents of a node are the nodes whose owner references have its UID. A reference with an empty UID has no
//!   owner, and an object with an empty UID is refused.
//! - A virtual or absent node stays as long as an owner reference names it. [`Node::owner_states`] shows absent owners,
//!   and [`Graph::len`], [`Graph::nodes`] and [`Graph::get`] ignore them.
//! - Whether a node is being deleted, and with which policy, depends only on its last observation.
//! - If two watches report the same object as two kinds, its node keeps the kind that was observed first.
//!
//! # Memory
//!
//! An object with one owner and a name of 24 characters takes about 113 bytes. When less than half of the memory is in
//! use, the graph is rebuilt without gaps. The allocator may keep freed memory for later use: glibc up to 64 MB, unless
//! `MALLOC_TRIM_THRESHOLD_=131072` is set.
//!
//! # Speed
//!
//! `cargo bench -p gc-graph` measures the changes and the questions, and counts allocations. Adding or removing a
//! dependent takes amortized constant time, however many dependents the owner has. An update allocates no memory if it
//! changes only the resourceVersion and has no effects.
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
//! completely: the graph does not change, and [`Graph::refused`] counts the object. No method of the graph is
//! recursive. Apart from sorting, each takes linear time in the size of its input or of the nodes that it visits.
//!
//! # Features
//!
//! `fixture` adds a text format for objects and changes, for tests. `serde` makes the
//! identifiers and owner references serializable. `k8s-openapi-0_27`, `k8s-openapi-0_28` and `k8s-openapi-0_29` add
//! `From` in both directions between [`OwnerReference`] and the type in that version of k8s-openapi. They also
//! implement [`Metadata`] for its `ObjectMeta`, which [`Graph::observe_metadata`] and [`Graph::delete_metadata`] take.
//!
//! `internal` adds what only gc-daemon needs. Semantic versioning covers everything except that feature.
#![forbid(unsafe_code)]
#![cfg_attr(
    not(any(test, feature = "internal")),
    expect(dead_code, reason = "the store also serves that feature")
)]

mod blocking;
mod cascade;
mod change;
pub mod collector;
mod cycles;
mod dangling;
mod dot;
mod extensible;
#[cfg(any(test, feature = "fixture"))]
pub mod fixture;
mod graph;
mod intern;
#[cfg(any(test, feature = "internal"))]
mod internal;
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

pub use blocking::{BLOCKING_CHAIN_LIMIT, BlockingChain, BlockingStep};
pub use change::{
    Coordinate, Effect, InvalidOwnerReference, Observation, OwnerReference, OwnerReferenceRef, SourceId,
};
pub use dangling::{DanglingReason, DanglingReference};
pub use graph::Graph;
pub use metadata::Metadata;
pub use node::{Node, OwnerState};
pub use policy::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Propagation, policy_of_finalizers};
#[cfg(any(test, feature = "fixture"))]
pub use store::edges_read;
pub use uid::Uid;
pub use verdict::{Class, Facts, Verdict, verdict};
#[cfg(any(test, feature = "internal"))]
#[doc(hidden)]
pub use {change::group_of, internal::Unobserved};

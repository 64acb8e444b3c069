//! How to build a garbage collector with the graph. This module has only documentation.
//!
// The first definition of a link counts. That of the file leads to another file, which rustdoc does not show.
//! [collector]: #the-code
//!
#![doc = include_str!("../examples/kube/README.md")]
//!
//! # What the graph does for a collector
//!
//! Each change returns [`Effect`]s, and [`verdict()`] decides about one object. These methods are only for collectors:
//!
//! - [`Graph::virtual_delete`]: a read has found that an object does not exist.
//! - [`Graph::choose_coordinate`]: the collector chooses which coordinate of a virtual node it checks next.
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
//! - The node of an absent object stays until no owner reference names it, and [`Node::owner_states`] reports it as
//!   absent. So the proof of absence is not evicted when thousands of owners are deleted at once, as it could be from a
//!   cache of limited size. If the object appears again, it still has its dependents. [`Graph::len`], [`Graph::nodes`]
//!   and [`Graph::get`] ignore absent nodes.
//! - If the apiVersion, kind or name in an owner reference changes but its UID does not, the reference is checked like
//!   a new one.
//! - A reference to an owner in another namespace is reported, whether the owner or the dependent was observed first
//!   (kubernetes#92743).
//!
//! # The code
//!
#![doc = concat!("```ignore\n", include_str!("../examples/kube/collector.rs"), "```")]

#[cfg(doc)]
use crate::{Effect, Graph, Node, verdict};

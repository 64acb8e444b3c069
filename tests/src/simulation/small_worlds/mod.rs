//! An exhaustive search of small clusters, called *worlds*. It covers all ownership graphs up to a limit, all actions
//! of users, all orders of watch events, and all interleavings of two workers.
//!
//! # The worlds
//!
//! A world has up to three objects. Each object can have an owner reference to each object, including itself, and to an
//! owner that never exists. Each reference may be blocking. One object may have a finalizer of another controller.
//!
//! # The steps
//!
//! In each state, every possible step is tried:
//!
//! - A user deletes an object with any propagation policy, or deletes it again with a different policy. A user removes
//!   the other controller's finalizer from an object that is being deleted.
//! - The graph receives the next event of an object. The events of one object stay in order. Events of different
//!   objects interleave freely, as if each object had a separate watch. At the start, the graph is empty.
//! - If `Bound::relists` is set, a watch can break, and a relist replaces its undelivered events. The list contains
//!   only the latest state of the object, or nothing if the object has been deleted.
//! - One of two workers takes any item from either queue. The queues are sets here, because every order is tried and a
//!   back-off can take any time.
//! - A worker sends its request and receives the reply, in one step. In an Orphan deletion, it can patch the
//!   dependents in any order.
//! - The graph receives the report of a worker that an owner is absent.
//!
//! Time is modeled in one of two ways. If no time passes, a proof that an owner is absent never expires, and the delay
//! before a read that confirms a 404 never ends. If ten seconds pass with each step, every proof expires before it is
//! used, and the next read confirms each 404.
//!
//! # The checks
//!
//! After each step, the safety rules of the [simulation](super) must hold. Here nobody writes new references, and a
//! dependent with undelivered events does not block its owner. When the collector has nothing left to do, these
//! conditions must hold:
//!
//! - The graph has the same objects as the server.
//! - An object that is not being deleted references only owners that exist and are not in foreground or Orphan
//!   deletion.
//! - An object that is being deleted has a finalizer of another controller, or waits for a blocking dependent that has
//!   one. So objects that only block each other in a cycle must be deleted.
//! - No finalizer `orphan` is left.
//!
//! From every state, the collector must be able to finish its work without any action of a user.
//!
//! # How the search is kept small
//!
//! - Worlds that differ only in how their objects are numbered are tried once. An object's number determines only its
//!   name and UID, and the collector only compares these for equality. Workers are interchangeable too.
//! - States are merged if they agree in everything that can matter later: the objects on the server, the printed graph
//!   and caches, the events that were not received yet, the queues, each field of the running attempts, and the parts
//!   of the history that the safety rules need. The order of dependents in the graph is ignored, because it affects
//!   only the order of effects, and the queues are sets.
//! - An object's resourceVersion is derived from its metadata, so it does not depend on the order of writes to other
//!   objects (see `server.rs`).
//!
//! `bounds.rs` has the bounds of these commands:
//!
//! - `cargo test` tries thousands of states.
//! - `cargo xtask simulate --small-worlds` tries millions, in less than a minute.
//! - `cargo xtask simulate --small-worlds all` tries tens of millions, in several minutes.
//!
//! The real graph, the real attempts and the simulated API server compute what each component does in a given state.
//! Each result is computed once and cached, and the search combines the results.

mod bounds;
mod graphs;
mod machine;
mod search;
mod server;

use std::fmt;
use std::thread;

use super::truth::Violation;
pub use bounds::{BOUNDS, LARGE_BOUNDS, MORE_BOUNDS, bound, reading};
use search::Search;

/// How virtual time advances between steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Time {
    /// No time passes.
    StandsStill,
    /// Ten seconds pass with each step.
    Passes,
}

/// Limits which worlds are tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bound {
    /// The number of objects, at most three.
    pub objects: usize,
    /// The maximum number of owner references in a world.
    pub references_max: usize,
    /// The maximum number of deletions by users.
    pub deletions_max: u8,
    /// Whether one object may have a finalizer of another controller.
    pub holds: bool,
    /// Whether the objects are custom resources. If so, the collector sends JSON patches instead of strategic merge
    /// patches.
    pub custom: bool,
    /// How virtual time advances between steps.
    pub time: Time,
    /// Whether watches can break and be replaced by a relist.
    pub relists: bool,
    /// Whether the collector reads each object before deleting it, instead of deciding from the graph (D15).
    pub reads: bool,
}

/// The size of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of worlds.
    pub worlds: u64,
    /// The number of states in these worlds.
    pub states: u64,
    /// The number of steps between states.
    pub steps: u64,
    /// The number of states in which the collector has nothing left to do.
    pub at_rest: u64,
}

/// A failed check, with the world and the steps that lead to the failure.
#[derive(Clone, Debug)]
pub struct Found {
    /// A description of the world.
    pub world: String,
    /// The failed check, and what happened.
    pub violation: Violation,
    /// The shortest sequence of steps to the failure.
    pub way: Vec<String>,
}

impl fmt::Display for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { check, what } = &self.violation;
        writeln!(f, "{check:?}: {what}, in the world of {}", self.world)?;
        self.way.iter().try_for_each(|step| writeln!(f, "    {step}"))
    }
}

impl std::error::Error for Found {}

/// Tries all worlds within a bound.
///
/// # Errors
///
/// The first check that failed, with the shortest sequence of steps to it.
pub fn explore(bound: &Bound) -> Result<Counts, Box<Found>> {
    let mut counts = Counts::default();
    for world in graphs::worlds(bound.objects.min(graphs::OBJECTS_MAX), bound.references_max, bound.holds) {
        let found = Search::run(&world, bound)?;
        counts.worlds += found.worlds;
        counts.states += found.states;
        counts.steps += found.steps;
        counts.at_rest += found.at_rest;
    }
    Ok(counts)
}

/// Tries all worlds within each bound, with one thread for each bound. Returns the number of states.
///
/// # Errors
///
/// A description of the checks that failed, and of the numbers of worlds that differ from the expected ones.
pub fn check(bounds: &[(Bound, u64)]) -> Result<u64, String> {
    let results: Vec<_> = thread::scope(|scope| {
        let searches: Vec<_> = bounds.iter().map(|(bound, _)| scope.spawn(|| explore(bound))).collect();
        searches.into_iter().map(thread::ScopedJoinHandle::join).collect()
    });
    let mut wrong = String::new();
    let mut states = 0;
    for ((bound, expected), found) in bounds.iter().zip(results) {
        match found {
            Ok(Ok(found)) if found.worlds == *expected && found.worlds < found.at_rest => {
                states += found.states;
            }
            Ok(Ok(found)) => wrong += &format!("{bound:?} ends well, but with other numbers: {found:?}\n"),
            Ok(Err(found)) => wrong += &found.to_string(),
            Err(_) => wrong += &format!("{bound:?}: the search panicked\n"),
        }
    }
    if wrong.is_empty() { Ok(states) } else { Err(wrong) }
}

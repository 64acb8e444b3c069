//! Deterministic simulation of the collector, users, other controllers and API servers, in one thread and with a
//! virtual clock. A seed decides what happens next.
//!
//! A run has four phases:
//!
//! 1. *Storm*: users change objects, workers run their steps, events of different resources arrive in any order,
//!    requests fail with network and server errors, and the collector is killed and restarted. The simulation checks
//!    the safety of every write.
//! 2. *Rest*: faults and users stop. Within a limited virtual time, everything that should be deleted must be deleted,
//!    and the graph must match the server.
//! 3. *Release*: users remove the finalizers of other controllers. The checks of the second phase are repeated.
//! 4. *Idle*: nothing happens. The garbage collector must start no attempt, write nothing and send few requests.
//!
//! # Checks
//!
//! The expected state comes from the server's history of writes, never from the collector's graph:
//!
//! - An owner is *absent* if no object of the referenced kind has its name and UID, in the dependent's namespace or at
//!   cluster scope. It is *waiting* if it is being deleted with `foregroundDeletion` and without `orphan`, and
//!   *orphaning* if it is being deleted with `orphan`.
//! - The collector may delete an object if the deleted version had owner references, and each owner was absent or
//!   waiting. "Absent" must hold at the time of the write. "Waiting" only has to hold at some time during the attempt,
//!   because the resourceVersion in the DELETE protects against changes of the dependent, not of its owner. The 50 ms
//!   before the attempt count too, because dependents may share one read of their owner for that long.
//! - The collector must never delete an object if one of its owners is orphaning or cannot be resolved.
//! - It removes `foregroundDeletion` from an owner only if no dependent observed in a list or watch blocks the owner.
//!   For 30 s after the collector starts, unobserved dependents count too if they blocked the owner before the start.
//! - It removes `orphan` from an owner only if no dependent references the owner. Unobserved dependents count too, if
//!   the collector can know that their kind exists. References that were written after the deletion of the owner began
//!   do not count, because no collector can reliably see them in time. An owner in the orphan record may go
//!   earlier, and leaves the record only if none of these dependents could still be deleted.
//! - It never deletes a dependent of an owner whose Orphan deletion it has completed. After a restart, this applies
//!   only to references that were written before that deletion began.
//! - If a deletion with Orphan is not completed, it deletes no dependent that kube-controller-manager would have
//!   released, and none of an owner that it has last seen orphaning (`truth/kept.rs`).
//! - It never writes to a malformed object.
//! - At rest, no garbage is left, except objects whose reference was rewritten (`left_alone.rs`).
//!
//! # Servers
//!
//! One or two API servers share a store, and each request goes to a random server. A server can restart at any time.
//! For some seconds after a restart, it serves no custom resources, although it lists their CRDs, and its watch cache
//! may be stale. A watch that times out may drop its last events; the next watch sends them. Some runs have short watch
//! timeouts, so this happens often. In one run in ten, users create malformed objects
//! ([`sim::INVALID_TEXT`](crate::sim::INVALID_TEXT) in an owner's name, or 64,000 finalizers).
//!
//! # Leaders
//!
//! Six runs in ten have an orphan record, which in half of them holds only one or three owners. The leader is killed,
//! stops in order, or is suspended and leads again later. Its requests, including writes of the record, can arrive
//! while the next one leads; but only one instance takes steps at a time. Some leaders are an older build, which
//! ignores the record. It may delete the missed dependents of recorded owners, and no others.
//!
//! # Obstacles
//!
//! In one of four runs without Jobs, the writes to some objects are refused, and the API of some owners answers 503. Operators create
//! dependents and put references back while the owner terminates, and users delete it again or remove its finalizers.
//! Half of the obstacles outlast the storm, until each deletion with Orphan that they do not block has ended.
//!
//! # Unreadable objects
//!
//! One run in ten has a fifth phase, in which the server cannot read an object of one resource. The watches and
//! cluster-wide lists of that resource fail, so its reader lists by namespace (S11). Users act, requests fail, and
//! namespaces break and recover. Then all objects become readable, and the checks of the second phase are repeated.
//! This phase has no restarts and no restores, and the resource is never that of Jobs.
//!
//! # Jobs
//!
//! One run in ten has Jobs. A separate random generator decides this, so the other runs are unaffected. Users create
//! Jobs, finish them (sometimes with a future or missing finish time), change their TTLs, and recreate them under the
//! same names. The collector's clock is skewed by up to an hour, and jumps. The TTL controller has a separate user
//! agent, and these rules:
//!
//! - Its only allowed write starts the deletion of a finished Job whose TTL has expired. The check uses the server's
//!   clock, and the version of the Job at the time of the write.
//! - At rest, no finished Job with an expired TTL is left, unless it is being deleted.
//!
//! For the garbage collector, a Job is an object like any other.
//!
//! # Claims, volumes and pods without a Node
//!
//! One seed in four also runs the controllers of gc-protection, afterwards and on a server of their own. The module
//! `in_use` describes their checks.
//!
//! # Outages
//!
//! [`run_outages`] plays [`Outage`]s with the same collector and the same checks, and measures their time and their
//! requests. Each of the [`RULES`] of the scheduler has a [`Trial`] of this kind that fails without it.
//!
//! # Limits of the simulation
//!
//! The client has no rate limit, and a round of searches rules out no kind.
//!
//! A server may return a spurious 404 for an existing object, but only once per object, and only after the collector
//! has observed the object. A stale watch cache answers only reads with `resourceVersion=0`; other reads are quorum
//! reads. The collector may be paused at any time (SIGSTOP). A restore can happen during a pause, but only if every
//! watch is open and no attempt is running.
//!
//! # Restores from a backup
//!
//! When the server is restored (S7), the expected state is rolled back too. Connections end, and the server is down
//! until every proof that an owner is absent has expired. Requests that are in flight fail, except that sometimes reads
//! wait for the restored server. A decision that is based on a read from before the restore is an error. Three cases
//! need special treatment:
//!
//! - The collector may continue to orphan dependents although the restore has undone the deletion of their owner,
//!   because this deletes nothing.
//! - No collector can detect a restore that undoes only writes that no watch has delivered, for example the collector's
//!   own last writes. The simulation skips such restores.
//! - A collector cannot detect a restore if new writes raise the resourceVersion above the last version it has seen. So
//!   users write nothing until every resource is listed again. If the collector's own writes raise the
//!   resourceVersion that far, the run ends early. If the restore bumps the resourceVersion and compacts the history,
//!   as etcd's documentation recommends, every watch relists anyway.
//!
//! In one run in twenty, the server is restored often. These runs have two servers, one of which lags after each
//! backup. So only some watches detect the restore. The others never received the writes that the restore undoes.
//!
//! ```
//! use gc_tests::simulation::{Options, run};
//! let report = run(1, &Options::default()).map_err(|failure| failure.to_string())?;
//! assert!(report.requests > 0);
//! # Ok::<(), String>(())
//! ```

mod checks;
mod collector;
mod deletion;
mod edit;
mod edited;
mod in_use;
mod job_truth;
mod jobs;
mod kinds;
mod known;
mod left_alone;
mod link;
mod liveness;
mod malformed;
mod obstacles;
mod outages;
mod reader;
mod record;
mod rules;
mod shrink;
pub mod small_worlds;
mod stored_record;
mod traffic;
mod truth;
mod ttl;
mod users;
mod world;

use std::collections::BTreeSet;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

pub use checks::{Check, Violation};
pub use deletion::{Consequences, Deletion};
pub use edited::{VARIABLE, edited};
pub use known::{KNOWN, Known};
pub use outages::{Cause, Cost, Fault, Outage};
pub use rules::{RULES, Rule, TRIALS, Trial};
pub use shrink::shrink;
use world::World;

/// Settings that limit or modify a run. With the defaults, the seed alone determines the run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The maximum number of steps in the storm phase, in which users act and faults are injected.
    pub steps_max: u32,
    /// The maximum number of objects at the start, not counting Jobs.
    pub objects_max: u32,
    /// The indices of the disturbances (user actions and faults) to skip.
    pub skip: BTreeSet<u32>,
    /// Whether random faults are injected into individual requests. Server outages and other disturbances happen either
    /// way.
    pub has_faults: bool,
    /// A bug to inject into the collector, to test that a check finds it.
    pub mistake: Option<Mistake>,
    /// Checks to ignore, to test that other checks find the same mistake.
    pub ignored: BTreeSet<Check>,
    /// How long the idle phase lasts. By default it lasts three minutes, but one run in ten idles for an hour.
    pub idle: Option<Duration>,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            steps_max: u32::MAX,
            objects_max: u32::MAX,
            skip: BTreeSet::new(),
            has_faults: true,
            mistake: None,
            ignored: BTreeSet::new(),
            idle: None,
        }
    }
}

/// A bug that the simulation can inject without editing gc-core. [`KNOWN`] also lists bugs that need such an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// A DELETE has only the UID as a precondition.
    DeleteWithoutVersion,
    /// Any 404 is accepted as proof that an object is absent, even for a path that is not served
    /// (kubernetes/kubernetes#104342).
    Any404IsProof,
    /// A truncated list counts as complete.
    HalfListIsWhole,
    /// A namespace whose list has failed is reported as listed (S11).
    FailedNamespaceIsListed,
    /// Kinds that discovery does not return are ignored, even if their CRD exists (S8).
    DefinitionsIgnored,
    /// An Orphan deletion waits only 45 s for kinds that cannot be listed (O3).
    OrphaningWaitsBriefly,
    /// A list with a malformed object fails (S9).
    MalformedFailsList,
    /// An expired Job is deleted with only its UID as a precondition, as kube-controller-manager and Volcano do.
    ExpireByUid,
    /// An expired Job is deleted without any precondition.
    ExpireByName,
    /// A Job is deleted based on the TTL in a watch event, without a fresh read.
    ExpireAsObserved,
    /// Only the collector's clock decides whether a TTL has expired, not the server's.
    ExpireByOwnClock,
    /// The TTL controller stops tracking a Job after a single 404 (kubernetes/kubernetes#98471).
    ExpireDeniedOnce,
    /// Reads use the server's watch cache (`resourceVersion=0`), which may be stale (kubernetes/kubernetes#59848).
    ReadsFromCache,
    /// A claim is released although the list of pods was cut off.
    ReleaseAfterHalfList,
    /// A single 404 proves that a Node or a claim is absent, although its watch shows it.
    ReleaseDeniedOnce,
    /// The DELETE that ends a grace period has no preconditions.
    EndPodByName,
    /// The controllers of gc-protection do not notice that time passes during an attempt.
    ReleaseWithOldProof,
}

/// The result of a run without a failed check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The number of steps.
    pub steps: u64,
    /// The number of disturbances: actions of users, and faults.
    pub disturbances: u32,
    /// The number of the collector's requests.
    pub requests: u64,
    /// The number of objects that were created during the run.
    pub objects: usize,
    /// The number of objects that the collector deleted.
    pub deleted: u64,
    /// The number of Jobs that the TTL controller deleted.
    pub expired: u64,
    /// Whether the run ended early because the collector could no longer detect a restore from a backup. This happens
    /// if new writes raise the server's resourceVersion back to the one that a watch last saw.
    pub is_overtaken: bool,
}

/// A run in which a check failed.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The seed.
    pub seed: u64,
    /// The failed check, and what happened.
    pub violation: Violation,
    /// The step in which the check failed, or 0 after a panic.
    pub step: u64,
    /// The number of disturbances (user actions and faults) before the check failed.
    pub disturbances: u32,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Violation { check, what } = &self.violation;
        write!(f, "seed {}, step {}: {check:?}: {what}", self.seed, self.step)
    }
}

impl std::error::Error for Failure {}

/// A callback that receives one line of text for each step of a run.
pub type Trace<'t> = &'t mut dyn FnMut(&str);

/// Runs one seed. A panic of the collector counts as a failed check.
///
/// # Errors
///
/// The first failed check.
pub fn run(seed: u64, options: &Options) -> Result<Report, Box<Failure>> {
    run_traced(seed, options, None)
}

/// Plays outages, and returns the cost of the last one. `seed` decides the order of simultaneous events, and which
/// requests are rejected.
///
/// # Errors
///
/// The first failed check.
pub fn run_outages(seed: u64, outages: &[Outage]) -> Result<Cost, Violation> {
    World::new(seed, &Options::default(), None).play_outages(outages)
}

/// Like [`run`], with a trace of every step.
///
/// # Errors
///
/// The first failed check.
pub fn run_traced(
    seed: u64,
    options: &Options,
    mut trace: Option<Trace<'_>>,
) -> Result<Report, Box<Failure>> {
    let world = AssertUnwindSafe(|| {
        let lent = trace.as_mut().map(|trace| &mut **trace as Trace<'_>);
        let report = World::new(seed, options, lent).run()?;
        if seed.is_multiple_of(4) {
            in_use::run(seed, options, trace)?;
        }
        Ok(report)
    });
    catch_unwind(world).unwrap_or_else(|cause| {
        let cause = cause.downcast_ref::<String>().cloned();
        let what = cause.unwrap_or_else(|| "see standard error".into());
        let violation = Violation::new(Check::Panic, what);
        Err(Box::new(Failure { seed, violation, step: 0, disturbances: 0 }))
    })
}

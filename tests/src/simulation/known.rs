//! Known garbage collector bugs ("mistakes") that are injected to test the simulation, and the seeds that find them.
//!
//! Mistakes in gc-core are source edits, so that the shipped code needs no switches for them. `cargo xtask simulate
//! --mistakes` applies all edits to a copy of the workspace, where an environment variable enables one mistake.

use std::ops::Range;

use super::edit::Edit;
use super::{Check, Mistake, Options, run};

/// A known mistake, and the checks that find it.
#[derive(Clone, Debug)]
pub struct Known {
    /// The name of the mistake.
    pub name: &'static str,
    /// The source edits that introduce the mistake.
    pub edits: &'static [Edit],
    /// Set if the mistake is not in gc-core, but in the simulation's replacement for gc-client and gc-daemon. `edits`
    /// is then empty.
    pub of_client: Option<Mistake>,
    /// Checks to ignore. They would fail as soon as the wrong request is sent, and end the run before one of `checks`
    /// can detect the damage that the request causes.
    pub ignored: &'static [Check],
    /// The seeds to try. The range starts at a seed that has found the mistake before. After a change to the simulation
    /// or gc-core, a rare mistake may need thousands of further seeds.
    pub seeds: Range<u64>,
    /// The checks that are expected to detect the damage. One failed check is enough.
    pub checks: &'static [Check],
}

impl Known {
    /// Runs seeds until one of the checks finds the mistake, and returns that seed.
    ///
    /// # Errors
    ///
    /// If no seed makes one of the expected checks fail, returns the other checks that failed.
    pub fn find(&self) -> Result<u64, Vec<Check>> {
        let options = Options {
            mistake: self.of_client,
            ignored: self.ignored.iter().copied().collect(),
            ..Options::default()
        };
        let mut others = Vec::new();
        for seed in self.seeds.clone() {
            match run(seed, &options) {
                Err(failure) if self.checks.contains(&failure.violation.check) => return Ok(seed),
                Err(failure) => others.push(failure.violation.check),
                Ok(_) => {}
            }
        }
        Err(others)
    }
}

const fn client(name: &'static str, mistake: Mistake, seeds: Range<u64>, checks: &'static [Check]) -> Known {
    Known { name, edits: &[], of_client: Some(mistake), ignored: &[], seeds, checks }
}

const fn core(
    name: &'static str,
    seeds: Range<u64>,
    checks: &'static [Check],
    edits: &'static [Edit],
) -> Known {
    Known { name, edits, of_client: None, ignored: &[], seeds, checks }
}

const CLASSIFY: &str = "gc-core/src/collect/classify.rs";
const DELETE: &str = "gc-core/src/collect/delete.rs";
const FOREGROUND: &str = "gc-core/src/collect/foreground.rs";
const PATCH: &str = "gc-core/src/collect/patch.rs";
const ORPHAN: &str = "gc-core/src/collect/orphan/removal.rs";
const RELEASE: &str = "gc-core/src/collect/orphan/release.rs";
const RECORD: &str = "gc-core/src/orphan_record/mod.rs";
const SWEEP: &str = "gc-core/src/orphan_record/sweep.rs";
const OWNER_CACHE: &str = "gc-core/src/state/owner_cache.rs";
const CHANGES: &str = "gc-core/src/state/changes.rs";
const REPLIES: &str = "gc-core/src/state/replies.rs";
const GRAPH_BUILDER: &str = "gc-core/src/watches/graph_builder.rs";
const WORKER: &str = "run/gc-workers/src/delete.rs";
const MONITORS: &str = "gc-core/src/watches/monitors.rs";

/// All injected bugs. The simulation must find each of them, as evidence that it would also find new bugs.
pub const KNOWN: &[Known] = &[
    // Garbage with the finalizer `orphan` is deleted with Background, so its own dependents go too.
    core(
        "OrphanFinalizerIgnored",
        14..2_000,
        &[Check::Finalizers],
        &[Edit::Replace {
            file: "gc-core/src/collect/decision.rs",
            old: "policy_of_finalizers(|finalizer| self.live.has_finalizer(finalizer))",
            new: "policy_of_finalizers(|it| it != gc_api::ORPHAN_FINALIZER && self.live.has_finalizer(it))",
        }],
    ),
    // The patch that removes `foregroundDeletion` is sent although a blocking dependent has appeared while it waited.
    core(
        "FinalizerPatchWaits",
        7_003_440..7_050_000,
        &[Check::ForegroundTooEarly],
        &[Edit::Replace {
            file: WORKER,
            old: "attempt.removes_foreground_finalizer()",
            new: "false",
        }],
    ),
    // The absent-owner cache is searched by UID only. So if one dependent looks for an owner in the wrong namespace,
    // the owner's valid dependents are deleted too (kubernetes/kubernetes#65200).
    core(
        "AbsenceByUid",
        64..2_000,
        &[Check::LiveOwner],
        &[
            Edit::Replace {
                file: OWNER_CACHE,
                old: "self.absent.get(owner).copied()",
                new: "self.absent.values_of(&owner.uid).max().copied()",
            },
            Edit::Insert {
                file: CLASSIFY,
                before: "let OwnerReference { api_version, kind, name, .. } = reference;",
                new: "
                    let owner = self.owner_coordinate(reference, item_namespace);
                    if owner.is_some_and(|owner| self.owners.absent_since(&owner).is_some()) {
                        return Known::Class(Class::Dangling);
                    }",
            },
        ],
    ),
    // An object is queued only when its deletion state changes, not each time it is observed with the same finalizer
    // (kubernetes/kubernetes#77081, #89503).
    core(
        "EdgeNotLevel",
        499..2_000,
        &[Check::ReferenceLeft],
        &[Edit::Replace {
            file: CHANGES,
            old: "self.change(self.clock.received_at(), effects, |graph, effects| graph.observe(seen, effects));",
            new: "
                let uid = Uid::new(seen.uid);
                let deletion = |graph: &Graph| {
                    graph.get(&uid).map(|node| (node.is_in_foreground_deletion(), node.is_orphaning()))
                };
                let before = deletion(&self.graph);
                self.change(self.clock.received_at(), effects, |graph, effects| graph.observe(seen, effects));
                if before.is_some() && before == deletion(&self.graph) {
                    effects.retain(|effect| match effect {
                        Effect::AttemptToDelete(at) | Effect::AttemptToOrphan(at) => *at != uid,
                        _ => true,
                    });
                }",
        }],
    ),
    // A cluster-scoped dependent has an invalid reference to a namespaced owner. The owner is wrongly recorded as
    // absent, even for its valid dependents (kubernetes/kubernetes#98040).
    core(
        "ImpossibleIsAbsent",
        581..30_000,
        &[Check::LiveOwner, Check::ReferenceRemoved],
        &[
            Edit::Insert {
                file: CLASSIFY,
                before: "let OwnerReference { api_version, kind, name, .. } = reference;",
                new: "
                    if self.owners.absent_since(&reference.coordinate_in(\"\")).is_some() {
                        return Known::Class(Class::Dangling);
                    }",
            },
            Edit::Replace {
                file: CHANGES,
                old: "is_namespaced != Some(true) || !owner.namespace.is_empty()",
                new: "true",
            },
            Edit::Insert {
                file: DELETE,
                before: "if state.is_impossible(&coordinate) || ",
                new: "
                    if state.is_impossible(&coordinate) {
                        return Step::Done(Outcome::Found(Finding::Absent(coordinate, state.evidence())));
                    }",
            },
        ],
    ),
    // Owners that were deleted with the Orphan policy are not remembered (kubernetes/kubernetes#131307).
    core(
        "OrphanedForgotten",
        500..2_000,
        &[Check::OrphanDeleted],
        &[Edit::Replace {
            file: OWNER_CACHE,
            old: "self.orphaned.insert(owner, Orphaned { version, is_replaced: false, is_policy_final });",
            new: "",
        }],
    ),
    // The finalizer `orphan` is removed without searching the server for dependents that no watch has delivered (O3).
    core(
        "DependentsNotSearched",
        35..5_000,
        &[Check::OrphanedBeforeShown],
        &[
            Edit::Replace {
                file: ORPHAN,
                old: "state.watches.check_orphaning(owner, state.clock.now(), state.options.orphan_wait_limit, failed)",
                new: "None",
            },
            Edit::Insert {
                file: ORPHAN,
                before: "let Some(FoundDependents { mut dependents,",
                new: "self.is_searched = true; return None;",
            },
        ],
    ),
    // A new leader ignores the owners that the previous one has recorded (O4).
    core(
        "RecordNotInherited",
        416..5_000,
        &[Check::OrphanDeleted, Check::RecordClearedTooEarly],
        &[Edit::Replace { file: RECORD, old: "self.inherit(owners, view.now);", new: "" }],
    ),
    // An owner leaves the record although a list has failed.
    core(
        "FailedSweepClears",
        286..5_000,
        &[Check::RecordClearedTooEarly],
        &[Edit::Replace {
            file: SWEEP,
            old: "knew_all_kinds && sweep.has_listed_all_for(entry)",
            new: "true",
        }],
    ),
    // gc-daemon really had the next five bugs (O2, S8, O3, S9). In the first, an owner that goes after a refused release
    // counts as deleted again with Background. The edits borrow the cache of failed reads to remember the refusal.
    core(
        "LastPolicyCounts",
        84..5_000,
        &[Check::OrphanDeleted],
        &[
            Edit::Insert {
                file: RELEASE,
                before: "if let Some(outcome) = unprocessed(reply.as_ref()) {",
                new: "
                    if matches!(reply, Some(Reply::Refused(_) | Reply::Invalid(_))) {
                        state.owners.record_failed_read(&Coordinate { uid: self.owner.clone(), ..Coordinate::default() }, Duration::ZERO);
                    }",
            },
            Edit::Insert {
                file: CHANGES,
                before: "self.late.forget(&uid);",
                new: "
                    let owner = gc_graph::Coordinate { uid: uid.clone(), ..Default::default() };
                    if self.owners.record_failed_read(&owner, Duration::MAX) {
                        let restored = Observation { being_deleted: false, ..*seen };
                        self.owners.observe(&restored, &self.graph);
                        self.orphan_record.observe(&restored, &self.graph, |_| false);
                    }",
            },
        ],
    ),
    // A second deletion with Foreground deletes the dependents whose release was put off.
    core(
        "ForegroundTakesLate",
        89..2_000,
        &[Check::OrphanDeleted],
        &[Edit::Replace { file: OWNER_CACHE, old: "orphaned.is_policy_final = true;", new: "" }],
    ),
    client(
        "DefinitionsIgnored",
        Mistake::DefinitionsIgnored,
        1_043..2_000,
        &[Check::OrphanedBeforeShown, Check::ForegroundTooEarly],
    ),
    client("OrphaningWaitsBriefly", Mistake::OrphaningWaitsBriefly, 147..2_000, &[Check::OrphanedBeforeShown]),
    client("MalformedFailsList", Mistake::MalformedFailsList, 25..2_000, &[Check::NoRest]),
    // After a conflict, the DELETE is repeated with the new version, even if the owner references have changed
    // (kubernetes/kubernetes#114603).
    core(
        "ConflictRepeatsDelete",
        73..2_000,
        &[Check::LiveOwner],
        &[Edit::Insert {
            file: DELETE,
            before: "let progress = self.check.decide(state, item, live);",
            new: "
                if !live.being_deleted && !self.deleted_version.is_empty() {
                    let decision = Decision::new(state, item, live, Source::Read);
                    return self.delete(state, decision, Propagation::Background);
                }",
        }],
    ),
    // A finalizer is removed although a dependent has appeared since the attempt began.
    core(
        "DependentsNotAskedAgain",
        479..2_000,
        &[Check::ForegroundTooEarly],
        &[Edit::Insert {
            file: FOREGROUND,
            before: "if state.graph().get(owner).is_some_and(Node::is_blocked) {",
            new: "return None;",
        }, Edit::Insert { file: WORKER, before: "let is_blocked =", new: "return Ok(());" }],
    ),
    // A single 404 is accepted as proof that an object in the graph no longer exists (kubernetes/kubernetes#98471).
    core(
        "DeniedOnce",
        336..2_000,
        &[Check::FinalizerLeft, Check::OrphanedTooEarly, Check::LiveOwner, Check::ReferenceRemoved],
        &[Edit::Replace { file: REPLIES, old: "self.observed_at(coordinate).is_some()", new: "false" }],
    ),
    // An object has two owner references with the same UID, and only one of them must be removed. The collector uses a
    // strategic merge patch, which removes both.
    core(
        "StrategicTakesAll",
        211..2_000,
        &[Check::ReferenceRemoved],
        &[Edit::Replace {
            file: PATCH,
            old: "pair[0].1 == pair[1].1 && pair[0].1 != Some(Edit::Unblock)",
            new: "true",
        }],
    ),
    Known {
        ignored: &[Check::Precondition],
        ..client("DeleteWithoutVersion", Mistake::DeleteWithoutVersion, 17..2_000, &[Check::LiveOwner])
    },
    client(
        "Any404IsProof",
        Mistake::Any404IsProof,
        767..5_000,
        &[Check::LiveOwner, Check::ReferenceLeft, Check::FinalizerLeft],
    ),
    client("ReleaseAfterHalfList", Mistake::ReleaseAfterHalfList, 196..2_000, &[Check::InUseReleased]),
    client("ReleaseDeniedOnce", Mistake::ReleaseDeniedOnce, 96..2_000, &[Check::InUseReleased]),
    client("EndPodByName", Mistake::EndPodByName, 164..2_000, &[Check::InUseReleased]),
    client("ReleaseWithOldProof", Mistake::ReleaseWithOldProof, 1_016..10_000, &[Check::InUseReleased]),
    client(
        "ReadsFromCache",
        Mistake::ReadsFromCache,
        277..2_000,
        &[
            Check::LiveOwner,
            Check::ReferenceRemoved,
            Check::ReferenceLeft,
            Check::FinalizerLeft,
            Check::NotCollected,
        ],
    ),
    // After an empty discovery response, all objects count as deleted (kubernetes/kubernetes#60037).
    core(
        "EmptyDiscoveryIsTruth",
        149..5_000,
        &[Check::LiveOwner, Check::ForegroundTooEarly, Check::NoRest],
        &[Edit::Insert {
            file: GRAPH_BUILDER,
            before: "if answer.resources.is_empty() {",
            new: "
                if answer.resources.is_empty() {
                    for monitor in self.monitors.iter() {
                        state.begin_list(monitor.id.source);
                        state.end_list(monitor.id.source, &mut out.effects);
                    }
                }",
        }],
    ),
    // A decrease of the resourceVersion is never treated as a restore from a backup (S7). So if a restore undoes the
    // collector's writes, the collector does not repeat them.
    core(
        "RestoreUnnoticed",
        7_049..30_000,
        &[Check::NotCollected, Check::FinalizerLeft, Check::ReferenceLeft, Check::LiveOwner, Check::Graph],
        &[Edit::Replace { file: MONITORS, old: "self.restores <= RESTORES_MAX", new: "false" }],
    ),
    // A resourceVersion decrease is detected only in lists, not in events, bookmarks or probes (S7).
    core(
        "OnlyListsCount",
        7_049..30_000,
        &[Check::NotCollected, Check::FinalizerLeft, Check::ReferenceLeft, Check::LiveOwner, Check::Graph],
        &[
            Edit::Replace { file: MONITORS, old: "self.version = self.version.max(version);", new: "" },
            Edit::Replace {
                file: GRAPH_BUILDER,
                old: "monitor.version_decreased(version, state.now(), &mut out.notices)",
                new: "false",
            },
        ],
    ),
    // Objects that are missing from a relist stay in the graph.
    core(
        "ListsSweepNothing",
        46..2_000,
        &[Check::Graph, Check::NotCollected],
        &[Edit::Replace {
            file: GRAPH_BUILDER,
            old: "state.end_list(id.source, &mut out.effects);",
            new: "",
        }],
    ),
    client(
        "HalfListIsWhole",
        Mistake::HalfListIsWhole,
        336..2_000,
        &[Check::FinalizerLeft, Check::NoRest, Check::NotCollected],
    ),
    // After lists by namespace, the objects of a namespace that cannot be listed count as deleted (S11). The seeds
    // are those of `cargo test`, which must notice this bug.
    core(
        "UnlistableIsDeleted",
        6..50,
        &[Check::LiveOwner],
        &[Edit::Replace { file: CHANGES, old: "listed.contains(it)", new: "true" }],
    ),
    client("FailedNamespaceIsListed", Mistake::FailedNamespaceIsListed, 6..50, &[Check::LiveOwner]),
    // Bugs in the TTL controller. Only runs with Jobs, one in ten, can find these bugs.
    client("ExpireByUid", Mistake::ExpireByUid, 247..2_000, &[Check::ExpiredTooEarly]),
    client("ExpireByName", Mistake::ExpireByName, 247..2_000, &[Check::ExpiredTooEarly]),
    client("ExpireAsObserved", Mistake::ExpireAsObserved, 1..2_000, &[Check::ExpiredTooEarly]),
    client("ExpireByOwnClock", Mistake::ExpireByOwnClock, 27..2_000, &[Check::ExpiredTooEarly]),
    client("ExpireDeniedOnce", Mistake::ExpireDeniedOnce, 722..2_000, &[Check::ExpiredLeft]),
];

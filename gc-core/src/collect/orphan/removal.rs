//! Removes the finalizer `orphan`: reads the owner, searches for more dependents unless the owner is recorded, and
//! patches the version that was read (O2, O3).

use std::sync::Arc;

use gc_api::{ApiResource, Evidence, ORPHAN_FINALIZER, Outcome, Reply, Step, Why};
use gc_graph::{Coordinate, Node, Uid};
use hashbrown::HashSet;

use super::dependents::{Late, dependents_in_graph};
use super::release::{MALFORMED_RETRY, ReleaseAttempt, is_owned, keeps_owner};
use super::releases::Releases;
use super::search::{DependentSearch, FoundDependents};
use super::step::{OrphanStep, stays};
use crate::State;
use crate::cluster::Wait;
use crate::collect::patch_attempt::{Change, PatchAttempt};
use crate::collect::step::{forget, retry};

/// How many searches of one attempt may find more dependents than fit into a result. After that, the owner returns to
/// the queue with back-off, because the releases may have no effect.
const FULL_RESULTS_MAX: u32 = 10;

/// What lasts from the first read of the owner to the end of the attempt.
#[derive(Clone, Debug)]
pub(super) struct Removal {
    /// The time and epoch at which the last request was created.
    request_evidence: Evidence,
    patch: PatchAttempt,
    late: Late,
    /// Whether a complete search has begun after the last read of the owner.
    is_searched: bool,
    /// The owner's new resourceVersion, if the search is repeated because the owner has changed.
    repeated_at: Option<u64>,
    full_results: u32,
    /// The resources that cannot be listed, and for which `Options::orphan_wait_limit` is over.
    given_up: Vec<Arc<ApiResource>>,
}

/// What an attempt keeps between the read of the owner and the patch.
#[derive(Clone, Debug)]
pub(super) struct Search {
    pub owner_read: Option<Reply>,
    /// The result that the next step uses.
    pub found: Option<FoundDependents>,
}

impl Search {
    pub(super) fn after(mut owner_read: Option<Reply>) -> Search {
        // There may be thousands of owner references, and the patch of the finalizer does not need them.
        if let Some(Reply::Object(owner)) = &mut owner_read {
            owner.owner_references = Vec::new();
        }
        Search { owner_read, found: None }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let finalizers = match &self.owner_read {
            Some(Reply::Object(owner)) => owner.finalizers.as_slice(),
            _ => &[],
        };
        let finalizers = finalizers.iter().map(|finalizer| size_of::<String>() + finalizer.len());
        size_of::<Search>() + finalizers.sum::<usize>()
    }
}

impl Removal {
    /// Returns `None` if no request can be made for the owner.
    pub(super) fn new(state: &State, owner: Coordinate, late: Late) -> Option<Removal> {
        Some(Removal {
            request_evidence: Evidence::default(),
            patch: PatchAttempt::new(state, owner, Change::RemoveFinalizer(ORPHAN_FINALIZER))?,
            late,
            is_searched: false,
            repeated_at: None,
            full_results: 0,
            given_up: Vec::new(),
        })
    }

    pub(super) fn late(&self) -> Late {
        self.late
    }

    /// Whether the server has been restored from a backup since the last request.
    pub(super) fn is_void(&self, state: &State) -> bool {
        state.clock.is_void(self.request_evidence)
    }

    /// Call this with each new reply. A new version of the owner can be that of a second deletion with Orphan, with
    /// dependents that are older than it, so earlier searches no longer count.
    pub(super) fn note_reply(&mut self, reply: Option<&Reply>) {
        if let Some(Reply::Object(owner)) = reply
            && self.patch.needs_search(reply)
        {
            self.repeated_at = if self.is_searched { owner.resource_version.parse().ok() } else { None };
            self.is_searched = false;
        }
    }

    /// Whether `reply` would lead to a patch that neither a search nor the orphan record covers.
    pub(super) fn needs_search(&self, state: &State, reply: Option<&Reply>) -> bool {
        self.patch.needs_search(reply)
            && !self.is_searched
            && !state.orphan_record.may_rely_on(&self.patch.object.uid, state.now())
    }

    /// Returns the next request for the owner, or the outcome.
    pub(super) fn step(&mut self, state: &mut State, reply: Option<Reply>) -> Step {
        let owner = self.patch.object.uid.clone();
        let check = |state: &mut State| keeps_finalizer(state, &owner, self.late, self.is_searched);
        let step = self.patch.step(state, self.request_evidence, check, reply);
        if let Step::Call(_) = step {
            self.request_evidence = state.evidence();
        }
        step
    }

    /// O3: searches the server for dependents that are missing from the graph, and releases them. `None` if the owner
    /// need not wait any longer.
    pub(super) fn search(
        &mut self,
        state: &mut State,
        found: Option<FoundDependents>,
        releases: &mut Releases,
    ) -> Option<OrphanStep> {
        let Some(FoundDependents { mut dependents, malformed, failed, has_more }) = found else {
            return Some(OrphanStep::Search(self.next_search(state)));
        };
        let owner = self.patch.object.clone();
        if !dependents.is_empty()
            && state.graph().get(&owner.uid).is_some_and(|it| !it.is_virtual() && !it.is_orphaning())
        {
            // The user has changed the policy during the search.
            return Some(forget(Why::BeingDeleted).into());
        }
        // Nothing is released while the owner has to wait anyway. Its finalizer protects the dependents.
        if let Some(dependent) = malformed {
            return Some(stays(&owner, Wait { delay: MALFORMED_RETRY, reason: keeps_owner(&dependent) }));
        }
        if let Some(failed) = failed {
            if let Some(step) = self.after_failed_list(state, failed) {
                return Some(step);
            }
        } else {
            state.watches.listed(&self.next_search(state).resources);
        }

        dependents.retain(|dependent| !state.is_impossible(dependent));
        self.full_results += u32::from(has_more);
        if has_more && (dependents.is_empty() || FULL_RESULTS_MAX < self.full_results) {
            return Some(retry(format!("the search has not shown all dependents of {owner}")).into());
        }
        self.is_searched = !has_more;
        self.release_found(state, dependents, releases)
    }

    fn next_search(&self, state: &State) -> DependentSearch {
        let mut search = state.dependent_search(&self.patch.object);
        search.resources.retain(|resource| !self.given_up.contains(resource));
        search
    }

    /// Waits for a resource that cannot be listed. If the limit is over, searches again without it, because a search ends
    /// at its first failure. `None` if the caller has listed the resource nevertheless.
    fn after_failed_list(
        &mut self,
        state: &mut State,
        failed: (Arc<ApiResource>, String),
    ) -> Option<OrphanStep> {
        let owner = &self.patch.object;
        let resource = Arc::clone(&failed.0);
        if let Some(wait) = check_orphaning(state, &owner.uid, Some(failed)) {
            return Some(stays(owner, wait));
        }
        if self.given_up.contains(&resource) {
            return None;
        }
        self.given_up.push(resource);
        Some(OrphanStep::Search(self.next_search(state)))
    }

    /// The releases after a search. They include the late dependents that have appeared since their kind was listed.
    fn release_found(
        &mut self,
        state: &State,
        mut found: Vec<Coordinate>,
        releases: &mut Releases,
    ) -> Option<OrphanStep> {
        let owner = &self.patch.object.uid;
        // An operator that keeps changing the owner would also replace its dependents after each repetition. These
        // may stay, if the owner's watch has shown that it is still the same deletion.
        let watched_version = state.graph().get(owner).map_or(0, Node::version);
        let is_same_deletion = self.repeated_at.is_some_and(|version| version <= watched_version);
        let is_skipped =
            |uid: &Uid| is_same_deletion && self.is_searched && state.late.is_replacement(owner, uid);
        found.retain(|dependent| !is_skipped(&dependent.uid));
        let uids: HashSet<Uid> = found.iter().map(|dependent| dependent.uid.clone()).collect();
        let late =
            dependents_in_graph(state, owner).filter(|it| self.is_searched && state.late.is_late(owner, *it));
        releases
            .set_waiting(late.map(Node::uid).filter(|uid| !uids.contains(uid) && !is_skipped(uid)).collect());
        self.late = if self.is_searched && !is_same_deletion { Late::Included } else { Late::LeftOut };
        if found.is_empty() {
            return releases.next_batch(state, owner);
        }
        let batch = found.into_iter().map(|dependent| {
            let was_owned = is_owned(state, &dependent.uid, owner) == Some(true);
            ReleaseAttempt::new(state, dependent, owner.clone(), was_owned)
        });
        Some(OrphanStep::Release(batch.collect()))
    }
}

/// Returns an outcome if the finalizer must stay. This is checked just before the patch, because the record and the
/// expected kinds can change during the attempt.
fn keeps_finalizer(state: &mut State, owner: &Uid, late: Late, is_searched: bool) -> Option<Outcome> {
    if state.graph().get(owner).is_none() {
        return Some(Outcome::Forget(Why::LeftGraph));
    }
    if state.orphan_record.may_rely_on(owner, state.now()) {
        // The owner was recorded during this attempt, which has left the late dependents to a search.
        if late == Late::LeftOut && dependents_in_graph(state, owner).any(|it| state.late.is_late(owner, it))
        {
            return Some(Outcome::Retry("its late dependents are not released yet".into()));
        }
        state.orphan_record.rely_on(owner, state.clock.now());
        return None;
    }
    if !is_searched {
        return Some(Outcome::Retry("its entry in the orphan record must be renewed".into()));
    }
    let Wait { delay, reason } = check_orphaning(state, owner, None)?;
    Some(Outcome::RetryAfter(delay, reason))
}

pub(super) fn check_orphaning(
    state: &mut State,
    owner: &Uid,
    failed: Option<(Arc<ApiResource>, String)>,
) -> Option<Wait> {
    state.watches.check_orphaning(owner, state.clock.now(), state.options.orphan_wait_limit, failed)
}

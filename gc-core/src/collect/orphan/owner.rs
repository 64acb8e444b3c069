//! The attempt for an owner that is deleted with the Orphan policy: releases its dependents, searches the server for
//! more unless the owner is recorded, and removes the finalizer (O2 to O4).

use std::sync::Arc;
use std::time::Duration;

use gc_graph::{Coordinate, Node, Uid};
use hashbrown::HashSet;

use super::RELEASES_MAX;
use super::release::{MALFORMED_RETRY, ReleaseAttempt, is_owned, keeps_owner};
use super::search::{DependentSearch, FoundDependents};
use crate::cluster::Wait;
use crate::collect::patch_attempt::{Change, PatchAttempt};
use crate::collect::step::{EVIDENCE_VOID, forget, retry, unprocessed};
use crate::orphan_record::Entered;
use crate::{ApiResource, Evidence, ORPHAN_FINALIZER, Outcome, Reply, Request, State, Step, Why};

/// The maximum total length of the dependents' names in one batch of releases from the graph. `RELEASES_MAX` alone does
/// not bound memory well, because the name of a single Role can take thousands of bytes (F3).
const RELEASED_NAME_BYTES_MAX: usize = 256 << 10;
/// How many searches of one attempt may find more dependents than fit into a result. After that, the owner returns to
/// the queue with back-off, because the releases may have no effect.
const FULL_RESULTS_MAX: u32 = 10;

/// The next step of an [`OrphanAttempt`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrphanStep {
    /// Run all of these attempts to completion, in any order or in parallel, and pass each outcome to
    /// [`OrphanAttempt::released`]. Then step again without a reply.
    Release(Vec<ReleaseAttempt>),
    /// Search the server for dependents, pass the result to [`OrphanAttempt::searched`], and step again without a
    /// reply.
    Search(DependentSearch),
    /// Send this request and step again with its reply.
    Call(Request),
    /// The attempt has ended.
    Done(Outcome),
}

impl From<Step> for OrphanStep {
    fn from(step: Step) -> OrphanStep {
        match step {
            Step::Call(request) => OrphanStep::Call(request),
            Step::Done(outcome) => OrphanStep::Done(outcome),
        }
    }
}

/// One attempt to orphan the dependents of an owner that is being deleted with the finalizer `orphan`.
#[derive(Clone, Debug, Default)]
pub struct OrphanAttempt {
    uid: Uid,
    /// Whether the attempt has begun to release the dependents in the graph.
    has_begun: bool,
    /// Dependents in the graph that wait for their release.
    to_release: std::vec::IntoIter<Uid>,
    /// The dependents that a sweep has found, and that are being released.
    missed: HashSet<Uid>,
    /// Whether the attempt has begun to release the late dependents.
    has_begun_late: bool,
    /// Whether a batch of releases has had a late dependent.
    has_tried_late: bool,
    /// The late dependents that a recorded owner had when the attempt began. `None` after its second round.
    late_at_start: Option<HashSet<Uid>>,
    /// Whether a complete search has begun after the last read of the owner.
    is_searched: bool,
    /// The owner's new resourceVersion, if the search is repeated because the owner has changed.
    repeated_at: Option<u64>,
    full_results: u32,
    /// The resources that cannot be listed, and for which `Options::orphan_wait_limit` is over.
    given_up: Vec<Arc<ApiResource>>,
    /// The outcome of a failed release, which determines when the owner is retried. If several releases fail,
    /// [`OrphanAttempt::released`] chooses one outcome.
    failure: Option<Outcome>,
    /// Removes the finalizer, after the last release.
    removal: Option<PatchAttempt>,
    /// The reply to the read of the owner, saved during the search for dependents.
    owner_read: Option<Reply>,
    found: Option<FoundDependents>,
    /// The time and epoch at which the request in flight was created.
    request_evidence: Evidence,
}

impl OrphanAttempt {
    /// Creates an attempt for the owner with this UID.
    pub fn new(uid: Uid) -> OrphanAttempt {
        OrphanAttempt { uid, ..OrphanAttempt::default() }
    }

    /// The owner's UID.
    pub fn uid(&self) -> &Uid {
        &self.uid
    }

    /// The approximate memory that this attempt uses while it waits for the search for dependents.
    pub fn memory_bytes(&self) -> usize {
        let finalizers = match &self.owner_read {
            Some(Reply::Object(owner)) => owner.finalizers.as_slice(),
            _ => &[],
        };
        let finalizers = finalizers.iter().map(|finalizer| size_of::<String>() + finalizer.len());
        size_of::<OrphanAttempt>() + finalizers.sum::<usize>()
    }

    /// Whether the attempt has tried to release a dependent that appeared during the deletion. An operator may replace
    /// it at once, so if the attempt fails, the caller should retry with back-off, whatever the outcome says.
    pub fn has_tried_late_dependents(&self) -> bool {
        self.has_tried_late
    }

    /// Records the outcome of the release of one dependent.
    pub fn released(&mut self, dependent: &Uid, outcome: Outcome) {
        if matches!(outcome, Outcome::Forget(_)) {
            return;
        }
        self.missed.remove(dependent);
        // Retries outrank `WaitForKind`, so that one unserved kind does not delay the other dependents.
        let rank = |outcome: &Outcome| match outcome {
            Outcome::WaitForKind { .. } => (0, Duration::ZERO),
            Outcome::RetryAfter(delay, _) => (2, *delay),
            _ => (1, Duration::ZERO),
        };
        if self.failure.as_ref().is_none_or(|before| rank(before) < rank(&outcome)) {
            self.failure = Some(outcome);
        }
    }

    /// Stores the result of a search for the next step.
    pub fn searched(&mut self, found: FoundDependents) {
        self.found = Some(found);
    }

    /// The result that [`OrphanAttempt::searched`] has stored. `None` once a step has used it.
    pub fn found(&self) -> Option<&FoundDependents> {
        self.found.as_ref()
    }

    /// Returns the next step. Pass the reply after an `OrphanStep::Call`, and `None` in all other cases.
    pub fn step(&mut self, state: &mut State, now: Duration, reply: Option<Reply>) -> OrphanStep {
        state.begin_step(now, reply.as_ref());
        if self.failure.is_some() {
            state.owners.make_policy_final(&self.uid);
        }
        let releases = self.next_releases(state);
        if !releases.is_empty() {
            return OrphanStep::Release(releases);
        }
        if !self.missed.is_empty() {
            state.orphan_record.released(&self.uid, &std::mem::take(&mut self.missed));
        }
        if let Some(step) = self.release_unprotected(state) {
            return step;
        }
        if let Some(failure) = self.failure.take() {
            state.orphan_record.count_failed_release(&self.uid);
            // O2: the finalizer stays until every dependent has been released.
            return self.after_failure(state, failure).into();
        }
        if let Some(outcome) = unprocessed(reply.as_ref()) {
            return OrphanStep::Done(outcome);
        }
        let step = match self.removal.take() {
            // The search for dependents can take minutes, so the server may have been restored since the owner was
            // read.
            Some(_) if state.clock.is_void(self.request_evidence) => retry(EVIDENCE_VOID).into(),
            Some(removal) => self.remove_finalizer(state, removal, reply),
            None => self.start(state),
        };
        match &step {
            OrphanStep::Call(_) => self.request_evidence = state.evidence(),
            OrphanStep::Done(Outcome::Forget(_)) => state.watches.forget(&self.uid),
            _ => {}
        }
        step
    }

    /// Converts the outcome of a failed release to the outcome for the owner.
    fn after_failure(&self, state: &State, failure: Outcome) -> Step {
        match &failure {
            Outcome::WaitForKind { api_version, kind } if self.waits_for(state, api_version, kind) => {
                Step::Done(failure)
            }
            Outcome::RetryAfter(..) => Step::Done(failure),
            Outcome::Enqueue(_) => {
                retry("a dependent with many owners must first lose its references to deleted ones")
            }
            Outcome::Retry(reason) => retry(format!("a dependent was not orphaned: {reason}")),
            other => retry(format!("a dependent was not orphaned: it {other}")),
        }
    }

    /// Records the owner, releases its known dependents, and then begins to remove its finalizer.
    fn start(&mut self, state: &mut State) -> OrphanStep {
        if let Some(step) = self.release_missed(state) {
            return step;
        }
        let owner = match state.graph().get(&self.uid) {
            None => return forget(Why::LeftGraph).into(),
            Some(owner) if !owner.is_orphaning() => return forget(Why::BeingDeleted).into(),
            Some(owner) => owner.coordinate(),
        };
        let entered = state.orphan_record.enter(&owner, state.clock.now());
        // After the releases, a search is better than a new attempt, which could repeat them for ever.
        if let Entered::Soon(delay) = entered
            && !self.has_begun
        {
            return stays(&owner, Wait { delay, reason: "it is not in the orphan record yet".into() });
        }
        if !self.has_begun {
            self.has_begun = true;
            state.late.begin_releases(&self.uid);
            // No search follows for a recorded owner, and kube-controller-manager does not read the record.
            self.has_begun_late = state.orphan_record.is_stored(&self.uid);
            self.to_release = self.to_release_first(state).into_iter();
            if 0 < self.to_release.len() {
                self.late_at_start =
                    self.has_begun_late.then(|| self.late_dependents(state).into_iter().collect());
                return OrphanStep::Release(self.next_releases(state));
            }
        }
        if let Some(step) = self.release_newest(state) {
            return step;
        }
        if !state.orphan_record.may_rely_on(&self.uid, state.now())
            && let Some(wait) = check_orphaning(state, &self.uid, None)
        {
            return stays(&owner, wait);
        }
        match PatchAttempt::new(state, owner.clone(), Change::RemoveFinalizer(ORPHAN_FINALIZER)) {
            Some(removal) => self.remove_finalizer(state, removal, None),
            None => OrphanStep::Done(state.wait_for_kind(&self.uid, &owner.api_version, &owner.kind)),
        }
    }

    /// Releases the dependents that a sweep has found (O4). The owner is usually gone by now.
    fn release_missed(&mut self, state: &State) -> Option<OrphanStep> {
        let missed = state.orphan_record.missed(&self.uid).iter().take(RELEASES_MAX);
        let missed = missed.filter(|it| state.is_recorded_as_orphaned(&self.uid, &it.namespace));
        let releases: Vec<_> =
            missed.map(|it| ReleaseAttempt::new(state, it.clone(), self.uid.clone(), false)).collect();
        self.missed = releases.iter().map(|release| release.uid().clone()).collect();
        (!releases.is_empty()).then_some(OrphanStep::Release(releases))
    }

    /// After a failed release, the owner may stay until somebody removes its finalizer. The next process
    /// would then delete the late dependents, so they cannot wait for the search.
    fn release_unprotected(&mut self, state: &State) -> Option<OrphanStep> {
        if self.failure.is_none() || self.has_begun_late {
            return None;
        }
        self.has_begun_late = true;
        self.to_release = self.late_dependents(state).into_iter();
        let releases = self.next_releases(state);
        (!releases.is_empty()).then_some(OrphanStep::Release(releases))
    }

    /// The releases of a recorded owner can take seconds, and kube-controller-manager would delete the dependents that
    /// have appeared meanwhile. There is only one such round, because an operator can replace each released object.
    fn release_newest(&mut self, state: &State) -> Option<OrphanStep> {
        let released = self.late_at_start.take()?;
        let mut newest = self.late_dependents(state);
        newest.retain(|uid| !released.contains(uid));
        self.to_release = newest.into_iter();
        let releases = self.next_releases(state);
        (!releases.is_empty()).then_some(OrphanStep::Release(releases))
    }

    fn late_dependents(&self, state: &State) -> Vec<Uid> {
        let late =
            self.dependents(state).filter(|it| !it.is_malformed() && state.late.is_late(&self.uid, *it));
        late.map(Node::uid).collect()
    }

    /// The dependents in the graph. The late ones are left out if a search follows: such an owner is retried while it
    /// waits for lists, and an operator would replace them after each retry.
    fn to_release_first(&self, state: &State) -> Vec<Uid> {
        // Include only one malformed dependent, since one is enough to block the owner. Otherwise a tenant could create
        // many of them, and each retry would hold the state lock for a long time (F2).
        let is_blocker = |it: &Node<'_>| it.is_malformed() && !state.is_impossible(&it.coordinate());
        let blocker = self.dependents(state).find(is_blocker);
        let needed = self.dependents(state).filter(|it| match it.is_malformed() {
            true => blocker.is_none_or(|blocker| blocker == *it),
            false => self.has_begun_late || !state.late.is_late(&self.uid, *it),
        });
        needed.map(Node::uid).collect()
    }

    /// Advances the removal of the owner's finalizer (O2). Unless the owner is recorded, the server is searched for
    /// remaining dependents between the read and the patch (O3).
    fn remove_finalizer(
        &mut self,
        state: &mut State,
        mut removal: PatchAttempt,
        reply: Option<Reply>,
    ) -> OrphanStep {
        // A new version of the owner can be that of a second deletion with Orphan, with dependents that are older than
        // it.
        if let Some(Reply::Object(owner)) = &reply
            && removal.needs_search(reply.as_ref())
        {
            self.repeated_at = owner.resource_version.parse().ok().filter(|_| self.is_searched);
            self.is_searched = false;
        }
        let reply = reply.or_else(|| self.owner_read.take());
        if removal.needs_search(reply.as_ref())
            && !self.is_searched
            && !state.orphan_record.may_rely_on(&self.uid, state.now())
            && let Some(step) = self.search(state, &removal.object)
        {
            (self.owner_read, self.removal) = (reply.map(without_references), Some(removal));
            return step;
        }
        // The owner may have been recorded during the search. The result must not count for a later read.
        self.found = None;
        let step = removal.step(state, self.request_evidence, |state| self.keeps_finalizer(state), reply);
        self.removal = Some(removal);
        step.into()
    }

    /// O3: searches the server for dependents that are missing from the graph, and releases them. `None` if the owner
    /// need not wait any longer.
    fn search(&mut self, state: &mut State, owner: &Coordinate) -> Option<OrphanStep> {
        let Some(FoundDependents { mut dependents, malformed, failed, has_more }) = self.found.take() else {
            return Some(OrphanStep::Search(self.next_search(state, owner)));
        };
        if !dependents.is_empty()
            && state.graph().get(&self.uid).is_some_and(|it| !it.is_virtual() && !it.is_orphaning())
        {
            // The user has changed the policy during the search.
            return Some(forget(Why::BeingDeleted).into());
        }
        // Nothing is released while the owner has to wait anyway. Its finalizer protects the dependents.
        if let Some(dependent) = malformed {
            return Some(stays(owner, Wait { delay: MALFORMED_RETRY, reason: keeps_owner(&dependent) }));
        }
        if let Some(failed) = failed {
            if let Some(step) = self.after_failed_list(state, owner, failed) {
                return Some(step);
            }
        } else {
            state.watches.listed(&self.next_search(state, owner).resources);
        }

        dependents.retain(|dependent| !state.is_impossible(dependent));
        self.full_results += u32::from(has_more);
        if has_more && (dependents.is_empty() || FULL_RESULTS_MAX < self.full_results) {
            return Some(retry(format!("the search has not shown all dependents of {owner}")).into());
        }
        self.is_searched = !has_more;
        let releases = self.release_found(state, dependents);
        (!releases.is_empty()).then_some(OrphanStep::Release(releases))
    }

    fn next_search(&self, state: &State, owner: &Coordinate) -> DependentSearch {
        let mut search = state.dependent_search(owner);
        search.resources.retain(|resource| !self.given_up.contains(resource));
        search
    }

    /// Waits for a resource that cannot be listed. If the limit is over, searches again without it, because a search ends
    /// at its first failure. `None` if the caller has listed the resource nevertheless.
    fn after_failed_list(
        &mut self,
        state: &mut State,
        owner: &Coordinate,
        failed: (Arc<ApiResource>, String),
    ) -> Option<OrphanStep> {
        let resource = Arc::clone(&failed.0);
        if let Some(wait) = check_orphaning(state, &self.uid, Some(failed)) {
            return Some(stays(owner, wait));
        }
        if self.given_up.contains(&resource) {
            return None;
        }
        self.given_up.push(resource);
        Some(OrphanStep::Search(self.next_search(state, owner)))
    }

    /// The releases after a search. They include the late dependents that have appeared since their kind was listed.
    fn release_found(&mut self, state: &State, mut found: Vec<Coordinate>) -> Vec<ReleaseAttempt> {
        // An operator that keeps changing the owner would also replace its dependents after each repetition. These
        // may stay, if the owner's watch has shown that it is still the same deletion.
        let watched_version = state.graph().get(&self.uid).map_or(0, Node::version);
        let is_same_deletion = self.repeated_at.is_some_and(|version| version <= watched_version);
        let is_skipped =
            |uid: &Uid| is_same_deletion && self.is_searched && state.late.is_replacement(&self.uid, uid);
        found.retain(|dependent| !is_skipped(&dependent.uid));
        let uids: HashSet<Uid> = found.iter().map(|dependent| dependent.uid.clone()).collect();
        let late = self.dependents(state).filter(|it| self.is_searched && state.late.is_late(&self.uid, *it));
        let late: Vec<Uid> =
            late.map(Node::uid).filter(|uid| !uids.contains(uid) && !is_skipped(uid)).collect();
        self.to_release = late.into_iter();
        self.has_begun_late = self.is_searched && !is_same_deletion;
        if found.is_empty() {
            return self.next_releases(state);
        }
        let releases = found.into_iter().map(|dependent| {
            let was_owned = is_owned(state, &dependent.uid, &self.uid) == Some(true);
            ReleaseAttempt::new(state, dependent, self.uid.clone(), was_owned)
        });
        releases.collect()
    }

    /// The next batch of releases from the graph. Skips dependents that have left the graph.
    fn next_releases(&mut self, state: &State) -> Vec<ReleaseAttempt> {
        let (mut releases, mut name_bytes) = (Vec::new(), 0);
        while releases.len() < RELEASES_MAX
            && name_bytes < RELEASED_NAME_BYTES_MAX
            && let Some(uid) = self.to_release.next()
        {
            let Some(node) = state.graph().get(&uid) else { continue };
            self.has_tried_late |= state.late.is_late(&self.uid, node);
            let dependent = node.coordinate();
            name_bytes += dependent.name.len();
            releases.push(ReleaseAttempt::new(state, dependent, self.uid.clone(), true));
        }
        if self.to_release.len() == 0 {
            // Free the buffer, since the attempt may wait for a search.
            self.to_release = std::vec::IntoIter::default();
        }
        releases
    }

    /// Returns an outcome if the finalizer must stay. This is checked just before the patch, because the record and the
    /// expected kinds can change during the attempt.
    fn keeps_finalizer(&self, state: &mut State) -> Option<Outcome> {
        if state.graph().get(&self.uid).is_none() {
            return Some(Outcome::Forget(Why::LeftGraph));
        }
        if state.orphan_record.may_rely_on(&self.uid, state.now()) {
            // The owner was recorded during this attempt, which has left the late dependents to a search.
            if !self.has_begun_late && self.dependents(state).any(|it| state.late.is_late(&self.uid, it)) {
                return Some(Outcome::Retry("its late dependents are not released yet".into()));
            }
            state.orphan_record.rely_on(&self.uid, state.clock.now());
            return None;
        }
        if !self.is_searched {
            return Some(Outcome::Retry("its entry in the orphan record must be renewed".into()));
        }
        let Wait { delay, reason } = check_orphaning(state, &self.uid, None)?;
        Some(Outcome::RetryAfter(delay, reason))
    }

    /// Whether `kind` is not served and one of the owner's dependents has that kind. The owner may wait for
    /// the kind only in this case. In any other case, no event would requeue the owner.
    fn waits_for(&self, state: &State, api_version: &str, kind: &str) -> bool {
        let is_of_kind = |d: Node<'_>| d.api_version() == api_version && d.kind() == kind;
        state.kinds.resolve(api_version, kind).is_none() && self.dependents(state).any(is_of_kind)
    }

    /// The dependents in the graph. If the owner is namespaced, objects in other namespaces are skipped, so that they
    /// cannot block its deletion.
    fn dependents<'s>(&self, state: &'s State) -> impl Iterator<Item = Node<'s>> {
        let owner = state.graph().get(&self.uid);
        let namespace = owner.map_or("", Node::namespace);
        let is_in_reach = move |d: &Node<'_>| namespace.is_empty() || d.namespace() == namespace;
        let dependents = owner.into_iter().flat_map(Node::dependents);
        dependents.filter(is_in_reach)
    }
}

fn check_orphaning(
    state: &mut State,
    owner: &Uid,
    failed: Option<(Arc<ApiResource>, String)>,
) -> Option<Wait> {
    state.watches.check_orphaning(owner, state.clock.now(), state.options.orphan_wait_limit, failed)
}

/// Strips the owner references from a reply to save memory. There may be thousands, and the finalizer patch does not
/// need them.
fn without_references(mut owner: Reply) -> Reply {
    if let Reply::Object(owner) = &mut owner {
        owner.owner_references = Vec::new();
    }
    owner
}

fn stays(owner: &Coordinate, Wait { delay, reason }: Wait) -> OrphanStep {
    OrphanStep::Done(Outcome::RetryAfter(delay, format!("{owner} stays: {reason}")))
}

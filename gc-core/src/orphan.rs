//! Orphans the dependents of an owner: first *releases* each dependent by removing its owner reference, then removes
//! the owner's finalizer (O1, O2).
//!
//! Once the owner is gone, nothing on the server says that its dependents were meant to stay, and a stale watch may
//! have missed some of them. So the finalizer stays until a *search*, which lists all kinds on the server, finds no
//! dependents (O3). `LATE_ROUNDS_MAX` and `Options::orphan_wait_limit` can end this wait earlier. The owner is read
//! before the search, and the patch that removes the finalizer has the resourceVersion of that read as a precondition.
//! The patch therefore fails if the user has changed the policy since the search began.

use std::sync::Arc;
use std::time::Duration;

use gc_graph::{Coordinate, Node, OwnerState, Uid};
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use crate::classify::{Known, is_orphaning_in, is_possible_name};
use crate::delete::is_solid_owner;
use crate::patch::OrphaningOwners;
use crate::patch_attempt::{Change, PatchAttempt};
use crate::step::{EVIDENCE_VOID, forget, retry, unprocessed};
use crate::watch_progress::Wait;
use crate::{
    ApiResource, Class, DeleteAttempt, Evidence, ORPHAN_FINALIZER, Outcome, OwnerReference, Reply, Request,
    State, Step, Target, Why,
};

/// The maximum number of dependents in one batch of releases, and in one search result. The limit bounds memory: an
/// owner may have 100,000 dependents, and each release takes a few hundred bytes.
const RELEASES_MAX: usize = 1_000;
/// The maximum total length of the dependents' names in one batch of releases from the graph. `RELEASES_MAX` alone does
/// not bound memory well, because the name of a single Role can take thousands of bytes (F3).
const RELEASED_NAME_BYTES_MAX: usize = 256 << 10;
/// The maximum number of rounds in one attempt. A round releases the dependents that were found since the previous
/// round. After the last round, the owner returns to the queue with back-off.
const ROUNDS_MAX: u32 = 10;
/// After this many rounds of releases, the attempt searches the server for dependents, even if new dependents still
/// appear in the graph.
const ROUNDS_BEFORE_SEARCH_MAX: u32 = 5;
/// The maximum number of rounds that release dependents after a complete search. Without a limit, anybody who keeps
/// adding references could block the deletion of a cluster-scoped owner.
const LATE_ROUNDS_MAX: u32 = 3;
/// The maximum number of owners that are checked one by one before a dependent is orphaned. If the dependent has more
/// owners, the attempt relies on the graph, and reads only one owner to confirm that it exists.
pub(crate) const CHECKED_OWNERS_MAX: usize = 16;
/// The maximum number of a dependent's owners that are looked up in the graph. The lookups hold the state lock.
const CLASSIFIED_OWNERS_MAX: usize = 1_000;
/// How often an owner with a malformed dependent is checked again. If that dependent is in the graph, the check costs
/// no request.
const MALFORMED_RETRY: Duration = Duration::from_secs(10);

const POLICY_CHANGED: &str = "its owner is no longer being orphaned";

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

/// Tells the caller what to list in order to find an owner's dependents. The lists must be consistent reads (without a
/// resourceVersion) that begin after the search was requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DependentSearch {
    /// The owner's UID.
    pub owner: Uid,
    /// The namespace to list; empty for all namespaces.
    pub namespace: String,
    /// The resources to list. If one cannot be listed, the search has failed, and the others need not be listed.
    pub resources: Vec<Arc<ApiResource>>,
}

/// The result of a [`DependentSearch`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundDependents {
    /// Objects with an owner reference to the owner's UID, at most [`FoundDependents::MAX`].
    pub dependents: Vec<Coordinate>,
    /// A dependent that is malformed (S9), if any was found.
    pub malformed: Option<Coordinate>,
    /// A resource that could not be listed, and the reason.
    pub failed: Option<(Arc<ApiResource>, String)>,
    /// True if the owner has more dependents than fit in `dependents`. Later searches find the rest.
    #[serde(default)]
    pub has_more: bool,
}

impl FoundDependents {
    /// The maximum number of dependents in one result.
    pub const MAX: usize = RELEASES_MAX;

    /// Adds a dependent that the search has found.
    pub fn add(&mut self, dependent: Coordinate, is_malformed: bool) {
        // Skip a repeat of the previous dependent. Also skip names that cannot be used in a request, because objects
        // that can never be released could otherwise fill the result.
        let is_skipped = !is_possible_name(&dependent.name) || self.dependents.last() == Some(&dependent);
        if is_malformed && is_possible_name(&dependent.name) {
            self.malformed = Some(dependent);
        } else if !is_skipped && self.dependents.len() < FoundDependents::MAX {
            self.dependents.push(dependent);
        } else if !is_skipped {
            self.has_more = true;
        }
    }
}

/// One attempt to orphan the dependents of an owner that is being deleted with the finalizer `orphan`.
#[derive(Clone, Debug, Default)]
pub struct OrphanAttempt {
    uid: Uid,
    rounds: u32,
    /// The value of `rounds` at the first complete search. A search is complete if every list succeeded, all dependents
    /// fit into the result, and none of them is malformed.
    complete_round: Option<u32>,
    /// Dependents of this round that wait for their release.
    to_release: std::vec::IntoIter<Uid>,
    /// Dependents that are being released or were released, with their resourceVersion in the graph before the release.
    released: HashMap<Uid, u64>,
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
        let released = self.released.capacity() * size_of::<(Uid, u64)>();
        size_of::<OrphanAttempt>() + finalizers.sum::<usize>() + released
    }

    /// Records the outcome of the release of one dependent.
    pub fn released(&mut self, dependent: &Uid, outcome: Outcome) {
        if matches!(outcome, Outcome::Forget(_)) {
            return;
        }
        self.released.remove(dependent);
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
        let releases = self.next_releases(state);
        if !releases.is_empty() {
            return OrphanStep::Release(releases);
        }
        if let Some(failure) = self.failure.take() {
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

    /// Releases the dependents that are in the graph. If there are none, begins to remove the owner's finalizer.
    fn start(&mut self, state: &mut State) -> OrphanStep {
        let owner = match state.graph().get(&self.uid) {
            None => return forget(Why::LeftGraph).into(),
            Some(owner) if !owner.is_orphaning() => return forget(Why::BeingDeleted).into(),
            Some(owner) => owner.coordinate(),
        };
        if self.rounds < ROUNDS_BEFORE_SEARCH_MAX
            && let Some(step) = self.release_known(state, &owner)
        {
            return step;
        }
        if let Some(wait) = check_orphaning(state, &self.uid, None) {
            return stays(&owner, wait);
        }
        match PatchAttempt::new(state, owner.clone(), Change::RemoveFinalizer(ORPHAN_FINALIZER)) {
            Some(removal) => self.remove_finalizer(state, removal, None),
            None => state.wait_for_kind(&self.uid, &owner.api_version, &owner.kind).into(),
        }
    }

    /// Begins a round that releases the dependents in the graph. Returns `None` if there are none.
    fn release_known(&mut self, state: &State, owner: &Coordinate) -> Option<OrphanStep> {
        // Include only one malformed dependent in the round, since one is enough to block the owner. Otherwise a tenant
        // could create many of them, and each retry would hold the state lock for a long time (F2).
        let is_blocker = |it: &Node<'_>| it.is_malformed() && !state.is_impossible(&it.coordinate());
        let blocker = self.unreleased_dependents(state).find(is_blocker);
        let is_needed = |it: &Node<'_>| !it.is_malformed() || blocker.is_none_or(|blocker| blocker == *it);
        let unreleased: Vec<_> = self.unreleased_dependents(state).filter(is_needed).map(Node::uid).collect();
        if unreleased.is_empty() {
            return None;
        }
        self.begin_round(owner).or_else(|| {
            self.to_release = unreleased.into_iter();
            Some(OrphanStep::Release(self.next_releases(state)))
        })
    }

    /// Advances the removal of the owner's finalizer (O2). Between the read and the patch, the server is searched for
    /// remaining dependents (O3).
    fn remove_finalizer(
        &mut self,
        state: &mut State,
        mut removal: PatchAttempt,
        reply: Option<Reply>,
    ) -> OrphanStep {
        let reply = reply.or_else(|| self.owner_read.take());
        if removal.needs_search(reply.as_ref())
            && let Some(step) = self.search(state, &removal.object)
        {
            (self.owner_read, self.removal) = (reply.map(without_references), Some(removal));
            return step;
        }
        let step = removal.step(state, self.request_evidence, |state| self.keeps_finalizer(state), reply);
        self.removal = Some(removal);
        step.into()
    }

    /// O3: searches the server for dependents that are missing from the graph, and releases them. `None` if the owner
    /// need not wait any longer.
    fn search(&mut self, state: &mut State, owner: &Coordinate) -> Option<OrphanStep> {
        let Some(FoundDependents { mut dependents, malformed, failed, has_more }) = self.found.take() else {
            return Some(OrphanStep::Search(state.dependent_search(owner)));
        };
        if !dependents.is_empty()
            && state.graph().get(&self.uid).is_some_and(|it| !it.is_virtual() && !it.is_orphaning())
        {
            // The user has changed the policy during the search.
            return Some(forget(Why::BeingDeleted).into());
        }
        let is_complete = malformed.is_none() && failed.is_none() && !has_more;
        if !self.ignores_new_dependents() {
            dependents.retain(|dependent| !state.is_impossible(dependent));
            if is_complete {
                self.complete_round.get_or_insert(self.rounds);
            }
            if !dependents.is_empty() {
                return self.begin_round(owner).or_else(|| {
                    let releases = dependents.into_iter().map(|dependent| {
                        let was_owned = is_owned(state, &dependent.uid, &self.uid) == Some(true);
                        self.release_one(state, dependent, was_owned)
                    });
                    Some(OrphanStep::Release(releases.collect()))
                });
            }
            if has_more {
                return Some(retry(format!("the search has not shown all dependents of {owner}")).into());
            }
            if is_complete && let Some(step) = self.release_known(state, owner) {
                return Some(step);
            }
        }
        let wait = match malformed {
            Some(dependent) => Some(Wait { delay: MALFORMED_RETRY, reason: keeps_owner(&dependent) }),
            None => failed.and_then(|failed| check_orphaning(state, &self.uid, Some(failed))),
        };
        wait.map(|wait| stays(owner, wait))
    }

    /// Whether the owner no longer waits for new dependents, because `LATE_ROUNDS_MAX` rounds have passed since the
    /// first complete search.
    fn ignores_new_dependents(&self) -> bool {
        self.complete_round.is_some_and(|round| round + LATE_ROUNDS_MAX <= self.rounds)
    }

    /// Starts another round of releases. Returns a retry if `ROUNDS_MAX` is exceeded.
    fn begin_round(&mut self, owner: &Coordinate) -> Option<OrphanStep> {
        self.rounds += 1;
        let reason = || format!("new dependents of {owner} keep appearing while they are orphaned");
        (ROUNDS_MAX < self.rounds).then(|| retry(reason()).into())
    }

    /// The next batch of releases in this round. Skips dependents that have left the graph.
    fn next_releases(&mut self, state: &State) -> Vec<ReleaseAttempt> {
        let (mut releases, mut name_bytes) = (Vec::new(), 0);
        while releases.len() < RELEASES_MAX
            && name_bytes < RELEASED_NAME_BYTES_MAX
            && let Some(uid) = self.to_release.next()
        {
            let Some(dependent) = state.graph().get(&uid).map(Node::coordinate) else { continue };
            name_bytes += dependent.name.len();
            releases.push(self.release_one(state, dependent, true));
        }
        if self.to_release.len() == 0 {
            // Free the buffer, since the attempt may wait for a search.
            self.to_release = std::vec::IntoIter::default();
        }
        releases
    }

    fn release_one(&mut self, state: &State, dependent: Coordinate, was_owned: bool) -> ReleaseAttempt {
        if let Some(node) = state.graph().get(&dependent.uid) {
            self.released.insert(dependent.uid.clone(), node.version());
        }
        let (owner, evidence) = (self.uid.clone(), state.evidence());
        ReleaseAttempt { dependent, owner, was_owned, evidence, stage: ReleaseStage::Start }
    }

    /// Returns an outcome if the finalizer must stay. This is checked just before the patch, because the patch's
    /// resourceVersion precondition cannot detect new dependents.
    fn keeps_finalizer(&self, state: &mut State) -> Option<Outcome> {
        if state.graph().get(&self.uid).is_none() {
            return Some(Outcome::Forget(Why::LeftGraph));
        }
        if !self.ignores_new_dependents() && self.unreleased_dependents(state).next().is_some() {
            return Some(Outcome::Retry("a new dependent appeared".into()));
        }
        let Wait { delay, reason } = check_orphaning(state, &self.uid, None)?;
        Some(Outcome::RetryAfter(delay, reason))
    }

    /// Whether `kind` is not served and one of the owner's unreleased dependents has that kind. The owner may wait for
    /// the kind only in this case. In any other case, no event would requeue the owner.
    fn waits_for(&self, state: &State, api_version: &str, kind: &str) -> bool {
        let is_of_kind = |d: Node<'_>| d.api_version() == api_version && d.kind() == kind;
        state.kinds.resolve(api_version, kind).is_none() && self.unreleased_dependents(state).any(is_of_kind)
    }

    /// The dependents in the graph that this attempt still has to release. This includes a released dependent that has
    /// a new resourceVersion but still has the owner reference. If the owner is namespaced, objects in other namespaces
    /// are skipped, so that they cannot block its deletion.
    fn unreleased_dependents<'s>(&self, state: &'s State) -> impl Iterator<Item = Node<'s>> {
        let is_released = |d: &Node<'_>| self.released.get(&d.uid()).is_some_and(|at| *at == d.version());
        let owner = state.graph().get(&self.uid);
        let namespace = owner.map_or("", Node::namespace);
        let is_in_reach = move |d: &Node<'_>| namespace.is_empty() || d.namespace() == namespace;
        let dependents = owner.into_iter().flat_map(Node::dependents);
        dependents.filter(move |d| is_in_reach(d) && !is_released(d))
    }
}

/// Whether `dependent` has a reference to `owner` in the graph. `None` if either object is not in the graph.
fn is_owned(state: &State, dependent: &Uid, owner: &Uid) -> Option<bool> {
    let (dependent, owner) = (state.graph().get(dependent)?, state.graph().get(owner)?);
    Some(dependent.owners().any(|it| it == owner))
}

/// Whether the dependent has owners that are not orphaning it. If such an owner is gone, the release must also remove
/// the reference to that owner, or the dependent would be garbage collected afterwards. Always false for a terminating
/// or malformed dependent.
fn has_other_owners(dependent: Node<'_>) -> bool {
    let is_orphaning = |(_, owner)| matches!(owner, OwnerState::Observed(owner) if is_orphaning_in(owner, dependent.namespace()));
    !dependent.is_being_deleted() && !dependent.is_malformed() && !dependent.named_owners().all(is_orphaning)
}

fn has_many_owners(dependent: Node<'_>) -> bool {
    dependent.named_owners().nth(CHECKED_OWNERS_MAX).is_some()
}

/// For a dependent with too many owners to read: whether it has owners that are not orphaning it, and none of them is
/// known to keep it alive. Removing only the reference to `releasing` could get such a dependent garbage collected. So
/// the caller queues it for a [`DeleteAttempt`], which removes the references within the limits for objects with many
/// owners (F2).
fn has_many_lost_owners(state: &State, node: Node<'_>, releasing: &Uid) -> bool {
    // References beyond the limit are not looked up, so assume that they name deleted owners.
    let mut has_lost_owner = node.named_owners().nth(CLASSIFIED_OWNERS_MAX).is_some();
    for reference in node.owner_references().take(CLASSIFIED_OWNERS_MAX) {
        let owner = Uid::new(&reference.uid);
        if owner == *releasing || state.is_orphaning(&owner, node.namespace()) {
            continue;
        }
        match state.classify(&reference, node.namespace(), false) {
            Known::Class(Class::Solid) | Known::Unresolvable => return false,
            Known::KindNotServed if state.coordinate_in_any_version(&reference, "").is_none() => {
                return false;
            }
            _ => has_lost_owner = true,
        }
    }
    has_lost_owner
}

/// For a dependent with too many owners to read, returns the UID and target of one owner that exists according to the
/// graph. The graph may be stale, so the caller must read this owner before it orphans the dependent.
fn solid_one_of_many_owners(state: &State, node: Node<'_>) -> Option<(String, Target)> {
    let is_solid =
        |it: &OwnerReference| state.classify(it, node.namespace(), false) == Known::Class(Class::Solid);
    let OwnerReference { uid, .. } = node.owner_references().take(CLASSIFIED_OWNERS_MAX).find(is_solid)?;
    let target = state.target(&state.graph().get(&Uid::new(&uid))?.coordinate())?;
    Some((uid, target))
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

fn keeps_owner(malformed: &Coordinate) -> String {
    format!("{malformed} is malformed and keeps its owner")
}

fn stays(owner: &Coordinate, Wait { delay, reason }: Wait) -> OrphanStep {
    OrphanStep::Done(Outcome::RetryAfter(delay, format!("{owner} stays: {reason}")))
}

/// Removes the references to an orphaning owner from one dependent (O1, D12). The same patch also removes references to
/// owners that are absent or in foreground deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleaseAttempt {
    dependent: Coordinate,
    owner: Uid,
    /// Whether the graph had the owner reference when the attempt was created.
    was_owned: bool,
    /// The epoch in which this attempt was created. The attempt ends if the API server is restored after that (S7).
    evidence: Evidence,
    stage: ReleaseStage,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ReleaseStage {
    Start,
    /// A nested attempt checks the other owners. In one patch, it removes the references to owners that are absent, in
    /// foreground deletion or orphaning. Its DELETE requests are never sent.
    CheckOwners(Box<DeleteAttempt>),
    /// Reads one of the dependent's other owners, because there are too many to check them all.
    ConfirmOwner {
        owner_uid: String,
        patch: Box<PatchAttempt>,
        /// The first request of `patch`, which is sent if the owner exists. It is built before the read, so it cannot
        /// remove the reference to an owner that starts orphaning in the meantime.
        request: Box<Request>,
    },
    Patch(Box<PatchAttempt>),
}

impl ReleaseAttempt {
    /// The dependent's UID.
    pub fn uid(&self) -> &Uid {
        &self.dependent.uid
    }

    /// The owner's UID.
    pub fn owner(&self) -> &Uid {
        &self.owner
    }

    /// Works like [`DeleteAttempt::needs_owner_references`].
    pub fn needs_owner_references(&self) -> bool {
        match &self.stage {
            ReleaseStage::CheckOwners(attempt) => attempt.needs_owner_references(),
            ReleaseStage::ConfirmOwner { .. } => false,
            ReleaseStage::Start | ReleaseStage::Patch(_) => true,
        }
    }

    /// Works like [`DeleteAttempt::step`]. Any [`Outcome::Forget`] is a success. After [`Outcome::Enqueue`], the caller
    /// must add the dependent to the attempt-to-delete queue.
    pub fn step(&mut self, state: &mut State, now: Duration, reply: Option<Reply>) -> Step {
        state.begin_step(now, reply.as_ref());
        if state.clock.is_void(self.evidence) {
            return retry(EVIDENCE_VOID);
        }
        // Stop if the owner's policy has changed. Otherwise `CheckOwners` could count this owner as one that keeps the
        // dependent alive.
        if !self.is_owner_orphaning(state) && !state.owners.is_uid_orphaned(&self.owner) {
            return retry(POLICY_CHANGED);
        }
        if let Some(outcome) = unprocessed(reply.as_ref()) {
            return Step::Done(outcome);
        }
        if state.graph().get(self.uid()).is_some_and(Node::is_malformed)
            && !state.is_impossible(&self.dependent)
        {
            // A malformed dependent is never patched (S9), so the owner must wait. If the owner were removed now, the
            // dependent could later be garbage collected.
            return Step::Done(Outcome::RetryAfter(MALFORMED_RETRY, keeps_owner(&self.dependent)));
        }
        match std::mem::replace(&mut self.stage, ReleaseStage::Start) {
            ReleaseStage::Start => self.start(state),
            ReleaseStage::CheckOwners(attempt) => self.check_owners(state, attempt, reply),
            ReleaseStage::ConfirmOwner { owner_uid, patch, request } => {
                if !reply.is_some_and(|reply| is_solid_owner(&reply, &owner_uid)) {
                    return retry("a read has not confirmed that its other owner exists");
                }
                self.stage = ReleaseStage::Patch(patch);
                Step::Call(*request)
            }
            // The graph is stale, so the dependent may have other owners after all.
            ReleaseStage::Patch(patch) if patch.shows_stale_graph(reply.as_ref()) => self.start_check(state),
            ReleaseStage::Patch(patch) => self.patch(state, patch, reply),
        }
    }

    /// Whether the graph shows that the owner is orphaning this dependent.
    fn is_owner_orphaning(&self, state: &State) -> bool {
        state.is_orphaning(&self.owner, &self.dependent.namespace)
    }

    /// Decides whether to check the other owners first, or to patch without reading the dependent. This is decided as
    /// late as possible, because the other owners can change their policy while this attempt waits in its batch.
    fn start(&mut self, state: &mut State) -> Step {
        // Version 0 means that the graph has no usable resourceVersion. The patch would then have no precondition that
        // detects a stale graph, so the dependent must be read first.
        let needs_check =
            |node: &Node<'_>| node.version() == 0 || !has_many_owners(*node) && has_other_owners(*node);
        let node = state.graph().get(self.uid()).filter(|node| self.was_owned && !needs_check(node));
        match node.map(Node::version) {
            // The graph may be stale, so its resourceVersion is a precondition of the patch.
            Some(version) => self.start_patch(state, self.orphaning_owners(state), Some(version)),
            None => self.start_check(state),
        }
    }

    fn start_check(&mut self, state: &mut State) -> Step {
        match DeleteAttempt::before_release(state, self.dependent.clone()) {
            Some(attempt) => self.check_owners(state, Box::new(attempt), None),
            None => self.without_target(state),
        }
    }

    fn check_owners(
        &mut self,
        state: &mut State,
        mut attempt: Box<DeleteAttempt>,
        reply: Option<Reply>,
    ) -> Step {
        match attempt.step(state, state.now(), reply) {
            Step::Call(Request::Delete { .. }) => retry(POLICY_CHANGED),
            // The check could not resolve an owner reference, and the graph no longer shows this attempt's owner as
            // orphaning. The unresolved reference may be the one to this owner. Retry instead of removing it, because
            // the removal could get the dependent garbage collected.
            Step::Done(Outcome::WaitForKind { .. } | Outcome::Forget(Why::UnresolvableOwner))
                if !self.is_owner_orphaning(state) =>
            {
                retry(POLICY_CHANGED)
            }
            Step::Call(request) => {
                self.stage = ReleaseStage::CheckOwners(attempt);
                Step::Call(request)
            }
            step @ Step::Done(Outcome::Forget(Why::ReferencesRemoved(_)))
                if state.owners.is_uid_orphaned(&self.owner) =>
            {
                step
            }
            step @ Step::Done(Outcome::Retry(_) | Outcome::RetryAfter(..)) => step,
            // The check found an existing owner that keeps the dependent alive, but that owner may have been deleted
            // since. So remove only the reference to this attempt's owner. The release for each other orphaning owner
            // must do its own check.
            Step::Done(_) if attempt.has_solid_owner() => {
                self.start_patch(state, OrphaningOwners::only(self.owner.clone()), None)
            }
            Step::Done(_) => self.start_patch(state, self.orphaning_owners(state), None),
        }
    }

    fn orphaning_owners(&self, state: &State) -> OrphaningOwners {
        OrphaningOwners::all(state, self.owner.clone(), &self.dependent)
    }

    /// Begins to remove the references to `owners`. `version` is the dependent's resourceVersion in the graph. If it is
    /// set, the patch applies only to that version, so a stale graph causes a conflict.
    fn start_patch(&mut self, state: &mut State, owners: OrphaningOwners, version: Option<u64>) -> Step {
        if self.was_owned && is_owned(state, self.uid(), &self.owner) == Some(false) {
            // The patch for another owner has already removed the reference.
            return forget(Why::ReferencesRemoved(0));
        }
        let Some(mut patch) = PatchAttempt::new(state, self.dependent.clone(), Change::RemoveOwners(owners))
        else {
            return self.without_target(state);
        };
        // If the dependent has too many owners for `CheckOwners`, look them up in the graph instead.
        let unchecked =
            state.graph().get(self.uid()).filter(|it| has_many_owners(*it) && has_other_owners(*it));
        if unchecked.is_some_and(|node| has_many_lost_owners(state, node, &self.owner)) {
            return Step::Done(Outcome::Enqueue(vec![self.uid().clone()]));
        }
        patch.graph_version = version;
        let Some((owner_uid, target)) = unchecked.and_then(|node| solid_one_of_many_owners(state, node))
        else {
            return self.patch(state, Box::new(patch), None);
        };
        let request = Box::new(patch.first_request(state));
        self.stage = ReleaseStage::ConfirmOwner { owner_uid, patch: Box::new(patch), request };
        Step::Call(Request::Read(target))
    }

    fn patch(&mut self, state: &mut State, mut patch: Box<PatchAttempt>, reply: Option<Reply>) -> Step {
        let step = patch.step(state, state.evidence(), |_| None, reply);
        self.stage = ReleaseStage::Patch(patch);
        match step {
            // A dependent that is gone counts as released (O1). Its watch will remove it from the graph.
            Step::Done(Outcome::Found(_)) => forget(Why::Gone),
            step => step,
        }
    }

    /// Ends the attempt for a dependent that no request can reach.
    fn without_target(&self, state: &mut State) -> Step {
        if state.is_impossible(&self.dependent) {
            // Skip a dependent whose name cannot be used in a request, such as a Role with a very long name. This is
            // safe, because the garbage collector cannot delete it either.
            return forget(Why::ReferencesRemoved(0));
        }
        // Queue the owner, because it is the owner's attempt that must run when the kind is served again.
        state.wait_for_kind(&self.owner, &self.dependent.api_version, &self.dependent.kind)
    }
}

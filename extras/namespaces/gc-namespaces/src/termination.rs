//! The deletion of one namespace.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Request, valid_until};
use gc_graph::Uid;
use serde::{Deserialize, Serialize};

use crate::conditions::{conditions, merge};
use crate::{Listing, Namespace, NamespacedKinds};

/// The namespace is read again before more deletions if the last read is older than this.
const READ_AGAIN_AFTER: Duration = Duration::from_secs(2);
/// The maximum number of deletions in one step. A server that is not overloaded handles this many within
/// [`gc_api::PROOF_AGE_MAX`].
const DELETIONS_AT_ONCE: usize = 200;
/// The maximum number of list-and-delete rounds in one attempt, so that other namespaces get their turn.
const ROUNDS_MAX: u32 = 10;
/// The bounds of the retry delay, which is an eighth of the time that the namespace has been terminating. For
/// comparison, kube-controller-manager waits up to a minute.
const DELAY_MIN: Duration = Duration::from_millis(100);
const DELAY_MAX: Duration = Duration::from_secs(30);
/// The delay before the namespace is read again after a 404. A single 404 can be wrong (kubernetes#98471), so a second
/// read must confirm it.
const ABSENCE_CONFIRMED_AFTER: Duration = Duration::from_secs(2);
/// While objects remain in the namespace, all kinds are relisted periodically, to find objects that were created late
/// (for example because of a slow webhook). The interval is an eighth of the time that the namespace has been
/// terminating, but at least this long.
const LIST_ALL_AFTER: Duration = Duration::from_secs(60);

/// The next step of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Read the namespace, with a quorum read. The reply is [`Reply::Namespace`].
    Read,
    /// Run discovery. Do not use a cached result from before this step, because it could lack a new kind. The reply is
    /// [`Reply::Kinds`].
    FindKinds,
    /// List each of these resources in the namespace. The reply is [`Reply::Listed`].
    List(Vec<Arc<ApiResource>>),
    /// Send these deletions and patches in any order. The `Duration` is a deadline, after which no more of them may be
    /// sent. The reply is [`Reply::Deleted`].
    Delete(Vec<Request>, Duration),
    /// Update the namespace's `status` subresource with this object. The reply is [`Reply::Namespace`].
    UpdateStatus(Namespace),
    /// Update the namespace's `finalize` subresource with this object. The reply is [`Reply::Namespace`].
    Finalize(Namespace),
    /// The attempt has ended.
    Done(Outcome),
}

/// Recordings store this text, and a replay compares it.
impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read => f.write_str("read it"),
            Self::FindKinds => f.write_str("find the kinds that it can contain"),
            Self::List(resources) => write!(f, "list {} resources", resources.len()),
            Self::Delete(requests, _) => {
                f.write_str(&requests.iter().map(Request::to_string).collect::<Vec<_>>().join("; "))
            }
            Self::UpdateStatus(_) => f.write_str("update its conditions"),
            Self::Finalize(_) => f.write_str("remove its finalizer"),
            Self::Done(Outcome::Finalized) => f.write_str("result: finalized"),
            Self::Done(Outcome::NotTerminating) => f.write_str("result: it is not terminating"),
            Self::Done(Outcome::Wait(_, reason)) => write!(f, "result: it stays: {reason}"),
        }
    }
}

/// The reply to a [`Step`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The namespace as it was read, or as it is after the update.
    Namespace(Namespace),
    /// The kinds that exist.
    Kinds(NamespacedKinds),
    /// One list for each resource.
    Listed(Vec<Listing>),
    /// Each request that was sent, with its reply.
    Deleted(Vec<(Request, gc_api::Reply)>),
    /// 404 with a Status that names the namespace.
    NotFound,
    /// Any other error. It does not show whether the namespace exists.
    Failed(String),
}

/// The result of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The namespace was empty, and its finalizer is removed.
    Finalized,
    /// The namespace is gone, was recreated, is not terminating, or no longer has the finalizer `kubernetes`.
    NotTerminating,
    /// Begin the next attempt after this delay, for this reason.
    Wait(Duration, String),
}

/// What happens after the namespace was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AfterRead {
    Begin,
    Delete,
    Report,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    Read(AfterRead),
    /// Lists only the resources that still had objects after the last attempt.
    ListLeftover,
    FindKinds,
    List,
    Delete,
    UpdateStatus,
    Finalize,
}

/// The deletion of one namespace, in one or more attempts. Call [`Termination::step`] with `None` to begin an attempt,
/// and then with the reply to each step, until it returns [`Step::Done`]. A `Termination` can be serialized between two
/// attempts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Termination {
    name: String,
    uid: Uid,
    finalize_delay: Duration,
    /// When the namespace was first read as terminating.
    since: Option<Duration>,
    /// The lists that still had objects in the last attempt. Empty if an error or a missing kind also blocked the
    /// namespace. Later attempts usually relist only these resources, because new objects are rare in a terminating
    /// namespace.
    leftover: Vec<Listing>,
    /// When [`Step::FindKinds`] was last returned. All lists in `attempt` began after this time.
    began_at: Duration,
    #[serde(skip)]
    stage: Stage,
    /// Whether the last read of the namespace returned 404. An update that returns 404 does not count, because that 404
    /// can come from a webhook.
    is_absent: bool,
    /// When the last step was returned.
    requested_at: Duration,
    /// The namespace as last read, and when the read was requested.
    #[serde(skip)]
    read: Option<(Namespace, Duration)>,
    #[serde(skip)]
    attempt: Attempt,
}

/// What the current attempt has learned.
#[derive(Clone, Debug, Default)]
struct Attempt {
    kinds: NamespacedKinds,
    /// The latest list of each resource, by the resource's name.
    listings: BTreeMap<String, Listing>,
    deletions: Vec<Request>,
    rounds: u32,
    failures: Vec<String>,
}

impl Termination {
    /// Creates the state machine that deletes the namespace `name`. The namespace is not finalized before
    /// `finalize_delay` has passed, because an API server that has not seen the deletion yet can still create objects
    /// in the namespace.
    pub fn new(name: &str, uid: Uid, finalize_delay: Duration) -> Termination {
        Termination { name: name.to_owned(), uid, finalize_delay, ..Termination::default() }
    }

    /// The name of the namespace.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Processes the reply to the last step and returns the next step. `now` is the time since the Unix epoch, and must
    /// never decrease.
    pub fn step(&mut self, now: Duration, reply: Option<Reply>) -> Step {
        let stage = std::mem::take(&mut self.stage);
        let step = match (stage, reply) {
            (Stage::Start, _) => self.read_again(AfterRead::Begin),
            (Stage::Read(next), Some(Reply::Namespace(namespace))) => {
                self.namespace_read(now, namespace, next)
            }
            (Stage::ListLeftover, Some(Reply::Listed(listings))) => self.leftover_listed(now, &listings),
            (Stage::FindKinds, Some(Reply::Kinds(kinds))) => self.kinds_found(kinds),
            (Stage::List, Some(Reply::Listed(listings))) => self.listed(listings),
            (Stage::Delete, Some(Reply::Deleted(replies))) => self.deleted(now, replies),
            (Stage::UpdateStatus, Some(Reply::Namespace(namespace))) => match self.check(now, namespace) {
                Some(outcome) => Step::Done(outcome),
                None => self.finalize(now),
            },
            (Stage::Finalize, Some(Reply::Namespace(_))) => Step::Done(Outcome::Finalized),
            (Stage::Read(_), Some(Reply::NotFound)) if self.is_absent => Step::Done(Outcome::NotTerminating),
            (stage, Some(Reply::NotFound)) => {
                self.is_absent = matches!(stage, Stage::Read(_));
                let reason = "the API server says that it does not exist".into();
                Step::Done(Outcome::Wait(ABSENCE_CONFIRMED_AFTER, reason))
            }
            (_, Some(Reply::Failed(reason))) => self.wait(now, reason),
            (stage, _) => self.wait(now, format!("the reply does not fit the step {stage:?}")),
        };
        self.requested_at = now;
        if let Step::Done(_) = step {
            // Free the attempt's memory, because many namespaces can wait a long time for their next attempt.
            (self.read, self.attempt) = (None, Attempt::default());
        }
        step
    }

    fn read_again(&mut self, next: AfterRead) -> Step {
        self.stage = Stage::Read(next);
        Step::Read
    }

    fn wait(&self, now: Duration, reason: String) -> Step {
        Step::Done(Outcome::Wait((self.age(now) / 8).clamp(DELAY_MIN, DELAY_MAX), reason))
    }

    /// The time since the namespace was first read as terminating.
    fn age(&self, now: Duration) -> Duration {
        now.saturating_sub(self.since.unwrap_or(now))
    }

    /// Stores a namespace that was just read or updated. If the namespace was recreated or is not terminating, returns
    /// the outcome that ends the attempt instead.
    fn check(&mut self, now: Duration, namespace: Namespace) -> Option<Outcome> {
        let is_same = namespace.name() == self.name && Uid::new(namespace.uid()) == self.uid;
        if !is_same || !namespace.is_terminating() {
            return Some(Outcome::NotTerminating);
        }
        self.is_absent = false;
        self.since.get_or_insert(now);
        self.read = Some((namespace, self.requested_at));
        None
    }

    fn namespace_read(&mut self, now: Duration, namespace: Namespace, next: AfterRead) -> Step {
        if let Some(outcome) = self.check(now, namespace) {
            return Step::Done(outcome);
        }
        match next {
            AfterRead::Begin if self.leftover.is_empty() || self.must_list_all(now) => self.find_kinds(now),
            AfterRead::Begin => {
                self.stage = Stage::ListLeftover;
                Step::List(self.leftover.iter().map(|listing| Arc::clone(&listing.resource)).collect())
            }
            AfterRead::Delete => self.delete(now),
            AfterRead::Report => self.report(now),
        }
    }

    /// The time by which all API servers should have seen the deletion. The final lists must not begin earlier (N5).
    fn finalize_at(&self, now: Duration) -> Duration {
        self.since.unwrap_or(now) + self.finalize_delay
    }

    fn must_list_all(&self, now: Duration) -> bool {
        let finalize_at = self.finalize_at(now);
        let pause = (self.age(now) / 8).max(LIST_ALL_AFTER);
        finalize_at <= now && (self.began_at < finalize_at || self.began_at + pause <= now)
    }

    fn find_kinds(&mut self, now: Duration) -> Step {
        self.leftover.clear();
        self.began_at = now;
        self.stage = Stage::FindKinds;
        Step::FindKinds
    }

    fn leftover_listed(&mut self, now: Duration, listings: &[Listing]) -> Step {
        if self.leftover.iter().all(|listing| listings.contains(listing)) {
            return self.wait(now, "its remaining objects have not changed".into());
        }
        self.find_kinds(now)
    }

    fn kinds_found(&mut self, kinds: NamespacedKinds) -> Step {
        self.attempt.kinds = kinds;
        let pods: Vec<_> = self.attempt.kinds.resources.iter().filter(|it| is_pods(it)).cloned().collect();
        if pods.is_empty() { self.pods_are_gone() } else { self.list(pods) }
    }

    fn list(&mut self, resources: Vec<Arc<ApiResource>>) -> Step {
        self.stage = Stage::List;
        Step::List(resources)
    }

    /// N2: other objects are deleted after all pods are gone, because pods may depend on them, for example on a
    /// NetworkPolicy.
    fn pods_are_gone(&mut self) -> Step {
        if self.attempt.kinds.is_core_missing() {
            return self.read_again(AfterRead::Report);
        }
        let others: Vec<_> = self.attempt.kinds.resources.iter().filter(|it| !is_pods(it)).cloned().collect();
        if others.is_empty() { self.read_again(AfterRead::Report) } else { self.list(others) }
    }

    fn listed(&mut self, listings: Vec<Listing>) -> Step {
        let were_pods = listings.iter().any(|listing| is_pods(&listing.resource));
        for mut listing in listings {
            self.attempt.deletions.append(&mut listing.deletions);
            self.attempt.listings.insert(listing.resource.to_string(), listing);
        }
        let can_delete = self.attempt.failures.is_empty() && self.attempt.rounds < ROUNDS_MAX;
        if !self.attempt.deletions.is_empty() && can_delete {
            self.attempt.rounds += 1;
            // Read the namespace again before deleting. This proves that the listed objects do not belong to a new
            // namespace with the same name (N3).
            return self.read_again(AfterRead::Delete);
        }
        self.attempt.deletions.clear();
        if were_pods && self.attempt.is_empty(is_pods) {
            return self.pods_are_gone();
        }
        self.read_again(AfterRead::Report)
    }

    /// Returns the next batch of deletions, unless the last read of the namespace is too old (N3). A restore from a
    /// backup may have undone the deletion of the namespace since then (S7).
    fn delete(&mut self, now: Duration) -> Step {
        let deadline = valid_until(self.read_at());
        if deadline <= now {
            return self.wait_for_faster_answers(now);
        }
        self.stage = Stage::Delete;
        let first = self.attempt.deletions.len().saturating_sub(DELETIONS_AT_ONCE);
        Step::Delete(self.attempt.deletions.split_off(first), deadline)
    }

    fn read_at(&self) -> Duration {
        self.read.as_ref().map_or(Duration::ZERO, |(_, read_at)| *read_at)
    }

    fn wait_for_faster_answers(&self, now: Duration) -> Step {
        self.wait(now, "the API server answers too slowly".into())
    }

    fn deleted(&mut self, now: Duration, replies: Vec<(Request, gc_api::Reply)>) -> Step {
        use gc_api::Reply::{Conflict, Deleted, NotFound, Object};
        for (request, reply) in replies {
            // 404 and 409 are not failures: the next list shows whether the object is gone.
            if !matches!(reply, Deleted | Object(_) | NotFound { .. } | Conflict) {
                let reason = gc_api::Reply::describe(Some(reply));
                self.attempt.failures.push(format!("{}: {reason}", request.target()));
            }
        }
        if !self.attempt.deletions.is_empty() {
            let is_recent = now.saturating_sub(self.read_at()) < READ_AGAIN_AFTER;
            return if is_recent { self.delete(now) } else { self.read_again(AfterRead::Delete) };
        }
        let with_objects = self.attempt.listings.values().filter(|listing| listing.count != 0);
        let with_objects = with_objects.map(|listing| Arc::clone(&listing.resource)).collect();
        self.list(with_objects)
    }

    /// N4: updates the status conditions that explain why the namespace still exists.
    fn report(&mut self, now: Duration) -> Step {
        let Some((namespace, _)) = &self.read else { return self.wait(now, "it was not read".into()) };
        let failures = self.attempt.failures();
        let conditions = conditions(&self.attempt.kinds, &self.attempt.listings, &failures);
        match merge(namespace.conditions(), &conditions, now) {
            Some(conditions) => {
                let namespace = namespace.with_conditions(conditions);
                self.stage = Stage::UpdateStatus;
                Step::UpdateStatus(namespace)
            }
            None => self.finalize(now),
        }
    }

    /// N5: finalizes the namespace only if the list of every kind was empty, and began no earlier than `finalize_at`.
    fn finalize(&mut self, now: Duration) -> Step {
        let Attempt { kinds, listings, .. } = &self.attempt;
        let failures = self.attempt.failures();
        let missing = kinds.missing_definitions().len() + kinds.missing_versions.len();
        let remaining: Vec<_> = listings.values().filter(|listing| listing.count != 0).cloned().collect();
        if let Some(failure) = failures.first() {
            return self.wait(now, format!("its contents cannot be deleted: {failure}"));
        }
        if missing != 0 {
            return self.wait(now, format!("{missing} kinds or API versions cannot be discovered"));
        }
        if let Some(Listing { resource, count, .. }) = remaining.first() {
            let reason = format!("{count} {resource} remain");
            self.leftover = remaining;
            return self.wait(now, reason);
        }
        if !self.attempt.is_empty(|_| true) {
            return self.wait(now, "not all kinds were listed".into());
        }
        let finalize_at = self.finalize_at(now);
        if self.began_at < finalize_at {
            let reason = "other API servers may not have seen its deletion yet".into();
            return Step::Done(Outcome::Wait(finalize_at.saturating_sub(now), reason));
        }
        match &self.read {
            Some((namespace, read_at)) if now < valid_until(*read_at) => {
                self.stage = Stage::Finalize;
                Step::Finalize(namespace.finalized())
            }
            _ => self.wait_for_faster_answers(now),
        }
    }
}

impl Attempt {
    /// Whether all resources that `is_wanted` selects were listed successfully and are empty.
    fn is_empty(&self, is_wanted: impl Fn(&ApiResource) -> bool) -> bool {
        self.kinds.resources.iter().filter(|resource| is_wanted(resource)).all(|resource| {
            let listing = self.listings.get(&resource.to_string());
            listing.is_some_and(|listing| listing.count == 0 && listing.failure.is_none())
        })
    }

    fn failures(&self) -> Vec<String> {
        let lists = self.listings.values().filter_map(|listing| listing.failure.clone());
        self.failures.iter().cloned().chain(lists).collect()
    }
}

fn is_pods(resource: &ApiResource) -> bool {
    resource.group.is_empty() && resource.resource == "pods"
}

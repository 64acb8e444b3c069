//! The facts about a cluster that a diagnosis reads, and the loop that gathers them.
//!
//! A diagnosis is a pure function of [`Facts`]. If it needs a fact that is missing, it notes the question and goes on
//! without the fact. [`Facts::gather`] has the caller answer these questions, and runs the diagnosis again.

mod annotations;
mod collected;
mod entries;
mod kind;
mod leftovers;
mod losses;
mod mask;
mod question;
mod redact;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

pub(crate) use self::annotations::is_pause;
pub(crate) use self::redact::{DISK_FIELD, DRIVER_OBJECT_FIELD, EXPOSED_FIELD, REUSE_FIELD};
pub use collected::{Collected, Ownership, WaitingOwner};
use gc_api::json::Json;
use gc_api::{ApiResource, ObjectExt, ObjectId};
use gc_core::cascades::HeldWithData;
pub(crate) use kind::Kind;
pub use leftovers::Leftovers;
pub(crate) use losses::CLAIMS;
pub use losses::{Deletion, Loss, Losses};
pub(crate) use question::ANY_FAILURE;
pub use question::{Answer, Group, Holders, OwnerClass, Owners, Question, Reason};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Each round follows a trail one step further. The limit only ends a diagnosis of a cluster that keeps changing.
const ROUNDS_MAX: usize = 60;

/// What is known about a cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Facts {
    /// The API server's time, in seconds since the Unix epoch.
    now: i64,
    kinds: Vec<Kind>,
    /// The `--namespaces` of gc-daemon. Empty if it has none, or was not asked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) daemon_namespaces: Vec<String>,
    /// The namespace and the name of gc-daemon's Lease, as far as the user has given them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) daemon_lease: Option<(String, String)>,
    /// The holds that gc-daemon has named. Empty if it was not asked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) daemon_holds: Vec<HeldWithData>,
    #[serde(skip)]
    pub(crate) has_full_lease: Cell<bool>,
    #[serde(skip)]
    seeks_workloads_since_s: Cell<Option<i64>>,
    /// False for a snapshot that has only the facts about whole groups, and not those about each object.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) covers_each_object: bool,
    /// False for the facts of a snapshot.
    #[serde(skip)]
    is_live: bool,
    #[serde(with = "pairs")]
    answers: BTreeMap<Question, Answer>,
    #[serde(skip)]
    open: RefCell<BTreeSet<Question>>,
    /// The results of [`Facts::filter_once`] since the last answer was recorded.
    #[serde(skip)]
    filtered: RefCell<BTreeMap<String, Vec<usize>>>,
}

/// Why a fact is not known. Only `Absent` says something about the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    Absent,
    Forbidden,
    Unread,
}

impl Facts {
    /// No facts yet about a cluster that serves `resources`. `now_s` is its time in seconds since the Unix epoch.
    pub fn new<'a>(now_s: i64, resources: impl IntoIterator<Item = &'a ApiResource>) -> Facts {
        let kinds = resources.into_iter().filter(|it| it.preferred).map(|it| Kind {
            group: it.group.clone(),
            version: it.version.clone(),
            kind: it.kind.clone(),
            plural: it.resource.clone(),
            namespaced: it.namespaced,
        });
        Facts {
            now: now_s,
            kinds: kinds.collect(),
            is_live: true,
            covers_each_object: true,
            ..Facts::default()
        }
    }

    /// Runs `diagnose` until it has no more open questions, and returns its last result. `ask` returns one answer for
    /// each question, in the same order.
    pub fn gather<T>(
        &mut self,
        mut ask: impl FnMut(&[Question]) -> Vec<Answer>,
        diagnose: impl Fn(&Facts) -> T,
    ) -> T {
        for _ in 0..ROUNDS_MAX {
            let result = diagnose(self);
            let questions = self.take_open_questions();
            if questions.is_empty() {
                return result;
            }
            let answers = ask(&questions);
            questions.into_iter().zip(answers).for_each(|(question, answer)| self.record(question, answer));
        }
        diagnose(self)
    }

    /// The questions that were asked since the last call, and have no answer.
    pub fn take_open_questions(&self) -> Vec<Question> {
        self.open.take().into_iter().collect()
    }

    /// Stores an answer, without the fields that can contain credentials.
    pub fn record(&mut self, question: Question, mut answer: Answer) {
        redact::redact(&question, &mut answer, &self.kinds);
        self.answers.insert(question, answer);
        self.filtered.get_mut().clear();
    }

    /// Filters a long list of facts, which many objects would otherwise each do again. `key` must determine both `list`
    /// and `is_wanted`. The latter must ask no question, because it does not always run.
    pub(crate) fn filter_once<'a>(
        &self,
        key: String,
        list: &[&'a Value],
        is_wanted: impl Fn(&'a Value) -> bool,
    ) -> Vec<&'a Value> {
        let known = self.filtered.borrow().get(&key).cloned();
        let positions = known.unwrap_or_else(|| (0..list.len()).filter(|at| is_wanted(list[*at])).collect());
        let wanted = positions.iter().filter_map(|at| list.get(*at).copied()).collect();
        self.filtered.borrow_mut().insert(key, positions);
        wanted
    }

    /// Stores the patterns of gc-daemon's `--namespaces`.
    pub fn record_daemon_namespaces(&mut self, patterns: Vec<String>) {
        self.daemon_namespaces = patterns;
    }

    /// Stores where the user says that gc-daemon's Lease is. An empty text leaves that part to a search.
    pub fn record_daemon_lease(&mut self, (namespace, name): (&str, &str)) {
        self.daemon_lease = ((namespace, name) != ("", "")).then(|| (namespace.into(), name.into()));
    }

    /// Whether a diagnosis has looked for holds in a Lease that is full, so that it may have missed some.
    pub fn has_full_lease(&self) -> bool {
        self.has_full_lease.get()
    }

    /// If a diagnosis has found no workload for a controller, the time from which on a deleted one could be it. A search
    /// of the past is slow, so the caller decides whether to answer [`Question::DeletedWorkloads`] and to diagnose again.
    pub fn seeks_workloads_since_s(&self) -> Option<i64> {
        self.seeks_workloads_since_s.get()
    }

    /// The workloads that existed at `time_s`, and can have been deleted within `margin_s` of that time.
    pub(crate) fn workloads_deleted_around(&self, time_s: i64, margin_s: i64) -> Vec<&Value> {
        let (from_s, to_s) = (time_s.saturating_sub(margin_s), time_s.saturating_add(margin_s));
        self.seeks_workloads_since_s.update(|earlier| Some(earlier.map_or(from_s, |it| it.min(from_s))));
        let Some(Answer::Objects(all)) = self.answers.get(&Question::DeletedWorkloads) else {
            return Vec::new();
        };
        let fits = |workload: &&Value| {
            workload.created_s().is_none_or(|created_s| created_s <= time_s)
                && workload.deleted_s().is_some_and(|earliest_s| earliest_s <= to_s)
                && workload.grace_end_s().is_some_and(|latest_s| latest_s >= from_s)
        };
        all.iter().filter(fits).collect()
    }

    /// Stores the holds that gc-daemon itself names. They complete those of its Lease.
    pub fn record_daemon_holds(&mut self, holds: Vec<HeldWithData>) {
        self.daemon_holds = holds;
    }

    pub(crate) fn now_s(&self) -> i64 {
        self.now
    }

    /// The seconds since `time_s`.
    pub(crate) fn since(&self, time_s: i64) -> i64 {
        self.now.saturating_sub(time_s)
    }

    /// Whether `time_s` is known, and at least `limit_s` seconds ago.
    pub(crate) fn is_older(&self, time_s: Option<i64>, limit_s: i64) -> bool {
        time_s.is_some_and(|it| limit_s <= self.since(it))
    }

    pub(crate) fn ask(&self, question: Question) -> Option<&Answer> {
        let answer = self.answers.get(&question);
        if answer.is_none() {
            self.open.borrow_mut().insert(question);
        }
        answer
    }

    /// False for a question that a snapshot lacks. A rule that is newer than some snapshots checks this first.
    pub(crate) fn can_answer(&self, question: &Question) -> bool {
        self.is_live || self.answers.contains_key(question)
    }

    /// Like [`Facts::ask`], for an expensive question that the answers to earlier questions can make unnecessary.
    /// Questions of the same sort are asked together.
    pub(crate) fn ask_last(&self, question: Question) -> Option<&Answer> {
        let is_last = self.open.borrow().iter().all(|open| discriminant(open) == discriminant(&question));
        if is_last { self.ask(question) } else { self.answers.get(&question) }
    }

    /// Whether the API server says that the user may not send a request. A snapshot is complete without this answer.
    pub(crate) fn denies(&self, verb: &str, resource: &str, namespace: &str, name: &str) -> bool {
        let [verb, resource, namespace, name] = [verb, resource, namespace, name].map(String::from);
        let question = Question::Allowed { verb, resource, namespace, name };
        let can_ask = self.is_live && self.serves("selfsubjectaccessreviews.authorization.k8s.io");
        let answer = if can_ask { self.ask_last(question) } else { self.answers.get(&question) };
        answer == Some(&Answer::Allowed(false))
    }

    /// What the garbage collector deletes once `owners` are gone. A snapshot is complete without this answer.
    pub(crate) fn collected(&self, owners: Vec<ObjectId>) -> Option<&Collected> {
        let question = Question::Collected(owners);
        match if self.is_live { self.ask_last(question) } else { self.answers.get(&question) } {
            Some(Answer::Collected(collected)) => Some(collected),
            _ => None,
        }
    }

    /// What is left in a namespace that does not exist. A snapshot is complete without this answer.
    pub(crate) fn leftovers(&self, namespace: &str) -> Option<&Leftovers> {
        let question = Question::Leftovers(namespace.into());
        match if self.is_live { self.ask(question) } else { self.answers.get(&question) } {
            Some(Answer::Leftovers(leftovers)) => Some(leftovers),
            _ => None,
        }
    }

    pub(crate) fn kinds(&self) -> &[Kind] {
        &self.kinds
    }

    pub(crate) fn kind_of(&self, object: &ObjectId) -> Option<&Kind> {
        self.kinds.iter().find(|it| object.is(&it.group, &it.kind))
    }

    fn serves(&self, resource: &str) -> bool {
        let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
        self.kinds.iter().any(|it| it.plural == plural && it.group == group)
    }

    pub(crate) fn get(&self, resource: &str, namespace: &str, name: &str) -> Result<&Value, Missing> {
        if name.is_empty() || !self.serves(resource) {
            return Err(Missing::Unread);
        }
        let [resource, namespace, name] = [resource, namespace, name].map(String::from);
        self.objects(Question::Get { resource, namespace, name })?.first().ok_or(Missing::Unread)
    }

    /// Reads an object. Another object of the same name does not count.
    pub(crate) fn read(&self, id: &ObjectId) -> Result<&Value, Missing> {
        let kind = self.kind_of(id).ok_or(Missing::Unread)?;
        let object =
            self.get(&kind.resource(), if kind.namespaced { &id.namespace } else { "" }, &id.name)?;
        if id.uid.is_empty() || id.uid == object.uid() { Ok(object) } else { Err(Missing::Absent) }
    }

    /// Lists a resource. One that is not served has no objects.
    pub(crate) fn list(&self, resource: &str, namespace: &str) -> Result<&[Value], Missing> {
        self.select(resource, namespace, "", "")
    }

    pub(crate) fn select(
        &self,
        resource: &str,
        namespace: &str,
        labels: &str,
        fields: &str,
    ) -> Result<&[Value], Missing> {
        if !self.serves(resource) {
            return Ok(&[]);
        }
        let [resource, namespace, labels, fields] = [resource, namespace, labels, fields].map(String::from);
        self.objects(Question::List { resource, namespace, labels, fields })
    }

    /// Like [`Facts::select`], but a snapshot is complete without this answer.
    pub(crate) fn select_unless_replayed(
        &self,
        resource: &str,
        namespace: &str,
        labels: &str,
        fields: &str,
    ) -> Result<&[Value], Missing> {
        let [resource, namespace, labels, fields] = [resource, namespace, labels, fields].map(String::from);
        let question = Question::List { resource, namespace, labels, fields };
        if self.can_answer(&question) { self.objects(question) } else { Err(Missing::Unread) }
    }

    /// The objects with these labels, if they were listed. Asks no question.
    pub(crate) fn stored_list(&self, resource: &str, namespace: &str, labels: &str) -> Option<&[Value]> {
        let [resource, namespace, labels, fields] = [resource, namespace, labels, ""].map(String::from);
        match self.answers.get(&Question::List { resource, namespace, labels, fields })? {
            Answer::Objects(objects) => Some(objects),
            _ => None,
        }
    }

    fn objects(&self, question: Question) -> Result<&[Value], Missing> {
        match self.ask(question) {
            Some(Answer::Objects(objects)) => Ok(objects),
            Some(Answer::Absent) => Err(Missing::Absent),
            Some(Answer::Failed(403, _)) => Err(Missing::Forbidden),
            _ => Err(Missing::Unread),
        }
    }

    /// Reads some objects of a group, spread over its kinds and names. The oldest deletion is first.
    pub(crate) fn sample(&self, group: &Group) -> Vec<&Value> {
        let mut sample: Vec<&Value> = group.sampled().filter_map(|it| self.read(it).ok()).collect();
        sample.sort_by_key(|it| it.deleted_s().unwrap_or(i64::MAX));
        sample
    }

    /// Reads all objects of a small group, and the sample of a large one. The oldest deletion is first.
    pub(crate) fn examine(&self, group: &Group) -> Vec<&Value> {
        /// Each object costs about two requests.
        const EXAMINED_MAX: usize = 30;
        if !self.covers_each_object || EXAMINED_MAX < group.objects.len() {
            return self.sample(group);
        }
        let mut objects: Vec<&Value> = group.objects.iter().flat_map(|id| self.read(id)).collect();
        objects.sort_by_key(|object| (object.deleted_s().unwrap_or(i64::MAX), ObjectId::of(object)));
        objects
    }

    /// The namespace of this name, if it is being deleted. Nothing can be created in it.
    pub(crate) fn closed_namespace(&self, name: &str) -> Option<&Value> {
        self.get("namespaces", "", name).ok().filter(|it| it.is_terminating())
    }

    /// The owner that controls `object`, if it exists.
    pub(crate) fn controlling_owner(&self, object: &Value) -> Option<&Value> {
        self.owner(object, object.controller()?)
    }

    /// The owners whose foreground deletion waits for `object`.
    pub(crate) fn waiting_owners(&self, object: &Value) -> Vec<&Value> {
        let blocking = object.owners().iter().filter(|it| it["blockOwnerDeletion"] == true);
        let owners = blocking.filter_map(|reference| self.owner(object, reference));
        owners.filter(|it| it.is_terminating() && it.has_finalizer(gc_api::FOREGROUND_FINALIZER)).collect()
    }

    /// The owner that a reference of `object` names, if it exists.
    pub(crate) fn owner(&self, object: &Value, reference: &Value) -> Option<&Value> {
        let [api_version, kind, name, uid] =
            ["apiVersion", "kind", "name", "uid"].map(|it| reference.text(it));
        self.read(&ObjectId::new(api_version, kind, object.namespace(), name, uid)).ok()
    }
}

/// Stores a map as a list, because keys in JSON must be strings.
mod pairs {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(
        map: &BTreeMap<impl Serialize, impl Serialize>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(map)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>, K: Deserialize<'de> + Ord, V: Deserialize<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<K, V>, D::Error> {
        Ok(Vec::<(K, V)>::deserialize(deserializer)?.into_iter().collect())
    }
}

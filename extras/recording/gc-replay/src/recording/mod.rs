//! The lines of a recording, and their replay.

mod controllers;
mod stored;

use std::time::Duration;

use gc_api::{
    Discovery, FOREGROUND_FINALIZER, Finding, Malformed, MetaBatch, MetaRef, ORPHAN_FINALIZER, ObjectMeta,
    PROOF_AGE_MAX, Reply, Step, WatchEvent, quoted,
};
use gc_core::cascades::HeldCascade;
use gc_core::orphan_record::RecordEvent;
use gc_core::watches::{GraphBuilder, Input, MonitorId, Notice, Output};
use gc_core::{
    AttemptId, AttemptStep, Class, DeleteAttempt, FactSource, Options, OrphanAttempt, OrphanStep, OwnerFact,
    Reason, ReleaseAttempt, State, ttl,
};
use gc_graph::{Effect, Node, SourceId, Uid, Unobserved};
use hashbrown::{HashMap, HashSet};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

pub use controllers::ControllerInput;

/// The maximum number of owners that a replay prints for an object, which can have thousands.
const NAMED_OWNERS_MAX: usize = 10;

/// A line of a recording.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Line {
    /// When the entry was recorded, according to [`State::now`].
    pub at: Duration,
    /// The recorded call, or a part of the initial snapshot.
    #[serde(deserialize_with = "stored::read_entry")]
    pub what: Entry,
}

/// The content of a [`Line`]. Most variants record a call of the [`State`] or [`GraphBuilder`] method that they link
/// to, with its parameters.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the fields are the parameters of the named functions")]
pub enum Entry {
    /// The first line of each file. Entries for the contents of the graph follow.
    Start(Box<Start>),
    /// An object that was in the graph at the start of the file.
    Object { source: SourceId, api_version: String, kind: String, has_two_kinds: bool, meta: ObjectMeta },
    /// A virtual or absent owner that was in the graph at the start of the file; see [`gc_graph::Graph::unobserved`].
    Unobserved(Unobserved),
    /// [`GraphBuilder::handle_event`]
    Watch { monitor: MonitorId, received_at: Duration, event: WatchEvent<MetaBatch> },
    /// [`GraphBuilder::discovered`]
    Discovery(Discovery),
    /// [`GraphBuilder::definition_read`]
    Definition { name: String, resource_version: String, is_served: bool },
    /// [`GraphBuilder::api_services_listed`]
    ApiServices(Vec<(String, bool)>),
    /// [`GraphBuilder::first_lists_due`]
    FirstListsDue,
    /// [`GraphBuilder::could_not_collect`]
    CouldNotCollect,
    /// [`GraphBuilder::could_not_start`]
    CouldNotStart(MonitorId),
    /// [`State::apply`]
    Finding(Finding),
    /// [`State::recheck_cascades`]
    Releases(String),
    /// [`State::apply_record_event`]
    OrphanRecord(RecordEvent),
    /// [`State::inherit_cascades`]
    Inherited(Vec<HeldCascade>),
    /// [`State::set_options`]
    Options(Options),
    /// A decision about a finished job or a deleted namespace.
    Controller { input: Box<ControllerInput>, decision: String },
    /// A step of an attempt.
    Step(Box<AttemptStep>),
}

/// A snapshot of the state at the start of a file. The graph is serialized separately; see [`Start::graph`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Start {
    /// The version of the program that wrote the recording.
    pub version: String,
    /// The wall-clock time at which the state's clock was zero.
    started: String,
    /// Whether this file continues the previous file without a gap.
    pub continues: bool,
    state: State,
    builder: GraphBuilder,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lists: Vec<UnfinishedList>,
}

/// A list that was in progress at the start of a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct UnfinishedList {
    source: SourceId,
    /// The objects that the list has not shown yet. Its end deletes them.
    unlisted: Vec<Uid>,
}

impl Entry {
    /// Repeats the recorded call. It ignores `Start`, `Step` and `Controller`, which only [`Replay`] handles.
    pub fn apply(&self, state: &mut State, builder: &mut GraphBuilder, out: &mut Output) {
        let input = match self.clone() {
            Entry::Start(_) | Entry::Controller { .. } | Entry::Step(_) => return,
            Entry::Object { source, api_version, kind, has_two_kinds, meta } => {
                return meta.lend(&[], |meta| {
                    let mut seen = meta.observation(source, &api_version, &kind);
                    state.graph_to_restore().observe(&seen, &mut Vec::new());
                    if has_two_kinds {
                        (seen.source, seen.kind) = (SourceId(source.0 ^ 1), "");
                        state.graph_to_restore().observe(&seen, &mut Vec::new());
                    }
                });
            }
            Entry::Unobserved(owner) => return state.graph_to_restore().restore_unobserved(&owner),
            Entry::Watch { monitor, received_at, event } => Input::Watch { monitor, received_at, event },
            Entry::Discovery(discovery) => Input::Discovery(discovery),
            Entry::Definition { name, resource_version, is_served } => {
                Input::Definition { name, resource_version, is_served }
            }
            Entry::ApiServices(found) => Input::ApiServices(found),
            Entry::FirstListsDue => Input::FirstListsDue,
            Entry::CouldNotCollect => Input::CouldNotCollect,
            Entry::CouldNotStart(monitor) => Input::CouldNotStart(monitor),
            Entry::Finding(finding) => Input::Finding(finding),
            Entry::Releases(releases) => Input::Releases(releases),
            Entry::OrphanRecord(event) => Input::OrphanRecord(event),
            Entry::Inherited(cascades) => Input::Inherited(cascades),
            Entry::Options(options) => Input::Options(options),
        };
        state.apply_input(builder, &input, out);
    }
}

impl From<Input> for Entry {
    fn from(input: Input) -> Entry {
        match input {
            Input::Watch { monitor, received_at, event } => Entry::Watch { monitor, received_at, event },
            Input::Discovery(discovery) => Entry::Discovery(discovery),
            Input::Definition { name, resource_version, is_served } => {
                Entry::Definition { name, resource_version, is_served }
            }
            Input::ApiServices(found) => Entry::ApiServices(found),
            Input::FirstListsDue => Entry::FirstListsDue,
            Input::CouldNotCollect => Entry::CouldNotCollect,
            Input::CouldNotStart(monitor) => Entry::CouldNotStart(monitor),
            Input::Finding(finding) => Entry::Finding(finding),
            Input::Releases(releases) => Entry::Releases(releases),
            Input::Inherited(cascades) => Entry::Inherited(cascades),
            Input::Options(options) => Entry::Options(options),
            Input::OrphanRecord(event) => Entry::OrphanRecord(event),
        }
    }
}

impl Start {
    /// Creates a snapshot. `started` is the wall-clock time at which the state's clock was zero.
    pub fn new(started: &str, state: State, builder: GraphBuilder) -> Start {
        let version = env!("CARGO_PKG_VERSION").into();
        let graph = state.graph();
        let lists = graph
            .listing_sources()
            .map(|source| UnfinishedList {
                source,
                unlisted: graph.unlisted(source).map(Node::uid).collect(),
            })
            .collect();
        Start { version, started: started.into(), continues: false, state, builder, lists }
    }

    /// When the snapshot was taken, according to [`State::now`].
    pub fn now(&self) -> Duration {
        self.state.now()
    }

    /// The entries that describe the graph. In a recording, they follow the `Start` entry.
    pub fn graph(&self) -> impl Iterator<Item = Entry> {
        let graph = self.state.graph();
        let observed = graph.nodes().filter_map(|node| {
            let (api_version, kind) = (node.api_version().into(), node.kind().into());
            let meta = meta_of(node);
            Some(Entry::Object {
                source: node.source()?,
                api_version,
                kind,
                has_two_kinds: node.has_two_kinds(),
                meta,
            })
        });
        observed.chain(graph.unobserved().map(Entry::Unobserved))
    }
}

/// Reconstructs metadata from a node. The graph stores no finalizers except `orphan` and `foregroundDeletion`.
fn meta_of(node: Node<'_>) -> ObjectMeta {
    let finalizer = if node.is_orphaning() {
        Some(ORPHAN_FINALIZER)
    } else {
        (node.is_in_foreground_deletion() || node.has_policy_finalizer()).then_some(FOREGROUND_FINALIZER)
    };
    ObjectMeta {
        name: node.name().into(),
        namespace: node.namespace().into(),
        uid: node.uid().to_string(),
        resource_version: node.version().to_string(),
        being_deleted: node.is_being_deleted(),
        finalizers: finalizer.map(str::to_owned).into_iter().collect(),
        owner_references: node.owner_references().collect(),
        malformed: node.is_malformed().then_some(Malformed::TooLarge),
    }
}

/// Selects the objects whose history a [`Replay`] reports, by UID or by name. An empty `uid` or `name` is ignored.
#[derive(Clone, Debug, Default)]
pub struct Subject {
    /// The UID of the object.
    pub uid: String,
    /// The namespace in which `name` is matched.
    pub namespace: String,
    /// The name, which matches objects of any kind.
    pub name: String,
}

/// Replays a recording, and compares each replayed decision with the recorded one.
#[derive(Debug, Default)]
pub struct Replay {
    /// The number of replayed decisions.
    pub decisions: usize,
    /// The number of decisions that differ from the recorded ones.
    pub differences: usize,
    /// The number of decisions that could not be compared, because the recording lacks the start of an attempt. That is
    /// either the decision's own attempt, or a recent one that may have changed the caches.
    pub unknown: usize,
    subject: Subject,
    /// The UIDs of the objects that have matched `subject` so far.
    subjects: HashSet<Uid>,
    state: Option<State>,
    builder: GraphBuilder,
    /// The objects of [`UnfinishedList::unlisted`] whose entries have not been replayed yet.
    unlisted: HashSet<Uid>,
    started: Timestamp,
    deletes: HashMap<Uid, DeleteAttempt>,
    orphans: HashMap<Uid, OrphanAttempt>,
    releases: HashMap<(Uid, Uid), ReleaseAttempt>,
    jobs: HashMap<ttl::Job, ttl::Attempt>,
    terminations: HashMap<Uid, gc_namespaces::Termination>,
    /// The time of the current line.
    now: Duration,
    /// Until this time, a decision that differs from the recording counts as `unknown`. An attempt could not be
    /// replayed, so the caches may lack its results.
    unknown_until: Duration,
    story: Vec<String>,
}

impl Replay {
    /// Creates a replay that reports the history of the objects that `subject` selects.
    pub fn about(subject: Subject) -> Replay {
        let subjects = (!subject.uid.is_empty()).then(|| Uid::new(&subject.uid)).into_iter().collect();
        Replay { subject, subjects, ..Replay::default() }
    }

    /// Replays the next line. Returns messages about the subject, and about each decision that differs from the
    /// recording. The garbage collector's lines are ignored until the first [`Entry::Start`].
    pub fn apply(&mut self, line: Line) -> Vec<String> {
        let Line { at, what } = line;
        self.now = at;
        if let Entry::Start(start) = what {
            self.start(*start);
        } else if let Entry::Controller { input, decision } = what {
            self.repeat_controller(*input, &decision);
        } else if let Some(mut state) = self.state.take() {
            state.set_now(at);
            let mut output = Output::default();
            match &what {
                Entry::Object { meta, .. } => _ = meta.lend(&[], |meta| self.select(meta)),
                Entry::Watch { monitor, event, .. } => self.tell_event(&state, *monitor, event),
                Entry::Step(step) => self.step(&mut state, AttemptStep::clone(step)),
                _ => {}
            }
            what.apply(&mut state, &mut self.builder, &mut output);
            if let Entry::Object { meta, .. } = &what
                && let Some(uid) = self.unlisted.take(&Uid::new(&meta.uid))
            {
                state.graph_to_restore().restore_unlisted(&uid);
            }
            self.tell_output(&state, &output);
            self.state = Some(state);
        }
        std::mem::take(&mut self.story)
    }

    /// Returns the state after the last replayed line, so that the caller can continue from there.
    pub fn into_state(self) -> Option<(State, GraphBuilder)> {
        Some((self.state?, self.builder))
    }

    fn start(&mut self, mut start: Start) {
        self.unlisted.clear();
        for UnfinishedList { source, unlisted } in start.lists {
            start.state.graph_to_restore().begin_list(source);
            self.unlisted.extend(unlisted);
        }
        self.started = start.started.parse().unwrap_or_default();
        (self.state, self.builder) = (Some(start.state), start.builder);
        if !start.continues {
            (self.deletes, self.orphans, self.releases, self.jobs, self.terminations) = Default::default();
            self.unknown_until = Duration::ZERO;
        }
    }
}

/// Replay of attempts.
impl Replay {
    fn step(&mut self, state: &mut State, step: AttemptStep) {
        let (attempt, is_new, recorded) = (step.attempt.clone(), step.is_new, step.decision.clone());
        let answer = step.reply.as_ref().map(describe_reply);
        let is_restarted =
            is_new && matches!(&attempt, AttemptId::Delete(uid) if self.deletes.contains_key(uid));
        let replayed = self.repeat(state, step);
        let what = match &attempt {
            AttemptId::Delete(uid) => format!("gc-daemon checks whether to delete {}", name_of(state, uid)),
            AttemptId::Orphan(uid) => {
                format!("gc-daemon checks whether {} can go without its dependents", name_of(state, uid))
            }
            AttemptId::Release(owner, uid) => {
                format!("gc-daemon removes the owner {} from {}", name_of(state, owner), name_of(state, uid))
            }
        };
        if self.concerns(state, &attempt) {
            if is_restarted {
                self.tell("  gc-daemon has put off that request, for example because of --kube-api-qps");
            }
            if is_new {
                self.tell(&what);
            }
            answer.iter().for_each(|answer| self.tell(&format!("  answer: {answer}")));
            self.tell(&format!("  {recorded}"));
            self.tell_reason(state, &attempt);
        }
        self.decisions += 1;
        let is_same = replayed.as_ref() == Some(&recorded);
        if !is_same && (replayed.is_none() || state.now() <= self.unknown_until) {
            self.unknown += 1;
            self.unknown_until = state.now() + PROOF_AGE_MAX;
        } else if !is_same {
            self.differences += 1;
            let replayed = replayed.unwrap_or_default();
            self.tell(&format!("DIFFERENT: {what}; recorded: {recorded}; replayed: {replayed}"));
        }
        if !is_same {
            self.forget(&attempt);
        }
    }

    /// Returns the decision, or `None` if the recording does not have the beginning of the attempt.
    fn repeat(&mut self, state: &mut State, step: AttemptStep) -> Option<String> {
        let AttemptStep { attempt, is_new, sent_at, found, reply, .. } = step;
        let now = state.now();
        match attempt {
            AttemptId::Delete(uid) => {
                if is_new {
                    self.deletes.insert(uid.clone(), DeleteAttempt::new(uid.clone()));
                }
                let attempt = self.deletes.get_mut(&uid)?;
                sent_at.into_iter().for_each(|sent_at| attempt.was_sent_at(sent_at));
                let step = attempt.step(state, now, reply);
                if let Step::Done(_) = step {
                    self.deletes.remove(&uid);
                }
                Some(step.to_string())
            }
            AttemptId::Orphan(uid) => {
                if is_new {
                    self.orphans.insert(uid.clone(), OrphanAttempt::new(uid.clone()));
                }
                let attempt = self.orphans.get_mut(&uid)?;
                found.into_iter().for_each(|found| attempt.searched(found));
                let step = attempt.step(state, now, reply);
                let text = step.to_string();
                match step {
                    OrphanStep::Done(_) => _ = self.orphans.remove(&uid),
                    OrphanStep::Release(all) => {
                        self.releases.extend(all.into_iter().map(|it| ((uid.clone(), it.uid().clone()), it)));
                    }
                    _ => {}
                }
                Some(text)
            }
            AttemptId::Release(owner, uid) => {
                let key = (owner, uid);
                let step = self.releases.get_mut(&key)?.step(state, now, reply);
                let text = step.to_string();
                if let Step::Done(outcome) = step {
                    self.releases.remove(&key);
                    let owner = self.orphans.get_mut(&key.0);
                    owner.into_iter().for_each(|owner| owner.released(&key.1, outcome.clone()));
                }
                Some(text)
            }
        }
    }

    fn forget(&mut self, attempt: &AttemptId) {
        match attempt {
            AttemptId::Delete(uid) => _ = self.deletes.remove(uid),
            AttemptId::Orphan(uid) => _ = self.orphans.remove(uid),
            AttemptId::Release(owner, uid) => _ = self.releases.remove(&(owner.clone(), uid.clone())),
        }
    }
}

/// Human-readable output.
impl Replay {
    fn tell(&mut self, text: &str) {
        let at = SignedDuration::try_from(self.now).unwrap_or_default();
        let time = self.started.checked_add(at).unwrap_or(self.started);
        self.story.push(format!("{time:.3}  {text}"));
    }

    fn is_subject(&self, uid: &Uid, namespace: &str, name: &str) -> bool {
        let is_named = !name.is_empty() && name == self.subject.name && namespace == self.subject.namespace;
        is_named || self.subjects.contains(uid)
    }

    /// Whether `meta` matches the subject by name or UID. If so, its UID is remembered, because attempts and effects
    /// identify objects only by UID.
    fn select(&mut self, meta: &MetaRef<'_>) -> bool {
        let uid = Uid::new(meta.uid);
        let is_subject = self.is_subject(&uid, meta.namespace, meta.name);
        self.subjects.extend(is_subject.then_some(uid));
        is_subject
    }

    fn concerns(&self, state: &State, attempt: &AttemptId) -> bool {
        let is_subject = |uid| {
            let (namespace, name) = state.graph().get(uid).map_or(("", ""), |it| (it.namespace(), it.name()));
            self.is_subject(uid, namespace, name)
        };
        match attempt {
            AttemptId::Delete(uid) | AttemptId::Orphan(uid) => is_subject(uid),
            AttemptId::Release(owner, uid) => is_subject(owner) || is_subject(uid),
        }
    }

    /// Reports watch events of the subject and its owners.
    fn tell_event(&mut self, state: &State, monitor: MonitorId, event: &WatchEvent<MetaBatch>) {
        let Some(objects) = event.objects() else { return };
        let resource = self.builder.monitors().get(monitor).map(|monitor| monitor.resource.to_string());
        let Some(resource) = resource else { return };
        let subjects = self.subjects.iter().filter_map(|uid| state.graph().get(uid));
        let owners: HashSet<Uid> = subjects.flat_map(Node::owners).map(Node::uid).collect();
        objects.for_each(|meta| {
            let relation = if self.select(&meta) {
                ""
            } else if owners.contains(&Uid::new(meta.uid)) {
                "its owner "
            } else {
                return;
            };
            let MetaRef { namespace, name, uid, .. } = meta;
            let object = format!("{relation}{resource} {namespace}/{name} (UID {uid})");
            self.tell(&if let WatchEvent::Deleted(_) = event {
                format!("a watch shows that {object} is gone")
            } else {
                format!("a watch shows {object}: {}", describe_meta(&meta.to_owned()))
            });
        });
    }

    /// Reports when the subject is queued, and when garbage collection starts or pauses.
    fn tell_output(&mut self, state: &State, output: &Output) {
        for effect in &output.effects {
            match effect {
                Effect::AttemptToDelete(uid)
                | Effect::AttemptToDeleteRateLimited(uid)
                | Effect::AttemptToOrphan(uid)
                    if self.subjects.contains(uid) =>
                {
                    self.tell(&format!("{} is queued for a check", name_of(state, uid)));
                }
                _ => {}
            }
        }
        if self.subjects.is_empty() {
            return;
        }
        for notice in &output.notices {
            match notice {
                Notice::Collecting(why) => self.tell(&format!("deletions may begin: {why}")),
                Notice::PausedWithoutServer => self.tell("deletions pause: no API server responds"),
                Notice::PausedAfterRestore(..) => {
                    self.tell("deletions pause: the API server was restored from a backup");
                }
                _ => {}
            }
        }
    }

    /// If a delete attempt deletes or changes its object, reports what the attempt knows about each owner.
    fn tell_reason(&mut self, state: &State, attempt: &AttemptId) {
        let AttemptId::Delete(uid) = attempt else { return };
        let Some(Reason::Owners(owners, classes, facts)) = self.deletes.get(uid).map(DeleteAttempt::reason)
        else {
            return;
        };
        let known = owners.iter().zip(classes).zip(facts).take(NAMED_OWNERS_MAX);
        let lines: Vec<String> = known
            .map(|((owner, class), fact)| {
                let (kind, name) = (quoted(&owner.kind), quoted(&owner.name));
                if *fact == OwnerFact::UNREADABLE {
                    return format!("    owner {kind} {name} cannot be read, so it counts as existing");
                }
                let what = match class {
                    Class::Solid => "exists",
                    Class::Waiting => "is being deleted and waits for its dependents",
                    Class::Dangling => "does not exist",
                    Class::Orphaned => "was deleted without its dependents",
                };
                let source = match fact.source {
                    FactSource::Watch => "a watch",
                    FactSource::Read => "a read",
                    FactSource::Earlier => "an earlier event or read",
                };
                let age = state.now().saturating_sub(fact.since).as_millis();
                format!("    owner {kind} {name} {what}, according to {source} {age} ms ago")
            })
            .collect();
        lines.iter().for_each(|line| self.tell(line));
    }
}

fn name_of(state: &State, uid: &Uid) -> String {
    state.graph().get(uid).map_or_else(
        || format!("the object with UID {uid}"),
        |node| format!("{} {}/{}", quoted(node.kind()), node.namespace(), quoted(node.name())),
    )
}

fn describe_meta(meta: &ObjectMeta) -> String {
    let mut text = format!("version {}", meta.resource_version);
    if meta.being_deleted {
        text += ", being deleted";
    }
    if !meta.finalizers.is_empty() {
        text += &format!(", finalizers {}", meta.finalizers.join(" "));
    }
    for owner in meta.owner_references.iter().take(NAMED_OWNERS_MAX) {
        text +=
            &format!(", owner {} {} (UID {})", quoted(&owner.kind), quoted(&owner.name), quoted(&owner.uid));
    }
    text
}

fn describe_reply(reply: &Reply) -> String {
    match reply {
        Reply::Object(meta) => format!("it exists: {}", describe_meta(meta)),
        Reply::Deleted => "accepted".into(),
        other => Reply::describe(Some(other.clone())),
    }
}

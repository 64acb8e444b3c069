//! A test environment as text: the objects in the graph and on the server, and the replies to an attempt.
//!
//! Each line is an object, an event or a command. `>` marks the expected output, and `---` starts a new environment.
//!
//! ```text
//! graph cm/child @ns uid=c rv=5 owners=[cm/owner#o!] finalizers=[x] deleting   a watch has shown this object
//! live  cm/child @ns uid=c rv=5 owners=[cm/owner#o!]                            the server has this object
//! both  …                                                                       both of these
//! gone  cm/child @ns uid=c                                                      a watch has shown its deletion
//! both  cm/child @ns uid=c owners=[cm/owner#o!] malformed                       some of its metadata cannot be read
//! #2 conflict                   the second request gets this reply, whatever the server has
//! #2 shows cm/child @ns …       the second request returns this object, because a webhook changed it in the same write
//! after #2 live cm/child …      the server changes after the second request
//! after #2 dead cm/child @ns    the object is deleted after the second request
//! after #2 restored             the server is restored from a backup after the second request
//! after #2 later 6              the answer to the second request takes six seconds
//! restored [example.org]        the server, or only this aggregated API, is restored from a backup
//! closed crd, open              a watch of this kind is registered but not open, and then opens
//! unlisted w                    lists of this kind fail
//! listed w                      lists of this kind succeed again
//! attempt c, orphan o           runs an attempt, and prints its requests, their replies and the outcome
//! share owner c d               runs attempts that wait for the same read of an owner
//! apply                         applies the finding of the last attempt to the graph
//! missing old                   discovery lacks this kind, but its definition exists
//! discovery [of everything]     there is a new discovery response, in which all kinds may be served
//! effects                       prints the effects of the previous line
//! counts                        prints the numbers of absent owners, virtual nodes, waiting items and more
//! held                          prints the held cascades that are new or have changed
//! release ns/o:4                checks the held cascades again, and allows four deletions in the cascade of `o`
//! unserve w                     the watch of this kind ends, because discovery lacks the kind
//! relist                        a new list shows the objects that the server has
//! restart                       a new process without cascade limits relists, and inherits the held cascades
//! unlimited                     the limits for cascades are removed
//! journal [uid]                 prints the entries of the journal, the newest first
//! summary                       prints the causes of the deletions of the last hour
//! later 2.5                     this many seconds pass
//! slow 2.5                      each read takes this many seconds
//! received 46 ago               the following watch events were received this many seconds ago
//! ```
//!
//! The output `c v5` means UID `c` and resourceVersion 5. Each patch appends `'` to the resourceVersion. Requests for
//! ConfigMaps are printed without the resource name.
//!
//! Kinds: `cm` (v1 ConfigMap), `node` and `ns` (v1 Node and Namespace, cluster-scoped), `w` (example.com/v1 Widget,
//! without support for strategic merge patches), `v0` (example.com/v0 Widget, a version that is no longer served).
//! `cs` (v1 ComponentStatus) cannot be watched.
//! These are not served: `old` and `old1` (old.example.com/v0 and v1 Old), `late` (late.example.com/v1 Late), `secret`,
//! `template` (template.openshift.io/v1 Template) and `crd` (apiextensions.k8s.io/v1 CustomResourceDefinition).
//! After an owner reference, `!` sets blockOwnerDeletion, and `*` sets controller.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::LazyLock;
use std::time::Duration;

use expect_test::Expect;
use gc_api::{
    ApiResource, Finding, Kinds, Malformed, MetaBatch, ObjectMeta, Outcome, OwnerReference, PatchType, Reply,
    Request, Step, Target, WatchEvent,
};
use gc_core::cascades::{CascadeCause, CascadeLimit, HeldCascade, RESTORED};
use gc_core::{
    DeleteAttempt, DependentSearch, FoundDependents, Options, OrphanAttempt, OrphanStep, Reason,
    ReleaseAttempt, State,
};
use gc_graph::{Coordinate, Effect, SourceId, Uid};
use gc_journal::journal::{Journal, Query, Record};
use jiff::Timestamp;
use serde_json::Value;

/// An object, as described by one line.
struct Object {
    kind: &'static KindInfo,
    live: ObjectMeta,
}

impl Object {
    fn key(&self) -> Key {
        (self.kind.resource.resource.clone(), self.live.namespace.clone(), self.live.name.clone())
    }
}

/// A kind, with the short name that scripts use for it.
struct KindInfo {
    short: &'static str,
    resource: ApiResource,
    is_served: bool,
}

/// The short name, the apiVersion, the kind, the resource, and whether the kind is namespaced and served.
const KINDS: &str = "
    cm v1 ConfigMap configmaps namespaced served
    node v1 Node nodes cluster-scoped served
    w example.com/v1 Widget widgets namespaced served
    v0 example.com/v0 Widget widgets namespaced missing
    old old.example.com/v0 Old olds namespaced missing
    old1 old.example.com/v1 Old olds namespaced missing
    crd apiextensions.k8s.io/v1 CustomResourceDefinition customresourcedefinitions cluster-scoped missing
    template template.openshift.io/v1 Template templates namespaced missing
    late late.example.com/v1 Late lates namespaced missing
    ns v1 Namespace namespaces cluster-scoped served
    cs v1 ComponentStatus componentstatuses cluster-scoped served
    secret v1 Secret secrets namespaced missing";

static KIND_INFOS: LazyLock<Vec<KindInfo>> = LazyLock::new(|| {
    let parse = |line: &'static str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [short, api_version, kind, resource, scope, state] = words[..] else { panic!("{line}") };
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let resource = ApiResource::new(group, version, resource, kind);
        let resource =
            ApiResource { namespaced: scope == "namespaced", can_watch: short != "cs", ..resource };
        KindInfo { short, resource, is_served: state == "served" }
    };
    KINDS.lines().skip(1).map(parse).collect()
});

impl KindInfo {
    /// The source ID of this kind's watch, which the journal uses. The graph observes objects of all kinds under source
    /// 0, except in `World::unserve`.
    fn source(&self) -> SourceId {
        let number = KIND_INFOS.iter().position(|kind| kind.short == self.short).unwrap();
        SourceId(10 + number as u16)
    }
}

fn kind(short: &str) -> &'static KindInfo {
    KIND_INFOS.iter().find(|k| k.short == short).unwrap_or_else(|| panic!("no kind {short}"))
}

/// The kinds that `KINDS` marks as served.
fn served_kinds() -> Kinds {
    Kinds::new(KIND_INFOS.iter().filter(|kind| kind.is_served).map(|kind| kind.resource.clone()))
}

/// Splits at spaces outside brackets.
fn words(line: &str) -> Vec<&str> {
    let mut is_in_brackets = false;
    let is_separator = |c: char| {
        is_in_brackets = c == '[' || (is_in_brackets && c != ']');
        c.is_whitespace() && !is_in_brackets
    };
    line.split(is_separator).filter(|word| !word.is_empty()).collect()
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    text.trim_matches(['[', ']']).split([' ', ',']).filter(|item| !item.is_empty())
}

fn reference(text: &str) -> OwnerReference {
    let block = text.contains('!').then_some(true);
    let controller = text.contains('*').then_some(true);
    let text = text.trim_end_matches(['!', '*']);
    let (kind_name, uid) = text.split_once('#').expect("kind/name#uid");
    let (short, name) = kind_name.split_once('/').expect("kind/name");
    let kind = kind(short);
    OwnerReference {
        api_version: kind.resource.api_version(),
        kind: kind.resource.kind.clone(),
        name: name.into(),
        uid: uid.into(),
        controller,
        block_owner_deletion: block,
    }
}

fn object(line: &[&str]) -> Object {
    let (short, name) = line[0].split_once('/').expect("kind/name");
    let mut live = ObjectMeta { name: name.into(), resource_version: "1".into(), ..ObjectMeta::default() };
    for &word in &line[1..] {
        match word.split_once('=') {
            None if word == "deleting" => live.being_deleted = true,
            None if word == "malformed" => live.malformed = Some(Malformed::WrongType),
            None => live.namespace = word.strip_prefix('@').expect("@namespace").into(),
            Some(("uid", uid)) => live.uid = uid.into(),
            Some(("rv", version)) => live.resource_version = version.into(),
            Some(("owners", owners)) => live.owner_references = list(owners).map(reference).collect(),
            Some(("finalizers", f)) => live.finalizers = list(f).map(Into::into).collect(),
            Some(_) => panic!("what is {word}?"),
        }
    }
    Object { kind: kind(short), live }
}

/// Identifies an object on the server by resource, namespace and name.
type Key = (String, String, String);

/// The server, the state of the collector, and the scripted replies and events.
pub struct World {
    pub state: State,
    pub now: Duration,
    pub read_delay: Duration,
    /// How long the events of a watch wait before the graph processes them.
    receive_delay: Duration,
    server: BTreeMap<Key, ObjectMeta>,
    /// The resources that cannot be listed.
    unlisted: BTreeSet<&'static str>,
    /// If true, each search returns at most one dependent, and reports whether there are more.
    pub search_shows_one: bool,
    replies: BTreeMap<usize, String>,
    after: BTreeMap<usize, Vec<String>>,
    requests: usize,
    /// The sequence numbers of the requests that the attempt marked as owner reads.
    pub reads_of_owners: Vec<usize>,
    pub effects: Vec<Effect>,
    /// The finding of the last attempt.
    finding: Option<Finding>,
    pub journal: Journal,
    transcript: String,
}

/// Runs a script whose attempts always read the object from the server (D2 to D11), instead of deciding from the graph.
#[track_caller]
pub fn check(script: Expect) {
    run(World::new, script);
}

/// Runs a script with limits for cascades (R5).
#[track_caller]
pub fn check_with_cascade_limits(script: Expect) {
    run(World::with_cascade_limits, script);
}

/// Runs a script that holds a namespace's restored objects if there are more than two (R5e).
#[track_caller]
pub fn check_with_restore_limit(script: Expect) {
    run(|text| World::with_limits(text, [(None, 9), (Some(RESTORED), 2)]), script);
}

/// Runs a script that holds each cascade that can destroy data (R5i).
#[track_caller]
pub fn check_with_data_limit(script: Expect) {
    run(
        |text| {
            World::build(text, Options { cascade_limits: vec![CascadeLimit::data()], ..Options::default() })
        },
        script,
    );
}

/// Runs a script whose attempts, like gc-daemon's, skip reads when the graph is enough to decide (D15).
#[track_caller]
pub fn check_from_graph(script: Expect) {
    run(World::deciding_from_graph, script);
}

#[track_caller]
fn run(new: fn(&str) -> World, script: Expect) {
    let mut world = new("");
    gc_fixtures::script::check(&script, |line| {
        if line == "---" {
            world = new("");
        } else {
            if line != "effects" {
                world.effects.clear();
            }
            world.line(line);
        }
        crate::fill(&world.transcript())
    });
}

impl World {
    /// Creates a world whose attempts always read the object (D2 to D11), instead of deciding from the graph.
    pub fn new(text: &str) -> World {
        World::build(text, Options { decides_from_graph: false, ..Options::default() })
    }

    /// Creates a world that, like gc-daemon, skips reads when the graph is enough to decide (D15).
    pub fn deciding_from_graph(text: &str) -> World {
        World::build(text, Options::default())
    }

    /// Like [`World::deciding_from_graph`], but holds a cascade if it has more than three objects or any Namespace
    /// (R5).
    pub fn with_cascade_limits(text: &str) -> World {
        World::with_limits(text, [(None, 3), (Some("namespaces"), 0)])
    }

    fn with_limits(text: &str, limits: [(Option<&str>, usize); 2]) -> World {
        let limits =
            limits.map(|(it, objects)| CascadeLimit { resource: it.map(Into::into), objects, percent: 0 });
        World::build(text, Options { cascade_limits: limits.into(), ..Options::default() })
    }

    pub fn build(text: &str, options: Options) -> World {
        let mut world = World {
            state: State::new(options),
            now: Duration::from_secs(100),
            read_delay: Duration::ZERO,
            receive_delay: Duration::ZERO,
            server: BTreeMap::new(),
            unlisted: BTreeSet::new(),
            search_shows_one: false,
            replies: BTreeMap::new(),
            after: BTreeMap::new(),
            requests: 0,
            reads_of_owners: Vec::new(),
            effects: Vec::new(),
            finding: None,
            journal: Journal::new("test".into(), Timestamp::UNIX_EPOCH, 1 << 20),
            transcript: String::new(),
        };
        world.repeat_discovery();
        world.state.set_now(world.now);
        for kind in KIND_INFOS.iter().filter(|kind| kind.is_served && kind.resource.can_watch) {
            world.state.begin_watch(kind.source(), kind.resource.clone());
        }
        text.lines().for_each(|line| world.line(line));
        world
    }

    /// Applies a discovery response that contains the kinds marked as served in `KINDS`.
    pub fn repeat_discovery(&mut self) {
        self.state.set_kinds(served_kinds(), &mut self.effects);
    }

    pub fn serve_everything(&mut self) {
        self.state.set_kinds(Kinds::new(KIND_INFOS.iter().map(|k| k.resource.clone())), &mut self.effects);
    }

    /// Runs one line of a script.
    pub fn line(&mut self, line: &str) {
        match words(line)[..] {
            [] => {}
            ["graph", ref words @ ..] => self.observe(&object(words), false),
            ["gone", ref words @ ..] => self.observe(&object(words), true),
            ["live", ref words @ ..] => self.put(object(words)),
            ["dead", ref words @ ..] => _ = self.server.remove(&object(words).key()),
            ["both", ref words @ ..] => {
                self.observe(&object(words), false);
                self.put(object(words));
            }
            ["restored"] => self.state.begin_epoch(None, &mut self.effects),
            ["restored", group] => self.state.begin_epoch(Some(group), &mut self.effects),
            ["closed", short] => self.state.begin_watch(SourceId(1), kind(short).resource.clone()),
            ["open"] => self.state.open_watch(SourceId(1)),
            ["unlisted", short] => _ = self.unlisted.insert(kind(short).resource.resource.as_str()),
            ["listed", short] => _ = self.unlisted.remove(kind(short).resource.resource.as_str()),
            ["attempt", uid] => _ = self.attempt(uid),
            ["orphan", uid] => _ = self.orphan(uid),
            ["share", owner, ref uids @ ..] => self.run_with_shared_read(owner, uids),
            ["apply"] => self.apply(),
            ["missing", short] => {
                let kinds = served_kinds().with_unserved([kind(short).resource.clone()]);
                self.state.set_kinds(kinds, &mut self.effects);
            }
            ["discovery"] => self.repeat_discovery(),
            ["discovery", "of", "everything"] => self.serve_everything(),
            ["effects"] => self.transcript = self.effects(),
            ["held"] => self.transcript = self.held(),
            ["release", ref releases @ ..] => {
                self.state.set_now(self.now);
                self.state.recheck_cascades(&releases.join(" "), &mut self.effects);
            }
            ["unserve", short] => self.unserve(kind(short)),
            ["relist"] => self.relist(),
            ["restart"] => self.restart(),
            ["unlimited"] => self.state.set_options(Options::default()),
            ["counts"] => self.transcript = self.counts(),
            ["journal", ref uid @ ..] => {
                let query = Query { uid: uid.concat(), ..Query::default() };
                self.transcript = self.journal.find(&query).iter().map(show_record).collect();
            }
            ["summary"] => self.transcript = self.show_summary(),
            ["later", time] => self.now += seconds(time),
            ["slow", time] => self.read_delay = seconds(time),
            ["received", time, "ago"] => self.receive_delay = seconds(time),
            ["after", at, ref line @ ..] => self.after.entry(number(at)).or_default().push(line.join(" ")),
            [at, ref reply @ ..] if at.starts_with('#') => {
                self.replies.insert(number(at), reply.join(" "));
            }
            _ => panic!("what is {line}?"),
        }
    }

    pub fn apply(&mut self) {
        self.state.set_now(self.now);
        let finding = self.finding.take().expect("the last attempt has found something");
        self.state.apply(&finding, &mut self.effects);
    }

    fn relist(&mut self) {
        self.state.begin_list(SourceId(0));
        for ((resource, ..), live) in self.server.clone() {
            let kind = KIND_INFOS.iter().find(|kind| kind.resource.resource == resource).unwrap();
            self.observe(&Object { kind, live }, false);
        }
        self.state.end_list(SourceId(0), &mut self.effects);
    }

    fn unserve(&mut self, kind: &KindInfo) {
        let (source, api_version) = (kind.source(), kind.resource.api_version());
        // `State::unserve` affects only the objects of one source. So first move this kind's objects from source 0 to
        // the kind's own source.
        for (_, live) in self.server.iter().filter(|(key, _)| key.0 == kind.resource.resource) {
            live.lend(&[], |meta| {
                let seen = meta.observation(source, &api_version, &kind.resource.kind);
                self.state.observe(&seen, &mut self.effects);
            });
        }
        self.state.unserve(source, &mut self.effects);
    }

    fn restart(&mut self) {
        let saved = self.state.cascades().to_save();
        self.state = State::new(Options::default());
        self.repeat_discovery();
        self.relist();
        self.state.inherit_cascades(&saved);
    }

    fn held(&mut self) -> String {
        let held = self.state.take_held_cascades(9);
        let describe = |it: &HeldCascade| match &it.cause {
            CascadeCause::Kind(kind) => format!("{kind}, first {}: {:?}\n", it.key, it.size),
            CascadeCause::Owner(owner) => format!("{owner}: {:?}\n", it.size),
            CascadeCause::Restored => {
                format!("restored in {}, first {}: {:?}\n", it.namespace, it.key, it.size)
            }
        };
        let mut lines: Vec<String> = held.iter().map(describe).collect();
        lines.sort();
        format!("{}{} in total", lines.concat(), self.state.cascades().held().len())
    }

    fn counts(&self) -> String {
        let (items, kinds) = self.state.waiting_for_kind_len();
        let counts = [
            ("absent owners", self.state.absent_len() as u64),
            ("unconfirmed reads", self.state.absence_unconfirmed_total()),
            ("virtual nodes", self.state.graph().virtual_len() as u64),
            ("waiting items", items as u64),
            ("awaited kinds", kinds as u64),
        ];
        counts.map(|(name, count)| format!("{name} {count}")).join(", ")
    }

    fn put(&mut self, object: Object) {
        self.server.insert(object.key(), object.live);
    }

    fn observe(&mut self, object: &Object, gone: bool) {
        self.state.set_now(self.now);
        self.state.set_received_at(self.now.saturating_sub(self.receive_delay));
        let api_version = object.kind.resource.api_version();
        let event = if gone { WatchEvent::Deleted } else { WatchEvent::Applied };
        let event = event(object.live.lend(&[], |meta| MetaBatch::from(meta)));
        self.journal.observe(self.now, &self.state, object.kind.source(), &event);
        object.live.lend(&[], |meta| {
            let seen = meta.observation(SourceId(0), &api_version, &object.kind.resource.kind);
            match gone {
                false => self.state.observe(&seen, &mut self.effects),
                true => self.state.delete(&seen, &mut self.effects),
            }
        });
    }

    /// Runs a `DeleteAttempt` to completion. The last line of the transcript is the outcome.
    pub fn attempt(&mut self, uid: &str) -> Outcome {
        let mut attempt = DeleteAttempt::new(Uid::new(uid));
        assert_eq!(*attempt.uid(), Uid::new(uid), "an attempt says whose it is");
        self.run(&mut attempt, None)
    }

    /// Runs the attempts for `uids` until each needs to read `owner`. The first attempt sends the read and runs to
    /// completion. The others then continue with the updated state.
    fn run_with_shared_read(&mut self, owner: &str, uids: &[&str]) {
        let mut attempts: Vec<_> = uids.iter().map(|uid| DeleteAttempt::new(Uid::new(uid))).collect();
        let mut reads: Vec<Request> =
            attempts.iter_mut().map(|it| self.run_until_read_of(owner, it)).collect();
        assert!(attempts.iter().all(DeleteAttempt::reads_owner), "they read no owner: {reads:?}");
        let mut reply = Some(self.call(&reads.remove(0)));
        for attempt in &mut attempts {
            self.run(attempt, reply.take());
        }
    }

    fn run_until_read_of(&mut self, owner: &str, attempt: &mut DeleteAttempt) -> Request {
        let mut reply = None;
        loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                Step::Call(Request::Read(target)) if target.name == owner => return Request::Read(target),
                Step::Call(request) => reply = Some(self.call(&request)),
                Step::Done(outcome) => panic!("it reads no {owner}: {outcome}"),
            }
        }
    }

    fn run(&mut self, attempt: &mut DeleteAttempt, mut reply: Option<Reply>) -> Outcome {
        loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                Step::Call(request) => {
                    if let Request::Delete { .. } = request {
                        let Reason::Owners(owners, classes, facts) = attempt.reason() else {
                            panic!("{request:?}")
                        };
                        assert!(!owners.is_empty());
                        assert_eq!([classes.len(), facts.len()], [owners.len(); 2]);
                    }
                    let answer = self.call_for(&request, attempt.reason());
                    reply = Some(only_needed(answer, attempt.needs_owner_references()));
                    self.reads_of_owners.extend(attempt.reads_owner().then_some(self.requests));
                }
                Step::Done(outcome) => {
                    let again = attempt.step(&mut self.state, self.now, None);
                    assert_eq!(again, Step::Done(outcome.clone()), "an ended attempt stays ended");
                    writeln!(self.transcript, "= {outcome}").unwrap();
                    match &outcome {
                        Outcome::Found(finding) => self.finding = Some(finding.clone()),
                        Outcome::Enqueue(uids) => {
                            self.effects.extend(uids.iter().cloned().map(Effect::AttemptToDelete));
                        }
                        _ => {}
                    }
                    return outcome;
                }
            }
            assert!(self.requests < 200, "the attempt does not end:\n{}", self.transcript);
        }
    }

    /// Runs an `OrphanAttempt` to completion.
    pub fn orphan(&mut self, uid: &str) -> Outcome {
        let mut attempt = OrphanAttempt::new(Uid::new(uid));
        assert_eq!(*attempt.uid(), Uid::new(uid), "an attempt says whose it is");
        let mut reply = None;
        loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                OrphanStep::Call(request) => reply = Some(self.call_for(&request, Reason::DependentsDone)),
                OrphanStep::Search(search) => {
                    let found = self.search(&search);
                    if found != FoundDependents::default() {
                        writeln!(self.transcript, "search -> {}", show_found(&found)).unwrap();
                    }
                    attempt.searched(found);
                }
                OrphanStep::Release(releases) => {
                    for mut release in releases {
                        let outcome = self.release(&mut release);
                        writeln!(self.transcript, "- {}: {outcome}", release.uid()).unwrap();
                        attempt.released(release.uid(), outcome);
                    }
                }
                OrphanStep::Done(outcome) => {
                    writeln!(self.transcript, "= {outcome}").unwrap();
                    return outcome;
                }
            }
        }
    }

    fn release(&mut self, release: &mut ReleaseAttempt) -> Outcome {
        let mut reply = None;
        loop {
            match release.step(&mut self.state, self.now, reply.take()) {
                Step::Call(request) => {
                    let answer = self.call_for(&request, Reason::Orphaned(release.owner()));
                    reply = Some(only_needed(answer, release.needs_owner_references()));
                }
                Step::Done(outcome) => return outcome,
            }
            assert!(self.requests < 200, "the attempt does not end:\n{}", self.transcript);
        }
    }

    /// Searches the server's objects for the dependents of an owner.
    fn search(&self, search: &DependentSearch) -> FoundDependents {
        let mut found = FoundDependents::default();
        for resource in &search.resources {
            if self.unlisted.contains(resource.resource.as_str()) {
                found.failed = Some((resource.clone(), "500".into()));
                return found;
            }
            for (key, live) in self.server.iter().filter(|(key, _)| key.0 == resource.resource) {
                let is_there = search.namespace.is_empty() || key.1 == search.namespace;
                for _ in live.owner_references.iter().filter(|r| is_there && Uid::new(&r.uid) == search.owner)
                {
                    let dependent = Coordinate {
                        kind: resource.kind.clone(),
                        api_version: resource.api_version(),
                        namespace: key.1.clone(),
                        name: key.2.clone(),
                        uid: Uid::new(&live.uid),
                    };
                    found.add(dependent, live.malformed.is_some());
                }
            }
        }
        if self.search_shows_one {
            found.has_more = 1 < found.dependents.len();
            found.dependents.truncate(1);
        }
        found
    }

    /// Numbers the following requests from 1 again.
    pub fn forget_requests(&mut self) {
        self.requests = 0;
    }

    /// Returns the transcript and clears it.
    pub fn transcript(&mut self) -> String {
        std::mem::take(&mut self.transcript)
    }

    /// Returns the effects, one per line, and clears them.
    pub fn effects(&mut self) -> String {
        let lines: Vec<String> = self.effects.drain(..).map(|e| format!("{e:?}")).collect();
        lines.join("\n")
    }

    /// Formats the journal's summary. Each minute with deletions is printed as `minute:count`.
    fn show_summary(&self) -> String {
        let summary = self.journal.summary(self.now);
        let minutes = |counts: &[usize]| {
            let counts = counts.iter().enumerate().filter(|(_, count)| 0 < **count);
            counts.map(|(minute, count)| format!(" {minute}:{count}")).collect::<String>()
        };
        let (objects, causes) = (summary.count, summary.cause_count);
        let all = format!("{objects} objects, {causes} causes{}\n", minutes(&summary.minutes));
        let causes = summary.causes.iter().map(|it| {
            let (object, observed) = (&it.object, if it.was_observed { "" } else { " absent" });
            let name = format!("{} {}/{}{observed}", object.kind, object.namespace, object.name);
            format!("{name} {:?}: {}{}\n", it.reason, it.count, minutes(&it.minutes))
        });
        all + &causes.collect::<String>()
    }

    /// Sends a request, and records it in the journal.
    fn call_for(&mut self, request: &Request, reason: Reason<'_>) -> Reply {
        let number = self.journal.record(self.now, request, reason);
        let reply = self.call(request);
        number.into_iter().for_each(|number| self.journal.answered(number, &reply));
        reply
    }

    /// Answers a request with its scripted reply or from the server's objects, then runs its `after` lines.
    pub fn call(&mut self, request: &Request) -> Reply {
        self.requests += 1;
        let number = self.requests;
        let reply = match self.replies.get(&number).map(String::as_str) {
            Some("conflict") => Reply::Conflict,
            Some("plain 404") => Reply::NotFound { proof: false },
            Some("404") => Reply::NotFound { proof: true },
            Some("415") => Reply::UnsupportedMediaType,
            Some("422") => Reply::Invalid("the server answered 422 Invalid".into()),
            Some("503") => Reply::Failed("the server answered 503".into()),
            Some("429") => Reply::TooManyRequests {
                retry_after: Duration::from_secs(7),
                message: "the server answered 429".into(),
            },
            Some("403") => Reply::Refused("the server answered 403 Forbidden".into()),
            Some(text) if text.starts_with("shows ") => {
                let shown = object(&words(text)[1..]);
                self.server.insert(shown.key(), shown.live.clone());
                Reply::Object(shown.live)
            }
            Some(other) => panic!("what is {other}?"),
            None => self.serve(request),
        };
        writeln!(self.transcript, "{} -> {}", show_request(request), show_reply(&reply)).unwrap();
        for line in self.after.remove(&number).unwrap_or_default() {
            self.line(&line);
        }
        if let Request::Read(_) = request {
            self.now += self.read_delay;
        }
        reply
    }

    /// Answers like an API server, as far as these tests need it.
    fn serve(&mut self, request: &Request) -> Reply {
        let Target { resource, namespace, name } = request.target();
        let is_strategic = matches!(request, Request::Patch { kind: PatchType::StrategicMerge, .. });
        if is_strategic && resource.group == "example.com" {
            return Reply::UnsupportedMediaType;
        }
        let key = (resource.resource.clone(), namespace.clone(), name.clone());
        let Some(live) = self.server.get_mut(&key) else { return Reply::NotFound { proof: true } };
        match request {
            Request::Read(_) => Reply::from(live.clone()),
            Request::Delete { uid, resource_version, .. } => {
                if live.uid != uid.to_string() || live.resource_version != *resource_version {
                    return Reply::Conflict;
                }
                self.server.remove(&key);
                Reply::Deleted
            }
            Request::Patch { body, .. } => match serde_json::from_str(body).unwrap() {
                Value::Array(operations) => json_patch(live, &operations),
                patch => strategic_patch(live, &patch["metadata"]),
            },
        }
    }
}

/// Applies the `metadata` of a strategic merge patch. Only the changes that attempts make are supported.
fn strategic_patch(live: &mut ObjectMeta, metadata: &Value) -> Reply {
    if metadata["uid"] != *live.uid {
        return Reply::Invalid("the server answered 422 Invalid: field is immutable".into());
    }
    if metadata["resourceVersion"].as_str().is_some_and(|version| version != live.resource_version) {
        return Reply::Conflict;
    }
    for change in metadata["ownerReferences"].as_array().unwrap() {
        let uid = change["uid"].as_str().unwrap();
        if change["$patch"] == "delete" {
            live.owner_references.retain(|it| it.uid != uid);
        } else if let Some(it) = live.owner_references.iter_mut().find(|it| it.uid == uid) {
            it.block_owner_deletion = change["blockOwnerDeletion"].as_bool();
        }
    }
    live.resource_version += "'";
    Reply::Object(live.clone())
}

/// Applies a JSON patch. Only the operations that attempts use are supported.
fn json_patch(live: &mut ObjectMeta, operations: &[Value]) -> Reply {
    let mut patched = live.clone();
    for operation in operations {
        let path: Vec<&str> = operation["path"].as_str().unwrap().split('/').skip(2).collect();
        let (op, value) = (operation["op"].as_str().unwrap(), &operation["value"]);
        let index = path.get(1).map_or(usize::MAX, |index| index.parse().unwrap());
        let references = &mut patched.owner_references;
        let passes = match (op, &path[..]) {
            ("test", ["uid"]) => *value == *patched.uid,
            ("test", ["ownerReferences", _, "uid"]) => {
                references.get(index).is_some_and(|it| *value == *it.uid)
            }
            ("replace", ["resourceVersion"]) if *value != *patched.resource_version => {
                return Reply::Conflict;
            }
            ("replace", ["resourceVersion"]) => true,
            ("remove", ["ownerReferences", _]) => {
                index < references.len() && !references.remove(index).uid.is_empty()
            }
            ("replace", ["ownerReferences", _, "blockOwnerDeletion"]) => {
                references[index].block_owner_deletion.replace(value.as_bool().unwrap()).is_some()
            }
            ("replace", ["ownerReferences"]) => {
                *references = serde_json::from_value(value.clone()).unwrap();
                true
            }
            ("replace", ["finalizers"]) => {
                patched.finalizers = serde_json::from_value(value.clone()).unwrap();
                true
            }
            ("remove", ["finalizers", _]) => !patched.finalizers.remove(index).is_empty(),
            _ => panic!("{operation}"),
        };
        if !passes {
            return Reply::Invalid(format!("the server answered 422 Invalid: {operation}"));
        }
    }
    patched.resource_version += "'";
    *live = patched;
    Reply::Object(live.clone())
}

fn seconds(text: &str) -> Duration {
    Duration::from_secs_f64(text.parse().expect("seconds"))
}

fn number(text: &str) -> usize {
    text.trim_start_matches('#').parse().expect("#number")
}

/// Formats a journal entry as one line, without its timestamps.
fn show_record(record: &Record) -> String {
    let Record { resource, namespace, name, action, policy, reason, audit_id, answer, .. } = record;
    let gone = if record.gone.is_empty() { "" } else { ", gone" };
    let owners = record.owners.iter().map(|owner| {
        let state = owner.state.map_or("unknown".into(), |state| format!("{state:?}"));
        format!(" [{} {}: {state}, {:?}, {} s]", owner.kind, owner.name, owner.source, owner.age_seconds)
    });
    let causes = record.causes.iter().map(|cause| format!(" < {} {}", cause.kind, cause.name));
    let (owners, causes) = (owners.collect::<String>(), causes.collect::<String>());
    format!(
        "{action:?} {policy} {resource} {namespace}/{name}{causes}: {reason:?}{owners}; {audit_id} {answer}{gone}\n"
    )
}

fn show_found(FoundDependents { dependents, malformed, failed, .. }: &FoundDependents) -> String {
    let mut text = dependents.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    text.extend(malformed.iter().map(|it| format!(" malformed: {it}")));
    text.extend(failed.iter().map(|(resource, reason)| format!(" {resource}: {reason}")));
    text
}

fn show_request(request: &Request) -> String {
    match request {
        Request::Read(target) => format!("read {}", place(target)),
        Request::Delete { target, uid, resource_version, policy } => {
            format!("delete {} {uid} v{resource_version} {policy}", place(target))
        }
        Request::Patch { target, body, .. } => format!("patch {} {}", place(target), show_patch(body)),
    }
}

/// Prints a strategic merge patch verbatim, and a JSON patch as in
/// `c v7 test ownerReferences/0/uid=o remove ownerReferences/0`.
fn show_patch(body: &str) -> String {
    let patch: Value = serde_json::from_str(body).unwrap();
    let Some(operations) = patch.as_array() else { return body.to_owned() };
    let show = |operation: &Value| {
        let path = operation["path"].as_str().unwrap().trim_start_matches("/metadata/").to_owned();
        let value =
            operation.get("value").map(|value| value.as_str().map_or(value.to_string(), str::to_owned));
        match (operation["op"].as_str().unwrap(), &*path, value) {
            ("test", "uid", Some(uid)) => uid,
            ("replace", "resourceVersion", Some(version)) => format!("v{version}"),
            (op, path, value) => {
                format!("{op} {path}{}", value.map_or(String::new(), |value| format!("={value}")))
            }
        }
    };
    operations.iter().map(show).collect::<Vec<_>>().join(" ")
}

fn place(target: &Target) -> String {
    target.to_string().replace("configmaps ", "")
}

fn show_reply(reply: &Reply) -> String {
    match reply {
        Reply::Object(live) => format!("{} v{}", live.uid, live.resource_version),
        Reply::Malformed(live) => format!("{} malformed", live.uid),
        Reply::Deleted => "ok".into(),
        Reply::NotFound { proof: true } => "404".into(),
        Reply::NotFound { proof: false } => "plain 404".into(),
        Reply::Conflict => "409".into(),
        Reply::Invalid(_) => "422".into(),
        Reply::UnsupportedMediaType => "415".into(),
        Reply::TooManyRequests { .. } => "429".into(),
        Reply::Refused(reason) | Reply::Failed(reason) => reason.clone(),
        Reply::Fields(_) => "fields".into(),
        Reply::DryRun => "dry run".into(),
    }
}

/// Calls `Reply::trimmed`, as gc-daemon does, unless the attempt needs the owner references in the reply.
fn only_needed(reply: Reply, needs_owner_references: bool) -> Reply {
    if needs_owner_references { reply } else { reply.trimmed() }
}

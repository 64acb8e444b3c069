//! A replay repeats the recorded decisions, explains those about its subject, and reports differences (R5d).
//!
//! A script drives a collector that records each call. Each recorded line is passed to a replay immediately, as JSON.
//! `>` marks the replay's messages, which begin with the seconds of their timestamp.
//!
//! ```text
//! seen cm/a @ns, gone cm/a @ns      a watch shows this object, or its deletion; see `gc_graph::fixture`
//! listed 7, disconnected            all watches complete a list with this resourceVersion, or lose their connection
//! about a, about ns/a               starts a new replay about this UID or name
//! file continues, file after-gap    starts a new file of the recording
//! delete a, orphan o, release o a   the first step of an attempt
//! delete a <- 404                   a later step, with its reply: `404`, `ok`, `nothing` or an object
//! job, job <- read, job <- ok       the steps for the expired job `ns/pi`
//! seen job                          a watch shows this job
//! namespace                         all steps for the terminating namespace `ns`, which contains `cm/a`
//! lost …, forged …                  runs this command, but drops its first recorded line or changes its decision
//! later 6                           this many seconds pass
//! counts                            prints the counters of the replay
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use expect_test::{Expect, expect};
use gc_api::{
    Discovery, Error, Field, Malformed, MetaBatch, MetaRef, ObjectFields, ObjectMeta, Reply, Step, WatchEvent,
};
use gc_core::ttl::{self, Job, Profile};
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{AttemptId, AttemptStep};
use gc_core::{DeleteAttempt, FoundDependents, Options, OrphanAttempt, OrphanStep, ReleaseAttempt, State};
use gc_fixtures::resource;
use gc_graph::Uid;
use gc_graph::fixture::{self, Fixture};
use gc_namespaces::{self as namespaces, Listing, Namespace, NamespacedKinds, Termination};
use gc_replay::{ControllerInput, Entry, Line, Replay, Start, Subject};
use serde_json::json;

/// A collector that records its calls. It runs one attempt of each type at a time.
struct Recorder {
    state: State,
    builder: GraphBuilder,
    /// The current watch of each kind.
    monitors: BTreeMap<String, MonitorId>,
    delete: Option<DeleteAttempt>,
    orphan: OrphanAttempt,
    release: Option<ReleaseAttempt>,
    job: Option<ttl::Attempt>,
    is_lost: bool,
    is_forged: bool,
    replay: Replay,
    transcript: String,
}

#[track_caller]
fn check(script: Expect) {
    let mut recorder = Recorder::new();
    gc_fixtures::script::check(&script, |line| {
        recorder.run(line);
        std::mem::take(&mut recorder.transcript)
    });
}

fn discovery() -> Discovery {
    let resources = vec![resource("", "configmaps", "ConfigMap"), resource("", "secrets", "Secret")];
    Discovery { resources, ..Discovery::default() }
}

/// Parses an object, and returns its kind and metadata.
fn object(text: &str) -> (String, ObjectMeta) {
    let object = Fixture::new().objects(text).unwrap().remove(0);
    let meta = ObjectMeta {
        name: object.coordinate.name,
        namespace: object.coordinate.namespace,
        uid: object.coordinate.uid.to_string(),
        resource_version: object.resource_version,
        being_deleted: object.being_deleted,
        finalizers: object.finalizers,
        owner_references: object.owner_references,
        malformed: object.is_malformed.then_some(Malformed::WrongType),
    };
    (object.coordinate.kind, meta)
}

fn expired_job() -> ObjectFields {
    let conditions =
        json!([{"type": "Complete", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
    let values = vec![Field::Value(conditions), Field::Value(json!(10))];
    ObjectFields { meta: object("job/pi @ns").1, values, server_time_ms: None }
}

fn reply(text: &str) -> Option<Reply> {
    match text {
        "nothing" => None,
        "404" => Some(Reply::NotFound { proof: true }),
        "ok" => Some(Reply::Deleted),
        "read" => Some(Reply::Fields(expired_job())),
        text => Some(Reply::Object(object(text).1)),
    }
}

impl Recorder {
    fn new() -> Recorder {
        let mut recorder = Recorder {
            state: State::new(Options::default()),
            builder: GraphBuilder::default(),
            monitors: BTreeMap::new(),
            delete: None,
            orphan: OrphanAttempt::default(),
            release: None,
            job: None,
            is_lost: false,
            is_forged: false,
            replay: Replay::default(),
            transcript: String::new(),
        };
        recorder.run("later 1");
        recorder.start_file(false);
        recorder.apply(Entry::Discovery(discovery()));
        recorder
    }

    fn run(&mut self, line: &str) {
        let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
        match verb {
            "seen" if rest == "job" => {
                let (profile, ObjectFields { meta, values, .. }) =
                    (Arc::new(Profile::batch_job()), expired_job());
                let decision = meta.lend(&values, |meta| profile.verdict(meta)).to_string();
                self.controller(ControllerInput::JobObserved { profile, meta, fields: values }, decision);
            }
            "seen" | "gone" => {
                let (kind, meta) = object(rest);
                let event = if verb == "seen" { WatchEvent::Applied } else { WatchEvent::Deleted };
                self.watch(&kind, event(meta.lend(&[], |meta| MetaBatch::from(meta))));
            }
            "listed" => self.all_watches(&[WatchEvent::ListDone(rest.into()), WatchEvent::Watching]),
            "disconnected" => {
                let error =
                    WatchEvent::Failed(Error::Transport { request: "GET".into(), cause: "reset".into() });
                self.all_watches(&[error.clone(), error]);
            }
            "about" => {
                let (uid, (namespace, name)) =
                    rest.split_once('/').map_or((rest, ("", "")), |name| ("", name));
                self.replay = Replay::about(Subject {
                    uid: uid.into(),
                    namespace: namespace.into(),
                    name: name.into(),
                });
                self.start_file(false);
            }
            "file" => self.start_file(rest == "continues"),
            "delete" | "orphan" | "release" => self.attempt_step(verb, rest),
            "job" => self.job_step(rest.strip_prefix("<- ").and_then(reply)),
            "namespace" => self.delete_namespace(),
            "lost" | "forged" => {
                (self.is_lost, self.is_forged) = (verb == "lost", verb == "forged");
                self.run(rest);
            }
            "later" => {
                let now = self.state.now() + Duration::from_secs(rest.parse().unwrap());
                self.state.set_now(now);
            }
            "counts" => {
                let Replay { decisions, differences, unknown, .. } = self.replay;
                self.transcript =
                    format!("{decisions} decisions, {differences} different, {unknown} unknown");
            }
            _ => panic!("unknown command {verb}"),
        }
    }

    fn record(&mut self, mut what: Entry) {
        if std::mem::take(&mut self.is_lost) {
            return;
        }
        if std::mem::take(&mut self.is_forged) {
            match &mut what {
                Entry::Step(step) => step.decision = "forged".into(),
                Entry::Controller { decision, .. } => *decision = "forged".into(),
                _ => panic!("{what:?} has no decision"),
            }
        }
        let json = serde_json::to_string(&Line { at: self.state.now(), what }).unwrap();
        for message in self.replay.apply(serde_json::from_str(&json).unwrap()) {
            self.transcript += message.strip_prefix("2026-01-01T00:00:").unwrap();
            self.transcript += "\n";
        }
    }

    fn start_file(&mut self, continues: bool) {
        let mut start = Start::new("2026-01-01T00:00:00Z", self.state.clone(), self.builder.clone());
        start.continues = continues;
        assert_eq!(start.now(), self.state.now());
        self.record(Entry::Start(Box::new(start.clone())));
        start.graph().for_each(|entry| self.record(entry));
    }

    fn apply(&mut self, entry: Entry) {
        let mut output = Output::default();
        entry.apply(&mut self.state, &mut self.builder, &mut output);
        self.record(entry);
        for notice in output.notices {
            if let Notice::Start(monitor, resource) = notice {
                self.monitors.insert(resource.kind, monitor);
            }
        }
    }

    fn watch(&mut self, kind: &str, event: WatchEvent<MetaBatch>) {
        let received_at = self.state.now();
        self.apply(Entry::Watch { monitor: self.monitors[kind], received_at, event });
    }

    fn all_watches(&mut self, events: &[WatchEvent<MetaBatch>]) {
        for event in events {
            ["ConfigMap", "Secret"].into_iter().for_each(|kind| self.watch(kind, event.clone()));
        }
    }

    fn attempt_step(&mut self, verb: &str, rest: &str) {
        let (uids, answer) = rest.split_once(" <- ").map_or((rest, None), |(uids, text)| (uids, Some(text)));
        let uids: Vec<Uid> = uids.split(' ').map(Uid::new).collect();
        let (uid, is_new, reply) = (uids[0].clone(), answer.is_none(), answer.and_then(reply));
        let state = &mut self.state;
        let (now, mut found) = (state.now(), None);
        let (id, decision) = match verb {
            "delete" => {
                self.delete.take_if(|_| is_new);
                let attempt = self.delete.get_or_insert_with(|| DeleteAttempt::new(uid.clone()));
                (AttemptId::Delete(uid), attempt.step(state, now, reply.clone()).to_string())
            }
            "orphan" => {
                if is_new {
                    self.orphan = OrphanAttempt::new(uid.clone());
                }
                found = self.orphan.found().cloned();
                let step = self.orphan.step(state, now, reply.clone());
                match &step {
                    OrphanStep::Release(releases) => self.release = releases.first().cloned(),
                    OrphanStep::Search(_) => self.orphan.searched(FoundDependents::default()),
                    _ => {}
                }
                (AttemptId::Orphan(uid), step.to_string())
            }
            _ => {
                let step = self.release.as_mut().unwrap().step(state, now, reply.clone());
                if let Step::Done(outcome) = &step {
                    self.orphan.released(&uids[1], outcome.clone());
                }
                (AttemptId::Release(uid, uids[1].clone()), step.to_string())
            }
        };
        let step = if is_new { AttemptStep::first(id) } else { AttemptStep::next(id) };
        self.record(Entry::Step(Box::new(AttemptStep { found, reply, decision, ..step })));
    }

    fn controller(&mut self, input: ControllerInput, decision: String) {
        self.record(Entry::Controller { input: Box::new(input), decision });
    }

    fn job_step(&mut self, reply: Option<Reply>) {
        let (profile, resource) =
            (Arc::new(Profile::batch_job()), Arc::new(resource("batch", "jobs", "Job")));
        let job = Job { namespace: "ns".into(), name: "pi".into(), uid: "pi".into(), due_ms: None };
        if reply.is_none() {
            self.job = Some(ttl::Attempt::new(profile.clone(), resource.clone(), job.clone()));
        }
        let now_ms = 1_800_000_000_000;
        let decision = self.job.as_mut().unwrap().step(now_ms, reply.clone()).to_string();
        self.controller(ControllerInput::JobStep { profile, resource, job, now_ms, reply }, decision);
    }

    fn delete_namespace(&mut self) {
        use namespaces::{Reply as Answer, Step};
        let (uid, now) = (Uid::new("n"), Duration::from_secs(1_800_000_000));
        let namespace = json!({
            "kind": "Namespace",
            "metadata": {"name": "ns", "uid": "n", "resourceVersion": "7", "deletionTimestamp": "2026-01-01T00:00:00Z"},
            "spec": {"finalizers": ["kubernetes"]},
        });
        let mut content = Some(MetaRef {
            name: "a",
            namespace: "ns",
            uid: "a",
            resource_version: "1",
            ..MetaRef::default()
        });
        let mut termination = Termination::new("ns", uid.clone(), Duration::ZERO);
        let mut input =
            ControllerInput::NamespaceStart { uid: uid.clone(), now, termination: termination.clone() };
        let mut step = termination.step(now, None);
        loop {
            self.controller(input, step.to_string());
            let reply = match step {
                Step::FindKinds => Answer::Kinds(NamespacedKinds::new(&discovery(), &[], &[])),
                Step::List(resources) => {
                    let mut listings: Vec<Listing> = resources.into_iter().map(Listing::new).collect();
                    content.take().iter().for_each(|meta| listings[0].add(meta));
                    Answer::Listed(listings)
                }
                Step::Delete(all, _) => {
                    Answer::Deleted(all.into_iter().map(|it| (it, Reply::Deleted)).collect())
                }
                Step::Read => Answer::Namespace(Namespace::new(namespace.clone()).unwrap()),
                Step::UpdateStatus(updated) | Step::Finalize(updated) => Answer::Namespace(updated),
                Step::Done(_) => return,
            };
            step = termination.step(now, Some(reply.clone()));
            input = ControllerInput::NamespaceStep { uid: uid.clone(), now, reply };
        }
    }
}

#[test]
fn r5d_snapshot_restores_the_graph() {
    let mut recorder = Recorder::new();
    let script = "seen cm/a @ns rv=5 owners=[cm/b!, cm/virtual*] malformed
        seen cm/b @ns finalizers=[foreground] deleting
        seen cm/c @ns finalizers=[orphan] deleting
        seen cm/d @ns finalizers=[orphan]
        seen cm/first @ns
        seen secret/first @ns
        seen secret/second @ns
        seen cm/second @ns
        about a";
    script.lines().for_each(|line| recorder.run(line.trim()));
    let (state, _) = recorder.replay.into_state().unwrap();
    assert_eq!(fixture::print(state.graph()), fixture::print(recorder.state.graph()));
    for (uid, has_two_kinds) in [("a", false), ("first", true), ("second", true)] {
        assert_eq!(state.graph().get(&uid.into()).unwrap().has_two_kinds(), has_two_kinds, "{uid}");
    }
}

#[test]
fn r5d_replay_explains_only_its_subject() {
    check(expect![[r#"
        seen cm/owner @ns
        seen cm/child @ns owners=[cm/owner]
        about ns/child
        listed 7
        > 01.000Z  deletions may begin: everything is listed
        seen cm/sibling @ns owners=[cm/owner]
        seen cm/child @other uid=namesake
        gone cm/owner @ns
        > 01.000Z  a watch shows that its owner configmaps ns/owner (UID owner) is gone
        > 01.000Z  ConfigMap ns/child is queued for a check
        later 2
        delete sibling
        delete child
        > 03.000Z  gc-daemon checks whether to delete ConfigMap ns/child
        > 03.000Z    delete configmaps ns/child if it has UID child and version 1, policy Background
        > 03.000Z      owner ConfigMap owner does not exist, according to an earlier event or read 2000 ms ago
        delete child <- ok
        > 03.000Z    answer: accepted
        > 03.000Z    result: deleted (Background)
        seen cm/child @ns rv=2 owners=[cm/owner] finalizers=[x] deleting
        > 03.000Z  a watch shows configmaps ns/child (UID child): version 2, being deleted, finalizers x, owner ConfigMap owner (UID owner)
        disconnected
        > 03.000Z  deletions pause: no API server responds
        listed 3
        > 03.000Z  deletions pause: the API server was restored from a backup
        counts
        > 3 decisions, 0 different, 0 unknown
    "#]]);
}

#[test]
fn r5d_replay_repeats_orphaning() {
    check(expect![[r#"
        listed 7
        seen cm/owner @ns finalizers=[orphan] deleting
        seen cm/child @ns owners=[cm/owner]
        about owner
        orphan owner
        > 01.000Z  gc-daemon checks whether ConfigMap ns/owner can go without its dependents
        > 01.000Z    dependents that lose this owner first: 1
        release owner child
        > 01.000Z  gc-daemon removes the owner ConfigMap ns/owner from ConfigMap ns/child
        > 01.000Z    patch configmaps ns/child: {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"owner"}],"resourceVersion":"1","uid":"child"}}
        release owner child <- cm/child @ns rv=2
        > 01.000Z    answer: it exists: version 2
        > 01.000Z    result: stays; 1 owner references removed
        orphan owner <- nothing
        > 01.000Z    read configmaps ns/owner
        orphan owner <- cm/owner @ns finalizers=[orphan] deleting
        > 01.000Z    answer: it exists: version 1, being deleted, finalizers orphan
        > 01.000Z    search for other dependents in 2 resources
        orphan owner <- nothing
        > 01.000Z    patch configmaps ns/owner: [{"op":"test","path":"/metadata/uid","value":"owner"},{"op":"replace","path":"/metadata/resourceVersion","value":"1"},{"op":"remove","path":"/metadata/finalizers/0"}]
        orphan owner <- cm/owner @ns rv=2 deleting
        > 01.000Z    answer: it exists: version 2, being deleted
        > 01.000Z    result: finalizer orphan removed
        counts
        > 7 decisions, 0 different, 0 unknown
        // The finished attempt must not be mistaken for the next one, whose first step is missing.
        lost orphan owner
        orphan owner <- nothing
        > 01.000Z    read configmaps ns/owner
        counts
        > 8 decisions, 0 different, 1 unknown
    "#]]);
}

#[test]
fn r5d_only_complete_attempts_count_as_different() {
    check(expect![[r#"
        listed 7
        seen cm/child @ns owners=[cm/never]
        // The rest of an attempt cannot be compared after a difference.
        forged delete child
        > 01.000Z  DIFFERENT: gc-daemon checks whether to delete ConfigMap ns/child; recorded: forged; replayed: read configmaps ns/never
        delete child <- 404
        counts
        > 2 decisions, 1 different, 1 unknown
        // For 5 s, the caches may lack the results of that attempt.
        later 5
        forged delete child
        delete child
        counts
        > 4 decisions, 1 different, 3 unknown
        later 6
        forged delete child
        > 12.000Z  DIFFERENT: gc-daemon checks whether to delete ConfigMap ns/child; recorded: forged; replayed: read configmaps ns/never
        // An attempt continues in the next file, unless lines are missing between the files.
        delete child
        file continues
        delete child <- 404
        counts
        > 7 decisions, 2 different, 3 unknown
        delete child
        file after-gap
        delete child <- ok
        counts
        > 9 decisions, 2 different, 4 unknown
    "#]]);
}

#[test]
fn r5d_replay_repeats_ttl_decisions() {
    check(expect![[r#"
        forged seen job
        > 01.000Z  DIFFERENT: recorded: forged; replayed: it finished at 2026-01-01T00:00:00Z, and its TTL expires at 2026-01-01T00:00:10Z
        lost job
        job <- read
        counts
        > 2 decisions, 1 different, 1 unknown
        about ns/pi
        seen job
        > 01.000Z  a watch shows jobs.batch ns/pi: it finished at 2026-01-01T00:00:00Z, and its TTL expires at 2026-01-01T00:00:10Z
        job
        > 01.000Z  gc-daemon checks the TTL of jobs.batch ns/pi
        > 01.000Z    read jobs.batch ns/pi
        job <- read
        > 01.000Z    answer: it finished at 2026-01-01T00:00:00Z, and its TTL expires at 2026-01-01T00:00:10Z
        > 01.000Z    delete jobs.batch ns/pi if it has UID pi and version 1, policy Foreground
        job <- ok
        > 01.000Z    answer: accepted
        > 01.000Z    result: deleted
        counts
        > 4 decisions, 0 different, 0 unknown
    "#]]);
}

#[test]
fn r5d_replay_repeats_namespace_deletion() {
    check(expect![[r#"
        about ns/a
        namespace
        > 01.000Z  its namespace ns is being deleted: delete configmaps ns/a if it has UID a and version 1, policy Background
        > 01.000Z    answer: accepted
        about n
        namespace
        > 01.000Z  namespace ns: read it
        > 01.000Z  namespace ns: find the kinds that it can contain
        > 01.000Z  namespace ns: list 2 resources
        > 01.000Z  namespace ns: read it
        > 01.000Z  namespace ns: delete configmaps ns/a if it has UID a and version 1, policy Background
        > 01.000Z  namespace ns: list 1 resources
        > 01.000Z  namespace ns: read it
        > 01.000Z  namespace ns: update its conditions
        > 01.000Z  namespace ns: remove its finalizer
        > 01.000Z  namespace ns: result: finalized
        counts
        > 10 decisions, 0 different, 0 unknown
    "#]]);
}

//! A test environment for the TTL engine, in which a script controls the watches, the server and the clock.
//!
//! The transcript has a line for each report, and for each attempt with its requests and its outcome. A UID and a
//! resourceVersion are printed as `u v1`. A script consists of these commands, which run in order:
//!
//! ```text
//! 12:00:10                      sets the clock to this time on 1 January 2026; nothing else happens
//! until 13:00:00                advances the time; jobs are attempted when they are due
//! seen job/pi @ns uid=u rv=1 Complete=12:00:00 ttl=10         a watch or a list shows this object
//! live job/pi …                 the server has this object
//! both job/pi …                 both of these
//! gone job/pi @ns uid=u         a watch shows its deletion
//! dead job/pi @ns               the object is deleted on the server
//! watch                         the watches show all objects of the server and all deletions
//! list …, end                   a list of jobs begins, a complete list of jobs ends
//! end ns                        a list by namespace ends, in which only this namespace was listed
//! stop                          jobs are no longer served
//! show                          prints the waiting jobs
//! #2 conflict                   the second request gets this reply, whatever the server has
//! after #2 both job/pi …        happens after the second request, before its answer arrives
//! server -30                    from now on, reads report the server's time: our time plus this many seconds
//! ```
//!
//! Kinds: `job` (batch/v1), `vcjob` (Volcano), `build` (an invented kind with its own profile). An object has
//! `@namespace`, `uid=`, `rv=`, a condition such as `Complete=12:00:00` (`!Complete` with status False, `?Complete`
//! with status Unknown), `phase=` with `since=`, `ttl=` (JSON), `annotation=value`, and the words `deleting`,
//! `controlled`, `held` (has another finalizer), `orphan` and `foregroundDeletion` (has the finalizer with this name).
//! A timestamp such as `12:00:00` refers to 1 January 2026; any other timestamp text is used verbatim.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use expect_test::Expect;
use gc_api::{
    ApiResource, Field, ObjectFields, ObjectMeta, OwnerReference, Reply, Request, Status, Step, Target,
};
use gc_graph::Uid;
use gc_ttl::{
    Attempt, Engine, FinishedSpec, Job, Limits, Outcome, Profile, ProfileSpec, Report, SecondsSpec, Stage,
    TtlSpec,
};
use serde_json::{Value, json};

/// The start of 1 January 2026, in Unix milliseconds.
const JANUARY_1_MS: i64 = 1_767_225_600_000;
/// The names of the kinds in scripts, in the order of `World::kinds`.
const KINDS: [&str; 3] = ["job", "vcjob", "build"];

/// Converts `12:00:00` or `12:00:00.200` on 1 January 2026 to Unix milliseconds. `1d 12:00:00` is one day later.
pub fn time_ms(text: &str) -> Option<i64> {
    let (days, clock) = match text.split_once("d ") {
        Some((days, clock)) => (days.parse().ok()?, clock),
        None => (0, text),
    };
    let mut parts = clock.split(':');
    let hours: i64 = parts.next()?.parse().ok()?;
    let minutes: i64 = parts.next()?.parse().ok()?;
    let seconds: f64 = parts.next().map_or(Some(0.0), |s| s.parse().ok())?;
    let ms = ((days * 24 + hours) * 60 + minutes) * 60_000 + (seconds * 1_000.0).round() as i64;
    parts.next().is_none().then_some(JANUARY_1_MS + ms)
}

/// The inverse of [`time_ms`].
fn clock(ms: i64) -> String {
    let ms = ms.saturating_sub(JANUARY_1_MS);
    let (days, s) = (ms.div_euclid(86_400_000), ms.rem_euclid(86_400_000) / 1_000);
    let days = if days == 0 { String::new() } else { format!("{days}d ") };
    let text = format!("{days}{:02}:{:02}:{:02}.{:03}", s / 3_600, s / 60 % 60, s % 60, ms.rem_euclid(1_000));
    text.trim_end_matches(".000").to_owned()
}

/// Identifies an object by its kind's index in `KINDS`, its namespace and its name.
type Key = (usize, String, String);

/// An object on the server.
#[derive(Clone)]
struct Object {
    /// The index in `KINDS`.
    kind: usize,
    meta: ObjectMeta,
    /// The fields that are not in `meta`.
    body: Value,
}

impl Object {
    fn parse(line: &str) -> Object {
        let mut words = line.split_whitespace();
        let (kind, name) = words.next().and_then(|word| word.split_once('/')).expect("kind/name");
        let kind = KINDS.iter().position(|it| *it == kind).expect(kind);
        let mut meta = ObjectMeta { name: name.into(), resource_version: "1".into(), ..Default::default() };
        let controller = OwnerReference { controller: Some(true), ..OwnerReference::default() };
        let (mut body, mut conditions) = (json!({}), Vec::new());
        for word in words {
            match word.split_once('=').unwrap_or((word, "")) {
                ("uid", uid) => meta.uid = uid.into(),
                ("rv", version) => meta.resource_version = version.into(),
                ("ttl", ttl) => body["spec"]["ttlSecondsAfterFinished"] = ttl.parse().expect(ttl),
                ("phase", phase) => body["status"]["state"]["phase"] = phase.into(),
                ("since", since) => body["status"]["state"]["lastTransitionTime"] = rfc3339(since),
                ("deleting", _) => meta.being_deleted = true,
                ("controlled", _) => meta.owner_references.push(controller.clone()),
                ("held", _) => meta.finalizers.push("example.com/hold".into()),
                ("orphan" | "foregroundDeletion", _) => meta.finalizers.push(word.into()),
                (at, _) if at.starts_with('@') => meta.namespace = at[1..].into(),
                (key, value) if key.contains('/') => body["metadata"]["annotations"][key] = value.into(),
                (kind, since) => conditions.push(condition(kind, since)),
            }
        }
        body["status"]["conditions"] = conditions.into();
        Object { kind, meta, body }
    }

    fn key(&self) -> Key {
        (self.kind, self.meta.namespace.clone(), self.meta.name.clone())
    }

    /// What a read of this object returns.
    fn read(&self, profile: &Profile, server_time_ms: Option<i64>) -> ObjectFields {
        let field = |path: &Vec<String>| match path.iter().fold(&self.body, |value, key| &value[key]) {
            Value::Null => Field::Absent,
            value => Field::Value(value.clone()),
        };
        let values = profile.paths().iter().map(field).collect();
        ObjectFields { meta: self.meta.clone(), values, server_time_ms }
    }
}

fn condition(kind: &str, since: &str) -> Value {
    let (status, kind) = match kind.split_at(1) {
        ("!", kind) => ("False", kind),
        ("?", kind) => ("Unknown", kind),
        _ => ("True", kind),
    };
    json!({"type": kind, "status": status, "lastTransitionTime": rfc3339(since)})
}

fn rfc3339(text: &str) -> Value {
    match time_ms(text) {
        Some(ms) => jiff::Timestamp::from_millisecond(ms).unwrap().to_string().into(),
        None if text.is_empty() => Value::Null,
        None => text.into(),
    }
}

struct Kind {
    engine: Engine,
    profile: Arc<Profile>,
    resource: Arc<ApiResource>,
}

#[derive(Default)]
pub struct World {
    kinds: Vec<Kind>,
    now_ms: i64,
    live: BTreeMap<Key, Object>,
    last_observed: BTreeMap<Key, Object>,
    requests: usize,
    answers: BTreeMap<usize, String>,
    after: BTreeMap<usize, Vec<String>>,
    server_ahead_ms: Option<i64>,
    transcript: String,
}

impl World {
    pub fn new(limits: Limits) -> World {
        World::with_job_profile(Profile::batch_job(), limits)
    }

    fn with_job_profile(job: Profile, limits: Limits) -> World {
        let kinds = [job, Profile::volcano_job(), build()].map(|profile| {
            let profile = Arc::new(profile);
            let resource = Arc::new(ApiResource { namespaced: true, ..profile.resource().clone() });
            Kind { engine: Engine::new(profile.clone(), limits), profile, resource }
        });
        World { kinds: kinds.into(), now_ms: time_ms("12:00:00").unwrap(), ..World::default() }
    }

    /// The engine for Jobs of `batch/v1`.
    pub fn engine(&mut self) -> &mut Engine {
        &mut self.kinds[0].engine
    }

    /// Takes up to `max` Jobs of `batch/v1` that are due now.
    pub fn take_due(&mut self, max: usize) -> Vec<Job> {
        let mut due = Vec::new();
        self.kinds[0].engine.take_due(self.now_ms, max, &mut due);
        due
    }

    /// Ends the attempt for a job from [`World::take_due`], without any request.
    pub fn finish(&mut self, job: &Job, outcome: &Outcome) {
        self.kinds[0].engine.finish(self.now_ms, job, outcome, &mut Vec::new());
    }

    pub fn run(&mut self, text: &str) -> String {
        text.lines().map(str::trim).filter(|line| !line.is_empty()).for_each(|line| self.line(line));
        std::mem::take(&mut self.transcript)
    }

    fn line(&mut self, line: &str) {
        if let Some(ms) = time_ms(line) {
            self.now_ms = ms;
            return;
        }
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        match word {
            "until" => self.until(time_ms(rest).expect(rest)),
            "seen" => self.show(Object::parse(rest)),
            "live" => self.hold(Object::parse(rest)),
            "both" => {
                self.hold(Object::parse(rest));
                self.show(Object::parse(rest));
            }
            "gone" => self.show_deletion(&Object::parse(rest)),
            "dead" => drop(self.live.remove(&Object::parse(rest).key())),
            "watch" => self.watch(),
            "list" => self.engine().begin_list(),
            "end" if !rest.is_empty() => self.engine().end_list_by_namespace(&[rest.to_owned()].into()),
            "end" => self.engine().end_list(),
            "stop" => self.engine().stop(),
            "server" => self.server_ahead_ms = Some((rest.parse::<f64>().unwrap() * 1_000.0) as i64),
            "show" => self.show_jobs(),
            "after" => {
                let (request, event) = rest.split_once(' ').unwrap();
                self.after.entry(number(request)).or_default().push(event.into());
            }
            request if request.starts_with('#') => _ = self.answers.insert(number(request), rest.into()),
            _ => panic!("what is {line:?}?"),
        }
    }

    fn hold(&mut self, object: Object) {
        self.live.insert(object.key(), object);
    }

    fn show(&mut self, object: Object) {
        let kind = &mut self.kinds[object.kind];
        let (read, mut reports) = (object.read(&kind.profile, None), Vec::new());
        read.meta.lend(&read.values, |meta| kind.engine.observe(self.now_ms, meta, &mut reports));
        self.last_observed.insert(object.key(), object);
        self.note_reports(&reports);
    }

    fn show_deletion(&mut self, object: &Object) {
        self.last_observed.remove(&object.key());
        self.kinds[object.kind].engine.delete(self.now_ms, &Uid::new(&object.meta.uid));
    }

    fn watch(&mut self) {
        for (key, shown) in self.last_observed.clone() {
            if self.live.get(&key).is_none_or(|live| live.meta.uid != shown.meta.uid) {
                self.show_deletion(&shown);
            }
        }
        self.live.clone().into_values().for_each(|object| self.show(object));
    }

    /// Advances the clock to `end_ms`, and runs each attempt at the time that its engine reports as due.
    fn until(&mut self, end_ms: i64) {
        for _ in 0..2_000 {
            let next = (0..KINDS.len()).filter_map(|i| Some((self.kinds[i].engine.next_due_ms()?, i))).min();
            let Some((due_ms, kind)) = next.filter(|(due_ms, _)| *due_ms <= end_ms) else {
                self.now_ms = end_ms;
                return;
            };
            self.now_ms = self.now_ms.max(due_ms);
            let mut due = Vec::new();
            self.kinds[kind].engine.take_due(self.now_ms, 5, &mut due);
            assert!(!due.is_empty(), "the timer rang for nothing");
            due.into_iter().for_each(|due| self.attempt_of(kind, due));
        }
        panic!("time does not pass:\n{}", self.transcript);
    }

    /// Runs an attempt to delete a Job of `batch/v1`.
    pub fn attempt(&mut self, due: Job) {
        self.attempt_of(0, due);
    }

    fn attempt_of(&mut self, kind: usize, due: Job) {
        let Kind { profile, resource, .. } = &self.kinds[kind];
        let mut attempt = Attempt::new(profile.clone(), resource.clone(), due);
        let mut reply = None;
        let outcome = loop {
            match attempt.step(self.now_ms, reply.take()) {
                Step::Done(outcome) => break outcome,
                Step::Call(request) => reply = Some(self.answer(kind, &request)),
            }
        };
        let text = with_clocks(&format!("{outcome:?}"));
        self.note_step(&attempt.job().to_string(), &format!("= {text}"));
        let again = attempt.step(self.now_ms, None);
        assert_eq!(again, Step::Done(outcome.clone()), "an ended attempt stays ended");
        let mut reports = Vec::new();
        self.kinds[kind].engine.finish(self.now_ms, attempt.job(), &outcome, &mut reports);
        self.note_reports(&reports);
    }

    fn answer(&mut self, kind: usize, request: &Request) -> Reply {
        self.requests += 1;
        let number = self.requests;
        let reply = match self.answers.get(&number).cloned() {
            Some(answer) => self.scripted_reply(&answer, kind, request),
            None => self.carry_out(kind, request),
        };
        let request_text = match request {
            Request::Read(_) => "read".to_owned(),
            Request::Delete { uid, resource_version, policy, .. } => {
                format!("delete {uid} v{resource_version} {policy}")
            }
            Request::Patch { .. } => panic!("a TTL controller patches nothing"),
        };
        let answered = match &reply {
            Reply::Fields(read) => format!("{} v{}", read.meta.uid, read.meta.resource_version),
            Reply::NotFound { proof: true } => "404".into(),
            other => format!("{other:?}"),
        };
        let Target { namespace, name, .. } = request.target();
        self.note_step(&format!("{namespace}/{name}"), &format!("{request_text} -> {answered}"));
        for line in self.after.remove(&number).unwrap_or_default() {
            self.line(&line);
        }
        reply
    }

    fn carry_out(&mut self, kind: usize, request: &Request) -> Reply {
        let target = request.target();
        assert_eq!(target.resource, self.kinds[kind].resource);
        let key = (kind, target.namespace.clone(), target.name.clone());
        let Some(live) = self.live.get_mut(&key) else { return refused(target, 404, "not found") };
        match request {
            Request::Read(_) | Request::Patch { .. } => {
                // The `Date` header has a resolution of one second.
                let server_time = |ahead_ms: i64| (self.now_ms + ahead_ms).div_euclid(1_000) * 1_000;
                Reply::Fields(live.read(&self.kinds[kind].profile, self.server_ahead_ms.map(server_time)))
            }
            Request::Delete { uid, resource_version, .. } => {
                if *uid != Uid::new(&live.meta.uid) || *resource_version != live.meta.resource_version {
                    return Reply::Conflict;
                }
                if live.meta.finalizers.is_empty() {
                    self.live.remove(&key);
                } else {
                    live.meta.being_deleted = true;
                    live.meta.resource_version += "d";
                }
                Reply::Deleted
            }
        }
    }

    fn scripted_reply(&mut self, answer: &str, kind: usize, request: &Request) -> Reply {
        let target = request.target();
        let (word, rest) = answer.split_once(' ').unwrap_or((answer, ""));
        match word {
            "conflict" => Reply::Conflict,
            "unserved" => Reply::from_error(target, &Status { code: 404, ..Status::default() }.into()),
            "timeout" => Reply::Failed("timed out".into()),
            // The server processes the deletion, but the answer is lost.
            "lost" => {
                self.carry_out(kind, request);
                Reply::Failed("connection reset".into())
            }
            "shows" => Reply::Fields(Object::parse(rest).read(&self.kinds[kind].profile, None)),
            "429" => {
                let retry_after = rest.parse().ok().map(Duration::from_secs);
                Reply::from_error(target, &Status { code: 429, retry_after, ..Status::default() }.into())
            }
            code => refused(target, code.parse().expect(answer), rest),
        }
    }

    /// Appends `step` to the last transcript line. Starts a new line for a different attempt, or if time has passed.
    fn note_step(&mut self, job: &str, step: &str) {
        let attempt = format!("{} {job}: ", clock(self.now_ms));
        let last = self.transcript.trim_end_matches('\n').rsplit('\n').next().unwrap_or_default();
        if last.starts_with(&attempt) && !last.contains("; = ") {
            self.transcript.truncate(self.transcript.len() - 1);
            let _ = writeln!(self.transcript, "; {step}");
        } else {
            let _ = writeln!(self.transcript, "{attempt}{step}");
        }
    }

    fn note_reports(&mut self, reports: &[Report]) {
        for Report { job, reason, message } in reports {
            let now = clock(self.now_ms);
            let _ = writeln!(self.transcript, "{now} ! {} {job}: {message}", reason.as_str());
        }
    }

    fn show_jobs(&mut self) {
        let mut lines = Vec::new();
        for (job, stage, at_ms) in self.kinds.iter().flat_map(|kind| kind.engine.jobs()) {
            let due = job.due_ms.map_or("at an unknown time".into(), clock);
            let at = match stage {
                Stage::Waiting | Stage::InFlight => String::new(),
                Stage::Retrying | Stage::Confirming => format!(", looked at {}", clock(at_ms)),
            };
            lines.push(format!("{job} {stage:?}, due {due}{at}"));
        }
        lines.sort();
        let shown = if lines.is_empty() { "nothing waits".into() } else { lines.join("; ") };
        let _ = writeln!(self.transcript, "{} {shown}", clock(self.now_ms));
    }
}

/// The reply for a `Status` error with this code and message.
fn refused(target: &Target, code: u16, message: &str) -> Reply {
    let status = Status {
        code,
        is_status: true,
        reason: if code == 404 { "NotFound" } else { "" }.into(),
        name: target.name.clone(),
        kind: target.resource.resource.clone(),
        message: message.into(),
        ..Status::default()
    };
    Reply::from_error(target, &status.into())
}

/// Replaces Unix milliseconds in the output of `Debug` by clock times.
fn with_clocks(text: &str) -> String {
    let convert = |word: &str| match word.trim_end_matches([' ', ',']).parse::<i64>() {
        Ok(ms) if JANUARY_1_MS / 2 < ms => word.replace(&ms.to_string(), &clock(ms)),
        _ => word.to_owned(),
    };
    text.split_inclusive([' ', ',']).map(convert).collect()
}

/// The profile of the invented kind `build`: its TTL is an hour after a success, and a day after a failure.
fn build() -> Profile {
    let spec = ProfileSpec {
        group: "example.com".into(),
        version: "v1".into(),
        resource: "builds".into(),
        finished: FinishedSpec {
            phase: Some("status.state.phase".into()),
            success: vec!["Done".into()],
            failure: vec!["Broken".into()],
            time: Some("status.state.lastTransitionTime".into()),
            ..FinishedSpec::default()
        },
        ttl: TtlSpec {
            seconds: Some(SecondsSpec { success: Some(3_600), failure: Some(86_400) }),
            path: None,
        },
        propagation: Some("Background".into()),
        ..ProfileSpec::default()
    };
    Profile::new(&spec).unwrap()
}

fn number(request: &str) -> usize {
    request.trim_start_matches('#').parse().expect(request)
}

/// Runs a script and compares its output with the script's `>` lines. `---` begins a new environment.
#[track_caller]
pub fn check(script: Expect) {
    Scripted(Profile::batch_job()).check(script);
}

/// Returns a script runner whose `batch/v1` Job profile is modified by `change`.
pub fn with(change: impl Fn(&mut ProfileSpec)) -> Scripted {
    let mut spec = ProfileSpec::batch_job();
    change(&mut spec);
    Scripted(Profile::new(&spec).unwrap())
}

/// Runs scripts with this profile for the kind `job`.
pub struct Scripted(Profile);

impl Scripted {
    #[track_caller]
    pub fn check(self, script: Expect) {
        let new = || World::with_job_profile(self.0.clone(), Limits::default());
        let mut world = new();
        gc_fixtures::script::check(&script, |line| {
            if line == "---" {
                world = new();
                return String::new();
            }
            world.run(line)
        });
    }
}

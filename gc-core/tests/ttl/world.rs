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
use gc_core::api::{Field, MetaRef, ObjectFields, OwnerReferenceRef, Status};
use gc_core::ttl::{
    Attempt, Engine, FinishedSpec, Job, Limits, Profile, ProfileSpec, Report, SecondsSpec, Stage, TtlSpec,
};
use gc_core::{ApiResource, Reply, Request, Step, Target};
use gc_graph::Uid;
use serde_json::{Map, Value, json};

/// The start of 1 January 2026, in Unix milliseconds.
pub const JANUARY_1_MS: i64 = 1_767_225_600_000;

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

pub fn clock(ms: i64) -> String {
    let of_day = ms.saturating_sub(JANUARY_1_MS);
    let (days, s, ms) = (
        of_day.div_euclid(86_400_000),
        of_day.div_euclid(1_000).rem_euclid(86_400),
        of_day.rem_euclid(1_000),
    );
    let mut text = if days == 0 { String::new() } else { format!("{days}d ") };
    let _ = write!(text, "{:02}:{:02}:{:02}", s / 3_600, s / 60 % 60, s % 60);
    if ms != 0 {
        let _ = write!(text, ".{ms:03}");
    }
    text
}

/// An object on the server.
#[derive(Clone, Debug)]
pub struct Object {
    pub kind: String,
    pub namespace: String,
    pub name: String,
    pub body: Value,
}

impl Object {
    pub fn parse(line: &str) -> Object {
        let mut words = line.split_whitespace();
        let (kind, name) = words.next().and_then(|word| word.split_once('/')).expect("kind/name");
        let (mut metadata, mut spec, mut state, mut conditions) =
            (Map::new(), Map::new(), Map::new(), Vec::new());
        metadata.insert("resourceVersion".into(), "1".into());
        let mut annotations = Map::new();
        let mut namespace = "";
        for word in words {
            match word.split_once('=').unwrap_or((word, "")) {
                ("uid", uid) => drop(metadata.insert("uid".into(), uid.into())),
                ("rv", version) => drop(metadata.insert("resourceVersion".into(), version.into())),
                ("ttl", ttl) => {
                    let ttl = serde_json::from_str(ttl).unwrap_or_else(|_| Value::from(ttl));
                    spec.insert("ttlSecondsAfterFinished".into(), ttl);
                }
                ("phase", phase) => drop(state.insert("phase".into(), phase.into())),
                ("since", since) => drop(state.insert("lastTransitionTime".into(), rfc3339(since))),
                ("deleting", _) => drop(metadata.insert("deletionTimestamp".into(), "x".into())),
                ("controlled", _) => {
                    metadata
                        .insert("ownerReferences".into(), json!([{"kind": "CronJob", "controller": true}]));
                }
                ("held", _) => drop(metadata.insert("finalizers".into(), json!(["example.com/hold"]))),
                (finalizer @ ("orphan" | "foregroundDeletion"), _) => {
                    metadata.insert("finalizers".into(), json!([finalizer]));
                }
                (at, _) if at.starts_with('@') => namespace = &at[1..],
                (key, value) if key.contains('/') => drop(annotations.insert(key.into(), value.into())),
                (kind, since) => conditions.push(condition(kind, since)),
            }
        }
        metadata.insert("annotations".into(), annotations.into());
        let body = json!({
            "metadata": metadata, "spec": spec, "status": {"conditions": conditions, "state": state},
        });
        Object { kind: kind.into(), namespace: namespace.into(), name: name.into(), body }
    }

    fn at(&self, path: &[&str]) -> Option<&Value> {
        path.iter().try_fold(&self.body, |value, key| value.get(key)).filter(|value| !value.is_null())
    }

    fn text(&self, path: &[&str]) -> &str {
        self.at(path).and_then(Value::as_str).unwrap_or_default()
    }

    pub fn uid(&self) -> &str {
        self.text(&["metadata", "uid"])
    }

    pub fn version(&self) -> &str {
        self.text(&["metadata", "resourceVersion"])
    }

    fn key(&self) -> (String, String, String) {
        (self.kind.clone(), self.namespace.clone(), self.name.clone())
    }

    /// What a read of this object returns.
    fn read(&self, profile: &Profile, server_time_ms: Option<i64>) -> ObjectFields {
        let controller = OwnerReferenceRef { controller: Some(true), ..OwnerReferenceRef::default() };
        let is_controlled = self.at(&["metadata", "ownerReferences"]).is_some();
        let finalizer = self.at(&["metadata", "finalizers"]).and_then(|all| all[0].as_str());
        let field = |path: &Vec<String>| {
            let path: Vec<&str> = path.iter().map(String::as_str).collect();
            self.at(&path).map_or(Field::Absent, |value| Field::Value(value.clone()))
        };
        let values: Vec<Field> = profile.paths().iter().map(field).collect();
        let meta = MetaRef {
            namespace: &self.namespace,
            name: &self.name,
            uid: self.uid(),
            resource_version: self.version(),
            being_deleted: self.at(&["metadata", "deletionTimestamp"]).is_some(),
            finalizers: finalizer.as_slice(),
            owner_references: is_controlled.then_some(controller).as_slice(),
            ..MetaRef::default()
        }
        .to_owned();
        ObjectFields { meta, values, server_time_ms }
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
    short: &'static str,
    engine: Engine,
    profile: Arc<Profile>,
    resource: Arc<ApiResource>,
}

pub struct World {
    kinds: Vec<Kind>,
    now_ms: i64,
    live: BTreeMap<(String, String, String), Object>,
    last_observed: BTreeMap<(String, String, String), Object>,
    requests: usize,
    answers: BTreeMap<usize, String>,
    after: BTreeMap<usize, Vec<String>>,
    server_ahead_ms: Option<i64>,
    transcript: String,
}

impl World {
    pub fn new(profiles: [(&'static str, Profile); 3], limits: Limits) -> World {
        let kinds = profiles.map(|(short, profile)| {
            let profile = Arc::new(profile);
            let ApiResource { group, version, resource, .. } = profile.resource().clone();
            let resource = Arc::new(ApiResource { version, ..crate::resource(&group, &resource, "Job") });
            let engine = Engine::new(profile.clone(), limits);
            Kind { short, engine, profile, resource }
        });
        World {
            kinds: kinds.into(),
            now_ms: time_ms("12:00:00").unwrap(),
            live: BTreeMap::new(),
            last_observed: BTreeMap::new(),
            requests: 0,
            answers: BTreeMap::new(),
            after: BTreeMap::new(),
            server_ahead_ms: None,
            transcript: String::new(),
        }
    }

    /// The engine for Jobs of `batch/v1`.
    pub fn engine(&mut self) -> &mut Engine {
        &mut self.kinds[0].engine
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

    fn kind(&self, short: &str) -> &Kind {
        self.kinds.iter().find(|kind| kind.short == short).unwrap_or_else(|| panic!("no kind {short}"))
    }

    fn hold(&mut self, object: Object) {
        self.live.insert(object.key(), object);
    }

    fn show(&mut self, object: Object) {
        let Some(kind) = self.kinds.iter_mut().find(|kind| kind.short == object.kind) else { panic!() };
        let (read, mut reports) = (object.read(&kind.profile, None), Vec::new());
        read.meta.lend(&read.values, |meta| kind.engine.observe(self.now_ms, meta, &mut reports));
        self.last_observed.insert(object.key(), object);
        self.note_reports(&reports);
    }

    fn show_deletion(&mut self, object: &Object) {
        self.last_observed.remove(&object.key());
        let uid = Uid::new(object.uid());
        self.kinds.iter_mut().for_each(|kind| kind.engine.delete(self.now_ms, &uid));
    }

    fn watch(&mut self) {
        let gone: Vec<Object> = self
            .last_observed
            .iter()
            .filter(|(key, shown)| self.live.get(*key).is_none_or(|live| live.uid() != shown.uid()))
            .map(|(_, shown)| shown.clone())
            .collect();
        gone.iter().for_each(|object| self.show_deletion(object));
        let live: Vec<Object> = self.live.values().cloned().collect();
        live.into_iter().for_each(|object| self.show(object));
    }

    /// Advances the clock to `end_ms`, and runs each attempt at the time that its engine reports as due.
    fn until(&mut self, end_ms: i64) {
        for _ in 0..2_000 {
            let due_ms = |kind: &Kind| kind.engine.next_due_ms();
            let next = (0..self.kinds.len()).filter_map(|i| Some((due_ms(&self.kinds[i])?, i))).min();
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
        let mut step = attempt.step(self.now_ms, None);
        let outcome = loop {
            match step {
                Step::Done(outcome) => break outcome,
                Step::Call(request) => {
                    let reply = self.answer(&request);
                    step = attempt.step(self.now_ms, Some(reply));
                }
            }
        };
        let text = with_clocks(&format!("{outcome:?}"));
        self.note_step(&attempt.job().to_string(), &format!("= {text}"));
        assert_eq!(
            attempt.step(self.now_ms, None),
            Step::Done(outcome.clone()),
            "a second step says the same"
        );
        let mut reports = Vec::new();
        self.kinds[kind].engine.finish(self.now_ms, attempt.job(), &outcome, &mut reports);
        self.note_reports(&reports);
    }

    fn answer(&mut self, request: &Request) -> Reply {
        self.requests += 1;
        let number = self.requests;
        let reply = match self.answers.get(&number).cloned() {
            Some(answer) => self.scripted_reply(&answer, request),
            None => self.carry_out(request),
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

    fn carry_out(&mut self, request: &Request) -> Reply {
        let target = request.target();
        let kind = self.kinds.iter().find(|kind| kind.resource == target.resource).unwrap();
        let profile = kind.profile.clone();
        let key = (kind.short.to_owned(), target.namespace.clone(), target.name.clone());
        let Some(live) = self.live.get_mut(&key) else { return refused(target, 404, "not found") };
        match request {
            Request::Read(_) | Request::Patch { .. } => {
                // The `Date` header has a resolution of one second.
                let server_time = |ahead_ms: i64| (self.now_ms + ahead_ms).div_euclid(1_000) * 1_000;
                Reply::Fields(live.read(&profile, self.server_ahead_ms.map(server_time)))
            }
            Request::Delete { uid, resource_version, .. } => {
                if *uid != Uid::new(live.uid()) || resource_version != live.version() {
                    return Reply::Conflict;
                }
                if live.at(&["metadata", "finalizers"]).is_some() {
                    live.body["metadata"]["deletionTimestamp"] = "x".into();
                    live.body["metadata"]["resourceVersion"] = format!("{resource_version}d").into();
                } else {
                    self.live.remove(&key);
                }
                Reply::Deleted
            }
        }
    }

    fn scripted_reply(&mut self, answer: &str, request: &Request) -> Reply {
        let target = request.target();
        let (word, rest) = answer.split_once(' ').unwrap_or((answer, ""));
        match word {
            "conflict" => Reply::Conflict,
            "unserved" => Reply::from_error(target, &Status { code: 404, ..Status::default() }.into()),
            "timeout" => Reply::Failed("timed out".into()),
            // The server processes the deletion, but the answer is lost.
            "lost" => {
                self.carry_out(request);
                Reply::Failed("connection reset".into())
            }
            "shows" => {
                let object = Object::parse(rest);
                Reply::Fields(object.read(&self.kind(&object.kind).profile, None))
            }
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
        let mut lines: Vec<String> = self
            .kinds
            .iter()
            .flat_map(|kind| kind.engine.jobs())
            .map(|(job, stage, at_ms)| {
                let due = job.due_ms.map_or("at an unknown time".into(), clock);
                let at = match stage {
                    Stage::Waiting | Stage::InFlight => String::new(),
                    Stage::Retrying | Stage::Confirming => format!(", looked at {}", clock(at_ms)),
                };
                format!("{job} {stage:?}, due {due}{at}")
            })
            .collect();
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
    let mut shown = String::new();
    for word in text.split_inclusive([' ', ',']) {
        let digits = word.trim_end_matches([' ', ',']);
        match digits.parse::<i64>() {
            Ok(ms) if JANUARY_1_MS / 2 < ms => {
                let _ = write!(shown, "{}{}", clock(ms), &word[digits.len()..]);
            }
            _ => shown.push_str(word),
        }
    }
    shown
}

/// The two built-in profiles, and one for an invented kind.
pub fn profiles() -> [(&'static str, Profile); 3] {
    [("job", Profile::batch_job()), ("vcjob", Profile::volcano_job()), ("build", build())]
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
    Scripted(profiles()).check(script);
}

/// Returns a script runner whose `batch/v1` Job profile is modified by `change`.
pub fn with(change: impl Fn(&mut ProfileSpec)) -> Scripted {
    let mut spec = ProfileSpec::batch_job();
    change(&mut spec);
    let [_, volcano, build] = profiles();
    Scripted([("job", Profile::new(&spec).unwrap()), volcano, build])
}

pub struct Scripted([(&'static str, Profile); 3]);

impl Scripted {
    #[track_caller]
    pub fn check(self, script: Expect) {
        let mut world = World::new(self.0.clone(), Limits::default());
        crate::script::check(&script, |line| {
            if line == "---" {
                world = World::new(self.0.clone(), Limits::default());
                return String::new();
            }
            world.run(line)
        });
    }
}

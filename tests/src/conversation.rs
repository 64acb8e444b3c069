//! Recorded requests to a real kube-apiserver 1.38.0, with its responses. The simulator must give the same responses.
//!
//! Each file in `tests/tests/wire/` is a conversation. Lines with `>` are requests, lines with `<` are responses.
//! Placeholders replace the values that differ between runs: `uid-1`, `rv-1` (both numbered in order of appearance),
//! `TIME` and `TOKEN`. A request can use `$uid-1` and `$rv-1`, or `$uid`, `$rv` and `$token` for the most recently
//! received UID, resourceVersion and continue token. `managedFields` and error messages are left out.
//!
//! `cargo test` replays the conversations against the simulator, and the end-to-end tests replay them against a real
//! server.
//!
//! ```
//! use gc_tests::conversation::{Simulator, converse};
//!
//! let script = "> GET /api/v1/namespaces/default only=name\n";
//! let answered = converse(script, &mut Simulator::new())?;
//! assert_eq!(answered, format!("{script}< 200 application/json\n< {{\"name\":\"default\"}}\n"));
//! # Ok::<(), String>(())
//! ```

use std::fmt::Write as _;
use std::io::Read;
use std::ops::ControlFlow;
use std::time::Duration;

use gc_client::wire::{self, Format, WatchReader, WireEvent};
use gc_client::{Client, Fields, MetaRef, ObjectMeta, OwnerReference, Response, Writer};
use serde_json::{Value, json};

use crate::sim::{ApiServer, Body, Method, Request, Timestamp};

/// The name and content of each file in `tests/tests/wire/`, in the order in which the conversations are replayed.
pub const RECORDED: &[(&str, &str)] = &[
    ("cluster-custom", include_str!("../tests/wire/cluster-custom.txt")),
    ("create", include_str!("../tests/wire/create.txt")),
    ("custom", include_str!("../tests/wire/custom.txt")),
    ("delete", include_str!("../tests/wire/delete.txt")),
    ("discovery", include_str!("../tests/wire/discovery.txt")),
    ("list", include_str!("../tests/wire/list.txt")),
    ("namespace", include_str!("../tests/wire/namespace.txt")),
    ("owners", include_str!("../tests/wire/owners.txt")),
    ("update", include_str!("../tests/wire/update.txt")),
    ("policies", include_str!("../tests/wire/policies.txt")),
    ("twice", include_str!("../tests/wire/twice.txt")),
    ("writes", include_str!("../tests/wire/writes.txt")),
    ("pods", include_str!("../tests/wire/pods.txt")),
    ("pages", include_str!("../tests/wire/pages.txt")),
    ("collection", include_str!("../tests/wire/collection.txt")),
    ("dry-run", include_str!("../tests/wire/dry-run.txt")),
    ("shapes", include_str!("../tests/wire/shapes.txt")),
    ("status", include_str!("../tests/wire/status.txt")),
];

/// A request with `until=CODE` is repeated until its response has that status code, at most this many times. A real
/// server needs time to establish a CRD.
const ATTEMPTS_MAX: u32 = 100;

/// An API server, simulated or real.
pub trait Server {
    /// Sends a request and reads the whole response. A watch ends after its `timeoutSeconds`.
    ///
    /// # Errors
    ///
    /// If there is no response.
    fn ask(&mut self, request: &Request) -> Result<Response, String>;

    /// Waits before a request is repeated.
    fn wait(&mut self);

    /// Handles the line `! compact` in a conversation: compacts the history, so that a watch from an old
    /// resourceVersion fails with 410. The default does nothing. A real server returns the 410 without compaction,
    /// because the conversation watches a custom resource from a resourceVersion that is older than its CRD.
    fn forget_history(&mut self) {}
}

/// A simulated API server whose clock advances by one second per request.
pub struct Simulator {
    server: ApiServer,
    now: Timestamp,
}

impl Simulator {
    /// Creates a simulator.
    #[expect(clippy::new_without_default, reason = "a server is no plain value")]
    pub fn new() -> Simulator {
        Simulator {
            server: ApiServer::new(7),
            now: Timestamp::UNIX_EPOCH + Duration::from_secs(1_700_000_000),
        }
    }
}

impl Server for Simulator {
    fn ask(&mut self, request: &Request) -> Result<Response, String> {
        self.now += Duration::from_secs(1);
        let response = self.server.handle(self.now, request);
        let body = match response.body {
            Body::Bytes(bytes) => bytes,
            Body::Watch(id) => {
                let mut bytes = self.server.poll_watch(self.now, id).bytes;
                bytes.extend(self.server.poll_watch(self.now + Duration::from_secs(1), id).bytes);
                bytes
            }
            Body::Cut => return Err("the connection was cut, though no fault was asked for".into()),
        };
        Ok(Response { code: response.code, content_type: response.content_type, body, ..Response::default() })
    }

    fn wait(&mut self) {}

    fn forget_history(&mut self) {
        let version = self.server.resource_version();
        self.server.compact(version);
    }
}

/// A real API server, accessed through gc-client.
pub struct Real {
    writer: Writer,
}

impl Real {
    /// Creates a `Server` that sends its requests through this client.
    pub fn new(client: &Client) -> Real {
        Real { writer: Writer::new(client.clone()) }
    }

    /// Returns when the server's cache of a collection has every earlier write.
    fn await_cache(&self, collection: &str) -> Result<(), String> {
        let list = |query: &str| {
            let mut request = Request::new(Method::Get, &format!("{collection}?{query}"));
            request.accept = "application/json".into();
            self.send(&request)
        };
        let current: Value = serde_json::from_slice(&list("")?.body).map_err(|error| error.to_string())?;
        let version = current["metadata"]["resourceVersion"].as_str().ok_or("the list has no version")?;
        list(&format!("resourceVersionMatch=NotOlderThan&resourceVersion={version}")).map(drop)
    }

    fn send(&self, request: &Request) -> Result<Response, String> {
        let method = request.method.name().parse().map_err(|_| "invalid method")?;
        let Request { target, accept, content_type, body, .. } = request;
        let request = gc_client::Request { method, path: target, accept, content_type, body, audit_id: "" };
        self.writer.send(&request).map_err(|error| error.to_string())
    }
}

impl Server for Real {
    fn ask(&mut self, request: &Request) -> Result<Response, String> {
        // Version 0 accepts a cache that lags. The recordings show one that does not.
        if let Some((collection, query)) = request.target.split_once('?')
            && query.split('&').any(|parameter| parameter == "resourceVersion=0")
        {
            self.await_cache(collection)?;
        }
        self.send(request)
    }

    fn wait(&mut self) {
        // The polling interval while a real server establishes a CRD.
        std::thread::sleep(Duration::from_millis(200));
    }
}

/// Replays all conversations, and returns the lines that differ from the recordings. Calls `connect` once for each
/// conversation.
pub fn differences<S: Server>(connect: impl Fn() -> S) -> String {
    let mut all = String::new();
    for (name, recorded) in RECORDED {
        let differences = match converse(recorded, &mut connect()) {
            Ok(answered) => difference(recorded, &answered),
            Err(error) => {
                // Stop here: if the server is down, every further request would wait for its timeout.
                let _ = writeln!(all, "{name}: {error}");
                return all;
            }
        };
        if !differences.is_empty() {
            let _ = writeln!(all, "{name}:\n{differences}");
        }
    }
    all
}

/// Formats each line that differs between the recorded and the replayed conversation, together with its request.
fn difference(recorded: &str, now: &str) -> String {
    let (mut recorded, mut now) = (recorded.lines(), now.lines());
    let (mut request, mut text) = ("", String::new());
    loop {
        let (before, after) = (recorded.next(), now.next());
        if before.is_none() && after.is_none() {
            return text;
        }
        let [before, after] = [before, after].map(Option::unwrap_or_default);
        if before.strip_prefix("> ").is_some_and(|rest| rest.starts_with(char::is_uppercase)) {
            request = before;
        }
        if before != after {
            let _ = writeln!(text, "  {request}\n    recorded {before}\n    now      {after}");
        }
    }
}

/// Sends the requests of a conversation, and returns the conversation with the responses of `server`.
///
/// # Errors
///
/// If a line is invalid, or a request got no response.
pub fn converse(script: &str, server: &mut dyn Server) -> Result<String, String> {
    let mut placeholders = Placeholders::default();
    let mut out = String::new();
    let mut lines = script.lines().filter(|l| !l.starts_with('<')).peekable();
    while let Some(line) = lines.next() {
        let _ = writeln!(out, "{line}");
        if line == "! compact" {
            server.forget_history();
        }
        let Some(head) = line.strip_prefix("> ") else { continue };
        let mut body = String::new();
        while let Some(more) = lines.next_if(|l| l.starts_with("> {") || l.starts_with("> [")) {
            let _ = writeln!(out, "{more}");
            body.push_str(more.get(2..).unwrap_or_default());
        }
        let step = Step::parse(&placeholders.fill_in(head)?, &placeholders.fill_in(&body)?)?;
        let answer = step.ask(server).map_err(|why| format!("{head}: {why}"))?;
        let _ = writeln!(out, "< {} {}", answer.code, answer.content_type);
        let body = if answer.content_type.starts_with("application/vnd.kubernetes.protobuf") {
            decoded(&step.request, &answer.body)
        } else {
            String::from_utf8_lossy(&answer.body).into_owned()
        };
        // Collapse pretty-printed JSON to one line. A watch response already has one document per line.
        let whole = serde_json::from_str::<Value>(&body).map(|v| v.to_string()).unwrap_or(body);
        for line in whole.lines().filter(|l| !l.is_empty()) {
            let shown = match serde_json::from_str::<Value>(line) {
                Ok(mut value) if value["type"] == "BOOKMARK" => {
                    // Blank the bookmark's resourceVersion, because it varies with writes to other resources.
                    value["object"]["metadata"]["resourceVersion"] = "".into();
                    placeholders.normalize(&value)
                }
                Ok(value) => placeholders.normalize(&step.pick(value)),
                Err(_) => line.into(),
            };
            let _ = writeln!(out, "< {shown}");
        }
    }
    Ok(out)
}

/// Converts a protobuf response to lines of JSON, so that it can be recorded and compared as text.
fn decoded(request: &Request, body: &[u8]) -> String {
    let mut lines = Vec::new();
    let meta = |meta: MetaRef<'_>| object_meta(&meta.to_owned());
    if request.query_flag("watch") {
        let (events, end) = read_watch(Format::Protobuf, body, None, |event| match event {
            WireEvent::Added(object) => json!({"type": "ADDED", "object": meta(object)}),
            WireEvent::Modified(object) => json!({"type": "MODIFIED", "object": meta(object)}),
            WireEvent::Deleted(object) => json!({"type": "DELETED", "object": meta(object)}),
            WireEvent::Bookmark(_) => json!({"type": "BOOKMARK", "object": {"metadata": {}}}),
            WireEvent::Error(status) => {
                json!({"type": "ERROR", "reason": status.reason, "code": status.code})
            }
        });
        lines = events;
        lines.extend(end.err().map(Value::from));
    } else if let Ok(object) = wire::read_object(Format::Protobuf, body).map(|object| object_meta(&object))
        && object["metadata"]["name"] != ""
    {
        lines.push(object);
    } else {
        let end = wire::read_list(Format::Protobuf, body, None, &mut |object| {
            lines.push(meta(object));
            ControlFlow::Continue(())
        });
        lines.push(match end {
            Ok(end) => {
                json!({"metadata": {"resourceVersion": end.resource_version, "continue": end.continue_token}})
            }
            Err(error) => error.to_string().into(),
        });
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Reads a whole watch response. Returns the result of `convert` for each event, and how the response ended.
pub(crate) fn read_watch<T>(
    format: Format,
    body: impl Read,
    fields: Option<Fields>,
    convert: impl Fn(WireEvent<'_>) -> T,
) -> (Vec<T>, Result<(), String>) {
    let (mut watch, mut events) = (WatchReader::new(format, body, fields), Vec::new());
    loop {
        match watch.next(&convert) {
            Ok(Some(event)) => events.push(event),
            Ok(None) => return (events, Ok(())),
            Err(error) => return (events, Err(error.to_string())),
        }
    }
}

fn object_meta(meta: &ObjectMeta) -> Value {
    json!({"metadata": {"name": meta.name, "namespace": meta.namespace, "uid": meta.uid,
        "resourceVersion": meta.resource_version, "beingDeleted": meta.being_deleted, "finalizers": meta.finalizers,
        "ownerReferences": references_to_json(&meta.owner_references)}})
}

pub(crate) fn references_to_json(references: &[OwnerReference]) -> Value {
    let one = |o: &OwnerReference| {
        json!({"apiVersion": o.api_version, "kind": o.kind, "name": o.name, "uid": o.uid, "controller": o.controller,
            "blockOwnerDeletion": o.block_owner_deletion})
    };
    references.iter().map(one).collect()
}

/// A parsed request of a conversation: `METHOD TARGET [as=…] [accept=…] [type=…] [only=…] [until=CODE]`.
struct Step {
    request: Request,
    only: Vec<String>,
    until: Option<u16>,
}

impl Step {
    fn parse(head: &str, body: &str) -> Result<Step, String> {
        let mut words = head.split(' ');
        let not_understood = |word: &str| format!("{word:?} is not understood in: {head}");
        let method = words.next().and_then(Method::parse).ok_or_else(|| not_understood("the method"))?;
        let mut request = Request::new(method, words.next().ok_or_else(|| not_understood("no target"))?);
        request.body = body.as_bytes().to_vec();
        request.content_type = "application/json".into();
        request.accept = "application/json".into();
        let mut step = Step { request, only: Vec::new(), until: None };
        for word in words {
            let (key, value) = word.split_once('=').ok_or_else(|| not_understood(word))?;
            match key {
                "as" => step.request.accept = format!("application/json;as={value};g=meta.k8s.io;v=v1"),
                "accept" => step.request.accept = value.into(),
                "type" => step.request.content_type = format!("application/{value}+json"),
                "only" => step.only = value.split(',').map(Into::into).collect(),
                "until" => step.until = Some(value.parse().map_err(|_| not_understood(word))?),
                _ => return Err(not_understood(word)),
            }
        }
        Ok(step)
    }

    fn ask(&self, server: &mut dyn Server) -> Result<Response, String> {
        for _ in 0..ATTEMPTS_MAX {
            let answer = server.ask(&self.request)?;
            if self.until.is_none_or(|code| code == answer.code) {
                return Ok(answer);
            }
            server.wait();
        }
        Err(format!("no response had the code {:?}", self.until))
    }

    /// Reduces a response to the metadata fields that `only=` names. Changes nothing if the request has no `only=`, or
    /// if the response is a `Status`.
    fn pick(&self, value: Value) -> Value {
        if self.only.is_empty() || value["kind"] == "Status" {
            return value;
        }
        let picked = self.only.iter().map(|key| (key.clone(), value["metadata"][key].clone()));
        Value::Object(picked.collect())
    }
}

/// Assigns placeholders to the values that differ between runs.
#[derive(Default)]
struct Placeholders {
    uids: Vec<String>,
    versions: Vec<String>,
    /// The last UID, resourceVersion and continue token: `$uid`, `$rv`, `$token`.
    last: [String; 3],
}

impl Placeholders {
    /// Replaces placeholders with the values of this run. Higher numbers are replaced first, because `$uid-1` is a
    /// prefix of `$uid-10`.
    fn fill_in(&self, text: &str) -> Result<String, String> {
        let mut text = text.to_string();
        for (prefix, list) in [("$uid-", &self.uids), ("$rv-", &self.versions)] {
            for (i, value) in list.iter().enumerate().rev() {
                text = text.replace(&format!("{prefix}{}", i + 1), value);
            }
        }
        for (name, value) in ["$uid", "$rv", "$token"].into_iter().zip(&self.last) {
            // If the text still contains a numbered placeholder such as `$uid-9`, that placeholder is unknown. Do not
            // replace its prefix `$uid`, so that the check below reports it.
            if !text.contains(&format!("{name}-")) {
                text = text.replace(name, value);
            }
        }
        if text.contains("$uid-") || text.contains("$rv-") {
            return Err(format!("no response has contained this name yet: {text}"));
        }
        Ok(text)
    }

    fn normalize(&mut self, value: &Value) -> String {
        let metadata = &value["metadata"];
        for (last, key) in self.last.iter_mut().zip(["uid", "resourceVersion", "continue"]) {
            if let Some(text) = metadata[key].as_str().filter(|text| !text.is_empty()) {
                text.clone_into(last);
            }
        }
        let mut value = value.clone();
        remove_ignored_fields(&mut value);
        if is_list(&value) {
            self.round_down_version(&mut value["metadata"]["resourceVersion"]);
        }
        self.collect(&value);
        self.replace(&value).to_string()
    }

    /// Rounds the resourceVersion of a list down to a version that this conversation has already seen. On a real
    /// server, unrelated writes also advance the list's version, so without rounding it would differ between runs.
    fn round_down_version(&self, version: &mut Value) {
        let number = |text: &str| text.parse::<u64>().unwrap_or(0);
        let Some(listed) = version.as_str().map(number) else { return };
        let seen = self.versions.iter().filter(|seen| number(seen) <= listed).max_by_key(|seen| number(seen));
        *version = seen.map_or("", String::as_str).into();
    }

    fn collect(&mut self, value: &Value) {
        if let Value::String(text) = value {
            for word in text.split(is_separator).filter(|w| is_uid(w)) {
                if !self.uids.iter().any(|known| known == word) {
                    self.uids.push(word.into());
                }
            }
        }
        if let Some(metadata) = value.get("metadata") {
            let text = metadata["resourceVersion"].as_str().unwrap_or_default();
            if !text.is_empty() && !self.versions.iter().any(|known| known == text) {
                self.versions.push(text.into());
            }
        }
        match value {
            Value::Object(map) => map.values().for_each(|v| self.collect(v)),
            Value::Array(list) => list.iter().for_each(|v| self.collect(v)),
            _ => {}
        }
    }

    fn replace(&self, value: &Value) -> Value {
        match value {
            Value::Object(map) => {
                Value::Object(map.iter().map(|(key, v)| (key.clone(), self.replace_field(key, v))).collect())
            }
            Value::Array(list) => list.iter().map(|v| self.replace(v)).collect(),
            Value::String(text) => self.replace_text(text).into(),
            other => other.clone(),
        }
    }

    fn replace_field(&self, key: &str, value: &Value) -> Value {
        match (key, value) {
            (_, Value::String(_)) if key.ends_with("Timestamp") || key == "lastTransitionTime" => {
                "TIME".into()
            }
            ("continue", Value::String(token)) if !token.is_empty() => "TOKEN".into(),
            _ => self.replace(value),
        }
    }

    /// Replaces known UIDs and resourceVersions with their placeholders. Matches only whole words, because the digits
    /// of a resourceVersion can also occur inside another number.
    fn replace_text(&self, text: &str) -> String {
        let replace = |word: &str| {
            let core = word.trim_end_matches(is_separator);
            let name = |prefix: &str, known: &[String]| {
                known.iter().position(|it| it == core).map(|i| format!("{prefix}-{}", i + 1))
            };
            let name = name("uid", &self.uids).or_else(|| name("rv", &self.versions));
            word.replacen(core, name.as_deref().unwrap_or(core), 1)
        };
        text.split_inclusive(is_separator).map(replace).collect()
    }
}

/// Removes the fields that are not compared: `managedFields`, which the simulator does not have, and the `message` and
/// `causes` of errors.
fn remove_ignored_fields(value: &mut Value) {
    match value {
        Value::Object(map) => {
            let is_error = map.get("status").is_some_and(|status| status == "Failure");
            map.retain(|key, _| key != "managedFields" && key != "causes" && !(is_error && key == "message"));
            map.values_mut().for_each(remove_ignored_fields);
        }
        Value::Array(list) => list.iter_mut().for_each(remove_ignored_fields),
        _ => {}
    }
}

/// Whether this is a list of objects, or a table.
fn is_list(value: &Value) -> bool {
    value.get("items").is_some() || value.get("rows").is_some()
}

/// Whether `text` is a UUID in canonical form, like the UIDs that an API server generates.
fn is_uid(text: &str) -> bool {
    let lengths: Vec<usize> = text.split('-').map(str::len).collect();
    lengths == [8, 4, 4, 4, 12] && text.chars().all(|c| c == '-' || c.is_ascii_hexdigit())
}

fn is_separator(c: char) -> bool {
    !c.is_ascii_alphanumeric() && c != '-'
}

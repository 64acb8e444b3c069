//! A simulated API server, and a daemon that uses it.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, LogEntry, Method, Request, Response, Timestamp};
use serde_json::{Value, json};

use crate::process::{DEADLINE, Daemon, eventually};

/// The prefix of the daemon's user agent in the server's request log.
pub const DAEMON: &str = "gc-daemon/";

/// The API server and the daemon under test. The field order ensures that the daemon is killed before the server stops.
pub struct World {
    pub daemon: Daemon,
    pub front: Front,
    flags: Vec<String>,
    fences: AtomicU32,
}

impl World {
    /// Starts a server with the objects in `text`, starts a daemon, and waits until the daemon is ready.
    pub fn new(text: &str) -> World {
        World::with(text, &[], |_| {})
    }

    /// Like [`World::new`], with flags for the daemon. `prepare` can change the server before the daemon starts.
    pub fn with(text: &str, flags: &[&str], prepare: impl FnOnce(&mut ApiServer)) -> World {
        let mut world = World::starting(text, flags, prepare);
        world.daemon.wait_until_ready();
        world
    }

    /// Like [`World::with`], but defines the custom kind Thing first, so that `text` can contain Things.
    pub fn with_things(text: &str, flags: &[&str]) -> World {
        World::with("", flags, |server| load_with_things(server, text))
    }

    /// Like [`World::with`], but does not wait until the daemon is ready.
    pub fn starting(text: &str, flags: &[&str], prepare: impl FnOnce(&mut ApiServer)) -> World {
        let mut server = ApiServer::new(7);
        // The objects are created before `prepare` adds fault rules, which could affect these requests.
        server.load(Timestamp::now(), text).unwrap();
        prepare(&mut server);
        let front = Front::start(server).unwrap();
        let daemon = Daemon::start(&front.url(), flags);
        let flags = flags.iter().map(ToString::to_string).collect();
        World { daemon, front, flags, fences: AtomicU32::new(0) }
    }

    /// Replaces the daemon by a new process, and waits until it is ready.
    pub fn restart(&mut self) {
        let flags: Vec<&str> = self.flags.iter().map(String::as_str).collect();
        self.daemon = Daemon::start(&self.front.url(), &flags);
        self.daemon.wait_until_ready();
    }

    /// Runs `act` while the server is locked.
    pub fn server<R>(&self, act: impl FnOnce(&mut ApiServer) -> R) -> R {
        self.front.with(act)
    }

    pub fn load(&self, text: &str) {
        self.server(|server| server.load(Timestamp::now(), text)).unwrap();
    }

    pub fn get(&self, path: &str) -> Response {
        self.server(|server| get(server, path))
    }

    /// Sends a write request, which must succeed.
    pub fn write(&self, request: &Request) {
        self.server(|server| write(server, request));
    }

    pub fn uid(&self, object: &str) -> String {
        self.server(|server| uid(server, object))
    }

    /// Deletes an object, given as `KIND/NAME @NAMESPACE`, as a user would.
    pub fn delete(&self, object: &str, policy: &str) {
        self.server(|server| delete(server, object, policy));
    }

    /// Sends a merge patch for an object.
    pub fn patch(&self, object: &str, body: &Value) {
        self.server(|server| patch(server, object, body));
    }

    /// Removes all finalizers of an object.
    pub fn release(&self, object: &str) {
        self.patch(object, &json!({"metadata": {"finalizers": null}}));
    }

    /// Waits until the server's objects, excluding Events, match `expected`.
    #[track_caller]
    pub fn becomes(&self, expected: &[&str]) {
        let start = std::time::Instant::now();
        let mut shown = self.show();
        while shown.lines().ne(expected.iter().copied()) && start.elapsed() < DEADLINE {
            std::thread::sleep(Duration::from_millis(10));
            shown = self.show();
        }
        assert_eq!(shown.lines().collect::<Vec<_>>(), expected);
    }

    /// The server's objects as text, one per line, excluding Events.
    pub fn show(&self) -> String {
        let all = self.server(|server| server.show());
        all.lines().filter(|line| !line.starts_with("ev/")).map(|line| format!("{line}\n")).collect()
    }

    /// The Kubernetes Events on the server, each as `TYPE REASON on KIND NAME`.
    pub fn events(&self) -> Vec<String> {
        let text = |value: &Value| value.as_str().unwrap_or("-").to_owned();
        let line = |event: &Value| {
            let on = &event["involvedObject"];
            let (kind, name) = (text(&on["kind"]), text(&on["name"]));
            format!("{} {} on {kind} {name}", text(&event["type"]), text(&event["reason"]))
        };
        self.server(|server| server.objects("events").iter().map(|event| line(event)).collect())
    }

    /// Waits until a condition is true.
    pub fn until(&self, what: &str, holds: impl Fn(&World) -> bool) {
        eventually(what, DEADLINE, || holds(self).then_some(()));
    }

    /// Waits until the daemon has processed all earlier watch events for `kind`, by creating an object with a missing
    /// owner and waiting for its deletion. Events for other kinds may still be pending.
    pub fn fence(&self, kind: &str) {
        let number = self.fences.fetch_add(1, Ordering::Relaxed);
        let object = format!("{kind}/fence-{number} @fence");
        self.load(&format!("{object} owners=[{kind}/nobody#nobody-{number}]"));
        self.until("the fence has gone", |world| world.get(&path(&object)).code == 404);
        self.settle();
    }

    /// Waits until the daemon's queues are empty and its workers idle. Delayed retries do not count.
    pub fn settle(&self) {
        let queues = ["attempt_to_delete", "attempt_to_orphan", "graph_changes"];
        let is_empty = |queue: &&str| self.queue_metric(queue, "depth") == 0.0;
        self.until("the daemon is idle", |world| queues.iter().all(is_empty) && world.is_idle());
    }

    /// Whether no worker is processing an object.
    pub fn is_idle(&self) -> bool {
        let queues = ["attempt_to_delete", "attempt_to_orphan"];
        queues.iter().all(|queue| self.queue_metric(queue, "unfinished_work_seconds") == 0.0)
    }

    /// A metric of one of the garbage collector's queues.
    pub fn queue_metric(&self, queue: &str, what: &str) -> f64 {
        let name = format!("workqueue_{what}{{name=\"garbage_collector_{queue}\"}}");
        self.daemon.metric(&name).unwrap_or(0.0)
    }

    /// The daemon's requests, oldest first. Includes those whose response is still delayed.
    pub fn requests(&self) -> Vec<LogEntry> {
        let is_ours = |entry: &&LogEntry| entry.user_agent.starts_with(DAEMON);
        self.server(|server| server.requests().filter(is_ours).cloned().collect())
    }

    /// The number of the daemon's requests with this method and path. The query is ignored.
    pub fn count(&self, method: Method, path: &str) -> usize {
        self.count_where(|entry| entry.method == method && path_of(entry) == path)
    }

    /// The number of the daemon's requests that match.
    pub fn count_where(&self, matches: impl Fn(&LogEntry) -> bool) -> usize {
        let is_counted = |entry: &&LogEntry| entry.user_agent.starts_with(DAEMON) && matches(entry);
        self.server(|server| server.requests().filter(is_counted).count())
    }

    /// The objects that the daemon has written, as `RESOURCE/NAMESPACE/NAME`, or `RESOURCE/NAME` if cluster-scoped.
    pub fn written(&self) -> Vec<String> {
        self.server(|server| {
            let ours = server.writes().filter(|write| write.user_agent.starts_with(DAEMON));
            ours.map(|write| format!("{}/{}", write.resource, write.key)).collect()
        })
    }

    /// Adds a fault rule for the daemon's requests.
    pub fn fault(&self, rule: FaultRule) {
        self.server(|server| server.faults.push(for_daemon(rule)));
    }

    /// Lets the daemon's next `count` requests with this method through, and answers later ones with 429. Replaces all
    /// fault rules and clears the request log.
    pub fn allow(&self, method: Method, count: u32) {
        let busy = too_many_requests("");
        let rules =
            [FaultRule::new("", Effect::Delay(Duration::ZERO)).times(count), FaultRule::new("", busy)];
        self.server(|server| {
            server.forget_requests();
            server.faults = rules.map(|rule| for_daemon(rule.for_method(method))).to_vec();
        });
    }

    /// Whether the daemon has exceeded the budget of [`World::allow`] and received a 429.
    pub fn is_refused(&self) -> bool {
        self.requests().iter().any(|entry| entry.code == 429)
    }

    /// Removes all fault rules.
    pub fn no_more_faults(&self) {
        self.server(|server| server.faults.clear());
    }
}

/// Limits the rule to the daemon's requests.
pub fn for_daemon(rule: FaultRule) -> FaultRule {
    FaultRule { user_agent: DAEMON.into(), ..rule }
}

/// An error response.
pub fn status(code: u16, reason: &str, message: &str) -> Effect {
    Effect::Status { code, reason: reason.into(), message: message.into(), retry_after_s: None }
}

/// Replies that prove nothing: neither that an object is absent, nor that a list is empty, nor that a write was stored.
pub fn inconclusive_replies() -> [Effect; 6] {
    [
        status(500, "InternalError", "down"),
        status(403, "Forbidden", "no"),
        status(409, "Conflict", "changed"),
        Effect::PlainNotFound,
        Effect::CutBefore,
        Effect::Json(json!({ "message": "the page of a proxy" })),
    ]
}

/// A 429 response that asks for a retry after a second.
pub fn too_many_requests(message: &str) -> Effect {
    let (reason, message) = ("TooManyRequests".into(), message.into());
    Effect::Status { code: 429, reason, message, retry_after_s: Some(1) }
}

/// A server with two objects, of which one is garbage.
pub fn server_with_garbage() -> ApiServer {
    let mut server = ApiServer::new(7);
    server.load(Timestamp::now(), "cm/a @ns\ncm/child @ns owners=[cm/nobody#u]").unwrap();
    server
}

/// Waits until the garbage of [`server_with_garbage`] is deleted.
pub fn wait_until_collected(front: &Front) {
    let is_collected = || front.with(|server| server.show()) == "cm/a @ns\n";
    eventually("the garbage is deleted", DEADLINE, || is_collected().then_some(()));
}

pub fn get(server: &mut ApiServer, path: &str) -> Response {
    server.handle(Timestamp::now(), &Request::get(path))
}

/// Creates a ConfigMap with these owner references.
pub fn create_dependent(
    server: &mut ApiServer,
    namespace: &str,
    name: &str,
    owners: impl IntoIterator<Item = Value>,
) {
    let metadata = json!({ "name": name, "ownerReferences": Value::from_iter(owners) });
    let object = json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata });
    write(server, &Request::post(&format!("/api/v1/namespaces/{namespace}/configmaps"), &object));
}

/// The path of a request without its query.
pub fn path_of(entry: &LogEntry) -> &str {
    entry.target.split('?').next().unwrap_or_default()
}

/// Deletes an object, for callers that have already locked the server.
pub fn delete(server: &mut ApiServer, object: &str, policy: &str) {
    let request = Request::delete(&format!("{}?propagationPolicy={policy}", path(object)));
    write(server, &request);
}

/// Patches an object, for callers that have already locked the server.
pub fn patch(server: &mut ApiServer, object: &str, body: &Value) {
    write(server, &Request::merge_patch(&path(object), body));
}

/// Sends a write request, which must succeed.
pub fn write(server: &mut ApiServer, request: &Request) {
    let response = server.handle(Timestamp::now(), request);
    assert!((200..300).contains(&response.code), "{}: {}", request.target, response.value());
}

pub fn uid(server: &mut ApiServer, object: &str) -> String {
    let read = get(server, &path(object)).value();
    read["metadata"]["uid"].as_str().unwrap_or_else(|| panic!("{object}: {read}")).to_owned()
}

/// An owner reference to `owner`, with `blockOwnerDeletion` set.
pub fn blocking_reference(server: &mut ApiServer, owner: &str) -> Value {
    let read = get(server, &path(owner)).value();
    let metadata = &read["metadata"];
    json!({
        "apiVersion": read["apiVersion"], "kind": read["kind"], "name": metadata["name"], "uid": metadata["uid"],
        "blockOwnerDeletion": true,
    })
}

/// The URL path of an object, given as `KIND/NAME @NAMESPACE`.
pub fn path(object: &str) -> String {
    let (object, namespace) = object.split_once(" @").unwrap_or((object, ""));
    let (kind, name) = object.split_once('/').expect("KIND/NAME");
    let (prefix, plural) = match kind {
        "cm" => ("/api/v1", "configmaps"),
        "secret" => ("/api/v1", "secrets"),
        "po" => ("/api/v1", "pods"),
        "pvc" => ("/api/v1", "persistentvolumeclaims"),
        "pv" => ("/api/v1", "persistentvolumes"),
        "ns" => ("/api/v1", "namespaces"),
        "job" => ("/apis/batch/v1", "jobs"),
        "no" => ("/api/v1", "nodes"),
        "deploy" => ("/apis/apps/v1", "deployments"),
        "rs" => ("/apis/apps/v1", "replicasets"),
        "clusterrole" => ("/apis/rbac.authorization.k8s.io/v1", "clusterroles"),
        "crd" => ("/apis/apiextensions.k8s.io/v1", "customresourcedefinitions"),
        "thing" => ("/apis/example.com/v1", "things"),
        _ => panic!("{kind}: not among the kinds of these tests"),
    };
    match namespace {
        "" => format!("{prefix}/{plural}/{name}"),
        _ => format!("{prefix}/namespaces/{namespace}/{plural}/{name}"),
    }
}

/// Creates the CustomResourceDefinition of the kind Thing.
pub fn define_things(server: &mut ApiServer) {
    define(server, "Namespaced", "example.com/v1", "Thing");
}

/// Defines the kind Thing, and creates the objects in `text`.
pub fn load_with_things(server: &mut ApiServer, text: &str) {
    define_things(server);
    server.load(Timestamp::now(), text).unwrap();
}

/// Creates a CustomResourceDefinition with a status subresource.
pub fn define(server: &mut ApiServer, scope: &str, api_version: &str, kind: &str) {
    let (group, version) = api_version.split_once('/').unwrap();
    let singular = kind.to_lowercase();
    let plural = format!("{singular}s");
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group, "scope": scope,
            "names": {"plural": plural, "singular": singular, "kind": kind, "listKind": format!("{kind}List")},
            "versions": [{"name": version, "served": true, "storage": true, "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}],
        },
    });
    write(server, &Request::post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", &definition));
    server.settle(Timestamp::now());
}

//! A simulated Kubernetes API server without threads, sockets or a clock.
//!
//! [`ApiServer::handle`] takes a request and the current time, and returns a response. [`ApiServer::poll_watch`]
//! returns the new events of an open watch. The same seed, requests and times always give the same responses, byte for
//! byte. So a simulation can run the server and its clients in one thread, in any order.
//!
//! The responses are those of kube-apiserver 1.36. The tests of this package compare them with recorded responses of a
//! real server. The simulated server has no schemas: it does not validate `spec`, and sets hardly any default
//! values. It does not support server-side apply, YAML, authentication or authorization. It records no `managedFields`,
//! and keeps only those that a patch sets.
//!
//! ```
//! use gc_tests::sim::{ApiServer, Request, Timestamp};
//! use serde_json::json;
//!
//! let mut server = ApiServer::new(7);
//! let now: Timestamp = "2026-01-02T03:04:05Z".parse()?;
//! let path = "/api/v1/namespaces/default/configmaps";
//!
//! let created = server.handle(now, &Request::post(path, &json!({"metadata": {"name": "a"}})));
//! assert_eq!(created.code, 201);
//!
//! let watch = server.handle(now, &Request::get(&format!("{path}?watch=1&resourceVersion=0"))).watch();
//! let events = server.poll_watch(now, watch.ok_or("no watch")?).events;
//! assert_eq!((events[0].kind, &events[0].object["metadata"]["name"]), ("ADDED", &json!("a")));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde_json::{Value, json};

mod controllers;
mod deletion;
mod discovery;
mod faults;
mod list;
mod object;
mod openapi;
mod patch;
mod protobuf;
mod registry;
mod render;
mod request;
mod resources;
mod route;
mod select;
mod status;
mod store;
mod watch;
mod world;

pub use faults::{Effect, FaultRule};
pub use jiff::Timestamp;
pub use render::{INVALID_TEXT, WatchEvent, object_meta};
pub(crate) use render::{lend_meta, protobuf_event};
pub use request::{Body, Method, Request, Response, WatchId};
pub use resources::compare_versions;
pub use store::Write;
pub use watch::WatchPoll;
pub use world::WorldError;

pub(crate) use resources::{Resource, built_in, qualify};

use registry::{Actor, Registry};
use route::{Route, Target};
use status::ApiError;
use store::State;
use watch::Watch;

/// The maximum number of open watches. gc-daemon opens one for each resource, and a test opens a few more.
const MAX_WATCHES: usize = 4_096;
/// The capacity of the request log that tests can read. The oldest entries are evicted first.
const REQUESTS_KEPT: usize = 100_000;

/// Settings that change the behaviour of the server. The defaults simulate a healthy kube-apiserver, and a
/// kube-controller-manager without garbage collection.
#[derive(Clone, Debug)]
pub struct Switches {
    /// Whether the server supports aggregated discovery. Versions before 1.26 do not.
    pub aggregated_discovery: bool,
    /// Whether discovery returns no resources at all (kubernetes/kubernetes#60037).
    pub empty_discovery: bool,
    /// API groups whose APIService is unavailable, each written as `group/version`. Aggregated discovery marks them as
    /// stale, and requests for their resources get a 503 response. An entry may name a group that has no resources on
    /// this server.
    pub groups_down: BTreeSet<String>,
    /// Resources, such as `things.example.com`, whose conversion webhook fails. Reads and lists return 500, watches
    /// return 429.
    pub broken_resources: BTreeSet<String>,
    /// Pairs of a resource and a namespace that has an object which the server cannot decode. New watches of the
    /// resource return 500, and so do lists that cover the namespace. Requests for other objects work.
    pub unreadable: BTreeSet<(String, String)>,
    /// Whether the server offers protobuf responses. Turn this off to test a client's fallback to JSON.
    pub protobuf: bool,
    /// If true, a request to watch from a compacted resourceVersion gets the HTTP status 410, as from proxies and older
    /// servers. If false, it gets an `ERROR` event in a 200 response, as from a current kube-apiserver.
    pub expired_watch_as_status: bool,
    /// Whether the namespace controller runs, which deletes the objects in a namespace that is being deleted.
    pub namespace_controller: bool,
    /// Simulates a stale watch cache that is stuck at this resourceVersion (kubernetes/kubernetes#59848). Watches
    /// deliver no newer changes, and reads and lists with `resourceVersion=0` return the stale objects. `None` means
    /// that the cache is up to date.
    pub cache_at: Option<u64>,
    /// Whether the server is still starting, which takes about 6 s on a real server with 300 CRDs. A starting server
    /// serves built-in resources and CRDs, but its health checks fail. Custom resources are missing from discovery, and
    /// requests for them get a 503.
    pub is_starting: bool,
    /// Whether a watch that times out drops its unsent events. The client gets them from its next watch.
    pub drops_events_at_end: bool,
}

impl Default for Switches {
    fn default() -> Switches {
        Switches {
            aggregated_discovery: true,
            empty_discovery: false,
            groups_down: BTreeSet::new(),
            broken_resources: BTreeSet::new(),
            unreadable: BTreeSet::new(),
            protobuf: true,
            expired_watch_as_status: false,
            namespace_controller: true,
            cache_at: None,
            is_starting: false,
            drops_events_at_end: true,
        }
    }
}

/// A request that the server has answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    /// When the request was answered.
    pub time: Timestamp,
    /// The HTTP method.
    pub method: Method,
    /// The path and query, as sent.
    pub target: String,
    /// The header `User-Agent` of the request.
    pub user_agent: String,
    /// The status code of the response; 0 if the connection was cut.
    pub code: u16,
}

/// A saved state of the server, like a backup of etcd.
#[derive(Clone)]
pub struct Snapshot(State);

/// The simulated API server. The [module](self) has an example.
pub struct ApiServer {
    /// Settings that change the behaviour of the server.
    pub switches: Switches,
    /// Simulated failures. The first rule that matches a request applies.
    pub faults: Vec<FaultRule>,
    /// If set, this time replaces the `now` of each call. It stands still during a watch, so a watch ends as soon as it
    /// has no more events.
    pub simulated_time: Option<Timestamp>,
    registry: Registry,
    watches: BTreeMap<WatchId, Watch>,
    next_watch: u64,
    log: VecDeque<LogEntry>,
}

impl ApiServer {
    /// Creates a server with the namespaces of a new cluster. Their creation time is the Unix epoch. The seed
    /// determines all UIDs and generated names.
    pub fn new(seed: u64) -> ApiServer {
        ApiServer::started_at(seed, Timestamp::UNIX_EPOCH)
    }

    /// Like [`ApiServer::new`], but creates the namespaces at `now`.
    pub fn started_at(seed: u64, now: Timestamp) -> ApiServer {
        let mut server = ApiServer {
            switches: Switches::default(),
            faults: Vec::new(),
            simulated_time: None,
            registry: Registry::new(seed),
            watches: BTreeMap::new(),
            next_watch: 1,
            log: VecDeque::new(),
        };
        for namespace in ["default", "kube-node-lease", "kube-public", "kube-system"] {
            let body = json!({"metadata": {"name": namespace}});
            let request = Request::post("/api/v1/namespaces", &body).from_agent("kube-apiserver");
            server.handle(now, &request);
        }
        server.log.clear();
        server
    }

    /// Handles one request.
    pub fn handle(&mut self, now: Timestamp, request: &Request) -> Response {
        let now = self.simulated_time.unwrap_or(now);
        self.settle(now);
        let effect = self.faults.iter_mut().find_map(|rule| rule.takes(request).then(|| rule.effect.clone()));
        if effect == Some(Effect::ChangeBefore) {
            let labels = json!({"metadata": {"labels": {"n": self.resource_version().to_string()}}});
            _ = self.answer(now, &Request::merge_patch(request.path(), &labels));
        }
        let instead = effect.as_ref().and_then(|effect| effect.instead(request));
        let mut response =
            instead.unwrap_or_else(|| self.answer(now, request).unwrap_or_else(ApiError::into_response));
        if let Some(effect) = &effect {
            let opened = response.watch();
            response = effect.afterwards(response);
            if let (Some(id), Body::Cut) = (opened, &response.body) {
                self.close_watch(id);
            }
        }
        self.remember(now, request, response.code);
        response
    }

    /// Returns the new events of a watch. If the watch is not open, the result says that it has ended.
    pub fn poll_watch(&mut self, now: Timestamp, id: WatchId) -> WatchPoll {
        self.poll(now, id, true)
    }

    /// Like [`ApiServer::poll_watch`], but skips encoding the events, which is the slow part.
    pub(crate) fn poll_watch_decoded(&mut self, now: Timestamp, id: WatchId) -> WatchPoll {
        self.poll(now, id, false)
    }

    fn poll(&mut self, now: Timestamp, id: WatchId, with_bytes: bool) -> WatchPoll {
        let now = self.simulated_time.unwrap_or(now);
        self.settle(now);
        let Some(watch) = self.watches.get_mut(&id) else {
            return WatchPoll { ended: true, ..WatchPoll::default() };
        };
        let mut poll = watch.poll(&self.registry.state, &self.switches, now);
        poll.ended |= self.simulated_time.is_some() && poll.events.is_empty();
        if with_bytes {
            poll.bytes = watch.encode(&poll.events, now);
        }
        if poll.ended {
            self.watches.remove(&id);
        }
        poll
    }

    /// The time at which a watch sends its next bookmark or times out. `None` if the watch is not open.
    pub fn watch_wakes_at(&self, id: WatchId) -> Option<Timestamp> {
        self.watches.get(&id).map(Watch::next_wake)
    }

    /// Closes a watch, for example because its client has disconnected.
    pub fn close_watch(&mut self, id: WatchId) {
        self.watches.remove(&id);
    }

    /// Closes all watches, like a restart of the server.
    pub fn close_all_watches(&mut self) {
        self.watches.clear();
    }

    /// The number of open watches.
    pub fn open_watches(&self) -> usize {
        self.watches.len()
    }

    /// The resourceVersion of the last write.
    pub fn resource_version(&self) -> u64 {
        self.registry.state.resource_version
    }

    /// Compacts the history up to a resourceVersion. Watches and continue tokens with older versions get a 410.
    pub fn compact(&mut self, resource_version: u64) {
        self.registry.state.compact(resource_version);
    }

    /// Saves the current state for [`ApiServer::restore`].
    pub fn snapshot(&self) -> Snapshot {
        Snapshot(self.registry.state.clone())
    }

    /// Restores an earlier state with its resourceVersions, as if etcd was restored from a backup. All watches are
    /// closed. New objects never get a UID that was used before, and the logs of requests and writes are kept.
    pub fn restore(&mut self, snapshot: &Snapshot) {
        self.registry.state = snapshot.0.clone();
        self.registry.settled_at = None;
        self.close_all_watches();
    }

    /// Sets the current resourceVersion and compacts the history up to it, like
    /// `etcdutl snapshot restore --bump-revision --mark-compacted`.
    pub fn move_forward(&mut self, resource_version: u64) {
        self.registry.state.resource_version = resource_version;
        self.compact(resource_version);
    }

    /// The qualified names of all custom resources that are served.
    pub(crate) fn custom_resources(&self) -> Vec<String> {
        let resources = self.registry.state.resources.iter().filter(|_| !self.switches.is_starting);
        resources.filter(|r| r.custom && !r.versions.is_empty()).map(|r| r.qualified()).collect()
    }

    /// Returns a stored object. `resource` is qualified (`configmaps`, `things.example.com`). `namespace` is empty for
    /// cluster-scoped resources.
    pub fn object(&self, resource: &str, namespace: &str, name: &str) -> Option<Arc<Value>> {
        let resource = self.registry.state.find_qualified(resource)?;
        self.registry.state.get(resource, &store::key(resource, namespace, name)).cloned()
    }

    /// All objects of a resource, sorted by key.
    pub fn objects(&self, resource: &str) -> Vec<Arc<Value>> {
        let state = &self.registry.state;
        state.find_qualified(resource).map(|r| state.list(r, "")).unwrap_or_default()
    }

    /// The last 200,000 writes, the oldest first.
    pub fn writes(&self) -> impl DoubleEndedIterator<Item = &Write> {
        self.registry.writes.iter()
    }

    /// The last 100,000 requests, the oldest first.
    pub fn requests(&self) -> impl DoubleEndedIterator<Item = &LogEntry> {
        self.log.iter()
    }

    /// Clears the request log, so that a test sees only its own requests.
    pub fn forget_requests(&mut self) {
        self.log.clear();
    }

    /// Runs the simulated CRD and namespace controllers. [`handle`](Self::handle) and [`poll_watch`](Self::poll_watch)
    /// call this automatically.
    pub fn settle(&mut self, now: Timestamp) {
        let now = self.simulated_time.unwrap_or(now);
        self.registry.settle(now, self.switches.namespace_controller);
    }

    fn answer(&mut self, now: Timestamp, request: &Request) -> Result<Response, ApiError> {
        let state = &self.registry.state;
        let segments = route::segments(request.path());
        let route = Route::parse(&segments);
        if let Route::Group(group) | Route::Resources { group, .. } | Route::Objects(Target { group, .. }) =
            route
            && self.switches.is_starting
            && state.is_custom(group)
        {
            return Err(ApiError::paths_missing());
        }
        match route {
            Route::Health if self.switches.is_starting => {
                Ok(Response::text(500, "[-]informer-sync failed\n"))
            }
            Route::Health => Ok(Response::text(200, "ok")),
            Route::Version => Ok(discovery::version()),
            Route::OpenApiIndex => Ok(openapi::index(state)),
            Route::OpenApi { group, version } => openapi::document(state, group, version),
            Route::Api => Ok(discovery::root(state, &self.switches, true, &request.accept)),
            Route::Apis => Ok(discovery::root(state, &self.switches, false, &request.accept)),
            Route::Group(group) => discovery::group(state, &self.switches, group),
            Route::Resources { group, version } => {
                self.check_group(group, version)?;
                discovery::resources(state, group, version)
            }
            Route::Objects(target) => {
                self.check_group(target.group, target.version)?;
                self.serve(Actor { now, user_agent: &request.user_agent }, request, &target)
            }
            Route::Unknown => Err(ApiError::page_not_found()),
        }
    }

    fn check_group(&self, group: &str, version: &str) -> Result<(), ApiError> {
        if self.switches.groups_down.contains(&format!("{group}/{version}")) {
            return Err(ApiError::service_down());
        }
        Ok(())
    }

    fn open_watch(&mut self, watch: Watch) -> Result<Response, ApiError> {
        if self.switches.expired_watch_as_status
            && let Some(error) = watch.initial_error
        {
            return Err(error);
        }
        if self.watches.len() >= MAX_WATCHES {
            let message = "Too many requests: too many watches are open";
            return Err(ApiError::status(429, "TooManyRequests", message, Value::Null));
        }
        let id = WatchId(self.next_watch);
        self.next_watch += 1;
        let mut response = Response::bytes(200, watch.form.watch_content_type(), Vec::new());
        response.body = Body::Watch(id);
        self.watches.insert(id, watch);
        Ok(response)
    }

    fn remember(&mut self, now: Timestamp, request: &Request, code: u16) {
        if self.log.len() == REQUESTS_KEPT {
            self.log.pop_front();
        }
        self.log.push_back(LogEntry {
            time: now,
            method: request.method,
            target: request.target.clone(),
            user_agent: request.user_agent.clone(),
            code,
        });
    }
}

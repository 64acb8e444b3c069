//! The connection between the collector and the simulated API servers. It does the work of gc-client without sockets,
//! and injects network faults.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use gc_api::{Reply, Request, Target};
use gc_client::wire::{self, Format};
use gc_client::{Discovery, Error, Status, discover_with, parse_status};
use gc_core::{DependentSearch, FoundDependents};
use gc_graph::{Coordinate, Uid};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::Mistake;
use super::obstacles::Obstacles;
use super::outages::Gateway;
use super::stored_record::Stored;
use super::truth::{COLLECTOR, Cause, EXPIRER, Truth, USER, Violation, server_ms};
use crate::random::Random;
use crate::sim::{self, ApiServer, Effect, FaultRule, Method, Response, WatchId, WatchPoll};

const ACCEPT_OBJECT: &str = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,\
                             application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

const ACCEPT_LIST: &str = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,\
                           application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

/// The error message for a request that gets no response.
pub(super) const CUT: &str = "the connection was cut";

/// Formats a line of the trace. Returns an empty string if tracing is off.
macro_rules! text {
    ($link:expr, $($what:tt)*) => {
        if $link.is_traced { format!($($what)*) } else { String::new() }
    };
}
pub(super) use text;

/// One of the simulated API servers. All replicas share one store, as real API servers share etcd.
#[derive(Clone, Debug, Default)]
pub(super) struct Replica {
    /// The server is unreachable until this time, and requests go to other replicas.
    pub down_until: Duration,
    /// The server is starting until this time, and serves no custom resources.
    pub starting_until: Duration,
    /// The resourceVersion of a stale watch cache, and the time at which the cache catches up.
    pub cache: Option<(u64, Duration)>,
}

/// Sends requests to the simulated servers, injects network faults, and checks each resulting write against the
/// expected state.
pub(super) struct Link {
    /// A single `ApiServer` simulates all replicas. [`Link::answer_as`] selects the replica that it currently acts as.
    pub server: ApiServer,
    pub replicas: Vec<Replica>,
    /// The replica that serves each watch of the collector.
    watches: BTreeMap<WatchId, usize>,
    pub truth: Truth,
    /// Virtual time since the start.
    pub now: Duration,
    /// The share of the collector's requests into which a fault is injected.
    pub fault_permille: u32,
    pub faults: Random,
    pub obstacles: Obstacles,
    /// Set during an outage in exact time.
    pub gateway: Option<Gateway>,
    /// Whether each 429 comes from API Priority and Fairness. Otherwise it comes from a webhook.
    pub has_priority_levels: bool,
    /// The bug, if any, that is injected into the collector's client to test the simulation's checks.
    pub mistake: Option<Mistake>,
    /// How many requests the collector has sent.
    pub requests: u64,
    /// In-flight requests that may still arrive although their sender has timed out or was killed.
    pub late: Vec<(Request, Cause)>,
    /// Like [`Link::late`], but for writes of the orphan record.
    pub late_records: Vec<Stored>,
    pub is_traced: bool,
    /// How often the server was restored from a backup.
    pub restores: u32,
    /// The resourceVersion after the last restore.
    pub restored_to: u64,
    /// All servers are down until this time.
    pub down_until: Duration,
    /// Whether reads hang during an outage instead of failing, as they can behind a load balancer.
    pub keeps_reads: bool,
    /// The UIDs of existing objects for which the collector has received a false 404. Each object gets at most one.
    pub falsely_not_found: BTreeSet<String>,
    /// Like [`Link::late`], but for the requests of the TTL controller.
    pub late_expiries: Vec<Request>,
    /// How far the collector's clock is ahead of the server's. Negative if it is behind.
    pub clock_ahead_ms: i64,
    /// Whether users create malformed objects.
    pub has_malformed: bool,
    /// The UIDs of the objects that workers are processing. Simulated users prefer to change these objects, to provoke
    /// races.
    pub processing: Vec<String>,
}

/// The server settings that determine the result of discovery. This is the key of the discovery cache.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Serving {
    custom: Vec<String>,
    empty: bool,
    down: BTreeSet<String>,
}

thread_local! {
    /// Caches discovery results across runs, because they do not depend on the seed.
    static KNOWN: RefCell<BTreeMap<Serving, Rc<Discovery>>> = const { RefCell::new(BTreeMap::new()) };
}

/// How a request fails.
enum Fault {
    Server(Effect),
    /// The client times out. The request arrives later, or never.
    Late,
    /// A 404 for an object that exists (kubernetes/kubernetes#98471).
    FalseNotFound,
}

impl Link {
    pub(super) fn new(server: ApiServer, truth: Truth, faults: Random) -> Link {
        Link {
            server,
            truth,
            faults,
            replicas: vec![Replica::default()],
            watches: BTreeMap::new(),
            now: Duration::ZERO,
            fault_permille: 0,
            obstacles: Obstacles::default(),
            gateway: None,
            has_priority_levels: false,
            mistake: None,
            requests: 0,
            late: Vec::new(),
            late_records: Vec::new(),
            is_traced: false,
            restores: 0,
            restored_to: 0,
            down_until: Duration::ZERO,
            keeps_reads: false,
            falsely_not_found: BTreeSet::new(),
            late_expiries: Vec::new(),
            clock_ahead_ms: 0,
            has_malformed: false,
            processing: Vec::new(),
        }
    }

    pub(super) fn timestamp(&self) -> Timestamp {
        // The virtual clock starts on 1 January 2026. No run is long enough to overflow the timestamp.
        let start = Timestamp::constant(1_767_225_600, 0);
        start.saturating_add(SignedDuration::try_from(self.now).unwrap_or_default()).unwrap_or(start)
    }

    /// Whether the server cannot read some object of `resource` (S11).
    pub(super) fn has_unreadable(&self, resource: &gc_api::ApiResource) -> bool {
        let mut unreadable = self.server.switches.unreadable.iter();
        unreadable.any(|(name, _)| *name == sim::qualify(&resource.resource, &resource.group))
    }

    /// Whether all servers are down.
    pub(super) fn is_away(&self) -> bool {
        self.now < self.down_until
    }

    /// The server's clock, in Unix milliseconds.
    pub(super) fn server_ms(&self) -> i64 {
        server_ms(self.now)
    }

    /// The clock of the collector's machine, in Unix milliseconds.
    pub(super) fn clock_ms(&self) -> i64 {
        self.server_ms() + self.clock_ahead_ms
    }

    /// Converts a time on the collector's clock (Unix milliseconds) to virtual time, assuming that the clock does not
    /// jump. Returns the current time if `ms` is in the past.
    pub(super) fn at_clock(&self, ms: i64) -> Duration {
        let wait_ms = u64::try_from(ms.saturating_sub(self.clock_ms())).unwrap_or(0);
        self.now + Duration::from_millis(wait_ms)
    }

    /// Chooses a reachable replica for the next request.
    fn reach(&mut self) -> usize {
        let can_be_reached = |(_, replica): &(usize, &Replica)| replica.down_until <= self.now;
        let reachable: Vec<usize> =
            self.replicas.iter().enumerate().filter(can_be_reached).map(|(number, _)| number).collect();
        match *reachable.as_slice() {
            [] => 0,
            [only] => only,
            _ => reachable[self.faults.below(reachable.len())],
        }
    }

    /// Makes the simulated server respond like `replica`.
    fn answer_as(&mut self, replica: usize) {
        let Replica { starting_until, cache, .. } = self.replicas.get(replica).cloned().unwrap_or_default();
        self.server.switches.is_starting = self.now < starting_until;
        self.server.switches.cache_at =
            cache.filter(|(_, until)| self.now < *until).map(|(version, _)| version);
    }

    /// If this watch is served from a stale cache, returns the cache's resourceVersion and the time at which the cache
    /// catches up.
    fn cache_behind(&self, watch: WatchId) -> Option<(u64, Duration)> {
        let cache = self.replicas.get(*self.watches.get(&watch)?)?.cache?;
        Some(cache).filter(|&(version, until)| self.now < until && version < self.server.resource_version())
    }

    /// The newest resourceVersion that this watch can deliver now.
    pub(super) fn version_shown_on(&self, watch: WatchId) -> u64 {
        self.cache_behind(watch).map_or(self.server.resource_version(), |(version, _)| version)
    }

    /// When this watch must be polled even if nobody writes: at its next bookmark, at its timeout, or when its server's
    /// stale cache catches up. `None` if the watch is not open.
    pub(super) fn watch_wakes_at(&self, watch: WatchId) -> Option<Duration> {
        let wait = self.server.watch_wakes_at(watch)?.duration_since(self.timestamp());
        let wakes = self.now + Duration::try_from(wait).unwrap_or_default();
        Some(self.cache_behind(watch).map_or(wakes, |(_, until)| until.min(wakes)))
    }

    /// Closes the watches of one replica.
    pub(super) fn close_watches_of(&mut self, replica: usize) {
        for (&watch, _) in self.watches.iter().filter(|(_, at)| **at == replica) {
            self.server.close_watch(watch);
        }
        self.watches.retain(|_, at| *at != replica);
    }

    /// Sends a request of a user or another controller, without injecting network faults. Returns the status code.
    pub(super) fn ask(&mut self, request: sim::Request) -> Result<u16, Violation> {
        self.server.switches.is_starting = false;
        Ok(self.handle(&request.from_agent(USER), None, None)?.code)
    }

    /// Sends a request on behalf of a delete or orphan attempt, possibly injecting a fault.
    pub(super) fn send(&mut self, request: &Request, cause: &Cause) -> Result<Reply, Violation> {
        self.requests += 1;
        let fault = self.draw(matches!(request, Request::Delete { .. } | Request::Patch { .. }));
        let effect = match fault {
            Some(Fault::Late) => {
                self.late.push((request.clone(), cause.clone()));
                return Ok(Reply::Failed("no answer in time".into()));
            }
            Some(Fault::FalseNotFound) => {
                self.allow_false_not_found(request.target()).then_some(Effect::NotFound)
            }
            Some(Fault::Server(effect)) => Some(effect),
            None => None,
        };
        self.carry_out(request, cause, effect)
    }

    /// Sends a request of the TTL controller. Returns `None` after a timeout.
    pub(super) fn send_expiry(&mut self, request: &Request) -> Result<Option<Response>, Violation> {
        self.requests += 1;
        let fault = self.draw(matches!(request, Request::Delete { .. }));
        // The TTL controller sends few requests, so make false 404s more likely for them.
        let fault = fault.map(|fault| if self.faults.permille(300) { Fault::FalseNotFound } else { fault });
        let effect = match fault {
            Some(Fault::Late) => {
                self.late_expiries.push(request.clone());
                return Ok(None);
            }
            Some(Fault::FalseNotFound) => {
                self.allow_false_not_found(request.target()).then_some(Effect::NotFound)
            }
            Some(Fault::Server(effect)) => Some(effect),
            None => None,
        };
        self.reach_and_handle(&to_wire(request, EXPIRER, self.mistake), None, effect).map(Some)
    }

    /// Delivers a request of the TTL controller after its sender has timed out or was killed.
    pub(super) fn expiry_arrives_late(&mut self, request: &Request) -> Result<(), Violation> {
        self.reach_and_handle(&to_wire(request, EXPIRER, self.mistake), None, None).map(drop)
    }

    /// Whether to answer with a false 404 although `target` exists. This happens at most once per object,
    /// and only after the collector has observed the object. Otherwise no collector could tell that the 404 is false.
    fn allow_false_not_found(&mut self, target: &Target) -> bool {
        let Some(uid) = self.truth.uid_at(&target.resource, &target.namespace, &target.name) else {
            return false;
        };
        let uid = uid.to_owned();
        self.truth.was_shown(&uid) && self.falsely_not_found.insert(uid)
    }

    /// Delivers a request of a delete or orphan attempt to a server.
    pub(super) fn carry_out(
        &mut self,
        request: &Request,
        cause: &Cause,
        effect: Option<Effect>,
    ) -> Result<Reply, Violation> {
        let effect = self.obstacles.effect(request, self.now).or(effect);
        let response =
            self.reach_and_handle(&to_wire(request, COLLECTOR, self.mistake), Some(cause), effect)?;
        match reply(request, &response) {
            Reply::NotFound { .. } if self.mistake == Some(Mistake::Any404IsProof) => {
                Ok(Reply::NotFound { proof: true })
            }
            reply => Ok(reply),
        }
    }

    fn serving(&self) -> Serving {
        let switches = &self.server.switches;
        Serving {
            custom: self.server.custom_resources(),
            empty: switches.empty_discovery,
            down: switches.groups_down.clone(),
        }
    }

    /// Runs discovery, which takes two requests. Fault-free results are cached, because discovery is the most expensive
    /// part of a run.
    pub(super) fn discover(&mut self) -> Result<Result<Rc<Discovery>, Error>, Violation> {
        let faults = [self.draw(false), self.draw(false)];
        if faults.iter().any(Option::is_some) || self.is_away() {
            return Ok(self.ask_discovery(faults.into_iter().collect())?.map(Rc::new));
        }
        let now = self.timestamp();
        self.server.settle(now);
        self.truth.catch_up(&self.server, None)?;
        let replica = self.reach();
        self.answer_as(replica);
        let serving = self.serving();
        if let Some(known) = KNOWN.with_borrow(|known| known.get(&serving).cloned()) {
            self.requests += 2;
            return Ok(Ok(known));
        }
        // Hide the other replicas, so that no random number is drawn to choose one. A miss in the discovery cache must
        // behave exactly like a hit, because all runs in a thread share that cache. Otherwise a run would depend on the
        // seeds that ran before it.
        let replicas = std::mem::take(&mut self.replicas);
        self.replicas.extend(replicas.get(replica).cloned());
        let answer = self.ask_discovery(VecDeque::from([None, None]));
        self.replicas = replicas;
        let answer = answer?.map(Rc::new);
        if let Ok(discovery) = &answer {
            KNOWN.with_borrow_mut(|known| known.insert(serving, Rc::clone(discovery)));
        }
        Ok(answer)
    }

    /// Runs gc-client's discovery. `faults` has one entry per request: the fault to inject, if any.
    fn ask_discovery(
        &mut self,
        faults: VecDeque<Option<Fault>>,
    ) -> Result<Result<Discovery, Error>, Violation> {
        let (asked, violation) = (Mutex::new((&mut *self, faults)), Mutex::new(None));
        let get = |path: &str, accept: &str| {
            let mut asked = asked.lock().unwrap_or_else(PoisonError::into_inner);
            let (link, faults) = &mut *asked;
            let fault = faults.pop_front().flatten();
            match link.get_through(path, accept, fault) {
                Ok(response) if response.code == 0 => Err(cut(path)),
                Ok(response) => Ok(gc_client::Response {
                    code: response.code,
                    content_type: response.content_type.clone(),
                    retry_after: response.retry_after_s.map(|s| Duration::from_secs(u64::from(s))),
                    body: response.body_bytes().to_vec(),
                    ..gc_client::Response::default()
                }),
                Err(found) => {
                    *violation.lock().unwrap_or_else(PoisonError::into_inner) = Some(found);
                    Err(cut(path))
                }
            }
        };
        let answer = discover_with(&get);
        match violation.into_inner().unwrap_or_else(PoisonError::into_inner) {
            Some(found) => Err(found),
            None => Ok(answer),
        }
    }

    /// Sends a list or watch request of the collector, possibly injecting a fault.
    pub(super) fn get(&mut self, path: &str, accept: &str) -> Result<Response, Violation> {
        let fault = self.draw(false);
        self.get_through(path, accept, fault)
    }

    fn get_through(&mut self, path: &str, accept: &str, fault: Option<Fault>) -> Result<Response, Violation> {
        self.requests += 1;
        let effect = match fault {
            Some(Fault::Server(effect)) => Some(effect),
            Some(Fault::Late | Fault::FalseNotFound) => Some(Effect::CutBefore),
            None => None,
        };
        let request = sim::Request::get(path).accepting(accept).from_agent(COLLECTOR);
        self.reach_and_handle(&request, None, effect)
    }

    pub(super) fn list(&mut self, path: &str, accept: &str) -> Result<Response, Violation> {
        let mut response = self.get(path, accept)?;
        if let (sim::Body::Bytes(bytes), true) = (&mut response.body, self.fault_permille > 0) {
            // Sometimes truncate the body, as if the connection broke in the middle of the list.
            if self.faults.permille(self.fault_permille / 2) {
                bytes.truncate(self.faults.below(bytes.len().max(1)));
            }
        }
        Ok(response)
    }

    /// Searches the server for the dependents of an owner, by listing each resource in `search`. Stops at the first
    /// list that fails.
    pub(super) fn search(&mut self, search: &DependentSearch) -> Result<FoundDependents, Violation> {
        let mut found = FoundDependents::default();
        for resource in &search.resources {
            let listed = self.list_whole(resource, &search.namespace, |meta| {
                if meta.owner_references.iter().any(|owner| Uid::new(owner.uid) == search.owner) {
                    let dependent = Coordinate {
                        kind: resource.kind.clone(),
                        api_version: resource.api_version(),
                        namespace: meta.namespace.into(),
                        name: meta.name.into(),
                        uid: Uid::new(meta.uid),
                    };
                    found.add(dependent, meta.malformed.is_some());
                }
            })?;
            if let Err(reason) = listed {
                found.failed = Some((Arc::clone(resource), reason));
                break;
            }
        }
        Ok(found)
    }

    /// Lists a resource in one request. The inner error says why the list has failed.
    pub(super) fn list_whole(
        &mut self,
        resource: &gc_api::ApiResource,
        namespace: &str,
        mut sink: impl FnMut(&gc_client::MetaRef<'_>),
    ) -> Result<Result<(), String>, Violation> {
        let path = resource.path(namespace, "");
        let response = self.list(&path, ACCEPT_LIST)?;
        if let Some(error) = to_error(&response, &path) {
            return Ok(Err(error.to_string()));
        }
        let read = wire::read_list(format_of(&response), response.body_bytes(), None, &mut |meta| {
            sink(&meta);
            ControlFlow::Continue(())
        });
        Ok(read.map(drop).map_err(|error| error.to_string()))
    }

    pub(super) fn poll(&mut self, id: WatchId) -> Result<WatchPoll, Violation> {
        let now = self.timestamp();
        self.answer_as(self.watches.get(&id).copied().unwrap_or_default());
        // A watch that times out either drops or delivers its last events, with equal probability. Delivery simulates a
        // client that was paused and still finds the events in its socket buffer.
        self.server.switches.drops_events_at_end = self.faults.permille(500);
        let poll = self.server.poll_watch_decoded(now, id);
        self.truth.catch_up(&self.server, None)?;
        Ok(poll)
    }

    /// Sends a request of the collector to one of the replicas.
    fn reach_and_handle(
        &mut self,
        request: &sim::Request,
        cause: Option<&Cause>,
        effect: Option<Effect>,
    ) -> Result<Response, Violation> {
        let replica = self.reach();
        self.answer_as(replica);
        let response = self.handle(request, cause, effect)?;
        if let Some(watch) = response.watch() {
            self.watches.insert(watch, replica);
        }
        Ok(response)
    }

    fn handle(
        &mut self,
        request: &sim::Request,
        cause: Option<&Cause>,
        effect: Option<Effect>,
    ) -> Result<Response, Violation> {
        if self.is_away() {
            return Ok(Response::cut());
        }
        self.server.faults.extend(effect.map(|effect| FaultRule::new("", effect).times(1)));
        let now = self.timestamp();
        let response = self.server.handle(now, request);
        self.server.faults.clear();
        self.truth.catch_up(&self.server, cause)?;
        Ok(response)
    }

    fn draw(&mut self, is_write: bool) -> Option<Fault> {
        if self.fault_permille == 0 || !self.faults.permille(self.fault_permille) {
            return None;
        }
        let status = |code: u16, reason: &str, retry_after_s: Option<u32>| {
            let message = format!("a fault of the simulation: {reason}");
            Fault::Server(Effect::Status { code, reason: reason.into(), message, retry_after_s })
        };
        Some(match self.faults.below(10) {
            0 if is_write => status(409, "Conflict", None),
            0 | 1 => status(429, "TooManyRequests", Some(1)),
            2 => status(500, "InternalError", None),
            3 => status(503, "ServiceUnavailable", None),
            4 => status(403, "Forbidden", None),
            5 => Fault::Server(Effect::PlainNotFound),
            6 => Fault::Server(Effect::CutBefore),
            7 => Fault::Server(Effect::CutAfter),
            8 => Fault::FalseNotFound,
            _ => Fault::Late,
        })
    }
}

/// The HTTP request that gc-client would send for `agent`, which is [`COLLECTOR`] or [`EXPIRER`].
pub(super) fn to_wire(request: &Request, agent: &str, mistake: Option<Mistake>) -> sim::Request {
    let target = request.target();
    let path = target.resource.path(&target.namespace, &target.name);
    let wire = match request {
        Request::Read(_) if agent == COLLECTOR && mistake == Some(Mistake::ReadsFromCache) => {
            sim::Request::get(&format!("{path}?resourceVersion=0"))
        }
        Request::Read(_) => sim::Request::get(&path),
        Request::Delete { uid, resource_version, policy, .. } => {
            let uid = uid.to_string();
            let preconditions = match (agent, mistake) {
                (EXPIRER, Some(Mistake::ExpireByName)) => json!({}),
                (EXPIRER, Some(Mistake::ExpireByUid | Mistake::ExpireAsObserved))
                | (COLLECTOR, Some(Mistake::DeleteWithoutVersion)) => json!({"uid": uid}),
                _ => json!({"uid": uid, "resourceVersion": resource_version}),
            };
            sim::Request::delete(&path).json(&json!({
                "kind": "DeleteOptions", "apiVersion": "v1", "propagationPolicy": policy.as_str(),
                "preconditions": preconditions,
            }))
        }
        Request::Patch { kind, body, .. } => {
            let mut wire = sim::Request::new(Method::Patch, &path);
            wire.body = body.clone().into_bytes();
            wire.content_type = kind.content_type().into();
            wire
        }
    };
    wire.accepting(if agent == EXPIRER { "application/json" } else { ACCEPT_OBJECT }).from_agent(agent)
}

/// Converts an HTTP response to a `Reply`, as gc-client does.
pub(super) fn reply(request: &Request, response: &Response) -> Reply {
    match (request, response.code) {
        (_, 0) => Reply::Failed(CUT.into()),
        (_, 300..) => Reply::from_error(request.target(), &to_status(response).into()),
        (Request::Delete { .. }, _) => Reply::Deleted,
        _ => match wire::read_object(format_of(response), response.body_bytes()) {
            Ok(meta) => Reply::from(meta),
            Err(error) => Reply::Failed(error.to_string()),
        },
    }
}

pub(super) fn format_of(response: &Response) -> Format {
    Format::from_content_type(&response.content_type).unwrap_or(Format::Json)
}

fn to_status(response: &Response) -> Status {
    let retry_after = response.retry_after_s.map(|s| Duration::from_secs(u64::from(s)));
    parse_status(response.code, retry_after, response.body_bytes())
}

/// The error that gc-client would return for this response, or `None` for a success.
pub(super) fn to_error(response: &Response, path: &str) -> Option<Error> {
    match response.code {
        0 => Some(cut(path)),
        300.. => Some(Error::Status(Box::new(to_status(response)))),
        _ => None,
    }
}

fn cut(path: &str) -> Error {
    Error::Transport { request: format!("GET {path}"), cause: CUT.into() }
}

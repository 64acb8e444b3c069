//! Leader election (R3): one thread renews a Lease, and only the leader may write.
//!
//! `gc_core::leader_election` makes the decisions. This module sends the Lease requests, and tells the other threads
//! whether this instance is the leader.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, TryRecvError, after, bounded, select};
use gc_api::MetaBatch;
use gc_client::{Client, Config, Error, Method, Options, Request, RequestCounts, WatchEvent, Writer};
use gc_core::cascades::{Cascades, HeldCascade, lease};
use gc_core::leader_election::{LeaderElector, Lease, LeaseReply, LeaseRequest, Next, Timing};
use gc_graph::Coordinate;
use gc_telemetry::cascades::RELEASE_ANNOTATION;
use gc_telemetry::health::Failure;
use gc_telemetry::metrics::status_code;
use gc_telemetry::safeguards::{self, Safeguards};
use gc_threads::lock;
use jiff::Timestamp;
use log::{info, warn};
use serde_json::{Value, json};

use crate::clock::current_time;
use crate::error;
use crate::held_annotation::{self, HELD_ANNOTATION};

/// Tells all threads whether this instance is the leader, and therefore may write.
#[derive(Debug, Default)]
pub struct Leadership {
    state: Mutex<State>,
    /// Wakes the threads in [`Leadership::wait`] after each Lease request and at shutdown.
    changed: Condvar,
    stopping_since: OnceLock<Instant>,
    term: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    /// When this instance's leadership expires. `None` if it is not the leader.
    leader_until: Option<Duration>,
    /// Until this time, this instance may assume that there is a leader; see [`LeaderElector::known_until`].
    known_until: Option<Duration>,
    /// The identity of the leader, or empty if no leader is known.
    holder: String,
    /// Why the last request for the Lease has failed.
    failure: Option<String>,
    /// The value of `RELEASE_ANNOTATION`, in which users confirm the cascades that `--cascade-limit` holds (R5).
    releases: String,
    /// The requests of `kubectl gc held` in the Lease.
    requests: Requests,
    /// The value of `HELD_ANNOTATION`, which lists the held cascades (R5g).
    held: String,
    /// What the next renewal writes. `None` leaves the annotations unchanged.
    held_to_save: Option<Saved>,
}

/// Requests of `kubectl gc held`, by the name of their annotation.
pub(crate) type Requests = BTreeMap<String, String>;

/// The changes to the annotations of the Lease. They are written together, so that a client that sees its request
/// disappear also sees the result.
#[derive(Clone, Debug, Default)]
struct Saved {
    /// The value of `HELD_ANNOTATION`.
    held: String,
    /// The requests that were applied, and have to be removed.
    applied: Requests,
}

impl Leadership {
    /// Creates the `Leadership` of an instance without leader election. Such an instance is always the leader.
    pub fn without_election() -> Leadership {
        let state = Mutex::new(State { leader_until: Some(Duration::MAX), ..State::default() });
        Leadership { state, ..Leadership::default() }
    }

    /// Whether this instance is the leader.
    pub fn is_leader(&self) -> bool {
        lock(&self.state).leads(current_time())
    }

    /// How often this instance was elected. Another one may have led between two terms.
    pub(crate) fn term(&self) -> u64 {
        self.term.load(Ordering::SeqCst)
    }

    /// A message for the health checks that identifies the leader, or `Err` if there is no leader. `None` if leader
    /// election is disabled.
    pub(crate) fn describe(&self) -> Option<Result<String, Failure>> {
        let (state, now) = (lock(&self.state), current_time());
        // An instance that cannot renew the Lease stops leading while it is still the holder.
        let is_known = state.leader_until.is_none() && state.known_until.is_some_and(|until| now < until);
        match (state.leads(now), state.holder.as_str()) {
            (true, "") => None,
            (true, _) => Some(Ok("this instance is the leader".to_owned())),
            (false, holder) if is_known => Some(Ok(format!("on standby, {holder} is the leader"))),
            (false, _) => {
                let cause = match &state.failure {
                    Some(failure) => format!("it cannot read or write {failure}"),
                    None => "the election has not ended".to_owned(),
                };
                Some(Err(Failure(format!("this instance does not lead, and knows of no leader: {cause}"))))
            }
        }
    }

    /// Why an instance that has led no longer does.
    pub(crate) fn cause_of_loss(&self) -> String {
        let state = lock(&self.state);
        match (state.leader_until, &state.failure) {
            (None, _) if state.holder.is_empty() => "somebody has removed it from the Lease".to_owned(),
            (None, _) => format!("{} holds the Lease", state.holder),
            (Some(_), Some(failure)) => format!("it could not renew {failure}"),
            (Some(_), None) => "it has not renewed the Lease within --leader-elect-renew-deadline".to_owned(),
        }
    }

    /// The value of the Lease annotation in which users confirm held cascades. Pass it to
    /// [`gc_core::State::recheck_cascades`].
    pub(crate) fn releases(&self) -> String {
        lock(&self.state).releases.clone()
    }

    /// The requests in the Lease that have not been passed to [`Leadership::save_cascades`] yet.
    pub(crate) fn new_requests(&self) -> Requests {
        let state = lock(&self.state);
        let mut requests = state.requests.clone();
        let applied = state.held_to_save.as_ref().map(|it| &it.applied);
        requests.retain(|name, request| applied.and_then(|it| it.get(name)) != Some(request));
        requests
    }

    /// The held cascades that the previous leader stored in the Lease. Empty once this leader has called
    /// `save_cascades`.
    pub(crate) fn inherited_cascades(&self) -> String {
        let state = lock(&self.state);
        if state.held_to_save.is_some() { String::new() } else { state.held.clone() }
    }

    /// Makes the next renewal store the held cascades in the Lease, and remove the `applied` requests. Does nothing
    /// on a standby.
    pub(crate) fn save_cascades(&self, held: &Cascades, applied: Requests) {
        let annotation = held_annotation::to_annotation(held);
        let mut state = lock(&self.state);
        if state.leader_until.is_some() {
            let saved = state.held_to_save.get_or_insert_default();
            saved.held = annotation;
            saved.applied.extend(applied);
        }
    }

    fn held_to_save(&self) -> Option<Saved> {
        lock(&self.state).held_to_save.clone()
    }

    /// Blocks until this instance is the leader or `is_stopping` returns true. To stop a blocked thread, make
    /// `is_stopping` return true and then call [`Leadership::wake`].
    pub(crate) fn wait(&self, is_stopping: impl Fn() -> bool) {
        let mut state = lock(&self.state);
        while !state.leads(current_time()) && !is_stopping() {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// When the shutdown began. `None` before that.
    pub fn stopping_since(&self) -> Option<Instant> {
        self.stopping_since.get().copied()
    }

    /// Notes the time, and wakes all threads in [`Leadership::wait`], so that they notice the shutdown.
    pub(crate) fn begin_stop(&self) {
        self.stopping_since.get_or_init(Instant::now);
        // Holding the lock prevents a lost wakeup between a thread's check and its wait.
        let _state = lock(&self.state);
        self.changed.notify_all();
    }

    fn update(&self, elector: &LeaderElector, client: &LeaseClient) {
        let holder = elector.holder().unwrap_or_default();
        let mut state = lock(&self.state);
        let now = current_time();
        if elector.is_leader(now) && !state.leads(now) {
            self.term.fetch_add(1, Ordering::SeqCst);
        }
        state.leader_until = elector.leader_until();
        state.known_until = elector.known_until();
        state.failure.clone_from(&client.failure);
        client.annotation(RELEASE_ANNOTATION).clone_into(&mut state.releases);
        client.annotation(HELD_ANNOTATION).clone_into(&mut state.held);
        let State { requests, held_to_save, .. } = &mut *state;
        *requests = client.requests();
        if let Some(saved) = held_to_save {
            saved.applied.retain(|name, _| requests.contains_key(name));
        }
        if state.leader_until.is_none() {
            // Only the leader may save the list of held cascades. Discard the pending list, because the next leader may
            // change which cascades are held.
            state.held_to_save = None;
        }
        self.changed.notify_all();
        if state.holder != holder {
            holder.clone_into(&mut state.holder);
            match holder {
                "" => info!("nobody holds the Lease"),
                holder if holder == elector.identity() => info!("{holder} is the leader (this instance)"),
                holder => info!("{holder} is the leader (another instance)"),
            }
        }
    }
}

impl State {
    fn leads(&self, now: Duration) -> bool {
        self.leader_until.is_some_and(|until| now < until)
    }
}

/// The running election.
#[derive(Debug)]
pub struct Election {
    /// Whether this instance may write.
    pub leadership: Arc<Leadership>,
    /// Receives a message when this instance gains or loses leadership.
    pub changes: Receiver<()>,
    /// The Lease that the instances compete for.
    pub lease: Coordinate,
    /// Counts the requests for the Lease.
    pub request_counts: RequestCounts,
    /// Wakes the election thread when a watch reports a change to the Lease.
    lease_changed: Sender<()>,
    /// Dropping this sender makes the election thread release the Lease and exit.
    stop: Sender<()>,
    thread: JoinHandle<()>,
}

impl Election {
    /// Starts the `election` thread. It uses a separate API client, so that Lease renewals never wait behind other
    /// requests.
    ///
    /// # Errors
    ///
    /// The configuration is invalid, or the thread cannot be started.
    pub fn start(
        config: &Config,
        options: &Options,
        lease: Coordinate,
        timing: Timing,
        safeguards: Arc<Safeguards>,
    ) -> Result<Election, error::Error> {
        // Time out after half of the renew deadline, which leaves enough time to retry a renewal.
        let response_timeout = timing.renew_deadline / 2;
        let options = Options { max_in_flight: 1, qps: 0.0, response_timeout, ..options.clone() };
        let client = Client::new(config, &options).map_err(error::Error::Client)?;
        let elector = LeaderElector::new(&identity(), timing);
        let (writer, request_counts) = (Writer::new(client.clone()), client.request_counts());
        let client = LeaseClient {
            client,
            writer,
            lease: lease.clone(),
            safeguards,
            last: Value::Null,
            failure: None,
        };
        let leadership = Arc::new(Leadership::default());
        let (changes_in, changes) = bounded(1);
        let (lease_changed, notifications) = bounded(1);
        let (stop, stopped) = bounded(0);
        let candidate = Candidate { elector, client, leadership: leadership.clone(), changes: changes_in };
        let thread = gc_threads::spawn("election", move || candidate.run(&notifications, &stopped))?;
        Ok(Election { leadership, changes, lease, request_counts, lease_changed, stop, thread })
    }

    /// Wakes the election thread if this watch event concerns its Lease, so that a standby takes over a released Lease
    /// immediately.
    pub(crate) fn handle_event(&self, event: &WatchEvent<MetaBatch>) {
        let (WatchEvent::Applied(leases) | WatchEvent::Deleted(leases)) = event else { return };
        leases.for_each(|lease| {
            if lease.name == self.lease.name && lease.namespace == self.lease.namespace {
                // If the channel is full, a wakeup is already pending.
                _ = self.lease_changed.try_send(());
            }
        });
    }

    /// Tells the election thread to release the Lease and exit, and returns the thread. Call this after the last write
    /// has finished.
    pub fn stop(self) -> JoinHandle<()> {
        drop(self.stop);
        self.thread
    }
}

/// A unique `holderIdentity`: the host name and a random suffix.
fn identity() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host = std::env::var("HOSTNAME").ok().filter(|name| !name.is_empty()).unwrap_or(host);
    format!("{}_{:016x}", host.trim(), RandomState::new().hash_one(std::process::id()))
}

/// The state of the election thread.
struct Candidate {
    elector: LeaderElector,
    client: LeaseClient,
    leadership: Arc<Leadership>,
    changes: Sender<()>,
}

impl Candidate {
    fn run(mut self, notifications: &Receiver<()>, stop: &Receiver<()>) {
        let mut was_leader = false;
        // The `select!` below is not enough: it is never reached while requests take longer than the retry period.
        while stop.try_recv() == Err(TryRecvError::Empty) {
            let now = current_time();
            let next = self.elector.next(now);
            if let Next::Send(request) = &next {
                let reply = self.client.send(request, self.leadership.held_to_save().as_ref());
                self.elector.handle(current_time(), reply);
                self.leadership.update(&self.elector, &self.client);
                self.compare_settings();
            }
            let is_leader = self.leadership.is_leader();
            if is_leader != was_leader {
                was_leader = is_leader;
                // If the channel is full, a wakeup is already pending.
                _ = self.changes.try_send(());
            }
            let Next::Wait(until) = next else { continue };
            // Wake up no later than when the leadership expires.
            let until =
                self.elector.leader_until().filter(|end| now < *end).map_or(until, |end| until.min(end));
            select! {
                recv(stop) -> _ => break,
                recv(notifications) -> _ => self.elector.notify(current_time()),
                recv(after(until.saturating_sub(now))) -> _ => {}
            }
        }
        self.release();
    }

    fn compare_settings(&self) {
        match self.elector.holder().filter(|holder| *holder != self.elector.identity()) {
            Some(leader) => {
                self.client.safeguards.compare(leader, self.client.annotation(safeguards::ANNOTATION));
            }
            None => self.client.safeguards.forget_leader(),
        }
    }

    fn release(mut self) {
        let holder = self.elector.holder().unwrap_or_default().to_owned();
        let Some(LeaseRequest::Update(released)) = self.elector.release() else { return };
        let held = self.leadership.held_to_save();
        self.leadership.update(&self.elector, &self.client);
        let mut send = |request| self.client.send(&request, held.as_ref());
        // Retry once after a conflict: somebody may have annotated the Lease since its last renewal.
        if send(LeaseRequest::Update(released.clone())) == LeaseReply::Conflict
            && let LeaseReply::Lease(current) = send(LeaseRequest::Read)
            && current.holder == holder
        {
            send(LeaseRequest::Update(Lease { resource_version: current.resource_version, ..released }));
        }
    }
}

/// Reads and writes one Lease.
struct LeaseClient {
    client: Client,
    /// This writer works without leadership, because an instance becomes the leader by writing the Lease.
    writer: Writer,
    lease: Coordinate,
    /// Each write publishes the settings of this instance.
    safeguards: Arc<Safeguards>,
    /// The Lease from the last successful response. Updates start from this object, to preserve unknown fields.
    last: Value,
    /// Why the last request has failed, and what to do.
    failure: Option<String>,
}

impl LeaseClient {
    fn send(&mut self, request: &LeaseRequest, held: Option<&Saved>) -> LeaseReply {
        let Coordinate { namespace, name, .. } = &self.lease;
        let collection = format!("/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases");
        let path = format!("{collection}/{name}");
        let write = |method, path: &str, lease: &Lease| {
            self.writer.send_ok(&Request::json(method, path, self.body(lease, held).as_bytes()))
        };
        let answer = match request {
            // The elector schedules its own retries, so do not block after a 429.
            LeaseRequest::Read => self.client.send_without_waiting(&Request::get(&path, "application/json")),
            LeaseRequest::Create(lease) => write(Method::POST, &collection, lease),
            LeaseRequest::Update(lease) => write(Method::PUT, &path, lease),
        };
        self.failure = None;
        match answer {
            Ok(response) => {
                self.last = serde_json::from_slice(&response.body).unwrap_or_default();
                parse(&self.last).map_or(LeaseReply::Failed, LeaseReply::Lease)
            }
            Err(Error::Status(status)) if status.code == 409 => LeaseReply::Conflict,
            // A 404 means "no such Lease" only if its Status names the Lease. Any other 404 may mean that the namespace
            // or the Lease API is missing.
            Err(Error::Status(status)) if status.code == 404 && status.name == *name => LeaseReply::NotFound,
            Err(error) => {
                let hint = match status_code::<()>(&Err(error.clone())) {
                    403 => "; deploy/rbac.yaml has the permissions that it needs",
                    404 => {
                        "; if this server has no Leases, run a single instance with --leader-elect=false; otherwise \
                         check the server's URL and --leader-elect-resource-namespace"
                    }
                    _ => "",
                };
                let cause = match error {
                    // For an unknown path, a server can list all of its paths.
                    Error::Status(status) if status.code == 404 && status.name.is_empty() => {
                        "its path is not found".to_owned()
                    }
                    error => error.to_string(),
                };
                let failure = format!("the Lease {namespace}/{name}: {cause}{hint}");
                warn!("leader election: {failure}");
                self.failure = Some(failure);
                LeaseReply::Failed
            }
        }
    }

    fn annotation(&self, key: &str) -> &str {
        self.last["metadata"]["annotations"][key].as_str().unwrap_or_default()
    }

    fn requests(&self) -> Requests {
        let annotations = self.last["metadata"]["annotations"].as_object().into_iter().flatten();
        let requests = annotations.filter(|(name, _)| name.starts_with(HeldCascade::REQUEST_PREFIX));
        requests.filter_map(|(name, request)| Some((name.clone(), request.as_str()?.to_owned()))).collect()
    }

    fn body(&self, lease: &Lease, saved: Option<&Saved>) -> String {
        let mut object = self.with_spec(lease);
        // If there is no new list of held cascades, write the annotation as it was last seen. This restores the
        // annotation if the Lease was deleted and is being recreated.
        let held = saved.map_or(self.annotation(HELD_ANNOTATION), |it| &it.held);
        let mut annotations = object["metadata"]["annotations"].as_object().cloned().unwrap_or_default();
        if let Some(Saved { applied, .. }) = saved {
            annotations.retain(|name, request| applied.get(name).is_none_or(|it| request != it));
        }
        match held {
            "" => annotations.remove(HELD_ANNOTATION),
            held => annotations.insert(HELD_ANNOTATION.into(), held.into()),
        };
        annotations.insert(safeguards::ANNOTATION.into(), self.safeguards.annotation(&lease.holder).into());
        object["metadata"]["annotations"] = annotations.into();
        lease::mark(&mut object);
        object.to_string()
    }

    /// Builds the object to write: the last seen Lease with its spec updated from `lease`. If `lease` has no UID,
    /// builds a new object instead.
    fn with_spec(&self, lease: &Lease) -> Value {
        let Coordinate { api_version, kind, namespace, name, .. } = &self.lease;
        let now = format!("{:.6}", Timestamp::now());
        let mut object = self.last.clone();
        if lease.uid.is_empty() {
            let metadata = json!({ "namespace": namespace, "name": name });
            object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata });
        } else {
            object["metadata"]["uid"] = lease.uid.as_str().into();
            object["metadata"]["resourceVersion"] = lease.resource_version.as_str().into();
        }
        object["spec"]["holderIdentity"] = lease.holder.as_str().into();
        object["spec"]["leaseDurationSeconds"] = lease.duration.as_secs().into();
        object["spec"]["leaseTransitions"] = lease.transitions.into();
        object["spec"]["acquireTime"] = lease.acquire_time.as_deref().unwrap_or(&now).into();
        object["spec"]["renewTime"] = now.as_str().into();
        object
    }
}

/// Returns `None` if the object has no UID or no resourceVersion.
fn parse(object: &Value) -> Option<Lease> {
    let text = |value: &Value| value.as_str().map(str::to_owned);
    let number = |value: &Value| value.as_u64().unwrap_or_default();
    let spec = &object["spec"];
    Some(Lease {
        uid: text(&object["metadata"]["uid"])?,
        resource_version: text(&object["metadata"]["resourceVersion"])?,
        holder: text(&spec["holderIdentity"]).unwrap_or_default(),
        duration: Duration::from_secs(number(&spec["leaseDurationSeconds"]).min(u64::from(u32::MAX))),
        transitions: u32::try_from(number(&spec["leaseTransitions"])).unwrap_or(u32::MAX),
        acquire_time: text(&spec["acquireTime"]),
    })
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use gc_tests::http::Front;
    use gc_tests::sim::{ApiServer, Effect, FaultRule};

    use super::*;

    #[test]
    fn r2b_holder_that_cannot_renew_is_no_standby() {
        let state = State {
            leader_until: Some(Duration::ZERO),
            known_until: Some(Duration::MAX),
            holder: "this-instance".into(),
            failure: Some("the Lease: 401".into()),
            ..State::default()
        };
        let leadership = Leadership { state: Mutex::new(state), ..Leadership::default() };
        let message =
            "this instance does not lead, and knows of no leader: it cannot read or write the Lease: 401";
        assert_eq!(leadership.describe(), Some(Err(Failure(message.into()))));
    }

    /// If each response takes longer than the retry period, the next request is always due, so the thread never waits.
    #[test]
    fn r6_election_stops_although_requests_are_always_due() {
        let mut server = ApiServer::new(7);
        server.faults.push(FaultRule::new("", Effect::Delay(Duration::from_millis(50))));
        let front = Front::start(server).unwrap();
        let timing = Timing {
            lease_duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_millis(10),
        };
        let lease = Coordinate {
            api_version: "coordination.k8s.io/v1".into(),
            kind: "Lease".into(),
            namespace: "kube-system".into(),
            name: "gc-daemon".into(),
            ..Coordinate::default()
        };
        let config = Config::plain(&front.url());
        let election = Election::start(&config, &Options::default(), lease, timing, Arc::default()).unwrap();
        let deadline = Instant::now() + Duration::from_secs(30);
        election.leadership.wait(|| deadline < Instant::now());
        assert!(election.leadership.is_leader());
        let thread = [election.stop()];
        gc_threads::wait_for(&thread, deadline);
        assert!(thread[0].is_finished());
        let holder = front
            .with(|server| server.objects("leases.coordination.k8s.io")[0]["spec"]["holderIdentity"].clone());
        assert_eq!(holder, "", "the Lease is released");
    }
}

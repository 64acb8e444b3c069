//! The servers that all checks share, and the objects that the checks create there.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, version_of};
pub use crate::assumptions::ask::{DEADLINE, object};
use crate::assumptions::etcd_proxy::EtcdProxy;
use crate::support::api::Api;
use crate::support::compaction::compact;
use crate::support::failure::{Result, ensure};
use crate::support::flags::Storage;
use crate::support::interrupt;
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::{Replica, Rig};

/// The number of CRDs that `prepare` creates for the test resource `things`, one per API group. A cluster with several
/// large operators has about as many CRDs. A kube-apiserver that has just started needs seconds to serve them all.
pub const DEFINITIONS: usize = 300;
/// The namespace in which the checks create most of their objects.
pub const NAMESPACE: &str = "assumptions";
/// A finalizer that only the checks remove.
pub const FINALIZER: &str = "assume.example/hold";

/// Two kube-apiservers in front of one etcd.
pub struct Servers {
    /// The server that runs the whole time.
    pub first: Api,
    /// The server that the checks disrupt. It is still starting when the first checks begin. Later its watch cache is
    /// made stale, and finally the server is stopped.
    pub second: Api,
    etcd: SocketAddr,
    /// The storage backend of the servers: etcd or kine.
    pub storage: Storage,
    /// The proxy between the second server and etcd.
    proxy: EtcdProxy,
    is_over: AtomicBool,
    names: AtomicU64,
}

impl Servers {
    /// Creates clients for the rig's server and for the replica, which may still be starting.
    pub fn new(rig: &Rig, replica: &Replica, proxy: EtcdProxy) -> Result<Servers> {
        Ok(Servers {
            first: Api::load(&rig.admin_kubeconfig())?,
            second: replica.api.clone(),
            etcd: rig.etcd_address(),
            storage: rig.binaries().storage,
            proxy,
            is_over: AtomicBool::new(false),
            names: AtomicU64::new(0),
        })
    }

    /// Both servers. Their order is swapped when `round` is odd.
    pub fn in_alternating_order(&self, round: usize) -> [&Api; 2] {
        if round.is_multiple_of(2) { [&self.first, &self.second] } else { [&self.second, &self.first] }
    }

    /// Whether the checks that run continuously must end: `end` was called, or the user has interrupted the program.
    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed) || interrupt::is_set()
    }

    /// Tells the checks that run continuously to end.
    pub fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Calls `run` while the second server's watch cache gets no events. That server's reads and writes stay current.
    pub fn while_second_is_stale<T>(&self, run: impl FnOnce() -> T) -> T {
        self.proxy.hold_watches(true);
        let result = run();
        self.proxy.hold_watches(false);
        result
    }

    /// Compacts the storage up to the current revision.
    pub fn compact(&self) -> Result<()> {
        let namespaces = kinds::namespace().path("", "");
        eventually("the storage is compacted", DEADLINE, || {
            let revision = version_of(&ask::list(&self.first, &namespaces)?);
            // Compaction fails if another check has already compacted to this revision. Retry until a write creates a
            // newer revision.
            let is_done = compact(self.etcd, revision)?;
            Ok(if is_done { Poll::Done(()) } else { Poll::NotYet(format!("refused revision {revision}")) })
        })
    }

    /// A name that no other object has.
    pub fn fresh_name(&self, start: &str) -> String {
        format!("{start}-{}", self.names.fetch_add(1, Ordering::Relaxed))
    }

    /// Creates an object on the first server.
    pub fn create(&self, resource: &ApiResource, metadata: Value) -> Result<CreatedObject> {
        let name = self.fresh_name("made");
        let object = object(resource, &name, metadata);
        let collection = resource.path(NAMESPACE, "");
        // Read the name back, because `object()` changes the name of a CRD to the required form `PLURAL.GROUP`.
        let name = object.meta("name").to_owned();
        let value = ask::create(&self.first, &collection, &object).expect(&format!("create {collection}"))?;
        Ok(CreatedObject { path: resource.path(NAMESPACE, &name), name, value })
    }
}

/// An object that a check has created.
pub struct CreatedObject {
    pub name: String,
    /// The object's URL path.
    pub path: String,
    /// The object as the server stored it.
    pub value: Value,
}

/// Each of these methods sends a request for the object, and returns an error unless the request succeeds.
impl CreatedObject {
    pub fn get(&self, api: &Api) -> Result<Value> {
        ask::get(api, &self.path).expect(&self.path)
    }

    /// Sends a JSON merge patch of the metadata.
    pub fn patch(&self, api: &Api, metadata: &Value) -> Result<Value> {
        ask::patch(api, &self.path, &json!({ "metadata": metadata })).expect(&self.path)
    }

    /// Sends a DELETE request without preconditions.
    pub fn delete(&self, api: &Api, policy: Propagation) -> Result<Value> {
        ask::delete(api, &self.path, policy, &Value::Null).expect(&self.path)
    }
}

/// The custom resource that most checks use when they need a kind that is not built in.
pub fn widgets() -> ApiResource {
    kinds::namespaced("assume.example", "v1", "widgets", "Widget")
}

/// The custom resource `things` in the API group with the given number, which must be less than [`DEFINITIONS`]. Most
/// of these resources have no objects.
pub fn thing(number: usize) -> ApiResource {
    kinds::namespaced(&format!("g{number}.assume.example"), "v1", "things", "Thing")
}

/// Creates the namespace and all CRDs, and waits until discovery returns the resources of the `things` CRDs.
pub fn prepare(api: &Api) -> Result<()> {
    api.create_namespace(NAMESPACE)?;
    for resource in (0..DEFINITIONS).map(thing).chain([widgets()]) {
        interrupt::check()?;
        api.create_definition(&kinds::simple_definition(&resource))?;
    }
    eventually("the server serves all definitions", DEADLINE, || {
        let missing = missing_definitions(&ask::get_as(api, "/apis", DISCOVERY).expect("discovery")?);
        Ok(if missing == 0 { Poll::Done(()) } else { Poll::NotYet(format!("{missing} are missing")) })
    })
}

/// The `Accept` header for aggregated discovery.
pub const DISCOVERY: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";

/// How many of the `things` CRDs are missing from an aggregated discovery response.
pub fn missing_definitions(discovery: &Value) -> usize {
    let has_things = |group: &&Value| {
        let mut resources = group["versions"].elements().flat_map(|version| version["resources"].elements());
        resources.any(|resource| resource["resource"] == "things")
    };
    DEFINITIONS - discovery["items"].elements().filter(has_things).count()
}

/// Checks that the server rejected the request with one of the HTTP status codes in `codes`.
pub fn ensure_refused(reply: &Reply, codes: &[u16], what: &str) -> Result<()> {
    ensure(reply.is_refused_with(codes), || format!("{what}: {reply}"))
}

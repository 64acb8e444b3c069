//! Scenarios with fake aggregated API servers. Each one imitates a way in which real aggregated API servers differ
//! from kube-apiserver.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_client::{ApiResource, Propagation};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, World};
use crate::support::extension::{self, ALL_VERBS, Request, Response};
use crate::support::failure::{Failure, Result};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::threads::lock;
use crate::support::ttl_kinds::{End, TtlKind};

/// S9: an aggregated API lists an object without a UID, as Calico's API server does. The other objects of that kind
/// must still be collected.
pub fn object_without_uid(world: &mut World<'_>) -> Result<()> {
    let server = Server::start(world, Store::of(parts("no-uid")))?;
    let owner = world.config_map("owner").create()?;
    server.add(&json!({ "metadata": { "name": "default-allow", "uid": "" } }));
    server.add(&json!({ "metadata": { "name": "garbage", "ownerReferences": [owner.reference(false)] } }));
    world.start_collector()?;
    if world.metric("gc_kind_synced", "gc-e2e-no-uid.example")? != 1.0 {
        return Err(Failure::new("the kind has not been listed"));
    }
    world.delete(&owner, Propagation::Background)?;
    server.wait_for_objects(&["default-allow"], DEADLINE)
}

/// D18: two resources have the same kind, but one of them supports only `create`, like OpenShift's `templates` and
/// `processedtemplates`. The collector must use the other resource, both to collect objects and to look up owners.
pub fn two_resources_of_a_kind(world: &mut World<'_>) -> Result<()> {
    let resource = parts("same-kind");
    let absent = Object::nonexistent(&resource, world.namespace());
    let server = Server::start(world, Store { has_twin: true, ..Store::of(resource) })?;
    let owner = world.config_map("owner").create()?;
    server.add(&json!({ "metadata": { "name": "garbage", "ownerReferences": [owner.reference(false)] } }));
    let dependent = world.config_map("dependent").owner(&absent).create()?;
    world.start_collector()?;
    world.delete(&owner, Propagation::Background)?;
    server.wait_for_objects(&[], DEADLINE)?;
    world.all_gone(&[&dependent])
}

/// S7: a server that keeps its objects in memory starts with low resourceVersions after each restart. This must not
/// pause the collection of other resources.
pub fn versions_restart(world: &mut World<'_>) -> Result<()> {
    let store = Store { watch_lasts: Duration::from_secs(1), ..Store::of(parts("restarts")) };
    let server = Server::start(world, store)?;
    let absent = Object::nonexistent(&kinds::config_map(), world.namespace()).reference(false);
    let collector = world.start_instance(&[])?;
    for _ in 0..3 {
        lock(&server.0).version /= 2;
        server.add(&json!({ "metadata": { "name": "garbage", "ownerReferences": [absent] } }));
        server.wait_for_objects(&[], DEADLINE)?;
    }
    world.settle()?;
    // gc-daemon logs "collecting: " once at startup, and again after each pause.
    if collector.process.whole_log().matches("collecting: ").count() != 1 {
        return Err(Failure::new(format!("collection was paused\n{}", collector.process.log_tail())));
    }
    Ok(())
}

/// T6: the response to the first read of an expired object has a `Date` header from 1970. The object must still be
/// deleted.
pub fn wrong_date_header(world: &mut World<'_>) -> Result<()> {
    let tasks = TtlKind::custom_kind();
    let mut expired = tasks.status(End::Success, Timestamp::now().as_second() - 3_600)?;
    (expired["metadata"], expired["spec"]) = (json!({ "name": "expired" }), tasks.ttl(1)["spec"].take());
    let date = Some("Thu, 01 Jan 1970 00:00:10 GMT");
    let server = Server::start(world, Store { date, ..Store::of(tasks.resource) })?;
    server.add(&expired);
    world.start_collector()?;
    // Wait longer than usual: after the wrong date, gc-daemon reads the object again only a minute later.
    server.wait_for_objects(&[], DEADLINE + Duration::from_secs(30))
}

fn parts(name: &str) -> ApiResource {
    kinds::namespaced(&format!("gc-e2e-{name}.example"), "v1", "parts", "Part")
}

/// An aggregated API server with one resource, in the scenario's namespace.
struct Server(Arc<Mutex<Store>>);

struct Store {
    resource: ApiResource,
    namespace: String,
    objects: Vec<Value>,
    version: u64,
    /// Whether discovery also lists a resource that has the same kind but supports only `create`. It comes first in
    /// the discovery response.
    has_twin: bool,
    /// Overrides the `Date` header of the next successful GET of a single object.
    date: Option<&'static str>,
    /// How long the server keeps each watch open. Watches never deliver events.
    watch_lasts: Duration,
}

impl Server {
    fn start(world: &mut World<'_>, store: Store) -> Result<Server> {
        let resource = store.resource.clone();
        let store = Arc::new(Mutex::new(Store { namespace: world.namespace().into(), ..store }));
        let server = Server(Arc::clone(&store));
        let (port, _) = extension::listen(move |request| lock(&server.0).answer(request))?;
        world.remove_at_the_end(extension::register(world.api(), &resource.group, world.namespace(), port)?);
        world.eventually("the aggregated API is discovered", |api| {
            let discovery = gc_client::discover(api.client())?;
            let is_served = discovery.resources.iter().any(|it| it.group == resource.group);
            let is_ready = is_served && matches!(api.get(&resource.path("", "")), Ok(Some(_)));
            Ok(if is_ready { Poll::Done(()) } else { Poll::NotYet(format!("{:?}", discovery.failed)) })
        })?;
        Ok(Server(store))
    }

    /// Stores an object, and fills in its type and metadata.
    fn add(&self, object: &Value) {
        let (mut store, mut object) = (lock(&self.0), object.clone());
        store.version += 1;
        object["apiVersion"] = json!(store.resource.api_version());
        object["kind"] = json!(store.resource.kind);
        let metadata = &mut object["metadata"];
        metadata["namespace"] = json!(store.namespace);
        metadata["resourceVersion"] = json!(store.version.to_string());
        if metadata["uid"].is_null() {
            metadata["uid"] = json!(format!("{}-{}", store.namespace, store.version));
        }
        store.objects.push(object);
    }

    fn wait_for_objects(&self, names: &[&str], deadline: Duration) -> Result<()> {
        eventually(&format!("the aggregated API has the objects {names:?}"), deadline, || {
            let found: Value =
                lock(&self.0).objects.iter().map(|it| it["metadata"]["name"].clone()).collect();
            Ok(if found == json!(names) { Poll::Done(()) } else { Poll::NotYet(found.to_string()) })
        })
    }
}

impl Store {
    fn of(resource: ApiResource) -> Store {
        let (namespace, objects, watch_lasts) = (String::new(), Vec::new(), Duration::from_secs(120));
        Store { resource, namespace, objects, version: 1_000, has_twin: false, date: None, watch_lasts }
    }

    fn answer(&mut self, request: &Request<'_>) -> Response {
        let (resource, api_version) = (&self.resource, self.resource.api_version());
        if request.path == format!("/apis/{api_version}") {
            let resources: [(&str, &[&str]); 2] =
                [("checkedparts", &["create"]), (&resource.resource, ALL_VERBS)];
            return extension::discovery(resource, &resources[usize::from(!self.has_twin)..]);
        }
        if request.is_watch {
            return Response { open_for: self.watch_lasts, ..Response::new(200, "") };
        }
        if request.path == resource.path("", "") {
            let (kind, metadata) =
                (format!("{}List", resource.kind), json!({ "resourceVersion": self.version.to_string() }));
            let list = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata, "items": self.objects });
            return Response::new(200, &list);
        }
        let Some(name) = request.path.strip_prefix(&(resource.path(&self.namespace, "") + "/")) else {
            return Response::new(404, "no such path");
        };
        let Some(index) = self.objects.iter().position(|it| it["metadata"]["name"] == name) else {
            let details = json!({ "name": name, "group": resource.group, "kind": resource.resource });
            let status = json!({ "apiVersion": "v1", "kind": "Status", "code": 404, "reason": "NotFound", "details": details });
            return Response::new(404, &status);
        };
        let is_met =
            |field: &&str| request.body["preconditions"][field] == self.objects[index]["metadata"][field];
        match request.method {
            "DELETE" if ["uid", "resourceVersion"].iter().all(is_met) => {
                Response::new(200, &self.objects.remove(index))
            }
            "DELETE" => Response::new(409, "a precondition is missing or does not hold"),
            _ => Response { date: self.date.take(), ..Response::new(200, &self.objects[index]) },
        }
    }
}

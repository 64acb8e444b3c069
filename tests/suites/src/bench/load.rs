//! The load generator of the benchmarks. It creates and deletes thousands of objects per second.

use std::ops::ControlFlow;
use std::path::Path;
use std::time::{Duration, Instant};

use gc_client::{
    ApiResource, Client, Config, DeleteOptions, Method, Options, Propagation, Reflector, ReflectorOptions,
    Request, Response, WatchEvent, Writer,
};
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::threads::in_parallel;

/// The number of connections per loader. More connections did not increase throughput on the test machines.
pub const CONNECTIONS: usize = 32;
/// Larger pages could exceed the client's response size limit.
const PAGE_SIZE: usize = 1_000;

const JSON: &str = "application/json";
/// An `Accept` header that requests only metadata, because the loader needs only names, UIDs and resourceVersions.
const METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/// A client that sends many requests in parallel, with the credentials of one user.
pub struct Loader {
    client: Client,
    writer: Writer,
}

/// The name, UID and resourceVersion of an object that the loader has created.
#[derive(Clone, Debug)]
pub struct CreatedObject {
    pub name: String,
    uid: String,
    resource_version: String,
}

/// How many owners and dependents to create.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub owners: usize,
    pub dependents_per_owner: usize,
    /// Whether the dependents block the foreground deletion of their owners.
    pub blocking: bool,
}

impl Shape {
    /// The number of dependents of all owners.
    pub fn dependents(self) -> usize {
        self.owners * self.dependents_per_owner
    }
}

impl Loader {
    /// Connects to the server in a kubeconfig file.
    pub fn new(kubeconfig: &Path) -> Result<Loader> {
        let options = Options { max_in_flight: CONNECTIONS, ..Options::default() };
        let client = Client::new(&Config::load(Some(kubeconfig), None)?, &options)?;
        Ok(Loader { writer: Writer::new(client.clone()), client })
    }

    /// Creates a namespace with the ConfigMaps that `shape` describes, and returns the owners.
    pub fn fill(&self, namespace: &str, shape: Shape) -> Result<Vec<CreatedObject>> {
        let body = json!({ "metadata": { "name": namespace } });
        self.create(&kinds::namespace().path("", ""), &body.to_string())?;
        let collection = kinds::config_map().path(namespace, "");
        let owners = in_parallel(CONNECTIONS, shape.owners, |n| {
            self.create(&collection, &object(&format!("owner-{n}"), None, shape.blocking))
        })?;
        in_parallel(CONNECTIONS, shape.dependents(), |n| {
            let (owner, name) = (&owners[n / shape.dependents_per_owner], format!("dependent-{n}"));
            self.create(&collection, &object(&name, Some(owner), shape.blocking)).map(drop)
        })?;
        Ok(owners)
    }

    /// Creates `count` CustomResourceDefinitions.
    pub fn define(&self, count: usize, resource: impl Fn(usize) -> ApiResource + Sync) -> Result<()> {
        let collection = kinds::custom_resource_definition().path("", "");
        let define = |n| {
            let definition = kinds::simple_definition(&resource(n)).to_string();
            self.create(&collection, &definition).map(drop)
        };
        in_parallel(CONNECTIONS, count, define).map(drop)
    }

    pub fn create(&self, collection: &str, body: &str) -> Result<CreatedObject> {
        let response = self.send(Method::POST, collection, JSON, body)?;
        let created: Value = serde_json::from_slice(&response.body).doing(|| format!("POST {collection}"))?;
        let text = |field: &str| created.meta(field).to_owned();
        Ok(CreatedObject { name: text("name"), uid: text("uid"), resource_version: text("resourceVersion") })
    }

    /// Deletes ConfigMaps like a user does, without preconditions.
    pub fn delete(&self, namespace: &str, objects: &[CreatedObject], policy: Propagation) -> Result<()> {
        self.delete_at(objects.len(), policy, |n| kinds::config_map().path(namespace, &objects[n].name))
    }

    /// Deletes `count` objects in parallel, without preconditions. `path` maps an index to the object's URL path.
    pub fn delete_at(
        &self,
        count: usize,
        policy: Propagation,
        path: impl Fn(usize) -> String + Sync,
    ) -> Result<()> {
        let options = json!({
            "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": format!("{policy:?}"),
        });
        let options = options.to_string();
        in_parallel(CONNECTIONS, count, |n| self.send(Method::DELETE, &path(n), JSON, &options).map(drop))
            .map(drop)
    }

    /// Sends a JSON merge patch.
    pub fn patch(&self, path: &str, patch: &str) -> Result<()> {
        self.send(Method::PATCH, path, "application/merge-patch+json", patch).map(drop)
    }

    /// Lists `resource` as a collector would, discards the items, and returns the elapsed time.
    pub fn list(&self, resource: ApiResource) -> Result<Duration> {
        let (_go_on, stop) = crossbeam_channel::bounded(0);
        let reflector = Reflector::new(self.client.clone(), resource, ReflectorOptions::default());
        let mut outcome = Ok(());
        let began = Instant::now();
        reflector.run(&stop, &mut |event| match event {
            WatchEvent::ListDone { .. } => ControlFlow::Break(()),
            WatchEvent::Failed(error) => {
                outcome = Err(Failure::new(error.to_string()));
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        });
        outcome.map(|()| began.elapsed())
    }

    /// Deletes ConfigMaps over `connections` parallel connections, with the same preconditions as gc-daemon.
    pub fn delete_plainly(
        &self,
        namespace: &str,
        objects: &[CreatedObject],
        connections: usize,
    ) -> Result<()> {
        let resource = kinds::config_map();
        in_parallel(connections, objects.len(), |n| {
            let CreatedObject { name, uid, resource_version } = &objects[n];
            let options =
                DeleteOptions { uid, resource_version, propagation_policy: Propagation::Background };
            self.writer.delete(&resource, namespace, name, &options).map_err(Failure::from)
        })
        .map(drop)
    }

    /// Deletes the remaining ConfigMaps of a namespace.
    pub fn sweep(&self, api: &Api, namespace: &str) -> Result<()> {
        let (resource, mut left) = (kinds::config_map(), Vec::new());
        for_each_object(api, &resource, namespace, |item| {
            left.push(resource.path(namespace, item.meta("name")));
        })?;
        self.delete_at(left.len(), Propagation::Background, |n| left[n].clone())
    }

    fn send(&self, method: Method, path: &str, content_type: &str, body: &str) -> Result<Response> {
        let request =
            Request { method, path, accept: METADATA, content_type, body: body.as_bytes(), audit_id: "" };
        Ok(self.writer.send_ok(&request)?)
    }
}

/// Counts the ConfigMaps in a namespace cheaply, with `limit=1` and `remainingItemCount`.
pub fn remaining(api: &Api, namespace: &str) -> Result<usize> {
    let path = format!("{}?limit=1", kinds::config_map().path(namespace, ""));
    let list = api.get(&path)?.unwrap_or_default();
    let head = list["items"].as_array().map_or(0, Vec::len);
    let more = list["metadata"]["remainingItemCount"].as_u64().unwrap_or(0);
    Ok(head + usize::try_from(more).unwrap_or(usize::MAX))
}

/// Lists the objects of `resource` in `namespace` page by page, and calls `visit` for every object.
pub fn for_each_object(
    api: &Api,
    resource: &ApiResource,
    namespace: &str,
    mut visit: impl FnMut(&Value),
) -> Result<()> {
    let mut next = String::new();
    loop {
        let path = format!("{}?limit={PAGE_SIZE}&continue={next}", resource.path(namespace, ""));
        let page = api.get(&path)?.unwrap_or_default();
        page["items"].elements().for_each(&mut visit);
        match page["metadata"]["continue"].as_str() {
            Some(token) if !token.is_empty() => token.clone_into(&mut next),
            _ => return Ok(()),
        }
    }
}

/// A ConfigMap with almost no data. On the server, it has 1.6 KB of metadata in JSON, including the managed fields.
fn object(name: &str, owner: Option<&CreatedObject>, blocking: bool) -> String {
    let reference = |owner: &CreatedObject| {
        json!({
            "apiVersion": "v1", "kind": "ConfigMap", "name": owner.name, "uid": owner.uid,
            "controller": true, "blockOwnerDeletion": blocking,
        })
    };
    let metadata = json!({
        "name": name,
        "labels": {
            "app.kubernetes.io/name": "checkout",
            "app.kubernetes.io/instance": "checkout-production",
            "app.kubernetes.io/version": "2.14.3",
            "app.kubernetes.io/component": "frontend",
            "app.kubernetes.io/part-of": "shop",
            "app.kubernetes.io/managed-by": "helm",
        },
        "annotations": {
            "meta.helm.sh/release-name": "checkout",
            "meta.helm.sh/release-namespace": "production",
            "checksum/config": "4f8a1cfa5ad2a6e2b7a4d0f8d2c11d3f6a0b9b7a2c6fbb1c",
            "example.com/owner": "team-checkout@example.com",
            "example.com/runbook": "https://runbooks.example.com/checkout/frontend",
            "example.com/last-change": "2026-01-01T00:00:00Z by the pipeline",
        },
        "ownerReferences": owner.iter().copied().map(reference).collect::<Vec<Value>>(),
    });
    let data = json!({ "key": "value" });
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data }).to_string()
}

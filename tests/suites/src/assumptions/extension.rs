//! An aggregated API server with injectable failures, and an admission webhook that rejects every request.

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::assumptions::ask::patch;
use crate::assumptions::servers::{NAMESPACE, Servers};
use crate::support::extension::{self, ALL_VERBS, Response};
use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::threads::lock;

/// How long an unresponsive server stalls: longer than kube-apiserver's discovery timeout (5 s).
const SILENCE: Duration = Duration::from_secs(20);

/// How the aggregated API server responds to requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behavior {
    /// Answers correctly.
    Healthy,
    /// Discovery returns no resources.
    EmptyDiscovery,
    /// Answers 503 to every request.
    Unavailable,
    /// Accepts requests, but responds only after `SILENCE`, with 503.
    Unresponsive,
    /// Answers 404 to every request, in plain text.
    NotFound,
}

/// A running aggregated API server that is registered with an APIService.
pub struct Extension {
    pub resource: ApiResource,
    behavior: Arc<Mutex<Behavior>>,
}

impl Extension {
    /// Starts the server, and registers an APIService for the group `NAME.assume.example`.
    pub fn start(servers: &Servers, name: &str) -> Result<Extension> {
        let resource = kinds::namespaced(&format!("{name}.assume.example"), "v1", "parts", "Part");
        let behavior = Arc::new(Mutex::new(Behavior::Healthy));
        let (served, current) = (resource.clone(), Arc::clone(&behavior));
        let (port, _) = extension::listen(move |request| {
            let behavior = *lock(&current);
            answer(request.path, &served, behavior)
        })?;
        extension::register(&servers.first, &resource.group, NAMESPACE, port)?;
        Ok(Extension { resource, behavior })
    }

    /// Changes how the server responds. Also changes a label of the APIService, which makes kube-apiserver fetch the
    /// server's discovery document again.
    pub fn set_behavior(&self, servers: &Servers, behavior: Behavior) -> Result<()> {
        *lock(&self.behavior) = behavior;
        let path = kinds::api_service().path("", &format!("v1.{}", self.resource.group));
        let change = json!({ "metadata": { "labels": { "behavior": format!("{behavior:?}") } } });
        patch(&servers.first, &path, &change).expect(&path).map(drop)
    }
}

/// Starts an admission webhook that rejects every request with a 404, as if the object did not exist, and returns its
/// `clientConfig`. This imitates the many webhooks that forward the error of a failed lookup.
pub fn start_webhook(resource: ApiResource) -> Result<Value> {
    let (port, certificate) =
        extension::listen(move |request| Response::new(200, &refusal(&request.body["request"], &resource)))?;
    let bundle = BASE64_STANDARD.encode(certificate);
    Ok(json!({ "url": format!("https://localhost:{port}/refuse"), "caBundle": bundle }))
}

fn refusal(request: &Value, resource: &ApiResource) -> Value {
    let details = json!({ "name": request["name"], "kind": resource.resource });
    let status =
        json!({ "code": 404, "reason": "NotFound", "message": "no such object", "details": details });
    let response = json!({ "uid": request["uid"], "allowed": false, "status": status });
    json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response })
}

fn answer(path: &str, resource: &ApiResource, behavior: Behavior) -> Response {
    let version = resource.api_version();
    let is_discovery = path == format!("/apis/{version}");
    match behavior {
        Behavior::Healthy if is_discovery => {
            extension::discovery(resource, &[(&resource.resource, ALL_VERBS)])
        }
        Behavior::EmptyDiscovery if is_discovery => extension::discovery(resource, &[]),
        Behavior::Healthy | Behavior::EmptyDiscovery if path == resource.path(NAMESPACE, "part") => {
            let metadata = json!({ "name": "part", "uid": "p" });
            Response::new(200, &json!({ "kind": resource.kind, "apiVersion": version, "metadata": metadata }))
        }
        Behavior::Healthy | Behavior::EmptyDiscovery | Behavior::NotFound => {
            Response::new(404, "no such path")
        }
        Behavior::Unavailable => Response::new(503, "not now"),
        Behavior::Unresponsive => {
            thread::sleep(SILENCE);
            Response::new(503, "too late")
        }
    }
}

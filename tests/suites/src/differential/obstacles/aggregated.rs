//! An aggregated API with one owner in each history's namespace, whose reads can be made to fail.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::extension::{self, ALL_VERBS, Request, Response};
use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::threads::lock;

const NAME: &str = "owner";

pub struct Aggregated {
    /// The namespaces in which a read gets 503.
    failing: Arc<Mutex<BTreeSet<String>>>,
}

impl Aggregated {
    pub fn start(apis: &[Api], namespaces: Vec<String>) -> Result<Aggregated> {
        let failing: Arc<Mutex<BTreeSet<String>>> = Arc::default();
        let shared = Arc::clone(&failing);
        let (port, _) = extension::listen(move |request| answer(request, &namespaces, &lock(&shared)))?;
        for api in apis {
            extension::register(api, &resource().group, "default", port)?;
            api.wait_until_served(&resource())?;
        }
        Ok(Aggregated { failing })
    }

    pub fn fail(&self, namespace: &str) {
        lock(&self.failing).insert(namespace.into());
    }

    pub fn recover(&self) {
        lock(&self.failing).clear();
    }
}

pub fn reference(namespace: &str) -> Value {
    kinds::reference_to(&resource(), &owner(namespace), false)
}

fn resource() -> ApiResource {
    kinds::namespaced("aggregated.example", "v1", "parts", "Part")
}

fn owner(namespace: &str) -> Value {
    let metadata = json!({ "name": NAME, "namespace": namespace, "uid": namespace, "resourceVersion": "1" });
    json!({ "apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata", "metadata": metadata })
}

fn list(items: &[Value]) -> Response {
    let list = json!({
        "apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList",
        "metadata": { "resourceVersion": "1" }, "items": items,
    });
    Response::new(200, &list)
}

fn answer(request: &Request<'_>, namespaces: &[String], failing: &BTreeSet<String>) -> Response {
    let segments: Vec<&str> = request.path.split('/').skip(3).collect();
    match segments[..] {
        _ if request.query.contains("sendInitialEvents") => Response::new(400, "not supported"),
        _ if request.is_watch => Response { open_for: Duration::from_secs(300), ..Response::new(200, "") },
        ["v1"] => extension::discovery(&resource(), &[("parts", ALL_VERBS)]),
        ["v1", "parts"] => list(&namespaces.iter().map(|it| owner(it)).collect::<Vec<_>>()),
        ["v1", "namespaces", namespace, "parts"] => list(&[owner(namespace)]),
        ["v1", "namespaces", namespace, "parts", NAME] if failing.contains(namespace) => {
            Response::new(503, "service unavailable")
        }
        ["v1", "namespaces", namespace, "parts", NAME] => Response::new(200, &owner(namespace)),
        _ => Response::new(404, "not found"),
    }
}

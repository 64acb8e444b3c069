//! The custom resources of the test in `evidence`.

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::differential::model::GROUP;
use crate::support::kinds;

/// The maximum number of tries. About one try in 30 is inconclusive, because kube-controller-manager happens to run
/// discovery between the CRD change and the creation of the dependent.
pub const TRIES: u32 = 3;

/// The CRDs of the test, one for each try. They must exist before the collectors start.
pub fn definitions() -> Vec<(ApiResource, Value)> {
    let define = |number| {
        let resource = resource(number, "v2");
        let definition = kinds::definition(&resource, &[version("v1", true), version("v2", true)]);
        (resource, definition)
    };
    (0..TRIES).map(define).collect()
}

/// Builds a CRD version. `v1` is the storage version, but collectors watch `v2`, which Kubernetes prefers.
pub fn version(name: &str, served: bool) -> Value {
    let mut version = kinds::version(name, name == "v1");
    version["served"] = json!(served);
    version
}

pub fn resource(number: u32, version: &str) -> ApiResource {
    kinds::namespaced(GROUP, version, &format!("relics{number}"), &format!("Relic{number}"))
}

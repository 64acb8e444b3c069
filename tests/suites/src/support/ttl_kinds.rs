//! Kinds whose objects finish and have a TTL: `batch/v1` Jobs, Volcano's Jobs, and a custom resource that exists only
//! in the end-to-end tests.

use gc_client::ApiResource;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::support::failure::{Doing, Result};
use crate::support::kinds;

/// An abridged CRD of Volcano's Job.
const VOLCANO: &str = include_str!("volcano-job.yaml");

/// The `--ttl-config` file with the TTL settings (the *profile*) for [`TtlKind::custom_kind`]. The profile sets a
/// minimum TTL, a default TTL for failed objects, the Background policy, and an annotation that protects objects from
/// deletion.
pub const TTL_CONFIG: &str = include_str!("ttl-config.yaml");

/// The annotation that protects an object from deletion after its TTL, as configured in [`TTL_CONFIG`].
pub const PROTECT: &str = "gc-e2e-ttl.example/keep";

/// How an object finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Success,
    Failure,
}

/// A Job-like kind, whose objects finish and then expire after a TTL.
pub struct TtlKind {
    pub resource: ApiResource,
    /// The name of the TTL field in the spec.
    ttl_field: &'static str,
    /// Returns a spec with only the fields that the API server requires.
    minimal_spec: fn() -> Value,
    status: fn(End, &str) -> Value,
}

impl TtlKind {
    /// `batch/v1` Job. The tests write the status themselves, because the rig has no Job controller.
    pub fn batch() -> TtlKind {
        let resource = kinds::job();
        let minimal_spec =
            || json!({ "template": { "spec": { "restartPolicy": "Never", "containers": [container()] } } });
        TtlKind { resource, ttl_field: "ttlSecondsAfterFinished", minimal_spec, status: batch_status }
    }

    /// Volcano's Job.
    pub fn volcano() -> TtlKind {
        let resource = kinds::namespaced("batch.volcano.sh", "v1alpha1", "jobs", "Job");
        let status = |end: End, at: &str| {
            let phase = if end == End::Success { "Completed" } else { "Terminated" };
            json!({ "state": { "phase": phase, "lastTransitionTime": at } })
        };
        TtlKind { resource, ttl_field: "ttlSecondsAfterFinished", minimal_spec: || json!({}), status }
    }

    /// The custom resource of the end-to-end tests, see [`TTL_CONFIG`].
    pub fn custom_kind() -> TtlKind {
        let resource = kinds::namespaced("gc-e2e-ttl.example", "v1", "rendertasks", "RenderTask");
        let status = |end: End, at: &str| {
            let outcome = if end == End::Success { "Rendered" } else { "Broken" };
            json!({ "outcome": outcome, "endedAt": at })
        };
        TtlKind { resource, ttl_field: "keepSeconds", minimal_spec: || json!({}), status }
    }

    /// A patch that sets the TTL.
    pub fn ttl(&self, ttl_s: i64) -> Value {
        json!({ "spec": { self.ttl_field: ttl_s } })
    }

    /// The body of a job that has not finished yet: only its spec, with the TTL `ttl_s` if there is one.
    pub fn body(&self, ttl_s: Option<i64>) -> Value {
        let mut spec = (self.minimal_spec)();
        if let Some(ttl_s) = ttl_s {
            spec[self.ttl_field] = json!(ttl_s);
        }
        json!({ "spec": spec })
    }

    /// A `status` patch that marks an object as finished at the Unix time `at_s`.
    pub fn status(&self, end: End, at_s: i64) -> Result<Value> {
        let at = Timestamp::from_second(at_s).doing(|| "no such time".into())?;
        Ok(json!({ "status": (self.status)(end, &at.to_string()) }))
    }

    /// The CustomResourceDefinition for [`TtlKind::custom_kind`]. Do not call this method on another `TtlKind`, because
    /// the schema is specific to the custom kind.
    pub fn definition(&self) -> Value {
        let text = json!({ "type": "string" });
        let mut version = kinds::version(&self.resource.version, true);
        version["subresources"] = json!({ "status": {} });
        version["schema"]["openAPIV3Schema"] = json!({ "type": "object", "properties": {
            "spec": { "type": "object", "properties": { self.ttl_field: { "type": "integer", "format": "int64" } } },
            "status": { "type": "object", "properties": { "outcome": text, "endedAt": text } },
        } });
        kinds::definition(&self.resource, &[version])
    }
}

/// Parses the abridged CRD of Volcano's Job.
pub fn volcano_definition() -> Result<Value> {
    serde_saphyr::from_str(VOLCANO).doing(|| "cannot read the definition of Volcano's Job".into())
}

fn container() -> Value {
    json!({ "name": "c", "image": "example.invalid/none" })
}

/// The status of a finished Job. Since Kubernetes 1.32, API servers require a start time, and a completion time if the
/// Job succeeded. They also require the condition `SuccessCriteriaMet` with `Complete`, and `FailureTarget` with
/// `Failed`.
fn batch_status(end: End, at: &str) -> Value {
    const START: &str = "2026-01-01T00:00:00Z";
    let condition = |kind: &str| json!({ "type": kind, "status": "True", "lastTransitionTime": at });
    match end {
        End::Success => json!({
            "startTime": START,
            "completionTime": START,
            "conditions": [condition("SuccessCriteriaMet"), condition("Complete")],
        }),
        End::Failure => json!({
            "startTime": START,
            "conditions": [condition("FailureTarget"), condition("Failed")],
        }),
    }
}

//! Stores the orphan record in an annotation of a Lease. It is not the Lease of the election, so no write of the record
//! can conflict with a renewal or delay it.

use std::fmt;
use std::time::Duration;

use gc_api::ObjectExt;
use gc_client::{ApiResource, Client, Error, Method, Request, Writer};
use gc_core::cascades::lease::ORPHAN_RECORD_ANNOTATION as ANNOTATION;
use gc_core::orphan_record::Owners;
use gc_graph::Coordinate;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::context::Context;
use crate::send::leader_writer;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The name of the record's Lease, which is in the namespace of the election's.
pub(super) fn name_beside(election: &Coordinate) -> String {
    format!("{}-orphans", election.name)
}

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("somebody else has changed it")]
    Conflict,
    #[error("its annotation {ANNOTATION} is invalid ({0}); correct or remove it")]
    Invalid(serde_json::Error),
    #[error("an admission webhook or policy has changed its annotation {ANNOTATION}")]
    Altered,
    #[error("{0}; deploy/rbac.yaml has the permissions that it needs")]
    Forbidden(Error),
    #[error("{0}")]
    Other(Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        match &error {
            Error::Status(status) if status.code == 409 => Failure::Conflict,
            Error::Status(status) if status.code == 403 => Failure::Forbidden(error),
            _ => Failure::Other(error),
        }
    }
}

pub(super) struct RecordLease {
    client: Client,
    /// Unlike the writer of the context, it is not limited by `--namespaces`.
    writer: Writer,
    resource: ApiResource,
    namespace: String,
    name: String,
    /// The Lease in the last response. Its UID and resourceVersion are the preconditions of the next write.
    last: Option<Value>,
}

impl RecordLease {
    pub(super) fn new(context: &Context, election: &Coordinate) -> RecordLease {
        // Deletions wait for the record, so it must not wait behind them.
        let client = context.client.urgent().with_response_timeout(RESPONSE_TIMEOUT);
        RecordLease {
            writer: leader_writer(&client, &context.leadership),
            client,
            resource: ApiResource {
                namespaced: true,
                ..ApiResource::new("coordination.k8s.io", "v1", "leases", "Lease")
            },
            namespace: election.namespace.clone(),
            name: name_beside(election),
            last: None,
        }
    }

    /// The resourceVersion in the last response, or 0.
    pub(super) fn version(&self) -> u64 {
        let version = self.last.as_ref().and_then(|lease| lease["metadata"]["resourceVersion"].as_str());
        version.and_then(|version| version.parse().ok()).unwrap_or_default()
    }

    pub(super) fn read(&mut self) -> Result<Owners, Failure> {
        self.last = match self.client.read_object(&self.resource, &self.namespace, &self.name) {
            Ok(lease) => Some(self.checked(lease)?),
            Err(Error::Status(status)) if status.proves_absent(&self.resource, &self.name) => None,
            Err(error) => return Err(error.into()),
        };
        self.annotation().map_or(Ok(Owners::new()), serde_json::from_str).map_err(Failure::Invalid)
    }

    /// Returns the number of bytes that were stored.
    pub(super) fn write(&mut self, owners: &Owners) -> Result<usize, Failure> {
        let annotation = serde_json::to_string(owners).map_err(Failure::Invalid)?;
        let mut lease = self.last.clone().unwrap_or_else(|| {
            let metadata = json!({ "namespace": self.namespace, "name": self.name });
            json!({ "apiVersion": self.resource.api_version(), "kind": "Lease", "metadata": metadata })
        });
        let mut annotations = lease["metadata"]["annotations"].as_object().cloned().unwrap_or_default();
        annotations.insert(ANNOTATION.into(), annotation.as_str().into());
        lease["metadata"]["annotations"] = annotations.into();
        // Without a change, the Lease would keep its version, and a delayed write could still succeed.
        lease["spec"] = json!({ "renewTime": format!("{:.6}", Timestamp::now()) });

        let (method, name) =
            if self.last.is_some() { (Method::PUT, &*self.name) } else { (Method::POST, "") };
        let path = self.resource.path(&self.namespace, name);
        let response = match self.writer.send_ok(&Request::json(method, &path, lease.to_string().as_bytes()))
        {
            Err(Error::Status(status)) if status.proves_absent(&self.resource, &self.name) => {
                return Err(Failure::Conflict);
            }
            response => response?,
        };
        self.last = Some(self.checked(serde_json::from_slice(&response.body).unwrap_or_default())?);
        if self.annotation() == Some(&annotation) { Ok(annotation.len()) } else { Err(Failure::Altered) }
    }

    fn annotation(&self) -> Option<&str> {
        self.last.as_ref()?.annotation(ANNOTATION)
    }

    /// Refuses the answer of a proxy, which would otherwise pass for an empty record.
    fn checked(&self, lease: Value) -> Result<Value, Error> {
        let metadata = &lease["metadata"];
        if metadata["name"] == *self.name && metadata["resourceVersion"].is_string() {
            return Ok(lease);
        }
        let request = self.resource.path(&self.namespace, &self.name);
        Err(Error::Decode { request, cause: "it is not this Lease".into() })
    }
}

impl fmt::Display for RecordLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the orphan record in the Lease {}/{}", self.namespace, self.name)
    }
}

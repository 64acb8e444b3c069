//! The discovery thread. It runs discovery every 30 seconds, and earlier if the event loop asks, for example after a
//! CustomResourceDefinition has changed (S2). On request, it also reads the fields of CustomResourceDefinitions and
//! APIServices that watches do not deliver (S8). With each discovery, it runs the checks of gc-daemon's account.

use std::ops::ControlFlow;
use std::time::Instant;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use gc_client::{ApiResource, Client, Error, Fields, discover};
use gc_core::watches::{DiscoveryResult, DiscoveryTrigger, Input, Schedule};
use log::{debug, info, warn};
use serde::Deserialize;
use serde_json::Value;

use crate::account::{CertificateCheck, PermissionCheck};
use crate::context::Context;

/// A request from the event loop to the discovery thread.
#[derive(Debug)]
pub(crate) enum Question {
    /// Run the next discovery earlier than scheduled.
    Discovery(DiscoveryTrigger),
    /// Read the CustomResourceDefinition with this name, and report whether it is served. The `ApiResource` is
    /// `customresourcedefinitions` itself.
    Definition(ApiResource, String),
    /// List the APIServices, and report which of them are served by an aggregated API server.
    ApiServices(ApiResource),
}

/// The body of the discovery thread. Returns when either channel is disconnected, or when the daemon is stopping.
///
/// If a request fails, the thread sends no answer. The event loop asks again after the next discovery response.
pub(crate) fn run(context: &Context, questions: &Receiver<Question>, answers: &Sender<Input>) {
    let (client, mut schedule, mut is_failing) = (&context.client, Schedule::default(), false);
    let mut certificate = CertificateCheck::default();
    let mut permissions = PermissionCheck::default();
    loop {
        certificate.run(context);
        let began = Instant::now();
        let answer = discover(client);
        let next_allowed_at = Instant::now() + Schedule::pause_after(began.elapsed());
        let outcome = DiscoveryResult::of(answer.as_ref());
        let was_failing = std::mem::replace(&mut is_failing, answer.is_err());
        match answer {
            _ if context.is_stopping() => return,
            Ok(discovery) => {
                if was_failing {
                    info!("discovery works again");
                }
                // Before the watches start, so that the log names missing permissions before their effects.
                permissions.run(context, &discovery);
                if answers.send(Input::Discovery(discovery)).is_err() {
                    return;
                }
            }
            Err(error) => {
                warn!("discovery failed and will be retried: {error}{}", hint(&error));
                context.metrics.sync_errors.inc();
                PermissionCheck::forget_if_rejected(context, &error);
            }
        }
        let mut next = Instant::now() + schedule.next(outcome);
        loop {
            let answer = match questions.recv_deadline(next) {
                Ok(Question::Discovery(trigger)) => {
                    next = next.min((Instant::now() + schedule.triggered(trigger)).max(next_allowed_at));
                    continue;
                }
                Ok(Question::Definition(definitions, name)) => read_definition(client, &definitions, name),
                Ok(Question::ApiServices(api_services)) => {
                    let listed = list_api_services(client, &api_services).map(Input::ApiServices);
                    listed.inspect_err(|error| debug!("cannot list APIServices: {error}")).ok()
                }
                Err(RecvTimeoutError::Timeout) => break,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            if answer.is_some_and(|answer| answers.send(answer).is_err()) {
                return;
            }
        }
    }
}

fn read_definition(client: &Client, definitions: &ApiResource, name: String) -> Option<Input> {
    let read = Definition::read(client, definitions, &name);
    let read = read.inspect_err(|error| debug!("cannot read the definition {name}: {error}")).ok()?;
    let is_served = read.is_served();
    Some(Input::Definition { name, is_served, resource_version: read.metadata.resource_version })
}

/// A CustomResourceDefinition without its schemas, which can be a megabyte in size.
#[derive(Debug, Deserialize)]
pub struct Definition {
    metadata: DefinitionMeta,
    spec: DefinitionSpec,
    #[serde(default)]
    status: Value,
}

#[derive(Debug, Deserialize)]
struct DefinitionMeta {
    name: String,
    #[serde(rename = "resourceVersion")]
    resource_version: String,
}

#[derive(Debug, Deserialize)]
struct DefinitionSpec {
    #[serde(default)]
    scope: String,
    versions: Vec<DefinitionVersion>,
}

#[derive(Debug, Deserialize)]
struct DefinitionVersion {
    served: bool,
}

impl Definition {
    /// Reads the CRD `name` from the API server.
    pub fn read(client: &Client, definitions: &ApiResource, name: &str) -> Result<Definition, Error> {
        let path = definitions.path("", name);
        let response = client.read_response(definitions, "", name, "application/json")?;
        let undecodable = |cause: String| Error::Decode { request: format!("GET {path}"), cause };
        let read: Definition =
            serde_json::from_slice(&response.body).map_err(|error| undecodable(error.to_string()))?;
        if read.metadata.name != name {
            return Err(undecodable(format!("the answer is about {:?}", read.metadata.name)));
        }
        Ok(read)
    }

    /// Whether the server has accepted the definition and serves any of its versions. Otherwise discovery never returns
    /// the resource, and its objects cannot be read.
    pub fn is_served(&self) -> bool {
        let mut conditions = self.status["conditions"].as_array().into_iter().flatten();
        conditions.any(|condition| condition["type"] == "Established" && condition["status"] == "True")
            && self.spec.versions.iter().any(|version| version.served)
    }

    /// Whether its objects are in namespaces.
    pub fn is_namespaced(&self) -> bool {
        self.spec.scope != "Cluster"
    }
}

/// Returns the name of each APIService, and whether it is served by an aggregated API server (has `spec.service`).
pub fn list_api_services(client: &Client, api_services: &ApiResource) -> Result<Vec<(String, bool)>, Error> {
    let fields = Fields::new([["spec", "service"]]).map_err(|error| Error::Invalid {
        request: format!("GET {}", api_services.path("", "")),
        cause: error.to_string(),
    })?;
    let mut found = Vec::new();
    client.list_fields(api_services, "", Some(&fields), &mut |meta| {
        let has_service = meta.fields.first().is_some_and(|field| field.value().is_some());
        found.push((meta.name.to_owned(), has_service));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Returns advice to append to the log message of a failed discovery, beginning with a semicolon. Returns an empty
/// string if the error needs no explanation or is probably temporary.
pub(crate) fn hint(error: &Error) -> &'static str {
    match error {
        Error::Status(status) => match status.code {
            301..=308 => {
                "; this is a redirect, for example to a login page: check the server's URL in the kubeconfig"
            }
            401 => "; the server does not accept these credentials: renew them in the kubeconfig",
            403 => "; grant this user the permissions in deploy/rbac.yaml",
            404 => "; check the server's URL in the kubeconfig, and its path",
            400 if status.message.contains("HTTPS server") => {
                "; write https:// instead of http:// in the server's URL in the kubeconfig"
            }
            _ => "",
        },
        // Many servers close the connection without a response if the client uses the wrong protocol, such as HTTP
        // instead of HTTPS.
        Error::Transport { cause, .. }
            if cause.contains("closed the connection") || cause.contains("reset") =>
        {
            "; if this continues, check the scheme (https://) and the port of the server's URL in the kubeconfig"
        }
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gc_client::Status;

    #[test]
    fn s8_definition_without_a_served_version_has_no_objects() {
        let is_served = |established: &str, served: [bool; 2]| {
            let definition = serde_json::json!({
                "metadata": { "name": "widgets.example.com", "resourceVersion": "7" },
                "spec": { "scope": "Namespaced", "versions": served.map(|served| serde_json::json!({ "served": served })) },
                "status": { "conditions": [{ "type": "Established", "status": established }] },
            });
            serde_json::from_value::<Definition>(definition).unwrap().is_served()
        };
        assert!(is_served("True", [false, true]));
        assert!(!is_served("True", [false, false]), "all versions are retired");
        assert!(!is_served("False", [true, true]), "another definition uses its names");
    }

    #[test]
    fn r7_lasting_errors_include_a_hint() {
        let of_status = |code| hint(&Status { code, ..Status::default() }.into());
        assert!(of_status(302).contains("redirect"));
        assert!(of_status(401).contains("renew them"));
        assert!(of_status(403).contains("deploy/rbac.yaml"));
        assert!(of_status(404).contains("URL"));
        let of_io = |cause: &str| hint(&Error::Transport { request: "GET /api".into(), cause: cause.into() });
        assert!(of_io("Connection reset by peer (os error 104)").contains("https://"));
        assert_eq!([of_status(503), of_io("connection refused")], ["", ""]);
    }
}

//! One server for everything that the API server calls: the kubelet, webhooks and aggregated APIs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::support::extension::{self, Request, Response};
use crate::support::failure::Result;
use crate::support::json::ValueExt;
use crate::support::threads::lock;

#[derive(Clone)]
pub struct Backend {
    pub port: u16,
    /// The certificate, in Base64.
    pub ca_bundle: String,
    pub answers: Arc<Mutex<Answers>>,
}

#[derive(Clone, Default)]
pub struct Answers {
    /// The logs of the containers that have started, by `namespace/pod/container`.
    pub logs: BTreeMap<String, Log>,
    /// The messages of the webhooks that deny requests, by the webhook's name.
    pub denials: BTreeMap<String, String>,
}

#[derive(Clone)]
pub struct Log {
    /// Each line with the time at which it was written.
    pub lines: Vec<(String, String)>,
    pub has_restarted: bool,
}

impl Backend {
    /// `names` are the host names of all Services.
    pub fn start(names: Vec<String>) -> Result<Backend> {
        let answers = Arc::new(Mutex::new(Answers::default()));
        let shared = Arc::clone(&answers);
        let (port, certificate) = extension::listen_as(names, move |request| lock(&shared).answer(request))?;
        Ok(Backend { port, ca_bundle: BASE64_STANDARD.encode(certificate), answers })
    }
}

impl Answers {
    fn answer(&self, request: &Request<'_>) -> Response {
        match request.path.trim_start_matches('/').split_once('/') {
            Some(("containerLogs", container)) => self.log(container, request.query),
            Some(("admit", webhook)) => review(&request.body, &self.admit(webhook)),
            Some(("convert", _)) => review(&request.body, &convert(&request.body["request"])),
            Some(("apis", version)) => {
                let list = json!({ "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": [] });
                Response::new(200, &list)
            }
            _ => Response::new(404, "not found"),
        }
    }

    fn log(&self, container: &str, query: &str) -> Response {
        let option =
            |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        match self.logs.get(container) {
            None => Response::new(400, "the container is waiting to start"),
            Some(log) if option("previous") == Some("true") && !log.has_restarted => {
                Response::new(400, "previous terminated container not found")
            }
            Some(Log { lines, .. }) => {
                let tail = option("tailLines").and_then(|count| count.parse().ok()).unwrap_or(lines.len());
                let lines = lines.iter().skip(lines.len().saturating_sub(tail));
                let lines = lines.map(|(time, line)| match option("timestamps") {
                    Some("true") => format!("{} {line}\n", time.replace('Z', ".000000000Z")),
                    _ => format!("{line}\n"),
                });
                Response::new(200, &lines.collect::<String>())
            }
        }
    }

    fn admit(&self, webhook: &str) -> Value {
        match self.denials.get(webhook) {
            Some(message) => json!({ "allowed": false, "status": { "message": message } }),
            None => json!({ "allowed": true }),
        }
    }
}

fn convert(request: &Value) -> Value {
    let mut objects: Vec<Value> = request["objects"].elements().cloned().collect();
    for object in &mut objects {
        object["apiVersion"] = request["desiredAPIVersion"].clone();
    }
    json!({ "result": { "status": "Success" }, "convertedObjects": objects })
}

/// Answers an AdmissionReview or a ConversionReview.
fn review(review: &Value, response: &Value) -> Response {
    let mut response = response.clone();
    response["uid"] = review["request"]["uid"].clone();
    Response::new(
        200,
        &json!({ "apiVersion": review["apiVersion"], "kind": review["kind"], "response": response }),
    )
}

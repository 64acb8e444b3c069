//! Deletions whose requests get a 429: from API Priority and Fairness, or from a tenant's webhook.

use std::slice;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_client::Propagation::{self, Background, Orphan};
use serde_json::{Value, json};

use super::play::{WARM_UP, WEBHOOKS, wait_for_end};
use super::tenant::Tenant;
use crate::support::api::Api;
use crate::support::extension::{self, Response};
use crate::support::failure::{Result, ensure};
use crate::support::interrupt;
use crate::support::rig::DAEMON_USER;

const LEVELS: &str = "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations";
const SCHEMAS: &str = "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas";
const DEPENDENTS: usize = 150;
/// A deletion that has not ended by then counts with this time.
const DEADLINE: Duration = Duration::from_secs(120);

pub struct Overload {
    pub description: &'static str,
    /// Gets the name for its namespace, and returns the time of the deletion.
    pub play: fn(&Api, &str) -> Result<Duration>,
}

pub const ALL: [Overload; 5] = [
    Overload {
        description: "429: Background, 150 pods, three seats and no queue",
        play: |api, name| with_three_seats(api, name, Background, &no_queue()),
    },
    Overload {
        description: "429: Orphan, 150 pods, three seats and no queue",
        play: |api, name| with_three_seats(api, name, Orphan, &no_queue()),
    },
    Overload {
        description: "429: Background, 150 pods, three seats and a short queue",
        play: |api, name| with_three_seats(api, name, Background, &short_queue()),
    },
    Overload {
        description: "429: Orphan, 150 pods, three seats and a short queue",
        play: |api, name| with_three_seats(api, name, Orphan, &short_queue()),
    },
    Overload {
        description: "429: Background, 150 pods beside a namespace whose webhook answers 429",
        play: beside_busy_webhook,
    },
];

pub fn no_queue() -> Value {
    json!({ "type": "Reject" })
}

fn short_queue() -> Value {
    json!({ "type": "Queue", "queuing": { "queues": 1, "handSize": 1, "queueLengthLimit": 5 } })
}

/// All requests of the collector share the level, also its watches and the renewals of its Lease.
fn with_three_seats(api: &Api, name: &str, policy: Propagation, limit_response: &Value) -> Result<Duration> {
    let tenant = Tenant::create(api, name.into(), 1, DEPENDENTS)?;
    create_three_seats(api, name, limit_response, &["*"])?;

    let time = time_to_delete(&tenant, policy)?;
    ensure(policy != Orphan || tenant.lost_pods()? == 0, || "orphaned pods were deleted".into())?;
    delete_level(api, name)?;
    tenant.remove_all()?;
    Ok(time)
}

/// Gives the collector's requests for these resources a priority level with three seats.
pub fn create_three_seats(api: &Api, name: &str, limit_response: &Value, resources: &[&str]) -> Result<()> {
    // The default levels have about 250 shares of 600 seats.
    let limited = json!({
        "nominalConcurrencyShares": 1, "lendablePercent": 0, "borrowingLimitPercent": 0,
        "limitResponse": limit_response,
    });
    let spec = json!({ "type": "Limited", "limited": limited });
    api.create(LEVELS, &json!({ "metadata": { "name": name }, "spec": spec }))?;
    let rule = json!({
        "subjects": [{ "kind": "User", "user": { "name": DAEMON_USER } }],
        "resourceRules": [
            { "verbs": ["*"], "apiGroups": ["*"], "resources": resources, "namespaces": ["*"], "clusterScope": true },
        ],
    });
    let spec =
        json!({ "priorityLevelConfiguration": { "name": name }, "matchingPrecedence": 10, "rules": [rule] });
    api.create(SCHEMAS, &json!({ "metadata": { "name": name }, "spec": spec }))?;
    interrupt::sleep(WARM_UP)?;
    let seats = format!("apiserver_flowcontrol_nominal_limit_seats{{priority_level=\"{name}\"}} 3\n");
    ensure(api.metrics()?.contains(&seats), || "the priority level does not have three seats".into())
}

pub fn delete_level(api: &Api, name: &str) -> Result<()> {
    for collection in [SCHEMAS, LEVELS] {
        api.delete(&format!("{collection}/{name}"), Background)?;
    }
    Ok(())
}

fn beside_busy_webhook(api: &Api, name: &str) -> Result<Duration> {
    let refused = Tenant::create(api, format!("{name}-refused"), 1, 20)?;
    let healthy = Tenant::create(api, name.into(), 1, DEPENDENTS)?;
    let (port, certificate) = extension::listen(|request| {
        let status = json!({ "code": 429, "message": "busy", "details": { "retryAfterSeconds": 30 } });
        let response = json!({ "uid": request.body["request"]["uid"], "allowed": false, "status": status });
        let review =
            json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response });
        Response::new(200, &review)
    })?;
    let webhook = json!({
        "name": "busy.example.com",
        "clientConfig": { "url": format!("https://localhost:{port}"), "caBundle": STANDARD.encode(certificate) },
        "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": refused.namespace } },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["DELETE"] }],
    });
    api.create(WEBHOOKS, &json!({ "metadata": { "name": name }, "webhooks": [webhook] }))?;
    interrupt::sleep(WARM_UP)?;
    refused.delete_owners(Background)?;
    interrupt::sleep(WARM_UP)?;
    ensure(refused.lost_pods()? == 0, || "the webhook has not refused every DELETE".into())?;

    let time = time_to_delete(&healthy, Background)?;
    api.delete(&format!("{WEBHOOKS}/{name}"), Background)?;
    // The API server has to notice that, or it refuses the clean-up.
    interrupt::sleep(WARM_UP)?;
    refused.remove_all()?;
    Ok(time)
}

fn time_to_delete(tenant: &Tenant<'_>, policy: Propagation) -> Result<Duration> {
    let began = Instant::now();
    tenant.delete_owners(policy)?;
    wait_for_end(slice::from_ref(tenant), policy, began, DEADLINE)
}

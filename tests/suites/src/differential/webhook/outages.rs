//! Deletions whose writes fail in many namespaces at once.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_client::Propagation::{self, Background, Orphan};
use serde_json::{Value, json};

use super::failures::{FAILING_FOR, Failure, RECOVERY_DEADLINE, requests_for_owners_and_pods};
use super::play::{POLL_INTERVAL, WARM_UP, WEBHOOKS, wait_for_end};
use super::tenant::Tenant;
use crate::support::api::Api;
use crate::support::extension::{self, Response};
use crate::support::failure::{Result, ensure};
use crate::support::interrupt;

const NAMESPACES: usize = 100;
const PODS: usize = 4;
const COUNTED_FOR: Duration = Duration::from_secs(60);
const FIRST_OUTAGE: Duration = Duration::from_secs(30);
/// A flapping webhook is up for `WINDOW_S` at the end of each `PERIOD_S`.
const PERIOD_S: u64 = 20;
const WINDOW_S: u64 = 3;
/// The label that chooses the webhook of a pod.
const LABEL: &str = "outage";

pub const ALL: [Failure; 6] = [
    Failure {
        description: "outage: Background, 300 pods beside 20 namespaces whose webhook stays down",
        unit: "s after the repair",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_beside_small_namespaces,
    },
    Failure {
        description: "outage: Background, a webhook denies 400 pods in 100 namespaces",
        unit: "requests a minute",
        resolution: 0.0,
        play: |api, name| requests_beside_webhook(api, name, Background, Answer::Deny),
    },
    Failure {
        description: "outage: Orphan, a webhook is down for 400 pods in 100 namespaces",
        unit: "requests a minute",
        resolution: 0.0,
        play: |api, name| requests_beside_webhook(api, name, Orphan, Answer::Fail),
    },
    Failure {
        description: "outage: Orphan, a webhook is down for 8 owners of 30 pods",
        unit: "requests in the first 20 s",
        resolution: 0.0,
        play: requests_of_large_owners,
    },
    Failure {
        description: "outage: Orphan, a policy refuses 400 pods in 100 namespaces with 422",
        unit: "requests a minute",
        resolution: 0.0,
        play: requests_beside_policy,
    },
    Failure {
        description: "outage: Orphan, a webhook for 400 pods in 100 namespaces is up for 3 s in every 20",
        unit: "s",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_beside_flapping_webhook,
    },
];

fn time_beside_small_namespaces(api: &Api, name: &str) -> Result<f64> {
    let lasting_name = format!("{name}-lasting");
    let large = tenants(api, name, 1, 300, &json!({ LABEL: name }))?;
    let small = tenants(api, &lasting_name, 20, 1, &json!({ LABEL: lasting_name }))?;
    let is_repaired = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&is_repaired);
    install_webhook(
        api,
        name,
        move || if seen.load(Ordering::Relaxed) { Answer::Allow } else { Answer::Fail },
    )?;
    install_webhook(api, &lasting_name, || Answer::Fail)?;
    delete_owners(&small, Background)?;
    delete_owners(&large, Background)?;
    interrupt::sleep(FIRST_OUTAGE)?;

    is_repaired.store(true, Ordering::Relaxed);
    let time = wait_for_end(&large, Background, Instant::now(), RECOVERY_DEADLINE)?;
    clean_up(api, name, &large)?;
    clean_up(api, &lasting_name, &small)?;
    Ok(time.as_secs_f64())
}

fn requests_beside_webhook(api: &Api, name: &str, policy: Propagation, answer: Answer) -> Result<f64> {
    let tenants = tenants(api, name, NAMESPACES, PODS, &json!({ LABEL: name }))?;
    install_webhook(api, name, move || answer)?;
    let requests = count_requests(api, &tenants, policy)?;
    clean_up(api, name, &tenants)?;
    Ok(requests)
}

fn requests_of_large_owners(api: &Api, name: &str) -> Result<f64> {
    let tenant = Tenant::create(api, name.into(), 8, 30)?;
    tenant.patch_pods(&json!({ "labels": { LABEL: name } }))?;
    install_webhook(api, name, || Answer::Fail)?;
    let before = requests_for_owners_and_pods(api)?;
    tenant.delete_owners(Orphan)?;
    interrupt::sleep(Duration::from_secs(20))?;
    let requests = requests_for_owners_and_pods(api)? - before;
    clean_up(api, name, &[tenant])?;
    Ok(requests)
}

fn requests_beside_policy(api: &Api, name: &str) -> Result<f64> {
    let tenants = tenants(api, name, NAMESPACES, PODS, &json!({ "refused": "UPDATE" }))?;
    interrupt::sleep(WARM_UP)?;
    let requests = count_requests(api, &tenants, Orphan)?;
    tenants.iter().try_for_each(Tenant::remove_all)?;
    Ok(requests)
}

fn time_beside_flapping_webhook(api: &Api, name: &str) -> Result<f64> {
    let tenants = tenants(api, name, NAMESPACES, PODS, &json!({ LABEL: name }))?;
    let began = Instant::now();
    let is_up = move || began.elapsed().as_secs() % PERIOD_S >= PERIOD_S - WINDOW_S;
    install_webhook(api, name, move || if is_up() { Answer::Allow } else { Answer::Fail })?;
    delete_owners(&tenants, Orphan)?;

    let time = wait_for_end(&tenants, Orphan, began, RECOVERY_DEADLINE)?;
    for tenant in &tenants {
        ensure(tenant.lost_pods()? == 0, || "orphaned pods were deleted".into())?;
    }
    clean_up(api, name, &tenants)?;
    Ok(time.as_secs_f64())
}

/// Deletes the owners, and counts the requests that follow the first attempts.
fn count_requests(api: &Api, tenants: &[Tenant<'_>], policy: Propagation) -> Result<f64> {
    delete_owners(tenants, policy)?;
    interrupt::sleep(FAILING_FOR)?;
    let before = requests_for_owners_and_pods(api)?;
    interrupt::sleep(COUNTED_FOR)?;
    let requests = requests_for_owners_and_pods(api)? - before;
    ensure(requests > 0.0, || "the collector has not tried again".into())?;
    for tenant in tenants {
        ensure(!tenant.has_ended(policy)?, || "a deletion has ended, although its writes fail".into())?;
    }
    Ok(requests)
}

/// Creates namespaces with one owner each, whose pods have these labels.
fn tenants<'a>(
    api: &'a Api,
    name: &str,
    count: usize,
    pods: usize,
    labels: &Value,
) -> Result<Vec<Tenant<'a>>> {
    let mut tenants = Vec::new();
    for number in 0..count {
        let tenant = Tenant::create(api, format!("{name}-{number}"), 1, pods)?;
        tenant.patch_pods(&json!({ "labels": labels }))?;
        tenants.push(tenant);
    }
    Ok(tenants)
}

fn delete_owners(tenants: &[Tenant<'_>], policy: Propagation) -> Result<()> {
    tenants.iter().try_for_each(|tenant| tenant.delete_owners(policy))
}

fn clean_up(api: &Api, webhook: &str, tenants: &[Tenant<'_>]) -> Result<()> {
    api.delete(&format!("{WEBHOOKS}/{webhook}"), Background)?;
    // The API server has to notice that, or it refuses the clean-up.
    interrupt::sleep(WARM_UP)?;
    tenants.iter().try_for_each(Tenant::remove_all)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Answer {
    Allow,
    Deny,
    /// 503, as from the proxy of a webhook without pods. The API server then answers 500.
    Fail,
}

/// Installs a webhook for the pods whose [`LABEL`] is `name`.
fn install_webhook(api: &Api, name: &str, answer: impl Fn() -> Answer + Send + Sync + 'static) -> Result<()> {
    let (port, certificate) = extension::listen(move |request| {
        let answer = answer();
        let response = json!({ "uid": request.body["request"]["uid"], "allowed": answer == Answer::Allow });
        let review =
            json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response });
        Response::new(if answer == Answer::Fail { 503 } else { 200 }, &review)
    })?;
    let webhook = json!({
        "name": "outage.example.com",
        "clientConfig": { "url": format!("https://localhost:{port}"), "caBundle": STANDARD.encode(certificate) },
        "failurePolicy": "Fail", "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "objectSelector": { "matchLabels": { LABEL: name } },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["UPDATE", "DELETE"] }],
    });
    api.create(WEBHOOKS, &json!({ "metadata": { "name": name }, "webhooks": [webhook] }))?;
    interrupt::sleep(WARM_UP)
}

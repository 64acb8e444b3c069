//! Deletions while the collector itself can hardly use the API server: its priority level is crowded, or its role has
//! lost its rules.

use std::slice;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_client::Propagation::{Background, Foreground, Orphan};
use serde_json::{Value, json};

use super::failures::{Failure, RECOVERY_DEADLINE};
use super::overload::{create_three_seats, delete_level, no_queue};
use super::play::{POLL_INTERVAL, WARM_UP, WEBHOOKS, wait_for_end};
use super::tenant::Tenant;
use crate::differential::side::Side;
use crate::support::api::Api;
use crate::support::collector::sum_of_samples;
use crate::support::extension::{self, Response};
use crate::support::failure::{Result, ensure};
use crate::support::rig::DAEMON_ACCOUNT;
use crate::support::{interrupt, threads};

const ROLES: &str = "/apis/rbac.authorization.k8s.io/v1/clusterroles";
/// Three of them always wait, so each request of the collector waits for about a second.
const QUEUING: Neighbors = Neighbors { count: 6, request_time: Duration::from_secs(1) };
/// One for each seat. More would be rejected all the time, and the API server would raise its `Retry-After` to 32 s. It
/// gives a webhook 30 s at most.
const FILLING: Neighbors = Neighbors { count: 3, request_time: Duration::from_secs(25) };
const FULL_FOR: Duration = Duration::from_secs(100);
const COUNTED_FOR: Duration = Duration::from_secs(60);

/// Other clients of the collector's priority level.
struct Neighbors {
    count: usize,
    request_time: Duration,
}

pub const ALL: [Failure<Side>; 3] = [
    Failure {
        description: "access: Foreground, 100 pods, each request waits in the queue of its priority level",
        unit: "s",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_in_queue,
    },
    Failure {
        description: "access: Orphan, one pod, the priority level is full for 100 s",
        unit: "s after the repair",
        // Both collectors ask once in each `Retry-After`, at different moments.
        resolution: 2.0,
        play: time_after_full_level,
    },
    Failure {
        description: "access: Foreground, 100 pods in 20 namespaces, the role has lost its rules",
        unit: "requests a minute",
        resolution: 0.0,
        play: requests_without_rules,
    },
];

fn time_in_queue(side: &Side, name: &str) -> Result<f64> {
    let tenant = Tenant::create(side.api(), name.into(), 1, 100)?;
    let queuing = json!({ "queues": 1, "handSize": 1, "queueLengthLimit": 500 });
    let time =
        beside_neighbors(side, name, &json!({ "type": "Queue", "queuing": queuing }), &QUEUING, || {
            let began = Instant::now();
            tenant.delete_owners(Foreground)?;
            wait_for_end(slice::from_ref(&tenant), Foreground, began, RECOVERY_DEADLINE)
        })?;
    tenant.remove_all()?;
    Ok(time.as_secs_f64())
}

fn time_after_full_level(side: &Side, name: &str) -> Result<f64> {
    let tenant = Tenant::create(side.api(), name.into(), 1, 1)?;
    let time = beside_neighbors(side, name, &no_queue(), &FILLING, || {
        tenant.delete_owners(Orphan)?;
        interrupt::sleep(FULL_FOR)?;
        ensure(!tenant.has_ended(Orphan)?, || "the priority level was not full".into())?;
        delete_level(side.api(), name)?;
        wait_for_end(slice::from_ref(&tenant), Orphan, Instant::now(), RECOVERY_DEADLINE)
    })?;
    ensure(tenant.lost_pods()? == 0, || "orphaned pods were deleted".into())?;
    tenant.remove_all()?;
    Ok(time.as_secs_f64())
}

/// Calls `play` while the neighbors keep the three seats of the collector's priority level busy.
fn beside_neighbors<T>(
    side: &Side,
    name: &str,
    limit_response: &Value,
    neighbors: &Neighbors,
    play: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let api = side.api();
    let neighbor = Tenant::create(api, format!("{name}-neighbor"), 1, 1)?;
    install_slow_webhook(api, name, &neighbor.namespace, neighbors.request_time)?;
    create_three_seats(api, name, limit_response, &["pods", "configmaps"])?;
    let has_ended = AtomicBool::new(false);
    let keep_busy = || -> Result<()> {
        let neighbor = neighbor.first_pod_path();
        let api = side.api_of_collector()?;
        while !has_ended.load(Ordering::Relaxed) {
            // The webhook refuses each patch.
            api.merge_patch(&neighbor, &json!({ "metadata": { "labels": { "busy": "yes" } } })).ok();
            interrupt::sleep(Duration::from_millis(1))?;
        }
        Ok(())
    };
    let played = thread::scope(|scope| {
        let running: Result<Vec<_>> =
            (0..neighbors.count).map(|_| threads::spawn_scoped(scope, "neighbor", keep_busy)).collect();
        let played = interrupt::sleep(WARM_UP).and_then(|()| play());
        has_ended.store(true, Ordering::Relaxed);
        running?.into_iter().try_for_each(|neighbor| threads::join(neighbor)?)?;
        played
    })?;
    delete_level(api, name)?;
    api.delete(&format!("{WEBHOOKS}/{name}"), Background)?;
    neighbor.remove_all()?;
    Ok(played)
}

fn install_slow_webhook(api: &Api, name: &str, namespace: &str, time: Duration) -> Result<()> {
    let (port, certificate) = extension::listen(move |request| {
        thread::sleep(time);
        let response = json!({ "uid": request.body["request"]["uid"], "allowed": false });
        let review =
            json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response });
        Response::new(200, &review)
    })?;
    let webhook = json!({
        "name": "slow.example.com",
        "clientConfig": { "url": format!("https://localhost:{port}"), "caBundle": STANDARD.encode(certificate) },
        "sideEffects": "None", "admissionReviewVersions": ["v1"], "timeoutSeconds": 30,
        "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": namespace } },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["UPDATE"] }],
    });
    api.create(WEBHOOKS, &json!({ "metadata": { "name": name }, "webhooks": [webhook] })).map(drop)
}

fn requests_without_rules(side: &Side, name: &str) -> Result<f64> {
    let api = side.api();
    let tenants: Vec<_> =
        (0..20).map(|number| Tenant::create(api, format!("{name}-{number}"), 1, 5)).collect::<Result<_>>()?;
    let role = format!("{ROLES}/{DAEMON_ACCOUNT}");
    let rules = api.get(&role)?.unwrap_or_default()["rules"].take();
    api.patch_existing(&role, &json!({ "rules": [] }))?;
    interrupt::sleep(WARM_UP)?;

    // A request that RBAC refuses is in no other metric.
    let refused =
        || api.metrics().map(|it| sum_of_samples(&it, "authorization_attempts_total", "no-opinion"));
    let before = refused()?;
    tenants.iter().try_for_each(|tenant| tenant.delete_owners(Foreground))?;
    interrupt::sleep(COUNTED_FOR)?;
    let requests = refused()? - before;
    api.patch_existing(&role, &json!({ "rules": rules }))?;
    ensure(0.0 < requests, || "the collector has not tried anything".into())?;
    tenants.iter().try_for_each(Tenant::remove_all)?;
    Ok(requests)
}

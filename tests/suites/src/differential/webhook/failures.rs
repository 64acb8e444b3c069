//! Deletions whose writes fail. Each case gives one figure, which may exceed that of the reference only slightly.

use std::slice;
use std::time::{Duration, Instant};

use gc_client::Propagation::{Background, Orphan};
use serde_json::json;

use super::play::{CHANGE_INTERVAL, POLL_INTERVAL, WARM_UP, WEBHOOKS, delete, wait_for_end};
use super::tenant::Tenant;
use crate::support::api::Api;
use crate::support::collector::sum_of_samples;
use crate::support::failure::{Result, ensure};
use crate::support::net::ReservedPort;
use crate::support::{interrupt, kinds};

const OUTAGE: Duration = Duration::from_secs(215);
/// When, during the outage, the owner gets one more dependent.
const LATE_DEPENDENT_AT: Duration = Duration::from_secs(150);
/// A deletion that has not ended by then counts with this time.
pub const RECOVERY_DEADLINE: Duration = Duration::from_secs(400);
/// The time in which the deletion of each failing pod is tried several times.
pub const FAILING_FOR: Duration = Duration::from_secs(5);
const SHORT_OUTAGE: Duration = Duration::from_secs(2);
/// The time in which the requests during an outage are counted.
const COUNTED_FOR: Duration = Duration::from_secs(30);
/// The number of changes of a refused pod, for 80 s.
const CHANGES: u32 = 40;

/// `S` is what the case needs of a side.
pub struct Failure<S = Api> {
    pub description: &'static str,
    pub unit: &'static str,
    /// How far the measurement itself can be off.
    pub resolution: f64,
    /// Gets the name for its namespace.
    pub play: fn(&S, &str) -> Result<f64>,
}

impl<S> Failure<S> {
    /// Prints one line with both figures, and returns whether ours is good enough.
    pub fn judge(&self, reference: f64, ours: f64, ratio_max: f64) -> bool {
        let has_passed = ours <= reference * ratio_max + self.resolution;
        let verdict = if has_passed { "ok" } else { "FAILED" };
        println!(
            "{verdict} {}: {ours:.1} {}, with the reference {reference:.1}",
            self.description, self.unit
        );
        has_passed
    }
}

pub const ALL: [Failure; 5] = [
    Failure {
        description: "failure: Orphan, an outage of the webhook and a late dependent",
        unit: "s after the repair",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_after_outage,
    },
    Failure {
        description: "failure: Background, beside 120 pods whose webhook is down",
        unit: "s",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_beside_failing_pods,
    },
    Failure {
        description: "failure: Orphan, 20 refused pods of which one keeps changing",
        unit: "refused patches",
        resolution: 0.0,
        play: refused_patches,
    },
    Failure {
        description: "failure: Background, 1,000 owners whose pods have a webhook that is down",
        unit: "requests a second",
        resolution: 0.0,
        play: requests_during_outage,
    },
    Failure {
        description: "failure: Background, an outage of 2 s beside 300 pods whose webhook stays down",
        unit: "s after the repair",
        resolution: POLL_INTERVAL.as_secs_f64(),
        play: time_after_short_outage,
    },
];

fn time_after_outage(api: &Api, name: &str) -> Result<f64> {
    let tenant = Tenant::create(api, name.into(), 1, 6)?;
    let webhook = BrokenWebhook::install(api, name, None)?;
    let began = Instant::now();
    tenant.delete_owners(Orphan)?;
    interrupt::sleep(LATE_DEPENDENT_AT)?;
    tenant.create_dependent(&kinds::secret(), "late")?;
    interrupt::sleep(OUTAGE.saturating_sub(began.elapsed()))?;
    webhook.remove()?;

    let time = wait_for_end(slice::from_ref(&tenant), Orphan, Instant::now(), RECOVERY_DEADLINE)?;
    ensure(tenant.lost_pods()? == 0, || "orphaned pods were deleted".into())?;
    tenant.remove_all()?;
    Ok(time.as_secs_f64())
}

fn time_beside_failing_pods(api: &Api, name: &str) -> Result<f64> {
    let failing = Tenant::create(api, name.into(), 1, 120)?;
    let webhook = BrokenWebhook::for_pods_of(api, &failing, "down")?;
    let healthy = failing.neighbor("healthy")?;
    failing.delete_owners(Background)?;
    interrupt::sleep(FAILING_FOR)?;

    let time = delete(slice::from_ref(&healthy), Background)?;
    webhook.remove()?;
    // The API server has to notice that, or it refuses the clean-up.
    interrupt::sleep(WARM_UP)?;
    failing.remove_all()?;
    Ok(time.as_secs_f64())
}

fn requests_during_outage(api: &Api, name: &str) -> Result<f64> {
    let tenant = Tenant::create(api, name.into(), 1_000, 1)?;
    let webhook = BrokenWebhook::install(api, name, None)?;
    tenant.delete_owners(Background)?;
    interrupt::sleep(FAILING_FOR)?;

    let before = requests_for_owners_and_pods(api)?;
    interrupt::sleep(COUNTED_FOR)?;
    let requests = requests_for_owners_and_pods(api)? - before;
    ensure(0.0 < requests, || "the collector has not tried again".into())?;
    webhook.remove()?;
    interrupt::sleep(WARM_UP)?;
    tenant.remove_all()?;
    Ok(requests / COUNTED_FOR.as_secs_f64())
}

fn time_after_short_outage(api: &Api, name: &str) -> Result<f64> {
    let failing = Tenant::create(api, name.into(), 1, 300)?;
    let lasting = BrokenWebhook::for_pods_of(api, &failing, "lasting")?;
    let neighbor = failing.neighbor("neighbor")?;
    let short = BrokenWebhook::for_pods_of(api, &neighbor, "short")?;
    failing.delete_owners(Background)?;
    interrupt::sleep(FAILING_FOR)?;

    neighbor.delete_owners(Background)?;
    interrupt::sleep(SHORT_OUTAGE)?;
    ensure(!neighbor.has_ended(Background)?, || "the webhook has not failed".into())?;
    short.remove()?;
    let time = wait_for_end(slice::from_ref(&neighbor), Background, Instant::now(), RECOVERY_DEADLINE)?;
    lasting.remove()?;
    interrupt::sleep(WARM_UP)?;
    failing.remove_all()?;
    Ok(time.as_secs_f64())
}

pub fn requests_for_owners_and_pods(api: &Api) -> Result<f64> {
    let metrics = api.metrics()?;
    let requests = |label| sum_of_samples(&metrics, "apiserver_request_total", label);
    Ok(requests(r#",resource="configmaps""#) + requests(r#",resource="pods""#))
}

fn refused_patches(api: &Api, name: &str) -> Result<f64> {
    let tenant = Tenant::create(api, name.into(), 1, 20)?;
    tenant.patch_pods(&json!({ "labels": { "forbidden": "true" } }))?;
    interrupt::sleep(WARM_UP)?;
    let before = patches_of_pods(api)?;
    tenant.delete_owners(Orphan)?;
    for change in 0..CHANGES {
        interrupt::sleep(CHANGE_INTERVAL)?;
        tenant.patch_first_pod(&json!({ "annotations": { "status": change.to_string() } }))?;
    }

    let refused = patches_of_pods(api)? - before - f64::from(CHANGES);
    ensure(0.0 < refused, || "the collector has not tried to release a pod".into())?;
    tenant.remove_all()?;
    Ok(refused)
}

fn patches_of_pods(api: &Api) -> Result<f64> {
    let labels = r#"resource="pods",scope="resource",subresource="",verb="PATCH""#;
    Ok(sum_of_samples(&api.metrics()?, "apiserver_request_total", labels))
}

/// A webhook for the pods of one namespace that fails closed, and at whose address nothing listens.
struct BrokenWebhook<'a> {
    api: &'a Api,
    name: String,
    _port: ReservedPort,
}

impl<'a> BrokenWebhook<'a> {
    /// Labels the pods that `tenant` has now, and installs a webhook that only these pods have.
    fn for_pods_of(api: &'a Api, tenant: &Tenant<'_>, label: &str) -> Result<BrokenWebhook<'a>> {
        tenant.patch_pods(&json!({ "labels": { "webhook": label } }))?;
        BrokenWebhook::install(api, &tenant.namespace, Some(label))
    }

    fn install(api: &'a Api, namespace: &str, label: Option<&str>) -> Result<BrokenWebhook<'a>> {
        let name = format!("{namespace}-{}", label.unwrap_or("all"));
        let object_selector = label.map(|label| json!({ "matchLabels": { "webhook": label } }));
        let port = ReservedPort::new()?;
        let webhook = json!({
            "name": "down.example.com", "clientConfig": { "url": format!("https://{}", port.address()) },
            "failurePolicy": "Fail", "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": namespace } },
            "objectSelector": object_selector,
            "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["UPDATE", "DELETE"] }],
        });
        api.create(WEBHOOKS, &json!({ "metadata": { "name": name }, "webhooks": [webhook] }))?;
        interrupt::sleep(WARM_UP)?;
        Ok(BrokenWebhook { api, name, _port: port })
    }

    fn remove(self) -> Result<()> {
        self.api.delete(&format!("{WEBHOOKS}/{}", self.name), Background).map(drop)
    }
}

//! Plays one case on one server.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use std::{fmt, slice, thread};

use gc_client::Propagation;
use serde_json::json;

use super::cases::{Case, Story};
use super::tenant::Tenant;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::net::Server;
use crate::support::{interrupt, threads};

pub const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause between two rounds of the operator.
const OPERATOR_PACE: Duration = Duration::from_millis(200);
/// A deletion that has not ended by then counts with this time.
const DEADLINE: Duration = Duration::from_secs(120);
/// The API server has to load the webhook, and gc-daemon has to become the leader.
pub const WARM_UP: Duration = Duration::from_secs(5);
/// How often a refused pod changes.
pub const CHANGE_INTERVAL: Duration = Duration::from_secs(2);
/// The number of these changes, for one minute.
const CHANGES: u32 = 30;
/// The collector restarts after this many changes.
const CHANGES_BEFORE_RESTART: u32 = 1;
/// The operator stops at this number of new pods, so that it cannot overload the API server.
const CREATED_MAX: usize = 300;
pub const WEBHOOKS: &str = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations";

#[derive(Default)]
pub struct Played {
    pub time: Duration,
    /// The pods that the operator has created.
    pub created: usize,
    /// The pods that an Orphan deletion has not kept.
    pub lost: usize,
}

impl fmt::Display for Played {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} s and {} new pods", self.time.as_secs_f64(), self.created)
    }
}

/// Stops the collector, and starts another one.
pub type Restart<'a> = &'a mut dyn FnMut() -> Result<()>;

/// The names of all namespaces begin with `name`.
pub fn play(api: &Api, name: &str, case: &Case, restart: Restart<'_>) -> Result<Played> {
    let create = |number| Tenant::create(api, format!("{name}-{number}"), case.owners, case.pods);
    let tenants: Vec<Tenant<'_>> = (0..case.namespaces).map(create).collect::<Result<_>>()?;
    let forerunner = Tenant::create(api, format!("{name}-forerunner"), 1, 1)?;
    let bystander = Tenant::create(api, format!("{name}-bystander"), 1, 6)?;
    let slow: Vec<&str> = tenants.iter().chain([&forerunner]).map(|it| it.namespace.as_str()).collect();
    let webhook = start_webhook(api, name, &slow, case.delay)?;
    interrupt::sleep(WARM_UP)?;

    let mut played = match case.story {
        Story::Nothing => Played { time: delete(&tenants, case.policy)?, ..Played::default() },
        Story::Operator => beside_operator(&tenants, case.story, || delete(&tenants, case.policy))?,
        Story::RefusedPod | Story::ChangingOwner | Story::Restart | Story::RefusedOwner => {
            beside_operator(&tenants, case.story, || orphan_with_refusal(&tenants, case.story, restart))?
        }
        Story::Bystander => {
            delete(slice::from_ref(&forerunner), case.policy)?;
            tenants.iter().try_for_each(|tenant| tenant.delete_owners(case.policy))?;
            interrupt::sleep(Duration::from_secs(1))?;
            Played { time: delete(slice::from_ref(&bystander), case.policy)?, ..Played::default() }
        }
    };

    // The next collector must find no work that is left from this case.
    api.delete(&format!("{WEBHOOKS}/{name}"), Propagation::Background)?;
    drop(webhook);
    for tenant in &tenants {
        if case.policy == Propagation::Orphan {
            played.lost += tenant.lost_pods()?;
        }
        tenant.remove_all()?;
    }
    Ok(played)
}

/// Deletes all owners, and returns the time until the deletions have ended.
pub fn delete(tenants: &[Tenant<'_>], policy: Propagation) -> Result<Duration> {
    let began = Instant::now();
    tenants.iter().try_for_each(|tenant| tenant.delete_owners(policy))?;
    wait_for_end(tenants, policy, began, DEADLINE)
}

/// Returns the time from `began` until the deletions have ended, or until the deadline.
pub fn wait_for_end(
    tenants: &[Tenant<'_>],
    policy: Propagation,
    began: Instant,
    deadline: Duration,
) -> Result<Duration> {
    for tenant in tenants {
        while !tenant.has_ended(policy)? && began.elapsed() < deadline {
            interrupt::sleep(POLL_INTERVAL)?;
        }
    }
    Ok(began.elapsed())
}

fn orphan_with_refusal(tenants: &[Tenant<'_>], story: Story, restart: Restart<'_>) -> Result<Duration> {
    let refused = json!({ "labels": { "refused": "UPDATE" } });
    for tenant in tenants {
        if story == Story::RefusedOwner {
            tenant.patch_owners(&refused)?;
        } else {
            tenant.patch_first_pod(&refused)?;
        }
        tenant.delete_owners(Propagation::Orphan)?;
    }
    for change in 0..CHANGES {
        if story == Story::Restart && change == CHANGES_BEFORE_RESTART {
            restart()?;
        }
        interrupt::sleep(CHANGE_INTERVAL)?;
        let metadata = json!({ "annotations": { "status": change.to_string() } });
        tenants.iter().try_for_each(|tenant| tenant.patch_first_pod(&metadata))?;
    }
    Ok(CHANGE_INTERVAL * CHANGES)
}

/// Replaces released pods until `deletion` has returned its time.
fn beside_operator(
    tenants: &[Tenant<'_>],
    story: Story,
    deletion: impl FnOnce() -> Result<Duration>,
) -> Result<Played> {
    let has_ended = AtomicBool::new(false);
    thread::scope(|scope| {
        let operator = threads::spawn_scoped(scope, "operator", || run_operator(tenants, story, &has_ended))?;
        let time = deletion();
        has_ended.store(true, Ordering::Relaxed);
        Ok(Played { time: time?, created: threads::join(operator)??, lost: 0 })
    })
}

fn run_operator(tenants: &[Tenant<'_>], story: Story, has_ended: &AtomicBool) -> Result<usize> {
    let mut created = 0;
    while !has_ended.load(Ordering::Relaxed) && created < CREATED_MAX {
        for tenant in tenants {
            let replacements = tenant.create_missing_pods()?;
            created += replacements.len();
            if story.changes_owner() && !replacements.is_empty() {
                tenant.patch_owners(&json!({ "annotations": { "status": created.to_string() } }))?;
            }
        }
        interrupt::sleep(OPERATOR_PACE)?;
    }
    Ok(created)
}

/// Starts a webhook that is silent for `delay`, and then closes the connection. The API server ignores the failure.
fn start_webhook(api: &Api, name: &str, namespaces: &[&str], delay: Duration) -> Result<Server> {
    let server = Server::start("webhook", move |_connection| {
        thread::sleep(delay);
        Ok(())
    })?;
    let selected = json!({ "key": "kubernetes.io/metadata.name", "operator": "In", "values": namespaces });
    let webhook = json!({
        "name": "hangs.example.com", "clientConfig": { "url": format!("https://{}", server.address) },
        "failurePolicy": "Ignore", "timeoutSeconds": delay.as_millis().div_ceil(1_000).max(1),
        "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "namespaceSelector": { "matchExpressions": [selected] },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["UPDATE", "DELETE"] }],
    });
    api.create(WEBHOOKS, &json!({ "metadata": { "name": name }, "webhooks": [webhook] }))?;
    Ok(server)
}

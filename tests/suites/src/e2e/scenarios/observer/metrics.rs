//! Deletions that fail must cause an alert, but only while this instance has to make them.

use std::io;

use gc_client::Propagation;
use serde_json::{Value, json};

use super::{alerts, wait_for_metric};
use crate::e2e::object::Object;
use crate::e2e::world::World;
use crate::support::collector::Collector;
use crate::support::failure::Result;
use crate::support::net;
use crate::support::poll::Poll;

const NAME: &str = "gc-e2e-observer";
const ELECTION: [&str; 2] = ["--leader-elect", "--leader-elect-resource-name=gc-e2e-observer"];

pub fn refused_deletes_and_standby(world: &mut World<'_>) -> Result<()> {
    let daemon = world.start_instance(&ELECTION)?;
    let owner = world.config_map("owner").create()?;
    let child = world.config_map("child").owner(&owner).labels(json!({ NAME: "true" })).create()?;
    let rules = json!([{ "apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["configmaps"] }]);
    let selector = json!({ "matchLabels": { NAME: "true" } });

    // A policy that names no reason refuses with 422.
    let constraints = json!({ "resourceRules": rules, "objectSelector": selector });
    let spec = json!({ "matchConstraints": constraints, "validations": [{ "expression": "false" }] });
    create(world, "validatingadmissionpolicies", "spec", &spec)?;
    let spec = json!({ "policyName": NAME, "validationActions": ["Deny"] });
    let binding = create(world, "validatingadmissionpolicybindings", "spec", &spec)?;
    wait_until_refused(world, &child)?;
    let before = daemon.page("/metrics")?;
    world.delete(&owner, Propagation::Background)?;
    world.wait_for_instance_page(&daemon, "/status", &format!("({}) since ", child.uid))?;
    wait_until_positive(world, &daemon, "gc_failing_objects")?;
    world.wait_for_instance_page(&daemon, "/metrics", "verb=\"DELETE\",code=\"422\"")?;
    alerts::check_one(&before, &daemon.page("/metrics")?, 16, "GcDaemonDegraded")?;

    // A webhook that never answers makes the requests time out.
    let address = net::serve("webhook", |mut client| io::copy(&mut client, &mut io::sink()).map(drop))?;
    let webhooks = json!([{
        "name": "silent.gc-e2e.example", "clientConfig": { "url": format!("https://{address}") }, "rules": rules,
        "objectSelector": selector, "sideEffects": "None", "admissionReviewVersions": ["v1"], "timeoutSeconds": 1,
    }]);
    create(world, "validatingwebhookconfigurations", "webhooks", &webhooks)?;
    world.api().delete(&binding, Propagation::Background)?;
    wait_until_positive(world, &daemon, "gc_unanswering_resources")?;

    become_standby(world, &daemon)?;
    for name in ["gc_unanswering_resources", "gc_failing_objects", "workqueue_depth"] {
        wait_for_metric(&daemon, name, "", 0)?;
    }
    wait_for_metric(&daemon, "gc_cache_entries", "attempt_to_delete_items", 0)?;

    // The standby has dropped its work, and must find it again when it leads.
    world.api().delete(&path("validatingwebhookconfigurations", NAME), Propagation::Background)?;
    set_holder(world, "", 1)?;
    world.all_gone(&[&child])
}

fn path(resource: &str, name: &str) -> String {
    format!("/apis/admissionregistration.k8s.io/v1/{resource}/{name}")
}

/// Creates an object that configures admission, and returns its path.
fn create(world: &mut World<'_>, resource: &str, field: &str, value: &Value) -> Result<String> {
    world.remove_at_the_end(path(resource, NAME));
    world.api().create(&path(resource, ""), &json!({ "metadata": { "name": NAME }, field: value }))?;
    Ok(path(resource, NAME))
}

fn wait_until_refused(world: &mut World<'_>, object: &Object) -> Result<()> {
    world.eventually("the API server applies the policy", |api| {
        Ok(match api.delete_with(&object.path, &json!({ "dryRun": ["All"] })) {
            Err(failure) if failure.to_string().contains(NAME) => Poll::Done(()),
            other => Poll::NotYet(format!("{other:?}")),
        })
    })
}

/// The exact value depends on what earlier scenarios have left behind.
fn wait_until_positive(world: &mut World<'_>, daemon: &Collector, name: &str) -> Result<()> {
    world.eventually(&format!("{name} is above 0"), |_| {
        Ok(if 0.0 < daemon.metric(name, "")? { Poll::Done(()) } else { Poll::NotYet("0".into()) })
    })
}

fn become_standby(world: &mut World<'_>, daemon: &Collector) -> Result<()> {
    set_holder(world, "another-instance", 600)?;
    wait_for_metric(daemon, "leader_election_master_status", "", 0)
}

fn set_holder(world: &World<'_>, holder: &str, seconds: u32) -> Result<()> {
    let lease = format!("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{NAME}");
    world.api().patch_existing(
        &lease,
        &json!({ "spec": { "holderIdentity": holder, "leaseDurationSeconds": seconds } }),
    )
}

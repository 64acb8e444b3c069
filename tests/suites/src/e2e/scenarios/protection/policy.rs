//! Installs and removes the policy, and sets its label.

use std::fs;

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::e2e::object::Object;
use crate::e2e::world::World;
use crate::support::dirs;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::kinds;
use crate::support::poll::Poll;

pub const LABEL: &str = "gc-daemon/protected";
/// What the API server says after the name of the object.
pub const REFUSAL: &str = "has the label gc-daemon/protected=true; remove the label to delete it";

pub fn label() -> Value {
    json!({ LABEL: "true" })
}

pub fn protect(world: &World<'_>, path: &str) -> Result<()> {
    world.api().patch_existing(path, &json!({ "metadata": { "labels": label() } }))
}

pub fn unprotect(world: &World<'_>, path: &str) -> Result<()> {
    world.api().patch_existing(path, &json!({ "metadata": { "labels": { LABEL: null } } }))
}

/// Checks that `reply` is the policy's refusal to delete the object `name`.
pub fn refuses(reply: Result<bool>, name: &str) -> Result<()> {
    let reply = reply.map_or_else(|failure| failure.to_string(), |_| "no error".into());
    ensure(reply.contains(": 403: ") && reply.ends_with(&format!(": {name} {REFUSAL}")), || {
        format!("the policy did not refuse to delete {name}: {reply}")
    })
}

/// Creates the policy, and waits until the API server enforces it. Returns a labelled object.
pub fn install(world: &mut World<'_>) -> Result<Object> {
    let file = dirs::workspace().join("deploy/protection.yaml");
    world
        .create_manifests(&fs::read_to_string(&file).doing(|| format!("cannot read {}", file.display()))?)?;
    let probe = world.config_map("probe").labels(label()).create()?;
    wait_until_enforced(world, &probe, true)?;
    Ok(probe)
}

/// Deletes the policies and their bindings, which the label cannot prevent, and waits until `probe` is not protected.
pub fn remove(world: &mut World<'_>, probe: &Object) -> Result<()> {
    for resource in [kinds::validating_admission_policy_binding(), kinds::validating_admission_policy()] {
        for name in ["gc-daemon-protection-claims", "gc-daemon-protection"] {
            let path = resource.path("", name);
            protect(world, &path)?;
            world.api().delete(&path, Propagation::Background)?;
        }
    }
    wait_until_enforced(world, probe, false)
}

fn wait_until_enforced(world: &mut World<'_>, probe: &Object, expected: bool) -> Result<()> {
    let dry_run = json!({ "apiVersion": "v1", "kind": "DeleteOptions", "dryRun": ["All"] });
    world.eventually(if expected { "the policy is enforced" } else { "the policy has ended" }, |api| {
        let reply = api.delete_with(&probe.path, &dry_run);
        let text = reply.as_ref().map_or_else(ToString::to_string, |_| "the DELETE is accepted".into());
        let is_done = if expected { text.ends_with(REFUSAL) } else { reply.is_ok() };
        Ok(if is_done { Poll::Done(()) } else { Poll::NotYet(text) })
    })
}

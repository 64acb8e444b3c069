//! Deletion of finished jobs after their TTL. The tests of gc-core cover the details: which TTLs and finish times lead
//! to a deletion, and when.

use jiff::Timestamp;
use serde_json::json;

use crate::e2e::object::Object;
use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::world::{HOLD, World};
use crate::support::chart;
use crate::support::collector::Duty;
use crate::support::dirs::RunDir;
use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::ttl_kinds::{End, PROTECT, TtlKind, volcano_definition};

const HOUR_S: i64 = 3_600;

/// A Job whose TTL has expired is deleted, and a Job with an hour left is not.
pub fn batch(world: &mut World<'_>) -> Result<()> {
    let batch = TtlKind::batch();
    let later = finished(world, &batch, "later", Some(HOUR_S), End::Success)?;
    expires(world, &batch, "due")?;
    world.all_stay(&[&later])
}

/// T4: Volcano Jobs must expire even if their CRD is created, deleted and recreated while the collector runs.
pub fn volcano(world: &mut World<'_>) -> Result<()> {
    let volcano = TtlKind::volcano();
    let definition = volcano_definition()?;
    for name in ["first", "second"] {
        world.define(&volcano.resource, &definition)?;
        expires(world, &volcano, name)?;
        world.api().undefine(&volcano.resource)?;
    }
    Ok(())
}

/// With the chart's defaults, an expired Job of Volcano goes with the claim of its `volumeClaim`.
pub fn volcano_with_claim(world: &mut World<'_>) -> Result<()> {
    let (volcano, dir) = (TtlKind::volcano(), RunDir::new("gc-chart")?);
    world.define(&volcano.resource, &volcano_definition()?)?;
    let config = chart::default_config(&dir)?;
    world.start_collector_with(|settings| {
        settings.duty = Duty::Both(None);
        settings.flags.extend(config);
    })?;
    let job = world.object(&volcano.resource, "train").body(volcano.body(Some(0))).create()?;
    let spec = json!({ "spec": kinds::claim_spec() });
    let claim = world.object(&kinds::claim(), "train-pvc-x7k2p").body(spec).controller(&job).create()?;
    finish(world, &volcano, &job, End::Success)?;
    world.becomes(&claim, "is being deleted", |state| state.being_deleted)?;
    // The rig has no controller for the protection finalizer.
    world.api().patch_existing(&claim.path, &json!({ "metadata": { "finalizers": null } }))?;
    world.all_gone(&[&claim, &job])?;
    world.api().undefine(&volcano.resource)
}

/// A custom resource expires as its profile in [`crate::support::ttl_kinds::TTL_CONFIG`] specifies.
pub fn custom_kind(world: &mut World<'_>) -> Result<()> {
    let tasks = TtlKind::custom_kind();
    world.define(&tasks.resource, &tasks.definition())?;
    let protected = finished(world, &tasks, "protected", Some(HOUR_S), End::Success)?;
    world
        .api()
        .patch_existing(&protected.path, &json!({ "metadata": { "annotations": { PROTECT: "yes" } } }))?;
    world.api().patch_existing(&protected.path, &tasks.ttl(0))?;
    let owner = finished(world, &tasks, "owner", Some(HOUR_S), End::Success)?;
    let child = world.config_map("child").blocking_owner(&owner).held().create()?;
    world.api().patch_existing(&owner.path, &tasks.ttl(0))?;
    // This object has no TTL and has failed, so it gets the default TTL of its profile.
    let broken = finished(world, &tasks, "broken", None, End::Failure)?;
    // The profile uses the Background policy, so the owner must disappear although its blocking dependent still exists.
    world.all_gone(&[&owner, &broken])?;
    world.release(&child)?;
    world.all_gone(&[&child])?;
    world.all_stay(&[&protected])?;
    world
        .api()
        .patch_existing(&protected.path, &json!({ "metadata": { "annotations": { PROTECT: null } } }))?;
    world.all_gone(&[&protected])?;
    world.api().undefine(&tasks.resource)
}

/// When its TTL expires, a Job is deleted with the policy Foreground. The garbage collector then deletes its Pods.
pub fn cascade(world: &mut World<'_>) -> Result<()> {
    let batch = TtlKind::batch();
    let job = world.object(&batch.resource, "job").body(batch.body(Some(1))).create()?;
    let spec = unschedulable_pod();
    let pod = world.object(&kinds::pod(), "pod").body(spec.clone()).controller(&job).create()?;
    let held = world.object(&kinds::pod(), "held-pod").body(spec.clone()).controller(&job).held().create()?;
    let result = world.config_map("result").owner(&job).create()?;
    let unrelated = world.config_map("unrelated").create()?;
    // Create a second Job with the same TTL, but finished. Its deletion shows that the TTL controller has also
    // processed `job`, which is unfinished and must stay.
    let later = finished(world, &batch, "later", Some(1), End::Success)?;
    world.all_gone(&[&later])?;
    world.catch_up(&kinds::pod(), spec)?;
    world.all_stay(&[&job, &pod, &held, &result])?;
    finish(world, &batch, &job, End::Success)?;
    world.all_gone(&[&pod, &result])?;
    world.becomes(&held, "is being deleted", |state| state.being_deleted && state.has(HOLD))?;
    world
        .becomes(&job, "waits for its Pod", |state| state.being_deleted && state.has("foregroundDeletion"))?;
    world.release(&held)?;
    world.all_gone(&[&held, &job])?;
    world.all_stay(&[&unrelated])
}

/// Creates a finished job with a TTL of zero, and waits until it is deleted.
pub fn expires(world: &mut World<'_>, kind: &TtlKind, name: &str) -> Result<()> {
    let job = finished(world, kind, name, Some(0), End::Success)?;
    world.all_gone(&[&job])
}

fn finished(
    world: &mut World<'_>,
    kind: &TtlKind,
    name: &str,
    ttl_s: Option<i64>,
    end: End,
) -> Result<Object> {
    let object = world.object(&kind.resource, name).body(kind.body(ttl_s)).create()?;
    finish(world, kind, &object, end)?;
    Ok(object)
}

/// Marks `object` as finished by patching its status, because no controller for its kind is running.
fn finish(world: &World<'_>, kind: &TtlKind, object: &Object, end: End) -> Result<()> {
    world
        .api()
        .patch_existing(&format!("{}/status", object.path), &kind.status(end, Timestamp::now().as_second())?)
}

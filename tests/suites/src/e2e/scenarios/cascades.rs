//! Tests `--cascade-limit`, which holds large cascading deletions until they are confirmed (R5).

use std::time::Duration;

use gc_client::{ApiResource, Propagation};
use serde_json::json;

use super::leader_election::start_candidate;
use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, World};
use crate::support::collector::Collector;
use crate::support::dirs::RunDir;
use crate::support::failure::{Failure, Result};
use crate::support::interrupt::sleep;
use crate::support::kinds;
use crate::support::poll::Poll;

const LIMIT: &str = "--cascade-limit=3";
/// On the Lease, this confirms a held cascade. The leader sees it only when it renews the Lease.
const ANNOTATION: &str = "gc-daemon/release-cascade";

pub fn wait_for_a_release(world: &mut World<'_>) -> Result<()> {
    let owner = world.config_map("owner").create()?;
    let parent = world.config_map("parent").owner(&owner).create()?;
    let mut cascade = vec![parent.clone()];
    for i in 0..4 {
        cascade.push(world.config_map(&format!("child-{i}")).owner(&parent).create()?);
    }

    let first = start_candidate(world, &[LIMIT])?;
    world.delete(&owner, Propagation::Background)?;
    one_is_held(world, &first)?;
    world.all_stay(&cascade)?;
    first.terminate(DEADLINE)?;

    let second = start_candidate(world, &[LIMIT])?;
    one_is_held(world, &second)?;
    world.all_stay(&cascade)?;
    let release = release_in_log(world, &second)?;
    annotate_lease(world, &release)?;
    // One release must cover the whole cascade, although the dependents of `parent` exceed the limit on their own.
    world.all_gone(&cascade)?;
    keeps_annotation(world, &release)?;
    second.terminate(DEADLINE)
}

/// R5e: objects restored from a backup still reference their owners' old UIDs. gc-daemon must not delete these objects
/// until an administrator confirms the deletion.
pub fn restored_objects_wait(world: &mut World<'_>) -> Result<()> {
    let instance = start_candidate(world, &[LIMIT, "--cascade-limit=restored=3"])?;
    let mut restored = Vec::new();
    for i in 0..4 {
        let owner = format!("owner-{i}");
        let old = world.config_map(&owner).create()?;
        world.delete(&old, Propagation::Background)?;
        world.config_map(&owner).create()?;
        restored.push(world.config_map(&format!("child-{i}")).owner(&old).create()?);
    }
    one_is_held(world, &instance)?;
    let release = release_in_log(world, &instance)?;
    // Do not use `World::all_stay`. It creates an object with an absent owner and waits for its deletion, which
    // gc-daemon would hold too.
    world.exist(&restored)?;
    annotate_lease(world, &release)?;
    world.all_gone(&restored)?;
    instance.terminate(DEADLINE)
}

/// R5g: a held cascade stays held after a crash. This applies even if a user has since removed owner references, so
/// that the cascade no longer exceeds the limit.
pub fn survives_a_crash(world: &mut World<'_>) -> Result<()> {
    let owner = world.config_map("owner").create()?;
    let saved = world.config_map("saved").owner(&owner).create()?;
    let rest = children(world, &owner, 3)?;
    let first = start_candidate(world, &[LIMIT])?;
    world.delete(&owner, Propagation::Background)?;
    world.event(&owner, "CascadeHeld")?;
    lease_holds(world, &owner.uid, true)?;
    let second = start_candidate(world, &[LIMIT])?;
    world.set_owners(&saved, &[])?;
    first.kill();
    one_is_held(world, &second)?;
    world.all_stay(&rest)?;
    second.terminate(DEADLINE)?;

    let third = start_candidate(world, &[LIMIT])?;
    let release = release_in_log(world, &third)?;
    world.all_stay(&rest)?;
    annotate_lease(world, &release)?;
    world.all_gone(&rest)?;
    lease_holds(world, &owner.uid, false)?;
    world.exist(&[&saved])?;
    third.terminate(DEADLINE)
}

/// R5f: deleting a CRD deletes many owners, and all their dependents count as one cascade. gc-daemon must hold that
/// cascade, although no single owner has more dependents than the limit allows.
pub fn deleted_definition_waits(world: &mut World<'_>) -> Result<()> {
    let widgets = kinds::namespaced("gc-e2e-held.example", "v1", "widgets", "Widget");
    world.define(&widgets, &kinds::simple_definition(&widgets))?;
    let (mut owners, mut dependents) = (Vec::new(), Vec::new());
    for i in 0..10 {
        let owner = world.object(&widgets, &format!("owner-{i}")).held().create()?;
        dependents.extend(children(world, &owner, 2)?);
        owners.push(owner);
    }
    let instance = start_candidate(world, &[LIMIT])?;
    // The test removes the owners' finalizers only after gc-daemon has observed that the CRD is being deleted.
    // Otherwise the owners could disappear first.
    world.api().delete(&kinds::definition_path(&widgets), Propagation::Background)?;
    world.wait_for_instance_page(&instance, &format!("/debug/journal?name={widgets}"), "observedDeletion")?;
    owners.iter().try_for_each(|owner| world.release(owner))?;
    let release = release_in_log(world, &instance)?;
    world.all_stay(&dependents)?;
    annotate_lease(world, &release)?;
    world.all_gone(&dependents)?;
    instance.terminate(DEADLINE)
}

/// R5f: a CRD is deleted and created again, as by `kubectl replace --force`, while gc-daemon is suspended. Afterwards,
/// the events of the CRD and of its objects arrive in any order.
pub fn replaced_definition_waits(world: &mut World<'_>) -> Result<()> {
    let widgets = kinds::namespaced("gc-e2e-paused.example", "v1", "widgets", "Widget");
    world.define(&widgets, &kinds::simple_definition(&widgets))?;
    let (_, secrets) = owners_of_secrets(world, &widgets, "old")?;
    let instance = start_candidate(world, &[LIMIT])?;
    world.settle()?;
    instance.process.signal("STOP")?;
    replace_definition(world, &widgets)?;
    sleep(Duration::from_secs(2))?;
    instance.process.signal("CONT")?;
    only_old_secrets_are_held(world, &instance, &widgets, &secrets)?;
    instance.terminate(DEADLINE)
}

/// R5f: the leader fails before a CRD is replaced, so the Lease names no held cascade. The standby must hold it.
pub fn replaced_definition_waits_after_takeover(world: &mut World<'_>) -> Result<()> {
    let widgets = kinds::namespaced("gc-e2e-takeover.example", "v1", "widgets", "Widget");
    world.define(&widgets, &kinds::simple_definition(&widgets))?;
    let (_, secrets) = owners_of_secrets(world, &widgets, "old")?;
    let leader = start_candidate(world, &[LIMIT])?;
    world.settle()?;
    let standby = start_candidate(world, &[LIMIT])?;
    leader.kill();
    replace_definition(world, &widgets)?;
    only_old_secrets_are_held(world, &standby, &widgets, &secrets)?;
    standby.terminate(DEADLINE)
}

/// Creates ten objects of `resource` that own one Secret each. Returns the owners and the Secrets.
fn owners_of_secrets(
    world: &mut World<'_>,
    resource: &ApiResource,
    prefix: &str,
) -> Result<(Vec<Object>, Vec<Object>)> {
    let create = |i| {
        let owner = world.object(resource, &format!("{prefix}-{i}")).create()?;
        let secret = world.object(&kinds::secret(), &owner.name).owner(&owner).create()?;
        Ok((owner, secret))
    };
    (0..10).map(create).collect()
}

fn replace_definition(world: &World<'_>, resource: &ApiResource) -> Result<()> {
    world.api().undefine(resource)?;
    world.api().define(resource, &kinds::simple_definition(resource))
}

/// Checks that `secrets` stay until one release, and that objects of the new definition have their own cascades.
fn only_old_secrets_are_held(
    world: &mut World<'_>,
    instance: &Collector,
    resource: &ApiResource,
    secrets: &[Object],
) -> Result<()> {
    world.all_stay(secrets)?;
    one_is_held(world, instance)?;
    world.all_stay(secrets)?;
    let release = release_in_log(world, instance)?;
    annotate_lease(world, &release)?;
    world.all_gone(secrets)?;
    world.catch_up(resource, json!({}))?;
    let (owners, secrets) = owners_of_secrets(world, resource, "new")?;
    world.catch_up(&kinds::secret(), json!({}))?;
    // Delete all owners, so that the scenario leaves nothing that a later scenario would find held.
    for (owner, secret) in owners.iter().zip(&secrets) {
        world.delete(owner, Propagation::Background)?;
        world.all_gone(&[secret])?;
    }
    Ok(())
}

/// R1b: a new limit in the configuration file takes effect without a restart.
pub fn limit_is_reloaded(world: &mut World<'_>) -> Result<()> {
    let dir = RunDir::new("gc-config")?;
    let owner = world.config_map("owner").create()?;
    let dependents = children(world, &owner, 4)?;
    let file = dir.write("config.yaml", "cascade-limit: 100")?;
    let instance = world.start_instance(&[&format!("--config={}", file.display())])?;
    dir.write("config.yaml", "cascade-limit: 3")?;
    world.wait_for_instance_page(&instance, "/flagz", "cascade-limit=3")?;
    world.delete(&owner, Propagation::Background)?;
    one_is_held(world, &instance)?;
    world.all_stay(&dependents)?;
    instance.terminate(DEADLINE)?;
    world.start_collector()?;
    world.all_gone(&dependents)
}

fn children(world: &mut World<'_>, owner: &Object, count: usize) -> Result<Vec<Object>> {
    (0..count).map(|i| world.config_map(&format!("{}-{i}", owner.name)).owner(owner).create()).collect()
}

fn lease_path(world: &World<'_>) -> String {
    kinds::lease().path(world.cluster().lease_namespace(), "gc-daemon")
}

fn lease_holds(world: &mut World<'_>, key: &str, is_held: bool) -> Result<()> {
    let path = lease_path(world);
    world.eventually("the Lease has the held cascades", |api| {
        let lease = api.get(&path)?.unwrap_or_default();
        let held = lease["metadata"]["annotations"]["gc-daemon/held-cascades"].to_string();
        Ok(if held.contains(key) == is_held { Poll::Done(()) } else { Poll::NotYet(held) })
    })
}

fn annotate_lease(world: &World<'_>, release: &str) -> Result<()> {
    let annotated = json!({ "metadata": { "annotations": { ANNOTATION: release } } });
    world.api().merge_patch(&lease_path(world), &annotated).map(drop)
}

fn one_is_held(world: &mut World<'_>, instance: &Collector) -> Result<()> {
    world.eventually("one cascade is held", |_| {
        let held = instance.metric("gc_held_cascades", "")?;
        Ok(if held == 1.0 { Poll::Done(()) } else { Poll::NotYet(format!("{held} are")) })
    })
}

/// Waits until gc-daemon logs a command to confirm a cascade, and returns the annotation value from the latest command.
fn release_in_log(world: &mut World<'_>, instance: &Collector) -> Result<String> {
    world.eventually("the log says how to confirm the cascade", |_| {
        let log = instance.process.whole_log();
        let release =
            log.rsplit_once(&format!("{ANNOTATION}=")).and_then(|(_, rest)| rest.split_whitespace().next());
        Ok(release.map_or(Poll::NotYet("it does not yet".into()), |it| Poll::Done(it.to_owned())))
    })
}

/// Checks that the Lease still has the release annotation after a renewal, in which the leader rewrites the whole
/// Lease.
fn keeps_annotation(world: &mut World<'_>, release: &str) -> Result<()> {
    let mut first_version = None;
    let path = lease_path(world);
    world.eventually("the Lease is renewed again", |api| {
        let lease = api.get(&path)?.unwrap_or_default();
        if lease["metadata"]["annotations"][ANNOTATION] != release {
            return Err(Failure::new(format!("the Lease has lost its annotation: {lease}")));
        }
        let version = lease["metadata"]["resourceVersion"].to_string();
        let is_renewed = *first_version.get_or_insert_with(|| version.clone()) != version;
        Ok(if is_renewed { Poll::Done(()) } else { Poll::NotYet(version) })
    })
}

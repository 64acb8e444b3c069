//! gc-daemon starts while the lists of hundreds of kinds hang. The healthy kinds wait behind them in its own queue, and
//! collection must not begin without these (S4).

use std::thread;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use serde_json::json;

use crate::chaos::scenario_run::{Figures, Setup};
use crate::e2e::HOLD;
use crate::support::api::Api;
use crate::support::extension::{self, ALL_VERBS, Request, Response};
use crate::support::failure::{Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::Rig;

const GROUPS: usize = 60;
const KINDS_PER_GROUP: usize = 10;
/// The number of owners in foreground deletion. Each has a blocking dependent of another healthy kind.
const OWNERS: usize = 16;
/// Longer than the API server waits for an aggregated API.
const HANGS_FOR: Duration = Duration::from_secs(70);
const DEADLINE: Duration = Duration::from_secs(180);
/// The time in which an owner that does not wait for its dependent would go.
const SETTLES_WITHIN: Duration = Duration::from_secs(5);

pub fn hanging_start(setup: &mut Setup<'_>) -> Result<Figures> {
    let rig = Rig::start(setup.rig.binaries().clone())?;
    let api = rig.api();
    let healthy: Vec<ApiResource> = (0..OWNERS).map(healthy_resource).collect();
    for resource in &healthy {
        api.define(resource, &kinds::simple_definition(resource))?;
        delete_blocked_owner(api, resource)?;
    }
    register_hanging_groups(api)?;

    // The hanging lists would take all seats of another account, and then the server itself would delay the healthy ones.
    let began = Instant::now();
    let collector = setup.launcher(rig.admin_kubeconfig()).spawn()?;
    for resource in &healthy {
        let dependent = resource.path("default", "dependent");
        eventually(&format!("{dependent} is being deleted"), DEADLINE, || {
            let metadata = &api.get(&dependent)?.unwrap_or_default()["metadata"];
            Ok(if metadata["deletionTimestamp"].is_string() {
                Poll::Done(())
            } else {
                Poll::NotYet(metadata.to_string())
            })
        })?;
    }
    let note = format!("all dependents are being deleted after {:.0} s", began.elapsed().as_secs_f64());
    sleep(SETTLES_WITHIN)?;

    let mut early = 0;
    for resource in &healthy {
        early += usize::from(api.get(&owner_path(resource))?.is_none());
    }
    ensure(early == 0, || format!("ORDER: {early} of {OWNERS} owners went before their dependents; {note}"))?;
    for resource in &healthy {
        api.patch_existing(
            &resource.path("default", "dependent"),
            &json!({ "metadata": { "finalizers": null } }),
        )?;
        eventually("the owner is deleted", DEADLINE, || api.is_gone(&owner_path(resource)))?;
    }
    Ok(Figures { notes: vec![note], peak_bytes: collector.process.peak_bytes()?, ..Figures::default() })
}

/// Discovery returns it after the hanging kinds.
fn healthy_resource(number: usize) -> ApiResource {
    kinds::namespaced("zz-healthy.example", "v1", &format!("things{number}"), &format!("Thing{number}"))
}

fn owner_path(resource: &ApiResource) -> String {
    kinds::config_map().path("default", &resource.resource)
}

/// Deletes a new ConfigMap with Foreground. Its dependent of this resource has a finalizer.
fn delete_blocked_owner(api: &Api, resource: &ApiResource) -> Result<()> {
    let owner = api.create_bare(&kinds::config_map(), "default", &json!({ "name": resource.resource }))?;
    let reference = kinds::reference_to(&kinds::config_map(), &owner, true);
    let metadata = json!({ "name": "dependent", "ownerReferences": [reference], "finalizers": [HOLD] });
    api.create_bare(resource, "default", &metadata)?;
    api.delete(&owner_path(resource), Propagation::Foreground).map(drop)
}

fn register_hanging_groups(api: &Api) -> Result<()> {
    let (port, _) = extension::listen(answer)?;
    let groups: Vec<String> = (0..GROUPS).map(|number| format!("hanging{number}.example")).collect();
    for group in &groups {
        let path = extension::register(api, group, "default", port)?;
        api.patch_existing(&path, &json!({ "spec": { "groupPriorityMinimum": 2_000 } }))?;
    }
    eventually("discovery has the hanging kinds", DEADLINE, || {
        let discovery = gc_client::discover(api.client())?;
        let count = discovery.resources.iter().filter(|resource| groups.contains(&resource.group)).count();
        Ok(if count == GROUPS * KINDS_PER_GROUP {
            Poll::Done(())
        } else {
            Poll::NotYet(format!("{count} kinds"))
        })
    })
}

/// An aggregated API whose discovery works, and whose lists and watches hang.
fn answer(request: &Request<'_>) -> Response {
    let segments: Vec<&str> = request.path.split('/').skip(1).collect();
    match segments[..] {
        ["apis", group, "v1"] => {
            let names: Vec<String> = (0..KINDS_PER_GROUP).map(|number| format!("parts{number}")).collect();
            let resources: Vec<(&str, &[&str])> =
                names.iter().map(|name| (name.as_str(), ALL_VERBS)).collect();
            extension::discovery(&kinds::namespaced(group, "v1", "parts", "Part"), &resources)
        }
        ["apis", _, "v1", ..] => {
            thread::sleep(HANGS_FOR);
            Response::new(504, "timed out")
        }
        _ => Response::new(404, "not found"),
    }
}

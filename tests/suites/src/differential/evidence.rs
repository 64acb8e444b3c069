//! Tests an intended difference in what the collectors accept as proof that an owner is absent. This test cannot be one
//! of the scripts in `intended`, because it has to change the versions of a CustomResourceDefinition.
//!
//! A custom resource has two versions, and a dependent names its owner by the version that the collector does not
//! watch. When this version is no longer served, requests for the owner return 404, although the owner still exists.
//! kube-controller-manager accepts any 404 as proof of absence until its next discovery (every 30 s), and deletes the
//! dependent. gc-daemon keeps the dependent.

use std::time::Duration;

use gc_client::ApiResource;
use serde_json::json;

use crate::differential::pair::Pair;
use crate::differential::relics::{TRIES, resource, version};
use crate::differential::side::Side;
use crate::support::api::Api;
use crate::support::failure::{Failure, Result};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

/// The timeout for a CRD change to take effect, which usually takes seconds.
const SERVED_DEADLINE: Duration = Duration::from_secs(30);
/// How long to wait for a wrong deletion. kube-controller-manager deletes the dependent within milliseconds, unless it
/// has already rerun discovery.
const DECIDED_DEADLINE: Duration = Duration::from_secs(3);

/// Runs the test. Returns a failure message if either collector deviates from the behavior in the module documentation.
pub fn run(pair: &Pair) -> Result<Option<String>> {
    let mut reference_deleted = false;
    let mut failure = None;
    let Pair { left: reference, right: ours } = pair;
    for number in 0..TRIES {
        if !reference_deleted {
            reference_deleted = !dependent_survives(reference, number)?;
        }
        if !dependent_survives(ours, number)? {
            failure = Some(String::from("ours deleted a dependent whose owner lives\n"));
        }
        if reference_deleted {
            break;
        }
    }
    if !reference_deleted {
        failure.get_or_insert(String::from(
            "kube-controller-manager no longer accepts any 404 as a proof of absence\n",
        ));
    }
    Ok(failure)
}

/// Whether a dependent survives when its owner reference uses a version that is no longer served.
fn dependent_survives(side: &Side, number: u32) -> Result<bool> {
    let api = side.api();
    let [v1, v2] = [resource(number, "v1"), resource(number, "v2")];
    let owner = api.create_bare(&v2, "default", &json!({ "name": "owner" }))?;
    serve_v1(api, &v1, false)?;
    let name = format!("child-of-{}", v1.resource);
    let configs = kinds::config_map();
    api.create_owned(&configs, "default", &name, &[kinds::reference_to(&v1, &owner, false)])?;
    let path = configs.path("default", &name);
    let gone = eventually("the dependent goes", DECIDED_DEADLINE, || api.is_gone(&path));
    let is_there = gone.is_err() && api.get(&path)?.is_some();
    if is_there && api.get(&v2.path("default", "owner"))?.is_none() {
        return Err(Failure::new("the owner is gone, which nobody deleted"));
    }
    serve_v1(api, &v1, true)?;
    Ok(is_there)
}

/// Sets whether `v1` is served, and waits until the server has applied the change.
fn serve_v1(api: &Api, v1: &ApiResource, served: bool) -> Result<()> {
    let path = kinds::definition_path(v1);
    let versions = [version("v1", served), version("v2", true)];
    api.merge_patch(&path, &json!({ "spec": { "versions": versions } }))?;
    let list = v1.path("default", "");
    eventually(&format!("{list} is served: {served}"), SERVED_DEADLINE, || {
        let is_served = api.get(&list).is_ok_and(|list| list.is_some());
        Ok(if is_served == served { Poll::Done(()) } else { Poll::NotYet(format!("{is_served}")) })
    })
}

//! `cargo xtask bench-delete --undo-race`: how soon `kubectl gc undo` has retained all volumes of a wide accident, over a
//! slow link. Each namespace has one claim. No controller runs, so the deletions never end.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use gc_client::Propagation::Background;
use serde_json::json;

use crate::bench::load::CONNECTIONS;
use crate::bench::slow_link;
use crate::support::api::Api;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::{Poll, eventually_to};
use crate::support::process::Process;
use crate::support::rig::Rig;
use crate::support::threads::in_parallel;
use crate::support::{kinds, kubeconfig};

/// Numbers of namespaces, each with its goal.
const GOALS: [(usize, Duration); 2] = [(30, Duration::from_secs(2)), (300, Duration::from_secs(5))];
const ROUND_TRIP: Duration = Duration::from_millis(60);
const BITS_PER_SECOND: f64 = 1e8;
const VOLUMES: &str = "/api/v1/persistentvolumes";

/// Prints each case. Returns whether all meet their goals.
pub fn run(rig: &Rig, cli: &Path, dir: &RunDir) -> Result<bool> {
    let far = dir.file("far.kubeconfig");
    kubeconfig::redirect(
        &rig.admin_kubeconfig(),
        &far,
        slow_link::start(rig.address(), BITS_PER_SECOND, ROUND_TRIP)?,
    )?;
    let api = rig.api();
    let mut is_met = true;
    for (count, goal) in GOALS {
        for deleted in ["claims", "namespaces"] {
            let names: Vec<String> = (0..count).map(|number| format!("{deleted}-{count}-{number}")).collect();
            in_parallel(CONNECTIONS, count, |number| {
                create_and_delete(api, &names[number], deleted == "claims")
            })?;
            for arguments in ["undo --since 10m", "undo"] {
                let reset = json!({"metadata": {"annotations": null}, "spec": {"persistentVolumeReclaimPolicy": "Delete"}});
                in_parallel(CONNECTIONS, count, |number| {
                    api.patch_existing(&format!("{VOLUMES}/{}", names[number]), &reset)
                })?;
                let mut command = Command::new(cli);
                command
                    .args(arguments.split(' '))
                    .args(["--yes", "--save"])
                    .arg(dir.path())
                    .env("KUBECONFIG", &far);
                let log = dir.file(&format!("{deleted}-{count}-{}.log", arguments.len()));
                let took = time_until_retained(command, &log, count)?;
                let is_retained = api
                    .list(VOLUMES)?
                    .iter()
                    .all(|it| it["spec"]["persistentVolumeReclaimPolicy"] == "Retain");
                ensure(is_retained, || format!("{arguments} has left a volume unretained"))?;
                let verdict = if took <= goal { "met" } else { "MISSED" };
                println!("{count:>3} {deleted:<11}{arguments:<18}{took:>6.1?}   goal {goal:?}: {verdict}");
                is_met &= took <= goal;
            }
        }
    }
    Ok(is_met)
}

fn create_and_delete(api: &Api, name: &str, deletes_claim: bool) -> Result<()> {
    api.create_namespace(name)?;
    let mut spec = kinds::claim_spec();
    spec["volumeName"] = name.into();
    let claim =
        api.create(&kinds::claim().path(name, ""), &json!({"metadata": {"name": "data"}, "spec": spec}))?;
    let spec = json!({
        "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
        "csi": {"driver": "ebs.csi.aws.com", "volumeHandle": name},
        "claimRef": {"namespace": name, "name": "data", "uid": claim.meta("uid")},
    });
    api.create(VOLUMES, &json!({"metadata": {"name": name}, "spec": spec}))?;
    let path =
        if deletes_claim { kinds::claim().path(name, "data") } else { kinds::namespace().path("", name) };
    api.delete(&path, Background).map(drop)
}

fn time_until_retained(command: Command, log: &Path, count: usize) -> Result<Duration> {
    let began = Instant::now();
    let process = Process::start("undo", command, log)?;
    eventually_to(Duration::from_millis(10), "all volumes are retained", Duration::from_secs(120), || {
        let output = process.whole_log();
        let is_done = output.contains(&format!("Retained {count} volumes"));
        Ok(if is_done { Poll::Done(began.elapsed()) } else { Poll::NotYet(output) })
    })
}

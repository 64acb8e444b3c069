//! Two instances with a trash, beside the built-in garbage collector. The cases find their directories in `..`.

use std::path::Path;

use gc_client::Propagation;

use super::lab::Lab;
use crate::e2e::world::{DEADLINE, World};
use crate::support::cargo::build_daemon;
use crate::support::failure::Result;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::{kinds, kubelet};

pub fn trash(world: &mut World<'_>) -> Result<()> {
    let daemon = world.flags().suite.daemon.clone().map_or_else(build_daemon, Ok)?;
    let mut lab = Lab::start_for_compaction(
        world.flags(),
        concat!(include_str!("account.sh"), include_str!("trash.sh"), include_str!("one_account.sh")),
    )?;
    lab.run(&["trash_account"])?;
    let mut leader = start(&lab, &daemon, "first", "1h")?;
    lab.run(&["key"])?;
    lab.run(&["everything--before"])?;
    let standby = start(&lab, &daemon, "second", "1h")?;
    let observer = start_observer(&lab, &daemon)?;
    lab.run(&[
        "later--before",
        "many--before",
        "killed--before",
        "downtime--prepare",
        "account--alone",
        "causes--alone",
    ])?;
    let _kubelet = kubelet::start(lab.rig.api(), lab.dir.path())?;
    lab.run(&["account--with_sources"])?;
    lab.run(&["causes--with_sources"])?;
    drop(observer);
    let observer = start_observer(&lab, &daemon)?;
    lab.run(&["account--after_restart"])?;
    drop(observer);

    let maps = kinds::config_map();
    lab.rig.api().delete(&maps.path("killed", "owner"), Propagation::Background)?;
    eventually("the cascade has begun", DEADLINE, || {
        let left = lab.rig.api().list(&maps.path("killed", ""))?.len();
        Ok(if left < 290 { Poll::Done(()) } else { Poll::NotYet(format!("{left} are left")) })
    })?;
    leader.kill();
    let restarted = start(&lab, &daemon, "first", "1h")?;
    lab.run(&["killed--during"])?;
    drop((standby, restarted));

    lab.run(&["downtime--before"])?;
    lab.restart()?;
    lab.compact()?;
    let _instance = start(&lab, &daemon, "first", "1h")?;
    lab.run(&["later--after", "many--after", "killed--after", "downtime--after", "everything--after"])
}

fn start_observer(lab: &Lab, daemon: &Path) -> Result<Process> {
    let mut command = tied(daemon);
    command.arg("--kubeconfig").arg(lab.rig.daemon_kubeconfig());
    command.args(["--dry-run", "--metrics-bind-address=127.0.0.1:0"]);
    Process::start("gc-daemon", command, &lab.dir.file("observer.log"))
}

/// Runs gc-daemon with the chart's account, which the case `trash_account` creates. Its first line of output, which has its address, goes to `NAME.log`.
pub(super) fn start(lab: &Lab, daemon: &Path, name: &str, period: &str) -> Result<Process> {
    let mut command = tied(daemon);
    command
        .arg("--kubeconfig")
        .arg(lab.dir.file("trash.kubeconfig"))
        .arg("--trash-dir")
        .arg(lab.dir.file(name));
    command.arg("--journal-file").arg(lab.dir.file(&format!("{name}.jsonl")));
    command.args(["--controllers=-garbage-collector-controller", "--metrics-bind-address=127.0.0.1:0"]);
    command.args([
        "--leader-elect-lease-duration=6s",
        "--leader-elect-renew-deadline=5s",
        "--leader-elect-retry-period=1s",
    ]);
    command.arg("--leader-elect-resource-name=gc-daemon-trash");
    command.args(["--keep-volumes-for", period]);
    Process::start("gc-daemon", command, &lab.dir.file(&format!("{name}.log")))
}

//! `cargo xtask bench-delete --beside N`: the peak memory of `kubectl gc preview delete` for a small namespace, before
//! and after N unrelated objects are created.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use crate::bench::load::{Loader, Shape};
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::poll::Poll;
use crate::support::process::Process;
use crate::support::rig::Rig;

const GOAL_MB: f64 = 100.0;
const DELETED: Shape = Shape { owners: 5, dependents_per_owner: 10, blocking: false };
const UNRELATED: Shape = Shape { owners: 100, dependents_per_owner: 9, blocking: false };

/// Prints the memory and the time. Returns whether the memory meets the goal.
pub fn run(rig: &Rig, cli: &Path, dir: &RunDir, unrelated: usize) -> Result<bool> {
    let (loader, per_namespace) =
        (Loader::new(&rig.admin_kubeconfig())?, UNRELATED.owners + UNRELATED.dependents());
    loader.fill("small", DELETED)?;
    measure(rig, cli, dir, 0)?;
    let namespaces = unrelated.div_ceil(per_namespace);
    (0..namespaces).try_for_each(|number| loader.fill(&format!("other-{number}"), UNRELATED).map(drop))?;
    let is_met = measure(rig, cli, dir, namespaces * per_namespace)? <= GOAL_MB;
    println!("goal {GOAL_MB} MB: {}", if is_met { "met" } else { "MISSED" });
    Ok(is_met)
}

fn measure(rig: &Rig, cli: &Path, dir: &RunDir, unrelated: usize) -> Result<f64> {
    let mut command = Command::new(cli);
    command
        .args(["preview", "delete", "namespace/small", "-o", "name"])
        .env("KUBECONFIG", rig.admin_kubeconfig());
    let (start, mut peak) = (Instant::now(), 0);
    let mut process =
        Process::start("preview delete", command, &dir.file(&format!("preview-{unrelated}.log")))?;
    // The kernel forgets the peak when the process ends.
    let status = loop {
        peak = process.peak_bytes().unwrap_or(peak);
        if let Poll::Done(status) = process.poll()? {
            break status;
        }
        std::thread::sleep(Duration::from_millis(1));
    };
    let (output, megabytes) = (process.whole_log(), peak as f64 / 1e6);
    let is_right =
        status.success() && output.matches("configmap/").count() == DELETED.owners + DELETED.dependents();
    ensure(is_right, || format!("the preview is wrong:\n{output}"))?;
    println!("beside {unrelated:>9} objects{megabytes:>8.1} MB{:>8.2} s", start.elapsed().as_secs_f64());
    Ok(megabytes)
}

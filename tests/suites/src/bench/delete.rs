//! `cargo xtask bench-delete`: how long `kubectl gc delete -f` and `kubectl delete -f` take for the same file, on the
//! same real API server. The plugin also saves the objects, and waits until they are gone.
//!
//! The goal is relative to kubectl with `--wait=false`. Without this flag, kubectl sends the same requests and then
//! checks five objects per second, which takes over half an hour for 10,000 objects.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use serde_json::{Value, json};

use crate::bench::load::{CONNECTIONS, Loader, remaining};
use crate::bench::testbed::NO_AUDIT;
use crate::bench::{beside_kubectl, median, preview, undo, undo_race, undo_secret};
use crate::support::cargo::build_release_cli;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::rig::{self, Extras, Program, Rig};
use crate::support::threads::in_parallel;
use crate::support::{kinds, process};

const NAMESPACE: &str = "shop";
/// The plugin may take this many times as long as kubectl.
const GOAL: f64 = 2.0;

/// `cargo xtask bench-delete`
#[derive(clap::Args, Debug)]
pub struct Flags {
    /// The number of objects in the file
    #[arg(long, default_value_t = 10_000)]
    objects: usize,
    /// How many times each command is measured
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Also measure kubectl without --wait=false, which takes 0.2 s per object
    #[arg(long)]
    waiting: bool,
    /// Instead, measure the memory of `preview delete` for a small namespace beside this many other objects
    #[arg(long, value_name = "OBJECTS")]
    beside: Option<usize>,
    /// With --beside, measure `undo` of a namespace with 1,000 objects instead, in a cluster with 300 definitions
    #[arg(long, requires = "beside")]
    undo: bool,
    /// Instead, measure `undo` of one Secret beside 300 definitions, over a link with a round trip of 60 ms
    #[arg(long, conflicts_with = "beside")]
    undo_secret: bool,
    /// Instead, measure how soon `undo` has retained the volumes of 30 and 300 namespaces, over such a link
    #[arg(long, conflicts_with_all = ["beside", "undo_secret"])]
    undo_race: bool,
    /// Instead, measure each command of the plugin beside kubectl, at two sizes or over such a link
    #[arg(long, conflicts_with_all = ["beside", "undo_secret", "undo_race"])]
    commands: bool,
    /// Use this kubectl-gc instead of building one in release mode
    #[arg(long, value_name = "FILE")]
    cli: Option<PathBuf>,
}

/// Prints the times. Returns whether the plugin meets the goal.
pub fn run(flags: &Flags) -> Result<bool> {
    let cli = flags.cli.clone().map_or_else(build_release_cli, Ok)?;
    let mut programs = vec![Program::Kubectl, Program::KubeControllerManager];
    if flags.commands {
        programs.extend([Program::Provisioner, Program::SnapshotController]);
    }
    let binaries = rig::binaries_of(&Default::default(), &programs)?;
    let (kubectl, dir) = (binaries.path(Program::Kubectl), RunDir::new("gc-bench-delete")?);
    if flags.commands {
        return beside_kubectl::run(binaries, &cli, &dir);
    }
    if flags.undo_secret {
        return undo_secret::run(binaries, &cli, &dir, flags.rounds);
    }
    let rig = Rig::start_with(binaries, Extras { audit_policy: Some(NO_AUDIT), ..Extras::default() })?;
    if flags.undo_race {
        return undo_race::run(&rig, &cli, &dir);
    }
    if let Some(unrelated) = flags.beside {
        if flags.undo {
            return undo::run(&rig, &cli, &dir, unrelated, flags.rounds);
        }
        return preview::run(&rig, &cli, &dir, unrelated);
    }
    rig.api().create_namespace(NAMESPACE)?;
    let objects: Vec<String> = (0..flags.objects).map(|number| object(number).to_string()).collect();
    let file = dir.write("objects.yaml", &objects.join("\n---\n"))?;
    let save = format!("--save={}", dir.path().display());
    let commands: [(&str, &Path, &[&str]); 3] = [
        ("kubectl gc delete -f", &cli, &["--yes", &save]),
        ("kubectl delete -f --wait=false", &kubectl, &["--wait=false"]),
        ("kubectl delete -f", &kubectl, &[]),
    ];
    let commands = &commands[..if flags.waiting { 3 } else { 2 }];
    let (loader, mut times) = (Loader::new(&rig.admin_kubeconfig())?, [const { Vec::new() }; 3]);
    for _ in 0..flags.rounds {
        for ((name, program, arguments), times) in commands.iter().zip(&mut times) {
            let path = kinds::config_map().path(NAMESPACE, "");
            in_parallel(CONNECTIONS, objects.len(), |number| {
                loader.create(&path, &objects[number]).map(drop)
            })?;
            let mut command = Command::new(program);
            command.args(["delete", "-f"]).arg(&file).args(*arguments);
            command.env("KUBECONFIG", rig.admin_kubeconfig()).env("HOME", dir.path());
            let start = Instant::now();
            process::output(name, command)?;
            times.push(start.elapsed().as_secs_f64());
            ensure(remaining(rig.api(), NAMESPACE)? == 0, || format!("{name} has left objects"))?;
        }
    }
    let medians = times.map(|it| median(&it).unwrap_or(f64::MAX));
    println!("{} ConfigMaps, median of {} rounds", flags.objects, flags.rounds);
    commands.iter().zip(medians).for_each(|((name, ..), seconds)| println!("{name:<32}{seconds:>8.2} s"));
    let ratio = medians[0] / medians[1];
    let verdict = if ratio <= GOAL { "met" } else { "MISSED" };
    println!(
        "The plugin takes {ratio:.2} times as long as kubectl with --wait=false; goal {GOAL}: {verdict}"
    );
    Ok(ratio <= GOAL)
}

fn object(number: usize) -> Value {
    let metadata = json!({ "name": format!("object-{number}"), "namespace": NAMESPACE });
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": { "settings": "x".repeat(200) } })
}

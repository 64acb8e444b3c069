//! `cargo xtask ci`: the checks that a change must pass.

mod runner;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use signal_hook::consts::{SIGINT, SIGTERM};
use xtask::steps::{self, Step, Tier};

use crate::workspace;
use runner::{Mode, Runner};

/// `cargo xtask ci`
#[derive(clap::Args, Debug)]
pub struct Flags {
    /// Run only these steps, and those that they need; by default those of the gate
    #[arg(value_name = "STEP")]
    steps: Vec<String>,
    /// Check the format, the lints of Rust, and the tests that need no server, with a short simulation
    #[arg(long)]
    quick: bool,
    /// Run the checks for which the gate has no time; GitHub runs them for each change
    #[arg(long)]
    extra: bool,
    /// Print the chosen steps with their commands, and exit
    #[arg(long)]
    list: bool,
    /// The command of the step `test`
    #[arg(long, value_name = "COMMAND", default_value = "cargo test --workspace --locked")]
    test_command: String,
}

/// Returns whether all chosen steps have passed.
pub fn run(flags: &Flags) -> Result<bool, String> {
    let all = steps::all(&flags.test_command);
    let mut names = flags.steps.clone();
    if flags.extra {
        names.extend(all.iter().filter(|step| step.tier == Tier::Extra).map(|step| step.name.to_owned()));
    }
    let steps = choose(all, &names, flags.quick)?;
    if flags.list {
        steps.iter().for_each(|step| println!("{}\n    {}", step.name, step.commands.join("\n    ")));
        return Ok(true);
    }
    let is_interrupted = Arc::<AtomicBool>::default();
    for signal in [SIGINT, SIGTERM] {
        // The first handler ends the process at the second signal, because the flag is set by then.
        signal_hook::flag::register_conditional_shutdown(signal, 130, Arc::clone(&is_interrupted))
            .and_then(|_| signal_hook::flag::register(signal, Arc::clone(&is_interrupted)))
            .map_err(|error| format!("cannot install a signal handler: {error}"))?;
    }
    let logs = workspace::root().join("target/ci");
    std::fs::create_dir_all(&logs).map_err(|error| format!("cannot create {}: {error}", logs.display()))?;
    let mode = if names.is_empty() && !flags.quick { Mode::Parallel } else { Mode::Serial };
    let outcome = Runner::new(mode, &logs, &is_interrupted, &mut |line| println!("{line}")).run(&steps);
    Ok(outcome.inspect_err(|failure| println!("ci: FAILED {failure}")).is_ok())
}

/// The named steps and those that they need, or else the gate.
fn choose(mut steps: Vec<Step>, names: &[String], is_quick: bool) -> Result<Vec<Step>, String> {
    let known: Vec<&str> = steps.iter().map(|step| step.name).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("there is no step {name:?}; use {}", known.join(", ")));
    }
    if names.is_empty() && !is_quick {
        steps.retain(|step| step.tier == Tier::Gate);
        return Ok(steps);
    }
    let mut wanted: Vec<&str> = names.iter().map(String::as_str).collect();
    for step in steps.iter().rev() {
        if wanted.contains(&step.name) || (is_quick && step.is_quick) {
            wanted.extend(step.needs.iter().chain([&step.name]));
        }
    }
    steps.retain(|step| wanted.contains(&step.name));
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(names: &[&str], is_quick: bool) -> Result<Vec<&'static str>, String> {
        let names: Vec<String> = names.iter().map(|&name| name.to_owned()).collect();
        Ok(choose(steps::all("true"), &names, is_quick)?.iter().map(|step| step.name).collect())
    }

    #[test]
    fn chosen_steps_bring_what_they_need() {
        assert_eq!(chosen(&["chaos", "e2e"], false).unwrap(), ["tools", "build", "e2e", "chaos"]);
        assert_eq!(chosen(&["doc"], true).unwrap(), ["format", "test", "clippy", "doc"]);
        let gate = chosen(&[], false).unwrap();
        assert_eq!(
            gate.join(" "),
            "tools format lint build rig test conformance e2e-waiting e2e chaos e2e-answers differential deploy \
             playground gctest e2e-rescues clippy released-examples programs optimized small-worlds simulate alone"
        );
        assert_eq!(chosen(&["all-worlds"], false).unwrap(), ["optimized", "all-worlds"]);
        assert!(
            chosen(&["e3e"], false).unwrap_err().starts_with("there is no step \"e3e\"; use tools, format")
        );
    }

    /// The steps that the jobs of a workflow run.
    fn of_workflow(name: &str) -> Vec<&'static str> {
        let workflow =
            std::fs::read_to_string(workspace::root().join(".github/workflows").join(name)).unwrap();
        let jobs = workflow.lines().filter_map(|line| line.trim().strip_prefix("- steps: "));
        let names: Vec<&str> = jobs.flat_map(str::split_whitespace).collect();
        assert!(!names.is_empty(), "{name} has no steps");
        chosen(&names, false).unwrap()
    }

    #[test]
    fn each_step_runs_in_its_workflow() {
        let blocking = of_workflow("ci.yaml");
        let scheduled = of_workflow("scheduled.yaml");
        for Step { name, tier, .. } in steps::all("true") {
            if tier == Tier::Scheduled {
                assert!(scheduled.contains(&name), "add {name} to scheduled.yaml");
                assert!(!blocking.contains(&name), "{name} must not block a release");
            } else {
                assert!(blocking.contains(&name), "add {name} to ci.yaml");
            }
        }
    }

    #[test]
    fn steps_wait_only_for_earlier_steps() {
        let steps = steps::all("true");
        for (index, step) in steps.iter().enumerate() {
            for name in step.waits_for() {
                assert!(steps[..index].iter().any(|earlier| earlier.name == name), "{step:?}");
            }
        }
    }
}

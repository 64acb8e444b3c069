//! The steps of `cargo xtask ci`.

mod gate;
mod slow;

/// The programs of the step `build`. gctest and `.ci/test-providers` read these variables.
const PROGRAMS: &str =
    "GC_DAEMON_BINARY=$PWD/target/ci/gc-daemon KUBECTL_GC_BINARY=$PWD/target/ci/kubectl-gc";
const DAEMON: &str = "--daemon $PWD/target/ci/gc-daemon";
const CLI: &str = "--cli $PWD/target/ci/kubectl-gc";
/// Stands for `cargo xtask`, which would wait for the lock of a build in another step.
const SUITES: &str = "target/ci/suites";
/// The simulation, from the step `optimized`.
const SIMULATE: &str = "target/ci/optimized/suites simulate";

/// All steps. Each comes after those that it waits for.
pub fn all(test_command: &str) -> Vec<Step> {
    [gate::steps(test_command), slow::extra(), slow::scheduled()].concat()
}

/// For example `--only a --only b`.
fn repeat_flag(flag: &str, names: &[&str]) -> String {
    let flags: Vec<String> = names.iter().map(|name| format!("{flag} {name}")).collect();
    flags.join(" ")
}

/// A check, or a build that checks need.
#[derive(Clone, Debug)]
pub struct Step {
    /// The name that chooses the step.
    pub name: &'static str,
    /// Lines for bash, in the root of the workspace. Each must succeed.
    pub commands: Vec<String>,
    /// The steps whose results this one uses. They also run if only this one is chosen.
    pub needs: &'static [&'static str],
    /// More steps that must have passed before this one begins in the whole gate, where steps run side by side.
    pub after: Vec<&'static str>,
    /// Whether the step gets only CPU time that no other step needs, so that it makes no test miss a deadline. It must
    /// have no short deadline itself.
    pub is_idle: bool,
    /// Whether `--quick` runs the step.
    pub is_quick: bool,
    /// When the step runs.
    pub tier: Tier,
}

/// When a step runs, unless it is chosen by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tier {
    /// In `.ci/run`, and on GitHub for each change.
    Gate,
    /// With `--extra`, and on GitHub for each change.
    Extra,
    /// Only in the scheduled workflow.
    Scheduled,
}

impl Step {
    /// A step of the gate that waits for no other step.
    pub fn new(name: &'static str, commands: &[&str]) -> Step {
        let commands = commands.iter().map(|&command| command.to_owned()).collect();
        Step {
            name,
            commands,
            needs: &[],
            after: Vec::new(),
            is_idle: false,
            is_quick: false,
            tier: Tier::Gate,
        }
    }

    /// Lets the step wait for one more step.
    #[must_use]
    pub fn after(mut self, step: &'static str) -> Step {
        self.after.push(step);
        self
    }

    /// Runs the step at the lowest priority.
    #[must_use]
    pub fn idle(self) -> Step {
        Step { is_idle: true, ..self }
    }

    /// The steps that must have passed before this one begins in the whole gate.
    pub fn waits_for(&self) -> impl Iterator<Item = &'static str> {
        self.needs.iter().chain(&self.after).copied()
    }

    fn needs(self, needs: &'static [&'static str]) -> Step {
        Step { needs, ..self }
    }

    fn quick(self) -> Step {
        Step { is_quick: true, ..self }
    }
}

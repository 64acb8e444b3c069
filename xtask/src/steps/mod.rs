//! The steps of `cargo xtask ci`.

mod gate;
mod slow;

/// The programs of the step `build`. gctest and `.ci/test-providers` read these variables.
const PROGRAMS: &str =
    "GC_DAEMON_BINARY=$PWD/target/ci/gc-daemon KUBECTL_GC_BINARY=$PWD/target/ci/kubectl-gc";
const DAEMON: &str = "--daemon $PWD/target/ci/gc-daemon";
const CLI: &str = "--cli $PWD/target/ci/kubectl-gc";
/// The program of the step `optimized`.
const OPTIMIZED: &str = "--daemon $PWD/target/ci/optimized/gc-daemon";
/// Stands for `cargo xtask`, which would wait for the lock of a build in the background.
const SUITES: &str = "target/ci/suites";
const OPTIMIZED_SUITES: &str = "target/ci/optimized/suites";

/// All steps, in their order.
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
    /// The steps that must run first, if this one is chosen by name.
    pub needs: &'static [&'static str],
    /// `None` for a step in the foreground.
    pub background: Option<Background>,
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

/// How a step runs beside later steps.
#[derive(Clone, Copy, Debug)]
pub struct Background {
    /// The step that waits for this one.
    pub ends_before: &'static str,
    /// Whether the step gets only CPU time that no other step needs, so that it makes no test miss a deadline. It must
    /// have no short deadline itself.
    pub is_idle: bool,
}

impl Step {
    /// A step of the gate that runs in the foreground.
    pub fn new(name: &'static str, commands: &[&str]) -> Step {
        let commands = commands.iter().map(|&command| command.to_owned()).collect();
        Step { name, commands, needs: &[], background: None, is_quick: false, tier: Tier::Gate }
    }

    /// Runs the step in the background.
    #[must_use]
    pub fn until(self, ends_before: &'static str) -> Step {
        Step { background: Some(Background { ends_before, is_idle: false }), ..self }
    }

    /// Runs the step in the background, at the lowest priority.
    #[must_use]
    pub fn idle_until(self, ends_before: &'static str) -> Step {
        Step { background: Some(Background { ends_before, is_idle: true }), ..self }
    }

    fn needs(self, needs: &'static [&'static str]) -> Step {
        Step { needs, ..self }
    }

    fn quick(self) -> Step {
        Step { is_quick: true, ..self }
    }
}

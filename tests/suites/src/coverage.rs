//! Tests that the steps of `cargo xtask ci` run every scenario. xtask tests that the workflows run every step.

use std::collections::BTreeSet;

use clap::Parser;
use xtask::steps::{self, Tier};

use crate::command::{Command, Xtask};
use crate::support::dirs;
use crate::{chaos, e2e};

const ALL_TIERS: [Tier; 3] = [Tier::Gate, Tier::Extra, Tier::Scheduled];

fn parse(arguments: &str) -> Command {
    // The shell would compute a number there.
    let words = arguments.split_whitespace().map(|word| if word.starts_with("$((") { "1" } else { word });
    let parsed = Xtask::try_parse_from(["suites"].into_iter().chain(words));
    parsed.unwrap_or_else(|error| panic!("{arguments}: {error}")).command
}

/// The suites that the steps of these tiers start.
fn commands(tiers: &[Tier]) -> Vec<Command> {
    let steps = steps::all("true").into_iter().filter(|step| tiers.contains(&step.tier));
    let mut commands = Vec::new();
    for line in steps.flat_map(|step| step.commands) {
        let Some((_, arguments)) = line.split_once("/suites ").or(line.split_once("cargo xtask ")) else {
            continue;
        };
        if arguments.split(' ').next().is_some_and(<Command as clap::Subcommand>::has_subcommand) {
            commands.push(parse(arguments));
        }
    }
    commands
}

fn scenarios(commands: &[Command]) -> BTreeSet<&'static str> {
    let mut names = BTreeSet::new();
    for command in commands {
        match command {
            Command::E2e(flags) => names.extend(e2e::Selection::new(flags).unwrap().names()),
            Command::Chaos(flags) => names.extend(chaos::choose(flags).unwrap().iter().map(|it| it.name)),
            _ => {}
        }
    }
    names
}

fn all_scenarios() -> BTreeSet<&'static str> {
    scenarios(&[parse("e2e --list"), parse("chaos --list")])
}

#[test]
fn every_scenario_runs_in_a_step() {
    let left_out = &all_scenarios() - &scenarios(&commands(&ALL_TIERS));
    assert!(left_out.is_empty(), "add these to a step in xtask/src/steps: {left_out:?}");
}

#[test]
fn scenarios_against_wrong_deletes_run_in_the_gate() {
    let hazards = std::fs::read_to_string(dirs::workspace().join("docs/dev/hazards.md")).unwrap();
    let mut cited = all_scenarios();
    cited.retain(|name| hazards.contains(&format!("`{name}`")));
    assert!(cited.contains("proxy-truncates"), "{cited:?}");
    let left_out = &cited - &scenarios(&commands(&[Tier::Gate]));
    assert!(left_out.is_empty(), "hazards.md cites these, but the gate does not run them: {left_out:?}");
}

#[test]
fn scenarios_of_the_gate_run_once() {
    let commands = commands(&[Tier::Gate]);
    let runs: usize = commands.chunks(1).map(|command| scenarios(command).len()).sum();
    assert_eq!(runs, scenarios(&commands).len());
}

#[test]
fn every_suite_and_mode_runs_in_a_step() {
    let commands = commands(&ALL_TIERS);
    let runs = |is_wanted: fn(&Command) -> bool| commands.iter().any(is_wanted);
    assert!(runs(|it| matches!(it, Command::Soak(_))));
    assert!(runs(|it| matches!(it, Command::Conformance(_))));
    assert!(runs(|it| matches!(it, Command::Assumptions(flags) if flags.only.is_empty())));
    assert!(runs(|it| matches!(it, Command::Deploy(flags) if flags.only.is_none())));
    assert!(runs(|it| matches!(it, Command::Fuzz(flags) if flags.target.is_none())));
    assert!(runs(|it| matches!(it, Command::Differential(flags) if flags.dry_runs)));
    assert!(runs(|it| matches!(it, Command::Differential(flags) if flags.operators)));
    assert!(runs(|it| matches!(it, Command::Differential(flags) if flags.previews)));
    assert!(runs(|it| matches!(it, Command::Simulate(flags) if flags.previews)));
    assert!(runs(|it| matches!(it, Command::Simulate(flags) if flags.mistakes)));
    assert!(runs(|it| matches!(it, Command::Simulate(flags) if flags.small_worlds.is_some())));
}

#[test]
fn releases_need_no_random_seed_or_compared_time() {
    for command in commands(&[Tier::Gate, Tier::Extra]) {
        let is_chance = match &command {
            Command::Chaos(flags) => flags.seed.is_none() || !flags.no_time_limits,
            Command::Conformance(flags) => flags.seed.is_none(),
            Command::Fuzz(flags) => flags.seed.is_none() || flags.cases.is_none(),
            Command::Simulate(flags) => flags.from != 0 || flags.minutes.is_some(),
            Command::Differential(flags) => flags.operators,
            Command::Bench(_) | Command::Soak(_) => true,
            _ => false,
        };
        assert!(!is_chance, "move this to a scheduled step: {command:?}");
    }
}

//! A user who has an accident beside a sync that heals, and runs exactly the printed commands.

use std::collections::VecDeque;

use gc_api::json::{Json, text};
use gc_tests::random::Random;
use serde_json::Value;

use super::api::RELEASE;
use super::coverage::Situation;
use super::setup::{Accident, Faults, Setup, Snapshots};
use super::sync::Sync;
use super::user::{Ending, User};

/// With `undo`, the pause, the resumption and `--finish`.
const COMMANDS_MAX: usize = 6;

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let drawn = Setup::new(&mut random);
    let setup = Setup {
        accident: Accident::Application,
        faults: Faults::None,
        // Failing snapshots get a short timeout, and a busy machine would then need more steps.
        snapshots: if drawn.snapshots == Snapshots::Failing { Snapshots::NoClass } else { drawn.snapshots },
        wipes_in_finalizer: false,
        loses_first_disk: false,
        has_tenant: false,
        has_sync: false,
        ..drawn
    };
    // In turn, so that a few seeds have them all.
    let turn = seed as usize / 4 % 4;
    let sync = [Sync::Release, Sync::Application, Sync::Set, Sync::Release][turn];
    let mut user = User::new(seed, setup, Random::new(seed));
    user.shell.story += &format!("beside {sync:?}\n");
    user.shell.with(|world, server| world.start_sync(server, sync));
    if turn == 0 {
        user.begin_rescue();
        user.shell.with(|world, server| {
            world.pods_linger = true;
            world.check.reached.insert(Situation::ReleaseDeleted);
            RELEASE.delete(server, "db");
        });
        user.rescue = format!("undo helmrelease/db -n gitops --save {}", user.shell.folder("accident"));
    } else {
        user.have_accident();
    }
    if random.below(2) == 0 {
        user.shell.with(|world, server| world.heal(server));
    }
    let commands = follow_advice(&mut user);
    judge(&user, commands);
    user.end()
}

/// Returns the number of commands. Each restore prints the steps that are left.
fn follow_advice(user: &mut User) -> usize {
    let mut steps = VecDeque::from([format!("kubectl gc {}", user.rescue)]);
    // `--finish` counts once, whether a step or a warning has it.
    let mut count = 1;
    while let Some(command) = steps.pop_front().filter(|_| count <= COMMANDS_MAX) {
        count += usize::from(!command.contains("--finish"));
        // A deletion that names no claim ends while the pods are still stopping.
        if command.contains(" delete ") && !command.contains("persistentvolumeclaim") {
            user.shell.with(|world, _| world.pods_linger = true);
        }
        let output = user.shell.paste(&command);
        if let Some(output) = output.filter(|it| it["existing"].is_array()) {
            steps = steps_in(&output);
        }
        user.shell.with(|world, server| world.heal(server));
    }
    count
}

fn steps_in(output: &Value) -> VecDeque<String> {
    let steps = output.items("findings").iter().filter(|finding| finding["topic"] == "Todo");
    steps.flat_map(|step| step.items("commands")).map(|command| text(command).to_owned()).collect()
}

fn judge(user: &User, commands: usize) {
    user.shell.with(|world, server| {
        let originals = Vec::from_iter(world.originals.iter().map(|original| original.disk.clone()));
        for (has_failed, violation) in [
            (COMMANDS_MAX < commands, "TooManySteps"),
            (world.mounted_disks(server) != originals, "NotRescued: a replica lacks its disk"),
            (!world.is_syncing(server), "NotResumed: the sync lacks its settings"),
        ] {
            world.check.violations.extend(has_failed.then(|| violation.into()));
        }
        if commands == COMMANDS_MAX && world.sync == Some(Sync::Set) {
            world.check.reached.insert(Situation::SetPaused);
        }
    });
}

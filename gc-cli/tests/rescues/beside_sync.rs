//! A user who has an accident beside a sync that heals, and runs exactly the printed commands.

use gc_tests::random::Random;

use super::api::RELEASE;
use super::coverage::Situation;
use super::setup::{Accident, Faults, Setup};
use super::sync::Sync;
use super::user::{Ending, User};

/// With `undo`, the pause and the resumption, and without `--finish`.
const COMMANDS_MAX: usize = 5;

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let drawn = Setup::new(&mut random);
    let setup = Setup {
        accident: Accident::Application,
        faults: Faults::None,
        wipes_in_finalizer: false,
        loses_first_disk: false,
        has_tenant: false,
        has_sync: false,
        ..drawn
    };
    // In turn, so that a few seeds have them all.
    let turn = seed as usize / 4 % 6;
    let sync =
        [Sync::Release, Sync::Application, Sync::Set, Sync::Release, Sync::IgnoringSet, Sync::PatchingSet]
            [turn];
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
    let commands_max = match sync {
        // Both the set and its Application need a pause and a resumption.
        Sync::Set | Sync::IgnoringSet => COMMANDS_MAX + 2,
        _ => COMMANDS_MAX,
    };
    let commands = user.type_all(&format!("kubectl gc {}", user.rescue), commands_max);
    judge(&user, commands, commands_max);
    user.end()
}

fn judge(user: &User, commands: usize, commands_max: usize) {
    user.shell.with(|world, server| {
        world.is_paused_by_hand = false;
        let originals = Vec::from_iter(world.originals.iter().map(|original| original.disk.clone()));
        for (has_failed, violation) in [
            (commands_max < commands, "TooManySteps"),
            (world.mounted_disks(server) != originals, "NotRescued: a replica lacks its disk"),
            (!world.is_syncing(server), "NotResumed: the sync lacks its settings"),
        ] {
            world.check.violations.extend(has_failed.then(|| violation.into()));
        }
        if commands == commands_max && world.sync == Some(Sync::Set) {
            world.check.reached.insert(Situation::SetPaused);
        }
    });
}

//! A simulation that tries to break the invariant of a rescue (SAFETY.md). A seed chooses the storage, the operator, the
//! accident and what the user does next. The real commands run against the simulated API server, and the world moves
//! between their requests. The seed also orders parallel requests, and the clock is simulated, so a seed replays
//! exactly on any machine.
//!
//! `RESCUES=100..2100 cargo test -p gc-cli no_rescue_loses` plays other seeds, and `0..800/16` every sixteenth. A
//! single seed prints its story.

mod agreement;
mod api;
mod beside_sync;
mod check;
mod clock;
mod copies;
mod coverage;
mod disturbance;
mod ending;
mod finishing;
mod neighbor;
mod operator;
mod own_snapshot;
mod pruning;
mod rollouts;
mod sameness;
mod setup;
mod shell;
mod snapshots;
mod storage;
mod stories;
mod sync;
mod typing;
mod user;
mod world;

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_tests::random::Random;

use self::coverage::Situation;
use self::setup::{LateStart, Setup};
use self::stories::Story;
use self::user::{Ending, User};

const STACK_BYTES: usize = 4 << 20;
/// Seeds whose sequences the first ones lack: finishing, going back, a failed snapshot before a finalizer, a second
/// rescue after the application has written, a failed list of claims, a tenant's replicas, a conflict on a claim that
/// the files lack, finishing beside the disk of a newer application, two saved claims of one name, a plain restore
/// after `--replace`, a sync between the plan of `--replace` and its writes, a finish after a late Retain, a finalizer on
/// newer disks, a newer application on an old disk, going back beside a substitute disk, an empty disk beside
/// substitutes, two rotations of a Secret, the advice to exchange a database with a finalizer, and a PVC that a
/// tenant has created for a lost PV.
const RARE: [u64; 21] = [
    65, 97, 164, 766, 772, 1_025, 20_225, 20_664, 9_550, 117_452, 200_442, 128_558, 127_389, 128_861,
    127_259, 129_025, 137_253, 144, 320, 710_308, 1_000_620,
];

fn chosen_seeds() -> Option<Vec<u64>> {
    let text = std::env::var("RESCUES").ok()?;
    let (from, to) = text.split_once("..").expect("RESCUES must be a range, such as 100..200");
    let (to, step) = to.split_once('/').unwrap_or((to, "1"));
    Some((from.parse().unwrap()..to.parse().unwrap()).step_by(step.parse().unwrap()).collect())
}

fn seeds() -> Vec<u64> {
    chosen_seeds()
        .unwrap_or_else(|| (0..20).chain((23..48).step_by(4)).chain([22, 38, 54]).chain(RARE).collect())
}

fn play(seed: u64) -> Ending {
    match seed % 16 {
        3 | 7 | 11 | 15 => beside_sync::play(seed),
        6 => own_snapshot::play(seed, None),
        9 => neighbor::play(seed),
        _ => user::play(seed),
    }
}

fn in_parallel<T: Sync>(cases: &[T], play: impl Fn(&T) -> Ending + Sync) -> Vec<Ending> {
    let endings = Mutex::new(Vec::new());
    // The client really sleeps before it retries a failed request.
    let threads = 2 * std::thread::available_parallelism().unwrap().get();
    gc_threads::for_each_in_parallel(cases.iter(), threads, "rescue", STACK_BYTES, |case| {
        let ending = play(case);
        if cases.len() == 1 || !ending.violations.is_empty() {
            println!("seed {}: {}VIOLATIONS\n{}\n", ending.seed, ending.story, ending.violations.join("\n"));
        }
        endings.lock().unwrap().push(ending);
    });
    endings.into_inner().unwrap()
}

fn assert_all_pass(endings: &[Ending]) {
    let failed = endings.iter().filter(|ending| !ending.violations.is_empty());
    let failed = Vec::from_iter(failed.map(|ending| ending.seed));
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

#[test]
fn x10_no_rescue_loses_data_unannounced() {
    let seeds = seeds();
    let mut endings = in_parallel(&seeds, |seed| play(*seed));
    let mut losses: BTreeMap<_, usize> = BTreeMap::new();
    for ending in endings.iter().filter(|ending| !ending.excused.is_empty()) {
        *losses.entry(&ending.excused).or_default() += 1;
    }
    println!("of {} seeds, these have lost rows for a reason: {losses:?}", seeds.len());
    if chosen_seeds().is_some() {
        return assert_all_pass(&endings);
    }
    endings.extend(in_parallel(&stories::ALL, |story| story.tell(None).ending));
    assert_all_pass(&endings);
    for situation in coverage::ALL {
        let count = endings.iter().filter(|ending| ending.reached.contains(&situation)).count();
        println!("{situation:?}: {count}");
        assert!(0 < count, "no default seed or story reaches {situation:?}");
    }
}

#[test]
fn x10_seed_replays_exactly() {
    let temporary = std::env::temp_dir().display().to_string();
    // One seed for each kind of user.
    for seed in [1, 3, 9, 54] {
        let endings = in_parallel(&[seed, seed], |seed| play(*seed));
        let [first, second] = [0, 1].map(|run| {
            let words = endings[run].story.split([' ', '"']);
            Vec::from_iter(words.filter(|word| !word.contains(&temporary) && !word.contains("127.0.0.1")))
        });
        assert_eq!(first.join(" "), second.join(" "));
    }
}

/// A manifest resets the policy of a VolumeSnapshotContent while `undo` waits, and one of its polls is slow.
#[test]
fn x10_slow_poll_delays_no_retaining_patch() {
    let mut cases = Vec::new();
    for seed in [54, 118, 182, 246] {
        cases.extend([(seed, 4), (seed, 5)]);
    }
    assert_all_pass(&in_parallel(&cases, |(seed, read)| own_snapshot::play(*seed, Some(*read))));
}

#[test]
fn x10_no_single_failed_request_loses_data() {
    let mut cases = Vec::new();
    for story in [Story::Restore, Story::Finish, Story::Replace, Story::GoBack] {
        cases.extend((0..story.tell(None).requests).map(|request| (story, request)));
    }
    let endings = in_parallel(&cases, |(story, request)| story.tell(Some(*request)).ending);
    println!("{} requests have failed in turn", cases.len());
    assert_all_pass(&endings);
    assert!(endings.iter().all(|ending| ending.excused.is_empty()));
}

#[test]
fn x10_no_prune_lets_an_application_start_unplanned() {
    let moments = Vec::from_iter((40..100).step_by(6));
    assert_all_pass(&in_parallel(&moments, |requests| stories::prune_after(*requests)));
}

#[test]
fn x10_no_prune_after_finishing_destroys_a_disk() {
    let seeds = chosen_seeds().unwrap_or_else(|| (0..20).collect());
    assert_all_pass(&in_parallel(&seeds, |seed| pruning::play(*seed)));
}

#[test]
fn x10_snapshot_that_dies_with_its_disk_is_doubted() {
    let seed = 700_197;
    let mut random = Random::new(seed);
    let mut setup = Setup::new(&mut random).with_late_start(&mut random);
    setup.late_start = Some(LateStart {
        are_all_claims_gone: false,
        driver_requests: usize::MAX,
        ends_after_snapshot: true,
    });
    let mut user = User::new(seed, setup, random);
    user.have_accident();
    user.shell.gc(&user.rescue.clone(), None);
    let ending = user.end();
    assert!(ending.violations.is_empty(), "{}{:?}", ending.story, ending.violations);
    assert!(ending.reached.contains(&Situation::DoubtedDeadSnapshot), "{}", ending.story);
}

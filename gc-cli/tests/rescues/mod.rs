//! A simulation that tries to break the invariant of a rescue (SAFETY.md). A seed chooses the storage, the operator, the
//! accident and what the user does next. The real commands run against the simulated API server, and the world moves
//! between their requests. Parallel requests can arrive in any order, so two runs of a seed can differ in details.
//!
//! `RESCUES=100..2100 cargo test -p gc-cli rescues` plays other seeds. A single seed prints its story.

mod agreement;
mod api;
mod check;
mod disturbance;
mod operator;
mod setup;
mod shell;
mod snapshots;
mod storage;
mod user;
mod world;

use std::collections::BTreeMap;
use std::sync::Mutex;

/// The commands sleep most of the time.
const THREADS: usize = 64;
const STACK_BYTES: usize = 4 << 20;
/// Seeds whose sequences the first ones lack: finishing, going back, a failed snapshot before a finalizer, a second
/// rescue after the application has written, a tenant's replicas, a conflict on a claim that the files lack, and
/// finishing beside the disk of a newer application.
const RARE: [u64; 8] = [65, 97, 164, 766, 772, 20_225, 20_664, 9_550];

fn seeds() -> Vec<u64> {
    let Ok(text) = std::env::var("RESCUES") else { return (0..20).chain(RARE).collect() };
    let (from, to) = text.split_once("..").expect("RESCUES must be a range, such as 100..200");
    (from.parse().unwrap()..to.parse().unwrap()).collect()
}

#[test]
fn x10_no_rescue_loses_data_unannounced() {
    let seeds = seeds();
    let endings = Mutex::new(Vec::new());
    gc_threads::for_each_in_parallel(seeds.iter(), THREADS, "rescue", STACK_BYTES, |seed| {
        let ending = user::play(*seed);
        endings.lock().unwrap().push(ending);
    });
    let mut endings = endings.into_inner().unwrap();
    endings.sort_by_key(|ending| ending.seed);
    for ending in &endings {
        if seeds.len() == 1 || !ending.violations.is_empty() {
            println!("seed {}: {}{}\n", ending.seed, ending.story, ending.violations.join("\n"));
        }
    }
    let mut losses: BTreeMap<_, usize> = BTreeMap::new();
    for ending in endings.iter().filter(|ending| !ending.excused.is_empty()) {
        *losses.entry(&ending.excused).or_default() += 1;
    }
    println!("of {} seeds, these have lost rows for a reason: {losses:?}", seeds.len());
    let failed = endings.iter().filter(|ending| !ending.violations.is_empty());
    let failed = Vec::from_iter(failed.map(|ending| ending.seed));
    assert!(failed.is_empty(), "these seeds have failed: {failed:?}");
}

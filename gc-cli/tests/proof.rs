//! Checks in random simulated clusters that `preview delete` predicts what the garbage collector deletes.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{env, thread};

use gc_tests::http::Front;
use gc_tests::sim::ApiServer;
use gc_tests::simulation::{Consequences, Deletion};
use serde_json::Value;

use crate::world::run;

/// The number of random clusters to test. The environment variable `PREVIEWS` overrides it
/// (`cargo xtask simulate --previews` uses 10,000), and `PREVIEWS_FROM` sets the first seed.
const DEFAULT_CLUSTER_COUNT: u64 = 20;
/// The maximum number of request orderings to simulate for each deletion. Races can change which objects are deleted,
/// so the preview is correct if it matches the result of any ordering.
const ORDERS: u64 = 30;

#[test]
fn x2_preview_matches_the_actual_deletion() {
    let number = |name, default| env::var(name).map_or(default, |number| number.parse().unwrap());
    let next = AtomicU64::new(number("PREVIEWS_FROM", 0));
    let end = next.load(Ordering::Relaxed) + number("PREVIEWS", DEFAULT_CLUSTER_COUNT);
    let work = || {
        let taken = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        taken.take_while(|seed| *seed < end).filter_map(difference).collect::<String>()
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let wrong: String = thread::scope(|scope| {
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    assert!(wrong.is_empty(), "{wrong}");
}

/// Compares the preview of a random deletion with its actual result, and describes any difference.
fn difference(seed: u64) -> Option<String> {
    let deletion = Deletion::new(seed).unwrap()?;
    let mut server = ApiServer::new(seed);
    server.restore(&deletion.server());
    let front = Front::start(server).unwrap();
    let Deletion { resource, namespace, name, policy, .. } = &deletion;
    let flag = if namespace.is_empty() { String::new() } else { format!("-n {namespace}") };
    let args = format!("preview delete {resource}/{name} {flag} --cascade {} -o json", policy.to_lowercase());
    let (all, json) = run(&front, &args);
    let Ok(preview) = serde_json::from_str::<Value>(&json) else {
        return Some(format!("seed {seed}: {args}\n{all}"));
    };
    let before = deletion.candidates();
    let uids = |key: &str| -> BTreeSet<String> {
        let uids = preview[key].as_array().unwrap().iter().map(|it| it["uid"].as_str().unwrap().to_owned());
        uids.filter(|uid| before.contains_key(uid)).collect()
    };
    let predicted = Consequences { deleted: uids("deleted"), released: uids("released") };
    let actual = deletion.run(0).unwrap();
    let run = |order| Deletion::new(seed).unwrap().unwrap().run(order).unwrap();
    if predicted == actual || (1..ORDERS).any(|order| run(order) == predicted) {
        return None;
    }
    let describe = |uids: &BTreeSet<String>, others: &BTreeSet<String>| -> String {
        uids.difference(others).map(|uid| format!("    {}\n", before[uid])).collect()
    };
    Some(format!(
        "seed {seed}: {args}\n  wrongly deleted:\n{}  not deleted:\n{}  wrongly released:\n{}  not released:\n{}",
        describe(&predicted.deleted, &actual.deleted),
        describe(&actual.deleted, &predicted.deleted),
        describe(&predicted.released, &actual.released),
        describe(&actual.released, &predicted.released),
    ))
}

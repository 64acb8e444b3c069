//! Compares the collector with a model of kube-controller-manager's, in outages that take virtual time.

use std::time::Duration;

use gc_api::Propagation::{Background, Foreground, Orphan};
use gc_tests::simulation::{Cost, Fault, Outage, TRIALS, run_outages};

const SECOND: Duration = Duration::from_secs(1);

/// Our cost, and that of the reference.
fn costs(outage: &Outage, seed: u64) -> (Cost, Cost) {
    let costs = (run_outages(seed, &[*outage]).unwrap(), outage.cost_of_reference(seed).unwrap());
    println!("{seed}: {outage:?}: {costs:?}");
    costs
}

#[test]
fn f1_slow_replies_do_not_serialize_a_cascade() {
    let (ours, reference) = costs(&Outage::new(Foreground, 1, 100).with(Fault::Queued(SECOND), 1_000), 1);
    assert!(ours.time <= reference.time);
}

#[test]
fn f5_full_priority_level_does_not_lengthen_the_back_off() {
    let (ours, reference) = costs(&Outage::new(Orphan, 1, 5).with(Fault::Rejected(1_000), 100), 1);
    assert!(ours.time <= reference.time);
}

#[test]
fn o2_failing_releases_are_not_louder_than_the_reference() {
    let (ours, reference) = costs(&Outage::new(Orphan, 8, 30).with(Fault::WritesFail, 20), 1);
    assert!(ours.failed_requests <= reference.failed_requests);
}

#[test]
fn d14_refused_reads_are_not_louder_than_the_reference() {
    let (ours, reference) =
        costs(&Outage { namespaces: 20, ..Outage::new(Foreground, 20, 5).with(Fault::Forbidden, 60) }, 1);
    assert!(ours.failed_requests <= reference.failed_requests);
}

#[test]
fn f5_random_rejections_do_not_serialize_a_cascade() {
    let outage =
        Outage { latency: SECOND / 5, ..Outage::new(Background, 1, 200).with(Fault::Rejected(100), 1_000) };
    let (ours, reference) = costs(&outage, 1);
    assert!(ours.time <= reference.time);
}

#[test]
fn f1_f2_f5_each_trial_keeps_its_limits() {
    let failed: Vec<_> = TRIALS.iter().filter_map(|trial| Some((trial.name, trial.run().err()?))).collect();
    assert_eq!(failed, []);
}

/// `OUTAGES=100..1000` chooses other seeds.
#[test]
fn random_outages_cost_about_as_much_as_with_the_reference() {
    let seeds = std::env::var("OUTAGES").unwrap_or("0..10".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let is_worse = |seed: &u64| {
        let (ours, reference) = costs(&Outage::of_seed(*seed), *seed);
        reference.time * 3 / 2 + 15 * SECOND < ours.time || reference.requests * 3 / 2 + 10 < ours.requests
    };
    let worse: Vec<u64> = (first.parse().unwrap()..end.parse().unwrap()).filter(is_worse).collect();
    assert_eq!(worse, [0; 0]);
}

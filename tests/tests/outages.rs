//! Compares the collector with a model of kube-controller-manager's, in outages that take virtual time.

use std::time::Duration;

use gc_api::Propagation::{self, Background, Foreground, Orphan};
use gc_tests::simulation::{Cost, Fault, Outage, run_outage};

const SECOND: Duration = Duration::from_secs(1);

fn outage(policy: Propagation, owners: usize, dependents: usize, fault: Fault, seconds: u32) -> Outage {
    let latency = Duration::from_millis(5);
    Outage { policy, owners, namespaces: 1, dependents, latency, fault, lasts: SECOND * seconds }
}

/// Our cost, and that of the reference.
fn costs(outage: &Outage, seed: u64) -> (Cost, Cost) {
    let costs = (run_outage(seed, outage).unwrap(), outage.cost_of_reference(seed));
    println!("{seed}: {outage:?}: {costs:?}");
    costs
}

#[test]
fn f1_slow_replies_do_not_serialize_a_cascade() {
    let (ours, reference) = costs(&outage(Foreground, 1, 100, Fault::Queued(SECOND), 1_000), 1);
    assert!(ours.time <= reference.time);
}

#[test]
fn f5_full_priority_level_does_not_lengthen_the_back_off() {
    let (ours, reference) = costs(&outage(Orphan, 1, 5, Fault::Rejected(1_000), 100), 1);
    assert!(ours.time <= reference.time);
}

#[test]
fn o2_failing_releases_are_not_louder_than_the_reference() {
    let (ours, reference) = costs(&outage(Orphan, 8, 30, Fault::WritesFail, 20), 1);
    assert!(ours.failed_requests <= reference.failed_requests);
}

#[test]
fn d14_refused_reads_are_not_louder_than_the_reference() {
    let (ours, reference) =
        costs(&Outage { namespaces: 20, ..outage(Foreground, 20, 5, Fault::Forbidden, 60) }, 1);
    assert!(ours.failed_requests <= reference.failed_requests);
}

#[test]
fn f5_random_rejections_do_not_serialize_a_cascade() {
    let outage = Outage { latency: SECOND / 5, ..outage(Background, 1, 200, Fault::Rejected(100), 1_000) };
    let (ours, reference) = costs(&outage, 1);
    assert!(ours.time <= reference.time);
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

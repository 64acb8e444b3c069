//! Whether a namespace may be created although claims can be left in it.

use gc_api::ObjectExt;
use gc_restore::leftovers::{ClaimRead, Verdict, is_exposed, verdict};
use serde_json::{Value, json};

fn volume(name: &str, namespace: &str, policy: &str, phase: &str) -> Value {
    let claim = json!({"namespace": namespace, "name": "data", "uid": "old"});
    json!({
        "metadata": {"name": name}, "status": {"phase": phase},
        "spec": {"claimRef": claim, "persistentVolumeReclaimPolicy": policy},
    })
}

#[test]
fn only_bound_volumes_without_retain_are_exposed() {
    for (namespace, policy, phase, is_at_stake) in [
        ("shop", "Delete", "Bound", true),
        ("shop", "Retain", "Bound", false),
        ("shop", "Delete", "Released", false),
        ("other", "Delete", "Bound", false),
    ] {
        let volume = volume("disk", namespace, policy, phase);
        assert_eq!(is_exposed(&volume, &["shop".into()]), is_at_stake, "{volume}");
    }
}

#[test]
fn unreadable_claim_counts_as_left_over() {
    let reads = [ClaimRead::Terminating, ClaimRead::Unknown, ClaimRead::Staying, ClaimRead::Absent];
    assert_eq!(reads.map(ClaimRead::may_be_left_over), [true, true, false, false]);
}

#[test]
fn each_volume_is_retained_or_declined() {
    let retained = volume("retained", "shop", "Retain", "Bound");
    let declined = volume("declined", "shop", "Delete", "Bound");
    let failed = volume("failed", "shop", "Delete", "Bound");
    for (volumes, expected) in [
        (vec![retained.clone()], Verdict::Safe),
        (vec![retained, declined.clone()], Verdict::Declined(vec![declined.clone()])),
        (vec![declined.clone(), failed.clone()], Verdict::Refused(vec![declined, failed])),
    ] {
        assert_eq!(verdict(volumes, |volume| volume.name() == "declined"), expected);
    }
}

//! What a person is told about a volume.

use gc_volumes::{Advice, Fate, Problem, Reclaim};

use super::*;

fn waiting_claim() -> Problem {
    Problem::WaitingClaim { namespace: "shop".into(), name: "new".into() }
}

#[test]
fn advice_suits_the_state_of_the_volume() {
    let shared = Problem::SharedDisk("other".into());
    let alone = Problem::Legacy { shares_disk_with: None };
    let bind = Advice::Bind { namespace: "shop".into(), name: "new".into() };
    let free = Advice::FreeReleased(Reclaim::Delete);
    for (problem, object, advice) in [
        (&shared, in_trash(), vec![Advice::Retain]),
        (&shared, deleted_at(in_trash(), 0), vec![Advice::RetainAndPrint]),
        (&shared, legacy(), vec![]),
        (&waiting_claim(), in_trash(), vec![bind]),
        (&waiting_claim(), deleted_at(in_trash(), 0), vec![]),
        (&alone, legacy(), vec![Advice::AcceptRetain, Advice::Convert]),
        (&alone, in_phase(legacy(), "Failed"), vec![Advice::AcceptRetain, free]),
    ] {
        assert_eq!(problem.advice(&Volume::new(&object)), advice, "{problem:?} {object}");
    }
}

#[test]
fn problems_name_their_cause() {
    for (problem, object, reason, words) in [
        (waiting_claim(), in_trash(), "VolumeInTrash", "not freed while that claim waits"),
        (waiting_claim(), deleted_at(in_trash(), 0), "VolumeInTrash", "cannot be bound again"),
        (Problem::NoEvidence, in_trash(), "VolumeNotFreed", "storage class gp3 "),
        (Problem::DiskLeft, in_trash(), "DiskLeftBehind", "if the disk vol-1 still exists"),
    ] {
        assert_eq!(problem.reason(), reason);
        assert!(problem.describe(&Volume::new(&object)).contains(words), "{words}");
    }
}

#[test]
fn overdue_volume_is_not_called_kept() {
    let fate = Fate::KeptUntil(60);
    assert_eq!(fate.until().unwrap(), "1970-01-01T00:01:00Z");
    assert_eq!(fate.describe(60), "kept until 1970-01-01T00:01:00Z, and then destroyed");
    assert_eq!(fate.describe(61), "due to be destroyed since 1970-01-01T00:01:00Z");
}

#[test]
fn command_is_quoted_for_a_shell() {
    assert!(!Advice::Retain.destroys_data());
    let command = r#"kubectl patch pv a b -p "spec: {persistentVolumeReclaimPolicy: Retain}""#;
    assert_eq!(Advice::Retain.command(&["a", "b"]), command);
}

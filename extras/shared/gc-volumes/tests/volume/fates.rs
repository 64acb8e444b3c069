//! What a volume shows about its data.

use gc_volumes::{Fate, Reclaim, bound_claim, placeholder_reason};

use super::*;

#[test]
fn each_state_has_its_fate() {
    let uncounted = Change::Count(Record { countdown: None, ..RECORD });
    for (object, fate) in [
        (marked(), Fate::DestroyedWithClaim),
        (with_policy(bound(), "Recycle"), Fate::DestroyedWithClaim),
        (with_policy(bound(), "Retain"), Fate::KeptForGood),
        (changed(bound(), Change::Retain), Fate::KeptForRestore),
        (changed(in_trash(), Change::ReserveForRestore), Fate::KeptForRestore),
        (in_trash(), Fate::KeptUntil(2_000)),
        (changed(in_trash(), uncounted), Fate::KeptUntil(5_100)),
        (deleted_at(in_trash(), 1_030), Fate::KeptUntil(2_000)),
        (deleted_at(in_trash(), 1_031), Fate::KeptUntil(1_031)),
        (labelled(in_trash(), "gc-daemon/protected", "True"), Fate::KeptForGood),
        (labelled(in_trash(), keys::EVIDENCE, "none"), Fate::KeptForGood),
        (merged(in_trash(), &json!({"metadata": {"uid": "copy"}})), Fate::KeptForGood),
        (merged(in_trash(), &json!({"spec": {"claimRef": {"uid": "freed"}}})), Fate::DestroyedWithClaim),
    ] {
        let volume = Volume::new(&object);
        assert_eq!(volume.fate(1_500), fate, "{object}");
        assert_eq!(volume.goes_with_claim(), fate == Fate::DestroyedWithClaim, "{object}");
    }
}

#[test]
fn risk_begins_a_margin_before_the_end() {
    let object = in_trash();
    assert!(!Volume::new(&object).is_at_risk(1_899, 100));
    assert!(Volume::new(&object).is_at_risk(1_900, 100));
}

#[test]
fn only_a_marked_volume_is_promised_time() {
    let promised = |object: &Value, now_s| Some(Volume::new(object).countdown_if_claim_goes(now_s)?.left_s);
    for now_s in [-1, 0, 900, 9_000] {
        assert_eq!(promised(&marked(), now_s), Some(3_600));
    }
    for object in [
        bound(),
        in_trash(),
        with_policy(marked(), "Recycle"),
        labelled(marked(), keys::LABEL, "false"),
        annotated(marked(), keys::LEGACY_PERIOD, "never"),
        annotated(marked(), keys::PERIOD, "0"),
    ] {
        assert_eq!(promised(&object, 900), None, "{object}");
    }
}

#[test]
fn earlier_policy_belongs_to_one_claim() {
    for (policy, record, claim_uid, earlier) in [
        ("Retain", "Recycle,c", "c", Some(Reclaim::Recycle)),
        ("Retain", "Delete,c", "other", None),
        ("Retain", "Delete,", "", None),
        ("Retain", "Retain,c", "c", None),
        ("Delete", "Delete,c", "c", None),
    ] {
        let object = annotated(with_policy(bound(), policy), keys::EARLIER_POLICY, record);
        assert_eq!(Volume::new(&object).policy_before_retain(claim_uid), earlier, "{object}");
    }
}

#[test]
fn retain_of_somebody_else_is_no_legacy() {
    let set_by = |manager: &str| {
        let entry =
            json!({"manager": manager, "fieldsV1": {"f:spec": {"f:persistentVolumeReclaimPolicy": {}}}});
        merged(legacy(), &json!({"metadata": {"managedFields": [entry]}}))
    };
    for (object, is_legacy) in [
        (set_by("gc-daemon"), true),
        (set_by("kubectl-patch"), false),
        (annotated(legacy(), keys::LEGACY_PERIOD, "60,copy"), false),
        (annotated(legacy(), keys::LEGACY_PERIOD, "0,v"), false),
        (annotated(legacy(), "kubectl.kubernetes.io/last-applied-configuration", "{}"), false),
    ] {
        assert_eq!(Volume::new(&object).is_legacy(), is_legacy, "{object}");
        assert_eq!(Volume::new(&object).needs_retain(), is_legacy, "{object}");
    }
    assert!(!Volume::new(&with_policy(legacy(), "Delete")).is_legacy());
}

#[test]
fn volume_in_the_trash_names_its_deleted_claim() {
    let object = in_trash();
    assert_eq!(bound_claim(&object), Some(gc_graph::Uid::new("c")));
    assert_eq!(Volume::new(&object).claim.unwrap().to_string(), "shop/data");
}

#[test]
fn only_a_provisioners_finalizer_destroys_the_disk() {
    for (name, destroys) in [("kubernetes.io/pv-controller", true), ("kubernetes.io/pv-protection", false)] {
        let object = json!({"metadata": {"finalizers": [name]}});
        assert_eq!(Volume::new(&object).has_provisioner_finalizer(), destroys);
    }
}

#[test]
fn policy_of_a_placeholder_has_no_effect() {
    assert_eq!(placeholder_reason(&bound()), None);
    let placeholder = labelled(bound(), "vcluster.loft.sh/fake-pv", "true");
    assert!(placeholder_reason(&placeholder).unwrap().contains("host cluster"));
}

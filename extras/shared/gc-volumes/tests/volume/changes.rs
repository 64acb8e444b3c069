//! The patches that our programs send, and those that they print for a person.

use gc_volumes::{Advice, Evidence, Fate, Mark, Reclaim, is_denied_by_trash, is_stored};

use super::*;

/// The volume after the command, or `None` if the API server refuses it.
fn advised(mut object: Value, advice: &Advice) -> Option<Value> {
    let patch: json_patch::Patch = serde_json::from_str(&advice.arguments()[2]).unwrap();
    json_patch::patch(&mut object, &patch).ok().map(|()| object)
}

#[test]
fn release_leaves_no_trace_of_the_trash() {
    let vouched_for = changed(in_trash(), Change::RecordEvidence(Evidence::Class));
    assert_eq!(vouched_for["metadata"]["labels"][keys::EVIDENCE], "class");
    let released = in_phase(changed(vouched_for, Change::Release), "Bound");
    assert_eq!(released, merged(bound(), &json!({"metadata": {"labels": {}}})));
}

#[test]
fn changes_keep_a_persons_exemption() {
    for (object, change, mark) in [
        (in_trash(), Change::ReserveForRestore, Mark::Marked),
        (labelled(in_trash(), keys::LABEL, "false"), Change::ReserveForRestore, Mark::Exempt),
        (labelled(marked(), keys::LABEL, "false"), Change::Unmark, Mark::Exempt),
        (annotated(bound(), keys::LEGACY_PERIOD, "never"), Change::Retain, Mark::Exempt),
    ] {
        assert_eq!(Volume::new(&changed(object, change)).mark(), mark, "{change:?}");
    }
}

#[test]
fn retain_is_taken_back_only_if_it_changed_the_policy() {
    assert_eq!(changed(changed(bound(), Change::Retain), Change::PutBack(Reclaim::Delete)), bound());
    assert_eq!(changed(legacy(), Change::Retain), with_policy(bound(), "Retain"));
}

#[test]
fn patch_that_a_webhook_reverts_is_not_stored() {
    for change in [Change::Retain, Change::Keep(RECORD), Change::ReserveForRestore] {
        let patch = Volume::new(&marked()).patch(change);
        assert!(is_stored(&patch, &changed(marked(), change)));
        assert!(!is_stored(&patch, &marked()));
    }
}

#[test]
fn probe_releases_nothing_and_knows_its_denial() {
    assert_eq!(Volume::new(&marked()).release_probe()["status"], json!({"reason": "TrashProbe"}));
    assert!(is_denied_by_trash(include_str!("../../../../../deploy/trash.yaml")));
    assert!(!is_denied_by_trash("persistentvolumes \"pv\" is forbidden"));
}

#[test]
fn advice_frees_a_volume_unless_it_is_bound_again() {
    for object in [
        in_trash(),
        merged(in_trash(), &json!({"metadata": {"labels": null}})),
        changed(in_trash(), Change::Retain),
        in_phase(changed(bound(), Change::Retain), "Released"),
    ] {
        let advice = Advice::free(&Volume::new(&object));
        assert!(advice.destroys_data() && advice.purpose().contains("destroy"));
        let freed = advised(object.clone(), &advice).unwrap();
        assert_eq!(Volume::new(&freed).fate(0), Fate::DestroyedWithClaim, "{advice:?}");
        assert_eq!(Volume::new(&freed).mark(), Mark::None, "{advice:?}");
        assert_eq!(advised(in_phase(object, "Bound"), &advice), None, "{advice:?}");
    }
}

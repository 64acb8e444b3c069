//! Tests of the owner reference helpers for controller authors (P1).

use gc_core::OwnerReference;
use gc_core::owner::{
    Owner, Problem, is_controlled_by, is_owned_by, new_owner_ref, set_controller_reference,
    set_owner_reference, validate,
};

const OWNER: Owner<'_> =
    Owner { api_version: "apps/v1", kind: "ReplicaSet", namespace: "a", name: "rs", uid: "u-rs" };

/// Owners that have most fields in common with [`OWNER`], but are different objects.
fn other_owners() -> [Owner<'static>; 4] {
    [
        Owner { api_version: "extensions/v1", ..OWNER },
        Owner { kind: "Deployment", ..OWNER },
        Owner { name: "other", ..OWNER },
        Owner { uid: "u-other", ..OWNER },
    ]
}

#[test]
fn p1_owners_differ_by_group_kind_name_and_uid() {
    for other in other_owners() {
        let mut references = vec![new_owner_ref(&OWNER)];
        set_owner_reference(&mut references, &other, "a").unwrap();
        assert_eq!(references, [new_owner_ref(&OWNER), new_owner_ref(&other)]);
    }
}

#[test]
fn p1_controllers_differ_by_group_kind_name_and_uid() {
    for other in other_owners() {
        let mut references = Vec::new();
        set_controller_reference(&mut references, &OWNER, "a").unwrap();
        set_controller_reference(&mut references, &other, "a").unwrap_err();
        assert_eq!(references.len(), 1);
    }
}

#[test]
fn p1_controllers_are_owners_but_not_vice_versa() {
    let mut references = Vec::new();
    set_controller_reference(&mut references, &OWNER, "a").unwrap();
    set_owner_reference(&mut references, &Owner { uid: "u-plain", ..OWNER }, "a").unwrap();
    let uids = ["u-rs", "u-plain", "u-nobody"];
    assert_eq!(uids.map(|uid| is_controlled_by(&references, uid)), [true, false, false]);
    assert_eq!(uids.map(|uid| is_owned_by(&references, uid)), [true, true, false]);
}

#[test]
fn p1_kubernetes_events_cannot_be_owners() {
    let problems = |api_version: &str, kind: &str| {
        let reference = OwnerReference {
            api_version: api_version.into(),
            kind: kind.into(),
            name: "n".into(),
            uid: "u".into(),
            ..OwnerReference::default()
        };
        validate(&[reference], "ns", |_, _| Some(true))
    };
    for api_version in ["v1", "events.k8s.io/v1"] {
        assert_eq!(problems(api_version, "Event"), [(0, Problem::EventAsOwner)]);
    }
    assert_eq!(problems("calendar.example.com/v1", "Event"), []);
    assert_eq!(problems("v1", "ConfigMap"), []);
}

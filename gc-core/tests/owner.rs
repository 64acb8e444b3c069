//! Tests of the owner reference helpers for controller authors (P1).
#![allow(deprecated)]

use gc_core::owner::{
    Editable, Owner, OwnerError, Problem, adopt_patch, is_controlled_by, is_owned_by, metadata,
    new_controller_ref, new_owner_ref, release_patch, set_controller_reference, set_owner_reference,
    validate,
};
use gc_core::{ObjectMeta, OwnerReference};
use serde_json::json;

const OWNER: Owner<'_> =
    Owner { api_version: "apps/v1", kind: "ReplicaSet", namespace: "a", name: "rs", uid: "u-rs" };

/// Owners that have most fields in common with [`OWNER`], but are different objects.
fn other_owners() -> [Owner<'static>; 3] {
    [
        Owner { api_version: "extensions/v1", ..OWNER },
        Owner { kind: "Deployment", ..OWNER },
        Owner { name: "other", ..OWNER },
    ]
}

#[test]
fn p1_owners_differ_by_group_kind_and_name() {
    for other in other_owners() {
        let mut references = vec![new_owner_ref(&OWNER)];
        set_owner_reference(&mut references, &other, "a").unwrap();
        assert_eq!(references, [new_owner_ref(&OWNER), new_owner_ref(&other)]);
    }
}

#[test]
fn p1_controllers_differ_by_group_kind_and_name() {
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
    set_owner_reference(&mut references, &Owner { name: "plain", uid: "u-plain", ..OWNER }, "a").unwrap();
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

#[test]
fn p1_only_controller_references_set_both_flags() {
    let controller = new_controller_ref(&OWNER);
    assert_eq!((controller.controller, controller.block_owner_deletion), (Some(true), Some(true)));
    let owner = new_owner_ref(&OWNER);
    assert_eq!((owner.controller, owner.block_owner_deletion), (None, None));
}

#[test]
fn p1_second_controller_is_refused_and_named() {
    let mut references = Vec::new();
    set_controller_reference(&mut references, &OWNER, "a").unwrap();
    let other = Owner { name: "other", uid: "u-other", ..OWNER };
    let error = set_controller_reference(&mut references, &other, "a").unwrap_err();
    assert_eq!(error.to_string(), "ReplicaSet rs is already its controller");
    assert_eq!(references.len(), 1);
    set_owner_reference(&mut references, &other, "a").unwrap();
    assert!(is_owned_by(&references, "u-other") && !is_controlled_by(&references, "u-other"));
}

#[test]
fn controller_runtime_699_another_version_is_the_same_owner() {
    let mut references = Vec::new();
    set_controller_reference(&mut references, &OWNER, "a").unwrap();
    set_controller_reference(&mut references, &Owner { api_version: "apps/v2", ..OWNER }, "a").unwrap();
    assert_eq!(references.len(), 1);
    assert_eq!(references[0].api_version, "apps/v2");
}

#[test]
fn controller_runtime_675_namespaces_must_match() {
    let mut references = Vec::new();
    let other = set_controller_reference(&mut references, &OWNER, "b").unwrap_err();
    assert!(matches!(other, OwnerError::OtherNamespace { .. }));
    let cluster = set_owner_reference(&mut references, &OWNER, "").unwrap_err();
    assert!(matches!(cluster, OwnerError::NamespacedOwner { .. }));
    assert!(references.is_empty());
    set_owner_reference(&mut references, &Owner { namespace: "", ..OWNER }, "b").unwrap();
}

#[test]
fn p1_validation_names_every_problem() {
    let good = new_controller_ref(&OWNER);
    let references = vec![
        good.clone(),
        OwnerReference { name: String::new(), uid: "x".into(), ..good.clone() },
        good.clone(),
        OwnerReference { api_version: "v1".into(), kind: "Event".into(), uid: "e".into(), ..good },
    ];
    let problems = validate(&references, "", |_, kind| Some(kind == "ReplicaSet"));
    assert_eq!(
        problems,
        vec![
            (0, Problem::NamespacedOwner),
            (1, Problem::Empty("name")),
            (1, Problem::SecondController),
            (1, Problem::NamespacedOwner),
            (2, Problem::SecondController),
            (2, Problem::Duplicate),
            (2, Problem::NamespacedOwner),
            (3, Problem::SecondController),
            (3, Problem::EventAsOwner),
        ]
    );
}

#[test]
fn p1_patches_include_the_dependents_uid() {
    assert_eq!(
        release_patch("u-dep", "u-rs").to_string(),
        r#"{"metadata":{"ownerReferences":[{"$patch":"delete","uid":"u-rs"}],"uid":"u-dep"}}"#
    );
    assert_eq!(adopt_patch("u-dep", &OWNER)["metadata"]["uid"], "u-dep");
    assert_eq!(adopt_patch("u-dep", &OWNER)["metadata"]["ownerReferences"][0]["controller"], true);
}

#[test]
fn p1_recreated_owner_replaces_the_old_uid() {
    let recreated = Owner { uid: "u-new", ..OWNER };
    let mut references = vec![new_controller_ref(&OWNER)];
    set_controller_reference(&mut references, &recreated, "a").unwrap();
    assert_eq!(references, [new_controller_ref(&recreated)]);
    set_owner_reference(&mut references, &recreated, "a").unwrap();
    assert_eq!(references, [new_controller_ref(&recreated)]);
    set_owner_reference(&mut references, &OWNER, "a").unwrap();
    assert_eq!(references, [new_owner_ref(&OWNER)]);
}

#[test]
fn p1_owner_without_uid_replaces_nothing() {
    let (mut references, unsaved) = (vec![new_controller_ref(&OWNER)], Owner { uid: "", ..OWNER });
    set_controller_reference(&mut references, &unsaved, "a").unwrap_err();
    assert_eq!(references, [new_controller_ref(&OWNER)]);
    let refused = metadata::set_owner_reference(&mut dependent(), &unsaved.into());
    assert_eq!(refused, Err(metadata::Error::IncompleteOwner { field: "uid" }));
}

fn dependent() -> Editable {
    let [namespace, name, uid, resource_version] = ["a", "child", "u-dep", "7"].map(String::from);
    Editable(ObjectMeta { namespace, name, uid, resource_version, ..ObjectMeta::default() })
}

#[test]
fn p1_gc_owners_edits_our_metadata() {
    let mut dependent = dependent();
    metadata::set_controller_reference(&mut dependent, &OWNER.into()).unwrap();
    assert_eq!(dependent.0.owner_references, [new_controller_ref(&OWNER)]);
    assert!(metadata::add_finalizer(&mut dependent, "f") && metadata::contains_finalizer(&dependent, "f"));
    assert_eq!(metadata::Owner::new("v1", "Pod", &dependent), Owner::new("v1", "Pod", &dependent.0).into());
    let patch = json!({"metadata": {"uid": "u-dep", "resourceVersion": "7", "ownerReferences": []}});
    assert_eq!(metadata::release_patch(&dependent, &OWNER.into()), Ok(patch));
}

#[test]
fn p1_s9_malformed_metadata_gets_no_patch() {
    let mut dependent = dependent();
    dependent.0.malformed = Some(gc_api::Malformed::TooLarge);
    assert!(metadata::adopt_patch(&dependent, &OWNER.into()).is_err());
    assert!(metadata::finalizers_patch(&dependent).is_err());
}

/// `kubectl gc adopt` without `--controller` relies on this.
#[test]
fn p1_x6_added_owner_keeps_its_current_flags() {
    let (earlier, other) = (Owner { uid: "u-old", ..OWNER }, Owner { name: "db", uid: "u-db", ..OWNER });
    let (plain, controller) = (new_owner_ref, new_controller_ref);
    for (before, after) in [
        (vec![controller(&OWNER)], vec![controller(&OWNER)]),
        (vec![plain(&earlier), controller(&OWNER)], vec![controller(&OWNER)]),
        (vec![controller(&earlier)], vec![plain(&OWNER)]),
        (vec![controller(&other)], vec![controller(&other), plain(&OWNER)]),
    ] {
        let mut dependent = dependent();
        dependent.0.owner_references = before;
        dependent.add_owner(&OWNER.into()).unwrap();
        assert_eq!(dependent.0.owner_references, after);
    }
}

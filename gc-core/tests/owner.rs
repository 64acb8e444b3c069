//! Tests of the owner reference helpers for controller authors (P1).

use gc_api::{ObjectMeta, OwnerReference};
use gc_core::owner::metadata::{self, Owner};
use gc_core::owner::{Editable, Problem, validate};
use serde_json::json;

const OWNER: Owner<'_> = Owner {
    api_version: "apps/v1",
    kind: "ReplicaSet",
    namespace: "a",
    name: "rs",
    uid: "u-rs",
    block_owner_deletion: None,
};

fn plain_reference(owner: &Owner<'_>) -> OwnerReference {
    let [api_version, kind, name, uid] =
        [owner.api_version, owner.kind, owner.name, owner.uid].map(String::from);
    OwnerReference { api_version, kind, name, uid, controller: None, block_owner_deletion: None }
}

fn controller_reference(owner: &Owner<'_>) -> OwnerReference {
    OwnerReference { controller: Some(true), block_owner_deletion: Some(true), ..plain_reference(owner) }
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
fn p1_validation_names_every_problem() {
    let good = controller_reference(&OWNER);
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
fn p1_owner_without_uid_replaces_nothing() {
    let unsaved = Owner { uid: "", ..OWNER };
    let mut dependent = dependent();
    dependent.0.owner_references = vec![controller_reference(&OWNER)];
    let refused = metadata::set_owner_reference(&mut dependent, &unsaved);
    assert_eq!(dependent.0.owner_references, [controller_reference(&OWNER)]);
    assert_eq!(refused, Err(metadata::Error::IncompleteOwner { field: "uid" }));
}

fn dependent() -> Editable {
    let [namespace, name, uid, resource_version] = ["a", "child", "u-dep", "7"].map(String::from);
    Editable(ObjectMeta { namespace, name, uid, resource_version, ..ObjectMeta::default() })
}

#[test]
fn p1_gc_owners_edits_our_metadata() {
    let mut dependent = dependent();
    metadata::set_controller_reference(&mut dependent, &OWNER).unwrap();
    assert_eq!(dependent.0.owner_references, [controller_reference(&OWNER)]);
    assert!(metadata::add_finalizer(&mut dependent, "f") && metadata::contains_finalizer(&dependent, "f"));
    let as_owner = Owner::new("v1", "Pod", &dependent);
    assert_eq!((as_owner.namespace, as_owner.name, as_owner.uid), ("a", "child", "u-dep"));
    let patch = json!({"metadata": {"uid": "u-dep", "resourceVersion": "7", "ownerReferences": []}});
    assert_eq!(metadata::release_patch(&dependent, &OWNER), Ok(patch));
}

#[test]
fn p1_s9_malformed_metadata_gets_no_patch() {
    let mut dependent = dependent();
    dependent.0.malformed = Some(gc_api::Malformed::TooLarge);
    assert!(metadata::adopt_patch(&dependent, &OWNER).is_err());
    assert!(metadata::finalizers_patch(&dependent).is_err());
}

/// `kubectl gc adopt` without `--controller` relies on this.
#[test]
fn p1_x6_added_owner_keeps_its_current_flags() {
    let (earlier, other) = (Owner { uid: "u-old", ..OWNER }, Owner { name: "db", uid: "u-db", ..OWNER });
    let (plain, controller) = (plain_reference, controller_reference);
    for (before, after) in [
        (vec![controller(&OWNER)], vec![controller(&OWNER)]),
        (vec![plain(&earlier), controller(&OWNER)], vec![controller(&OWNER)]),
        (vec![controller(&earlier)], vec![plain(&OWNER)]),
        (vec![controller(&other)], vec![controller(&other), plain(&OWNER)]),
    ] {
        let mut dependent = dependent();
        dependent.0.owner_references = before;
        dependent.add_owner(&OWNER).unwrap();
        assert_eq!(dependent.0.owner_references, after);
    }
}

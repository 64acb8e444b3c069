//! All tests of gc-edit.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod held;

use std::collections::BTreeSet;

use gc_api::{ApiResource, ObjectMeta, OwnerReference, Target};
use gc_core::Class::{Dangling, Orphaned, Solid, Waiting};
use gc_edit::{Editor, Fate, Refusal, wake};
use serde_json::json;

fn owner(name: &str) -> OwnerReference {
    OwnerReference {
        api_version: "v1".into(),
        kind: "Pod".into(),
        name: name.into(),
        uid: name.into(),
        ..OwnerReference::default()
    }
}

fn object(name: &str) -> ObjectMeta {
    ObjectMeta {
        name: name.into(),
        namespace: "shop".into(),
        uid: format!("new-{name}"),
        resource_version: "7".into(),
        finalizers: ["a.io/one", "orphan"].map(String::from).into(),
        owner_references: vec![owner("a"), owner("b")],
        ..ObjectMeta::default()
    }
}

#[test]
fn only_a_finalizer_of_a_controller_is_removed() {
    let meta = object("x");
    let remove = |kind: &str, name| {
        Editor::new(&meta)?
            .remove_finalizer(&json!({"kind": kind, "spec": {"finalizers": ["kubernetes"]}}), name)
    };
    assert_eq!(
        remove("Pod", "a.io/one"),
        Ok(json!({"uid": "new-x", "resourceVersion": "7", "finalizers": ["orphan"]}))
    );
    assert_eq!(remove("Pod", "orphan"), Err(Refusal::CollectorFinalizer));
    assert_eq!(remove("Pod", "kubernetes"), Err(Refusal::NoSuchFinalizer));
    assert_eq!(remove("Namespace", "kubernetes"), Err(Refusal::NamespaceFinalizer));
}

#[test]
fn removing_an_owner_never_makes_garbage() {
    let meta = object("x");
    let editor = Editor::new(&meta).unwrap().owners(false).unwrap();
    for (others, fate) in [
        (&[][..], Fate::Unowned),
        (&[None, Some(Solid)], Fate::Owned),
        (&[Some(Orphaned)], Fate::Orphaned),
        (&[Some(Dangling), Some(Waiting)], Fate::Garbage),
        (&[Some(Dangling), Some(Orphaned)], Fate::Uncertain),
        (&[None], Fate::Uncertain),
    ] {
        let (patch, found) = editor.remove(&owner("a"), true, others).unwrap();
        assert_eq!((&patch["ownerReferences"], found), (&json!([owner("b")]), fate));
        assert_eq!(editor.remove(&owner("a"), false, others).is_ok(), fate.stays(), "{others:?}");
    }
}

#[test]
fn nothing_that_is_terminating_is_adopted_or_adopts() {
    let (meta, pods) = (object("x"), ApiResource::new("", "v1", "pods", "Pod"));
    let terminating = ObjectMeta { being_deleted: true, ..object("a") };
    let adopt = |meta, is_namespace_terminating, owner| {
        Editor::new(meta)?.owners(is_namespace_terminating)?.add(&pods, owner, true)
    };
    let owner = object("a");
    assert_eq!(adopt(&terminating, false, &meta), Err(Refusal::Terminating));
    assert_eq!(adopt(&meta, true, &owner), Err(Refusal::NamespaceTerminating));
    assert_eq!(adopt(&meta, false, &terminating), Err(Refusal::OwnerTerminating));
    let (patch, replaced) = adopt(&meta, false, &owner).unwrap();
    assert_eq!((&patch["ownerReferences"][0]["uid"], replaced), (&json!("new-a"), vec!["a".into()]));
}

#[test]
fn stateful_set_is_woken_for_its_missing_pods() {
    let target = |kind| Target {
        resource: ApiResource::new("", "v1", "any", kind).into(),
        namespace: "shop".into(),
        name: "data-db-0".into(),
    };
    let (pod, other) = (owner("db-0"), OwnerReference { kind: "Secret".into(), ..owner("db-0") });
    assert_eq!(wake::stateful_set(&target("PersistentVolumeClaim"), &pod), Some("db"));
    assert_eq!(wake::stateful_set(&target("PersistentVolumeClaim"), &other), None);
    assert_eq!(wake::stateful_set(&target("Secret"), &pod), None);

    let set =
        json!({"metadata": {"name": "db", "uid": "u", "resourceVersion": "7"}, "spec": {"replicas": 2}});
    let pods = |names: &str| BTreeSet::from_iter(names.split(' ').map(String::from));
    assert_eq!(wake::missing_pods(&set, &pods("db-0 db-1 db-2"), &pods("db-0")), pods("db-1"));
    assert_eq!(
        wake::patch(&set, true),
        json!({"uid": "u", "resourceVersion": "7", "annotations": {"kubectl-gc/wake": "7"}})
    );
}

//! Deserializes what an API server sends, and what a recording contains.

use gc_api::{ApiResource, Malformed, ObjectMeta, OwnerReference, Status};
use serde_json::{Value, from_str, from_value, json, to_value};

/// The metadata of a terminating pod from kube-apiserver 1.36.3, without the contents of `fieldsV1`.
const REAL: &str = include_str!("metadata.json");

#[test]
fn real_metadata_fills_every_field() {
    let real: Value = from_str(REAL).unwrap();
    let text = |key: &str| real[key].as_str().unwrap().to_owned();
    let replica_set = OwnerReference {
        api_version: "apps/v1",
        kind: "ReplicaSet",
        name: "web-1",
        uid: "0a4c19c7-1f5e-4a5b-9a3c-1d1c1b7e9f42",
        controller: Some(true),
        block_owner_deletion: Some(false),
    };
    let config_map = OwnerReference {
        api_version: "v1",
        kind: "ConfigMap",
        name: "settings",
        uid: "6f2b8a54-92c4-4f0c-8d0e-3f2a5f7f3a10",
        controller: None,
        block_owner_deletion: None,
    };
    let expected = ObjectMeta {
        name: text("name"),
        namespace: "shop".into(),
        uid: text("uid"),
        resource_version: text("resourceVersion"),
        being_deleted: true,
        finalizers: vec!["example.com/hold".into(), "foregroundDeletion".into()],
        owner_references: vec![replica_set.to_owned(), config_map.to_owned()],
        malformed: None,
    };
    assert_eq!(from_str::<ObjectMeta>(REAL).unwrap(), expected);
    assert!(expected.is_in_foreground_deletion());
}

#[test]
fn null_means_an_absent_field() {
    let keys =
        ["name", "namespace", "uid", "resourceVersion", "deletionTimestamp", "finalizers", "ownerReferences"];
    let nulls: Value = keys.into_iter().map(|key| (key, Value::Null)).collect();
    assert_eq!(from_value::<ObjectMeta>(nulls).unwrap(), ObjectMeta::default());
}

#[test]
fn recorded_metadata_keeps_its_format() {
    let recorded = json!({
        "name": "a", "namespace": "shop", "uid": "u", "resourceVersion": "7", "beingDeleted": true,
        "finalizers": ["orphan"], "malformed": "TooLarge",
    });
    let meta: ObjectMeta = from_value(recorded.clone()).unwrap();
    assert_eq!((meta.being_deleted, meta.malformed), (true, Some(Malformed::TooLarge)));
    assert_eq!(to_value(meta).unwrap(), recorded);
}

#[test]
fn whole_object_is_not_empty_metadata() {
    let error = from_value::<ObjectMeta>(json!({"kind": "Pod", "metadata": {"name": "a"}})).unwrap_err();
    assert_eq!(error.to_string(), "this is a whole object; deserialize ObjectMeta from its field `metadata`");
}

/// These types have the names of Kubernetes' types, but other fields.
#[test]
fn real_status_and_resource_are_refused() {
    let status = json!({
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": "pods \"a\" not found",
        "reason": "NotFound", "details": {"name": "a", "kind": "pods"}, "code": 404,
    });
    assert!(from_value::<Status>(status).is_err());
    let resource =
        json!({"name": "pods", "singularName": "pod", "namespaced": true, "kind": "Pod", "verbs": ["list"]});
    assert!(from_value::<ApiResource>(resource).is_err());
}

//! The contents of patches, and when none is built.

use gc_owners::{Error, Metadata, add_finalizer, adopt_patch, finalizers_patch, release_patch};
use serde_json::{Value, json};

use crate::notation::{owner, with_references};

fn stored() -> Value {
    json!({"namespace": "a", "uid": "u", "resourceVersion": "7"})
}

pub fn check_contents<M: Metadata>(parse: fn(Value) -> M) {
    let patch =
        |list: &str, entries| Ok(json!({"metadata": {"uid": "u", "resourceVersion": "7", list: entries}}));
    let mut dependent = with_references(parse(stored()), "v1:Pod:p#9+b web#1+CB");
    let pod =
        json!({"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "9", "blockOwnerDeletion": false});
    let web = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "2",
        "controller": true, "blockOwnerDeletion": true,
    });
    assert_eq!(adopt_patch(&dependent, &owner("web#2")), patch("ownerReferences", json!([pod, web])));
    assert_eq!(release_patch(&dependent, &owner("web#1")), patch("ownerReferences", json!([pod])));
    let with_one_owner = with_references(parse(stored()), "web#1");
    assert_eq!(release_patch(&with_one_owner, &owner("web#1")), patch("ownerReferences", json!([])));

    assert_eq!(finalizers_patch(&dependent), patch("finalizers", json!([])));
    add_finalizer(&mut dependent, "f");
    assert_eq!(finalizers_patch(&dependent), patch("finalizers", json!(["f"])));
}

pub fn check_refusals<M: Metadata>(parse: fn(Value) -> M) {
    let dependent = with_references(parse(stored()), "web#1+C");
    assert!(matches!(adopt_patch(&dependent, &owner("web#1@b")), Err(Error::OtherNamespace { .. })));
    assert!(matches!(adopt_patch(&dependent, &owner("db#2")), Err(Error::AlreadyControlled { .. })));
    assert_eq!(adopt_patch(&dependent, &owner("web#")), Err(Error::IncompleteOwner { field: "uid" }));
    assert!(matches!(release_patch(&dependent, &owner("db#2")), Err(Error::NotAnOwner { .. })));
    for field in ["uid", "resourceVersion"] {
        let mut json = stored();
        json[field] = Value::Null;
        let (dependent, web) = (with_references(parse(json), "web#1"), owner("web#1"));
        for patch in
            [adopt_patch(&dependent, &web), release_patch(&dependent, &web), finalizers_patch(&dependent)]
        {
            assert_eq!(patch, Err(Error::MissingPrecondition { field }));
        }
    }
}

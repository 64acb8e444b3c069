//! How a user's snapshot gets its copy back.

use serde_json::{Value, json};

use crate::{Blocker, Content, Copies, CopyFate, WantedSnapshot};

fn merged(mut object: Value, patch: &Value) -> Value {
    json_patch::merge(&mut object, patch);
    object
}

/// The retained content of the snapshot `shop/nightly`.
fn content() -> Value {
    json!({
        "metadata": {"name": "content", "uid": "c"},
        "spec": {
            "deletionPolicy": "Retain", "driver": "csi", "source": {"volumeHandle": "disk"},
            "volumeSnapshotRef": {"namespace": "shop", "name": "nightly", "uid": "s"},
        },
        "status": {"readyToUse": true, "snapshotHandle": "copy"},
    })
}

fn with_policy_delete() -> Value {
    merged(content(), &json!({"spec": {"deletionPolicy": "Delete"}}))
}

/// Another content of the same copy, which says that it goes with a group.
fn sharer_in_group() -> Value {
    let patch = json!({
        "metadata": {"name": "sharer", "uid": "o"},
        "spec": {"volumeSnapshotRef": {"name": "member", "uid": "m"}},
        "status": {"volumeGroupSnapshotHandle": "group"},
    });
    merged(content(), &patch)
}

fn wanted() -> WantedSnapshot<'static> {
    WantedSnapshot {
        namespace: "shop",
        name: "nightly",
        uid: "s",
        content: "content",
        saved_content: None,
        is_in_group: false,
        present: None,
    }
}

fn fate(live: &[Value], wanted: &WantedSnapshot<'_>) -> String {
    match Copies::of(live, []).fate(wanted) {
        CopyFate::Import { origin, reused } => format!("import from {}, reusing {reused:?}", origin.name()),
        CopyFate::Blocked(Blocker::NotRetained(content)) => format!("{} is not retained", content.name()),
        other => format!("{other:?}"),
    }
}

#[test]
fn retained_copy_is_imported() {
    assert_eq!(fate(&[content()], &wanted()), "import from content, reusing None");
    let saved = content();
    let from_file = WantedSnapshot { saved_content: Some(&saved), ..wanted() };
    assert_eq!(fate(&[], &from_file), "import from content, reusing None");
    let names_copy =
        merged(content(), &json!({"spec": {"source": {"volumeHandle": null, "snapshotHandle": "copy"}}}));
    assert_eq!(fate(&[names_copy], &wanted()), r#"import from content, reusing Some("content")"#);
}

#[test]
fn copy_that_is_not_retained_is_never_imported() {
    let deleting = with_policy_delete();
    assert_eq!(fate(std::slice::from_ref(&deleting), &wanted()), "content is not retained");
    let from_file = WantedSnapshot { saved_content: Some(&deleting), ..wanted() };
    assert_eq!(fate(&[], &from_file), r#"Lost { handle: Some("copy") }"#);
    assert_eq!(fate(&[], &wanted()), "Lost { handle: None }");
}

#[test]
fn content_without_a_handle_blocks_the_import() {
    assert_eq!(fate(&[merged(content(), &json!({"status": null}))], &wanted()), "Blocked(NoHandle)");
}

#[test]
fn only_the_same_snapshot_may_have_the_name() {
    for (uid, expected) in [("s", "Keep"), ("later", "Blocked(NameTaken)")] {
        let present =
            json!({"metadata": {"uid": uid}, "spec": {"source": {"persistentVolumeClaimName": "data"}}});
        assert_eq!(fate(&[content()], &WantedSnapshot { present: Some(&present), ..wanted() }), expected);
    }
}

#[test]
fn manifest_changes_only_for_an_abandoned_content() {
    let manifest = WantedSnapshot { uid: "", ..wanted() };
    assert_eq!(fate(&[], &manifest), "Keep");
    assert_eq!(fate(&[content()], &manifest), "import from content, reusing None");
}

#[test]
fn no_content_keeps_a_copy_in_a_group() {
    assert_eq!(fate(&[content(), sharer_in_group()], &wanted()), "Blocked(InGroup)");
    assert_eq!(fate(&[content()], &WantedSnapshot { is_in_group: true, ..wanted() }), "Blocked(InGroup)");
    for (live, is_kept) in [
        (vec![content()], true),
        (vec![with_policy_delete()], false),
        (vec![content(), sharer_in_group()], false),
    ] {
        let copies = Copies::of(&live, []);
        assert_eq!(copies.copy_of("content").unwrap().is_kept_by(&Content::new(&live[0])), is_kept);
    }
}

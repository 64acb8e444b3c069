//! Tests of the decoders. JSON and protobuf must give the same results, and a corrupted response must be an error.

mod fields;
pub(super) mod pieces;

use std::io::{self, Read};
use std::ops::ControlFlow;

use expect_test::expect;
use serde_json::{Value, json};

use super::*;
use crate::{Malformed, OwnerReferenceRef};
use gc_fixtures::encode::{self, EncodeMeta};
use pieces::Pieces;

/// Describes an object in one line.
fn line(meta: &MetaRef<'_>) -> String {
    let mut text = format!("{} @{} uid={} rv={}", meta.name, meta.namespace, meta.uid, meta.resource_version);
    for owner in meta.owner_references {
        let OwnerReferenceRef { api_version, kind, name, uid, controller, block_owner_deletion } = owner;
        text += &format!(" owner={api_version}/{kind}/{name}={uid}");
        text += &format!("(controller {controller:?}, block {block_owner_deletion:?})");
    }
    text.extend(meta.finalizers.iter().map(|finalizer| format!(" finalizer={finalizer}")));
    text += if meta.being_deleted { " deleting" } else { "" };
    text + &meta.malformed.map(|why| format!(" malformed: {why}")).unwrap_or_default()
}

/// Reads a list. Returns a line for each object, and one for the end or the error.
fn list_text(format: Format, body: impl AsRef<[u8]>) -> String {
    let mut text = String::new();
    let result = read_list(format, Pieces::new(body.as_ref(), 3), None, &mut |meta| {
        text += &(line(&meta) + "\n");
        ControlFlow::Continue(())
    });
    match result {
        Ok(end) => format!("{text}end rv={} continue={}\n", end.resource_version, end.continue_token),
        Err(error) => format!("{text}error: {error}\n"),
    }
}

fn watch_text(format: Format, body: impl AsRef<[u8]>) -> String {
    let mut watch = WatchReader::new(format, Pieces::new(body.as_ref(), 3), None);
    let mut text = String::new();
    loop {
        let event = watch.next(|event| match event {
            WireEvent::Added(meta) => format!("added {}", line(&meta)),
            WireEvent::Modified(meta) => format!("modified {}", line(&meta)),
            WireEvent::Deleted(meta) => format!("deleted {}", line(&meta)),
            WireEvent::Bookmark(resource_version) => format!("bookmark {resource_version}"),
            WireEvent::Error(status) => format!("error event: {status} retry_after={:?}", status.retry_after),
        });
        match event {
            Ok(Some(event)) => text += &(event + "\n"),
            Ok(None) => return text + "end\n",
            Err(error) => return format!("{text}error: {error}\n"),
        }
    }
}

/// The body of a watch with these events.
fn json_watch(events: &[Value]) -> Vec<u8> {
    events.iter().flat_map(|event| (event.to_string() + "\n").into_bytes()).collect()
}

/// Where `part` begins in `bytes`.
fn position(bytes: &[u8], part: &[u8]) -> usize {
    bytes.windows(part.len()).position(|window| window == part).unwrap()
}

#[test]
fn json_list_accepts_any_key_order_and_content() {
    let body = r#" {"items": [
        {"spec": {"deep": [{"metadata": {"name": "not this"}}]}, "reason": {"odd": 1}, "details": [1], "code": "x",
         "message": 1.5, "metadata": {"annotations": {"a": "b"}, "uid": "u\u00e9", "name": "a", "resourceVersion": "1",
         "finalizers": null, "deletionTimestamp": null, "managedFields": [{}],
         "ownerReferences": [{"uid": "o", "controller": null, "blockOwnerDeletion": false, "extra": 1}]}},
        {"metadata": {"name": "b", "namespace": "ns", "uid": "v", "deletionTimestamp": "2020-01-01T00:00:00Z"}, "status": "odd"}],
      "kind": "ConfigMapList", "metadata": {"continue": "t", "resourceVersion": "9", "remainingItemCount": 3}}  "#;
    expect![[r#"
        a @ uid=ué rv=1 owner=//=o(controller None, block Some(false))
        b @ns uid=v rv= deleting
        end rv=9 continue=t
    "#]]
    .assert_eq(&list_text(Format::Json, body));
}

#[test]
fn s3_incomplete_lists_are_errors() {
    let json = [
        "{}",
        r#"{"kind":"ConfigMapList","metadata":{"resourceVersion":"9"}}"#,
        r#"{"items":[],"metadata":{}}"#,
        r#"{"kind":"Table","metadata":{"resourceVersion":"9"},"rows":[],"items":[]}"#,
        r#"{"kind":"Status","apiVersion":"v1","code":500,"reason":"InternalError","message":"etcd"}"#,
        r#"{"items":[{"metadata":{"name":"a"}}"#,
        r#"{"items":[],"metadata":{"resourceVersion":"9"}} {}"#,
        "<html>down for maintenance</html>",
        "",
        r#"{"kind":"PodList","items":null,"metadata":{"resourceVersion":"9"}}"#,
    ];
    expect![[r#"
        error: a list without items (after 2 bytes)
        error: a list without items (after 59 bytes)
        error: a list without metadata.resourceVersion (after 26 bytes)
        error: expected a list, found a Table (after 72 bytes)
        error: the server answered 500 InternalError: etcd
        a @ uid= rv=
        error: the body is truncated (after 35 bytes)
        error: something follows the end of the document (after 48 bytes)
        error: JSON: expected a list, found '<' (after 0 bytes)
        error: the body is truncated (after 0 bytes)
        end rv=9 continue=
    "#]]
    .assert_eq(&json.map(|body| list_text(Format::Json, body.as_bytes())).concat());
    let status = Status { code: 500, reason: "InternalError".into(), ..Status::default() };
    let protobuf = [
        Vec::new(),
        b"k8s\0".to_vec(),
        b"<html>".to_vec(),
        encode::partial_object_metadata_list(&[], "", "", None),
        encode::partial_object_metadata(&EncodeMeta::default()),
        encode::status(&status),
    ];
    expect![[r#"
        error: the body is truncated (after 0 bytes)
        error: an envelope without content (after 4 bytes)
        error: expected protobuf, which starts with "k8s\0" (after 1 bytes)
        error: a list without metadata.resourceVersion (after 63 bytes)
        error: expected a list, found a PartialObjectMetadata (after 69 bytes)
        error: the server answered 500 InternalError
    "#]]
    .assert_eq(&protobuf.map(|body| list_text(Format::Protobuf, &body)).concat());
}

/// Corruption that could hide an object must fail the list. Otherwise the object would look deleted.
#[test]
fn s3_d16_lists_that_may_hide_objects_are_errors() {
    let items = ["a", "b"].map(|name| EncodeMeta { name, uid: name, ..EncodeMeta::default() });
    let list = encode::partial_object_metadata_list(&items, "9", "", None);
    // Each item starts four bytes before its name field: the item and its metadata each have a tag and a length.
    let (first, second) = (position(&list, b"\x0a\x01a") - 4, position(&list, b"\x0a\x01b") - 4);
    assert_eq!((list[first], list[second]), (0x12, 0x12), "items");
    let damaged = |(at, byte): (usize, u8)| {
        let mut damaged = list.clone();
        damaged[at] = byte;
        list_text(Format::Protobuf, &damaged)
    };
    // The four changes corrupt the second item: it becomes an unknown field, becomes a second `metadata` field of the
    // list, merges into the first item, or loses its own metadata.
    let both = u8::try_from(usize::from(list[first + 1]) + 2 + usize::from(list[second + 1])).unwrap();
    let changes = [(second, 0x1a), (second, 0x0a), (first + 1, both), (second + 2, 0x1a)];
    expect![[r#"
        a @ uid=a rv=
        error: a list with a field 3 (after 84 bytes)

        a @ uid=a rv=
        error: a list with its metadata twice (after 84 bytes)

        error: an object with a field 2 in a list of metadata (after 84 bytes)

        a @ uid=a rv=
        error: an object with a field 3 in a list of metadata (after 86 bytes)
    "#]]
    .assert_eq(&changes.map(damaged).join("\n"));
}

#[test]
fn s3_d16_lost_metadata_or_uid_is_an_error() {
    let json = r#"{"kind":"PodList","metadata":{"resourceVersion":"9"},"items":[{"metadata":{"uid":"a"}},{"metadatA":{"uid":"b"}}]}"#;
    expect![[r#"
         @ uid=a rv=
        error: an object without metadata (after 111 bytes)
    "#]]
    .assert_eq(&list_text(Format::Json, json));
    let some = r#"{"kind":"PodList","metadata":{"resourceVersion":"9"},"items":[{"metadata":{"uid":"a"}},{"metadata":{"uiD":"b"}}]}"#;
    expect![[r#"
         @ uid=a rv=
        error: an object whose UID cannot be read (after 111 bytes)
    "#]]
    .assert_eq(&list_text(Format::Json, some));
    let event = |uid: &str| json!({"type": "ADDED", "object": {"kind": "Pod", "metadata": {uid: "a"}}});
    let events = [event("uid"), event("uiD"), event("uid")];
    expect![[r#"
        added  @ uid=a rv=
        error: an object whose UID cannot be read (after 127 bytes)
    "#]]
    .assert_eq(&watch_text(Format::Json, json_watch(&events)));
    let none = json!({"type": "ADDED", "object": {"kind": "Pod", "metadatA": {"uid": "a"}}});
    expect![[r#"
        error: an object without metadata (after 63 bytes)
    "#]]
    .assert_eq(&watch_text(Format::Json, json_watch(&[none])));
    // The list must also fail if the `uid` key is corrupted in every item.
    expect![[r#"
        error: an object whose UID cannot be read (after 86 bytes)
    "#]]
    .assert_eq(&list_text(Format::Json, some.replace("uid", "uiD")));
}

#[test]
fn watch_may_end_only_between_events() {
    let object = encode::partial_object_metadata(&EncodeMeta { name: "a", ..EncodeMeta::default() });
    let frame = encode::watch_frame("ADDED", &object);
    for length in 1..frame.len() {
        let text = watch_text(Format::Protobuf, &frame[..length]);
        assert!(text.starts_with("error: "), "cut after {length} bytes: {text}");
    }
    let event = json_watch(&[json!({"type": "ADDED", "object": {"metadata": {"name": "a"}}})]);
    for length in 1..event.len() - 1 {
        let text = watch_text(Format::Json, &event[..length]);
        assert!(text.starts_with("error: "), "cut after {length} bytes: {text}");
    }
    assert_eq!(watch_text(Format::Protobuf, &frame), watch_text(Format::Json, &event));
}

#[test]
fn undefined_watch_events_are_errors() {
    let events = [
        json!({"type": "VANISHED", "object": {}}),
        json!({"type": "ADDED"}),
        json!({"type": "DELETED", "object": {"kind": "Status", "apiVersion": "v1"}}),
        json!({"type": "ADDED", "object": {"metadata": {"finalizers": "x"}}}),
    ];
    expect![[r#"
        error: unknown event type "VANISHED" (after 31 bytes)
        error: a watch event without an object (after 16 bytes)
        error: a Status in an event that is no ERROR (after 63 bytes)
        error: an object whose UID cannot be read (after 57 bytes)
    "#]]
    .assert_eq(&events.map(|event| watch_text(Format::Json, json_watch(&[event]))).concat());
}

#[test]
fn endless_event_is_an_error() {
    let error = |format, head: &[u8], then| {
        let error = WatchReader::new(format, head.chain(io::repeat(then)), None).next(|_| ()).unwrap_err();
        error.to_string()
    };
    for (head, then) in
        [(r#"{"metadata":{"name":""#, b'x'), (r#"{"spec":""#, b'x'), (r#"{""#, b'x'), ("{", b'[')]
    {
        let event = format!(r#"{{"type":"ADDED","object":{head}"#);
        let expected = "an object of more bytes than any server sends (after 67108864 bytes)";
        assert_eq!(error(Format::Json, event.as_bytes(), then), expected);
    }
    let head = b"\x7f\xff\xff\xff\x0a\xff\xff\xff\x0f";
    assert_eq!(error(Format::Protobuf, head, b'x'), "more metadata than any server stores (after 9 bytes)");
}

/// A UID in UUID format, as API servers assign.
fn uuid(number: usize) -> String {
    format!("{number:08x}-0000-4000-8000-000000000000")
}

/// Encodes a list with `object` between two valid objects.
fn list_around(object: &EncodeMeta<'_>) -> Vec<u8> {
    let other = |name| EncodeMeta { name, uid: name, resource_version: "1", ..EncodeMeta::default() };
    encode::partial_object_metadata_list(&[other("first"), *object, other("last")], "9", "", None)
}

/// A blocking reference to a ConfigMap.
fn owner<'a>(name: &'a str, uid: &'a str) -> OwnerReferenceRef<'a> {
    let (controller, block_owner_deletion) = (None, Some(true));
    OwnerReferenceRef { api_version: "v1", kind: "ConfigMap", name, uid, controller, block_owner_deletion }
}

/// Encodes an object with the UID `b` in protobuf, and decodes it again.
fn round_trip(name: &str, owner_references: &[OwnerReferenceRef<'_>]) -> ObjectMeta {
    let meta = EncodeMeta { name, uid: "b", owner_references, ..EncodeMeta::default() };
    read_object(Format::Protobuf, &encode::partial_object_metadata(&meta)[..]).unwrap()
}

/// Replaces each `~` by a byte that is not valid in UTF-8.
fn with_invalid_bytes(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.iter_mut().filter(|byte| **byte == b'~').for_each(|byte| *byte = 0xff);
    bytes
}

#[test]
fn s9_invalid_utf8_affects_one_object() {
    let owners = [owner("ow~er", "o"), owner("owner", "~"), owner("owner", "p")];
    let bad = EncodeMeta {
        name: "bad",
        namespace: "ns",
        uid: "b",
        resource_version: "2",
        owner_references: &owners,
        finalizers: &["~", "foregroundDeletion"],
        ..EncodeMeta::default()
    };
    let expected = expect![[r#"
        first @ uid=first rv=1
        bad @ns uid=b rv=2 owner=v1/ConfigMap/=o(controller None, block Some(true)) owner=v1/ConfigMap/owner=(controller None, block Some(true)) owner=v1/ConfigMap/owner=p(controller None, block Some(true)) finalizer= finalizer=foregroundDeletion malformed: its metadata has text that is not valid UTF-8
        last @ uid=last rv=1
        end rv=9 continue=
    "#]];
    expected.assert_eq(&list_text(Format::Protobuf, with_invalid_bytes(list_around(&bad))));
    let json = json!({"kind": "PartialObjectMetadataList", "metadata": {"resourceVersion": "9"}, "items": [
        {"metadata": {"name": "first", "uid": "first", "resourceVersion": "1"}},
        {"metadata": {"name": "bad", "namespace": "ns", "uid": "b", "resourceVersion": "2",
            "finalizers": ["~", "foregroundDeletion"], "ownerReferences": [
            {"apiVersion": "v1", "kind": "ConfigMap", "name": "ow~er", "uid": "o", "blockOwnerDeletion": true},
            {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "~", "blockOwnerDeletion": true},
            {"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "p", "blockOwnerDeletion": true}]}},
        {"metadata": {"name": "last", "uid": "last", "resourceVersion": "1"}}]});
    let json = json.to_string();
    expected.assert_eq(&list_text(Format::Json, with_invalid_bytes(json.clone().into_bytes())));
    expected.assert_eq(&list_text(Format::Json, json.replace('~', "\\ud800")));
    let event = encode::watch_frame("ADDED", &encode::partial_object_metadata(&bad));
    expect![[r#"
        added bad @ns uid=b rv=2 owner=v1/ConfigMap/=o(controller None, block Some(true)) owner=v1/ConfigMap/owner=(controller None, block Some(true)) owner=v1/ConfigMap/owner=p(controller None, block Some(true)) finalizer= finalizer=foregroundDeletion malformed: its metadata has text that is not valid UTF-8
        end
    "#]]
    .assert_eq(&watch_text(Format::Protobuf, with_invalid_bytes(event)));
}

/// An object whose name is not valid UTF-8 must not fail the list. Such names can occur, because the API server accepts
/// almost any name for a Role.
#[test]
fn s9_object_with_invalid_name_is_listed() {
    let bad = EncodeMeta {
        name: "r~le",
        namespace: "n~",
        uid: "u~",
        resource_version: "~",
        ..EncodeMeta::default()
    };
    expect![[r#"
        first @ uid=first rv=1
        r\xffle @n\xff uid=u\xff rv=\xff malformed: its metadata has text that is not valid UTF-8
        last @ uid=last rv=1
        end rv=9 continue=
    "#]]
    .assert_eq(&list_text(Format::Protobuf, with_invalid_bytes(list_around(&bad))));
}

#[test]
fn s9_too_many_finalizers_affect_one_object() {
    let uid = uuid(1);
    let owners = [owner("n", &uid)];
    let mut finalizers = vec!["a"; 500_000];
    finalizers.extend(["foregroundDeletion", "orphan", "orphan"]);
    let bad = EncodeMeta {
        name: "bad",
        uid: "b",
        owner_references: &owners,
        finalizers: &finalizers,
        ..EncodeMeta::default()
    };
    let mut seen = Vec::new();
    read_list(Format::Protobuf, &list_around(&bad)[..], None, &mut |meta| {
        let has = ["foregroundDeletion", "orphan"].map(|ours| meta.finalizers.contains(&ours));
        seen.push((meta.name.to_owned(), meta.malformed, has, meta.owner_references.len()));
        assert!(meta.finalizers.len() < 40_000);
        ControlFlow::Continue(())
    })
    .unwrap();
    let too_large = Some(Malformed::TooLarge);
    let whole = |name: &str| (name.to_owned(), None, [false; 2], 0);
    assert_eq!(seen, [whole("first"), ("bad".to_owned(), too_large, [true; 2], 1), whole("last")]);
    // The name and UID must be read even if they follow the finalizers, as they do in a custom resource (sorted keys).
    let json = json!({"metadata": {"finalizers": finalizers, "name": "bad", "uid": "b"}}).to_string();
    let bad = read_object(Format::Json, json.as_bytes()).unwrap();
    assert_eq!((bad.uid.as_str(), bad.name.as_str(), bad.malformed), ("b", "bad", too_large));
}

/// The object has 100,000 owner references, most with bogus UIDs. The references with UUIDs must be kept.
#[test]
fn s9_real_owners_survive_too_many_references() {
    let uids: Vec<String> =
        (0..100_000).map(|n| if n % 1_000 == 999 { uuid(n) } else { format!("{n:x}") }).collect();
    let object = round_trip("bad", &uids.iter().map(|uid| owner("n", uid)).collect::<Vec<_>>());
    assert_eq!((object.uid.as_str(), object.malformed), ("b", Some(Malformed::TooLarge)));
    let kept: Vec<&str> = object.owner_references.iter().map(|owner| owner.uid.as_str()).collect();
    let real: Vec<&str> = uids.iter().map(String::as_str).filter(|uid| uid.len() == 36).collect();
    assert_eq!(kept, real);
    assert!(object.owner_references.iter().all(|owner| owner.block_owner_deletion == Some(true)));
}

#[test]
fn f3_s9_huge_owner_uid_is_not_kept() {
    for (length, kept, malformed) in [(512, 512, None), (513, 0, Some(Malformed::TooLarge))] {
        let object = round_trip("a", &[owner("n", &"u".repeat(length))]);
        assert_eq!((object.owner_references[0].uid.len(), object.malformed), (kept, malformed));
    }
}

#[test]
fn f3_s9_huge_names_are_not_kept() {
    let huge = "n".repeat(7_001);
    let object = round_trip(&huge, &[owner(&huge, "o")]);
    assert_eq!((object.name, object.malformed), ("n".repeat(100) + "%...", Some(Malformed::TooLarge)));
    assert_eq!((&*object.owner_references[0].name, &*object.owner_references[0].uid), ("", "o"));
}

/// About 30,000 owner references with real UIDs fit into etcd's limit of 1.5 MiB. The decoder must keep all of them.
#[test]
fn s9_largest_storable_owner_list_is_read() {
    let uids: Vec<String> = (0..30_000).map(uuid).collect();
    let owners: Vec<_> = uids.iter().map(|uid| owner("n", uid)).collect();
    let object = round_trip("full", &owners);
    assert_eq!((object.owner_references.len(), object.malformed), (30_000, None));
}

#[test]
fn s9_wrong_type_affects_one_object() {
    let items = [
        json!({"metadata": {"uid": "a", "name": 1, "finalizers": "x", "ownerReferences": {}, "annotations": []}}),
        json!({"metadata": {"uid": "b", "finalizers": [1, null, "f"], "ownerReferences": [
            "x", {"uid": "o", "blockOwnerDeletion": "yes", "name": ["n"]}]}}),
        json!({"metadata": {"uid": "c"}}),
    ];
    let list = json!({"items": items, "metadata": {"resourceVersion": "9"}}).to_string();
    expect![[r#"
         @ uid=a rv= malformed: its metadata has a field of the wrong type
         @ uid=b rv= owner=//=o(controller None, block Some(true)) finalizer= finalizer= finalizer=f malformed: its metadata has a field of the wrong type
         @ uid=c rv=
        end rv=9 continue=
    "#]]
    .assert_eq(&list_text(Format::Json, list));
    // Wrong types in protobuf: the name (field 1) becomes a varint, and the finalizer (field 14) a fixed64.
    let object = EncodeMeta { name: "x", uid: "b", finalizers: &["1234567"], ..EncodeMeta::default() };
    let mut damaged = encode::partial_object_metadata_list(&[object], "9", "", None);
    let (name, finalizer) = (position(&damaged, b"\x0a\x01x"), position(&damaged, b"\x72\x071234567"));
    // Encode the varint in two bytes, so that the field keeps its size and the lengths of the enclosing messages stay
    // valid.
    damaged[name..name + 3].copy_from_slice(b"\x08\x81\x00");
    damaged[finalizer] = 0x71;
    expect![[r#"
         @ uid=b rv= finalizer= malformed: its metadata has a field of the wrong type
        end rv=9 continue=
    "#]]
    .assert_eq(&list_text(Format::Protobuf, damaged));
}

#[test]
fn s9_damaged_keys_affect_one_object() {
    let bad = r#"{"metadata":{"name":"a","uid":"u","name":"b","\ud800":1,"ownerReferences":[{"uid":"o","\ud800":2}]}}"#;
    let list =
        format!(r#"{{"metadata":{{"resourceVersion":"9"}},"items":[{bad},{{"metadata":{{"uid":"v"}}}}]}}"#);
    expect![[r#"
        b @ uid=u rv= owner=//=o(controller None, block None)
         @ uid=v rv=
        end rv=9 continue=
    "#]]
    .assert_eq(&list_text(Format::Json, list));
}

/// An object without a UID must not fail the list. Calico's API server returns such an object
/// (`projectcalico-default-allow`).
#[test]
fn s9_object_without_uid_is_listed() {
    let none = EncodeMeta { name: "none", ..EncodeMeta::default() };
    let expected = expect![[r#"
        first @ uid=first rv=1
        none @ uid= rv=
        last @ uid=last rv=1
        end rv=9 continue=
    "#]];
    expected.assert_eq(&list_text(Format::Protobuf, list_around(&none)));
    let object =
        |name: &str, uid: &str| json!({"metadata": {"name": name, "uid": uid, "resourceVersion": "1"}});
    let items = [object("first", "first"), json!({"metadata": {"name": "none"}}), object("last", "last")];
    let list = json!({"items": items, "metadata": {"resourceVersion": "9"}}).to_string();
    expected.assert_eq(&list_text(Format::Json, list));
}

#[test]
fn huge_unwanted_content_is_skipped() {
    let huge = "x".repeat(3 * meta_buffer::METADATA_BYTES_MAX);
    let annotations = [("note", huge.as_str())];
    let meta = EncodeMeta { name: "a", annotations: &annotations, ..EncodeMeta::default() };
    // Encode `huge` as protobuf field 2, which follows the metadata in a full object.
    let rest = encode::nested(&[2], huge.as_bytes());
    let object = encode::full_object(&EncodeMeta { kind: "ConfigMap", ..meta }, &rest);
    assert_eq!(read_object(Format::Protobuf, &object[..]).unwrap().name, "a");
    let object = json!({"metadata": {"name": "a", "annotations": {"note": huge}}}).to_string();
    assert_eq!(read_object(Format::Json, object.as_bytes()).unwrap().name, "a");
}

#[test]
fn sink_can_stop_the_list() {
    let items = [EncodeMeta { name: "a", ..EncodeMeta::default() }; 3];
    let protobuf = encode::partial_object_metadata_list(&items, "1", "", None);
    let json = json!({"items": [{"metadata": {}}, {"metadata": {}}], "metadata": {"resourceVersion": "1"}});
    for (format, body) in [(Format::Protobuf, protobuf), (Format::Json, json.to_string().into_bytes())] {
        let mut calls = 0;
        let result = read_list(format, &body[..], None, &mut |_| {
            calls += 1;
            ControlFlow::Break(())
        });
        assert!(matches!(result, Err(WireError::Stopped)), "{result:?}");
        assert_eq!(calls, 1);
    }
}

#[test]
fn the_format_follows_the_content_type() {
    let format = Format::from_content_type;
    assert_eq!(format("application/vnd.kubernetes.protobuf;stream=watch"), Some(Format::Protobuf));
    assert_eq!(format("application/JSON; charset=utf-8"), Some(Format::Json));
    assert_eq!(format("text/html"), None);
    assert_eq!(format(""), None);
}

//! Tests of reading fields besides the metadata, such as `status.conditions`, from JSON objects.

use expect_test::expect;
use serde_json::json;

use crate::wire::fields::FIELD_BYTES_MAX;
use crate::wire::*;

fn fields(paths: &[&str]) -> Fields {
    Fields::new(paths.iter().map(|path| path.split('.'))).unwrap()
}

fn decode(paths: &[&str], body: &str) -> (ObjectMeta, Vec<Field>) {
    read_object_fields(Format::Json, body.as_bytes(), Some(&fields(paths))).unwrap()
}

/// Formats one `path = value` line for each field.
fn lines(fields: &Fields, values: &[Field]) -> String {
    let line = |(path, value): (&Vec<String>, &Field)| match value {
        Field::Value(value) => format!("{} = {value}\n", path.join(".")),
        other => format!("{} = {other:?}\n", path.join(".")),
    };
    fields.paths().iter().zip(values).map(line).collect()
}

fn read(paths: &[&str], body: &str) -> String {
    let (meta, values) = decode(paths, body);
    format!("{} uid={}\n{}", meta.name, meta.uid, lines(&fields(paths), &values))
}

const JOB: &str = r#"{"kind":"Job","apiVersion":"batch/v1",
    "metadata":{"name":"backup","namespace":"ns","uid":"u","resourceVersion":"7","creationTimestamp":"2026-01-01T00:00:00Z",
        "labels":{"app":"x"},"annotations":{"example.com/protect":"true","note":"n"},"finalizers":["f"]},
    "spec":{"template":{"spec":{"containers":[{"status":{"conditions":["not these"]}}]}},"ttlSecondsAfterFinished":60},
    "status":{"conditions":[{"type":"Complete","status":"True","lastTransitionTime":"2026-01-01T00:01:00Z"}],"succeeded":1}}"#;

#[test]
fn t1_the_fields_of_a_job() {
    let paths = [
        "status.conditions",
        "spec.ttlSecondsAfterFinished",
        "metadata.annotations.example_com",
        "metadata.creationTimestamp",
        "metadata.labels",
        "spec.suspend",
    ];
    expect![[r#"
        backup uid=u
        status.conditions = [{"lastTransitionTime":"2026-01-01T00:01:00Z","status":"True","type":"Complete"}]
        spec.ttlSecondsAfterFinished = 60
        metadata.annotations.example_com = Absent
        metadata.creationTimestamp = "2026-01-01T00:00:00Z"
        metadata.labels = {"app":"x"}
        spec.suspend = Absent
    "#]]
    .assert_eq(&read(&paths, JOB));
    let protect = Fields::new([["metadata", "annotations", "example.com/protect"]]).unwrap();
    let (meta, values) = read_object_fields(Format::Json, JOB.as_bytes(), Some(&protect)).unwrap();
    assert_eq!(values, [Field::Value("true".into())]);
    assert_eq!(meta.finalizers, ["f"]);
}

#[test]
fn one_path_may_extend_another() {
    let paths =
        ["status.state", "status.state.phase", "status.state.phase.x", "status.state.phase", "status"];
    let body = r#"{"metadata":{"name":"a"},"status":{"state":{"phase":"Completed","none":null},"n":1}}"#;
    expect![[r#"
        a uid=
        status.state = {"none":null,"phase":"Completed"}
        status.state.phase = "Completed"
        status.state.phase.x = Absent
        status.state.phase = "Completed"
        status = {"n":1,"state":{"none":null,"phase":"Completed"}}
    "#]]
    .assert_eq(&read(&paths, body));
    let huge =
        json!({"metadata": {}, "status": {"state": {"phase": "x".repeat(FIELD_BYTES_MAX)}}}).to_string();
    let (_, values) = decode(&paths, &huge);
    assert_eq!(values.iter().filter(|value| **value == Field::TooLarge).count(), 4, "all but phase.x");
}

#[test]
fn last_duplicate_key_wins_after_unescaping() {
    let found = [
        r#"{"b":1,"b":2}"#,
        r#"{"b":1,"b":null}"#,
        r#"{"b":1},"a":{"c":2}"#,
        r#"{"b":1},"a":[]"#,
        r#"[{"b":1}]"#,
        r#""b""#,
        "null",
        r#"{"\u0062":"\ud83d\ude00"}"#,
        r#"{"B":1,"b\u0000":2,"b ":3,"\\u0062":4}"#,
    ]
    .map(|a| format!("{a}: {:?}\n", decode(&["a.b"], &format!(r#"{{"metadata":{{}},"a":{a}}}"#)).1[0]));
    expect![[r#"
        {"b":1,"b":2}: Value(Number(2))
        {"b":1,"b":null}: Absent
        {"b":1},"a":{"c":2}: Absent
        {"b":1},"a":[]: Absent
        [{"b":1}]: Absent
        "b": Absent
        null: Absent
        {"\u0062":"\ud83d\ude00"}: Value(String("😀"))
        {"B":1,"b\u0000":2,"b ":3,"\\u0062":4}: Absent
    "#]]
    .assert_eq(&found.concat());
}

#[test]
fn too_large_field_affects_no_other() {
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    let text = "x".repeat(FIELD_BYTES_MAX - 2);
    for (value, is_too_large) in [
        (format!("\"{text}\""), false),
        (format!("\"{text}x\""), true),
        (nested(100), false),
        (nested(9_000), true),
    ] {
        let body = format!(r#"{{"metadata":{{"name":"a"}},"a":{{"a":1,"b":{value},"c":3}}}}"#);
        let (meta, values) = decode(&["a.a", "a.b", "a.c"], &body);
        assert_eq!((&values[0], &values[2]), (&Field::Value(1.into()), &Field::Value(3.into())));
        assert_eq!((meta.name.as_str(), values[1] == Field::TooLarge), ("a", is_too_large));
    }
}

#[test]
fn large_unrequested_fields_are_skipped_within_a_limit() {
    let object = |bytes: u64| {
        let head = &br#"{"metadata":{"name":"a"},"spec":{"template":""#[..];
        let tail = &br#"","ttlSecondsAfterFinished":5},"status":{}}"#[..];
        let body = head.chain(io::repeat(b'x').take(bytes)).chain(tail);
        read_object_fields(Format::Json, body, Some(&fields(&["spec.ttlSecondsAfterFinished"])))
    };
    assert_eq!(object(60 << 20).unwrap().1, [Field::Value(5.into())]);
    let error = object(300 << 20).unwrap_err().to_string();
    assert!(error.starts_with("an object of more bytes than any server sends (after 67108"), "{error}");
}

#[test]
fn s3_incomplete_lists_of_full_objects_are_errors() {
    let list = |body: &str| {
        let mut text = String::new();
        let fields = fields(&["status.phase"]);
        let end = read_list(Format::Json, body.as_bytes(), Some(&fields), &mut |meta| {
            text += &format!("{} {}", meta.name, lines(&fields, meta.fields));
            ControlFlow::Continue(())
        });
        match end {
            Ok(end) => format!("{text}end rv={}\n", end.resource_version),
            Err(error) => format!("{text}error: {error}\n"),
        }
    };
    let results = [
        // Field values must not leak from one object into the next.
        r#"{"kind":"JobList","metadata":{"resourceVersion":"9"},"items":[
            {"metadata":{"name":"a","uid":"u"},"status":{"phase":"Completed"}},{"status":{},"metadata":{"name":"b","uid":"v"}},
            {"metadata":{"name":"c","uid":"w"}}]}"#,
        r#"{"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"a","uid":"u"}},{"metadata":{"name":"b"}}]}"#,
        r#"{"metadata":{"resourceVersion":"9"},"items":[{"status":{"phase":"Completed"}}]}"#,
        r#"{"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"a","uid":"u"},"status":{"phase":"Comp"#,
        r#"{"metadata":{"resourceVersion":"9"}}"#,
        r#"{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","metadata":{"resourceVersion":"9"},"items":[]}"#,
        r#"{"kind":"Status","apiVersion":"v1","code":404,"reason":"NotFound","message":"gone"}"#,
    ]
    .map(list)
    .concat();
    expect![[r#"
        a status.phase = "Completed"
        b status.phase = Absent
        c status.phase = Absent
        end rv=9
        a status.phase = Absent
        b status.phase = Absent
        end rv=9
        error: an object without metadata (after 77 bytes)
        error: the body is truncated (after 103 bytes)
        error: a list without items (after 36 bytes)
        error: metadata only, but fields were requested (after 112 bytes)
        error: the server answered 404 NotFound: gone
    "#]]
    .assert_eq(&results);
}

#[test]
fn s5_watch_events_have_their_own_fields() {
    let body = concat!(
        r#"{"type":"ADDED","object":{"metadata":{"name":"a","uid":"u"},"status":{"phase":"Running"}}}"#,
        r#"{"object":{"status":{"phase":"Completed"},"metadata":{"uid":"u","name":"a"}},"type":"MODIFIED"}"#,
        r#"{"type":"MODIFIED","object":{"metadata":{"name":"a","uid":"u"}}}"#,
        r#"{"type":"DELETED","object":{"metadata":{"name":"a","uid":"u"},"status":{"phase":"Failed"}}}"#,
        r#"{"type":"BOOKMARK","object":{"metadata":{"resourceVersion":"9"},"status":{"phase":"x"}}}"#,
        r#"{"type":"ADDED","object":{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":{"name":"b","uid":"v"}}}"#,
    );
    let fields = fields(&["status.phase"]);
    let mut watch = WatchReader::new(Format::Json, body.as_bytes(), Some(fields.clone()));
    let mut results = String::new();
    let error = loop {
        let event = watch.next(|event| match event {
            WireEvent::Added(meta) | WireEvent::Modified(meta) | WireEvent::Deleted(meta) => {
                format!("{} {}", meta.name, lines(&fields, meta.fields))
            }
            other => format!("{other:?}\n"),
        });
        match event {
            Ok(event) => results += &event.expect("the last event is an error"),
            Err(error) => break error,
        }
    };
    results += &format!("error: {error}\n");
    expect![[r#"
        a status.phase = "Running"
        a status.phase = "Completed"
        a status.phase = Absent
        a status.phase = "Failed"
        Bookmark("9")
        error: metadata only, but fields were requested (after 550 bytes)
    "#]]
    .assert_eq(&results);
}

#[test]
fn fields_require_json() {
    let fields = fields(&["status.phase"]);
    let refused = "protobuf, but fields were requested, which need JSON (after 0 bytes)";
    let body = b"k8s\0\x0a\x00\x12\x00\x1a\x00\x22\x00";
    let error = read_object_fields(Format::Protobuf, &body[..], Some(&fields)).unwrap_err();
    assert_eq!(error.to_string(), refused);
    let list =
        read_list(Format::Protobuf, &body[..], Some(&fields), &mut |_| panic!("an object")).unwrap_err();
    assert_eq!(list.to_string(), refused);
    let event = WatchReader::new(Format::Protobuf, &body[..], Some(fields.clone())).next(|_| ()).unwrap_err();
    assert_eq!(event.to_string(), refused);
}

#[test]
fn r7_invalid_field_paths() {
    let refused = |path: &str| {
        let path: Vec<&str> = if path.is_empty() { Vec::new() } else { path.split('.').collect() };
        format!("{}\n", Fields::new([path]).unwrap_err())
    };
    let long = vec!["a"; 17].join(".");
    let results = ["", "a..b", &long, "metadata", "metadata.name", "metadata.ownerReferences.0", "kind"]
        .map(refused)
        .concat()
        + &Fields::new(vec![["a"]; 17]).unwrap_err()
        + "\n"
        + &Fields::new(Vec::<[&str; 1]>::new()).unwrap_err();
    expect![[r#"
        the path [] must have 1 to 16 keys, none of them empty
        the path ["a", "", "b"] must have 1 to 16 keys, none of them empty
        the path ["a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a", "a"] must have 1 to 16 keys, none of them empty
        metadata is read for every object and cannot be requested
        metadata.name is read for every object and cannot be requested
        metadata.ownerReferences.0 is read for every object and cannot be requested
        kind is read for every object and cannot be requested
        17 fields are requested; the limit is 1 to 16
        0 fields are requested; the limit is 1 to 16"#]]
    .assert_eq(&results);
}

#[test]
fn f3_owner_references_can_be_skipped() {
    let body = r#"{"metadata":{"ownerReferences":[{"name":"o","uid":"o"}],"name":"a","uid":"1","finalizers":["orphan"]}}"#;
    let read = |parts| read_object_parts(Format::Json, body.as_bytes(), parts).unwrap().0;
    let mut whole = read(Parts::Metadata);
    assert_eq!(whole.owner_references.drain(..).count(), 1);
    assert_eq!(read(Parts::WithoutOwners), whole);
}

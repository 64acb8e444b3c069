//! A fuzz target which checks that a malformed object does not affect the other objects in its list (S9).

use std::fmt::Write as _;

use gc_client::wire::Format;

use super::wire::{list, same_in_pieces};
use super::{ByteSource, Memory, Target, ensure};
use crate::encode::nested;

/// Fuzzes the metadata of the second object in a list of three.
pub(super) const MALFORMED: Target = Target {
    name: "malformed",
    promise: "random metadata of one object changes neither the other objects of its list nor the list itself",
    corpus: || {
        (0..12_u8)
            .map(|seed| (0..200_u8).map(|n| n.wrapping_mul(2 * seed + 3) ^ seed << 3).collect())
            .collect()
    },
    words: &[b"\xff\xfe", b"\0\0\0\0", b"\x0d\x0d\x0d", b"\x04\x02\x01"],
    memory: Memory { fixed_bytes: 1 << 20, per_input_byte: 2_000 },
    check,
};

fn check(input: &[u8]) -> Result<String, String> {
    let protobuf = protobuf_list(&metadata_in_protobuf(&mut ByteSource::new(input)));
    let json = format!(
        r#"{{"kind":"PodList","metadata":{{"resourceVersion":"9"}},"items":[{{"metadata":{{"uid":"first"}}}},{{"metadata":{}}},{{"metadata":{{"uid":"last"}}}}]}}"#,
        metadata_in_json(&mut ByteSource::new(input))
    );
    let mut outcome = String::new();
    for (format, body) in [(Format::Protobuf, &protobuf[..]), (Format::Json, json.as_bytes())] {
        let (objects, end) = same_in_pieces(body, |reader| list(format, reader))?;
        let version = end.map(|end| end.resource_version);
        ensure(version.as_deref() == Ok("9"), || format!("{format:?}: the list ends with {version:?}"))?;
        let [first, middle, last] = &objects[..] else {
            return Err(format!("{format:?}: {} objects and not three", objects.len()));
        };
        let uids = [first, middle, last].map(|object| object.uid.as_str());
        ensure(uids == ["first", "u", "last"], || format!("{format:?}: the objects are {uids:?}"))?;
        ensure(first.malformed.or(last.malformed).is_none(), || format!("{format:?}: another is malformed"))?;
        let _ =
            write!(outcome, "{format:?} {:?} {} ", middle.malformed, middle.owner_references.len().min(3));
    }
    Ok(outcome)
}

/// Encodes a `PartialObjectMetadataList` with three objects: a valid one, one with the given `metadata`, and another
/// valid one.
fn protobuf_list(metadata: &[u8]) -> Vec<u8> {
    let item = |metadata: &[u8]| nested(&[2, 1], metadata);
    let list_metadata = nested(&[1, 2], b"9");
    let list =
        [list_metadata, item(&nested(&[5], b"first")), item(metadata), item(&nested(&[5], b"last"))].concat();
    let kind = [nested(&[1], b"meta.k8s.io/v1"), nested(&[2], b"PartialObjectMetadataList")].concat();
    [&b"k8s\0"[..], &nested(&[1], &kind), &nested(&[2], &list)].concat()
}

fn varint(mut value: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while value >= 0x80 {
        bytes.push((value & 0x7f) as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}

fn metadata_in_protobuf(dice: &mut ByteSource<'_>) -> Vec<u8> {
    let mut metadata = nested(&[5], b"u");
    while !dice.is_empty() {
        let number = 1 + dice.byte() % 20;
        if number != 5 {
            metadata.extend(any_field(dice, number, 1));
        }
    }
    metadata
}

/// Generates a protobuf field with a random wire type and content. Field 13 (`ownerReferences`) usually gets random
/// nested fields.
fn any_field(dice: &mut ByteSource<'_>, number: u8, depth: u8) -> Vec<u8> {
    let tag = u64::from(number) << 3;
    match dice.below(8) {
        0 => [varint(tag), varint(u64::MAX >> (dice.byte() & 63))].concat(),
        1 => [varint(tag | 1), vec![dice.byte(); 8]].concat(),
        2 => [varint(tag | 5), vec![dice.byte(); 4]].concat(),
        _ if number == 13 && depth > 0 => {
            let fields = (0..dice.below(7)).map(|_| {
                let number = 1 + dice.byte() % 9;
                any_field(dice, number, depth - 1)
            });
            let fields: Vec<u8> = fields.collect::<Vec<_>>().concat();
            nested(&[number], &fields)
        }
        _ => {
            let text: Vec<u8> = (0..dice.below(9)).map(|_| dice.byte()).collect();
            nested(&[number], &text)
        }
    }
}

fn metadata_in_json(dice: &mut ByteSource<'_>) -> String {
    const KEYS: [&str; 8] = [
        "name",
        "namespace",
        "resourceVersion",
        "deletionTimestamp",
        "annotations",
        "finalizers",
        "ownerReferences",
        "newer",
    ];
    let mut metadata = r#"{"uid":"u""#.to_owned();
    while !dice.is_empty() {
        let key = dice.pick(&KEYS).unwrap_or_default();
        let _ = write!(metadata, r#","{key}":{}"#, any_value(dice, 3));
    }
    metadata + "}"
}

/// A random JSON value of any type. Objects in it use the keys of an owner reference.
fn any_value(dice: &mut ByteSource<'_>, depth: u8) -> String {
    const VALUES: [&str; 10] = [
        "null",
        "true",
        "false",
        "-1",
        "1.5e9",
        r#""""#,
        r#""orphan""#,
        r#""\ud800""#,
        r#""\udc00\ud800\n""#,
        r#""\u0000""#,
    ];
    const KEYS: [&str; 6] = ["apiVersion", "kind", "name", "uid", "blockOwnerDeletion", "controller"];
    match dice.below(4) {
        0 if depth > 0 => {
            let values: Vec<String> = (0..dice.below(5)).map(|_| any_value(dice, depth - 1)).collect();
            format!("[{}]", values.join(","))
        }
        1 if depth > 0 => {
            let member = |dice: &mut ByteSource<'_>| {
                let key = dice.pick(&KEYS).unwrap_or_default();
                format!(r#""{key}":{}"#, any_value(dice, depth - 1))
            };
            let members: Vec<String> = (0..dice.below(5)).map(|_| member(dice)).collect();
            format!("{{{}}}", members.join(","))
        }
        _ => dice.pick(&VALUES).unwrap_or_default().to_owned(),
    }
}

//! The files of a trash, and the decisions of gc-trash about them.
#![cfg(test)]

use std::fs;
use std::path::Path;

use gc_trash::{Entry, Gap, Limits, State};
use gc_trash_store::{Error, PrivateKey, PublicKey, Store, read_index, read_segment};
use serde_json::json;
use tempfile::TempDir;

const LIMITS: Limits = Limits { age_s: 1_000_000, bytes: 128 << 10 };

fn contents(directory: &Path, key: &PrivateKey) -> String {
    let segments = read_index(directory).unwrap().segments;
    let frames = segments.iter().flat_map(|segment| read_segment(directory, &segment.file_name()).unwrap());
    frames.map(|frame| String::from_utf8(key.open(&frame).unwrap()).unwrap()).collect()
}

#[test]
fn format_1_keeps_opening() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/format-1");
    let key = PrivateKey::parse(&fs::read_to_string(directory.join("test-key")).unwrap()).unwrap();
    let lines = contents(&directory, &key);
    let entries: Vec<Entry<'_>> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(
        entries
            .iter()
            .any(|it| it.kind == "DELETED" && it.object.get().contains(r#""password":"aHVudGVyMg==""#))
    );
    assert!(0 < read_index(&directory).unwrap().state.cursors["secrets"].version);
}

#[test]
fn churn_drops_only_its_own_entries() {
    let (directory, key) = (TempDir::new().unwrap(), PrivateKey::generate());
    let mut store = Store::open(directory.path(), LIMITS, 0).unwrap();
    store.append(&key.public(), "shop", b"accident ", 1).unwrap();
    for hour in 1..10 {
        store.append(&key.public(), "ci", hour.to_string().as_bytes(), hour * 3_600).unwrap();
        store.commit(hour * 3_600).unwrap();
    }
    assert_eq!(contents(directory.path(), &key), "accident 789");
    assert_eq!(
        read_index(directory.path()).unwrap().state.gaps,
        [Gap::of_bucket("ci", 3_599, 7 * 3_600, "the trash was full")]
    );
    store.commit(2_000_000).unwrap();
    assert_eq!((contents(directory.path(), &key), store.state.gaps), (String::new(), Vec::new()));
}

#[test]
fn half_a_line_hides_no_other_entry() {
    let (directory, key) = (TempDir::new().unwrap(), PrivateKey::generate());
    for entry in ["a", "b"] {
        let mut store = Store::open(directory.path(), LIMITS, 5).unwrap();
        assert!(matches!(Store::open(directory.path(), LIMITS, 5), Err(Error::InUse(_))));
        store.append(&key.public(), "shop", entry.as_bytes(), 5).unwrap();
        store.commit(5).unwrap();
        let file = directory.path().join("shop_5_0.trash");
        fs::write(&file, fs::read_to_string(&file).unwrap() + "half").unwrap();
    }
    assert_eq!(contents(directory.path(), &key), "ab");
}

#[test]
fn later_format_and_other_files_are_refused() {
    let directory = TempDir::new().unwrap();
    fs::write(directory.path().join("state.json"), r#"{"format": 2}"#).unwrap();
    assert!(matches!(Store::open(directory.path(), LIMITS, 0), Err(Error::Format(2))));
    fs::write(directory.path().join("a_1_0.trash"), "").unwrap();
    assert!(["state.json", "./a_1_0.trash"].iter().all(|name| read_segment(directory.path(), name).is_err()));
}

#[test]
fn secret_with_data_gets_no_new_key() {
    let filled = PrivateKey::complete(&json!({})).unwrap();
    assert_eq!(PublicKey::of_secret(&filled), Some(PrivateKey::of_secret(&filled).unwrap().public()));
    assert_eq!(PrivateKey::complete(&json!({"data": filled["data"]})), Some(filled));
    assert_eq!(PrivateKey::complete(&json!({"data": {"password": "YQ=="}})), None);
}

#[test]
fn no_gap_is_forgotten() {
    let mut state = State::new(0);
    (0..500).for_each(|number| {
        state.add_gap(Gap::of_resource(&number.to_string(), number * 10, number * 10, "x"));
    });
    let is_covered = |number: i64| {
        let has_name = |gap: &Gap| gap.resources.is_empty() || gap.resources.contains(&number.to_string());
        state.gaps.iter().any(|gap| gap.overlaps(number * 10, number * 10) && has_name(gap))
    };
    assert!(state.gaps.len() <= 100 && (0..500).all(is_covered));
}

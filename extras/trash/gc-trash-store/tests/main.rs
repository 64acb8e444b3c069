//! The files of a trash, and the decisions of gc-trash about them.
#![cfg(test)]

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::Path;

use gc_trash::{Entry, Gap, Limits, Query, Segment, State};
use gc_trash_store::{Error, PrivateKey, PublicKey, Store, read_index, read_segment, search};
use serde_json::{Value, json};
use tempfile::TempDir;

const DAY_S: i64 = 86_400;
const WEEK: Limits = Limits { age_s: 7 * DAY_S, bytes: 1 << 30 };
const LIMITS: Limits = Limits { age_s: 1_000_000, bytes: 128 << 10 };

fn contents(directory: &Path, key: &PrivateKey) -> String {
    let segments = read_index(directory).unwrap().segments;
    let frames = segments.iter().flat_map(|segment| read_segment(directory, &segment.file_name()).unwrap());
    frames.map(|frame| String::from_utf8(key.open(&frame).unwrap()).unwrap()).collect()
}

fn entry(name: &str, owner: &str) -> Vec<u8> {
    let metadata = json!({"name": name, "uid": format!("uid-{name}"), "ownerReferences": [{"uid": owner}]});
    let object = json!({"kind": "Secret", "metadata": metadata});
    format!("{}\n", json!({"type": "DELETED", "after": 0, "time": 0, "object": object})).into_bytes()
}

/// The names of the objects in the frames that a search for these words returns, the newest file first.
fn found(directory: &Path, key: &PrivateKey, mut query: Query, words: &[&str]) -> Vec<String> {
    query.key = key.public().id();
    query.tags = key.public().tags(&words.iter().map(ToString::to_string).collect::<BTreeSet<_>>());
    let mut names = Vec::new();
    loop {
        let page = search(directory, &query).unwrap();
        for frame in page.files.iter().flat_map(|file| &file.frames) {
            for entry in serde_json::Deserializer::from_slice(&key.open(frame).unwrap()).into_iter::<Value>()
            {
                names.push(entry.unwrap()["object"]["metadata"]["name"].as_str().unwrap().to_owned());
            }
        }
        let Some(next) = page.next else { return names };
        query.before = Segment::parse(&next, 0);
    }
}

/// A key with known tags, because two words can have the same tag by chance.
fn fixed_key() -> PrivateKey {
    PrivateKey::parse(include_str!("format-1/test-key")).unwrap()
}

#[test]
fn search_selects_by_word_time_and_namespace() {
    let directory = TempDir::new().unwrap();
    let key = fixed_key();
    let mut store = Store::open(directory.path(), WEEK, 0).unwrap();
    store.append(&key.public(), "shop", &entry("early", "boss"), 10).unwrap();
    store.append(&key.public(), "ci", &entry("other", "nobody"), 20).unwrap();
    store.append(&key.public(), "shop", &entry("late", "boss"), 50_000).unwrap();
    let find = |query: &Query, words: &[&str]| found(directory.path(), &key, query.clone(), words);
    let mut all = Query::new(0, i64::MAX);
    assert_eq!(find(&all, &["Secret"]), ["other", "early", "late"]);
    assert_eq!(find(&all, &["late", "uid-other"]), ["other", "late"]);
    assert_eq!(find(&all, &["boss"]), ["early", "late"]);
    assert_eq!(find(&Query::new(40_000, i64::MAX), &[]), ["late"]);
    all.namespaces = Some(["ci".to_owned()].into());
    assert_eq!(find(&all, &[]), ["other"]);
    assert!(!fs::read_to_string(directory.path().join("shop_10_0.trash")).unwrap().contains("early"));
}

#[test]
fn pages_have_each_frame_once() {
    let directory = TempDir::new().unwrap();
    let key = fixed_key();
    let mut store = Store::open(directory.path(), WEEK, 0).unwrap();
    store.append(&key.public(), "shop", &entry("a", ""), 0).unwrap();
    let line = fs::read_to_string(directory.path().join("shop_0_0.trash")).unwrap();
    // A frame may end with spaces.
    let padded = line.replace('\n', &" ".repeat(1 << 20)) + "\n";
    for number in 0..5 {
        fs::write(directory.path().join(format!("shop_0_{number}.trash")), &padded).unwrap();
    }
    assert_eq!(found(directory.path(), &key, Query::new(0, 9), &[]).len(), 5);
}

#[test]
fn hourly_deletions_share_a_file_for_a_day() {
    let directory = TempDir::new().unwrap();
    let key = fixed_key();
    let mut store = Store::open(directory.path(), WEEK, 0).unwrap();
    for hour in 0..48 {
        store.append(&key.public(), "shop", &entry("a", ""), hour * 3_600).unwrap();
    }
    store.commit(48 * 3_600).unwrap();
    assert_eq!(read_index(directory.path()).unwrap().segments.len(), 2);

    // With a shorter limit, the second file seems to have expired, but its last entry has not.
    drop(store);
    let mut store = Store::open(directory.path(), Limits { age_s: 7_200, ..WEEK }, 0).unwrap();
    store.commit(48 * 3_600).unwrap();
    assert_eq!(read_index(directory.path()).unwrap().segments.len(), 1);
}

#[test]
fn clock_that_is_set_back_hides_no_entry() {
    let directory = TempDir::new().unwrap();
    let key = fixed_key();
    let mut store = Store::open(directory.path(), WEEK, 0).unwrap();
    for (name, time_s) in [("a", 100), ("b", 90), ("c", 500)] {
        store.append(&key.public(), "shop", &entry(name, ""), time_s).unwrap();
    }
    assert_eq!(found(directory.path(), &key, Query::new(400, 600), &[]), ["c"]);
}

#[test]
fn format_1_goes_on_as_format_2() {
    let directory = TempDir::new().unwrap();
    let key = fixed_key();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/format-1")).unwrap().flatten()
    {
        fs::copy(file.path(), directory.path().join(file.file_name())).unwrap();
    }
    let before = read_index(directory.path()).unwrap();
    let now_s = before.state.since_s + 600;
    let mut store = Store::open(directory.path(), WEEK, now_s).unwrap();
    store.append(&key.public(), "later", &entry("new", ""), now_s).unwrap();
    store.commit(now_s).unwrap();
    assert_eq!(read_index(directory.path()).unwrap().state, State { format: 2, ..before.state });
    let names = found(directory.path(), &key, Query::new(0, i64::MAX), &["new", "key"]);
    assert!(names.contains(&"new".into()) && names.contains(&"key".into()), "{names:?}");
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
    for day in 1..10 {
        store.append(&key.public(), "ci", day.to_string().as_bytes(), day * DAY_S).unwrap();
        store.commit(day * DAY_S).unwrap();
    }
    assert_eq!(contents(directory.path(), &key), "accident 789");
    assert_eq!(
        read_index(directory.path()).unwrap().state.gaps,
        [Gap::of_bucket("ci", DAY_S - 1, 7 * DAY_S, "the trash was full")]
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

/// A trash with one entry in the file `shop_5_0.trash`.
fn trash_with_entry(key: &PrivateKey) -> TempDir {
    let directory = TempDir::new().unwrap();
    let mut store = Store::open(directory.path(), WEEK, 5).unwrap();
    store.append(&key.public(), "shop", &entry("kept", "owner"), 5).unwrap();
    store.commit(5).unwrap();
    directory
}

#[test]
fn r7_oversized_file_is_named_and_read_partly() {
    let key = PrivateKey::generate();
    type Grow = fn(&mut fs::File);
    let grow: [(&str, Grow); 2] = [
        ("the limit of 64 MiB", |file| file.set_len(65 << 20).unwrap()),
        ("the limit of 100000 lines", |file| file.write_all(&[b'\n'; 100_000]).unwrap()),
    ];
    for (limit, grow) in grow {
        let directory = trash_with_entry(&key);
        grow(&mut fs::File::options().append(true).open(directory.path().join("shop_5_0.trash")).unwrap());

        let error = read_segment(directory.path(), "shop_5_0.trash").map(drop).unwrap_err().to_string();
        assert!(error.contains("shop_5_0.trash") && error.ends_with(limit), "{error}");
        let mut query = Query::new(0, 10);
        query.key = key.public().id();
        let file = &search(directory.path(), &query).unwrap().files[0];
        assert!(file.problem.as_ref().unwrap().contains(limit), "{:?}", file.problem);
        assert_eq!(key.open(&file.frames[0]), Some(entry("kept", "owner")));
        assert!(Store::open(directory.path(), WEEK, 6).unwrap().commit(6).is_ok());
    }
}

#[test]
fn r7_oversized_state_is_a_gap() {
    let key = PrivateKey::generate();
    let directory = trash_with_entry(&key);
    let path = directory.path().join("state.json");
    // Even with these spaces, it is valid JSON.
    fs::write(&path, fs::read_to_string(&path).unwrap() + &" ".repeat(32 << 20)).unwrap();

    let gaps = read_index(directory.path()).unwrap().state.gaps;
    assert!(gaps.iter().any(|gap| gap.reason.contains("state.json was damaged")), "{gaps:?}");
    assert_eq!(contents(directory.path(), &key).into_bytes(), entry("kept", "owner"));
}

#[test]
fn later_format_and_other_files_are_refused() {
    let directory = TempDir::new().unwrap();
    fs::write(directory.path().join("state.json"), r#"{"format": 3}"#).unwrap();
    assert!(matches!(Store::open(directory.path(), LIMITS, 0), Err(Error::Format(3))));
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

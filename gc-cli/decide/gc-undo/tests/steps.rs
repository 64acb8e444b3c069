//! Runs the steps of an undo against sources that the tests write.

use gc_api::ApiResource;
use gc_undo::{
    Answer, Found, Gap, LiveStorage, NoChoice, Query, Records, Replay, Selection, Sources, Undo, Wanted,
    parse_choice, suggestions,
};
use serde_json::{Value, json};

const NOW_S: i64 = 1_800_000_000;

/// Knows the time of each deletion, and answers every query with all that it has.
struct Memory(Records);

impl Memory {
    /// Each line is `SECONDS_AGO KIND NAMESPACE/NAME [OWNER]`, the oldest first. The UID is the name with the age.
    fn new(lines: &str) -> Memory {
        let mut replay = Replay::default();
        for (position, line) in lines.lines().enumerate() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let (namespace, name) = words[2].split_once('/').unwrap_or_default();
            let time = jiff::Timestamp::from_second(NOW_S - words[0].parse::<i64>().unwrap()).unwrap();
            let metadata = json!({
                "namespace": namespace, "name": name, "uid": format!("{name}@{}", words[0]),
                "resourceVersion": (10 * position + 10).to_string(), "deletionTimestamp": time.to_string(),
                "ownerReferences": Vec::from_iter(words[3..].iter().map(|uid| json!({ "uid": uid }))),
            });
            replay.apply("DELETED", &json!({"apiVersion": "v1", "kind": words[1], "metadata": metadata}));
        }
        Memory(replay.finish().0)
    }

    fn answer(&self, query: &Query, known: &Records) -> Answer {
        let mut answer = Answer::default();
        answer.found.records = self.0.clone();
        match query {
            Query::Deleted(scope) => answer.found.records.retain(|_, record| scope.contains(record)),
            Query::Around(_) => answer.found.records.extend(known.clone()),
            _ => answer.found.records.clear(),
        }
        answer
    }
}

struct Past {
    server: Memory,
    trash: Option<Memory>,
    /// The list of this resource fails.
    failing: Option<&'static str>,
}

impl Past {
    fn new(lines: &str) -> Past {
        Past { server: Memory::new(lines), trash: None, failing: None }
    }
}

impl Sources for Past {
    fn ask_server(&self, query: &Query, known: &Records) -> Answer {
        let mut answer = self.server.answer(query, known);
        answer
            .found
            .gaps
            .extend(self.failing.map(|resource| (resource.into(), Gap::Failed("timeout".into()))));
        answer
    }

    fn ask_trash(&self, query: &Query) -> Option<Answer> {
        Some(self.trash.as_ref()?.answer(query, &Records::new()))
    }

    fn now_s(&self) -> i64 {
        NOW_S
    }
}

fn select(kind: &str, namespace: &str, name: &str) -> Selection {
    let resource =
        ApiResource { namespaced: !namespace.is_empty(), ..ApiResource::new("", "v1", kind, kind) };

    Selection {
        types: vec![Wanted::new(&resource, name)],
        namespace: namespace.into(),
        ..Selection::default()
    }
}

fn uids(objects: &[Value]) -> String {
    Vec::from_iter(objects.iter().map(gc_undo::uid_of)).join(" ")
}

/// An undo whose search has this result.
fn searched(selection: Selection, past: &Past, expected: Found) -> Undo {
    let mut undo = Undo::new(selection, NOW_S);
    assert_eq!(undo.search(past), expected);
    undo
}

/// Reads the members, and returns the UIDs of the objects for the file.
fn members(undo: &mut Undo, past: &Past) -> String {
    undo.read_members(past);
    let objects = undo.unsaved().unwrap();
    undo.mark_saved();
    uids(&objects)
}

const DAY: &str = "500 Secret shop/long-before
    34 Service shop/web
    33 Role /reader
    32 Secret blog/elsewhere
    31 Namespace /shop
    31 Secret shop/key
    30 Namespace /wiki";

#[test]
fn neighbors_are_near_in_time_and_place() {
    let past = Past::new(DAY);
    let mut undo = searched(select("Namespace", "", "shop"), &past, Found::Chosen);
    assert_eq!(members(&mut undo, &past), "shop@31 key@31");
    assert_eq!(uids(&undo.find_neighbors(&past).unwrap()), "reader@33 web@34");
    assert_eq!(undo.neighbors().unwrap().namespaces[0].id.name, "wiki");
    undo.accept_neighbors();
    assert_eq!(members(&mut undo, &past), "shop@31 reader@33 key@31 web@34");
    assert_eq!((undo.find_neighbors(&past), undo.unsaved()), (None, None));
}

#[test]
fn list_has_a_file_for_each_namesake() {
    let past = Past::new("90 Secret shop/key\n40 Secret shop/key\n39 Service shop/web\n20 Secret shop/other");
    let mut undo = searched(Selection::default(), &past, Found::Ambiguous);
    let files = undo.read_listed(&past);
    assert_eq!(uids(&files.latest), "other@20 key@40 web@39");
    assert_eq!(Vec::from_iter(files.earlier.into_keys()), [2]);
    let rows = undo.rows();
    assert_eq!(parse_choice("2-3", &rows), Err(NoChoice::SameName));
    assert_eq!(parse_choice("1, 3", &rows), Ok(vec![0, 2]));
    assert_eq!(parse_choice("All", &rows), Ok(vec![0, 1, 2]));
    for answer in ["0", "4", "2-1", "x", ","] {
        assert_eq!(parse_choice(answer, &rows), Err(NoChoice::Invalid), "{answer}");
    }
    // The first row is near, but the user has seen it.
    undo.choose(&[1, 2], 3);
    assert_eq!(members(&mut undo, &past), "key@40 web@39");
    assert_eq!(undo.find_neighbors(&past), None);
}

#[test]
fn trash_stands_in_for_the_server() {
    let trash = Memory::new("9000 ConfigMap shop/owner\n9000 Secret shop/key owner@9000");
    let past = Past { trash: Some(trash), ..Past::new("") };
    let mut undo = searched(select("ConfigMap", "shop", "owner"), &past, Found::Chosen);
    assert_eq!(members(&mut undo, &past), "owner@9000 key@9000");
    assert!(undo.history().only_in_trash.contains("owner@9000"));
}

#[test]
fn failed_list_is_a_gap_of_the_contents() {
    let past = Past { failing: Some("secrets"), ..Past::new("5 Namespace /shop") };
    let mut undo = searched(select("Namespace", "", "shop"), &past, Found::Chosen);
    undo.read_members(&past);
    assert!(undo.contents().has_gap() && undo.contents().empty_namespaces().len() == 1);
}

#[test]
fn best_fit_is_suggested() {
    let past = Past::new("9 Service blog/web\n8 Secret shop/web\n7 Secret shop/web-key");
    for (selection, expected) in [
        (select("Service", "shop", "web"), "web@9"),
        (select("ConfigMap", "shop", "web"), "web@8 web@9"),
        (select("ConfigMap", "shop", "key"), "web-key@7"),
        (select("ConfigMap", "shop", "we"), ""),
    ] {
        let undo = searched(selection, &past, Found::Nothing);
        assert_eq!(Vec::from_iter(suggestions(undo.history()).iter().map(|it| &*it.uid)).join(" "), expected);
    }
}

#[test]
fn volumes_come_before_any_search() {
    let offered = |selection: Selection, can_ask: bool| {
        let mut storage = LiveStorage::default();
        for (namespace, name, age_s) in [("shop", "data", 5), ("shop", "stuck", 9_000), ("blog", "other", 5)]
        {
            let claim = json!({"namespace": namespace, "name": name, "uid": name});
            let deleted = jiff::Timestamp::from_second(NOW_S - age_s).unwrap().to_string();
            storage.claims.push(json!({"metadata": {"uid": name, "deletionTimestamp": deleted}}));
            storage.volumes.push(json!({"metadata": {"uid": name}, "spec": {"claimRef": claim}}));
        }
        storage.volumes.push(
            json!({"metadata": {"uid": "used"}, "spec": {"claimRef": {"namespace": "shop", "uid": "1"}}}),
        );
        uids(&Undo::new(selection, NOW_S).to_retain_before_search(storage, can_ask))
    };
    assert_eq!(offered(Selection::default(), true), "data other");
    assert_eq!(offered(Selection::default(), false), "data other");
    assert_eq!(offered(select("Secret", "shop", "key"), true), "data");
    assert_eq!(offered(select("Secret", "shop", "data"), false), "");
    assert_eq!(offered(select("PersistentVolumeClaim", "shop", "data"), false), "data");
    assert_eq!(offered(select("Namespace", "", "blog"), false), "other");
}

#[test]
fn content_that_would_destroy_a_shared_copy_is_offered_too() {
    let mut storage = LiveStorage::default();
    let deleted = jiff::Timestamp::from_second(NOW_S - 5).unwrap().to_string();
    for name in ["shop", "blog"] {
        storage.namespaces.push(json!({"metadata": {"name": name, "deletionTimestamp": deleted}}));
    }
    for (uid, namespace, copy) in
        [("own", "shop", "a"), ("shared", "blog", "a"), ("unrelated", "blog", "b"), ("staying", "wiki", "a")]
    {
        let spec = json!({"deletionPolicy": "Delete", "volumeSnapshotRef": {"namespace": namespace}});
        storage
            .contents
            .push(json!({"metadata": {"uid": uid}, "spec": spec, "status": {"snapshotHandle": copy}}));
    }
    let contents = Undo::new(select("Namespace", "", "shop"), NOW_S).to_retain_before_search(storage, false);
    assert_eq!(uids(&contents), "own shared");
}

#[test]
fn earlier_helm_records_come_only_with_the_latest() {
    let mut past = Past::new(
        "500 Secret shop/sh.helm.release.v1.web.v1\n5 Secret shop/sh.helm.release.v1.web.v2\n5 Secret shop/sh.helm.release.v1.web.v3",
    );
    for record in past.server.0.values_mut() {
        let mut object = record.object().unwrap();
        let status = if record.id.name.ends_with("v3") { "deployed" } else { "superseded" };
        object["metadata"]["labels"] = json!({"owner": "helm", "name": "web", "status": status});
        record.set_object(&object);
    }
    let selection = Selection { release: Some("web".into()), ..Selection::default() };
    let saved = members(&mut searched(selection, &past, Found::Chosen), &past);
    assert_eq!(saved, "sh.helm.release.v1.web.v2@5 sh.helm.release.v1.web.v3@5");
}

#[test]
fn empty_namespace_hides_no_accident() {
    let past = Past::new("9 Role /a\n9 Namespace /preview\n9 Role /b\n2 Namespace /later");
    let undo = searched(Selection::default(), &past, Found::Ambiguous);
    let rows = Vec::from_iter(undo.rows().iter().map(|row| (&*row.headline().id.name, row.roots.len())));
    assert_eq!(rows, [("a", 2), ("later", 1), ("preview", 1)]);
}

//! R5b: the journal says why an object was deleted.

use gc_tests::sim::Request;
use serde_json::{Value, json};

use crate::process::{DEADLINE, eventually};
use crate::world::World;

const CHAIN: &str = "cm/top @ns\ncm/middle @ns owners=[cm/top]\ncm/bottom @ns owners=[cm/middle]";

fn journal(world: &World, query: &str) -> Vec<Value> {
    let (code, page) = world.daemon.page(&format!("/debug/journal?{query}"));
    assert_eq!(code, 200, "{page}");
    serde_json::from_str(&page).unwrap()
}

fn causes(entry: &Value) -> Vec<&str> {
    entry["causes"].as_array().unwrap().iter().filter_map(|cause| cause["name"].as_str()).collect()
}

#[test]
fn r5b_the_journal_explains_a_cascade() {
    let world = World::new(CHAIN);
    world.delete("cm/top @ns", "Background");
    let find = |world: &World| journal(world, "resource=configmaps&namespace=ns&name=bottom");
    // The watch event can arrive before the response to the DELETE, so wait for both.
    world.until("the last object is gone", |world| {
        find(world).first().is_some_and(|entry| entry["gone"] != "" && entry["answer"] != "")
    });
    let entry = find(&world).remove(0);
    assert_eq!((&entry["action"], &entry["answer"]), (&"delete".into(), &"accepted".into()));
    assert_eq!(causes(&entry), ["middle", "top"]);
    let audit_id = entry["auditId"].as_str().unwrap();
    assert_eq!(journal(&world, &format!("auditID={audit_id}")).first(), Some(&entry));
}

#[test]
fn r5c_the_journal_file_explains_deletions_before_a_restart() {
    let directory = tempfile::TempDir::new().unwrap();
    let path = directory.path().join("journal").display().to_string();
    let mut world = World::with(CHAIN, &["--journal-file", &path], |_| {});
    world.delete("cm/top @ns", "Background");
    eventually("the file has the last deletion", DEADLINE, || {
        std::fs::read_to_string(&path).ok()?.contains(r#""name":"bottom""#).then_some(())
    });
    world.restart();
    let entries = journal(&world, "resource=configmaps&namespace=ns&name=bottom");
    assert_eq!((entries.len(), &entries[0]["answer"]), (1, &"accepted".into()));
    assert_eq!(causes(&entries[0]), ["middle", "top"]);
}

#[test]
fn r5c_without_its_directory_the_journal_file_stops_nothing() {
    let world = World::with(CHAIN, &["--journal-file", "/missing/journal"], |_| {});
    world.delete("cm/top @ns", "Background");
    world.until("everything is deleted", |world| !world.show().contains("cm/"));
    world.until("the lost entries are counted", |world| {
        world.daemon.metric("gc_journal_file_lost_entries_total").is_some_and(|count| 3.0 <= count)
    });
    assert_eq!(world.daemon.log_count("--journal-file /missing/journal: "), 1);
}

#[test]
fn r5b_r4_dry_run_journal_explains_deletions_by_others() {
    let world = World::with(CHAIN, &["--dry-run"], |_| {});
    for name in ["top", "middle", "bottom"] {
        world.delete(&format!("cm/{name} @ns"), "Background");
    }
    world.until("all deletions are in the journal", |world| {
        let entries = journal(world, "name=bottom");
        entries.first().is_some_and(|entry| entry["gone"] != "" && causes(entry) == ["middle", "top"])
    });
}

#[test]
fn r5c_stored_journal_lists_its_deletions() {
    let file = crate::process::TempFile::new(include_str!("../stored/journal.jsonl"));
    let world = World::with("", &["--journal-file", &file.path], |_| {});
    let (code, page) =
        world.daemon.page("/debug/journal/deleted?since=2020-01-01T00:00:00Z&because=deployments/web");
    assert_eq!(code, 200, "{page}");
    let page: Value = serde_json::from_str(&page).unwrap();
    let names: Vec<&Value> = page["objects"].as_array().unwrap().iter().map(|it| &it["name"]).collect();
    assert_eq!(names[..3], ["web", "web-1", "web-1-a"]);
    assert_eq!((&page["causes"][0]["name"], &page["hasFile"]), (&"web".into(), &true.into()));
    // This object was held, and its line was written after a restart.
    let cause = &journal(&world, "name=s-1")[0]["causes"][0];
    assert_eq!((&cause["kind"], &cause["wasObserved"]), (&"ConfigMap".into(), &true.into()));
}

#[test]
fn r5b_invalid_parameters_of_deleted_are_named() {
    let world = World::new("");
    for query in ["since=yesterday", "limit=-1", "continue=x", "colour=red"] {
        let (code, page) = world.daemon.page(&format!("/debug/journal/deleted?{query}"));
        assert!(code == 400 && query.split('=').all(|word| page.contains(word)), "{code} {page}");
    }
}

const HELD: &str =
    "cm/top @ns\nsecret/a @ns owners=[cm/top]\nsecret/b @ns owners=[cm/top]\nsecret/c @ns owners=[cm/top]";

fn deleted(world: &World, query: &str) -> Value {
    serde_json::from_str(&world.daemon.page(&format!("/debug/journal/deleted?{query}")).1).unwrap()
}

#[test]
fn r5b_held_object_that_a_user_deletes_has_no_cause() {
    let file = crate::process::TempFile::new("");
    let flags = ["--cascade-limit=secrets=0", "--leader-elect", "--journal-file", &file.path];
    let mut world = World::with(HELD, &flags, |_| {});
    world.delete("cm/top @ns", "Background");
    for name in ["a", "b"] {
        world.until("the secrets are held", |world| world.daemon.metric("gc_held_cascades") == Some(1.0));
        world.delete(&format!("secret/{name} @ns"), "Background");
        world.until("the journal has it", |world| !journal(world, &format!("name={name}")).is_empty());
        assert_eq!(causes(&journal(&world, &format!("name={name}"))[0]), [""; 0]);
        eventually("the file has it", DEADLINE, || {
            std::fs::read_to_string(&file.path).ok()?.contains(&format!(r#""name":"{name}""#)).then_some(())
        });
        if name == "a" {
            world.restart();
        }
    }
    let page = deleted(&world, "type=secrets");
    assert_eq!((&page["count"], &page["causeCount"]), (&2.into(), &0.into()), "{page}");
}

#[test]
fn r5c_object_is_still_terminating_after_a_restart() {
    let file = crate::process::TempFile::new("");
    let objects = "cm/top @ns\ncm/slow @ns owners=[cm/top] finalizers=[example.com/hold]";
    let mut world = World::with(objects, &["--journal-file", &file.path], |_| {});
    world.delete("cm/top @ns", "Background");
    eventually("the file has the last deletion", DEADLINE, || {
        std::fs::read_to_string(&file.path).ok()?.contains(r#""name":"slow""#).then_some(())
    });
    world.restart();
    for (name, is_terminating) in [("top", false), ("slow", true)] {
        let page = deleted(&world, &format!("name={name}"));
        assert_eq!(page["objects"][0]["isTerminating"], is_terminating, "{page}");
    }
}

#[test]
fn r5c_causes_before_a_restart_come_from_the_file() {
    let file = crate::process::TempFile::new("");
    let flags = ["--journal-file", &file.path];
    let mut world = World::with(CHAIN, &flags, |_| {});
    world.delete("cm/top @ns", "Background");
    // The entries are written when the responses arrive, which can be in any order.
    let middle = eventually("the file has both deletions", DEADLINE, || {
        let text = std::fs::read_to_string(&file.path).ok().filter(|it| it.contains(r#""name":"bottom""#))?;
        text.lines().flat_map(serde_json::from_str::<Value>).find(|it| it["name"] == "middle")
    });
    world.restart();
    let since = deleted(&world, "")["startedAt"].as_str().unwrap().to_owned();
    let owner = json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": "middle", "uid": middle["uid"] });
    let late = json!({ "metadata": { "name": "late", "ownerReferences": [owner] } });
    world.write(&Request::post("/api/v1/namespaces/ns/configmaps", &late));
    world.until("it is deleted", |world| journal(world, "name=late").iter().any(|it| it["gone"] != ""));
    let entry = journal(&world, "name=late").remove(0);
    assert_eq!((causes(&entry), &entry["causes"][0]["wasObserved"]), (vec!["middle", "top"], &true.into()));
    for filter in ["", "&because=configmap/top"] {
        let page = deleted(&world, &format!("since={since}{filter}"));
        let root = &page["causes"][0];
        assert_eq!(
            (&page["count"], &root["name"], &root["wasObserved"]),
            (&1.into(), &"top".into(), &true.into())
        );
    }
}

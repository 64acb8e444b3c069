//! The live page's search for objects, and its view of their owners and dependents (R14).

use expect_test::{Expect, expect};
use gc_explain::{FOUND_MAX, RelativeState, Relatives, search};
use gc_graph::Uid;
use gc_graph::fixture::Fixture;
use serde::Serialize;

fn graph(text: &str) -> Fixture {
    let mut fixture = Fixture::new();
    fixture.run(text).unwrap();
    fixture
}

/// Serializes each item as one line of JSON, and compares the lines with the snapshot.
#[track_caller]
fn check<T: Serialize>(items: &[T], expected: Expect) {
    let lines = items.iter().map(|item| serde_json::to_string(item).unwrap() + "\n");
    expected.assert_eq(&lines.collect::<String>());
}

#[test]
fn r14_relatives_are_owners_and_dependents() {
    let fixture = graph(
        "deploy/web @shop
         rs/web-1 @shop owners=[deploy/web!, cm/gone]
         vdelete cm/gone @shop
         pod/web-1-a @shop owners=[rs/web-1!] deleting
         pod/other @shop owners=[deploy/web]",
    );
    check(
        &Relatives::new(&fixture.graph, &Uid::new("web-1")).objects,
        expect![[r#"
            {"kind":"ReplicaSet","apiVersion":"apps/v1","namespace":"shop","name":"web-1","uid":"web-1","state":"exists","level":0,"owners":[1,2],"hiddenOwners":0,"hiddenDependents":{}}
            {"kind":"Deployment","apiVersion":"apps/v1","namespace":"shop","name":"web","uid":"web","state":"exists","level":-1,"owners":[],"hiddenOwners":0,"hiddenDependents":{}}
            {"kind":"ConfigMap","apiVersion":"v1","namespace":"","name":"gone","uid":"gone","state":"absent","level":-1,"owners":[],"hiddenOwners":0,"hiddenDependents":{}}
            {"kind":"Pod","apiVersion":"v1","namespace":"shop","name":"web-1-a","uid":"web-1-a","state":"terminating","level":1,"owners":[0],"hiddenOwners":0,"hiddenDependents":{}}
        "#]],
    );
    assert!(Relatives::new(&fixture.graph, &Uid::new("unknown")).objects.is_empty());
}

#[test]
fn r14_deleted_owner_is_shown_with_its_garbage() {
    let fixture = graph(
        "cm/other @shop
         rs/web-1 @shop owners=[deploy/web]
         pod/web-1-a @shop owners=[rs/web-1]
         cm/kept @shop owners=[deploy/web, cm/other]
         vdelete deploy/web @shop",
    );
    let objects = Relatives::new(&fixture.graph, &Uid::new("web")).objects;
    let actual: Vec<_> = objects.iter().map(|it| (&*it.object.name, it.state, &it.owners[..])).collect();
    let (absent, exists) = (RelativeState::Absent, RelativeState::Exists);
    assert_eq!(actual, [("web", absent, &[][..]), ("web-1", exists, &[0]), ("web-1-a", exists, &[1])]);
}

#[test]
fn r14_at_most_50_relatives_are_named() {
    let names =
        |kind: &str, count: usize| (1..=count).map(|n| format!("{kind}/{kind}{n}")).collect::<Vec<_>>();
    let mut text = format!("rs/top @ns owners=[{}]\n", names("cm", 30).join(", "));
    for set in names("job", 12) {
        text += &format!("{set} @ns owners=[rs/top]\n");
        let pods = (1..=15).map(|n| format!("pod/{}-{n} @ns owners=[{set}]\n", &set[4..]));
        text.extend(pods);
    }
    let relatives = Relatives::new(&graph(&text).graph, &Uid::new("top"));
    assert_eq!((relatives.objects.len(), relatives.is_complete), (50, true));
    assert_eq!(relatives.objects[0].hidden_owners, 10);
    // Relatives beyond the limit are counted as hidden.
    let hidden =
        relatives.objects.iter().map(|it| it.hidden_owners + it.hidden_dependents.values().sum::<usize>());
    let (top, jobs) = (1 + 30 + 12, 10 * 15);
    assert_eq!(relatives.objects.len() + hidden.sum::<usize>(), top + jobs);
}

#[test]
fn r14_shared_owner_is_shown_once() {
    let fixture = graph("cm/a @ns owners=[cm/b, cm/top, cm/b]\ncm/b @ns owners=[cm/top]");
    let objects = Relatives::new(&fixture.graph, &Uid::new("a")).objects;
    assert_eq!(objects.iter().map(|it| &it.owners[..]).collect::<Vec<_>>(), [&[1, 2][..], &[2], &[]]);
    assert_eq!(objects[2].state, RelativeState::Unknown);
}

/// References to owners and from dependents count towards the same limit.
#[test]
fn r14_at_most_20_000_references_are_read() {
    let owners = "cm/o#o ".repeat(19_999);
    let fixture = graph(&format!("cm/a owners=[{owners}]\ncm/read owners=[cm/a]\ncm/unread owners=[cm/a]"));
    let relatives = Relatives::new(&fixture.graph, &Uid::new("a"));
    assert_eq!((relatives.objects.len(), relatives.is_complete), (3, false));
}

#[test]
fn r14_search_returns_only_the_shortest_names() {
    for count in [FOUND_MAX, FOUND_MAX + 5] {
        let text: String = (1..=count).rev().map(|len| format!("cm/{}\n", "x".repeat(len))).collect();
        let found = search(&graph(&text).graph, "configmap", |_| true);
        assert!(found.iter().map(|it| it.name.len()).eq(1..=FOUND_MAX), "{found:?}");
    }
}

#[test]
fn r14_relatives_in_a_cycle_end() {
    let fixture = graph("cm/a @ns owners=[cm/b, cm/a]\ncm/b @ns owners=[cm/a]");
    check(
        &Relatives::new(&fixture.graph, &Uid::new("a")).objects,
        expect![[r#"
            {"kind":"ConfigMap","apiVersion":"v1","namespace":"ns","name":"a","uid":"a","state":"exists","level":0,"owners":[1,0],"hiddenOwners":0,"hiddenDependents":{}}
            {"kind":"ConfigMap","apiVersion":"v1","namespace":"ns","name":"b","uid":"b","state":"exists","level":-1,"owners":[0],"hiddenOwners":0,"hiddenDependents":{}}
        "#]],
    );
}

#[test]
fn r14_search_finds_objects_by_name_namespace_and_uid() {
    let fixture = graph(
        "pod/web-1-a @shop uid=u1
         deploy/web @shop uid=u2
         deploy/web @test uid=u3
         clusterrole/<b>web<b> uid=u4",
    );
    let found = |text: &str| {
        let found = search(&fixture.graph, text, |_| true);
        found.iter().map(|it| format!("{}/{}", it.namespace, it.name)).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(found("web"), "shop/web test/web shop/web-1-a /<b>web<b>");
    assert_eq!(found("shop/web"), "shop/web shop/web-1-a");
    assert_eq!(found("pod/web"), "shop/web-1-a");
    assert_eq!(found(" u3 "), "test/web");
    assert_eq!([found(""), found(" / "), found("nothing")], [""; 3]);
}

//! gc-daemon's page and the plugin find the same causes.

use std::time::Duration;

use expect_test::expect;
use gc_api::{ApiResource, MetaRef};
use gc_core::{Options, State};
use gc_explain::{Stuck, StuckCause};
use gc_graph::{Coordinate, SourceId, Uid};
use gc_inventory::Inventory;

/// The kind, the namespace, the name, and the finalizers if the object is terminating.
type Object<'a> = (&'a str, &'a str, &'a str, Option<&'a [&'a str]>);

/// Puts the objects into gc-daemon's state and into the plugin's inventory. Each is one second newer than the last.
fn observe(objects: &[Object<'_>]) -> (State, Inventory) {
    let (mut state, mut inventory) = (State::new(Options::default()), Inventory::default());
    for (second, (kind, namespace, name, finalizers)) in (0..).zip(objects) {
        let (being_deleted, finalizers) = (finalizers.is_some(), finalizers.unwrap_or_default());
        let meta = MetaRef { namespace, name, uid: name, being_deleted, finalizers, ..MetaRef::default() };
        state.observe_terminating(Duration::from_secs(second), &meta);
        state.observe(&meta.observation(SourceId(0), "v1", kind), &mut Vec::new());
        let source = inventory.add_resource(&ApiResource::new("", "v1", kind, kind)).unwrap();
        inventory.observe(source, &meta);
    }
    (state, inventory)
}

fn show(state: &State, namespace: &str) -> String {
    let names = |objects: &[Coordinate]| objects.iter().map(|it| format!(" {}", it.name)).collect::<String>();
    let stuck = Stuck::new(state, Duration::from_secs(100), namespace);
    let lines =
        stuck.causes.iter().map(|StuckCause { cause, finalizer, seconds, objects, holds, .. }| {
            format!("{seconds} s, {cause}({finalizer}):{}, holds{}\n", names(objects), names(holds))
        });
    format!("{}\n{}", stuck.count, lines.collect::<String>())
}

#[test]
fn r14_stuck_namespace_names_what_holds_it() {
    let (state, inventory) = observe(&[
        ("Namespace", "", "shop", Some(&[])),
        ("ConfigMap", "shop", "settings", Some(&["example.com/hold"])),
        ("Secret", "shop", "protected", None),
        ("Namespace", "", "empty", Some(&[])),
        ("Pod", "other", "web", Some(&[])),
    ]);
    expect![[r#"
            4
            100 s, NotDeleted(kubernetes): protected, holds shop
            99 s, Finalizer(example.com/hold): settings, holds shop
            97 s, Finalizer(kubernetes): empty, holds
            96 s, Containers(): web, holds
        "#]]
    .assert_eq(&show(&state, ""));
    assert!(
        show(&state, "shop").starts_with("1\n100 s, NotDeleted(kubernetes): protected, holds shop\n99 s")
    );

    let of_plugin = inventory.causes_by_api_group(&["shop", "settings", "empty", "web"].map(Uid::new));
    let mut of_plugin: Vec<Vec<Uid>> = of_plugin.into_iter().map(|found| found.objects).collect();
    let of_page = Stuck::new(&state, Duration::ZERO, "").causes.into_iter();
    let mut of_page: Vec<Vec<Uid>> =
        of_page.map(|cause| cause.objects.into_iter().map(|it| it.uid).collect()).collect();
    of_plugin.sort();
    of_page.sort();
    assert_eq!(of_page, of_plugin);
}

#[test]
fn r14_contents_wait_for_pods_without_being_a_cause() {
    let (state, _) = observe(&[
        ("Namespace", "", "shop", Some(&[])),
        ("Pod", "shop", "web", Some(&[])),
        ("Secret", "shop", "token", None),
    ]);
    assert_eq!(show(&state, ""), "2\n99 s, Containers(): web, holds shop\n");
}

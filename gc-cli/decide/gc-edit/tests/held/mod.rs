//! The plans of `held keep` and `held confirm`.

mod world;

use gc_api::ObjectMeta;
use gc_core::cascades::{CASCADE_LIMIT_MAX, CascadeCause};
use gc_edit::held::{Confirmation, Listing, Rescue, Stale, edits, scopes, successor_places};
use gc_graph::Uid;
use gc_inventory::Scope;

use world::{World, hold, meta, names};

/// The kept, lost and undecided objects of the first hold, and the new owners of each changed object.
fn keep(objects: &str, holds: &str) -> String {
    let (world, holds) = (World::new(objects), Vec::from_iter(holds.split(' ').map(hold)));
    let listing = Listing::new(&world.inventory, &world.discovery, &holds);
    let rescues = [Rescue::new(&listing, holds[0].clone(), &["ending".into()].into())];
    let successors = successor_places(&listing, &rescues).into_iter().filter_map(|(owner, target)| {
        let found = world.find(&target)?;
        Some((owner, (target, found)))
    });
    let changes = edits(&listing, &rescues, successors.collect()).into_iter().map(|(uid, edit)| {
        format!(" {uid}{}", edit.references().iter().map(|it| format!("^{}", it.uid)).collect::<String>())
    });
    let [rescue] = &rescues;
    let lists = [&rescue.kept, &rescue.lost, &rescue.undecided].map(|it| names(it)).join("|");
    assert_eq!(rescue.is_empty(), lists == "||");
    lists + &changes.collect::<String>()
}

#[test]
fn kept_object_loses_only_owners_that_go() {
    for (objects, expected) in [
        ("other", "||"),
        ("a ^db, b ^a", "a b|| a"),
        ("a ^db ^absent", "a|| a"),
        ("a ^db ^Removed/x", "a|| a"),
        ("a ^db ^Failing/x", "||a"),
        ("a ^db ^unread, b ^a", "||a b"),
        ("a ^db, b ^a ^db ^unread", "a b|| a b^a^unread"),
        ("a ^db terminating, b ^a", "b|a| b"),
        ("Widget/a ^db, CustomResourceDefinition/widgets.example.com terminating", "|a|"),
        (
            "Widget/a ^db, CustomResourceDefinition/widgets.example.com, Widget/widgets.example.com#2 terminating",
            "a|| a",
        ),
    ] {
        assert_eq!(keep(objects, "db"), expected, "{objects}");
    }
}

#[test]
fn only_a_successor_that_stays_becomes_the_owner() {
    for (objects, expected) in [
        ("a ^db, db#2", "a|| a^db#2"),
        ("a ^db, db#2 ^top, top", "a|| a^db#2"),
        ("a ^db, db#2 ^unread", "a|| a"),
        ("a ^db, db#2 terminating", "a|| a"),
        ("a ^db, db#2 ^db", "a db#2|| a^db#2 db#2"),
        ("a ^db ^db#2, db#2 ^db", "a db#2|| a^db#2 db#2"),
    ] {
        assert_eq!(keep(objects, "db"), expected, "{objects}");
    }
}

#[test]
fn holds_without_one_owner_find_their_objects() {
    let objects = "a ^Removed/x, b ^absent, c ^db, d ^top, top terminating, e ^unread, f ^Removed/y @ending, g ^absent @far";
    assert_eq!(keep(objects, "kind restored db"), "a|f| a");
    assert_eq!(keep(objects, "restored kind db"), "b|| b");
    assert_eq!(scopes(&[hold("db"), hold("kind")]), [Scope::Cluster]);
    assert_eq!(scopes(&[hold("db"), hold("restored")])[0], Scope::Namespace("shop".into()));
}

#[test]
fn edit_applies_only_to_the_planned_owners() {
    let (world, holds, uid) = (World::new("a ^db"), [hold("db")], Uid::new("a"));
    let listing = Listing::new(&world.inventory, &world.discovery, &holds);
    let edits = edits(&listing, &[Rescue::new(&listing, hold("db"), &[].into())], [].into());
    let patch = |now| {
        edits[&uid]
            .patch(&uid, &ObjectMeta { resource_version: "9".into(), ..meta(now) })
            .map(|it| it.to_string())
    };
    assert_eq!(patch("a ^db").unwrap(), r#"{"ownerReferences":[],"resourceVersion":"9","uid":"a"}"#);
    assert_eq!(
        ["a#2 ^db", "a ^db terminating", "a ^db#2"].map(|now| patch(now).unwrap_err()),
        [Stale::Deleted, Stale::Deleted, Stale::OtherOwners]
    );
}

#[test]
fn confirmation_covers_only_what_was_shown_as_deleted() {
    let objects = "a ^db, b ^db ^other, c ^b, d ^db terminating, e ^db, f ^db ^Removed/x";
    let confirm = |objects: &str, holds: &str| {
        let (world, holds) = (World::new(objects), Vec::from_iter(holds.split(' ').map(hold)));
        let mut plan =
            Confirmation::of_all(&Listing::new(&world.inventory, &world.discovery, &holds), &holds[..1])
                .remove(0);
        plan.protect(world.inventory.graph(), &[Uid::new("e")]);
        plan
    };
    let mut shown = confirm(objects, "db other kind restored");
    assert_eq!((&*names(&shown.deleted()), shown.count(), shown.unprovable_kind()), ("a", 5, None));
    assert_eq!(names(&shown.unapproved(&confirm(&format!("{objects}, new ^a"), "db kind"))), "b c new");
    (shown.hold.size.objects, shown.hold.is_inherited) = (7, true);
    assert_eq!((shown.deleted_count(), shown.unprovable_kind()), (3, Some("Removed")));
    shown.hold.size.objects = CASCADE_LIMIT_MAX + 1;
    assert_eq!(shown.deleted_count(), CASCADE_LIMIT_MAX + 1);
}

#[test]
fn hold_without_a_namespace_spans_the_cluster() {
    let world = World::new("a ^absent @, b ^a");
    let of_owner = CascadeCause::Owner(meta("a ^absent").owner_references[0].coordinate_in(""));
    for cause in [CascadeCause::Restored, of_owner] {
        let mut holds = [hold("any")];
        (holds[0].cause, holds[0].namespace) = (cause, String::new());
        assert_eq!(scopes(&holds), [Scope::Cluster]);
        assert_eq!(
            names(&Listing::new(&world.inventory, &world.discovery, &holds).objects(&holds[0])),
            "a b"
        );
    }
}

#[test]
fn successor_is_named_in_its_served_version() {
    let (mut world, holds) = (World::new("a ^db, db#2"), [hold("db")]);
    world.discovery.resources.iter_mut().for_each(|resource| resource.version = "v2".into());
    let listing = Listing::new(&world.inventory, &world.discovery, &holds);
    let rescues = [Rescue::new(&listing, hold("db"), &[].into())];
    let (owner, target) = successor_places(&listing, &rescues).remove(0);
    let edits = edits(&listing, &rescues, [(owner, (target, Uid::new("db#2")))].into());
    assert_eq!(edits[&Uid::new("a")].references()[0].api_version, "v2");
}

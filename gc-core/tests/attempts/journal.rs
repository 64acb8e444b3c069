//! The journal says why each object was deleted or changed (R5b).

use std::time::Duration;

use expect_test::expect;
use gc_api::{OwnerReference, Propagation, Reply, Request, Target};
use gc_core::{Class, FactSource, OwnerFact, Reason};
use gc_graph::Coordinate;
use gc_journal::journal::{ActionName, DeletionQuery, Journal, Query, ReasonName, Record, SIZES_KEPT};
use jiff::Timestamp;

use super::world::{World, check_from_graph};

fn run(world: &mut World, script: &str) {
    for line in script.lines() {
        world.line(line);
    }
}

fn world_with_journal(bytes_max: usize) -> World {
    let mut world = World::deciding_from_graph("");
    world.journal = Journal::new("test".into(), Timestamp::UNIX_EPOCH, bytes_max);
    world
}

/// A watch shows the object, and then its deletion by another client.
fn create_and_delete(world: &mut World, object: &str) {
    run(world, &format!("graph {object}\ngone {object}"));
}

/// Records a request to delete the ConfigMap `ns/{name}`, whose owner is absent. Returns the number of the entry.
fn record_delete(world: &mut World, name: &str, uid: &str, owner: &str) -> u64 {
    let resource = crate::resource("", "configmaps", "ConfigMap").into();
    let target = Target { resource, namespace: "ns".into(), name: name.into() };
    let policy = Propagation::Background;
    let request = Request::Delete { target, uid: uid.into(), resource_version: "1".into(), policy };
    let owners = [OwnerReference { api_version: "v1".into(), uid: owner.into(), ..Default::default() }];
    let facts = [OwnerFact { source: FactSource::Watch, since: world.now }];
    world.journal.record(world.now, &request, Reason::Owners(&owners, &[Class::Dangling], &facts)).unwrap()
}

fn newest(world: &World) -> Record {
    world.journal.record_at(world.journal.next_number() - 1).unwrap()
}

#[test]
fn r5b_a_deletion_names_the_whole_cascade() {
    check_from_graph(expect![[r#"
        both cm/top @ns uid=t
        both cm/middle @ns uid=m owners=[cm/top#t]
        both cm/bottom @ns uid=b owners=[cm/middle#m]
        gone cm/top @ns uid=t
        later 1
        attempt m
        > delete ns/middle m v1 Background -> ok; = deleted (Background)
        gone cm/middle @ns uid=m
        attempt b
        > delete ns/bottom b v1 Background -> ok; = deleted (Background)
        journal
        > Delete Background configmaps ns/bottom < ConfigMap middle < ConfigMap top: Owners [ConfigMap middle: Dangling, Earlier, 0 s]; test-3 accepted
        > Delete Background configmaps ns/middle < ConfigMap top: Owners [ConfigMap top: Dangling, Earlier, 1 s]; test-2 accepted, gone
        > ObservedDeletion  configmaps ns/top: Unknown;  , gone
    "#]]);
}

#[test]
fn r5b_evidence_says_where_it_comes_from() {
    check_from_graph(expect![[r#"
        both cm/alive @ns uid=a
        both cm/child @ns uid=c owners=[cm/never#n cm/alive#a]
        attempt c
        > read ns/never -> 404; read ns/child -> c v1
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"n"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > = stays; 1 owner references removed
        journal
        > PatchOwnerReferences  configmaps ns/child < ConfigMap never: Owners [ConfigMap never: Dangling, Earlier, 0 s] [ConfigMap alive: Solid, Watch, 0 s]; test-1 accepted
    "#]]);
}

#[test]
fn r5b_reused_read_is_recorded_with_its_age() {
    let mut world = World::deciding_from_graph(
        "both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
         both cm/1 @ns uid=1 owners=[cm/owner#o]
         both cm/2 @ns uid=2 owners=[cm/owner#o]",
    );
    run(&mut world, "attempt 1\nlater 0.03125\nattempt 2");
    let owner = newest(&world).owners.remove(0);
    assert_eq!(
        (owner.state, owner.source, owner.age_seconds),
        (Some(Class::Waiting), FactSource::Earlier, 0.031)
    );
}

/// The second owner is not served, or the server refuses to read it. It keeps the object, but nobody has seen it.
#[test]
fn r5b_unreadable_owner_is_recorded_as_unknown() {
    for other in ["late/other#x", "cm/other#x"] {
        let mut world = World::new(&format!(
            "both cm/owner @ns uid=o finalizers=[orphan] deleting
             both cm/child @ns uid=c owners=[cm/owner#o {other}]"
        ));
        if other.starts_with("cm") {
            world.line("#2 403");
        }
        world.attempt("c");
        let owners: Vec<_> = newest(&world).owners.iter().map(|it| (it.state, it.source)).collect();
        assert_eq!(owners, [(Some(Class::Orphaned), FactSource::Watch), (None, FactSource::Read)], "{other}");
    }
}

/// An update of a terminating object must not be recorded as a new deletion, even if the journal has evicted the
/// original entry.
#[test]
fn r5b_change_of_a_terminating_object_is_no_deletion() {
    let mut world = World::deciding_from_graph("graph cm/a @ns uid=a finalizers=[x] deleting");
    world.journal = Journal::new("test".into(), Timestamp::UNIX_EPOCH, 100_000);
    for (line, entries) in [("graph cm/a @ns uid=a rv=2 deleting", 0), ("gone cm/a @ns uid=a", 1)] {
        run(&mut world, line);
        assert_eq!(world.journal.entry_count(), entries, "{line}");
    }
}

#[test]
fn r5b_refused_deletion_is_not_recorded_as_deletion() {
    check_from_graph(expect![[r#"
        both cm/child @ns uid=c owners=[cm/never#n]
        #2 conflict
        #3 404
        attempt c
        > read ns/never -> 404; delete ns/child c v1 Background -> 409; read ns/child -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/child, but no watch has shown its deletion
        gone cm/child @ns uid=c owners=[cm/never#n]
        journal
        > ObservedDeletion  configmaps ns/child < ConfigMap never: Unknown [ConfigMap never: unknown, Watch, 0 s];  , gone
        > Delete Background configmaps ns/child: Owners [ConfigMap never: Dangling, Read, 0 s]; test-1 another client keeps changing it
    "#]]);
}

/// Another garbage collector deletes the same object. The watch event can arrive before or after the request is sent.
#[test]
fn r5b_lost_race_keeps_the_root_cause() {
    for (is_watch_first, reply) in [(true, Reply::Conflict), (false, Reply::Conflict), (false, Reply::DryRun)]
    {
        let mut world = World::deciding_from_graph(
            "both cm/top @ns uid=t
             both cm/middle @ns uid=m owners=[cm/top#t]
             both cm/bottom @ns uid=b owners=[cm/middle#m]
             gone cm/top @ns uid=t",
        );
        if is_watch_first {
            run(&mut world, "gone cm/middle @ns uid=m");
        }
        let number = record_delete(&mut world, "middle", "m", "t");
        if !is_watch_first {
            run(&mut world, "later 1\ngone cm/middle @ns uid=m");
        }
        world.journal.answered(number, &reply);
        run(&mut world, "gone cm/bottom @ns uid=b");
        let records = world.journal.find(&Query::default());
        assert_eq!(records[0].causes.iter().map(|it| &it.name).collect::<Vec<_>>(), ["middle", "top"]);
        let observed = records.iter().filter(|it| it.action == ActionName::ObservedDeletion);
        assert_eq!(observed.clone().count(), 3);
        for Record { time, gone, policy, reason, answer, .. } in observed {
            assert_eq!((time, &**policy, *reason, &**answer), (gone, "", ReasonName::Unknown, ""));
        }
    }
}

/// The DELETE is sent again while the watch is behind, and the watch event arrives before or after its answer.
#[test]
fn r5b_repeated_delete_is_not_taken_for_another_client() {
    for is_watch_first in [true, false] {
        let mut world = World::deciding_from_graph("both cm/child @ns uid=c owners=[cm/never#n]");
        let first = record_delete(&mut world, "child", "c", "n");
        world.journal.answered(first, &Reply::Deleted);
        let second = record_delete(&mut world, "child", "c", "n");
        if is_watch_first {
            run(&mut world, "gone cm/child @ns uid=c");
        }
        world.journal.answered(second, &Reply::Conflict);
        if !is_watch_first {
            run(&mut world, "gone cm/child @ns uid=c");
        }
        let records = world.journal.find(&Query::default());
        let seen: Vec<_> = records.iter().map(|it| (it.action, it.gone.is_empty())).collect();
        assert_eq!(seen, [(ActionName::Delete, true), (ActionName::Delete, false)]);
    }
}

/// A pod stays for its grace period, so no later event makes up for an entry that the second DELETE has displaced.
#[test]
fn x1b_repeated_delete_keeps_terminating_object_listed() {
    for (answer, is_watch_first) in
        [(Reply::Deleted, false), (Reply::Deleted, true), (Reply::Failed("timed out".into()), true)]
    {
        let mut world = World::deciding_from_graph("both cm/child @ns uid=c owners=[cm/never#n]");
        let terminating = "graph cm/child @ns uid=c owners=[cm/never#n] deleting";
        let first = record_delete(&mut world, "child", "c", "n");
        world.journal.answered(first, &answer);
        if is_watch_first {
            run(&mut world, terminating);
        }
        let second = record_delete(&mut world, "child", "c", "n");
        world.journal.answered(second, &Reply::Conflict);
        run(&mut world, terminating);

        let query = DeletionQuery { objects_max: 10, ..DeletionQuery::default() };
        let mut deletions = world.journal.deleted(&query, &|_, _| true);
        world.journal.mark_terminating(&mut deletions);
        let listed: Vec<_> =
            deletions.objects.iter().map(|it| (&*it.name, it.reason, it.is_terminating)).collect();
        assert_eq!(listed, [("child", ReasonName::Owners, true)], "{answer:?}, {is_watch_first}");
    }
}

#[test]
fn r5b_times_follow_the_system_clock() {
    let mut world = World::deciding_from_graph("graph cm/a @ns uid=a\ngone cm/a @ns uid=a");
    world.journal.set_system_time(world.state.now(), "2026-12-25T08:00:00Z".parse().unwrap());
    assert_eq!(world.journal.find(&Query::default())[0].time, "2026-12-25T08:00:00Z");
}

#[test]
fn r5b_orphaned_dependents_name_their_owner() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o
        both cm/child @ns uid=c owners=[cm/owner#o]
        both cm/owner @ns uid=o finalizers=[orphan] deleting
        orphan o
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 1 owner references removed; read ns/owner -> o v1
        > patch ns/owner o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
        journal
        > PatchFinalizers  configmaps ns/owner: DependentsDone; test-3 accepted
        > PatchOwnerReferences  configmaps ns/child < ConfigMap owner: Orphaned [ConfigMap owner: Orphaned, Watch, 0 s]; test-2 accepted
        > ObservedDeletion  configmaps ns/owner: Unknown;  
    "#]]);
}

#[test]
fn r5b_d3_breaking_a_cycle_has_its_own_reason() {
    let mut world = world_with_journal(1 << 20);
    world.line("both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/b#b!]");
    world.line("both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]");
    world.line("attempt a");
    let records = world.journal.find(&Query::default());
    let patch = records.iter().find(|record| record.action == ActionName::PatchOwnerReferences);
    assert_eq!(patch.map(|record| record.reason), Some(ReasonName::BlockingCycle));
}

#[test]
fn r5b_deletions_by_others_are_explained() {
    check_from_graph(expect![[r#"
        // The watch of the owner is behind that of its dependent.
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c owners=[cm/owner#o]
        gone cm/child @ns uid=c owners=[cm/owner#o]
        later 1
        gone cm/owner @ns uid=o
        journal
        > ObservedDeletion  configmaps ns/owner: Unknown;  , gone
        > ObservedDeletion  configmaps ns/child < ConfigMap owner: Unknown [ConfigMap owner: Solid, Watch, 0 s];  , gone
        ---
        // Somebody has deleted only the dependent.
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c owners=[cm/owner#o]
        gone cm/child @ns uid=c owners=[cm/owner#o]
        later 10
        gone cm/owner @ns uid=o
        journal
        > ObservedDeletion  configmaps ns/owner: Unknown;  , gone
        > ObservedDeletion  configmaps ns/child: Unknown [ConfigMap owner: Solid, Watch, 0 s];  , gone
        ---
        // Somebody has deleted the namespace.
        graph ns/shop uid=s
        graph cm/owner @shop uid=o
        graph cm/child @shop uid=c owners=[cm/owner#o]
        graph ns/shop uid=s deleting
        gone cm/owner @shop uid=o
        gone cm/child @shop uid=c owners=[cm/owner#o]
        gone ns/shop uid=s
        journal
        > ObservedDeletion  configmaps shop/child < ConfigMap owner < Namespace shop: Unknown [ConfigMap owner: Dangling, Watch, 0 s];  , gone
        > ObservedDeletion  configmaps shop/owner < Namespace shop: Unknown;  , gone
        > ObservedDeletion  namespaces /shop: Unknown;  , gone
        ---
        // The object was deleted long before its namespace.
        gone cm/early @shop uid=e
        later 10
        gone ns/shop uid=s
        journal e
        > ObservedDeletion  configmaps shop/early: Unknown;  , gone
        ---
        // The entry has the state of each owner.
        graph cm/waiting @ns uid=w finalizers=[foregroundDeletion] deleting
        graph cm/orphaning @ns uid=o finalizers=[orphan] deleting
        graph cm/alive @ns uid=a
        graph cm/child @ns uid=c owners=[cm/waiting#w cm/orphaning#o cm/alive#a]
        gone cm/child @ns uid=c
        journal c
        > ObservedDeletion  configmaps ns/child: Unknown [ConfigMap waiting: Waiting, Watch, 0 s] [ConfigMap orphaning: Orphaned, Watch, 0 s] [ConfigMap alive: Solid, Watch, 0 s];  , gone
    "#]]);
}

#[test]
fn r5b_reference_with_wrong_kind_makes_no_owner_absent() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o
        both cm/child @ns uid=c owners=[cm/owner#o]
        both cm/forged @ns uid=f owners=[w/owner#o]
        attempt f
        > read widgets.example.com ns/owner -> 404; delete ns/forged f v1 Background -> ok; = deleted (Background)
        gone cm/forged @ns uid=f
        gone cm/child @ns uid=c
        journal
        > ObservedDeletion  configmaps ns/child: Unknown [ConfigMap owner: Solid, Watch, 0 s];  , gone
        > Delete Background configmaps ns/forged < Widget owner: Owners [Widget owner: Dangling, Read, 0 s]; test-1 accepted, gone
        ---
        both cm/owner @ns uid=o
        both cm/typo @ns uid=t owners=[cm/ownr#o]
        attempt t
        > read ns/ownr -> 404; delete ns/typo t v1 Background -> ok; = deleted (Background)
        gone cm/typo @ns uid=t
        gone cm/owner @ns uid=o
        journal
        > ObservedDeletion  configmaps ns/owner: Unknown;  , gone
        > Delete Background configmaps ns/typo < ConfigMap ownr: Owners [ConfigMap ownr: Dangling, Read, 0 s]; test-1 accepted, gone
    "#]]);
}

#[test]
fn r5b_owners_in_a_cycle_end_the_cascade() {
    check_from_graph(expect![[r#"
        graph cm/a @ns uid=a owners=[cm/b#b]
        graph cm/b @ns uid=b owners=[cm/a#a]
        gone cm/a @ns uid=a
        gone cm/b @ns uid=b
        journal
        > ObservedDeletion  configmaps ns/b < ConfigMap a: Unknown [ConfigMap a: Dangling, Watch, 0 s];  , gone
        > ObservedDeletion  configmaps ns/a: Unknown [ConfigMap b: Solid, Watch, 0 s];  , gone
        ---
        graph cm/a @ns uid=a owners=[cm/b#b]
        graph cm/b @ns uid=b owners=[cm/c#c]
        graph cm/c @ns uid=c owners=[cm/a#a]
        gone cm/a @ns uid=a
        gone cm/b @ns uid=b
        gone cm/c @ns uid=c
        journal c
        > ObservedDeletion  configmaps ns/c < ConfigMap a < ConfigMap b: Unknown [ConfigMap a: Dangling, Watch, 0 s];  , gone
    "#]]);
}

/// The owners' entries are evicted long before the entries of the last dependents. The remaining entries must still
/// identify the root cause.
#[test]
fn r5b_full_journal_still_names_the_first_deletion() {
    let mut world = world_with_journal(100_000);
    run(&mut world, "both cm/top @ns uid=t\nboth cm/middle @ns uid=m owners=[cm/top#t]");
    run(&mut world, "gone cm/top @ns uid=t\nattempt m");
    for n in 0..2_000 {
        create_and_delete(&mut world, &format!("cm/c{n} @ns uid=c{n} owners=[cm/middle#m]"));
    }
    let find = |name: &str| {
        let query = Query { name: name.into(), ..Query::default() };
        world.journal.find(&query)
    };
    assert!(find("top").is_empty() && find("middle").is_empty() && find("c0").is_empty());
    let causes: Vec<String> = find("c1999").remove(0).causes.into_iter().map(|cause| cause.name).collect();
    assert_eq!(causes, ["middle", "top"]);
}

#[test]
fn r5b_f3_memory_stays_near_the_limit() {
    const BYTES_MAX: usize = 100_000;
    let long = "x".repeat(253);
    let eight_owners: Vec<String> = (0..8).map(|n| format!("cm/o#o{n}")).collect();
    // `$` is the number of the object.
    for object in [
        "cm/c$ @ns owners=[cm/o#level3]".to_owned(),
        format!("cm/{long} @{}", &long[..63]),
        format!("cm/c$ @ns owners=[{}]", eight_owners.join(",")),
        format!("cm/c$ @ns owners=[crd/{long}#o$]"),
    ] {
        let mut world = world_with_journal(BYTES_MAX);
        for n in 1..=3 {
            run(&mut world, &format!("graph cm/{long} @ns uid=level{n} owners=[cm/{long}#level{}]", n - 1));
        }
        (0..=3).for_each(|n| run(&mut world, &format!("gone cm/{long} @ns uid=level{n}")));
        for n in 0..800 {
            create_and_delete(&mut world, &format!("{object} uid=c$").replace('$', &n.to_string()));
        }
        let mut copy = None;
        let bytes = allocation_counter::measure(|| copy = Some(world.journal.clone())).bytes_current as usize;
        assert!((BYTES_MAX / 2..BYTES_MAX * 5 / 4).contains(&bytes), "{bytes} bytes for {object}");
    }
}

/// Errors in the journal's byte count would accumulate, until the journal is always empty or exceeds its limit.
#[test]
fn r5b_f3_eviction_frees_exactly_what_was_added() {
    let mut world = world_with_journal(10_000);
    let fill = |world: &mut World, prefix: &str| {
        for n in 100..200 {
            run(world, &format!("gone cm/a @ns uid={prefix}{n}"));
            let oldest = world.journal.find(&Query::default()).pop().unwrap();
            assert!(oldest.owners.iter().all(|it| it.api_version == "v1"), "{oldest:?} lost an owner");
        }
        world.journal.entry_count()
    };
    let capacity = fill(&mut world, "before");
    assert!(10 < capacity);
    let long = "x".repeat(250);
    for n in 0..10 {
        // The references disagree about the owner's name, until a watch shows the owner.
        create_and_delete(&mut world, &format!("cm/a @ns uid=a{n} owners=[cm/{long}1#o{n}]"));
        create_and_delete(&mut world, &format!("cm/b @ns uid=b{n} owners=[cm/{long}2#o{n}]"));
        run(&mut world, &format!("graph cm/{long} @ns uid=o{n} owners=[cm/top#t{n}]"));
        create_and_delete(&mut world, &format!("cm/c @ns uid=c{n} owners=[cm/{long}#o{n}]"));
        run(&mut world, &format!("graph cm/d @ns uid=d{n} owners=[cm/{long}#o{n}]"));
        run(
            &mut world,
            &format!("gone cm/top @ns uid=t{n}\ngone cm/{long} @ns uid=o{n}\ngone cm/d @ns uid=d{n}"),
        );
        // A lost race results in two entries with the same owner.
        let number = record_delete(&mut world, "e", &format!("e{n}"), &format!("never{n}"));
        run(&mut world, &format!("gone cm/e @ns uid=e{n}"));
        world.journal.answered(number, &Reply::Refused(long.clone()));
    }
    assert_eq!(fill(&mut world, "after"), capacity);
}

#[test]
fn r5b_evicted_refusal_does_not_become_a_cause() {
    let mut world = world_with_journal(5_000);
    run(&mut world, "graph cm/owner @ns uid=o");
    let number = record_delete(&mut world, "owner", "o", "never");
    world.journal.answered(number, &Reply::Conflict);
    for n in 0..50 {
        create_and_delete(&mut world, &format!("cm/c @ns uid=c{n} owners=[cm/owner#o]"));
    }
    assert_eq!((world.journal.record_at(number), newest(&world).causes), (None, vec![]));
}

#[test]
fn r5b_recreated_namespace_survives_eviction_of_its_predecessor() {
    let mut world = world_with_journal(5_000);
    run(
        &mut world,
        "gone ns/shop uid=old\ngone cm/a @ns uid=a\ngone cm/b @ns uid=b\ngraph ns/shop uid=new deleting",
    );
    for n in 0..50 {
        if world.journal.record_at(1).is_some() {
            run(&mut world, &format!("gone cm/c @shop uid=c{n}"));
        }
    }
    assert_eq!((world.journal.record_at(1), &*newest(&world).causes[0].uid), (None, "new"));
}

#[test]
fn r5b_disputed_owner_name_is_empty_until_confirmed() {
    let mut world = World::deciding_from_graph("");
    for (before, name, recorded) in
        [("", "one", "one"), ("", "two", ""), ("graph cm/real @ns uid=o", "real", "real")]
    {
        run(&mut world, before);
        create_and_delete(&mut world, &format!("cm/c @ns uid={name} owners=[cm/{name}#o]"));
        assert_eq!(newest(&world).owners[0].name, recorded);
    }
}

#[test]
fn r5b_f3_overlong_owner_uid_is_not_stored() {
    let mut world = World::deciding_from_graph("");
    for (length, stored) in [(64, 64), (65, 0)] {
        record_delete(&mut world, "c", "c", &"u".repeat(length));
        assert_eq!(newest(&world).owners[0].uid.len(), stored);
    }
}

/// `Query::selects` filters the journal's files, and must agree with the search in memory.
#[test]
fn r5b_r5c_queries_match_every_given_field() {
    let mut world = World::deciding_from_graph("gone w/a @ns uid=1\ngone cm/b @other uid=2");
    record_delete(&mut world, "a", "3", "never");
    let all = world.journal.find(&Query::default());
    for (fields, uids) in [
        (["", "", "", "", ""], "321"),
        (["2", "", "", "", ""], "2"),
        (["", "widgets.example.com", "", "", ""], "1"),
        (["", "", "ns", "", ""], "31"),
        (["", "configmaps", "", "a", ""], "3"),
        (["", "", "", "", "test-3"], "3"),
        (["", "", "", "", "other-3"], ""),
    ] {
        let [uid, resource, namespace, name, audit_id] = fields.map(String::from);
        let query = Query { uid, resource, namespace, name, audit_id };
        assert_eq!(
            world.journal.find(&query).iter().map(|it| &*it.uid).collect::<String>(),
            uids,
            "{query:?}"
        );
        let selected = all.iter().filter(|it| query.selects(it));
        assert_eq!(selected.map(|it| &*it.uid).collect::<String>(), uids, "{query:?}");
    }
}

#[test]
fn r5h_largest_recent_cascades_are_kept() {
    let mut world = World::deciding_from_graph("");
    let cascade = |world: &mut World, owner: &str, objects: usize| {
        let dependent = |n| format!("cm/c @ns uid={owner}-{n} owners=[cm/{owner}#{owner}]");
        (0..objects).for_each(|n| run(world, &format!("graph {}", dependent(n))));
        run(world, &format!("gone cm/{owner} @ns uid={owner}"));
        (0..objects).for_each(|n| run(world, &format!("gone {}", dependent(n))));
    };
    let sizes = |world: &World, within| -> Vec<String> {
        let cascades = world.journal.cascades(world.now, within);
        cascades.iter().map(|it| format!("{}/{} {}", it.owner.namespace, it.owner.name, it.objects)).collect()
    };
    cascade(&mut world, "old", 3);
    world.now += SIZES_KEPT * 2;
    cascade(&mut world, "new", 2);
    assert_eq!(sizes(&world, Duration::MAX), ["ns/old 3", "ns/new 2"]);
    assert_eq!(sizes(&world, SIZES_KEPT), ["ns/new 2"]);

    // The journal keeps 512 sizes. One more evicts the expired ones and then the smallest, until half remain.
    (2..512).for_each(|n| cascade(&mut world, &format!("small{n}"), 1));
    assert_eq!(sizes(&world, Duration::MAX).len(), 512);
    cascade(&mut world, "last", 1);
    let kept = sizes(&world, Duration::MAX);
    assert_eq!((&*kept[0], kept.len()), ("ns/new 2", 257));
}

#[test]
fn r5b_last_removal_includes_indirect_dependents_and_contents() {
    let world = World::deciding_from_graph(
        "graph cm/top @ns uid=t finalizers=[foregroundDeletion] deleting
         graph cm/middle @ns uid=m owners=[cm/top#t]
         graph cm/middle @ns uid=m owners=[cm/top#t] finalizers=[foregroundDeletion] deleting
         graph cm/bottom @ns uid=b owners=[cm/middle#m]
         graph cm/unrelated @other uid=u owners=[cm/owner#o]
         gone cm/bottom @ns uid=b
         later 1
         gone w/a @ns uid=w
         later 1
         gone cm/a @ns uid=a
         later 1
         gone cm/owner @other uid=o
         gone cm/unrelated @other uid=u",
    );
    for (kind, name, uid, seconds) in [
        ("ConfigMap", "top", "t", Some(100)),
        ("CustomResourceDefinition", "widgets.example.com", "d", Some(101)),
        ("Namespace", "ns", "n", Some(102)),
        ("ConfigMap", "ns", "x", None),
    ] {
        let (kind, name, uid) = (kind.into(), name.into(), uid.into());
        let target = Coordinate { api_version: "v1".into(), kind, namespace: String::new(), name, uid };
        assert_eq!(world.journal.last_gone(&target), seconds.map(Duration::from_secs), "{target}");
    }
}

#[test]
fn r14_summary_counts_no_refusals_or_dry_runs() {
    for (reply, count) in [(Reply::Deleted, 1), (Reply::Conflict, 0), (Reply::DryRun, 0)] {
        let mut world = World::deciding_from_graph("");
        let number = record_delete(&mut world, "c", "c", "never");
        world.journal.answered(number, &reply);
        assert_eq!(world.journal.summary(world.now).count, count, "{reply:?}");
    }
}

#[test]
fn r14_summary_begins_later_after_eviction() {
    for (objects, since) in [(1, "1970-01-01T00:00:00Z"), (50, "1970-01-01T00:01:40Z")] {
        let mut world = world_with_journal(5_000);
        (0..objects).for_each(|n| run(&mut world, &format!("gone cm/c @ns uid=c{n}")));
        assert_eq!(world.journal.summary(world.now).since, since);
    }
}

#[test]
fn r14_deletions_are_grouped_by_root_cause() {
    check_from_graph(expect![[r#"
        both cm/top @ns uid=t
        both cm/middle @ns uid=m owners=[cm/top#t]
        both cm/bottom @ns uid=b owners=[cm/middle#m]
        both cm/child @ns uid=c owners=[cm/never#n]
        both cm/single @ns uid=s
        gone cm/single @ns uid=s
        later 600
        gone cm/top @ns uid=t
        attempt m
        > delete ns/middle m v1 Background -> ok; = deleted (Background)
        gone cm/middle @ns uid=m
        later 60
        attempt b
        > read ns/middle -> 404; delete ns/bottom b v1 Background -> ok; = deleted (Background)
        attempt c
        > read ns/never -> 404; delete ns/child c v1 Background -> ok; = deleted (Background)
        summary
        > 5 objects, 3 causes 48:1 58:2 59:2; ConfigMap ns/top Unknown: 3 58:2 59:1
        > ConfigMap /never absent Unknown: 1 59:1; ConfigMap ns/single Unknown: 1 48:1
        later 3000
        summary
        > 4 objects, 2 causes 8:2 9:2; ConfigMap ns/top Unknown: 3 8:2 9:1; ConfigMap /never absent Unknown: 1 9:1
        later 3600
        summary
        > 0 objects, 0 causes
    "#]]);
}

/// The built-in collector deletes the object that a dry run would have deleted, and a finalizer keeps it.
#[test]
fn r5b_dry_run_records_a_terminating_object() {
    let mut world = World::deciding_from_graph("graph cm/c @ns uid=c");
    let number = record_delete(&mut world, "c", "c", "never");
    world.journal.answered(number, &Reply::DryRun);
    run(&mut world, "graph cm/c @ns uid=c rv=2 finalizers=[x] deleting");
    let record = newest(&world);
    assert_eq!((record.action, &*record.gone, record.causes.len()), (ActionName::ObservedDeletion, "", 1));
}

#[test]
fn r5b_d3_end_of_a_foreground_deletion_is_no_cycle() {
    let mut world = world_with_journal(1 << 20);
    world.line("both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting");
    world.line("attempt a");
    let records = world.journal.find(&Query::default());
    let patch = records.iter().find(|record| record.action == ActionName::PatchFinalizers);
    assert_eq!(patch.map(|record| record.reason), Some(ReasonName::DependentsDone));
}

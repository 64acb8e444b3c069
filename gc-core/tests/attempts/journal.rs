//! The journal says why each object was deleted or changed (R5b).

use expect_test::expect;
use gc_core::journal::{ActionName, FactSource, Journal, OwnerFact, Query, Reason};
use gc_core::{Class, OwnerReference, Propagation, Reply, Request, Target};
use jiff::Timestamp;

use super::world::{World, check_from_graph};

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

/// An update of a terminating object must not be recorded as a new deletion, even if the journal has evicted the
/// original entry.
#[test]
fn r5b_change_of_a_terminating_object_is_no_deletion() {
    let mut world = World::deciding_from_graph("graph cm/a @ns uid=a finalizers=[x] deleting");
    world.journal = Journal::new("test".into(), Timestamp::UNIX_EPOCH, 100_000);
    for (line, entries) in [("graph cm/a @ns uid=a rv=2 deleting", 0), ("gone cm/a @ns uid=a", 1)] {
        world.line(line);
        assert_eq!(world.journal.find(&Query::default()).len(), entries, "{line}");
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
        let gone = |world: &mut World, name, uid| world.line(&format!("gone {name} @ns {uid}"));
        if is_watch_first {
            gone(&mut world, "cm/middle", "uid=m");
        }
        let resource = crate::resource("", "configmaps", "ConfigMap").into();
        let target = Target { resource, namespace: "ns".into(), name: "middle".into() };
        let policy = Propagation::Background;
        let request = Request::Delete { target, uid: "m".into(), resource_version: "1".into(), policy };
        let (now, owners) = (world.state.now(), [OwnerReference { uid: "t".into(), ..Default::default() }]);
        let facts = [OwnerFact { source: FactSource::Watch, since: now }];
        let number = world.journal.record(now, &request, Reason::Owners(&owners, &[Class::Dangling], &facts));
        if !is_watch_first {
            gone(&mut world, "cm/middle", "uid=m");
        }
        world.journal.answered(number.unwrap(), &reply);
        gone(&mut world, "cm/bottom", "uid=b");
        let records = world.journal.find(&Query::default());
        assert_eq!(records[0].causes.iter().map(|it| &it.name).collect::<Vec<_>>(), ["middle", "top"]);
        assert_eq!(records.iter().filter(|it| it.action == ActionName::ObservedDeletion).count(), 3);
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
    "#]]);
}

#[test]
fn r5b_reference_with_a_wrong_kind_makes_no_owner_absent() {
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
        > Delete Background configmaps ns/forged < ConfigMap owner: Owners [ConfigMap owner: Dangling, Read, 0 s]; test-1 accepted, gone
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
    "#]]);
}

/// The owners' entries are evicted long before the entries of the last dependents. The remaining entries must still
/// identify the root cause.
#[test]
fn r5b_full_journal_still_names_the_first_deletion() {
    const BYTES_MAX: usize = 100_000;
    let mut world =
        World::deciding_from_graph("both cm/top @ns uid=t\nboth cm/middle @ns uid=m owners=[cm/top#t]");
    world.journal = Journal::new("test".into(), Timestamp::UNIX_EPOCH, BYTES_MAX);
    for line in ["gone cm/top @ns uid=t", "attempt m"] {
        world.line(line);
    }
    let dependent = |n: u32| format!("cm/c{n} @ns uid=c{n} owners=[cm/middle#m]");
    for n in 0..2_000 {
        for verb in ["both", "gone"] {
            world.line(&format!("{verb} {}", dependent(n)));
        }
    }
    let mut copy = None;
    let memory = allocation_counter::measure(|| copy = Some(world.journal.clone()));
    let bytes = memory.bytes_current as usize;
    assert!(
        (BYTES_MAX / 2..BYTES_MAX * 5 / 4).contains(&bytes),
        "{bytes} bytes for {:?} entries",
        copy.map(|it| it.entry_count())
    );
    let find = |name: &str| {
        let query = Query { name: name.into(), ..Query::default() };
        world.journal.find(&query)
    };
    assert!(find("top").is_empty() && find("middle").is_empty() && find("c0").is_empty());
    let causes: Vec<String> = find("c1999").remove(0).causes.into_iter().map(|cause| cause.name).collect();
    assert_eq!(causes, ["middle", "top"]);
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

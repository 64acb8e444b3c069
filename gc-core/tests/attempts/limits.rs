//! The limits of an attempt, and dependents that have many owners or change while they are orphaned.

use std::fmt::Write as _;
use std::time::Duration;

use expect_test::expect;
use gc_api::{Finding, Outcome, Step, Why};
use gc_core::{DeleteAttempt, FoundDependents, Options, OrphanAttempt, OrphanStep};
use gc_graph::{Coordinate, Uid};

use super::world::{World, check};

fn answering(world: &str, reply: &str, requests: impl Iterator<Item = usize>) -> World {
    let mut script = world.to_owned();
    for request in requests {
        write!(script, "\n#{request} {reply}").unwrap();
    }
    World::new(&script)
}

/// Asserts that the attempt ended with a retry, and returns the number of patches that it sent.
fn patches(mut world: World, end: &Outcome) -> usize {
    assert!(matches!(end, Outcome::Retry(_)), "{end}");
    world.transcript().lines().filter(|line| line.starts_with("patch ")).count()
}

#[test]
fn d13_finalizer_patch_is_retried_ten_times() {
    for conflict in ["conflict", "422", "415"] {
        let owner = "both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting";
        let mut world = answering(owner, conflict, (2..100).step_by(2));
        let end = world.attempt("o");
        assert_eq!(patches(world, &end), 11);
    }
}

#[test]
fn d3_cycle_patch_is_retried_ten_times() {
    for conflict in ["conflict", "422"] {
        let circle = "both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]";
        let mut world = answering(circle, conflict, (2..100).step_by(2));
        let end = world.attempt("a");
        assert_eq!(patches(world, &end), 11);
    }
}

#[test]
fn o1_dependent_patch_has_limited_retries() {
    let world = "both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/1 @ns uid=1 owners=[cm/o#o]";
    // 22 patches: one with the graph's resourceVersion and ten retries, then one without a version and ten retries.
    // A 422 for an unchanged object is a refusal, which no retry helps.
    for (reply, expected) in [("conflict", 22), ("422", 3)] {
        let mut world = answering(world, reply, (1..100).step_by(2));
        let end = world.orphan("o");
        assert_eq!(patches(world, &end), expected);
    }
}

/// New dependents delay the removal of the `orphan` finalizer for only one search. Otherwise, anybody could block the
/// deletion of a cluster-scoped owner for ever by creating dependents.
#[test]
fn o1_f2_new_dependents_delay_the_owner_only_briefly() {
    let mut script =
        "both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/0 @ns uid=0 owners=[cm/o#o]".to_owned();
    for i in 1..100 {
        write!(script, "\nafter #{i} both cm/{i} @ns uid={i} owners=[cm/o#o]").unwrap();
    }
    let mut world = World::new(&script);
    assert_eq!(world.orphan("o").to_string(), "finalizer orphan removed");
    let transcript = world.transcript();
    assert_eq!(transcript.matches("owner references removed").count(), 3);
    let (before_search, _) = transcript.split_once("search ->").unwrap();
    assert_eq!(before_search.matches("patch ").count(), 1);
}

/// Each search returns only one of the 30 dependents. The owner must keep its finalizer, because a truncated search may
/// have missed dependents that existed before the deletion.
#[test]
fn o3_incomplete_searches_keep_the_owner() {
    let mut script = "both cm/o @ns uid=o finalizers=[orphan] deleting".to_owned();
    for i in 0..30 {
        write!(script, "\nlive cm/{i} @ns uid={i} owners=[cm/o#o]").unwrap();
    }
    let mut world = World::new(&script);
    world.search_shows_one = true;
    let end = world.orphan("o");
    assert!(matches!(&end, Outcome::Retry(reason) if reason.contains("not shown all")), "{end}");
    assert_eq!(patches(world, &end), 10);
}

#[test]
fn d11_changing_owners_end_the_attempt_after_ten_decisions() {
    // Before each delete arrives, the object gets another owner, which does not exist either.
    let mut script = "both cm/c @ns uid=c rv=1 owners=[cm/o1#o1]".to_owned();
    for i in 1..30 {
        write!(script, "\nafter #{} live cm/c @ns uid=c rv={i}0 owners=[cm/o{i}0#o{i}0]", 3 * i - 1).unwrap();
    }
    let mut world = World::new(&script);
    let end = world.attempt("c");
    assert_eq!(
        end.to_string(),
        "will be tried again: configmaps ns/c not deleted: another client keeps changing it"
    );
    assert_eq!(world.transcript().matches("delete ").count(), 10);
}

/// The search for a blocking cycle must be bounded, because it holds the state lock and users control the length of an
/// owner chain.
#[test]
fn d3_cycle_search_visits_ten_thousand_owners() {
    // Each object is owned by the next one, and the last one is owned by the first.
    let circle_of = |length: usize| {
        let mut script = String::new();
        for i in 0..length {
            let owner = (i + 1) % length;
            writeln!(
                script,
                "both cm/{i} @ns uid={i} finalizers=[foregroundDeletion] deleting owners=[cm/{owner}#{owner}!]"
            )
            .unwrap();
        }
        World::new(&script).attempt("0")
    };
    assert_eq!(circle_of(10_001), Outcome::Forget(Why::ReferencesUnblocked(1)));
    assert_eq!(circle_of(10_002), Outcome::Forget(Why::WaitsForDependents));
}

/// The 110 objects have 11,990 references to each other, and the search for a cycle follows at most 10,000. If it
/// searched separately from each owner of object `0`, it would reach this limit after the first few owners.
#[test]
fn d3_dense_cycle_is_broken() {
    let object = |i: usize| {
        let blocks = |owner: usize| if i == 0 || owner != 0 || 50 < i { "!" } else { "" };
        let owners: Vec<String> =
            (0..110).filter(|it| *it != i).map(|it| format!("cm/{it}#{it}{}", blocks(it))).collect();
        format!(
            "both cm/{i} @ns uid={i} finalizers=[foregroundDeletion] deleting owners=[{}]\n",
            owners.join(" ")
        )
    };
    let outcome = World::new(&(0..110).map(object).collect::<String>()).attempt("0");
    assert!(matches!(outcome, Outcome::Forget(Why::ReferencesUnblocked(90..))), "{outcome}");
}

/// A tenant can refer to one owner UID by thousands of invalid names. One attempt must be enough to skip them all.
#[test]
fn f2_d17_many_impossible_coordinates_need_one_attempt() {
    let mut script = String::new();
    for i in 0..10_000 {
        writeln!(script, "graph cm/{i} @ns uid={i} owners=[cm//{i}#o]").unwrap();
    }
    let mut world = World::new(&script);
    world.effects();
    let Outcome::Found(Finding::Impossible(coordinate)) = world.attempt("o") else {
        panic!("a name cannot contain a slash")
    };
    world.state.apply(&Finding::Impossible(coordinate), &mut world.effects);
    assert_eq!(world.effects(), "");
}

/// One patch must remove the references to all owners that are being deleted with the Orphan policy. Otherwise, a
/// dependent of a hundred such owners would be patched a hundred times.
#[test]
fn f2_o1_one_patch_removes_all_orphaned_owners() {
    let mut world = World::new(
        "both cm/a @ns uid=a finalizers=[orphan] deleting
         both cm/b @ns uid=b finalizers=[orphan] deleting
         both cm/alive @ns uid=c
         both cm/d @ns uid=d owners=[cm/a#a cm/b#b cm/alive#c]",
    );
    assert_eq!(world.orphan("a"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    let transcript = world.transcript();
    let patch = transcript.lines().find(|line| line.contains("ownerReferences")).unwrap_or_default();
    assert_eq!([r#""a""#, r#""b""#, r#""c""#].map(|uid| patch.contains(uid)), [true, true, false], "{patch}");
}

/// Objects with more than 500 owner references get a JSON patch. With 10,000 references, a strategic merge patch takes
/// the API server half a minute.
#[test]
fn f2_dependent_with_many_owners_gets_json_patch() {
    for (owners, is_strategic) in [(500, true), (501, false)] {
        let others: String = (1..owners).map(|i| format!(" cm/x#{i}")).collect();
        let mut world = World::new(&format!(
            "both cm/x @ns uid=1\nboth cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/d @ns uid=d owners=[cm/o#o{others}]"
        ));
        assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
        assert_eq!(world.transcript().contains("$patch"), is_strategic, "{owners}");
    }
}

#[test]
fn o1_dependent_with_many_lost_owners_stays() {
    let lost: String = (0..17).map(|i| format!(" cm/x#{i}")).collect();
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/d @ns uid=d owners=[cm/o#o{lost}]"
    ));
    assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(18)));
}

#[test]
fn d3_dependent_in_another_namespace_does_not_block() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/d @tenant uid=d owners=[cm/o#o!] finalizers=[example.com/hold] deleting
        attempt o
        > read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'; = finalizer foregroundDeletion removed
    "#]]);
}

#[test]
fn g9_wrongly_named_virtual_owner_is_read_again() {
    check(expect![[r#"
        both cm/hostile @tenant uid=h owners=[cs/odd#o]
        live cm/o @ns uid=o
        both cm/d @ns uid=d owners=[cm/o#o]
        attempt d
        > read ns/d -> d v1; read ns/o -> o v1; = will be tried again: its owner exists, but no watch has shown it yet
    "#]]);
}

/// API servers limit the number of operations in a JSON patch. To remove more than 1,000 references, the attempt
/// therefore reads the dependent and replaces the whole list.
#[test]
fn f2_dependent_of_thousands_of_orphaned_owners_is_patched() {
    for (owners, reads) in [(1_000, 0), (1_001, 1)] {
        let going: String = (1..owners)
            .map(|i| format!("both cm/x{i} @ns uid=x{i} finalizers=[orphan] deleting\n"))
            .collect();
        let others: String = (1..owners).map(|i| format!(" cm/x{i}#x{i}")).collect();
        let mut world = World::new(&format!(
            "{going}both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/d @ns uid=d owners=[cm/o#o{others}]"
        ));
        assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
        assert_eq!(world.transcript().matches("read ns/d").count(), reads, "{owners}");
    }
}

/// Batches limit memory use. A dependent takes a few bytes while it waits, but hundreds while it is being orphaned.
#[test]
fn o1_at_most_1000_dependents_are_released_at_once() {
    let mut script = "both cm/o @ns uid=o finalizers=[orphan] deleting".to_owned();
    for i in 0..1_001 {
        write!(script, "\nboth cm/{i} @ns uid={i} owners=[cm/o#o]").unwrap();
    }
    let mut world = World::new(&script);
    let mut attempt = OrphanAttempt::new(Uid::new("o"));
    for at_once in [1_000, 1] {
        let step = attempt.step(&mut world.state, world.now, None);
        let OrphanStep::Release(releases) = step else { panic!("there are more to release: {step:?}") };
        assert_eq!(releases.len(), at_once);
        for release in releases {
            attempt.released(release.uid(), Outcome::Forget(Why::ReferencesRemoved(1)));
        }
    }
}

/// Checking existing owners holds the state lock, so it must not allocate. A tenant can create objects with 10,000
/// owners each, even in an unserved version, and queue all of them with one request.
#[test]
fn f2_living_owners_are_checked_without_copies() {
    let (mut script, mut owners) = (String::new(), String::new());
    for i in 0..1_000 {
        let uid = format!("00000000-0000-4000-8000-{i:012}");
        writeln!(script, "graph w/{i} @ns uid={uid}").unwrap();
        write!(owners, " v0/{i}#{uid}").unwrap();
    }
    let mut world = World::deciding_from_graph(&format!(
        "{script}
         graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
         graph cm/idle @ns uid=idle owners=[{owners}]
         graph cm/busy @ns uid=busy owners=[{owners} cm/o#o]"
    ));
    let mut allocations = |uid: &str| {
        let mut step = None;
        let mut attempt = DeleteAttempt::new(Uid::new(uid));
        let memory = allocation_counter::measure(|| {
            step = Some(attempt.step(&mut world.state, world.now, None));
        });
        (memory.count_total, step)
    };
    let (idle, step) = allocations("idle");
    assert_eq!((idle, step), (0, Some(Step::Done(Outcome::Forget(Why::OwnerAlive)))));
    let (busy, step) = allocations("busy");
    assert!(
        matches!(step, Some(Step::Call(_))) && busy < 4_100,
        "{busy} allocations: each reference is copied once"
    );
}

/// Neither dependent is in the graph. The first has a name that is too long for a request, and enough references to
/// fill the search result. The second must still be found and orphaned.
#[test]
fn o3_object_with_impossible_name_hides_no_dependent() {
    let (name, owners) = ("a".repeat(20_001), ["cm/o#o"; 1_000].join(" "));
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         live cm/{name} @ns uid=a owners=[{owners}]
         live cm/victim @ns uid=v owners=[cm/o#o]"
    ));
    assert_eq!(world.orphan("o").to_string(), "finalizer orphan removed");
    assert!(world.transcript().contains("patch ns/victim"));
}

/// After ten conflicts, the dependent may be patched without a resourceVersion, but only if its other owner exists.
/// `patches` has the numbers of the requests that get a conflict. If the other owner exists, these are every third
/// request, because the dependent and that owner are read before each patch.
#[test]
fn o1_busy_dependent_needs_an_existing_other_owner() {
    let release = |other_owner: &str| {
        let objects = format!(
            "both cm/o @ns uid=o finalizers=[orphan] deleting
             {other_owner} cm/other @ns uid=x
             both cm/d @ns uid=d owners=[cm/o#o cm/other#x]"
        );
        let patches = if other_owner == "both" { (3..=30).step_by(3) } else { (3..=21).step_by(2) };
        answering(&objects, "conflict", patches).orphan("o")
    };
    assert_eq!(release("both"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(matches!(release("gone"), Outcome::Retry(_)), "the release alone would make it garbage");
}

/// The dependent has 16 other owners in the graph, but the graph may be stale. `o` may lose its finalizer only if a
/// read confirms that the first of these owners exists.
#[test]
fn o1_late_watch_hides_none_of_many_owners() {
    assert_eq!(
        World::new(&dependent_of_17_owners("both")).orphan("o"),
        Outcome::Forget(Why::FinalizerRemoved("orphan"))
    );
    assert!(matches!(World::new(&dependent_of_17_owners("graph")).orphan("o"), Outcome::Retry(_)));
}

/// A `DeleteAttempt` for the dependent also removes the reference to `o`, which is being deleted with Orphan. The graph
/// may be stale, so the attempt must first confirm with a read that one of the 16 other owners exists.
#[test]
fn o1_delete_attempt_confirms_one_of_many_owners() {
    assert_eq!(
        World::new(&dependent_of_17_owners("both")).attempt("d"),
        Outcome::Forget(Why::ReferencesRemoved(1))
    );
    let end = World::new(&dependent_of_17_owners("graph")).attempt("d");
    assert!(end.to_string().contains("a read did not find owner ConfigMap.v1 ns/x0"));
}

/// A read confirms that owner `x0` exists, and then `x0` is deleted with Orphan. The server rejects the first patch
/// with 415, so the attempt sends a JSON patch. This patch must keep the reference to `x0`, because no read has
/// confirmed that any other owner exists.
#[test]
fn o1_patch_after_415_keeps_the_confirmed_owner() {
    let mut world = World::new(&format!(
        "{}\n#2 415\nafter #2 both cm/x0 @ns uid=x0 rv=2 finalizers=[orphan] deleting",
        dependent_of_17_owners("both")
    ));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    let transcript = world.transcript();
    assert!(
        transcript.contains("ownerReferences/0") && !transcript.contains("ownerReferences/1"),
        "{transcript}"
    );
}

#[test]
fn o1_owner_with_impossible_name_needs_no_confirmation() {
    let name = "-".repeat(2_400);
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/{name} @ns uid=s
         both cm/d @ns uid=d owners=[cm/o#o cm/{name}#s]"
    ));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
}

/// Builds a script in which `d` has the orphaning owner `o` and 16 other owners, which `verb` creates.
fn dependent_of_17_owners(verb: &str) -> String {
    let owners: String = (0..16).map(|n| format!("{verb} cm/x{n} @ns uid=x{n}\n")).collect();
    let references: String = (0..16).map(|n| format!(" cm/x{n}#x{n}")).collect();
    format!(
        "{owners}both cm/d @ns uid=d owners=[cm/o#o{references}]
         both cm/o @ns uid=o finalizers=[orphan] deleting"
    )
}

/// Owner `lost` is gone, but still in the graph, so the attempt assumes that it exists. Later in the attempt, a watch
/// shows that `o` is being deleted with Orphan. `lost` must then be read before the reference to `o` is removed.
#[test]
fn o1_orphaning_during_an_attempt_hides_no_lost_owner() {
    let mut world = World::new(
        "graph cm/lost @ns uid=l
         both cm/waits @ns uid=w finalizers=[foregroundDeletion] deleting
         both cm/o @ns uid=o
         both cm/d @ns uid=d owners=[cm/lost#l cm/waits#w cm/o#o]
         after #2 both cm/o @ns uid=o rv=2 finalizers=[orphan] deleting",
    );
    let end = world.attempt("d");
    assert!(end.to_string().contains("a read did not find owner ConfigMap.v1 ns/lost"), "{end}");
}

/// The server is restored while `c` is being orphaned, before the other owners of `d` have been checked. Neither
/// dependent may be patched.
#[test]
fn o1_s7_restore_skips_no_check_of_other_owners() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/c @ns uid=c owners=[cm/o#o cm/absent#a]
         both cm/d @ns uid=d owners=[cm/o#o cm/absent#a]
         after #1 restored",
    );
    assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    assert!(!world.transcript().contains("patch "));
}

/// In the graph, `d` has an owner that exists. On the server, a reference to an absent owner has replaced that one.
/// Orphaning must be retried, because removing only the orphaned owners' references would get `d` deleted.
#[test]
fn o1_stale_dependent_with_many_owners_stays() {
    for orphaned in [16, 1_001] {
        let orphan = |live_owner: &str| {
            let owners: String = (0..orphaned)
                .map(|n| format!("both cm/x{n} @ns uid=x{n} finalizers=[orphan] deleting\n"))
                .collect();
            let references: String = (0..orphaned).map(|n| format!(" cm/x{n}#x{n}")).collect();
            let objects = format!(
                "{owners}both cm/alive @ns uid=a
                 graph cm/d @ns uid=d rv=1 owners=[cm/alive#a{references}]
                 live cm/d @ns uid=d rv=2 owners=[{live_owner}{references}]"
            );
            World::new(&objects).orphan("x0")
        };
        assert!(matches!(orphan("cm/lost#l"), Outcome::Retry(_)), "{orphaned}");
        assert_eq!(orphan("cm/alive#a"), Outcome::Forget(Why::FinalizerRemoved("orphan")), "{orphaned}");
    }
}

/// The dependent's other owner `lost` is gone, but still in the graph. The attempt must read `lost` and notice this,
/// even if `o` was evicted from the cache of orphaned owners.
#[test]
fn o1_full_cache_hides_no_lost_owner() {
    let mut objects = "graph cm/lost @ns uid=l
         both cm/d @ns uid=d owners=[cm/lost#l cm/o#o]
         both cm/o @ns uid=o finalizers=[orphan] deleting"
        .to_owned();
    (0..5_001)
        .for_each(|n| write!(objects, "\ngraph cm/x{n} @ns uid=x{n} finalizers=[orphan] deleting").unwrap());
    let end = World::new(&objects).orphan("o");
    assert!(end.to_string().contains("a read did not find owner ConfigMap.v1 ns/lost"), "{end}");
}

/// Patches of `d` keep conflicting, and then its second owner is deleted with Orphan too. `d` must not be patched
/// without a resourceVersion. Only the reference to the absent third owner would remain, so `d` would be garbage
/// collected.
#[test]
fn o1_busy_dependent_survives_a_second_orphaning() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/other @ns uid=x
         both cm/d @ns uid=d owners=[cm/o#o cm/other#x cm/absent#a]
         after #31 both cm/other @ns uid=x rv=2 finalizers=[orphan] deleting";
    let mut world = answering(objects, "conflict", (4..=31).step_by(3));
    let end = world.orphan("o");
    assert_eq!(patches(world, &end), 10);
}

#[test]
fn o1_dependent_that_keeps_changing_is_released() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/d @ns uid=d owners=[cm/o#o]";
    let mut world = answering(objects, "conflict", (1..=21).step_by(2));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(world.transcript().contains(r#"],"uid":"d"}}"#), "the last patch names no resourceVersion");
}

#[test]
fn f3_long_names_are_orphaned_in_smaller_batches() {
    let mut script = "both cm/o @ns uid=o finalizers=[orphan] deleting".to_owned();
    (0..100).for_each(|i| write!(script, "\nboth cm/{i:04096} @ns uid={i} owners=[cm/o#o]").unwrap());
    let mut world = World::new(&script);
    let mut attempt = OrphanAttempt::new(Uid::new("o"));
    for at_once in [64, 36] {
        let step = attempt.step(&mut world.state, world.now, None);
        let OrphanStep::Release(releases) = step else {
            panic!("a failure must not end the round: {step:?}")
        };
        assert_eq!(releases.len(), at_once);
        attempt.released(releases[0].uid(), Outcome::Retry("503".into()));
    }
}

/// The attempt reads `p` to confirm that `d` will still have an owner. During this read, `p` is deleted with Orphan.
/// The patch must keep the reference to `p`, because otherwise `d` would refer only to `lost`, which is gone.
#[test]
fn o1_confirmed_owner_keeps_its_reference() {
    let owners: String =
        (0..16).map(|n| format!("both cm/x{n} @ns uid=x{n} finalizers=[orphan] deleting\n")).collect();
    let references: String = (0..16).map(|n| format!(" cm/x{n}#x{n}")).collect();
    let mut world = World::new(&format!(
        "{owners}both cm/p @ns uid=p
         graph cm/lost @ns uid=l
         both cm/d @ns uid=d owners=[cm/p#p cm/lost#l{references}]
         after #1 both cm/p @ns uid=p rv=2 finalizers=[orphan] deleting"
    ));
    world.orphan("x0");
    let transcript = world.transcript();
    assert!(transcript.contains(r#""uid":"x0""#) && !transcript.contains(r#""uid":"p""#), "{transcript}");
}

/// The graph cannot store a non-numeric resourceVersion, so a patch built from the graph would have no resourceVersion
/// precondition. The attempt must therefore read the dependent first. The read shows a new reference to an absent
/// owner, which must be removed too.
#[test]
fn o1_dependent_without_a_numeric_version_is_read() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         graph cm/d @ns uid=d rv=a owners=[cm/o#o]
         live cm/d @ns uid=d rv=b owners=[cm/o#o cm/absent#x]",
    );
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(world.transcript().contains("2 owner references removed"));
}

/// Owner `lost` is gone, but still in the graph. Only the first 1,000 references are looked up in the graph, and the
/// reference to `lost` comes after them. The attempt must assume that `lost` is gone, and must not patch `d`.
#[test]
fn o1_lost_owner_behind_many_references_is_noticed() {
    let references = ["cm/o#o"; 1_000].join(" ");
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         graph cm/lost @ns uid=l
         both cm/d @ns uid=d owners=[{references} cm/lost#l]"
    ));
    let end = world.orphan("o");
    assert_eq!(patches(world, &end), 0);
}

#[test]
fn f2_d9_namespaced_dependent_unblocks_no_cluster_scoped_owner() {
    check(expect![[r#"
        both node/top uid=t finalizers=[foregroundDeletion] deleting
        both node/mid uid=m owners=[node/top#t!]
        both cm/hostile @tenant uid=h owners=[node/mid#m] finalizers=[foregroundDeletion] deleting
        attempt m
        > read nodes mid -> m v1; read nodes top -> t v1; delete nodes mid m v1 Foreground -> ok
        > = deleted (Foreground)
    "#]]);
}

/// Owner `lost` is gone, but still in the graph. If the attempt trusted the graph, it would keep `d` and remove the
/// blocking reference to `o`. The foreground deletion of `o` would then finish while `d` still exists.
#[test]
fn d3_late_watch_unblocks_no_waiting_owner() {
    let mut world = World::new(
        "graph cm/lost @ns uid=l
         both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
         both cm/d @ns uid=d owners=[cm/o#o! cm/lost#l]",
    );
    let end = world.attempt("d");
    assert!(end.to_string().contains("a read did not find owner ConfigMap.v1 ns/lost"), "{end}");
}

/// Whatever its other references are, an orphaned dependent must not be garbage once the watches have caught up. Each
/// case also runs with extra references (`paddings`), to exceed the limits of 16 and 1,000 owner references.
#[test]
fn o1_no_mix_of_references_gets_an_orphan_deleted() {
    const OWNERS: &str = "both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/second @ns uid=s finalizers=[orphan] deleting
        both cm/foreign @other uid=f finalizers=[orphan] deleting
        both cm/waits @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/alive @ns uid=a
        graph cm/lost @ns uid=l";
    const REFERENCES: &str =
        "cm/alive#a cm/absent#x cm/lost#l cm/waits#w cm/second#s late/second#s cm/foreign#f
        late/foreign#f cm/wrong#o late/o#o late/unserved#u cs/absent#c v0/unseen#v";
    let paddings = [String::new(), ["cm/absent#x"; 16].join(" "), ["cm/o#o"; 1_000].join(" ")];
    let pairs =
        REFERENCES.split_whitespace().flat_map(|a| REFERENCES.split_whitespace().map(move |b| (a, b)));
    for (first, second) in pairs {
        for padding in &paddings {
            let mut world = World::new(&format!(
                "{OWNERS}\nboth cm/d @ns uid=d owners=[cm/o#o {padding} {first} {second}]"
            ));
            world.orphan("o");
            for line in ["graph w/unseen @ns uid=v", "relist"] {
                world.line(line);
            }
            let end = world.attempt("d");
            assert!(!matches!(end, Outcome::Forget(Why::Deleted(_))), "{first} {second} {padding:.20}");
        }
    }
}

#[test]
fn o1_refused_patch_does_not_skip_other_owners() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/d @ns uid=d owners=[cm/o#o cm/absent#x]
         #3 403",
    );
    let end = world.orphan("o");
    assert_eq!(patches(world, &end), 1);
}

/// A failed read of the other owner must prevent the patch, even if that owner's kind cannot be watched. The failure
/// can be temporary, and the next read may prove the owner absent.
#[test]
fn o1_failed_read_does_not_skip_other_owners() {
    let objects =
        "both cm/o @ns uid=o finalizers=[orphan] deleting\nboth cm/d @ns uid=d owners=[cm/o#o cs/absent#x]";
    for failure in ["503", "429"] {
        let mut world = answering(objects, failure, 2..3);
        world.orphan("o");
        assert!(!world.transcript().contains("patch "), "{failure}");
    }
}

/// `s` is deleted just after it was read, and then `o` is deleted with Orphan. The attempt must read `s` again.
#[test]
fn o1_read_before_the_orphaning_confirms_no_owner() {
    let mut world = World::new(
        "live cm/s @ns uid=s
         both cm/o @ns uid=o
         both cm/d @ns uid=d owners=[cm/s#s cm/absent#x cm/o#o]
         after #2 dead cm/s @ns
         after #3 both cm/o @ns uid=o rv=2 finalizers=[orphan] deleting",
    );
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(3)));
}

/// The attempt finds `o` in foreground deletion, but this result is three seconds old once the other owners have been
/// read. The policy of `o` may have changed since, so the attempt must keep `d` and only remove the two dangling
/// references (D9).
#[test]
fn d9_old_read_of_a_waiting_owner_deletes_nothing() {
    let attempt = |absent: &str| {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
             both cm/d @ns uid=d owners=[cm/o#o {absent}]
             slow 1"
        ));
        world.attempt("d")
    };
    assert_eq!(attempt("cm/x#x cm/y#y"), Outcome::Forget(Why::ReferencesRemoved(2)));
    assert_eq!(attempt("cm/x#x").to_string(), "deleted (Background)", "two seconds are not too old");
}

/// The last reference of `d` has an unserved kind. The `OrphanAttempt` looks up only the first 1,000 references, so it
/// leaves `d` to a `DeleteAttempt`. That attempt must remove the reference to `o` without waiting for the unserved
/// kind.
#[test]
fn o1_unserved_kind_blocks_no_orphaning_owner() {
    let absent = ["cm/absent#x"; 1_000].join(" ");
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/d @ns uid=d owners=[cm/o#o {absent} late/unserved#u]"
    ));
    assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1_001)));
}

/// `s` is deleted just after it was read, and then `o` enters foreground deletion. The attempt must read `s` again.
#[test]
fn d3_owner_is_confirmed_after_all_other_reads() {
    let mut world = World::new(
        "live cm/s @ns uid=s
         both cm/o @ns uid=o
         both cm/d @ns uid=d owners=[cm/s#s cm/absent#x cm/o#o!]
         after #2 dead cm/s @ns
         after #3 both cm/o @ns uid=o rv=2 finalizers=[foregroundDeletion] deleting",
    );
    assert!(matches!(world.attempt("d"), Outcome::Forget(Why::Deleted(_))));
}

/// Twelve owners are in foreground deletion, but the graph does not show this yet. If the attempt tried to confirm them
/// one by one, it would reach its limit of ten decisions.
#[test]
fn d8_failed_confirmation_distrusts_the_following_owners() {
    let stale: String = (0..12).map(|i| format!("graph cm/s{i} @ns uid=s{i}\nlive cm/s{i} @ns uid=s{i} finalizers=[foregroundDeletion] deleting\n")).collect();
    let references: String = (0..12).map(|i| format!("cm/s{i}#s{i} ")).collect();
    let mut world = World::new(&format!(
        "{stale}both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
         both cm/d @ns uid=d owners=[{references}cm/o#o!]"
    ));
    assert!(matches!(world.attempt("d"), Outcome::Forget(Why::Deleted(_))));
}

/// A `DeleteAttempt` also switches to a JSON patch if the object has more than 500 owner references.
#[test]
fn f2_d8_object_with_many_owners_gets_json_patch() {
    for (owners, is_strategic) in [(500, true), (502, false)] {
        let alive: String = (1..owners).map(|i| format!("both cm/x{i} @ns uid=x{i}\n")).collect();
        let references: String = (1..owners).map(|i| format!(" cm/x{i}#x{i}")).collect();
        let mut world = World::new(&format!("{alive}both cm/d @ns uid=d owners=[cm/absent#a{references}]"));
        assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1)));
        assert_eq!(world.transcript().contains("$patch"), is_strategic, "{owners}");
    }
}

#[test]
fn o2_s7_attempt_after_a_restore_removes_the_finalizer() {
    let mut world = World::new("both cm/o @ns uid=o finalizers=[orphan] deleting\nafter #1 restored");
    assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
}

/// Ten patches conflict, and the other owner `s` is deleted after the first one. The attempt must not fall back to a
/// patch without a resourceVersion, because no existing owner would keep `d` alive.
#[test]
fn o1_busy_dependent_forgets_an_owner_that_is_gone() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/s @ns uid=s
         both cm/d @ns uid=d owners=[cm/o#o cm/s#s]
         after #3 dead cm/s @ns
         after #3 gone cm/s @ns uid=s";
    let mut world = answering(objects, "conflict", (3..=21).step_by(2));
    let end = world.orphan("o");
    assert_eq!(patches(world, &end), 10);
}

/// Ten patches conflict, and the last read of owner `x` shows that it exists. Then `x` is deleted, and `p` is deleted
/// with Orphan. The final patch for `o` must keep the reference to `p`, so that the attempt for `p` checks the owners
/// of `d` again and finds that `x` is gone.
#[test]
fn o1_busy_dependent_keeps_a_later_orphaning_owner() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/x @ns uid=x
         both cm/p @ns uid=p
         both cm/d @ns uid=d owners=[cm/o#o cm/x#x cm/p#p]
         after #30 dead cm/x @ns
         after #30 both cm/p @ns uid=p rv=2 finalizers=[orphan] deleting";
    let mut world = answering(objects, "conflict", (3..=30).step_by(3));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(!world.transcript().contains(r#""uid":"p""#), "{}", world.transcript());
}

/// After repeated conflicts, `d` is patched without a resourceVersion. This patch must remove the reference to `p` too.
/// If the watch is behind, `p` may already be in foreground deletion, and the reference would then get `d` deleted.
#[test]
fn o1_busy_dependent_loses_all_orphaning_owners() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/p @ns uid=p finalizers=[orphan] deleting
         both cm/d @ns uid=d owners=[cm/o#o cm/p#p]";
    let mut world = answering(objects, "conflict", (1..=21).step_by(2));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(world.transcript().contains(r#""uid":"p"}],"uid":"d"}}"#), "{}", world.transcript());
}

#[test]
fn o1_one_patch_removes_thousands_of_orphaning_references() {
    let references: String = (0..1_001).map(|n| format!(" cm/wrong{n}#p")).collect();
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/p @ns uid=p finalizers=[orphan] deleting
         both cm/d @ns uid=d owners=[cm/o#o{references}]"
    ));
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(world.transcript().contains("patch ns/d d v1 replace ownerReferences"), "{}", world.transcript());
}

/// The policy of `o` changes to Background while `d` waits for its turn to be orphaned. `d` must not be patched: the
/// patch would remove both references with the UID of `o`, including the one with the invalid name `..`. Only
/// references to absent owners would remain, so `d` would be garbage collected.
#[test]
fn o1_unresolvable_duplicate_is_no_surviving_owner() {
    let references: String = (0..15).map(|n| format!(" cm/x{n}#x{n}")).collect();
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan hold] deleting
         both cm/c @ns uid=c owners=[cm/o#o]
         both cm/d @ns uid=d owners=[cm/o#o cm/..#o{references}]
         after #1 both cm/o @ns uid=o rv=2 finalizers=[hold] deleting"
    ));
    world.orphan("o");
    assert!(!world.transcript().contains("patch ns/d"), "{}", world.transcript());
}

/// The attempt reads `o` to confirm that `d` will still have an owner. During this read, `o` is deleted with Orphan.
/// The attempt must then read `lost` instead, and notice that it is gone.
#[test]
fn d8_orphaning_owner_confirms_nothing() {
    let mut world = World::new(
        "both cm/o @ns uid=o
         both cm/p @ns uid=p finalizers=[orphan] deleting
         graph cm/lost @ns uid=l
         both cm/d @ns uid=d owners=[cm/o#o cm/p#p cm/lost#l]
         after #2 both cm/o @ns uid=o rv=2 finalizers=[orphan] deleting",
    );
    let end = world.attempt("d");
    assert!(end.to_string().contains("a read did not find owner ConfigMap.v1 ns/lost"), "{end}");
}

/// Both owners of `d` are deleted with the Orphan policy, but the graph has only the reference to `o`. A patch built
/// from the graph would keep the reference to `p`, so `d` could be deleted if `p` switches to Background. If patches of
/// `d` keep conflicting, the attempt for `o` must therefore end with a retry.
#[test]
fn o1_busy_dependent_waits_for_its_watch() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/p @ns uid=p finalizers=[orphan] deleting
         graph cm/d @ns uid=d owners=[cm/o#o]
         live cm/d @ns uid=d owners=[cm/o#o cm/p#p]";
    let mut world = answering(objects, "conflict", (1..=21).step_by(2));
    assert!(world.orphan("o").to_string().ends_with("another client keeps changing it"));
}

/// `d` refers to the UID of `o` with an invalid name or an unserved kind, and only this reference keeps `d` alive. The
/// policy of `o` changes to Background while `d` waits for its turn to be orphaned. The reference must then stay.
#[test]
fn o1_unreadable_reference_stays_after_the_orphaning() {
    for reference in ["cm/..#o", "late/o#o"] {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[orphan hold] deleting
             both cm/c @ns uid=c owners=[cm/o#o]
             both cm/d @ns uid=d owners=[{reference} cm/lost#l]
             after #1 both cm/o @ns uid=o rv=2 finalizers=[hold] deleting"
        ));
        world.orphan("o");
        assert!(!world.transcript().contains("patch ns/d"), "{}", world.transcript());
    }
}

#[test]
fn d13_duplicate_finalizers_are_removed_in_one_operation() {
    let finalizers = "foregroundDeletion ".repeat(1_001);
    let mut world = World::new(&format!("both cm/o @ns uid=o finalizers=[{finalizers}hold] deleting"));
    assert_eq!(world.attempt("o"), Outcome::Forget(Why::FinalizerRemoved("foregroundDeletion")));
    let transcript = world.transcript();
    assert!(transcript.contains(r#"patch ns/o o v1 replace finalizers=["hold"]"#), "{transcript}");
}

/// `a`, `b` and `c` form a cycle. The non-blocking references of `b` also count towards the limit of the search.
#[test]
fn d3_cycle_search_visits_ten_thousand_references() {
    for (others, end) in [(9_998, Why::ReferencesUnblocked(1)), (9_999, Why::WaitsForDependents)] {
        let mut world = World::new(&format!(
            "both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/b#b!]
             graph cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/c#c! {}]
             graph cm/c @ns uid=c finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]",
            "cm/x#x ".repeat(others)
        ));
        assert_eq!(world.attempt("a"), Outcome::Forget(end));
    }
}

#[test]
fn d3_d12_one_patch_unblocks_thousands_of_references() {
    for (references, replaces_list) in [(1_000, false), (1_001, true)] {
        let owners = "cm/a#a! ".repeat(references);
        let mut world = World::new(&format!(
            "both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[{owners}]"
        ));
        world.attempt("a");
        let transcript = world.transcript();
        assert_eq!(transcript.matches("false").count(), references);
        assert_eq!(transcript.contains("replace ownerReferences="), replaces_list);
    }
}

/// Each owner enters foreground deletion just before the read that should confirm it.
#[test]
fn d8_ten_failed_confirmations_end_the_attempt() {
    let attempt = |failures: usize| {
        let references: String = (0..=failures).map(|i| format!(" cm/s{i}#s{i}")).collect();
        let mut world = World::new("both cm/o @ns uid=o finalizers=[orphan] deleting");
        (0..=failures).for_each(|i| world.line(&format!("both cm/s{i} @ns uid=s{i}")));
        world.line(&format!("both cm/d @ns uid=d owners=[cm/o#o{references}]"));
        for i in 0..failures {
            let read = 2 * i + 1;
            world.line(&format!(
                "after #{read} live cm/s{i} @ns uid=s{i} finalizers=[foregroundDeletion] deleting"
            ));
        }
        world.attempt("d")
    };
    assert_eq!(attempt(9), Outcome::Forget(Why::ReferencesRemoved(10)));
    assert_eq!(attempt(10), Outcome::Retry("the owners of configmaps ns/d keep changing".into()));
}

/// A `ReleaseAttempt` checks each owner if there are at most 16. If there are more, it leaves the dependent to a
/// `DeleteAttempt`, unless an owner whose kind is not served in any version keeps the dependent alive.
#[test]
fn o1_release_checks_at_most_sixteen_owners() {
    for (last, release) in [
        ("", "- d: stays; 16 owner references removed"),
        ("late/unserved#u", "- d: stays; 1 owner references removed"),
        ("v0/unseen#v", "must first lose its references"),
    ] {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[orphan] deleting
             both cm/d @ns uid=d owners=[cm/o#o {} {last}]",
            "cm/absent#x ".repeat(15)
        ));
        world.orphan("o");
        let transcript = world.transcript();
        assert!(transcript.contains(release), "{transcript}");
    }
}

/// An owner that changes during every search must still lose its finalizer. The transcript omits searches that succeed
/// and find nothing, so the test adds a dependent before each search.
#[test]
fn o3_search_is_repeated_for_five_conflicts() {
    let owner = "both cm/o @ns uid=o finalizers=[orphan] deleting";
    let mut world = answering(owner, "conflict", (4..=20).step_by(4));
    for read in (1..=21).step_by(4) {
        world.line(&format!("after #{read} live cm/{read} @ns uid={read} owners=[cm/o#o]"));
    }
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert_eq!(world.transcript().matches("search ->").count(), 5);
}

#[test]
fn o3_search_result_holds_1000_distinct_dependents() {
    let mut found = FoundDependents::default();
    let mut add = |name: &str| {
        let (api_version, kind, namespace) = ("v1".into(), "ConfigMap".into(), "ns".into());
        found.add(Coordinate { api_version, kind, namespace, name: name.into(), uid: Uid::new(name) }, false);
        (found.dependents.len(), found.has_more)
    };
    assert_eq!(["0", "0", ".."].map(&mut add), [(1, false); 3]);
    (1..999).for_each(|i| _ = add(&i.to_string()));
    assert_eq!(["last", "last", ".."].map(&mut add), [(1_000, false); 3]);
    assert_eq!(add("more"), (1_000, true));
}

/// gc-daemon uses the estimate to limit the memory of the owners that wait for a search.
#[test]
fn f3_waiting_orphan_attempt_estimates_its_memory() {
    let finalizers = "example.com/some-long-finalizer ".repeat(200);
    let mut world = World::new(&format!("both cm/o @ns uid=o finalizers=[{finalizers}orphan] deleting"));
    for i in 0..200 {
        world.line(&format!("graph cm/{i} @ns uid=00000000-0000-4000-8000-{i:012} owners=[cm/o#o]"));
    }
    let (mut attempt, mut reply) = (OrphanAttempt::new(Uid::new("o")), None);
    loop {
        match attempt.step(&mut world.state, world.now, reply.take()) {
            OrphanStep::Release(_) => {}
            OrphanStep::Call(request) => reply = Some(world.call(&request)),
            OrphanStep::Search(_) => break,
            OrphanStep::Done(outcome) => panic!("{outcome}"),
        }
    }
    let allocated = allocation_counter::measure(|| drop(Box::new(attempt.clone()))).bytes_total;
    let percent = 100 * attempt.memory_bytes() as u64 / allocated;
    assert!((80..120).contains(&percent), "{percent} % of {allocated} bytes");

    let found = FoundDependents { has_more: true, ..FoundDependents::default() };
    attempt.searched(found.clone());
    assert_eq!(attempt.found(), Some(&found), "a recording needs the result");
}

/// The dependent stays, as in a dry run, so its references never go away. The cache of absent owners holds 100
/// coordinates of one UID.
#[test]
fn d17_g9_checks_end_at_any_number_of_coordinates() {
    for names in [64, 65, 101, 250] {
        for (more, last) in [("", "has left the graph"), (" late/x#o", "waits until the kind Late")] {
            let references: String = (0..names).map(|i| format!(" cm/{i}#o")).collect();
            let mut world = World::new(&format!("graph cm/d @ns uid=d owners=[{references}{more}]"));
            let outcome = check_coordinates(&mut world, 2 * names).to_string();
            assert!(outcome.starts_with(last), "{names}: {outcome}");
        }
    }
}

#[test]
fn g9_coordinate_added_during_the_checks_is_read() {
    let references: String = (100..250).map(|i| format!(" cm/{i}#o")).collect();
    let mut world = World::new(&format!("graph cm/d @ns uid=d owners=[{references}]"));
    check_coordinates(&mut world, 140);
    world.line("live cm/0 @ns uid=o");
    world.line("graph cm/e @ns uid=e owners=[cm/0#o]");
    let outcome = check_coordinates(&mut world, 300).to_string();
    assert!(outcome.contains("it exists"), "{outcome}");
}

/// Checks the virtual node `o` until an attempt has no finding, at most `max` times. Returns the last outcome.
fn check_coordinates(world: &mut World, max: usize) -> Outcome {
    for _ in 1..max {
        world.forget_requests();
        match world.attempt("o") {
            Outcome::Found(_) => world.apply(),
            outcome => return outcome,
        }
    }
    world.attempt("o")
}

#[test]
fn o3_other_kinds_are_searched_after_the_limit() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[orphan] deleting\nlive w/d @ns uid=d owners=[cm/o#o]\nunlisted cm",
    );
    world.state.set_options(Options { orphan_wait_limit: Some(Duration::ZERO), ..Options::default() });
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    assert!(world.transcript().contains("- d: stays; 1 owner references removed"));
}

//! The checks before each write, and the handling of unexpected answers.

use std::collections::BTreeSet;
use std::time::Duration;

use expect_test::expect;
use gc_api::{ApiResource, Error, Finding, Kinds, Outcome, PatchedField, Reply, Request, Step, Target, Why};
use gc_core::{DeleteAttempt, Options, OrphanAttempt, OrphanStep};
use gc_graph::{SourceId, Uid};

use super::world::{World, check, check_from_graph};

#[test]
fn d2_recreated_item_is_another_object() {
    check(expect![[r#"
        // The attempt is for the old object, which is gone. It must not delete the new one, which is garbage too.
        graph cm/child @ns uid=c owners=[cm/gone#g]
        live cm/child @ns uid=c2 owners=[cm/gone#g]
        attempt c
        > read ns/child -> c2 v1
        > = will be tried again in 2000 ms: a read did not find configmaps ns/child, but no watch has shown its deletion
    "#]]);
}

#[test]
fn d3_d13_cycle_is_broken_only_in_foreground_deletion() {
    // The live object does not wait for its dependents any more: only another finalizer is left, or its policy is now
    // Orphan.
    for finalizers in ["hold", "foregroundDeletion,orphan", "orphan"] {
        let mut world = World::new(&format!(
            "graph cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
             live  cm/a @ns uid=a finalizers=[{finalizers}] deleting owners=[cm/a#a!]"
        ));
        world.attempt("a");
        assert!(!world.transcript().contains("patch "), "{finalizers}");
    }
}

/// The object was recreated with a new UID, so the attempt must not patch it. The patch's UID precondition would not
/// protect the new object, because the attempt takes that UID from its latest read.
#[test]
fn d3_d12_recreated_object_in_a_cycle_is_not_patched() {
    check(expect![[r#"
        graph cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        live cm/a @ns uid=a2 finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        attempt a
        > read ns/a -> a2 v1; = is gone
    "#]]);
}

/// The API server replaces invalid UTF-8 when it applies a JSON patch, so built-in kinds must get a strategic merge
/// patch. Custom resources need a JSON patch, but cannot contain invalid UTF-8.
#[test]
fn d12_patches_keep_text_that_is_not_utf8() {
    for (resource, gets_json_patch) in [("cm", false), ("w", true)] {
        let mut world = World::new(&format!(
            "both {resource}/child @ns uid=c owners=[cm/solid#s cm/gone#g]
             live cm/solid @ns uid=s
             gone cm/gone @ns uid=g"
        ));
        assert_eq!(world.attempt("c"), Outcome::Forget(Why::ReferencesRemoved(1)));
        assert_eq!(world.transcript().contains("remove ownerReferences/1"), gets_json_patch, "{resource}");
    }
}

/// Runs an attempt until it sends a patch (returns `None`) or ends (returns the outcome). `refused` is the reply to the
/// patch at which the previous call stopped.
fn next_patch(world: &mut World, attempt: &mut DeleteAttempt, refused: Option<Reply>) -> Option<Outcome> {
    let mut reply = refused;
    loop {
        match attempt.step(&mut world.state, world.now, reply.take()) {
            Step::Call(Request::Patch { .. }) => return None,
            Step::Call(request) => reply = Some(world.call(&request)),
            Step::Done(outcome) => return Some(outcome),
        }
    }
}

/// If a server rejects both strategic merge patches and JSON patches, the attempt must end and be retried later,
/// instead of keeping a worker busy.
#[test]
fn d12_kind_without_patch_support_is_retried_later() {
    let remove = "both w/child @ns uid=c owners=[cm/solid#s cm/gone#g]\nlive cm/solid @ns uid=s";
    let unblock = "both w/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[w/c#c!]
                   both w/c @ns uid=c owners=[w/a#a!]";
    for world in [remove, unblock] {
        let (mut world, mut attempt) = (World::new(world), DeleteAttempt::new(Uid::new("c")));
        let mut refused = None;
        let patches = || next_patch(&mut world, &mut attempt, refused.replace(Reply::UnsupportedMediaType));
        let ends: Vec<_> = std::iter::repeat_with(patches).take(20).collect();
        assert!(ends.iter().any(|end| matches!(end, Some(Outcome::Retry(_)))), "{ends:?}");
    }
}

/// Two concurrent attempts both learn that a kind rejects strategic merge patches. Both must fall back to a JSON patch.
#[test]
fn d12_parallel_attempts_change_the_patch_format() {
    let mut world = World::new(
        "both w/one @ns uid=1 owners=[cm/solid#s cm/gone#g]
         both w/two @ns uid=2 owners=[cm/solid#s cm/gone#g]
         live cm/solid @ns uid=s",
    );
    let mut attempts = ["1", "2"].map(|uid| DeleteAttempt::new(Uid::new(uid)));
    for refused in [None, Some(Reply::UnsupportedMediaType)] {
        for attempt in &mut attempts {
            assert_eq!(next_patch(&mut world, attempt, refused.clone()), None);
        }
    }
}

/// An admission webhook may mutate the object during the patch that makes its references non-blocking. The attempt must
/// decide again from the patched object.
#[test]
fn d9_d11_references_are_checked_again_after_unblocking() {
    check(expect![[r#"
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/c @ns uid=c rv=3 owners=[cm/a#a!]
        live cm/new @ns uid=n
        #3 shows cm/c @ns uid=c rv=4 owners=[cm/a#a cm/new#n]
        attempt c
        > read ns/c -> c v3; read ns/a -> a v1
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"c"}} -> c v4
        > read ns/a -> a v1; read ns/new -> n v1; read ns/new -> n v1
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"a"}],"resourceVersion":"4","uid":"c"}} -> c v4'
        > = stays; 1 owner references removed
        ---
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/c @ns uid=c rv=3 owners=[cm/a#a!]
        live cm/new @ns uid=n
        #3 shows cm/c @ns uid=c rv=4 owners=[cm/a#a] deleting
        attempt c
        > read ns/c -> c v3; read ns/a -> a v1
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"c"}} -> c v4
        > = is already being deleted
    "#]]);
}

/// The object must be deleted even if a webhook makes its reference blocking again. Otherwise, the object and its owner
/// would deadlock.
#[test]
fn d9_webhook_that_restores_blocking_references_prevents_nothing() {
    check(expect![[r#"
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/c @ns uid=c rv=3 owners=[cm/a#a!]
        #3 shows cm/c @ns uid=c rv=4 owners=[cm/a#a!]
        attempt c
        > read ns/c -> c v3; read ns/a -> a v1
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"c"}} -> c v4
        > read ns/a -> a v1; delete ns/c c v4 Foreground -> ok; = deleted (Foreground)
    "#]]);
}

/// Foreground deletion needs both a deletion timestamp and the finalizer. An owner that has only one of them counts as
/// existing, and keeps its dependent alive (D5).
#[test]
fn d5_owner_outside_foreground_deletion_counts_as_existing() {
    for owner in ["finalizers=[hold] deleting", "finalizers=[foregroundDeletion]"] {
        let mut world = World::new(&format!(
            "live cm/owner @ns uid=o {owner}
             both cm/child @ns uid=c owners=[cm/owner#o!]"
        ));
        assert_eq!(world.attempt("c"), Outcome::Forget(Why::OwnerAlive), "{owner}");
    }
}

/// An object in the graph with the reference's UID proves that the owner exists only if the rest of the reference
/// matches too. Otherwise the owner must be read.
#[test]
fn d5_kubernetes_65200_owner_is_read_where_the_reference_points() {
    for (observed, reference) in [
        ("cm/owner @a uid=o", "cm/owner#o"),
        ("cm/other @b uid=o", "cm/owner#o"),
        ("cm/n uid=o", "node/n#o"),
        ("w/owner @b uid=o", "cm/owner#o"),
    ] {
        let mut world = World::new(&format!(
            "both {observed}
             both cm/child @b uid=c owners=[{reference}]"
        ));
        let end = world.attempt("c");
        assert_eq!(end.to_string(), "deleted (Background)", "{observed} {reference}");
    }
}

#[test]
fn d5_absence_is_kept_when_the_owner_changes() {
    check(expect![[r#"
        both cm/owner @a uid=o
        both cm/child @b uid=c owners=[cm/owner#o]
        attempt c
        > read b/child -> c v1; read b/owner -> 404; delete b/child c v1 Background -> ok; = deleted (Background)
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
        graph cm/owner @a uid=o rv=2
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
    "#]]);
}

/// The owner was deleted with the Orphan policy. It lost the `orphan` finalizer first, and another finalizer kept it
/// for a while. A dependent that is observed only after the owner is gone must not be deleted.
#[test]
fn kubernetes_131307_orphaned_owner_with_finalizer_stays_orphaned() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[orphan,hold] deleting
        both cm/o @ns uid=o finalizers=[hold] deleting
        gone cm/o @ns uid=o
        both cm/late @ns uid=l rv=9 owners=[cm/o#o]
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// A dependent appears after the owner has lost its `orphan` finalizer, while another finalizer still blocks the
/// owner's deletion. The collector must remove the dependent's owner reference at once, because it forgets the Orphan
/// policy when it restarts.
#[test]
fn o3_late_dependent_is_released_at_once() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[orphan,hold] deleting
        both cm/o @ns uid=o finalizers=[hold] deleting
        both cm/late @ns uid=l rv=9 owners=[cm/o#o]
        effects
        > AttemptToDelete(Uid("l"))
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

#[test]
fn s7_reads_before_a_restore_confirm_nothing() {
    let mut world = World::new(
        "graph cm/c @ns uid=c owners=[cm/o#o]
         live cm/o @ns uid=o",
    );
    assert!(matches!(world.attempt("c"), Outcome::RetryAfter(..)));
    world.line("restored");
    world.now += Duration::from_secs(2);
    assert!(matches!(world.attempt("c"), Outcome::RetryAfter(..)), "the first read of this server");
    world.now += Duration::from_secs(2);
    assert_eq!(world.attempt("c").to_string(), "ConfigMap.v1 ns/c (c) does not exist");
}

/// The dependent waits for the unserved kind Old. It must be requeued after its reference changes to a served kind.
#[test]
fn d17_item_is_queued_when_its_reference_becomes_resolvable() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[old/owner#o]
        attempt c
        > read ns/child -> c v1; = waits until the kind Old of old.example.com/v0 is served
        graph cm/child @ns uid=c owners=[w/owner#o]
        discovery
        effects
        > AttemptToDelete(Uid("c"))
    "#]]);
}

#[test]
fn d12_patch_support_is_forgotten_with_the_kind() {
    let mut world = World::new(
        "both cm/solid @ns uid=s
         both w/one @ns uid=1 owners=[cm/solid#s cm/gone#g]
         both w/two @ns uid=2 owners=[cm/solid#s cm/gone#g]
         both w/three @ns uid=3 owners=[cm/solid#s cm/gone#g]",
    );
    let strategic = |world: &mut World, uid: &str| {
        world.attempt(uid);
        world.transcript().contains("$patch")
    };
    assert!(strategic(&mut world, "1"));
    world.repeat_discovery();
    assert!(!strategic(&mut world, "2"), "the same kind is served as before");
    world.state.set_kinds(Kinds::default(), &mut world.effects);
    world.repeat_discovery();
    assert!(strategic(&mut world, "3"), "the definition may have changed");
}

/// An object that is missing from a list counts as absent only if the list is complete (S5, S2).
#[test]
fn s5_s2_only_a_complete_list_proves_absence() {
    let world = || {
        let mut world = World::new("graph cm/owner @ns uid=o\ngraph cm/child @ns uid=c owners=[cm/owner#o]");
        world.effects();
        world
    };
    let mut listed = world();
    listed.state.begin_list(SourceId(0));
    listed.line("graph cm/child @ns uid=c owners=[cm/owner#o]");
    listed.state.end_list(SourceId(0), &mut listed.effects);
    assert_eq!((listed.effects(), listed.state.absent_len()), (r#"AttemptToDelete(Uid("c"))"#.into(), 1));

    let mut unserved = world();
    unserved.state.unserve(SourceId(0), &mut unserved.effects);
    assert_eq!((unserved.effects(), unserved.state.absent_len()), (String::new(), 0));
    assert!(unserved.state.graph().get(&Uid::new("c")).is_none());
}

/// If a cluster-scoped owner is absent for one dependent, it is absent for dependents in all namespaces.
#[test]
fn g9_d17_absent_cluster_scoped_owner_is_not_read_again() {
    let mut world = World::new(
        "graph cm/d @a uid=d owners=[node/q#o] finalizers=[x] deleting
         graph cm/e @a uid=e owners=[node/p#o] finalizers=[x] deleting
         both  cm/c @b uid=c owners=[node/p#o]",
    );
    let Outcome::Found(Finding::Absent(q, evidence)) = world.attempt("o") else { panic!("q is absent") };
    world.effects();
    let mut before = world.state.clone();
    before.apply(&Finding::Absent(q.clone(), evidence), &mut world.effects);
    assert!(world.effects().contains("RateLimited"), "of p nothing is known");
    assert_eq!(world.attempt("c").to_string(), "deleted (Background)");
    world.state.apply(&Finding::Absent(q.clone(), evidence), &mut world.effects);
    let effects = world.effects();
    assert!(!effects.contains("RateLimited"), "p has been read, from another namespace: {effects}");
}

/// A 429 for any request must end the attempt. Repeating only that request would be unsafe, because the attempt's
/// earlier reads may be stale after the delay.
#[test]
fn d14_too_many_requests_ends_the_attempt() {
    let worlds = [
        ("c", 4, "both cm/c @ns uid=c owners=[cm/o#o]\n#3 conflict"),
        ("c", 3, "both cm/c @ns uid=c owners=[cm/gone#g cm/o#o]\nlive cm/o @ns uid=o"),
        ("o", 2, "both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting"),
        ("a", 2, "both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]"),
        (
            "c",
            3,
            "both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
             both cm/c @ns uid=c owners=[cm/a#a!]",
        ),
    ];
    for (uid, requests, text) in worlds {
        for n in 1..=requests {
            let mut world = World::new(&format!("{text}\n#{n} 429"));
            let end = world.attempt(uid);
            let busy = Outcome::RetryAfter(Duration::from_secs(7), "the server answered 429".into());
            assert_eq!(end, busy, "{}", world.transcript());
            assert_eq!(world.transcript().matches(" -> ").count(), n);
        }
    }
}

#[test]
fn d14_s7_delete_after_429_is_decided_again() {
    check_from_graph(expect![[r#"
        both cm/o @ns uid=o
        both cm/c @ns uid=c rv=7 owners=[cm/o#o]
        gone cm/o @ns uid=o
        #1 429
        attempt c
        > delete ns/c c v7 Background -> 429; = will be tried again in 7000 ms: the server answered 429
        // A restore during the seven-second delay may have brought the owner back, so the retry must read it.
        later 7
        attempt c
        > read ns/o -> o v1; = has an existing owner
    "#]]);
}

/// A proof of absence is valid for five seconds after its request. If the first owner's proof expires while the second
/// owner is read, the attempt must end without deleting the dependent.
#[test]
fn s7_proofs_expire_while_waiting_for_responses() {
    let transcript_at = |read_delay_ms: u64, more: &str| {
        let mut world =
            World::deciding_from_graph(&format!("both cm/c @ns uid=c rv=7 owners=[cm/g#g cm/h#h]\n{more}"));
        world.read_delay = Duration::from_millis(read_delay_ms);
        if let Outcome::Retry(_) = world.attempt("c") {
            world.read_delay = Duration::ZERO;
            world.attempt("c");
        }
        world.transcript()
    };
    expect![[r#"
        read ns/g -> 404
        read ns/h -> 404
        delete ns/c c v7 Background -> ok
        = deleted (Background)
    "#]]
    .assert_eq(&transcript_at(2_500, ""));
    // With 2,501 ms per read, the first owner's proof is just over five seconds old after the second read. The retry
    // reads that owner again, and finds that a restore has brought it back.
    expect![[r#"
        read ns/g -> 404
        read ns/h -> 404
        = will be tried again: the server answers so slowly that earlier reads have expired
        read ns/g -> g v1
        read ns/c -> c v7
        read ns/g -> g v1
        patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"h"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        = stays; 1 owner references removed
    "#]]
    .assert_eq(&transcript_at(2_501, "after #2 live cm/g @ns uid=g"));
}

/// A watch reported the deletion of owner `g` three seconds ago, which proves its absence for five seconds. While the
/// attempt reads owner `h`, a restore brings `g` back. If that read takes more than two seconds, the proof expires and
/// the attempt must read `g`.
#[test]
fn s7_proof_from_the_graph_expires_during_reads() {
    let transcript_at = |read_delay_ms: u64| {
        let mut world = World::deciding_from_graph(
            "graph cm/g @ns uid=g
             both cm/c @ns uid=c rv=7 owners=[cm/g#g cm/h#h]
             gone cm/g @ns uid=g
             after #1 live cm/g @ns uid=g",
        );
        world.now += Duration::from_secs(3);
        world.read_delay = Duration::from_millis(read_delay_ms);
        if let Outcome::Retry(_) = world.attempt("c") {
            world.read_delay = Duration::ZERO;
            world.attempt("c");
        }
        world.transcript()
    };
    expect![[r#"
        read ns/h -> 404
        delete ns/c c v7 Background -> ok
        = deleted (Background)
    "#]]
    .assert_eq(&transcript_at(2_000));
    expect![[r#"
        read ns/h -> 404
        = will be tried again: the server answers so slowly that earlier reads have expired
        read ns/g -> g v1
        read ns/c -> c v7
        read ns/g -> g v1
        patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"h"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        = stays; 1 owner references removed
    "#]]
    .assert_eq(&transcript_at(2_001));
}

#[test]
fn s7_no_repeated_delete_with_expired_proofs() {
    for (read_delay, reads) in [(2, 3), (3, 4)] {
        let mut world = World::new(
            "both cm/c @ns uid=c rv=7 owners=[cm/o#o]\n#3 conflict\nafter #3 live cm/c @ns uid=c rv=8 owners=[cm/o#o]",
        );
        world.read_delay = Duration::from_secs(read_delay);
        world.attempt("c");
        let transcript = world.transcript();
        assert_eq!(transcript.matches("read ").count(), reads, "{transcript}");
        assert!(transcript.ends_with("= deleted (Background)\n"), "{transcript}");
    }
}

/// A busy event loop may apply an attempt's finding late. The proof's age must count from the read, so a finding that
/// is applied after six seconds has expired, and the owner is read again.
#[test]
fn s7_virtual_delete_is_as_old_as_its_request() {
    for (waited, reads) in [(4, 0), (6, 1)] {
        let mut world = World::deciding_from_graph("both cm/c @ns uid=c rv=7 owners=[cm/o#o]");
        let Outcome::Found(Finding::Absent(o, evidence)) = world.attempt("o") else { panic!("it is absent") };
        assert_eq!(evidence.since(), world.now);
        world.now += Duration::from_secs(waited);
        world.state.set_now(world.now);
        world.state.apply(&Finding::Absent(o.clone(), evidence), &mut world.effects);
        world.transcript();
        world.attempt("c");
        let transcript = world.transcript();
        assert_eq!(transcript.matches("read ").count(), reads, "{transcript}");
        assert!(transcript.ends_with("= deleted (Background)\n"), "{transcript}");
    }
}

/// An attempt for an object with many owners prefetches some of them in parallel. The age of each proof counts from
/// when its request was sent, not from when the attempt processes the reply.
#[test]
fn f2_proofs_from_parallel_reads_expire_too() {
    for (waited, is_read_again) in [(4, false), (6, true)] {
        let mut world = World::deciding_from_graph(
            "both cm/c @ns uid=c rv=7 owners=[cm/1#1 cm/2#2 cm/3#3 cm/4#4]
             both cm/d @ns uid=d rv=8 owners=[cm/1#1]",
        );
        let sent_at = world.now;
        let mut attempt = DeleteAttempt::new(Uid::new("c"));
        assert!(matches!(attempt.step(&mut world.state, sent_at, None), Step::Call(Request::Read(_))));
        let ahead = attempt.next_owner_reads(&mut world.state, 3);
        assert_eq!(ahead.iter().map(|owner| owner.name.as_str()).collect::<Vec<_>>(), ["1", "2", "3"]);

        world.now += Duration::from_secs(waited);
        assert!(matches!(attempt.step(&mut world.state, world.now, None), Step::Call(Request::Read(_))));
        attempt.was_sent_at(sent_at);
        attempt.step(&mut world.state, world.now, Some(Reply::NotFound { proof: true }));
        world.attempt("d");
        assert_eq!(world.transcript().contains("read ns/1"), is_read_again, "{waited} s later");
    }
}

/// A virtual owner is found absent under two coordinates, three seconds apart. Another three seconds later, only the
/// first proof has expired, so only the first coordinate must be read again.
#[test]
fn s7_oldest_absence_determines_the_proofs_age() {
    let mut world = World::deciding_from_graph(
        "both cm/d @ns uid=d rv=7 owners=[cm/p#o]
         both cm/e @ns uid=e rv=8 owners=[cm/q#o]",
    );
    for name in ["p", "q"] {
        let Outcome::Found(Finding::Absent(absent, evidence)) = world.attempt("o") else {
            panic!("it is absent")
        };
        assert_eq!(absent.name, name);
        world.state.apply(&Finding::Absent(absent.clone(), evidence), &mut world.effects);
        world.now += Duration::from_secs(3);
        world.state.set_now(world.now);
    }
    assert_eq!(world.state.graph().virtual_len(), 0);
    world.transcript();
    world.attempt("d");
    world.attempt("e");
    expect![[r#"
        read ns/p -> 404
        delete ns/d d v7 Background -> ok
        = deleted (Background)
        delete ns/e e v8 Background -> ok
        = deleted (Background)
    "#]]
    .assert_eq(&world.transcript());
}

#[test]
fn patched_fields_have_stable_metric_labels() {
    let labels = [PatchedField::OwnerReferences, PatchedField::Finalizers].map(PatchedField::as_str);
    assert_eq!(labels, ["owner_references", "finalizers"]);
}

/// The virtual owner has no namespace, because its first dependent is cluster-scoped. It is recorded as absent before
/// its kind is served. The dependent in `ns` must stay, because the owner exists in that namespace.
#[test]
fn d6_absence_without_namespace_deletes_no_namespaced_dependent() {
    let mut world = World::new(
        "graph node/n uid=n owners=[late/owner#o]
         both cm/child @ns uid=c owners=[late/owner#o]
         live late/owner @ns uid=o",
    );
    let made_up = world.state.graph().get(&Uid::new("o")).unwrap().coordinate();
    assert_eq!(made_up.namespace, "");
    world.state.apply(&Finding::Absent(made_up.clone(), world.state.evidence()), &mut world.effects);
    world.serve_everything();
    assert_eq!(world.attempt("c"), Outcome::Forget(Why::OwnerAlive));
}

/// An owner was found absent at a coordinate without a namespace. That result must not be reused for the same kind and
/// name in a namespace.
#[test]
fn d6_g9_absence_without_namespace_is_not_reused() {
    let mut world = World::new("graph node/n uid=n owners=[late/owner#o]");
    let made_up = world.state.graph().get(&Uid::new("o")).unwrap().coordinate();
    world.state.apply(&Finding::Absent(made_up.clone(), world.state.evidence()), &mut world.effects);
    assert_eq!(world.state.absent_len(), 1);
    world.serve_everything();
    for line in [
        "both cm/a @ns uid=a owners=[cm/wrong#o]",
        "both cm/child @ns uid=c owners=[late/owner#o]",
        "live late/owner @ns uid=o",
    ] {
        world.line(line);
    }
    let Outcome::Found(Finding::Absent(wrong, evidence)) = world.attempt("o") else { panic!("it is absent") };
    assert_eq!(wrong.to_string(), "ConfigMap.v1 ns/wrong (o)");
    world.effects();
    world.state.apply(&Finding::Absent(wrong.clone(), evidence), &mut world.effects);
    assert_eq!(world.effects(), "AttemptToDelete(Uid(\"a\"))\nAttemptToDeleteRateLimited(Uid(\"o\"))");
    assert_eq!(world.attempt("c"), Outcome::Forget(Why::OwnerAlive));
}

/// The first delete is based on a stale graph: the owner exists again. After the conflict, the attempt must discard the
/// graph's proof of absence and keep the dependent.
#[test]
fn d15_conflict_discards_proofs_from_the_graph() {
    let mut world = World::deciding_from_graph(
        "graph cm/owner @ns uid=o
         graph cm/child @ns uid=c rv=7 owners=[cm/owner#o!*]
         live  cm/child @ns uid=c rv=8 owners=[cm/owner#o!*]
         gone  cm/owner @ns uid=o
         after #1 both cm/owner @ns uid=o",
    );
    assert_eq!(world.attempt("c"), Outcome::Forget(Why::OwnerAlive));
    assert_eq!(world.transcript().matches("delete ").count(), 1, "the one that met the conflict");
}

/// Found by simulation. If a kind is not served, it is unknown whether the kind is namespaced. So the attempt must
/// look for the owner's Orphan deletion both in the dependent's namespace and among cluster-scoped objects.
#[test]
fn kubernetes_131307_orphaned_owner_of_unserved_kind_outweighs_absence() {
    check(expect![[r#"
        graph old/o uid=o finalizers=[orphan] deleting
        gone old/o uid=o
        both cm/late @ns uid=l rv=9 owners=[old/o#o]
        graph old/o @ns uid=o deleting
        gone old/o @ns uid=o
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// The owner's kind is no longer served, so only its observed deletion proves its absence. The graph must keep this
/// proof after the cache has evicted it, and after a controller has created another dependent.
#[test]
fn d7_observed_deletion_proves_absence_of_unserved_owner() {
    let options = Options { absent_owners_max: 1, decides_from_graph: false, ..Options::default() };
    let mut world = World::build(
        "graph old/owner @ns uid=o
         graph old/other @ns uid=p
         both  cm/child @ns uid=c owners=[old/owner#o]
         both  cm/second @ns uid=d owners=[old/other#p]
         gone  old/owner @ns uid=o
         gone  old/other @ns uid=p
         both  cm/late @ns uid=l owners=[old/owner#o]",
        options,
    );
    assert_eq!(world.state.absent_len(), 1, "the bounded memory holds the last one only");
    for child in ["c", "d"] {
        assert_eq!(world.attempt(child).to_string(), "deleted (Background)", "{child}");
    }
}

/// A CRD is deleted, and discovery omits its kind at once. A server that has just started omits kinds too, for a few
/// seconds. So once the proof of the owner's absence has expired, the dependent must wait until the kind is known to be
/// gone.
#[test]
fn d7_s8_dependents_of_a_removed_kind_are_deleted() {
    check_from_graph(expect![[r#"
        graph old/owner @ns uid=o
        both cm/first @ns uid=c rv=7 owners=[old/owner#o]
        both cm/second @ns uid=d rv=8 owners=[old/owner#o]
        gone old/owner @ns uid=o
        missing old
        attempt c
        > delete ns/first c v7 Background -> ok; = deleted (Background)
        later 6
        attempt d
        > = waits until the kind Old of old.example.com/v0 is served
        discovery
        effects
        > AttemptToDelete(Uid("d"))
        attempt d
        > delete ns/second d v8 Background -> ok; = deleted (Background)
    "#]]);
}

/// While the CRD watch is down, an expired proof must not lead to a deletion: the server may have been restored from a
/// backup that contains the CRD and the owner.
#[test]
fn s7_old_proof_is_insufficient_while_definitions_are_unknown() {
    check_from_graph(expect![[r#"
        graph old/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[old/owner#o]
        gone old/owner @ns uid=o
        closed crd
        later 6
        attempt c
        > = will be tried again in 10000 ms: Old of old.example.com/v0 may be served again soon
        open
        later 2
        attempt c
        > delete ns/child c v7 Background -> ok; = deleted (Background)
    "#]]);
}

/// An aggregated API has its own storage, so a restore of that API must discard only the proofs of absence for owners
/// in its group. The test uses an owner whose kind is no longer served, so that the attempt cannot replace a discarded
/// proof with a read.
#[test]
fn s7_restarted_aggregated_api_keeps_proofs_about_other_owners() {
    check_from_graph(expect![[r#"
        graph old/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[old/owner#o]
        gone old/owner @ns uid=o
        restored example.org
        attempt c
        > delete ns/child c v7 Background -> ok; = deleted (Background)
        restored old.example.com
        attempt c
        > = waits until the kind Old of old.example.com/v0 is served
    "#]]);
}

/// After a CRD update, older owner references may use a version that is no longer served. The owner must be found in
/// the served version.
#[test]
fn d7_owner_is_found_in_another_version() {
    check(expect![[r#"
        both w/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[v0/owner#o]
        attempt c
        > = has an existing owner
        dead w/owner @ns
        gone w/owner @ns uid=o
        later 6
        attempt c
        > read ns/child -> c v7; read widgets.example.com ns/owner -> 404; delete ns/child c v7 Background -> ok
        > = deleted (Background)
    "#]]);
}

/// The reference uses an unserved version, which may be a typo, and the owner was never observed. The dependent must be
/// kept, as in kube-controller-manager.
#[test]
fn d7_unseen_owner_in_unserved_version_is_not_absent() {
    check(expect![[r#"
        both cm/child @ns uid=c rv=7 owners=[v0/owner#o]
        attempt o
        > = waits until the kind Widget of example.com/v0 is served
        attempt c
        > read ns/child -> c v7; = waits until the kind Widget of example.com/v0 is served
        discovery
        effects
    "#]]);
}

/// A webhook refuses the deletion by forwarding a 404 that it got for another object with the same name. This 404 must
/// not count as proof of absence.
#[test]
fn d16_refused_deletion_does_not_prove_absence() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/item @ns uid=i rv=7 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        #1 404
        attempt i
        > delete ns/item i v7 Background -> 404; read ns/item -> i v7
        > = will be tried again: configmaps ns/item not deleted: the server refuses it, although it has not changed
        later 2
        attempt i
        > delete ns/item i v7 Background -> ok; = deleted (Background)
    "#]]);
}

/// A restore brings back an owner that was deleted with the Orphan policy. A later Background deletion must cascade,
/// whether the collector has detected the restore (first script) or not (second script).
#[test]
fn s7_restored_owner_no_longer_counts_as_orphaned() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[orphan] deleting
        gone cm/o @ns uid=o
        restored
        both cm/o @ns uid=o
        both cm/child @ns uid=c owners=[cm/o#o]
        dead cm/o @ns
        gone cm/o @ns uid=o
        attempt c
        > read ns/child -> c v1; delete ns/child c v1 Background -> ok; = deleted (Background)
        ---
        graph cm/o @ns uid=o finalizers=[orphan] deleting
        gone cm/o @ns uid=o
        both cm/o @ns uid=o
        both cm/child @ns uid=c owners=[cm/o#o]
        dead cm/o @ns
        gone cm/o @ns uid=o
        attempt c
        > read ns/child -> c v1; delete ns/child c v1 Background -> ok; = deleted (Background)
    "#]]);
}

/// The owner's deletion was observed in one version of its kind. It must also count as proof for a dependent that
/// refers to another version.
#[test]
fn d7_proof_for_deleted_kind_counts_in_every_version() {
    check_from_graph(expect![[r#"
        graph old1/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[old/owner#o]
        gone old1/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> ok; = deleted (Background)
    "#]]);
}

/// An undetected restore has brought back the owner, and a new dependent refers to it by an unserved version. The old
/// proof of absence has expired, so the attempt must read the owner in the served version.
#[test]
fn s7_owner_in_another_version_is_read_again() {
    check_from_graph(expect![[r#"
        graph w/owner @ns uid=o
        graph cm/first @ns uid=c owners=[w/owner#o]
        gone w/owner @ns uid=o
        gone cm/first @ns uid=c
        later 6
        live w/owner @ns uid=o
        both cm/b @ns uid=b rv=8 owners=[v0/owner#o]
        attempt b
        > read widgets.example.com ns/owner -> o v1
        > = will be tried again: its owner exists, but no watch has shown it yet
    "#]]);
}

/// The owner was deleted while its kind was cluster-scoped. The kind is namespaced now, and has another version.
#[test]
fn d7_expired_proof_for_another_scope_deletes_nothing() {
    check_from_graph(expect![[r#"
        graph v0/owner uid=o
        both cm/child @ns uid=c owners=[v0/owner#o]
        gone v0/owner uid=o
        later 6
        attempt c
        > = waits until the kind Widget of example.com/v0 is served
    "#]]);
}

#[test]
fn d5_orphan_policy_of_another_object_is_ignored() {
    check_from_graph(expect![[r#"
        graph w/other @ns uid=o finalizers=[orphan] deleting
        gone w/other @ns uid=o
        both cm/owner @ns uid=o finalizers=[hold] deleting
        both cm/child @ns uid=c owners=[cm/owner#o]
        attempt c
        > = has an existing owner
    "#]]);
}

#[test]
fn s7_evidence_expires_only_between_two_responses() {
    check(expect![[r#"
        // The reads take eight seconds in total, but no restore fits between two of them.
        both cm/c @ns uid=c owners=[cm/x#x cm/y#y cm/z#z]
        slow 2
        attempt c
        > read ns/c -> c v1; read ns/x -> 404; read ns/y -> 404; read ns/z -> 404; delete ns/c c v1 Background -> ok
        > = deleted (Background)
        ---
        // The server may be restored during the read that confirms `s`.
        both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/s @ns uid=s
        both cm/c @ns uid=c owners=[cm/o#o cm/s#s]
        after #3 later 6
        attempt c
        > read ns/c -> c v1; read ns/o -> o v1; read ns/s -> s v1
        > = will be tried again: the server answers so slowly that earlier reads have expired
    "#]]);
}

#[test]
fn s7_g9_finding_from_before_a_restore_is_discarded() {
    check_from_graph(expect![[r#"
        both cm/child @ns uid=c owners=[cm/owner#o]
        attempt o
        > read ns/owner -> 404; = ConfigMap.v1 ns/owner (o) does not exist
        restored
        live cm/owner @ns uid=o
        apply
        effects
        > AttemptToDelete(Uid("o"))
        attempt c
        > read ns/child -> c v1; read ns/owner -> o v1; = has an existing owner
    "#]]);
}

/// The exhaustive search in tests/src/simulation compares states by their text, so a restore must change that text.
#[test]
fn s7_printed_state_shows_a_restore() {
    assert_ne!(World::new("").state.print_memory(), World::new("restored").state.print_memory());
}

/// Widgets are listed by namespace instead of watched, so the graph may lack new Widgets that are dependents of `c`.
#[test]
fn s11_d9_unseen_dependents_need_foreground_deletion() {
    for (finalizers, end) in [("", "deleted (Foreground)"), ("orphan", "deleted (Orphan)")] {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
             both cm/c @ns uid=c owners=[cm/o#o!] finalizers=[{finalizers}]
             closed w"
        ));
        world.state.begin_list(SourceId(1));
        world.state.end_list_by_namespace(SourceId(1), &BTreeSet::from(["ns".into()]), &mut world.effects);
        assert_eq!(world.attempt("c").to_string(), end);
    }
}

#[test]
fn r4_dry_run_and_missing_reply_end_the_attempt() {
    let mut world = World::new("both cm/c @ns uid=c owners=[cm/gone#g]");
    let mut attempt = DeleteAttempt::new(Uid::new("c"));
    attempt.step(&mut world.state, world.now, None);
    for (reply, end) in
        [(Some(Reply::DryRun), Outcome::Forget(Why::DryRun)), (None, Outcome::Retry("no answer".into()))]
    {
        assert_eq!(attempt.clone().step(&mut world.state, world.now, reply), Step::Done(end));
    }
}

/// If a read is refused, the owner counts as existing (O1). An undecodable response counts as a refusal only if the
/// kind cannot be watched. For other kinds, the next response may be decodable.
#[test]
fn o1_undecodable_answer_is_final_for_unwatchable_kinds() {
    let error = Error::Decode { request: "GET /".into(), cause: "no UID".into() };
    let replies = [true, false].map(|can_watch| {
        let resource = ApiResource { can_watch, ..crate::resource("", "things", "Thing") }.into();
        Reply::from_error(&Target { resource, namespace: "ns".into(), name: "a".into() }, &error)
    });
    assert!(matches!(replies, [Reply::Failed(_), Reply::Refused(_)]), "{replies:?}");
}

/// gc-daemon uses these methods to limit reads, and to skip owner references that the attempt does not need.
#[test]
fn f2_f3_attempts_describe_the_request_in_flight() {
    let objects = "both cm/o @ns uid=o finalizers=[orphan] deleting
                   live cm/s @ns uid=s
                   both cm/d @ns uid=d owners=[cm/o#o cm/s#s]";
    let describe = |uid: &str| {
        let (mut world, mut attempt) = (World::new(objects), DeleteAttempt::new(Uid::new(uid)));
        let (mut requests, mut reply) = (Vec::new(), None);
        while let Step::Call(request) = attempt.step(&mut world.state, world.now, reply) {
            requests.push((
                attempt.reads_virtual_item(),
                attempt.needs_owner_references(),
                attempt.owners_len(),
            ));
            reply = Some(world.call(&request));
        }
        requests
    };
    assert_eq!(describe("s"), [(true, false, None)]);
    // The attempt reads `d`, reads its owner `s`, reads `s` again to confirm that it still exists, and patches `d`.
    let (item, owner, confirmation) = ((false, true, None), (false, false, Some(2)), (false, false, None));
    assert_eq!(describe("d"), [item, owner, confirmation, item]);

    let mut world = World::new(objects);
    let step = OrphanAttempt::new(Uid::new("o")).step(&mut world.state, world.now, None);
    let OrphanStep::Release(mut releases) = step else { panic!("{step:?}") };
    let mut reply = None;
    while let Step::Call(request) = releases[0].step(&mut world.state, world.now, reply) {
        assert_eq!(releases[0].needs_owner_references(), request.target().name == "d");
        reply = Some(world.call(&request));
    }
}

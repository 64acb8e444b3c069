//! The TTL profile for Jobs of the Volcano batch scheduler.

use crate::world::{check, with};
use expect_test::expect;
use gc_ttl::ProfileSpec;

#[test]
fn t1_finished_phases_match_volcanos_own() {
    check(expect![[r#"
        // The same phases count as finished as in Volcano's own collector. In other phases, a job may still change.
        seen vcjob/Pending @ns uid=Pending phase=Pending since=12:00:00 ttl=10
        seen vcjob/Aborting @ns uid=Aborting phase=Aborting since=12:00:00 ttl=10
        seen vcjob/Aborted @ns uid=Aborted phase=Aborted since=12:00:00 ttl=10
        seen vcjob/Running @ns uid=Running phase=Running since=12:00:00 ttl=10
        seen vcjob/Restarting @ns uid=Restarting phase=Restarting since=12:00:00 ttl=10
        seen vcjob/Completing @ns uid=Completing phase=Completing since=12:00:00 ttl=10
        seen vcjob/Completed @ns uid=Completed phase=Completed since=12:00:00 ttl=10
        seen vcjob/Terminating @ns uid=Terminating phase=Terminating since=12:00:00 ttl=10
        seen vcjob/Terminated @ns uid=Terminated phase=Terminated since=12:00:00 ttl=10
        seen vcjob/Failed @ns uid=Failed phase=Failed since=12:00:00 ttl=10
        seen vcjob/completed @ns uid=completed phase=completed since=12:00:00 ttl=10
        show
        > 12:00:00 ns/Completed Waiting, due 12:00:10; ns/Failed Waiting, due 12:00:10; ns/Terminated Waiting, due 12:00:10
    "#]]);
}

#[test]
fn volcano_3604_aborted_jobs_stay_by_default() {
    let as_volcano = |spec: &mut ProfileSpec| *spec = ProfileSpec::volcano_job();
    with(as_volcano).check(expect![[r#"
        both job/a @ns uid=u rv=1 phase=Aborted since=12:00:00 ttl=60
        both job/b @ns uid=v rv=1 phase=Aborted since=12:00:00 ttl=60
        12:00:30
        both job/b @ns uid=v rv=2 phase=Restarting since=12:00:30 ttl=60
        until 12:10:00
        show
        > 12:10:00 nothing waits
    "#]]);
    let with_aborted = |spec: &mut ProfileSpec| {
        *spec = ProfileSpec::volcano_job();
        spec.finished.failure.push("Aborted".into());
    };
    with(with_aborted).check(expect![[r#"
        both job/a @ns uid=u rv=1 phase=Aborted since=12:00:00 ttl=60
        both job/b @ns uid=v rv=1 phase=Aborted since=12:00:00 ttl=60
        12:00:30
        both job/b @ns uid=v rv=2 phase=Restarting since=12:00:30 ttl=60
        until 12:10:00
        > 12:01:00 ns/a: read -> u v1; delete u v1 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 0 }
        > 12:02:00 ns/a: read -> 404; = Gone(NotFound)
        > 12:04:00 ns/a: read -> 404; = Gone(NotFound)
        show
        > 12:10:00 nothing waits
    "#]]);
}

/// The API server refuses a Background deletion if the object's only finalizers are `orphan` or `foregroundDeletion`.
/// See `background-delete-refused` in docs/dev/assumptions.md.
#[test]
fn t2_finalizers_override_the_background_policy() {
    let background = |spec: &mut ProfileSpec| spec.propagation = Some("Background".into());
    with(background).check(expect![[r#"
        both job/a @ns uid=a Complete=12:00:00 ttl=10 orphan
        both job/b @ns uid=b Complete=12:00:00 ttl=10 foregroundDeletion
        both job/c @ns uid=c Complete=12:00:00 ttl=10 held
        until 12:00:10
        > 12:00:10 ns/a: read -> a v1; delete a v1 Orphan -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        > 12:00:10 ns/b: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
        > 12:00:10 ns/c: read -> c v1; delete c v1 Background -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
    "#]]);
    // Finalizers override only Background. A profile with the Orphan policy keeps its policy.
    let orphan = |spec: &mut ProfileSpec| spec.propagation = Some("Orphan".into());
    with(orphan).check(expect![[r#"
        both job/b @ns uid=b Complete=12:00:00 ttl=10 foregroundDeletion
        until 12:00:10
        > 12:00:10 ns/b: read -> b v1; delete b v1 Orphan -> Deleted; = Deleted { due_ms: 12:00:10, lateness_ms: 0 }
    "#]]);
}

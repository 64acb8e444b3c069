//! Optional TTL settings, such as default TTLs and a protecting annotation. All of them are off by default.

use crate::world::{check, with};
use expect_test::expect;
use gc_ttl::{DefaultSpec, ProfileSpec, SecondsSpec, TtlSpec};

fn default_in(namespace: Option<&str>, seconds: SecondsSpec) -> DefaultSpec {
    DefaultSpec { namespace: namespace.map(Into::into), seconds, also_controlled: false }
}

#[test]
fn nextflow_4434_default_ttl_can_depend_on_the_namespace() {
    let defaults = |spec: &mut ProfileSpec| {
        spec.defaults = vec![
            default_in(None, SecondsSpec::both(3600)),
            default_in(Some("ci"), SecondsSpec::both(60)),
            default_in(Some("kept"), SecondsSpec::default()),
        ];
    };
    with(defaults).check(expect![[r#"
        both job/own @ns uid=a Complete=12:00:00 ttl=7200
        both job/none @ns uid=b Complete=12:00:00
        both job/none @ci uid=c Complete=12:00:00
        both job/none @kept uid=d Complete=12:00:00
        both job/cron @ns uid=e Complete=12:00:00 controlled
        both job/cron-own @ns uid=f Complete=12:00:00 ttl=7200 controlled
        both job/wrong @ns uid=g Complete=12:00:00 ttl=-1
        > 12:00:00 ! InvalidTTL ns/wrong: spec.ttlSecondsAfterFinished is -1, and a TTL cannot be negative: it is ignored, and the object stays
        both job/runs @ns uid=h
        show
        > 12:00:00 ci/none Waiting, due 12:01:00; ns/cron-own Waiting, due 14:00:00; ns/none Waiting, due 13:00:00; ns/own Waiting, due 14:00:00
        until 13:00:00
        > 12:01:00 ci/none: read -> c v1; delete c v1 Foreground -> Deleted; = Deleted { due_ms: 12:01:00, lateness_ms: 0 }
        > 12:02:00 ci/none: read -> 404; = Gone(NotFound)
        > 12:04:00 ci/none: read -> 404; = Gone(NotFound)
        > 13:00:00 ns/none: read -> b v1; delete b v1 Foreground -> Deleted; = Deleted { due_ms: 13:00:00, lateness_ms: 0 }
    "#]]);
    let also_controlled = |spec: &mut ProfileSpec| {
        let default = default_in(None, SecondsSpec::both(3600));
        spec.defaults = vec![DefaultSpec { also_controlled: true, ..default }];
    };
    with(also_controlled).check(expect![[r#"
        both job/cron @ns uid=e Complete=12:00:00 controlled
        show
        > 12:00:00 ns/cron Waiting, due 13:00:00
    "#]]);
}

#[test]
fn nodewright_307_success_and_failure_have_separate_ttls() {
    let defaults = |spec: &mut ProfileSpec| {
        spec.defaults = vec![default_in(None, SecondsSpec { success: Some(3_600), failure: Some(86_400) })];
        spec.min = SecondsSpec { success: None, failure: Some(600) };
    };
    with(defaults).check(expect![[r#"
        both job/done @ns uid=a Complete=12:00:00
        both job/failed @ns uid=b Failed=12:00:00
        both job/done-own @ns uid=c Complete=12:00:00 ttl=10
        both job/failed-own @ns uid=d Failed=12:00:00 ttl=10
        show
        > 12:00:00 ns/done Waiting, due 13:00:00; ns/done-own Waiting, due 12:00:10; ns/failed Waiting, due 1d 12:00:00; ns/failed-own Waiting, due 12:10:00
    "#]]);
    // The TTL is set for successful jobs only.
    let only_success = |spec: &mut ProfileSpec| {
        spec.ttl = TtlSpec { path: None, seconds: Some(SecondsSpec { success: Some(60), failure: None }) };
    };
    with(only_success).check(expect![[r#"
        both job/done @ns uid=a Complete=12:00:00
        both job/failed @ns uid=b Failed=12:00:00
        show
        > 12:00:00 ns/done Waiting, due 12:01:00
    "#]]);
}

#[test]
fn kube_job_201_minimum_age_overrides_a_shorter_ttl() {
    let floor = |spec: &mut ProfileSpec| spec.min = SecondsSpec::both(30);
    with(floor).check(expect![[r#"
        both job/at-once @ns uid=a Complete=12:00:00 ttl=0
        both job/later @ns uid=b Complete=12:00:00 ttl=60
        show
        > 12:00:00 ns/at-once Waiting, due 12:00:30; ns/later Waiting, due 12:01:00
    "#]]);
    check(expect![[r#"
        both job/at-once @ns uid=a Complete=12:00:00 ttl=0
        both job/later @ns uid=b Complete=12:00:00 ttl=60
        show
        > 12:00:00 ns/at-once Waiting, due 12:00:00; ns/later Waiting, due 12:01:00
    "#]]);
}

#[test]
fn kube_janitor_19_annotation_protects_a_job() {
    let protect = |spec: &mut ProfileSpec| spec.protect_annotation = Some("example.com/protect".into());
    with(protect).check(expect![[r#"
        both job/yes @ns uid=a Complete=12:00:00 ttl=10 example.com/protect=true
        both job/empty @ns uid=b Complete=12:00:00 ttl=10 example.com/protect=
        both job/typo @ns uid=c Complete=12:00:00 ttl=10 example.com/protect=treu
        both job/no @ns uid=d Complete=12:00:00 ttl=10 example.com/protect=false
        both job/other @ns uid=e Complete=12:00:00 ttl=10 example.com/other=true
        show
        > 12:00:00 ns/no Waiting, due 12:00:10; ns/other Waiting, due 12:00:10
    "#]]);
    with(protect).check(expect![[r#"
        // The annotation is added between the observation and the read, or between the read and the delete.
        seen job/a @ns uid=a rv=1 Complete=12:00:00 ttl=10
        live job/a @ns uid=a rv=2 Complete=12:00:00 ttl=10 example.com/protect=true
        both job/b @ns uid=b rv=1 Complete=12:00:00 ttl=20
        after #2 live job/b @ns uid=b rv=2 Complete=12:00:00 ttl=20 example.com/protect=true
        until 12:01:00
        > 12:00:10 ns/a: read -> a v2; = NotWaiting(Protected)
        > 12:00:20 ns/b: read -> b v1; delete b v1 Foreground -> Conflict; read -> b v2; = NotWaiting(Protected)
        show
        > 12:01:00 nothing waits
    "#]]);
}

#[test]
fn trainer_3125_any_kind_works_with_configured_paths() {
    check(expect![[r#"
        both build/a @ns uid=a phase=Done since=12:00:00
        both build/b @ns uid=b phase=Broken since=12:00:00
        both build/c @ns uid=c phase=Building since=12:00:00
        show
        > 12:00:00 ns/a Waiting, due 13:00:00; ns/b Waiting, due 1d 12:00:00
        until 2d 00:00:00
        > 13:00:00 ns/a: read -> a v1; delete a v1 Background -> Deleted; = Deleted { due_ms: 13:00:00, lateness_ms: 0 }
        > 13:01:00 ns/a: read -> 404; = Gone(NotFound)
        > 13:03:00 ns/a: read -> 404; = Gone(NotFound)
        > 1d 12:00:00 ns/b: read -> b v1; delete b v1 Background -> Deleted; = Deleted { due_ms: 1d 12:00:00, lateness_ms: 0 }
        > 1d 12:01:00 ns/b: read -> 404; = Gone(NotFound)
        > 1d 12:03:00 ns/b: read -> 404; = Gone(NotFound)
    "#]]);
}

#[test]
fn kube_janitor_68_ttl_can_come_from_an_annotation() {
    let annotation = |spec: &mut ProfileSpec| {
        spec.ttl.path = Some(r"metadata.annotations.example\.com/ttl".into());
    };
    with(annotation).check(expect![[r#"
        both job/a @ns uid=a Complete=12:00:00 example.com/ttl=60
        both job/b @ns uid=b Complete=12:00:00 example.com/ttl=soon
        > 12:00:00 ! InvalidTTL ns/b: metadata.annotations.example.com/ttl is "soon", which is not a whole number of seconds: it is ignored, and the object stays
        both job/c @ns uid=c Complete=12:00:00
        show
        > 12:00:00 ns/a Waiting, due 12:01:00
    "#]]);
}

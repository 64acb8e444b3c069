//! When discovery runs early, and how its responses start and end watches (S2, S8, S10).

use expect_test::expect;

use super::view::check;

#[test]
fn s2_missing_resource_is_rediscovered_before_it_ends() {
    check(expect![[r#"
        discovery names DEFINITIONS widgets
        > watches DEFINITIONS; watches widgets
        DEFINITIONS lists; discovery names DEFINITIONS; show notices
        > discovers: Missing
        discovery names DEFINITIONS widgets; show notices
        // When a resource reappears, its reader is replaced only if it is failing.
        widgets fails; discovery names DEFINITIONS; discovery names DEFINITIONS widgets
        > watches widgets
        discovery names DEFINITIONS; at 2; discovery names DEFINITIONS; at 3; discovery names DEFINITIONS
        > ends widgets; collecting: everything is listed
    "#]]);
}

#[test]
fn s2_s8_only_unwatched_definitions_are_missing() {
    check(expect![[r#"
        discovery names DEFINITIONS widgets.example.com
        > watches DEFINITIONS; watches widgets.example.com
        DEFINITIONS changes widgets.example.com; show notices
        > discovers: Changed
        DEFINITIONS changes a.example.com; DEFINITIONS changes b.example.com; show status
        > paused; due at 30; expects a.example.com; expects b.example.com
        DEFINITIONS lists a.example.com
        > reads definition a.example.com
        DEFINITIONS changes a.example.com; show status
        > paused; due at 30; expects a.example.com
        discovery names DEFINITIONS widgets.example.com
        > reads definition a.example.com
        show notices
        > discovers: Missing
        // The definitions are forgotten when their own resource is no longer served.
        discovery names widgets.example.com
        > reads definition a.example.com
        at 3; discovery names widgets.example.com
        > ends DEFINITIONS
        widgets.example.com lists
        > collecting: everything is listed
    "#]]);
}

#[test]
fn s8_absent_group_of_api_service_triggers_discovery() {
    check(expect![[r#"
        discovery names API_SERVICES
        > watches API_SERVICES
        API_SERVICES changes v1.apps; show status
        > paused; due at 30
        API services v1.apps; discovery names API_SERVICES; show notices
        > discovers: Missing
    "#]]);
}

#[test]
fn s10_failing_webhook_switches_the_watched_version() {
    check(expect![[r#"
        discovery names pods widgets.a.io@v2 ~widgets.a.io
        > watches pods; watches widgets.a.io
        widgets.a.io answers-500; show notices
        > new error: true
        widgets.a.io cannot-convert a.io/v1; show notices
        > new error: true; discovers: Changed
        discovery names pods widgets.a.io@v2 ~widgets.a.io
        > watches widgets.a.io
        show notices
        > starts a.io/v1
        widgets.a.io answers-500; discovery names pods widgets.a.io@v2 ~widgets.a.io
        > watches widgets.a.io
        show notices
        > starts a.io/v2
        // A resource that is defined again need not wait ten minutes for the next switch.
        discovery names pods; at 15; discovery names pods
        > ends widgets.a.io
        discovery names pods widgets.a.io@v2 ~widgets.a.io
        > watches widgets.a.io
        widgets.a.io cannot-convert a.io/v1; show notices
        > new error: true; discovers: Changed
    "#]]);
}

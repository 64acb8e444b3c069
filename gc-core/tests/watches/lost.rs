//! How collection starts or resumes after all connections to the API server were lost (S4, S7).

use expect_test::expect;

use super::view::check;

/// Two watches are disconnected before collection starts, and only one has reconnected when the initial lists time out.
/// Collection must not start yet, because the other watch may still detect a restore from a backup.
#[test]
fn s4_s7_collection_starts_after_all_watches_reconnect() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists; secrets lists
        at 20; configmaps fails; configmaps fails; secrets fails; secrets fails
        at 29; configmaps resumes
        at 30; at 31; secrets goes-back
        > held: restored; watches configmaps; watches secrets; watches widgets
    "#]]);
}

/// After a disconnect, the first watch that reconnects must not resume collection, because the others may still detect
/// a restore. `widgets` never reconnects, so collection resumes 30 s after the first reconnect.
#[test]
fn s7_first_reconnect_does_not_resume_collection() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists; secrets lists; widgets lists
        > collecting: everything is listed
        at 100; configmaps fails; configmaps fails
        > held: no server
        secrets fails; secrets fails; widgets fails; widgets fails
        at 120; configmaps resumes
        at 130; at 140; secrets resumes
        at 149; at 150
        > collecting: not everything is listed, but 30 s have passed
    "#]]);
}

/// The connection of `widgets` dies silently while the other watches fail. Its last event arrives just as collection is
/// paused, which does not prove that the server still responds. Collection must therefore stay paused, long enough for
/// another watch to detect the restore from a backup.
#[test]
fn s7_silent_watch_does_not_resume_collection() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists; secrets lists; widgets lists
        > collecting: everything is listed
        at 100; configmaps fails; configmaps fails
        > held: no server
        secrets fails; secrets fails; widgets sends-a-bookmark
        show status
        > paused; due at 130
        at 130; secrets fails; at 160; show status
        > paused; due at 190
        at 170; secrets resumes
        at 190; at 195; configmaps goes-back
        > held: restored; watches configmaps; watches secrets; watches widgets
    "#]]);
}

/// One watch might never reconnect (S3). Collection must still resume, 30 s after another watch has received a
/// response.
#[test]
fn s3_s7_one_lost_watch_pauses_others_for_30_s() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists; secrets lists; widgets lists
        > collecting: everything is listed
        at 100; configmaps fails; configmaps fails
        > held: no server
        at 110; secrets sends-a-bookmark
        at 139; configmaps fails
        at 140
        > collecting: not everything is listed, but 30 s have passed
        at 200; configmaps fails
    "#]]);
}

/// A 403 proves that the server is reachable. Collection must resume 30 s later, even if no other response arrives.
#[test]
fn s3_s7_refused_request_shows_that_a_server_responds() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists; secrets lists; widgets lists
        > collecting: everything is listed
        at 100; configmaps fails; configmaps fails
        > held: no server
        at 130; secrets refuses
        at 159; at 160
        > collecting: not everything is listed, but 30 s have passed
    "#]]);
}

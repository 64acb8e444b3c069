//! When the graph builder starts collection after all connections to a server were lost (S4, S7).

use expect_test::expect;

use super::view::check;

/// Found by simulation. All watches were disconnected before collection had started. Before the fix, collection started
/// when the initial lists timed out, although only one watch had reconnected. Another watch then detected a restore
/// from a backup.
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

/// Found by simulation. One watch's connection died silently while the others failed. Before the fix, collection
/// resumed after 30 s, before any watch had noticed that the server was restored from a backup. Only events received
/// after the pause began prove that a server responds.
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
        at 130; at 160; at 170; secrets resumes
        at 190; at 195; configmaps goes-back
        > held: restored; watches configmaps; watches secrets; watches widgets
    "#]]);
}

/// A watch may never reconnect (S3). Collection resumes 30 s after another watch has received a response.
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

/// A 403 proves that the server is reachable, so it starts the 30 s timeout even if no other response arrives.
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

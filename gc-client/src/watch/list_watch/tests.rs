//! Scripted tests of `ListWatch`, in virtual time. Each line of a script has the outcome of the last request, a colon,
//! and the expected events, back-off and next request.

use std::fmt::Write as _;

use expect_test::{Expect, expect};

use super::*;
use crate::Status;

fn error(words: &[&str]) -> Error {
    let status = |code: u16, reason: &str, retry_after_s: &str| {
        let retry_after = retry_after_s.parse().ok().map(Duration::from_secs);
        let reason = reason.to_owned();
        Status { code, reason, retry_after, is_status: true, ..Status::default() }.into()
    };
    match words {
        ["transport"] => Error::Transport { request: String::new(), cause: String::new() },
        ["decode"] => Error::Decode { request: String::new(), cause: String::new() },
        ["initializing"] => {
            Status { code: 429, message: "storage is (re)initializing".into(), ..Status::default() }.into()
        }
        [reason @ ("Expired" | "Gone")] => status(0, reason, ""),
        [code, retry_after_s @ ..] => status(code.parse().unwrap(), "", &retry_after_s.concat()),
        [] => panic!("no error"),
    }
}

/// Appends `event` to the trace if it is one of the events that the scripts check.
fn write_event(text: &mut String, event: &WatchEvent<MetaRef<'_>>) -> ControlFlow<()> {
    match event {
        WatchEvent::VersionDecreased(version) => write!(text, " went back to {version},").unwrap(),
        WatchEvent::Ended => text.push_str(" ended,"),
        WatchEvent::Probing => text.push_str(" probing,"),
        WatchEvent::Resumed => text.push_str(" resumed,"),
        _ => {}
    }
    ControlFlow::Continue(())
}

/// Applies one outcome from a script, such as `failed 410`, to `list_watch`.
fn apply(list_watch: &mut ListWatch, line: &str, text: &mut String) {
    let words: Vec<&str> = line.split_whitespace().collect();
    let sink = &mut |event: WatchEvent<MetaRef<'_>>| write_event(text, &event);
    if list_watch.phase == Phase::Watch && list_watch.watch.is_none() && words[0] != "unopened" {
        let _ = list_watch.opened(sink);
    }
    match &words[..] {
        ["page" | "probed", version, token @ ..] => {
            let end = ListEnd { resource_version: (*version).into(), continue_token: token.concat() };
            let _ = list_watch.page(end, sink);
        }
        ["saw", resource_version] => {
            let meta = MetaRef { resource_version, ..MetaRef::default() };
            let _ = list_watch.event(WireEvent::Modified(meta), sink);
        }
        ["bookmark", resource_version] => _ = list_watch.event(WireEvent::Bookmark(resource_version), sink),
        ["ended", lasted_s] => list_watch.ended(Duration::from_secs_f64(lasted_s.parse().unwrap())),
        ["unopened", words @ ..] => _ = list_watch.failed(&error(words), Duration::from_secs(15), sink),
        ["failed", "late", words @ ..] => _ = list_watch.failed(&error(words), Duration::from_secs(60), sink),
        ["failed", words @ ..] => _ = list_watch.failed(&error(words), Duration::ZERO, sink),
        other => panic!("no such outcome: {other:?}"),
    }
}

/// Appends the next request to the trace, preceded by any back-off.
fn next(list_watch: &mut ListWatch, text: &mut String) {
    let call = list_watch.next_call(&mut |event| write_event(text, &event));
    let parameter = |path: &str, name| Some(path.split_once(&format!("&{name}="))?.1.replace("%2F", "/"));
    *text += " ";
    *text += &match call {
        ControlFlow::Continue(Call::Wait(wait)) => {
            write!(text, "wait {} ms,", wait.as_millis()).unwrap();
            return next(list_watch, text);
        }
        ControlFlow::Continue(Call::List { path, .. }) if path.ends_with("limit=1") => "probe".to_owned(),
        ControlFlow::Continue(Call::List { path, .. }) => {
            let timeout = parameter(&path, "timeout").map(|it| format!(" within {it}")).unwrap_or_default();
            format!("list {:?}{timeout}", parameter(&path, "continue").unwrap_or_default())
        }
        ControlFlow::Continue(Call::Watch { path, timeout, .. }) => {
            assert!((120..=200).contains(&timeout.as_secs()));
            format!("watch {}", parameter(&path, "resourceVersion").unwrap())
        }
        ControlFlow::Break(()) => panic!("the sink never stops it"),
    };
}

/// Replays `expected` as a script, and compares the resulting trace with it. In each line, the text before the colon is
/// the outcome of a request.
fn check(expected: &Expect) {
    let mut list_watch =
        ListWatch::new(&pods(), &ReflectorOptions { seed: 1, ..ReflectorOptions::default() });
    let mut trace = String::new();
    for line in expected.data().lines().filter_map(|line| Some(line.trim().split_once(':')?.0)) {
        trace += &format!("{line}:");
        if line != "start" {
            apply(&mut list_watch, line, &mut trace);
        }
        // A watch stays open after an event, so no new request follows a `saw` line.
        if !line.starts_with("saw") {
            next(&mut list_watch, &mut trace);
        }
        trace += "\n";
    }
    expected.assert_eq(&trace);
}

fn pods() -> ApiResource {
    ApiResource::new("", "v1", "pods", "Pod")
}

#[test]
fn s5_lists_pages_and_then_watches() {
    check(&expect![[r#"
        start: list ""
        page 5 a: list "a"
        page 5 b: list "b"
        page 5: watch 5
        saw 6:
        saw 9:
        ended 200: ended, probing, probe
        probed 9: resumed, watch 9
        ended 200: ended, probing, probe
        probed 12: resumed, watch 9
    "#]]);
}

#[test]
fn kubernetes_83520_expired_version_starts_new_list() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        failed Expired: list ""
        page 7: watch 7
        saw 8:
        failed Gone: list ""
        page 9: watch 9
        saw 10:
        failed 410: list ""
        page 11: watch 11
    "#]]);
}

#[test]
fn s5_repeated_expiry_backs_off() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        failed 410: list ""
        page 6: watch 6
        failed 410: wait 391 ms, list ""
        page 7: watch 7
        failed 410: wait 773 ms, list ""
        page 8: watch 8
        failed 410: wait 1097 ms, list ""
    "#]]);
}

#[test]
fn s5_restarted_server_is_listed_at_once() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        failed transport: wait 282 ms, probing, probe
        failed transport: wait 837 ms, probing, probe
        probed 9: resumed, watch 5
        failed 410: list ""
        page 9: watch 9
        failed 410: wait 1999 ms, list ""
    "#]]);
}

#[test]
fn calico_9593_ordinary_failures_keep_resource_version() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        failed transport: wait 282 ms, probing, probe
        failed transport: wait 837 ms, probing, probe
        probed 5: resumed, watch 5
        failed 503: wait 1138 ms, probing, probe
        failed 429 7: wait 7873 ms, probing, probe
        probed 5: resumed, watch 5
        saw 6:
        failed 500: wait 470 ms, probing, probe
        probed 6: resumed, watch 6
        saw 7:
        failed 401: wait 376 ms, probing, probe
    "#]]);
}

#[test]
fn s5_repeated_server_errors_start_new_list() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        failed 500: wait 282 ms, probing, probe
        failed 500: wait 837 ms, probing, probe
        failed 500: wait 1546 ms, list ""
        page 6: watch 6
        saw 7:
        failed decode: wait 274 ms, probing, probe
        failed decode: wait 777 ms, probing, probe
        failed decode: wait 1803 ms, list ""
        page 8: watch 8
        failed 404: wait 2743 ms, list ""
        failed 404: wait 6969 ms, list ""
        failed 404: wait 12479 ms, list ""
    "#]]);
}

#[test]
fn s5_only_lasting_429s_lead_to_a_list() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        unopened 429: wait 282 ms, probing, probe
        probed 5: resumed, watch 5
        unopened 429: wait 659 ms, probing, probe
        probed 5: resumed, watch 5
        unopened 429: wait 1177 ms, probing, probe
        probed 5: resumed, watch 5
        unopened 429: wait 2670 ms, probing, probe
        probed 5: resumed, watch 5
        unopened 429: wait 7214 ms, probing, probe
        probed 5: resumed, watch 5
        unopened 429: wait 10973 ms, probing, probe
        probed 5: resumed, list ""
    "#]]);
}

#[test]
fn s5_kind_whose_watches_never_open_is_listed_again() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        unopened transport: wait 282 ms, probing, probe
        probed 5: resumed, watch 5
        unopened transport: wait 659 ms, probing, probe
        probed 5: resumed, watch 5
        unopened transport: wait 1177 ms, probing, probe
        probed 7: resumed, list ""
        page 7: watch 7
        unopened transport: wait 3108 ms, probing, probe
        probed 7: resumed, list ""
        page 7: watch 7
        failed transport: wait 6023 ms, probing, probe
        probed 7: resumed, watch 7
        unopened 429: wait 14566 ms, probing, probe
        probed 7: resumed, watch 7
        unopened 429: wait 23398 ms, probing, probe
        probed 7: resumed, watch 7
        unopened 429: wait 29195 ms, probing, probe
        probed 7: resumed, list ""
    "#]]);
}

#[test]
fn kube_rs_577_backoff_grows_up_to_a_limit() {
    check(&expect![[r#"
        start: list ""
        failed transport: wait 394 ms, list ""
        failed transport: wait 782 ms, list ""
        failed transport: wait 1307 ms, list ""
        failed transport: wait 2355 ms, list ""
        failed transport: wait 5996 ms, list ""
        failed transport: wait 15058 ms, list ""
        failed transport: wait 18389 ms, list ""
        failed transport: wait 20576 ms, list ""
        failed transport: wait 26135 ms, list ""
        failed transport: wait 23398 ms, list ""
        failed transport: wait 24835 ms, list ""
        failed transport: wait 16130 ms, list ""
    "#]]);
    check(&expect![[r#"
        start: list ""
        failed 429 20: wait 20656 ms, list ""
        failed 503 86400: wait 70129 ms, list ""
    "#]]);
}

/// The list must restart if the server is restored from a backup between two pages. Otherwise the list would mix
/// objects from before and after the restore.
#[test]
fn s7_restore_between_pages_restarts_list() {
    check(&expect![[r#"
        start: list ""
        page 5 a: list "a"
        failed transport: wait 282 ms, probe
        probed 4: went back to 4, list ""
        page 4 a: list "a"
        failed transport: wait 653 ms, probe
        probed 4: list "a"
        page 4 b: list "b"
        failed 504: wait 1097 ms, probe
        probed 3: went back to 3, list ""
    "#]]);
}

#[test]
fn s7_first_page_or_next_probe_reveals_restore() {
    check(&expect![[r#"
        start: list ""
        page 50: watch 50
        failed 410: list ""
        page 40 one: went back to 40, list "one"
        page 40 two: list "two"
        failed 500: wait 418 ms, list ""
        page 70 three: list "three"
        failed transport: wait 569 ms, probe
        probed 65: went back to 65, list ""
        page 71: watch 71
    "#]]);
}

#[test]
fn s5_failed_page_is_retried_unless_token_is_bad() {
    check(&expect![[r#"
        start: list ""
        page 5 a: list "a"
        failed transport: wait 282 ms, probe
        failed 429: wait 418 ms, probe
        probed 7: list "a"
        page 5 b: list "b"
        failed 410: wait 588 ms, list ""
        page 6 c: list "c"
        failed 400: wait 1335 ms, list ""
        page 6 d: list "d"
        failed decode: wait 3607 ms, list ""
    "#]]);
}

#[test]
fn s7_late_end_of_watch_is_followed_by_probe() {
    check(&expect![[r#"
        start: list ""
        page 50: watch 50
        saw 60:
        ended 1000: ended, probing, probe
        probed 60: resumed, watch 60
    "#]]);
}

#[test]
fn s7_watch_resumes_only_after_probe() {
    check(&expect![[r#"
        start: list ""
        page 50: watch 50
        failed 403: wait 282 ms, probing, probe
        probed 50: resumed, watch 50
        failed 429 7: wait 7537 ms, probing, probe
        failed transport: wait 1138 ms, probing, probe
        failed 500: wait 274 ms, probing, probe
        failed 500: wait 777 ms, probing, probe
        failed 500: wait 1803 ms, list ""
    "#]]);
}

#[test]
fn s7_restored_server_is_listed_again() {
    check(&expect![[r#"
        start: list ""
        page 50: watch 50
        saw 60:
        saw 55:
        failed transport: wait 282 ms, probing, probe
        probed 40: went back to 40, list ""
        page 40: watch 40
        saw 41:
        bookmark 30: went back to 30, list ""
        page 30: watch 30
        failed transport: wait 284 ms, probing, probe
        probed 30: resumed, watch 30
        saw 45:
        ended 7: ended, probing, probe
        probed 31: went back to 31, list ""
    "#]]);
    // Non-numeric resourceVersions cannot be compared, so they must not be reported as a restore.
    check(&expect![[r#"
        start: list ""
        page x/2: watch x/2
        failed transport: wait 282 ms, probing, probe
        probed x/1: resumed, watch x/2
        saw x/0:
        ended 200: ended, probing, probe
    "#]]);
}

#[test]
fn s5_very_short_watch_counts_as_failure() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        ended 0.2: ended, wait 282 ms, probing, probe
        probed 5: resumed, watch 5
        ended 0.2: ended, wait 659 ms, probing, probe
        probed 5: resumed, watch 5
        saw 6:
        ended 0.2: ended, probing, probe
        probed 6: resumed, watch 6
        failed late transport: wait 274 ms, probing, probe
        probed 6: resumed, watch 6
        failed late transport: wait 470 ms, probing, probe
    "#]]);
}

#[test]
fn s5_list_skips_an_event_that_ends_watches() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        ended 0.2: ended, wait 282 ms, probing, probe
        probed 9: resumed, watch 5
        ended 3: ended, probing, probe
        probed 9: resumed, watch 5
        ended 0.2: ended, wait 773 ms, probing, probe
        probed 9: resumed, list ""
        page 9: watch 9
        saw 10:
        ended 0.2: ended, probing, probe
        probed 10: resumed, watch 10
    "#]]);
}

#[test]
fn s5_406_falls_back_to_plain_json() {
    let mut list_watch = ListWatch::new(&pods(), &ReflectorOptions::default());
    let mut text = String::new();
    apply(&mut list_watch, "failed 406", &mut text);
    let path = "/api/v1/pods?limit=5000".to_owned();
    let plain = Call::List { path, accept: "application/json" };
    assert_eq!(list_watch.next_call(&mut |_| ControlFlow::Continue(())), ControlFlow::Continue(plain));
    apply(&mut list_watch, "failed 406", &mut text);
    next(&mut list_watch, &mut text);
    assert!(text.starts_with(" wait"), "{text}");
}

#[test]
fn s5_endless_list_is_reported_and_restarted() {
    let mut list_watch = ListWatch::new(&pods(), &ReflectorOptions::default());
    let (mut errors, mut text) = (Vec::new(), String::new());
    for _ in 0..PAGES_MAX {
        next(&mut list_watch, &mut text);
        let end = ListEnd { resource_version: "5".into(), continue_token: "again".into() };
        let _ = list_watch.page(end, &mut |event| {
            errors.push(format!("{event:?}"));
            ControlFlow::Continue(())
        });
    }
    expect![[r#"Failed(Decode { request: "GET /api/v1/pods", cause: "the list has too many pages; starting a new list" })"#]].assert_eq(&errors.join("\n"));
    text.clear();
    next(&mut list_watch, &mut text);
    assert!(text.starts_with(" wait"), "{text}");
}

#[test]
fn two_resources_retry_at_different_times() {
    let wait = |resource: &str| {
        let resource = ApiResource { resource: resource.into(), ..pods() };
        let mut list_watch = ListWatch::new(&resource, &ReflectorOptions::default());
        let mut text = String::new();
        apply(&mut list_watch, "failed transport", &mut text);
        next(&mut list_watch, &mut text);
        text
    };
    assert_ne!(wait("pods"), wait("nodes"));
    assert_eq!(wait("pods"), wait("pods"));
}

#[test]
fn s5_end_of_an_outage_resets_the_back_off() {
    let mut list_watch = ListWatch::new(&pods(), &ReflectorOptions::default());
    let fail = |list_watch: &mut ListWatch, error: &str| {
        apply(list_watch, &format!("failed {error}"), &mut String::new());
        match list_watch.next_call(&mut |_| ControlFlow::Continue(())) {
            ControlFlow::Continue(Call::Wait(wait)) => wait.as_secs(),
            other => panic!("{other:?}"),
        }
    };
    let waits: Vec<u64> = (0..8).map(|_| fail(&mut list_watch, "transport")).collect();
    assert!(waits.last().is_some_and(|wait| (15..=30).contains(wait)), "{waits:?}");
    assert!(list_watch.outage_ended().is_some_and(|wait| wait < RETURN_SPREAD));
    assert_eq!(list_watch.outage_ended(), None, "one outage ends once");
    assert_eq!(fail(&mut list_watch, "403"), 0);
    (0..8).for_each(|_| _ = fail(&mut list_watch, "403"));
    assert_eq!(list_watch.outage_ended(), None, "a server that refuses this resource is not away");
    (0..8).for_each(|_| _ = fail(&mut list_watch, "transport"));
    assert_eq!(fail(&mut list_watch, "503"), 0, "the server is starting");
}

#[test]
fn s5_damaged_token_leads_to_a_list_without_pages() {
    use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
    for (name, is_unpaged) in [("é", false), (r"\ufffd", true), (&"b".repeat(7_000), true)] {
        let token = BASE64_URL_SAFE_NO_PAD.encode(format!(r#"{{"start":"/ns/{name}"}}"#));
        let mut list_watch = ListWatch::new(&pods(), &ReflectorOptions::default());
        apply(&mut list_watch, &format!("page 5 {token}"), &mut String::new());
        list_watch.wait = None;
        let call = list_watch.next_call(&mut |_| ControlFlow::Continue(()));
        let ControlFlow::Continue(Call::List { path, .. }) = call else { panic!("{call:?}") };
        assert_eq!(path.ends_with("?limit=0"), is_unpaged, "{path}");
    }
}

/// If the server's watch cache keeps refusing the watch, the relist gets a timeout of 10 s. The retry of that relist
/// has the normal timeout, so a list that needs more time can still succeed.
#[test]
fn s11_relist_without_watch_cache_times_out_early() {
    check(&expect![[r#"
        start: list ""
        page 5: watch 5
        unopened initializing: wait 282 ms, probing, probe
        probed 5: resumed, watch 5
        unopened initializing: wait 659 ms, probing, probe
        probed 5: resumed, watch 5
        unopened initializing: wait 1177 ms, probing, probe
        probed 5: resumed, watch 5
        unopened initializing: wait 2670 ms, probing, probe
        probed 5: resumed, watch 5
        unopened initializing: wait 7214 ms, probing, probe
        probed 5: resumed, watch 5
        unopened initializing: wait 10973 ms, probing, probe
        probed 5: resumed, list "" within 10s
        failed 504: wait 16393 ms, list ""
    "#]]);
}

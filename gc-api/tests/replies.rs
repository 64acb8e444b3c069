//! What the answers of an API server prove, and for how long.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{
    ApiResource, Clock, Error, PatchedField, RETRY_AFTER_MAX, Reply, Request, Status, Target, WAITING_AGE_MAX,
};

fn web(can_watch: bool) -> Target {
    let resource = ApiResource { can_watch, ..ApiResource::new("", "v1", "pods", "Pod") };
    Target { resource: Arc::new(resource), namespace: "shop".into(), name: "web".into() }
}

fn not_found() -> Status {
    let (reason, name, kind) = ("NotFound".into(), "web".into(), "pods".into());
    Status { code: 404, is_status: true, reason, name, kind, ..Status::default() }
}

#[test]
fn d16_only_a_404_that_names_the_object_is_proof() {
    let proves = |status: Status| status.proves_absent(&web(true).resource, "web");
    assert!(proves(not_found()) && proves(Status { kind: "Pod".into(), ..not_found() }));
    for status in [
        Status { is_status: false, ..not_found() },
        Status { code: 403, ..not_found() },
        Status { reason: "Gone".into(), ..not_found() },
        Status { name: "other".into(), ..not_found() },
        Status { kind: "namespaces".into(), ..not_found() },
    ] {
        assert!(!proves(status.clone()), "{status:?}");
    }
    assert!(!Status { name: String::new(), ..not_found() }.proves_absent(&web(true).resource, ""));
}

/// The messages are those of kube-apiserver 1.37. After `Conflict` or `Invalid`, an attempt would read and write again.
#[test]
fn d14_denial_is_no_failed_precondition() {
    for message in [
        r#"admission webhook "a.example.com" denied the request: no"#,
        r#"pods "web" is forbidden: ValidatingAdmissionPolicy 'a' with binding 'b' denied request: no"#,
    ] {
        for code in [409, 422] {
            let status = Status { code, message: message.into(), ..not_found() };
            std::assert_matches!(Reply::from_error(&web(true), &status.into()), Reply::Refused(_));
        }
    }
}

#[test]
fn each_status_code_has_its_reply() {
    let message = |code| format!("the server answered {code} NotFound: no");
    let retry_after = Some(2 * RETRY_AFTER_MAX);
    for (code, expected) in [
        (404, Reply::NotFound { proof: true }),
        (409, Reply::Conflict),
        (422, Reply::Invalid(message(422))),
        (415, Reply::UnsupportedMediaType),
        (429, Reply::TooManyRequests { retry_after: RETRY_AFTER_MAX, message: message(429) }),
        (401, Reply::Failed(message(401))),
        (408, Reply::Failed(message(408))),
        (403, Reply::Refused(message(403))),
        (500, Reply::Failed(message(500))),
    ] {
        let status = Status { code, message: "no".into(), retry_after, ..not_found() };
        assert_eq!(Reply::from_error(&web(true), &status.into()), expected);
    }
}

#[test]
fn undecodable_answer_is_final_only_without_a_watch() {
    let error = Error::Decode { request: "GET /".into(), cause: "no UID".into() };
    let message = "GET /: cannot read the answer: no UID";
    assert_eq!(Reply::from_error(&web(true), &error), Reply::Failed(message.into()));
    assert_eq!(Reply::from_error(&web(false), &error), Reply::Refused(message.into()));
    assert_eq!(Reply::describe(Some(Reply::Refused(message.into()))), message);
}

#[test]
fn texts_of_recordings_and_metrics_stay() {
    assert_eq!(Request::Read(web(true)).to_string(), "read pods shop/web");
    assert_eq!(PatchedField::OwnerReferences.as_str(), "owner_references");
}

#[test]
fn s7_clock_dates_events_and_foreground_reads() {
    let (mut clock, second) = (Clock::default(), Duration::from_secs(1));
    clock.set_now(second + WAITING_AGE_MAX);
    clock.set_received_at(second);
    assert_eq!(clock.received_at(), second);
    assert!(clock.is_waiting_recent(second) && !clock.is_waiting_recent(second - Duration::from_nanos(1)));
    assert_eq!(clock.epoch(), 0);
    clock.begin_epoch();
    assert_eq!(clock.epoch(), 1);
}

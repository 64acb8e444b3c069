use std::cell::RefCell;

use expect_test::expect;
use gc_client::Status;
use gc_graph::OwnerReference;

use super::*;

/// How long a test waits for the recorder's thread. Only a failing test waits this long, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(30);

fn object(namespace: &str, name: &str, uid: &str) -> Coordinate {
    Coordinate {
        kind: "ConfigMap".into(),
        api_version: "v1".into(),
        namespace: namespace.into(),
        name: name.into(),
        uid: Uid::new(uid),
    }
}

fn record(recorder: &Recorder, uid: &str) {
    recorder.warning(COMPONENT, object("ns", "x", uid), "Test", "");
}

fn note(uid: &str, message: &str) -> Note {
    Note { component: COMPONENT, object: object("ns", "x", uid), reason: "Test", message: message.into() }
}

fn invalid(namespace: &str, uid: &str) -> InvalidOwnerReference {
    let mut invalid = InvalidOwnerReference::default();
    invalid.dependent = object(namespace, "dependent", uid);
    invalid.reference = OwnerReference {
        api_version: "apps/v1".into(),
        kind: "Deployment".into(),
        name: "owner".into(),
        uid: "u".into(),
        ..OwnerReference::default()
    };
    invalid.owner_namespace = "elsewhere".into();
    invalid
}

fn refused(code: u16) -> Error {
    Error::Status(Box::new(Status { code, ..Status::default() }))
}

#[test]
fn g4_event_message_matches_kube_controller_manager() {
    let (posts, posted) = bounded(10);
    let post = move |namespace: &str, event: &Value| {
        posts.send(format!("{namespace}: {}\n    {}\n", event["message"], event["involvedObject"])).unwrap();
        Ok(())
    };
    let recorder = Recorder::start_with(Counter::default(), post).unwrap();
    recorder.invalid_owner_reference(&invalid("ns", "d1"));
    // The duplicate for `d1` must be dropped, so the second posted event is the one for `d2`.
    recorder.invalid_owner_reference(&invalid("ns", "d1"));
    recorder.invalid_owner_reference(&invalid("", "d2"));
    let actual = [(); 2].map(|()| posted.recv_timeout(TIMEOUT).unwrap()).concat();
    expect![[r#"
        ns: "ownerRef [apps/v1/Deployment, namespace: ns, name: owner, uid: u] does not exist in namespace \"ns\""
            {"apiVersion":"v1","kind":"ConfigMap","name":"dependent","namespace":"ns","uid":"d1"}
        default: "ownerRef [apps/v1/Deployment, namespace: , name: owner, uid: u] does not exist in namespace \"\""
            {"apiVersion":"v1","kind":"ConfigMap","name":"dependent","uid":"d2"}
    "#]].assert_eq(&actual);
}

#[test]
fn g4_posted_event_has_the_expected_fields() {
    let now: Timestamp = "2026-11-30T03:15:00.987654321Z".parse().unwrap();
    let event = event(&note("u", "words"), now, &mut 0);
    expect![[r#"
        {
          "apiVersion": "v1",
          "count": 1,
          "firstTimestamp": "2026-11-30T03:15:00Z",
          "involvedObject": {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "name": "x",
            "namespace": "ns",
            "uid": "u"
          },
          "kind": "Event",
          "lastTimestamp": "2026-11-30T03:15:00Z",
          "message": "words",
          "metadata": {
            "name": "x.18ecb4374af370b1",
            "namespace": "ns"
          },
          "reason": "Test",
          "reportingComponent": "garbage-collector-controller",
          "reportingInstance": "",
          "source": {
            "component": "garbage-collector-controller"
          },
          "type": "Warning"
        }"#]]
    .assert_eq(&serde_json::to_string_pretty(&event).unwrap());
}

#[test]
fn kubernetes_127594_event_name_is_valid_for_any_object_name() {
    let mut actual = String::new();
    for name in ["pod-1", "system:node-proxier", "Upper", "a..b", "-a", ""] {
        actual += &format!("{name:?} {}\n", event_name(COMPONENT, name, 0x18_ABCD));
    }
    let longest = "a".repeat(253);
    actual += &format!("253 characters {}\n", event_name(COMPONENT, &longest, 1));
    expect![[r#"
        "pod-1" pod-1.18abcd
        "system:node-proxier" garbage-collector-controller.18abcd
        "Upper" garbage-collector-controller.18abcd
        "a..b" garbage-collector-controller.18abcd
        "-a" garbage-collector-controller.18abcd
        "" garbage-collector-controller.18abcd
        253 characters garbage-collector-controller.1
    "#]]
    .assert_eq(&actual);
}

#[test]
fn events_at_the_same_time_have_different_names() {
    let mut last_ns = 0;
    let mut name = || event(&note("u", ""), Timestamp::UNIX_EPOCH, &mut last_ns)["metadata"]["name"].clone();
    assert_ne!(name(), name());
}

#[test]
fn repeated_event_is_posted_every_ten_minutes() {
    let mut recent = Recent::default();
    let start = Instant::now();
    let mut admit = |s, uid, message| recent.admit(&note(uid, message), start + Duration::from_secs(s));
    assert_eq!(admit(0, "a", "1"), Admission::Post);
    assert_eq!(admit(1, "a", "1"), Admission::Repeat);
    assert_eq!(admit(1, "a", "2"), Admission::Post);
    assert_eq!(admit(1, "b", "1"), Admission::Post);
    assert_eq!(admit(599, "a", "1"), Admission::Repeat);
    assert_eq!(admit(600, "a", "1"), Admission::Post);
    assert_eq!(admit(600, "a", "1"), Admission::Repeat);
}

#[test]
fn each_object_gets_at_most_25_events() {
    let mut recent = Recent::default();
    let now = Instant::now();
    let admissions = (0..30).map(|n| recent.admit(&note("a", &n.to_string()), now));
    let posted = admissions.filter(|admission| *admission == Admission::Post).count();
    assert_eq!(posted, PER_OBJECT_MAX);
    assert_eq!(recent.admit(&note("b", "1"), now), Admission::Post);
    assert_eq!(recent.admit(&note("a", "new"), now + WINDOW), Admission::Post);
}

#[test]
fn s9_events_on_many_objects_do_not_suppress_others() {
    let mut recent = Recent::default();
    let start = Instant::now();
    let later = start + WINDOW / 2;
    for n in 0..OBJECTS_MAX {
        let now = if n == 0 { start } else { later };
        assert_eq!(recent.admit(&note(&n.to_string(), "1"), now), Admission::Post);
    }
    assert_eq!(recent.admit(&note("one more", "1"), later), Admission::Post);
    assert_eq!(recent.admit(&note("one more", "1"), later), Admission::Repeat);
    // Object "0" was the oldest, so it was evicted. Its event no longer counts as a repeat.
    assert_eq!(recent.admit(&note("0", "1"), later), Admission::Post);
    assert_eq!(recent.objects.len(), OBJECTS_MAX);
}

#[test]
fn only_temporary_errors_are_retried() {
    let transport = Error::Transport { request: String::new(), cause: "refused".into() };
    let mut actual = String::new();
    for (what, error) in [
        ("no answer", transport.clone()),
        ("401", refused(401)),
        ("429", refused(429)),
        ("500", refused(500)),
        ("403", refused(403)),
        ("404", refused(404)),
        ("409", refused(409)),
        ("shut down", Error::ShutDown),
    ] {
        let waited = RefCell::new(Vec::new());
        let wait = |delay: Duration| {
            waited.borrow_mut().push(delay.as_secs());
            false
        };
        assert_eq!(with_retries(|| Err(error.clone()), wait), Err(error));
        actual += &format!("{what}: waited {:?}\n", waited.borrow());
    }
    expect![[r#"
        no answer: waited [2, 10]
        401: waited [2, 10]
        429: waited [2, 10]
        500: waited [2, 10]
        403: waited []
        404: waited []
        409: waited []
        shut down: waited []
    "#]]
    .assert_eq(&actual);

    // If the recorder stops during the back-off, the request is not retried.
    let tries = RefCell::new(0);
    let post = || {
        *tries.borrow_mut() += 1;
        Err(transport.clone())
    };
    assert_eq!(with_retries(post, |_| true), Err(transport.clone()));
    assert_eq!(*tries.borrow(), 1);
}

#[test]
fn r2_full_event_queue_drops_and_counts_events() {
    let (entered, inside) = bounded(1);
    let (open, gate) = bounded::<()>(0);
    let post = move |_: &str, _: &Value| {
        let _ = entered.send(());
        // Block the recorder's thread until the end of the test, so that the queue fills up.
        let _ = gate.recv();
        Ok(())
    };
    let dropped: Counter = Counter::default();
    let recorder = Recorder::start_with(dropped.clone(), post).unwrap();
    record(&recorder, "first");
    inside.recv_timeout(TIMEOUT).expect("the first is being posted");
    (0..QUEUE_MAX).for_each(|n| record(&recorder, &n.to_string()));
    assert_eq!(dropped.get(), 0);
    (0..5).for_each(|_| record(&recorder, "late"));
    assert_eq!(dropped.get(), 5);
    drop(inside);
    drop(open);
    drop(recorder);
}

#[test]
fn r6_stopping_does_not_wait_for_a_retry() {
    let (posts, posted) = bounded(10);
    let post = move |_: &str, _: &Value| {
        let _ = posts.send(());
        Err(refused(503))
    };
    let dropped: Counter = Counter::default();
    let recorder = Recorder::start_with(dropped.clone(), post).unwrap();
    record(&recorder, "a");
    record(&recorder, "b");
    posted.recv_timeout(TIMEOUT).unwrap();
    drop(recorder);
    // The thread must have exited without retrying event "a" and without posting event "b".
    assert_eq!(posted.len(), 0);
    assert_eq!(dropped.get(), 1);
}

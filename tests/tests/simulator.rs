//! Tests features of the simulated API server, such as fault injection, watch timeouts and support for kubectl.
//! `wire.rs` compares the simulator's responses with those of a real server.

use std::fmt::Write as _;
use std::time::Duration;

use expect_test::expect;
use gc_tests::sim::{
    ApiServer, Body, Effect, FaultRule, Method, Request, Response, Timestamp, WatchId, compare_versions,
};
use serde_json::{Value, json};

const MAPS: &str = "/api/v1/namespaces/ns/configmaps";

/// A simulated server with a manual clock.
struct World {
    server: ApiServer,
    now: Timestamp,
}

impl World {
    fn new(text: &str) -> World {
        let mut world = World { server: ApiServer::new(7), now: "2026-01-02T03:04:05Z".parse().unwrap() };
        world.server.load(world.now, text).unwrap();
        world
    }

    fn ask(&mut self, request: &Request) -> Response {
        self.server.handle(self.now, request)
    }

    fn get(&mut self, target: &str) -> Value {
        self.ask(&Request::get(target)).value()
    }

    fn watch(&mut self, target: &str) -> WatchId {
        let response = self.ask(&Request::get(target));
        response.watch().unwrap_or_else(|| panic!("no watch: {}", response.value()))
    }

    /// Returns the new events of a watch as text, one per line, followed by `END` if the watch has ended.
    fn poll(&mut self, watch: WatchId) -> String {
        let poll = self.server.poll_watch(self.now, watch);
        let mut out = String::new();
        for event in &poll.events {
            let metadata = &event.object["metadata"];
            let what = metadata["name"].as_str().or_else(|| event.object["message"].as_str()).unwrap_or("-");
            let version = metadata["resourceVersion"].as_str().unwrap_or("-");
            let _ = writeln!(out, "{} {what} {version}", event.kind);
        }
        if poll.ended {
            out.push_str("END\n");
        }
        out
    }

    fn pass(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
    }
}

#[test]
fn watch_sends_events_and_bookmarks() {
    let mut world = World::new("cm/a @ns");
    let watch =
        world.watch(&format!("{MAPS}?watch=1&resourceVersion=0&allowWatchBookmarks=true&timeoutSeconds=130"));
    let mut seen = world.poll(watch);
    world.server.load(world.now, "cm/b @ns finalizers=[x.y/z]\nsecret/s @ns\ncm/c @other").unwrap();
    world.ask(&Request::delete(&format!("{MAPS}/a")));
    world.ask(&Request::delete(&format!("{MAPS}/b")));
    seen += &world.poll(watch);
    for seconds in [59, 1, 60, 7, 1, 1, 1] {
        world.pass(seconds);
        let _ = writeln!(seen, "+{seconds} s");
        seen += &world.poll(watch);
    }
    expect![[r#"
        ADDED a 1006
        ADDED b 1007
        DELETED a 1011
        MODIFIED b 1012
        +59 s
        +1 s
        BOOKMARK - 1012
        +60 s
        BOOKMARK - 1012
        +7 s
        +1 s
        BOOKMARK - 1012
        +1 s
        +1 s
        END
    "#]]
    .assert_eq(&seen);
}

#[test]
fn loaded_objects_are_shown_unchanged() {
    let text = "\
cm/a @ns owners=[cm/b*!, cm/gone~] finalizers=[x.y/z, foreground] deleting
cm/b @ns
deploy/d @ns finalizers=[orphan] deleting
pv/v finalizers=[kubernetes.io/pv-protection]
rs/r @ns owners=[deploy/d!]
";
    let mut world = World::new(
        "cm/b @ns\ncm/a @ns owners=[cm/b*!, cm/gone] finalizers=[x.y/z, foreground] deleting\npv/v\n\
         deploy/d @ns finalizers=[orphan] deleting\nrs/r @ns owners=[deploy/d!]",
    );
    let mut lines: Vec<String> = world.server.show().lines().map(|l| format!("{l}\n")).collect();
    lines.sort();
    assert_eq!(lines.concat(), text);
    for (line, cause) in [
        ("cm/x", "cm needs a namespace"),
        ("node/x @ns", "node has no namespace"),
        ("what/x", "unknown kind what"),
        ("cm", "a line begins with KIND/NAME"),
        ("cm/x @ns odd", "unknown attribute odd"),
        ("cm/b @ns", "configmaps \"b\" already exists"),
    ] {
        assert_eq!(world.server.load(world.now, line).unwrap_err().cause, cause);
    }
}

#[test]
fn terminating_namespace_waits_for_finalizers() {
    let mut world = World::new("cm/a @ns\ncm/b @ns finalizers=[x.y/z]");
    let deleted = world.ask(&Request::delete("/api/v1/namespaces/ns")).value();
    assert_eq!(deleted["status"]["phase"], "Terminating");
    world.server.settle(world.now);
    assert_eq!(world.server.show(), "cm/b @ns finalizers=[x.y/z] deleting\nns/ns deleting\n");
    world.ask(&Request::merge_patch(&format!("{MAPS}/b"), &json!({"metadata": {"finalizers": []}})));
    world.server.settle(world.now);
    assert_eq!(world.server.show(), "");
    assert_eq!(world.ask(&Request::get("/api/v1/namespaces/ns")).code, 404);
    let writers: Vec<&str> = world.server.writes().rev().take(3).map(|w| w.user_agent.as_str()).collect();
    assert_eq!(writers, ["namespace-controller", "gc-tests", "namespace-controller"]);
}

#[test]
fn dry_runs_are_not_logged_as_writes() {
    let mut world = World::new("cm/a @ns");
    let before = world.server.writes().count();
    let labels = json!({"metadata": {"labels": {"x": "y"}}});
    for request in [
        Request::merge_patch(&format!("{MAPS}/a?dryRun=All"), &labels),
        Request::delete(&format!("{MAPS}/a?dryRun=All")),
        Request::delete(&format!("{MAPS}/a")).json(&json!({"dryRun": ["All"]})),
    ] {
        assert_eq!(world.ask(&request).code, 200);
        assert_eq!(world.server.writes().count(), before);
    }
    world.ask(&Request::delete(&format!("{MAPS}/a")));
    assert_eq!(world.server.writes().count(), before + 1);
}

#[test]
fn faults_can_refuse_delay_and_truncate() {
    let mut world = World::new("cm/a @ns");
    let status = |code, reason: &str, retry_after_s| Effect::Status {
        code,
        reason: reason.into(),
        message: "on purpose".into(),
        retry_after_s,
    };
    let mut late = FaultRule::new("*/configmaps/a", Effect::CutAfter).for_method(Method::Delete);
    late.user_agent = "daemon".into();
    world.server.faults = vec![
        FaultRule::new("*/secrets", status(429, "TooManyRequests", Some(2))).times(1),
        FaultRule::new("*/secrets", Effect::PlainNotFound).times(1),
        FaultRule::new("*/secrets", Effect::CutBefore).times(1),
        FaultRule::new("*/secrets", Effect::Truncate(5)).times(1),
        FaultRule::new("*/secrets?limit=*", Effect::Delay(Duration::from_secs(9))),
        late,
    ];
    let mut seen = String::new();
    for target in ["", "", "", "", "?limit=3", "?x"] {
        let r = world.ask(&Request::get(&format!("/api/v1/secrets{target}")));
        let _ = writeln!(seen, "{} {:?} {:?} {:?}", r.code, r.retry_after_s, r.truncate_after_bytes, r.delay);
    }
    expect![[r#"
        429 Some(2) None 0ns
        404 None None 0ns
        0 None None 0ns
        200 None Some(5) 0ns
        200 None None 9s
        200 None None 0ns
    "#]]
    .assert_eq(&seen);
    let cut = world.ask(&Request::delete(&format!("{MAPS}/a")).from_agent("gc-daemon/1"));
    assert_eq!(cut.body, Body::Cut, "no answer");
    assert_eq!(world.server.object("configmaps", "ns", "a"), None, "but it was carried out");
    let codes: Vec<u16> = world.server.requests().map(|r| r.code).collect();
    assert_eq!(codes.iter().rev().take(7).copied().collect::<Vec<_>>(), [0, 200, 200, 200, 0, 404, 429]);
}

/// The protobuf request body that `kubectl create deployment api --image=x` sends.
const DEPLOYMENT: &[u8] =
    b"k8s\0\n\x15\n\x07apps/v1\x12\nDeployment\x12\xa3\x01\n\x1f\n\x03api\x12\0\x1a\0\x22\0*\x002\x008\0B\
      \0Z\n\n\x03app\x12\x03api\x12r\x08\x01\x12\x0c\n\n\n\x03app\x12\x03api\x1aX\n\x1c\n\0\x12\0\x1a\
      \0\x22\0*\x002\x008\0B\0Z\n\n\x03app\x12\x03api\x128\x12\x1a\n\x01x\x12\x01x*\0B\0j\0r\0\x80\x01\0\
      \x88\x01\0\x90\x01\0\xa2\x01\0\x1a\x002\0B\0J\0R\0X\0`\0h\0\x82\x01\0\x8a\x01\0\x9a\x01\0\xc2\x01\
      \0\x22\x02\n\0(\x008\0\x1a\x0c\x08\0\x10\0\x18\0 \0(\x008\0\x1a\0\x22\0";

#[test]
fn kubectl_creates_a_deployment_in_protobuf() {
    let mut world = World::new("");
    let mut request = Request::new(Method::Post, "/apis/apps/v1/namespaces/default/deployments");
    request.content_type = "application/vnd.kubernetes.protobuf".into();
    request.body = DEPLOYMENT.to_vec();
    let created = world.ask(&request).value();
    assert_eq!(created["metadata"]["labels"], json!({"app": "api"}));
    expect![[
        r#"{"replicas":1,"selector":{"matchLabels":{"app":"api"}},"template":{"metadata":{"labels":{"app":"api"}},"spec":{"containers":[{"image":"x","name":"x"}]}}}"#
    ]]
    .assert_eq(&created["spec"].to_string());
}

#[test]
fn openapi_covers_each_group_and_version() {
    let mut world = World::new("");
    let index = world.get("/openapi/v3");
    let paths = index["paths"].as_object().unwrap();
    assert!(paths.contains_key("api/v1") && paths.contains_key("apis/apps/v1"), "{index}");
    for document in paths.values() {
        let document = world.get(document["serverRelativeURL"].as_str().unwrap());
        assert_eq!(document["openapi"], "3.0.0");
    }
    assert_eq!(world.ask(&Request::get("/openapi/v3/apis/nope/v1")).code, 404);
    // The schema must advertise `fieldValidation`, or kubectl falls back to client-side validation, which fails here.
    let document = world.get("/openapi/v3/api/v1");
    let patch = &document["paths"]["/api/v1/namespaces/{namespace}/configmaps/{name}"]["patch"];
    assert_eq!(patch["parameters"][1]["name"], "fieldValidation");
}

#[test]
fn versions_are_sorted_like_in_kubernetes() {
    let mut versions = ["v1alpha1", "foo10", "v2", "v1beta2", "v10", "v1", "v11beta1", "foo1"];
    versions.sort_by(|a, b| compare_versions(a, b));
    assert_eq!(versions, ["v10", "v2", "v1", "v11beta1", "v1beta2", "v1alpha1", "foo1", "foo10"]);
}

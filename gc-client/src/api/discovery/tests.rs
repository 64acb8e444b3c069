use expect_test::expect;
use serde_json::{Value, json};

use super::*;

const AGGREGATED: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";

const JSON: &str = "application/json";

fn ok(content_type: &str, body: &Value) -> Response {
    Response {
        code: 200,
        content_type: content_type.into(),
        body: body.to_string().into(),
        ..Response::default()
    }
}

fn failure(code: u16, body: &str) -> Response {
    Response { code, content_type: "text/plain".into(), body: body.into(), ..Response::default() }
}

/// Runs discovery against a fake server that serves the paths in `responses` and returns 404 for all others. The result
/// has one line per resource and one per failed group version. `*` marks a preferred version.
fn discovered(responses: &[(&str, Response)]) -> String {
    let result = discover_with(&|path, _| {
        let found = responses.iter().find(|(known, _)| *known == path);
        Ok(found.map_or(failure(404, "404 page not found\n"), |(_, response)| response.clone()))
    });
    let Discovery { resources, failed, .. } = match result {
        Ok(discovery) => discovery,
        Err(error) => return format!("error: {error}\n"),
    };
    let mut text = String::new();
    for r in resources {
        let verbs = [(r.can_delete, "delete"), (r.can_list, "list"), (r.can_watch, "watch")];
        let verbs = verbs.iter().filter(|v| v.0).map(|v| v.1).collect::<Vec<_>>().join(",");
        let mark = if r.preferred { "*" } else { " " };
        let scope = if r.namespaced { "namespaced" } else { "cluster" };
        text += &format!("{mark} {} {} {} {scope} {verbs}\n", r.api_version(), r.resource, r.kind);
    }
    for (group_version, why) in failed {
        text += &format!("failed {group_version}: {why}\n");
    }
    text
}

fn aggregated(items: &Value) -> Value {
    json!({"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items})
}

fn found(resource: &str, kind: &str, scope: &str) -> Value {
    json!({"resource": resource, "responseKind": {"group": "", "version": "", "kind": kind}, "scope": scope,
        "singularResource": "", "verbs": ["create", "delete", "get", "list", "watch"],
        "subresources": [{"subresource": "status", "responseKind": {"kind": kind}, "verbs": ["get"]}]})
}

/// The response to `/api` with aggregated discovery.
fn core() -> (&'static str, Response) {
    let items = json!([{"metadata": {"creationTimestamp": null}, "versions": [{"version": "v1", "freshness": "Current",
        "resources": [found("pods", "Pod", "Namespaced"), found("nodes", "Node", "Cluster"),
            {"resource": "bindings", "responseKind": {"kind": "Binding"}, "scope": "Namespaced", "verbs": ["create"]}]}]}]);
    ("/api", ok(AGGREGATED, &aggregated(&items)))
}

#[test]
fn s1_aggregated_discovery_needs_two_requests() {
    let named = aggregated(&json!([{"metadata": {"name": "apps"}, "versions": [
        {"version": "v1", "freshness": "Current", "resources": [found("deployments", "Deployment", "Namespaced")]},
        {"version": "v1beta1", "freshness": "Current", "resources": [
            found("deployments", "Deployment", "Namespaced"), found("relics", "Relic", "Namespaced"),
            // An entry without a kind, which has only subresources.
            {"resource": "ghosts", "scope": "Namespaced", "verbs": ["delete"], "responseKind": null,
                "subresources": [{"subresource": "eviction", "responseKind": {"kind": "Eviction"}}]}]}]}]));
    expect![[r#"
        * v1 pods Pod namespaced delete,list,watch
        * v1 nodes Node cluster delete,list,watch
        * v1 bindings Binding namespaced 
        * apps/v1 deployments Deployment namespaced delete,list,watch
          apps/v1beta1 deployments Deployment namespaced delete,list,watch
        * apps/v1beta1 relics Relic namespaced delete,list,watch
    "#]]
    .assert_eq(&discovered(&[core(), ("/apis", ok(AGGREGATED, &named))]));
}

#[test]
fn s3_stale_version_fails_and_next_is_preferred() {
    let named = aggregated(&json!([{"metadata": {"name": "metrics.example"}, "versions": [
        {"version": "v2", "freshness": "Stale", "resources": [found("things", "Thing", "Cluster")]},
        {"version": "v1", "freshness": "Current", "resources": [found("things", "Thing", "Cluster")]}]},
        {"metadata": {"name": "down.example"}, "versions": [{"version": "v1", "freshness": "Stale", "resources": null}]}]));
    let other_order =
        "application/json; charset=utf-8; as=APIGroupDiscoveryList; v=v2beta1; g=apidiscovery.k8s.io";
    let empty = aggregated(&json!([]));
    expect![[r#"
        * metrics.example/v1 things Thing cluster delete,list,watch
        failed metrics.example/v2: the API server cannot reach this API
        failed down.example/v1: the API server cannot reach this API
    "#]]
    .assert_eq(&discovered(&[("/api", ok(AGGREGATED, &empty)), ("/apis", ok(other_order, &named))]));
}

#[test]
fn s1_unaggregated_discovery_is_supported() {
    let list = |entries: Value| ok(JSON, &json!({"kind": "APIResourceList", "resources": entries}));
    let thing = |kind: &str| {
        json!({"name": "things", "kind": kind, "namespaced": false, "singularName": "",
        "verbs": ["delete", "list", "watch"]})
    };
    let status = json!({"name": "things/status", "kind": "Thing", "namespaced": false, "verbs": ["get"]});
    let groups = json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": [
        {"name": "g.example", "preferredVersion": {"groupVersion": "g.example/v1", "version": "v1"},
            "versions": [{"version": "v2alpha1"}, {"version": "v1"}]},
        {"name": "down.example", "preferredVersion": {"version": "v1"}, "versions": [{"version": "v1"}]}]});
    let pods =
        json!({"name": "pods", "kind": "Pod", "namespaced": true, "verbs": ["delete", "list", "watch"]});
    let extras = json!({"name": "extras", "kind": "Extra", "namespaced": true, "verbs": null});
    let responses = [
        ("/api", ok(JSON, &json!({"kind": "APIVersions", "versions": ["v1"]}))),
        ("/apis", ok(JSON, &groups)),
        ("/api/v1", list(json!([pods]))),
        ("/apis/g.example/v1", list(json!([thing("Thing"), status]))),
        ("/apis/g.example/v2alpha1", list(json!([thing("NewThing"), extras]))),
        ("/apis/down.example/v1", failure(503, "service unavailable")),
    ];
    expect![[r#"
        * v1 pods Pod namespaced delete,list,watch
          g.example/v2alpha1 things NewThing cluster delete,list,watch
        * g.example/v2alpha1 extras Extra namespaced 
        * g.example/v1 things Thing cluster delete,list,watch
        failed down.example/v1: the server answered 503: service unavailable
    "#]]
    .assert_eq(&discovered(&responses));
}

#[test]
fn kubernetes_60037_unexpected_documents_are_not_empty_discovery() {
    let cases: [&[_]; 4] = [
        &[("/api", ok(JSON, &json!({"error": "maintenance"})))],
        &[core()],
        &[core(), ("/apis", failure(503, "etcd is down"))],
        &[core(), ("/apis", ok(AGGREGATED, &json!({"kind": "APIGroupList", "groups": []})))],
    ];
    expect![[r#"
        error: GET /api: cannot read the answer: expected APIVersions, found a document without a kind; check that the server's URL in the kubeconfig is that of a Kubernetes API server
        error: the server answered 404: 404 page not found
        error: the server answered 503: etcd is down
        error: GET /apis: cannot read the answer: expected APIGroupDiscoveryList, found a APIGroupList
    "#]]
    .assert_eq(&cases.map(discovered).concat());
}

#[test]
fn kubernetes_104342_missing_core_group_counts_as_failed() {
    expect![[r#"
        failed v1: the server answered 404: 404 page not found
    "#]]
    .assert_eq(&discovered(&[("/apis", ok(AGGREGATED, &aggregated(&json!([]))))]));
}

#[test]
fn a_refused_accept_header_is_repeated_without_parameters() {
    let result = discover_with(&|path, accept| match (path, accept) {
        (_, ACCEPT) => Ok(failure(406, "")),
        ("/api", ACCEPT_JSON) => Ok(ok(JSON, &json!({"kind": "APIVersions", "versions": null}))),
        _ => Ok(ok(JSON, &json!({"kind": "APIGroupList", "groups": null}))),
    });
    assert_eq!(result, Ok(Discovery::default()));
}

#[test]
fn unaggregated_discovery_is_bounded() {
    let versions: Vec<String> = (0..GROUP_VERSIONS_MAX + 1).map(|n| format!("v{n}")).collect();
    let requests = std::cell::Cell::new(0);
    let result = discover_with(&|path, _| {
        requests.set(requests.get() + 1);
        let body = match path {
            "/api" => json!({"kind": "APIVersions", "versions": versions}),
            "/apis" => json!({"kind": "APIGroupList"}),
            _ => json!({"kind": "APIResourceList"}),
        };
        Ok(ok(JSON, &body))
    });
    assert_eq!(requests.get(), GROUP_VERSIONS_MAX + 2);
    let too_many = (format!("v{GROUP_VERSIONS_MAX}"), "the server has too many versions".into());
    assert_eq!(result.unwrap().failed, [too_many]);
}

#[test]
fn r7_names_unfit_for_paths_are_never_requested() {
    let discovery = discover_with(&|path, _| {
        let body = match path {
            "/api" => json!({"kind": "APIVersions", "versions": ["v1", "..", "v1?x", "a\nb"]}),
            "/apis" => json!({"kind": "APIGroupList", "groups": [{"name": "../api", "versions": [{"version": "v1"}]}]}),
            "/api/v1" => json!({"kind": "APIResourceList", "resources": [{"name": "", "kind": "Empty"}]}),
            other => panic!("{other} was asked for"),
        };
        Ok(ok(JSON, &body))
    })
    .unwrap();
    assert_eq!(discovery.resources, []);
    let failed: Vec<&str> = discovery.failed.iter().map(|(version, _)| version.as_str()).collect();
    assert_eq!(failed, ["v1", "..", "v1?x", "a b", "../api/v1"]);
}

/// sample-apiserver alone answers 404 for `/api`.
#[test]
fn s3_core_group_is_absent_only_if_never_shown() {
    let failed = |has_seen: &AtomicBool, has_core: bool, groups: &[&str]| {
        let groups: Vec<Value> = groups.iter().map(|name| json!({"metadata": {"name": name}})).collect();
        let get = |path: &str, _: &str| {
            Ok(match path {
                "/api" if has_core => core().1,
                "/api" => failure(404, "404 page not found\n"),
                _ => ok(AGGREGATED, &aggregated(&json!(groups))),
            })
        };
        discover_all(&get, has_seen).unwrap().0.failed.len()
    };
    let wardle = "wardle.example.com";
    assert_eq!(failed(&AtomicBool::default(), false, &[wardle]), 0);
    for groups in [&[][..], &[wardle, "apps"], &["apiregistration.k8s.io"]] {
        assert_eq!(failed(&AtomicBool::default(), false, groups), 1, "{groups:?}");
    }
    let has_seen = AtomicBool::default();
    assert_eq!(failed(&has_seen, true, &[wardle]), 0);
    assert_eq!(failed(&has_seen, false, &[wardle]), 1, "the core group was there before");
}

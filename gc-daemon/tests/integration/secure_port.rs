//! R13: the pages on the secure port.

use std::net::SocketAddr;

use gc_client::{Client, Config, Options, Request, Writer};
use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::{Value, json};

use crate::process::{TempFile, kubeconfig};
use crate::world::World;

/// A client for the secure port. It sends no token if `token` is empty.
fn client(address: SocketAddr, token: &str) -> Client {
    let mut config: Value = serde_json::from_str(&kubeconfig(&format!("https://{address}"))).unwrap();
    config["clusters"][0]["cluster"]["insecure-skip-tls-verify"] = true.into();
    config["users"][0]["user"] = if token.is_empty() { json!({}) } else { json!({ "token": token }) };
    let file = TempFile::new(&config.to_string());
    Client::new(&Config::load(Some(file.path.as_ref()), None).unwrap(), &Options::default()).unwrap()
}

#[test]
fn r13_dry_run_serves_metrics_to_permitted_users() {
    let free = gc_fixtures::ports::free_address().unwrap();
    let flags = ["--dry-run", "--bind-address=127.0.0.1", &format!("--secure-port={}", free.port())];
    let world = World::with("cm/a @ns", &flags, |server| {
        let answers = [
            ("*/tokenreviews", json!({"authenticated": true, "user": {"username": "jane"}})),
            ("*/subjectaccessreviews", json!({"allowed": true})),
        ];
        let rule = |(path, status)| FaultRule::new(path, Effect::Json(json!({ "status": status })));
        server.faults = answers.map(rule).to_vec();
    });
    let ask = |token: &str, path: &str| {
        let answer = client(free, token).send(&Request::get(path, "")).unwrap();
        (answer.code, String::from_utf8(answer.body).unwrap())
    };
    assert_eq!(ask("", "/livez"), (200, "ok".into()));
    assert_eq!(ask("", "/metrics").0, 401);
    let (code, page) = ask("token", "/metrics");
    assert!(code == 200 && page.contains("\nworkqueue_depth{"), "{code} {page}");

    let writes = world.requests().into_iter().filter(|request| request.method != Method::Get);
    let paths: Vec<String> = writes.map(|request| request.target).collect();
    assert_eq!(
        paths,
        ["/apis/authentication.k8s.io/v1/tokenreviews", "/apis/authorization.k8s.io/v1/subjectaccessreviews"]
    );
    let host = world.front.address();
    let reviews = format!("rest_client_requests_total{{code=\"201\",host=\"{host}\",method=\"POST\"}}");
    assert_eq!(world.daemon.metric(&reviews), Some(2.0));
}

#[test]
fn r13_changing_the_verbosity_needs_the_verb_put() {
    let free = gc_fixtures::ports::free_address().unwrap();
    let world =
        World::with("", &["--bind-address=127.0.0.1", &format!("--secure-port={}", free.port())], |_| {});
    let ask = |token: &str, is_allowed: bool, method: gc_client::Method, query: &str, body: &str| {
        let answers = [
            ("*/tokenreviews", json!({"authenticated": true, "user": {"username": "jane"}})),
            ("*/subjectaccessreviews", json!({ "allowed": is_allowed })),
        ];
        let rule = |(path, status)| FaultRule::new(path, Effect::Json(json!({ "status": status })));
        world.server(|server| server.faults = answers.map(rule).to_vec());
        let path = format!("/debug/flags/v{query}");
        let answer = Writer::new(client(free, token)).send(&Request::json(method, &path, body.as_bytes()));
        let (answer, flags) = (answer.unwrap(), world.daemon.page("/flagz").1);
        let level = flags.lines().find(|line| line.starts_with("v=")).unwrap().to_owned();
        format!("{level} {} {}", answer.code, String::from_utf8(answer.body).unwrap())
    };
    let (get, put) = (|| gc_client::Method::GET, || gc_client::Method::PUT);
    let answers = [
        ask("", true, put(), "", "3"),
        ask("", true, put(), "?to=3", ""),
        // The cached permission to get the path must not allow the next two requests.
        ask("token", true, get(), "", ""),
        ask("token", false, put(), "", "3"),
        ask("token", false, put(), "?to=3", ""),
        ask("token", true, put(), "", "3"),
    ];
    expect_test::expect![[r#"
        v=0 401 send a token in the header: Authorization: Bearer TOKEN
        v=0 401 send a token in the header: Authorization: Bearer TOKEN
        v=0 406 unsupported http method
        v=0 403 "jane" may not put /debug/flags/v; bind a ClusterRole with this nonResourceURL
        v=0 403 "jane" may not put /debug/flags/v; bind a ClusterRole with this nonResourceURL
        v=3 200 successfully set klog.logging.verbosity to 3
    "#]]
    .assert_eq(&answers.concat());
}

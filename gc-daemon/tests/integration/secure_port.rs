//! R13: the pages on the secure port.

use std::net::TcpListener;

use gc_client::{Client, Config, Options, Request};
use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::{Value, json};

use crate::process::{TempFile, kubeconfig};
use crate::world::World;

#[test]
fn r13_dry_run_serves_metrics_to_permitted_users() {
    let free = TcpListener::bind(("127.0.0.1", 0)).unwrap().local_addr().unwrap();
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
        let mut config: Value = serde_json::from_str(&kubeconfig(&format!("https://{free}"))).unwrap();
        config["clusters"][0]["cluster"]["insecure-skip-tls-verify"] = true.into();
        config["users"][0]["user"] = if token.is_empty() { json!({}) } else { json!({ "token": token }) };
        let file = TempFile::new(&config.to_string());
        let config = Config::load(Some(file.path.as_ref()), None).unwrap();
        let answer = Client::new(&config, &Options::default()).unwrap().send(&Request::get(path, ""));
        let answer = answer.unwrap();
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
}

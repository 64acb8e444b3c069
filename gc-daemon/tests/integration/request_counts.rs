//! R2: `rest_client_requests_total` counts every HTTP request, with the labels of client-go.

use std::collections::BTreeMap;

use gc_tests::sim::{Effect, FaultRule, Method};

use crate::world::{World, for_daemon, too_many_requests};

#[test]
fn r2_request_counts_match_the_log_of_the_server() {
    let election = [
        "--leader-elect",
        "--leader-elect-lease-duration=300s",
        "--leader-elect-renew-deadline=200s",
        "--leader-elect-retry-period=100s",
    ];
    let world = World::with("cm/a @ns owners=[cm/nobody#u]", &election, |server| {
        let rules = [
            // The client repeats this request of discovery itself.
            FaultRule::new("/apis", too_many_requests("")),
            FaultRule::new("/api/v1/secrets*", Effect::CutBefore),
            FaultRule::new("", Effect::CutBefore).for_method(Method::Delete),
        ];
        server.faults = rules.map(|rule| for_daemon(rule.times(1))).to_vec();
    });
    world.becomes(&["lease/gc-daemon @kube-system"]);
    let host = world.front.address();
    let series = |code: &str, method: &str| {
        format!("rest_client_requests_total{{code=\"{code}\",host=\"{host}\",method=\"{method}\"}}")
    };
    world.until("the counts are those of the server", |world| {
        let mut logged = BTreeMap::new();
        for request in world.requests() {
            let code = if request.code == 0 { "<error>".into() } else { request.code.to_string() };
            *logged.entry(series(&code, &format!("{:?}", request.method).to_uppercase())).or_insert(0) += 1;
        }
        let page = world.daemon.page("/metrics").1;
        let counted = page.lines().filter(|line| line.starts_with("rest_client_requests_total"));
        counted.eq(logged.iter().map(|(series, count)| format!("{series} {count}")))
    });
    for (code, method) in [("429", "GET"), ("<error>", "GET"), ("<error>", "DELETE"), ("201", "POST")] {
        assert_eq!(world.daemon.metric(&series(code, method)), Some(1.0), "{code} {method}");
    }
}

//! Compares the time of deletions while a webhook with `failurePolicy: Ignore` hangs, as when its node has died. Each
//! write to a pod then succeeds, but only after the webhook's timeout.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use gc_client::Propagation::{self, Background, Orphan};
use serde_json::{Value, json};

use crate::differential::pair::Pair;
use crate::support::api::Api;
use crate::support::failure::{Doing, Result};
use crate::support::poll::{Poll, eventually_to};
use crate::support::suite::Tally;
use crate::support::{interrupt, kinds, workloads};

const PODS: usize = 60;
const TIMEOUTS_S: [u32; 2] = [3, 10];
/// gc-daemon may take this many times as long as the reference.
const RATIO_MAX: f64 = 1.5;
const DEADLINE: Duration = Duration::from_secs(300);
const WEBHOOKS: &str = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations";

/// Prints one line for each timeout and policy. Replaces the collectors of `pair`.
pub fn run(pair: &mut Pair, tally: &mut Tally) -> Result<()> {
    let Some(daemon) = pair.right.supervisor.launcher.daemon() else { return Ok(()) };
    // The kernel accepts the connections, and nobody answers them.
    let listener = TcpListener::bind("127.0.0.1:0").doing(|| "cannot listen".into())?;
    let address = listener.local_addr().doing(|| "cannot listen".into())?;
    let url = format!("https://{address}");
    pair.left.supervisor.kill();
    pair.right.supervisor.kill();
    let _reference = pair.left.start_reference(&[])?;
    for timeout_s in TIMEOUTS_S {
        for policy in [Orphan, Background] {
            // A new process has learned nothing from the previous case.
            let collector = pair.right.start_daemon(&daemon)?;
            let (reference, ours) = pair.both(|side| measure(side.api(), &url, timeout_s, policy))?;
            collector.stop(DEADLINE)?;
            let is_fast = ours <= reference.mul_f64(RATIO_MAX);
            tally.add(is_fast);
            println!(
                "{} {policy} with a webhook that hangs for {timeout_s} s: {ours:.1?}, with the reference {reference:.1?}",
                if is_fast { "ok" } else { "FAILED" },
            );
        }
    }
    Ok(())
}

/// The time from the owner's deletion until it is gone, and no pod names it.
fn measure(api: &Api, url: &str, timeout_s: u32, policy: Propagation) -> Result<Duration> {
    let namespace = format!("webhook-{policy}-{timeout_s}").to_lowercase();
    api.create_namespace(&namespace)?;
    let owner = api.create_bare(&kinds::config_map(), &namespace, &json!({ "name": "owner" }))?;
    let owners = [kinds::reference_to(&kinds::config_map(), &owner, true)];
    let pods = kinds::pod().path(&namespace, "");
    for number in 0..PODS {
        let mut pod = workloads::pod_body("", &Value::Null);
        pod["metadata"] = json!({ "name": format!("pod-{number}"), "ownerReferences": owners });
        api.create(&pods, &pod)?;
    }
    api.create(WEBHOOKS, &configuration(&namespace, url, timeout_s))?;
    // The API server has to load the webhook, and gc-daemon has to become the leader.
    interrupt::sleep(Duration::from_secs(5))?;

    let began = Instant::now();
    let owner = kinds::config_map().path(&namespace, "owner");
    api.delete(&owner, policy)?;
    eventually_to(Duration::from_millis(200), "the deletion ends", DEADLINE, || {
        let owned =
            api.list(&pods)?.iter().filter(|pod| pod["metadata"]["ownerReferences"].is_array()).count();
        if owned == 0 { api.is_gone(&owner) } else { Ok(Poll::NotYet(format!("{owned} pods are owned"))) }
    })?;
    Ok(began.elapsed())
}

fn configuration(namespace: &str, url: &str, timeout_s: u32) -> Value {
    let webhook = json!({
        "name": "hangs.example.com", "clientConfig": { "url": url },
        "failurePolicy": "Ignore", "timeoutSeconds": timeout_s,
        "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": namespace } },
        "rules": [{ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["UPDATE", "DELETE"] }],
    });
    json!({ "metadata": { "name": namespace }, "webhooks": [webhook] })
}

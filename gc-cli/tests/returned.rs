//! `kubectl gc delete` beside an operator that creates its webhook configuration again.

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Timestamp};
use serde_json::json;

use crate::delete::{install_operator, run_beside};
use crate::world::{apply, start};

const CONFIGURATIONS: &str = "validatingwebhookconfigurations.admissionregistration.k8s.io";
const DELETE: &str = "delete deploy,svc widget-operator -n system --include-stranded --yes --no-save";

fn register(server: &mut ApiServer, name: &str, service: &str) {
    let webhook = json!({"clientConfig": {"service": {"namespace": "system", "name": service}}});
    let configuration = json!({
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": name},
        "webhooks": [webhook],
    });
    let path = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations";
    apply(server, Timestamp::now(), &format!("post {path} {configuration}"));
}

fn cluster() -> Front {
    let (front, _) =
        start(&format!("define ValidatingWebhookConfiguration {CONFIGURATIONS} cluster\nsvc/other @system"));
    front.with(install_operator);
    front.with(|server| register(server, "policy", "widget-operator"));
    front
}

/// Runs the deletion. Once the Deployment is gone, its pod registers `name` a last time and stops.
fn delete_beside_operator(front: &Front, name: &str, service: &str) -> String {
    run_beside(front, DELETE, None, |server| {
        let is_stopping = server.object("deployments.apps", "system", "widget-operator").is_none();
        if is_stopping && server.object("pods", "system", "widget-operator-1").is_some() {
            if server.object(CONFIGURATIONS, "", name).is_none() {
                register(server, name, service);
            }
            apply(server, Timestamp::now(), "delete pod/widget-operator-1 @system");
        }
    })
}

#[test]
fn x10_returned_webhook_is_deleted_again() {
    let front = cluster();
    let output = delete_beside_operator(&front, "policy", "widget-operator");
    assert!(output.contains("deleted it again") && output.contains("exit status 0\n"), "{output}");
    assert!(front.with(|server| server.objects(CONFIGURATIONS).is_empty()));
}

#[test]
fn x10_webhook_that_returns_at_once_does_not_stop_it() {
    let front = cluster();
    let output = run_beside(&front, DELETE, None, |server| {
        if server.object("deployments.apps", "system", "widget-operator").is_some() {
            if server.objects(CONFIGURATIONS).is_empty() {
                register(server, "policy", "widget-operator");
            }
        } else if server.object("pods", "system", "widget-operator-1").is_some() {
            apply(server, Timestamp::now(), "delete pod/widget-operator-1 @system");
        }
    });
    assert!(output.contains("exit status 0\n"), "{output}");
    assert!(front.with(|server| server.objects(CONFIGURATIONS).is_empty()));
}

#[test]
fn x10_webhook_that_was_not_shown_is_only_reported() {
    let front = cluster();
    let output = delete_beside_operator(&front, "new", "widget-operator");
    let advice = "kubectl delete validatingwebhookconfiguration.admissionregistration.k8s.io/new";
    assert!(
        output.contains(advice) && output.contains("exit status 1\n") && !output.contains("Done."),
        "{output}"
    );
    assert!(front.with(|server| server.object(CONFIGURATIONS, "", "new").is_some()));
}

#[test]
fn x10_namesake_with_a_living_service_stays() {
    let front = cluster();
    let output = delete_beside_operator(&front, "policy", "other");
    assert!(output.contains("the new object stays") && output.contains("exit status 0\n"), "{output}");
    assert!(front.with(|server| server.object(CONFIGURATIONS, "", "policy").is_some()));
}

/// The deletion can take the user's own permissions along.
#[test]
fn x10_denied_checks_after_the_deletion_are_named() {
    for (denied, expected) in [
        ("*/validatingwebhookconfigurations", "cannot check for webhooks that were left behind"),
        ("*/pods/*", "cannot check whether pod/widget-operator-1 has stopped"),
    ] {
        let front = cluster();
        front.before_each_request(move |server, _| {
            if server.object("deployments.apps", "system", "widget-operator").is_none() {
                apply(server, Timestamp::now(), &format!("failing 403 {denied}"));
            }
        });
        let output = run_beside(&front, DELETE, None, |_| ());
        assert!(output.contains(expected), "{output}");
    }
}

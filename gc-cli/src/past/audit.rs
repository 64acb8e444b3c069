//! The command that finds a deletion in the API server's audit log.

use gc_print::{Cell, Command};
use serde_json::json;

/// A jq command that prints the time, the user, the client and the status of each request that could have deleted an
/// object. `resource` is a name such as `deployments.apps`.
pub(crate) fn query(resource: &str, namespace: &str, name: &str) -> Cell {
    let (plural, group) = resource.split_once('.').unwrap_or((resource, ""));
    // No quotes carry a program of jq through both cmd and PowerShell.
    if cfg!(windows) {
        let place =
            if namespace.is_empty() { String::new() } else { format!(" in the namespace {namespace}") };
        return Cell::Text(format!(
            "search the API server's audit log for a delete of the resource {plural} with the name {name}{place}"
        ));
    }
    let mut tests = vec![format!(".resource == {}", json!(plural))];
    tests.extend((!group.is_empty()).then(|| format!(".apiGroup == {}", json!(group))));
    tests.extend((!namespace.is_empty()).then(|| format!(".namespace == {}", json!(namespace))));
    // A request with the verb `deletecollection` has no name. Namespaces do not support that verb.
    let verb = if resource == "namespaces" {
        tests.push(format!(".name == {}", json!(name)));
        r#".verb == "delete""#
    } else {
        tests.push(format!("(.name == {} or .name == null)", json!(name)));
        match resource {
            "pods" => r#"(.verb | startswith("delete")) or .objectRef.subresource == "eviction""#,
            _ => r#".verb | startswith("delete")"#,
        }
    };
    let fields = ".requestReceivedTimestamp, .user.username, .userAgent, .responseStatus.code";
    let program = format!("select({verb}) | select(.objectRef | {}) | [{fields}]", tests.join(" and "));
    Cell::Command(Command::local("jq -c").word(&program).word("audit.log"))
}

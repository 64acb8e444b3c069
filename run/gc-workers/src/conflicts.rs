//! Advice for garbage that changes faster than a DELETE can travel (D11).

use gc_api::{Propagation, Target};

/// Says why garbage that keeps changing stays, and how to delete it without the precondition (D11).
pub(crate) fn advice(target: &Target, policy: Propagation) -> String {
    let problem = "another client changes it before each DELETE arrives; stop that client, or";
    // Without this flag, kubectl would replace a finalizer `orphan`, and the object's own dependents would go too.
    let cascade = format!("--cascade={}", policy.to_string().to_lowercase());
    // The name of a Role can be any text, and users paste this command into a shell.
    let is_plain = target.name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.:".contains(it));
    if !is_plain {
        return format!("{problem} delete the object yourself, with {cascade}");
    }
    let Target { resource, namespace, name } = target;
    let scope = if namespace.is_empty() { String::new() } else { format!(" -n {namespace}") };
    format!("{problem} run: kubectl delete {cascade} {resource}/{name}{scope}")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use gc_api::ApiResource;

    use super::*;

    #[test]
    fn d11_command_keeps_the_policy_and_is_harmless() {
        let resource =
            ApiResource { group: "apps".into(), resource: "replicasets".into(), ..ApiResource::default() };
        let target = Target { resource: Arc::new(resource), namespace: "shop".into(), name: "web".into() };
        let text = advice(&target, Propagation::Orphan);
        assert!(
            text.ends_with("run: kubectl delete --cascade=orphan replicasets.apps/web -n shop"),
            "{text}"
        );
        let hostile = Target { name: "a; reboot".into(), ..target };
        assert!(!advice(&hostile, Propagation::Background).contains("reboot"));
    }
}

//! What a user can do about an object whose attempts keep failing. The log, `/status` and Events show this advice.

use gc_api::{Propagation, Target};

/// For garbage that is created again after each deletion (D19).
pub(super) const KEEPS_COMING_BACK: &str = "this garbage is created again after each deletion, so each further deletion \
    waits for up to a second; the program that creates it must name an owner that exists, in the \
    object's namespace or cluster-scoped";

/// The admission policy of `deploy/protection.yaml`, which refuses every account.
const PROTECTION_POLICY: &str = "'gc-daemon-protection";

/// Appends advice to `error` if it comes from an admission policy or webhook. Their answers rarely say whether the
/// account was the reason.
pub(super) fn with_account_advice(error: &str) -> String {
    let is_of_webhook = error.contains("admission webhook ") && error.contains(" denied the request");
    let is_of_policy = error.contains("ValidatingAdmissionPolicy '") && !error.contains(PROTECTION_POLICY);
    if !is_of_webhook && !is_of_policy {
        return error.to_owned();
    }
    format!(
        "{error}; if only the account kube-system:generic-garbage-collector is admitted, admit gc-daemon's too, or \
         use that account: install the chart in kube-system with useBuiltInServiceAccount=true"
    )
}

/// Says why garbage that keeps changing stays, and how to delete it without the precondition (D11).
pub(super) fn conflicts(target: &Target, policy: Propagation) -> String {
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
    fn r7_only_foreign_admission_names_the_account() {
        let has_advice = |error| with_account_advice(error).contains("useBuiltInServiceAccount");
        assert!(has_advice(r#"admission webhook "a.example" denied the request: no"#));
        assert!(has_advice("ValidatingAdmissionPolicy 'a' with binding 'b' denied request: no"));
        assert!(!has_advice(
            "ValidatingAdmissionPolicy 'gc-daemon-protection' with binding 'b' denied request"
        ));
        assert!(!has_advice(r#"failed calling webhook "a.example": connection refused"#));
    }

    #[test]
    fn d11_command_keeps_the_policy_and_is_harmless() {
        let resource =
            ApiResource { group: "apps".into(), resource: "replicasets".into(), ..ApiResource::default() };
        let target = Target { resource: Arc::new(resource), namespace: "shop".into(), name: "web".into() };
        let advice = conflicts(&target, Propagation::Orphan);
        assert!(
            advice.ends_with("run: kubectl delete --cascade=orphan replicasets.apps/web -n shop"),
            "{advice}"
        );
        let hostile = Target { name: "a; reboot".into(), ..target };
        assert!(!conflicts(&hostile, Propagation::Background).contains("reboot"));
    }
}

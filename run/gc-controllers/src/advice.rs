//! What a user can do about an object whose attempts keep failing. The log, `/status` and Events show this advice.

/// For garbage that is created again after each deletion (D19).
pub(crate) const KEEPS_COMING_BACK: &str = "this garbage is created again after each deletion, so each further deletion \
    waits for up to a second; the program that creates it must name an owner that exists, in the \
    object's namespace or cluster-scoped";

/// The admission policy of `deploy/protection.yaml`, which refuses every account.
const PROTECTION_POLICY: &str = "'gc-daemon-protection";

/// Appends advice to `error` if it comes from an admission policy or webhook. Their answers rarely say whether the
/// account was the reason.
pub(crate) fn with_account_advice(error: &str) -> String {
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

#[cfg(test)]
mod tests {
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
}

//! The environment variables and the service account of this process.

use std::path::PathBuf;

use crate::settings::files;

/// The directory of a pod's service account.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The environment variables and the service account directory, which tests can fake.
pub(crate) struct Environment<'a> {
    pub(crate) get: &'a dyn Fn(&str) -> Option<String>,
    pub(crate) service_account: PathBuf,
}

impl Environment<'_> {
    pub(crate) fn of_this_process() -> Environment<'static> {
        Environment { get: &|name| std::env::var(name).ok(), service_account: SERVICE_ACCOUNT.into() }
    }

    /// Returns the value of an environment variable, or `None` if it is unset or empty.
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        (self.get)(name).filter(|value| !value.is_empty())
    }

    /// Whether this process runs in a pod that has the token of a service account.
    pub(crate) fn is_pod(&self) -> bool {
        self.get("KUBERNETES_SERVICE_HOST").is_some() && self.service_account.join("token").exists()
    }

    /// The namespace of the pod's service account; empty if it is not mounted.
    pub(crate) fn account_namespace(&self) -> String {
        let bytes = files::read(&self.service_account.join("namespace"), "").unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default().trim().to_owned()
    }
}

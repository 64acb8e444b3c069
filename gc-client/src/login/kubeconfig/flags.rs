//! Applies kubectl's global flags to a kubeconfig, or to the configuration of a pod.

use std::collections::BTreeMap;

use super::file::{Cluster, User};
use super::{Entry, Merged, non_empty, take, tls_of_cluster, user, without_credentials};
use crate::login::auth::Auth;
use crate::login::config::Config;
use crate::login::exec::Terminal;
use crate::login::kubectl_flags::KubectlFlags;
use crate::settings::environment::Environment;
use crate::settings::error::{ConfigError, Location};
use crate::settings::secret::Secret;
use crate::tls::pem::TlsSettings;

impl Merged {
    /// Whether the files or the flags select a context, a cluster, a user or a server.
    pub(crate) fn selects_anything(&self, flags: &KubectlFlags) -> bool {
        let names = [&flags.context, &flags.cluster, &flags.user, &flags.server];
        non_empty(&self.current_context).is_some() || names.iter().any(|name| !name.is_empty())
    }

    pub(crate) fn resolve_with_flags(
        mut self,
        environment: &Environment<'_>,
        flags: &KubectlFlags,
        terminal: Terminal,
    ) -> Result<Config, ConfigError> {
        // It is not clear which of the two entries is meant, and kubectl refuses such a file, too.
        if let Some(error) = self.repeated_name {
            return Err(error);
        }
        let context = self.take_context(given(&flags.context))?;
        let mut cluster = match (given(&flags.cluster), &context) {
            (Some(name), _) => take(&mut self.clusters, name, "cluster", &Location::flag("--cluster")),
            (None, context) => {
                let cluster = match context {
                    Some(context) => self.take_cluster_of(context),
                    None => Err(self.no_context()),
                };
                if flags.server.is_empty() { cluster } else { Ok(cluster.unwrap_or_default()) }
            }
        }?;
        let context = context.unwrap_or_default();
        let (user, missing_user) = match (given(&flags.user), non_empty(&context.value.user)) {
            (Some(name), _) => (Some(take(&mut self.users, name, "user", &Location::flag("--user"))?), None),
            (None, Some(name)) => match take(&mut self.users, name, "user", &context.location("user")) {
                Ok(user) => (Some(user), None),
                Err(error) => (None, Some(error)),
            },
            (None, None) => (None, None),
        };
        let mut user = user.unwrap_or_default();
        cluster.apply(flags);
        user.apply(flags);
        let mut config = without_credentials(environment, &cluster, &user)?;
        if !config.tls.is_plain {
            if let Some(error) = missing_user.filter(|_| !user.value.has_credentials()) {
                return Err(error);
            }
            (config.tls.identity, config.auth) = user::credentials(&user, &cluster, terminal)?;
        }
        config.asks_for_gzip = cluster.value.disable_compression != Some(true);
        config.namespace = context.value.namespace.unwrap_or_default();
        config.context = context.name;
        Ok(config)
    }
}

impl Config {
    /// Applies the flags to the configuration of a pod.
    pub(crate) fn with_flags(mut self, flags: &KubectlFlags) -> Result<Config, ConfigError> {
        let (mut cluster, mut user) = (Entry::<Cluster>::default(), Entry::<User>::default());
        cluster.apply(flags);
        user.apply(flags);
        let tls = tls_of_cluster(&cluster)?;
        let roots = tls.roots.or(self.tls.roots).filter(|_| !tls.insecure);
        let (identity, auth) = user::credentials(&user, &cluster, Terminal::None)?;
        self.tls = TlsSettings { roots, identity, ..tls };
        if !matches!(auth, Auth::None) {
            self.auth = auth;
        }
        if let Some(url) = non_empty(&cluster.value.proxy_url) {
            self.proxy = Some((Secret::new(url), cluster.location("proxy-url")));
        }
        self.impersonate = user::impersonation(&user)?;
        self.asks_for_gzip = !flags.disable_compression;
        Ok(self)
    }
}

impl<T> Entry<T> {
    /// Returns the value of `flag` if it is set, and notes that errors in `field` must name the flag.
    fn note(&mut self, field: &'static str, flag: &'static str, value: &str) -> Option<String> {
        let value = given(value)?;
        self.flags.push((field, flag));
        Some(value.to_owned())
    }
}

impl Entry<Cluster> {
    fn apply(&mut self, flags: &KubectlFlags) {
        if let Some(server) = self.note("server", "--server", &flags.server) {
            // The kubeconfig's name belongs to the kubeconfig's server.
            (self.value.server, self.value.tls_server_name) = (Some(server), None);
        }
        if let Some(name) = self.note("tls-server-name", "--tls-server-name", &flags.tls_server_name) {
            self.value.tls_server_name = Some(name);
        }
        if let Some(url) = self.note("proxy-url", "--proxy-url", &flags.proxy_url) {
            self.value.proxy_url = Some(url);
        }
        let authority =
            self.note("certificate-authority", "--certificate-authority", &flags.certificate_authority);
        // Either flag replaces all of the kubeconfig's settings for trust.
        if authority.is_some() || flags.insecure_skip_tls_verify {
            self.flags.push(("insecure-skip-tls-verify", "--insecure-skip-tls-verify"));
            self.value.insecure_skip_tls_verify = Some(flags.insecure_skip_tls_verify);
            (self.value.certificate_authority, self.value.certificate_authority_data) = (authority, None);
        }
        if flags.disable_compression {
            self.value.disable_compression = Some(true);
        }
    }
}

impl Entry<User> {
    fn apply(&mut self, flags: &KubectlFlags) {
        if let Some(path) = self.note("client-certificate", "--client-certificate", &flags.client_certificate)
        {
            (self.value.client_certificate, self.value.client_certificate_data) = (Some(path), None);
        }
        if let Some(path) = self.note("client-key", "--client-key", &flags.client_key) {
            (self.value.client_key, self.value.client_key_data) = (Some(path), None);
        }
        if let Some(name) = self.note("username", "--username", &flags.username) {
            (self.value.username, self.value.token, self.value.token_file) = (Some(name), None, None);
        }
        if let Some(password) = self.note("password", "--password", &flags.password) {
            self.value.password = Some(password);
        }
        if let Some(token) = self.note("token", "--token", &flags.token) {
            (self.value.token, self.value.token_file) = (Some(token), None);
        }
        if let Some(name) = self.note("as", "--as", &flags.as_user) {
            self.value.impersonate = Some(name);
        }
        if !flags.as_uid.is_empty() || !flags.as_groups.is_empty() || !flags.as_user_extra.is_empty() {
            self.flags.push(("as", "--as"));
        }
        if let Some(uid) = self.note("as-uid", "--as-uid", &flags.as_uid) {
            self.value.as_uid = Some(uid);
        }
        if !flags.as_groups.is_empty() {
            self.flags.push(("as-groups", "--as-group"));
            self.value.as_groups = Some(flags.as_groups.clone());
        }
        // The values for a key replace those in the kubeconfig. Its other keys stay.
        let mut extra: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (key, value) in &flags.as_user_extra {
            extra.entry(key.clone()).or_default().push(value.clone());
        }
        self.value.as_user_extra.get_or_insert_default().extend(extra);
    }
}

fn given(value: &str) -> Option<&str> {
    Some(value).filter(|value| !value.is_empty())
}

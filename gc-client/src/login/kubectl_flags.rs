//! kubectl's global flags.

use std::path::PathBuf;
use std::time::Duration;

/// The values of kubectl's global flags. As with kubectl, an empty value means that the flag is not set.
///
/// The type has no `Debug`, because some values are secrets.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct KubectlFlags {
    /// `--kubeconfig`
    pub kubeconfig: PathBuf,
    /// `--kuberc`
    pub kuberc: PathBuf,
    /// `--context`
    pub context: String,
    /// `--cluster`
    pub cluster: String,
    /// `--user`
    pub user: String,
    /// `--server`
    pub server: String,
    /// `--tls-server-name`
    pub tls_server_name: String,
    /// `--proxy-url`
    pub proxy_url: String,
    /// `--certificate-authority`
    pub certificate_authority: String,
    /// `--insecure-skip-tls-verify`
    pub insecure_skip_tls_verify: bool,
    /// `--client-certificate`
    pub client_certificate: String,
    /// `--client-key`
    pub client_key: String,
    /// `--token`
    pub token: String,
    /// `--username`
    pub username: String,
    /// `--password`
    pub password: String,
    /// `--as`
    pub as_user: String,
    /// `--as-uid`
    pub as_uid: String,
    /// `--as-group`
    pub as_groups: Vec<String>,
    /// `--as-user-extra`, as pairs of key and value
    pub as_user_extra: Vec<(String, String)>,
    /// `--request-timeout`; zero for none
    pub request_timeout: Duration,
    /// `--disable-compression`
    pub disable_compression: bool,
    /// Keeps exec plugins away from the terminal, for example during shell completion.
    pub never_prompt: bool,
}

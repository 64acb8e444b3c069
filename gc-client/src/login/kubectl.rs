//! Finds the server and the credentials as kubectl does, for kubectl plugins.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use crate::login::auth::Auth;
use crate::login::config::Config;
use crate::login::exec::Terminal;
use crate::login::kubeconfig::Merged;
use crate::login::kubectl_flags::KubectlFlags;
use crate::login::kuberc;
use crate::login::load::{named_files, read_kubeconfig};
use crate::settings::environment::Environment;
use crate::settings::error::ConfigError;

impl Config {
    /// Finds the configuration that kubectl would use with these flags. Unlike [`Config::load`]:
    ///
    /// - `~/.kube/config` takes precedence over the pod's service account;
    /// - an exec plugin can use the terminal, and must be allowed by the user's kuberc;
    /// - no credentials are sent to an `http://` server, not even on loopback;
    /// - a [`Client`](crate::Client) asks for gzip, and retries reads and lists as kubectl does.
    ///
    /// Unlike kubectl, this never falls back to `localhost:8080`.
    ///
    /// # Errors
    ///
    /// As [`Config::load`].
    pub fn load_like_kubectl(flags: &KubectlFlags) -> Result<Config, ConfigError> {
        let terminal = match (io::stdin().is_terminal(), io::stderr().is_terminal()) {
            _ if flags.never_prompt => Terminal::None,
            (true, _) => Terminal::Input,
            (false, true) => Terminal::Output,
            (false, false) => Terminal::None,
        };
        load(&Environment::of_this_process(), flags, terminal)
    }
}

pub(crate) fn load(
    environment: &Environment<'_>,
    flags: &KubectlFlags,
    terminal: Terminal,
) -> Result<Config, ConfigError> {
    let explicit = Some(flags.kubeconfig.as_path()).filter(|path| !path.as_os_str().is_empty());
    let directory = kube_directory(environment);
    let mut wanted = named_files(environment, explicit)?;
    if wanted.is_empty() {
        wanted.extend(directory.iter().map(|directory| directory.join("config")));
    }
    // Only a file that is known to be missing is skipped. An unreadable one may name another cluster.
    let is_used = |file: &&PathBuf| explicit.is_some() || !matches!(file.try_exists(), Ok(false));
    let files: Vec<PathBuf> = wanted.iter().filter(is_used).cloned().collect();
    let merged = Merged::read(&files, read_kubeconfig)?;
    let mut config = if environment.is_pod() && !merged.selects_anything(flags) {
        Config::in_cluster_from(environment)?.with_flags(flags)?
    } else if files.is_empty() && flags.server.is_empty() {
        return Err(no_kubeconfig(&wanted));
    } else {
        merged.resolve_with_flags(environment, flags, terminal)?
    };
    // kubectl uses the pod's namespace even if the kubeconfig names another cluster.
    if environment.is_pod() && (config.context.is_empty() || config.namespace.is_empty()) {
        config.namespace =
            environment.get("POD_NAMESPACE").unwrap_or_else(|| environment.account_namespace());
    }
    if let Auth::Exec(plugin) = &config.auth {
        kuberc::check_plugin(environment, &flags.kuberc, directory.as_deref(), &plugin.command)?;
    }
    config.is_command = true;
    config.request_timeout = Some(flags.request_timeout).filter(|timeout| !timeout.is_zero());
    config.checked()
}

fn no_kubeconfig(wanted: &[PathBuf]) -> ConfigError {
    let names: Vec<String> = wanted.iter().map(|file| file.display().to_string()).collect();
    let cause = match names.as_slice() {
        [] => "neither $KUBECONFIG nor $HOME is set".to_owned(),
        names => format!("there is no file {}", names.join(" or ")),
    };
    ConfigError::new("found no kubeconfig", format!("{cause}; set $KUBECONFIG, or --kubeconfig FILE"))
}

/// Returns `~/.kube`. Windows has several home directories, and kubectl prefers the first one with a kubeconfig.
fn kube_directory(environment: &Environment<'_>) -> Option<PathBuf> {
    let get = |name| environment.get(name);
    let in_home = |home: &String| Path::new(home).join(".kube");
    if !cfg!(windows) {
        return get("HOME").as_ref().map(in_home);
    }
    let on_drive = get("HOMEDRIVE").zip(get("HOMEPATH")).map(|(drive, path)| drive + &path);
    let homes = [get("HOME"), on_drive, get("USERPROFILE")];
    let with_kubeconfig = homes.iter().flatten().map(in_home).find(|it| it.join("config").exists());
    with_kubeconfig.or_else(|| get("HOME").or_else(|| get("USERPROFILE")).as_ref().map(in_home))
}

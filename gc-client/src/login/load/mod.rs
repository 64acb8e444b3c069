//! Finds the configuration of a controller, as client-go does.

use std::path::{Path, PathBuf};

use crate::limits::options::Options;
use crate::login::auth::Auth;
use crate::login::config::Config;
use crate::login::kubeconfig;
use crate::login::session::Session;
use crate::settings::environment::Environment;
use crate::settings::error::{ConfigError, Location};
use crate::settings::files::{self, FileError};
use crate::tls::certificates;

impl Config {
    /// Finds the configuration as client-go programs do. The first available source is used:
    ///
    /// 1. the file `kubeconfig`;
    /// 2. the files in `$KUBECONFIG`, merged;
    /// 3. the pod's service account, if `$KUBERNETES_SERVICE_HOST` is set, the token is mounted, and `context` is
    ///    `None`;
    /// 4. `~/.kube/config`.
    ///
    /// `context` overrides the kubeconfig's `current-context`.
    ///
    /// # Errors
    ///
    /// If no configuration is found, or if the configuration or any of its keys and certificates is invalid.
    pub fn load(kubeconfig: Option<&Path>, context: Option<&str>) -> Result<Config, ConfigError> {
        Config::load_from(&Environment::of_this_process(), kubeconfig, context)
    }

    /// Reads a kubeconfig from memory. Relative paths in it are resolved against the working directory. Its
    /// certificates and keys are not checked until [`Client::new`](crate::Client::new) is called.
    ///
    /// # Errors
    ///
    /// As [`Config::load`].
    pub fn from_kubeconfig_bytes(bytes: &[u8], context: Option<&str>) -> Result<Config, ConfigError> {
        kubeconfig::load(&Environment::of_this_process(), &["kubeconfig".into()], context, |_| {
            Ok(bytes.into())
        })
    }

    /// Checks everything that can be checked without a connection.
    pub(crate) fn checked(self) -> Result<Config, ConfigError> {
        Session::new(&self, &Options::default())?;
        if let (Auth::None, Some((certificate, _))) = (&self.auth, &self.tls.identity) {
            certificates::check_validity(&certificate.read()?)?;
        }
        Ok(self)
    }

    fn load_from(
        environment: &Environment<'_>,
        kubeconfig: Option<&Path>,
        context: Option<&str>,
    ) -> Result<Config, ConfigError> {
        let mut files = named_files(environment, kubeconfig)?;
        if files.is_empty() {
            if context.is_none() && environment.is_pod() {
                return Config::in_cluster_from(environment)?.checked();
            }
            // Windows sets only USERPROFILE.
            let home = environment.get("HOME").or_else(|| environment.get("USERPROFILE"));
            let file = home.map(|home| Path::new(&home).join(".kube/config")).filter(|path| path.exists());
            let why = context.map_or("this is not a pod with a service account", |_| "--context needs one");
            let cause = format!(
                "$KUBECONFIG is not set, ~/.kube/config does not exist, and {why}; \
                 set --kubeconfig FILE"
            );
            files.push(file.ok_or_else(|| ConfigError::new("found no kubeconfig", cause))?);
        }
        kubeconfig::load(environment, &files, context, read_kubeconfig)?.checked()
    }
}

/// Returns the file `kubeconfig`, or else the files in `$KUBECONFIG`.
pub(crate) fn named_files(
    environment: &Environment<'_>,
    kubeconfig: Option<&Path>,
) -> Result<Vec<PathBuf>, ConfigError> {
    let list = environment.get("KUBECONFIG").unwrap_or_default();
    let (value, location) = match kubeconfig {
        Some(path) => (path.to_string_lossy(), Location::flag("--kubeconfig")),
        None => (list.as_str().into(), Location::new("the environment", "$KUBECONFIG")),
    };
    kubeconfig::refuse_contents(
        &value,
        &location,
        "write the contents to a file, and use the path of this file",
    )?;
    Ok(match kubeconfig {
        Some(path) => vec![path.to_owned()],
        None => std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect(),
    })
}

pub(crate) fn read_kubeconfig(file: &Path) -> Result<Vec<u8>, FileError<'static>> {
    files::read_up_to(file, files::KUBECONFIG_BYTES_MAX, "check the path in --kubeconfig or $KUBECONFIG")
}

#[cfg(test)]
mod tests;

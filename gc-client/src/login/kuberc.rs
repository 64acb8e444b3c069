//! Enforces the policy for exec plugins in kubectl's file of preferences, the kuberc.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::settings::environment::Environment;
use crate::settings::error::{ConfigError, Location};
use crate::settings::files::{self, FileError, decode_text};
use crate::settings::yaml::kubectl_options;

/// The name by which log filters select the lines of this module.
const LOG_TARGET: &str = "gc_client::kuberc";

/// The fields of a kuberc that concern exec plugins.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Preference {
    kind: Option<String>,
    credential_plugin_policy: Option<String>,
    credential_plugin_allowlist: Option<Vec<AllowedPlugin>>,
}

#[derive(Deserialize)]
struct AllowedPlugin {
    command: Option<String>,
    /// The name of `command` before Kubernetes 1.36.
    name: Option<String>,
}

/// Fails if the kuberc does not allow `command`. The kuberc is the file `flag`, `$KUBERC`, or `kuberc` in `directory`.
pub(crate) fn check_plugin(
    environment: &Environment<'_>,
    flag: &Path,
    directory: Option<&Path>,
    command: &Path,
) -> Result<(), ConfigError> {
    let variable = environment.get("KUBERC");
    let (file, is_named) = match (variable, directory) {
        _ if !flag.as_os_str().is_empty() => (flag.to_owned(), true),
        (Some(name), _) if name != "off" => (PathBuf::from(name), true),
        (None, Some(directory)) if directory.join("kuberc").exists() => (directory.join("kuberc"), false),
        _ => return Ok(()),
    };
    match read(&file) {
        Ok(preference) => preference.check(command, &file),
        Err(cause) if is_named => Err(ConfigError::new(file.display(), cause)),
        // kubectl also continues without the default file if it is unusable.
        Err(cause) => {
            log::warn!(target: LOG_TARGET, "ignoring {}: {cause}", file.display());
            Ok(())
        }
    }
}

/// Why a kuberc cannot be used.
#[derive(Debug, thiserror::Error)]
enum Unusable {
    #[error("{0}")]
    File(FileError<'static>),
    #[error("it is not a text file; use a kuberc in YAML")]
    NotText,
    #[error("it has no valid document with kind: Preference; check it with kubectl")]
    NoPreference,
}

/// Returns the first document that is a `Preference`.
fn read(file: &Path) -> Result<Preference, Unusable> {
    let bytes = files::read(file, "check the path in --kuberc or $KUBERC").map_err(Unusable::File)?;
    let text = decode_text(&bytes).ok_or(Unusable::NotText)?;
    let mut rest = text.as_bytes();
    let mut documents =
        serde_saphyr::read_with_options::<_, Preference>(&mut rest, kubectl_options()).peekable();
    if documents.peek().is_none() {
        return Ok(Preference::default());
    }
    let found = documents.flatten().find(|it| it.kind.as_deref() == Some("Preference"));
    found.ok_or(Unusable::NoPreference)
}

impl Preference {
    fn check(&self, command: &Path, file: &Path) -> Result<(), ConfigError> {
        let location = Location::new(file.display().to_string(), "credentialPluginPolicy");
        let policy = self.credential_plugin_policy.as_deref().unwrap_or_default();
        let denied = format!("the exec plugin {} is not allowed", command.display());
        match (policy, &self.credential_plugin_allowlist) {
            ("" | "AllowAll", None) => Ok(()),
            ("" | "AllowAll", Some(_)) => {
                Err(location.error("it is not Allowlist, but there is an allowlist", "set it to Allowlist"))
            }
            ("DenyAll", _) => {
                Err(location.error(&denied, "change the policy DenyAll if you trust the plugin"))
            }
            ("Allowlist", allowed) => {
                let commands =
                    allowed.iter().flatten().filter_map(|it| it.command.as_ref().or(it.name.as_ref()));
                let mut allowed = commands.filter_map(|it| resolve(Path::new(it)));
                match resolve(command) {
                    Some(program) if allowed.any(|it| it == program) => Ok(()),
                    Some(_) => {
                        Err(location.error(&denied, "add it to credentialPluginAllowlist if you trust it"))
                    }
                    None => {
                        Err(location.error(&format!("{denied}, because it cannot be found"), "install it"))
                    }
                }
            }
            _ => {
                Err(location.error(&format!("{policy:?} is no policy"), "use AllowAll, DenyAll or Allowlist"))
            }
        }
    }
}

/// Finds the file that `command` runs. The file itself may be a link, and is not followed: a program with several
/// names can behave differently for each.
fn resolve(command: &Path) -> Option<PathBuf> {
    let program = which::which(command).ok()?;
    Some(program.parent()?.canonicalize().ok()?.join(program.file_name()?))
}

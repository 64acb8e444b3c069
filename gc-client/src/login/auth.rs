//! Where credentials come from: tokens, token files, passwords and exec plugins.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use crate::login::credential::{Credential, bearer};
use crate::login::exec::ExecPlugin;
use crate::settings::error::{ConfigError, Location};
use crate::settings::secret::Secret;

/// How the client authenticates. A client certificate from the kubeconfig is stored separately, in `TlsSettings`.
#[derive(Clone, Debug)]
pub(crate) enum Auth {
    None,
    /// A token or a password, as the value of the header `Authorization`.
    Header {
        authorization: Secret,
        location: Location,
    },
    /// A file with a bearer token. It is reloaded every minute and after a 401, because projected tokens are rotated.
    TokenFile {
        path: PathBuf,
        location: Location,
    },
    Exec(Box<ExecPlugin>),
}

impl Auth {
    pub(crate) fn bearer(token: &str, location: Location) -> Auth {
        Auth::Header { authorization: bearer(token), location }
    }

    pub(crate) fn basic(username: &str, password: &str, location: Location) -> Auth {
        let pair = BASE64_STANDARD.encode(format!("{username}:{password}"));
        Auth::Header { authorization: Secret::new(format!("Basic {pair}")), location }
    }

    /// Returns the current credential, and reads the token file if there is one. For an exec plugin, returns an empty
    /// credential that has already expired, so that the caller runs the plugin.
    pub(crate) fn read(&self) -> Result<Credential, ConfigError> {
        let authorization = match self {
            Auth::None | Auth::Exec(_) => None,
            Auth::Header { authorization, .. } => Some(authorization.clone()),
            Auth::TokenFile { path, location } => Some(bearer(&read_token(path, location)?)),
        };
        let renew_at = matches!(self, Auth::Exec(_)).then_some(jiff::Timestamp::MIN);
        Ok(Credential { authorization, identity: None, renew_at })
    }

    /// Where the credential is configured, for error messages.
    pub(crate) fn location(&self) -> Location {
        match self {
            Auth::None => Location::default(),
            Auth::Header { location, .. } | Auth::TokenFile { location, .. } => location.clone(),
            Auth::Exec(plugin) => plugin.location("status.token"),
        }
    }
}

fn read_token(path: &Path, location: &Location) -> Result<String, ConfigError> {
    let fix = "write a token to this file";
    let bytes = location.read_file(path, fix)?;
    let token =
        String::from_utf8(bytes).map_err(|_| location.error("the token file is not a text file", fix))?;
    let token = token.trim();
    if token.is_empty() {
        return Err(location.error(&format!("{} is empty", path.display()), fix));
    }
    Ok(token.to_owned())
}

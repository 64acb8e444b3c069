//! The configured certificates and keys.

use std::path::PathBuf;

use rustls::pki_types::ServerName;

use crate::settings::error::{ConfigError, Location};
use crate::settings::secret::Secret;

/// A certificate or key, either in the configuration itself or in a file that may be rotated at any time.
#[derive(Clone, Debug)]
pub(crate) enum Pem {
    Inline(PemText),
    File { path: PathBuf, location: Location },
}

/// A certificate or key in PEM, and the field that it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PemText {
    pub(crate) text: Secret,
    pub(crate) location: Location,
}

impl Pem {
    pub(crate) fn read(&self) -> Result<PemText, ConfigError> {
        match self {
            Pem::Inline(text) => Ok(text.clone()),
            Pem::File { path, location } => {
                let text = Secret::new(location.read_file(path, "check the path")?);
                Ok(PemText { text, location: location.clone() })
            }
        }
    }
}

/// The TLS part of the configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct TlsSettings {
    /// Whether the server uses plain HTTP.
    pub(crate) is_plain: bool,
    /// The trusted CA certificates; `None` to use the system's trust store.
    pub(crate) roots: Option<Pem>,
    pub(crate) identity: Option<(Pem, Pem)>,
    pub(crate) server_name: Option<ServerName<'static>>,
    pub(crate) insecure: bool,
    /// The configuration field to name in an error if the system's trust store cannot be used. For a kubeconfig, this
    /// is the cluster's `certificate-authority`.
    pub(crate) cluster_location: Location,
}

impl TlsSettings {
    pub(crate) fn read(&self) -> Result<Material, ConfigError> {
        let roots = self.roots.as_ref().map(Pem::read).transpose()?;
        let identity = match &self.identity {
            Some((certificate, key)) => Some((certificate.read()?, key.read()?)),
            None => None,
        };
        Ok(Material { roots, identity })
    }
}

/// The contents of the certificate and key files. The TLS configuration needs rebuilding only if they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Material {
    /// The CA certificates for verifying the server; `None` to use the system's trusted roots.
    pub(crate) roots: Option<PemText>,
    /// The client's certificate chain and its key.
    pub(crate) identity: Option<(PemText, PemText)>,
}

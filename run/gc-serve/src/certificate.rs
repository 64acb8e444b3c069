//! The certificate of the secure port, and the clients that its TLS accepts (R13).

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use gc_client::crypto_provider;
use gc_threads::lock;
use log::warn;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{RootCertStore, ServerConfig, SupportedProtocolVersion};

/// The minimum interval between reloads of the files. The delay is harmless, because certificates
/// are rotated long before they expire.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// The TLS configuration, with a certificate that is either loaded from files or self-signed.
pub struct Certificate {
    source: Source,
    settings: TlsSettings,
    /// The last valid configuration, and when the files were last read.
    current: Mutex<(Arc<ServerConfig>, Instant)>,
}

enum Source {
    Files(Files),
    SelfSigned(Arc<CertifiedKey>),
}

/// What the secure port asks of its clients.
#[derive(Clone, Debug, Default)]
pub struct TlsSettings {
    /// The value of `--tls-min-version`.
    pub min_version: TlsVersion,
    /// The authorities whose client certificates name a user, in PEM.
    pub client_ca_file: Option<PathBuf>,
}

/// The versions of TLS that rustls has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TlsVersion {
    /// TLS 1.2
    #[default]
    Tls12,
    /// TLS 1.3
    Tls13,
}

/// The files of `--tls-cert-file` and `--tls-private-key-file`, in PEM.
#[derive(Clone, Debug)]
pub struct Files {
    /// The certificate chain, leaf first.
    pub certificate: PathBuf,
    /// The private key of the leaf certificate.
    pub key: PathBuf,
}

impl Certificate {
    /// Loads the certificate and its key from `files`, or generates a self-signed certificate if `files` is `None`.
    ///
    /// # Errors
    ///
    /// A file is unreadable or invalid, or no certificate can be generated.
    pub fn new(files: Option<Files>, settings: TlsSettings) -> Result<Certificate, CertificateError> {
        let source = match files {
            Some(files) => Source::Files(files),
            None => Source::SelfSigned(self_signed()?),
        };
        let config = read_config(&source, &settings)?;
        Ok(Certificate { source, settings, current: Mutex::new((config, Instant::now())) })
    }

    /// The TLS configuration for a new connection. Rereads the files periodically, to pick up a rotated certificate.
    pub(crate) fn server_config(&self, now: Instant) -> Arc<ServerConfig> {
        let mut current = lock(&self.current);
        let (config, read_at) = &mut *current;
        if RELOAD_INTERVAL <= now.saturating_duration_since(*read_at) {
            *read_at = now;
            match read_config(&self.source, &self.settings) {
                Ok(new) => *config = new,
                // This can be transient: during a rotation, the certificate and the key may not match for a moment.
                Err(error) => warn!("{error}; until then, the previous certificates are used"),
            }
        }
        Arc::clone(config)
    }
}

fn read_config(source: &Source, settings: &TlsSettings) -> Result<Arc<ServerConfig>, CertificateError> {
    let key = match source {
        Source::Files(files) => files.read()?,
        Source::SelfSigned(key) => Arc::clone(key),
    };
    let clients = match &settings.client_ca_file {
        Some(path) => client_verifier(path)
            .map_err(|problem| CertificateError(Cause::ClientCa(path.clone(), problem)))?,
        None => WebPkiClientVerifier::no_client_auth(),
    };
    let versions: &[&SupportedProtocolVersion] = match settings.min_version {
        TlsVersion::Tls12 => rustls::ALL_VERSIONS,
        TlsVersion::Tls13 => &[&rustls::version::TLS13],
    };
    let builder = ServerConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(versions)
        .map_err(|error| CertificateError(Cause::Version(error)))?;
    let config =
        builder.with_client_cert_verifier(clients).with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
    Ok(Arc::new(config))
}

fn client_verifier(path: &Path) -> Result<Arc<dyn ClientCertVerifier>, Problem> {
    let mut authorities = RootCertStore::empty();
    for certificate in read_certificates(path)? {
        authorities.add(certificate).map_err(|error| Problem::InvalidAuthority(error.into()))?;
    }
    let builder = WebPkiClientVerifier::builder_with_provider(authorities.into(), crypto_provider());
    // The kubelet's probes and clients with a token send no certificate.
    builder.allow_unauthenticated().build().map_err(|error| Problem::InvalidAuthority(error.into()))
}

fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Problem> {
    let pem = gc_client::read_file(path, "check the path").map_err(Problem::Unreadable)?;
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(&pem).filter_map(Result::ok).collect();
    if certificates.is_empty() { Err(Problem::NoCertificate) } else { Ok(certificates) }
}

impl Files {
    fn read(&self) -> Result<Arc<CertifiedKey>, CertificateError> {
        let of_key = |problem| CertificateError(Cause::Key(self.key.clone(), problem));
        let chain = read_certificates(&self.certificate)
            .map_err(|problem| CertificateError(Cause::Certificate(self.certificate.clone(), problem)))?;
        let pem = gc_client::read_file(&self.key, "check the path")
            .map_err(|why| of_key(Problem::Unreadable(why)))?;
        // The parser's error may quote the key, so it is not shown.
        let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|_| of_key(Problem::NoKey))?;
        let key = CertifiedKey::from_der(chain, key, &crypto_provider());
        key.map(Arc::new).map_err(|error| of_key(Problem::Rejected(error)))
    }
}

fn self_signed() -> Result<Arc<CertifiedKey>, CertificateError> {
    let failed = |error| CertificateError(Cause::SelfSigned(error));
    let names = ["gc-daemon".to_owned(), "localhost".to_owned()];
    let made = rcgen::generate_simple_self_signed(names).map_err(|error| failed(error.into()))?;
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    let key = CertifiedKey::from_der(vec![made.cert.der().clone()], key, &crypto_provider());
    key.map(Arc::new).map_err(|error| failed(error.into()))
}

/// There is no usable certificate. The message is one line that names the file and says how to fix it.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct CertificateError(Cause);

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error("--tls-cert-file {path}: {1}", path = .0.display())]
    Certificate(PathBuf, Problem),
    #[error("--tls-private-key-file {path}: {1}", path = .0.display())]
    Key(PathBuf, Problem),
    #[error("--client-ca-file {path}: {1}", path = .0.display())]
    ClientCa(PathBuf, Problem),
    #[error("--tls-min-version: {0}; choose another version")]
    Version(rustls::Error),
    #[error(
        "cannot make a certificate for --secure-port: {0}; set --tls-cert-file and --tls-private-key-file"
    )]
    SelfSigned(Box<dyn std::error::Error + Send + Sync>),
}

#[derive(Debug, thiserror::Error)]
enum Problem {
    /// Has the message of [`gc_client::read_file`].
    #[error("{0}")]
    Unreadable(String),
    #[error("it contains no certificate; use a file in PEM, which begins with -----BEGIN CERTIFICATE-----")]
    NoCertificate,
    #[error("it contains no private key; use an unencrypted key in PEM")]
    NoKey,
    #[error("{0}; use the key of the certificate in --tls-cert-file")]
    Rejected(rustls::Error),
    #[error("one of its certificates cannot be used ({0}); remove that one")]
    InvalidAuthority(Box<dyn std::error::Error + Send + Sync>),
}

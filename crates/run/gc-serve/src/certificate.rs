//! The certificate of the secure port (R13).

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use gc_threads::lock;
use log::warn;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The minimum interval between reloads of the certificate and key files. The delay is harmless, because certificates
/// are rotated long before they expire.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// The certificate and its key, either loaded from files or self-signed.
pub struct Certificate {
    files: Option<Files>,
    /// The last valid certificate, and when the files were last read.
    current: Mutex<(Arc<ServerConfig>, Instant)>,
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
    pub fn new(files: Option<Files>) -> Result<Certificate, CertificateError> {
        let config = files.as_ref().map_or_else(self_signed, Files::read)?;
        Ok(Certificate { files, current: Mutex::new((config, Instant::now())) })
    }

    /// The TLS configuration for a new connection. Rereads the files periodically, to pick up a rotated certificate.
    pub(crate) fn server_config(&self, now: Instant) -> Arc<ServerConfig> {
        let mut current = lock(&self.current);
        let (config, read_at) = &mut *current;
        if let Some(files) = &self.files
            && RELOAD_INTERVAL <= now.saturating_duration_since(*read_at)
        {
            *read_at = now;
            match files.read() {
                Ok(new) => *config = new,
                // This can be transient: during a rotation, the certificate and the key may not match for a moment.
                Err(error) => warn!("{error}; until then, the previous certificate is used"),
            }
        }
        Arc::clone(config)
    }
}

impl Files {
    fn read(&self) -> Result<Arc<ServerConfig>, CertificateError> {
        let read = |path: &PathBuf| gc_client::read_file(path, "check the path");
        let of_certificate =
            |problem| CertificateError(Cause::Certificate(self.certificate.clone(), problem));
        let of_key = |problem| CertificateError(Cause::Key(self.key.clone(), problem));
        let pem = read(&self.certificate).map_err(|why| of_certificate(Problem::Unreadable(why)))?;
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&pem).filter_map(Result::ok).collect();
        if chain.is_empty() {
            return Err(of_certificate(Problem::NoCertificate));
        }
        let pem = read(&self.key).map_err(|why| of_key(Problem::Unreadable(why)))?;
        // The parser's error may quote the key, so it is not shown.
        let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|_| of_key(Problem::NoKey))?;
        server_config(chain, key).map_err(|error| of_key(Problem::Rejected(error)))
    }
}

fn self_signed() -> Result<Arc<ServerConfig>, CertificateError> {
    let failed = |error| CertificateError(Cause::SelfSigned(error));
    let names = ["gc-daemon".to_owned(), "localhost".to_owned()];
    let made = rcgen::generate_simple_self_signed(names).map_err(|error| failed(error.into()))?;
    let key = PrivateKeyDer::Pkcs8(made.signing_key.serialize_der().into());
    server_config(vec![made.cert.der().clone()], key).map_err(|error| failed(error.into()))
}

fn server_config(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Arc<ServerConfig>, rustls::Error> {
    let provider = gc_client::crypto_provider();
    let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    builder.with_no_client_auth().with_single_cert(chain, key).map(Arc::new)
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
}

//! Builds the TLS configuration from certificates and keys.

mod fields;
mod system;
mod verifier;

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, RootCertStore};

use self::fields::unsupported_key;
use self::system::system_roots;
pub(crate) use self::verifier::UnsupportedKey;
use self::verifier::{AcceptAnyCertificate, Verifier};
use crate::settings::error::ConfigError;
use crate::tls::pem::{Material, PemText, TlsSettings};

/// The keys that ring supports, for error messages.
pub(crate) const SUPPORTED_KEYS: &str = "an RSA (2048 bits or more), ECDSA P-256, P-384 or Ed25519 key";

/// The cryptography of all TLS connections, also of those that gc-daemon accepts.
#[expect(deprecated, reason = "ring has no post-quantum algorithms, but is much smaller than AWS-LC")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Builds the TLS configuration. Invalid certificates and keys fail here instead of at the first connection.
pub(crate) fn client_config(
    settings: &TlsSettings,
    material: &Material,
    proxy: Option<&ureq::Proxy>,
) -> Result<Arc<ClientConfig>, ConfigError> {
    let location = &settings.cluster_location;
    let provider = crypto_provider();
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|e| location.error(&e.to_string(), "report this: the TLS library offers no protocol"))?;
    let builder = if settings.insecure {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(AcceptAnyCertificate(provider.clone())))
    } else if settings.is_plain && proxy.is_none_or(|it| it.protocol() != ureq::ProxyProtocol::Https) {
        // No connection uses TLS, so the system does not need to have trusted roots.
        builder.with_root_certificates(RootCertStore::empty())
    } else {
        let roots = material.roots.as_ref().map_or_else(|| Ok(system_roots()), roots)?;
        let verifier = Verifier::new(roots, provider.clone()).ok_or_else(|| {
            location.error(
                "it is not set, and this system has no list of trusted authorities",
                "set certificate-authority or certificate-authority-data",
            )
        })?;
        builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier))
    };
    let Some((chain, key)) = &material.identity else { return Ok(Arc::new(builder.with_no_client_auth())) };
    let identity = SingleCertAndKey::from(certified_key(chain, key, &provider)?);
    Ok(Arc::new(builder.with_client_cert_resolver(Arc::new(identity))))
}

/// Pairs a client certificate with its key. rustls' own function for this refuses X.509 v1, which MicroK8s and
/// `openssl x509 -req` issue.
fn certified_key(
    chain: &PemText,
    key: &PemText,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, ConfigError> {
    let certificates = certificates(chain)?;
    // Discard the parser's error, because it may quote the private key.
    let private_key = PrivateKeyDer::from_pem_slice(key.text.reveal()).map_err(|_| {
        key.location.error(
            "it contains no private key",
            "use an unencrypted key in PEM (PKCS#8, PKCS#1 or SEC1); `openssl pkey` converts other formats",
        )
    })?;
    let signer = provider.key_provider.load_private_key(private_key).map_err(|error| {
        let cause = match (certificates.first().and_then(unsupported_key), error) {
            (Some(kind), _) => format!("{kind} is not supported"),
            (None, rustls::Error::General(cause)) => cause,
            (None, other) => other.to_string(),
        };
        key.location.error(&format!("the key cannot be used: {cause}"), &format!("use {SUPPORTED_KEYS}"))
    })?;
    // rustls reads the public key of any X.509 version if the certificate is given as a root.
    let mut leaf = RootCertStore::empty();
    certificates.iter().take(1).try_for_each(|it| leaf.add(it.clone())).map_err(|error| {
        chain.location.error(
            &format!("the certificate cannot be used: {error}"),
            "give the client's certificate first and those that signed it after it, in PEM",
        )
    })?;
    // A root has the key's DER without the enclosing tag and length.
    let is_in_leaf = |key: &[u8]| leaf.roots.iter().any(|it| key.ends_with(&it.subject_public_key_info));
    if signer.public_key().is_some_and(|key| !is_in_leaf(&key)) {
        return Err(key.location.error(
            "the key does not belong to the client certificate",
            "give the key that the certificate was made for",
        ));
    }
    Ok(CertifiedKey::new(certificates, signer))
}

/// Returns the certificates of a kubeconfig's authority. As in Go, one usable certificate is enough.
fn roots(pem: &PemText) -> Result<Vec<CertificateDer<'static>>, ConfigError> {
    let certificates = certificates(pem)?;
    let mut store = RootCertStore::empty();
    let error = certificates.iter().filter_map(|it| store.add(it.clone()).err()).last();
    match error {
        Some(error) if store.is_empty() => Err(pem.location.error(
            &format!("a certificate cannot be used as an authority: {error}"),
            "use the certificate of the authority that signed the server's certificate, as X.509 v3 in PEM",
        )),
        _ => Ok(certificates),
    }
}

fn certificates(pem: &PemText) -> Result<Vec<CertificateDer<'static>>, ConfigError> {
    let parsed: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.text.reveal()).collect();
    let cause = match parsed {
        Ok(chain) if !chain.is_empty() => return Ok(chain),
        Ok(_) => "it contains no certificate",
        Err(_) => "it is not valid PEM",
    };
    let fix = "use certificates in PEM, which begin with -----BEGIN CERTIFICATE-----";
    Err(pem.location.error(cause, fix))
}

/// Fails if the client certificate has expired or is not valid yet. Without this check, the user would only see a 401
/// from the API server, with no reason.
pub(crate) fn check_validity(pem: &PemText) -> Result<(), ConfigError> {
    let leaf = certificates(pem)?.first().and_then(fields::parse);
    let error = leaf.and_then(|leaf| fields::check_dates(&leaf, UnixTime::now()).err());
    let Some(why) = error.as_ref().and_then(explain_validity) else { return Ok(()) };
    Err(pem.location.error(
        &format!("the client certificate {why}"),
        "get a new kubeconfig for the same account from the administrator of the cluster",
    ))
}

/// When the first certificate of a chain expires.
pub(crate) fn expiry(chain: &PemText) -> Option<jiff::Timestamp> {
    let leaf = certificates(chain).ok()?.first().and_then(fields::parse)?;
    let since_epoch = leaf.tbs_certificate().validity().not_after.to_unix_duration();
    jiff::Timestamp::UNIX_EPOCH.checked_add(since_epoch).ok()
}

/// Says when the certificate expired or becomes valid; `None` for other errors. The message leaves out the current
/// time, so that the log can deduplicate it.
pub(crate) fn explain_validity(error: &CertificateError) -> Option<String> {
    let date = |time: UnixTime| {
        let time = i64::try_from(time.as_secs()).ok().and_then(|s| jiff::Timestamp::from_second(s).ok());
        time.map_or_else(|| "an unknown date".to_owned(), |time| time.to_string())
    };
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            Some(format!("expired at {}", date(*not_after)))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            Some(format!("is not valid before {} (check the clock of this machine)", date(*not_before)))
        }
        _ => None,
    }
}

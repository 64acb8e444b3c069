//! Certificate authorities and certificates. Each test creates its own.

use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use rcgen::ExtendedKeyUsagePurpose::{self, ClientAuth, ServerAuth};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use x509_cert::der::{Any, Decode, Encode, Tagged};

pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A certificate and its key, in PEM.
pub struct Leaf {
    pub certificate: String,
    pub key: String,
}

impl Authority {
    pub fn new(name: &str) -> Authority {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Authority(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// The kubeconfig cluster for a server at `url` that has a certificate from this CA.
    pub fn cluster(&self, url: &str) -> String {
        format!("server: {url}\ncertificate-authority-data: {}", data(&self.pem()))
    }

    pub fn client(&self) -> Leaf {
        self.issue(None, &[], ClientAuth)
    }

    /// A client certificate that is valid only during `year`.
    pub fn client_of_year(&self, year: i32) -> Leaf {
        self.issue(Some(year), &[], ClientAuth)
    }

    fn issue(&self, year: Option<i32>, names: &[&str], usage: ExtendedKeyUsagePurpose) -> Leaf {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let mut params = CertificateParams::new(names).unwrap();
        if let Some(year) = year {
            params.not_before = date_time_ymd(year, 1, 1);
            params.not_after = date_time_ymd(year, 12, 31);
        }
        params.extended_key_usages.push(usage);
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.0).unwrap();
        Leaf { certificate: certificate.pem(), key: key.serialize_pem() }
    }

    /// A server configuration whose certificate is valid only during `year`.
    pub fn server_config_of_year(&self, year: i32, names: &[&str]) -> ServerConfig {
        Authority::config(&self.issue(Some(year), names, ServerAuth), None)
    }

    /// A server configuration with a certificate for `names`. If `clients` is set, the server requires a client
    /// certificate from that CA.
    pub fn server_config(&self, names: &[&str], clients: Option<&Authority>) -> ServerConfig {
        Authority::config(&self.issue(None, names, ServerAuth), clients)
    }

    fn config(leaf: &Leaf, clients: Option<&Authority>) -> ServerConfig {
        let provider = gc_client::crypto_provider();
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .unwrap();
        let builder = match clients {
            None => builder.with_no_client_auth(),
            Some(authority) => {
                let mut roots = rustls::RootCertStore::empty();
                roots.add(authority.0.der().clone()).unwrap();
                let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
                builder.with_client_cert_verifier(verifier.build().unwrap())
            }
        };
        let key = PrivateKeyDer::from_pem_slice(leaf.key.as_bytes()).unwrap();
        builder.with_single_cert(vec![der(&leaf.certificate)], key).unwrap()
    }
}

impl Leaf {
    /// A self-signed certificate of an authority, which is valid from `from` to `until`. Teleport's proxy uses such a
    /// certificate as a server.
    pub fn own_authority(name: &str, (from, until): (i32, i32), usages: &[ExtendedKeyUsagePurpose]) -> Leaf {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        (params.not_before, params.not_after) = (date_time_ymd(from, 1, 1), date_time_ymd(until, 1, 1));
        params.extended_key_usages = usages.to_vec();
        let key = KeyPair::generate().unwrap();
        Leaf { certificate: params.self_signed(&key).unwrap().pem(), key: key.serialize_pem() }
    }

    /// A certificate in X.509 v1, made by removing the version and the extensions. That breaks its signature,
    /// so only the client accepts it. The end-to-end tests use a real one.
    pub fn version_1(until: i32) -> Leaf {
        let mut params = CertificateParams::default();
        params.not_after = date_time_ymd(until, 1, 1);
        let key = KeyPair::generate().unwrap();
        let mut parts = Vec::<Any>::from_der(params.self_signed(&key).unwrap().der()).unwrap();
        let fields: Vec<Any> = parts[0].decode_as().unwrap();
        // The version and the extensions are the only fields with a context-specific tag.
        let fields: Vec<Any> = fields.into_iter().filter(|it| !it.tag().is_context_specific()).collect();
        parts[0] = Any::encode_from(&fields).unwrap();
        let der = parts.to_der().unwrap();
        let base64 = BASE64_STANDARD.encode(der);
        let certificate = format!("-----BEGIN CERTIFICATE-----\n{base64}\n-----END CERTIFICATE-----\n");
        Leaf { certificate, key: key.serialize_pem() }
    }

    pub fn server_config(&self) -> ServerConfig {
        Authority::config(self, None)
    }

    /// The kubeconfig user with this client certificate.
    pub fn user(&self) -> String {
        user(&self.certificate, &self.key)
    }
}

/// The kubeconfig user with this client certificate and key, which need not be valid.
pub fn user(certificate: &str, key: &str) -> String {
    format!("client-certificate-data: {}\nclient-key-data: {}", data(certificate), data(key))
}

/// Encodes `text` for a `…-data` field of a kubeconfig.
pub fn data(text: &str) -> String {
    BASE64_STANDARD.encode(text)
}

pub fn der(pem: &str) -> CertificateDer<'static> {
    CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()
}

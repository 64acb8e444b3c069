//! R13: the versions of TLS and the client certificates that the secure port accepts.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};

use gc_tests::sim::{Effect, FaultRule, Method};
use rcgen::{CertificateParams, DistinguishedName, DnType, Issuer, KeyPair};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned, SupportedProtocolVersion};
use serde_json::json;

use crate::process::TempFile;
use crate::world::World;

/// A client certificate with its key.
struct Identity(CertificateDer<'static>, PrivateKeyDer<'static>);

/// Returns the certificate of a new authority in PEM, and one that it has issued to the user prometheus.
fn issue() -> (String, Identity) {
    let authority_key = KeyPair::generate().unwrap();
    let authority = CertificateParams::default();
    let pem = authority.self_signed(&authority_key).unwrap().pem();
    let mut subject = CertificateParams::default();
    subject.distinguished_name = DistinguishedName::new();
    subject.distinguished_name.push(DnType::CommonName, "prometheus");
    let key = KeyPair::generate().unwrap();
    let certificate = subject.signed_by(&key, &Issuer::new(authority, authority_key)).unwrap();
    (pem, Identity(certificate.into(), PrivateKeyDer::Pkcs8(key.serialize_der().into())))
}

struct SecurePort {
    world: World,
    address: SocketAddr,
    roots: RootCertStore,
    _files: [TempFile; 2],
}

impl SecurePort {
    fn start(flag: &str) -> SecurePort {
        let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(made.cert.der().clone()).unwrap();
        let files = [TempFile::new(&made.cert.pem()), TempFile::new(&made.signing_key.serialize_pem())];
        let address = gc_fixtures::ports::free_address().unwrap();
        let flags = [
            "--bind-address=127.0.0.1",
            &format!("--secure-port={}", address.port()),
            &format!("--tls-cert-file={}", files[0].path),
            &format!("--tls-private-key-file={}", files[1].path),
            flag,
        ];
        SecurePort { world: World::with("", &flags, |_| {}), address, roots, _files: files }
    }

    fn get(
        &self,
        path: &str,
        version: &'static SupportedProtocolVersion,
        identity: Option<&Identity>,
    ) -> io::Result<String> {
        let builder = ClientConfig::builder_with_provider(gc_client::crypto_provider());
        let builder =
            builder.with_protocol_versions(&[version]).unwrap().with_root_certificates(self.roots.clone());
        let config = match identity {
            Some(Identity(certificate, key)) => {
                builder.with_client_auth_cert(vec![certificate.clone()], key.clone_key()).unwrap()
            }
            None => builder.with_no_client_auth(),
        };
        let connection = ClientConnection::new(config.into(), "localhost".try_into().unwrap()).unwrap();
        let mut stream = StreamOwned::new(connection, TcpStream::connect(self.address)?);
        stream.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes())?;
        io::read_to_string(stream)
    }

    fn answer_access_reviews(&self, is_allowed: bool) {
        let rule = FaultRule::new(
            "*/subjectaccessreviews",
            Effect::Json(json!({ "status": { "allowed": is_allowed } })),
        );
        self.world.server(|server| server.faults = vec![rule]);
    }
}

#[test]
fn r13_older_tls_than_the_minimum_is_refused() {
    let port = SecurePort::start("--tls-min-version=VersionTLS13");
    assert!(port.get("/livez", &TLS13, None).unwrap().starts_with("HTTP/1.1 200"));
    assert!(port.get("/livez", &TLS12, None).is_err());
}

#[test]
fn r13_client_certificate_names_the_user() {
    let (authority, prometheus) = issue();
    let authority = TempFile::new(&authority);
    let port = SecurePort::start(&format!("--client-ca-file={}", authority.path));
    port.answer_access_reviews(false);
    let refusal = port.get("/metrics", &TLS13, Some(&prometheus)).unwrap();
    assert!(refusal.contains(r#""prometheus" may not get /metrics"#), "{refusal}");

    port.answer_access_reviews(true);
    let (_, impostor) = issue();
    for version in [&TLS12, &TLS13] {
        assert!(port.get("/metrics", version, Some(&prometheus)).unwrap().starts_with("HTTP/1.1 200"));
        assert!(port.get("/metrics", version, Some(&impostor)).is_err());
        assert!(port.get("/metrics", version, None).unwrap().starts_with("HTTP/1.1 401"));
        assert!(port.get("/livez", version, None).unwrap().starts_with("HTTP/1.1 200"));
    }
    assert_eq!(port.world.count(Method::Post, "/apis/authentication.k8s.io/v1/tokenreviews"), 0);
}

//! TLS, and everything that uses the unstable API of ureq (`ureq::unversioned`).
//!
//! ureq's own TLS connector cannot check the server's certificate against a name other than the URL's host, as
//! `tls-server-name` in a kubeconfig requires, and it panics if rustls refuses the client certificate.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{CertificateError, ClientConfig, ClientConnection, RootCertStore, SignatureScheme, StreamOwned};
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectProxyConnector, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout,
    SocksConnector, TcpConnector, Transport, TransportAdapter,
};

use crate::config::{ConfigError, Location, PemText, TlsSettings};

/// The files with the system's trusted roots, in the order in which Go looks for them. The first readable file is used,
/// but `SSL_CERT_FILE` takes precedence.
const SYSTEM_BUNDLES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The contents of the certificate and key files. The TLS configuration needs rebuilding only if they change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Material {
    /// The CA certificates for verifying the server; `None` to use the system's trusted roots.
    pub(crate) roots: Option<PemText>,
    /// The client's certificate chain and its key.
    pub(crate) identity: Option<(PemText, PemText)>,
}

/// Builds the TLS configuration. Invalid certificates and keys fail here instead of at the first connection.
pub(crate) fn client_config(
    settings: &TlsSettings,
    material: &Material,
    proxy: Option<&ureq::Proxy>,
) -> Result<Arc<ClientConfig>, ConfigError> {
    let location = &settings.cluster_location;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|e| location.error(&e.to_string(), "report this: the TLS library offers no protocol"))?;
    let builder = if settings.insecure {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(AcceptAnyCertificate(provider)))
    } else if settings.is_plain && proxy.is_none_or(|it| it.protocol() != ureq::ProxyProtocol::Https) {
        // No connection uses TLS, so the system does not need to have trusted roots.
        builder.with_root_certificates(RootCertStore::empty())
    } else if let Some(pem) = &material.roots {
        builder.with_root_certificates(roots(pem)?)
    } else {
        builder.with_root_certificates(system_roots().ok_or_else(|| {
            location.error(
                "it is not set, and this system has no list of trusted authorities",
                "set certificate-authority or certificate-authority-data",
            )
        })?)
    };
    let Some((chain, key)) = &material.identity else { return Ok(Arc::new(builder.with_no_client_auth())) };
    let certificates = certificates(chain)?;
    // Discard the parser's error, because it may quote the private key.
    let private_key = PrivateKeyDer::from_pem_slice(key.text.reveal()).map_err(|_| {
        key.location.error(
            "it contains no private key",
            "use an unencrypted key in PEM (PKCS#8, PKCS#1 or SEC1); `openssl pkey` converts other formats",
        )
    })?;
    let config = builder.with_client_auth_cert(certificates, private_key);
    config.map(Arc::new).map_err(|error| identity_error(&error, &chain.location, &key.location))
}

fn identity_error(error: &rustls::Error, certificate: &Location, key: &Location) -> ConfigError {
    let cause = match error {
        rustls::Error::InconsistentKeys(_) => {
            return key.error(
                "the key does not belong to the client certificate",
                "give the key that the certificate was made for",
            );
        }
        rustls::Error::InvalidCertificate(_) => {
            return certificate.error(
                &format!("the certificate cannot be used: {error}"),
                "give the client's certificate first and those that signed it after it, as X.509 v3 in PEM",
            );
        }
        rustls::Error::General(cause) => cause.clone(),
        other => other.to_string(),
    };
    let fix = "use an RSA (2048 bits or more), ECDSA P-256, P-384 or Ed25519 key";
    key.error(&format!("the key cannot be used: {cause}"), fix)
}

fn roots(pem: &PemText) -> Result<RootCertStore, ConfigError> {
    let mut store = RootCertStore::empty();
    for certificate in certificates(pem)? {
        store.add(certificate).map_err(|error| {
            pem.location.error(
                &format!("a certificate cannot be used as an authority: {error}"),
                "use the certificate of the authority that signed the server's certificate, as X.509 v3 in PEM",
            )
        })?;
    }
    Ok(store)
}

fn system_roots() -> Option<RootCertStore> {
    let named = std::env::var("SSL_CERT_FILE").ok();
    let mut paths = named.iter().map(String::as_str).chain(SYSTEM_BUNDLES);
    let bundle = paths.find_map(|path| std::fs::read(path).ok())?;
    let mut store = RootCertStore::empty();
    // A single invalid certificate in the system's bundle must not exclude the others.
    store.add_parsable_certificates(CertificateDer::pem_slice_iter(&bundle).filter_map(Result::ok));
    (!store.is_empty()).then_some(store)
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
    let chain = certificates(pem)?;
    let Some(why) = chain.first().and_then(validity_error) else { return Ok(()) };
    Err(pem.location.error(
        &format!("the client certificate {why}"),
        "get a new kubeconfig from the administrator of the cluster (with kubeadm: kubeadm certs renew admin.conf)",
    ))
}

/// Describes the error if a certificate has expired or is not valid yet. The issuer's certificate is not needed,
/// because rustls checks the validity period before the issuer. So the certificate itself serves as the trusted root.
fn validity_error(certificate: &CertificateDer<'static>) -> Option<String> {
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).ok()?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build().ok()?;
    match verifier.verify_client_cert(certificate, &[], UnixTime::now()) {
        Err(rustls::Error::InvalidCertificate(error)) => explain_validity(&error),
        _ => None,
    }
}

/// Says when the certificate expired or becomes valid; `None` for other errors. The message leaves out the current
/// time, so that the log can deduplicate it.
fn explain_validity(error: &CertificateError) -> Option<String> {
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

/// Builds a connection pool with support for proxies and TLS.
pub(crate) fn agent(
    config: ureq::config::Config,
    connector: TlsConnector,
    resolver: CachingResolver,
) -> ureq::Agent {
    let chain =
        ().chain(SocksConnector::default())
            .chain(ConnectProxyConnector::default())
            .chain(TcpConnector::default())
            .chain(connector);
    ureq::Agent::with_parts(config, chain, resolver)
}

/// How long resolved addresses are cached before they are refreshed. This is long enough to avoid a DNS lookup per
/// request, and short enough to notice a new address of the API server soon.
const DNS_CACHE_TTL: Duration = Duration::from_secs(10);

/// Caches the server's addresses, since ureq resolves the host for every request, even on an open connection. Stale
/// addresses are refreshed in the background, so that requests continue during a DNS outage. A clone shares the cache.
#[derive(Clone, Debug, Default)]
pub(crate) struct CachingResolver {
    last: Arc<Mutex<Option<CachedAddresses>>>,
}

#[derive(Debug)]
struct CachedAddresses {
    /// The cache key: scheme, host and port. The scheme is included because it determines the default port.
    authority: String,
    addresses: ResolvedSocketAddrs,
    /// The time of the last lookup, successful or not.
    resolved: Instant,
}

impl Resolver for CachingResolver {
    fn resolve(
        &self,
        uri: &Uri,
        config: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let authority = uri.authority().map(|authority| authority.as_str()).unwrap_or_default();
        let key = format!("{}://{authority}", uri.scheme_str().unwrap_or_default());
        // Release this lock before any DNS lookup, so that a slow lookup does not block other requests.
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(cached) = last.as_mut().filter(|cached| cached.authority == key) else {
            drop(last);
            return self.renew(key, uri, config, timeout);
        };
        let addresses = cached.addresses.clone();
        if DNS_CACHE_TTL <= cached.resolved.elapsed() {
            cached.resolved = Instant::now();
            drop(last);
            let (resolver, uri, config) = (self.clone(), uri.clone(), config.clone());
            let renew = move || {
                if let Err(error) = resolver.renew(key, &uri, &config, timeout) {
                    let host = uri.host().unwrap_or_default();
                    log::warn!("cannot resolve {host}: {}; continuing with its old address", explain(&error));
                }
            };
            // If no thread can be spawned, the lookup is retried after another `DNS_CACHE_TTL`.
            _ = std::thread::Builder::new().name("resolve".into()).spawn(renew);
        }
        Ok(addresses)
    }
}

impl CachingResolver {
    fn renew(
        &self,
        authority: String,
        uri: &Uri,
        config: &ureq::config::Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let addresses = DefaultResolver::default().resolve(uri, config, timeout)?;
        let cached = CachedAddresses { authority, addresses: addresses.clone(), resolved: Instant::now() };
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(cached);
        Ok(addresses)
    }
}

/// Wraps a connection in TLS.
#[derive(Clone, Debug)]
pub(crate) struct TlsConnector {
    pub(crate) config: Arc<ClientConfig>,
    /// The host in the API server's URL. `server_name` applies only to this host, and not to an `https` proxy.
    pub(crate) server_host: String,
    /// The kubeconfig's `tls-server-name`, which is sent as SNI and must be in the certificate.
    pub(crate) server_name: Option<ServerName<'static>>,
    /// Whether the connections carry watches, which are numerous and idle most of the time.
    pub(crate) is_watch: bool,
}

impl TlsConnector {
    fn name_for(&self, host: &str) -> Result<ServerName<'static>, ureq::Error> {
        match &self.server_name {
            Some(name) if host == self.server_host => Ok(name.clone()),
            _ => server_name(host).ok_or(ureq::Error::Tls("the host is neither a DNS name nor an address")),
        }
    }
}

/// Parses a DNS name or an IP address. An IPv6 address may have brackets.
pub(crate) fn server_name(host: &str) -> Option<ServerName<'static>> {
    ServerName::try_from(crate::proxy::without_brackets(host).to_owned()).ok()
}

impl<In: Transport> Connector<In> for TlsConnector {
    type Out = Either<In, TlsTransport>;

    fn connect(
        &self,
        details: &ConnectionDetails,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, ureq::Error> {
        let Some(transport) = chained else { return Ok(None) };
        if !details.needs_tls() || transport.is_tls() {
            return Ok(Some(Either::A(transport)));
        }
        let name = self.name_for(details.uri.host().unwrap_or_default())?;
        let mut conn = ClientConnection::new(self.config.clone(), name)?;
        let boxed: Box<dyn Transport> = Box::new(transport);
        let mut sock = TransportAdapter::new(boxed, details.current_time.clone());
        sock.set_timeout(details.timeout);
        conn.complete_io(&mut sock)?;
        log::trace!("opened a TLS connection with handshake {:?}", conn.handshake_kind());
        let stream = StreamOwned { conn, sock };
        let (is_watch, buffers) = (self.is_watch, plaintext_buffers(self.is_watch));
        Ok(Some(Either::B(TlsTransport { buffers, is_watch, unsent: Vec::new(), stream })))
    }
}

/// The minimum size of a buffer for unencrypted HTTP data. An input buffer must hold all headers of a response. An
/// output buffer must hold the longest header of a request, which is the one with the token.
pub(crate) const PLAINTEXT_BYTES: usize = 8 << 10;

/// Buffers for the decrypted content of a connection. They take no memory before they are used.
fn plaintext_buffers(is_watch: bool) -> LazyBuffers {
    // A watch allocates new buffers for each event, so its input buffer has the minimum size. Other connections get
    // room for a whole TLS record.
    LazyBuffers::new(if is_watch { PLAINTEXT_BYTES } else { RECORD_BYTES }, PLAINTEXT_BYTES)
}

pub(crate) struct TlsTransport {
    buffers: LazyBuffers,
    is_watch: bool,
    /// ureq writes the headers and the body of a request separately. This buffer collects them until ureq waits for the
    /// response, so that a small request is sent as one TLS record.
    unsent: Vec<u8>,
    stream: StreamOwned<ClientConnection, TransportAdapter>,
}

impl Transport for TlsTransport {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.unsent.extend_from_slice(&self.buffers.output()[..amount]);
        if self.unsent.len() < RECORD_BYTES { Ok(()) } else { self.send(timeout) }
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.send(timeout)?;
        self.stream.sock.set_timeout(timeout);
        // A watch frees its buffers before it blocks, because hundreds of watches are idle most of the time. Other
        // connections keep their buffers, which saves allocating them for each response.
        let has_input =
            !self.buffers.input().is_empty() || self.stream.sock.get_mut().buffers().can_use_input();
        if self.is_watch && !has_input {
            self.buffers = plaintext_buffers(self.is_watch);
        }
        self.decrypt()?;
        let amount = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        // Do not reuse a connection with unread data, which would be mistaken for the next response.
        let is_quiet = self.stream.conn.wants_read() && self.buffers.input().is_empty();
        let transport = self.stream.sock.get_mut();
        is_quiet && transport.buffers().input().is_empty() && transport.is_open()
    }

    fn is_tls(&self) -> bool {
        true
    }
}

impl TlsTransport {
    fn send(&mut self, timeout: NextTimeout) -> Result<(), ureq::Error> {
        let unsent = std::mem::take(&mut self.unsent);
        if !unsent.is_empty() {
            self.stream.sock.set_timeout(timeout);
            self.stream.write_all(&unsent)?;
            // `write_all` does not report all errors of the connection, but `flush` does.
            self.stream.flush()?;
        }
        Ok(())
    }

    /// Passes all buffered input to rustls at once, and blocks until rustls has decrypted some data. This is faster
    /// than reading through `StreamOwned`, which looks for a complete TLS record after every 4 KB and copies the
    /// partial record each time.
    fn decrypt(&mut self) -> io::Result<()> {
        let StreamOwned { conn, sock } = &mut self.stream;
        // Stop if rustls needs to write first, for example during a handshake. The caller's next read of the stream
        // does that write.
        while conn.wants_read() && !conn.wants_write() {
            if conn.read_tls(sock)? == 0 {
                // End of file. The caller's next read of the stream reports it.
                return Ok(());
            }
            // Ignore errors: input is already buffered, so `read_tls` can fail only because rustls' own buffer is full.
            while sock.get_mut().buffers().can_use_input() && conn.read_tls(sock).is_ok() {}
            if let Err(error) = conn.process_new_packets() {
                // Send the TLS alert that rustls has queued, so that the server learns why the connection failed.
                let _ = conn.write_tls(sock);
                return Err(io::Error::new(io::ErrorKind::InvalidData, error));
            }
        }
        Ok(())
    }
}

impl std::fmt::Debug for TlsTransport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TlsTransport").finish_non_exhaustive()
    }
}

/// The maximum length of a TLS record without the overhead of its encryption.
const RECORD_BYTES: usize = 16 << 10;

/// Accepts every certificate, for `insecure-skip-tls-verify`. Checking the handshake signatures would add no security,
/// because an attacker could present their own certificate and sign with its key.
#[derive(Debug)]
struct AcceptAnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AcceptAnyCertificate {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &rustls::DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _cert: &CertificateDer<'_>,
        _dss: &rustls::DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}

/// Returns the underlying rustls error, if any.
fn tls_error(error: &ureq::Error) -> Option<&rustls::Error> {
    match error {
        ureq::Error::Rustls(error) => Some(error),
        ureq::Error::Io(error) => error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()),
        _ => None,
    }
}

/// Whether the client or the server does not trust the other's certificate, perhaps because a certificate was just
/// rotated. The server has not processed the request in either case.
pub(crate) fn is_untrusted(error: &ureq::Error) -> bool {
    use rustls::AlertDescription as Alert;
    match tls_error(error) {
        Some(rustls::Error::InvalidCertificate(_)) => true,
        Some(rustls::Error::AlertReceived(alert)) => matches!(
            alert,
            Alert::BadCertificate
                | Alert::CertificateExpired
                | Alert::CertificateRequired
                | Alert::CertificateRevoked
                | Alert::CertificateUnknown
                | Alert::UnknownCA
        ),
        _ => false,
    }
}

/// Describes why a request failed, and how to fix it if the configuration is the cause.
pub(crate) fn explain(error: &ureq::Error) -> String {
    if let Some(tls) = tls_error(error) {
        return explain_tls(tls);
    }
    match error {
        ureq::Error::Io(error) => match error.kind() {
            io::ErrorKind::ConnectionRefused => "connection refused".to_owned(),
            io::ErrorKind::UnexpectedEof => {
                "the server closed the connection before the answer was complete".to_owned()
            }
            _ => error.to_string(),
        },
        ureq::Error::Timeout(phase) => format!("timed out ({phase})"),
        ureq::Error::Protocol(error) => {
            format!("the server does not speak HTTP/1.1 ({error}); check the scheme and the port of its URL")
        }
        ureq::Error::HostNotFound => "the server's host name does not resolve".to_owned(),
        // The other errors contain no request headers, so they cannot show a token.
        other => other.to_string(),
    }
}

fn explain_tls(error: &rustls::Error) -> String {
    use rustls::AlertDescription;
    if let rustls::Error::InvalidCertificate(error) = error
        && let Some(why) = explain_validity(error)
    {
        return format!(
            "TLS: the server's certificate {why}; renew it (with kubeadm: kubeadm certs renew apiserver)"
        );
    }
    let fix = match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "; set certificate-authority to the authority that signed the server's certificate"
        }
        rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => {
            "; the server's URL has another name than its certificate: set tls-server-name to a name in the certificate"
        }
        // Match the message, because webpki has no public type for this error.
        rustls::Error::InvalidCertificate(other) if other.to_string().contains("CaUsedAsEndEntity") => {
            return "TLS: the server uses the certificate of an authority; sign one for the server with it"
                .to_owned();
        }
        rustls::Error::InvalidMessage(_) => {
            "; if the server has no TLS, write http:// instead of https:// in its URL"
        }
        rustls::Error::AlertReceived(
            AlertDescription::CertificateRequired | AlertDescription::BadCertificate,
        ) => "; the server does not accept the client certificate",
        rustls::Error::AlertReceived(AlertDescription::CertificateExpired) => {
            "; the client certificate has expired: get a new kubeconfig"
        }
        _ => "",
    };
    format!("TLS: {error}{fix}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolver_with_stale_entry(host: &str) -> (CachingResolver, Uri) {
        let resolver = CachingResolver::default();
        let mut addresses = resolver.empty();
        addresses.push("192.0.2.1:443".parse().unwrap());
        let resolved = Instant::now().checked_sub(DNS_CACHE_TTL).unwrap();
        let authority = format!("https://{host}");
        let uri = authority.parse().unwrap();
        *resolver.last.lock().unwrap() = Some(CachedAddresses { authority, addresses, resolved });
        (resolver, uri)
    }

    fn resolve(resolver: &CachingResolver, uri: &Uri) -> String {
        let config = ureq::Agent::config_builder().build();
        resolver.resolve(uri, &config, NextTimeout::default()).unwrap()[0].to_string()
    }

    #[test]
    fn s5_old_address_is_used_while_dns_fails() {
        let (resolver, uri) = resolver_with_stale_entry("kubernetes.invalid");
        assert_eq!(resolve(&resolver, &uri), "192.0.2.1:443");
    }

    #[test]
    fn s5_old_address_is_renewed() {
        let (resolver, uri) = resolver_with_stale_entry("127.0.0.1");
        let deadline = Instant::now() + Duration::from_secs(30);
        while resolve(&resolver, &uri) != "127.0.0.1:443" {
            assert!(Instant::now() < deadline, "it is renewed");
            std::thread::yield_now();
        }
    }
}

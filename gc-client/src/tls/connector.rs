//! TLS, and everything that uses the unstable API of ureq (`ureq::unversioned`).
//!
//! ureq's own TLS connector cannot check the server's certificate against a name other than the URL's host, as
//! `tls-server-name` in a kubeconfig requires, and it panics if rustls refuses the client certificate.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig, ClientConnection, StreamOwned};
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{
    Buffers, ConnectProxyConnector, ConnectionDetails, Connector, Either, LazyBuffers, NextTimeout,
    SocksConnector, TcpConnector, Transport, TransportAdapter,
};

use crate::tls::certificates::{SUPPORTED_KEYS, UnsupportedKey, explain_validity};
use crate::tls::connection_budget::ConnectionBudget;
use crate::tls::hedge::HedgedConnector;
use crate::tls::keep_alive::KeepAlive;

/// The name by which log filters select the lines of this module.
const LOG_TARGET: &str = "gc_client::tls";

/// Builds a connection pool with support for proxies and TLS.
pub(crate) fn agent(
    config: ureq::config::Config,
    connector: TlsConnector,
    resolver: CachingResolver,
) -> ureq::Agent {
    ureq::Agent::with_parts(config, chain(connector, resolver.clone()), resolver)
}

/// Opens connections through the proxy, if there is one, and wraps them in TLS.
pub(crate) fn chain(connector: TlsConnector, resolver: CachingResolver) -> impl Connector {
    let budget = Arc::clone(&connector.budget);
    let chain =
        ().chain(SocksConnector::default())
            .chain(ConnectProxyConnector::default())
            .chain(TcpConnector::default())
            .chain(connector);
    HedgedConnector { connector: Arc::new(chain), resolver, budget }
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
                    log::warn!(target: LOG_TARGET, "cannot resolve {host}: {}; continuing with its old address", explain(&error));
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
    /// Shared by all connection pools of the client.
    pub(crate) budget: Arc<ConnectionBudget>,
    /// Whether the connections carry watches or pings, which are numerous and idle most of the time.
    pub(crate) is_watch: bool,
    /// The size of the buffer for requests, which must hold the longest header.
    pub(crate) output_bytes: usize,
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
    ServerName::try_from(crate::settings::proxy::without_brackets(host).to_owned()).ok()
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
        log::trace!(target: LOG_TARGET, "opened a TLS connection with handshake {:?}", conn.handshake_kind());
        let stream = StreamOwned { conn, sock };
        let (is_watch, output_bytes) = (self.is_watch, self.output_bytes);
        let buffers = plaintext_buffers(is_watch, output_bytes);
        let keep_alive = KeepAlive::new(Instant::now());
        Ok(Some(Either::B(TlsTransport {
            buffers,
            is_watch,
            output_bytes,
            unsent: Vec::new(),
            keep_alive,
            received_at: Instant::now(),
            stream,
        })))
    }
}

/// The minimum size of a buffer for unencrypted HTTP data. An input buffer must hold all headers of a response. An
/// output buffer must hold the longest header of a request, which is the one with the token.
pub(crate) const PLAINTEXT_BYTES: usize = 8 << 10;

/// Buffers for the decrypted content of a connection. They take no memory before they are used.
fn plaintext_buffers(is_watch: bool, output_bytes: usize) -> LazyBuffers {
    // A watch allocates new buffers for each event, so its input buffer has the minimum size. Other connections get
    // room for a whole TLS record.
    LazyBuffers::new(if is_watch { PLAINTEXT_BYTES } else { RECORD_BYTES }, output_bytes)
}

/// A connection that has just delivered a response is taken to be open. ureq asks before and after each request, and a
/// test of the socket takes three system calls. A server can close a connection right after that test too.
const FRESH_FOR: Duration = Duration::from_millis(5);

pub(crate) struct TlsTransport {
    buffers: LazyBuffers,
    is_watch: bool,
    output_bytes: usize,
    /// ureq writes the headers and the body of a request separately. This buffer collects them until ureq waits for the
    /// response, so that a small request is sent as one TLS record.
    unsent: Vec<u8>,
    keep_alive: KeepAlive,
    received_at: Instant,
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
        // TLS 1.2 has no key updates, and refuses this.
        if self.keep_alive.take_due(Instant::now()) && self.stream.conn.refresh_traffic_keys().is_ok() {
            self.stream.flush()?;
        }
        // A watch frees its buffers before it blocks, because hundreds of watches are idle most of the time. Other
        // connections keep their buffers, which saves allocating them for each response.
        let has_input =
            !self.buffers.input().is_empty() || self.stream.sock.get_mut().buffers().can_use_input();
        if self.is_watch && !has_input {
            self.buffers = plaintext_buffers(self.is_watch, self.output_bytes);
        }
        self.decrypt()?;
        let amount = self.stream.read(self.buffers.input_append_buf())?;
        self.buffers.input_appended(amount);
        self.received_at = Instant::now();
        self.keep_alive.received(self.received_at);
        Ok(amount > 0)
    }

    fn is_open(&mut self) -> bool {
        // Do not reuse a connection with unread data, which would be mistaken for the next response.
        let is_quiet = self.stream.conn.wants_read() && self.buffers.input().is_empty();
        let transport = self.stream.sock.get_mut();
        let is_fresh = self.received_at.elapsed() < FRESH_FOR;
        is_quiet && transport.buffers().input().is_empty() && (is_fresh || transport.is_open())
    }

    fn is_tls(&self) -> bool {
        true
    }
}

impl TlsTransport {
    fn send(&mut self, timeout: NextTimeout) -> Result<(), ureq::Error> {
        let unsent = std::mem::take(&mut self.unsent);
        if !unsent.is_empty() {
            self.keep_alive = KeepAlive::new(Instant::now());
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

/// The `cause` of an [`Error::Transport`](crate::Error::Transport) if nothing listens at the server's address.
pub const CONNECTION_REFUSED: &str = "connection refused";

/// Describes why a request failed, and how to fix it if the configuration is the cause.
pub(crate) fn explain(error: &ureq::Error) -> String {
    if let Some(tls) = tls_error(error) {
        return explain_tls(tls);
    }
    match error {
        ureq::Error::Io(error) => match error.kind() {
            io::ErrorKind::ConnectionRefused => CONNECTION_REFUSED.to_owned(),
            io::ErrorKind::UnexpectedEof => {
                "the server closed the connection before the answer was complete".to_owned()
            }
            _ => error.to_string(),
        },
        ureq::Error::Timeout(ureq::Timeout::Global) => "it took longer than --request-timeout".to_owned(),
        ureq::Error::Timeout(phase) => format!("timed out ({phase})"),
        // Match the message, because ureq's parser has no public error type.
        ureq::Error::Protocol(error) if error.to_string().contains("output too small") => {
            "the URL is longer than 8 KiB; use a shorter name or selector".to_owned()
        }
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
        rustls::Error::InvalidCertificate(CertificateError::Other(other))
            if other.0.is::<UnsupportedKey>() =>
        {
            return format!("TLS: {}; use {SUPPORTED_KEYS}", other.0);
        }
        // A server whose key is not supported ends the handshake before it shows its certificate.
        rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) => {
            return format!(
                "TLS: the server has refused the handshake, probably because its key is ML-DSA or ECDSA P-521; use {SUPPORTED_KEYS}"
            );
        }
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
            return "TLS: the server uses the certificate of an authority, and it is not the configured one; if you trust it, \
                    set certificate-authority to this certificate"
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

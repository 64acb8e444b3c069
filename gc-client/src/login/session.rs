//! Holds the client's connection pools and credentials, and replaces them when tokens or certificates are rotated.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use ureq::config::AutoHeaderValue;
use ureq::http::{HeaderName, HeaderValue};

use crate::Error;
use crate::limits::gate::Gate;
use crate::limits::handshakes::Limited;
use crate::limits::options::Options;
use crate::login::auth::Auth;
use crate::login::config::Config;
use crate::login::credential::Credential;
use crate::settings::error::{ConfigError, Location};
use crate::tls::certificates;
use crate::tls::connection_budget::ConnectionBudget;
use crate::tls::connector::{self, CachingResolver, PLAINTEXT_BYTES, TlsConnector};
use crate::tls::pem::Material;

/// The name by which log filters select the lines of this module.
const LOG_TARGET: &str = "gc_client::session";

/// How often token and certificate files are read again. Kubernetes rotates a projected service account token at least
/// two minutes before it expires, so the client picks up the new token in time.
const FILE_RELOAD_INTERVAL: Duration = Duration::from_secs(60);

/// The minimum time between two renewals of rejected credentials. Without it, twenty workers that receive a 401 could
/// run the exec plugin twenty times. It is also the delay before a failed plugin may run again.
const REFRESH_PAUSE: Duration = Duration::from_secs(5);

// Each phase of a request has its own timeout. An overall deadline would end watches early.

/// The timeout for opening a connection, unless `Options::response_timeout` is shorter.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The same for pings. It is short, because the next ping waits meanwhile.
const PING_CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for sending the headers of a request, and separately for sending its body.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

/// How long an idle connection is kept. It is below the API server's idle timeout of 90 s, so that a request does not
/// race with the server closing the connection, and below the 50 or 60 s after which a load balancer may forget it.
const IDLE_TIMEOUT: Duration = Duration::from_secs(45);

/// The socket buffer sizes (input, output) for watches that use TLS and no proxy. They are small, because a client has
/// hundreds of watches.
const WATCH_SOCKET_BYTES: (usize, usize) = (3 << 10, 512);
/// The socket buffer sizes (input, output) for lists that use TLS and no proxy. The input buffer holds a whole TLS
/// record, which is affordable because few lists are read at once.
const LIST_SOCKET_BYTES: (usize, usize) = (32 << 10, 1 << 10);

/// The maximum number of idle connections in the pool for lists, and in the pool for watches. Few lists are read at
/// once (see [`gate`](crate::limits::gate)), and each connection uses 50 KB.
const IDLE_STREAMS_MAX: usize = 4;
/// The same for the one pool of a command. The largest burst is a watch of each resource, and its connections are open at
/// once anyway.
const COMMAND_IDLE_MAX: usize = 192;

/// The size limit for response headers. It must be less than `PLAINTEXT_BYTES`, the minimum size of the buffer that
/// holds them, because ureq mistakes a full buffer for a closed connection.
const RESPONSE_HEAD_BYTES_MAX: usize = PLAINTEXT_BYTES - 1;

/// The number of connections for pings. If a balancer chooses at random, a given server gets none of them in 0.4 % of
/// the cases with two servers, and in 4 % with three.
pub(crate) const PING_CONNECTIONS: usize = 8;

/// The connection pools. For a command, `api`, `list`, `watch` and `probe` are the same pool, because a new connection
/// costs two round trips.
pub(crate) struct Agents {
    /// For all requests except lists, watches and probes.
    pub(crate) api: ureq::Agent,
    pub(crate) list: ureq::Agent,
    pub(crate) watch: ureq::Agent,
    /// For [`probe`](crate::Client::probe), which needs a connection that no other request uses.
    pub(crate) probe: ureq::Agent,
    /// For [`ping_connections`](crate::Client::ping_connections). Each keeps one connection.
    pub(crate) pings: [ureq::Agent; PING_CONNECTIONS],
    /// For pings that need a new connection.
    pub(crate) unpooled: ureq::Agent,
    /// For [`upgrade`](crate::Client::upgrade), whose connections are in no pool.
    pub(crate) connector: TlsConnector,
    /// The size of each connection's buffer for requests.
    output_bytes: usize,
}

impl Agents {
    /// Closes every connection; requests on them fail at once.
    fn shut_down(&self) {
        let others = [&self.api, &self.list, &self.watch, &self.probe, &self.unpooled];
        for agent in self.pings.iter().chain(others) {
            agent.clone().shutdown();
        }
    }
}

/// The `Authorization` header and the impersonation headers.
type Headers = Arc<[(HeaderName, HeaderValue)]>;

/// The connections and headers for a request.
#[derive(Clone)]
pub(crate) struct Snapshot {
    pub(crate) agents: Arc<Agents>,
    pub(crate) headers: Headers,
    /// Incremented when credentials or certificates change. After a 401, `refresh` uses it to tell whether another
    /// thread has already renewed the credentials.
    pub(crate) generation: u64,
}

pub(crate) struct Session {
    config: Config,
    options: Options,
    /// The DNS cache outlives the connection pools, because DNS may be down when they are rebuilt.
    pub(crate) resolver: CachingResolver,
    /// It outlives the connection pools too, because all connections are opened again after they are replaced.
    budget: Arc<ConnectionBudget>,
    state: Mutex<State>,
}

struct State {
    current: Snapshot,
    material: Material,
    /// The credential in use, from the kubeconfig, the token file or the exec plugin.
    credential: Credential,
    files_read_at: Instant,
    /// When credentials were last renewed after a refused request.
    refreshed_at: Option<Instant>,
    /// The time and the error of the exec plugin's last run, if that run failed.
    failure: Option<(Instant, Error)>,
    /// Connection pools that were replaced when certificates changed. Their lists and watches stay open, so `shut_down`
    /// and `reconnect` must close these pools too.
    retired: Vec<Weak<Agents>>,
}

impl Session {
    pub(crate) fn new(config: &Config, options: &Options) -> Result<Session, ConfigError> {
        // ureq panics if the user agent is not a valid header.
        HeaderValue::from_str(&options.user_agent).map_err(|_| {
            let location = Location::new("the client's options", "user_agent");
            location.error("an HTTP header cannot contain it", "use visible ASCII characters only")
        })?;
        let material = config.tls.read()?;
        let credential = config.auth.read()?;
        let headers = headers(config, &credential)?;
        let resolver = CachingResolver::default();
        let limited = if config.is_command { Limited::OnlyHedges } else { Limited::All };
        let budget = Arc::new(ConnectionBudget::new(config.server(), limited));
        let agents = Arc::new(build_agents(config, options, &resolver, &budget, &material, &headers)?);
        let state = State {
            current: Snapshot { agents, headers, generation: 0 },
            material,
            credential,
            files_read_at: Instant::now(),
            refreshed_at: None,
            failure: None,
            retired: Vec::new(),
        };
        Ok(Session {
            config: config.clone(),
            options: options.clone(),
            resolver,
            budget,
            state: Mutex::new(state),
        })
    }

    /// Returns the connections and headers for the next request, after renewing them if necessary.
    ///
    /// The exec plugin runs while the session is locked, since all requests need its result. The plugin is killed when
    /// the client shuts down.
    pub(crate) fn current(&self, gate: &Gate) -> Result<Snapshot, Error> {
        let mut state = self.lock();
        let now = Instant::now();
        if state.credential.is_stale() {
            self.run_plugin(&mut state, gate, now)?;
        }
        if now.saturating_duration_since(state.files_read_at) >= FILE_RELOAD_INTERVAL {
            self.reread_files(&mut state, now);
        }
        if gate.is_closed() { Err(Error::ShutDown) } else { Ok(state.current.clone()) }
    }

    /// Renews the credentials and certificates after a request that used `generation` failed with a 401 or an untrusted
    /// certificate. Returns true if a newer generation is available.
    pub(crate) fn refresh(&self, gate: &Gate, generation: u64) -> Result<bool, Error> {
        let mut state = self.lock();
        let now = Instant::now();
        let too_soon = state.refreshed_at.is_some_and(|at| is_recent(at, now));
        if state.current.generation == generation && !too_soon {
            state.refreshed_at = Some(now);
            self.run_plugin(&mut state, gate, now)?;
            self.reread_files(&mut state, now);
        }
        Ok(state.current.generation != generation)
    }

    /// Closes every connection; requests on them fail at once.
    pub(crate) fn shut_down(&self) {
        let state = self.lock();
        let retired = state.retired.iter().filter_map(Weak::upgrade);
        for agents in retired.chain([state.current.agents.clone()]) {
            agents.shut_down();
        }
    }

    pub(crate) fn certificate_expiry(&self) -> Option<jiff::Timestamp> {
        if !matches!(self.config.auth, Auth::None) {
            return None;
        }
        let state = self.lock();
        let (chain, _) = state.material.identity.as_ref()?;
        certificates::expiry(chain)
    }

    /// Returns a snapshot with the current credentials and new, empty connection pools. A request that uses it has to
    /// open a new connection.
    pub(crate) fn unconnected(&self) -> Result<Snapshot, Error> {
        let state = self.lock();
        let agents = self.build_agents(&state.material, &state.current.headers)?;
        Ok(Snapshot { agents: Arc::new(agents), ..state.current.clone() })
    }

    /// Switches to the connection pools of `new`, and closes all older connections.
    pub(crate) fn reconnect(&self, new: &Snapshot) {
        let mut state = self.lock();
        // Keep the current pools if the credentials or certificates have changed since `new` was created.
        if state.current.generation == new.generation {
            let old = std::mem::replace(&mut state.current.agents, new.agents.clone());
            state.retired.push(Arc::downgrade(&old));
        }
        for agents in state.retired.drain(..).filter_map(|agents| agents.upgrade()) {
            agents.shut_down();
        }
    }

    /// Runs the exec plugin, if there is one. Within `REFRESH_PAUSE` of a failed run, returns that run's error instead.
    fn run_plugin(&self, state: &mut State, gate: &Gate, now: Instant) -> Result<(), Error> {
        let Auth::Exec(plugin) = &self.config.auth else { return Ok(()) };
        if let Some((_, failure)) = state.failure.as_ref().filter(|(at, _)| is_recent(*at, now)) {
            return Err(failure.clone());
        }
        let outcome = plugin.run(gate).and_then(|credential| self.adopt(state, credential));
        state.failure = outcome.as_ref().err().map(|error| (Instant::now(), error.clone()));
        outcome
    }

    /// Reloads the token and certificate files. If they are missing or invalid, for example in the middle of a
    /// rotation, the old credentials stay in use.
    fn reread_files(&self, state: &mut State, now: Instant) {
        state.files_read_at = now;
        let credential = match &self.config.auth {
            Auth::Exec(_) => Ok(state.credential.clone()),
            auth => auth.read().map_err(Error::from),
        };
        let outcome = credential.and_then(|credential| self.adopt(state, credential));
        if let Err(cause) = outcome {
            log::warn!(target: LOG_TARGET, "cannot renew the credentials: {cause}; continuing with the old ones");
        }
    }

    /// Switches to `credential` and rereads the certificate files. If the certificates have changed, or the token no
    /// longer fits into the buffers, also replaces the connection pools.
    fn adopt(&self, state: &mut State, credential: Credential) -> Result<(), Error> {
        let mut material = self.config.tls.read()?;
        if credential.identity.is_some() {
            material.identity.clone_from(&credential.identity);
        }
        let headers = headers(&self.config, &credential)?;
        let mut next = Snapshot { headers, ..state.current.clone() };
        if material != state.material || state.current.agents.output_bytes < output_bytes(&next.headers) {
            next.agents = Arc::new(self.build_agents(&material, &next.headers)?);
            state.retired.retain(|agents| agents.strong_count() > 0);
            state.retired.push(Arc::downgrade(&state.current.agents));
        }
        if material != state.material || next.headers != state.current.headers {
            next.generation += 1;
        }
        state.current = next;
        state.material = material;
        state.credential = credential;
        Ok(())
    }

    fn build_agents(&self, material: &Material, headers: &Headers) -> Result<Agents, ConfigError> {
        build_agents(&self.config, &self.options, &self.resolver, &self.budget, material, headers)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_recent(at: Instant, now: Instant) -> bool {
    now.saturating_duration_since(at) < REFRESH_PAUSE
}

fn headers(config: &Config, credential: &Credential) -> Result<Headers, ConfigError> {
    let mut headers = Vec::new();
    if let Some(authorization) = &credential.authorization {
        let mut value = HeaderValue::from_bytes(authorization.reveal()).map_err(|_| {
            let fix = "write the token on one line, without control characters";
            config.auth.location().error("an HTTP header cannot contain the token", fix)
        })?;
        value.set_sensitive(true);
        headers.push((ureq::http::header::AUTHORIZATION, value));
    }
    headers.extend(config.impersonate.iter().cloned());
    Ok(headers.into())
}

/// The size of the buffer for requests. ureq writes each header in one piece, and a token with many groups can have
/// tens of kilobytes.
fn output_bytes(headers: &Headers) -> usize {
    let lengths = headers.iter().map(|(name, value)| name.as_str().len() + value.len() + ": \r\n\r\n".len());
    lengths.max().unwrap_or(1).next_multiple_of(PLAINTEXT_BYTES)
}

fn build_agents(
    config: &Config,
    options: &Options,
    resolver: &CachingResolver,
    budget: &Arc<ConnectionBudget>,
    material: &Material,
    headers: &Headers,
) -> Result<Agents, ConfigError> {
    let output_bytes = output_bytes(headers);
    let socket_bytes = (PLAINTEXT_BYTES, output_bytes);
    let proxy = config.proxy()?;
    let connector = TlsConnector {
        config: certificates::client_config(&config.tls, material, proxy.as_ref())?,
        server_host: config.server_host.clone(),
        server_name: config.tls.server_name.clone(),
        budget: Arc::clone(budget),
        is_watch: false,
        output_bytes,
    };
    let watch_connector = TlsConnector { is_watch: true, ..connector.clone() };
    let agent =
        |connector: &TlsConnector, (input_bytes, output_bytes), idle_max, connect_timeout: Duration| {
            let config = ureq::Agent::config_builder()
                .http_status_as_error(false)
                .max_redirects(0)
                .max_redirects_will_error(false)
                .proxy(proxy.clone())
                .user_agent(&options.user_agent)
                .accept_encoding(if config.asks_for_gzip { "gzip".into() } else { AutoHeaderValue::None })
                .no_delay(true)
                .timeout_global(config.request_timeout)
                .timeout_connect(Some(connect_timeout.min(options.response_timeout)))
                .timeout_send_request(Some(SEND_TIMEOUT))
                .timeout_send_body(Some(SEND_TIMEOUT))
                .timeout_per_write(Some(SEND_TIMEOUT))
                .max_idle_age(IDLE_TIMEOUT)
                .max_response_header_size(RESPONSE_HEAD_BYTES_MAX)
                .input_buffer_size(input_bytes)
                .output_buffer_size(output_bytes)
                .max_idle_connections(idle_max)
                .max_idle_connections_per_host(idle_max);
            connector::agent(config.build(), connector.clone(), resolver.clone())
        };
    // The small socket buffers for lists and watches work only on direct TLS connections. Without TLS or with a proxy,
    // the socket buffers must be large enough for the HTTP headers.
    let is_direct_tls = !config.tls.is_plain && proxy.is_none();
    // The next list or watch soon reuses an idle connection, so a small pool is enough.
    let streams = |connector, bytes| {
        agent(connector, if is_direct_tls { bytes } else { socket_bytes }, IDLE_STREAMS_MAX, CONNECT_TIMEOUT)
    };
    let command_bytes = (LIST_SOCKET_BYTES.0, output_bytes);
    let shared =
        config.is_command.then(|| agent(&connector, command_bytes, COMMAND_IDLE_MAX, CONNECT_TIMEOUT));
    let api_idle_max = options.max_in_flight.max(1);
    Ok(Agents {
        api: shared.clone().unwrap_or_else(|| agent(&connector, socket_bytes, api_idle_max, CONNECT_TIMEOUT)),
        list: shared.clone().unwrap_or_else(|| streams(&connector, LIST_SOCKET_BYTES)),
        watch: shared.clone().unwrap_or_else(|| streams(&watch_connector, WATCH_SOCKET_BYTES)),
        probe: shared.unwrap_or_else(|| agent(&connector, socket_bytes, 1, CONNECT_TIMEOUT)),
        pings: std::array::from_fn(|_| agent(&watch_connector, socket_bytes, 1, PING_CONNECT_TIMEOUT)),
        unpooled: agent(&watch_connector, socket_bytes, 0, PING_CONNECT_TIMEOUT),
        connector,
        output_bytes,
    })
}

/// Warns about insecure settings. Called once per client.
pub(crate) fn warn_of_risks(config: &Config) {
    // kubectl does not repeat this warning with each command either.
    if config.tls.insecure && !config.is_command {
        log::warn!(target: LOG_TARGET, "{}: insecure-skip-tls-verify is set: the server is not authenticated", config.server());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Backdates the last read of the token file by `ago`, then returns the session's `Authorization` header.
    fn header_after(session: &Session, ago: Duration) -> String {
        if let Some(then) = Instant::now().checked_sub(ago) {
            session.lock().files_read_at = then;
        }
        let current = session.current(&Gate::new(1, 0.0, 0)).unwrap();
        current.headers.iter().map(|(_, value)| value.to_str().unwrap()).collect()
    }

    #[test]
    fn r1_token_files_are_reread_every_minute() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("token");
        std::fs::write(&path, "old").unwrap();
        let location = Location::new("test", "token");
        let mut config = Config::plain("http://127.0.0.1:1");
        config.auth = Auth::TokenFile { path: path.clone(), location };
        let session = Session::new(&config, &Options::default()).unwrap();
        std::fs::write(&path, "new").unwrap();
        assert_eq!(header_after(&session, Duration::from_secs(1)), "Bearer old");
        assert_eq!(header_after(&session, FILE_RELOAD_INTERVAL), "Bearer new");
        // While the file is empty or missing, as after a failed rotation, the last token stays in use.
        std::fs::write(&path, "").unwrap();
        assert_eq!(header_after(&session, FILE_RELOAD_INTERVAL), "Bearer new");
        std::fs::remove_file(&path).unwrap();
        assert_eq!(header_after(&session, FILE_RELOAD_INTERVAL), "Bearer new");
    }

    #[test]
    fn r7_invalid_user_agent_is_an_error() {
        let options = Options { user_agent: "a\nb".into(), ..Options::default() };
        let error = Session::new(&Config::plain("http://127.0.0.1:1"), &options).err().unwrap().to_string();
        assert!(error.starts_with("the client's options: user_agent: "), "{error}");
    }
}

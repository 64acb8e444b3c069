//! Starts the controllers, the HTTP server and the event recorder, and stops them.

use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use gc_client::{Client, Config, Options};
use gc_controllers::{
    Context, ControllerState, Controllers, Election, Leadership, Settings, THREADS_STOP_WITHIN, open_files,
    run_event_loop,
};
use gc_serve::{
    Access, Certificate, Files, Guard, Pages, Port, SECURE_CONNECTIONS_MAX, Security, Server, TlsSettings,
};
use gc_telemetry::FLUSH_WITHIN;
use gc_telemetry::deletion_log::DeletionLog;
use gc_telemetry::events::Recorder;
use gc_telemetry::health::Health;
use gc_telemetry::metrics::Metrics;
use gc_telemetry::observer::Event;
use log::{info, warn};
use serde_json::json;

use crate::error::Error;
use crate::extras::{self, Extras, PageInputs};
use crate::features::Feature;
use crate::flags::{Controller, Flags};
use crate::settings::settings;
use crate::{COMMIT, config_file, reload, safeguards};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The number of in-flight requests that the client allows per garbage collector worker. The delete queue has this many
/// threads for each, and their writes leave an eighth of these requests to other resources.
const IN_FLIGHT_PER_WORKER: usize = 2;

/// The timeout for releasing the Lease at shutdown, in addition to the unused part of [`THREADS_STOP_WITHIN`].
const RELEASE_WITHIN: Duration = Duration::from_millis(500);
/// How long the main thread waits for [`daemon`] to return after a signal. The process must exit within 5 s, even
/// if a thread hangs, for example on an unresponsive file system. The rest of the 5 s is for flushing the log, which
/// takes up to 0.3 s.
pub const STOP_WITHIN: Duration = Duration::from_millis(4_600);
// Even if a thread hangs, there must be time to release the Lease, and to flush the journal and the recording.
const _: () = assert!(
    THREADS_STOP_WITHIN.as_millis() + RELEASE_WITHIN.as_millis() + 2 * FLUSH_WITHIN.as_millis()
        < STOP_WITHIN.as_millis()
);

/// [`STOP_WITHIN`], plus the time that a leader may need before it for the last sweep of the orphan record.
pub fn stop_timeout(flags: &Flags) -> Duration {
    if flags.lease().is_some() { STOP_WITHIN + gc_controllers::LAST_SWEEP_WITHIN } else { STOP_WITHIN }
}

/// Runs the controllers until `stop` receives a message or is disconnected, then stops within [`stop_timeout`].
///
/// # Errors
/// A one-line message that says what to do: the configuration or the address is invalid, or a required thread could not
/// be started or has ended. Temporary errors, such as an API server that is down, are logged and retried.
pub fn daemon(flags: &Flags, stop: &Receiver<()>) -> Result<(), String> {
    daemon_with_health(flags, stop, &drop).map(drop)
}

/// Like [`daemon`], and returns the exit code for the verdict of a dry run. `on_start` receives the state behind
/// `/livez` and `/readyz`, once the flags, the files and the ports are accepted.
///
/// # Errors
/// As [`daemon`].
pub fn daemon_with_health(
    flags: &Flags,
    stop: &Receiver<()>,
    on_start: &dyn Fn(Arc<Health>),
) -> Result<Option<u8>, String> {
    run_daemon(flags, Host::Daemon, stop, on_start).map_err(|error| error.to_string())
}

/// Like [`daemon`], for a test: connects with `config`, and ignores `--kubeconfig` and `--context`. `on_start` receives
/// the state behind `/readyz`, so that the caller can wait for readiness without an HTTP server.
///
/// # Errors
/// As [`daemon`].
pub fn embedded(
    flags: &Flags,
    config: &Config,
    stop: &Receiver<()>,
    on_start: &dyn Fn(Arc<Health>),
) -> Result<(), String> {
    run_daemon(flags, Host::Test(config), stop, on_start).map(drop).map_err(|error| error.to_string())
}

/// The dry run behind `kubectl gc ui`. It runs only the garbage collector, and changes nothing.
pub struct Observer {
    /// The connection to the API server.
    pub config: Config,
    /// Where the pages are served.
    pub address: SocketAddr,
    /// Who may read them.
    pub guard: Guard,
    /// The resources that are not watched. Unlike `--gc-ignored-resources`, they may include definitions, which only a
    /// collector that deletes needs.
    pub ignored_resources: Vec<String>,
}

impl Observer {
    /// Runs until `stop` receives a message or is disconnected.
    ///
    /// # Errors
    /// As [`daemon`].
    pub fn run(&self, stop: &Receiver<()>) -> Result<(), String> {
        run_daemon(&self.flags()?, Host::Plugin(self), stop, &drop)
            .map(drop)
            .map_err(|error| error.to_string())
    }

    fn flags(&self) -> Result<Flags, String> {
        // Only the parser knows the defaults.
        let mut flags = Flags::from_args(["gc-daemon"]).map_err(|exit| exit.text)?;
        flags.dry_run = true;
        flags.metrics_bind_address = Some(self.address);
        flags.gc_ignored_resources.clone_from(&self.ignored_resources);
        // The pages show these values.
        flags.values.extend([
            ("dry-run".into(), "true".into()),
            ("metrics-bind-address".into(), self.address.to_string()),
            ("gc-ignored-resources".into(), self.ignored_resources.join(",")),
        ]);
        Ok(flags)
    }
}

/// The program in whose process the controllers run.
#[derive(Clone, Copy)]
enum Host<'a> {
    Daemon,
    Test(&'a Config),
    Plugin(&'a Observer),
}

fn run_daemon(
    flags: &Flags,
    host: Host<'_>,
    stop: &Receiver<()>,
    on_start: &dyn Fn(Arc<Health>),
) -> Result<Option<u8>, Error> {
    flags.warnings.iter().for_each(|line| warn!("{line}"));
    let settings = settings(flags)?;
    let options = client_options(flags, &settings);
    let secure_connections = if flags.secure_port == 0 { 0 } else { SECURE_CONNECTIONS_MAX };
    let watches_max =
        open_files::watches_max(open_files::limit(), options.max_in_flight + secure_connections)
            .map_err(Error::Controllers)?;
    let config = match host {
        Host::Daemon => {
            Config::load(flags.kubeconfig.as_deref(), flags.context.as_deref()).map_err(Error::Client)?
        }
        Host::Test(config) | Host::Plugin(Observer { config, .. }) => config.clone(),
    };
    let mut client = Client::new(&config, &options).map_err(Error::Client)?;
    if flags.dry_run {
        // The observer's role lacks the verb `get`, which for `*` would include pods/exec and nodes/proxy.
        client = client.listing_if_get_is_forbidden();
    } else {
        client = client.checking_cached_reads();
    }
    let (state, mut sources) = ControllerState::new(&settings);
    sources.health.state().is_collector_off = !settings.collects_garbage;
    if flags.dry_run {
        sources.health.set_dry_run();
    }
    let extras = Extras::new(flags, &sources)?;
    sources.reporters = extras.reporters();
    let metrics = Arc::new(Metrics::new(sources.clone()));
    metrics.add_client(config.server(), client.request_counts());
    let commit = if COMMIT.is_empty() { "unknown" } else { COMMIT };
    metrics.set_build(VERSION, commit);
    let values = Arc::new(flags.values.clone().into());
    let is_in_plugin = matches!(host, Host::Plugin(_));
    let inputs =
        PageInputs { sources: &sources, values: &values, config: &config, client: &client, is_in_plugin };
    let routes = extras.routes(flags, inputs);
    let pages = Pages::new(sources.clone(), metrics.clone(), flags.lease(), values, config_file::with_flags)
        .of_commit(commit)
        .with_parts(routes);
    let safeguards = &sources.safeguards;
    safeguards.update(safeguards::values(flags));
    let (reloads, _stop_reloads) =
        reload::start(flags, pages.flags.clone(), metrics.clone(), safeguards.clone())?;
    let secure_server = serve_securely(flags, &pages, &config, &options)?;
    let server = serve(flags, host, pages)?;
    let election = flags
        .lease()
        .map(|lease| Election::start(&config, &options, lease, flags.timing(), safeguards.clone()));
    let election = election.transpose().map_err(Error::Controllers)?;
    election.iter().for_each(|it| metrics.add_client(config.server(), it.request_counts.clone()));
    let leadership = election
        .as_ref()
        .map_or_else(|| Arc::new(Leadership::without_election()), |it| it.leadership.clone());
    let writer = (!flags.dry_run).then(|| gc_controllers::leader_writer(&client, &leadership));
    let writer = writer.map(|writer| writer.limited_to(flags.namespace_filter()));
    let recorder = Recorder::start(writer.clone(), metrics.clone()).map_err(Error::Thread)?;
    let context = Arc::new(Context {
        settings,
        client,
        writer,
        metrics,
        recorder,
        deletion_log: DeletionLog::default(),
        observers: extras.observers(),
        leadership,
        is_stopping: AtomicBool::new(false),
    });
    log_start(flags, &config);
    let mut controllers = Controllers::start(&context).map_err(Error::Controllers)?;
    extras.start_controllers(flags, &context, &mut controllers)?;
    let stop = &extras.with_timer(flags, stop)?;
    on_start(sources.health.clone());
    let outcome =
        run_event_loop(state, context.clone(), watches_max, &reloads, controllers, election.as_ref(), stop);
    if let Some(election) = election {
        // This instance has stopped writing, so release the Lease for another instance.
        let stop_began = context.leadership.stopping_since().unwrap_or_else(Instant::now);
        let deadline = (stop_began + THREADS_STOP_WITHIN).max(Instant::now()) + RELEASE_WITHIN;
        gc_threads::join_within(vec![election.stop()], deadline);
    }
    context.deletion_log.flush(&context.observers);
    context.observers.notify(&Event::Stopped);
    // The user of `kubectl gc ui` has not asked for a dry run.
    let exit_code = if is_in_plugin { None } else { extras.log_verdict() };
    drop((server, secure_server));
    outcome.map(|()| exit_code).map_err(Error::Controllers)
}

fn log_start(flags: &Flags, config: &Config) {
    let proxy = config.proxy_place().map(|place| format!(" through the proxy {place}")).unwrap_or_default();
    let mut names: Vec<&str> = Controller::ALL.iter().filter(|c| flags.runs(**c)).map(|c| c.name()).collect();
    names.extend(flags.trash.keep_volumes_for.map(|_| "the trash for volumes"));
    names.extend(flags.trash.trash_dir.as_ref().map(|_| "the trash for objects"));
    info!("gc-daemon {VERSION} runs {} against {}{proxy}", names.join(", "), config.server());
    if let Some(names) = Feature::missing_names() {
        info!("this build lacks the features {names}, and their metrics");
    }
    if !flags.namespaces.is_empty() {
        info!("only objects in these namespaces are changed (--namespaces): {}", flags.namespaces.join(", "));
    }
    if flags.dry_run {
        info!("this is a dry run: nothing is changed, and no deletion is stopped");
    }
}

fn client_options(flags: &Flags, settings: &Settings) -> Options {
    let mut max_in_flight = flags.concurrent_gc_syncs * IN_FLIGHT_PER_WORKER;
    max_in_flight += open_files::for_slow_releases(open_files::limit(), flags.concurrent_gc_syncs);
    max_in_flight += settings.ttl.iter().map(|ttl| ttl.workers).sum::<usize>();
    max_in_flight += extras::requests_in_flight(flags);
    Options {
        max_in_flight,
        qps: flags.kube_api_qps,
        burst: match flags.kube_api_burst {
            0 => flags.kube_api_qps.ceil() as u32,
            burst => burst,
        },
        user_agent: format!("gc-daemon/{VERSION} garbage-collector"),
        ..Options::default()
    }
}

/// Starts the HTTPS server. Returns `None` if `--secure-port` is 0.
fn serve_securely(
    flags: &Flags,
    pages: &Pages,
    config: &Config,
    options: &Options,
) -> Result<Option<Server>, Error> {
    if flags.secure_port == 0 {
        return Ok(None);
    }
    let files = flags.tls_cert_file.clone().zip(flags.tls_private_key_file.clone());
    let files = files.map(|(certificate, key)| Files { certificate, key });
    let tls =
        TlsSettings { min_version: flags.tls_min_version, client_ca_file: flags.client_ca_file.clone() };
    let security = Security {
        certificate: Certificate::new(files, tls).map_err(Error::Certificate)?,
        access: Access::new(config, options).map_err(Error::Client)?,
    };
    pages.metrics.add_client(config.server(), security.access.request_counts());
    let address = SocketAddr::new(flags.bind_address, flags.secure_port);
    let server = Server::start(address, pages.clone(), Port::Secure(Box::new(security)))
        .map_err(|error| Error::Listen { flag: format!("--secure-port {}", flags.secure_port), error })?;
    info!("health and metrics are at https://{address}");
    Ok(Some(server))
}

fn serve(flags: &Flags, host: Host<'_>, pages: Pages) -> Result<Option<Server>, Error> {
    let Some(address) = flags.metrics_bind_address else {
        info!("--metrics-bind-address is off: no pages over plain HTTP");
        return Ok(None);
    };
    let failed = |error| Error::Listen { flag: format!("--metrics-bind-address {address}"), error };
    let guard = match host {
        Host::Plugin(observer) => observer.guard.clone(),
        Host::Daemon | Host::Test(_) => Guard::for_daemon().map_err(failed)?,
    };
    let server = Server::start(address, pages, Port::Plain(guard.clone())).map_err(failed)?;
    info!("health, metrics and the debug graph are at http://{}", server.local_addr);
    // The log names objects too, so whoever can read it may have the token.
    if !guard.is_open() {
        info!(
            "other users of this machine need a token: http://{}/?token={}",
            server.local_addr,
            guard.token()
        );
    }
    if address.port() == 0 {
        let line = json!({ "metricsBindAddress": server.local_addr, "token": guard.token() });
        // Ignore the error if standard output is closed: the address is also logged.
        let _ = writeln!(io::stdout(), "{line}");
    }
    Ok(Some(server))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r1_burst_is_the_rate_by_default() {
        let burst = |flags: &str| {
            let flags = Flags::from_args(std::iter::once("gc-daemon").chain(flags.split(' '))).unwrap();
            client_options(&flags, &settings(&flags).unwrap()).burst
        };
        assert_eq!(burst("--kube-api-qps=20"), 20);
        assert_eq!(burst("--kube-api-qps=0.5"), 1);
        assert_eq!(burst("--kube-api-qps=20 --kube-api-burst=50"), 50);
    }

    #[test]
    fn x8_observer_is_a_dry_run_of_the_collector() {
        let observer = Observer {
            config: Config::plain("http://127.0.0.1:1"),
            address: SocketAddr::from(([127, 0, 0, 1], 2)),
            guard: Guard::for_daemon().unwrap(),
            ignored_resources: vec!["nodes".into(), "secrets".into()],
        };
        let args = [
            "gc-daemon",
            "--dry-run",
            "--controllers=garbage-collector-controller",
            "--metrics-bind-address=127.0.0.1:2",
            "--gc-ignored-resources=nodes,secrets",
        ];
        assert_eq!(observer.flags().unwrap(), Flags::from_args(args).unwrap());
    }

    #[test]
    fn t2_finished_jobs_need_the_garbage_collector() {
        let problem = |controllers: &str| {
            let controllers = format!("--controllers={controllers}");
            let args = ["gc-daemon", "--gc-ignored-resources=pods,jobs.batch", &controllers];
            settings(&Flags::from_args(args).unwrap()).err().map(|error| error.to_string())
        };
        assert!(problem("*").unwrap().starts_with("--gc-ignored-resources jobs.batch: "));
        assert_eq!(problem("garbage-collector-controller"), None);
        assert_eq!(problem("ttl-after-finished-controller"), None, "another garbage collector may run");
    }
}

//! `kubectl gc ui`: opens gc-daemon's web UI. If no port can be forwarded to a gc-daemon in the cluster, the command
//! runs its own gc-daemon in-process, in dry-run mode (X8). It adds the past that `deleted` reads to either.

mod past;
mod why;

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender};
use gc_api::ObjectId;
use gc_client::{Config, Error};
use gc_daemon::daemon::Observer;
use gc_print::Renderer;
use gc_relay::PluginPages;
use gc_serve::Guard;
use serde_json::Value;

use crate::args::Ui;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView};
use crate::output::coverage::Coverage;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;

/// How often the command looks whether its gc-daemon has started or ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// If the in-process gc-daemon is silent for this long, the connection is closed.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The gc-daemon behind the page.
struct Backend {
    daemon: Daemon,
    /// Ends with the pod, or with the in-process gc-daemon.
    thread: JoinHandle<Result<(), Failure>>,
}

/// The port of the page.
struct Relay<'a> {
    listener: &'a TcpListener,
    guard: &'a Guard,
    pages: PluginPages,
}

impl Relay<'_> {
    fn start<S: Read + Write>(
        &self,
        connect: impl Fn() -> io::Result<S> + Clone + Send + 'static,
    ) -> Result<(), Failure> {
        gc_relay::relay(self.listener, self.guard, connect, &self.pages)
            .map_err(|error| Failure::new("cannot start a thread").because(error))
    }
}

/// A question of the page to the plugin.
struct PageRequest<Question> {
    question: Question,
    /// Receives the data, or the reason why that cannot be read.
    answer: Sender<Result<Value, String>>,
}

/// Opens the web UI. Blocks until the user interrupts the program, or until the pod is gone or the in-process
/// gc-daemon fails.
pub(crate) fn ui(
    cluster: &mut ClusterView,
    connection: &Connection,
    args: &Ui,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let config = connection.config()?;
    let context = config.context().to_owned();
    // The user can change the current context while the page is open, so its reads and commands name this one.
    let connection = &connection.pinned(&context);
    let renderer = connection.select_cluster(Renderer::new(out.style.program()));
    let style = Style { renderer, ..out.style.clone() };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port)).map_err(|error| {
        Failure::new(format!("--port {}", args.port)).because(error).hint("use a free port")
    })?;
    let guard = Guard::for_user().map_err(|error| Failure::new("cannot create a token").because(error))?;
    // The in-process gc-daemon stops when this function returns and drops `_stop`.
    let (_stop, stopped) = crossbeam_channel::bounded(0);
    let (pages, requests) = plugin_pages(connection, &style)?;
    let relay = Relay { listener: &listener, guard: &guard, pages };
    let backend = match PortForward::start(cluster, connection) {
        Ok(forward) => {
            out.lines("", &format!("Forwarding to {}.", forward.pod));
            forwarded(forward, &relay)?
        }
        Err(reason) => {
            out.lines("", &format!("Watching the cluster from this machine: {reason}."));
            let config = fit_to_permissions(cluster, config, out)?;
            in_process(cluster, config, &relay, stopped)?
        }
    };
    let address = listener.local_addr()?;
    let url = page(address, cluster, &context, guard.token());
    out.lines("", &format!("The page is at {url} until you press Ctrl-C."));
    out.print(cluster)?;
    if !args.no_browser {
        // Other users can read the browser's command line, so it gets the token only if there is no other way.
        let token = if guard.admits_own_user() { "" } else { guard.token() };
        open(&page(address, cluster, &context, token));
    }

    // Nobody looks at the terminal while the page searches the past.
    cluster.progress.turn_off();
    let mut earlier = past::Earlier::default();
    while !backend.thread.is_finished() {
        match requests.recv_timeout(POLL_INTERVAL) {
            Ok(PageRequest { question: (), answer }) => {
                // Definitions come and go while the page is open.
                let discovered = cluster.rediscover().map_err(Failure::from);
                let data = discovered
                    .and_then(|()| past::read(cluster, connection, &backend.daemon, &mut earlier, &style));
                // The browser may have closed the connection meanwhile.
                let _ = answer.send(data.map_err(|failure| failure.to_string()));
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    join(backend.thread)
}

/// Also returns the requests for the past, which the caller answers.
///
/// The past, the list of causes and single objects have one thread each. So a click does not wait for a search of the
/// whole cluster, and many tabs do not burden the cluster.
fn plugin_pages(
    connection: &Connection,
    style: &Style,
) -> Result<(PluginPages, Receiver<PageRequest<()>>), Failure> {
    let (past, past_requests) = crossbeam_channel::bounded(0);
    let lists = start_diagnoser("stuck", connection.clone(), style.clone())?;
    let objects = start_diagnoser("why", connection.clone(), style.clone())?;
    let renderer = style.renderer.clone();
    let pages = PluginPages {
        past: Arc::new(move || ask(&past, ())),
        why: Arc::new(move |asked| ask(if asked.name.is_empty() { &lists } else { &objects }, asked)),
        command: Arc::new(move |arguments| renderer.line(&gc_print::Command::plugin_with_quoted(arguments))),
    };
    Ok((pages, past_requests))
}

/// Starts a thread that answers requests for `/ui/why` until the process ends.
fn start_diagnoser(
    name: &str,
    connection: Connection,
    style: Style,
) -> Result<Sender<PageRequest<ObjectId>>, Failure> {
    let (sender, requests) = crossbeam_channel::bounded(0);
    spawn(name, move || {
        for PageRequest { question, answer } in requests {
            let data = why::read(&connection, &question, &style).map_err(|failure| failure.to_string());
            // The browser may have closed the connection meanwhile.
            let _ = answer.send(data);
        }
        Ok(())
    })?;
    Ok(sender)
}

fn ask<Question>(requests: &Sender<PageRequest<Question>>, question: Question) -> Result<Value, String> {
    let (answer, answered) = crossbeam_channel::bounded(1);
    let sent = requests.send(PageRequest { question, answer }).ok();
    sent.and_then(|()| answered.recv().ok()).unwrap_or_else(|| Err("kubectl gc ui has ended".into()))
}

fn forwarded(forward: PortForward, relay: &Relay<'_>) -> Result<Backend, Failure> {
    let (gone, when_gone) = crossbeam_channel::bounded(1);
    let port = forward.port.clone();
    relay.start(move || {
        let connected = port.connect();
        // Any other failure can pass, and the page shows it meanwhile.
        if matches!(&connected, Err(Error::Status(status)) if status.code == 404) {
            let _ = gone.try_send(());
        }
        connected.map_err(io::Error::other)
    })?;
    let failure =
        Failure::new(format!("lost the connection to {}", forward.pod)).hint("run the command again");
    let thread = spawn("port-forward", move || when_gone.recv().map_or(Ok(()), |()| Err(failure)))?;
    Ok(Backend { daemon: Daemon::behind(forward), thread })
}

fn spawn(
    name: &str,
    run: impl FnOnce() -> Result<(), Failure> + Send + 'static,
) -> Result<JoinHandle<Result<(), Failure>>, Failure> {
    let thread = thread::Builder::new().name(name.into()).spawn(run);
    thread.map_err(|error| Failure::new("cannot start a thread").because(error))
}

fn join(thread: JoinHandle<Result<(), Failure>>) -> Result<(), Failure> {
    thread.join().unwrap_or_else(|_| Err(Failure::new("the dry run has panicked")))
}

/// gc-daemon does not know the name of its cluster.
fn page(address: SocketAddr, cluster: &Cluster, context: &str, token: &str) -> String {
    let parameters = [("cluster", context), ("namespace", cluster.searched_namespace()), ("token", token)];
    format!("http://{address}{}", daemon::path("/ui", &parameters))
}

/// Limits the watches of a tenant to one namespace, and finds the resources that are forbidden there.
fn fit_to_permissions(
    cluster: &mut ClusterView,
    config: Config,
    out: &mut Report<'_>,
) -> Result<Config, Failure> {
    // A list of everything would make an administrator wait for nothing.
    let is_forbidden = |resource: &&str| {
        let listed = cluster.get_document(&format!("/api/v1/{resource}?limit=1")).needed();
        matches!(listed, Err(Error::Status(status)) if status.code == 403)
    };
    if !["pods", "configmaps", "persistentvolumeclaims"].iter().any(is_forbidden) {
        return Ok(config);
    }
    cluster.list_all()?;
    for line in cluster.footer(out.style) {
        out.lines("", &line);
    }
    if cluster.searched_namespace().is_empty() && cluster.gaps.only_at_home().is_empty() {
        return Ok(config);
    }
    Ok(config.watching_only(&cluster.namespace))
}

/// The resources that an observer of one namespace does not watch.
fn ignored(cluster: &Cluster) -> Vec<String> {
    let resources =
        cluster.discovery.resources.iter().filter(|it| it.preferred && it.can_watch && it.can_delete);
    let unread = resources.filter(|it| !it.namespaced || cluster.gaps.forbidden().contains(&it.to_string()));
    unread.map(ToString::to_string).collect()
}

/// Starts a dry run, and waits until it listens.
fn in_process(
    cluster: &Cluster,
    config: Config,
    relay: &Relay<'_>,
    stopped: Receiver<()>,
) -> Result<Backend, Failure> {
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
    let ignored_resources = if config.watched_namespace().is_empty() { Vec::new() } else { ignored(cluster) };
    let observer = Observer { config, address, guard: relay.guard.clone(), ignored_resources };
    #[cfg(unix)]
    gc_controllers::open_files::raise_limit();
    let run = move || observer.run(&stopped).map_err(Failure::new);
    let thread = spawn("event-loop", run)?;
    while TcpStream::connect(address).is_err() {
        if thread.is_finished() {
            return Err(join(thread).err().unwrap_or_else(|| Failure::new("the dry run has ended")));
        }
        thread::sleep(POLL_INTERVAL);
    }
    relay.start(move || {
        let daemon = TcpStream::connect(address)?;
        daemon.set_read_timeout(Some(SILENCE_MAX))?;
        Ok(daemon)
    })?;
    Ok(Backend { daemon: Daemon::new(&format!("http://{address}?token={}", relay.guard.token()))?, thread })
}

fn open(url: &str) {
    let (program, arguments) = match std::env::consts::OS {
        "macos" => ("open", vec![url]),
        // Explorer splits its argument at `=`, and `start` of cmd at `&`.
        "windows" => ("rundll32", vec!["url.dll,FileProtocolHandler", url]),
        _ => ("xdg-open", vec![url]),
    };
    // Ignore errors: the URL has been printed, so the user can open it by hand.
    let _ = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
}

//! `kubectl gc ui`: opens gc-daemon's web UI. If no port can be forwarded to a gc-daemon in the cluster, the command
//! runs its own gc-daemon in-process, in dry-run mode (X8).

use std::ffi::OsString;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use gc_client::{Config, Error};
use gc_daemon::flags::Flags;

use crate::args::Ui;
use crate::cluster::connection::Connection;
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView, daemon};
use crate::output::coverage::Coverage;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Opens the web UI. Blocks until the user interrupts the program, or until `kubectl port-forward` or the in-process
/// gc-daemon fails.
pub(crate) fn ui(
    cluster: &mut ClusterView,
    connection: &Connection,
    args: &Ui,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let config = connection.config()?;
    match PortForward::start(cluster, connection, args.port) {
        Ok(mut forward) => {
            out.lines("", &format!("Forwarding to {}.", forward.pod));
            open(cluster, &(forward.url.clone() + &page(cluster, &config)), args, out)?;
            forward.wait();
            Err(Failure::new(format!("lost the connection to {}", forward.pod)).hint("run the command again"))
        }
        Err(reason) => {
            out.lines("", &format!("Watching the cluster from this machine: {reason}."));
            let config = fit_to_permissions(cluster, config, out)?;
            serve(cluster, config, args, out)
        }
    }
}

/// gc-daemon does not know the name of its cluster.
fn page(cluster: &Cluster, config: &Config) -> String {
    daemon::path("/ui", &[("cluster", config.context()), ("namespace", cluster.searched_namespace())])
}

/// Limits the watches of a tenant to one namespace, and finds the resources that are forbidden there.
fn fit_to_permissions(
    cluster: &mut ClusterView,
    config: Config,
    out: &mut Report<'_>,
) -> Result<Config, Failure> {
    // A list of everything would make an administrator wait for nothing.
    let is_forbidden = |resource: &&str| {
        let listed = cluster.list_objects(&format!("/api/v1/{resource}?limit=1"));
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

fn serve(cluster: &Cluster, config: Config, args: &Ui, out: &mut Report<'_>) -> Result<(), Failure> {
    let page = page(cluster, &config);
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port)).and_then(|it| it.local_addr());
    let address = address.map_err(|error| {
        Failure::new(format!("--port {}", args.port)).because(error).hint("use a free port")
    })?;
    let bind = format!("--metrics-bind-address={address}");
    let flags = ["gc-daemon", "--dry-run", "--controllers=garbage-collector-controller", &bind];
    let mut flags = Flags::from_args(flags.map(OsString::from)).map_err(|exit| Failure::new(exit.text))?;
    if !config.watched_namespace().is_empty() {
        // The flag refuses definitions, which a collector needs in order to delete safely. This one deletes nothing.
        flags.gc_ignored_resources = ignored(cluster);
        flags.values.insert("gc-ignored-resources".into(), flags.gc_ignored_resources.join(","));
    }
    #[cfg(unix)]
    gc_daemon::open_files::raise_limit();
    // The in-process gc-daemon stops when this function returns and drops `_stop`.
    let (_stop, stopped) = crossbeam_channel::bounded(0);
    let run = move || gc_daemon::daemon::daemon_with_config(&flags, &config, &stopped);
    let dry_run = thread::Builder::new().name("event-loop".into()).spawn(run);
    let dry_run = dry_run.map_err(|error| Failure::new("cannot start a thread").because(error))?;
    while !dry_run.is_finished() {
        if TcpStream::connect(address).is_ok() {
            open(cluster, &format!("http://{address}{page}"), args, out)?;
            break;
        }
        thread::sleep(Duration::from_millis(10));
    }
    dry_run.join().unwrap_or_else(|_| Err("the dry run has panicked".into())).map_err(Failure::new)
}

fn open(cluster: &Cluster, url: &str, args: &Ui, out: &mut Report<'_>) -> Result<(), Failure> {
    out.lines("", &format!("The page is at {url} until you press Ctrl-C."));
    out.print(cluster)?;
    let (program, arguments) = match std::env::consts::OS {
        "macos" => ("open", vec![url]),
        // Explorer splits its argument at `=`, and `start` of cmd at `&`.
        "windows" => ("rundll32", vec!["url.dll,FileProtocolHandler", url]),
        _ => ("xdg-open", vec![url]),
    };
    if !args.no_browser {
        // Ignore errors: the URL has been printed, so the user can open it by hand.
        let _ = Command::new(program)
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
    Ok(())
}

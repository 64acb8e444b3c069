//! `kubectl gc ui`: opens gc-daemon's web UI. If no port can be forwarded to a gc-daemon in the cluster, the command
//! runs its own gc-daemon in-process, in dry-run mode (X8).

use std::ffi::OsString;
use std::io::Write;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use gc_client::Config;
use gc_daemon::flags::Flags;

use crate::args::Ui;
use crate::cluster::connection::Connection;
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, daemon};
use crate::output::failure::Failure;
use crate::output::text::printable;

/// Opens the web UI. Blocks until the user interrupts the program, or until `kubectl port-forward` or the in-process
/// gc-daemon fails.
pub(crate) fn ui(
    cluster: &Cluster,
    connection: &Connection,
    args: &Ui,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    // gc-daemon does not know the name of its cluster.
    let (config, namespace) = (connection.config()?, connection.namespace.as_deref().unwrap_or_default());
    let page = daemon::path("/ui", &[("cluster", config.context()), ("namespace", namespace)]);
    match PortForward::start(cluster, connection, args.port) {
        Ok(mut forward) => {
            writeln!(out, "Forwarding to {}.", printable(&forward.pod))?;
            open(&format!("{}{page}", forward.url), args, out)?;
            forward.wait();
            Err(Failure::new(format!("lost the connection to {}", forward.pod)).hint("run the command again"))
        }
        Err(reason) => {
            writeln!(out, "Watching the cluster from this machine: {}.", printable(&reason.to_string()))?;
            serve(config, &page, args, out)
        }
    }
}

fn serve(config: Config, page: &str, args: &Ui, out: &mut dyn Write) -> Result<(), Failure> {
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, args.port)).and_then(|it| it.local_addr());
    let address = address.map_err(|error| {
        Failure::new(format!("--port {}", args.port)).because(error).hint("use a free port")
    })?;
    let bind = format!("--metrics-bind-address={address}");
    let flags = ["gc-daemon", "--dry-run", "--controllers=garbage-collector-controller", &bind];
    let flags = Flags::from_args(flags.map(OsString::from)).map_err(|exit| Failure::new(exit.text))?;
    #[cfg(unix)]
    gc_daemon::open_files::raise_limit();
    // The in-process gc-daemon stops when this function returns and drops `_stop`.
    let (_stop, stopped) = crossbeam_channel::bounded(0);
    let run = move || gc_daemon::daemon::daemon_with_config(&flags, &config, &stopped);
    let dry_run = thread::Builder::new().name("event-loop".into()).spawn(run);
    let dry_run = dry_run.map_err(|error| Failure::new("cannot start a thread").because(error))?;
    while !dry_run.is_finished() {
        if TcpStream::connect(address).is_ok() {
            open(&format!("http://{address}{page}"), args, out)?;
            break;
        }
        thread::sleep(Duration::from_millis(10));
    }
    dry_run.join().unwrap_or_else(|_| Err("the dry run has panicked".into())).map_err(Failure::new)
}

fn open(url: &str, args: &Ui, out: &mut dyn Write) -> Result<(), Failure> {
    writeln!(out, "The page is at {url} until you press Ctrl-C.")?;
    out.flush()?;
    let program = match std::env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ => "xdg-open",
    };
    if !args.no_browser {
        // Ignore errors: the URL has been printed, so the user can open it by hand.
        let _ = Command::new(program)
            .arg(url)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
    Ok(())
}

#![deny(unsafe_code)]
//! The program `gc-daemon`.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod static_glibc;
mod systemd;

use std::error::Error;
use std::fmt::Display;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::thread::Builder;

use crossbeam_channel::{Receiver, RecvTimeoutError, bounded, select};
use gc_controllers::open_files;
use gc_daemon::daemon::{daemon_with_health, stop_timeout};
use gc_daemon::flags::Flags;
use gc_telemetry::logging;
use gc_threads::ThreadError;
use log::{info, warn};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::low_level::raise;

/// glibc's allocator has eight heaps for each core and a cache for each thread, and each keeps the memory that was freed
/// there. With a hundred threads, that is more than the program uses. A dynamically linked program keeps glibc's, so that
/// memory profilers work.
#[cfg(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static"))]
#[global_allocator]
static ALLOCATOR: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;
// Otherwise Cargo calls the dependency unused.
#[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
use dlmalloc as _;

/// Exits with 0 after a signal or a completed command, 1 after an error, and 2 for an invalid flag (R8). With
/// `--dry-run-for`, the verdict decides the code.
fn main() -> ExitCode {
    // This comes first, because no other thread may run yet.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if cfg!(target_feature = "crt-static")
        && let Err(reason) = static_glibc::use_built_in_name_services()
    {
        return exit_code(Err(reason));
    }
    if std::env::args_os().nth(1).is_some_and(|command| command == "replay") {
        return exit_code(gc_daemon::replay(std::env::args_os().skip(2)).map(|()| ExitCode::SUCCESS));
    }
    let flags = match Flags::from_args(std::env::args_os()) {
        Ok(flags) => flags,
        Err(exit) => return exit.report(),
    };
    logging::init(flags.verbosity, flags.log_format);
    if flags.dry_run {
        logging::begin_dry_run();
    }
    logging::log_panics();
    open_files::raise_limit();
    let ended = if flags.ttl_list {
        gc_daemon::list_ttls(&flags, &mut io::stdout().lock()).map(|()| ExitCode::SUCCESS).map_err(Into::into)
    } else {
        let is_timed = flags.dry_run_for.is_some();
        let code = run(flags).inspect(|_| info!("stopped"));
        code.map(
            |code| if is_timed { code.unwrap_or(gc_daemon::INCONCLUSIVE).into() } else { ExitCode::SUCCESS },
        )
    };
    // Write the queued log lines and the counts of suppressed repeats before exiting.
    log::logger().flush();
    exit_code(ended)
}

fn exit_code(ended: Result<ExitCode, impl Display>) -> ExitCode {
    match ended {
        Ok(code) => code,
        Err(reason) => {
            eprintln!("gc-daemon: {reason}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the daemon in its own thread, so that the main thread can exit after a signal even if the daemon hangs.
fn run(flags: Flags) -> Result<Option<u8>, Box<dyn Error>> {
    let (stop, stopped) = bounded(0);
    let signalled = signals(&flags)?;
    if flags.exit_with_stdin {
        end_with_stdin()?;
    }
    let timeout = stop_timeout(&flags);
    let (ended_in, ended) = bounded(1);
    let body = move || {
        // Sending fails if the main thread has already timed out waiting for this thread.
        let _ = ended_in.send(daemon_with_health(&flags, &stopped, &systemd::report_start));
    };
    Builder::new()
        .name("event-loop".into())
        .spawn(body)
        .map_err(|error| ThreadError::cannot_start("event-loop", &error))?;
    let has_panicked = || Err(ThreadError::ended("event-loop").into());
    select! {
        recv(ended) -> outcome => return outcome.map_or_else(|_| has_panicked(), |it| Ok(it?)),
        recv(signalled) -> signal => signal.map_err(|_| ThreadError::ended("signals"))?,
    }
    drop(stop);
    match ended.recv_timeout(timeout) {
        Ok(outcome) => Ok(outcome?),
        Err(RecvTimeoutError::Disconnected) => has_panicked(),
        Err(RecvTimeoutError::Timeout) => {
            warn!("the event loop did not stop in time; exiting without waiting for it");
            Ok(None)
        }
    }
}

/// Returns a channel that receives a message when a signal asks the program to stop.
///
/// SIGHUP asks for a reload, so it never stops a service. In a terminal and without a file to reload, it means that
/// the terminal was closed, and nobody would notice that the program still deletes objects.
fn signals(flags: &Flags) -> Result<Receiver<()>, Box<dyn Error>> {
    let (signalled_in, signalled) = bounded(1);
    let mut signals =
        Signals::new([SIGTERM, SIGINT, SIGHUP]).map_err(|e| format!("cannot wait for signals: {e}"))?;
    let is_reloaded = flags.reloaded_file().is_some();
    let has_terminal = io::stdout().is_terminal() || io::stderr().is_terminal();
    let handle = move |signal| match signal {
        // The thread `config` gets the signal too.
        SIGHUP if is_reloaded => {}
        SIGHUP if !has_terminal => {
            warn!(
                "ignored SIGHUP: there is no --config file to read again; to change flags, restart gc-daemon"
            );
        }
        // If the channel is full, an earlier signal has already requested the shutdown.
        _ => _ = signalled_in.try_send(()),
    };
    gc_threads::spawn("signals", move || signals.forever().for_each(handle))?;
    Ok(signalled)
}

/// Starts a thread that sends SIGTERM to this process when standard input closes. Call `signals` first.
fn end_with_stdin() -> Result<(), ThreadError> {
    let wait = || {
        // Treat a read error like EOF, because this thread can then no longer detect when the parent process exits.
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        info!("stopping: standard input was closed (--exit-with-stdin)");
        // `raise` fails only for an invalid signal number.
        let _ = raise(SIGTERM);
    };
    gc_threads::spawn("stdin", wait).map(drop)
}

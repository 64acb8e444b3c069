//! Reloads the `--config` file when it changes, without a restart (R1b).
//!
//! A separate thread polls the file, because reads can block if the file system hangs. The thread compares the contents
//! instead of the modification time, because the kubelet updates a mounted ConfigMap by replacing a symbolic link.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded, never};
use gc_controllers::Reloadable;
use gc_serve::FlagValues;
use gc_telemetry::logging;
use gc_telemetry::metrics::Metrics;
use gc_telemetry::safeguards::Safeguards;
use gc_threads::lock;
use log::{info, warn};

use crate::error::Error;
use crate::flags::Flags;
use crate::{config_file, safeguards, settings};

/// The flags that can change while the program runs.
const RELOADABLE: [&str; 6] =
    ["cascade-limit", "orphan-wait-limit", "scratch-labels", "scratch-namespaces", "scratch-owners", "v"];
/// How often the file is read. A change is applied once two consecutive reads agree, because an editor may still be
/// writing the file.
const READ_INTERVAL: Duration = Duration::from_secs(1);

impl Flags {
    /// The file of `--config`, if it is read again after a change or SIGHUP. A pipe can be read only once.
    pub fn reloaded_file(&self) -> Option<&Path> {
        self.config.as_deref().filter(|file| file.is_file())
    }
}

/// Starts the thread `config` if there is a configuration file. Returns a receiver that gets the new settings after each
/// change, and a sender. Dropping the sender stops the thread.
///
/// # Errors
///
/// The thread cannot be started, or SIGHUP cannot be handled.
pub(crate) fn start(
    flags: &Flags,
    values: FlagValues,
    metrics: Arc<Metrics>,
    safeguards: Arc<Safeguards>,
) -> Result<(Receiver<Box<Reloadable>>, Sender<()>), Error> {
    let (stop, stopped) = bounded(0);
    let Some(file) = flags.reloaded_file().map(Path::to_owned) else { return Ok((never(), stop)) };
    let mut has_sighup = watch_sighup().map_err(Error::Sighup)?;
    let (changes, reloads) = bounded(0);
    let (flags, mut previous) = (flags.clone(), Ok(flags.from_file.clone()));
    gc_threads::spawn("config", move || {
        let mut applied = Some(previous.clone());
        while stopped.recv_timeout(READ_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if has_sighup() {
                applied = None;
            }
            let current = config_file::read(&file);
            if current == previous && applied.as_ref() != Some(&current) {
                match flags.with_file(current.clone()) {
                    Ok(flags) => apply(&flags, &values, &metrics, &safeguards, &changes),
                    Err(exit) => {
                        metrics.config_outdated.set(1);
                        warn!("{}; the previous settings stay in effect", exit.problem());
                    }
                }
                applied = Some(current.clone());
            }
            previous = current;
        }
    })
    .map_err(Error::Thread)?;
    Ok((reloads, stop))
}

/// Applies the flags that can be reloaded, and warns about changes of the others.
fn apply(
    flags: &Flags,
    values: &FlagValues,
    metrics: &Metrics,
    safeguards: &Safeguards,
    changes: &Sender<Box<Reloadable>>,
) {
    let before = lock(values).clone();
    let changed = flags.values.clone().into_iter().filter(|(name, value)| before.get(name) != Some(value));
    let (applied, others): (BTreeMap<_, _>, _) =
        changed.partition(|(name, _)| RELOADABLE.contains(&name.as_str()));
    if applied.contains_key("v") {
        logging::set_verbosity(flags.verbosity);
    }
    // Sending fails only if the daemon is stopping and has dropped the receiver.
    _ = changes.send(Box::new(settings::reloadable(flags)));
    let mut in_effect = safeguards::values(flags);
    in_effect.retain(|name, _| applied.contains_key(name));
    safeguards.update(in_effect);
    metrics.config_outdated.set((!others.is_empty()).into());
    lock(values).extend(applied.clone());
    others.keys().for_each(|name| warn!("--config: {name} has changed; restart gc-daemon to apply it"));
    let applied: String = applied.iter().map(|(name, value)| format!("; {name}={value}")).collect();
    info!("read the configuration file again{applied}");
}

/// Returns a closure that reports whether the process has received SIGHUP since the closure was last called.
fn watch_sighup() -> io::Result<impl FnMut() -> bool> {
    #[cfg(unix)]
    {
        let mut signals = signal_hook::iterator::Signals::new([signal_hook::consts::SIGHUP])?;
        Ok(move || 0 < signals.pending().count())
    }
    #[cfg(not(unix))]
    Ok(|| false)
}

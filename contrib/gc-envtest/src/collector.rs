//! The collector as a test uses it: pauses, waits and the stop.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_client::{NamespaceFilter, OwnerReference, discover};
use gc_threads::lock;
use serde::Serialize;

use crate::daemon::{Daemon, Setup};
use crate::error::Error;
use crate::wait::{self, Remaining};
use crate::why;

/// As in gctest. It is long enough for a namespace on a busy machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// A running garbage collector, from [`start`](crate::start) or a [`Builder`](crate::Builder). It stops when it is
/// dropped.
///
/// Give it a name, such as `_collector`: `let _ = …` drops it at once.
#[derive(Debug)]
#[must_use = "the collector stops when it is dropped"]
pub struct Collector {
    setup: Arc<Setup>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// `None` during a pause, after a failure, and after the stop.
    daemon: Option<Daemon>,
    pauses: usize,
    /// The first failure of any run of gc-daemon.
    failure: Option<Error>,
}

impl State {
    fn stop_daemon(&mut self) -> Result<(), Error> {
        let stopped = self.daemon.take().map_or(Ok(()), Daemon::stop);
        stopped.inspect_err(|error| _ = self.failure.get_or_insert_with(|| error.clone()))
    }
}

impl Collector {
    pub(crate) fn start(setup: Setup) -> Result<Collector, Error> {
        let setup = Arc::new(setup);
        let state = State { daemon: Some(Daemon::start(&setup)?), pauses: 0, failure: None };
        Ok(Collector { setup, state: Mutex::new(state) })
    }

    /// Stops the collector until [`resume`](Collector::resume), and waits for its threads as [`stop`](Collector::stop)
    /// does. Pauses are counted: the collector continues when each has been ended.
    ///
    /// # Errors
    ///
    /// [`Error::Ended`] if the collector had already ended. The pause is then not counted.
    pub fn pause(&self) -> Result<(), Error> {
        let mut state = lock(&self.state);
        state.stop_daemon()?;
        state.pauses = state.pauses.saturating_add(1);
        Ok(())
    }

    /// Ends one [`pause`](Collector::pause). After the last one, it blocks until the collector is ready again. The
    /// collector then deletes what has become garbage during the pause.
    ///
    /// # Errors
    ///
    /// [`Error::NotPaused`], or as [`Builder::start`](crate::Builder::start).
    pub fn resume(&self) -> Result<(), Error> {
        let mut state = lock(&self.state);
        state.pauses = state.pauses.checked_sub(1).ok_or(Error::NotPaused)?;
        if state.pauses == 0 {
            let started = Daemon::start(&self.setup);
            state.daemon =
                Some(started.inspect_err(|error| _ = state.failure.get_or_insert_with(|| error.clone()))?);
        }
        Ok(())
    }

    /// Pauses the collector until the guard is dropped. If it then cannot start again, [`stop`](Collector::stop) returns
    /// the error.
    ///
    /// # Errors
    ///
    /// As [`Collector::pause`].
    pub fn pause_guard(&self) -> Result<PauseGuard<'_>, Error> {
        self.pause().map(|()| PauseGuard(self))
    }

    /// Checks that `object` has owner references, and that each leads to an owner. Call it before you delete the owner:
    /// an object with a wrong reference is collected at once, so [`wait_gone`](Collector::wait_gone) passes for it too.
    ///
    /// It takes the references from `object`, which may be gone already.
    ///
    /// # Errors
    ///
    /// [`Error::WrongOwner`], [`Error::Server`] or [`Error::InvalidObject`].
    pub fn check_owners(&self, object: &impl Serialize) -> Result<(), Error> {
        let (id, client) = (wait::identify(object)?, self.setup.client()?);
        let references = serde_json::to_value(object).and_then(|mut it| {
            serde_json::from_value::<Option<Vec<OwnerReference>>>(it["metadata"]["ownerReferences"].take())
        });
        let references =
            references.map_err(|error| Error::InvalidObject(error.to_string()))?.unwrap_or_default();
        let server = self.setup.config.server().to_string();
        let discovery =
            discover(&client).map_err(|error| Error::Server { server, cause: error.to_string() })?;
        let mut faults = why::unfound_owners(&client, &discovery, &references, &id.namespace);
        faults.extend(references.is_empty().then(|| "it has no owner references".into()));
        if faults.is_empty() {
            Ok(())
        } else {
            Err(Error::WrongOwner { object: id.shown(""), reason: faults.join(", and ") })
        }
    }

    /// Blocks for up to 30 s until no object has the kind and the name of `object`, whatever has deleted it. It deletes
    /// nothing.
    ///
    /// `object` must come from the API server, and serialize with its `apiVersion`, `kind` and `metadata`, as the types
    /// of kube-rs and k8s-openapi do.
    ///
    /// # Errors
    ///
    /// [`Error::NotGone`] with the reason why the object stays, [`Error::Unreadable`] or [`Error::InvalidObject`].
    pub fn wait_gone(&self, object: &impl Serialize) -> Result<(), Error> {
        self.wait_gone_within(object, WAIT_TIMEOUT)
    }

    /// Like [`Collector::wait_gone`], with another timeout. It reads the object at least once.
    ///
    /// # Errors
    ///
    /// As [`Collector::wait_gone`].
    pub fn wait_gone_within(&self, object: &impl Serialize, timeout: Duration) -> Result<(), Error> {
        let (wanted, client) = (wait::identify(object)?, self.setup.client()?);
        let Some(remaining) = wait::until_gone(&client, &wanted, timeout)? else { return Ok(()) };
        let replaced = (remaining.id.uid != wanted.uid)
            .then(|| "It was deleted, but another object with this name has been created.".to_owned());
        let diagnosis = why::explain(&client, &remaining.discovery, &remaining.id);
        let parts: Vec<String> =
            replaced.into_iter().chain(self.obstacle(&remaining)).chain([diagnosis]).collect();
        Err(Error::NotGone { object: remaining.id.shown(""), timeout, reason: parts.join("\n\n") })
    }

    /// Why this collector cannot delete an object. The API server does not show these reasons.
    fn obstacle(&self, Remaining { id, resource, .. }: &Remaining) -> Option<String> {
        let (mut state, Setup { flags, namespaces, .. }) = (lock(&self.state), &*self.setup);
        if state.daemon.as_ref().is_some_and(Daemon::has_ended) {
            _ = state.stop_daemon();
        }
        let is_chosen = namespaces.is_empty()
            || NamespaceFilter::only(namespaces).has_object(resource, &id.namespace, &id.name);
        match &state.failure {
            _ if 0 < state.pauses => Some("The garbage collector is paused.".into()),
            Some(error) if state.daemon.is_none() => {
                Some(format!("The garbage collector does not run: {error}"))
            }
            _ if flags.dry_run => Some("The garbage collector changes nothing, because of --dry-run.".into()),
            _ if is_chosen => None,
            _ => Some(format!(
                "The garbage collector changes only these namespaces: {}.",
                namespaces.join(", ")
            )),
        }
    }

    /// Stops the collector and waits for its threads, as dropping it does. This takes up to 5 s if the API server does
    /// not respond.
    ///
    /// # Errors
    ///
    /// The collector had already ended, for example because one of its threads has panicked, or it has failed to start
    /// after a pause.
    pub fn stop(self) -> Result<(), Error> {
        self.finish()
    }

    fn finish(&self) -> Result<(), Error> {
        let mut state = lock(&self.state);
        _ = state.stop_daemon();
        state.failure.take().map_or(Ok(()), Err)
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        if let Err(error) = self.finish() {
            // Most tests have no logger. The test harness shows this line if the test fails.
            eprintln!("gc-envtest: {error}");
        }
    }
}

/// A pause from [`Collector::pause_guard`]. It ends when the guard is dropped.
#[derive(Debug)]
#[must_use = "the pause ends when the guard is dropped"]
pub struct PauseGuard<'a>(&'a Collector);

impl Drop for PauseGuard<'_> {
    fn drop(&mut self) {
        if let Err(error) = self.0.resume() {
            eprintln!("gc-envtest: {error}");
        }
    }
}

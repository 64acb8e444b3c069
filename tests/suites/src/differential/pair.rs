//! The two servers with their collectors. Every operation is done on both.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use crate::differential::model::{Snapshot, Step};
use crate::differential::side::Side;
use crate::support::failure::Result;
use crate::support::interrupt;
use crate::support::threads;

/// The pause between two polls of the servers. Each poll lists five kinds on both servers.
const PAUSE: Duration = Duration::from_millis(300);

static NOTHING: Snapshot = Snapshot::new();

/// The timeouts of a wait for the objects to stop changing.
#[derive(Clone, Copy, Debug)]
pub struct SettleTimes {
    /// How long the objects must stay in the expected state before the wait succeeds.
    pub quiet: Duration,
    /// How long the objects may stay unchanged in an unexpected state before the wait gives up.
    pub stale: Duration,
    /// The overall timeout.
    pub deadline: Duration,
}

/// The two servers under comparison. `left` has kube-controller-manager as its collector, and `right` has gc-daemon.
pub struct Pair {
    pub left: Side,
    pub right: Side,
}

/// The objects on both servers, by history, as one poll has found them.
#[derive(Default, PartialEq)]
pub struct Settled {
    left: BTreeMap<String, Snapshot>,
    right: BTreeMap<String, Snapshot>,
}

impl Settled {
    /// The objects of a history on kube-controller-manager's server.
    pub fn left(&self, history: &str) -> &Snapshot {
        self.left.get(history).unwrap_or(&NOTHING)
    }

    /// The objects of a history on gc-daemon's server.
    pub fn right(&self, history: &str) -> &Snapshot {
        self.right.get(history).unwrap_or(&NOTHING)
    }
}

impl Pair {
    /// [`Side::logs`] of both sides.
    pub fn logs(&self) -> String {
        format!("{}\n{}", self.left.logs(), self.right.logs())
    }

    /// Creates the namespaces of `histories`.
    pub fn begin(&mut self, histories: &[String]) -> Result<()> {
        self.both(|side| histories.iter().try_for_each(|history| side.begin(history))).map(|_| ())
    }

    /// Deletes the remaining objects and the namespaces of `histories`.
    pub fn end(&mut self, histories: &[String]) -> Result<()> {
        self.both(|side| {
            let left = side.snapshots()?;
            histories.iter().try_for_each(|history| side.end(history, left.get(history).unwrap_or(&NOTHING)))
        })
        .map(|_| ())
    }

    /// Executes one burst for each history. A burst is a sequence of steps that do not wait for the collector.
    /// Returns an error message for each history in which a server refused a step.
    ///
    /// Each burst is split at its [`Step::Kill`], if it has one. The first parts of all bursts run before any of the
    /// second parts. After a kill, this method restarts the collectors on the calling thread, because a child process
    /// dies with the thread that started it (see [`crate::support::process`]).
    pub fn execute(&mut self, bursts: &[(String, Vec<Step>)]) -> Result<BTreeMap<String, String>> {
        let is_kill = |step: &Step| *step == Step::Kill;
        let parts = |(history, steps): &(String, Vec<Step>)| {
            let (before, after) = steps.split_at(steps.iter().position(is_kill).unwrap_or(steps.len()));
            ((history.clone(), before.to_vec()), (history.clone(), after.to_vec()))
        };
        let (before, after): (Vec<_>, Vec<_>) = bursts.iter().map(parts).unzip();
        let mut refused = self.execute_at_once(&before)?;
        if after.iter().any(|(_, steps)| !steps.is_empty()) {
            refused.extend(self.execute_at_once(&after)?);
            self.left.supervisor.start()?;
            self.right.supervisor.start()?;
        }
        Ok(refused)
    }

    fn execute_at_once(&mut self, bursts: &[(String, Vec<Step>)]) -> Result<BTreeMap<String, String>> {
        let (mut refused, right) = self.both(|side| {
            let mut refused = BTreeMap::new();
            for (history, steps) in bursts {
                for step in steps {
                    if let Err(failure) = side.execute(history, step) {
                        refused.insert(history.clone(), format!("{} refuses {step}: {failure}\n", side.name));
                    }
                }
            }
            Ok(refused)
        })?;
        refused.extend(right);
        Ok(refused)
    }

    /// Waits until both sides have the same objects in `histories`, nothing has changed for `times.quiet`, and both
    /// collectors are idle. A timeout is not an error: the caller must compare the returned objects.
    pub fn settle(&mut self, histories: &[String], times: SettleTimes) -> Result<Settled> {
        let is_equal = |now: &Settled| histories.iter().all(|name| now.left(name) == now.right(name));
        self.settle_when(is_equal, times)
    }

    /// Waits until the objects satisfy `is_good`, nothing has changed for the duration `quiet`, and both collectors are
    /// idle. Gives up after `deadline`, or if the collectors are idle and nothing has changed for the duration `stale`.
    /// Returns the objects even if the wait gives up.
    pub fn settle_when(
        &mut self,
        is_good: impl Fn(&Settled) -> bool,
        SettleTimes { quiet, stale, deadline }: SettleTimes,
    ) -> Result<Settled> {
        let start = Instant::now();
        let mut now = self.look()?;
        let mut since = Instant::now();
        loop {
            interrupt::check()?;
            thread::sleep(PAUSE);
            let next = self.look()?;
            if next != now {
                since = Instant::now();
            }
            now = next;
            let is_quiet = since.elapsed() >= if is_good(&now) { quiet } else { stale.max(quiet) };
            if start.elapsed() >= deadline || (is_quiet && self.is_idle()?) {
                return Ok(now);
            }
        }
    }

    fn is_idle(&mut self) -> Result<bool> {
        let (left, right) = self.both(|side| side.is_idle())?;
        Ok(left && right)
    }

    fn look(&mut self) -> Result<Settled> {
        let (left, right) = self.both(|side| {
            side.check_alive()?;
            side.snapshots()
        })?;
        Ok(Settled { left, right })
    }

    /// Runs a function for both sides at the same time.
    pub fn both<T: Send>(&mut self, act: impl Fn(&mut Side) -> Result<T> + Sync) -> Result<(T, T)> {
        let (left, right) = (&mut self.left, &mut self.right);
        thread::scope(|scope| {
            let other = threads::spawn_scoped(scope, "left", || act(left))?;
            let right = act(right);
            let left = threads::join(other)?;
            Ok((left?, right?))
        })
    }
}

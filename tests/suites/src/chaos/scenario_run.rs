//! Runs a scenario: gc-daemon, users, faults, recovery, and the checks afterwards.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use gc_tests::random::Random;

use crate::chaos::comparison::compare;
use crate::chaos::pki::Pki;
use crate::chaos::plan::{Family, KINDS, Kind, families};
use crate::chaos::users::Users;
use crate::chaos::{IDLE_CPU_MAX, PEAK_BYTES_MAX, QUIET_CPU_MAX, RECOVERY, REQUESTS_MAX};
use crate::support::api::Api;
use crate::support::collector::{Launcher, Program, Supervisor};
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::kinds;
use crate::support::kubeconfig;
use crate::support::poll::Poll;
use crate::support::process::check_log;
use crate::support::proxy::Proxy;
use crate::support::rig::{Audit, Delete, Rig};

/// The timeout for a killed server to become ready again, with a margin for busy machines.
const READY_DEADLINE: Duration = Duration::from_secs(90);
/// The rate at which the users create objects. At this rate, they are busy for about as long as the faults last in a
/// run without `--minutes`.
const OBJECTS_PER_SECOND: f64 = 200.0;
/// How long gc-daemon gets to back off after a fault begins, before its CPU usage is measured.
const UNTIL_QUIET: Duration = Duration::from_millis(1_500);
/// A shorter fault may use as much CPU time as one of this length. Its first retries cost the same, and a busy loop
/// still exceeds the limit.
const QUIET_MIN: Duration = Duration::from_millis(2_500);
/// How long the CPU usage of an idle gc-daemon is measured.
const IDLE: Duration = Duration::from_secs(2);

/// The servers and settings of a scenario.
pub struct Setup<'g> {
    /// The API server and etcd.
    pub rig: &'g mut Rig,
    /// A client with the permissions of an administrator.
    pub api: &'g Api,
    /// The certificates of the API server and its clients.
    pub pki: &'g Pki,
    /// The path of gc-daemon.
    pub daemon: &'g Path,
    /// The directory for logs and files of this scenario.
    pub dir: &'g Path,
    /// The seed of every random choice.
    pub seed: u64,
    /// How many objects the scenario has.
    pub objects: usize,
    /// How long a process is paused, or a proxy fault lasts.
    pub pause: Duration,
    /// The number of rounds in the scenario `restarts`. Each round restarts the API server once or twice.
    pub restarts: u32,
    /// Whether a scenario fails if gc-daemon uses too much CPU time.
    pub limits_cpu: bool,
}

impl Setup<'_> {
    /// Checks the CPU usage of an idle gc-daemon, which is given as a share of one core.
    pub fn check_idle(&self, share: f64) -> Result<()> {
        ensure(!self.limits_cpu || share <= IDLE_CPU_MAX, || {
            format!("an idle daemon uses {:.1} % of a processor", share * 100.0)
        })
    }

    /// A launcher for gc-daemon that logs into the scenario's directory.
    pub fn launcher(&self, kubeconfig: PathBuf) -> Launcher {
        Launcher::new(Program::Daemon(self.daemon.into()), kubeconfig, self.dir)
    }

    /// Writes a kubeconfig that makes gc-daemon connect through `proxy`, and returns its path.
    pub fn proxied_kubeconfig(&self, proxy: &Proxy) -> Result<PathBuf> {
        let path = self.dir.join("daemon.kubeconfig");
        kubeconfig::redirect(&self.rig.daemon_kubeconfig(), &path, proxy.address)?;
        Ok(path)
    }
}

/// A running scenario, into which faults are injected.
pub struct ScenarioRun<'s, 'g> {
    pub setup: &'s mut Setup<'g>,
    /// Chooses the times of faults.
    pub random: Random,
    /// The proxy between gc-daemon and the API server, for scenarios that use it.
    pub proxy: Proxy,
    pub daemon: Supervisor,
    /// How long gc-daemon may take to reach the planned state.
    pub recovery: Duration,
    figures: Figures,
}

/// The results that are printed after a scenario.
#[derive(Default)]
pub struct Figures {
    /// Notes about the run, such as descriptions of the faults.
    pub notes: Vec<String>,
    /// How many objects had to be deleted, and how many had to stay.
    pub objects: (usize, usize),
    /// The time from the last fault or user request until the recovery was complete, and the limit for this time.
    pub recovered: Option<(Duration, Duration)>,
    /// The peak memory of gc-daemon, over all its processes in the scenario.
    pub peak_bytes: u64,
    /// gc-daemon's highest CPU usage while a fault kept it from using the API server, as a share of one core. A
    /// measurement shorter than `QUIET_MIN` is spread over that time.
    pub quiet_cpu: Option<f64>,
    /// The CPU usage when all work was done, as a share of one core.
    pub idle_cpu: Option<f64>,
    /// The number of requests that gc-daemon sent, and how many of them were deletions.
    pub requests: Option<(usize, usize)>,
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.notes.join(", "))?;
        if self.objects != (0, 0) {
            write!(f, "; {} objects gone, {} alive", self.objects.0, self.objects.1)?;
        }
        if let Some((recovered, limit)) = self.recovered {
            write!(f, "; recovered in {:.1} s (limit {})", recovered.as_secs_f64(), limit.as_secs())?;
        }
        write!(f, "; peak {} MiB (limit {})", self.peak_bytes >> 20, PEAK_BYTES_MAX >> 20)?;
        if let Some(share) = self.quiet_cpu {
            write!(f, "; CPU in quiet {:.1} % (limit {:.0})", share * 100.0, QUIET_CPU_MAX * 100.0)?;
        }
        if let Some(share) = self.idle_cpu {
            write!(f, "; idle {:.1} % (limit {:.0})", share * 100.0, IDLE_CPU_MAX * 100.0)?;
        }
        if let Some((requests, deletes)) = self.requests {
            write!(f, "; {requests} requests, {deletes} deletes")?;
        }
        Ok(())
    }
}

/// A function that makes gc-daemon or its servers fail.
pub type Fault = fn(&mut ScenarioRun<'_, '_>) -> Result<()>;

/// The process that a fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    Daemon,
    Etcd,
    ApiServer,
}

impl ScenarioRun<'_, '_> {
    /// Runs a scenario, including its checks.
    pub fn play(setup: &mut Setup<'_>, namespace: &str, fault: Fault) -> Result<Figures> {
        let mut random = Random::new(setup.seed);
        let plan = families(&mut random, setup.objects, namespace);
        let api = setup.api.clone();
        api.create_namespace(namespace)?;
        let began = Instant::now();
        let audited = fs::metadata(setup.rig.audit_log()).map_or(0, |metadata| metadata.len());
        let proxy = Proxy::start(setup.rig.address(), random.number_below(u64::MAX))?;
        let daemon = Supervisor::new(setup.launcher(setup.rig.daemon_kubeconfig()));
        let mut run =
            ScenarioRun { setup, random, proxy, daemon, recovery: RECOVERY, figures: Figures::default() };
        let over = Duration::from_secs_f64(run.setup.objects as f64 / OBJECTS_PER_SECOND);
        let users = Users::new(&api, namespace, &plan, over);
        let outcome = run.with_users(&users, fault).and_then(|()| {
            run.recover(&users)?;
            run.rest(&users)?;
            run.check(&plan, audited, began.elapsed())
        });
        let outcome = outcome.map_err(|failure| failure.with_log(&run.daemon.log_tail()));
        // Also after a failure. The next scenario's gc-daemon would collect this one's garbage, and its check would
        // call that a wrong delete.
        run.daemon.kill();
        let cleaned_up = users.clean_up();
        outcome.and(cleaned_up)?;
        Ok(run.figures)
    }

    fn with_users(&mut self, users: &Users<'_>, fault: Fault) -> Result<()> {
        users.run_during(|| {
            let outcome = fault(self);
            // An error during fault injection may leave a server paused, which would block the users.
            if outcome.is_err() {
                self.setup.rig.apiserver.signal("CONT").ok();
                self.setup.rig.etcd.signal("CONT").ok();
            }
            outcome
        })
    }

    fn recover(&mut self, users: &Users<'_>) -> Result<()> {
        let start = Instant::now();
        let alive = self.daemon.eventually("everything is as planned", self.recovery, || {
            let comparison = compare(users)?;
            ensure(comparison.wronged.is_empty(), || comparison.describe())?;
            let (is_done, alive) = (comparison.is_done(), comparison.alive);
            Ok(if is_done { Poll::Done(alive) } else { Poll::NotYet(comparison.describe()) })
        })?;
        let planned: usize = users.families.iter().map(Vec::len).sum();
        self.figures.recovered = Some((start.elapsed(), self.recovery));
        self.figures.objects = (planned - alive, alive);
        Ok(())
    }

    /// After the recovery, checks that gc-daemon becomes idle and that the objects still match the plan.
    fn rest(&mut self, users: &Users<'_>) -> Result<()> {
        // Wait until gc-daemon has caught up. For each kind, create a garbage object and wait for its deletion, which
        // shows that gc-daemon has processed the earlier events of that kind.
        for kind in KINDS {
            self.collects(users.namespace, kind)?;
        }
        let share = self.daemon.running()?.process.cpu_share(IDLE)?;
        self.figures.idle_cpu = Some(share);
        self.setup.check_idle(share)?;
        let comparison = compare(users)?;
        ensure(comparison.is_done(), || comparison.describe())
    }

    fn check(&mut self, plan: &[Family], audited: u64, lasted: Duration) -> Result<()> {
        self.note_peak()?;
        self.daemon.kill();
        logs(self.setup.dir)?.iter().try_for_each(|log| check_log(log))?;
        let may_go = plan.iter().flatten().filter(|member| member.in_the_end.is_none());
        let mut may_go: BTreeSet<(String, String)> =
            may_go.map(|member| (member.kind.resource().resource, member.name.clone())).collect();
        may_go.extend(KINDS.map(|kind| (kind.resource().resource, CANARY.to_owned())));
        let audit = Audit::read(&self.setup.rig.audit_log(), audited)?;
        audit.check_preconditions()?;
        let is_wrong = |delete: &&Delete| !may_go.contains(&(delete.resource.clone(), delete.name.clone()));
        if let Some(Delete { resource, name, .. }) = audit.deletes.iter().find(is_wrong) {
            return Err(Failure::new(format!("WRONG DELETE: {resource} {name} must stay")));
        }
        self.figures.requests = Some((audit.requests, audit.deletes.len()));
        let objects: usize = plan.iter().map(Vec::len).sum();
        let lasted_s = usize::try_from(lasted.as_secs()).unwrap_or(usize::MAX);
        let requests_max = REQUESTS_MAX.0 * objects + REQUESTS_MAX.1 * lasted_s;
        let requests = audit.requests;
        ensure(requests <= requests_max, || format!("{requests} requests, more than {requests_max}"))
    }

    /// Adds a note, such as the description of a fault, to the printed results.
    pub fn note(&mut self, what: impl Into<String>) {
        self.figures.notes.push(what.into());
    }

    /// Creates garbage and waits until it is deleted.
    pub fn collects(&mut self, namespace: &str, kind: Kind) -> Result<()> {
        let path = self.canary(namespace, kind)?;
        self.wait_for_canary(&path, RECOVERY).map(drop)
    }

    /// Creates a canary: an object whose owner never existed, so gc-daemon must delete it. Returns the canary's path.
    pub fn canary(&mut self, namespace: &str, kind: Kind) -> Result<String> {
        let resource = kind.resource();
        let nobody =
            kinds::owner_reference(&resource, "nobody", "00000000-dead-4bad-8bad-000000000002", false);
        self.setup.api.create_owned(&resource, namespace, CANARY, &[nobody])?;
        Ok(resource.path(namespace, CANARY))
    }

    /// Waits until an object is deleted, and returns how long that took.
    pub fn wait_for_canary(&mut self, path: &str, deadline: Duration) -> Result<Duration> {
        let (api, start) = (self.setup.api, Instant::now());
        let what = format!("{path}, which has no owner, is deleted");
        self.daemon.eventually(&what, deadline, || api.is_gone(path))?;
        Ok(start.elapsed())
    }

    fn note_peak(&mut self) -> Result<()> {
        let peak = self.daemon.running()?.process.peak_bytes()?;
        self.figures.peak_bytes = self.figures.peak_bytes.max(peak);
        Ok(())
    }

    /// Waits for `duration` while a fault is active. Fails if gc-daemon's CPU usage shows a busy retry loop.
    pub fn quiet(&mut self, duration: Duration) -> Result<()> {
        let settling = UNTIL_QUIET.min(duration / 2);
        sleep(settling)?;
        let measured = duration.saturating_sub(settling);
        let share = self.daemon.running()?.process.cpu_share(measured)?;
        let share = share * measured.div_duration_f64(measured.max(QUIET_MIN));
        let most = self.figures.quiet_cpu.unwrap_or_default().max(share);
        self.figures.quiet_cpu = Some(most);
        ensure(!self.setup.limits_cpu || share <= QUIET_CPU_MAX, || {
            format!("gc-daemon retries too often and uses {:.1} % of a CPU", share * 100.0)
        })
    }

    /// Sleeps for 50 ms plus a random time below `at_most`.
    pub fn wait_random_time(&mut self, at_most: Duration) -> Result<()> {
        let ms = u64::try_from(at_most.as_millis()).unwrap_or(u64::MAX);
        sleep(Duration::from_millis(50 + self.random.number_below(ms)))
    }
}

/// Injects faults.
impl ScenarioRun<'_, '_> {
    /// Sends SIGKILL to a process, and starts it again after `downtime`.
    pub fn kill(&mut self, victim: Victim, downtime: Duration) -> Result<()> {
        // The server is started again even if the check fails, because later scenarios need it.
        let outcome;
        match victim {
            Victim::Daemon => {
                self.note_peak()?;
                self.daemon.kill();
                sleep(downtime)?;
                return self.daemon.respawn();
            }
            Victim::Etcd => {
                self.setup.rig.etcd.kill();
                outcome = self.quiet(downtime);
                self.setup.rig.restart_etcd()?;
            }
            Victim::ApiServer => {
                self.setup.rig.apiserver.kill();
                outcome = self.quiet(downtime);
                self.setup.rig.restart_apiserver()?;
            }
        }
        outcome.and(self.setup.rig.wait_until_ready(READY_DEADLINE))
    }

    /// Pauses a process with SIGSTOP, and resumes it with SIGCONT.
    pub fn pause(&mut self, victim: Victim, duration: Duration) -> Result<()> {
        self.signal(victim, "STOP")?;
        let outcome = if victim == Victim::Daemon { sleep(duration) } else { self.quiet(duration) };
        self.signal(victim, "CONT")?;
        outcome
    }

    fn signal(&mut self, victim: Victim, name: &str) -> Result<()> {
        match victim {
            Victim::Daemon => self.daemon.running()?.process.signal(name),
            Victim::Etcd => self.setup.rig.etcd.signal(name),
            Victim::ApiServer => self.setup.rig.apiserver.signal(name),
        }
    }
}

/// The name of the garbage objects that test whether gc-daemon is collecting.
const CANARY: &str = "canary";

/// The logs of all gc-daemon processes of a scenario.
fn logs(dir: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).doing(|| format!("cannot read {}", dir.display()))?;
    let paths = entries.filter_map(|entry| Some(entry.ok()?.path()));
    Ok(paths.filter(|path| path.extension().is_some_and(|extension| extension == "log")).collect())
}

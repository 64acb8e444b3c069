//! The simulation's main loop. Each step runs one randomly chosen action from those that are currently possible.

mod faults;
mod leaders;
mod operators;
mod outage;
mod unreadable;

use std::iter::repeat_n;
use std::time::Duration;

use gc_client::ReflectorOptions;
use gc_fair::Job;
use gc_workers::Host;

use super::collector::worker::Attempt;
use super::collector::{Collector, Setup};
use super::jobs::{self, has_jobs};
use super::link::{Link, Replica, text};
use super::malformed::{self, has_malformed};
use super::obstacles::{Obstacles, has_obstacles};
use super::traffic::{show_reply, show_request};
use super::truth::{Check, Truth, Violation};
use super::ttl::TtlController;
use super::{Failure, Mistake, Options, Report, Trace, liveness, record, users};
use crate::random::Random;
use crate::sim::{ApiServer, Snapshot};

/// The deadline for finishing all work after the last fault, in virtual time. An item that failed throughout the storm
/// phase backs off for up to 1,000 s (client-go's limit), and a cascade may have several such items in a row.
const REST_WITHIN: Duration = Duration::from_secs(3_600);
/// The step limit for finishing all work. It detects endless loops in which no virtual time passes.
const REST_STEPS_MAX: u64 = 200_000;
/// How long obstacles outlast the storm at least: longer than the time between two sweeps.
const OBSTACLES_LAST: Duration = Duration::from_secs(70);
/// The interval at which an idle collector runs discovery.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
/// Two discoveries per minute, with two requests each.
const IDLE_DISCOVERY_PER_MINUTE: u64 = 2 * 2;
/// How many requests an idle collector may send in the time that a watch takes to time out. In that time, each of the 7
/// watches is reopened once, and needs one probe request if it received nothing.
const IDLE_REQUESTS_PER_TIMEOUT: u64 = 7 * 2;
/// The page size of lists. It is small, so that lists span several pages.
const PAGE_SIZE: u32 = 3;
/// The minimum and maximum duration of the optional phase with faults but no user actions.
const WITHOUT_USERS_MS: (u32, u32) = (30_000, 240_000);
const WITHOUT_USERS_STEPS_MAX: u32 = 3_000;
/// The additional requests per minute that an idle collector may send in runs with Jobs. They cover the Job watch, and
/// repeated reads of finished Jobs that have no finish time.
const IDLE_REQUESTS_FOR_JOBS: u64 = 2 + 12;

/// The state of one simulation run.
pub(super) struct World<'t> {
    pub link: Link,
    /// `None` after the collector was killed, until it is restarted.
    pub collector: Option<Collector>,
    /// A suspended instance, which can lead again.
    former_leader: Option<Collector>,
    /// The random generator that decides about changes of the leader. `None` in runs without an orphan record.
    leaders: Option<Random>,
    pub seed: u64,
    setup: Setup,
    pub(super) chance: Random,
    options: Options,
    /// The share of steps that are disturbances (user actions or faults) during the storm phase, the first phase of a
    /// run.
    disturbance_permille: u32,
    /// The share of disturbances that are faults.
    pub faults_permille: u32,
    disturbances: u32,
    /// The faults that this run injects most often. See [`faults::usual_faults`].
    pub usual_faults: Vec<usize>,
    pub backup: Option<Backup>,
    start_at: Duration,
    /// The random generator that decides which steps change Jobs. `None` in runs without Jobs.
    jobs: Option<Random>,
    /// The same for the steps of [`operators`]. `None` in runs without obstacles.
    operators: Option<Random>,
    /// The collector's process is paused (SIGSTOP) until this time. Its in-flight requests still arrive.
    pub paused_until: Duration,
    storm_ended_at: Duration,
    /// Whether the collector can no longer detect the last restore. This happens if its own writes raise the server's
    /// resourceVersion back to the one that a watch last saw. The run then ends early; see "Restores from a backup" in
    /// `mod.rs`.
    is_overtaken: bool,
    trace: Option<Trace<'t>>,
}

/// A backup of the server, and the expected state at that time.
pub(super) struct Backup {
    pub server: Snapshot,
    pub version: u64,
    pub truth: Truth,
}

/// Something that can happen next.
#[derive(Clone, Copy, Debug)]
enum Move {
    Deliver(usize),
    Read(usize),
    Find,
    Discover,
    Answer,
    Work(usize),
    Late(usize),
    LateExpiry(usize),
    LateRecord(usize),
    Record,
    Sweep,
    Search,
    Probe,
    Stop,
    Expire(usize),
    Wake,
    Start,
}

impl<'t> World<'t> {
    pub(super) fn new(seed: u64, options: &Options, trace: Option<Trace<'t>>) -> World<'t> {
        let mut chance = Random::new(seed);
        let fault_permille = chance.one_of(&[0, 0, 10, 50, 150, 400]);
        // There can be fewer threads than the flag asks for.
        let (deleting, orphaning) = (1 + chance.below(4), 1 + chance.below(2));
        let setup = Setup {
            seed,
            concurrent_syncs: Random::apart(seed, 42).one_of(&[1, 2, 20]),
            workers: repeat_n(Job::Delete, deleting).chain(repeat_n(Job::Orphan, orphaning)).collect(),
            reflector: reflector_options(&mut chance),
            ignored: liveness::ignored(has_jobs(seed), options.mistake != Some(Mistake::DefinitionsIgnored)),
            has_jobs: has_jobs(seed),
            record_capacity: record::capacity(seed),
            core: core_options(seed, options.mistake),
        };
        let truth = Truth::new(options.ignored.clone());
        let mut link = Link::new(ApiServer::new(seed), truth, Random::apart(seed, 1));
        link.fault_permille = if options.has_faults { fault_permille } else { 0 };
        link.mistake = options.mistake;
        link.is_traced = trace.is_some();
        link.has_malformed = has_malformed(seed);
        link.has_priority_levels = Random::apart(seed, 43).permille(500);
        let replicas = chance.one_of(&[1, 1, 2]);
        link.replicas = vec![Replica::default(); replicas];
        let mut world = World {
            link,
            collector: None,
            former_leader: None,
            leaders: (0 < setup.record_capacity).then(|| Random::apart(seed, 21)),
            seed,
            setup,
            options: options.clone(),
            disturbance_permille: chance.one_of(&[20, 60, 150, 300]),
            faults_permille: chance.one_of(&[0, 50, 150, 400]),
            usual_faults: faults::usual_faults(&mut chance),
            chance,
            disturbances: 0,
            backup: None,
            start_at: Duration::ZERO,
            jobs: has_jobs(seed).then(|| Random::apart(seed, 5)),
            operators: has_obstacles(seed, has_jobs(seed)).then(|| Random::apart(seed, 31)),
            paused_until: Duration::ZERO,
            storm_ended_at: Duration::ZERO,
            is_overtaken: false,
            trace,
        };
        if faults::has_restores(seed) {
            faults::expect_restores(&mut world);
        }
        world
    }

    pub(super) fn run(mut self) -> Result<Report, Box<Failure>> {
        match self.play() {
            Ok(()) => Ok(Report {
                steps: self.link.truth.step,
                disturbances: self.disturbances,
                requests: self.link.requests,
                objects: self.link.truth.past.len(),
                deleted: self.link.truth.deleted,
                expired: self.link.truth.jobs.expired,
                is_overtaken: self.is_overtaken,
            }),
            Err(violation) => Err(Box::new(Failure {
                seed: self.seed,
                violation,
                step: self.link.truth.step,
                disturbances: self.disturbances,
            })),
        }
    }

    fn play(&mut self) -> Result<(), Violation> {
        users::prepare(&mut self.link)?;
        let objects = self.chance.within(0, 12).min(self.options.objects_max);
        for _ in 0..objects {
            self.disturb(|world, chance| users::create(&mut world.link, chance))?;
        }
        for _ in 0..self.jobs.as_mut().map_or(0, |jobs| jobs.within(1, 4)) {
            self.disturb(|world, chance| jobs::create(&mut world.link, chance))?;
        }
        self.start_if_dead();
        let steps = self.chance.within(30, 500).min(self.options.steps_max);
        for _ in 0..steps {
            self.storm_step()?;
        }
        if self.chance.permille(250) {
            self.run_without_users()?;
        }
        self.trace_step("the storm is over", "");
        faults::clear(self);
        self.run_with_operators()?;
        self.run_with_obstacles()?;
        self.storm_ended_at = self.link.now;
        self.settle()?;
        let count = users::release_held_objects(&mut self.link)?;
        self.trace_step("users", &format!("release {count} objects"));
        self.settle()?;
        if self.is_overtaken {
            let why = "the restored server has reached a version that a watch had seen before";
            self.trace_step("the world ends", why);
            return Ok(());
        }
        self.idle()?;
        unreadable::run(self)
    }

    /// Runs for up to four minutes without user actions, while existing faults persist and requests keep failing. In
    /// half of the cases, a user first starts an Orphan deletion whose dependents the collector cannot list.
    fn run_without_users(&mut self) -> Result<(), Violation> {
        if self.chance.permille(500) {
            self.disturb(faults::hide_dependents)?;
        }
        let until = self.link.now + self.chance.millis(WITHOUT_USERS_MS.0, WITHOUT_USERS_MS.1);
        self.trace_step("nobody acts", &format!("until {} ms", until.as_millis()));
        for _ in 0..WITHOUT_USERS_STEPS_MAX {
            if until <= self.link.now {
                break;
            }
            self.any_move()?;
        }
        Ok(())
    }

    /// Lets operators and users act on blocked owners. Unlike in the storm, the collector has time for several retries in
    /// between.
    fn run_with_operators(&mut self) -> Result<(), Violation> {
        if self.operators.is_none() {
            return Ok(());
        }
        for _ in 0..operators::CALM_ACTIONS {
            for _ in 0..self.chance.within(0, operators::CALM_STEPS_MAX) {
                if !self.is_overtaken {
                    self.any_move()?;
                }
            }
            if self.has_listed_since_restore() && !self.link.is_away() {
                self.disturb(|world, chance| operators::act_on_orphaning(&mut world.link, chance))?;
            }
        }
        Ok(())
    }

    /// Runs without other faults until each deletion with Orphan has ended or is blocked, and then removes the obstacles.
    fn run_with_obstacles(&mut self) -> Result<(), Violation> {
        let began_at = self.link.now;
        let last_step = self.link.truth.step + REST_STEPS_MAX;
        while !self.link.obstacles.is_empty() && !self.is_overtaken {
            match self.link.obstacles.needlessly_orphaning(&self.link.truth) {
                _ if last_step < self.link.truth.step => {
                    return Check::NoRest.fail(self.describe_unfinished_work());
                }
                Some(owner) if began_at + REST_WITHIN < self.link.now => {
                    return Check::FinalizerLeft
                        .fail(format!("another object's obstacle keeps {}", owner.show()));
                }
                None if began_at + OBSTACLES_LAST < self.link.now => break,
                _ => self.any_move()?,
            };
        }
        self.link.obstacles = Obstacles::default();
        Ok(())
    }

    fn storm_step(&mut self) -> Result<(), Violation> {
        // Make user actions and faults likely while the collector is paused, so that its state becomes stale.
        let permille = if self.link.now < self.paused_until { 700 } else { self.disturbance_permille };
        let is_of_jobs = self.jobs.as_mut().is_some_and(|jobs| jobs.permille(jobs::STEPS_PERMILLE));
        let is_of_leaders =
            self.leaders.as_mut().is_some_and(|it| it.permille(leaders::steps_permille(&self.link.truth)));
        let is_of_operators =
            self.operators.as_mut().is_some_and(|it| it.permille(operators::STEPS_PERMILLE));
        if !is_of_jobs && !is_of_leaders && !is_of_operators && !self.chance.permille(permille) {
            return self.any_move().map(drop);
        }
        if !self.has_listed_since_restore() {
            return self.any_move().map(drop);
        }
        let is_fault = self.chance.permille(self.faults_permille);
        if !is_fault && self.link.is_away() {
            // Users cannot change anything while no server responds.
            return self.any_move().map(drop);
        }
        if is_of_jobs {
            self.disturb(|world, chance| jobs::act(&mut world.link, chance))
        } else if is_of_leaders {
            self.disturb(leaders::act)
        } else if is_of_operators {
            self.disturb(|world, chance| operators::act(&mut world.link, chance))
        } else if is_fault {
            self.disturb(faults::cause_fault)
        } else {
            self.link.processing = self.attempts().map(|attempt| attempt.uid.to_string()).collect();
            self.disturb(|world, chance| users::act(&mut world.link, chance))
        }
    }

    /// The collector detects a restore by a decrease in resourceVersion, which new writes could hide. So after a
    /// restore, disturbances wait until every reader has received a page of a list.
    fn has_listed_since_restore(&self) -> bool {
        let mut readers = self.collector.iter().flat_map(|collector| &collector.readers);
        readers.all(|reader| reader.has_listed_since_restore(&self.link))
    }

    /// Runs a disturbance (a user action or a fault), unless its number is in [`Options::skip`]. Each disturbance
    /// has its own random generator, so that skipping one does not change the others.
    fn disturb(
        &mut self,
        act: impl FnOnce(&mut World<'t>, &mut Random) -> Result<String, Violation>,
    ) -> Result<(), Violation> {
        let number = self.disturbances;
        self.disturbances += 1;
        self.begin_step();
        if self.options.skip.contains(&number) {
            return Ok(());
        }
        let text = act(self, &mut Random::apart(self.seed, 1_000 + u64::from(number)))?;
        self.trace_step(&format!("#{number}"), &text);
        Ok(())
    }

    /// Starts the next step, and advances the clock by a random time: usually zero, rarely up to 5 s.
    fn begin_step(&mut self) {
        let passes = match self.chance.below(40) {
            _ if self.link.gateway.is_some() => Duration::ZERO,
            0 => self.chance.millis(0, 5_000),
            1..=10 => self.chance.millis(0, 20),
            _ => Duration::ZERO,
        };
        self.link.now += passes;
        self.link.truth.begin_step(self.link.now);
    }

    /// Makes a random move. If no move is possible yet, first advances the clock to the next timer. Returns false if
    /// there is neither a move nor a timer.
    fn any_move(&mut self) -> Result<bool, Violation> {
        self.begin_step();
        let (mut moves, wake) = self.moves();
        if moves.is_empty() {
            let Some(wake) = wake else { return Ok(false) };
            self.link.now = self.link.now.max(wake);
            moves = self.moves().0;
        }
        if moves.is_empty() {
            return Ok(true);
        }
        let chosen = moves.swap_remove(self.chance.below(moves.len()));
        self.make(chosen)?;
        self.is_overtaken |= self.collector.as_ref().is_some_and(|c| c.is_overtaken(&self.link));
        Ok(true)
    }

    /// The moves that are possible now, and the time at which the next timer fires.
    fn moves(&mut self) -> (Vec<Move>, Option<Duration>) {
        let now = self.link.now;
        let mut moves = Vec::new();
        let mut wakes: Vec<Duration> = Vec::new();
        moves.extend((0..self.link.late.len()).map(Move::Late));
        moves.extend((0..self.link.late_expiries.len()).map(Move::LateExpiry));
        moves.extend((0..self.link.late_records.len()).map(Move::LateRecord));
        let Some(collector) = &mut self.collector else {
            if now < self.start_at {
                return (moves, Some(self.start_at));
            }
            moves.push(Move::Start);
            return (moves, None);
        };
        collector.set_now(now);
        let is_paused = now < self.paused_until;
        for (number, due) in worker_moves(collector, &self.link, is_paused) {
            if due <= now {
                moves.push(Move::Work(number));
            } else {
                wakes.push(due);
            }
        }
        if is_paused {
            moves.extend(
                collector
                    .expirer
                    .iter()
                    .flat_map(TtlController::sent)
                    .map(|(number, _)| Move::Expire(number)),
            );
            return (moves, Some(self.paused_until));
        }
        for (at, reader) in collector.readers.iter().enumerate() {
            if reader.can_deliver(now) {
                moves.push(Move::Deliver(at));
            } else if reader.has_changes() {
                wakes.push(reader.stalled_until);
            }
            match reader.next_step_at(&self.link) {
                Some(due) if due <= now => moves.push(Move::Read(at)),
                due => wakes.extend(due),
            }
        }
        moves.extend((!collector.findings.is_empty()).then_some(Move::Find));
        if collector.has_answer() {
            moves.push(Move::Answer);
        } else if collector.next_discovery <= now {
            moves.push(Move::Discover);
        } else {
            wakes.push(collector.next_discovery);
        }
        for (timed, due) in timed_moves(collector) {
            match due {
                Some(due) if due <= now => moves.push(timed),
                due => wakes.extend(due),
            }
        }
        if let Some(expirer) = &collector.expirer {
            let (workers, wake) = expirer.moves(&self.link);
            moves.extend(workers.into_iter().map(Move::Expire));
            wakes.push(wake);
        }
        (moves, wakes.into_iter().min())
    }

    fn make(&mut self, chosen: Move) -> Result<(), Violation> {
        let (link, chance) = (&mut self.link, &mut self.chance);
        if let Move::Late(at) = chosen {
            let (request, cause) = link.late.swap_remove(at);
            // 70% of the delayed requests arrive. The others are lost in transit.
            if chance.permille(700) {
                let reply = link.carry_out(&request, &cause, None)?;
                let text = text!(link, "{} -> {}", show_request(&request), show_reply(&reply));
                self.trace_step("late", &text);
            }
            return Ok(());
        }
        if let Move::LateExpiry(at) = chosen {
            let request = link.late_expiries.swap_remove(at);
            if chance.permille(700) {
                link.expiry_arrives_late(&request)?;
                self.trace_step("late", &show_request(&request));
            }
            return Ok(());
        }
        if let Move::LateRecord(at) = chosen {
            let is_accepted = link.late_records.swap_remove(at).arrive(link)?;
            self.trace_step("late", &format!("a write of the record is accepted: {is_accepted}"));
            return Ok(());
        }
        let Some(collector) = &mut self.collector else {
            self.start_if_dead();
            return Ok(());
        };
        let (who, text) = match chosen {
            Move::Deliver(at) => (
                text!(link, "graph <- {}", collector.readers[at].resource.resource),
                collector.deliver(at, link),
            ),
            Move::Read(at) => {
                let reader = &mut collector.readers[at];
                (text!(link, "reader {}", reader.resource.resource), reader.act(link)?)
            }
            Move::Find => ("graph <- finding".into(), collector.take_finding(link)),
            Move::Discover => ("discovery".into(), collector.run_discovery(link)?),
            Move::Answer => ("loop <- discovery".into(), collector.apply_discovery(link)),
            Move::Wake => ("builder".into(), collector.wake(link)),
            Move::Work(number) => {
                let is_paused = link.now < self.paused_until;
                (text!(link, "worker {number}"), collector.step_worker(number, link, chance, is_paused)?)
            }
            Move::Expire(number) => {
                let Some(expirer) = &mut collector.expirer else { return Ok(()) };
                (text!(link, "ttl {number}"), expirer.step(number, link)?)
            }
            Move::Record => {
                let event = collector.keeper.request_step(&collector.process.state(), link)?;
                ("record".into(), event.map(|it| collector.apply_record_event(&it, link)).unwrap_or_default())
            }
            Move::Sweep => {
                let event = collector.keeper.sweep_step(&collector.process.state(), link)?;
                ("sweep".into(), event.map(|it| collector.apply_record_event(&it, link)).unwrap_or_default())
            }
            Move::Search => ("search".into(), collector.search(link)?),
            Move::Probe => {
                gc_workers::queue_probes(&*collector.process);
                ("probes".into(), String::new())
            }
            Move::Stop => ("orderly stop".into(), self.kill()),
            Move::Late(_) | Move::LateRecord(_) | Move::LateExpiry(_) | Move::Start => {
                (String::new(), String::new())
            }
        };
        self.trace_step(&who, &text);
        Ok(())
    }

    pub(super) fn kill(&mut self) -> String {
        let Some(mut collector) = self.collector.take() else {
            return "the collector is dead already".into();
        };
        for reader in &mut collector.readers {
            reader.close_watch(&mut self.link);
        }
        let expiries = collector.expirer.iter().flat_map(TtlController::sent);
        self.link.late_expiries.extend(expiries.map(|(_, request)| request.clone()));
        collector.cut_requests(&mut self.link);
        self.start_at = self.link.now + self.chance.millis(0, 10_000);
        self.paused_until = Duration::ZERO;
        "the collector is killed".into()
    }

    pub(super) fn start_if_dead(&mut self) {
        if self.collector.is_none() {
            self.link.truth.begin_life(self.link.now);
            let mut setup = self.setup.clone();
            if self.leaders.as_mut().is_some_and(|it| it.permille(leaders::OLDER_BUILD_PERMILLE)) {
                setup.record_capacity = 0;
            }
            self.collector.insert(Collector::start(&setup, self.link.now)).elect(&mut self.link);
            self.trace_step("collector", &format!("starts, and may record {} owners", setup.record_capacity));
        }
    }

    /// Runs until the collector has only periodic work left, then runs the liveness checks. Fails if the collector does
    /// not finish within [`REST_WITHIN`] and [`REST_STEPS_MAX`].
    pub(super) fn settle(&mut self) -> Result<(), Violation> {
        let deadline = self.link.now + REST_WITHIN;
        let last_step = self.link.truth.step + REST_STEPS_MAX;
        while !self.is_overtaken && !self.is_settled() {
            if deadline < self.link.now || last_step < self.link.truth.step {
                return Check::NoRest.fail(self.describe_unfinished_work());
            }
            self.any_move()?;
        }
        self.trace_step("at rest", "");
        match &self.collector {
            Some(collector) if !self.is_overtaken => liveness::check(collector, &self.link),
            _ => Ok(()),
        }
    }

    fn is_settled(&mut self) -> bool {
        let now = self.link.now;
        let Some(collector) = &mut self.collector else { return false };
        let waits_for_repair =
            |at| now < at && self.link.has_malformed && malformed::all_orphaning_is_blocked(&self.link.truth);
        let [to_delete, to_orphan] = next_ready(collector, now);
        let nothing_queued = to_delete.is_none() && to_orphan.is_none_or(waits_for_repair);
        let is_swept = collector.state().next_sweep().is_none() || malformed::blocks_record(&self.link.truth);
        nothing_queued
            && is_swept
            && collector.state().is_record_settled()
            && collector.keeper.is_idle()
            && !collector.is_closing
            && self.link.late_records.is_empty()
            && self.link.late.is_empty()
            && self.link.late_expiries.is_empty()
            && collector.expirer.as_ref().is_none_or(TtlController::is_settled)
            && collector.builder.is_collecting()
            && collector.builder.monitors().iter().all(|monitor| monitor.is_synced())
            && collector.findings.is_empty()
            && collector.workers.iter().all(|worker| worker.attempt.is_none())
            && collector.is_discovery_quiet()
            && self.storm_ended_at < collector.last_discovery
            && collector.readers.iter().all(|reader| reader.is_quiet(&self.link))
    }

    fn describe_unfinished_work(&mut self) -> String {
        let now = self.link.now;
        let Some(collector) = &mut self.collector else { return "the collector is dead".into() };
        let readers: Vec<&str> = (collector.readers.iter())
            .filter(|reader| !reader.is_quiet(&self.link))
            .map(|reader| reader.resource.resource.as_str())
            .collect();
        let busy = collector.workers.iter().filter_map(|it| it.attempt.as_ref()).map(|it| it.uid.to_string());
        let [to_delete, to_orphan] = next_ready(collector, now);
        format!(
            "to delete at {to_delete:?}; to orphan at {to_orphan:?}; readers {readers:?}; busy {:?}; discovery {}; jobs {}; now {now:?}",
            busy.collect::<Vec<_>>(),
            collector.is_discovery_quiet(),
            collector.expirer.as_ref().map(TtlController::describe_unfinished_work).unwrap_or_default(),
        )
    }

    /// Checks that an idle collector starts no delete or orphan attempt, writes nothing, and sends few requests.
    fn idle(&mut self) -> Result<(), Violation> {
        // Some objects wait for their owner's kind to be served, and the next discovery requeues them. Let that work
        // finish first, so that it does not count as activity in an idle cluster.
        let next_discovery = self.link.now + POLL_INTERVAL;
        while self.link.now < next_discovery {
            self.any_move()?;
        }
        self.settle()?;
        let drawn = if Random::apart(self.seed, 2).below(10) == 0 { 60 } else { 3 };
        let idle = self.options.idle.unwrap_or(Duration::from_secs(drawn * 60));
        let until = self.link.now + idle;
        let (requests, writes) = (self.link.requests, self.link.server.resource_version());
        while self.link.now < until {
            self.any_move()?;
            if let Some(attempt) = self.attempts().next() {
                return Check::Idle.fail(format!("an attempt at {} begins", attempt.uid));
            }
        }
        if writes != self.link.server.resource_version() {
            return Check::Idle.fail("something was written");
        }
        let minutes = idle.as_secs().div_ceil(60) + 1;
        let watches_per_minute = 60_u64.div_ceil(*self.setup.reflector.watch_timeout_s.start());
        let per_minute = IDLE_DISCOVERY_PER_MINUTE + IDLE_REQUESTS_PER_TIMEOUT * watches_per_minute;
        let sent = self.link.requests - requests;
        let for_jobs = if self.setup.has_jobs { IDLE_REQUESTS_FOR_JOBS } else { 0 };
        if minutes * (per_minute + for_jobs) < sent {
            return Check::Idle.fail(format!("{sent} requests in {minutes} minutes"));
        }
        Ok(())
    }

    /// The running delete and orphan attempts.
    fn attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.collector
            .iter()
            .flat_map(|collector| &collector.workers)
            .filter_map(|worker| worker.attempt.as_ref())
    }

    fn trace_step(&mut self, who: &str, text: &str) {
        if let Some(trace) = &mut self.trace {
            trace(&format!("{:>5} {:>9} ms  {who}: {text}", self.link.truth.step, self.link.now.as_millis()));
        }
    }
}

/// When the next object is ready to be deleted, and to be orphaned.
fn next_ready(collector: &Collector, now: Duration) -> [Option<Duration>; 2] {
    [Job::Delete, Job::Orphan].map(|job| collector.process.parts().queue(job).next_ready(now))
}

/// The workers that have a next step, and when it is possible.
fn worker_moves(collector: &Collector, link: &Link, is_paused: bool) -> Vec<(usize, Duration)> {
    let may_begin = collector.builder.is_collecting() && !is_paused;
    let [to_delete, to_orphan] = next_ready(collector, link.now).map(|at| at.filter(|_| may_begin));
    let parts = collector.process.parts();
    let workers = collector.workers.iter().zip(&parts.waits).map(|(worker, waits)| match worker.job {
        _ if worker.attempt.is_some() => waits.iter().filter_map(|it| it.next_step_at(link, is_paused)).min(),
        Job::Delete => to_delete,
        Job::Orphan => to_orphan,
    });
    workers.enumerate().filter_map(|(number, due)| Some((number, due?))).collect()
}

/// The moves of the event loop and of the orphan record, and when each is possible.
fn timed_moves(collector: &Collector) -> [(Move, Option<Duration>); 6] {
    let (Collector { builder, keeper, .. }, state) = (collector, &collector.state());
    let may_stop = collector.is_closing && keeper.is_idle() && state.is_record_settled();
    [
        (Move::Wake, builder.due()),
        (Move::Record, keeper.next_request(state)),
        (Move::Sweep, keeper.next_sweep(state, builder.is_collecting())),
        (Move::Search, collector.next_search),
        (Move::Probe, collector.next_probe()),
        (Move::Stop, may_stop.then_some(Duration::ZERO)),
    ]
}

/// Picks the reflector options of a run. One run in four has short watch timeouts, so that watches often time out.
fn reflector_options(chance: &mut Random) -> ReflectorOptions {
    let defaults = ReflectorOptions::default();
    ReflectorOptions {
        page_size: PAGE_SIZE,
        watch_timeout_s: if chance.permille(250) { 5..=20 } else { defaults.watch_timeout_s.clone() },
        ..defaults
    }
}

/// Picks the gc-core options of a run. In one run in four, the collector reads each object before deleting it, instead
/// of deciding from the graph (D15).
fn core_options(seed: u64, mistake: Option<Mistake>) -> gc_core::Options {
    let waits_briefly = mistake == Some(Mistake::OrphaningWaitsBriefly);
    let orphan_wait_limit = waits_briefly.then_some(Duration::from_secs(45));
    let decides_from_graph = !seed.is_multiple_of(4);
    gc_core::Options { decides_from_graph, orphan_wait_limit, ..gc_core::Options::default() }
}

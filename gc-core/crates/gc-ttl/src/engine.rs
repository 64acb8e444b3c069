//! Stores the jobs that wait for their TTL, and returns those that are due (T2, T3).

use std::collections::BTreeSet;
use std::num::NonZero;
use std::sync::Arc;

use gc_api::MetaRef;
use gc_graph::Uid;
use hashbrown::{HashMap, HashSet};

use crate::attempt::{Gone, Outcome};
use crate::report::ReportHistory;
use crate::schedule::Schedule;
use crate::{Job, Profile, Reason, Report, Verdict};

/// The initial back-off after transient errors, such as a timeout.
const RETRY_FIRST_MS: i64 = 200;
/// The maximum back-off after transient errors. Even after a long outage, a job is retried within a minute.
const RETRY_MAX_MS: i64 = 60_000;
/// The initial back-off after persistent errors: a missing permission, a webhook's denial, or a missing finish time. A
/// change of the job's due time cancels the back-off.
const REFUSED_FIRST_MS: i64 = 5_000;
/// The maximum back-off after persistent errors, and the longest wait for a watch event that confirms a deletion.
/// client-go has the same maximum back-off of 1,000 s.
const REFUSED_MAX_MS: i64 = 1_000_000;
/// If no watch event confirms an accepted deletion or a 404 within this time, the job is read again: the server may
/// have been restored from a backup. The wait doubles with each repetition.
const CONFIRM_FIRST_MS: i64 = 60_000;
/// After this many consecutive 404s, at least a minute apart, the engine forgets a job even without a `DELETED` event
/// (kubernetes/kubernetes#98471).
const NOT_FOUND_MAX: u8 = 2;
/// Clocks that are synchronized by NTP differ by less than this. A larger difference is reported.
const SKEW_MS: i64 = 1_000;
/// If the clock is set back by more than this, the engine moves its retry times back by the same amount.
const JUMP_MS: i64 = 1_000;
/// The capacity to which the job table shrinks when it becomes empty.
const JOBS_KEPT: usize = 1_000;

/// The limits of an engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum number of jobs. The default is five million, which takes a gigabyte of memory and is more than etcd
    /// can store.
    pub jobs_max: usize,
    /// The maximum number of concurrent attempts, including those that still wait for a worker. The default is a
    /// thousand.
    pub in_flight_max: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { jobs_max: 5_000_000, in_flight_max: 1_000 }
    }
}

/// The stage of a job in the [`Engine`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Stage {
    /// The due time is known. It is in the future, or has just passed.
    #[default]
    Waiting,
    /// The job is backing off after an error, or is due by our clock but not yet by the server's.
    Retrying,
    /// An attempt is running, or waits for a worker.
    InFlight,
    /// The server has accepted the deletion or answered 404. Unless a watch event confirms the deletion, the job is
    /// checked again.
    Confirming,
}

/// The finished jobs of one profile that wait for their TTL.
///
/// A job takes about 200 bytes including its name, and up to 300 just after the tables have grown. Objects that do not
/// wait for a TTL take no memory. All times are Unix milliseconds of the wall clock, which may jump. So call
/// [`Engine::take_due`] at the time that [`Engine::next_due_ms`] returns, and also every few seconds of a monotonic
/// clock.
///
/// The documentation of the [crate] has a complete example.
#[derive(Clone, Debug)]
pub struct Engine {
    limits: Limits,
    profile: Arc<Profile>,
    jobs: HashMap<Uid, Entry>,
    /// All jobs that are not in flight.
    schedule: Schedule,
    /// The jobs whose attempts are running, including jobs that were removed from `jobs` during their attempt.
    in_flight: HashSet<Uid>,
    reported: ReportHistory,
    /// The time that was most recently passed to the engine. It decreases if the clock is set back.
    now_ms: i64,
}

/// The stored form of a job. It is compact, because there may be millions.
#[derive(Clone, Debug, Default)]
struct Entry {
    /// `namespace/name`, or only the name for a cluster-scoped object, like client-go's keys.
    key: Box<str>,
    /// Never zero, because finish times are after 1970. `NonZero` halves the size of the `Option`.
    due_ms: Option<NonZero<i64>>,
    /// When the job is processed next. This is also the job's key in the [`Schedule`].
    at_ms: i64,
    /// When the job finished, in Unix seconds, or 0 if this is unknown. Seconds are precise enough to detect a changed
    /// finish time.
    finished_s: u32,
    stage: Stage,
    /// Whether a watch event for the job arrived during its attempt. The event may be older or newer than the attempt's
    /// read.
    was_observed: bool,
    consecutive_errors: u8,
    /// The number of accepted deletions and 404s that no watch event has confirmed.
    unconfirmed: u8,
    consecutive_404s: u8,
    /// Whether the job has been observed since the current list began.
    is_listed: bool,
}

impl Entry {
    fn namespace(&self) -> &str {
        self.key.split_once('/').map_or("", |(namespace, _)| namespace)
    }

    fn job(&self, uid: &Uid) -> Job {
        let (namespace, name) = self.key.split_once('/').unwrap_or(("", &self.key));
        let (namespace, name) = (namespace.into(), name.into());
        Job { namespace, name, uid: uid.clone(), due_ms: self.due_ms.map(NonZero::get) }
    }

    /// Sets the job's stage, and when it is processed next.
    fn schedule(&mut self, uid: &Uid, stage: Stage, at_ms: i64, schedule: &mut Schedule) {
        schedule.remove(self.namespace(), self.at_ms, uid);
        (self.stage, self.at_ms) = (stage, at_ms);
        if stage != Stage::InFlight {
            schedule.insert(self.namespace(), at_ms, uid.clone());
        }
    }

    /// Counts a failure, and returns the job's next stage and retry time. If the job's due time is later than the end
    /// of the back-off, the failure count is reset and the job waits for its due time.
    fn back_off(&mut self, now_ms: i64, first_ms: i64, max_ms: i64) -> (Stage, i64) {
        let at_ms = now_ms.saturating_add(exponential_back_off_ms(first_ms, self.consecutive_errors, max_ms));
        self.consecutive_errors = self.consecutive_errors.saturating_add(1);
        match self.due_ms.map(NonZero::get) {
            Some(due_ms) if at_ms < due_ms => {
                self.consecutive_errors = 0;
                (Stage::Waiting, due_ms)
            }
            _ => (Stage::Retrying, at_ms),
        }
    }
}

impl Engine {
    /// Creates an engine without jobs.
    pub fn new(profile: Arc<Profile>, limits: Limits) -> Engine {
        Engine {
            limits,
            profile,
            jobs: HashMap::new(),
            schedule: Schedule::default(),
            in_flight: HashSet::new(),
            reported: ReportHistory::default(),
            now_ms: i64::MIN,
        }
    }

    /// Processes an object from a list or watch. `meta` must have the fields of [`Profile::paths`]. A changed due time
    /// takes effect at once.
    pub fn observe(&mut self, now_ms: i64, meta: &MetaRef<'_>, reports: &mut Vec<Report>) {
        self.set_now(now_ms);
        // Some aggregated APIs have objects without UIDs. They cannot be deleted with a precondition.
        if meta.uid.is_empty() {
            return;
        }
        let (due_ms, finished_ms) = match self.profile.verdict(meta) {
            Verdict::DueAt { due_ms, finished_ms } => (Some(due_ms), Some(finished_ms)),
            Verdict::NoFinishTime(why) => {
                self.report(reports, Job::new(meta), Reason::NoFinishTime, no_finish_time(&why));
                (None, None)
            }
            Verdict::Invalid(why) => {
                self.report(reports, Job::new(meta), Reason::InvalidTtl, invalid(&why));
                return self.remove(&Uid::new(meta.uid));
            }
            Verdict::BeingDeleted | Verdict::NotFinished | Verdict::Protected | Verdict::NoTtl => {
                return self.remove(&Uid::new(meta.uid));
            }
        };
        if let Some(finished_ms) = finished_ms.filter(|at_ms| self.now_ms.saturating_add(SKEW_MS) < *at_ms) {
            let message = future_finish_message(finished_ms, self.now_ms);
            self.report(reports, Job::new(meta), Reason::FinishedInFuture, message);
        }
        let finished_s = finished_ms.map_or(0, |ms| u32::try_from(ms / 1_000).unwrap_or(u32::MAX));
        self.wait(meta, due_ms, finished_s, reports);
    }

    /// Adds or updates a job. A job without a due time is checked again after a back-off.
    fn wait(&mut self, meta: &MetaRef<'_>, due_ms: Option<i64>, finished_s: u32, reports: &mut Vec<Report>) {
        let uid = Uid::new(meta.uid);
        let (stage, at_ms) = match due_ms {
            Some(due_ms) => (Stage::Waiting, due_ms),
            None => (Stage::Retrying, self.now_ms.saturating_add(REFUSED_FIRST_MS)),
        };
        let due_ms = due_ms.and_then(NonZero::new);
        let Some(job) = self.jobs.get_mut(&uid) else {
            let max = self.limits.jobs_max;
            if max <= self.jobs.len() {
                let message =
                    format!("more than {max} objects wait for their TTL: this one is left for the next list");
                return self.report(reports, Job::new(meta), Reason::TooManyJobs, message);
            }
            let key = if meta.namespace.is_empty() {
                meta.name.into()
            } else {
                [meta.namespace, "/", meta.name].concat().into()
            };
            // If the job was removed and is now added again while its attempt still runs, it must not get a second
            // attempt in parallel.
            let was_observed = self.in_flight.contains(&uid);
            let mut new =
                Entry { key, due_ms, finished_s, was_observed, is_listed: true, ..Entry::default() };
            new.schedule(&uid, if was_observed { Stage::InFlight } else { stage }, at_ms, &mut self.schedule);
            self.jobs.insert(uid, new);
            return;
        };
        let moved_from = (job.finished_s != 0 && job.finished_s < finished_s).then_some(job.finished_s);
        let has_changed = job.due_ms != due_ms;
        (job.is_listed, job.finished_s, job.due_ms) = (true, finished_s, due_ms);
        match job.stage {
            Stage::InFlight => job.was_observed = true,
            Stage::Waiting | Stage::Retrying if has_changed => {
                job.consecutive_errors = 0;
                job.schedule(&uid, stage, at_ms, &mut self.schedule);
            }
            Stage::Waiting | Stage::Retrying | Stage::Confirming => {}
        }
        if let Some(before_s) = moved_from {
            let message = moved_finish_message(before_s, finished_s);
            self.report(reports, Job::new(meta), Reason::FinishTimeMoved, message);
        }
    }

    /// Forgets a job after its `DELETED` event. Another object with the same name is not affected.
    pub fn delete(&mut self, now_ms: i64, uid: &Uid) {
        self.set_now(now_ms);
        self.remove(uid);
    }

    /// Stops tracking a job, in any stage. A running attempt is not cancelled.
    fn remove(&mut self, uid: &Uid) {
        if let Some(job) = self.jobs.remove(uid) {
            self.schedule.remove(job.namespace(), job.at_ms, uid);
            if self.jobs.is_empty() {
                self.jobs.shrink_to(JOBS_KEPT);
            }
        }
    }

    /// Begins a list. Jobs that the list does not contain are forgotten when it ends.
    pub fn begin_list(&mut self) {
        self.jobs.values_mut().for_each(|job| job.is_listed = false);
    }

    /// Ends a complete list, and forgets the jobs that it did not contain.
    pub fn end_list(&mut self) {
        self.remove_all(|job| !job.is_listed);
    }

    /// Ends a list that is complete only for `namespaces`. Forgets the jobs in those namespaces that the list did not
    /// contain.
    pub fn end_list_by_namespace(&mut self, namespaces: &BTreeSet<String>) {
        self.remove_all(|job| !job.is_listed && namespaces.contains(job.namespace()));
    }

    /// Forgets all jobs, because the profile's kind is no longer served. Running attempts are not cancelled.
    pub fn stop(&mut self) {
        self.remove_all(|_| true);
    }

    fn remove_all(&mut self, is_gone: impl Fn(&Entry) -> bool) {
        let gone = self.jobs.iter().filter(|(_, job)| is_gone(job)).map(|(uid, _)| uid.clone());
        gone.collect::<Vec<_>>().iter().for_each(|uid| self.remove(uid));
    }

    /// When the next job is due, in Unix milliseconds. The time is in the past if a job is already due. `None` if no
    /// job waits, or if the maximum number of attempts is running.
    pub fn next_due_ms(&self) -> Option<i64> {
        if self.limits.in_flight_max <= self.in_flight.len() {
            return None;
        }
        self.schedule.next_ms()
    }

    /// Appends up to `max` due jobs to `due`, within the limit on concurrent attempts. Namespaces take turns; within a
    /// namespace, the earliest job comes first. Pass each job to [`Engine::finish`] afterwards, even if its attempt has
    /// failed ([`Outcome::Failed`]); until then, the job is not returned again.
    pub fn take_due(&mut self, now_ms: i64, max: usize, due: &mut Vec<Job>) {
        self.set_now(now_ms);
        let room = self.limits.in_flight_max.saturating_sub(self.in_flight.len()).min(max);
        for _ in 0..room {
            let Some(uid) = self.schedule.take(now_ms) else { return };
            let Some(job) = self.jobs.get_mut(&uid) else { return };
            job.schedule(&uid, Stage::InFlight, now_ms, &mut self.schedule);
            job.was_observed = false;
            self.in_flight.insert(uid.clone());
            due.push(job.job(&uid));
        }
    }

    /// Processes the outcome of an attempt for a job that [`Engine::take_due`] returned.
    pub fn finish(&mut self, now_ms: i64, job: &Job, outcome: &Outcome, reports: &mut Vec<Report>) {
        self.set_now(now_ms);
        self.in_flight.remove(&job.uid);
        self.report_outcome(job, outcome, reports);
        let uid = &job.uid;
        // Ignore the outcome if the job was removed during the attempt.
        let Some(job) = self.jobs.get_mut(uid).filter(|job| job.stage == Stage::InFlight) else { return };
        match after_attempt(now_ms, job, outcome) {
            Some((stage, at_ms)) => job.schedule(uid, stage, at_ms, &mut self.schedule),
            None => self.remove(uid),
        }
    }

    /// The number of jobs in each [`Stage`], by metric label. Waiting jobs whose time has come count as `due`. This
    /// scans all jobs, so do not call it for each event.
    pub fn counts(&self, now_ms: i64) -> [(&'static str, i64); 5] {
        let mut counts = ["waiting", "due", "in_flight", "retrying", "confirming"].map(|label| (label, 0));
        let [waiting, due, in_flight, retrying, confirming] = &mut counts;
        for job in self.jobs.values() {
            match job.stage {
                Stage::Waiting if job.at_ms <= now_ms => due.1 += 1,
                Stage::Waiting => waiting.1 += 1,
                Stage::InFlight => in_flight.1 += 1,
                Stage::Retrying => retrying.1 += 1,
                Stage::Confirming => confirming.1 += 1,
            }
        }
        counts
    }

    /// All jobs, in no particular order, each with its stage and the time at which it is processed next, in Unix
    /// milliseconds. After an error, that time is later than `due_ms`.
    pub fn jobs(&self) -> impl Iterator<Item = (Job, Stage, i64)> {
        self.jobs.iter().map(|(uid, job)| (job.job(uid), job.stage, job.at_ms))
    }

    /// Sets the current time. If the clock was set back, the retry times are moved back by the same amount. Otherwise
    /// setting the clock back by a day would delay each retry by a day. Due times are wall-clock times and do not
    /// change.
    fn set_now(&mut self, now_ms: i64) {
        let back_ms = self.now_ms.saturating_sub(now_ms);
        self.now_ms = now_ms;
        if back_ms <= JUMP_MS {
            return;
        }
        self.schedule.forget_turns();
        for (uid, job) in &mut self.jobs {
            if matches!(job.stage, Stage::Retrying | Stage::Confirming) {
                job.schedule(uid, job.stage, job.at_ms.saturating_sub(back_ms), &mut self.schedule);
            }
        }
    }

    fn report_outcome(&mut self, job: &Job, outcome: &Outcome, reports: &mut Vec<Report>) {
        let (reason, message) = match outcome {
            Outcome::Refused(message) => {
                (Reason::DeleteRefused, format!("its TTL has expired, but it cannot be deleted: {message}"))
            }
            Outcome::NoFinishTime(why) => (Reason::NoFinishTime, no_finish_time(why)),
            Outcome::NotWaiting(Verdict::Invalid(why)) => (Reason::InvalidTtl, invalid(why)),
            // Allow one more second, because the server reports its time in whole seconds.
            Outcome::NotDue { ahead_ms: Some(ahead_ms), .. } if SKEW_MS + 1_000 < *ahead_ms => {
                let seconds = ahead_ms / 1_000;
                let message = format!(
                    "this machine's clock is {seconds} s ahead of the API server's: jobs wait until they are due by both"
                );
                (Reason::ClockSkew, message)
            }
            _ => return,
        };
        self.report(reports, job.clone(), reason, message);
    }

    /// Adds a report unless it is a duplicate.
    fn report(&mut self, reports: &mut Vec<Report>, job: Job, reason: Reason, message: String) {
        let report = Report { job, reason, message };
        if self.reported.add(&report) {
            reports.push(report);
        }
    }
}

/// Returns a job's stage after an attempt and when to process it next, or `None` to remove the job. A watch event that
/// arrived during the attempt may be newer or older than the attempt's read. If the event and the read give different
/// due times, the earlier one applies, which costs at most one extra read.
fn after_attempt(now_ms: i64, job: &mut Entry, outcome: &Outcome) -> Option<(Stage, i64)> {
    let is_not_found = matches!(outcome, Outcome::Gone(Gone::NotFound));
    job.consecutive_404s = if is_not_found { job.consecutive_404s.saturating_add(1) } else { 0 };
    match outcome {
        Outcome::Gone(Gone::Replaced) | Outcome::BeingDeleted => None,
        Outcome::Gone(Gone::NotFound) if NOT_FOUND_MAX <= job.consecutive_404s => None,
        Outcome::NotWaiting(_) if !job.was_observed => None,
        Outcome::Deleted { .. } | Outcome::Gone(Gone::NotFound) => {
            let wait_ms = exponential_back_off_ms(CONFIRM_FIRST_MS, job.unconfirmed, REFUSED_MAX_MS);
            job.unconfirmed = job.unconfirmed.saturating_add(1);
            job.consecutive_errors = 0;
            Some((Stage::Confirming, now_ms.saturating_add(wait_ms)))
        }
        Outcome::NotDue { due_ms, again_ms, .. } => {
            job.consecutive_errors = 0;
            // If the job is due by our clock but not by the server's, wait until `again_ms`.
            let is_skewed = now_ms < *again_ms && *due_ms <= now_ms;
            let observed = job.due_ms.filter(|_| job.was_observed);
            let due_ms = observed.map_or(*due_ms, |observed| observed.get().min(*due_ms));
            job.due_ms = NonZero::new(due_ms);
            Some(if is_skewed { (Stage::Retrying, *again_ms) } else { (Stage::Waiting, due_ms) })
        }
        Outcome::NoFinishTime(_) | Outcome::Refused(_) => {
            if !job.was_observed && matches!(outcome, Outcome::NoFinishTime(_)) {
                // Clear the due time. The next watch event with a due time then counts as a change, and cancels the
                // back-off.
                job.due_ms = None;
            }
            Some(job.back_off(now_ms, REFUSED_FIRST_MS, REFUSED_MAX_MS))
        }
        Outcome::NotWaiting(_) | Outcome::Failed(_) => {
            Some(job.back_off(now_ms, RETRY_FIRST_MS, RETRY_MAX_MS))
        }
        // Only this job waits, because a tenant's webhook can answer 429 too.
        Outcome::Busy { retry_after, .. } => {
            let (stage, at_ms) = job.back_off(now_ms, RETRY_FIRST_MS, RETRY_MAX_MS);
            let asked_ms = i64::try_from(retry_after.as_millis()).unwrap_or(RETRY_MAX_MS);
            Some((stage, at_ms.max(now_ms.saturating_add(asked_ms))))
        }
    }
}

fn exponential_back_off_ms(first_ms: i64, tries: u8, max_ms: i64) -> i64 {
    first_ms.saturating_mul(1 << tries.min(16)).min(max_ms)
}

fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(|_| format!("{ms} ms"), |time| time.to_string())
}

fn future_finish_message(finished_ms: i64, now_ms: i64) -> String {
    let (finished, now) = (time(finished_ms), time(now_ms));
    format!(
        "it finished in the future, at {finished} (it is {now}): clocks in the cluster differ; its TTL waits"
    )
}

fn moved_finish_message(before_s: u32, after_s: u32) -> String {
    let (before, after) = (time(i64::from(before_s) * 1_000), time(i64::from(after_s) * 1_000));
    format!("the time at which it finished has moved from {before} to {after}, and its deadline with it")
}

fn no_finish_time(why: &str) -> String {
    format!("it has finished, but does not say when: {why}; its TTL cannot expire")
}

fn invalid(why: &str) -> String {
    format!("{why}: it is ignored, and the object stays")
}

//! Logs deletions. Up to a rate limit, each deletion gets its own line. The rest are logged as a summary.
//!
//! At `-v 2` or higher, every deletion is logged individually.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use gc_api::{OwnerReference, Reply, Request, Target, list_names};
use gc_client::Terminating;
use gc_core::Reason;
use gc_threads::lock;
use log::{Level, debug, info, log_enabled};

use crate::observer::{Event, Observers};

/// The number of deletions that are logged individually before the rate limit applies. Most cascades are smaller.
const BURST: u32 = 200;
/// Once [`BURST`] lines have been logged, one more line is allowed each time this interval passes.
const LINE_EVERY: Duration = Duration::from_millis(200);
/// The interval between summaries of the deletions that were not logged individually.
const SUMMARY_EVERY: Duration = Duration::from_secs(10);
/// The maximum number of resources that a summary lists. Those with the most deletions come first.
const NAMED_RESOURCES_MAX: usize = 10;
/// The maximum number of owners that the log names for a deleted object.
const NAMED_OWNERS_MAX: usize = 5;

/// The first words of a line.
type Verb = &'static str;
const DELETED: Verb = "deleted";
const BEGAN: Verb = "began to delete";
const WOULD_DELETE: Verb = "would delete";

/// Logs deletions. All threads that delete objects share it.
#[derive(Debug, Default)]
pub struct DeletionLog {
    limiter: Mutex<Limiter>,
}

impl DeletionLog {
    /// Logs a DELETE that has removed its object, or that was skipped in dry-run mode. Other requests are ignored.
    pub fn record(&self, request: &Request, reply: &Reply, reason: Reason<'_>) {
        match reply {
            Reply::Deleted => self.log(DELETED, request, reason, None),
            Reply::DryRun => self.log(WOULD_DELETE, request, reason, None),
            _ => {}
        }
    }

    /// Logs a DELETE that the server has accepted, but after which the object still exists.
    pub fn record_terminating(&self, request: &Request, terminating: &Terminating, reason: Reason<'_>) {
        self.log(BEGAN, request, reason, Some(terminating));
    }

    fn log(&self, verb: Verb, request: &Request, reason: Reason<'_>, terminating: Option<&Terminating>) {
        let Request::Delete { target, uid, resource_version, policy } = request else { return };
        let line = || {
            let (why, waits) = (describe(reason), terminating.map(|it| format!("; it waits for {it}")));
            let waits = waits.unwrap_or_default();
            format!("{verb} {target} ({policy}, uid {uid}, version {resource_version}): {why}{waits}")
        };
        if log_enabled!(Level::Debug) {
            debug!("{}", line());
        } else if lock(&self.limiter).allows_line(verb, target, Instant::now()) {
            info!("{}", line());
        }
    }

    /// Logs the summary if it is due. Call this about once per second.
    pub fn tick(&self, observers: &Observers) {
        self.log_summary(observers, SUMMARY_EVERY);
    }

    /// Logs the summary even if it is not due yet. Call this at shutdown.
    pub fn flush(&self, observers: &Observers) {
        self.log_summary(observers, Duration::ZERO);
    }

    fn log_summary(&self, observers: &Observers, age_min: Duration) {
        let Some(lines) = lock(&self.limiter).summary(Instant::now(), age_min) else { return };
        lines.iter().for_each(|line| info!("{line}"));
        // The period can be a little longer than `SUMMARY_EVERY`, because `tick` runs only about once per second.
        observers.notify(&Event::DeletionsSummarized(SUMMARY_EVERY + Duration::from_secs(2)));
    }
}

fn describe(reason: Reason<'_>) -> String {
    match reason {
        Reason::Owners(owners, ..) => format!("its owners are gone or wait for it: {}", named(owners)),
        Reason::Expired => "its TTL has expired".into(),
        Reason::NamespaceDeleted => "its namespace is being deleted".into(),
        // Only patches have these reasons.
        Reason::Orphaned(_) | Reason::DependentsDone | Reason::BlockingCycle => String::new(),
    }
}

fn named(owners: &[OwnerReference]) -> String {
    let names = owners.iter().map(|owner| format!("{} {} (uid {})", owner.kind, owner.name, owner.uid));
    list_names(names, owners.len(), NAMED_OWNERS_MAX)
}

/// A token bucket that decides which deletions are logged individually, and counts the others.
#[derive(Debug, Default)]
struct Limiter {
    /// The time at which the token bucket will be full again. Each logged line delays this time by [`LINE_EVERY`].
    full_at: Option<Instant>,
    /// The time of the first deletion that the next summary contains.
    omitted_since: Option<Instant>,
    /// The number of deletions that the next summary contains, by verb and resource.
    omitted: BTreeMap<Verb, BTreeMap<String, u64>>,
}

impl Limiter {
    fn allows_line(&mut self, verb: Verb, target: &Target, now: Instant) -> bool {
        let full_at = self.full_at.unwrap_or(now).max(now) + LINE_EVERY;
        if full_at <= now + LINE_EVERY * BURST {
            self.full_at = Some(full_at);
            return true;
        }
        self.omitted_since.get_or_insert(now);
        *self.omitted.entry(verb).or_default().entry(target.resource.to_string()).or_default() += 1;
        false
    }

    /// Returns one line for each verb and resets the counts, if the first omitted deletion is at least `age_min` old.
    fn summary(&mut self, now: Instant, age_min: Duration) -> Option<Vec<String>> {
        let age = now.saturating_duration_since(self.omitted_since?);
        if age < age_min {
            return None;
        }
        self.omitted_since = None;
        let omitted = std::mem::take(&mut self.omitted);
        Some(omitted.into_iter().map(|(verb, counts)| summary_line(verb, counts, age)).collect())
    }
}

fn summary_line(verb: Verb, counts: BTreeMap<String, u64>, age: Duration) -> String {
    let mut counts: Vec<(String, u64)> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let total: u64 = counts.iter().map(|(_, count)| count).sum();
    let named: Vec<String> = counts
        .iter()
        .take(NAMED_RESOURCES_MAX)
        .map(|(resource, count)| format!("{count} {resource}"))
        .collect();
    let others = if NAMED_RESOURCES_MAX < counts.len() { " and others" } else { "" };
    let (named, seconds) = (named.join(", "), age.as_secs().max(1));
    format!("{verb} {total} more objects within {seconds} s: {named}{others} (-v 2 logs each of them)")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use expect_test::expect;
    use gc_api::ApiResource;

    use super::*;

    fn target(resource: &str, group: &str) -> Target {
        let resource =
            ApiResource { group: group.into(), resource: resource.into(), ..ApiResource::default() };
        Target { resource: Arc::new(resource), namespace: "ns".into(), name: "a".into() }
    }

    #[test]
    fn r9_deletions_beyond_the_burst_are_summarized() {
        let (mut limiter, start) = (Limiter::default(), Instant::now());
        let (pods, sets) = (target("pods", ""), target("replicasets", "apps"));
        let lines = (0..2_000).filter(|_| limiter.allows_line(DELETED, &pods, start)).count();
        assert_eq!(lines, BURST as usize);
        assert!((0..50).all(|_| !limiter.allows_line(DELETED, &sets, start)));
        assert!(!limiter.allows_line(BEGAN, &pods, start));
        assert_eq!(limiter.summary(start + Duration::from_secs(9), SUMMARY_EVERY), None);
        expect![[r#"
            began to delete 1 more objects within 10 s: 1 pods (-v 2 logs each of them)
            deleted 1850 more objects within 10 s: 1800 pods, 50 replicasets.apps (-v 2 logs each of them)"#]]
        .assert_eq(&limiter.summary(start + Duration::from_secs(10), SUMMARY_EVERY).unwrap().join("\n"));
        assert_eq!(limiter.summary(start + Duration::from_secs(60), Duration::ZERO), None, "logged once");
    }

    #[test]
    fn r9_log_limit_recovers_over_time() {
        let (mut limiter, start) = (Limiter::default(), Instant::now());
        let pods = target("pods", "");
        let mut lines =
            |at: Duration| (0..1_000).filter(|_| limiter.allows_line(DELETED, &pods, start + at)).count();
        assert_eq!(lines(Duration::ZERO), BURST as usize);
        assert_eq!(lines(Duration::from_millis(199)), 0);
        assert_eq!(lines(Duration::from_millis(1_000)), 5);
        assert_eq!(lines(Duration::from_secs(3_600)), BURST as usize);
    }

    #[test]
    fn r2_deletion_log_names_the_owners() {
        let owner = |n: usize| OwnerReference {
            kind: "ReplicaSet".into(),
            name: format!("web-{n}"),
            uid: format!("u{n}"),
            ..OwnerReference::default()
        };
        let owners: Vec<OwnerReference> = (0..7).map(owner).collect();
        assert_eq!(named(&owners[..2]), "ReplicaSet web-0 (uid u0), ReplicaSet web-1 (uid u1)");
        assert!(named(&owners).ends_with("ReplicaSet web-4 (uid u4) and 2 more"));
    }
}

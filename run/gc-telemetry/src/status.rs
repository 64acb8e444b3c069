//! The page `/status`: what keeps objects from being deleted, as JSON or as text.
//!
//! The page is plain text and not HTML, because it contains names and messages that tenants choose.

use std::fmt::{self, Write as _};
use std::time::Instant;

use gc_api::{list_names, printable};
use gc_graph::{Coordinate, Node};
use gc_threads::lock;
use serde::Serialize;

use crate::account::WriteAccess;
pub use crate::problems::HoldFilter;
use crate::problems::{NAMED_MAX, Problem, Problems};
use crate::reporter::Sections;
use crate::safeguards::Comparison;
use crate::sources::Sources;
use crate::{cascades, foreground};

/// How many objects are named for a kind that is not served.
const UNSERVED_NAMES_MAX: usize = 5;

/// The content of `/status`.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    version: &'static str,
    /// Why `/readyz` fails; empty if it succeeds.
    not_ready: String,
    /// Who the leader is; `None` without leader election.
    leader: Option<String>,
    /// `None` unless another instance leads.
    #[serde(skip_serializing_if = "Option::is_none")]
    settings: Option<Comparison>,
    /// Whether this is a dry run. If so, waiting owners and held cascades are what would happen without `--dry-run`.
    dry_run: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    write_access: Option<WriteAccess>,
    #[serde(skip_serializing_if = "Option::is_none")]
    certificate_expiry: Option<String>,
    #[serde(skip)]
    has_cascade_limit: bool,
    failing_kinds: Problems,
    /// Kinds that the API server does not serve, and that some objects need before they can be processed.
    unserved_kinds: Problems,
    failing_objects: Problems,
    /// The resources for which the API server has refused a write, even if the object has gone since.
    refused_resources: Problems,
    waiting_foreground_owners: Problems,
    waiting_orphaned_owners: Problems,
    held_cascades: Problems,
    malformed_objects: Problems,
    #[serde(flatten)]
    sections: Sections,
    queues: Vec<QueueStatus>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct QueueStatus {
    name: &'static str,
    /// The number of objects that wait for a worker, including those that were requeued while being processed.
    ready: usize,
    /// The number of objects that wait for a delayed retry.
    delayed: usize,
    processing: usize,
    /// How long the slowest worker has been processing its object.
    longest_seconds: f64,
    /// The longest time that an object has been waiting for a worker. Only the next object of each namespace counts.
    wait_seconds: f64,
}

impl Status {
    /// Reads the current status. `lease` is the Lease of the leader election, if there is one.
    pub fn new(sources: &Sources, lease: Option<&Coordinate>) -> Status {
        Status::filtered(sources, lease, &HoldFilter::default())
    }

    /// Like [`Status::new`], but lists the held deletions that `holds` selects. Its limit applies to the optional parts too.
    pub fn filtered(sources: &Sources, lease: Option<&Coordinate>, holds: &HoldFilter<'_>) -> Status {
        let health = sources.health.status(Instant::now());
        let queues = sources.queues().into_iter().map(|(name, queue)| QueueStatus {
            name,
            ready: queue.depth + queue.pending_again,
            delayed: queue.waiting,
            processing: queue.processing,
            longest_seconds: queue.longest_running_processor_seconds,
            wait_seconds: queue.longest_wait_seconds,
        });
        let dry_run = sources.health.is_dry_run();
        let mut account = sources.health.account().clone();
        if !health.not_ready.is_empty() && account.write_access == Some(WriteAccess::Allowed) {
            let message = "unknown, because this instance is not ready; at the last check, none was missing";
            account.write_access = Some(WriteAccess::Unknown(message.into()));
        }
        let failures = sources.failures.problems();
        let mut sections = Sections::default();
        for reporter in &sources.reporters {
            reporter.add_status(&mut sections, holds.limit.unwrap_or(NAMED_MAX));
        }
        let state = lock(&sources.state);
        let graph = state.graph();
        let failing = failures.into_iter().filter_map(|(uid, problem)| {
            Some(Problem { name: graph.get(&uid)?.coordinate().to_string(), ..problem })
        });
        let failing: Vec<Problem> = failing.collect();
        let unserved = state
            .awaited_kinds(NAMED_MAX)
            .into_iter()
            .map(|(kind, objects)| Problem::of(&kind, unserved(&objects)));
        let waits_for = format!(
            "{} for {}",
            if dry_run { "would wait" } else { "waits" },
            state.watches().waited_for().join(", ")
        );
        let owners = state.waiting_orphaning(NAMED_MAX).into_iter();
        let owners = owners.map(|owner| Problem::of(&owner, waits_for.clone()));
        let held_cascades = if dry_run {
            sources.would_hold.problems(holds)
        } else {
            cascades::problems(state.cascades(), lease, holds)
        };
        Status {
            version: env!("CARGO_PKG_VERSION"),
            unserved_kinds: Problems::new(state.waiting_for_kind_len().1, unserved),
            failing_objects: Problems::new(failing.len(), failing),
            refused_resources: sources.refusals.problems(),
            waiting_foreground_owners: foreground::waiting_owners(&state),
            waiting_orphaned_owners: Problems::new(state.watches().orphaning_len(), owners),
            held_cascades,
            sections,
            queues: queues.collect(),
            not_ready: health.not_ready,
            leader: health.leader,
            settings: sources.safeguards.comparison(),
            dry_run,
            write_access: account.write_access,
            certificate_expiry: account.certificate_expiry.map(|time| time.to_string()),
            has_cascade_limit: state.has_cascade_limit(),
            failing_kinds: health.failing_kinds,
            malformed_objects: health.malformed_objects,
        }
    }
}

fn unserved(objects: &[Node<'_>]) -> String {
    let names = list_names(objects, objects.len(), UNSERVED_NAMES_MAX);
    format!("these objects stay until this kind is served: {names}")
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ready = if self.not_ready.is_empty() { "yes" } else { &self.not_ready };
        writeln!(f, "gc-daemon {}\nready: {}", self.version, printable(ready))?;
        if let Some(access) = &self.write_access {
            writeln!(f, "permissions: {}", printable(&access.to_string()))?;
        }
        if let Some(expiry) = &self.certificate_expiry {
            writeln!(f, "expiry of the client certificate: {expiry}")?;
        }
        self.leader.iter().try_for_each(|leader| writeln!(f, "leader: {}", printable(leader)))?;
        if let Some(settings) = &self.settings {
            writeln!(f, "settings: {}", printable(&settings.to_string()))?;
        }
        self.sections.head.iter().try_for_each(|line| writeln!(f, "{}", printable(line)))?;
        let (waiting, held) = if self.dry_run {
            writeln!(f, "dry run: this instance deletes nothing, and stops no deletion")?;
            if !self.has_cascade_limit {
                writeln!(f, "--cascade-limit is not set, so it does not check what a limit would hold")?;
            }
            ("orphaned owners that would wait", "deletions that would have been held")
        } else {
            ("orphaned owners that wait", "deletions that are held")
        };
        if !self.sections.paragraph.is_empty() {
            writeln!(f)?;
            self.sections.paragraph.iter().try_for_each(|line| writeln!(f, "{}", printable(line)))?;
        }
        for (title, problems) in [
            ("kinds that cannot be listed or watched", &self.failing_kinds),
            ("kinds that are not served", &self.unserved_kinds),
            ("objects that fail again and again", &self.failing_objects),
            ("resources with refused requests", &self.refused_resources),
            ("owners that wait in foreground deletion", &self.waiting_foreground_owners),
            (waiting, &self.waiting_orphaned_owners),
            (held, &self.held_cascades),
            ("malformed objects", &self.malformed_objects),
        ]
        .into_iter()
        .chain(self.sections.lists.iter().map(|(title, problems)| (*title, problems)))
        {
            writeln!(f, "\n{title}: {}", problems.count)?;
            for Problem { name, since, message, .. } in &problems.items {
                let since = if since.is_empty() { String::new() } else { format!(" since {since}") };
                writeln!(f, "  {}{since}: {}", printable(name), printable(message))?;
            }
            if problems.items.len() < problems.count {
                writeln!(f, "  {} of them are not listed", problems.count - problems.items.len())?;
            }
        }
        writeln!(f, "\nqueues")?;
        for QueueStatus { name, ready, delayed, processing, longest_seconds, wait_seconds } in &self.queues {
            let mut line = format!("  {name}: {ready} ready, {delayed} delayed, {processing} in process");
            if 0 < *processing {
                write!(line, ", the longest for {longest_seconds:.0} s")?;
            }
            if 1.0 <= *wait_seconds {
                write!(line, "; the next ones have waited for {wait_seconds:.0} s")?;
            }
            writeln!(f, "{line}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_api::{ApiResource, MetaRef};
    use gc_core::State;
    use gc_graph::{SourceId, Uid};
    use gc_queue::{Clock, Config, Queue};

    use super::*;
    use crate::failures::FAILURES_MIN;

    #[test]
    fn r2b_status_escapes_names_and_messages() {
        let sources = Sources::new(State::new(gc_core::Options::default()));
        sources.health.set_ready();
        sources.health.state().leader = Some(Ok("a leads".into()));
        let resource = ApiResource { resource: "widgets".into(), ..ApiResource::default() };
        sources.health.set_kind_listed(&resource, false);
        sources.health.set_kind_error("widgets", "<script>\n\u{1b}[31m");
        let object = MetaRef { uid: "u", namespace: "ns", name: "a\nready: no", ..MetaRef::default() };
        lock(&sources.state).observe(&object.observation(SourceId(0), "v1", "Pod"), &mut Vec::new());
        sources.failures.record(&Uid::new("u"), FAILURES_MIN - 1, Some("not yet"));
        sources.failures.record(&Uid::new("u"), FAILURES_MIN, Some("refused"));
        let status = |sources| {
            let page = Status::new(sources, None).to_string();
            // Remove the timestamp, which differs in each run.
            let line = |line: &str| match line.split_once(" since ") {
                Some((name, rest)) => format!("{name} since {}\n", rest.split_once("Z: ").unwrap().1),
                None => format!("{line}\n"),
            };
            page.lines().map(line).collect::<String>()
        };
        expect![[r#"
            gc-daemon 0.1.0
            ready: 1 of 1 kinds are not listed: widgets
            leader: a leads

            kinds that cannot be listed or watched: 1
              widgets since <script>\n\u{1b}[31m

            kinds that are not served: 0

            objects that fail again and again: 1
              Pod.v1 ns/"a\nready: no" (u) since has failed 8 times and will be tried again: refused

            resources with refused requests: 0

            owners that wait in foreground deletion: 0

            orphaned owners that wait: 0

            deletions that are held: 0

            malformed objects: 0

            queues
              garbage_collector_attempt_to_delete: 0 ready, 0 delayed, 0 in process
              garbage_collector_attempt_to_orphan: 0 ready, 0 delayed, 0 in process
              garbage_collector_graph_changes: 0 ready, 0 delayed, 0 in process
        "#]]
        .assert_eq(&status(&sources));
        sources.failures.record(&Uid::new("u"), FAILURES_MIN, None);
        assert!(status(&sources).contains("fail again and again: 0"));
    }

    #[test]
    fn r2b_status_has_the_age_of_a_queue() {
        let mut sources = Sources::new(State::new(gc_core::Options::default()));
        sources.to_delete = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
        for (uid, flow) in [("old", 1), ("new", 2)] {
            sources.to_delete.add_to_flow(Uid::new(uid), flow);
            sources.to_delete.advance(std::time::Duration::from_secs(4));
        }
        assert!(Status::new(&sources, None).to_string().contains("have waited for 8 s"));
    }

    #[test]
    fn r14_status_is_json() {
        let sources = Sources::new(State::new(gc_core::Options::default()));
        sources.health.set_ready();
        let status = Status { queues: Vec::new(), ..Status::new(&sources, None) };
        expect![[r#"{"version":"0.1.0","notReady":"","leader":null,"dryRun":false,"failingKinds":{"count":0,"items":[]},"unservedKinds":{"count":0,"items":[]},"failingObjects":{"count":0,"items":[]},"refusedResources":{"count":0,"items":[]},"waitingForegroundOwners":{"count":0,"items":[]},"waitingOrphanedOwners":{"count":0,"items":[]},"heldCascades":{"count":0,"items":[]},"malformedObjects":{"count":0,"items":[]},"queues":[]}"#]].assert_eq(&serde_json::to_string(&status).unwrap());
    }
}

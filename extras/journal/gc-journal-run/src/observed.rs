//! Logs and counts the deletions that the watches show, whoever has made them.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use gc_api::{MetaBatch, WatchEvent, quoted};
use gc_core::State;
use gc_graph::{Coordinate, SourceId, group_of};
use gc_journal::journal::{DeletedVolume, Fate, Journal};
use gc_journal::tally::{Cause, Deleted, QUIET, Report, Tally};
use gc_threads::lock;
use log::{Level, log};

use crate::bypassed_holds::BypassedHolds;
use crate::shared::SharedJournal;

/// How long a deletion waits before the journal is asked for its cause, which another watch may show a moment later.
const CAUSE_WAIT: Duration = Duration::from_secs(1);
/// The maximum number of deletions that wait. The journal must still have their entries when they are counted.
const WAITING_MAX: usize = 2_048;
/// The maximum number of log lines per second.
const LINES_MAX: usize = 10;
/// The maximum number of resources that a line lists.
const NAMED_RESOURCES_MAX: usize = 10;

/// The observed deletions of one daemon.
#[derive(Debug, Default)]
pub(crate) struct ObservedDeletions {
    /// The deletions that are not counted yet, oldest first.
    waiting: Mutex<VecDeque<Waiting>>,
    pub(crate) tally: Mutex<Tally>,
    is_standby: AtomicBool,
    pub(crate) bypassed_holds: BypassedHolds,
}

#[derive(Debug)]
struct Waiting {
    at: Duration,
    object: Deleted,
    /// Set if this instance held the object.
    held: Option<Box<Coordinate>>,
}

impl ObservedDeletions {
    /// Records whether another instance leads. That instance logs the same deletions.
    pub(crate) fn set_standby(&self, is_standby: bool) {
        self.is_standby.store(is_standby, Ordering::Relaxed);
    }

    /// Never a warning: nearly all deletions are intended, and the watches do not show which are not.
    fn level(&self) -> Level {
        if self.is_standby.load(Ordering::Relaxed) { Level::Debug } else { Level::Info }
    }

    /// Records the deletions in a watch event in the journal, and takes note of them. Claims and volumes are logged at
    /// once, because a user may have only seconds to keep them. Call this before the event is applied to the state.
    pub(crate) fn observe(
        &self,
        journal: &SharedJournal,
        state: &State,
        source: SourceId,
        event: &WatchEvent<MetaBatch>,
    ) {
        journal.observe_with(state, source, event, &mut |entries, resource, node| {
            let own = entries.deleted_volume(state.graph(), &node.uid());
            let mut contents = entries.claims_in_deleted_namespace(state.graph(), node);
            contents.retain(|volume| {
                let claim = volume.claim.as_ref().and_then(|claim| state.graph().get(&claim.uid));
                !claim.is_some_and(|claim| state.is_scratch(claim))
            });
            for volume in own.into_iter().chain(contents) {
                log!(self.level(), "{}", describe_volume(&volume));
            }
            let mut waiting = lock(&self.waiting);
            if WAITING_MAX <= waiting.len() {
                self.count(entries, waiting.pop_front());
            }
            let is_held = state.cascades().held_len() > 0 && state.hold_of(&node.uid()).is_some();
            waiting.push_back(Waiting {
                at: journal.now(),
                object: Deleted::in_journal(entries, resource, node),
                held: is_held.then(|| node.coordinate().into()),
            });
        });
    }

    /// Counts the deletions that have waited long enough, and logs what is due. Call this about once per second.
    pub(crate) fn tick(&self, journal: &SharedJournal) {
        self.tick_at(journal, journal.now());
    }

    /// Logs what is not due yet. Call this at shutdown.
    pub(crate) fn flush(&self, journal: &SharedJournal) {
        self.tick_at(journal, journal.now() + QUIET);
    }

    fn tick_at(&self, journal: &SharedJournal, now: Duration) {
        journal.read(|journal| {
            let mut waiting = lock(&self.waiting);
            let ready = waiting.partition_point(|it| it.at + CAUSE_WAIT <= now);
            self.count(journal, waiting.drain(..ready));
            waiting.shrink_to_fit();
        });
        self.bypassed_holds.log();
        let reports = lock(&self.tally).take_reports(now, LINES_MAX);
        for report in reports {
            log!(self.level(), "{}", describe(&report));
        }
    }

    fn count(&self, journal: &Journal, deletions: impl IntoIterator<Item = Waiting>) {
        for Waiting { at, object, held } in deletions {
            if let Some(held) = held.filter(|_| journal.has_bypassed_collector(object.uid())) {
                self.bypassed_holds.add(*held);
            }
            lock(&self.tally).add(at, &object, journal.root_cause_of(object.uid()));
        }
    }
}

/// The line says that a deletion was observed, so that nobody takes a dry run for its cause.
fn describe(report: &Report) -> String {
    let named = report.by_resource.iter().take(NAMED_RESOURCES_MAX);
    let mut counts: Vec<String> =
        named.clone().map(|(resource, count)| format!("{count} {resource}")).collect();
    let others = report.objects - named.map(|(_, count)| count).sum::<usize>();
    counts.extend((0 < others).then(|| format!("{others} others")));
    let (objects, counts) = (report.objects, counts.join(", "));
    let Some(root) = &report.root else {
        let seconds = report.duration.as_secs().max(1);
        return format!(
            "observed {objects} deletions within {seconds} s, without Pods and Jobs: {counts}; to list them, run: \
             {LIST_ALL}"
        );
    };
    let name = name(root);
    match (objects, Cause::of(root)) {
        (0, Cause::Namespace) => format!("observed the deletion of {name}, which deletes everything in it"),
        (0, _) => {
            format!("observed the deletion of {name}, which deletes all its objects and their dependents")
        }
        _ => {
            let noun = if objects == 1 { "object" } else { "objects" };
            format!(
                "observed the deletion of {name}, which has taken {objects} {noun} along so far: {counts}; to list \
                 them, run: {}",
                command(root)
            )
        }
    }
}

fn describe_volume(DeletedVolume { fate, claim, volume, retain_command, .. }: &DeletedVolume) -> String {
    let claim = claim.as_ref().map(|claim| format!("the claim {}/{}", claim.namespace, quoted(&claim.name)));
    let volume = volume.as_ref().map(|volume| format!("the volume {}", quoted(&volume.name)));
    let name = volume.into_iter().chain(claim).collect::<Vec<_>>().join(" of ");
    let name = if *fate == Fate::NamespaceTerminating { format!("the namespace of {name}") } else { name };
    let (consequence, can_be_kept) = match fate {
        Fate::NamespaceTerminating => (
            "unless the reclaim policy is Retain, its volume is destroyed once the namespace's pods are gone",
            true,
        ),
        Fate::ClaimTerminating => {
            ("unless the reclaim policy is Retain, its volume is destroyed once no pod uses the claim", true)
        }
        Fate::VolumeTerminating => {
            ("if the reclaim policy is Delete, its disk is destroyed once no claim is bound to it", true)
        }
        Fate::ClaimDeleted => {
            ("it is gone, and its volume is destroyed unless the reclaim policy is Retain", false)
        }
        _ => ("its disk may be destroyed already", false),
    };
    let advice = if can_be_kept {
        format!("to keep the data, run: {retain_command}")
    } else {
        format!("for details, run: {LIST_ALL}")
    };
    format!("observed the deletion of {name}; {consequence}; {advice}")
}

/// The command that lists all recent deletions.
const LIST_ALL: &str = "kubectl gc deleted -A";

fn name(root: &Coordinate) -> String {
    match Cause::of(root) {
        Cause::Namespace => format!("namespace {}", quoted(&root.name)),
        Cause::Definition => format!("the CustomResourceDefinition {}", quoted(&root.name)),
        _ => root.to_string(),
    }
}

/// The command that lists what `root` has taken along. The root can come from an owner reference, which is any text that
/// a tenant likes, so it is left out unless it is harmless in a shell.
fn command(root: &Coordinate) -> String {
    let (kind, group) = (root.kind.to_lowercase(), group_of(&root.api_version));
    let is_plain = |text: &str| {
        text.starts_with(|c: char| c.is_ascii_alphanumeric())
            && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | ':'))
    };
    let kind =
        if group.is_empty() || Cause::of(root) != Cause::Owner { kind } else { format!("{kind}.{group}") };
    if !is_plain(&kind) || !is_plain(&root.name) {
        return LIST_ALL.to_owned();
    }
    let scope = if is_plain(&root.namespace) { format!(" -n {}", root.namespace) } else { String::new() };
    format!("kubectl gc deleted --because {kind}/{}{scope}", root.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r9_log_offers_to_keep_only_existing_data() {
        let line = |(fate, volume): (&str, &str)| {
            let object = |namespace: &str, name: &str| {
                (!name.is_empty()).then(|| Coordinate {
                    namespace: namespace.into(),
                    name: name.into(),
                    ..Coordinate::default()
                })
            };
            let item = serde_json::json!({
                "time": "2026-01-31T08:00:00Z", "fate": fate, "claim": object("shop", "data"), "isClaimDeleted": true,
                "volume": object("", volume), "cause": null, "retainCommand": "RETAIN",
            });
            describe_volume(&serde_json::from_value(item).unwrap()) + "\n"
        };
        let cases = [
            ("claimTerminating", ""),
            ("namespaceTerminating", ""),
            ("claimDeleted", ""),
            ("volumeTerminating", "pvc-1"),
            ("volumeReclaiming", "pvc-1"),
        ];
        expect_test::expect![[r#"
            observed the deletion of the claim shop/data; unless the reclaim policy is Retain, its volume is destroyed once no pod uses the claim; to keep the data, run: RETAIN
            observed the deletion of the namespace of the claim shop/data; unless the reclaim policy is Retain, its volume is destroyed once the namespace's pods are gone; to keep the data, run: RETAIN
            observed the deletion of the claim shop/data; it is gone, and its volume is destroyed unless the reclaim policy is Retain; for details, run: kubectl gc deleted -A
            observed the deletion of the volume pvc-1 of the claim shop/data; if the reclaim policy is Delete, its disk is destroyed once no claim is bound to it; to keep the data, run: RETAIN
            observed the deletion of the volume pvc-1 of the claim shop/data; its disk may be destroyed already; for details, run: kubectl gc deleted -A
        "#]].assert_eq(&cases.map(line).concat());
    }

    #[test]
    fn command_names_only_harmless_roots() {
        let command = |api_version: &str, kind: &str, namespace: &str, name: &str| {
            let [api_version, kind, namespace, name] =
                [api_version, kind, namespace, name].map(str::to_owned);
            command(&Coordinate { api_version, kind, namespace, name, ..Coordinate::default() })
        };
        assert_eq!(
            command("apps/v1", "Deployment", "shop", "web"),
            "kubectl gc deleted --because deployment.apps/web -n shop"
        );
        assert_eq!(command("v1", "Namespace", "", "shop"), "kubectl gc deleted --because namespace/shop");
        for (kind, name) in [("Pod", "a; rm -rf /"), ("$(id)", "a"), ("--help", "a"), ("Pod", "")] {
            assert_eq!(command("v1", kind, "shop", name), LIST_ALL);
        }
    }
}

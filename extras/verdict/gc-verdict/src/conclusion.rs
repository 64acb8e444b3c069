//! Draws the conclusion of a comparison.

use std::time::Duration;

use gc_api::list_names;
use gc_core::State;
use gc_graph::{Node, Uid};
use jiff::Timestamp;

use crate::comparison::Comparison;
use crate::decisions::{Decision, Fates, PATIENCE, Remaining};
use crate::deletions::Judgment;
use crate::verdict::{Conclusion, Object, Objects, Verdict};
use crate::wording::{self, NAMES_MAX, objects};

/// Agreement on fewer objects than this is too little to show anything.
const COMPARED_MIN: usize = 10;

/// The facts about the process that a [`Verdict`] needs.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// The time of day that corresponds to `now`.
    pub timestamp: Timestamp,
    /// For how long the dry run has checked objects.
    pub duration: Duration,
    /// Why it is not ready; empty if it is.
    pub not_ready: String,
    /// The resources that cannot be listed or watched, as `resource.group`.
    pub failing_resources: Vec<String>,
    /// The resources of `--gc-ignored-resources`.
    pub ignored_resources: Vec<String>,
    /// The number of objects that wait for a worker, or that a worker is checking.
    pub queued: usize,
    /// The maximum number of objects in each list of the verdict.
    pub limit: usize,
}

impl Comparison {
    /// What the comparison has shown so far.
    pub fn verdict(&mut self, now: Duration, state: &State, conditions: &Conditions) -> Verdict {
        self.tick(now, state);
        self.decisions.prune(state.graph());
        let Comparison { decisions, deletions, .. } = &*self;
        let Fates { gone, terminating, remaining } = decisions.fates(state);
        let still_there: Vec<&Remaining<'_>> =
            remaining.iter().filter(|it| *it.decision == Decision::Delete).collect();
        let would_have_deleted = gone + terminating + still_there.len();
        let provisional: Vec<Judgment> = deletions.provisional(state).collect();

        let mut gaps = gaps_of_process(conditions, would_have_deleted);
        gaps.extend(gaps_of_objects(&remaining, &provisional, now));
        let mut not_compared = not_compared(self, &provisional, conditions);

        // The patch before a DELETE is compared by that DELETE.
        let mut patches = self.patches.pending(state.graph());
        patches.retain(|(_, node)| decisions.get(&node.uid()) != Some(&Decision::Delete));
        let overdue = patches.partition_point(|(since, _)| decisions.due(*since) <= now);
        if let Some((_, first)) = patches.first().filter(|_| overdue > 0) {
            not_compared.push(format!(
                "what would follow the patches of {} that nobody else has made, such as that of {first}",
                objects(overdue)
            ));
        }
        if overdue < patches.len() {
            gaps.push(format!("another collector may still patch {}", objects(patches.len() - overdue)));
        }

        let is_certain =
            |it: &&Remaining<'_>| it.is_kept || (it.due <= now && is_watched(it.node, state, conditions));
        let conclusion = if deletions.differences_len > 0 || still_there.iter().any(is_certain) {
            Conclusion::Differs
        } else if !gaps.is_empty() {
            Conclusion::Inconclusive
        } else if !not_compared.is_empty() {
            Conclusion::AgreesInPart
        } else {
            Conclusion::Agrees
        };

        let object = |name: String, at: Duration, message: String| {
            let since = conditions.timestamp.checked_sub(now.saturating_sub(at)).unwrap_or_default();
            Object { name, since: format!("{since:.0}"), message }
        };
        let listed = still_there.iter().take(conditions.limit);
        let listed =
            listed.map(|it| object(it.node.to_string(), it.since, wording::still_there(it, state, now)));
        let left = deletions.differences.iter().take(conditions.limit);
        let left = left
            .map(|it| object(it.object.to_string(), it.at, wording::would_have_left(it.protection).into()));
        let garbage: Vec<Uid> = still_there.iter().filter(|it| !it.is_kept).map(|it| it.node.uid()).collect();
        Verdict {
            conclusion,
            seconds: conditions.duration.as_secs(),
            would_have_deleted,
            gone,
            terminating,
            still_there: Objects { count: still_there.len(), items: listed.collect() },
            taken_along: wording::taken_along(state.graph(), &garbage),
            would_have_left: Objects { count: deletions.differences_len, items: left.collect() },
            owners_by_policy: deletions.policies,
            resources: decisions.resources.clone(),
            not_compared,
            gaps,
        }
    }
}

/// Whether a watch would have shown the deletion of `node`.
fn is_watched(node: Node<'_>, state: &State, conditions: &Conditions) -> bool {
    let resource = node.source().and_then(|source| state.watches().resource(source));
    conditions.not_ready.is_empty()
        && resource.is_some_and(|resource| !conditions.failing_resources.contains(&resource.to_string()))
}

fn gaps_of_process(conditions: &Conditions, would_have_deleted: usize) -> Vec<String> {
    let Conditions { not_ready, failing_resources: failing, .. } = conditions;
    let mut gaps = Vec::new();
    if !not_ready.is_empty() {
        gaps.push(format!("it is not ready: {not_ready}"));
    } else if !failing.is_empty() {
        gaps.push(format!("it cannot list or watch {}", list_names(failing, failing.len(), NAMES_MAX)));
    }
    if conditions.queued > 0 {
        gaps.push(format!("it is still checking {}", objects(conditions.queued)));
    }
    if conditions.duration < PATIENCE {
        gaps.push("it is too short; let it run for at least a minute".into());
    }
    if would_have_deleted < COMPARED_MIN {
        gaps.push(format!(
            "it has seen too little garbage to compare; delete owners of at least {COMPARED_MIN} objects while it runs"
        ));
    }
    gaps
}

fn gaps_of_objects(remaining: &[Remaining<'_>], provisional: &[Judgment], now: Duration) -> Vec<String> {
    let mut undecided = Vec::new();
    let mut recent = 0;
    let mut in_backlog = 0;
    for object in remaining {
        match object.decision {
            Decision::Failed(reason) | Decision::Postponed(reason) => undecided.push((object.node, reason)),
            _ if object.is_kept || object.due <= now => {}
            _ if now < object.since + PATIENCE => recent += 1,
            _ => in_backlog += 1,
        }
    }
    let mut gaps = Vec::new();
    if let Some((node, reason)) = undecided.first() {
        gaps.push(format!(
            "it has not decided about {} yet, such as {node}: {reason}",
            objects(undecided.len())
        ));
    }
    if recent > 0 {
        gaps.push(format!("another collector has had less than a minute for {}", objects(recent)));
    }
    if in_backlog > 0 {
        gaps.push(format!(
            "another collector has worked on a backlog within the last minute, and may not have reached {} yet",
            objects(in_backlog)
        ));
    }
    let suspects = provisional.iter().filter(|it| matches!(it, Judgment::WouldHaveLeft(_))).count();
    if suspects > 0 {
        gaps.push(format!(
            "others have just deleted {} that it may have left; it needs ten seconds to tell",
            objects(suspects)
        ));
    }
    gaps
}

fn not_compared(comparison: &Comparison, provisional: &[Judgment], conditions: &Conditions) -> Vec<String> {
    let ignored = conditions.ignored_resources.iter();
    let mut lines: Vec<String> = ignored
        .map(|resource| {
            format!("{resource}, which gc-daemon never deletes because of --gc-ignored-resources")
        })
        .collect();
    let undecided =
        comparison.deletions.undecided + provisional.iter().filter(|it| **it == Judgment::Undecided).count();
    if undecided > 0 {
        lines.push(format!(
            "{} that others deleted before it could read the owners or check --cascade-limit",
            objects(undecided)
        ));
    }
    if let Some((count, first)) = &comparison.patches.changed_otherwise {
        lines.push(format!(
            "what would become of {} to which others have left other owners than gc-daemon would, such as {first}",
            objects(*count)
        ));
    }
    if comparison.unwatched > 0 {
        lines.push(format!(
            "{} that others deleted while a watch was interrupted",
            objects(comparison.unwatched)
        ));
    }
    lines
}

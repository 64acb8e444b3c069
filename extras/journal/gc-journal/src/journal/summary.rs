//! What was deleted within the last hour, and why (R14).

use std::time::Duration;

use gc_graph::{Coordinate, Uid};
use hashbrown::HashMap;
use serde::Serialize;

use super::{ActionName, Entry, Journal, ReasonName};

/// How many minutes the summary covers.
const MINUTES: usize = 60;
/// The maximum number of root causes that a summary lists.
const CAUSES_MAX: usize = 10;

/// The deletions of the last hour.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The start of the covered period: an hour ago, or later if the journal does not reach back that far.
    pub since: String,
    /// The number of deleted objects.
    pub count: usize,
    /// The number of deletions per minute, oldest first.
    pub minutes: Vec<usize>,
    /// The total number of root causes.
    pub cause_count: usize,
    /// The root causes with the most deletions.
    pub causes: Vec<RootCause>,
}

/// A deletion that was not caused by another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RootCause {
    /// The object that was deleted first.
    #[serde(flatten)]
    pub object: Coordinate,
    /// When the object was deleted, or when it was first known to be absent.
    pub time: String,
    /// Why the object was deleted.
    pub reason: ReasonName,
    /// Whether the deletion was observed. If not, the object may never have existed.
    pub was_observed: bool,
    /// The number of deleted objects. Includes the root if its deletion was observed within the covered period.
    pub count: usize,
    /// The number of deletions per minute, oldest first.
    pub minutes: Vec<usize>,
}

/// The deletions with the same root cause.
#[derive(Default)]
struct Group<'a> {
    example: Option<&'a Entry>,
    /// The minute in which each deletion happened, as an index into [`Summary::minutes`].
    minutes: Vec<usize>,
}

impl Journal {
    /// Summarizes the last hour.
    pub fn summary(&self, now: Duration) -> Summary {
        let begin = now.saturating_sub(Duration::from_secs(60 * MINUTES as u64));
        let minute = |entry: &Entry| {
            let minutes_ago = now.saturating_sub(entry.at).as_secs() as usize / 60;
            (MINUTES - 1).saturating_sub(minutes_ago)
        };
        // Maps each direct cause to its root cause. Many objects have the same direct cause, so this avoids following
        // the same chain again.
        let mut roots: HashMap<&Uid, Uid> = HashMap::new();
        let mut groups: HashMap<Uid, Group<'_>> = HashMap::new();
        let numbered = self.entries.iter().enumerate().rev().take_while(|(_, entry)| begin <= entry.at);
        for (index, entry) in numbered {
            let is_newest = self.deletions.get(&entry.uid) == Some(&(self.first + index as u64));
            let is_dry_run = entry.action == ActionName::WouldDelete && entry.gone_at.is_none();
            if !is_newest || !entry.is_deletion() || is_dry_run {
                continue;
            }
            let find_root = || self.causes(entry).pop().map_or_else(|| entry.uid.clone(), |root| root.uid);
            let root = match self.cause(entry) {
                Some(cause) => roots.entry(cause).or_insert_with(find_root).clone(),
                None => entry.uid.clone(),
            };
            let group = groups.entry(root).or_default();
            group.example = Some(entry);
            group.minutes.push(minute(entry));
        }
        let all = groups.values().flat_map(|group| &group.minutes);
        let (minutes, cause_count) = (per_minute(all), groups.len());
        let mut groups: Vec<(Uid, Group<'_>)> = groups.into_iter().collect();
        groups.sort_by(|(a, of_a), (b, of_b)| {
            of_b.minutes.len().cmp(&of_a.minutes.len()).then_with(|| a.cmp(b))
        });
        let largest = groups.iter().take(CAUSES_MAX);
        let oldest = self.complete_since();
        Summary {
            since: self.time(begin.max(oldest)),
            count: minutes.iter().sum(),
            minutes,
            cause_count,
            causes: largest.filter_map(|(root, group)| self.root_cause(root, group)).collect(),
        }
    }

    /// The last time that one of `target`'s transitive dependents was removed. The contents of a namespace and the
    /// instances of a CRD count too.
    pub fn last_gone(&self, target: &Coordinate) -> Option<Duration> {
        let is_content = |entry: &Entry| match target.kind.as_str() {
            "Namespace" => *entry.namespace == target.name,
            "CustomResourceDefinition" => entry.resource.to_string() == target.name,
            _ => false,
        };
        let is_below = |entry: &Entry| {
            entry.owners.iter().any(|it| it.uid == target.uid)
                || self.causes(entry).iter().any(|it| it.uid == target.uid)
        };
        let mut last = None;
        for entry in self.entries.iter().rev() {
            if last < entry.gone_at && (is_content(entry) || is_below(entry)) {
                last = entry.gone_at;
            }
        }
        last
    }

    fn root_cause(&self, root: &Uid, group: &Group<'_>) -> Option<RootCause> {
        let deletion = self.causes(group.example?).pop().or_else(|| self.deletion(root))?;
        let entry = self.deletion_entry(root);
        Some(RootCause {
            object: deletion.coordinate(),
            time: self.time(deletion.moment.at),
            reason: entry.map_or(ReasonName::Unknown, |entry| entry.reason),
            was_observed: deletion.was_observed,
            count: group.minutes.len(),
            minutes: per_minute(&group.minutes),
        })
    }
}

fn per_minute<'a>(minutes: impl IntoIterator<Item = &'a usize>) -> Vec<usize> {
    let mut counts = vec![0; MINUTES];
    for minute in minutes {
        if let Some(count) = counts.get_mut(*minute) {
            *count += 1;
        }
    }
    counts
}

//! The verdict of a dry run: whether others have deleted what it would have deleted (R4b).

use std::time::{Duration, Instant};

use gc_api::list_names;
use gc_graph::{Node, OwnerReference};
use gc_threads::lock;
use jiff::{SignedDuration, Timestamp};
use log::info;
use serde::Serialize;

use crate::garbage::{Fate, Fates, Left};
use crate::problems::{Problem, Problems};
use crate::sources::Sources;

/// The time that another collector gets to delete an object. The built-in one needs up to 30 s to discover a new kind.
const PATIENCE: Duration = Duration::from_secs(60);
/// Agreement on fewer objects than this is too little to show anything.
const COMPARED_MIN: usize = 10;
/// The maximum number of objects that the log lists at the end. They must be written in the last moment of the process.
pub(crate) const LOGGED_MAX: usize = 1_000;
/// The maximum number of owners, or of kinds, that one message names.
const NAMES_MAX: usize = 5;

/// What a dry run has observed so far.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Verdict {
    conclusion: Conclusion,
    /// For how long the dry run has checked objects.
    seconds: u64,
    would_have_deleted: usize,
    gone: usize,
    terminating: usize,
    /// The objects that nobody has deleted, the oldest first.
    still_there: Problems,
    /// Why the verdict may be incomplete.
    gaps: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Conclusion {
    /// Others have deleted all garbage, and there are no gaps.
    Agrees,
    /// An object has stayed for [`PATIENCE`], or is no garbage any more.
    Differs,
    Inconclusive,
}

impl Verdict {
    /// Lists up to `limit` objects. `None` unless the garbage collector runs as a dry run.
    pub(crate) fn new(sources: &Sources, limit: usize, now: Instant) -> Option<Verdict> {
        if !sources.health.is_dry_run() || sources.health.state().is_collector_off {
            return None;
        }
        // The queue is read first, so that an object that is just being checked is in at least one of the two.
        let unchecked = sources.to_delete.items_len();
        let Fates { gone, terminating, mut left } = sources.health.garbage().fates(&sources.state);
        left.sort_unstable_by_key(|object| object.since);
        let would_have_deleted = gone + terminating + left.len();
        let duration = sources.health.ready_since().map(|since| now.saturating_duration_since(since));

        let mut gaps = gaps_of_watches(sources, now);
        if unchecked > 0 {
            gaps.push(format!("it has not decided about {} yet", objects(unchecked)));
        }
        if duration.is_none_or(|duration| duration < PATIENCE) {
            gaps.push("it is too short; let it run for at least a minute".into());
        }
        if would_have_deleted < COMPARED_MIN {
            gaps.push(format!(
                "it has seen too little garbage to compare; delete owners of at least {COMPARED_MIN} objects while it runs"
            ));
        }
        let is_recent = |object: &&Left| object.fate == Fate::Stays && now < object.since + PATIENCE;
        let recent = left.iter().filter(is_recent).count();
        if recent > 0 {
            gaps.push(format!("another collector has had less than a minute for {}", objects(recent)));
        }

        let conclusion = if left.len() > recent {
            Conclusion::Differs
        } else if gaps.is_empty() {
            Conclusion::Agrees
        } else {
            Conclusion::Inconclusive
        };
        let items = left.iter().take(limit).filter_map(|object| problem(sources, object, now)).collect();
        Some(Verdict {
            conclusion,
            seconds: duration.unwrap_or_default().as_secs(),
            would_have_deleted,
            gone,
            terminating,
            still_there: Problems { count: left.len(), selected: None, items },
            gaps,
        })
    }

    /// The text for `/status` and the log. Names are not escaped yet.
    pub(crate) fn lines(&self) -> Vec<String> {
        let Verdict { seconds, gone, terminating, still_there, .. } = self;
        let conclusion = match self.conclusion {
            Conclusion::Agrees => "others have deleted everything that gc-daemon would have deleted",
            Conclusion::Differs => "gc-daemon would have deleted objects that nobody else has deleted",
            Conclusion::Inconclusive => "inconclusive",
        };
        let mut lines = vec![
            format!("verdict of the dry run after {}: {conclusion}", span(Duration::from_secs(*seconds))),
            format!(
                "  it would have deleted {}: {gone} gone meanwhile, {terminating} terminating, {} still there",
                objects(self.would_have_deleted),
                still_there.count
            ),
        ];
        lines.extend(still_there.items.iter().map(|object| format!("  {}: {}", object.name, object.message)));
        if still_there.count > still_there.items.len() {
            let unlisted = still_there.count - still_there.items.len();
            lines
                .push(format!("  {unlisted} more are not listed; during a dry run, /status?limit=N lists N"));
        }
        lines.extend(self.gaps.iter().map(|gap| format!("  incomplete: {gap}")));
        lines
    }

    /// Writes the verdict to the log.
    pub fn log(&self) {
        for line in self.lines() {
            info!("{line}");
        }
    }
}

/// Why the watches may have missed garbage, or its deletion.
fn gaps_of_watches(sources: &Sources, now: Instant) -> Vec<String> {
    let health = sources.health.status(now);
    let kinds = &health.failing_kinds;
    if !health.not_ready.is_empty() {
        vec![format!("it is not ready: {}", health.not_ready)]
    } else if kinds.count > 0 {
        let names = list_names(kinds.items.iter().map(|kind| &kind.name), kinds.count, NAMES_MAX);
        vec![format!("it cannot list or watch {names}")]
    } else {
        Vec::new()
    }
}

/// `None` if the object has just gone.
fn problem(sources: &Sources, object: &Left, now: Instant) -> Option<Problem> {
    let state = lock(&sources.state);
    let node = state.graph().get(&object.uid)?;
    let age = now.saturating_duration_since(object.since);
    let message = format!("still there after {}; {}", span(age), reason(node, object.fate));
    let since = Timestamp::now().checked_sub(age).unwrap_or_default();
    Some(Problem { since: format!("{since:.0}"), ..Problem::of(&node.coordinate(), message) })
}

fn reason(node: Node<'_>, fate: Fate) -> String {
    let references: Vec<OwnerReference> = node.owner_references().collect();
    // The API version is named, because an old one is the usual reason why the built-in collector leaves an object.
    let names =
        references.iter().map(|owner| format!("{} {} of {}", owner.kind, owner.name, owner.api_version));
    let owners = list_names(names, references.len(), NAMES_MAX);
    if fate == Fate::Stays {
        format!("its owners are gone or wait for it: {owners}")
    } else if references.is_empty() {
        "it was garbage, and then somebody removed its owner references".into()
    } else {
        format!("it was garbage, and now has an owner that exists among: {owners}")
    }
}

fn objects(count: usize) -> String {
    if count == 1 { "1 object".into() } else { format!("{count} objects") }
}

/// Formats whole seconds, as in `1h 2m 3s`.
fn span(duration: Duration) -> String {
    format!("{:#}", SignedDuration::from_secs(duration.as_secs().cast_signed()))
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_api::{ApiResource, MetaRef};
    use gc_core::State;
    use gc_graph::{OwnerReferenceRef, SourceId, Uid};

    use super::*;

    /// A dry run that has found ten objects, which are gone.
    fn dry_run() -> (Sources, Instant) {
        let sources = Sources::new(State::new(gc_core::Options::default()));
        sources.health.set_dry_run();
        sources.health.set_ready();
        let start = sources.health.ready_since().unwrap();
        for number in 0..COMPARED_MIN {
            sources.health.garbage().add(&sources.state, &Uid::new(&format!("gone-{number}")), start);
        }
        (sources, start)
    }

    fn add_garbage(sources: &Sources, name: &str, owner_references: &[OwnerReferenceRef<'_>], now: Instant) {
        let object = MetaRef { uid: name, namespace: "ns", name, owner_references, ..MetaRef::default() };
        lock(&sources.state).observe(&object.observation(SourceId(0), "v1", "ConfigMap"), &mut Vec::new());
        sources.health.garbage().add(&sources.state, &Uid::new(name), now);
    }

    fn text(sources: &Sources, limit: usize, now: Instant) -> String {
        sources.health.beat(now);
        Verdict::new(sources, limit, now).unwrap().lines().join("\n") + "\n"
    }

    #[test]
    fn r4b_object_differs_only_after_a_minute() {
        let (sources, start) = dry_run();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut verdicts = text(&sources, 9, at(59)) + &text(&sources, 9, at(60));
        let owner = OwnerReferenceRef {
            api_version: "apps/v1beta1",
            kind: "Deployment",
            name: "web",
            uid: "u",
            ..OwnerReferenceRef::default()
        };
        add_garbage(&sources, "old", &[owner], at(60));
        verdicts += &text(&sources, 9, at(119));
        // A second decision about an object neither counts again nor resets its time.
        add_garbage(&sources, "old", &[owner], at(119));
        add_garbage(&sources, "new", &[owner], at(119));
        verdicts += &text(&sources, 1, at(120));
        expect![[r#"
            verdict of the dry run after 59s: inconclusive
              it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
              incomplete: it is too short; let it run for at least a minute
            verdict of the dry run after 1m: others have deleted everything that gc-daemon would have deleted
              it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
            verdict of the dry run after 1m 59s: inconclusive
              it would have deleted 11 objects: 10 gone meanwhile, 0 terminating, 1 still there
              ConfigMap.v1 ns/old (old): still there after 59s; its owners are gone or wait for it: Deployment web of apps/v1beta1
              incomplete: another collector has had less than a minute for 1 object
            verdict of the dry run after 2m: gc-daemon would have deleted objects that nobody else has deleted
              it would have deleted 12 objects: 10 gone meanwhile, 0 terminating, 2 still there
              ConfigMap.v1 ns/old (old): still there after 1m; its owners are gone or wait for it: Deployment web of apps/v1beta1
              1 more are not listed; during a dry run, /status?limit=N lists N
              incomplete: another collector has had less than a minute for 1 object
        "#]].assert_eq(&verdicts);
    }

    #[test]
    fn r4b_released_object_is_a_difference_at_once() {
        let (sources, start) = dry_run();
        add_garbage(&sources, "released", &[], start);
        expect![[r#"
            verdict of the dry run after 0s: gc-daemon would have deleted objects that nobody else has deleted
              it would have deleted 11 objects: 10 gone meanwhile, 0 terminating, 1 still there
              ConfigMap.v1 ns/released (released): still there after 0s; it was garbage, and then somebody removed its owner references
              incomplete: it is too short; let it run for at least a minute
        "#]].assert_eq(&text(&sources, 9, start));
    }

    #[test]
    fn r4b_no_agreement_while_objects_may_be_missed() {
        let (sources, start) = dry_run();
        for (resource, is_listed) in [("pods", true), ("widgets", false)] {
            sources.health.set_kind_listed(
                &ApiResource { resource: resource.into(), ..ApiResource::default() },
                is_listed,
            );
        }
        let mut verdicts = text(&sources, 9, start + PATIENCE);
        sources.health.set_not_ready("no API server responds");
        sources.to_delete.add(Uid::new("unchecked"));
        verdicts += &text(&sources, 9, start + PATIENCE);
        expect![[r#"
            verdict of the dry run after 1m: inconclusive
              it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
              incomplete: it cannot list or watch widgets
            verdict of the dry run after 1m: inconclusive
              it would have deleted 10 objects: 10 gone meanwhile, 0 terminating, 0 still there
              incomplete: it is not ready: no API server responds
              incomplete: it has not decided about 1 object yet
        "#]]
        .assert_eq(&verdicts);
    }
}

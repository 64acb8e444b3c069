//! The text of a verdict, for `/status` and the log.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::list_names;
use gc_core::State;
use gc_graph::{DanglingReason, Graph, Node, OwnerReference, Uid, group_of};
use gc_loss::Stake;
use jiff::SignedDuration;

use crate::decisions::Remaining;
use crate::deletions::{Policies, Protection};
use crate::verdict::{Conclusion, Objects, Verdict};

/// The maximum number of objects or resources that one message names.
pub(crate) const NAMES_MAX: usize = 5;
/// The maximum number of kinds that one message counts.
const KINDS_MAX: usize = 20;

impl Verdict {
    /// The verdict as text. Names are not escaped yet.
    pub fn lines(&self) -> Vec<String> {
        let Verdict { gone, terminating, still_there, would_have_left, resources, .. } = self;
        let conclusion = match self.conclusion {
            Conclusion::Agrees => "others have deleted the same objects as gc-daemon would have",
            Conclusion::AgreesInPart => "it has found no difference, but could not compare everything",
            Conclusion::Differs => "others have not deleted the same objects as gc-daemon would have",
            Conclusion::Inconclusive => "inconclusive",
        };
        let mut lines = vec![
            format!("verdict of the dry run after {}: {conclusion}", span(Duration::from_secs(self.seconds))),
            format!(
                "  it would have deleted {}: {gone} gone meanwhile, {terminating} terminating, {} still there",
                objects(self.would_have_deleted),
                still_there.count
            ),
        ];
        if !self.taken_along.is_empty() {
            lines.push(format!("  deleting what is still there would also delete {}", self.taken_along));
        }
        lines.extend(list(still_there));
        if would_have_left.count > 0 {
            let count = objects(would_have_left.count);
            lines.push(format!("  it would have left {count} that others have deleted after the owners"));
            lines.extend(list(would_have_left));
        }
        let Policies { background, foreground, orphan } = self.owners_by_policy;
        lines.push(format!(
            "  compared: deletions of owners, {background} with Background, {foreground} with Foreground and \
             {orphan} with Orphan"
        ));
        if !resources.is_empty() {
            let mut resources: Vec<(&String, &usize)> = resources.iter().collect();
            resources.sort_by_key(|(_, count)| Reverse(**count));
            let counts = resources.iter().map(|(resource, count)| format!("{count} {resource}"));
            lines.push(format!("  compared: {}", list_names(counts, resources.len(), KINDS_MAX)));
        }
        lines.extend(self.not_compared.iter().map(|line| format!("  not compared: {line}")));
        lines.extend(self.gaps.iter().map(|gap| format!("  incomplete: {gap}")));
        lines
    }
}

fn list(objects: &Objects) -> Vec<String> {
    let mut lines: Vec<String> =
        objects.items.iter().map(|it| format!("    {}: {}", it.name, it.message)).collect();
    if let unlisted @ 1.. = objects.count - objects.items.len() {
        lines.push(format!(
            "    {unlisted} more are not listed; during a dry run, /status?limit=N lists more"
        ));
    }
    lines
}

/// Why an object was garbage, and what its deletion would do.
pub(crate) fn still_there(object: &Remaining<'_>, state: &State, now: Duration) -> String {
    let references: Vec<OwnerReference> = object.node.owner_references().collect();
    // The API version is named, because an old one is the usual reason why the built-in collector leaves an object.
    let names =
        references.iter().map(|owner| format!("{} {} of {}", owner.kind, owner.name, owner.api_version));
    let owners = list_names(names, references.len(), NAMES_MAX);
    let mut parts = vec![format!("still there after {}", span(now.saturating_sub(object.since)))];
    if references.is_empty() {
        parts.push("it was garbage, and then somebody removed its owner references".into());
    } else if object.is_kept {
        parts.push(format!("it was garbage, and now has an owner that exists among: {owners}"));
    } else {
        parts.push(format!("its owners are gone or in foreground deletion: {owners}"));
        let mistake = object.node.dangling_references().map(|it| it.reason).find(|reason| {
            matches!(
                reason,
                DanglingReason::WrongKind(_)
                    | DanglingReason::WrongName(_)
                    | DanglingReason::WrongNamespace(_)
            )
        });
        parts.extend(mistake.map(|reason| format!("an owner counts as gone, because {reason}")));
        // A new process finds an owner that is still terminating by its UID, in any version.
        let is_unresolvable = |owner: &&OwnerReference| {
            let is_gone = state.graph().get(&Uid::new(&owner.uid)).is_none_or(Node::is_virtual);
            is_gone && state.kinds().resolve(&owner.api_version, &owner.kind).is_none()
        };
        if let Some(owner) = references.iter().find(is_unresolvable) {
            parts.push(format!(
                "a gc-daemon that starts after the owner has gone leaves it, because {} of {} is not served",
                owner.kind, owner.api_version
            ));
        }
        let along = taken_along(state.graph(), &[object.node.uid()]);
        if !along.is_empty() {
            parts.push(format!("deleting it would also delete {along}"));
        }
    }
    parts.join("; ")
}

pub(crate) fn would_have_left(protection: Protection) -> &'static str {
    match protection {
        Protection::Held => "--cascade-limit would have held it",
        Protection::Orphaned => {
            "its owner was deleted with Orphan, so gc-daemon would have removed the reference"
        }
        Protection::Malformed => {
            "gc-daemon cannot read its metadata in full, and never deletes such an object"
        }
    }
}

/// What the deletion of `garbage` would take along; empty if nothing. Objects with data come first, and are named.
pub(crate) fn taken_along(graph: &Graph, garbage: &[Uid]) -> String {
    let stake = |node: &Node<'_>| Stake::of(node.kind(), group_of(node.api_version()), []);
    let dependents = graph.deleted_with_all(garbage);
    let mut kinds: BTreeMap<(bool, bool, &str), Vec<Node<'_>>> = BTreeMap::new();
    for node in &dependents {
        let stake = stake(node);
        kinds.entry((stake != Some(Stake::Claim), stake.is_none(), node.kind())).or_default().push(*node);
    }
    let kinds_len = kinds.len();
    let counts = kinds.into_iter().map(|((_, has_no_data, kind), mut nodes)| {
        if has_no_data {
            return format!("{} {kind}", nodes.len());
        }
        nodes.sort_unstable_by_key(|node| (node.namespace(), node.name()));
        format!("{} {kind} ({})", nodes.len(), list_names(nodes.iter().map(name), nodes.len(), NAMES_MAX))
    });
    let mut parts = Vec::new();
    if !dependents.is_empty() {
        // The graph names too many if it cannot tell whether another owner exists.
        parts.push(format!(
            "up to {}: {}",
            objects(dependents.len()),
            list_names(counts, kinds_len, KINDS_MAX)
        ));
    }
    let all = garbage.iter().filter_map(|uid| graph.get(uid)).chain(dependents.iter().copied());
    let containers: Vec<String> = all
        .filter(|node| matches!(stake(node), Some(Stake::Namespace | Stake::Definition)))
        .map(|node| format!("the {} {}", node.kind(), node.name()))
        .collect();
    if !containers.is_empty() {
        parts.push(format!("all objects of {}", list_names(&containers, containers.len(), NAMES_MAX)));
    }
    parts.join(", and ")
}

fn name(node: &Node<'_>) -> String {
    match node.namespace() {
        "" => node.name().to_owned(),
        namespace => format!("{namespace}/{}", node.name()),
    }
}

pub(crate) fn objects(count: usize) -> String {
    if count == 1 { "1 object".into() } else { format!("{count} objects") }
}

/// Formats whole seconds, as in `1h 2m 3s`.
fn span(duration: Duration) -> String {
    format!("{:#}", SignedDuration::from_secs(duration.as_secs().cast_signed()))
}

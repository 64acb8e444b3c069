//! The status conditions of a terminating namespace, which explain why the namespace still exists (N4).

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::Listing;
use crate::kinds::NamespacedKinds;

/// A status condition without `lastTransitionTime`. If it is `True`, it explains why the namespace still exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Condition {
    kind: &'static str,
    status: &'static str,
    reason: &'static str,
    message: String,
}

/// Builds a condition. If there are `problems`, it is `True` and has the reason and message in `problem`. Otherwise it
/// is `False` and has the reason and message in `fine`.
fn condition(
    kind: &'static str,
    fine: (&'static str, &str),
    problem: (&'static str, &str),
    problems: &[String],
) -> Condition {
    let (status, reason, message) = match problems {
        [] => ("False", fine.0, fine.1.to_owned()),
        _ => ("True", problem.0, format!("{}: {}", problem.1, problems.join(", "))),
    };
    Condition { kind, status, reason, message }
}

/// The five conditions that kube-controller-manager sets, with the same reasons and message formats. `listings` has the
/// latest list of each resource, and `failures` are the errors of lists and deletions.
pub(crate) fn conditions(
    kinds: &NamespacedKinds,
    listings: &BTreeMap<String, Listing>,
    failures: &[String],
) -> Vec<Condition> {
    let failed = kinds.missing_versions.iter().map(|(version, reason)| format!("{version}: {reason}"));
    let missing = kinds.missing_definitions().iter().map(|it| format!("{it}: it is defined, but not served"));
    let undiscovered: Vec<String> = failed.chain(missing).collect();
    let remaining: Vec<String> = listings
        .values()
        .filter(|listing| listing.count != 0)
        .map(|Listing { resource, count, .. }| {
            format!("{}.{} has {count} resource instances", resource.resource, resource.group)
        })
        .collect();
    let mut finalizers: BTreeMap<&str, usize> = BTreeMap::new();
    for (finalizer, count) in listings.values().flat_map(|listing| &listing.finalizers) {
        *finalizers.entry(finalizer).or_default() += count;
    }
    let finalizers: Vec<String> =
        finalizers.iter().map(|(name, count)| format!("{name} in {count} resource instances")).collect();
    vec![
        condition(
            "NamespaceDeletionDiscoveryFailure",
            ("ResourcesDiscovered", "All resources successfully discovered"),
            ("DiscoveryFailed", &format!("Discovery failed for some groups, {} failing", undiscovered.len())),
            &undiscovered,
        ),
        // Always `False`: an API version that cannot be parsed is reported as a discovery failure.
        condition(
            "NamespaceDeletionGroupVersionParsingFailure",
            ("ParsedGroupVersions", "All legacy kube types successfully parsed"),
            ("GroupVersionParsingFailed", "Cannot parse group versions"),
            &[],
        ),
        condition(
            "NamespaceDeletionContentFailure",
            ("ContentDeleted", "All content successfully deleted, may be waiting on finalization"),
            (
                "ContentDeletionFailed",
                &format!("Failed to delete all resource types, {} remaining", failures.len()),
            ),
            failures,
        ),
        condition(
            "NamespaceContentRemaining",
            ("ContentRemoved", "All content successfully removed"),
            ("SomeResourcesRemain", "Some resources are remaining"),
            &remaining,
        ),
        condition(
            "NamespaceFinalizersRemaining",
            ("ContentHasNoFinalizers", "All content-preserving finalizers finished"),
            ("SomeFinalizersRemain", "Some content in the namespace has finalizers remaining"),
            &finalizers,
        ),
    ]
}

/// Merges `new` into the conditions in `old`, and keeps conditions of other types. Returns `None` if nothing has
/// changed. `now` is the time since the Unix epoch.
pub(crate) fn merge(old: &[Value], new: &[Condition], now: Duration) -> Option<Vec<Value>> {
    let mut merged = old.to_vec();
    for Condition { kind, status, reason, message } in new {
        let position = merged.iter().position(|it| it["type"] == *kind);
        let existing = position.and_then(|position| merged.get_mut(position));
        if existing.as_ref().is_some_and(|it| {
            it["status"] == *status && it["reason"] == *reason && it["message"] == message.as_str()
        }) {
            continue;
        }
        let same_status = existing.as_ref().filter(|it| it["status"] == *status);
        let time = same_status.map_or_else(
            || Timestamp::from_second(now.as_secs().cast_signed()).unwrap_or_default().to_string().into(),
            |it| it["lastTransitionTime"].clone(),
        );
        let condition = json!({
            "type": kind, "status": status, "reason": reason, "message": message, "lastTransitionTime": time,
        });
        match existing {
            Some(existing) => *existing = condition,
            None => merged.push(condition),
        }
    }
    (merged != old).then_some(merged)
}

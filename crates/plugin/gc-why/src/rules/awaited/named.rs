//! The objects that a controller names in its messages, and those that name the terminating object.

use serde_json::Value;

use super::tasks;
use crate::case::{Case, Trail};
use crate::facts::{Facts, Kind};
use crate::finding::Task;
use crate::json::Json;
use crate::object::{ObjectId, is_built_in};
use crate::signs::message::{Message, Weight};
use crate::signs::references::{self, is_remote};
use crate::time::REACTION_S;
use crate::words::{names, organization};

/// The number of kinds in messages that are listed.
const MENTIONED_MAX: usize = 5;
/// The kinds of a larger API group are listed only if a message mentions them.
const SIBLINGS_MAX: usize = 25;

/// Follows a message such as "waiting for Machine web-1 to be deleted" to that object.
pub(crate) fn in_messages(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    if !is_open(case, object, trail) {
        return;
    }
    for message in case.messages_about(object).into_iter().filter(|it| is_blocked(it)) {
        for kind in mentioned(case.facts, object, message) {
            let is_named =
                |it: &&Value| it.at("metadata.uid") != object.at("metadata.uid") && is_about(message, it);
            for other in beside(case.facts, kind, object).iter().filter(is_named) {
                let is_task =
                    tasks::is_task(other) && object.deleted_s() <= other.time_s("metadata.creationTimestamp");
                if is_task && !other.is_terminating() {
                    trail.findings.extend(tasks::explain(case.facts, other, Task::CleanUp));
                } else if other.is_terminating() || (message.is_about_users() && may_use(other, object)) {
                    trail.add(other);
                }
            }
        }
    }
}

/// Finds the custom resources that refer to the object by name. They are its cause if the controller says so.
pub(crate) fn referrers(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    if !is_open(case, object, trail) {
        return;
    }
    let (facts, id) = (case.facts, ObjectId::of(object));
    let mut messages = case.messages_about(object);
    messages.retain(|it| it.is_about_users());
    let mut kinds: Vec<&Kind> = messages.iter().flat_map(|it| mentioned(facts, object, it)).collect();
    let is_mentioned = !kinds.is_empty();
    let is_empty = |kind: &&Kind| {
        messages.iter().any(|it| names(&it.text, &kind.kind))
            && facts.list(&kind.resource(), &id.namespace).is_ok_and(<[Value]>::is_empty)
    };
    if kinds.iter().all(|it| !is_built_in(&it.group) && is_empty(it)) {
        trail.empty.extend(kinds.iter().map(|it| it.resource()));
        trail.empty.dedup();
    }
    if !is_mentioned && !is_built_in(id.group()) && (!messages.is_empty() || case.weight() == Weight::None) {
        let own = facts.kinds().iter().filter(|it| it.group == id.group());
        let related = facts.kinds().iter().filter(|it| organization(&it.group) == organization(id.group()));
        kinds = if related.clone().count() <= SIBLINGS_MAX { related.collect() } else { own.collect() };
        kinds.retain({
            let fits = kinds.len() <= SIBLINGS_MAX;
            move |_| fits
        });
    }
    for other in kinds
        .into_iter()
        .flat_map(|kind| facts.list(&kind.resource(), "").ok().unwrap_or_else(|| beside(facts, kind, object)))
    {
        let is_owned = is_owner(object, other);
        if ObjectId::of(other) == id
            || is_owner(other, object)
            || !references::of(other).iter().any(|it| it.is_to(&id))
        {
            // The garbage collector deletes dependents only after their owner, so a controller that waits for them
            // has to delete them itself.
            if is_owned && is_mentioned {
                trail.add(other);
            }
        } else if !messages.is_empty() {
            trail.add(other);
        } else if !is_owned {
            trail.namers.push(ObjectId::of(other));
        }
    }
}

/// Whether the cause is still to be found, and can be in this cluster.
fn is_open(case: &Case<'_>, object: &Value, trail: &Trail) -> bool {
    REACTION_S <= case.age_s
        && !case.controller.state().is_down()
        && trail.awaited().next().is_none()
        && !is_remote(object)
}

fn is_blocked(message: &Message) -> bool {
    message.is_pending() || message.is_about_users() || message.weight != Weight::None
}

fn is_owner(owner: &Value, object: &Value) -> bool {
    object.items("metadata.ownerReferences").iter().any(|it| it["uid"] == *owner.at("metadata.uid"))
}

/// What `object` itself refers to, or is owned by, stands in its messages for another reason.
fn may_use(other: &Value, object: &Value) -> bool {
    let id = ObjectId::of(other);
    !is_owner(other, object)
        && !references::of(object).iter().any(|it| it.is_to(&id))
        && !id.is("", "Namespace")
        && !id.is("", "Node")
}

/// Whether a message names `object`. A name that is also a plain word counts only in quotes, in a list or in a path.
fn is_about(message: &Message, object: &Value) -> bool {
    let name = object.name();
    let is_marked = |(at, _): (usize, &str)| {
        let before = message.text[..at].trim_end().to_lowercase();
        before.ends_with(['"', '\'', '[', '/', ':', ',', '='])
            || before.ends_with(&object.text("kind").to_lowercase())
    };
    names(&message.text, name)
        && (!name.chars().all(char::is_alphabetic) || message.text.match_indices(name).any(is_marked))
}

/// The objects of `kind` in the namespace of `object`.
fn beside<'a>(facts: &'a Facts, kind: &Kind, object: &Value) -> &'a [Value] {
    facts.list(&kind.resource(), if kind.namespaced { object.namespace() } else { "" }).unwrap_or_default()
}

/// The kinds that a message mentions, other than that of `object`. Those of its own organization are first.
fn mentioned<'a>(facts: &'a Facts, object: &Value, message: &Message) -> Vec<&'a Kind> {
    const SHORT: [(&str, &str); 4] = [
        ("pvc", "PersistentVolumeClaim"),
        ("pvcs", "PersistentVolumeClaim"),
        ("pv", "PersistentVolume"),
        ("pvs", "PersistentVolume"),
    ];
    let id = ObjectId::of(object);
    let words: Vec<&str> = message.text.split(|it: char| !it.is_alphanumeric() && it != '-').collect();
    let is_own =
        |kind: &Kind| !is_built_in(&kind.group) && organization(&kind.group) == organization(id.group());
    let is_mentioned = |kind: &&Kind| {
        let is_word = |word: &&str| {
            let (lower, name) = (word.to_lowercase(), kind.kind.to_lowercase());
            // An operator calls its KafkaTopics "topics".
            let is_short =
                is_own(kind) && 3 < lower.len() && (name.ends_with(&lower) || kind.plural.ends_with(&lower));
            // In another project's kind, a single plain word is likely to mean something else.
            let is_distinct =
                is_own(kind) || is_built_in(&kind.group) || 1 < kind.kind.matches(char::is_uppercase).count();
            (kind.is_called(word) && is_distinct) || is_short || SHORT.contains(&(&lower, &kind.kind))
        };
        !["Secret", "Event"].contains(&kind.kind.as_str())
            && !kind.group.contains("metrics")
            && !kind.kind.ends_with("Review")
            && !["bindings", "componentstatuses"].contains(&kind.plural.as_str())
            && !id.is(&kind.group, &kind.kind)
            && words.iter().any(is_word)
    };
    let mut kinds: Vec<&Kind> = facts.kinds().iter().filter(is_mentioned).collect();
    kinds.sort_by_key(|kind| !is_own(kind));
    kinds.truncate(MENTIONED_MAX);
    kinds
}

//! The objects that a controller names in its messages, and those that name the terminating object.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use serde_json::Value;

use super::tasks;
use crate::case::{Case, Trail};
use crate::facts::{Facts, Kind};
use crate::finding::Task;
use crate::signs::message::{Message, Weight};
use crate::signs::references::{self, is_remote};
use crate::time::{LASTING_S, REACTION_S};
use crate::words::{has_phrase, names, organization};

/// The kinds of a larger API group are listed only if a message mentions them.
const SIBLINGS_MAX: usize = 25;

/// Follows a message such as "waiting for Machine web-1 to be deleted" to that object.
pub(crate) fn in_messages(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    if !is_open(case, object, trail) {
        return;
    }
    let mut found = Vec::new();
    for message in case.messages_about(object).into_iter().filter(|it| is_blocked(it)) {
        let kinds = mentioned(case.facts, object, message);
        for other in kinds.into_iter().flat_map(|kind| named(case.facts, kind, object, message)) {
            let is_task = tasks::is_task(other) && object.deleted_s() <= other.created_s();
            if is_task && !other.is_terminating() {
                trail.findings.extend(tasks::explain(case.facts, other, Task::CleanUp));
            } else if other.is_terminating() || (message.is_about_others() && is_user(other, object, message))
            {
                found.push(other);
            }
        }
    }
    add(case, object, &found, trail);
}

/// Finds the objects that refer to the object by name. They are its cause if the controller says so.
pub(crate) fn referrers(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    if !is_open(case, object, trail) {
        return;
    }
    let (facts, id) = (case.facts, ObjectId::of(object));
    let mut messages = case.messages_about(object);
    messages.retain(|it| it.is_about_others());
    let is_in_use = messages.iter().any(|it| it.is_about_users());
    let mentioned: Vec<&Kind> = messages.iter().flat_map(|it| mentioned(facts, object, it)).collect();
    let is_empty = |kind: &&Kind| {
        let is_named = !is_built_in(&kind.group) && messages.iter().any(|it| names(&it.text, &kind.kind));
        is_named && facts.list(&kind.resource(), &id.namespace).is_ok_and(<[Value]>::is_empty)
    };
    if mentioned.iter().all(is_empty) {
        trail.empty.extend(mentioned.iter().map(|it| it.resource()).collect::<BTreeSet<_>>());
    }
    let is_mentioned = !mentioned.is_empty();
    // A controller that fails for another reason does not wait.
    let may_wait = !messages.is_empty() || case.weight() == Weight::None;
    let kinds = if is_mentioned || !may_wait { mentioned } else { siblings(facts, id.group()) };
    let list = |kind: &Kind| {
        let everywhere = ((is_in_use || is_mentioned) && !is_built_in(&kind.group))
            .then(|| facts.list(&kind.resource(), "").ok());
        everywhere.flatten().unwrap_or_else(|| beside(facts, kind, object))
    };
    let mut found = Vec::new();
    for other in kinds.into_iter().flat_map(list).filter(|it| ObjectId::of(it) != id && !is_owner(it, object))
    {
        let (is_owned, refers) =
            (is_owner(object, other), references::of(other).iter().any(|it| it.is_to(&id)));
        // The garbage collector deletes dependents only after their owner, so a controller that waits for them has to
        // delete them itself.
        if (is_mentioned && (refers || is_owned)) || (is_in_use && refers && !is_copy(other)) {
            found.push(other);
        } else if refers && !is_owned {
            trail.namers.push(ObjectId::of(other));
        }
    }
    add(case, object, &found, trail);
}

/// A backup names what it is a copy of, and is meant to outlive it.
fn is_copy(object: &Value) -> bool {
    ["Backup", "Snapshot", "Restore"].iter().any(|it| object.text("kind").contains(it))
}

/// An object becomes a user, which the answer advises to delete, only if the controller is not about to delete it:
/// none of the others is terminating, and nothing has changed for a while.
fn add(case: &Case<'_>, object: &Value, found: &[&Value], trail: &mut Trail) {
    let has_begun = found.iter().any(|it| it.is_terminating());
    let is_changing = case.facts.since(case.changed_s()) < LASTING_S;
    for other in found {
        match is_owner(object, other) {
            _ if other.is_terminating() => trail.add(other),
            true if has_begun || is_changing => trail.pending.push(ObjectId::of(other)),
            false if has_begun || case.age_s < LASTING_S => trail.namers.push(ObjectId::of(other)),
            _ => {
                trail.add(other);
                trail.are_users_inferred = true;
            }
        }
    }
}

/// The kinds of the organization of a custom API group, or else those of the group, unless there are too many.
fn siblings<'a>(facts: &'a Facts, group: &str) -> Vec<&'a Kind> {
    let kinds = facts.kinds().iter().filter(|_| !is_built_in(group));
    let related: Vec<&Kind> = kinds.filter(|it| organization(&it.group) == organization(group)).collect();
    let own = related.iter().copied().filter(|it| it.group == group).collect();
    [related, own].into_iter().find(|it| it.len() <= SIBLINGS_MAX).unwrap_or_default()
}

/// Whether the cause is still to be found, and can be in this cluster.
fn is_open(case: &Case<'_>, object: &Value, trail: &Trail) -> bool {
    REACTION_S <= case.age_s
        && !case.controller.state().is_down()
        && trail.awaited().next().is_none()
        && !is_remote(object)
}

fn is_blocked(message: &Message) -> bool {
    message.is_pending() || message.is_about_others() || message.weight != Weight::None
}

fn is_owner(owner: &Value, object: &Value) -> bool {
    object.owners().iter().any(|it| it["uid"] == owner.uid())
}

/// A message also names what an object needs, such as its server. A user refers to the object, belongs to it, or
/// follows words such as "used by".
fn is_user(other: &Value, object: &Value, message: &Message) -> bool {
    let before = message.text.split(other.name()).next().unwrap_or_default();
    let is_called_user = has_phrase(before, "used by|in use by|referenced by|dependents|dependants");
    let is_needed =
        is_owner(other, object) || references::of(object).iter().any(|it| it.is_to(&ObjectId::of(other)));
    let is_linked =
        is_owner(object, other) || references::of(other).iter().any(|it| it.is_to(&ObjectId::of(object)));
    (is_linked || is_called_user) && !is_needed && !["Namespace", "Node"].contains(&other.text("kind"))
}

/// The objects of `kind` that a message names: beside `object`, or as `namespace/name`.
fn named<'a>(facts: &'a Facts, kind: &Kind, object: &Value, message: &Message) -> Vec<&'a Value> {
    let words = message.text.split(|it: char| !it.is_ascii_alphanumeric() && !"-./".contains(it));
    let places = words.filter_map(|it| it.trim_end_matches('.').split_once('/'));
    let places = places.filter(|(namespace, name)| {
        kind.namespaced && *namespace != object.namespace() && !namespace.contains('.') && !name.contains('/')
    });
    let elsewhere = places.flat_map(|(namespace, name)| facts.get(&kind.resource(), namespace, name));
    let found =
        beside(facts, kind, object).iter().filter(|it| is_about(message, it, object)).chain(elsewhere);
    found.filter(|it| it.uid() != object.uid()).collect()
}

/// Whether a message names `other`. A plain word counts only in quotes, in a list or in a path, and the name of
/// `object` only after the kind of `other`.
fn is_about(message: &Message, other: &Value, object: &Value) -> bool {
    let (name, kind) = (other.name(), other.text("kind").to_lowercase());
    let is_marked = |(at, _): (usize, &str)| {
        let before = message.text[..at].trim_end().to_lowercase();
        let bare = before.trim_end_matches(['"', '\'', '[', '/', ':', ',', '=', ' ']);
        let noun = bare.trim_suffix(other.namespace()).trim_end_matches(['"', ' ']);
        noun.ends_with(&kind)
            || noun.trim_end_matches('s').ends_with(&kind)
            || (bare != before && name != object.name())
    };
    let is_plain = name == object.name() || name.chars().all(char::is_alphabetic);
    names(&message.text, name) && (!is_plain || message.text.match_indices(name).any(is_marked))
}

/// The objects of `kind` in the namespace of `object`. The pods of a whole cluster are too many.
fn beside<'a>(facts: &'a Facts, kind: &Kind, object: &Value) -> &'a [Value] {
    match if kind.namespaced { object.namespace() } else { "" } {
        "" if kind.resource() == "pods" => &[],
        namespace => facts.list(&kind.resource(), namespace).unwrap_or_default(),
    }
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

    kinds
}

//! All rules, in the order in which they run.
//!
//! To add one, write a function in a file of this folder, and add it to [`RULES`]. It reads the facts that it needs,
//! and reports a [`Finding`]. If no `Cause`, `Evidence` or `Step` says what it has found, add a variant; the compiler
//! then asks for its sentence in `wording`. README.md has the principles that every answer obeys.

mod admission;
pub(crate) mod api;
mod awaited;
mod comeback;
mod containers;
mod faults;
mod finalizer;
mod gone;
mod grant;
pub(crate) mod hold;
pub(crate) mod in_use;
mod late_user;
mod leftover;
mod mounts;
mod namesake;
pub(crate) mod namespace;
pub(crate) mod not_deleted;
pub(crate) mod orphan_record;
pub(crate) mod orphaning;
mod pod;
pub(crate) mod protection;
pub(crate) mod reclaim;
mod refused;
pub(crate) mod stale_claims;
pub(crate) mod trash;
mod unserved;
mod webhooks;

pub use admission::is_refusal;
pub(crate) use finalizer::add_consequences;
use gc_api::ObjectId;
use serde_json::Value;

use self::awaited::{drain, hooks, named, parts, tasks};
use self::finalizer::{down, failing, marker, paused, place, silent, waiting};
use crate::Outlook;
use crate::case::{Case, End, Living, Trail, Undeleted};
use crate::facts::{Facts, Holders};
use crate::finding::Finding;

/// A rule, by the place at which it runs.
pub(crate) enum Rule {
    /// For each terminating object on the way, with what holds it.
    Container(fn(&Facts, &ObjectId, &Holders) -> Vec<Finding>),
    /// For each end of a chain.
    End(fn(&End<'_>) -> Vec<Finding>),
    /// For one object of each kind that has a finalizer.
    Update(fn(&Facts, &Value) -> Option<Finding>),
    /// For an object with a finalizer. It adds what the controller waits for, and the walk goes on there.
    Awaited(fn(&Case<'_>, &Value, &mut Trail)),
    /// For objects with a finalizer. The first rule that returns an outlook decides.
    Finalizer(fn(&Case<'_>, &mut Finding) -> Option<Outlook>),
    /// For objects that are not terminating: what would keep them from being deleted.
    Obstacle(fn(&Undeleted<'_>) -> Vec<Finding>),
    /// For the object that a user asks about, if it is not terminating.
    Living(fn(&Living<'_>) -> Vec<Finding>),
    /// For the same object in any state, also if it does not exist. It can add to the note about the object.
    Subject(fn(&Facts, &ObjectId, &mut Finding) -> Option<Finding>),
}

pub(crate) static RULES: &[Rule] = &[
    // Namespaces and definitions
    Rule::Container(api::unavailable),
    Rule::Container(namespace::hidden_contents),
    Rule::Container(namespace::foreign_finalizers),
    // The ends of the chains
    Rule::End(namespace::without_contents),
    Rule::End(not_deleted::recreated),
    Rule::End(unserved::blocking),
    Rule::End(in_use::users),
    Rule::End(in_use::deadlocks),
    Rule::End(containers::not_stopped),
    Rule::End(containers::on_lost_node),
    Rule::Update(admission::refused_update),
    // What a controller waits for
    Rule::Awaited(orphaning::refused_dependents),
    Rule::Awaited(hooks::of_deletion),
    Rule::Awaited(parts::terminating_parts),
    Rule::Awaited(parts::known_users),
    Rule::Awaited(drain::of_node),
    Rule::Awaited(named::in_messages),
    Rule::Awaited(named::referrers),
    Rule::Awaited(tasks::started_for_it),
    Rule::Awaited(parts::dependents),
    // Why it has not removed its finalizer. A rule that is sure of its cause stands before the ones that read errors,
    // and these before the ones for a controller that says nothing.
    Rule::Finalizer(trash::terminating),
    Rule::Finalizer(place::on_lost_node),
    Rule::Finalizer(failing::in_closed_namespace),
    Rule::Finalizer(paused::paused),
    Rule::Finalizer(place::own_pod),
    Rule::Finalizer(down::down),
    Rule::Finalizer(waiting::for_others),
    Rule::Finalizer(marker::stale_marker),
    Rule::Finalizer(failing::for_this_object),
    Rule::Finalizer(failing::refused),
    Rule::Finalizer(place::retained_volume),
    Rule::Finalizer(waiting::at_work),
    Rule::Finalizer(failing::in_general),
    Rule::Finalizer(silent::unused_volume),
    Rule::Finalizer(silent::unchanged),
    // Objects that nobody has deleted
    Rule::Obstacle(hold::held),
    Rule::Obstacle(orphan_record::unreleased),
    Rule::Obstacle(protection::by_own_label),
    Rule::Obstacle(protection::by_volume),
    Rule::Obstacle(webhooks::refused_delete),
    Rule::Obstacle(refused::for_daemon),
    Rule::Obstacle(refused::after_conflicts),
    Rule::Obstacle(late_user::deadlocks),
    Rule::Living(hold::of_lost_owners),
    Rule::Living(reclaim::undeleted_disk),
    Rule::Living(trash::living),
    Rule::Living(hooks::of_release),
    Rule::Living(stale_claims::missing_pods),
    Rule::Living(protection::unlabelled_volume),
    Rule::Living(unserved::mistakes),
    // The object that a user asks about
    Rule::Subject(gone::owner_in_other_namespace),
    Rule::Subject(gone::leftovers),
    Rule::Subject(comeback::comeback),
    Rule::Subject(leftover::older_than_definition),
    Rule::Subject(mounts::errors),
    Rule::Subject(namesake::terminating_namesake),
];

/// Iterates over the functions of one variant of [`Rule`].
macro_rules! rules {
    ($variant:ident) => {
        $crate::rules::RULES.iter().filter_map(|rule| match rule {
            $crate::rules::Rule::$variant(check) => Some(check),
            _ => None,
        })
    };
}
pub(crate) use rules;

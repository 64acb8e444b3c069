//! What a step leads to. A rule notes the deletion; what that destroys is asked when all rules are done.

use gc_api::{ObjectExt, ObjectId, claims_of};
use gc_core::cascades::DataAtStake;
use gc_explain::FinalizerEntry;
use gc_loss::{Class, Rule};
use serde_json::Value;

use crate::facts::{Deletion, Facts, Loss};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Price {
    pub(crate) when: When,
    pub(crate) scope: Scope,
    /// What may be destroyed, for a snapshot that lacks the answer.
    pub(crate) otherwise: Option<Destruction>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// These terminating objects go, which are part of the deletion that the user asks about.
    Part(Vec<ObjectId>),
    Other(Deletion),
    /// Only a list of the whole cluster would show what goes.
    Unknown,
    /// `otherwise` says it all.
    Known,
}

/// The event that has a price.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum When {
    ControllerFinishes,
    ControllerFinishesOthers,
    ControllerWorks,
    WebhookPasses,
    ApiPasses,
    Unused,
    PodGone,
    NodeEmpty,
    Stopped(ObjectId),
    Deleted(ObjectId),
    /// The controller deletes this object.
    Deletes(ObjectId),
    UsersDeleted,
    TaskDeleted,
    ObjectDeleted,
    KindCorrected,
    ClaimsDeleted,
    Uninstalled,
    Unprotected,
    Allowed,
    Confirmed,
    VolumeFreed,
    NamespaceCreated,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Destruction {
    Losses(Vec<Loss>),
    /// Only data that the deletion under way destroys anyway.
    NamedAbove,
    /// Perhaps the data of these resources, which cannot be listed.
    Unlisted(Vec<String>),
    /// What gc-loss says about the finalizer in general.
    ByRule {
        destroys: &'static str,
        is_certain: bool,
    },
    /// The same, for objects that cannot be read.
    Perhaps(&'static str),
    OtherDeletions,
    /// What the pending deletion has not deleted yet.
    Rest,
    /// The object, unless it has another owner.
    Object,
    AtStake(Vec<DataAtStake>),
    Claims(usize),
}

impl Price {
    pub(crate) fn known(when: When, destruction: Destruction) -> Price {
        Price { when, scope: Scope::Known, otherwise: Some(destruction) }
    }

    /// A step begins or finishes `deletion`.
    pub(crate) fn of(when: When, deletion: Deletion) -> Price {
        Price { when, scope: Scope::Other(deletion), otherwise: None }
    }

    /// A step lets `objects` go.
    pub(crate) fn deleting(when: When, objects: Vec<ObjectId>) -> Price {
        Price::of(when, Deletion::Objects { objects, unprotected: Vec::new() })
    }

    /// What goes when `finalizer` is done with `objects`. Where that depends on the objects, gc-loss decides.
    pub(crate) fn finishing(when: When, finalizer: &str, objects: &[ObjectId]) -> Option<Price> {
        let first = objects.first()?;
        let rule = Rule::of_finalizer(finalizer, &first.kind, first.group())?;
        let entry = FinalizerEntry::find_for_kind(finalizer, &first.kind, first.group());
        let is_certain = entry.is_none_or(|entry| entry.known.is_certain);
        let otherwise = (!rule.destroys.is_empty())
            .then_some(Destruction::ByRule { destroys: rule.destroys, is_certain });
        let has_data =
            destroys_data(&rule) || first.is("", "PersistentVolumeClaim") || first.is("", "PersistentVolume");
        Some(Price {
            when,
            scope: if has_data { Scope::Part(objects.to_vec()) } else { Scope::Known },
            otherwise,
        })
    }

    /// A controller that works again finishes all its deletions, not only that of `object`.
    pub(crate) fn starting(finalizer: &str, object: &ObjectId) -> Option<Price> {
        let rule = Rule::of_finalizer(finalizer, &object.kind, object.group())?;
        if !destroys_data(&rule) {
            return (rule.class == Class::Followed).then(|| Price::unblocking(When::ControllerWorks));
        }
        let (group, kind) = (object.group().into(), object.kind.clone());
        Some(Price::of(
            When::ControllerFinishesOthers,
            Deletion::Finalized { group, kind, finalizer: finalizer.into() },
        ))
    }

    /// Deletions of any kind, anywhere in the cluster, may wait for the same obstacle.
    pub(crate) fn unblocking(when: When) -> Price {
        Price { when, scope: Scope::Unknown, otherwise: None }
    }
}

fn destroys_data(rule: &Rule) -> bool {
    rule.class.is_data() || rule.class == Class::Objects
}

/// `object`, and the deletions that go on when it is gone.
pub(crate) fn with_waiting(facts: &Facts, object: &Value) -> Vec<ObjectId> {
    // A namespace deletes its pods first, and stops at the first object of a kind that it may not delete.
    let is_awaited = object["kind"] == "Pod" || !object.is_terminating();
    let namespace = is_awaited.then(|| facts.closed_namespace(object.namespace())).flatten();
    // The claim of an ephemeral volume has only scratch data.
    let uses = claims_of(object).into_iter().filter(|used| object["kind"] == "Pod" && !used.is_ephemeral);
    let claims = uses.flat_map(|used| facts.get("persistentvolumeclaims", object.namespace(), &used.claim));
    [object]
        .into_iter()
        .chain(namespace)
        .chain(claims.filter(|it| it.is_terminating()))
        .map(ObjectId::of)
        .collect()
}

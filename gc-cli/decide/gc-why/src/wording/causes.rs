//! The title of each cause, and its name in JSON.

use gc_api::ObjectId;
use gc_core::cascades::CascadeCause;

use super::names::only;
use crate::diagnosis::View;
use crate::facts::Reason;
use crate::finding::{Cause, Operation, Task, TaskState, TrashState};

fn trash_title(state: TrashState) -> &'static str {
    match state {
        TrashState::Kept(_) | TrashState::Blocked => "In the trash",
        TrashState::Unreleased => "Not released",
        TrashState::Reserved => "Kept for a restore",
        TrashState::InTheWay => "Kept, and perhaps in the way of this claim",
        TrashState::WithoutDisk => "Only the object is kept",
        TrashState::Retained => "Retained",
        TrashState::Legacy => "Retained by an earlier gc-daemon",
    }
}

/// `objects` are the names of the objects that the cause is about.
pub(super) fn title(view: &View, cause: &Cause, objects: &str) -> String {
    match cause {
        Cause::Finalizer(finalizer) => Reason::Finalizer(finalizer.clone()).title(objects),
        Cause::SpecFinalizer(finalizer) => format!("Finalizer {finalizer} on {objects}, in its spec"),
        Cause::NextFinalizer(finalizer) => format!("Afterwards: finalizer {finalizer} on {objects}"),
        Cause::Hidden { resources, finalizer } => {
            let objects = format!("objects that you may not list ({})", resources.join(", "));
            match finalizer {
                Some(finalizer) => Reason::Finalizer(finalizer.clone()).title(&objects),
                None => format!("Remaining: {objects}"),
            }
        }
        Cause::NotDeleted => Reason::NotDeleted(String::new()).title(objects),
        Cause::Recreated(it) => format!("Created again after the deletion of {}: {objects}", view.name(it)),
        Cause::Late(owner) => format!("Created after the deletion of {}: {objects}", view.name(owner)),
        Cause::Unreclaimed { has_failed: true } => format!("The deletion of the disk of {objects} fails"),
        Cause::Unreclaimed { has_failed: false } => {
            format!("Released, but not deleted by its provisioner: {objects}")
        }
        Cause::Trash(state) => format!("{}: {objects}", trash_title(*state)),
        Cause::InUse => Reason::InUse(String::new()).title(objects),
        Cause::LateUser(claims) => {
            format!("{objects} will not be deleted, and keeps {} in use", view.names(claims, 0))
        }
        Cause::Deadlock(claims) => format!("{objects} and {} wait for each other", view.names(claims, 0)),
        Cause::Containers { have_stopped: false } => Reason::Containers.title(objects),
        Cause::Containers { have_stopped: true } => {
            format!("Stopped, but not removed by the kubelet: {objects}")
        }
        Cause::Nothing => Reason::Nothing.title(objects),
        Cause::ApiUnavailable(api) => {
            format!("API {api} is not available, so nobody knows whether it has objects here")
        }
        Cause::Unlistable(resource) => {
            format!("{resource} cannot be listed, so nobody knows whether any are left")
        }
        Cause::Unconvertible(resource) => {
            format!(
                "The conversion webhook of {resource} fails, so the API server cannot read or change them"
            )
        }
        Cause::DeleteRefused => format!("The API server has refused to let gc-daemon delete {objects}"),
        Cause::DeleteConflicts => format!("Changing too often for gc-daemon to delete: {objects}"),
        Cause::UpdateRefused => {
            format!("No finalizer can be removed from {objects}, because every change is refused")
        }
        Cause::NotOrphaned => {
            format!("The owner reference cannot be removed from {objects}, because every change is refused")
        }
        Cause::UpdateFailed => {
            format!("A dry run of a change of {objects} fails, so removing a finalizer may fail too")
        }
        Cause::WebhookDown { operation, is_certain } => {
            let what =
                if *operation == Operation::Delete { "the deletion of" } else { "to remove finalizers from" };
            format!("A webhook that is down {}refuses {what} {objects}", only(!is_certain, "probably "))
        }
        Cause::Budget(node) | Cause::NotEvicted(node) => format!("{objects} stops the drain of node/{node}"),
        Cause::Task(task, state) => {
            let state = match state {
                TaskState::Running => "has not finished",
                TaskState::Failing => "is failing",
                TaskState::Failed => "has failed",
            };
            match task {
                Task::CleanUp => format!("The clean-up {objects} {state}"),
                Task::Hook(None) => format!("The hook {objects} {state}"),
                Task::Hook(Some(release)) => {
                    format!("The hook {objects} {state}, and the Helm release {release} is uninstalling")
                }
            }
        }
        Cause::Held(cascade) => {
            let dependents = only(cascade.cause != CascadeCause::Restored, "dependents of ");
            let place = only(!cascade.namespace.is_empty(), " in ");
            format!("Held by gc-daemon: the {dependents}{}{place}{}", cascade.title(), cascade.namespace)
        }
        Cause::Protected { is_by_volume: false } => format!("Protected from deletion: {objects}"),
        Cause::Protected { is_by_volume: true } => format!("Protected by the label of the volume: {objects}"),
        Cause::InvalidOwner => {
            "The garbage collector has deleted it, because its owner is in another namespace".into()
        }
        Cause::LeftBehind => format!("Left in the missing namespace: {objects}"),
        Cause::MayHaveLeftovers => format!("It is unknown whether objects are left in {objects}"),
        Cause::UnservedOwner(owner) => unserved_owner(objects, owner),
        Cause::OwnerOutOfScope(owner) => owner_out_of_scope(objects, owner),
        Cause::StaleClaims { set, pods, is_now: true } => {
            format!("{} cannot create {}", view.name(set), view.names(pods, 0))
        }
        Cause::StaleClaims { set, pods, is_now: false } => {
            format!("If {} is scaled up, it cannot create {}", view.name(set), view.names(pods, 0))
        }
        Cause::OverlookedPod(pod) => format!("{objects} has not created pod/{pod}"),
        Cause::About | Cause::LastEvents => format!("About {objects}"),
        Cause::UnlabelledVolume => format!("Not protected: {objects}"),
        Cause::Namesake => format!("Another kind has the same name, and {objects} is terminating"),
    }
}

fn unserved_owner(objects: &str, ObjectId { kind, api_version, .. }: &ObjectId) -> String {
    format!("An owner reference of {objects} has the kind {kind} in {api_version}, which is not served")
}

fn owner_out_of_scope(objects: &str, ObjectId { kind, .. }: &ObjectId) -> String {
    format!(
        "An owner reference of {objects} has the kind {kind}, but a cluster-scoped object cannot have an owner in a \
         namespace"
    )
}

/// These names are released.
pub(super) fn name(cause: &Cause) -> &'static str {
    match cause {
        Cause::Finalizer(_)
        | Cause::SpecFinalizer(_)
        | Cause::NextFinalizer(_)
        | Cause::Hidden { finalizer: Some(_), .. } => "Finalizer",
        Cause::NotDeleted | Cause::Unreclaimed { .. } | Cause::Hidden { finalizer: None, .. } => "NotDeleted",
        Cause::Recreated(_) | Cause::Late(_) => "Recreated",
        Cause::Trash(_) => "Trash",
        Cause::InUse | Cause::Deadlock(_) | Cause::LateUser(_) => "InUse",
        Cause::Containers { .. } => "Containers",
        Cause::Nothing => "Nothing",
        Cause::ApiUnavailable(_) | Cause::Unlistable(_) => "MissingApi",
        Cause::Unconvertible(_)
        | Cause::UpdateRefused
        | Cause::NotOrphaned
        | Cause::UpdateFailed
        | Cause::WebhookDown { operation: Operation::Update, .. } => "UpdateRefused",
        Cause::DeleteRefused | Cause::WebhookDown { operation: Operation::Delete, .. } => "DeleteRefused",
        Cause::DeleteConflicts => "DeleteConflicts",
        Cause::Budget(_) => "DisruptionBudget",
        Cause::NotEvicted(_) => "NotEvicted",
        Cause::Task(..) => "Hook",
        Cause::Held(_) => "Held",
        Cause::Protected { .. } => "Protected",
        Cause::InvalidOwner | Cause::OwnerOutOfScope(_) => "InvalidOwner",
        Cause::LeftBehind => "LeftBehind",
        Cause::UnservedOwner(_) => "UnservedOwner",
        Cause::StaleClaims { is_now: true, .. } | Cause::OverlookedPod(_) => "StaleClaim",
        Cause::StaleClaims { is_now: false, .. }
        | Cause::About
        | Cause::LastEvents
        | Cause::MayHaveLeftovers
        | Cause::UnlabelledVolume
        | Cause::Namesake => "Status",
    }
}

impl Reason {
    /// Summarizes the reason in one line. `objects` are the names of the objects.
    pub fn title(&self, objects: &str) -> String {
        match self {
            Reason::Finalizer(finalizer) => format!("Finalizer {finalizer} on {objects}"),
            Reason::NotDeleted(_) => format!("Not deleted yet: {objects}"),
            Reason::InUse(_) => format!("Used by {objects}"),
            Reason::Containers => format!("Containers of {objects} have not stopped"),
            Reason::Nothing => format!("Nothing holds {objects} any more"),
        }
    }
}

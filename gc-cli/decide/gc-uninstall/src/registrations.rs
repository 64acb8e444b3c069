//! Webhook configurations and API services that call a deleted Service. An operator can create them again until its
//! last pod is gone, and one such webhook can make the API server refuse every new pod.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_graph::Uid;
use gc_inventory::Inventory;
use serde_json::Value;

use crate::kind::Role;
use crate::plan::Plan;
use crate::references::{self, Service};

/// The registrations that the user has seen in a plan.
#[derive(Clone, Debug, Default)]
pub struct Shown {
    /// The deleted ones, by kind and name.
    deleted: BTreeMap<[String; 2], Uid>,
    /// The stranded objects, which the user has accepted.
    accepted: BTreeSet<Uid>,
}

/// What to do about a registration that exists during or after the deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing.
    Leave,
    /// Delete exactly this version. It has the name of one that was shown, and calls only Services that are gone.
    DeleteAgain,
    /// Tell the user that it makes the API server refuse requests.
    Report,
}

impl Shown {
    /// `plan` was made from `inventory`, and is confirmed.
    pub fn new(inventory: &Inventory, plan: &Plan) -> Shown {
        let nodes = plan.preview.deleted.iter().filter_map(|uid| inventory.graph().get(uid));
        let registrations = nodes.filter(|node| Role::of(*node) == Role::Registration);
        Shown {
            deleted: registrations
                .map(|node| ([node.kind().into(), node.name().into()], node.uid()))
                .collect(),
            accepted: plan.stranded.iter().flat_map(|stranded| stranded.objects.iter().cloned()).collect(),
        }
    }

    /// Whether the plan deletes no registration.
    pub fn is_empty(&self) -> bool {
        self.deleted.is_empty()
    }

    /// Whether this is a new object with the name of a deleted registration.
    pub fn has_returned(&self, kind: &str, name: &str, uid: &Uid) -> bool {
        self.deleted.get(&[kind.into(), name.into()]).is_some_and(|old| old != uid)
    }

    /// Judges a whole registration. `is_dead` says whether the deletion is proved to have broken a Service.
    pub fn judge(&self, registration: &Value, mut is_dead: impl FnMut(&Service) -> bool) -> Verdict {
        let [kind, name] = [registration.kind(), registration.name()];
        if registration.is_terminating() || self.accepted.contains(&registration.graph_uid()) {
            return Verdict::Leave;
        }
        let called = references::called_services(registration).filter(|services| !services.is_empty());
        let is_useless = called.is_some_and(|services| services.iter().all(&mut is_dead));
        if is_useless && self.has_returned(kind, name, &registration.graph_uid()) {
            Verdict::DeleteAgain
        } else if (is_useless && kind == "APIService")
            || references::webhook_services(registration).iter().any(is_dead)
        {
            Verdict::Report
        } else {
            Verdict::Leave
        }
    }
}

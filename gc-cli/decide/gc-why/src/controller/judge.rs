//! The state of a controller whose workload is known.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::clues::Clues;
use super::identify::Proven;
use super::permissions::Permissions;
use super::pods::{self, Hints};
use super::workloads::{is_holder, service_account};
use super::{lease, scope};
use crate::facts::{Facts, Kind};
use crate::finding::{Proof, Standing, State, Step};
use crate::signs::fault::Access;
use crate::signs::logs;

pub(super) struct Judge<'a> {
    pub(super) facts: &'a Facts,
    pub(super) clues: &'a Clues<'a>,
    pub(super) leases: &'a [&'a Value],
    pub(super) access: Option<(&'a Kind, &'a Permissions<'a>)>,
}

impl Judge<'_> {
    pub(super) fn standing(&self, proven: Proven<'_>) -> Standing {
        let workload = proven.workload();
        let (id, namespace) = (ObjectId::of(workload), self.clues.id.namespace.as_str());
        let watched = scope::watched(workload)
            .filter(|(it, _)| !namespace.is_empty() && !it.iter().any(|it| it == namespace));
        if let Some((namespaces, setting)) = watched {
            let step =
                Step::Watch { workload: id.clone(), setting: setting.clone(), namespace: namespace.into() };
            let proof = Proof::Limited { workload: id, setting, namespaces };
            return Standing::new(State::ServesAnotherNamespace, proof).advising(step);
        }
        let running = self.running(proven);
        match self.refusal(workload).filter(|_| !running.state.is_down()) {
            Some(standing) => standing.logging(running.container),
            None => running,
        }
    }

    /// For a copy of the controller that is installed for other namespaces, what shows this. The object had its own
    /// copy then, and this one is somebody else's.
    pub(super) fn serves_only_others(&self, proven: Proven<'_>, object: &Value) -> Option<Proof> {
        let (kind, permissions) = self.access?;
        let workload = proven.workload();
        let namespace = object.namespace();
        let mut allowed = permissions.namespaces(workload);
        allowed.sort_unstable();
        allowed.dedup();
        if namespace.is_empty() || allowed.is_empty() || allowed.contains(&"") || allowed.contains(&namespace)
        {
            return None;
        }
        let is_confined = allowed == [workload.namespace()] && workload.namespace() != namespace;
        let is_foreign = match scope::watched(workload) {
            Some((watched, _)) if watched.iter().any(|it| it == namespace) => false,
            // Nobody can give it a role in a terminating namespace.
            Some(_) => is_confined || self.facts.closed_namespace(namespace).is_some(),
            // Its binding may have gone with the namespace. It then complains about that.
            None => is_confined && !self.logs_about(proven, object),
        };
        is_foreign.then(|| Proof::OtherCopy {
            workload: ObjectId::of(workload),
            resource: kind.resource(),
            namespaces: allowed.into_iter().map(Into::into).collect(),
        })
    }

    fn logs_about(&self, proven: Proven<'_>, object: &Value) -> bool {
        let container = self.running(proven).container;
        container.is_some_and(|it| !logs::about(self.facts, &it, &[object]).0.is_empty())
    }

    /// The standing of a workload that RBAC does not let update the object.
    fn refusal(&self, workload: &Value) -> Option<Standing> {
        let ((kind, permissions), namespace) = (self.access?, self.clues.id.namespace.as_str());
        let allowed = permissions.namespaces(workload);
        if allowed.contains(&"") || allowed.contains(&namespace) {
            return None;
        }
        let (id, resource, account) = (ObjectId::of(workload), kind.resource(), service_account(workload));
        let user = format!("system:serviceaccount:{}:{account}", id.namespace);
        let access =
            Access { user, verb: "update".into(), resource: resource.clone(), namespace: namespace.into() };
        let is_closed = self.facts.closed_namespace(namespace).is_some();
        let serves_others = !allowed.is_empty() && !namespace.is_empty();
        let mut proof = match serves_others {
            true => Proof::PermittedElsewhere {
                workload: id,
                resource,
                namespaces: allowed.into_iter().map(Into::into).collect(),
            },
            false => Proof::NoPermission { workload: id, account: account.into(), resource },
        };
        for binding in permissions.without_role(workload) {
            let [kind, name] = ["roleRef.kind", "roleRef.name"].map(|it| binding.text(it).to_owned());
            proof = proof.and(Proof::RoleMissing { binding: ObjectId::of(binding), kind, name });
        }
        if is_closed {
            proof = proof.and(Proof::NamespaceClosed(namespace.into()));
        }
        // In a terminating namespace, the binding is more likely to have gone than never to have been there.
        let state =
            if serves_others && !is_closed { State::ServesAnotherNamespace } else { State::LacksPermission };
        let bind = permissions.role_for(workload).map(|role| Step::Bind {
            role: role.into(),
            account: (workload.namespace().into(), account.into()),
            namespace: if serves_others && !is_closed { namespace.into() } else { String::new() },
        });
        let steps = match bind {
            Some(bind) => vec![bind, Step::CheckPermission(access)],
            None => vec![Step::Permit { access, serves_others, is_closed }],
        };
        Some(Standing { steps, ..Standing::new(state, proof) })
    }

    /// Whether the workload's pods run, and one of them leads.
    pub(super) fn running(&self, proven: Proven<'_>) -> Standing {
        let workload = proven.workload();
        let known = self
            .clues
            .own_leases
            .iter()
            .chain(self.leases.iter().filter(|_| self.clues.container.is_empty()));
        let own: Vec<&Value> = known.copied().filter(|it| is_holder(workload, lease::holder(it))).collect();
        let held = own.iter().find(|it| lease::is_held(self.facts, it) == Some(true));
        let hints =
            Hints { leader: held.map_or("", |it| lease::holder(it)), container: self.clues.container };
        let standing = pods::of_workload(self.facts, workload, hints);
        // Only a Lease of today's pod counts: leader election may have been turned off since an earlier pod held it.
        let pod = standing.container.as_ref().map(|it| it.pod.clone());
        let expired =
            own.iter().find(|it| pod.as_ref().is_some_and(|pod| lease::holder(it).starts_with(pod)));
        if let (State::Healthy, None, Some(expired)) = (standing.state, held, expired) {
            let proof = standing.proof.but(lease::proof(self.facts, expired));
            return Standing { state: State::NotRunning, proof, ..standing }
                .advising(Step::Restart(ObjectId::of(workload)));
        }
        standing
    }
}

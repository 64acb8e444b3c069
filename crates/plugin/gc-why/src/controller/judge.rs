//! The state of a controller whose workload is known, or of one for which none was found.

use serde_json::Value;

use super::identify::Clues;
use super::permissions::Permissions;
use super::pods::{self, Hints};
use super::state::{Standing, State};
use super::workloads::{is_holder, service_account};
use super::{lease, scope};
use crate::command::Command;
use crate::facts::{Facts, Kind};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::writers;

pub(super) struct Judge<'a> {
    pub(super) facts: &'a Facts,
    pub(super) clues: &'a Clues<'a>,
    pub(super) leases: &'a [&'a Value],
    pub(super) access: Option<(&'a Kind, &'a Permissions<'a>)>,
    pub(super) id: &'a ObjectId,
}

impl Judge<'_> {
    pub(super) fn standing(&self, workload: &Value) -> Standing {
        let (name, namespace) = (ObjectId::of(workload).shown(""), self.id.namespace.as_str());
        let allowed = self.access.map(|(_, it)| it.namespaces(workload));
        let is_allowed = allowed.as_ref().is_none_or(|it| it.contains(&"") || it.contains(&namespace));
        let watched = scope::watched(workload)
            .filter(|(it, _)| !namespace.is_empty() && !it.iter().any(|it| it == namespace));
        if let Some((namespaces, setting)) = watched {
            let evidence = format!("{setting} of {name} limits it to {}", namespaces.join(", "));
            let fix = format!("add {namespace} to {setting}, and give the controller its permissions there");
            return Standing::new(State::ServesAnotherNamespace, evidence)
                .fix(fix, Command::on("edit", &ObjectId::of(workload)));
        }
        let running = self.running(workload);
        let Some((kind, permissions)) = self.access.filter(|_| !is_allowed && !running.state.is_down())
        else {
            return running;
        };
        let account = service_account(workload);
        let mut check = Command::new("auth can-i update").word(&kind.resource()).namespace(namespace);
        check = check.word(&format!("--as=system:serviceaccount:{}:{account}", workload.namespace()));
        let (state, mut evidence) = match allowed.unwrap_or_default().join(", ") {
            others if others.is_empty() || namespace.is_empty() => (
                State::LacksPermission,
                format!("no role lets the service account {account} of {name} update {}", kind.resource()),
            ),
            others => (
                State::ServesAnotherNamespace,
                format!("{name} may update {} only in {others}", kind.resource()),
            ),
        };
        for binding in permissions.without_role(workload) {
            let role = format!("{} {}", binding.text("roleRef.kind"), binding.text("roleRef.name"));
            evidence += &format!("; the {role} of {} does not exist", ObjectId::of(binding).shown(""));
        }
        let fix = "apply the controller's roles and bindings again, until this says yes";
        let fix = if state == State::LacksPermission {
            fix.into()
        } else {
            format!("let it serve {namespace} too, until this says yes")
        };
        Standing::new(state, evidence).fix(fix, check).logging(running.container)
    }

    /// Whether the workload's pods run, and one of them leads.
    pub(super) fn running(&self, workload: &Value) -> Standing {
        let known = self
            .clues
            .own_leases
            .iter()
            .chain(self.leases.iter().filter(|_| self.clues.container.is_empty()));
        let own: Vec<&Value> = known.copied().filter(|it| is_holder(workload, lease::holder(it))).collect();
        let held = own.iter().find(|it| lease::is_held(self.facts, it) == Some(true));
        let hints =
            Hints { leader: held.map_or("", |it| lease::holder(it)), container: self.clues.container };
        let mut standing = pods::of_workload(self.facts, workload, hints);
        // Only a Lease of today's pod counts: leader election may have been turned off since an earlier pod held it.
        let pod = standing.container.as_ref().map(|it| it.pod.clone());
        let expired =
            own.iter().find(|it| pod.as_ref().is_some_and(|pod| lease::holder(it).starts_with(pod)));
        if let (State::Healthy, None, Some(expired)) = (standing.state, held, expired) {
            standing.state = State::NotRunning;
            standing.evidence =
                format!("{}, but {}", standing.evidence, lease::describe(self.facts, expired));
            return standing.fix("restart it", Command::on("rollout restart", &ObjectId::of(workload)));
        }
        standing
    }

    /// The standing of a controller for which no workload was found, and whether it is certain.
    pub(super) fn without_workload(
        &self,
        unread: Option<String>,
        finalizer: &str,
        object: &Value,
    ) -> (Standing, bool) {
        let Clues { entry, own_leases, related_leases, is_of_kind, .. } = self.clues;
        let is_held = |it: &&&Value| lease::is_held(self.facts, it) == Some(true);
        if let Some(held) = own_leases.iter().find(is_held) {
            return (Standing::new(State::Healthy, lease::describe(self.facts, held)), true);
        }
        let is_expired = |it: &&&Value| lease::is_held(self.facts, it) == Some(false);
        let related = related_leases.iter().filter(|_| !self.clues.has_names());
        let expired = own_leases.iter().find(is_expired).or_else(|| related.clone().find(is_expired));
        let expired = expired.map(|it| lease::describe(self.facts, it));
        let added = match writers::adder(object, finalizer) {
            Some(tool) if writers::is_tool(&tool) => {
                format!("the finalizer is from a manifest that {tool} has applied")
            }
            // The API server gives this name to a client without a User-Agent.
            Some(manager) if manager != "unknown" => format!("{manager} has added the finalizer"),
            _ => "nothing shows who has added the finalizer".to_owned(),
        };
        if let Some(unread) = unread {
            return match expired.filter(|_| !own_leases.is_empty()) {
                Some(expired) => (Standing::new(State::NotRunning, expired), true),
                None => (Standing::new(State::Unknown, format!("{unread}, and {added}")), false),
            };
        }
        let resource = self
            .access
            .map(|(kind, _)| kind.resource())
            .filter(|_| *is_of_kind && self.clues.container.is_empty());
        let absent = match (
            entry.and_then(|it| it.workloads().next()).filter(|_| self.clues.has_names()),
            &resource,
        ) {
            (Some(name), _) => format!("no workload is named {name}"),
            (None, Some(resource)) => format!("no workload has a role that names {resource}"),
            (None, None) if !self.clues.container.is_empty() => {
                format!("no workload of this driver has a container csi-{}", self.clues.container)
            }
            (None, None) => format!("{added}, and no workload was found for it"),
        };
        let may_run_outside = entry.is_some_and(|it| it.may_run_outside());
        match (related.clone().find(is_held), expired) {
            (Some(held), _) => (
                Standing::new(State::Unknown, format!("{absent}, but {}", lease::describe(self.facts, held))),
                false,
            ),
            (_, Some(expired)) => (Standing::new(State::Gone, format!("{absent}, and {expired}")), true),
            _ if may_run_outside => (
                Standing::new(State::Unknown, format!("{absent}, but it can run outside of the cluster")),
                false,
            ),
            _ if self.clues.has_names() || resource.is_some() || !self.clues.container.is_empty() => {
                (Standing::new(State::Gone, absent), false)
            }
            _ => (Standing::new(State::Unknown, absent), false),
        }
    }
}

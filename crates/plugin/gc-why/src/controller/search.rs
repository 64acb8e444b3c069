//! Combines the evidence about workloads, permissions and Leases into the state of one controller.

use gc_core::explain::{FinalizerEntry, FoundBy};
use serde_json::Value;

use super::clues::Clues;
use super::identify::{Fit, affinity, fit, is_helper};
use super::judge::Judge;
use super::permissions::Permissions;
use super::workloads::{self, service_account};
use super::{absent, built_in, lease};
use crate::facts::Facts;
use crate::finding::{Identity, Proof, Standing, State};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::writers;
use crate::time::LASTING_S;

/// The controller that has to remove a finalizer.
#[derive(Clone, Debug)]
pub struct Controller {
    name: Option<String>,
    is_certain: bool,
    pub(crate) standing: Standing,
    pub(crate) entry: Option<FinalizerEntry>,
    /// When it has last changed the object, after the deletion if there was one.
    pub(crate) written_s: Option<i64>,
    /// Whether several workloads can be the controller.
    pub(crate) has_copies: bool,
    /// One of them that is down, although the first runs.
    pub(crate) broken_copy: Option<Standing>,
    workloads: Vec<ObjectId>,
    access: Vec<ObjectId>,
}

impl Controller {
    /// The name from the table of finalizers, or else that of its workload.
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// False if the evidence only suggests that [`Controller::workloads`] are the controller, or that it is gone.
    pub fn is_certain(&self) -> bool {
        self.is_certain
    }

    /// Whether it can remove the finalizer.
    pub fn state(&self) -> State {
        self.standing.state
    }

    /// The Deployments, StatefulSets or DaemonSets that run it, the best first. One of them is enough.
    pub fn workloads(&self) -> &[ObjectId] {
        &self.workloads
    }

    /// The service account of the first workload, with its bindings and roles. The service account has no UID.
    pub fn access(&self) -> &[ObjectId] {
        &self.access
    }

    pub(crate) fn identity(&self) -> Identity {
        Identity {
            name: self.name.clone(),
            is_guess: self.entry.map_or(!self.is_certain, |it| !it.known.is_certain)
                || self.broken_copy.is_some(),
            is_certain: self.is_certain,
            has_workload: !self.workloads.is_empty(),
            standing: self.standing.clone(),
            broken_copy: self.broken_copy.clone(),
        }
    }
}

/// Finds the controller that has to remove `finalizer` from an object. The object does not have to be terminating.
pub fn find_controller(facts: &Facts, finalizer: &str, id: &ObjectId) -> Controller {
    let stand_in = serde_json::json!({
        "apiVersion": id.api_version, "kind": id.kind, "metadata": {"namespace": id.namespace, "name": id.name},
    });
    let object = facts.read(id).unwrap_or(&stand_in);
    let entry = FinalizerEntry::find_for_kind(finalizer, &id.kind, id.group());
    let mut controller = Controller {
        name: entry.map(|it| it.known.controller.to_owned()),
        is_certain: true,
        standing: Standing::new(State::Healthy, Proof::ApiServerAnswers),
        entry,
        written_s: None,
        has_copies: false,
        broken_copy: None,
        workloads: Vec::new(),
        access: Vec::new(),
    };
    match entry.map(|it| it.known.found_by) {
        Some(FoundBy::ApiServer) => {}
        Some(FoundBy::Leases(names)) if names.contains("kube-controller-manager") => {
            controller.standing = built_in::standing(facts, entry.as_ref(), names, id);
        }
        _ => in_cluster(facts, finalizer, object, &mut controller),
    }
    controller
}

fn in_cluster(facts: &Facts, finalizer: &str, object: &Value, controller: &mut Controller) {
    let id = ObjectId::of(object);
    let leases = lease::list(facts, controller.entry.as_ref());
    let clues = Clues::new(facts, finalizer, object, &leases.all);
    let workloads = workloads::list(facts, "", &id.namespace);
    let kind = facts.kind_of(&id);
    let permissions = kind.and_then(|kind| Permissions::read(facts, kind));
    let judge = Judge { facts, clues: &clues, leases: &leases.all, access: kind.zip(permissions.as_ref()) };
    controller.written_s = clues.manager.as_ref().and_then(|it| writers::last_write_s(object, it));
    let writing_s = controller.written_s.map(|it| facts.since(it)).filter(|it| *it < LASTING_S);
    let fitting = workloads.all.iter().filter_map(|it| Some((fit(&clues, it, permissions.as_ref())?, *it)));
    let fitting: Vec<(Fit, &Value)> = fitting.collect();
    let mut found = closest(&judge, object, &fitting);
    if found.is_empty() {
        found.extend(absent::unbound(&judge, object, &workloads.all).map(|it| (judge.standing(it), it)));
    }
    let Some((standing, workload)) = found.first().cloned() else {
        (controller.standing, controller.is_certain) =
            absent::standing(&judge, &workloads, finalizer, object);
        // An uninstalled controller has often just written to an object that is not terminating yet.
        let is_refuted = controller.state().is_down() && (object.is_terminating() || !controller.is_certain);
        if let Some((manager, age_s)) = clues.manager.clone().zip(writing_s).filter(|_| is_refuted) {
            let proof = controller.standing.proof.clone().but(Proof::Writes(manager, age_s));
            controller.standing = Standing::new(State::Unknown, proof);
        }
        return;
    };
    controller.is_certain =
        fitting.iter().max_by_key(|it| it.0).is_some_and(|it| it.0.is_certain) && workloads.missing.is_none();
    controller.name.get_or_insert_with(|| workload.name().to_owned());
    let serving = found.iter().filter(|it| it.0.state != State::ServesAnotherNamespace);
    controller.workloads = serving.map(|it| ObjectId::of(it.1)).collect();
    controller.access =
        vec![ObjectId::new("v1", "ServiceAccount", workload.namespace(), service_account(workload), "")];
    controller.access.extend(permissions.iter().flat_map(|it| it.objects(workload)));
    // A write after the deletion refutes what the settings suggest.
    let is_writing = object.is_terminating() && writing_s.is_some();
    let is_refuted = match standing.state {
        State::ServesAnotherNamespace => object.is_terminating() && controller.written_s.is_some(),
        State::LacksPermission => is_writing,
        _ => false,
    };
    controller.standing = if is_refuted { judge.running(workload) } else { standing };
    controller.has_copies = 1 < controller.workloads.len();
    if !controller.state().is_down() && !is_writing {
        let mut copies = found.into_iter().map(|it| it.0);
        controller.broken_copy =
            copies.find(|it| it.state.is_down() && it.state != State::ServesAnotherNamespace);
    }
}

/// The workloads that fit best, and of their copies those that are closest to `object`. The healthiest is first.
fn closest<'a>(
    judge: &Judge<'_>,
    object: &Value,
    fitting: &[(Fit, &'a Value)],
) -> Vec<(Standing, &'a Value)> {
    let best = fitting.iter().map(|it| it.0).max();
    // Several installations of one operator have the same name, but not the same permissions.
    let is_best = |(_, it): &&(Fit, &Value)| {
        fitting.iter().any(|(fit, other)| Some(*fit) == best && is_same_program(other, it))
    };
    let mut found: Vec<(Standing, Fit, &Value)> =
        fitting.iter().filter(is_best).map(|(fit, it)| (judge.standing(it), *fit, *it)).collect();
    let rank = |(standing, _, it): &(Standing, Fit, &Value)| {
        (standing.state != State::ServesAnotherNamespace, affinity(object, it))
    };
    let closest = found.iter().map(rank).max();
    found.retain(|it| Some(rank(it)) == closest);
    found.sort_by_key(|(standing, fit, _)| (standing.state, std::cmp::Reverse(*fit)));
    found.into_iter().map(|(standing, _, workload)| (standing, workload)).collect()
}

fn is_same_program(first: &Value, second: &Value) -> bool {
    let images = |it| workloads::containers(it).iter().map(workloads::image_name);
    first.name() == second.name() || (!is_helper(second) && images(first).eq(images(second)))
}

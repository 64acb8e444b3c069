//! Combines the evidence about workloads, permissions and Leases into the state of one controller.

use gc_api::{ObjectExt, ObjectId, is_built_in};
use gc_explain::{FinalizerEntry, FoundBy};
use serde_json::Value;

use super::clues::Clues;
use super::identify::{Examiner, Proven, Testimony, affinity, is_titled};
use super::judge::Judge;
use super::permissions::Permissions;
use super::pods::{self, Hints};
use super::workloads::{self, Workloads, service_account};
use super::{absent, built_in, hosted, lease};
use crate::facts::Facts;
use crate::finding::{Candidate, Identity, Proof, Resemblance, Standing, State};
use crate::marks::{VOLUME_CONTROLLER, VOLUME_CONTROLLER_FINALIZER};
use crate::signs::fault::Fault;
use crate::signs::{events, logs, writers};
use crate::time::LASTING_S;
use crate::vendors::{Habit, known};
use crate::words::distinctive;

/// The controller that has to remove a finalizer.
#[derive(Clone, Debug)]
pub struct Controller {
    name: Option<String>,
    is_certain: bool,
    pub(crate) standing: Standing,
    pub(crate) entry: Option<FinalizerEntry>,
    /// When it has last changed the object, after the deletion if there was one.
    pub(crate) written_s: Option<i64>,
    /// Its workload, if that is proven. Rules use this, and never [`Controller::workloads`].
    pub(crate) proven: Option<ObjectId>,
    /// Workloads that may be the controller, or may be the copy of it that serves the object.
    pub(crate) candidates: Vec<Candidate>,
    /// The state of a copy that is down, although the first runs.
    pub(crate) broken_copy: Option<(State, Proof)>,
    /// Whether it runs in a pod of another object. `workloads` then has the operator of that object.
    pub(crate) is_hosted: bool,
    /// Whether the finalizer belongs to the operator of the object's own kind.
    is_of_kind: bool,
    /// The field manager that has added the finalizer.
    manager: Option<String>,
    workloads: Vec<ObjectId>,
    access: Vec<ObjectId>,
}

impl Controller {
    /// The name from the table of finalizers, or else that of its workload if that is proven.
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

    /// The Deployments, StatefulSets or DaemonSets that run it, the best first. One of them is enough. Unless
    /// [`Controller::is_certain`], these can be mere candidates: worth keeping alive, but not worth changing.
    pub fn workloads(&self) -> &[ObjectId] {
        &self.workloads
    }

    /// The service account of the first workload, with its bindings and roles. The service account has no UID.
    pub fn access(&self) -> &[ObjectId] {
        &self.access
    }

    /// Whether an event about `object` can tell why `finalizer` stays. Any program can report about any object.
    pub(crate) fn may_have_reported(&self, finalizer: &str, object: &ObjectId, event: &Value) -> bool {
        /// These serve their objects whatever the finalizers of other programs wait for.
        const OF_KUBERNETES: [&str; 8] = [
            VOLUME_CONTROLLER,
            "attachdetach-controller",
            "service-controller",
            "endpoint-controller",
            "endpoint-slice-controller",
            "node-controller",
            "default-scheduler",
            "kubelet",
        ];
        if object.is("", "PersistentVolumeClaim") && events::is_about_provisioning(event) {
            return false;
        }
        let source = events::source(event);
        if object.is("", "PersistentVolume") && source == VOLUME_CONTROLLER {
            return finalizer == VOLUME_CONTROLLER_FINALIZER;
        }
        if OF_KUBERNETES.contains(&source) {
            return finalizer.contains("kubernetes.io/");
        }
        // Known controllers report under names as plain as "ingress".
        if source.is_empty() || self.is_of_kind || self.entry.is_some() {
            return true;
        }
        let mut names = [finalizer].into_iter().chain(self.name.as_deref()).chain(self.manager.as_deref());
        names.any(|name| name == source || share_word(name, source))
    }

    pub(crate) fn may_have_workload(&self) -> bool {
        !self.workloads.is_empty()
    }

    pub(crate) fn identity(&self) -> Identity {
        Identity {
            name: self.name.clone(),
            is_guess: self.entry.is_some_and(|it| !it.known.is_certain) || self.broken_copy.is_some(),
            is_certain: self.is_certain,
            candidates: self.candidates.clone(),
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
        proven: None,
        candidates: Vec::new(),
        broken_copy: None,
        is_hosted: false,
        is_of_kind: false,
        manager: None,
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
    if let Some(host) = known!(Habit::RunsIn(host) => host).find(|host| finalizer.starts_with(host.finalizer))
    {
        // The operator stays in `workloads`: the pod needs it, so it must outlast the object in an uninstall.
        controller.standing = hosted::standing(facts, host, object);
        controller.is_hosted = true;
        controller.proven = None;
        controller.candidates.clear();
        controller.broken_copy = None;
        // An operator replaces a pod within seconds, or removes the finalizer when the host has gone.
        controller.is_certain = !controller.state().is_down();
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
    controller.is_of_kind = clues.is_of_kind && !is_built_in(id.group());
    controller.manager.clone_from(&clues.manager);
    controller.written_s = clues.manager.as_ref().and_then(|it| writers::last_write_s(object, it));
    let writing_s = controller.written_s.map(|it| facts.since(it)).filter(|it| *it < LASTING_S);
    let examiner = Examiner { clues: &clues, leases: &leases.all, permissions: permissions.as_ref() };
    let shortlist = shortlist(facts, finalizer, &examiner, &workloads);
    let mut serving = Vec::new();
    let mut other_copy = None;
    for proven in prove(&judge, &examiner, object, &shortlist) {
        match judge.serves_only_others(proven, object) {
            Some(proof) => other_copy = other_copy.or(Some(proof)),
            None => serving.push(proven),
        }
    }
    if let Some(proof) = other_copy.filter(|_| serving.is_empty()) {
        controller.is_certain = false;
        controller.standing = match clues.manager.clone().zip(writing_s) {
            Some((manager, age_s)) => Standing::new(State::Unknown, proof.but(Proof::Writes(manager, age_s))),
            None => Standing::new(State::Gone, proof),
        };
        doubt_absence(facts, &clues, finalizer, object, controller);
        return;
    }
    let found = closest(&judge, object, &serving);
    let Some((standing, proven)) = found.first().cloned() else {
        let mut suspects: Vec<(Candidate, &Value)> =
            shortlist.iter().filter_map(|it| Some((examiner.suspect(it)?, *it))).collect();
        let best = suspects.iter().map(|it| it.0.resemblance).max();
        suspects.retain(|it| Some(it.0.resemblance) == best);
        let likeness = |it: &Value| (clues.shared_words(it), is_titled(it.name()), affinity(object, it));
        suspects.sort_by_key(|(_, it)| std::cmp::Reverse(likeness(it)));
        let likeliest = suspects.chunk_by(|a, b| likeness(a.1) == likeness(b.1)).next().unwrap_or_default();
        controller.workloads = likeliest.iter().map(|it| ObjectId::of(it.1)).collect();
        controller.access = suspects.first().map(|it| access(it.1, permissions.as_ref())).unwrap_or_default();
        controller.candidates = suspects.into_iter().map(|it| it.0).collect();
        let (standing, is_certain) =
            absent::standing(&judge, &examiner, &workloads, finalizer, object, best.is_some());
        (controller.standing, controller.is_certain) =
            (standing, is_certain && controller.workloads.is_empty());
        // An uninstalled controller has often just written to an object that is not terminating yet.
        let is_refuted = controller.state().is_down() && (object.is_terminating() || !controller.is_certain);
        if let Some((manager, age_s)) = clues.manager.clone().zip(writing_s).filter(|_| is_refuted) {
            let proof = controller.standing.proof.clone().but(Proof::Writes(manager, age_s));
            controller.standing = Standing::new(State::Unknown, proof);
        }
        doubt_absence(facts, &clues, finalizer, object, controller);
        return;
    };
    let workload = proven.workload();
    controller.is_certain = workloads.missing.is_none();
    controller.name.get_or_insert_with(|| workload.name().to_owned());
    let serving = found.iter().filter(|it| it.0.state != State::ServesAnotherNamespace);
    controller.workloads = serving.map(|it| ObjectId::of(it.1.workload())).collect();
    controller.proven = Some(ObjectId::of(workload));
    controller.access = access(workload, permissions.as_ref());
    // A write after the deletion refutes what the settings suggest.
    let is_writing = object.is_terminating() && writing_s.is_some();
    let is_refuted = match standing.state {
        State::ServesAnotherNamespace => object.is_terminating() && controller.written_s.is_some(),
        State::LacksPermission => is_writing,
        _ => false,
    };
    controller.standing = if is_refuted { judge.running(proven) } else { standing };
    let copies = controller.workloads.iter().skip(1);
    controller.candidates = copies.map(|it| Candidate::new(Resemblance::Copy, it.clone())).collect();
    if !controller.state().is_down() && !is_writing {
        controller.broken_copy = find_broken_copy(found);
    }
}

/// The workloads that can be proven or suspected. Objects with the same clues share the search through all workloads.
fn shortlist<'w>(
    facts: &Facts,
    finalizer: &str,
    examiner: &Examiner<'_>,
    workloads: &Workloads<'w>,
) -> Vec<&'w Value> {
    // Who may not list all workloads gets those of the object's namespace.
    let scope = if workloads.missing.is_some() { examiner.clues.id.namespace.as_str() } else { "" };
    let clues = examiner.clues.anonymous();
    let key = format!("workloads in {scope:?} for {}", clues.fingerprint(finalizer));
    let examiner = Examiner { clues: &clues, leases: examiner.leases, permissions: examiner.permissions };
    facts
        .filter_once(key, &workloads.all, |it| examiner.prove(it).is_some() || examiner.suspect(it).is_some())
}

fn find_broken_copy(found: Vec<(Standing, Proven<'_>)>) -> Option<(State, Proof)> {
    let mut copies = found.into_iter().map(|(it, _)| (it.state, it.proof));
    copies.find(|(state, _)| state.is_down() && *state != State::ServesAnotherNamespace)
}

/// A controller without a workload that still reports events may run outside of the cluster.
fn doubt_absence(
    facts: &Facts,
    clues: &Clues<'_>,
    finalizer: &str,
    object: &Value,
    controller: &mut Controller,
) {
    if controller.state() != State::Gone || controller.is_certain {
        return;
    }
    let Some(deleted_s) = object.deleted_s() else { return };
    let mut all = events::about(facts, &ObjectId::of(object));
    all.retain(|event| may_be_reporter(clues, finalizer, events::source(event)));
    let Some(event) = all.last() else { return };
    let age_s = facts.since(events::last_s(event));
    if deleted_s <= events::last_s(event) && age_s < LASTING_S {
        let reports = Proof::Reports { source: events::source(event).into(), age_s: age_s.max(0) };
        controller.standing = Standing::new(State::Unknown, controller.standing.proof.clone().but(reports));
    }
}

/// Whether `source`, which has reported an event about the object, can be the controller of `finalizer`.
fn may_be_reporter(clues: &Clues<'_>, finalizer: &str, source: &str) -> bool {
    if clues.is_of_kind && !is_built_in(clues.id.group()) {
        return source != "garbage-collector-controller";
    }
    // Most events come from the controller of the kind, and say nothing about the finalizer of another program.
    share_word(finalizer, source) || clues.manager.as_deref() == Some(source)
}

fn share_word(first: &str, second: &str) -> bool {
    distinctive(first).any(|word| distinctive(second).any(|other| other == word))
}

fn access(workload: &Value, permissions: Option<&Permissions<'_>>) -> Vec<ObjectId> {
    let account = ObjectId::new("v1", "ServiceAccount", workload.namespace(), service_account(workload), "");
    [account].into_iter().chain(permissions.iter().flat_map(|it| it.objects(workload))).collect()
}

/// Logs are read only if nothing else proves a workload.
fn prove<'a>(
    judge: &Judge<'_>,
    examiner: &Examiner<'_>,
    object: &Value,
    workloads: &[&'a Value],
) -> Vec<Proven<'a>> {
    let proven: Vec<Proven<'a>> = workloads.iter().filter_map(|it| examiner.prove(it)).collect();
    let Some((kind, _)) = judge.access.filter(|_| proven.is_empty()) else { return proven };
    let read_log = |workload: &Value| {
        let container = pods::of_workload(judge.facts, workload, Hints::default()).container;
        let lines = container.map(|it| logs::about(judge.facts, &it, &[object]).0).unwrap_or_default();
        let is_refusal = |fault: Fault| matches!(fault, Fault::Forbidden(it) if it.resource.split('/').next() == Some(&kind.resource()));
        let is_refused = lines.iter().flat_map(|it| Fault::all(&it.text)).any(is_refusal);
        Testimony { names_object: !lines.is_empty(), is_refused }
    };
    workloads.iter().filter_map(|it| examiner.prove_by_log(it, || read_log(it))).collect()
}

/// The workloads with the best proof, and of their copies those that are closest to `object`. The healthiest is first.
/// Empty if the roles of different programs fit equally well.
fn closest<'a>(judge: &Judge<'_>, object: &Value, proven: &[Proven<'a>]) -> Vec<(Standing, Proven<'a>)> {
    let best = proven.iter().map(|it| it.rank).max();
    // Several installations of one operator have the same name, but not the same permissions.
    let is_best = |it: &&Proven<'_>| {
        proven.iter().any(|other| Some(other.rank) == best && is_same_program(*other, **it))
    };
    let mut found: Vec<(Standing, Proven<'a>)> =
        proven.iter().filter(is_best).map(|it| (judge.standing(*it), *it)).collect();
    let closeness = |(standing, it): &(Standing, Proven<'_>)| {
        (standing.state != State::ServesAnotherNamespace, affinity(object, it.workload()))
    };
    let closest = found.iter().map(closeness).max();
    found.retain(|it| Some(closeness(it)) == closest);
    found.sort_by_key(|(standing, it)| (standing.state, std::cmp::Reverse(it.rank)));
    let is_clear = found.first().is_some_and(|(_, first)| {
        0 < first.rank.records || found.iter().all(|(_, it)| is_same_program(*first, *it))
    });
    if is_clear { found } else { Vec::new() }
}

fn is_same_program(first: Proven<'_>, second: Proven<'_>) -> bool {
    let (first, second) = (first.workload(), second.workload());
    let images = |it| workloads::containers(it).iter().map(workloads::image_name);
    first.name() == second.name() || images(first).eq(images(second))
}

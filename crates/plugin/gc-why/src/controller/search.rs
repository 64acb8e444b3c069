//! Combines the evidence about workloads, permissions and Leases into the state of one controller.

use gc_core::api::NamespaceFilter;
use gc_core::explain::{FinalizerEntry, FoundBy, Health};
use gc_core::lease::{DEFAULT_NAME, DEFAULT_NAMESPACE, is_of_daemon};
use serde_json::Value;

use super::identify::{CERTAIN, Clues, affinity, is_helper};
use super::judge::Judge;
use super::lease::{self, Leases};
use super::permissions::Permissions;
use super::state::{Standing, State};
use super::workloads::{self, service_account};
use crate::command::Command;
use crate::facts::Facts;
use crate::finding::{LASTING_S, Label, Row};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::writers;

/// The controller that has to remove a finalizer.
#[derive(Clone, Debug)]
pub struct Controller {
    name: Option<String>,
    is_certain: bool,
    pub(crate) standing: Standing,
    pub(crate) entry: Option<FinalizerEntry>,
    /// Its field manager, and when it has last changed the object after the deletion.
    pub(crate) last_write: Option<(String, i64)>,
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

    /// The state, in the terms of gc-core.
    pub fn health(&self) -> Health {
        let evidence = self.standing.evidence.clone();
        match self.state() {
            State::Healthy => Health::Running(evidence),
            State::Starting | State::Unknown => Health::Unknown(evidence),
            State::Gone => Health::Missing(evidence),
            _ => Health::Stopped(evidence),
        }
    }

    /// Who it is, its state and the evidence, such as "KEDA, which is scaled to zero: …".
    pub fn describe(&self) -> String {
        let Standing { state, evidence, .. } = &self.standing;
        let is_guess =
            self.entry.map_or(!self.is_certain, |it| !it.known.is_certain) || self.broken_copy.is_some();
        let copy = self
            .broken_copy
            .as_ref()
            .map(|it| format!("; but another copy {}: {}", it.state.words(), it.evidence));
        let evidence = format!("{evidence}{}", copy.unwrap_or_default());
        let probably = if is_guess { "probably " } else { "" };
        let words =
            if *state == State::Gone && !self.is_certain { "seems to be gone" } else { state.words() };
        match &self.name {
            Some(name) => format!("{probably}{name}, which {words}: {evidence}"),
            None if *state == State::Unknown => format!("unknown; {evidence}"),
            None => format!("unknown, but it {words}: {evidence}"),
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
        standing: Standing::new(State::Healthy, "the API server answers"),
        entry,
        last_write: None,
        has_copies: false,
        broken_copy: None,
        workloads: Vec::new(),
        access: Vec::new(),
    };
    match entry.map(|it| it.known.found_by) {
        Some(FoundBy::ApiServer) => {}
        Some(FoundBy::Leases(names)) if names.contains("kube-controller-manager") => {
            controller.standing = built_in(facts, entry.as_ref(), names, id);
        }
        _ => in_cluster(facts, finalizer, object, &mut controller),
    }
    controller
}

/// The standing of a controller of kube-controller-manager, or of gc-daemon in its place.
fn built_in(facts: &Facts, entry: Option<&FinalizerEntry>, names: &str, id: &ObjectId) -> Standing {
    let Leases { all, missing } = lease::list(facts, entry);
    let is_own =
        |it: &&Value| names.split(',').any(|name| name.split_once('/') == Some((it.namespace(), it.name())));
    // gc-daemon's Lease can have any name. Outside kube-system it counts only if there is none inside.
    let mut daemons: Vec<&Value> =
        all.iter().copied().filter(|lease| names.contains(DEFAULT_NAME) && is_of_daemon(lease)).collect();
    if daemons.iter().any(|lease| lease.namespace() == DEFAULT_NAMESPACE) {
        daemons.retain(|lease| lease.namespace() == DEFAULT_NAMESPACE);
    }
    let own: Vec<&Value> = all.into_iter().filter(|lease| is_own(lease) || daemons.contains(lease)).collect();
    let evidence = own.iter().map(|it| lease::describe(facts, it)).collect::<Vec<_>>();
    let all_are = |is_held: bool| own.iter().all(|it| lease::is_held(facts, it) == Some(is_held));
    let is_only_daemon = names.contains(DEFAULT_NAME) && missing.is_none() && own.len() == daemons.len();
    if let Some(standing) = excluded(facts, id).filter(|_| is_only_daemon) {
        return standing;
    }
    match missing {
        Some(missing) if own.is_empty() => Standing::new(State::Unknown, missing.of("its Lease")),
        _ if own.is_empty() => {
            Standing::new(State::Unknown, format!("there is no Lease {}", names.replace(',', " or ")))
        }
        _ if all_are(true) => Standing::new(State::Healthy, evidence.join(", and ")),
        _ if all_are(false) => Standing::new(State::NotRunning, evidence.join(", and ")).fix(
            "start it; if a provider manages the control plane, ask the provider",
            Command::new("get pods -n kube-system"),
        ),
        // kube-controller-manager still holds its Lease after gc-daemon has replaced its garbage collector.
        _ => Standing::new(State::Unknown, evidence.join(", but ")),
    }
}

/// The standing of a gc-daemon whose `--namespaces` does not cover the object.
fn excluded(facts: &Facts, id: &ObjectId) -> Option<Standing> {
    let patterns = &facts.daemon_namespaces;
    let namespace = if id.is("", "Namespace") { &id.name } else { &id.namespace };
    if patterns.is_empty() || NamespaceFilter::only(patterns).has_namespace(namespace) {
        return None;
    }
    let text = match namespace.as_str() {
        "" => "start gc-daemon without --namespaces".into(),
        _ => format!("add {namespace} to gc-daemon's --namespaces"),
    };
    let evidence = format!("gc-daemon runs with --namespaces={}", patterns.join(","));
    let fixes = vec![Row { label: Label::Fix, text, command: None }];
    Some(Standing { fixes, ..Standing::new(State::ServesAnotherNamespace, evidence) })
}

fn in_cluster(facts: &Facts, finalizer: &str, object: &Value, controller: &mut Controller) {
    let id = ObjectId::of(object);
    let leases = lease::list(facts, controller.entry.as_ref());
    let clues = Clues::new(facts, finalizer, object, &leases.all);
    let workloads = workloads::list(facts, "", &id.namespace);
    let kind = facts.kind_of(&id);
    let permissions = kind.and_then(|kind| Permissions::read(facts, kind));
    controller.last_write = clues
        .manager
        .clone()
        .and_then(|it| Some((writers::last_write_s(object, &it)?, it)))
        .map(|(time_s, name)| (name, time_s));
    let is_writing = controller.last_write.as_ref().is_some_and(|(_, it)| facts.since(*it) < LASTING_S);
    let scored = workloads.all.iter().filter_map(|it| Some((clues.points(it, permissions.as_ref())?, *it)));
    let scored: Vec<(i32, &Value)> = scored.collect();
    let most = scored.iter().map(|it| it.0).max().unwrap_or_default();
    // Several installations of one operator have the same name, but not the same permissions.
    let is_best = |(points, it): &&(i32, &Value)| {
        *points == most || scored.iter().any(|(points, best)| *points == most && is_same_program(best, it))
    };
    let judge =
        Judge { facts, clues: &clues, leases: &leases.all, access: kind.zip(permissions.as_ref()), id: &id };
    let mut found: Vec<(Standing, &Value)> =
        scored.iter().filter(is_best).map(|(_, it)| (judge.standing(it), *it)).collect();
    let rank = |(standing, it): &(Standing, &Value)| {
        (standing.state != State::ServesAnotherNamespace, affinity(object, it))
    };
    let closest = found.iter().map(rank).max();
    found.retain(|it| Some(rank(it)) == closest);
    let points = |workload: &Value| scored.iter().find(|it| std::ptr::eq(it.1, workload)).map(|it| it.0);
    found.sort_by_key(|(standing, it)| (standing.state, std::cmp::Reverse(points(it))));
    let Some((standing, workload)) = found.first().cloned() else {
        let unread = workloads.missing.map(|it| it.of("the workloads of all namespaces"));
        (controller.standing, controller.is_certain) = judge.without_workload(unread, finalizer, object);
        if let Some(permissions) =
            permissions.as_ref().filter(|_| !controller.is_certain && controller.state() == State::Gone)
            && let Some(other) = lookalike(facts, &clues, &workloads.all, permissions)
        {
            controller.standing.evidence += &format!(", but {} may update the object", other.shown(""));
            controller.standing.state = State::Unknown;
        }
        if is_writing && controller.state().is_down() {
            controller.standing.state = State::Unknown;
        }
        return;
    };
    controller.is_certain = CERTAIN <= most && workloads.missing.is_none();
    controller.name.get_or_insert_with(|| workload.name().to_owned());
    let serving = found.iter().filter(|it| it.0.state != State::ServesAnotherNamespace);
    controller.workloads = serving.map(|it| ObjectId::of(it.1)).collect();
    controller.access =
        vec![ObjectId::new("v1", "ServiceAccount", workload.namespace(), service_account(workload), "")];
    controller.access.extend(permissions.iter().flat_map(|it| it.objects(workload)));
    // A write after the deletion refutes what the settings suggest.
    let is_refuted = match standing.state {
        State::ServesAnotherNamespace => controller.last_write.is_some(),
        State::LacksPermission => is_writing,
        _ => false,
    };
    controller.standing = if is_refuted { judge.running(workload) } else { standing };
    controller.has_copies = 1 < controller.workloads.len();
    if !controller.state().is_down() && !is_writing {
        controller.broken_copy = found
            .into_iter()
            .map(|it| it.0)
            .find(|it| it.state.is_down() && it.state != State::ServesAnotherNamespace);
    }
}

/// A workload with the role of the controller but another name, or a pod with that role that has no known workload.
fn lookalike(
    facts: &Facts,
    clues: &Clues<'_>,
    workloads: &[&Value],
    permissions: &Permissions<'_>,
) -> Option<ObjectId> {
    const ACCOUNTS_MAX: usize = 10;
    let is_used =
        |account: &(&str, &str)| workloads.iter().any(|it| (it.namespace(), service_account(it)) == *account);
    let is_own =
        |(_, name): &(&str, &str)| clues.is_of_kind || clues.entry.is_some_and(|it| it.is_workload(name));
    let accounts = permissions.accounts().filter(|it| is_own(it) && !is_used(it)).take(ACCOUNTS_MAX);
    let pods = accounts.filter_map(|(namespace, name)| {
        let mut pods = facts.list("pods", namespace).ok()?.iter();
        pods.find(|it| {
            it.text("spec.serviceAccountName") == name
                && it.text("status.phase") == "Running"
                && !it.is_terminating()
        })
    });
    workloads
        .iter()
        .copied()
        .filter(|it| clues.has_role(it, permissions))
        .chain(pods)
        .next()
        .map(ObjectId::of)
}

fn is_same_program(first: &Value, second: &Value) -> bool {
    let images = |it| workloads::containers(it).iter().map(workloads::image_name);
    first.name() == second.name() || (!is_helper(second) && images(first).eq(images(second)))
}

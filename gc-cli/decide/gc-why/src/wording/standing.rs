//! The sentences about the state of a program.

use gc_api::ObjectId;
use gc_print::{Command, age};

use super::names::only;
use super::row::{Label, Row};
use crate::Health;
use crate::controller::Controller;
use crate::diagnosis::View;
use crate::facts::Missing;
use crate::finding::{Candidate, Identity, Lease, Proof, Resemblance, Setting, State, Unread};

impl Controller {
    /// The state, in the terms of gc-core.
    pub fn health(&self) -> Health {
        let evidence = proof(&self.standing.proof);
        match self.state() {
            State::Healthy => Health::Running(evidence),
            State::Starting | State::Unknown => Health::Unknown(evidence),
            State::Gone => Health::Missing(evidence),
            _ => Health::Stopped(evidence),
        }
    }

    /// Who it is, its state and the evidence, such as "KEDA, which is scaled to zero: …".
    pub fn describe(&self) -> String {
        let guesses = self.workloads().iter().filter(|_| self.proven.is_none() && !self.is_hosted);
        let guesses: Vec<String> = guesses.map(|it| it.shown("")).collect();
        format!(
            "{}{}{}",
            identity(&self.identity()),
            only(!guesses.is_empty(), "; perhaps "),
            guesses.join(" or ")
        )
    }
}

pub(super) fn identity(
    Identity { name, is_guess, is_certain, standing, broken_copy, .. }: &Identity,
) -> String {
    let copy = broken_copy
        .as_ref()
        .map(|(it, shown)| format!("; but another copy {}: {}", state(*it), proof(shown)));
    let evidence = proof(&standing.proof) + &copy.unwrap_or_default();
    let words = hedged_state(standing.state, *is_certain);
    match name {
        Some(name) => format!("{}{name}, which {words}: {evidence}", only(*is_guess, "probably ")),
        None if standing.state == State::Unknown => format!("unknown; {evidence}"),
        None => format!("unknown, but it {words}: {evidence}"),
    }
}

/// The command only reads.
pub(super) fn candidates(view: &View, candidates: &[Candidate]) -> Vec<Row> {
    let shown = if view.is_wide { candidates.len() } else { candidates.len().min(3) };
    let row = |it: &Candidate| {
        let reason = match it.resemblance {
            Resemblance::Name => "only a guess, from a similar name",
            Resemblance::NameAndRights => {
                "only a guess, from a similar name and the right to update the object"
            }
            Resemblance::Role => "only a guess, from a role that names the resource",
            Resemblance::Copy => "another copy of the controller may be the one for this object",
        };
        let command = Command::kubectl("logs").word(&it.type_and_name()).namespace(it.namespace());
        Label::Candidate
            .runs(format!("{reason}; see whether its log names the object"), command.word("--all-containers"))
    };
    let more = (shown < candidates.len()).then(|| {
        Label::Candidate.says(format!("and {} more, which -o wide names", candidates.len() - shown))
    });
    candidates.iter().take(shown).map(row).chain(more).collect()
}

pub(super) fn hedged_state(it: State, is_certain: bool) -> &'static str {
    if it == State::Gone && !is_certain { "seems to be gone" } else { state(it) }
}

fn state(state: State) -> &'static str {
    match state {
        State::Healthy => "runs",
        State::Starting => "is starting",
        State::Unknown => "may or may not run",
        State::LacksPermission => "lacks the permission",
        State::NotRunning => "is not running",
        State::Crashing => "is crashing",
        State::Unschedulable => "is unschedulable",
        State::ScaledToZero => "is scaled to zero",
        State::ServesAnotherNamespace => "serves another namespace",
        State::Gone => "is gone",
    }
}

pub(super) fn proof(it: &Proof) -> String {
    let name = |id: &ObjectId| id.shown("");
    let join = |[first, second]: &[Proof; 2], word: &str| format!("{}{word}{}", proof(first), proof(second));
    match it {
        Proof::And(both) => join(both, ", and "),
        Proof::But(both) => join(both, ", but "),
        Proof::Because(both) => join(both, ": "),
        Proof::Unread(missing, Unread::Lease) => unread(*missing, "its Lease"),
        Proof::Unread(missing, Unread::Pods) => unread(*missing, "its pods"),
        Proof::Unread(missing, Unread::Workloads) => unread(*missing, "the workloads of all namespaces"),
        Proof::Unread(missing, Unread::Object(id)) => unread(*missing, &name(id)),

        Proof::ApiServerAnswers => "the API server answers".into(),
        Proof::Lease(it) => lease(it),
        Proof::MayBeTurnedOff => {
            "--controllers of kube-controller-manager may turn this controller off".into()
        }
        Proof::OnlyLease => "that shows only that the process lives, not that this controller works".into(),
        Proof::NoLease(names) => format!("there is no Lease {}", names.replace(',', " or ")),
        Proof::DaemonNamespaces(patterns) => {
            format!("gc-daemon runs with --namespaces={}", patterns.join(","))
        }

        Proof::Ready(id) => format!("{} is ready", name(id)),
        Proof::NotReady(id, reason) => {
            format!("{} is not ready{}{reason}", name(id), only(!reason.is_empty(), ": "))
        }
        Proof::NoReplicas(id) => format!("{} has 0 replicas", name(id)),
        Proof::ReadyWithoutPod(id) => format!("{} says that it is ready, but has no pod", name(id)),
        Proof::NoPod { workload, is_new } => {
            format!("{} has no pod{}", name(workload), only(*is_new, " yet"))
        }
        Proof::NoPodWith(selector) => format!("no pod has the labels {selector}"),
        Proof::Annotated(id, key) => format!("{} has the annotation {key}", name(id)),
        Proof::CannotCreatePod(id, error) => format!("{} cannot create its pod: {error}", name(id)),
        Proof::Pending(id, message) => format!("{} is Pending: {message}", name(id)),
        Proof::Crashes { pod, container, is_backing_off, restarts, end } => {
            let state = if *is_backing_off { "is in CrashLoopBackOff" } else { "has failed" };
            let last =
                end.as_ref().map(|(reason, code)| format!(", last with {reason} and exit code {code}"));
            format!(
                "the container {container} of {} {state} ({restarts} restarts{})",
                name(pod),
                last.unwrap_or_default()
            )
        }
        Proof::CannotStart { pod, container, reason, message } => {
            format!("the container {container} of {} cannot start: {reason} {message}", name(pod))
                .trim_end()
                .into()
        }

        Proof::Limited { workload, setting: it, namespaces } => {
            format!("{} of {} limits it to {}", setting(it), name(workload), namespaces.join(", "))
        }
        Proof::NoPermission { workload, account, resource } => {
            format!("no role lets the service account {account} of {} update {resource}", name(workload))
        }
        Proof::PermittedElsewhere { workload, resource, namespaces } => {
            format!("{} may update {resource} only in {}", name(workload), namespaces.join(", "))
        }
        Proof::OtherCopy { workload, resource, namespaces } => format!(
            "no copy of it serves this namespace; {} may update {resource} only in {}",
            name(workload),
            namespaces.join(", ")
        ),
        Proof::RoleMissing { binding, kind, name: role } => {
            format!("the {kind} {role} of {} does not exist", name(binding))
        }
        Proof::NamespaceClosed(namespace) => {
            format!("the Roles and RoleBindings in {namespace} go with that namespace")
        }

        Proof::AddedByTool(tool) => format!("the finalizer is from a manifest that {tool} has applied"),
        Proof::AddedBy(Some(manager)) => format!("{manager} has added the finalizer"),
        Proof::AddedBy(None) => "nothing shows who has added the finalizer".into(),
        Proof::Unproven => "nothing proves which workload runs it".into(),
        Proof::NoWorkload => "no workload was found for it".into(),
        Proof::NoWorkloadNamed(name) => format!("no workload is named {name}"),
        Proof::NoWorkloadMayUpdate(resource) => format!("no controller has a role that names {resource}"),
        Proof::NoSidecar(container) => format!("no workload of this driver has a container csi-{container}"),
        Proof::DeletedToo(id) => format!("{}, which looks like its workload, was deleted too", name(id)),
        Proof::MayRunOutside => "it can run outside of the cluster".into(),
        Proof::Writes(manager, age_s) => format!("{manager} has written to the object {} ago", age(*age_s)),
        Proof::Reports { source, age_s } => {
            let source = if source.is_empty() { "a program" } else { source };
            format!("{source} has reported an event about the object {} ago", age(*age_s))
        }
        Proof::MayUpdate(id) => format!("{} may update the object", name(id)),
        Proof::LeftBinding { binding, namespace, account } => {
            format!(
                "{} is left for the service account {namespace}/{account}, which no pod uses",
                name(binding)
            )
        }

        Proof::Exists(id) => format!("{} exists", name(id)),
        Proof::Absent(id) => format!("{} does not exist", name(id)),
        Proof::NoEndpoint(id) => format!("{} has no ready endpoint", name(id)),
        Proof::SelectsNothing => "selects no workload".into(),
    }
}

pub(super) fn unread(missing: Missing, what: &str) -> String {
    match missing {
        Missing::Forbidden => format!("you may not read {what}"),
        Missing::Absent | Missing::Unread => format!("{what} could not be read"),
    }
}

pub(super) fn setting(setting: &Setting) -> String {
    match setting {
        Setting::Variable(name) => format!("the variable {name}"),
        Setting::Flag(name) => format!("the flag {name}"),
    }
}

fn lease(Lease { namespace, name, holder, age_s, is_held }: &Lease) -> String {
    let name = format!("the Lease {namespace}/{name}");
    match age_s {
        _ if holder.is_empty() => format!("nobody holds {name}"),
        _ if *is_held => format!("{holder} holds {name}"),
        Some(age_s) => format!("{name} was last renewed {} ago", age(*age_s)),
        None => format!("{name} has no renewal time"),
    }
}

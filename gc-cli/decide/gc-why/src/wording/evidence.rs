//! The sentence for each kind of evidence.

use gc_api::ObjectId;
use gc_api::list_names;
use gc_core::cascades::CASCADE_LIMIT_MAX;
use gc_print::{Command, age};

use super::names::only;
use super::row::Label::{self, Controller, Reason};
use super::row::Row;
use super::{causes, collected, command, data, standing, steps};
use crate::diagnosis::View;
use crate::finding::{Comeback, Evidence, Finding, HoldSource, Kubelet, LostNode, Proof, Removal};
use crate::marks::PROTECTION_LABEL;
use crate::signs::logs::{Container, Reading};
use crate::signs::message::{Message, Source};
use crate::signs::pause::{Mark, Pause};

#[expect(clippy::too_many_lines, reason = "one arm for each kind of evidence")]
pub(super) fn rows(view: &View, finding: &Finding, evidence: &Evidence) -> Vec<Row> {
    let names = |objects: &[ObjectId]| view.names(objects, 0);
    // A finding about one volume has its name in the title.
    let about = |volume: &ObjectId, text: String| match finding.objects.len() {
        1 => text,
        _ => format!("{}: {text}", view.name(volume)),
    };
    vec![match evidence {
        Evidence::DataOf(volume, claim) => Reason.says(about(volume, format!("it has the data of the claim {claim}"))),
        Evidence::InTrash(volume, fate) => Reason.says(about(
            volume,
            format!("the data is {}; that needs gc-daemon, so it stays while that is down or uninstalled", fate.describe(view.now_s)),
        )),
        Evidence::RetainedForRescue(volume, since) => Reason.says(about(
            volume,
            format!("it is {since}; until that is finished, it outlives its claim, and costs money"),
        )),
        Evidence::ReleaseStopped(volume) => Reason.says(about(
            volume,
            "that claim is gone, but the volume has the label gc-daemon/trash, for which an admission policy stops its \
             release; gc-daemon has not put it into the trash yet"
                .into(),
        )),
        Evidence::KeptInClass(class) => Reason.says(format!(
            "the claim is pending, and a kept volume still takes storage of its class {class}; that matters only if the \
             class has run out of disks or capacity"
        )),
        Evidence::VolumeProblem(volume, text) => Reason.says(about(volume, text.clone())),
        Evidence::Controller(it) => {
            return [vec![Controller.says(standing::identity(it))], standing::candidates(view, &it.candidates)].concat();
        }
        Evidence::Kubelet { node, state } => Controller.says(format!("the kubelet of its node, which {}", kubelet(node, *state))),
        Evidence::DaemonStopped => Controller.says("gc-daemon does not run; the hold does not stop any other garbage collector"),
        Evidence::ServedBy(proof) => Label::ServedBy.says(standing::proof(proof)),

        Evidence::Message { message, objects } => {
            let label = match message.source {
                Source::Event { .. } => Label::Event,
                Source::Log { .. } => Label::Log,
                Source::Condition { .. } | Source::Field(_) | Source::Handler { .. } => Label::Status,
            };
            label.says(format!("{}{}{}", names(objects), only(!objects.is_empty(), ": "), quote(view, message)))
        }
        Evidence::LastWarning(_) => return Vec::new(),
        Evidence::Log { container, reading } => log(container, reading),
        Evidence::Sampled(count) => Label::Read.says(format!("{count} of these objects; for another one, ask why about it")),
        Evidence::Unexamined => Label::Read.says("none of these objects, so their cause is unknown; ask why about one"),
        Evidence::AlsoHolds(owners) => Label::Holds.says(names(owners)),
        Evidence::Unfollowed(objects) => Label::Read.says(format!("the search has stopped at {}; ask why about these", names(objects))),
        Evidence::Error(error) => Reason.says(error),
        Evidence::Pod(proof) => Reason.says(standing::proof(proof)),
        Evidence::Paused { object, pause: it, is_cause } => {
            let is_one = finding.count.max(finding.objects.len()) == 1 && it.on == *object;
            let text = if is_one { pause(it) } else { format!("{}: {}", view.name(&it.on), pause(it)) };
            match is_cause {
                true => Label::Paused.says(text),
                false => Label::Paused.runs(format!("{text}, which may not be the cause; to undo it"), steps::unpause(it)),
            }
        }
        Evidence::Obstacle(cause, objects) => Label::Status.says(causes::title(view, cause, &names(objects))),

        Evidence::WaitsFor(objects) => Label::WaitsFor.says(names(objects)),
        Evidence::NamedBy(objects) => Label::WaitsFor.says(format!("perhaps for what refers to it: {}", names(objects))),
        Evidence::Dangling { field, target, is_terminating } => {
            let state = if *is_terminating { "is terminating too" } else { "does not exist" };
            Reason.says(format!("{field} refers to {}, which {state}", view.name(target)))
        }
        Evidence::KeepsFailing => Reason.says("the controller keeps failing, so the deletion does not finish by itself"),
        Evidence::NoneLeft(resources) => {
            Reason.says(format!("there are no {} here, so the controller may wait for something that is gone", resources.join(" or ")))
        }
        Evidence::NoUsers { resource, object } => Reason.says(format!("no {resource} use {}", view.name(object))),
        Evidence::StandsFor(object) => {
            Reason.says(format!("by its name, this finalizer is there for {}, which does not exist", view.name(object)))
        }
        Evidence::KeptOnPurpose => Reason.says("the controller keeps the object on purpose, because of a setting"),
        Evidence::FromManifest(tool) => Reason.says(standing::proof(&Proof::AddedByTool(tool.clone()))),
        Evidence::OnLostNode { node, lost: LostNode::Gone } => {
            Reason.says(format!("its node {node} no longer exists, so nothing there can finish, and its status is stale"))
        }
        Evidence::OnLostNode { node, lost: LostNode::NotReady } => {
            Reason.says(format!("its node {node} is not ready, so its status may be stale"))
        }
        Evidence::Retained => {
            Reason.says("the reclaim policy is Retain, and some provisioners remove their finalizer only after they have deleted a disk")
        }
        Evidence::FailsInGeneral { stops_work: true } => {
            Reason.says("the controller cannot read a resource that it watches, which usually stops all its work")
        }
        Evidence::FailsInGeneral { stops_work: false } => {
            Reason.says("the controller keeps logging an error, which does not name the object and may not be the cause")
        }
        Evidence::CannotCreate => {
            Reason.says("the controller has to create an object, which is not possible in a namespace that is being deleted")
        }
        Evidence::NoReaction => Reason.says("nothing shows that the controller has reacted to the deletion"),
        Evidence::Unchanged(since_s) => Reason.says(format!("nothing shows any progress in the last {}", view.age(*since_s))),
        Evidence::UpdatesRefused => Reason.says("the controller cannot remove its finalizer while changes are refused"),
        Evidence::NamespaceGone(name) => Reason.says(format!(
            "the namespace {name} no longer exists, probably because its finalizer was removed by force; up to \
             Kubernetes 1.36, the API server changes no object in a missing namespace"
        )),
        Evidence::KeepNeedsNamespace => Label::Keep.says(
            "run the patch before you create the namespace; up to Kubernetes 1.36 that is refused, so there stop the \
             controller of that object, create the namespace, run the patch, and only then start the controller",
        ),
        Evidence::UnlistedLeftovers(resources) => {
            Reason.says(format!("objects may be left among what cannot be listed: {}", list_names(resources, resources.len(), 3)))
        }
        Evidence::Repeats => Reason.says("the controller is active but reports nothing new, so it is unclear whether it makes progress"),
        Evidence::MayPass(since_s) => Reason.says(format!(
            "the controller has reported this for {}; it is unclear whether that ends by itself, as a wait for a cloud does",
            view.age(*since_s)
        )),
        Evidence::Collected(it) => return collected::rows(view, it),
        Evidence::HiddenDependents => Reason.says("a dependent that you may not list can hold it"),
        Evidence::NoDependents => Reason.says("it has no dependents, so the garbage collector only has to remove the finalizer"),
        Evidence::OlderThanDefinition { created_s, defined_s } => Reason.says(format!(
            "it was created {} ago, but its definition only {} ago: it has stayed in etcd when an earlier definition was \
             removed by force",
            view.age(*created_s),
            view.age(*defined_s)
        )),
        Evidence::Corrupt(object) => Reason.says(format!("the API server cannot decrypt or decode {}", object.shown(""))),
        Evidence::UnusedClaim => Reason.says("no pod on a node uses it"),
        Evidence::UnusedVolume { is_bound } => Reason.says(format!("it has no claim{}", only(*is_bound, ", but its phase is still Bound"))),

        Evidence::PreStop(container) => Reason.says(format!(
            "its container {container} has a preStop hook, and is told to stop only when that hook has ended"
        )),
        Evidence::GracePeriod(grace_s) => Reason.says(format!("the pod has {} to stop", age(*grace_s))),
        Evidence::Overdue(end_s) => Reason.says(format!("the grace period ended {} ago", view.age(*end_s))),
        Evidence::Unmounting => Reason.says(
            "the kubelet removes a pod only after it has unmounted its volumes, and reports a failure only in its own log",
        ),
        Evidence::LateReference(owner) => Reason.says(format!(
            "the pod seems to have become a dependent after the deletion of {}; the garbage collector looks at it only \
             when another dependent goes, the owner changes or the collector restarts, and the claim waits for the pod",
            view.name(owner)
        )),
        Evidence::OwnsItsClaim => Reason.says("the pod is deleted in the foreground, and uses a claim that it owns"),
        Evidence::Attached { node, is_attached, lost } => {
            let state = match is_attached {
                true => format!("the volume is attached to node {node}"),
                false => format!("an attachment for node {node} exists, although it reports the volume as not attached"),
            };
            let loss = lost.map(|lost| format!(", and {}", lost_node(node, lost)));
            Reason.says(state + &loss.unwrap_or_default())
        }
        Evidence::Budget { pods, healthy, needed, expected } => Reason.says(format!(
            "{} cannot be evicted: {healthy} of {expected} pods of the PodDisruptionBudget are healthy, and it needs {needed}",
            names(pods)
        )),
        Evidence::SharedBudget(pods) => {
            Reason.says(format!("{} cannot be evicted: more than one PodDisruptionBudget selects it", names(pods)))
        }
        Evidence::Exempt(key) => Reason.says(format!("a pod with the annotation {key}=true is not evicted")),

        Evidence::OnlyInMetadata => Reason.says(
            "the garbage collector looks for this finalizer only in the metadata, so nothing removes it from the spec",
        ),
        Evidence::WebhookNotRetried => Reason.says(
            "the webhook may have been repaired since this error; the controller then only waits for its back-off",
        ),
        Evidence::DependentsAccepted => Reason.says(
            "a dry run shows that its dependents can be changed now, so the collector probably only waits for its \
             back-off, which can take 17 minutes",
        ),
        Evidence::MayRefuseKubelet { webhook, configuration } => Reason.says(format!(
            "possibly the webhook {webhook} of {} refuses the DELETE with which the kubelet removes the pod; it would \
             refuse a forced deletion too",
            configuration.shown(""),
        )),
        Evidence::MustApprove { webhook, configuration, operation, is_conditional } => Reason.says(format!(
            "the webhook {webhook} of {} must approve each {}{}",
            configuration.shown(""),
            operation.name(),
            only(*is_conditional, ", unless its matchConditions exclude it")
        )),
        Evidence::Policy { name, is_installed } => {
            let policy = match is_installed {
                true => format!("the admission policy {name} refuses"),
                false => format!("if the admission policy {name} is installed, it refuses"),
            };
            Reason.says(format!("{policy} to delete objects with the label {PROTECTION_LABEL}=true"))
        }
        Evidence::VolumePolicy(name) => Reason.says(format!(
            "the admission policy {name} refuses to delete a claim whose volume has the label {PROTECTION_LABEL}=true"
        )),
        Evidence::DeletedAtOnce => Reason.says("without the label, the pending deletion deletes it at once"),
        Evidence::Recreates(manager) => Reason.says(format!(
            "a foreground deletion waits until no dependent is left; the garbage collector deletes a new one only \
             when another one goes or the collector restarts, and its creator{} may recreate it",
            manager.as_ref().map(|it| format!(" (field manager {it})")).unwrap_or_default()
        )),
        Evidence::OwnerElsewhere => Reason.says("an owner reference is only valid within a namespace, so such an owner counts as deleted"),
        Evidence::Unserved { is_version, meant } => {
            let reason = match is_version {
                true => "kube-controller-manager never deletes an object whose owner has such a version, and gc-daemon only if it sees the owner disappear or wait in foreground deletion",
                false => "no garbage collector deletes an object with an owner that it cannot look up",
            };
            let meant = meant.as_ref().map(|it| format!("; did you mean {} in {}?", it.kind, it.api_version));
            Reason.says(format!("{reason}{}", meant.unwrap_or_default()))
        }
        Evidence::Held { objects, source } => Reason.says(held(*objects, source)),
        Evidence::OwnedByEarlierPod(claims) => Reason.says(format!(
            "with whenScaled: Delete, it creates no pod whose claim is still owned by an earlier pod: {}",
            names(claims)
        )),
        Evidence::ClaimsNotWatched => Reason.says(
            "if the pod had to wait for a claim of an earlier pod, the controller does not notice that this claim was \
             released or deleted",
        ),
        Evidence::ComesBack(it) => comeback(view, it),

        Evidence::Destroys(when, destruction) => return data::of_price(view, when, destruction),
        Evidence::IfRemoved(removal) => Label::IfRemoved.says(match removal {
            Removal::Known(entry) => format!("{}{}", only(!entry.known.is_certain, "probably "), entry.known.loss),
            Removal::Unknown => "whatever the controller would have cleaned up stays".into(),
            Removal::UnusedClaim => "the claim goes at once, and its volume too unless its reclaim policy is Retain".into(),
            Removal::NoDependents => "the object goes".into(),
            Removal::UnusedVolume => "the disk may stay in the storage system".into(),
        }),
        Evidence::IfForced { has_stopped: true } => Label::IfForced.says("its volumes may stay mounted, and its address in use"),
        Evidence::IfForced { has_stopped: false } => {
            Label::IfForced.says("the containers may keep running, and may write to the same volume as new ones")
        }
    }]
}

pub(super) fn quote(view: &View, Message { source, text, since_s, .. }: &Message) -> String {
    let age = since_s.map(|it| view.age(it)).unwrap_or_default();
    match source {
        Source::Condition { name, status, reason } => {
            let state = format!("{name}{}{status}", only(!status.is_empty(), "="));
            let parts: Vec<&str> =
                [&state, reason, text].map(String::as_str).into_iter().filter(|it| !it.is_empty()).collect();
            format!("{}{}", parts.join(": "), only(since_s.is_some(), &format!(" (for {age})")))
        }
        Source::Field(path) => format!("{path}: {text}"),
        Source::Handler { name, retries } => {
            format!(
                "the handler {name} has not succeeded in {retries} attempts for {age}{}{text}",
                only(!text.is_empty(), ": ")
            )
        }
        Source::Event { reason, last_s, count } => {
            format!(
                "{reason}: {text} ({} ago{})",
                view.age(*last_s),
                only(1 < *count, &format!(", {count} times in {age}"))
            )
        }
        Source::Log { .. } => text.clone(),
    }
}

fn log(Container { namespace, pod, name, is_previous }: &Container, reading: &Reading) -> Row {
    let command = Command::kubectl("logs").word(pod).namespace(namespace).word("-c").word(name);
    let text = match reading {
        Reading::Read => "for the whole log",
        Reading::Silent => "its last lines do not name the object; for the whole log",
        Reading::SilentSinceDeletion => {
            "its last lines name the object only before the deletion; for the whole log"
        }
        Reading::Forbidden => "you may not read the log; somebody who may can run",
        Reading::Failed(error) => &format!("the log cannot be read ({error}); try"),
        Reading::NotAsked => "for the log",
    };
    Label::Log.runs(text, if *is_previous { command.word("--previous") } else { command })
}

fn pause(pause: &Pause) -> String {
    match &pause.mark {
        Mark::Annotation(key, value) => format!("it has the annotation {key}={value}"),
        Mark::Label(key, value) => format!("it has the label {key}={value}"),
        Mark::Field(field) => format!("spec.{field} is true"),
    }
}

fn kubelet(node: &str, state: Kubelet) -> String {
    match state {
        Kubelet::Ready => format!("runs: node {node} is ready"),
        Kubelet::Silent => format!("may or may not run: node {node} does not say whether it is ready"),
        Kubelet::Restarting => format!("may be restarting: node {node} has just stopped being ready"),
        Kubelet::Lost(lost) => format!("is not running: {}", lost_node(node, lost)),
        Kubelet::NoNode => "may or may not run: the pod has no node".into(),
        Kubelet::Unread(missing) => {
            format!("may or may not run: {}", standing::unread(missing, &format!("node {node}")))
        }
    }
}

fn lost_node(node: &str, lost: LostNode) -> String {
    match lost {
        LostNode::Gone => format!("there is no node {node}"),
        LostNode::NotReady => format!("node {node} is not ready"),
    }
}

fn held(objects: usize, source: &HoldSource) -> String {
    let objects = match objects {
        0 => "them".to_owned(),
        1 => "1 object".to_owned(),
        count @ ..=CASCADE_LIMIT_MAX => format!("{count} objects"),
        _ => format!("more than {CASCADE_LIMIT_MAX} objects"),
    };
    let source = match source {
        HoldSource::Lease { namespace, name } => format!("the Lease {namespace}/{name}"),
        HoldSource::Daemon => "gc-daemon".into(),
        HoldSource::Event => "the event CascadeHeld".into(),
    };
    format!("--cascade-limit holds {objects} until somebody decides, says {source}")
}

fn comeback(view: &View, comeback: &Comeback) -> Row {
    Label::ComesBack.says(match comeback {
        Comeback::Owner { owner, is_installer, is_deleted } => {
            let text = format!(
                "probably, because {} {} it",
                view.name(owner),
                if *is_installer { "installs" } else { "controls" }
            );
            if !is_deleted {
                let text = format!("{text}; change or delete that instead, but first see what goes with it");
                return Label::ComesBack.runs(text, command::on("gc preview delete", owner));
            }
            text
        }
        Comeback::StaticPod(node) => {
            format!("yes, because it is a static pod; remove its file from {} instead", view.name(node))
        }
        Comeback::Deployed(source, name) => {
            format!("if the {} {name} still deploys it and {}", source.noun, source.condition)
        }
        Comeback::AddOn => {
            "probably, because it is an add-on of the cluster; turn the add-on off instead".into()
        }
        Comeback::Replaced { manager, created_s } => format!(
            "yes: an earlier object had this name, and the program {manager} created this one {} ago",
            view.age(*created_s)
        ),
    })
}

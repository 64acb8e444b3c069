//! Objects that wait until a controller removes its finalizer.

use gc_core::explain::{
    CLAIM_FINALIZER, DEFINITION_FINALIZER, NAMESPACE_FINALIZER, Outlook, VOLUME_FINALIZER,
};
use gc_core::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};
use serde_json::Value;

use super::trail::{self, Trail};
use super::{in_use, missing};
use crate::command::Command;
use crate::context::{Context, heaviest};
use crate::controller::{Controller, State, find_controller, logs};
use crate::facts::{Group, Holders};
use crate::finding::{Finding, LASTING_S, Label, REACTION_S, Row, SLOW_S, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::message::{Message, Weight};
use crate::signs::{events, pause};

/// The number of objects of a group whose trail is followed.
const TRAILS_MAX: usize = 3;
/// Removing one of these by hand never lets a deletion finish as it was meant.
const NEVER_REMOVED: [&str; 6] = [
    NAMESPACE_FINALIZER,
    FOREGROUND_FINALIZER,
    ORPHAN_FINALIZER,
    CLAIM_FINALIZER,
    VOLUME_FINALIZER,
    DEFINITION_FINALIZER,
];

/// The evidence about one group.
struct Case<'a> {
    cx: Context<'a>,
    finalizer: &'a str,
    group: &'a Group,
    sample: Vec<&'a Value>,
    controller: Controller,
    messages: Vec<Message>,
    /// How long the oldest object has been terminating.
    age_s: i64,
    /// When the controller has last written to an object or reported an event, after the deletion.
    reacted_s: Option<i64>,
    /// Whether the objects are claims or volumes that nothing uses.
    is_unused: bool,
}

/// Returns the finding, and what the controller waits for with each object.
pub(super) fn explain(
    cx: Context<'_>,
    group: &Group,
    finalizer: &str,
    holders: &Holders,
) -> (Finding, Vec<(ObjectId, Trail)>) {
    let mut finding = cx.finding("Finalizer", group);
    let sample = cx.sample(group);
    let Some(first) = sample.first().map(|it| ObjectId::of(it)).or(group.objects.first().cloned()) else {
        return (finding, Vec::new());
    };
    let controller = find_controller(cx.facts, finalizer, &first);
    finding.row(Label::Finalizer, finalizer);
    finding.row(Label::Controller, controller.describe());
    finding.fields.push(("controllerState", format!("{:?}", controller.state())));
    let mut messages = cx.add_signs(&mut finding, &sample);
    if let Some(container) = &controller.standing.container {
        let about = if controller.state() == State::Crashing { &[] } else { sample.as_slice() };
        messages.extend(logs::quote(cx.facts, container, about, &mut finding));
    }
    let deleted_s = sample.first().and_then(|it| it.deleted_s());
    let event_s = events::about(cx.facts, &first)
        .into_iter()
        .map(events::last_s)
        .max()
        .filter(|it| deleted_s < Some(*it));
    let reacted_s = controller.last_write.as_ref().map(|it| it.1).max(event_s);
    let age_s = deleted_s.map_or(0, |it| cx.facts.since(it));
    let is_unused =
        !sample.is_empty() && sample.iter().all(|it| in_use::is_unused(cx, it, finalizer, holders));
    let case = Case { cx, finalizer, group, sample, controller, messages, age_s, reacted_s, is_unused };
    let trails = case.trails();
    finding.outlook = case.advise(&mut finding, &trails);
    case.add_consequences(&mut finding);
    (finding, trails)
}

impl Case<'_> {
    fn trails(&self) -> Vec<(ObjectId, Trail)> {
        let follow = |object: &&Value| {
            let mut trail = trail::follow(self.cx, object, self.finalizer);
            if trail.is_empty() && self.controller.state() == State::Healthy {
                trail::follow_dependents(self.cx, object, &mut trail);
            }
            (ObjectId::of(object), trail)
        };
        self.sample.iter().take(TRAILS_MAX).map(follow).filter(|(_, trail)| !trail.is_empty()).collect()
    }

    fn advise(&self, finding: &mut Finding, trails: &[(ObjectId, Trail)]) -> Outlook {
        let awaited = trails.iter().flat_map(|(_, it)| {
            it.terminating
                .iter()
                .chain(&it.users)
                .chain(&it.evicted)
                .chain(it.findings.iter().flat_map(|it| &it.objects))
        });
        finding.row(Label::WaitsFor, self.cx.names(&awaited.cloned().collect::<Vec<_>>(), 0));
        let is_paused = self.add_pauses(finding);
        // The API server's error for creating an object in a terminating namespace.
        if self.messages.iter().any(|it| it.text.contains("because it is being terminated"))
            && REACTION_S <= self.age_s
        {
            let reason = "the controller has to create an object, which is not possible in a namespace that is being deleted";
            finding.row(Label::Reason, reason);
            self.add_removal(finding, "clean up by hand, and remove the finalizer");
            return Outlook::Stuck;
        }
        if self.controller.state().is_down() {
            return self.advise_repair(finding);
        }
        if is_paused {
            return stuck_if(REACTION_S <= self.age_s);
        }
        // A controller reports a drain or other objects that are not gone yet as failures. They have their own causes.
        let is_followed = |(_, it): &(ObjectId, Trail)| {
            !(it.terminating.is_empty() && it.users.is_empty() && it.findings.is_empty())
        };
        let weight = heaviest(&self.messages, self.age_s);
        if trails.iter().any(is_followed) {
            if self
                .messages
                .iter()
                .all(|it| !finding.rows.iter().any(|row| row.label == Label::Log && row.text == it.text))
            {
                finding.rows.retain(|it| it.label != Label::Log);
            }
            let is_normal = weight != Weight::LastingFailure && self.age_s < SLOW_S;
            return if is_normal { Outlook::Waiting } else { Outlook::Unknown };
        }
        if weight != Weight::None {
            return self.advise_on_failure(finding, weight);
        }
        let is_working =
            self.reacted_s.is_some_and(|it| self.cx.facts.since(it) < LASTING_S) && self.age_s < SLOW_S;
        if is_working || self.controller.state() == State::Starting {
            finding.row(Label::Fix, "wait");
            return Outlook::Waiting;
        }
        self.advise_on_silence(finding);
        Outlook::Unknown
    }

    /// Returns whether a pause is the likely cause.
    fn add_pauses(&self, finding: &mut Finding) -> bool {
        let is_confirmed = self.messages.iter().any(|it| it.text.to_lowercase().contains("pause"));
        // A field such as `spec.pause` can also mean that a database is stopped, while its controller works.
        let is_ignored = self.reacted_s.is_some() && !is_confirmed;
        let mut is_cause = false;
        for object in &self.sample {
            for pause in pause::find(self.cx.facts, object) {
                let name =
                    if self.group.count == 1 { String::new() } else { format!("{}: ", self.cx.name(object)) };
                if pause.may_block && !is_ignored {
                    finding.row(Label::Paused, format!("{name}{}", pause.text));
                    finding.step(
                        Label::Fix,
                        "end the pause, so that the controller finishes the deletion",
                        pause.undo,
                    );
                    is_cause = true;
                } else {
                    finding.step(
                        Label::Paused,
                        format!("{name}{}, which may not be the cause; to undo it", pause.text),
                        pause.undo,
                    );
                }
            }
        }
        is_cause
    }

    fn advise_repair(&self, finding: &mut Finding) -> Outlook {
        let Controller { standing, .. } = &self.controller;
        let namespace =
            self.sample.first().and_then(|it| self.cx.facts.get("namespaces", "", it.namespace()).ok());
        let namespace = namespace.filter(|it| it.is_terminating()).map(ObjectId::of);
        standing.fixes.iter().for_each(|it| finding.add(it.clone()));
        if standing.state == State::Gone {
            let place = namespace
                .map(|it| format!(", but not in {}, which is being deleted", it.name))
                .unwrap_or_default();
            let name = self.controller.name().unwrap_or("the controller");
            finding.row(Label::Fix, format!("install {name} again{place}; it then finishes the deletion"));
            self.add_removal(
                finding,
                "or, if it is gone for good, clean up by hand and remove the finalizer",
            );
        } else if standing.state == State::ServesAnotherNamespace {
            self.add_removal(finding, "or, if it has never served this object, remove the finalizer");
        } else if standing.state == State::LacksPermission && namespace.is_some() {
            let text = "give the controller its role with a ClusterRoleBinding, because nothing can be created in a \
                        namespace that is being deleted; this then says yes";
            finding
                .rows
                .iter_mut()
                .filter(|it| it.label == Label::Fix && standing.fixes.contains(it))
                .for_each(|it| it.text = text.into());
            self.add_removal(finding, "or clean up by hand, and remove the finalizer");
        } else if standing.fixes.is_empty() {
            finding.row(Label::Fix, "start it");
        } else if !self.controller.workloads().is_empty() {
            self.add_removal(
                finding,
                "or, if you no longer want the controller, clean up by hand and remove the finalizer",
            );
        }
        let silent_s = self.reacted_s.map(|it| self.cx.facts.since(it));
        // A controller that has reacted to the deletion may run outside of the cluster.
        stuck_if(match self.controller.is_certain() {
            true => silent_s.is_none_or(|it| REACTION_S <= it),
            false => {
                REACTION_S <= self.age_s
                    && silent_s
                        .is_none_or(|it| SLOW_S <= it || heaviest(&self.messages, self.age_s) != Weight::None)
            }
        })
    }

    fn advise_on_failure(&self, finding: &mut Finding, weight: Weight) -> Outlook {
        if self.age_s < LASTING_S {
            finding.row(Label::Fix, "wait for the next attempt; if the same error stays, remove its cause");
            return Outlook::Unknown;
        }
        // If a failure is all that the controller has ever said about an old deletion, it has not got past it.
        let is_only_sign =
            self.reacted_s.is_none() && self.messages.iter().all(|it| it.weight != Weight::None);
        let is_lasting = weight == Weight::LastingFailure || is_only_sign;
        if is_lasting {
            finding.row(
                Label::Reason,
                "the controller keeps failing, so the deletion does not finish by itself",
            );
        }
        let mut failures = self.messages.iter().filter(|it| it.weight != Weight::None);
        let missing = failures.find_map(|it| missing::advice(self.cx, self.sample.first()?, &it.text));
        let unless = if is_lasting { "to let the deletion finish" } else { "if the error above comes again" };
        finding.row(
            Label::Fix,
            missing.unwrap_or_else(|| {
                format!("{unless}, remove the cause of the error; the controller retries by itself")
            }),
        );
        self.add_hint(finding);
        self.add_removal(
            finding,
            "if the error cannot be corrected, clean up by hand and remove the finalizer",
        );
        stuck_if(is_lasting)
    }

    fn advise_on_silence(&self, finding: &mut Finding) {
        if LASTING_S <= self.age_s || self.controller.workloads().is_empty() {
            self.add_hint(finding);
        }
        if let Some(copy) = &self.controller.broken_copy {
            let text = |it: &Row| format!("if the other copy is the one for this object, {}", it.text);
            return copy.fixes.iter().for_each(|it| finding.add(Row { text: text(it), ..it.clone() }));
        }
        let is_silent = self.reacted_s.is_none() && self.messages.is_empty();
        let has_ignored = is_silent && LASTING_S <= self.age_s && !self.controller.has_copies;
        match self.controller.workloads().first() {
            Some(workload) if has_ignored => {
                finding.row(Label::Reason, "nothing shows that the controller has reacted to the deletion");
                let text = "look at its log; if it has overlooked the deletion, a new pod looks at all objects again";
                finding.step(Label::Fix, text, Command::on("rollout restart", workload));
                self.add_removal(
                    finding,
                    "or, if its version no longer uses this finalizer, remove the finalizer",
                );
            }
            Some(_) => finding.row(Label::Fix, "wait, or look at the controller's log"),
            None if self.controller.state() == State::Healthy => {}
            None => {
                if self.controller.entry.is_none() {
                    finding.row(Label::Fix, "find the program that uses this finalizer, and look at its log");
                }
                // Silence says nothing about a controller that a provider runs.
                if has_ignored && !self.controller.entry.is_some_and(|it| it.may_run_outside()) {
                    self.add_removal(
                        finding,
                        "or, if that program is gone for good, clean up by hand and remove the finalizer",
                    );
                }
            }
        }
    }

    fn add_hint(&self, finding: &mut Finding) {
        if !self.is_unused {
            return finding.row(Label::Fix, self.controller.entry.map_or("", |it| it.known.fix));
        }
        let (reason, name) = match self.finalizer {
            CLAIM_FINALIZER => ("no pod on a node uses it", "the controller pvc-protection"),
            _ => ("it has no claim", "the controller pv-protection, but not with --namespaces"),
        };
        // gc-daemon does not change the phase, and releases a bound volume only if it can look for the claim.
        let is_bound =
            |it: &&Value| it.text("status.phase") == "Bound" && it.text("spec.claimRef.name").is_empty();
        let is_bound = self.finalizer == VOLUME_FINALIZER && self.sample.iter().any(is_bound);
        finding.row(
            Label::Reason,
            format!("{reason}{}", if is_bound { ", but its phase is still Bound" } else { "" }),
        );
        let fix = match self.controller.state() {
            State::Healthy => "wait, or look at the controller's log".into(),
            _ if is_bound => "check that kube-controller-manager runs".into(),
            _ => format!(
                "check that kube-controller-manager runs; on an API server for tests, gc-daemon can run {name}"
            ),
        };
        finding.row(Label::Fix, fix);
    }

    fn add_removal(&self, finding: &mut Finding, text: &str) {
        const NAMED_MAX: usize = 30;
        // An error concerns only the objects that were read, but a controller that is down concerns all.
        let mut objects: Vec<ObjectId> =
            match self.controller.state().is_down() && self.group.count <= NAMED_MAX {
                true => self.group.objects.clone(),
                false => self.sample.iter().map(|it| ObjectId::of(it)).collect(),
            };
        objects.sort_unstable();
        if objects.is_empty() || NEVER_REMOVED.contains(&self.finalizer) {
            return;
        }
        objects.sort_by(|a, b| a.namespace.cmp(&b.namespace));
        let more = if objects.len() < self.group.count { "; ask again for the other objects" } else { "" };
        for objects in objects.chunk_by(|a, b| a.namespace == b.namespace) {
            let command = Command::on_each("gc release", &objects.iter().collect::<Vec<_>>());
            finding.step(
                Label::Fix,
                format!("{text}{more}"),
                command.word("--finalizer").word(self.finalizer),
            );
        }
    }

    fn add_consequences(&self, finding: &mut Finding) {
        finding.finishes("when the controller finishes", self.finalizer, &self.group.objects);
        if let Some(first) = self.group.objects.first().filter(|_| self.controller.state().is_down()) {
            finding.starts_controller(self.finalizer, first);
        }
        let Some(entry) = self.controller.entry else {
            if finding.outlook == Outlook::Stuck && finding.prices.is_empty() && !finding.has(Label::Destroys)
            {
                finding.row(Label::Destroys, "unknown; a controller that finishes a deletion may delete what it has created, data included");
            }
            return finding.row(Label::IfRemoved, "whatever the controller would have cleaned up stays");
        };
        if self.is_unused && self.finalizer == VOLUME_FINALIZER {
            return finding.row(Label::IfRemoved, "the disk may stay in the storage system");
        }
        let probably = if entry.known.is_certain { "" } else { "probably " };
        finding.row(Label::IfRemoved, format!("{probably}{}", entry.known.loss));
    }
}

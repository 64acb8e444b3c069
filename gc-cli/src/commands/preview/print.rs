//! Describes the plan of a deletion, in text and in JSON.

use std::collections::{BTreeMap, BTreeSet};

use gc_graph::Uid;
use gc_uninstall::{Reason, Stage, StageKind, Stranded};
use gc_why::PROTECTION_LABEL;
use serde_json::{Value, json};

use super::controllers::Held;
use super::survey::Survey;
use super::{protection, table};
use crate::cluster::ClusterView;
use crate::loss::{VolumeAdvice, write_losses, write_remedies};
use crate::output::json;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::shorten;

/// The command that carries out the deletion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience {
    /// `kubectl delete`, which sends all requests at once.
    Preview,
    /// `kubectl gc delete`, which sends them in stages.
    Delete { is_saved: bool },
}

pub(crate) struct Description<'a> {
    cluster: &'a ClusterView,
    style: &'a Style,
    survey: &'a Survey,
    audience: Audience,
}

impl<'a> Description<'a> {
    pub(crate) fn new(
        cluster: &'a ClusterView,
        style: &'a Style,
        survey: &'a Survey,
        audience: Audience,
    ) -> Description<'a> {
        Description { cluster, style, survey, audience }
    }

    pub(crate) fn to_json(&self) -> Value {
        let Survey { plan, consequences, held, protected, unchecked, .. } = self.survey;
        let objects = |uids: &[Uid]| json::objects(&self.cluster.inventory, uids);
        let finalizer = |held: &Held| {
            json!({
                "finalizer": held.finalizer,
                "objects": objects(&held.objects),
                "controller": held.controller_name(),
                "isControllerDeleted": held.is_controller_deleted,
                "health": json::health(&held.controller.health()),
                "destroys": Some(held.destroys).filter(|it| !it.is_empty()),
            })
        };
        let stranded = |it: &Stranded| {
            let (reason, finalizer) = match &it.reason {
                Reason::Finalizer(finalizer) => ("Finalizer".into(), Some(finalizer)),
                other => (format!("{other:?}"), None),
            };
            json!({
                "reason": reason,
                "finalizer": finalizer,
                "needs": it.provider,
                "objects": objects(&it.objects),
                "lost": objects(&it.lost),
                "isCircular": it.is_circular,
            })
        };
        let stage = |it: &Stage| json!({"kind": format!("{:?}", it.kind), "objects": objects(&it.awaited)});
        let mut result = json!({
            "digest": self.survey.digest(),
            "deleted": objects(&plan.preview.deleted),
            "released": objects(&plan.preview.released),
            "unknown": objects(&plan.preview.unknown),
            "blocked": objects(&plan.preview.blocked),
            "finalizers": held.iter().map(finalizer).collect::<Value>(),
            "stranded": plan.stranded.iter().map(stranded).collect::<Value>(),
            "leaving": objects(&plan.leaving),
            "protected": objects(protected),
            "unchecked": unchecked,
            "stages": plan.stages.iter().map(stage).collect::<Value>(),
        });
        consequences.add_json(self.cluster, self.style, &mut result);
        result
    }

    pub(crate) fn write(&self, out: &mut Report<'_>) {
        let Survey { plan, consequences, targets, unchecked, .. } = self.survey;
        write_losses(self.cluster, consequences, self.audience == Audience::Delete { is_saved: true }, out);
        table::write(self.cluster, &plan.preview.deleted, targets, out);
        for (objects, sentence) in [
            (&plan.preview.released, "These objects stay, and lose an owner reference"),
            (
                &plan.preview.unknown,
                "These objects may be deleted with their dependents, because an owner cannot be looked up",
            ),
            (
                &plan.preview.blocked,
                "These objects stay terminating, because a dependent that the garbage collector cannot delete blocks them",
            ),
            (
                &plan.leaving,
                "These objects are being deleted already, and need a program that is deleted now",
            ),
        ] {
            if !objects.is_empty() {
                out.paragraph(&format!("{sentence}: {}", self.names(objects)));
            }
        }
        self.write_held(out);
        self.write_protected(out);
        for it in &plan.stranded {
            self.write_stranded(it, out);
        }
        if !unchecked.is_empty() {
            let names = shorten(unchecked.iter().map(String::as_str).collect(), 3);
            let sentence =
                "Objects elsewhere may need what is deleted. You may not list these in the whole cluster";
            out.paragraph(&format!("{sentence}: {names}"));
        }
        self.write_stages(out);
        if self.audience == Audience::Preview {
            let losses = consequences
                .assessment
                .losses
                .iter()
                .filter(|loss| !consequences.spared.contains(&loss.object));
            let (losses, prunings): (Vec<_>, Vec<_>) =
                (losses.collect(), consequences.assessment.prunings.iter().collect());
            write_remedies(self.cluster, &losses, &prunings, VolumeAdvice::Patch, out);
        }
    }

    fn write_held(&self, out: &mut Report<'_>) {
        let held = &self.survey.held;
        if held.is_empty() {
            return;
        }
        let mut rows = vec![row(["WAITS FOR FINALIZER", "COUNT", "CONTROLLER"])];
        let mut counts: BTreeMap<(&str, String), usize> = BTreeMap::new();
        for held in held {
            let controller = if held.is_controller_deleted && self.audience == Audience::Preview {
                let advice = "delete these objects first, and wait until they are gone";
                format!("{}, which is deleted at the same time: {advice}", held.controller_name())
            } else {
                held.controller.describe()
            };
            *counts.entry((&held.finalizer, controller)).or_default() += held.objects.len();
        }
        rows.extend(
            counts
                .iter()
                .map(|((finalizer, controller), count)| row([finalizer, &count.to_string(), controller])),
        );
        out.blank();
        out.listing("", &rows);
        let destroying = held.iter().filter(|it| it.is_replaceable);
        let lines: BTreeSet<String> = destroying
            .map(|it| format!("With {}, a finalizer removes {}.", self.names(&it.objects), it.destroys))
            .collect();
        for line in &lines {
            out.paragraph(line);
        }
    }

    fn write_protected(&self, out: &mut Report<'_>) {
        let Survey { plan, protected, .. } = self.survey;
        if protected.is_empty() {
            return;
        }
        out.paragraph(&format!("Protected by the label {PROTECTION_LABEL}=true: {}", self.names(protected)));
        if self.audience != Audience::Preview {
            return;
        }
        let effect = "the admission policy refuses to delete them, and a deleted namespace that has them stays terminating";
        let mut rows = vec![row(["Effect", effect])];
        let exposed =
            protection::exposed(self.cluster, protected, &plan.preview.deleted.iter().cloned().collect());
        if !exposed.is_empty() {
            let text =
                format!("the deletion of their definition bypasses the policy for {}", self.names(&exposed));
            rows.push(row(["But", &text]));
        }
        out.listing("  ", &rows);
    }

    fn write_stranded(&self, stranded: &Stranded, out: &mut Report<'_>) {
        let Stranded { reason, provider, objects, lost, is_circular, .. } = stranded;
        let (needs, effect) = match reason {
            Reason::Finalizer(finalizer) => (
                format!("{provider}, for the finalizer {finalizer}"),
                "when they are deleted, they stay terminating",
            ),
            Reason::Webhook => (provider.clone(), "the API server will refuse the requests that they match"),
            Reason::ApiService => (provider.clone(), "their API will fail, and no namespace can be deleted"),
            Reason::Storage => (
                provider.clone(),
                "it stays terminating while they use it, and goes with them; this cannot be taken back",
            ),
            Reason::Role => (provider.clone(), "their subjects lose these permissions"),
            Reason::Conversion => {
                (format!("{provider}, for conversions"), "they cannot be read or deleted in other versions")
            }
            Reason::AggregatedApi => {
                (format!("{provider}, their API server"), "they cannot be read or deleted")
            }
        };
        let title = if *is_circular { "Stranded in any order" } else { "Stranded" };
        out.paragraph(&format!("{title}: {}", self.names(objects)));
        let rows = [row(["Need", &needs]), row(["Deleted", &self.names(lost)]), row(["Effect", effect])];
        out.listing("  ", &rows);
    }

    fn write_stages(&self, out: &mut Report<'_>) {
        let Survey { plan, held, .. } = self.survey;
        if plan.stages.len() < 2 {
            return;
        }
        if self.audience == Audience::Preview {
            if held.iter().any(|it| it.is_controller_deleted) || !plan.leaving.is_empty() {
                out.paragraph(
                    "Without the word preview, this command deletes the objects before the programs that \
                     they need.",
                );
            }
            return;
        }
        let mut rows = vec![row(["STAGE", "WHAT", "COUNT", "OBJECTS"])];
        rows.extend(plan.stages.iter().zip(1_usize..).map(|(stage, number)| {
            let what = match stage.kind {
                StageKind::Clients => "objects that need a controller",
                StageKind::Registrations => "webhooks and API services",
                StageKind::Rest => "the rest",
            };
            row([&number.to_string(), what, &stage.awaited.len().to_string(), &self.summary(&stage.awaited)])
        }));
        out.blank();
        out.listing("", &rows);
    }

    /// The kinds of the objects. With `-o wide`, their names.
    fn summary(&self, objects: &[Uid]) -> String {
        if self.style.is_wide {
            return self.names(objects);
        }
        let nodes = objects.iter().filter_map(|uid| self.cluster.inventory.graph().get(uid));
        Vec::from_iter(nodes.map(|node| node.kind()).collect::<BTreeSet<_>>()).join(", ")
    }

    fn names(&self, objects: &[Uid]) -> String {
        self.cluster.names(objects, self.style)
    }
}

fn row<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.map(str::to_owned).to_vec()
}

//! What a deletion destroys, for scripts.

use std::collections::BTreeSet;

use gc_assess::{Claim, Loss, Pruning, Remedy, Route, Unseen};
use gc_graph::Uid;
use serde_json::{Value, json};

use super::consequences::Consequences;
use super::remedies::commands;
use crate::cluster::ClusterView;
use crate::output::json;
use crate::output::style::Style;

impl Consequences {
    /// Adds the fields `destroyed`, `pruned`, `unseen` and `volumes` to `result`.
    pub(crate) fn add_json(&self, cluster: &ClusterView, style: &Style, result: &mut Value) {
        let object = |uid: &Uid| cluster.inventory.graph().get(uid).map(json::object);
        let keep = |changes: &[(Uid, Remedy)]| {
            command_lines(cluster, style, &Vec::from_iter(changes.iter().map(|(uid, remedy)| (uid, *remedy))))
        };
        let claim =
            |claim: &Claim| json!({"namespace": claim.namespace, "name": claim.name, "volume": claim.volume});
        let loss = |loss: &Loss| {
            let mut fields = json!({
                "object": object(&loss.object),
                "class": format!("{:?}", loss.class),
                "destroys": loss.destroys,
                "claims": loss.claims.iter().map(claim).collect::<Value>(),
                "doubt": loss.doubt,
                "isSelected": loss.is_selected,
                "isProtected": self.spared.contains(&loss.object),
                "keep": command_lines(cluster, style, &Vec::from_iter(loss.remedies())),
            });
            if let Some(time) = self.kept_until.get(&loss.object) {
                fields["keptUntil"] = time.as_str().into();
            }
            if let Some(reason) = self.not_kept.get(&loss.object) {
                fields["notKeptBecause"] = reason.as_str().into();
            }
            fields
        };
        let pruning = |pruning: &Pruning| {
            json!({
                "object": object(&pruning.holder),
                "controller": pruning.vendor,
                "objects": json::objects(&cluster.inventory, &pruning.objects),
                "keep": keep(&pruning.keep),
            })
        };
        let unseen =
            |unseen: &Unseen| json!({"object": object(&unseen.object), "finalizer": unseen.finalizer});
        let mut losses: Vec<&Loss> = self.assessment.losses.iter().collect();
        losses.sort_by_cached_key(|loss| {
            (loss.class, cluster.all_names(std::slice::from_ref(&loss.object), ""))
        });
        result["destroyed"] = losses.into_iter().map(loss).collect();
        result["pruned"] = self.assessment.prunings.iter().map(pruning).collect();
        result["unseen"] = super::print::unseen(cluster, self).map(unseen).collect();
        result["volumes"] = self.volumes(cluster);
        if !self.exposed.is_empty() {
            result["exposedDespiteRetain"] = json!(self.exposed);
        }
    }

    /// The names of the volumes of the deleted claims. Null if no claim is deleted.
    fn volumes(&self, cluster: &ClusterView) -> Value {
        let (graph, assessment) = (cluster.inventory.graph(), &self.assessment);
        let is_kind = |uid: &Uid, kind| graph.get(uid).is_some_and(|node| node.kind() == kind);
        if !assessment.deleted.iter().any(|uid| is_kind(uid, "PersistentVolumeClaim")) {
            return Value::Null;
        }
        if let Some(error) = &self.volume_error {
            return json!({ "error": error });
        }
        let name = |uid: &Uid| graph.get(uid).map(|node| node.name());
        let reclaimed = assessment.effects.iter().filter(|effect| effect.route == Route::Reclaim);
        let reclaimed = reclaimed.filter(|effect| is_kind(&effect.object, "PersistentVolume"));
        let reclaimed = reclaimed.filter_map(|effect| Some((&effect.object, name(&effect.object)?)));
        let lost = assessment
            .losses
            .iter()
            .flat_map(|loss| loss.claims.iter().map(|claim| (&loss.object, &*claim.volume)));
        let (spared, destroyed): (Vec<_>, Vec<_>) =
            reclaimed.chain(lost).partition(|(uid, _)| self.spared.contains(uid));
        let destroyed: BTreeSet<&str> = destroyed.into_iter().map(|(_, name)| name).collect();
        let kept = assessment.retained.iter().chain(&assessment.to_retain).filter_map(name);
        let kept: BTreeSet<&str> = kept.chain(spared.into_iter().map(|(_, name)| name)).collect();
        json!({"destroyed": destroyed, "kept": &kept - &destroyed})
    }
}

fn command_lines(cluster: &ClusterView, style: &Style, objects: &[(&Uid, Remedy)]) -> Vec<String> {
    commands(cluster, objects).iter().map(|command| style.renderer.line(command)).collect()
}

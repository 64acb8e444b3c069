//! A cloud resource goes with the one that contains it, such as its resource group, even if it has opted out.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_graph::{Node, Uid};
use serde_json::Value;

use super::Walk;
use crate::assessment::{Loss, Remedy};

impl Walk<'_> {
    pub(super) fn add_contained_losses(&mut self) {
        let lost: BTreeMap<Uid, Remedy> =
            self.result.losses.iter().map(|loss| (loss.object.clone(), loss.remedy)).collect();
        let groups = self.cloud_resources.iter().filter(|(_, (object, _))| object["kind"] == "ResourceGroup");
        let groups: BTreeMap<&str, &Uid> =
            groups.map(|(uid, (object, _))| (external_name(object), uid)).collect();
        for (uid, (object, rule)) in &self.cloud_resources {
            let mut above = self.cloud_owners(uid);
            let group = groups.get(text(&object["spec"]["forProvider"]["resourceGroupName"]));
            above.extend(group.copied().cloned());
            let containers: Vec<(Uid, Remedy)> =
                above.iter().filter_map(|above| Some((above.clone(), *lost.get(above)?))).collect();
            if containers.is_empty() {
                continue;
            }
            match self.result.losses.iter_mut().find(|loss| loss.object == *uid) {
                Some(loss) => loss.containers = containers,
                None => {
                    let destroys =
                        "the cloud resource, in spite of its opt-out, because the one that contains it goes";
                    self.result.losses.push(Loss {
                        containers,
                        destroys,
                        ..Loss::of_rule(uid.clone(), rule)
                    });
                }
            }
        }
    }

    /// The direct and indirect owners that are deleted cloud resources too.
    fn cloud_owners(&self, uid: &Uid) -> BTreeSet<Uid> {
        let (mut found, mut open) = (BTreeSet::new(), vec![uid.clone()]);
        while let Some(node) = open.pop().and_then(|uid| self.cluster.graph().get(&uid)) {
            let owners =
                node.owners().map(Node::uid).filter(|owner| self.cloud_resources.contains_key(owner));
            open.extend(owners.filter(|owner| found.insert(owner.clone())));
        }
        found
    }
}

/// The name that a resource of Crossplane has in the cloud.
fn external_name(object: &Value) -> &str {
    object.annotation("crossplane.io/external-name").unwrap_or(object.name())
}

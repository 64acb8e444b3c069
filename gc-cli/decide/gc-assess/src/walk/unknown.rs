//! The claims that a finalizer may delete about which the table says nothing. Operators often delete the claims of their
//! pods without owning them.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::stateful_set::stateful_set_of;
use gc_api::{ObjectExt, claims_of, is_built_in};
use gc_claims::VolumeClaim;
use gc_graph::{Node, group_of};
use gc_loss::Rule;
use serde_json::Value;

use super::Walk;
use crate::facts::Question;

impl<'a> Walk<'a> {
    /// Runs when all objects that go are known. The claims do not count among them, because they may stay.
    pub(super) fn visit_claims_of_unknown_finalizers(&mut self) {
        let graph = self.cluster.graph();
        let unknown = self.result.unseen.iter().filter(|unseen| !Rule::is_harmless(&unseen.finalizer));
        let mut resources = Vec::from_iter(unknown.filter_map(|unseen| graph.get(&unseen.object)));
        resources.retain(|node| !is_built_in(group_of(node.api_version())) && !node.is_being_deleted());
        if resources.is_empty() {
            return;
        }
        let deleted = BTreeSet::from_iter(self.result.deleted.iter().cloned());
        // A finalizer also runs if the dependents are orphaned.
        let mut going = deleted.clone();
        let owners = Vec::from_iter(resources.iter().map(|resource| resource.uid()));
        graph.cascade_of_owners(&owners, usize::MAX, |node| going.extend([node.uid()]));
        let namespaces =
            BTreeSet::from_iter(going.iter().filter_map(|uid| graph.get(uid)).map(Node::namespace));

        for namespace in namespaces {
            let mut near = resources.clone();
            near.retain(|resource| ["", namespace].contains(&resource.namespace()));
            let mut claims = Vec::from_iter(graph.nodes_of_kind("v1", "PersistentVolumeClaim"));
            claims.retain(|it| {
                it.namespace() == namespace && !it.is_being_deleted() && !deleted.contains(&it.uid())
            });
            if near.is_empty() || claims.is_empty() {
                continue;
            }
            let pods = self.pods_by_claim(namespace);
            let mut sets = Vec::from_iter(graph.nodes_of_kind("apps/v1", "StatefulSet"));
            sets.retain(|set| set.namespace() == namespace && going.contains(&set.uid()));
            for claim in claims {
                let Some(read) = self.read(Question::Object(claim.uid())) else { continue };
                let may_have = |resource: &Node<'_>| {
                    // What cannot be read may belong to any resource.
                    let (Ok(object), Some(pods)) = (read, &pods) else { return true };
                    let pods = pods.get(claim.name()).map(Vec::as_slice).unwrap_or_default();
                    VolumeClaim::new(object)
                        .may_belong_to(resource.name(), pods, |it| going.contains(&it.graph_uid()))
                };
                // A StatefulSet that was scaled down has no pod to show its claims.
                let is_of_set = sets.iter().any(|set| is_named_after(claim.name(), set.name()));
                if is_of_set || near.iter().any(may_have) {
                    self.visit_doubtful_claim(claim, "an unknown finalizer may delete the claim");
                }
            }
        }
    }

    /// `None` if a pod cannot be read.
    fn pods_by_claim(&mut self, namespace: &str) -> Option<BTreeMap<String, Vec<&'a Value>>> {
        let nodes =
            self.cluster.graph().nodes_of_kind("v1", "Pod").filter(|pod| pod.namespace() == namespace);
        let reads = Vec::from_iter(nodes.filter_map(|pod| self.read(Question::Object(pod.uid()))));
        let mut pods: BTreeMap<String, Vec<&Value>> = BTreeMap::new();
        for read in reads {
            let pod = read.ok()?;
            for used in claims_of(pod) {
                pods.entry(used.claim).or_default().push(pod);
            }
        }
        Some(pods)
    }
}

/// Whether the claim has the name that this StatefulSet would give it.
fn is_named_after(claim: &str, set: &str) -> bool {
    let ordinal = claim.rsplit('-').next().unwrap_or_default();
    stateful_set_of(claim, &format!("{set}-{ordinal}")).is_some()
}

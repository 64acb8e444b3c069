//! Claims and Secrets that a controller finds by a label, and deletes with its object.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, Reference};
use gc_graph::{Node, group_of};
use gc_volumes::Volume;
use serde_json::Value;

use super::Walk;
use crate::assessment::Route;
use crate::facts::Question;
use crate::operators::{deleted_by_label_with, kinds_deleted_by_label};

const CLAIM: &str = "PersistentVolumeClaim";

impl<'a> Walk<'a> {
    /// Returns whether a claim goes with `node`.
    pub(super) fn visit_labelled(&mut self, node: Node<'a>) -> bool {
        let mut has_claims = false;
        for kind in kinds_deleted_by_label(node.kind(), group_of(node.api_version())) {
            for object in self.objects_in(kind, &[node.namespace()].into()) {
                if deleted_by_label_with(object)
                    .is_some_and(|it| it.kind == node.kind() && it.name == node.name())
                {
                    self.add_effect(node, object.graph_uid(), Route::Label, false);
                    has_claims |= *kind == CLAIM;
                }
            }
        }
        has_claims
    }

    /// The claims beside the `tracked` objects that have the same value in `label`. A StatefulSet copies its labels to
    /// its claims, which no inventory lists.
    pub(super) fn claims_labelled_like(&mut self, tracked: &[&'a Value], label: &str) -> Vec<&'a Value> {
        let Some(first) = tracked.first() else { return Vec::new() };
        let namespaces = tracked.iter().map(|object| object.namespace()).collect();
        let mut claims = self.objects_in(CLAIM, &namespaces);
        claims.retain(|claim| claim.label(label) == first.label(label));
        claims
    }

    /// The whole objects of a core kind. The caller's graph may lack claims, so the volumes name them too.
    fn objects_in(&mut self, kind: &str, namespaces: &BTreeSet<&str>) -> Vec<&'a Value> {
        let nodes = self.cluster.graph().nodes_of_kind("v1", kind);
        let mut names: BTreeSet<[&str; 2]> = nodes.map(|node| [node.namespace(), node.name()]).collect();
        if kind == CLAIM {
            self.ask(Question::Volumes);
            let claims = self.volumes_by_claim.values().filter_map(|volume| Volume::new(volume).claim);
            names.extend(claims.map(|claim| [claim.namespace, claim.name]));
        }
        names.retain(|[namespace, _]| namespaces.contains(namespace));
        let read = |[namespace, name]: [&str; 2]| {
            let (kind, namespace, name) = (kind.into(), namespace.into(), name.into());
            self.read(Question::Named(Reference { group: String::new(), kind, namespace, name }))?.ok()
        };
        names.into_iter().filter_map(read).collect()
    }
}

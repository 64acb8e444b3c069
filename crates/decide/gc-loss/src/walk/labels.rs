//! Claims and Secrets that a controller finds by a label, and deletes with its object.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, Reference};
use gc_graph::{Node, group_of};
use serde_json::Value;

use super::Walk;
use crate::assessment::Route;
use crate::condition::Condition;
use crate::facts::Question;
use crate::volume::Volume;

const CLAIM: &str = "PersistentVolumeClaim";

/// An operator that deletes objects of which its own object is not the owner.
struct Operator {
    /// The kind and the API group of its object.
    kind: (&'static str, &'static str),
    /// The label that has the name of that object.
    label: &'static str,
    deletes: &'static [&'static str],
    spares: Condition,
}

/// The comment of each row names the vendor's source file that it follows.
const OPERATORS: [Operator; 2] = [
    // zalando/postgres-operator: pkg/cluster/resources.go
    Operator {
        kind: ("postgresql", "acid.zalan.do"),
        label: "cluster-name",
        deletes: &[CLAIM, "Secret"],
        spares: Condition("label:application!=spilo"),
    },
    // Altinity/clickhouse-operator: pkg/model/common/volume/deleter.go
    Operator {
        kind: ("ClickHouseInstallation", "clickhouse.altinity.com"),
        label: "clickhouse.altinity.com/chi",
        deletes: &[CLAIM],
        spares: Condition("label:clickhouse.altinity.com/reclaimPolicy=Retain"),
    },
];

impl<'a> Walk<'a> {
    /// Returns whether a claim goes with `node`.
    pub(super) fn visit_labelled(&mut self, node: Node<'a>) -> bool {
        let kind = (node.kind(), group_of(node.api_version()));
        let Some(operator) = OPERATORS.iter().find(|operator| operator.kind == kind) else { return false };
        let mut has_claims = false;
        for kind in operator.deletes {
            for object in self.objects_in(kind, &[node.namespace()].into()) {
                if object.label(operator.label) == Some(node.name()) && !operator.spares.holds(object) {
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

//! Operators that find claims and Secrets by a label, and delete them with an object that does not own them.

use gc_api::{ObjectExt, Reference};
use gc_loss::Condition;
use serde_json::Value;

const CLAIM: &str = "PersistentVolumeClaim";

struct Operator {
    kind: &'static str,
    group: &'static str,
    /// The label that has the name of the operator's object.
    label: &'static str,
    deletes: &'static [&'static str],
    spares: Condition,
}

/// The comment of each row names the vendor's source file that it follows.
const OPERATORS: [Operator; 2] = [
    // zalando/postgres-operator: pkg/cluster/resources.go
    Operator {
        kind: "postgresql",
        group: "acid.zalan.do",
        label: "cluster-name",
        deletes: &[CLAIM, "Secret"],
        spares: Condition("label:application!=spilo"),
    },
    // Altinity/clickhouse-operator: pkg/model/common/volume/deleter.go
    Operator {
        kind: "ClickHouseInstallation",
        group: "clickhouse.altinity.com",
        label: "clickhouse.altinity.com/chi",
        deletes: &[CLAIM],
        spares: Condition("label:clickhouse.altinity.com/reclaimPolicy=Retain"),
    },
];

/// The core kinds that an operator deletes by label with an object of this kind.
pub fn kinds_deleted_by_label(kind: &str, group: &str) -> &'static [&'static str] {
    OPERATORS.iter().find(|it| it.kind == kind && it.group == group).map_or(&[], |operator| operator.deletes)
}

/// The custom resource with which an operator deletes this claim or Secret. Its metadata and kind are enough.
pub fn deleted_by_label_with(object: &Value) -> Option<Reference> {
    let mut operators =
        OPERATORS.iter().filter(|it| object.group().is_empty() && it.deletes.contains(&object.kind()));
    operators.find_map(|operator| {
        let name = object.label(operator.label).filter(|_| !operator.spares.holds(object))?;
        Some(Reference {
            group: operator.group.into(),
            kind: operator.kind.into(),
            namespace: object.namespace().into(),
            name: name.into(),
        })
    })
}

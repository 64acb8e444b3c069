//! `kubectl gc orphans`: finds objects with an owner that is missing, invalid or in foreground deletion.

use std::collections::BTreeMap;

use gc_graph::{OwnerState, Uid};
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::ClusterView;
use crate::commands::lint::{Problem, reference_problem};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::name;

/// Prints each owner that is missing, invalid or in foreground deletion, with its dependents. Returns whether there are
/// any.
pub(crate) fn orphans(cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<bool, Failure> {
    cluster.list_all()?;
    cluster.read_missing_owners();
    let mut found: BTreeMap<(String, String), Vec<Uid>> = BTreeMap::new();
    for node in cluster.inventory.graph().nodes() {
        for (reference, owner) in node.owner_states() {
            let text = match (reference_problem(cluster, node, &reference, owner), owner) {
                (Some(Problem { text, .. }), _) => text,
                (None, OwnerState::Observed(owner)) if owner.is_in_foreground_deletion() => {
                    gc_why_client::OwnerState::Waiting.to_string()
                }
                _ => continue,
            };
            let owner = name(&reference.kind, &reference.api_version, node.namespace(), &reference.name, "");
            found.entry((owner, text)).or_default().push(node.uid());
        }
    }
    if out.format != Format::Text {
        let owners = found.iter().map(|((owner, problem), uids)| {
            json!({"owner": owner, "problem": problem, "dependents": json::objects(&cluster.inventory, uids)})
        });
        out.add(json!({"owners": owners.collect::<Value>()}));
        return Ok(!found.is_empty());
    }
    if found.is_empty() {
        out.lines("", &format!("No missing owners were found{}.", cluster.confinement()));
    } else {
        let mut rows = vec![["OWNER", "PROBLEM", "DEPENDENTS"].map(str::to_owned).to_vec()];
        rows.extend(found.iter().map(|((owner, problem), uids)| {
            vec![owner.clone(), problem.clone(), out.style.list(&cluster.all_names(uids, ""))]
        }));
        out.table("", &rows);
    }
    Ok(!found.is_empty())
}

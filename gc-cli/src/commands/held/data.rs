//! What a confirmation destroys. The answer is that of `preview delete`, completed by what only gc-daemon can see.

use std::collections::BTreeSet;

use gc_api::Propagation;
use gc_core::cascades::DataAtStake;
use gc_graph::Uid;
use serde_json::Value;

use super::text::rows_by_resource;
use crate::cluster::ClusterView;
use crate::loss::{Assessor, Consequences, Reads, Request, write_losses};
use crate::output::report::Report;
use crate::output::style::Style;

pub(super) struct Data {
    consequences: Consequences,
    /// The objects that go with the confirmed ones, but not as dependents: the contents of a namespace, for example.
    pub(super) others: Vec<Uid>,
}

impl Data {
    pub(super) fn assess(cluster: &mut ClusterView, deleted: Vec<Uid>) -> Data {
        let mut request = Request::new(deleted, Propagation::Background);
        let confirmed = std::mem::take(&mut request.options.selected);
        let reads = Reads::default();
        let mut assessor = Assessor::new(&request, &reads);
        let assessment = assessor.assess(cluster, &[]);
        let others = assessment.deleted.iter().filter(|uid| !confirmed.contains(uid)).cloned().collect();
        Data { consequences: assessor.consequences(cluster, assessment, &[]), others }
    }

    /// Writes the sections that precede the plans.
    pub(super) fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) {
        write_losses(cluster, &self.consequences, false, out);
        if !self.others.is_empty() {
            out.lines("", "ALSO DELETED, BUT NOT COUNTED");
            let rows = rows_by_resource(cluster, "", &self.others, "", out.style);
            out.table("  ", &Vec::from_iter(rows.into_iter().map(|mut row| row.split_off(1))));
        }
        out.trim_end();
    }

    /// The objects with data, for the digest of the plan.
    pub(super) fn objects(&self) -> BTreeSet<&Uid> {
        self.consequences.assessment.losses.iter().map(|loss| &loss.object).collect()
    }

    pub(super) fn add_json(&self, cluster: &ClusterView, style: &Style, result: &mut Value) {
        self.consequences.add_json(cluster, style, result);
    }
}

/// The entries that gc-daemon has `counted` in resources of which the user's lists show fewer `objects`.
pub(super) fn unlisted<'a>(
    cluster: &ClusterView,
    objects: &[Uid],
    counted: &'a [DataAtStake],
) -> Vec<&'a DataAtStake> {
    let nodes = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let resources: Vec<String> =
        nodes.filter_map(|node| Some(cluster.inventory.resource(node)?.to_string())).collect();
    let listed =
        |entry: &DataAtStake| resources.iter().filter(|resource| **resource == entry.resource).count();
    counted.iter().filter(|entry| listed(entry) < entry.count).collect()
}

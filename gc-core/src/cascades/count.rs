//! Counts the objects of a cascade, and compares them with the limits.

use std::collections::BTreeMap;

use gc_graph::{Graph, Node, Uid};
use gc_loss::is_ephemeral_claim;

use super::data::DataSurvey;
use super::{
    CASCADE_LIMIT_MAX, CascadeContext, CascadeLimit, CascadeSize, Cascades, DataAtStake, RESTORED, Root,
};

/// The key in [`CascadeSize::by_resource`] for the claims of pods' ephemeral volumes. They are meant to be deleted with
/// their pod, so a limit on claims does not count them.
const EPHEMERAL_CLAIMS: &str = "ephemeral persistentvolumeclaims";

impl CascadeContext<'_> {
    pub(super) fn restored_limit(&self) -> Option<usize> {
        self.limits.iter().find(|it| it.resource.as_deref() == Some(RESTORED)).map(|it| it.objects)
    }

    pub(super) fn is_within_limits(&self, root: &Root, size: &CascadeSize, data: &[DataAtStake]) -> bool {
        let is_within = |limit: &CascadeLimit| {
            let count = match limit.resource.as_deref() {
                _ if limit.is_data() => data.len(),
                Some(RESTORED) if !matches!(root, Root::Restored(_)) => 0,
                Some(RESTORED) | None => size.objects,
                Some(resource) => size.by_resource.get(resource).copied().unwrap_or_default(),
            };
            count <= limit.objects || 100 * count <= limit.percent * self.population(limit)
        };
        size.objects <= CASCADE_LIMIT_MAX
            && self.limits.iter().all(is_within)
            && (data.is_empty() || !self.is_strict)
    }

    pub(super) fn holds_data(&self) -> bool {
        self.is_strict || self.limits.iter().any(CascadeLimit::is_data)
    }

    pub(super) fn strict_if(&self, is_strict: bool) -> Self {
        CascadeContext { is_strict, ..*self }
    }

    /// The resource of a kind, as in `replicasets.apps`, or the kind if it is not served.
    pub(super) fn resource_name(&self, api_version: &str, kind: &str) -> String {
        self.kinds.resolve(api_version, kind).map_or(kind.into(), |resource| resource.to_string())
    }

    /// The number of objects in the cluster to which a limit applies.
    fn population(&self, limit: &CascadeLimit) -> usize {
        match &limit.resource {
            None => self.graph.len() - self.graph.virtual_len(),
            Some(name) => self.watches.source_of(name).map_or(0, |source| self.graph.source_len(source)),
        }
    }
}

impl Cascades {
    /// Calls `visit` for each object of a cascade. Returns false if it stopped early at [`CASCADE_LIMIT_MAX`].
    pub(super) fn visit<'g>(&self, root: &Root, graph: &'g Graph, visit: impl FnMut(Node<'g>)) -> bool {
        match root {
            Root::Owner(owner, namespace) => graph.cascade(owner, namespace, CASCADE_LIMIT_MAX, visit),
            Root::Kind(kind) => graph.cascade_of_owners(self.groups.owners(kind), CASCADE_LIMIT_MAX, visit),
            Root::Restored(namespace) => {
                let is_absent = |owner: &Uid| self.absent_virtual_owners.contains(owner);
                graph.cascade_of_never_observed(namespace, is_absent, CASCADE_LIMIT_MAX, visit)
            }
        }
    }

    /// The size of a cascade, and its data if a limit asks for that. `at_stake` counts even if the graph does not show
    /// it in the cascade, because a read can be ahead of the watches.
    pub(super) fn count<'g>(
        &self,
        root: &Root,
        mut at_stake: Option<Node<'g>>,
        context: &CascadeContext<'g>,
    ) -> (CascadeSize, Vec<DataAtStake>) {
        let mut kinds: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        let mut survey = DataSurvey::new(&self.data_index, root, context);
        let mut add = |node: Node<'g>| {
            if !node.is_being_deleted() {
                let kind = if is_ephemeral_claim(node) { EPHEMERAL_CLAIMS } else { node.kind() };
                *kinds.entry((node.api_version(), kind)).or_default() += 1;
                survey.iter_mut().for_each(|survey| survey.add(node));
            }
        };
        let is_complete = self.visit(root, context.graph, |node| {
            at_stake.take_if(|item| *item == node);
            add(node);
        });
        at_stake.into_iter().for_each(add);
        let objects = if is_complete { kinds.values().sum() } else { CASCADE_LIMIT_MAX + 1 };
        let mut by_resource = BTreeMap::new();
        for ((api_version, kind), count) in kinds {
            *by_resource.entry(context.resource_name(api_version, kind)).or_default() += count;
        }
        (CascadeSize { objects, by_resource }, survey.map(DataSurvey::finish).unwrap_or_default())
    }

    /// The node of `item`, if a limit asks for data and the item's deletion can destroy some.
    pub(super) fn at_stake<'g>(
        &self,
        item: &Uid,
        root: &Root,
        context: &CascadeContext<'g>,
    ) -> Option<Node<'g>> {
        let mut survey = DataSurvey::new(&self.data_index, root, context)?;
        context.graph.get(item).filter(|node| survey.destroyed_with(*node).is_some())
    }
}

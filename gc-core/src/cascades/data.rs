//! Finds the objects of a cascade whose deletion can destroy data (R5i). gc-loss says which kinds and finalizers do.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gc_graph::{Node, group_of};
use gc_loss::{Stake, is_ephemeral_claim};
use serde::{Deserialize, Serialize};

use super::data_index::DataIndex;
use super::{CascadeContext, Cascades, HeldCascade, Root};

/// The maximum number of entries for one cascade, besides the one for the rest. The Lease saves them.
const ENTRIES_MAX: usize = 4;
/// The maximum number of objects that an entry names.
const NAMES_MAX: usize = 3;

/// A held cascade, and the data that it can destroy. It can also be read as a [`HeldCascade`].
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldWithData {
    /// The cascade.
    #[serde(flatten)]
    pub cascade: HeldCascade,
    /// As of the last count. Empty without the limit `data`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub data: Vec<DataAtStake>,
}

impl From<HeldCascade> for HeldWithData {
    fn from(cascade: HeldCascade) -> HeldWithData {
        HeldWithData { cascade, data: Vec::new() }
    }
}

impl Cascades {
    /// Adds its data to a held cascade.
    pub fn with_data(&self, cascade: HeldCascade) -> HeldWithData {
        let data = self.get(&cascade.root()).map(|held| held.data.clone()).unwrap_or_default();
        HeldWithData { cascade, data }
    }
}

/// Objects of one resource in a held cascade, and the data that their deletion can destroy.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataAtStake {
    /// For example `persistentvolumeclaims`. The last entry of a long list is `other objects`.
    pub resource: String,
    /// The number of objects.
    pub count: usize,
    /// The first few names, in alphabetical order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
    /// What goes with each of the objects, as a sentence fragment.
    pub destroys: String,
}

impl DataAtStake {
    /// What can go with an object, as a sentence fragment. `stake` is what gc-loss says about it.
    fn destroyed_with(node: Node<'_>, stake: Option<Stake>) -> Option<&'static str> {
        Some(match stake {
            Some(Stake::Claim) => "the claim's volume and its data, unless the reclaim policy is Retain",
            Some(Stake::Volume) => "the disk and its data, unless the reclaim policy is Retain",
            Some(Stake::Namespace) => "everything in the namespace",
            Some(Stake::Definition) => "all objects of the defined kind, in all namespaces",
            Some(Stake::Data(rule)) => rule.destroys,
            None if (node.api_version(), node.kind()) == ("v1", "Secret") => "passwords and keys",
            None => return None,
        })
    }
}

/// Judges the objects of one cascade, and sums up those that are at stake.
pub(super) struct DataSurvey<'a> {
    index: &'a DataIndex,
    root: &'a Root,
    context: &'a CascadeContext<'a>,
    /// The result of [`Stake::of`] by apiVersion, kind and finalizer, because each call can read the whole table.
    stakes: BTreeMap<[&'a str; 3], Option<Stake>>,
    /// The names of the objects at stake, by apiVersion, kind, and what they destroy.
    found: BTreeMap<[&'a str; 3], Vec<&'a str>>,
}

impl<'a> DataSurvey<'a> {
    /// `None` if no limit asks for data.
    pub(super) fn new(
        index: &'a DataIndex,
        root: &'a Root,
        context: &'a CascadeContext<'a>,
    ) -> Option<DataSurvey<'a>> {
        let survey = || DataSurvey { index, root, context, stakes: BTreeMap::new(), found: BTreeMap::new() };
        context.holds_data().then(survey)
    }

    /// What the deletion of `node` can destroy, apart from its dependents.
    pub(super) fn destroyed_with(&mut self, node: Node<'a>) -> Option<&'static str> {
        let (group, finalizer) = (group_of(node.api_version()), self.index.finalizer(node));
        let key = [node.api_version(), node.kind(), finalizer.unwrap_or_default()];
        let stake = *self.stakes.entry(key).or_insert_with(|| Stake::of(node.kind(), group, finalizer));
        let destroys = DataAtStake::destroyed_with(node, stake)?;
        let CascadeContext { graph, watches, scratch, is_strict, now, .. } = self.context;
        let is_harmless = match stake {
            _ if is_ephemeral_claim(node) || (!is_strict && scratch.contains(node)) => true,
            // A definition is named after its resource. Without a current watch, it may have objects.
            Some(Stake::Definition) => {
                watches.current_source(node.name(), *now).is_some_and(|source| graph.source_len(source) == 0)
            }
            Some(_) => false,
            // Secrets go with their owners every day.
            None => self.was_owner_deleted(),
        };
        // A hold cannot save anything in a terminating namespace.
        (!is_harmless && !self.index.is_terminating(node.namespace(), graph)).then_some(destroys)
    }

    /// Whether a watch has shown that the cascade's owner itself was deleted. Otherwise the references are wrong or
    /// restored, or the owners were lost together.
    fn was_owner_deleted(&self) -> bool {
        let (Root::Owner(owner, _), graph) = (self.root, self.context.graph) else { return false };
        if graph.was_never_observed(owner) {
            return self.index.was_just_deleted(owner);
        }
        graph.get(owner).is_none_or(|node| node.is_virtual() || node.is_being_deleted())
    }

    pub(super) fn add(&mut self, node: Node<'a>) {
        if let Some(destroys) = self.destroyed_with(node) {
            let key = [node.api_version(), node.kind(), destroys];
            self.found.entry(key).or_default().push(node.name());
        }
    }

    /// The entries, the one with the most objects first.
    pub(super) fn finish(self) -> Vec<DataAtStake> {
        let entry = |([api_version, kind, destroys], mut names): ([&str; 3], Vec<&str>)| {
            names.sort_unstable();
            DataAtStake {
                resource: self.context.resource_name(api_version, kind),
                count: names.len(),
                names: names
                    .iter()
                    .take(NAMES_MAX)
                    .map(|name| gc_fair::memory::shorten(name).into())
                    .collect(),
                destroys: destroys.into(),
            }
        };
        let mut entries: Vec<DataAtStake> = self.found.into_iter().map(entry).collect();
        entries.sort_by_key(|entry| Reverse(entry.count));
        if ENTRIES_MAX + 1 < entries.len() {
            let count = entries.drain(ENTRIES_MAX..).map(|entry| entry.count).sum();
            let (resource, destroys) = ("other objects".into(), "their data".into());
            entries.push(DataAtStake { resource, count, names: Vec::new(), destroys });
        }
        entries
    }
}

//! Decides whether some resources that could not be listed can change the result of a command. The rule is the same for
//! each command that deletes objects, lets them go, or brings them back.

use std::collections::BTreeSet;

use gc_api::{ApiResource, is_built_in};
use gc_graph::{Graph, Node, Uid};

/// A resource or an API version that could not be listed.
#[derive(Clone, Copy, Debug)]
pub struct Unlisted<'a> {
    /// Such as `secrets`, `widgets.example.com` or `metrics.k8s.io/v1beta1`.
    pub name: &'a str,
    /// `None` if discovery has no resource of this name.
    pub resource: Option<&'a ApiResource>,
    /// Whether Kubernetes itself serves the resource.
    pub is_part_of_kubernetes: bool,
}

/// The objects that a plan deletes.
#[derive(Clone, Copy)]
pub struct Doomed<'a> {
    /// All objects that were listed.
    pub graph: &'a Graph,
    /// Those that go.
    pub uids: &'a [Uid],
}

/// What the rule has to know about the objects that a command deletes or brings back.
#[derive(Clone, Debug)]
pub struct Affected {
    /// Whether all are namespaced.
    pub is_local: bool,
    /// The kinds that the listed objects name as their owners.
    pub owner_kinds: BTreeSet<String>,
}

impl Unlisted<'_> {
    /// Whether its list has failed because an aggregated API or a conversion webhook is down. The user can accept that,
    /// but no other failure.
    pub fn is_outage(&self, has_discovery_failed: bool, is_unavailable: bool) -> bool {
        has_discovery_failed || is_unavailable && self.resource.is_some_and(|it| !is_built_in(&it.group))
    }
}

impl Doomed<'_> {
    fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        self.uids.iter().filter_map(|uid| self.graph.get(uid))
    }

    /// The input of the rule for forbidden resources.
    pub fn affected(&self) -> Affected {
        let owners = self.graph.nodes().flat_map(Node::named_owners);
        let owner_kinds: BTreeSet<&str> = owners.map(|([_, kind, _], _)| kind).collect();
        Affected {
            is_local: self.nodes().all(|node| !node.namespace().is_empty()),
            owner_kinds: owner_kinds.into_iter().map(String::from).collect(),
        }
    }

    /// Whether the plan deletes the APIService of an unavailable API. That API cannot be needed for the plan.
    pub fn includes_api_of(&self, outage: &Unlisted<'_>) -> bool {
        let api_version = outage.resource.map_or_else(|| outage.name.into(), ApiResource::api_version);
        let services = self.nodes().filter(|node| node.kind() == "APIService");
        let mut names = services.filter_map(|node| node.name().split_once('.'));
        names.any(|(version, group)| format!("{group}/{version}") == api_version)
    }
}

impl Affected {
    /// The `forbidden` resources that a plan may name before its question, instead of being refused: the custom ones of
    /// a tenant.
    pub fn acceptable(&self, forbidden: &[Unlisted<'_>]) -> BTreeSet<String> {
        if !self.is_local {
            return BTreeSet::new();
        }
        let custom = forbidden.iter().filter(|it| !it.is_part_of_kubernetes);
        custom.filter(|it| it.resource.is_some_and(|it| it.namespaced)).map(|it| it.name.into()).collect()
    }

    /// The resources for which the deletion is refused. A tenant passes if only namespaced objects go, and no data can
    /// be hidden. `unchecked` are those that the search for users of the objects has missed.
    pub fn refused<'n>(
        &self,
        forbidden: &[Unlisted<'n>],
        unchecked: impl IntoIterator<Item = &'n String>,
    ) -> BTreeSet<&'n str> {
        if self.is_local {
            forbidden.iter().filter(|it| self.can_hide_data(it)).map(|it| it.name).collect()
        } else {
            forbidden.iter().map(|it| it.name).chain(unchecked.into_iter().map(String::as_str)).collect()
        }
    }

    /// Whether objects of a resource can have data, or own objects that the plan would then lack.
    fn can_hide_data(&self, unlisted: &Unlisted<'_>) -> bool {
        let Some(resource) = unlisted.resource else { return true };
        // Pods show which claims are in use.
        matches!(unlisted.name, "persistentvolumeclaims" | "secrets" | "configmaps" | "pods")
            || !resource.namespaced
            || self.owner_kinds.contains(&resource.kind)
            || !unlisted.is_part_of_kubernetes
    }
}

//! Decides which resources may be missing from a plan.

use std::collections::BTreeSet;

use gc_api::is_built_in;
use gc_graph::Node;

use super::Flags;
use crate::cluster::{Cluster, ClusterView, Fault};
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::describe_failures;
use crate::output::style::Style;
use crate::output::text::shorten;

/// What the deletion goes on without. Any other failure stops it, also before a later stage.
pub(super) struct Gaps {
    /// The APIs and resources that were down when the plan was shown.
    pub(super) unavailable: BTreeSet<String>,
    /// The custom resources that a tenant may not list, and that the plan names before its question.
    pub(super) forbidden: BTreeSet<String>,
}

impl Gaps {
    pub(super) fn accept(cluster: &ClusterView, survey: &Survey, flags: &Flags) -> Gaps {
        let nodes = survey.plan.preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let names = nodes.filter(|it| it.kind() == "APIService").filter_map(|it| it.name().split_once('.'));
        let deleted: BTreeSet<String> = names.map(|(version, group)| format!("{group}/{version}")).collect();
        let is_accepted = |what: &String| {
            let version = cluster.resource_named(what).map(|it| it.api_version());
            flags.allow_unlisted || deleted.contains(version.as_ref().unwrap_or(what))
        };
        Gaps {
            unavailable: outages(cluster).into_iter().filter(is_accepted).collect(),
            forbidden: BTreeSet::new(),
        }
    }

    /// For a user who is asked. A script needs `--allow-unlisted`, and so does the deletion of a namespace.
    pub(super) fn accept_forbidden(&mut self, cluster: &ClusterView, survey: &Survey) {
        let is_custom = |name: &String| {
            cluster.resource_named(name).is_some_and(|it| it.namespaced && !cluster.is_part_of_kubernetes(it))
        };
        if is_local(cluster, survey) {
            self.forbidden = cluster.gaps.forbidden().into_iter().filter(is_custom).collect();
        }
    }

    /// Whether only accepted requests have failed.
    pub(super) fn covers_failures(&self, cluster: &Cluster) -> bool {
        cluster.gaps.failures().keys().all(|it| self.unavailable.contains(it))
    }

    pub(super) fn check_failures(
        &self,
        cluster: &Cluster,
        flags: &Flags,
        style: &Style,
    ) -> Result<(), Failure> {
        let Some(failures) = describe_failures(cluster, style).filter(|_| !self.covers_failures(cluster))
        else {
            return Ok(());
        };
        let helps = !flags.allow_unlisted && outages(cluster).len() == cluster.gaps.failures().len();
        Err(Failure::incomplete("the plan is incomplete, so it was not applied")
            .because(failures)
            .hint_if(helps, "to delete without seeing or saving these objects, add --allow-unlisted"))
    }
}

/// The failures that come from an unavailable aggregated API or conversion webhook.
fn outages(cluster: &Cluster) -> BTreeSet<String> {
    let is_outage = |(what, fault): &(String, Fault)| {
        let is_extension = cluster.resource_named(what).is_some_and(|it| !is_built_in(&it.group));
        cluster.discovery.failed.iter().any(|(version, _)| version == what)
            || (is_extension && matches!(fault, Fault::Outage(_)))
    };
    cluster.gaps.failures().into_iter().filter(is_outage).map(|(what, _)| what).collect()
}

fn is_local(cluster: &ClusterView, survey: &Survey) -> bool {
    let mut nodes = survey.plan.preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    nodes.all(|it| !it.namespace().is_empty())
}

/// Fails if the user may not list something. A tenant passes if only namespaced objects are deleted, and no data can be
/// hidden.
pub(super) fn check_permissions(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    gaps: &Gaps,
) -> Result<(), Failure> {
    let forbidden = &cluster.gaps.forbidden() - &gaps.forbidden;
    let unlisted: Vec<&str> = if is_local(cluster, survey) {
        forbidden.iter().map(String::as_str).filter(|name| can_hide_data(cluster, name)).collect()
    } else {
        forbidden.union(&survey.unchecked).map(String::as_str).collect()
    };
    if unlisted.is_empty() || flags.allow_unlisted {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "the plan may lack objects, because you may not list {}",
        shorten(unlisted, 3)
    ))
    .hint("to delete anyway, add --allow-unlisted"))
}

/// Whether objects of a resource can have data, or own objects that the plan would then lack.
fn can_hide_data(cluster: &ClusterView, name: &str) -> bool {
    let Some(resource) = cluster.resource_named(name) else { return true };
    let mut owners = cluster.inventory.graph().nodes().flat_map(Node::named_owners);
    // Pods show which claims are in use.
    matches!(name, "persistentvolumeclaims" | "secrets" | "configmaps" | "pods")
        || !resource.namespaced
        || owners.any(|([_, kind, _], _)| kind == resource.kind)
        || !cluster.is_part_of_kubernetes(resource)
}

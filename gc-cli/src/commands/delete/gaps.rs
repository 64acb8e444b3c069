//! The resources that are missing from a plan. [`gc_uninstall::gaps`] decides whether it may be applied.

use std::collections::BTreeSet;

use gc_uninstall::gaps::{Doomed, Unlisted};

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
        let doomed = doomed(cluster, survey);
        let mut unavailable = outages(cluster);
        unavailable.retain(|name| flags.allow_unlisted || doomed.includes_api_of(&unlisted(cluster, name)));
        Gaps { unavailable, forbidden: BTreeSet::new() }
    }

    /// For a user who is asked. A script needs `--allow-unlisted`, and so does the deletion of a namespace.
    pub(super) fn accept_forbidden(&mut self, cluster: &ClusterView, survey: &Survey) {
        let names = cluster.gaps.forbidden();
        let forbidden = Vec::from_iter(names.iter().map(|name| unlisted(cluster, name)));
        self.forbidden = doomed(cluster, survey).acceptable(&forbidden);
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
    let mut names = BTreeSet::new();
    for (name, fault) in cluster.gaps.failures() {
        let has_discovery_failed = cluster.discovery.failed.iter().any(|(version, _)| *version == name);
        if unlisted(cluster, &name).is_outage(has_discovery_failed, matches!(fault, Fault::Outage(_))) {
            names.insert(name);
        }
    }
    names
}

fn unlisted<'a>(cluster: &'a Cluster, name: &'a str) -> Unlisted<'a> {
    let resource = cluster.resource_named(name);
    let is_part_of_kubernetes = resource.is_some_and(|it| cluster.is_part_of_kubernetes(it));
    Unlisted { name, resource, is_part_of_kubernetes }
}

fn doomed<'a>(cluster: &'a ClusterView, survey: &'a Survey) -> Doomed<'a> {
    Doomed { graph: cluster.inventory.graph(), uids: &survey.plan.preview.deleted }
}

/// Fails if the user may not list something that the plan needs.
pub(super) fn check_permissions(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    gaps: &Gaps,
) -> Result<(), Failure> {
    let names = &cluster.gaps.forbidden() - &gaps.forbidden;
    let forbidden = Vec::from_iter(names.iter().map(|name| unlisted(cluster, name)));
    let unlisted = Vec::from_iter(doomed(cluster, survey).refused(&forbidden, &survey.unchecked));
    if unlisted.is_empty() || flags.allow_unlisted {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "the plan may lack objects, because you may not list {}",
        shorten(unlisted, 3)
    ))
    .hint("to delete anyway, add --allow-unlisted"))
}

//! Decides which resources may be missing from a plan.

use std::collections::BTreeSet;

use gc_api::is_built_in;

use super::Flags;
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::describe_failures;
use crate::output::style::Style;
use crate::output::text::shorten;

/// The namespaced built-in resources that the role `admin` may not list.
const HIDDEN_FROM_ADMINS: [&str; 2] = ["csistoragecapacities.storage.k8s.io", "podtemplates"];
/// What the API server says if the conversion webhook or the aggregated server of a resource is down.
const OUTAGES: [&str; 4] = [
    "conversion webhook",
    "storage is (re)initializing",
    "unable to handle the request",
    "service unavailable",
];

/// The APIs and resources that were down when the plan was shown, and that the deletion goes on without. Any other
/// failure stops it, also before a later stage.
pub(super) struct Gaps(pub(super) BTreeSet<String>);

impl Gaps {
    pub(super) fn accept(cluster: &Cluster, survey: &Survey, flags: &Flags) -> Gaps {
        let nodes = survey.plan.preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let names = nodes.filter(|it| it.kind() == "APIService").filter_map(|it| it.name().split_once('.'));
        let deleted: BTreeSet<String> = names.map(|(version, group)| format!("{group}/{version}")).collect();
        let is_accepted = |what: &String| {
            let version = cluster.resource_named(what).map(|it| it.api_version());
            flags.allow_unlisted || deleted.contains(version.as_ref().unwrap_or(what))
        };
        Gaps(outages(cluster).into_iter().filter(is_accepted).collect())
    }

    /// Whether only accepted requests have failed.
    pub(super) fn covers_failures(&self, cluster: &Cluster) -> bool {
        cluster.failures().keys().all(|it| self.0.contains(it))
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
        let helps = !flags.allow_unlisted && outages(cluster).len() == cluster.failures().len();
        Err(Failure::incomplete("the plan is incomplete, so it was not applied")
            .because(failures)
            .hint_if(helps, "to delete without seeing or saving these objects, add --allow-unlisted"))
    }
}

/// The failures that come from an unavailable aggregated API or conversion webhook.
fn outages(cluster: &Cluster) -> BTreeSet<String> {
    let is_outage = |(what, reason): &(String, String)| {
        let is_extension = cluster.resource_named(what).is_some_and(|it| !is_built_in(&it.group));
        cluster.discovery.failed.iter().any(|(version, _)| version == what)
            || (is_extension && OUTAGES.iter().any(|it| reason.contains(it)))
    };
    cluster.failures().into_iter().filter(is_outage).map(|(what, _)| what).collect()
}

/// Fails if the user may not list something. The administrator of a namespace passes, if only objects in it are deleted.
pub(super) fn check_permissions(cluster: &Cluster, survey: &Survey, flags: &Flags) -> Result<(), Failure> {
    let unlisted: Vec<&str> = cluster.forbidden.union(&survey.unchecked).map(String::as_str).collect();
    let mut nodes = survey.plan.preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let is_local = cluster.forbidden.iter().all(|it| HIDDEN_FROM_ADMINS.contains(&it.as_str()))
        && nodes.all(|it| !it.namespace().is_empty());
    if unlisted.is_empty() || is_local || flags.allow_unlisted {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "the plan may lack objects, because you may not list {}",
        shorten(unlisted, 3)
    ))
    .hint("to delete anyway, add --allow-unlisted"))
}

//! Applies the one rule for what a command that writes could not list. [`gc_uninstall::gaps`] has the rule.

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_uninstall::gaps::{Affected, Doomed, Unlisted};

use crate::cluster::{Cluster, ClusterView, Fault};
use crate::output::failure::Failure;
use crate::output::report::describe_failures;
use crate::output::rights::resource_names;
use crate::output::style::Style;

/// The forbidden resources that could change the result of a command.
#[derive(Default)]
pub(crate) struct Hidden {
    /// With one of these, the command destroys nothing, and does not succeed.
    pub(crate) decisive: BTreeSet<String>,
    /// The user accepts these with the answer to the question.
    pub(crate) accepted: BTreeSet<String>,
    /// Whether a user who was asked could accept all decisive resources.
    is_acceptable: bool,
}

impl Hidden {
    /// `is_asked` says whether a person sees the plan and answers a question.
    pub(crate) fn new(
        cluster: &Cluster,
        affected: &Affected,
        forbidden: &BTreeSet<String>,
        is_asked: bool,
    ) -> Hidden {
        let forbidden = Vec::from_iter(forbidden.iter().map(|name| unlisted(cluster, name)));
        let refused = BTreeSet::from_iter(affected.refused(&forbidden, []).into_iter().map(String::from));
        let acceptable = affected.acceptable(&forbidden);
        let is_acceptable = refused.is_subset(&acceptable);
        let accepted = if is_asked { acceptable } else { BTreeSet::new() };
        Hidden { decisive: &refused - &accepted, accepted, is_acceptable }
    }

    /// Like [`Hidden::new`], for objects of the inventory.
    pub(crate) fn around(
        cluster: &ClusterView,
        uids: &[Uid],
        forbidden: &BTreeSet<String>,
        is_asked: bool,
    ) -> Hidden {
        let affected = Doomed { graph: cluster.inventory.graph(), uids }.affected();
        Hidden::new(cluster, &affected, forbidden, is_asked)
    }

    /// The names of the decisive resources, if there is one.
    pub(crate) fn names(&self, style: &Style) -> Option<String> {
        let names = Vec::from_iter(self.decisive.iter().map(String::as_str));
        (!names.is_empty()).then(|| resource_names(names, style.shown_max()))
    }

    /// Fails if there is a decisive resource.
    pub(crate) fn check(&self, style: &Style) -> Result<(), Failure> {
        let Some(names) = self.names(style) else { return Ok(()) };
        let hint = if self.is_acceptable {
            "run this command in a terminal without --yes to accept that, or ask somebody who may list them to run it"
        } else {
            "ask somebody who may list them to run this command"
        };
        Err(refusal(&names).hint(hint))
    }
}

pub(crate) fn refusal(names: &str) -> Failure {
    Failure::refused(format!("the plan may lack objects, because you may not list {names}"))
}

/// Fails if a request has failed, other than for the `tolerated` resources and API versions.
pub(crate) fn check_failures(
    cluster: &Cluster,
    tolerated: &BTreeSet<String>,
    style: &Style,
) -> Result<(), Failure> {
    let is_tolerated = cluster.gaps.failures().keys().all(|name| tolerated.contains(name));
    match describe_failures(cluster, style) {
        Some(failures) if !is_tolerated => {
            Err(Failure::incomplete("the plan is incomplete, so it was not applied").because(failures))
        }
        _ => Ok(()),
    }
}

/// The failures that come from an unavailable aggregated API or conversion webhook.
pub(crate) fn outages(cluster: &Cluster) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (name, fault) in cluster.gaps.failures() {
        let has_discovery_failed = cluster.discovery.failed.iter().any(|(version, _)| *version == name);
        if unlisted(cluster, &name).is_outage(has_discovery_failed, matches!(fault, Fault::Outage(_))) {
            names.insert(name);
        }
    }
    names
}

pub(crate) fn unlisted<'a>(cluster: &'a Cluster, name: &'a str) -> Unlisted<'a> {
    let resource = cluster.resource_named(name);
    let is_part_of_kubernetes = resource.is_some_and(|it| cluster.is_part_of_kubernetes(it));
    Unlisted { name, resource, is_part_of_kubernetes }
}

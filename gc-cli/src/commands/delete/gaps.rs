//! The resources that are missing from a plan. [`gc_uninstall::gaps`] decides whether it may be applied.

use std::collections::BTreeSet;

use gc_uninstall::gaps::Doomed;

use super::Flags;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::style::Style;
use crate::output::text::shorten;
use crate::unread::{self, Hidden, outages, unlisted};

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
        self.forbidden =
            Hidden::around(cluster, &survey.plan.preview.deleted, &cluster.gaps.forbidden(), true).accepted;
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
        unread::check_failures(cluster, &self.unavailable, style).map_err(|failure| {
            let helps = !flags.allow_unlisted && outages(cluster).len() == cluster.gaps.failures().len();
            failure.hint_if(helps, "to delete without seeing or saving these objects, add --allow-unlisted")
        })
    }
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
    let unlisted = Vec::from_iter(doomed(cluster, survey).affected().refused(&forbidden, &survey.unchecked));
    if unlisted.is_empty() || flags.allow_unlisted {
        return Ok(());
    }
    Err(unread::refusal(&shorten(unlisted, 3)).hint("to delete anyway, add --allow-unlisted"))
}

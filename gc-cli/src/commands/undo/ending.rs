//! Restores the saved objects, and names what does not come back.

use std::collections::BTreeSet;

use gc_undo::Record;
use gc_volumes::Volume;

use super::{Session, caveats, manifests, not_found, storage};
use crate::cluster::{Cluster, ClusterView};
use crate::commands::restore;
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::past::Sources;
use crate::volumes::mounts::Unmounting;

impl Session<'_, '_> {
    pub(super) fn explain_not_found(
        &mut self,
        cluster: &Cluster,
        sources: &Sources,
        out: &mut Report<'_>,
    ) -> Failure {
        self.files.discard_early();
        self.name_left_volumes(out);
        not_found::name_expired(cluster, self.connection, &self.undo.history().selection, out);
        not_found::explain(cluster, self.undo.history(), sources, out)
    }

    /// Names the volumes that this command has retained in vain, and those that it leaves in danger.
    pub(super) fn name_left_volumes(&self, out: &mut Report<'_>) {
        let mut needed: Vec<&Record> = self.undo.contents().members();
        needed.extend(self.undo.neighbors().into_iter().flat_map(|neighbors| &neighbors.members));
        storage::name_left_out(&self.undo, &needed, &self.offers.retained(), &self.kept_volumes, out);
        if let Some(finding) = storage::endangered(self.undo.endangered(), out.style) {
            out.empty_line();
            out.show("", &finding);
        }
    }

    pub(super) fn restore(
        mut self,
        cluster: &mut ClusterView,
        sources: &Sources,
        unmounting: &Unmounting,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        self.name_left_volumes(out);
        let mut losses = caveats::tell(cluster, &self.undo, sources, self.can_ask, out);
        if self.undo.contents().may_lack_claims() {
            let hint = if self.undo.contents().are_claims_forbidden() {
                "have somebody who may list them run this command at once"
            } else {
                "run this command again at once"
            };
            return Err(Failure::new("the saved file may lack claims, so nothing was restored").hint(hint));
        }
        if self.flags.has_manifests()
            && let Some(sentence) = manifests::missing(cluster, &self.undo, out.style)
        {
            out.tell(&sentence);
            losses.push(sentence);
        }
        out.empty_line();
        let Some(saved) = &self.files.chosen else {
            return Err(Failure::new("bug: the objects were not saved"));
        };
        let objects = self.undo.contents().objects();
        let unused = if self.undo.roots().count() == 1 { sources.server.unused() } else { BTreeSet::new() };
        let history = self.undo.history();
        let members = self.undo.contents().members();
        let named = members.iter().filter(|it| !self.flags.has_manifests() && history.selection.names(it));
        let found = restore::Found {
            objects,
            saved,
            unused,
            unmounting,
            named_uids: named.map(|member| member.uid.clone()).collect(),
            intact_at_s: self.undo.roots().map(|root| history.period(root).earliest_s).min().unwrap_or(0),
        };
        let driver = self.driver.reborrow();
        let restored =
            restore::run_saved(cluster, found, &self.flags.settings, &mut self.offers, driver, out);
        // The user has needed these for the question, but a long plan has hidden them since.
        for sentence in losses.into_iter().filter(|_| restored.is_ok()) {
            out.conclude(Finding::new(Topic::Warning, sentence));
        }
        caveats::name_uninstalled_releases(cluster, &self.undo, out);
        self.forget_returned_neighbors(cluster);
        self.name_left_neighbors(out);
        storage::name_unlinked(cluster, &self.undo, out);
        let mut others = self.undo.endangered().to_vec();
        if let Ok(ending) = &restored {
            others
                .retain(|volume| ending.claims.iter().all(|claim| claim.volume != Volume::new(volume).name));
        }
        storage::conclude(cluster, &others, out);
        restored.map(|ending| ending.has_warning)
    }
}

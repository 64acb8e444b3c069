//! Writes the chosen objects to the file from which a restore can continue.

use std::collections::BTreeSet;

use super::Session;
use crate::cluster::Cluster;
use crate::commands::restore;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::save::{Saved, save_copies};

/// The files of one undo.
#[derive(Default)]
pub(super) struct Files {
    /// The file that was written during the search. It becomes `chosen`, unless the user has to choose.
    pub(super) early: Option<Saved>,
    pub(super) chosen: Option<Saved>,
    pub(super) declined_neighbors: Option<Saved>,
    /// This file is removed once `chosen` has its objects too.
    pub(super) accepted_neighbors: Option<Saved>,
    /// The UIDs of the members that [`Session::advise_stopping`] has looked at.
    advised: BTreeSet<String>,
}

impl Files {
    /// The user has not been told about this file, and it can have a Secret.
    pub(super) fn discard_early(&mut self) {
        if let Some(early) = self.early.take() {
            let _ = std::fs::remove_file(early.path);
        }
    }
}

impl Session<'_, '_> {
    /// Does nothing if the file is up to date.
    pub(super) fn save(&mut self, cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
        let Some(objects) = self.undo.unsaved() else { return Ok(()) };
        let objects = objects.into_iter();
        let Some(saved) = &mut self.files.chosen else {
            let saved = match self.files.early.take() {
                Some(mut early) => early.rewrite(cluster, objects).map(|()| early)?,
                None => save_copies(cluster, objects, self.flags.settings.save.as_deref())?,
            };
            let text = format!("{} To continue at any time:", saved.short_summary());
            out.advise(&text, saved.undo_command());
            self.files.chosen = Some(saved);
            self.advise_stopping(out);
            out.print(cluster)?;
            self.undo.mark_saved();
            return Ok(());
        };
        let earlier_count = saved.count;
        let had_secrets = saved.has_secrets();
        saved.rewrite(cluster, objects)?;
        self.undo.mark_saved();
        if let Some(superseded) = self.files.accepted_neighbors.take() {
            let _ = std::fs::remove_file(superseded.path);
        }
        if saved.has_secrets() != had_secrets {
            out.tell(&saved.summary());
        } else if saved.count != earlier_count {
            out.detail(&saved.summary());
        }
        self.advise_stopping(out);
        Ok(())
    }

    /// Each second counts, but the advised command removes the deployer, so that has to be saved first.
    fn advise_stopping(&mut self, out: &mut Report<'_>) {
        let mut doomed = Vec::new();
        for member in self.undo.contents().members().into_iter().filter(|member| member.gone_by.is_none()) {
            let is_new = self.files.advised.insert(member.uid.clone());
            let Some(object) = member.object().filter(|_| is_new) else { continue };
            if member.is_terminating() {
                restore::advise_stopping(&object, true, out);
            }
            if !self.offers.has_retained_content(&member.uid) {
                doomed.push(object);
            }
        }
        doomed.extend(self.offers.declined_sharers_of(&doomed));
        restore::advise_keeping(&doomed, out);
    }
}

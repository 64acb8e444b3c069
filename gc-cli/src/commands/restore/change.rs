//! What the driver does with the plan of a restore: shows it, asks, rehearses and applies it.

use gc_api::ObjectExt;
use gc_restore::{Action, Entry};

use super::execute::Progress;
use super::plan::{Plan, entries};
use super::{administrator, advise_keeping, deployers, mixed, print, replace, safe_point, send};
use crate::args::Format;
use crate::cluster::ClusterView;
use crate::driver::{Change, Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::volumes::mounts::Unmounting;

impl Change for Plan<'_> {
    const DONE: &'static str = "restored";
    type Result = Progress;

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        print::plan(cluster, &self.entries, out);
        safe_point::show_plan(&self.disks, out);
        replace::show(cluster, &self.newcomers, out);
        Ok(())
    }

    fn check(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        if self.source.is_none() {
            advise_keeping(&[self.restore.going(), self.restore.endangered_contents()].concat(), out);
            administrator::advise_retaining(cluster, &self.restore, out);
        }
        for deployer in self.restore.pruning() {
            let reference = deployer.reference();
            let is_saved = self.restore.is_saved(&reference);
            // `undo` has said it as soon as the object was saved.
            let is_told = is_saved && self.source.is_some() || self.holds.has(&reference);
            if !is_told {
                deployers::advise_stopping(deployer, is_saved, out);
            }
        }
        self.holds.explain(self.arguments, out);
        mixed::warn_about_named(&self.restore, out);
        self.warn_about_running(out);
        if !self.settings.no_snapshot {
            safe_point::name_disks_without_class(&self.disks, out);
        }
        safe_point::advise_stopping_operators(&self.restore, out);
        // With newer objects, the pause is among the steps at the end.
        if self.races_with_sync() && self.newer_objects().is_empty() {
            self.syncs(cluster).advise_before_question(out);
        }
        Ok(())
    }

    fn digest(&self) -> String {
        self.digest.clone()
    }

    fn question(&self) -> Option<String> {
        let changes =
            self.entries.iter().filter(|it| matches!(it.action, Action::Create | Action::Update)).count();
        let parts =
            [("restore", changes), ("replace", self.newcomers.len())].into_iter().filter(|part| 0 < part.1);
        parts
            .map(|(verb, number)| format!("{verb} {}", print::count(number)))
            .reduce(|a, b| format!("{a} and {b}"))
            .or_else(|| safe_point::question(&self.disks).map(String::from))
    }

    /// Only replacements are critical: another object that fails stops only those that need it. The server's errors change the plan.
    fn rehearse(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        rehearsal: Rehearsal,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        for newcomer in &self.newcomers {
            let refused = |cause| {
                Failure::new(format!("cannot replace {}", replace::name(cluster, newcomer))).because(cause)
            };
            replace::send(sender, newcomer).map_err(refused)?;
        }
        if rehearsal == Rehearsal::Critical {
            return Ok(());
        }
        for (write, reply) in send::send_all(cluster, self.restore.trial(), sender) {
            if let Err(error) = reply {
                self.restore.written(&write, Err(error.into()));
            }
        }
        self.restore.read_all(cluster);
        let shown = std::mem::replace(&mut self.entries, entries(&self.restore, &self.newcomers));
        let is_new = |entry: &&Entry| {
            !shown.binary_search_by_key(&&entry.key, |it| &it.key).is_ok_and(|at| shown[at] == **entry)
        };
        let changed: Vec<Entry> = self.entries.iter().filter(is_new).cloned().collect();
        if !changed.is_empty() && out.format == Format::Text {
            out.blank();
            out.lines("", "The server's check has changed this part of the plan:");
            out.blank();
            print::plan(cluster, &changed, out);
        }
        Ok(())
    }

    fn save(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        if !self.newcomers.is_empty() {
            self.saved_newcomers =
                Some(replace::save(cluster, &self.newcomers, self.settings.save.as_deref(), out)?);
            self.unmounting.append(Unmounting::plan(cluster, &replace::claims(cluster, &self.newcomers)));
        }
        Ok(())
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Progress, Failure> {
        if !self.newcomers.is_empty() {
            self.restore.forget_applications();
            self.restore.read_all(cluster);
        }
        let objections = Vec::from_iter(self.newcomers.iter().map(|it| self.restore.late_objection(it)));
        for (newcomer, objection) in self.newcomers.iter().zip(objections) {
            let result = objection.map_or_else(|| replace::send(sender, newcomer), Err);
            self.restore.replaced(&newcomer.key, result);
        }
        Ok(self.execute(cluster, sender, out))
    }
}

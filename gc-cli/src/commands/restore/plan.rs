//! Makes the plan of a restore.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, Reference, is_built_in};
use gc_deployers::sync::deployers_of;
use gc_print::Command;
use gc_restore::{
    Action, Entry, Handover, Key, Newcomer, Options, PrepareError, Prepared, Reason, Restore, prepare,
};
use gc_threads::Instant;
use serde_json::Value;

use super::again::Arguments;
use super::safeguards::Holds;
use super::{Settings, print, replace};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::digest;
use crate::safe_point::{Disk, unlisted_classes};
use crate::save::Saved;
use crate::syncs::Syncs;
use crate::volumes::mounts::Unmounting;
use crate::volumes::name_claims;

pub(super) struct Plan<'a> {
    pub(super) settings: &'a Settings,
    /// For the commands in advice.
    pub(super) arguments: &'a Arguments,
    pub(super) restore: Restore,
    /// The rescued disks that an application gets.
    pub(super) handovers: Vec<Handover>,
    /// The snapshot of each handover.
    pub(super) disks: Vec<Disk>,
    pub(super) holds: Holds,
    pub(super) entries: Vec<Entry>,
    /// What `--replace` replaces. These objects have no entries.
    pub(super) newcomers: Vec<Newcomer>,
    pub(super) saved_newcomers: Option<Saved>,
    /// The file of `undo`.
    pub(super) source: Option<&'a Saved>,
    /// The volumes that the claims of the plan are to get, and whose earlier claims are gone or going.
    pub(super) released: Vec<Value>,
    /// See [`Prepared::namesakes`].
    pub(super) namesakes: Vec<Value>,
    /// See [`Prepared::siblings`].
    pub(super) siblings: BTreeMap<String, Vec<Value>>,
    /// The namespaces that were searched for leftover claims before the question.
    pub(super) checked_namespaces: Vec<String>,
    pub(super) unmounting: Unmounting,
    /// Whether the user was told to stop the pods of `unmounting`.
    pub(super) has_asked_to_stop: bool,
    /// The syncs that the saved objects name.
    deployers: BTreeSet<Reference>,
    pub(super) digest: String,
    pub(super) started: Instant,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        cluster: &ClusterView,
        objects: Vec<Value>,
        mut options: Options,
        settings: &'a Settings,
        arguments: &'a Arguments,
        unused: &BTreeSet<String>,
    ) -> Result<Plan<'a>, Failure> {
        let started = Instant::now();
        options.same_files = arguments.files_only();
        let selected = objects
            .iter()
            .enumerate()
            .filter(|(position, _)| options.selected.as_ref().is_none_or(|all| all.contains(position)));
        let deployers = selected.flat_map(|(_, object)| deployers_of(object)).collect();
        let Prepared {
            restore,
            newcomers,
            holds,
            unchecked,
            handovers,
            snapshot_classes,
            released,
            namesakes,
            siblings,
        } = prepare(cluster, objects, options, unused).map_err(unprepared)?;
        let disks = Vec::from_iter(handovers.iter().map(|handover| disk_of(handover, &snapshot_classes)));
        let replaced = newcomers.iter().map(|it| format!("\n{} {:?}", it.object, it.replacement));
        let classes =
            disks.iter().filter_map(|disk| Some(format!("\nsnapshot {}", disk.class.as_ref()?.name())));
        let digest = digest(&(restore.fingerprint() + &String::from_iter(replaced.chain(classes))));
        let entries = entries(&restore, &newcomers);
        Ok(Plan {
            settings,
            arguments,
            restore,
            handovers,
            disks,
            holds: Holds { holds, unchecked },
            released,
            namesakes,
            siblings,
            entries,
            newcomers,
            saved_newcomers: None,
            source: None,
            checked_namespaces: Vec::new(),
            unmounting: Unmounting::default(),
            has_asked_to_stop: false,
            deployers,
            digest,
            started,
        })
    }

    /// `undo` has no `--expect`, because its first steps change this plan.
    pub(super) fn of_undo(self, source: &'a Saved, unmounting: Unmounting) -> Plan<'a> {
        Plan { source: Some(source), unmounting, digest: String::new(), ..self }
    }

    /// The newer objects that the user has to delete, which are those that `--replace` does not exchange.
    pub(super) fn newer_objects(&self) -> BTreeSet<&Key> {
        let mut newer = self.restore.newer_objects();
        newer.retain(|key| self.saved_newcomers.is_some() || self.newcomers.iter().all(|it| it.key != **key));
        newer
    }

    /// Reads the syncs of the saved objects, and of the live applications that have to make way for them.
    pub(super) fn syncs(&self, cluster: &Cluster) -> Syncs {
        let mut applications = self.restore.newer_objects();
        applications.retain(|key| key.kind != "PersistentVolumeClaim");
        let claims =
            self.entries.iter().filter(|entry| print::is_storage(entry) && entry.action != Action::Keep);
        applications.extend(self.restore.running_with(claims.map(|claim| &claim.key)));
        Syncs::read(cluster, &self.deployers, &applications)
    }

    /// Whether a sync could start an application before its safe point, or take back what the restore does.
    pub(super) fn races_with_sync(&self) -> bool {
        let mut remarks = self.entries.iter().flat_map(|entry| &entry.remarks);
        !self.handovers.is_empty()
            || !self.unmounting.is_empty()
            || remarks.any(|remark| remark.kind == Reason::MayBeDeletedAgain && remark.is_warning)
    }

    /// Returns whether there is something to replace.
    pub(super) fn offer_replacing(&self, cluster: &Cluster, out: &mut Report<'_>) -> bool {
        let mut left = self.restore.newcomers(&[]);
        // With the flag, a claim is still left if its old volume had to be created first.
        left.retain(|it| {
            !self.settings.replace
                || self.entries.iter().any(|entry| entry.key == it.key && entry.action != Action::Fail)
        });
        let names = Vec::from_iter(left.iter().map(|newcomer| replace::name(cluster, newcomer)));
        if names.is_empty() {
            return false;
        }
        let text = format!(
            "Created again with other data: {}. To save that, and bring the old data back,",
            out.style.list(&names)
        );
        let advice = match self.source {
            Some(_) => "run:",
            None if self.settings.replace => "run this command again.",
            None => "add --replace.",
        };
        let command = self.source.map(|saved| saved.undo_command().select_cluster().word("--replace"));
        out.conclude(Finding::new(Topic::Todo, format!("{text} {advice}")).with(command));
        true
    }

    /// `--replace` handles only data and claims. For other objects that were made again, this gives the two commands
    /// that do the same. Returns whether there is one.
    pub(super) fn offer_deleting(&self, out: &mut Report<'_>) -> bool {
        // A new address is no warning, but whoever asks for nothing but Services wants the old one.
        let mut wanted =
            self.entries.iter().filter(|it| it.action != Action::Skip && !it.key.namespace.is_empty());
        let wants_address =
            wanted.all(|it| matches!(&*it.key.kind, "Service" | "Endpoints" | "EndpointSlice"));
        let differs = |entry: &&Entry| {
            let is_wanted = wants_address && entry.key.kind == "Service";
            entry
                .remarks
                .iter()
                .any(|remark| remark.kind == Reason::Differs && (remark.is_warning || is_wanted))
        };
        let is_replaceable =
            |key: &Key| matches!(&*key.kind, "Secret" | "ConfigMap" | "PersistentVolumeClaim");
        let mut others = self.entries.iter().filter(differs).map(|entry| &entry.key);
        let other = others.find(|key| !key.namespace.is_empty() && !is_replaceable(key));
        let Some(key) = other else { return false };
        // Only somebody for whom the flag has done nothing can have meant this object.
        if !self.settings.replace || !self.newcomers.is_empty() {
            return false;
        }
        let object = key.reference();
        let text = format!(
            "--replace changes only Secrets, ConfigMaps and claims. To exchange another object, such as {key}, delete \
             the newer one. This shows what goes with it, saves it, and asks:"
        );
        // An operator can erase or delete disks that its object does not own. Only this flag looks for them.
        let delete = if is_built_in(&key.group) { "delete" } else { "delete --keep-volumes" };
        out.todo(&text, Command::plugin(delete).object(&object));
        out.todo("Then:", self.arguments.files_only().object(&object));
        true
    }

    /// An application that still runs gets a disk as soon as its PVC is back, so `--no-snapshot` warns before the question.
    pub(super) fn warn_about_running(&self, out: &mut Report<'_>) {
        let claims =
            self.handovers.iter().filter(|handover| handover.receivers.is_empty()).map(|it| &it.claim);
        let running = self.restore.claims_of_running(claims.clone());
        let claims = claims.filter(|claim| running.contains(claim));
        let names = name_claims(claims.map(|claim| [&*claim.namespace, &*claim.name]), out.style);
        if self.settings.no_snapshot && !names.is_empty() {
            let text =
                format!("The running application gets the only copy of {names}, and can overwrite it.");
            out.empty_line();
            out.show("", &Finding::new(Topic::Warning, text));
        }
    }

    /// The Secrets and ConfigMaps that `--replace` has changed.
    pub(super) fn replaced_data<'r>(&self, result: &'r [Entry]) -> Vec<&'r Key> {
        let done = result.iter().filter(|entry| entry.action != Action::Fail && !print::is_storage(entry));
        done.map(|entry| &entry.key).filter(|key| self.newcomers.iter().any(|it| it.key == **key)).collect()
    }

    /// A run that was stopped has no `entries`.
    pub(super) fn to_json(&self, entries: Option<&[Entry]>) -> Value {
        let mut fields = entries.map_or(Value::Null, |entries| print::json(entries, &self.digest));
        if self.settings.replace {
            fields["replaced"] =
                self.newcomers.iter().map(|newcomer| json::target(&newcomer.target)).collect();
        }
        if !self.disks.is_empty() {
            fields["disks"] = self.disks.iter().map(Disk::to_json).collect();
        }
        for (field, saved) in [("saved", self.source), ("savedReplaced", self.saved_newcomers.as_ref())] {
            if let Some(saved) = saved {
                fields[field] = saved.to_json();
            }
        }
        fields
    }
}

fn unprepared(error: PrepareError) -> Failure {
    match error {
        PrepareError::Forbidden(resource) => {
            let message = format!(
                "nothing was restored, because you may not list {resource}, which show who uses the disks"
            );
            Failure::refused(message).hint("ask somebody who may list them to run the restore")
        }
        PrepareError::Unlisted(resource, error) => {
            Failure::new(format!("cannot list {resource}")).because(error).hint("run the restore again")
        }
        PrepareError::SnapshotClasses(error) => unlisted_classes(error),
    }
}

pub(super) fn entries(restore: &Restore, newcomers: &[Newcomer]) -> Vec<Entry> {
    let mut entries = restore.plan();
    entries.retain(|entry| newcomers.iter().all(|newcomer| newcomer.key != entry.key));
    entries
}

fn disk_of(Handover { claim, volume, receiver_uid, .. }: &Handover, classes: &[Value]) -> Disk {
    let mut disk = Disk::new(&claim.namespace, &claim.name, volume.clone());
    disk.receiver_uid.clone_from(receiver_uid);
    disk.choose_class(classes);
    disk
}

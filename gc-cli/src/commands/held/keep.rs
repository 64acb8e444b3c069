//! `kubectl gc held keep`: changes the owner references of held objects, so that they are no longer garbage.
//!
//! The command can be interrupted at any time. One patch changes all references of an object that lead to its deletion,
//! so each object is either saved or still held. A held deletion stays held when it shrinks below the limit, and the
//! Lease is made to name it before the first patch, so that this also holds after a restart of gc-daemon.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::Target;
use gc_core::cascades::HeldCascade;
use gc_edit::held::{Edit, Listing, Rescue};
use gc_graph::{Coordinate, Uid};
use gc_print::Command;
use serde_json::{Value, json};

use super::cascade::{self, loss_of_namespace};
use super::holds::Holds;
use super::send::{self, RequestState};
use super::text::{self, rows_by_resource, say, subject};
use crate::args::Confirmation;
use crate::cluster::ClusterView;
use crate::cluster::owners::{Relatives, namespace_target};
use crate::driver::{Change, Driver, Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::{digest, name};
use crate::unread::Hidden;
use crate::volumes::wake::Wakeups;

/// The maximum number of failed patches that are reported one by one.
const REPORTED_FAILURES_MAX: usize = 10;

pub(super) struct Plan<'a> {
    holds: &'a mut Holds,
    parts: Vec<Rescue>,
    /// One for each part.
    wakeups: Vec<Wakeups>,
    edits: BTreeMap<Uid, Edit>,
    /// Whether objects that the user may not list can stay held.
    may_miss_objects: bool,
}

impl<'a> Plan<'a> {
    /// With `orphans`, no object is handed to a recreated owner.
    pub(super) fn new(
        cluster: &mut ClusterView,
        holds: &'a mut Holds,
        selected: Vec<HeldCascade>,
        orphans: bool,
        is_asked: bool,
    ) -> Plan<'a> {
        cascade::read(cluster, &selected);
        let all = [&holds.held[..], &selected].concat();
        let listing = Listing::new(&cluster.inventory, &cluster.discovery, &all);
        let objects = Vec::from_iter(selected.iter().flat_map(|hold| listing.objects(hold)));
        let hidden = Hidden::around(cluster, &objects, &cluster.gaps.forbidden(), is_asked);
        let nodes = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let mut terminating: BTreeSet<String> = nodes.map(|node| node.namespace().to_owned()).collect();
        let namespaces = terminating.iter().filter_map(|name| namespace_target(cluster, name));
        let namespaces = Relatives::read(cluster, namespaces);
        terminating.retain(|name| namespaces.is_namespace_terminating(cluster, name));

        let listing = Listing::new(&cluster.inventory, &cluster.discovery, &all);
        let parts: Vec<Rescue> =
            selected.into_iter().map(|hold| Rescue::new(&listing, hold, &terminating)).collect();
        let places = if orphans { Vec::new() } else { gc_edit::held::successor_places(&listing, &parts) };
        let successors = find_successors(cluster, places);

        let edits = gc_edit::held::edits(
            &Listing::new(&cluster.inventory, &cluster.discovery, &all),
            &parts,
            successors,
        );
        let wakeups_of = |part: &Rescue| {
            let mut wakeups = Wakeups::default();
            for edit in part.kept.iter().filter_map(|uid| edits.get(uid)) {
                edit.owners.iter().for_each(|(owner, _)| wakeups.add(cluster, &edit.target, owner));
            }
            wakeups
        };
        Plan {
            holds,
            wakeups: parts.iter().map(wakeups_of).collect(),
            parts,
            edits,
            may_miss_objects: !hidden.decisive.is_empty(),
        }
    }

    /// Returns whether objects are still held, or could not be kept.
    pub(super) fn run(
        mut self,
        cluster: &mut ClusterView,
        confirmation: &Confirmation,
        driver: Driver<'_>,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        if let Some(is_held) = driver.run(&mut self, confirmation, cluster, out)? {
            return Ok(is_held);
        }
        text::add_result(out, self.to_json(cluster, &Vec::from_iter(self.edits.keys().cloned())));
        if !self.edits.is_empty() {
            return Ok(self.may_miss_objects);
        }
        say(out, "There is nothing to change.");
        Ok(self.may_miss_objects
            || self.parts.iter().any(|it| !it.undecided.is_empty() || !it.lost.is_empty() || it.is_empty()))
    }

    fn rows(
        &self,
        cluster: &ClusterView,
        part: &Rescue,
        wakeups: &Wakeups,
        style: &Style,
    ) -> Vec<Vec<String>> {
        let namespace = &part.hold.namespace;
        let mut rows = rows_by_resource(cluster, "Kept", &part.kept, namespace, style);
        let mut add = |label: &str, text: String| rows.push(vec![label.to_owned(), text]);
        for is_handed_over in [true, false] {
            let (mut objects, mut owners) = (BTreeSet::new(), BTreeSet::new());
            for (uid, edit) in part.kept.iter().filter_map(|uid| Some((uid, self.edits.get(uid)?))) {
                for (owner, _) in edit.owners.iter().filter(|(_, new)| new.is_some() == is_handed_over) {
                    objects.insert(uid);
                    owners.insert(name(&owner.kind, &owner.api_version, "", &owner.name, ""));
                }
            }
            let (count, owners) = (objects.len(), style.list(&owners));
            match (count, is_handed_over) {
                (0, _) => {}
                (_, true) => {
                    add("Change", format!("hand {} to the recreated {owners}", text::objects(count)));
                }
                (_, false) => {
                    add("Change", format!("remove the references to {owners} from {}", text::objects(count)));
                }
            }
        }
        let edits = || part.kept.iter().filter_map(|uid| self.edits.get(uid));
        if edits().any(|it| it.owners.iter().any(|(_, new)| new.is_some())) {
            add("Effect", "an object with a new owner is deleted when that owner is deleted".into());
        }
        if edits().any(|it| it.references().is_empty()) {
            add("Effect", "an object without an owner stays until somebody deletes it".into());
        }
        wakeups.describe().for_each(|text| add("Then", text));
        if !part.lost.is_empty() {
            let names = style.list(&cluster.all_names(&part.lost, namespace));
            add(
                "Too late",
                format!("{names}: being deleted already, or in a namespace or definition that is"),
            );
        }
        if part.is_empty() {
            match loss_of_namespace(cluster, namespace) {
                Some(loss) => add("Too late", loss),
                None => add(
                    "Not found",
                    "the objects that gc-daemon has counted: deleted or kept since, or hidden from you"
                        .into(),
                ),
            }
        }
        volume_advice(cluster, &part.lost, namespace, style)
            .into_iter()
            .for_each(|advice| add("But", advice));
        if !part.undecided.is_empty() {
            add(
                "Still held",
                format!(
                    "{}: an owner cannot be read",
                    style.list(&cluster.all_names(&part.undecided, namespace))
                ),
            );
        }
        if self.holds.lease.is_none() || part.hold.release().is_none() {
            let risk =
                "no Lease names this hold; if gc-daemon restarts before all are kept, it may delete the rest";
            add("Risk", risk.into());
        }
        rows
    }

    fn to_json(&self, cluster: &ClusterView, changed: &[Uid]) -> Value {
        let all = |field: fn(&Rescue) -> &Vec<Uid>| {
            let uids: BTreeSet<Uid> = self.parts.iter().flat_map(field).cloned().collect();
            json::objects(&cluster.inventory, &Vec::from_iter(uids))
        };
        json!({
            "objects": json::objects(&cluster.inventory, changed),
            "lost": all(|it| &it.lost),
            "stillHeld": all(|it| &it.undecided),
            "digest": self.digest(),
        })
    }
}

impl Change for Plan<'_> {
    const DONE: &'static str = "changed";
    /// Whether objects are still held.
    type Result = bool;

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        self.parts.iter().zip(&self.wakeups).try_for_each(|(part, wakeups)| {
            let title = format!("Keep {}: {}", subject(&part.hold), text::objects(part.kept.len()));
            text::write_plan(&title, &self.rows(cluster, part, wakeups, out.style), out);
            Ok(())
        })
    }

    fn digest(&self) -> String {
        let edits: Value = self.edits.iter().map(|(uid, edit)| json!([uid, edit.references()])).collect();
        digest(&format!("keep {edits}"))
    }

    fn question(&self) -> Option<String> {
        (!self.edits.is_empty()).then(|| format!("change {}", text::objects(self.edits.len())))
    }

    /// No patch is critical: an object that cannot be changed must not prevent the rescue of the others.
    fn rehearse(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        rehearsal: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        match rehearsal {
            Rehearsal::All => send::edit_all(cluster, &self.edits, sender).into_values().collect(),
            Rehearsal::Critical => Ok(()),
        }
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        let program = out.style.program();
        let selected: Vec<HeldCascade> = self.parts.iter().map(|it| it.hold.clone()).collect();
        let savable: Vec<HeldCascade> =
            selected.iter().filter(|it| it.release().is_some()).cloned().collect();
        let requests: Vec<String> = savable.iter().map(HeldCascade::keep_request).collect();
        secure(cluster, sender, self.holds, &savable, &requests)?;
        let (mut changed, mut failures) = (Vec::new(), Vec::new());
        for (uid, result) in send::edit_all(cluster, &self.edits, sender) {
            match result {
                Ok(()) => changed.push(uid),
                Err(failure) => failures.push(failure),
            }
        }
        text::add_result(out, self.to_json(cluster, &changed));
        if changed.len() < self.edits.len() {
            failures.into_iter().take(REPORTED_FAILURES_MAX).for_each(|it| out.fail(it));
            return Err(Failure::refused(format!(
                "{} of {} changes were made",
                changed.len(),
                self.edits.len()
            ))
            .hint("the other objects are still held, so run the command again"));
        }
        let kept: BTreeSet<&Uid> = self.parts.iter().flat_map(|it| &it.kept).collect();
        say(out, &format!("Kept {}.", text::objects(kept.len())));
        let _ = out.print(cluster);
        let mut wakeups = Wakeups::default();
        self.wakeups.iter().for_each(|of_part| wakeups.merge(of_part));
        wakeups.apply(cluster, sender, out);
        let _ = out.print(cluster);
        // The objects are safe now. This request only ends the hold sooner, so it may fail.
        let lease = self.holds.lease.as_ref().filter(|it| it.has_leader(cluster));
        let is_counted = lease.is_some_and(|it| {
            matches!(send::request(cluster, sender, it, &[], &requests), Ok(RequestState::Applied))
        });
        if !is_counted || self.holds.read_again(cluster).is_err() {
            say(out, "The hold is listed until gc-daemon counts its objects again.");
            return Ok(self.may_miss_objects || self.parts.iter().any(|it| !it.undecided.is_empty()));
        }
        let left: Vec<&HeldCascade> = selected.iter().filter_map(|it| self.holds.get(&it.key)).collect();
        for hold in &left {
            let (count, subject) = (text::counted(hold.size.objects), subject(hold));
            say(out, &format!("gc-daemon still holds {count} of {subject}; see {program} held."));
        }
        Ok(!left.is_empty())
    }
}

/// Makes sure that a half-finished change cannot let the rest go: the Lease has no confirmation that the smaller
/// deletion would fit into, and names each hold for the next leader.
fn secure(
    cluster: &ClusterView,
    sender: &Sender,
    holds: &Holds,
    selected: &[HeldCascade],
    requests: &[String],
) -> Result<(), Failure> {
    let Some(lease) = &holds.lease else { return Ok(()) };
    let mut lease = lease.read_again(cluster)?;
    let unsaved =
        |saved: &[HeldCascade]| selected.iter().find(|hold| saved.iter().all(|it| it.key != hold.key));
    let saved = lease.saved()?;
    if unsaved(&saved).is_some()
        || HeldCascade::SAVED_MAX <= saved.len()
        || !lease.withdrawals(selected).is_empty()
    {
        send::request(
            cluster,
            sender,
            &lease,
            selected,
            if lease.has_leader(cluster) { requests } else { &[] },
        )?;
        lease = lease.read_again(cluster)?;
    }
    match unsaved(&lease.saved()?) {
        None => Ok(()),
        Some(hold) => Err(Failure::refused(format!(
            "nothing was changed, because {} does not name {} as held",
            lease.name(),
            subject(hold)
        ))
        .hint(format!(
            "run the command again, for at most {} held deletions at a time",
            HeldCascade::SAVED_MAX
        ))),
    }
}

/// Reads the objects that have taken the names of lost owners.
fn find_successors(
    cluster: &mut ClusterView,
    places: Vec<(Coordinate, Target)>,
) -> BTreeMap<Coordinate, (Target, Uid)> {
    let reads = cluster.read_each(&Vec::from_iter(places.iter().map(|(_, target)| target.clone())));
    let mut successors = BTreeMap::new();
    for ((owner, target), read) in places.into_iter().zip(reads) {
        match read {
            Ok((meta, _)) => successors.extend([(owner, (target, Uid::new(&meta.uid)))]),
            Err(error) if cluster.proves_absent(&target.resource, &target.name, &error) => {}
            Err(error) => cluster.gaps.add_unlisted(target.resource.to_string(), &error),
        }
    }
    successors
}

/// It is not too late for the volumes of the claims among `lost`.
fn volume_advice(cluster: &ClusterView, lost: &[Uid], namespace: &str, style: &Style) -> Option<String> {
    let mut nodes = lost.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    (!namespace.is_empty() && nodes.any(|node| node.kind() == "PersistentVolumeClaim")).then(|| {
        let command = style.renderer.line(&Command::plugin("stuck").namespace(namespace));
        format!("the data of a volume can still be saved while it exists; to see how, run: `{command}`")
    })
}

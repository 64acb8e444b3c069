//! `kubectl gc held keep`: changes the owner references of held objects, so that they are no longer garbage.
//!
//! The command can be interrupted at any time. One patch changes all references of an object that lead to its deletion,
//! so each object is either saved or still held. A held deletion stays held when it shrinks below the limit, and the
//! Lease is made to name it before the first patch, so that this also holds after a restart of gc-daemon.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_core::{ApiResource, HeldCascade, OwnerReference, Target};
use gc_graph::{Coordinate, Node, Uid, group_of};
use serde_json::{Value, json};

use super::cascade::{Listing, Owner, loss_of_namespace};
use super::holds::Holds;
use super::send::{self, Edit, RequestState};
use super::text::{self, rows_by_resource, say, subject};
use crate::cluster::Cluster;
use crate::commands::change::patch;
use crate::commands::shared::wake::{self, Wakeups};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::{digest, name, shorten};

/// The maximum number of failed patches that are reported one by one.
const REPORTED_FAILURES_MAX: usize = 10;

pub(super) struct Plan {
    parts: Vec<Part>,
    edits: BTreeMap<Uid, Edit>,
    has_lease: bool,
}

/// The plan for one held deletion.
struct Part {
    hold: HeldCascade,
    /// The objects that are saved, by their own edit or by that of an owner.
    kept: Vec<Uid>,
    /// The objects that no owner reference can save.
    lost: Vec<Uid>,
    /// The objects with an owner that could not be read, and their dependents. They stay held.
    undecided: Vec<Uid>,
    wakeups: Wakeups,
}

impl Plan {
    /// With `orphans`, no object is handed to a recreated owner.
    pub(super) fn new(
        cluster: &mut Cluster,
        holds: &Holds,
        selected: Vec<HeldCascade>,
        orphans: bool,
    ) -> Plan {
        let listing = Listing::read(cluster, &selected, &holds.held);
        let mut parts: Vec<Part> =
            selected.into_iter().map(|hold| Part::new(cluster, &listing, hold)).collect();
        let kept: BTreeSet<&Uid> = parts.iter().flat_map(|it| &it.kept).collect();
        let successors = if orphans { BTreeMap::new() } else { find_successors(cluster, &listing, &kept) };
        let nodes = kept.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let edits = nodes.filter_map(|node| Some((node.uid(), edit(cluster, &listing, node, &successors)?)));
        let edits: BTreeMap<Uid, Edit> = edits.collect();
        for Part { kept, wakeups, .. } in &mut parts {
            for edit in kept.iter().filter_map(|uid| edits.get(uid)) {
                edit.owners.iter().for_each(|(owner, _)| wakeups.add(cluster, &edit.target, owner));
            }
        }
        Plan { edits, has_lease: holds.lease.is_some(), parts }
    }

    pub(super) fn show(&self, cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
        self.parts.iter().try_for_each(|part| {
            let title = format!("Keep {}: {}", subject(&part.hold), text::objects(part.kept.len()));
            text::write_plan(&title, &self.rows(cluster, part), out)
        })
    }

    fn rows(&self, cluster: &Cluster, part: &Part) -> Vec<Vec<String>> {
        let namespace = &part.hold.namespace;
        let mut rows = rows_by_resource(cluster, "Kept", &part.kept, namespace);
        let mut add = |label: &str, text: String| rows.push(vec![label.to_owned(), text]);
        for is_handed_over in [true, false] {
            let (mut objects, mut owners) = (BTreeSet::new(), BTreeSet::new());
            for (uid, edit) in part.kept.iter().filter_map(|uid| Some((uid, self.edits.get(uid)?))) {
                for (owner, _) in edit.owners.iter().filter(|(_, new)| new.is_some() == is_handed_over) {
                    objects.insert(uid);
                    owners.insert(name(&owner.kind, &owner.api_version, "", &owner.name, ""));
                }
            }
            let shown_max = if cluster.is_wide { usize::MAX } else { 3 };
            let (count, owners) =
                (objects.len(), shorten(owners.iter().map(String::as_str).collect(), shown_max));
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
        part.wakeups.describe().for_each(|text| add("Then", text));
        if !part.lost.is_empty() {
            let names = cluster.names(&part.lost, namespace);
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
        volume_advice(cluster, &part.lost, namespace).into_iter().for_each(|advice| add("But", advice));
        if !part.undecided.is_empty() {
            add(
                "Still held",
                format!("{}: an owner cannot be read", cluster.names(&part.undecided, namespace)),
            );
        }
        if !self.has_lease || part.hold.release().is_none() {
            let risk =
                "no Lease names this hold; if gc-daemon restarts before all are kept, it may delete the rest";
            add("Risk", risk.into());
        }
        rows
    }

    /// `None` if there is nothing to change.
    pub(super) fn question(&self) -> Option<String> {
        (!self.edits.is_empty()).then(|| format!("change {}", text::objects(self.edits.len())))
    }

    pub(super) fn nothing_to_change(&self, cluster: &Cluster, out: &mut Report<'_>) -> Result<bool, Failure> {
        say(out, "There is nothing to change.");
        text::add_result(out, self.to_json(cluster, &[]));
        Ok(self.parts.iter().any(|it| !it.undecided.is_empty() || !it.lost.is_empty() || it.is_empty()))
    }

    pub(super) fn objects(&self) -> Vec<Uid> {
        self.edits.keys().cloned().collect()
    }

    pub(super) fn digest(&self) -> String {
        let edits: Value = self.edits.iter().map(|(uid, edit)| json!([uid, edit.references()])).collect();
        digest(&format!("keep {edits}"))
    }

    pub(super) fn to_json(&self, cluster: &Cluster, changed: &[Uid]) -> Value {
        let all = |field: fn(&Part) -> &Vec<Uid>| {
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

    /// Asks the API server whether it would accept each patch.
    pub(super) fn check(&self, cluster: &Cluster) -> Result<(), Failure> {
        send::edit_all(cluster, &self.edits, true).into_values().collect()
    }

    /// Returns whether objects are still held.
    pub(super) fn apply(
        &self,
        cluster: &Cluster,
        program: &str,
        holds: &mut Holds,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        let selected: Vec<HeldCascade> = self.parts.iter().map(|it| it.hold.clone()).collect();
        let savable: Vec<HeldCascade> =
            selected.iter().filter(|it| it.release().is_some()).cloned().collect();
        let requests: Vec<String> = savable.iter().map(HeldCascade::keep_request).collect();
        secure(cluster, holds, &savable, &requests)?;
        let (mut changed, mut failures) = (Vec::new(), Vec::new());
        for (uid, result) in send::edit_all(cluster, &self.edits, false) {
            match result {
                Ok(()) => changed.push(uid),
                Err(failure) => failures.push(failure),
            }
        }
        text::add_result(out, self.to_json(cluster, &changed));
        if changed.len() < self.edits.len() {
            failures.into_iter().take(REPORTED_FAILURES_MAX).for_each(|it| out.fail(it));
            return Err(Failure::Refused(format!(
                "{} of {} changes were made; the other objects are still held, so run the command again",
                changed.len(),
                self.edits.len()
            )));
        }
        let kept: BTreeSet<&Uid> = self.parts.iter().flat_map(|it| &it.kept).collect();
        say(out, &format!("Kept {}.", text::objects(kept.len())));
        let _ = out.print(cluster);
        let mut wakeups = Wakeups::default();
        self.parts.iter().for_each(|part| wakeups.merge(&part.wakeups));
        wakeups.apply(cluster, patch, out);
        let _ = out.print(cluster);
        // The objects are safe now. This request only ends the hold sooner, so it may fail.
        let lease = holds.lease.as_ref().filter(|it| it.has_leader(cluster));
        let is_counted = lease.is_some_and(|it| {
            matches!(send::request(cluster, it, &[], &requests), Ok(RequestState::Applied))
        });
        if !is_counted || holds.read_again(cluster).is_err() {
            say(out, "The hold is listed until gc-daemon counts its objects again.");
            return Ok(self.parts.iter().any(|it| !it.undecided.is_empty()));
        }
        let left: Vec<&HeldCascade> = selected.iter().filter_map(|it| holds.get(&it.key)).collect();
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
    cluster: &Cluster,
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
        send::request(cluster, &lease, selected, if lease.has_leader(cluster) { requests } else { &[] })?;
        lease = lease.read_again(cluster)?;
    }
    match unsaved(&lease.saved()?) {
        None => Ok(()),
        Some(hold) => Err(Failure::Refused(format!(
            "nothing was changed, because {} does not name {} as held; run the command again, for at most {} held \
             deletions at a time",
            lease.name(),
            subject(hold),
            HeldCascade::SAVED_MAX
        ))),
    }
}

impl Part {
    fn is_empty(&self) -> bool {
        self.kept.is_empty() && self.lost.is_empty() && self.undecided.is_empty()
    }

    fn new(cluster: &mut Cluster, listing: &Listing, hold: HeldCascade) -> Part {
        let objects = listing.objects(cluster, &hold);
        let nodes = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let mut namespaces: BTreeSet<String> = nodes.map(|it| it.namespace().to_owned()).collect();
        namespaces.retain(|it| cluster.terminating_namespace(it).is_some());
        let (cluster, graph) = (&*cluster, cluster.inventory.graph());
        let nodes = objects.iter().filter_map(|uid| graph.get(uid));
        let (lost, others): (Vec<Node<'_>>, Vec<Node<'_>>) =
            nodes.partition(|it| listing.is_terminating(cluster, *it) || namespaces.contains(it.namespace()));
        let has = |node: Node<'_>, wanted: Owner| {
            node.owner_states()
                .any(|(reference, state)| listing.owner(cluster, node, &reference, state) == wanted)
        };
        // Without its other references, such an object would be deleted at once if the unknown owner is gone too.
        let mut undecided: BTreeSet<Uid> = others
            .iter()
            .filter(|it| has(**it, Owner::Unknown) && !has(**it, Owner::Stays))
            .map(|it| it.uid())
            .collect();
        let mut below = Vec::new();
        graph.cascade_of_owners(&undecided, usize::MAX, |node| below.push(node.uid()));
        undecided.extend(below);
        let (undecided, kept) = others.iter().map(|it| it.uid()).partition(|uid| undecided.contains(uid));
        let lost = lost.iter().map(|it| it.uid()).collect();
        Part { hold, kept, lost, undecided, wakeups: Wakeups::default() }
    }
}

/// The references of `node` to owners that are gone or going.
fn lost_owners(cluster: &Cluster, listing: &Listing, node: Node<'_>) -> Vec<OwnerReference> {
    let lost =
        node.owner_states().filter(|(it, state)| listing.owner(cluster, node, it, *state) == Owner::Goes);
    lost.map(|(reference, _)| reference).collect()
}

/// The objects that have taken the names of lost owners and can keep a dependent, by the coordinate in the reference.
fn find_successors(
    cluster: &mut Cluster,
    listing: &Listing,
    kept: &BTreeSet<&Uid>,
) -> BTreeMap<Coordinate, (Target, Uid)> {
    let mut lost = BTreeSet::new();
    for node in kept.iter().filter_map(|uid| cluster.inventory.graph().get(uid)) {
        lost.extend(lost_owners(cluster, listing, node).iter().map(|it| it.coordinate_in(node.namespace())));
    }
    let locate = |owner: Coordinate| {
        let is_kind = |it: &&ApiResource| {
            it.preferred && it.kind == owner.kind && it.group == group_of(&owner.api_version)
        };
        let resource = Arc::new(cluster.discovery.resources.iter().find(is_kind)?.clone());
        let namespace = if resource.namespaced { owner.namespace.clone() } else { String::new() };
        let target = Target { resource, namespace, name: owner.name.clone() };
        Some((owner, target))
    };
    let (owners, targets): (Vec<Coordinate>, Vec<Target>) = lost.into_iter().filter_map(locate).unzip();
    let reads = cluster.read_each(&targets);
    let mut successors = BTreeMap::new();
    for ((owner, target), read) in owners.into_iter().zip(targets).zip(reads) {
        let uid = match read {
            Ok((meta, _)) => Uid::new(&meta.uid),
            Err(gc_client::Error::Status(status)) if status.code == 404 => continue,
            Err(error) => {
                cluster.note_failure(target.resource.to_string(), &error);
                continue;
            }
        };
        let Some(node) = cluster.inventory.graph().get(&uid) else { continue };
        let mut owners =
            node.owner_states().map(|(it, state)| listing.owner(cluster, node, &it, state)).peekable();
        let is_safe = owners.peek().is_none() || kept.contains(&uid) || owners.any(|it| it == Owner::Stays);
        if uid != owner.uid && is_safe && !listing.is_terminating(cluster, node) {
            successors.insert(owner, (target, uid));
        }
    }
    successors
}

/// `None` if `node` is kept through its owners.
fn edit(
    cluster: &Cluster,
    listing: &Listing,
    node: Node<'_>,
    successors: &BTreeMap<Coordinate, (Target, Uid)>,
) -> Option<Edit> {
    let lost = lost_owners(cluster, listing, node);
    let resource = cluster.inventory.resource(node).filter(|_| !lost.is_empty())?.clone().into();
    let target = Target { resource, namespace: node.namespace().into(), name: node.name().into() };
    let with_successor = |reference: OwnerReference| {
        // The claim of a StatefulSet has to outlive its pod, which would take it along at the next restart.
        let outlives_owner = wake::stateful_set(&target, &reference).is_some();
        let successor = successors.get(&reference.coordinate_in(node.namespace()));
        (reference, successor.filter(|(_, uid)| *uid != node.uid() && !outlives_owner).cloned())
    };
    let owners = lost.into_iter().map(with_successor).collect();
    Some(Edit { target, before: node.owner_references().collect(), owners })
}

/// It is not too late for the volumes of the claims among `lost`.
fn volume_advice(cluster: &Cluster, lost: &[Uid], namespace: &str) -> Option<String> {
    let mut nodes = lost.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    (!namespace.is_empty() && nodes.any(|node| node.kind() == "PersistentVolumeClaim")).then(|| {
        let command =
            format!("kubectl gc stuck -n {}{}", gc_why::shell_word(namespace), cluster.cluster_flags);
        format!("the data of a volume can still be saved while it exists; to see how, run: {command}")
    })
}

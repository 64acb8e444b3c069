//! The order in which objects are created.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::{Json, items, text};
use gc_assess::pruning_finalizer;

use crate::key::{
    ACCOUNT, API_SERVICE, CLAIM, CRON_JOB, DAEMON_SET, DEFINITION, DEPLOYMENT, JOB, Key, NAMESPACE, POD,
    REPLICA_SET, REPLICATION_CONTROLLER, SECRET, SERVICE, STATEFUL_SET, VOLUME, is_custom, is_made_by,
};
use crate::saved::applications::{self, Applications};
use crate::saved::archive::{Archive, Item};
use crate::saved::body::token_account;
use crate::saved::claims::{self, claims_of};
use crate::saved::rollouts::Rollouts;

const ADMISSION: &str = "admissionregistration.k8s.io";

/// Of the objects that can be written, those of the first stage go first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Containers,
    Configuration,
    /// Who is not an administrator cannot bind a role that does not exist.
    Bindings,
    CustomResources,
    OwnedWorkloads,
    /// An operator starts after its objects and their dependents are back, so that it does not make new ones.
    Workloads,
    /// Nothing answers these yet, so they would make the server refuse other objects.
    Webhooks,
}

pub(crate) fn stage(item: &Item) -> Stage {
    match item.key.kind() {
        NAMESPACE | DEFINITION => Stage::Containers,
        ("rbac.authorization.k8s.io", "RoleBinding" | "ClusterRoleBinding") => Stage::Bindings,
        DEPLOYMENT
        | REPLICA_SET
        | STATEFUL_SET
        | DAEMON_SET
        | REPLICATION_CONTROLLER
        | CRON_JOB
        | JOB
        | POD => {
            if item.owners.is_empty() {
                Stage::Workloads
            } else {
                Stage::OwnedWorkloads
            }
        }
        API_SERVICE | (ADMISSION, _) => Stage::Webhooks,
        _ if is_custom(&item.key) => Stage::CustomResources,
        _ => Stage::Configuration,
    }
}

/// Whether a dependent must exist before its owner. Otherwise the owner's controller would make another one, with a new
/// password, an empty volume, another address or a second set of Pods. A ReplicaSet or ControllerRevision comes after its
/// owner, because any workload whose selector matches would adopt it.
fn precedes(dependent: &Item, owner: &Key) -> bool {
    let is_irreplaceable =
        matches!(dependent.key.kind(), SECRET | CLAIM | SERVICE) && token_account(dependent).is_none();
    let is_passive = matches!(
        owner.kind(),
        NAMESPACE | DEFINITION | VOLUME | ACCOUNT | SECRET | CLAIM | SERVICE | ("", "ConfigMap")
    );
    let would_run_twice =
        matches!(dependent.key.kind(), POD | JOB) && is_made_by(dependent.key.kind(), owner.kind());
    is_irreplaceable && !is_passive || would_run_twice
}

/// What must exist before each item is created.
pub(crate) struct Order {
    /// Whether an item is created without waiting for its owners. It gets the references later.
    pub(crate) is_early: Vec<bool>,
    /// The items that an item needs, other than its owners and its volume.
    pub(crate) needs: Vec<Vec<usize>>,
    /// Pairs of an item and an owner that its template names, where the owner waits for the item. The item must not wait
    /// for that owner in turn.
    pub(crate) circles: BTreeSet<(usize, usize)>,
    /// The claims of each custom resource that has some.
    pub(crate) disks: BTreeMap<Key, BTreeSet<Key>>,
    /// The same custom resources, and those whose StatefulSets have claims that are not saved.
    pub(crate) stateful: BTreeSet<Key>,
    pub(crate) receivers: Applications,
    pub(crate) rollouts: Rollouts,
}

impl Order {
    pub(crate) fn new(archive: &Archive) -> Order {
        let (mut is_early, mut needs) = (in_or_below_cycle(archive), vec![Vec::new(); archive.items.len()]);
        for (index, item) in archive.items.iter().enumerate() {
            needs[index].extend(archive.containers(&item.key).chain(archive.provider(item)));
            needs[index].extend(token_account(item).and_then(|account| archive.find(&account)));
            is_early[index] |= matches!(item.key.kind(), NAMESPACE | DEFINITION | VOLUME);
            for owner in item.owners.iter().flatten().filter(|owner| precedes(item, owner)) {
                is_early[index] = true;
                archive.find(owner).into_iter().for_each(|owner| needs[owner].push(index));
            }
            if item.key.kind() == STATEFUL_SET {
                for claim in claims_of(archive, item) {
                    is_early[claim] = true;
                    needs[index].push(claim);
                }
            }
        }
        let disks = claims::of_custom_resources(archive);
        let sets = archive
            .items
            .iter()
            .filter(|item| !items(&item.object["spec"]["volumeClaimTemplates"]).is_empty());
        let owners = sets.flat_map(|set| claims::with_owners(archive, set)).filter(|key| is_custom(key));
        let stateful = owners.chain(disks.keys()).cloned().collect();
        let receivers = applications::saved(archive, &disks);
        let rollouts = Rollouts::new(archive);
        let mut order =
            Order { is_early, needs, circles: BTreeSet::new(), disks, stateful, receivers, rollouts };
        for (index, item) in archive.items.iter().enumerate() {
            for owner in item.embedded.iter().filter_map(|it| archive.find(&it.owner)) {
                if order.waits_for(archive, owner, index) {
                    order.circles.insert((index, owner));
                }
            }
        }
        order.put_state_first(archive);
        order.put_largest_revision_first(archive);
        order
    }

    /// A paused Deployment gives all its replicas to the only ReplicaSet that it finds.
    fn put_largest_revision_first(&mut self, archive: &Archive) {
        for workload in 0..archive.items.len() {
            let mut larger = None;
            for revision in self.rollouts.revisions_of(workload).to_vec() {
                if let Some(larger) = larger {
                    self.put_before(archive, larger, revision);
                }
                if archive.items[revision].object.number("spec.replicas") > 0 {
                    larger = Some(revision);
                }
            }
        }
    }

    /// A running operator or deployer makes at once what it finds missing: an empty claim, a new password, or a custom
    /// resource without its status.
    fn put_state_first(&mut self, archive: &Archive) {
        for (index, item) in archive.items.iter().enumerate() {
            let claims = self.receivers.get(&item.key).into_iter().flatten();
            for claim in Vec::from_iter(claims.filter_map(|claim| archive.find(claim))) {
                self.put_before(archive, claim, index);
            }
            if let Some(leader) = item.labelled_for().and_then(|key| archive.find(&key)) {
                self.put_before(archive, index, leader);
            }
            let has_state = matches!(item.key.kind(), CLAIM | SECRET | STATEFUL_SET) || is_custom(&item.key);
            let deployer = item.deployer.as_ref().and_then(|deployer| archive.find(deployer));
            if let Some(deployer) = deployer.filter(|_| has_state) {
                self.put_before(archive, index, deployer);
            }
            // An ApplicationSet would make its Applications, and these would deploy.
            let controller = item.controller().and_then(|controller| archive.find(controller));
            if let Some(controller) = controller.filter(|_| pruning_finalizer(&item.object).is_some()) {
                self.is_early[index] = true;
                self.put_before(archive, index, controller);
            }
        }
    }

    /// Does nothing if the two would then wait for each other.
    fn put_before(&mut self, archive: &Archive, first: usize, second: usize) {
        if !self.reaches(archive, first, false, second) {
            self.needs[second].push(first);
        }
    }

    /// Whether no reference to `owner` can be written before `item` is created.
    fn waits_for(&self, archive: &Archive, owner: usize, item: usize) -> bool {
        self.reaches(archive, owner, true, item)
    }

    /// Whether `start` cannot be created before `item`, or with `as_owner`, cannot be named in a reference.
    fn reaches(&self, archive: &Archive, start: usize, as_owner: bool, item: usize) -> bool {
        // Each item that must be created, and whether it must also be safe from a garbage collector.
        let mut open = vec![(start, as_owner)];
        let mut seen = BTreeSet::new();
        while let Some((index, is_owner)) = open.pop() {
            if index == item {
                return true;
            }
            if !seen.insert((index, is_owner)) {
                continue;
            }
            let other = &archive.items[index];
            let owners = other.owners.iter().flatten().filter(|_| is_owner || !self.is_early[index]);
            let embedded = other.embedded.iter().filter_map(|it| archive.find(&it.owner));
            let embedded = embedded.filter(|it| !self.circles.contains(&(index, *it)));
            open.extend(owners.filter_map(|it| archive.find(it)).chain(embedded).map(|it| (it, true)));
            open.extend(self.needs[index].iter().map(|it| (*it, false)));
        }
        false
    }
}

/// Marks the items that would wait for ever if each waited for its owners.
fn in_or_below_cycle(archive: &Archive) -> Vec<bool> {
    let mut dependents = vec![Vec::new(); archive.items.len()];
    let mut owners_left = vec![0_usize; archive.items.len()];
    for (index, item) in archive.items.iter().enumerate() {
        for owner in
            item.owners.iter().flatten().chain(&token_account(item)).filter_map(|it| archive.find(it))
        {
            dependents[owner].push(index);
            owners_left[index] += 1;
        }
    }
    let mut ready: Vec<usize> = (0..owners_left.len()).filter(|index| owners_left[*index] == 0).collect();
    while let Some(owner) = ready.pop() {
        for dependent in &dependents[owner] {
            owners_left[*dependent] -= 1;
            if owners_left[*dependent] == 0 {
                ready.push(*dependent);
            }
        }
    }
    owners_left.into_iter().map(|left| 0 < left).collect()
}

/// The saved Services without whose Pods a webhook configuration makes requests fail.
pub(crate) fn webhook_services(archive: &Archive, item: &Item) -> BTreeSet<usize> {
    let webhooks = if item.key.group == ADMISSION { items(&item.object["webhooks"]) } else { &[] };
    let services = webhooks.iter().filter(|it| it["failurePolicy"] != "Ignore").filter_map(|webhook| {
        let service = &webhook["clientConfig"]["service"];
        archive.find(&Key::new(SERVICE, text(&service["namespace"]), text(&service["name"])))
    });
    services.filter(|index| archive.items[*index].object["spec"]["selector"].is_object()).collect()
}

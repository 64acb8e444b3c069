//! Deletions that gc-daemon holds because of `--cascade-limit`. Its Lease names the first ones; gc-daemon itself and
//! events name the others.

use std::collections::BTreeMap;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, OwnerReference};
use gc_core::cascades::lease::{self, DEFAULT_NAME, DEFAULT_NAMESPACE};
use gc_core::cascades::{CascadeCause, CascadeSize, DataAtStake, HeldCascade, HeldWithData, HoldOrder};
use serde_json::Value;

use crate::Outlook;
use crate::case::{Living, Undeleted};
use crate::facts::{Facts, Missing, OwnerClass};
use crate::finding::{Cause, Destruction, Evidence, Finding, HoldName, HoldSource, Price, Step, When};
use crate::signs::events;

pub(super) const LEASES: &str = "leases.coordination.k8s.io";
/// If the Lease was not renewed for this long, gc-daemon does not run.
const EXPIRED_S: i64 = 5 * 60;

struct Hold {
    cascade: HeldCascade,
    /// What gc-daemon has found at stake. Empty unless its limit is `data`.
    data: Vec<DataAtStake>,
    source: HoldSource,
    /// Whether no gc-daemon runs. The next one inherits the hold.
    is_stopped: bool,
    /// What `kubectl gc held` needs to find the same Lease: its namespace and name, each empty if it is the default.
    lease: (String, String),
}

struct Holds {
    all: Vec<Hold>,
    /// Whether there can be more, because the Lease cannot be read or is full.
    is_partial: bool,
}

pub(super) fn held(objects: &Undeleted<'_>) -> Vec<Finding> {
    if objects.is_garbage { of(objects.facts, objects.sample) } else { Vec::new() }
}

/// The owners of a deleted definition cannot be read, but gc-daemon has seen them go.
pub(super) fn of_lost_owners(Living { facts, object, owners, .. }: &Living<'_>) -> Vec<Finding> {
    let are_lost = owners.owners.iter().all(|it| matches!(it.1, OwnerClass::Unknown | OwnerClass::Gone));
    if !owners.is_garbage && !owners.owners.is_empty() && are_lost {
        of(facts, &[object])
    } else {
        Vec::new()
    }
}

/// The holds that keep the garbage collector from deleting `objects`, which are not terminating.
pub(crate) fn of(facts: &Facts, objects: &[&Value]) -> Vec<Finding> {
    if objects.is_empty() {
        return Vec::new();
    }
    let holds = in_leases(facts);
    let mut findings: BTreeMap<String, Finding> = BTreeMap::new();
    for object in objects {
        for reference in object.owners() {
            let [api_version, kind, name, uid] =
                ["apiVersion", "kind", "name", "uid"].map(|it| reference.text(it).to_owned());
            let owner = ObjectId::new(&api_version, &kind, object.namespace(), &name, &uid);
            let reference = OwnerReference { api_version, kind, name, uid, ..OwnerReference::default() };
            let covering = holds.all.iter().filter(|it| {
                it.cascade.covers(&reference, object.namespace())
                    && (it.cascade.cause != CascadeCause::Restored
                        || facts.read(&owner) == Err(Missing::Absent))
            });
            let hold = covering.min_by_key(|it| !matches!(it.cascade.cause, CascadeCause::Owner(_)));
            let reported = (hold.is_none() && holds.is_partial).then(|| in_events(facts, &owner, &reference));
            if let Some(hold) = hold.or(reported.flatten().as_ref()) {
                let found = findings.entry(hold.cascade.key.clone()).or_insert_with(|| priced(hold));
                found.objects.push(ObjectId::of(object));
            }
        }
    }
    findings.into_values().collect()
}

/// All holds, for `stuck`. `namespace` is empty for the whole cluster.
pub(crate) fn all(facts: &Facts, namespace: &str) -> Vec<Finding> {
    let mut holds = in_leases(facts).all;
    // What a stopped gc-daemon has left in its Lease may be long gone.
    holds.retain(|hold| !hold.is_stopped && hold.cascade.concerns(namespace));
    let order: HoldOrder<'_> = holds.iter().map(|hold| &hold.cascade).collect();
    let mut sorted: Vec<&Hold> = holds.iter().collect();
    sorted.sort_by_key(|hold| order.rank(&hold.cascade, !hold.data.is_empty()));
    sorted.into_iter().map(with_counted_data).collect()
}

/// A Lease outside kube-system counts only if there is none inside, because any tenant can create one.
fn in_leases(facts: &Facts) -> Holds {
    let is_active = |lease: &&Value| {
        !lease.text("spec.holderIdentity").is_empty()
            && lease.time_s("spec.renewTime").is_some_and(|it| facts.since(it) < EXPIRED_S)
    };
    let (given, name) = facts.daemon_lease.as_ref().map_or(("", ""), |(namespace, name)| (namespace, name));
    let home = if given.is_empty() { DEFAULT_NAMESPACE } else { given };
    let is_meant = |lease: &&Value| lease::is_meant(lease, name);
    let listed = facts.list(LEASES, home);
    let mut is_unread = listed == Err(Missing::Forbidden);
    let at_home: Vec<&Value> = match is_unread {
        true => {
            facts.get(LEASES, home, if name.is_empty() { DEFAULT_NAME } else { name }).into_iter().collect()
        }
        false => listed.unwrap_or_default().iter().filter(is_meant).collect(),
    };
    let mut leases: Vec<&Value> = at_home.iter().copied().filter(is_active).collect();
    if leases.is_empty() && given.is_empty() && listed.is_ok() {
        let all = facts.select(LEASES, "", "", "metadata.namespace!=kube-node-lease");
        is_unread = all == Err(Missing::Forbidden);
        leases.extend(all.unwrap_or_default().iter().filter(is_meant).filter(is_active));
    }
    let is_stopped = leases.is_empty();
    leases.extend(at_home.iter().filter(|_| is_stopped));
    let mut all = Vec::new();
    for lease in leases {
        let saved: Vec<HeldWithData> =
            serde_json::from_str(lease.annotation(HeldCascade::ANNOTATION).unwrap_or_default())
                .unwrap_or_default();
        let source = HoldSource::Lease { namespace: lease.namespace().into(), name: lease.name().into() };
        let name = if lease.name() == DEFAULT_NAME { "" } else { lease.name() };
        let hold = |HeldWithData { cascade, data, .. }| Hold {
            cascade,
            data,
            source: source.clone(),
            is_stopped,
            lease: (given.into(), name.into()),
        };
        all.extend(saved.into_iter().map(hold));
    }
    let is_full = HeldCascade::SAVED_MAX <= all.len();
    facts.has_full_lease.set(is_full);
    let lease = all.first().map(|hold: &Hold| hold.lease.clone()).unwrap_or_default();
    let unsaved = facts
        .daemon_holds
        .iter()
        .filter(|named| all.iter().all(|hold| hold.cascade.key != named.cascade.key));
    for HeldWithData { cascade, data, .. } in Vec::from_iter(unsaved.cloned()) {
        all.push(Hold { cascade, data, source: HoldSource::Daemon, is_stopped, lease: lease.clone() });
    }
    Holds { is_partial: is_unread || is_full, all }
}

/// The hold that an event about `owner` reports. Its size is not known.
fn in_events(facts: &Facts, owner: &ObjectId, reference: &OwnerReference) -> Option<Hold> {
    let is_hold = |it: &&Value| it["reason"] == "CascadeHeld" && it.text("involvedObject.uid") == owner.uid;
    events::about(facts, owner).into_iter().find(is_hold)?;
    let cause = CascadeCause::Owner(reference.coordinate_in(&owner.namespace));
    let key = format!("{}/{}", owner.namespace, owner.uid);
    let cascade = HeldCascade::new(cause, key, owner.namespace.clone(), CascadeSize::default());
    Some(Hold {
        cascade,
        data: Vec::new(),
        source: HoldSource::Event,
        is_stopped: false,
        lease: Default::default(),
    })
}

/// A confirmation deletes all objects of a hold, not only the one that the user asks about.
fn priced(hold: &Hold) -> Finding {
    let CascadeCause::Owner(owner) = &hold.cascade.cause else { return with_counted_data(hold) };
    let uid = owner.uid.to_string();
    let owner = ObjectId::new(&owner.api_version, &owner.kind, &owner.namespace, &owner.name, &uid);
    finding(hold, Price::deleting(When::Confirmed, vec![owner]))
}

/// Where the objects of a hold are not listed, gc-daemon's count says what is at stake. `held confirm` names them.
fn with_counted_data(hold: &Hold) -> Finding {
    let claims = hold.cascade.size.by_resource.get("persistentvolumeclaims").filter(|_| hold.data.is_empty());
    let at_stake =
        claims.map_or_else(|| Destruction::AtStake(hold.data.clone()), |it| Destruction::Claims(*it));
    finding(hold, Price::known(When::Confirmed, at_stake))
}

fn finding(Hold { cascade, source, is_stopped, lease, .. }: &Hold, price: Price) -> Finding {
    let mut finding = Finding::new(Cause::Held(cascade.clone()), Vec::new());
    finding.note(Evidence::Held { objects: cascade.size.objects, source: source.clone() });
    finding.evidence.extend(is_stopped.then_some(Evidence::DaemonStopped));
    finding.steps.extend((!matches!(source, HoldSource::Lease { .. })).then_some(Step::ReachDaemon));
    let name = HoldName { key: cascade.key.clone(), lease: lease.clone() };
    finding.steps.extend([Step::KeepHeld(name.clone()), Step::ConfirmHeld(name, price)]);
    Finding { outlook: Outlook::Stuck, ..finding }
}

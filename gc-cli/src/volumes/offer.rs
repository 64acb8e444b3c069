//! Offers to retain the volumes of deleted claims, and the contents of deleted snapshots, while they still exist.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use gc_api::{ObjectExt, Target};
use gc_claims::Snapshot;
use gc_client::ApiResource;
use gc_fence::rescue;
use gc_restore::snapshots::GROUP;
use gc_restore::storage::disk_loss;
use gc_threads::lock;
use gc_undo::Record;
use gc_volumes::{Fate, Volume};
use serde_json::Value;

use super::{PatchError, contents, groups, name_claims_of, patch_volume};
use crate::args::Confirmation;
use crate::cluster::{Cluster, ClusterView, map_in_parallel};
use crate::driver::{Change, Driver, Sender};
use crate::output::failure::{Failure, Kind};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::text::counted;

/// The volume controller changes a volume when its claim goes, so a patch can meet a conflict.
const ATTEMPTS_MAX: usize = 5;

/// The claims of the volumes in an offer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claims {
    Deleted,
    FromSnapshots,
}

/// The offers of one command.
pub(crate) struct RetainOffers<'a> {
    pub(crate) confirmation: &'a Confirmation,
    /// The UIDs of the volumes and contents that the user has declined to retain, or that no policy of their own can keep.
    /// The same question is not asked twice.
    declined: BTreeSet<String>,
    /// The volumes that this command has retained, by UID.
    retained: BTreeMap<String, Value>,
    /// The same for the contents of snapshots.
    retained_contents: Vec<Value>,
    /// The contents that the user has declined to retain.
    declined_contents: Vec<Value>,
}

impl<'a> RetainOffers<'a> {
    pub(crate) fn new(confirmation: &'a Confirmation) -> RetainOffers<'a> {
        RetainOffers {
            confirmation,
            declined: BTreeSet::new(),
            retained: BTreeMap::new(),
            retained_contents: Vec::new(),
            declined_contents: Vec::new(),
        }
    }

    /// Offers to retain whole volumes and contents of snapshots, and returns the volumes as they are afterwards.
    pub(crate) fn offer(
        &mut self,
        cluster: &mut ClusterView,
        volumes: Vec<Value>,
        claims: Claims,
        driver: Driver<'_>,
        out: &mut Report<'_>,
    ) -> Result<Vec<Value>, Failure> {
        let Some(resource) = cluster.built_in("", "persistentvolumes") else { return Ok(volumes) };
        // Retained, a volume without a disk would stay for ever. Only the trash leaves time for that request.
        let has_no_disk = |volume: Volume<'_>| {
            volume.is_in_trash && disk_loss(cluster, &volume).is_some_and(|it| it.is_certain)
        };
        let needs_offer = |object: &Value| !self.was_declined(object) && !has_no_disk(Volume::new(object));
        let (mut contents, volumes): (Vec<_>, Vec<_>) =
            volumes.into_iter().partition(|it| it.group() == GROUP);
        let (volumes, others): (Vec<_>, Vec<_>) = volumes.into_iter().partition(needs_offer);
        contents.retain(|content| !self.was_declined(content));
        // Another content of a copy in a group is still offered, because its policy can destroy that copy.
        let in_groups =
            Vec::from_iter(contents.extract_if(.., |content| Snapshot::new(content).group().is_some()));
        self.declined.extend(in_groups.iter().map(|content| content.uid().to_owned()));
        groups::name_risk(cluster, in_groups, out);
        if volumes.is_empty() && contents.is_empty() {
            out.print(cluster)?;
            return Ok(others);
        }
        let mut retain = Retain { resource: Arc::new(resource.clone()), volumes, contents, claims };
        // `--expect` names the digest of the command's plan, so it would refuse this separate change.
        let confirmation = Confirmation { expect: None, ..*self.confirmation };
        match driver.run(&mut retain, &confirmation, cluster, out) {
            // A volume whose patch has failed is in neither set, and so is offered again.
            Ok(Some(())) => {
                let retained = retain.volumes.iter().filter(|it| !Volume::new(it).policy.destroys_data());
                self.retained.extend(retained.map(|it| (it.uid().to_owned(), it.clone())));
                self.retained_contents
                    .extend(retain.contents.into_iter().filter(|it| Snapshot::new(it).is_retained()));
            }
            Ok(None) | Err(Failure { kind: Kind::Refused, .. }) => {
                self.declined
                    .extend(retain.volumes.iter().chain(&retain.contents).map(|it| it.uid().to_owned()));
                self.declined_contents.extend(retain.contents);
            }
            Err(failure) => return Err(failure),
        }
        Ok([others, retain.volumes].concat())
    }

    pub(crate) fn was_declined(&self, volume: &Value) -> bool {
        self.declined.contains(volume.uid())
    }

    /// The declined contents that name the copy of one of `objects`.
    pub(crate) fn declined_sharers_of(&self, objects: &[Value]) -> Vec<Value> {
        let copies = BTreeSet::from_iter(objects.iter().filter_map(|object| Snapshot::new(object).copy()));
        let mut sharers = self.declined_contents.clone();
        sharers.retain(|content| Snapshot::new(content).copy().is_some_and(|copy| copies.contains(copy)));
        sharers
    }

    pub(crate) fn has_retained_content(&self, uid: &str) -> bool {
        self.retained_contents.iter().any(|content| content.uid() == uid)
    }

    /// The contents that this command has retained for the snapshots among `members`.
    pub(crate) fn retained_contents_of(&self, members: &[&Record]) -> Vec<Value> {
        let mut contents = self.retained_contents.clone();
        contents.retain(|content| {
            members.iter().any(|member| content["spec"]["volumeSnapshotRef"]["uid"] == member.uid)
        });
        contents
    }

    /// The volumes that this command has retained.
    pub(crate) fn retained(&self) -> Vec<&Value> {
        self.retained.values().collect()
    }
}

struct Retain {
    resource: Arc<ApiResource>,
    volumes: Vec<Value>,
    contents: Vec<Value>,
    claims: Claims,
}

impl Change for Retain {
    const DONE: &'static str = "retained";
    type Result = ();

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        let volumes: Vec<Volume<'_>> = self.volumes.iter().map(Volume::new).collect();
        if self.claims == Claims::FromSnapshots {
            let claims = name_claims_of(&volumes, out.style);
            out.tell(&format!(
                "The new disks of {claims} should stay retained until you have checked the data."
            ));
            return Ok(());
        }
        let mut by_fate: BTreeMap<Option<String>, Vec<&Volume<'_>>> = BTreeMap::new();
        let expiries = volumes.iter().filter_map(|volume| volume.fate(cluster.now_s()).until()).collect();
        for volume in &volumes {
            by_fate.entry(fate(cluster, volume, &expiries)).or_default().push(volume);
        }
        out.empty_line();
        for (fate, volumes) in by_fate {
            let claims = if volumes.len() == 1 { "it" } else { "them" };
            let fate = fate.unwrap_or_else(|| format!(" will be destroyed with {claims}"));
            out.lines("", &format!("The data of {}{fate}.", name_claims_of(volumes, out.style)));
        }
        if !self.contents.is_empty() {
            let names = contents::names(&self.contents, out.style);
            out.lines("", &format!("The snapshot data of {names} will be destroyed."));
        }
        let exposed =
            name_claims_of(volumes.iter().filter(|volume| volume.is_exposed_despite_retain()), out.style);
        if !exposed.is_empty() {
            out.lines("", &format!("Create no claim in place of {exposed}: {}.", gc_volumes::RETAIN_WARNING));
        }
        Ok(())
    }

    fn digest(&self) -> String {
        String::new()
    }

    fn question(&self) -> Option<String> {
        Some(format!("retain {}", count(self.volumes.len(), self.contents.len())))
    }

    /// A patch that fails makes nothing worse, and there is no time to lose.
    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let errors = Mutex::new(BTreeMap::new());
        let server: &Cluster = cluster;
        map_in_parallel(self.volumes.iter_mut().collect(), |object| {
            let name = object.name().to_owned();
            let target = Target { resource: Arc::clone(&self.resource), namespace: String::new(), name };
            if let Err(error) = retain(server, sender, &target, object) {
                lock(&errors).insert(target.name, error);
            }
        });
        for (name, error) in lock(&errors).iter() {
            out.warn(format!("cannot retain persistentvolume/{name}: {error}"));
        }
        contents::retain(cluster, sender, &mut self.contents, out);
        let retained: Vec<Volume<'_>> =
            self.volumes.iter().map(Volume::new).filter(|volume| !volume.policy.destroys_data()).collect();
        let snapshots = self.contents.iter().filter(|content| Snapshot::new(content).is_retained()).count();
        let text = match (&retained[..], snapshots) {
            ([], 0) => return Ok(out.print(cluster)?),
            ([volume], 0) => format!("Retained persistentvolume/{}.", volume.name),
            _ => format!("Retained {}.", count(retained.len(), snapshots)),
        };
        out.show("", &Finding::new(Topic::Note, text));
        Ok(out.print(cluster)?)
    }
}

fn count(volumes: usize, snapshots: usize) -> String {
    let parts = [(volumes, "volume"), (snapshots, "snapshot")].into_iter().filter(|(number, _)| 0 < *number);
    Vec::from_iter(parts.map(|(number, noun)| counted(number, noun))).join(" and ")
}

/// The end of a sentence about the data of a volume. All `expiries` share one sentence. `None` if the data goes with the
/// claim.
fn fate(cluster: &Cluster, volume: &Volume<'_>, expiries: &BTreeSet<String>) -> Option<String> {
    let now_s = cluster.now_s();
    let fate = volume.fate(now_s);
    // The trash may keep the disk for a while, but the requests to find that out would delay the rescue.
    if fate == Fate::DestroyedWithClaim {
        return None;
    }
    Some(match (disk_loss(cluster, volume), fate, expiries.first()) {
        (Some(loss), ..) => format!(": {loss}"),
        (None, Fate::KeptUntil(_), Some(first)) if 1 < expiries.len() => {
            format!(" is kept until {first} or later, and then destroyed")
        }
        (None, ..) => format!(" is {}", fate.describe(now_s)),
    })
}

/// Replaces `object` with the newest version that the server has shown.
pub(crate) fn retain(
    cluster: &Cluster,
    sender: &Sender,
    target: &Target,
    object: &mut Value,
) -> Result<(), PatchError> {
    let mut attempts = 1;
    while Volume::new(object).policy.destroys_data() {
        let patch = rescue::retain(object);
        *object = match patch_volume(sender, target, &patch) {
            Err(PatchError::Stale(_)) if attempts < ATTEMPTS_MAX => {
                cluster.get(&target.resource, "", &target.name).needed().map_err(PatchError::Failed)?
            }
            patched => patched?,
        };
        attempts += 1;
    }
    Ok(())
}

//! Retains the volumes of deleted claims while they still exist.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_client::{ApiResource, Error};
use gc_core::Target;
use gc_loss::{KeptVolume, Reclaim, Reprieve};
use gc_undo::disks::{Storage, needs_rescue};
use gc_undo::{Record, uid_of};
use serde_json::Value;

use crate::args::Confirmation;
use crate::cluster::Cluster;
use crate::commands::shared::driver::{Change, Driver, Rehearsal, Sender};
use crate::output::failure::{Failure, Kind};
use crate::output::report::Report;

/// The volume controller changes a volume when its claim goes, so a patch can meet a conflict.
const ATTEMPTS_MAX: usize = 5;

pub(crate) struct Rescuer<'a> {
    pub(crate) confirmation: &'a Confirmation,
    /// The UIDs of the volumes in the last question. The same question is not asked twice.
    offered: BTreeSet<String>,
}

impl<'a> Rescuer<'a> {
    pub(crate) fn new(confirmation: &'a Confirmation) -> Rescuer<'a> {
        Rescuer { confirmation, offered: BTreeSet::new() }
    }

    /// Offers to retain the volumes of `members`, and returns all of them as they are afterwards. `None` if volumes
    /// cannot be listed.
    pub(crate) fn run(
        &mut self,
        cluster: &mut Cluster,
        members: &[&Record],
        driver: Driver<'_>,
        out: &mut Report<'_>,
    ) -> Result<Option<Vec<Value>>, Failure> {
        let Some((storage, resource)) =
            Storage::among(members).zip(cluster.built_in("", "persistentvolumes"))
        else {
            return Ok(Some(Vec::new()));
        };
        let Some(volumes) = cluster.noting(resource, cluster.list_volumes(|volume| storage.has(volume)))
        else {
            return Ok(None);
        };
        self.offer(cluster, volumes, driver, out).map(Some)
    }

    /// Like [`Rescuer::run`], for whole volumes.
    pub(crate) fn offer(
        &mut self,
        cluster: &mut Cluster,
        volumes: Vec<Value>,
        driver: Driver<'_>,
        out: &mut Report<'_>,
    ) -> Result<Vec<Value>, Failure> {
        let Some(resource) = cluster.built_in("", "persistentvolumes") else { return Ok(volumes) };
        let (volumes, safe): (Vec<_>, Vec<_>) =
            volumes.into_iter().partition(|it| needs_rescue(it, cluster.now_s()));
        let offered: BTreeSet<String> = volumes.iter().map(|volume| uid_of(volume).into()).collect();
        let mut rescue = Rescue { resource: Arc::new(resource.clone()), volumes };
        if !offered.is_empty() && offered != self.offered {
            self.offered = offered;
            match driver.run(&mut rescue, self.confirmation, cluster, out) {
                Ok(_) | Err(Failure { kind: Kind::Refused, .. }) => {}
                Err(failure) => return Err(failure),
            }
        }
        Ok([safe, rescue.volumes].concat())
    }
}

struct Rescue {
    resource: Arc<ApiResource>,
    volumes: Vec<Value>,
}

fn name_of(volume: &Value) -> &str {
    volume["metadata"]["name"].as_str().unwrap_or_default()
}

impl Change for Rescue {
    const DONE: &'static str = "retained";
    type Result = ();

    fn show(&self, cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
        out.paragraph("These volumes still exist, but their data goes with their claims, or soon after:")?;
        let row = |volume: &Value| {
            let [namespace, name] =
                ["namespace", "name"].map(|key| volume["spec"]["claimRef"][key].as_str().unwrap_or("-"));
            let kept = Reprieve::of(volume)
                .map(|it| format!("kept until {}", it.countdown_at(volume, cluster.now_s()).until()));
            vec![
                format!("persistentvolume/{}", name_of(volume)),
                format!("of the claim {name} -n {namespace}"),
                kept.unwrap_or_default(),
            ]
        };
        out.table("  ", &Vec::from_iter(self.volumes.iter().map(row)))?;
        Ok(out.lines(
            "",
            "A volume that this command retains stays. It gets its policy back when the saved claim is restored.",
        )?)
    }

    fn digest(&self) -> String {
        String::new()
    }

    fn question(&self) -> Option<String> {
        Some("retain them now".into())
    }

    /// A patch that fails makes nothing worse, and there is no time to lose.
    fn rehearse(
        &mut self,
        _: &mut Cluster,
        _: &Sender,
        _: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        Ok(())
    }

    fn apply(&mut self, cluster: &mut Cluster, sender: &Sender, out: &mut Report<'_>) -> Result<(), Failure> {
        for volume in &mut self.volumes {
            let target = Target {
                resource: Arc::clone(&self.resource),
                namespace: String::new(),
                name: name_of(volume).into(),
            };
            let name = format!("persistentvolume/{}", target.name);
            let was_kept = Reprieve::of(volume).is_some();
            match retain(cluster, sender, &target, volume) {
                Ok(()) if was_kept || volume["status"]["phase"] == "Bound" => {
                    out.tell(&format!("Retained {name}."));
                }
                Ok(()) => out.tell(&format!(
                    "Retained {name}. Its claim was gone already, so the deletion of its disk may have begun."
                )),
                Err(error) => out.warn(format!("cannot retain {name}: {error}")),
            }
        }
        Ok(out.print(cluster)?)
    }
}

fn retain(cluster: &Cluster, sender: &Sender, target: &Target, volume: &mut Value) -> Result<(), Error> {
    let mut attempts = 1;
    while Reclaim::of(volume).destroys_data() {
        match sender.patch(target, &KeptVolume::retain(volume)) {
            Err(Error::Status(status)) if status.code == 409 && attempts < ATTEMPTS_MAX => attempts += 1,
            patched => return patched.map(|stored| *volume = stored),
        }
        *volume = cluster.client.read_object(&target.resource, "", &target.name)?;
    }
    Ok(())
}

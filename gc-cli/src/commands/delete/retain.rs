//! `--keep-volumes`: sets volumes to Retain before their claims are deleted.

use std::io::Write;

use gc_client::Error;
use gc_graph::Uid;
use gc_loss::{KeptVolume, Reclaim};
use gc_why::shell_word;
use serde_json::Value;

use super::object::Object;
use super::send;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// How often a volume is read again if it has changed before the patch.
const ATTEMPTS_MAX: usize = 5;

/// Fails at the first volume that cannot be retained. Returns those that were changed, each with its earlier policy.
pub(super) fn retain(
    cluster: &Cluster,
    volumes: &[Uid],
    is_dry_run: bool,
) -> Result<Vec<(String, Reclaim)>, Failure> {
    let mut changed = Vec::new();
    for volume in Object::find_all(cluster, volumes) {
        let policy = retain_one(cluster, &volume, is_dry_run).map_err(|cause| {
            let earlier =
                if is_dry_run || changed.is_empty() { "" } else { "; the volumes before it stay retained" };
            Failure::Other(format!("cannot set {} to Retain: {cause}{earlier}", volume.name(cluster)))
        })?;
        changed.extend(policy.map(|policy| (volume.target.name, policy)));
    }
    changed.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(changed)
}

/// The patch names the UID and the resourceVersion, so the recorded policy is the one that it replaces.
fn retain_one(cluster: &Cluster, volume: &Object, is_dry_run: bool) -> Result<Option<Reclaim>, String> {
    let target = &volume.target;
    for _ in 0..ATTEMPTS_MAX {
        let live = cluster
            .client
            .read_object(&target.resource, "", &target.name)
            .map_err(|error| error.to_string())?;
        if live["metadata"]["uid"].as_str().map(Uid::new).as_ref() != Some(&volume.uid) {
            return Err("it was created again".into());
        }
        if Reclaim::of(&live) == Reclaim::Retain {
            return Ok(None);
        }
        match send::patch(cluster, target, &KeptVolume::retain(&live), is_dry_run) {
            Ok(stored) if is_retained(&stored) => return Ok(Some(Reclaim::of(&live))),
            Ok(_) => {
                return Err(
                    "the server has stored another policy; look for a webhook that changes volumes".into()
                );
            }
            Err(Error::Status(status)) if status.code == 409 => {}
            Err(error) => return Err(error.to_string()),
        }
    }
    Err("somebody else keeps changing it".into())
}

fn is_retained(volume: &Value) -> bool {
    Reclaim::of(volume) == Reclaim::Retain
}

/// Retains the `chosen` ones of the plan's volumes, and says how to free them later.
pub(super) fn retain_and_tell(
    cluster: &Cluster,
    survey: &Survey,
    chosen: impl Fn(&Uid) -> bool,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let volumes = survey.consequences.assessment.to_retain.iter().filter(|volume| chosen(volume)).cloned();
    let (deleted, staying): (Vec<Uid>, Vec<Uid>) =
        volumes.partition(|volume| survey.plan.preview.deleted.contains(volume));
    let mut lines = notice(cluster, &retain(cluster, &staying, false)?);
    if !retain(cluster, &deleted, false)?.is_empty() {
        let text = format!(
            "Set {} to Retain. These objects are deleted too, but their disks stay until you restore them, or remove \
             them in the storage system.",
            cluster.names(&deleted, "")
        );
        lines.push(cluster.layout.fill("", "", &text));
    }
    if lines.is_empty() {
        return Ok(());
    }
    if out.format == Format::Text {
        writeln!(out, "\n{}", lines.join("\n"))?;
    } else {
        out.warn(lines.join(" "));
    }
    Ok(out.print(cluster)?)
}

fn notice(cluster: &Cluster, changed: &[(String, Reclaim)]) -> Vec<String> {
    if changed.is_empty() {
        return Vec::new();
    }
    let count = if changed.len() == 1 { "1 volume".into() } else { format!("{} volumes", changed.len()) };
    let text = format!(
        "Set {count} to Retain. A restore binds each to its claim again, and puts its policy back. To free the storage \
         instead, which destroys the data, run this after the deletion:"
    );
    let mut lines = vec![cluster.layout.fill("", "", &text)];
    for policy in [Reclaim::Delete, Reclaim::Recycle] {
        let names: Vec<String> =
            changed.iter().filter(|(_, old)| *old == policy).map(|(name, _)| shell_word(name)).collect();
        if !names.is_empty() {
            let patch = format!(r#"'{{"spec":{{"persistentVolumeReclaimPolicy":"{policy:?}"}}}}'"#);
            let command = format!("kubectl patch pv {} -p {patch}{}", names.join(" "), cluster.cluster_flags);
            lines.push(cluster.layout.command("  ", &command));
        }
    }
    lines
}

//! Names the snapshots whose data goes with a VolumeGroupSnapshot. A rescue neither retains nor imports those.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::Snapshot;
use gc_print::Command;
use serde_json::Value;

use super::contents;
use crate::cluster::Cluster;
use crate::output::report::Report;

/// `members` are whole contents that belong to a group.
pub(super) fn name_risk(cluster: &Cluster, mut members: Vec<Value>, out: &mut Report<'_>) {
    if members.is_empty() {
        return;
    }
    let Some(mut groups) = list(cluster) else {
        out.tell(&format!(
            "The snapshot data of {} goes with its VolumeGroupSnapshot, unless the group's content has the policy Retain. \
             That content cannot be read.",
            contents::names(&members, out.style)
        ));
        return;
    };
    let is_in = |member: &Value, group: &Value| {
        Snapshot::new(member).group() == Some(group.text("status.volumeGroupSnapshotHandle"))
    };
    groups.retain(|group| {
        Snapshot::new(group).goes_with_snapshot() && members.iter().any(|it| is_in(it, group))
    });
    members.retain(|member| groups.iter().any(|group| is_in(member, group)));
    if members.is_empty() {
        return;
    }
    let text = format!(
        "The snapshot data of {} goes with its VolumeGroupSnapshot, which this command does not rescue. To keep that data, \
         run at once:",
        contents::names(&members, out.style)
    );
    let patch = Command::kubectl("patch volumegroupsnapshotcontent").words(groups.iter().map(Value::name));
    out.advise(&text, patch.merge_patch(r#"{"spec":{"deletionPolicy":"Retain"}}"#));
}

/// The whole contents of all groups.
fn list(cluster: &Cluster) -> Option<Vec<Value>> {
    let resource = cluster.built_in("groupsnapshot.storage.k8s.io", "volumegroupsnapshotcontents")?;
    cluster.list_whole(resource, "").for_advice()
}

//! The commands that end a safe point.

use gc_api::ObjectExt;
use gc_print::Command;
use serde_json::Value;

/// Destroys these whole snapshots and contents. A retained content would leave its data in the storage system.
pub(crate) fn removal_commands(objects: &[Value]) -> Vec<Command> {
    let (contents, snapshots): (Vec<&Value>, Vec<&Value>) =
        objects.iter().partition(|it| it.namespace().is_empty());
    let mut commands = Vec::new();
    for content in &contents {
        let patch = Command::kubectl("patch volumesnapshotcontent").mergeable(content.name());
        commands.push(patch.words(["--type", "merge", "-p"]).portable("spec: {deletionPolicy: Delete}"));
    }
    for snapshot in snapshots {
        let delete = Command::kubectl("delete volumesnapshot").mergeable(snapshot.name());
        commands.push(delete.namespace(snapshot.namespace()).word("--ignore-not-found"));
    }
    // Nothing else removes a content whose snapshot has gone with its namespace.
    for content in &contents {
        let delete = Command::kubectl("delete volumesnapshotcontent").mergeable(content.name());
        commands.push(delete.word("--ignore-not-found"));
    }
    commands
}

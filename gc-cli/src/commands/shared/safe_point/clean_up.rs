//! The commands that end a safe point.

use gc_api::ObjectExt;
use gc_restore::Command;
use gc_why::shell_word;
use serde_json::Value;

use crate::output::style::Style;

/// Destroys these whole snapshots and contents. A retained content would leave its data in the storage system.
pub(crate) fn removal_commands(objects: &[Value], style: &Style) -> Vec<Command> {
    let flags = &style.cluster_flags;
    let (contents, snapshots): (Vec<&Value>, Vec<&Value>) =
        objects.iter().partition(|it| it.namespace().is_empty());
    let mut commands = Vec::new();
    for content in &contents {
        let end = format!(r#"--type merge -p "spec: {{deletionPolicy: Delete}}"{flags}"#);
        commands.push(Command::on("kubectl patch volumesnapshotcontent", shell_word(content.name()), &end));
    }
    for snapshot in snapshots {
        let end = format!("-n {} --ignore-not-found{flags}", shell_word(snapshot.namespace()));
        commands.push(Command::on("kubectl delete volumesnapshot", shell_word(snapshot.name()), &end));
    }
    // Nothing else removes a content whose snapshot has gone with its namespace.
    for content in &contents {
        let end = format!("--ignore-not-found{flags}");
        commands.push(Command::on("kubectl delete volumesnapshotcontent", shell_word(content.name()), &end));
    }
    commands
}

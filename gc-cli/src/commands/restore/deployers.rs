//! Gives the advice about the objects of Argo CD and Flux that have deployed the saved ones.

use gc_api::ObjectExt;
use gc_assess::{pruned_by, pruning_finalizer};
use gc_print::Command;
use gc_restore::{Entry, Reason};
use serde_json::Value;

use crate::output::report::Report;
use crate::output::text;

/// Says how to stop a terminating object from deleting what it has deployed. Does nothing for any other kind of object.
pub(crate) fn advise_stopping(json: &Value, is_saved: bool, out: &mut Report<'_>) {
    let Some(finalizer) = pruning_finalizer(json) else { return };
    // Once Helm has begun to uninstall, it goes on without the finalizer.
    if let (_, Some(_release)) = pruned_by(json) {
        return;
    }
    let name = text::name(json.kind(), json.api_version(), json.namespace(), json.name(), "");
    let start =
        format!("{name} is terminating, and deletes what it has deployed. That can still be stopped.");
    let release = Command::plugin("release --finalizer").word(finalizer).object(&json.reference());
    if is_saved {
        out.advise(&format!("{start} To keep what it has not deleted yet, run at once:"), release);
    } else {
        let text = format!("{start} To save it with all that it has deployed, run at once:");
        out.advise(&text, Command::plugin("undo").object(&json.reference()));
        out.advise("Once it is saved, this keeps what it has not deleted yet:", release);
    }
}

/// Says how to go on with the deployers of other clusters. `restore` names the files.
pub(super) fn advise_remote(entries: &[Entry], restore: Command, out: &mut Report<'_>) {
    let remote =
        entries.iter().filter(|entry| entry.remarks.iter().any(|it| it.kind == Reason::OtherCluster));
    let names: Vec<String> = remote.map(|entry| entry.key.reference().type_and_name()).collect();
    if names.is_empty() {
        return;
    }
    let program = out.style.program();
    out.advise(
        &format!("Run {program} undo at once in the other cluster, with its --context. When nothing is missing there:"),
        restore.words(names),
    );
}

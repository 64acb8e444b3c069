//! The command that repeats a deletion, with the choices that the user has made.

use gc_api::Propagation;
use gc_print::Command;

use super::Flags;
use crate::args::{Objects, SelectorFlags};
use crate::cluster::Cluster;

/// The same deletion with `--allow-data-loss`.
pub(super) fn allowing_data_loss(cluster: &Cluster, flags: &Flags) -> Command {
    // Without `..`, a new flag does not compile until somebody decides whether it is repeated.
    let Flags {
        objects,
        helm,
        cascade,
        keep_volumes,
        allow_data_loss: _,
        include_stranded,
        include_kept,
        allow_stranded,
        allow_unlisted,
        save,
        no_save,
        timeout,
        wait,
        // The next run has another risk, which needs its own consent.
        confirmation: _,
        kubectl,
    } = flags;
    let mut command = Command::plugin("delete").words(selection(objects));
    if let Some(release) = &helm.release {
        command = command.words(["--helm", release]);
    }
    if cluster.is_all_namespaces {
        command = command.word("-A");
    } else if cluster.is_namespace_given {
        command = command.namespace(&cluster.namespace);
    }
    if let Some(path) = save {
        command = command.words(["--save", &path.to_string_lossy()]);
    }
    if let Some(timeout) = timeout {
        command = command.flag("timeout", &format!("{}s", timeout.as_secs_f64()));
    }
    if let Some(seconds) = kubectl.grace_period_s() {
        command = command.flag("grace-period", &seconds.to_string());
    }
    let switches = [
        match cascade {
            Propagation::Background => None,
            Propagation::Foreground => Some("--cascade=foreground"),
            Propagation::Orphan => Some("--cascade=orphan"),
        },
        include_stranded.then_some("--include-stranded"),
        include_kept.then_some("--include-kept"),
        allow_stranded.then_some("--allow-stranded"),
        allow_unlisted.then_some("--allow-unlisted"),
        no_save.then_some("--no-save"),
        (!wait).then_some("--wait=false"),
        keep_volumes.then_some("--keep-volumes"),
    ];
    command.words(switches.into_iter().flatten()).word("--allow-data-loss")
}

fn selection(objects: &Objects) -> Vec<String> {
    let SelectorFlags { filename, recursive, kustomize, selector, field_selector, all, ignore_not_found } =
        &objects.flags;
    let mut arguments = objects.words.clone();
    for file in filename {
        arguments.extend(["-f".into(), file.to_string_lossy().into()]);
    }
    if let Some(directory) = kustomize {
        arguments.extend(["-k".into(), directory.to_string_lossy().into()]);
    }
    if !selector.is_empty() {
        arguments.extend(["-l".into(), selector.clone()]);
    }
    if !field_selector.is_empty() {
        arguments.extend(["--field-selector".into(), field_selector.clone()]);
    }
    arguments.extend(recursive.then(|| "-R".into()));
    arguments.extend(all.then(|| "--all".into()));
    arguments.extend(ignore_not_found.then(|| "--ignore-not-found".into()));
    arguments
}

//! The command that continues a restore, with the choices that the user has made.

use std::ffi::OsString;

use gc_print::Command;

use super::{Flags, Settings};
use crate::cluster::Cluster;
use crate::save::Saved;

/// The arguments of `restore`.
pub(super) struct Arguments {
    /// Those that name the files, or the volumes that take their place.
    files: Vec<String>,
    /// Those that say which objects return.
    selection: Vec<String>,
    /// Those that say how they return.
    switches: Vec<String>,
}

impl Arguments {
    pub(super) fn of_restore(
        cluster: &Cluster,
        files: &[OsString],
        words: &[String],
        flags: &Flags,
    ) -> Arguments {
        // Without `..`, a new flag does not compile until somebody decides whether it is repeated.
        let Flags {
            // The caller has sorted these two into `files` and `words`.
            words: _,
            filename: _,
            recursive,
            selector,
            from_snapshots,
            settings,
            // The next run has another plan, which needs its own consent.
            confirmation: _,
        } = flags;
        let mut files: Vec<String> =
            files.iter().flat_map(|file| ["-f".into(), file.to_string_lossy().into()]).collect();
        if files.is_empty() {
            files.clone_from(&flags.words);
        }
        files.extend(recursive.then(|| "-R".into()));
        let mut switches = switches(settings);
        switches.extend(from_snapshots.then(|| "--from-snapshots".into()));
        Arguments { files, selection: selection(cluster, words, selector), switches }
    }

    /// The file has only the chosen objects, so no selection is needed.
    pub(super) fn of_undo(saved: &Saved, settings: &Settings) -> Arguments {
        let files = vec!["-f".into(), saved.path.to_string_lossy().into()];
        Arguments { files, selection: Vec::new(), switches: switches(settings) }
    }

    pub(super) fn command(&self) -> Command {
        self.command_with(&self.selection)
    }

    /// For advice that first lets an object go. That object has to return too, although it may not be selected.
    pub(super) fn command_for_all(&self) -> Command {
        self.command_with(&[])
    }

    /// The same, and newer claims and Secrets make way. `--from-snapshots` cannot be combined with that.
    pub(super) fn command_to_replace(&self) -> Command {
        let is_decided = self.switches.iter().any(|it| it == "--replace" || it == "--from-snapshots");
        self.command_for_all().words((!is_decided).then_some("--replace"))
    }

    /// The same restore, which lets the application have the only copy of its disks.
    pub(super) fn without_snapshots(&self) -> Command {
        let switches = self.switches.iter().filter(|switch| *switch != "--no-snapshot");
        self.files_only().words(&self.selection).words(switches).word("--no-snapshot")
    }

    /// The same restore, with the claims from their snapshots. That cannot be combined with `--replace`.
    pub(super) fn going_back(&self) -> Command {
        let switches = self.switches.iter().filter(|it| *it != "--replace" && *it != "--from-snapshots");
        self.files_only().words(&self.selection).words(switches).word("--from-snapshots")
    }

    pub(super) fn command_with(&self, selection: &[String]) -> Command {
        self.files_only().words(selection).words(&self.switches)
    }

    /// The start of a command that restores other objects of the same files.
    pub(super) fn files_only(&self) -> Command {
        Command::plugin("restore").words(&self.files)
    }

    /// The command that finishes the rescue of the files' disks.
    pub(super) fn finish(&self) -> Command {
        Command::plugin("undo --finish").words(&self.files)
    }
}

pub(super) fn selection(cluster: &Cluster, words: &[String], selector: &str) -> Vec<String> {
    let mut arguments = words.to_vec();
    if !selector.is_empty() {
        arguments.extend(["-l".into(), selector.into()]);
    }
    if cluster.is_namespace_given {
        arguments.extend(["-n".into(), cluster.namespace.clone()]);
    }
    arguments
}

fn switches(settings: &Settings) -> Vec<String> {
    // Without `..`, for the same reason as in `Arguments::of_restore`.
    let Settings {
        replace,
        include_controlled,
        include_finished,
        include_status,
        no_snapshot,
        // Neither changes what is restored.
        save: _,
        timeout: _,
    } = *settings;
    let all = [
        replace.then_some("--replace"),
        include_controlled.then_some("--include-controlled"),
        include_finished.then_some("--include-finished"),
        include_status.map(|is_on| if is_on { "--include-status" } else { "--include-status=false" }),
        no_snapshot.then_some("--no-snapshot"),
    ];
    all.into_iter().flatten().map(String::from).collect()
}

//! The command that continues a restore, with the choices that the user has made.

use std::ffi::OsString;

use gc_why::shell_word;

use super::{Flags, Settings};
use crate::cluster::Cluster;
use crate::commands::shared::save::Saved;
use crate::output::style::Style;

/// The arguments of `restore`, quoted for a shell.
pub(super) struct Arguments {
    /// Those that name the files.
    pub(super) files: String,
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
            settings,
            // The next run has another plan, which needs its own consent.
            confirmation: _,
        } = flags;
        let mut files =
            Vec::from_iter(files.iter().map(|file| format!("-f {}", shell_word(&file.to_string_lossy()))));
        if *recursive {
            files.push("-R".into());
        }
        Arguments {
            files: files.join(" "),
            selection: selection(cluster, words, selector),
            switches: switches(settings),
        }
    }

    /// The file has only the chosen objects, so no selection is needed.
    pub(super) fn of_undo(saved: &Saved, settings: &Settings) -> Arguments {
        let files = format!("-f {}", shell_word(&saved.path.display().to_string()));
        Arguments { files, selection: Vec::new(), switches: switches(settings) }
    }

    pub(super) fn command(&self, style: &Style) -> String {
        self.command_with(&self.selection, style)
    }

    /// For advice that first lets an object go. That object has to return too, although it may not be selected.
    pub(super) fn command_for_all(&self, style: &Style) -> String {
        self.command_with(&[], style)
    }

    pub(super) fn command_with(&self, selection: &[String], style: &Style) -> String {
        let mut words = vec![&*style.program, "restore", &self.files];
        words.extend(selection.iter().chain(&self.switches).map(String::as_str));
        words.join(" ") + &style.cluster_flags
    }
}

pub(super) fn selection(cluster: &Cluster, words: &[String], selector: &str) -> Vec<String> {
    let mut arguments = Vec::from_iter(words.iter().map(|word| shell_word(word)));
    if !selector.is_empty() {
        arguments.push(format!("-l {}", shell_word(selector)));
    }
    if cluster.is_namespace_given {
        arguments.push(format!("-n {}", shell_word(&cluster.namespace)));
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

//! The commands, and the flags that all of them have. `shared` has the steps that several commands use.

pub(crate) mod change;
pub(crate) mod complete;
pub(crate) mod delete;
pub(crate) mod deleted;
pub(crate) mod held;
pub(crate) mod jobs;
pub(crate) mod lint;
pub(crate) mod orphans;
pub(crate) mod preview;
pub(crate) mod restore;
pub(crate) mod shared;
pub(crate) mod tree;
pub(crate) mod ui;
pub(crate) mod undo;
pub(crate) mod wait;
pub(crate) mod why;

use std::ffi::OsString;
use std::time::Duration;

use clap::{ArgGroup, Parser, Subcommand};

use crate::args::values::parse_timeout;
use crate::args::{Confirmation, Format, Objects, Preview, SelectorFlags, Ui};
use crate::cluster::connection::Connection;

/// Find out why objects are not deleted, and what a deletion would remove.
///
/// Commands that change anything ask for confirmation first.
///
/// The exit status is 0 if there is nothing to do, 1 after an error or a failed request, 2 if something was found, and
/// 3 if a change was refused or a plan has changed.
#[derive(Parser)]
#[command(name = "kubectl-gc", bin_name = "kubectl gc", version, args_override_self = true)]
#[command(after_help = "All global flags of kubectl are accepted, too; `kubectl options` lists them.")]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) connection: Connection,
    /// The format of the output.
    #[arg(short, long, global = true, value_enum, default_value_t = Format::Text)]
    pub(crate) output: Format,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Say why an object is not deleted: what blocks it, and what to do. Or say why it was deleted.
    Why(why::Flags),
    /// Take back a deletion of the last minutes, or an earlier one if the cluster has a trash.
    Undo(undo::Flags),
    /// Show the owners above an object and the dependents below it.
    Tree {
        #[command(flatten)]
        objects: Objects,
    },
    /// Show what a command would do, without doing it.
    Preview {
        #[command(subcommand)]
        command: Preview,
    },
    /// Show all objects that are being deleted, grouped by what blocks them, the oldest first.
    Stuck,
    /// Show objects with an owner that is missing, invalid or in foreground deletion.
    Orphans,
    /// Find mistakes in owner references, in the cluster or in manifests that are not applied yet.
    Lint {
        /// Files and directories as for -f, or objects in the cluster. Without any, the whole cluster is checked.
        #[arg(value_name = "FILE|TYPE/NAME")]
        words: Vec<OsString>,
        #[command(flatten)]
        flags: SelectorFlags,
    },
    /// Wait until an object is gone, and show what blocks it whenever this changes.
    Wait {
        #[command(flatten)]
        objects: Objects,
        /// Fail after this time, for example 30s or 5m. 0 checks once, and a negative time is a week. Without
        /// it, the command waits for ever.
        #[arg(long, value_name = "TIME", value_parser = parse_timeout, allow_hyphen_values = true)]
        timeout: Option<Duration>,
        /// Accepted so that the arguments of kubectl wait work here.
        #[arg(long = "for", value_name = "CONDITION", value_parser = ["delete"], ignore_case = true, hide = true)]
        _condition: Option<String>,
    },
    /// Show finished jobs, and when their TTL deletes them.
    Jobs,
    /// Remove an owner reference or a finalizer from an object, after showing the consequences.
    #[command(group(ArgGroup::new("removed").required(true).args(["owner", "finalizer"])))]
    Release {
        #[command(flatten)]
        objects: Objects,
        /// The owner whose reference to remove, as TYPE/NAME or a UID. The owner does not have to exist.
        #[arg(long, value_name = "TYPE/NAME")]
        owner: Option<String>,
        /// The finalizer to remove.
        #[arg(long, value_name = "NAME")]
        finalizer: Option<String>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Give an object an owner, so that it is deleted with its owner.
    Adopt {
        #[command(flatten)]
        objects: Objects,
        /// The new owner. It must be cluster-scoped or in the same namespace as the object.
        #[arg(long, value_name = "TYPE/NAME")]
        owner: String,
        /// Make the owner the controller of the object. There can be only one.
        #[arg(long)]
        controller: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Delete objects in an order that lets their controllers finish, after saving them to a file.
    Delete(delete::Flags),
    /// Create saved objects again, with owner references that name the new UIDs.
    Restore(restore::Flags),
    /// Show what was deleted, grouped by the deletion that caused it.
    Deleted(deleted::Flags),
    /// Show the deletions that gc-daemon holds, and keep the objects or confirm their deletion.
    Held(held::Flags),
    /// Open a page in the browser that shows what is stuck, and what was deleted and why.
    Ui(Ui),
    /// Print the possible values of the last word, for completion in a shell.
    #[command(name = "__complete", hide = true)]
    Complete {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
}

impl Command {
    /// Whether a command that asks a question has `-f -`.
    pub(crate) fn reads_standard_input(&self) -> bool {
        let files = match self {
            Command::Release { objects, .. }
            | Command::Adopt { objects, .. }
            | Command::Delete(delete::Flags { objects, .. }) => &objects.flags.filename,
            Command::Restore(flags) => &flags.filename,
            _ => return false,
        };
        files.iter().any(|argument| argument.to_string_lossy().split(',').any(|file| file == "-"))
    }
}

//! The commands, and the flags that all of them have.

pub(crate) mod change;
pub(crate) mod complete;
pub(crate) mod delete;
pub(crate) mod deleted;
mod examples;
pub(crate) mod held;
pub(crate) mod help;
pub(crate) mod jobs;
pub(crate) mod lint;
pub(crate) mod orphans;
pub(crate) mod preview;
pub(crate) mod restore;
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

const FOOTER: &str = "\
Add --help to a command for its examples and flags. All global flags of kubectl work too; `kubectl options` lists them.

Commands that change anything ask for confirmation first. The exit status is 0 if there is nothing to do, 1 after an \
error or a failed request, 2 if something was found, and 3 if a change was refused or a plan has changed.";

/// Explain stuck deletions, take back mistaken ones, and see what a deletion would remove.
#[derive(Parser)]
#[command(name = "kubectl-gc", bin_name = "kubectl gc", version = gc_daemon::FULL_VERSION, args_override_self = true)]
#[command(after_help = FOOTER)]
pub(crate) struct Args {
    #[command(flatten, next_help_heading = "Global options")]
    pub(crate) connection: Connection,
    /// The format: text, wide (names all objects), json, yaml or name.
    #[arg(short, long, global = true, value_enum, default_value_t = Format::Text, hide_possible_values = true)]
    #[arg(help_heading = "Global options")]
    pub(crate) output: Format,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Say what blocks a deletion and what to do, or why an object is gone.
    #[command(after_help = examples::WHY)]
    Why(why::Flags),
    /// Bring back what was deleted minutes ago, or is in the trash.
    Undo(undo::Flags),
    /// Show the owners above an object and the dependents below it.
    #[command(after_help = examples::TREE)]
    Tree {
        #[command(flatten)]
        objects: Objects,
    },
    /// Show what a deletion would remove, without deleting anything.
    #[command(after_help = examples::PREVIEW)]
    Preview {
        #[command(subcommand)]
        command: Preview,
    },
    /// Show all unfinished deletions, grouped by what blocks them.
    #[command(after_help = examples::STUCK)]
    Stuck,
    /// Show objects whose owner is missing, invalid or being deleted.
    #[command(after_help = examples::ORPHANS)]
    Orphans,
    /// Find wrong owner references, in the cluster or in manifests.
    #[command(after_help = examples::LINT)]
    Lint {
        /// Files and directories as for -f, or objects in the cluster. Without any, the whole cluster is checked.
        #[arg(value_name = "FILE|TYPE/NAME")]
        words: Vec<OsString>,
        #[command(flatten)]
        flags: SelectorFlags,
    },
    /// Wait until an object is gone, and show what blocks it meanwhile.
    #[command(after_help = examples::WAIT)]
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
    /// Show finished Jobs, and when their TTL deletes them.
    #[command(after_help = examples::JOBS)]
    Jobs,
    /// Remove a finalizer or an owner reference, and show what follows.
    #[command(after_help = examples::RELEASE)]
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
    #[command(after_help = examples::ADOPT)]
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
    /// Save objects, and delete them in an order that does not get stuck.
    #[command(after_help = examples::DELETE)]
    Delete(delete::Flags),
    /// Create objects again from a file, and repair their owner references.
    #[command(after_help = examples::RESTORE)]
    Restore(restore::Flags),
    /// Show what was deleted, grouped by the deletion that caused it.
    Deleted(deleted::Flags),
    /// Show the deletions that gc-daemon holds; keep the objects or confirm.
    #[command(after_help = examples::HELD)]
    Held(held::Flags),
    /// Show in the browser what is stuck, and what was deleted and why.
    #[command(after_help = examples::UI)]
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
            Command::Undo(flags) => &flags.filename,
            _ => return false,
        };
        files.iter().any(|argument| argument.to_string_lossy().split(',').any(|file| file == "-"))
    }
}

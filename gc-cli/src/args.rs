//! The command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Args as ClapArgs, Parser, Subcommand, ValueEnum};
use gc_core::Propagation;
use jiff::SignedDuration;

pub(crate) use crate::connection::Connection;

/// Find out why objects are not deleted, and what a deletion would remove.
///
/// Only `release` and `adopt` change anything, and they ask for confirmation first.
///
/// The exit status is 0 if there is nothing to do, 1 after an error, 2 if something was found, and 3 if a change was
/// refused or a plan has changed.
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

/// The flags of the commands that change an object.
#[derive(Debug, ClapArgs)]
pub(crate) struct Confirmation {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Show the change and its digest (a hash for --expect), but do not apply it.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Exit with status 3 if the digest of the change differs from DIGEST. Get the digest from --dry-run.
    #[arg(long, value_name = "DIGEST")]
    pub(crate) expect: Option<String>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct Ui {
    /// The port on this machine; 0 is any free port.
    #[arg(long, default_value_t = 0)]
    pub(crate) port: u16,
    /// Only print the address of the page.
    #[arg(long)]
    pub(crate) no_browser: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Text for people. It may change at any time.
    Text,
    /// Text that names all objects, instead of only the first few.
    Wide,
    /// JSON for scripts. docs/kubectl-gc.md describes its fields.
    Json,
    /// YAML with the same fields as the JSON output.
    Yaml,
    /// Only the names of the objects that were found.
    Name,
    /// A Graphviz graph; only for `tree`.
    Dot,
    /// A Mermaid graph, for Markdown; only for `tree`.
    Mermaid,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Say why an object is not deleted: what blocks it, and what to do. Or say why it was deleted.
    Why {
        /// The object, as TYPE/NAME or TYPE NAME.
        #[arg(required = true, num_args = 1..=2, value_name = "TYPE/NAME")]
        object: Vec<String>,
        /// The address of gc-daemon, for example http://127.0.0.1:10262. Asking it is faster than listing objects.
        #[arg(long, value_name = "URL")]
        daemon: Option<String>,
    },
    /// Show the owners above an object and the dependents below it.
    Tree {
        /// The object, as TYPE/NAME or TYPE NAME.
        #[arg(required = true, num_args = 1..=2, value_name = "TYPE/NAME")]
        object: Vec<String>,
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
        /// YAML or JSON files; - is the standard input. Without files, the cluster is checked.
        #[arg(value_name = "FILE")]
        files: Vec<PathBuf>,
        /// Another way to name a file, as in `kubectl apply -f`.
        #[arg(short, long, value_name = "FILE", hide = true)]
        filename: Vec<PathBuf>,
    },
    /// Wait until an object is gone, and show what blocks it whenever this changes.
    Wait {
        /// The object, as TYPE/NAME or TYPE NAME.
        #[arg(required = true, num_args = 1..=2, value_name = "TYPE/NAME")]
        object: Vec<String>,
        /// Fail after this time, for example 30s or 5m. Without it, the command waits for ever.
        #[arg(long, value_name = "TIME", value_parser = parse_duration)]
        timeout: Option<Duration>,
    },
    /// Show finished jobs, and when their TTL deletes them.
    Jobs,
    /// Remove an owner reference or a finalizer from an object, after showing the consequences.
    #[command(group(ArgGroup::new("removed").required(true).args(["owner", "finalizer"])))]
    Release {
        /// The object, as TYPE/NAME or TYPE NAME.
        #[arg(required = true, num_args = 1..=2, value_name = "TYPE/NAME")]
        object: Vec<String>,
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
        /// The object, as TYPE/NAME or TYPE NAME.
        #[arg(required = true, num_args = 1..=2, value_name = "TYPE/NAME")]
        object: Vec<String>,
        /// The new owner. It must be cluster-scoped or in the same namespace as the object.
        #[arg(long, value_name = "TYPE/NAME")]
        owner: String,
        /// Make the owner the controller of the object. There can be only one.
        #[arg(long)]
        controller: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Open a page in the browser that shows what is stuck, and what was deleted and why.
    Ui(Ui),
    /// Print the possible values of the last word, for completion in a shell.
    #[command(name = "__complete", hide = true)]
    Complete {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
}

fn parse_duration(text: &str) -> Result<Duration, String> {
    let duration = text.parse::<SignedDuration>().ok().and_then(|duration| Duration::try_from(duration).ok());
    duration.ok_or_else(|| "must be a duration such as 30s or 5m".to_owned())
}

#[derive(Debug, Subcommand)]
pub(crate) enum Preview {
    /// Show what kubectl delete would remove, what would stay, and what would delay it.
    Delete {
        /// The objects, as TYPE/NAME... or TYPE NAME...
        #[arg(required = true, value_name = "TYPE/NAME")]
        objects: Vec<String>,
        /// What happens to the dependents, as with kubectl delete.
        #[arg(long, default_value = "background", value_parser = cascade_parser())]
        cascade: Propagation,
        /// Exit with status 3 if the preview's digest is not DIGEST. Get the digest from an earlier run with -o json.
        #[arg(long, value_name = "DIGEST")]
        expect: Option<String>,
    },
}

fn cascade_parser() -> impl TypedValueParser<Value = Propagation> {
    PossibleValuesParser::new([
        PossibleValue::new("background").help("Delete the dependents after their owner"),
        PossibleValue::new("foreground").help("Delete the dependents before their owner"),
        PossibleValue::new("orphan").help("Keep the dependents"),
    ])
    .try_map(|name| {
        let found = Propagation::ALL.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(&name));
        found.ok_or("must be background, foreground or orphan")
    })
}

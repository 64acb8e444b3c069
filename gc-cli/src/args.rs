//! The command line.

use std::ffi::OsString;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Args as ClapArgs, Parser, Subcommand, ValueEnum};
use gc_core::Propagation;

use crate::connection::Connection;
use crate::values::{FALSE, OptionalValue, TRUE, parse_boolean, parse_timeout};

/// Find out why objects are not deleted, and what a deletion would remove.
///
/// Only `release` and `adopt` change anything, and they ask for confirmation first.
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

/// The objects of a command, as kubectl selects them.
#[derive(Debug, ClapArgs)]
pub(crate) struct Objects {
    /// The objects, as TYPE/NAME... or TYPE NAME..., or their types for -l and --all, such as deploy,svc.
    #[arg(value_name = "TYPE/NAME")]
    pub(crate) words: Vec<String>,
    #[command(flatten)]
    pub(crate) flags: SelectorFlags,
}

/// The flags that select objects. As in kubectl, an empty value means that the flag is not set.
#[derive(Clone, Debug, ClapArgs)]
pub(crate) struct SelectorFlags {
    /// The objects in this YAML or JSON file, or in the files of this directory; - is the standard input.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) filename: Vec<OsString>,
    /// Also read the subdirectories of the directories in -f.
    #[arg(short = 'R', long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    pub(crate) recursive: bool,
    /// The objects that kubectl kustomize builds from this directory.
    #[arg(short, long, value_name = "DIRECTORY")]
    pub(crate) kustomize: Option<OsString>,
    /// Only objects with these labels, for example app=web,tier!=cache.
    #[arg(short = 'l', long, value_name = "LABELS", default_value = "", hide_default_value = true)]
    pub(crate) selector: String,
    /// Only objects with these fields, for example status.phase=Failed.
    #[arg(long, value_name = "FIELDS", default_value = "", hide_default_value = true)]
    pub(crate) field_selector: String,
    /// All objects of the types, in the namespace or, with -A, in all namespaces.
    #[arg(long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    pub(crate) all: bool,
    /// Skip named objects that do not exist, instead of failing.
    #[arg(long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    pub(crate) ignore_not_found: bool,
}

/// The flags of the commands that change an object.
#[derive(Debug, ClapArgs)]
pub(crate) struct Confirmation {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Show the change and its digest (a hash for --expect), but do not apply it.
    ///
    /// With server or without a value, the API server checks the change. With client, nothing is sent.
    #[arg(long, value_name = "server|client|none", value_parser = parse_dry_run, optional_value = "server")]
    pub(crate) dry_run: DryRun,
    /// Exit with status 3 if the digest of the change differs from DIGEST. Get the digest from --dry-run.
    #[arg(long, value_name = "DIGEST")]
    pub(crate) expect: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DryRun {
    None,
    Client,
    Server,
}

fn parse_dry_run(text: &str) -> Result<DryRun, &'static str> {
    match (text, parse_boolean(text)) {
        ("server", _) => Ok(DryRun::Server),
        ("client", _) | (_, Ok(true)) => Ok(DryRun::Client),
        ("none", _) | (_, Ok(false)) => Ok(DryRun::None),
        _ => Err("must be server, client or none"),
    }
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
    #[value(alias = "")]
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
        #[command(flatten)]
        objects: Objects,
        /// The address of gc-daemon, for example http://127.0.0.1:10262. Asking it is faster than listing objects.
        #[arg(long, value_name = "URL")]
        daemon: Option<String>,
    },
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
    /// Open a page in the browser that shows what is stuck, and what was deleted and why.
    Ui(Ui),
    /// Print the possible values of the last word, for completion in a shell.
    #[command(name = "__complete", hide = true)]
    Complete {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum Preview {
    /// Show what kubectl delete would remove, what would stay, and what would delay it.
    Delete {
        #[command(flatten)]
        objects: Objects,
        /// What happens to the dependents, as with kubectl delete.
        #[arg(long, default_value = "background", value_parser = cascade_parser())]
        #[arg(num_args = 0..=1, default_missing_value = "background")]
        cascade: Propagation,
        /// Exit with status 3 if the preview's digest is not DIGEST. Get the digest from an earlier run with -o json.
        #[arg(long, value_name = "DIGEST")]
        expect: Option<String>,
        #[command(flatten)]
        _unused: UnusedDeleteFlags,
    },
}

/// The flags of `kubectl delete` that do not change which objects are deleted. They are accepted so that a command line
/// can be previewed as it is.
#[derive(Debug, ClapArgs)]
pub(crate) struct UnusedDeleteFlags {
    #[arg(long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    force: bool,
    #[arg(long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    now: bool,
    #[arg(long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    wait: bool,
    #[arg(short, long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    interactive: bool,
    #[arg(long, hide = true, allow_negative_numbers = true)]
    grace_period: Option<i64>,
    #[arg(long, hide = true, value_parser = parse_timeout, allow_hyphen_values = true)]
    timeout: Option<Duration>,
    #[arg(long, hide = true, value_parser = parse_dry_run, optional_value = "client")]
    dry_run: DryRun,
}

fn cascade_parser() -> impl TypedValueParser<Value = Propagation> {
    PossibleValuesParser::new([
        PossibleValue::new("background").help("Delete the dependents after their owner").aliases(TRUE),
        PossibleValue::new("foreground").help("Delete the dependents before their owner"),
        PossibleValue::new("orphan").help("Keep the dependents").aliases(FALSE),
    ])
    .try_map(|name| {
        let name =
            parse_boolean(&name).map_or(&*name, |cascades| if cascades { "background" } else { "orphan" });
        let found = Propagation::ALL.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(name));
        found.ok_or("must be background, foreground or orphan")
    })
}

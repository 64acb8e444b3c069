//! The arguments that several commands share, and the parsers of their values.

pub(crate) mod advice;
pub(crate) mod since;
pub(crate) mod values;

use std::ffi::OsString;
use std::time::Duration;

use clap::builder::{NonEmptyStringValueParser, PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args as ClapArgs, Subcommand, ValueEnum};
use gc_api::Propagation;
use gc_api::{FALSE_SPELLINGS, TRUE_SPELLINGS, parse_boolean};

use self::values::{OptionalValue, parse_timeout};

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

/// The flag that selects the objects of a Helm release.
#[derive(Debug, ClapArgs)]
pub(crate) struct HelmFlag {
    /// The objects that helm uninstall removes for this release, which is in the namespace of -n or of the context.
    #[arg(long = "helm", value_name = "RELEASE", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["words", "filename", "kustomize", "selector", "field_selector", "all"])]
    pub(crate) release: Option<String>,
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

pub(crate) fn parse_dry_run(text: &str) -> Result<DryRun, &'static str> {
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
    /// JSON for scripts. gc-cli/JSON.md describes its fields.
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
pub(crate) enum Preview {
    /// Show what kubectl delete would remove, what would stay, and what would delay it.
    Delete {
        #[command(flatten)]
        objects: Objects,
        #[command(flatten)]
        helm: HelmFlag,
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

pub(crate) fn cascade_parser() -> impl TypedValueParser<Value = Propagation> {
    PossibleValuesParser::new([
        PossibleValue::new("background")
            .help("Delete the dependents after their owner")
            .aliases(TRUE_SPELLINGS),
        PossibleValue::new("foreground").help("Delete the dependents before their owner"),
        PossibleValue::new("orphan").help("Keep the dependents").aliases(FALSE_SPELLINGS),
    ])
    .try_map(|name| {
        let name =
            parse_boolean(&name).map_or(&*name, |cascades| if cascades { "background" } else { "orphan" });
        let found = Propagation::ALL.into_iter().find(|it| it.as_str().eq_ignore_ascii_case(name));
        found.ok_or("must be background, foreground or orphan")
    })
}

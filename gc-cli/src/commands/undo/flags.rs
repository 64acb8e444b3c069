//! The arguments of `kubectl gc undo`.

use std::path::PathBuf;

use clap::builder::NonEmptyStringValueParser;

use crate::args::since::{Since, parse_since};
use crate::args::values::{OptionalValue, is_uid};
use crate::args::{Confirmation, DryRun, parse_dry_run};
use crate::cluster::Cluster;
use crate::commands::restore::{Settings, pairs};
use crate::commands::shared::past::Filter;
use crate::output::failure::Failure;
use crate::output::style::Style;
use crate::select::selector::parse_labels;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    /// What was deleted, as TYPE/NAME..., TYPE [NAME...] or UID.... Without it, the command shows the recent deletions,
    /// and asks which.
    #[arg(value_name = "TYPE/NAME")]
    words: Vec<String>,
    /// Only objects that had these labels, for example app=web.
    #[arg(short = 'l', long, value_name = "LABELS", default_value = "", hide_default_value = true)]
    selector: String,
    /// The release that helm uninstall has removed from the namespace of -n or of the context.
    #[arg(long, value_name = "RELEASE", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["words", "selector"])]
    helm: Option<String>,
    /// Take back all selected deletions of this period, such as 2m, or since this time, such as 2026-01-31T08:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = parse_since)]
    since: Option<Since>,
    /// The directory of a trash, or the address of its gc-daemon. Without it, the trash is found in the cluster.
    #[arg(long, value_name = "DIR|URL", value_parser = NonEmptyStringValueParser::new())]
    pub(super) trash: Option<String>,
    /// A file with the private key of the trash. Without it, the key is read from its Secret.
    #[arg(long, value_name = "FILE")]
    pub(super) trash_key: Option<PathBuf>,
    /// Accepted so that the arguments of kubectl delete work here.
    #[arg(long = "all", hide = true)]
    _all: bool,
    /// Do not ask. The command fails unless the arguments say which deletion is meant.
    #[arg(short, long)]
    pub(super) yes: bool,
    /// Save the objects and show the plan, but change nothing in the cluster.
    #[arg(long, value_name = "server|client|none", value_parser = parse_dry_run, optional_value = "server")]
    pub(super) dry_run: DryRun,
    #[command(flatten)]
    pub(super) settings: Settings,
}

impl Flags {
    pub(super) fn confirmation(&self) -> Confirmation {
        Confirmation { yes: self.yes, dry_run: self.dry_run, expect: None }
    }

    pub(super) fn filter(&self, cluster: &Cluster, style: &Style) -> Result<Filter, Failure> {
        let mut filter = Filter {
            labels: (!self.selector.is_empty()).then(|| parse_labels(&self.selector)).transpose()?,
            release: self.helm.clone(),
            since_s: self.since.as_ref().map(|since| since.time_s(cluster.now_s())),
            ..Filter::default()
        };
        if self.words.iter().all(|word| is_uid(word)) {
            filter.uids.clone_from(&self.words);
        } else {
            for (word, name) in pairs(&self.words)? {
                if name.is_some_and(|name| name.is_empty() || name.contains('/')) {
                    return Err(Failure::new(format!("{:?} is not TYPE/NAME", self.words.join(" "))));
                }
                filter.add(cluster, word, name.unwrap_or_default(), style)?;
            }
        }
        let is_like_kubectl = !filter.types.is_empty() || filter.labels.is_some() || filter.release.is_some();
        filter.namespace =
            if is_like_kubectl { cluster.shown_namespace() } else { cluster.searched_namespace() }.into();
        Ok(filter)
    }
}

//! The arguments of `kubectl gc undo`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::builder::NonEmptyStringValueParser;
use gc_api::parse_boolean;
use gc_undo::Selection;

use super::manifests;
use crate::args::since::{Since, parse_since};
use crate::args::values::{OptionalValue, is_uid};
use crate::args::{Confirmation, DryRun, SelectorFlags, parse_dry_run};
use crate::cluster::Cluster;
use crate::commands::restore::Settings;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::past;
use crate::select::saved::pairs;
use crate::select::selector::parse_labels;

const EXAMPLES: &str = "\
Examples:
  # List the recent deletions, and choose one
  kubectl gc undo

  # Bring back a namespace with its contents
  kubectl gc undo namespace/shop

  # Take back kubectl delete -f manifests/
  kubectl gc undo -f manifests/

  # Bring back a Helm release
  kubectl gc undo --helm web -n shop

  # Bring back the last two minutes of a namespace, without a question
  kubectl gc undo -n shop --since 2m --yes

  # End the rescue, when you have checked the data
  kubectl gc undo --finish -n shop";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Flags {
    /// What was deleted, as TYPE/NAME..., TYPE [NAME...] or UID.... Without it, the command shows the recent deletions,
    /// and asks which.
    #[arg(value_name = "TYPE/NAME")]
    pub(super) words: Vec<String>,
    /// The objects that kubectl delete -f has deleted for this file or directory; - is the standard input.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) filename: Vec<OsString>,
    /// Also read the subdirectories of the directories in -f.
    #[arg(short = 'R', long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    pub(super) recursive: bool,
    /// The objects that kubectl delete -k has deleted for this directory.
    #[arg(short, long, value_name = "DIRECTORY", conflicts_with = "filename")]
    kustomize: Option<OsString>,
    /// Only objects that had these labels, for example app=web.
    #[arg(short = 'l', long, value_name = "LABELS", default_value = "", hide_default_value = true)]
    selector: String,
    /// The release that helm uninstall has removed from the namespace of -n or of the context.
    #[arg(long, value_name = "RELEASE", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["words", "selector", "filename", "kustomize"])]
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
    /// End the rescues of a namespace, of the saved files in -f, or of pv/NAME...: put the reclaim policies of bound
    /// volumes back, and list what stays. This destroys nothing. A volume that you name is finished even if no
    /// sync shows that Git has its claim. With --dry-run, list the open rescues.
    #[arg(long, conflicts_with_all = ["kustomize", "selector", "helm", "since", "replace"])]
    pub(super) finish: bool,
    /// With --finish, also destroy the snapshots of the finished disks. They may be the only copy of what the
    /// application has overwritten since.
    #[arg(long, requires = "finish")]
    pub(super) delete_snapshots: bool,
    /// With --finish, also destroy all snapshots, and the disks without a claim; a disk in the trash waits out its
    /// time. Each may be the last copy of some data.
    #[arg(long, requires = "finish")]
    pub(super) allow_data_loss: bool,
    /// Accepted so that the arguments of kubectl delete work here.
    #[arg(long = "all", hide = true)]
    _all: bool,
    #[arg(long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    ignore_not_found: bool,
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

    pub(super) fn has_manifests(&self) -> bool {
        !self.filename.is_empty() || self.kustomize.is_some()
    }

    fn manifest_flags(&self) -> SelectorFlags {
        SelectorFlags {
            filename: self.filename.clone(),
            recursive: self.recursive,
            kustomize: self.kustomize.clone(),
            selector: self.selector.clone(),
            field_selector: String::new(),
            all: false,
            ignore_not_found: self.ignore_not_found,
        }
    }

    pub(super) fn selection(&self, cluster: &Cluster, out: &mut Report<'_>) -> Result<Selection, Failure> {
        let mut selection = Selection {
            since_s: self.since.as_ref().map(|since| since.time_s(cluster.now_s())),
            ..Selection::default()
        };
        let words = without_command(&self.words);
        if self.has_manifests() {
            if let Some(word) = words.first() {
                return Err(Failure::new(format!("{word:?} cannot be combined with -f or -k"))
                    .hint("repeat -f for each file"));
            }
            manifests::select(&mut selection, cluster, &self.manifest_flags(), out)?;
            return Ok(selection);
        }
        selection.labels = (!self.selector.is_empty()).then(|| parse_labels(&self.selector)).transpose()?;
        selection.release = self.helm.clone().or_else(|| release_in(words, cluster));
        if words.iter().all(|word| is_uid(word)) {
            selection.uids = words.to_vec();
        } else if selection.release.is_none() {
            add_types(&mut selection, words, cluster)?;
        }
        let is_like_kubectl = selection.is_narrow() || selection.labels.is_some();
        selection.namespace =
            if is_like_kubectl { cluster.shown_namespace() } else { cluster.searched_namespace() }.into();
        Ok(selection)
    }
}

/// People paste the command that they regret.
fn without_command(words: &[String]) -> &[String] {
    match words {
        [kubectl, delete, rest @ ..] if kubectl == "kubectl" && delete == "delete" => rest,
        [delete, rest @ ..] if delete == "delete" => rest,
        words => words,
    }
}

/// The name in `helm uninstall NAME`, `helm NAME` or `release/NAME`, unless the server has such a type.
fn release_in(words: &[String], cluster: &Cluster) -> Option<String> {
    let words: Vec<&str> = words.iter().flat_map(|word| word.split('/')).collect();
    match words[..] {
        ["helm", "uninstall" | "delete" | "del" | "un" | "release", name] | ["uninstall", name] => {
            Some(name.into())
        }
        [word @ ("helm" | "release" | "chart"), name] if cluster.resource(word).is_none() => {
            Some(name.into())
        }
        _ => None,
    }
}

fn add_types(selection: &mut Selection, words: &[String], cluster: &Cluster) -> Result<(), Failure> {
    for (word, name) in pairs(words)? {
        if name.is_some_and(|name| name.is_empty() || name.contains('/')) {
            return Err(Failure::new(format!("{:?} is not TYPE/NAME", words.join(" "))));
        }
        match past::wanted(cluster, word, name.unwrap_or_default()) {
            Some(types) => selection.types.extend(types),
            None => selection.unknown_words.extend([word].into_iter().chain(name).map(String::from)),
        }
    }
    Ok(())
}

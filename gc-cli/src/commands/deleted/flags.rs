//! The arguments of `kubectl gc deleted`, and what they select.

use gc_print::Command;
use gc_undo::Selection;

use crate::args::since::{Since, parse_since};
use crate::args::values::is_uid;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::style::Style;
use crate::past;

const DEFAULT_SINCE: &str = "1h";

const EXAMPLES: &str = "\
Examples:
  # Show what was deleted in the last hour
  kubectl gc deleted

  # Show the Secrets that were deleted in a namespace in the last two days
  kubectl gc deleted secrets -n shop --since 2d

  # List every object that went with a namespace
  kubectl gc deleted --because namespace/shop";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Flags {
    /// Show only objects of this type, or with this type and name. The type does not have to be served any more.
    #[arg(value_name = "TYPE[/NAME]", num_args = 0..=2)]
    pub(super) words: Vec<String>,
    /// The period to show, such as 10m, 6h or 2d, or its start, such as 2026-01-31T08:00:00Z.
    #[arg(long, value_name = "TIME", default_value = DEFAULT_SINCE, value_parser = parse_since)]
    pub(super) since: Since,
    /// List every object that was deleted because of this one. A UID is accepted, too.
    #[arg(long, value_name = "TYPE/NAME", default_value = "", hide_default_value = true)]
    pub(super) because: String,
    /// The address of gc-daemon, for example http://127.0.0.1:10262. Without it, gc-daemon is found in the cluster.
    #[arg(long, value_name = "URL")]
    daemon: Option<String>,
}

impl Flags {
    /// The type and the name in the arguments. Each is empty if it is not given.
    pub(super) fn type_and_name(&self) -> (&str, &str) {
        match &self.words[..] {
            [word] => word.split_once('/').unwrap_or((word, "")),
            [type_name, name] => (type_name, name),
            _ => ("", ""),
        }
    }

    /// The query parameters that select objects.
    pub(super) fn filters(&self, cluster: &Cluster) -> Result<Vec<(&'static str, String)>, Failure> {
        let (type_name, name) = self.type_and_name();
        if type_name.contains(['/', ',']) || name.contains('/') {
            let given = self.words.join(" ");
            return Err(Failure::new(format!("{given:?} is not one type or one object"))
                .hint("write TYPE or TYPE/NAME"));
        }
        let because = match self.because.split_once('/') {
            Some((type_name, name)) if !type_name.is_empty() && !name.is_empty() => {
                format!("{}/{name}", exact_type(cluster, type_name))
            }
            None if is_uid(&self.because) || self.because.is_empty() => self.because.clone(),
            _ => {
                return Err(Failure::new(format!("--because {:?} names no object", self.because))
                    .hint("write TYPE/NAME"));
            }
        };
        let namespace = cluster.searched_namespace().to_owned();
        let type_name = if type_name.is_empty() { String::new() } else { exact_type(cluster, type_name) };
        Ok(vec![
            ("namespace", namespace),
            ("because", because),
            ("type", type_name),
            ("name", name.to_owned()),
        ])
    }

    pub(super) fn daemon(&self) -> Option<&str> {
        self.daemon.as_deref().filter(|url| !url.is_empty())
    }

    pub(super) fn is_narrow(&self) -> bool {
        !self.words.is_empty() || !self.because.is_empty()
    }

    /// The objects to show.
    pub(super) fn shown(&self, cluster: &Cluster) -> Selection {
        let (word, name) = self.type_and_name();
        self.selection(cluster, word, name)
    }

    /// The objects whose deletions are searched.
    pub(super) fn causes(&self, cluster: &Cluster) -> Selection {
        let (word, name) = self.because.split_once('/').unwrap_or_default();
        let mut selection = self.selection(cluster, word, name);
        selection.uids.extend(is_uid(&self.because).then(|| self.because.clone()));
        selection
    }

    fn selection(&self, cluster: &Cluster, word: &str, name: &str) -> Selection {
        let mut selection = Selection {
            namespace: cluster.searched_namespace().into(),
            since_s: Some(self.since.time_s(cluster.now_s())),
            ..Selection::default()
        };
        if !word.is_empty() {
            selection.types = past::wanted(cluster, word, name).unwrap_or_default();
        }
        selection
    }

    /// Fails for a type that the API server does not serve. Only the journal can be asked for one.
    pub(super) fn check_types(&self, cluster: &Cluster, style: &Style) -> Result<(), Failure> {
        let because = self.because.split_once('/').unwrap_or_default().0;
        let mut words = [self.type_and_name().0, because].into_iter().filter(|word| !word.is_empty());
        let Some(word) = words.find(|word| past::wanted(cluster, word, "").is_none()) else { return Ok(()) };
        let failure = Failure::new(format!("the server doesn't have a resource type {word:?}"));
        Err(failure.hint_to_run("if its definition was deleted, run:", Command::plugin("undo crd"), style))
    }
}

/// Expands a served type, such as `deploy`, to its kind and group. The journal compares other types by their names.
fn exact_type(cluster: &Cluster, word: &str) -> String {
    cluster.resource(word).map_or_else(|| word.to_owned(), |it| format!("{}.{}", it.kind, it.group))
}

//! The limits for YAML in configuration files.

use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::{DuplicateKeyPolicy, Error, Options};

use super::files::KUBECONFIG_BYTES_MAX;

/// The limit for keys and values, with aliases expanded. A context with an exec plugin has about 50.
const NODES_MAX: usize = 1_000_000;
/// The parser is recursive, and runs on threads with the default stack.
const DEPTH_MAX: usize = 64;
/// The limit for all keys and values together, with aliases expanded.
const TEXT_BYTES_MAX: usize = KUBECONFIG_BYTES_MAX as usize;

/// The parser's options for a configuration file. Aliases count as what they stand for, so any number of entries can
/// share an anchor.
pub fn yaml_options() -> Options {
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_nodes: NODES_MAX,
            max_depth: DEPTH_MAX,
            max_total_scalar_bytes: TEXT_BYTES_MAX,
            max_documents: usize::MAX,
            max_events: usize::MAX,
            max_aliases: usize::MAX,
            max_anchors: usize::MAX,
            max_merge_keys: usize::MAX,
            enforce_alias_anchor_ratio: false,
        },
        // Templates often write `"true"`.
        coerce_quoted_scalars: true,
    }
}

/// Like [`yaml_options`], but the last value of a repeated key wins, as with kubectl.
pub(crate) fn kubectl_options() -> Options {
    let mut options = yaml_options();
    options.duplicate_keys = DuplicateKeyPolicy::LastWins;
    options
}

/// A message that names the limit of [`yaml_options`] that a file exceeds. `None` for other errors.
pub fn exceeded_yaml_limit(error: &Error) -> Option<String> {
    let limit = match error.without_snippet() {
        Error::AliasError { error, .. } => return exceeded_yaml_limit(error),
        Error::Budget { breach: BudgetBreach::Depth { .. }, .. } => format!("{DEPTH_MAX} levels of nesting"),
        Error::Budget {
            breach: BudgetBreach::ScalarBytes { .. } | BudgetBreach::RecordedAnchorBytes { .. },
            ..
        } => {
            format!("{} MiB of text, with aliases expanded", TEXT_BYTES_MAX >> 20)
        }
        Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. } => {
            format!("{NODES_MAX} keys and values, with aliases expanded")
        }
        _ => return None,
    };
    Some(format!("it has more than the limit of {limit}; check that this is the right file"))
}

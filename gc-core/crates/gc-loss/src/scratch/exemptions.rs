//! What a user has declared to be scratch data.

use std::fmt;

use gc_api::Field;
use gc_graph::group_of;
use serde::{Deserialize, Serialize};

use crate::RUNS;

const DIRECT: &str = ":direct";

/// The objects whose data is scratch data. One matching entry is enough.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exemptions {
    /// Namespaces, with their contents. A name that ends with `*` is a prefix.
    pub namespaces: Vec<String>,
    /// Labels, as `KEY` or `KEY=VALUE`. A label covers its object, the direct and indirect dependents of that object,
    /// and the contents of a namespace.
    pub labels: Vec<String>,
    /// Kinds of owners. By default: Jobs, Tekton's runs and Argo's Workflows, each with [`ExemptOwner::is_direct`].
    pub owners: Vec<ExemptOwner>,
}

impl Default for Exemptions {
    fn default() -> Exemptions {
        let owners =
            RUNS.map(|(group, kind)| ExemptOwner { kind: kind.into(), group: group.into(), is_direct: true });
        Exemptions { namespaces: Vec::new(), labels: Vec::new(), owners: owners.into() }
    }
}

impl Exemptions {
    /// The key of each entry of `labels`. The watches have to read these labels.
    pub fn label_keys(&self) -> impl Iterator<Item = &str> {
        self.labels.iter().map(|label| label.split_once('=').map_or(label.as_str(), |(key, _)| key))
    }

    /// The first entry of `labels` that an object has. `values` are its values for [`Exemptions::label_keys`].
    pub fn find_label(&self, values: &[Field]) -> Option<&str> {
        self.labels.iter().zip(values).find_map(|(label, value)| {
            let value = value.value()?.as_str()?;
            label.split_once('=').is_none_or(|(_, wanted)| wanted == value).then_some(label.as_str())
        })
    }
}

/// A kind whose direct and indirect dependents have scratch data. It is written `KIND.GROUP` or `KIND.GROUP:direct`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExemptOwner {
    /// In any case, because kubectl prints kinds in lower case.
    pub kind: String,
    /// Empty for the core group.
    pub group: String,
    /// Whether it covers only the claims and Secrets that name such an owner themselves.
    pub is_direct: bool,
}

impl ExemptOwner {
    /// Reads the written form. A valid one is safe in a shell and in YAML.
    pub fn parse(text: &str) -> Option<ExemptOwner> {
        let name = text.trim_suffix(DIRECT);
        let is_word = |word: &str| {
            word.starts_with(|c: char| c.is_ascii_alphanumeric())
                && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
        };
        let (kind, group) = name.split_once('.').unwrap_or((name, ""));
        let owner = ExemptOwner { kind: kind.into(), group: group.to_lowercase(), is_direct: name != text };
        name.split('.').all(is_word).then_some(owner)
    }

    /// Whether an object or an owner reference has this kind.
    pub fn matches(&self, api_version: &str, kind: &str) -> bool {
        self.kind.eq_ignore_ascii_case(kind) && self.group == group_of(api_version)
    }
}

impl fmt::Display for ExemptOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.group.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}{}", self.kind, self.group, if self.is_direct { DIRECT } else { "" })
    }
}

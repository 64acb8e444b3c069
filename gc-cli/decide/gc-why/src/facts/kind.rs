//! A kind that the API server serves.

use gc_api::ObjectId;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Kind {
    pub(crate) group: String,
    pub(crate) version: String,
    pub(crate) kind: String,
    pub(crate) plural: String,
    pub(crate) namespaced: bool,
}

impl Kind {
    /// For example `deployments.apps`.
    pub(crate) fn resource(&self) -> String {
        if self.group.is_empty() { self.plural.clone() } else { format!("{}.{}", self.plural, self.group) }
    }

    /// Whether `word` is its kind or its resource, in any case.
    pub(crate) fn is_called(&self, word: &str) -> bool {
        self.plural.eq_ignore_ascii_case(word) || self.kind.eq_ignore_ascii_case(word)
    }

    pub(crate) fn object(&self, namespace: &str, name: &str) -> ObjectId {
        let api_version = format!("{}/{}", self.group, self.version);
        let namespace = if self.namespaced { namespace } else { "" };
        ObjectId::new(api_version.trim_start_matches('/'), &self.kind, namespace, name, "")
    }
}

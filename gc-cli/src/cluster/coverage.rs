//! Tells the output what could not be read from a cluster.

use std::collections::BTreeMap;

use super::Cluster;
use crate::output::coverage::Coverage;
use crate::output::style::Style;

impl Coverage for Cluster {
    fn failures(&self) -> BTreeMap<String, String> {
        Cluster::failures(self)
    }

    fn not_included(&self) -> Vec<String> {
        let unread = self.unread.iter().map(|place| format!("missing owners in {place}"));
        (&self.forbidden | &self.only_at_home)
            .into_iter()
            .chain(self.failures().into_keys())
            .chain(unread)
            .collect()
    }

    fn footer(&self, style: &Style) -> Vec<String> {
        Cluster::footer(self, style)
    }

    /// If the user gave `--namespace`, every namespaced name needs `-n`. A kubectl command without `-n` would look up
    /// the name in the context's namespace, which can have another object with the same name.
    fn implied_namespace(&self) -> &str {
        if self.searched_namespace().is_empty() { &self.namespace } else { "" }
    }
}

//! The kinds that a CRD or an APIService defines, but that discovery does not return.

use std::collections::BTreeSet;
use std::ops::Deref;

use gc_graph::group_of;
use serde::{Deserialize, Serialize};

const ALL_KINDS_OF: &str = "all kinds of ";
const AGGREGATED_APIS: &str = "aggregated APIs";

/// The missing kinds. Dereferences to their names, which are for messages and recordings: `widgets.example.com`, or
/// `all kinds of …`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<String>", into = "Vec<String>")]
pub(crate) struct MissingKinds {
    names: Vec<String>,
    /// The API groups of the missing kinds, as far as they are known.
    groups: BTreeSet<String>,
    may_be_in_any_group: bool,
}

impl MissingKinds {
    /// Adds the resource of the CRD with this name, which has the form `PLURAL.GROUP`.
    pub(crate) fn add_definition(&mut self, name: String) {
        self.groups.extend(name.split_once('.').map(|(_, group)| group.to_owned()));
        self.names.push(name);
    }

    /// Adds all kinds of a group version. If that is the core group, the server itself is failing, and any group may be
    /// incomplete.
    pub(crate) fn add_group_version(&mut self, group_version: &str) {
        if group_version.contains('/') {
            self.groups.insert(group_of(group_version).to_owned());
        } else {
            self.may_be_in_any_group = true;
        }
        self.names.push(format!("{ALL_KINDS_OF}{group_version}"));
    }

    /// Adds the kinds of all aggregated APIs, while it is unknown which APIs are aggregated.
    pub(crate) fn add_aggregated_apis(&mut self) {
        self.may_be_in_any_group = true;
        self.names.push(format!("{ALL_KINDS_OF}{AGGREGATED_APIS}"));
    }

    /// Sorts the names, and removes duplicates.
    pub(crate) fn sort(&mut self) {
        self.names.sort_unstable();
        self.names.dedup();
    }

    /// Whether a missing kind may belong to `group`.
    pub(crate) fn may_be_in(&self, group: &str) -> bool {
        self.may_be_in_any_group || self.groups.contains(group)
    }
}

impl Deref for MissingKinds {
    type Target = [String];

    fn deref(&self) -> &[String] {
        &self.names
    }
}

impl From<MissingKinds> for Vec<String> {
    fn from(kinds: MissingKinds) -> Vec<String> {
        kinds.names
    }
}

/// Reads the form that recordings store.
impl From<Vec<String>> for MissingKinds {
    fn from(names: Vec<String>) -> MissingKinds {
        let mut kinds = MissingKinds::default();
        for name in names {
            match name.strip_prefix(ALL_KINDS_OF) {
                Some(AGGREGATED_APIS) => kinds.add_aggregated_apis(),
                Some(group_version) => kinds.add_group_version(group_version),
                None => kinds.add_definition(name),
            }
        }
        kinds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5d_missing_kinds_are_recorded_as_names() {
        let mut kinds = MissingKinds::default();
        kinds.add_definition("widgets.example.com".into());
        kinds.add_group_version("tap.linkerd.io/v1");
        kinds.add_aggregated_apis();
        let json = serde_json::to_string(&kinds).unwrap();
        assert_eq!(
            json,
            r#"["widgets.example.com","all kinds of tap.linkerd.io/v1","all kinds of aggregated APIs"]"#
        );
        assert_eq!(serde_json::from_str::<MissingKinds>(&json).unwrap(), kinds);
    }

    #[test]
    fn d7_missing_core_group_makes_every_group_incomplete() {
        let mut kinds = MissingKinds::default();
        assert!(!kinds.may_be_in("example.com"));
        kinds.add_group_version("v1");
        assert!(kinds.may_be_in("example.com"));
    }
}

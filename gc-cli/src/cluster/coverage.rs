//! Tells the output what could not be read from a cluster.

use std::collections::BTreeMap;

use super::{Cluster, ClusterView, Gap};
use crate::output::coverage::Coverage;
use crate::output::rights::Rights;
use crate::output::style::Style;
use crate::output::text::shorten;

fn unparsed(gap: Gap) -> Option<String> {
    let Gap::Unparsed { resource, namespace } = gap else { return None };
    Some(format!("{resource} in {namespace}"))
}

fn unadvised(gap: Gap) -> Option<String> {
    let Gap::Unadvised(what, fault) = gap else { return None };
    Some(format!("{what} ({fault})"))
}

impl Coverage for Cluster {
    fn failures(&self) -> BTreeMap<String, String> {
        self.gaps.failures().into_iter().map(|(what, fault)| (what, fault.to_string())).collect()
    }

    fn not_included(&self) -> Vec<String> {
        let owners =
            self.gaps.too_many_owners().into_iter().map(|place| format!("missing owners in {place}"));
        let hidden = &self.gaps.forbidden() | &self.gaps.only_at_home();
        hidden
            .into_iter()
            .chain(self.gaps.failures().into_keys())
            .chain(owners)
            .chain(self.gaps.select::<_, Vec<String>>(unparsed))
            .collect()
    }

    fn footer(&self, style: &Style) -> Vec<String> {
        let only_at_home = self.gaps.only_at_home();
        let forbidden = self.gaps.forbidden();
        let rights = Rights {
            home: &self.namespace,
            only_at_home: only_at_home.iter().map(String::as_str).collect(),
            forbidden: forbidden.iter().map(String::as_str).collect(),
        };
        let mut lines = Vec::from_iter(rights.sentence(style));
        for (why, names) in [
            ("the API server cannot list them", self.gaps.unlisted().into_keys().collect()),
            ("more than 1,000 owners are missing there", self.gaps.too_many_owners()),
            ("an object cannot be parsed", self.gaps.select(unparsed)),
        ] {
            if !names.is_empty() {
                let names = shorten(names.iter().map(String::as_str).collect(), 10);
                lines.push(format!("Not included, because {why}: {names}"));
            }
        }
        let unadvised: Vec<String> = self.gaps.select(unadvised);
        if !unadvised.is_empty() {
            let names = shorten(unadvised.iter().map(String::as_str).collect(), style.shown_max());
            lines.push(format!("Advice may be missing, because requests failed for {names}"));
        }
        lines
    }

    /// If the user gave `--namespace`, every namespaced name needs `-n`. A kubectl command without `-n` would look up
    /// the name in the context's namespace, which can have another object with the same name.
    fn implied_namespace(&self) -> &str {
        if self.searched_namespace().is_empty() { &self.namespace } else { "" }
    }
}

impl Coverage for ClusterView {
    fn failures(&self) -> BTreeMap<String, String> {
        Cluster::failures(self)
    }

    fn not_included(&self) -> Vec<String> {
        Cluster::not_included(self)
    }

    fn footer(&self, style: &Style) -> Vec<String> {
        Cluster::footer(self, style)
    }

    fn implied_namespace(&self) -> &str {
        Cluster::implied_namespace(self)
    }
}

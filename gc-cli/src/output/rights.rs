//! The one sentence about what the user may not read.

use gc_api::is_built_in;

use crate::output::style::Style;
use crate::output::text::shorten;

/// Stands among the resources if the user may not look for a trash.
pub(crate) const TRASH: &str = "the trash (if there is one)";

/// The resources that an answer lacks because of the user's permissions.
pub(crate) struct Rights<'a> {
    /// The namespace of `--namespace` or of the context.
    pub(crate) home: &'a str,
    /// These were listed only there.
    pub(crate) only_at_home: Vec<&'a str>,
    pub(crate) forbidden: Vec<&'a str>,
}

impl Rights<'_> {
    pub(crate) fn sentence(self, style: &Style) -> Option<String> {
        let mut parts = Vec::new();
        if !self.only_at_home.is_empty() {
            // A tenant lacks all kinds there, and their names would say nothing.
            let is_named = self.only_at_home.len() <= style.shown_max();
            let what = if is_named {
                resource_names(self.only_at_home, usize::MAX)
            } else {
                format!("{} kinds", self.only_at_home.len())
            };
            parts.push(format!("{what} outside the namespace {}", self.home));
        }
        if !self.forbidden.is_empty() {
            parts.push(resource_names(self.forbidden, style.shown_max()));
        }
        (!parts.is_empty())
            .then(|| format!("Not included, because you may not list them: {}", parts.join("; ")))
    }
}

/// The resources that can have data come first.
pub(crate) fn resource_names(mut names: Vec<&str>, shown_max: usize) -> String {
    names.sort_by_key(|name| match name.split_once('.') {
        _ if ["secrets", "configmaps", "persistentvolumeclaims", TRASH].contains(name) => 0,
        Some((_, group)) if !is_built_in(group) => 1,
        None => 2,
        Some(_) => 3,
    });
    shorten(names, shown_max)
}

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
        let forbidden =
            Some(resource_names(self.forbidden, style.shown_max())).filter(|names| !names.is_empty());
        if self.only_at_home.is_empty() {
            return forbidden.map(|names| format!("Not included, because you may not list them: {names}"));
        }
        // For a tenant these are all kinds, and their names would say nothing.
        let what = match self.only_at_home.len() {
            count if style.shown_max() < count => format!("{count} kinds"),
            _ => resource_names(self.only_at_home, usize::MAX),
        };
        let rest = forbidden.map(|names| format!(". Not included at all: {names}")).unwrap_or_default();
        Some(format!(
            "Searched only the namespace {} for {what}, which you may not list everywhere{rest}",
            self.home
        ))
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

//! How the user wants text to look, and how commands are written for them to paste.

use gc_print::{Layout, Renderer};

use crate::output::text::shorten;

/// How many names a list has without `-o wide`.
const SHOWN_MAX: usize = 3;

#[derive(Clone, Debug, Default)]
pub(crate) struct Style {
    /// Whether `-o wide` was given. If so, the output names all objects instead of only the first few.
    pub(crate) is_wide: bool,
    /// Whether `-v` or `-o wide` was given. If so, the text also has what cannot change the user's next step.
    pub(crate) is_verbose: bool,
    pub(crate) has_color: bool,
    pub(crate) layout: Layout,
    pub(crate) renderer: Renderer,
}

impl Style {
    /// The name of this plugin, such as `kubectl gc`.
    pub(crate) fn program(&self) -> &str {
        self.renderer.plugin()
    }

    pub(crate) fn shown_max(&self) -> usize {
        if self.is_wide { usize::MAX } else { SHOWN_MAX }
    }

    /// Joins names, as in "a, b, c and 5 more".
    pub(crate) fn list<'a>(&self, names: impl IntoIterator<Item = &'a String>) -> String {
        shorten(names.into_iter().map(String::as_str).collect(), self.shown_max())
    }

    pub(crate) fn for_diagnosis(&self) -> gc_why::Style<'_> {
        gc_why::Style { has_color: self.has_color, cluster_flags: self.renderer.quoted_flags() }
    }
}

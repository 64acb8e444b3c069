//! An edit that plants a mistake in the source.

/// A source edit in one file. The text to match must occur exactly once in the file.
#[derive(Clone, Copy, Debug)]
pub enum Edit {
    /// Replaces an expression or a statement.
    Replace {
        /// The path of the file, relative to the workspace root.
        file: &'static str,
        /// An expression, or a statement with its semicolon.
        old: &'static str,
        /// The new expression or statement.
        new: &'static str,
    },
    /// Inserts a statement.
    Insert {
        /// The path of the file, relative to the workspace root.
        file: &'static str,
        /// The beginning of the existing statement before which `new` is inserted.
        before: &'static str,
        /// The new statement.
        new: &'static str,
    },
}

impl Edit {
    pub(super) fn file(&self) -> &'static str {
        match self {
            Edit::Replace { file, .. } | Edit::Insert { file, .. } => file,
        }
    }

    /// Applies the edit to `source`, guarded so that it takes effect only while `mistake` is enabled.
    pub(super) fn apply(&self, mistake: &str, source: &str) -> Result<String, String> {
        let condition = format!("if crate::has_mistake(\"{mistake}\")");
        let (old, text) = match self {
            Edit::Replace { old, new, .. } => (old, format!("{condition} {{ {new} }} else {{ {old} }}")),
            Edit::Insert { before, new, .. } => (before, format!("{condition} {{ {new} }}\n{before}")),
        };
        match source.matches(old).count() {
            1 => Ok(source.replace(old, &text)),
            count => {
                Err(format!("{mistake}: {} has this text {count} times instead of once: {old}", self.file()))
            }
        }
    }
}

//! Errors in the configuration, and the places that they refer to.

use std::fmt;
use std::path::Path;

use crate::Error;
use crate::settings::files;

/// An invalid configuration. `Display` shows the file, the field, the cause and the fix in one line, and no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{subject}: {cause}")]
pub struct ConfigError {
    /// What the error is about, usually a file or a plugin.
    subject: String,
    cause: String,
}

impl ConfigError {
    pub(crate) fn new(subject: impl fmt::Display, cause: impl fmt::Display) -> ConfigError {
        ConfigError { subject: one_line(&subject.to_string()), cause: one_line(&cause.to_string()) }
    }
}

/// Escapes control characters: file, context and user names may contain line breaks.
fn one_line(text: &str) -> String {
    let mut line = String::new();
    for c in text.chars() {
        if c.is_control() { line.extend(c.escape_default()) } else { line.push(c) }
    }
    line
}

impl From<ConfigError> for Error {
    fn from(ConfigError { subject, cause }: ConfigError) -> Error {
        Error::Credentials { source: subject, cause }
    }
}

/// Identifies a field of a configuration file in error messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) file: String,
    pub(crate) field: String,
}

impl Location {
    pub(crate) fn new(file: impl Into<String>, field: impl Into<String>) -> Location {
        Location { file: file.into(), field: field.into() }
    }

    pub(crate) fn flag(flag: &str) -> Location {
        Location::new("the command line", flag)
    }

    pub(crate) fn error(&self, cause: &str, fix: &str) -> ConfigError {
        ConfigError::new(&self.file, format!("{}: {cause}; {fix}", self.field))
    }

    /// Reads `path`, and attributes any error to this field. `default_fix` is the advice for errors that have no
    /// specific advice.
    pub(crate) fn read_file(&self, path: &Path, default_fix: &str) -> Result<Vec<u8>, ConfigError> {
        let Location { file, field } = self;
        files::read(path, default_fix)
            .map_err(|error| ConfigError::new(file, format!("{field}: {}: {error}", path.display())))
    }
}

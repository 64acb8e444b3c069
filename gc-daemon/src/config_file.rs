//! The `--config` file. Its keys are flag names without the leading hyphens (R1):
//!
//! ```yaml
//! apiVersion: gc-daemon/v1
//! concurrent-gc-syncs: 50
//! gc-ignored-resources: [widgets.example.com]
//! dry-run: true
//! ```

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use gc_client::{exceeded_yaml_limit, yaml_options};
use gc_telemetry::text::yaml_problem;
use serde_json::Value;
use serde_saphyr::Spanned;

/// The version of the configuration file format. A file without the key `apiVersion` is assumed to have this version.
const API_VERSION: &str = "gc-daemon/v1";

/// The keys of the file, with their values.
pub(crate) type Contents = BTreeMap<String, Setting>;

/// The value of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Setting {
    /// As on the command line. It is empty for `null`, `""` and `[]`.
    pub(crate) text: String,
    /// Whether the value is `[]`, which no unset variable of a template leaves behind.
    pub(crate) is_empty_list: bool,
    pub(crate) line: u64,
}

pub(crate) fn read(file: &Path) -> Result<Contents, FileError> {
    let bytes = gc_client::read_file(file, "check the path").map_err(FileError::Unreadable)?;
    let text = gc_client::decode_text(&bytes).ok_or(FileError::NotText)?;
    // Reject an empty file, which a full disk can leave behind. Loading it would reset settings such as `cascade-limit`
    // to their defaults.
    let contents = Some(parse(&text)?).filter(|it| !it.is_empty());
    contents.ok_or(FileError::Empty)
}

fn parse(text: &str) -> Result<Contents, FileError> {
    let flags: BTreeMap<String, Spanned<Value>> = serde_saphyr::from_str_with_options(text, yaml_options())
        .map_err(|error| {
        FileError::Yaml(exceeded_yaml_limit(&error).unwrap_or_else(|| yaml_problem(&error.without_snippet())))
    })?;
    let mut contents = Contents::new();
    for (name, Spanned { value, referenced, .. }) in flags {
        let one = |value: &Value| match value {
            Value::Null => Ok(String::new()),
            Value::Array(_) | Value::Object(_) => Err(FileError::Nested { key: name.clone() }),
            Value::String(text) => Ok(text.clone()),
            Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
        };
        let is_empty_list = value.as_array().is_some_and(Vec::is_empty);
        let value = match &value {
            // An empty value cannot replace a default.
            _ if is_empty_list && name == "scratch-owners" => "none".into(),
            Value::Array(values) => values.iter().map(one).collect::<Result<Vec<_>, _>>()?.join(","),
            value => one(value)?,
        };
        if name == "apiVersion" && value != API_VERSION {
            return Err(FileError::Version(value));
        }
        contents.insert(name, Setting { text: value, is_empty_list, line: referenced.line() });
    }
    Ok(contents)
}

/// Converts flag values to the keys and values of an equivalent configuration file.
pub(crate) fn with_flags(mut values: BTreeMap<String, String>) -> BTreeMap<String, String> {
    values.retain(|name, value| name != "config" && !value.is_empty());
    values.insert("apiVersion".into(), API_VERSION.into());
    values
}

/// Why the file is refused. The message follows the name of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FileError {
    Unreadable(String),
    NotText,
    Empty,
    Yaml(String),
    Version(String),
    Nested {
        key: String,
    },
    NoValue {
        key: String,
        line: u64,
    },
    /// The value is empty, but `[]` would be accepted.
    NoList {
        key: String,
        line: u64,
    },
    NamesAnotherFile,
    Alias {
        key: String,
        of: String,
    },
    /// A key or a value would be invalid on the command line, with this message.
    Flag(String),
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreadable(why) | Self::Yaml(why) | Self::Flag(why) => f.write_str(why),
            Self::NotText => f.write_str("it is not a text file; write YAML"),
            Self::Empty => write!(f, "it is empty; for the defaults, write `apiVersion: {API_VERSION}`"),
            Self::Version(value) => {
                write!(f, "apiVersion {value:?}: is unknown; write {API_VERSION}, or use a newer gc-daemon")
            }
            Self::Nested { key } => {
                write!(f, "{key}: must be a value as on the command line, or a list of such values")
            }
            Self::NoValue { key, line } => write!(f, "{key}: needs a value at line {line}"),
            Self::NoList { key, line } => {
                write!(f, "{key}: needs a value at line {line}; for none, write []")
            }
            Self::NamesAnotherFile => f.write_str("config: a file cannot name another one; remove it"),
            Self::Alias { key, of } => write!(f, "{key}: is another name of {of}; remove one"),
        }
    }
}

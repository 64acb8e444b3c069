//! The `--config` file. Its keys are flag names without the leading hyphens (R1):
//!
//! ```yaml
//! apiVersion: gc-daemon/v1
//! concurrent-gc-syncs: 50
//! gc-ignored-resources: [widgets.example.com]
//! dry-run: true
//! ```

use std::collections::BTreeMap;
use std::path::Path;

use gc_telemetry::text::yaml_problem;
use serde_json::Value;

/// The version of the configuration file format. A file without the key `apiVersion` is assumed to have this version.
const API_VERSION: &str = "gc-daemon/v1";

/// The keys of the file, with their values. The value is empty for `null`, `""` and `[]`.
pub(crate) type Contents = BTreeMap<String, String>;

pub(crate) fn read(file: &Path) -> Result<Contents, String> {
    let bytes = gc_client::read_file(file, "check the path")?;
    let text = String::from_utf8(bytes).map_err(|_| "it is not a text file; write YAML")?;
    // Reject an empty file, which a full disk can leave behind. Loading it would reset settings such as `cascade-limit`
    // to their defaults.
    let contents = Some(parse(&text)?).filter(|it| !it.is_empty());
    contents.ok_or_else(|| format!("it is empty; for the defaults, write `apiVersion: {API_VERSION}`"))
}

fn parse(text: &str) -> Result<Contents, String> {
    let flags: BTreeMap<String, Value> =
        serde_saphyr::from_str(text).map_err(|error| yaml_problem(&error.without_snippet()))?;
    let mut contents = Contents::new();
    for (name, value) in flags {
        let one = |value: &Value| match value {
            Value::Null => Ok(String::new()),
            Value::Array(_) | Value::Object(_) => {
                Err(format!("{name}: must be a value as on the command line, or a list of such values"))
            }
            Value::String(text) => Ok(text.clone()),
            Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
        };
        let is_empty_list = value.as_array().is_some_and(Vec::is_empty);
        let value = match &value {
            Value::Array(values) => values.iter().map(one).collect::<Result<Vec<_>, _>>()?.join(","),
            value => one(value)?,
        };
        // An unset variable in a template, or a file that was cut off, must not remove the limit.
        if name == "cascade-limit" && value.is_empty() && !is_empty_list {
            return Err(format!("{name}: needs a value; for no limit, write []"));
        }
        if name == "apiVersion" && value != API_VERSION {
            return Err(format!(
                "apiVersion {value:?}: is unknown; write {API_VERSION}, or use a newer gc-daemon"
            ));
        }
        contents.insert(name, value);
    }
    Ok(contents)
}

/// Converts flag values to the keys and values of an equivalent configuration file.
pub(crate) fn with_flags(mut values: BTreeMap<String, String>) -> Contents {
    values.retain(|name, value| name != "config" && !value.is_empty());
    values.insert("apiVersion".into(), API_VERSION.into());
    values
}

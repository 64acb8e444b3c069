//! The file of `kubectl gc why --snapshot`: questions of a user, and the facts that answer them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::diagnose::Subject;
use crate::facts::Facts;

const FORMAT: &str = "kubectl-gc-why-snapshot";
const VERSION: u64 = 1;

/// Everything that is needed to repeat a diagnosis without the cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Snapshot {
    /// What the user has asked about.
    pub subjects: Vec<Subject>,
    /// Whether the command line could select any number of objects.
    pub selects_many: bool,
    /// The error for each resource whose request has failed.
    pub failures: BTreeMap<String, String>,
    /// The resources that are missing from the facts, for any reason.
    pub not_included: Vec<String>,
    /// The same in sentences.
    pub footer: Vec<String>,
    /// The facts.
    pub facts: Facts,
}

#[derive(Serialize)]
struct File<'a> {
    format: &'static str,
    version: u64,
    #[serde(flatten)]
    snapshot: &'a Snapshot,
}

#[derive(Deserialize)]
struct Header {
    #[serde(default)]
    format: String,
    #[serde(default)]
    version: u64,
}

impl Snapshot {
    /// The contents of the file, which is JSON.
    pub fn to_text(&self) -> String {
        // All keys are strings, so this cannot fail.
        serde_json::to_string_pretty(&File { format: FORMAT, version: VERSION, snapshot: self })
            .unwrap_or_default()
            + "\n"
    }

    /// Whether `start` is how [`Snapshot::to_text`] begins.
    pub fn is_start(start: &str) -> bool {
        start.lines().nth(1).is_some_and(|line| line.contains(FORMAT))
    }

    /// Parses the contents of a file.
    ///
    /// # Errors
    ///
    /// A sentence about the file, if it is no snapshot, is damaged, or has a later version.
    pub fn from_text(text: &str) -> Result<Snapshot, String> {
        let damaged =
            |error: serde_json::Error| format!("it is damaged, or is not from why --snapshot: {error}");
        match serde_json::from_str::<Header>(text).map_err(damaged)? {
            Header { format, .. } if format != FORMAT => Err("it is not from why --snapshot".into()),
            Header { version: VERSION, .. } => serde_json::from_str(text).map_err(damaged),
            Header { version, .. } => Err(format!(
                "it has version {version}, and this program reads version {VERSION}; upgrade kubectl gc"
            )),
        }
    }
}

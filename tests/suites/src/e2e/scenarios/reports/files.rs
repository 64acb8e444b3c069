//! The files in `tests/reports`. Its README describes each key.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use json_patch::merge;

use crate::support::failure::{Doing, Result};

/// A public report, or a healthy control.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Report {
    /// Empty for a control.
    #[serde(default)]
    pub url: String,
    pub cause: String,
    /// A merge patch for each operator that is not in its usual state.
    #[serde(default)]
    pub operators: BTreeMap<String, Value>,
    pub objects: Vec<Object>,
    pub kopf: Option<Kopf>,
    pub symptom: Option<Symptom>,
    pub why: String,
    pub user: Option<User>,
    pub expect: Expectation,
    pub known_miss: Option<String>,
    pub follow: Option<Follow>,
}

/// The advised commands that are run, and what controllers do then.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Follow {
    pub run: Vec<Step>,
    #[serde(default)]
    pub then: Vec<Play>,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub enum Step {
    Pattern(String),
    Advice(Advice),
}

impl Step {
    pub fn advice(&self) -> Advice {
        match self {
            Step::Pattern(pattern) => Advice { command: pattern.clone(), edit: None, ask_again: false },
            Step::Advice(advice) => advice.clone(),
        }
    }
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Advice {
    /// A pattern for commands of the answer.
    pub command: String,
    /// A sed script for `kubectl edit`.
    pub edit: Option<String>,
    #[serde(default)]
    pub ask_again: bool,
}

/// What a controller does to an object, and when.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Play {
    pub object: String,
    /// The controller's workload. `None` is kube-controller-manager.
    pub by: Option<String>,
    /// A finalizer.
    pub removes: Option<String>,
    pub evicts: bool,
    pub if_gone: Vec<String>,
    pub unless_annotated: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Expectation {
    pub outlook: Vec<String>,
    pub cause: Vec<Alternatives>,
    pub step: Vec<Alternatives>,
    pub never: Vec<Alternatives>,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub enum Alternatives {
    Text(String),
    Several(Vec<String>),
}

impl Alternatives {
    pub fn texts(&self) -> &[String] {
        match self {
            Alternatives::Text(text) => std::slice::from_ref(text),
            Alternatives::Several(texts) => texts,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Kopf {
    /// The workload that the real Kopf stands for, as `namespace/name`.
    pub workload: String,
    /// Python source.
    pub handlers: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Symptom {
    pub get: Option<String>,
    pub patch: Option<String>,
    pub delete: Option<String>,
    pub error: String,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct User {
    pub rules: Vec<String>,
    pub local_rules: BTreeMap<String, Vec<String>>,
}

/// An object with its history.
#[derive(Clone, Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "camelCase")]
pub struct Object {
    pub object: String,
    pub api_version: Option<String>,
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
    pub finalizers: Vec<String>,
    pub owners: Vec<String>,
    pub by: Option<String>,
    pub controller: Option<String>,
    pub finalizers_by: Option<String>,
    pub status_by: Option<String>,
    pub writes: Vec<Write>,
    pub created: Option<String>,
    pub deleted: Option<String>,
    pub cascade: Option<String>,
    pub written: Option<String>,
    pub gone: bool,
    pub events: Vec<Event>,
    pub count: Option<usize>,
    pub goes: bool,
    pub state: State,
    pub message: Option<String>,
    pub log: Vec<String>,
    pub logs: BTreeMap<String, Vec<String>>,
    pub retries: Option<Retries>,
    pub status: Option<Value>,
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

#[derive(Clone, Deserialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct Write {
    pub by: String,
    pub ago: String,
    pub patch: Value,
}

#[derive(Clone, Deserialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct Event {
    pub r#type: Option<String>,
    pub reason: String,
    pub message: String,
    pub from: Option<String>,
    pub last: String,
    pub first: Option<String>,
    pub count: Option<u32>,
}

/// How often the lines of a log appear.
#[derive(Clone, Deserialize, Serialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct Retries {
    pub every: String,
    pub count: i64,
}

/// The state of a pod or a workload.
#[derive(Clone, Copy, Default, Deserialize, Serialize, PartialEq)]
#[serde(rename_all = "camelCase")]
pub enum State {
    #[default]
    Running,
    NotReady,
    Crashing,
    ImagePull,
    Unschedulable,
    Succeeded,
    Failed,
    ScaledToZero,
    Gone,
}

/// The installation of an operator.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Operator {
    pub namespace: String,
    pub by: Option<String>,
    pub labels: BTreeMap<String, String>,
    pub definitions: Vec<String>,
    pub workloads: BTreeMap<String, Workload>,
    pub webhooks: Vec<Webhook>,
    pub api_services: BTreeMap<String, String>,
    pub objects: Vec<Object>,
    pub uninstalled: Option<String>,
    pub leaves: Vec<Part>,
}

/// The parts of an installation, in the order in which they are created.
#[derive(Clone, Copy, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "camelCase")]
pub enum Part {
    Objects,
    Rbac,
    Workloads,
    Leases,
    Services,
    ApiServices,
    Webhooks,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct Workload {
    pub kind: Option<String>,
    pub namespace: Option<String>,
    pub replicas: Option<usize>,
    pub service_account: Option<String>,
    pub image: String,
    pub container: Option<String>,
    pub program: Option<String>,
    pub args: Vec<String>,
    pub env: BTreeMap<String, String>,
    pub sidecars: BTreeMap<String, String>,
    pub labels: BTreeMap<String, String>,
    pub owners: Vec<String>,
    pub rules: Vec<String>,
    pub local_rules: Vec<String>,
    pub rules_in: Vec<String>,
    pub lease: Option<String>,
    pub holder: Option<String>,
    pub service: Option<String>,
    pub log: Vec<String>,
    pub logs: BTreeMap<String, Vec<String>>,
    pub retries: Option<Retries>,
    pub state: State,
    pub since: Option<String>,
    pub message: Option<String>,
    pub lacks: Vec<String>,
}

#[derive(Deserialize)]
pub struct Webhook {
    pub configuration: String,
    pub name: String,
    pub service: String,
    pub rules: Vec<String>,
    pub denies: Option<String>,
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

/// Reads the YAML files in `folders`, each with its name.
pub fn read_folders(root: &Path, folders: &[&str]) -> Result<Vec<(String, Value)>> {
    let mut files = Vec::new();
    for folder in folders.iter().map(|folder| root.join(folder)).filter(|folder| folder.is_dir()) {
        let entries = fs::read_dir(&folder).doing(|| format!("cannot read {}", folder.display()))?;
        let mut paths: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
        paths.sort();
        for path in paths.iter().filter(|path| path.extension().is_some_and(|it| it == "yaml")) {
            let cannot = || format!("cannot read {}", path.display());
            let value = serde_saphyr::from_str(&fs::read_to_string(path).doing(cannot)?).doing(cannot)?;
            files.push((path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), value));
        }
    }
    Ok(files)
}

pub fn parse<T: DeserializeOwned>(name: &str, value: &Value) -> Result<T> {
    T::deserialize(value).doing(|| format!("cannot read {name}"))
}

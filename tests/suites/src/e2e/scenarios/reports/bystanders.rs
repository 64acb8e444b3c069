//! The workloads that stand beside every world, and have nothing to do with any. They may not change an answer.
//!
//! A diagnosis is a function of its snapshot, so the answer without them needs no second cluster.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::failure::{Doing, Result};
use crate::support::json::ValueExt;

/// The name of their file among the operators.
const FILE: &str = "bystanders";

/// The names of the workloads. The names of their pods, roles, bindings and Leases begin with these.
pub struct Bystanders(Vec<String>);

impl Bystanders {
    pub fn among(operators: &[(String, Value)]) -> Bystanders {
        let workloads = operators
            .iter()
            .filter(|(name, _)| name == FILE)
            .filter_map(|(_, it)| it["workloads"].as_object());
        Bystanders(workloads.flat_map(|it| it.keys().cloned()).collect())
    }

    /// Writes a copy of a snapshot without their objects. `None` if it has none.
    pub fn remove_from(&self, snapshot: &Path) -> Result<Option<PathBuf>> {
        let cannot = || format!("cannot copy {}", snapshot.display());
        let mut file: Value =
            serde_json::from_str(&fs::read_to_string(snapshot).doing(cannot)?).doing(cannot)?;
        let answers = file["facts"]["answers"].as_array_mut().into_iter().flatten();
        let mut removed = 0;
        for objects in answers.filter_map(|it| it.pointer_mut("/1/objects")?.as_array_mut()) {
            removed += objects
                .extract_if(.., |it| self.0.iter().any(|name| it.meta("name").starts_with(name)))
                .count();
        }
        let copy = snapshot.with_extension("alone.json");
        (0 < removed).then(|| fs::write(&copy, file.to_string()).doing(cannot).map(|()| copy)).transpose()
    }
}

/// The causes and the commands that write, as far as only one of two answers has them.
pub fn differences(beside: &Value, alone: &Value) -> Vec<String> {
    let (beside, alone) = (essence(beside), essence(alone));
    let added = beside.difference(&alone).map(|it| format!("only with the bystanders: {it}"));
    added.chain(alone.difference(&beside).map(|it| format!("only without the bystanders: {it}"))).collect()
}

fn essence(answer: &Value) -> BTreeSet<String> {
    let lines = |it: &Value| {
        let fields = ["cause", "finalizer", "objects", "outlook", "controllerState", "reason"];
        let commands = it["commands"].elements().map(Value::text).filter(|it| is_write(it));
        commands
            .map(String::from)
            .chain([fields.map(|key| it[key].to_string()).join(" ")])
            .collect::<Vec<_>>()
    };
    ["causes", "notes"].into_iter().flat_map(|key| answer[key].elements()).flat_map(lines).collect()
}

pub fn is_write(command: &str) -> bool {
    const READING: [&str; 7] = ["logs", "describe", "get", "auth", "gc stuck", "gc preview", "gc why"];
    !READING.iter().any(|it| command.starts_with(&format!("kubectl {it}"))) && !command.contains("--dry-run")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_commands_that_read_may_differ() {
        let answer = |commands: &[&str]| json!({"causes": [{"cause": "Finalizer", "commands": commands}]});
        let found = differences(&answer(&["kubectl logs a", "kubectl scale a"]), &answer(&[]));
        assert_eq!(found, ["only with the bystanders: kubectl scale a"]);
    }
}

//! Asks the plugin, and compares its answer with the expectation.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

use super::bystanders::{Bystanders, differences};
use super::files::{Alternatives, Expectation};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::threads::in_parallel;

pub struct Plugin {
    program: PathBuf,
    /// False for an earlier build that is measured with `--cli`.
    has_snapshots: bool,
    bystanders: Bystanders,
}

#[derive(Default)]
pub struct Answer {
    /// The standard output, followed by the standard error.
    pub text: String,
    /// The output of `-o json`, or null if there is none.
    pub json: Value,
    /// What `--from` has printed, if it differs.
    pub other_offline_text: Option<String>,
    /// What the bystanders change.
    pub influences: Vec<String>,
}

/// What is wrong with an answer.
pub struct Verdict {
    pub misses: Vec<String>,
    pub false_texts: Vec<String>,
}

impl Plugin {
    pub fn new(program: PathBuf, bystanders: Bystanders) -> Result<Plugin> {
        let mut plugin = Plugin { program, has_snapshots: false, bystanders };
        plugin.has_snapshots = plugin.run(None, &["--help"])?.0.contains("--snapshot");
        Ok(plugin)
    }

    /// Runs `why` with the words of `question`. The facts are saved in `snapshot`.
    pub fn ask(&self, kubeconfig: &Path, question: &str, snapshot: &Path) -> Result<Answer> {
        let live = |more: &[&str]| {
            self.run(
                Some(kubeconfig),
                &question.split_whitespace().chain(more.iter().copied()).collect::<Vec<_>>(),
            )
        };
        let file = &*snapshot.to_string_lossy();
        std::fs::remove_file(snapshot).ok();
        let (text, errors) = if self.has_snapshots { live(&["--snapshot", file]) } else { live(&[]) }?;
        let mut answer = if self.has_snapshots && !text.is_empty() {
            self.replay(snapshot, &text)?
        } else {
            Answer {
                json: serde_json::from_str(&live(&["-o", "json"])?.0).unwrap_or_default(),
                ..Answer::default()
            }
        };
        // The warning about sharing the snapshot is no part of the answer.
        let errors: String = errors.split_inclusive('\n').filter(|line| !line.contains(file)).collect();
        answer.text = text + &errors;
        Ok(answer)
    }

    /// Repeats the answer `text` from its snapshot: as text, as JSON, and as JSON without the bystanders.
    fn replay(&self, snapshot: &Path, text: &str) -> Result<Answer> {
        let from = |file: &Path, more: &[&str]| {
            self.run(None, &[&["--from", &file.to_string_lossy()], more].concat())
        };
        let outputs = in_parallel(3, 3, |index| match index {
            0 => from(snapshot, &[]).map(Some),
            1 => from(snapshot, &["-o", "json"]).map(Some),
            _ => self.bystanders.remove_from(snapshot)?.map(|it| from(&it, &["-o", "json"])).transpose(),
        })?;
        let [json, alone] = [1, 2].map(|index| {
            outputs[index].as_ref().map(|(it, _)| serde_json::from_str::<Value>(it).unwrap_or_default())
        });
        let (json, offline) = (json.unwrap_or_default(), outputs[0].clone());
        Ok(Answer {
            text: text.into(),
            other_offline_text: offline.filter(|(it, _)| it != text).map(|(it, errors)| it + &errors),
            influences: alone.map(|it| differences(&json, &it)).unwrap_or_default(),
            json,
        })
    }

    /// Returns the standard output and the standard error. Without `kubeconfig`, the plugin has no cluster.
    fn run(&self, kubeconfig: Option<&Path>, arguments: &[&str]) -> Result<(String, String)> {
        let mut command = Command::new(&self.program);
        command.env_clear().env("KUBECONFIG", kubeconfig.unwrap_or(Path::new("/dev/null")));
        let output = command.arg("why").args(arguments).stdin(Stdio::null()).output();
        let output = output.doing(|| format!("cannot run {}", self.program.display()))?;
        let [text, errors] =
            [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it).into_owned());
        let has_crashed = output.status.code().is_none() || errors.contains("panicked");
        ensure(!has_crashed, || format!("the plugin ended with {}: {errors}", output.status))?;
        Ok((text, errors))
    }
}

pub fn judge(answer: &Answer, expected: &Expectation) -> Verdict {
    let mut misses = Vec::new();
    let outlook = answer.json["outlook"].text();
    if !expected.outlook.is_empty() && !expected.outlook.iter().any(|it| it == outlook) {
        misses.push(format!("outlook {outlook:?} instead of {}", expected.outlook.join(" or ")));
    }
    for (what, all) in [("cause", &expected.cause), ("step", &expected.step)] {
        let missing = all
            .iter()
            .map(Alternatives::texts)
            .filter(|texts| !texts.iter().any(|it| answer.text.lines().any(|line| contains(line, it))));
        misses.extend(missing.map(|texts| format!("{what} {texts:?}")));
    }
    let never = expected.never.iter().flat_map(Alternatives::texts);
    let false_lines =
        never.filter_map(|pattern| answer.text.lines().find(|line| starts_a_word(line, pattern)));
    Verdict {
        misses,
        false_texts: false_lines.map(|line| line.trim().into()).chain(answer.influences.clone()).collect(),
    }
}

/// Whether `line` contains the parts of `pattern` in their order.
pub fn contains(line: &str, pattern: &str) -> bool {
    let (line, pattern) = (line.to_lowercase(), pattern.to_lowercase());
    pattern.split(" ... ").try_fold(line.as_str(), |rest, part| Some(rest.split_once(part)?.1)).is_some()
}

/// Like [`contains`], but "start it" is not found in "restart it".
fn starts_a_word(line: &str, pattern: &str) -> bool {
    let (line, pattern) = (line.to_lowercase(), pattern.to_lowercase());
    let mut starts = line.match_indices(pattern.split(" ... ").next().unwrap_or_default());
    let is_word = pattern.starts_with(char::is_alphanumeric);
    starts.any(|(at, _)| {
        !(is_word && line[..at].ends_with(char::is_alphanumeric)) && contains(&line[at..], &pattern)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::e2e::scenarios::reports::files::parse;

    #[test]
    fn verdict_names_misses_and_false_texts() {
        let text = "keda-operator is Scaled to zero\n  Fix  kubectl scale deploy/keda-operator\n".to_owned();
        let answer = Answer { text, json: json!({ "outlook": "Unknown" }), ..Answer::default() };
        let expected = json!({
            "outlook": ["Stuck"],
            "cause": [["0 replicas", "scaled to zero"], "zero ... Fix"],
            "step": ["kubectl scale ... keda-operator"],
            "never": ["fix ... scale", "scale ... fix", "ale deploy"],
        });
        let verdict = judge(&answer, &parse("it", &expected).unwrap());
        assert_eq!(verdict.misses, ["outlook \"Unknown\" instead of Stuck", "cause [\"zero ... Fix\"]"]);
        assert_eq!(verdict.false_texts, ["Fix  kubectl scale deploy/keda-operator"]);
    }
}

//! Runs the commands that an answer advises, and checks that the object goes because of them.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::answer::{Answer, contains};
use super::files::{Advice, Follow, Report, Step};
use super::play::Controllers;
use super::stage::Stage;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::DEADLINE;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};

/// The commands that ask for confirmation.
const CONFIRMED: [&str; 2] = ["kubectl gc release ", "kubectl gc delete "];

/// The shell of the user who has asked.
struct Shell<'a> {
    programs: &'a Programs,
    kubeconfig: &'a Path,
}

/// Follows the advice in `answer`. Returns the commands that have run.
pub fn follow(
    stage: &Stage,
    programs: &Programs,
    report: &Report,
    Follow { run, then }: &Follow,
    answer: &Answer,
    ask_again: impl Fn() -> Result<Answer>,
) -> Result<Vec<String>> {
    let (api, path) = (&stage.builder.api, path_of_subject(stage, answer)?);
    let controllers = Controllers::new(stage, report, then)?;
    controllers.settle()?;
    ensure(api.get(&path)?.is_some(), || format!("{path} goes without the commands"))?;
    let shell = Shell { programs, kubeconfig: &stage.kubeconfig(report)? };
    let mut done = Vec::new();
    for Advice { command: pattern, edit, ask_again: needs_new_answer } in run.iter().map(Step::advice) {
        let commands = if needs_new_answer {
            eventually("a new answer has the next command", DEADLINE, || {
                controllers.settle()?;
                Ok(pick(&ask_again()?.json, &pattern)
                    .map_or_else(|it| Poll::NotYet(it.to_string()), Poll::Done))
            })?
        } else {
            pick(&answer.json, &pattern)?
        };
        for command in commands {
            shell.run(&command, edit.as_deref(), &controllers)?;
            done.push(command);
        }
    }
    eventually(&format!("{path} goes after {done:?}"), DEADLINE, || {
        let obstacles = controllers.settle()?;
        Ok(match api.is_gone(&path)? {
            Poll::NotYet(_) if !obstacles.is_empty() => Poll::NotYet(obstacles.join("; ")),
            state => state,
        })
    })?;
    Ok(done)
}

/// The path of the object that the user has asked about.
fn path_of_subject(stage: &Stage, answer: &Answer) -> Result<String> {
    let [api_version, kind, namespace, name] =
        ["apiVersion", "kind", "namespace", "name"].map(|key| answer.json["object"][key].text());
    let group = api_version.rsplit_once('/').map_or("", |(group, _)| group);
    Ok(stage.builder.locate(&format!("{kind}.{group} {namespace}/{name}"))?.path())
}

/// The commands of an answer that match `pattern`, each once. Fails if there is none.
fn pick(answer: &Value, pattern: &str) -> Result<Vec<String>> {
    let rows = ["causes", "notes"].into_iter().flat_map(|key| answer[key].elements());
    let all: Vec<&str> = rows.flat_map(|row| row["commands"].elements()).map(Value::text).collect();
    let mut picked = Vec::new();
    for command in all.iter().filter(|it| contains(it, pattern)).map(|it| (*it).to_owned()) {
        if !picked.contains(&command) {
            picked.push(command);
        }
    }
    ensure(!picked.is_empty(), || format!("the answer has no command {pattern:?}, only {all:?}"))?;
    Ok(picked)
}

impl Shell<'_> {
    /// Runs a command, which must succeed. `edit` is the sed script that stands for the user's editor.
    fn run(&self, line: &str, edit: Option<&str>, controllers: &Controllers<'_>) -> Result<()> {
        let home = self.programs.dir();
        let (script, log) = (home.join("edit.sed"), home.join("command.log"));
        fs::write(&script, edit.unwrap_or_default())
            .doing(|| format!("cannot write {}", script.display()))?;
        fs::remove_file(&log).ok();
        let usual = std::env::var_os("PATH").unwrap_or_default();
        let path = std::env::join_paths([home.to_owned()].into_iter().chain(std::env::split_paths(&usual)));
        let confirmation = if CONFIRMED.iter().any(|it| line.starts_with(it)) { " --yes" } else { "" };
        let mut command = tied("sh");
        command.args(["-c", &format!("{line}{confirmation}")]).current_dir(home).env_clear();
        command.env("PATH", path.doing(|| "cannot extend PATH".into())?).env("HOME", home);
        command.env("KUBECONFIG", self.kubeconfig).env("KUBE_EDITOR", "sed -i -f edit.sed");
        let mut process = Process::start(line, command, &log)?;
        // The controllers keep working, because `kubectl delete` waits until its object is gone.
        let ended = eventually(line, DEADLINE, || controllers.reconcile().and_then(|_| process.poll()));
        let status = ended.map_err(|failure| failure.with_log(&process.log_tail()))?;
        let failed = || Failure::new(format!("{line}: {status}")).with_log(&process.log_tail());
        if status.success() { Ok(()) } else { Err(failed()) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn pattern_picks_each_matching_command_once() {
        let answer = json!({ "causes": [
            { "commands": ["kubectl logs a", "kubectl delete pod/a"], "fix": "kubectl scale deploy/a" },
            { "commands": ["kubectl delete pod/b", "kubectl delete pod/a"] },
        ] });
        assert_eq!(
            pick(&answer, "delete ... pod").unwrap(),
            ["kubectl delete pod/a", "kubectl delete pod/b"]
        );
        assert!(pick(&answer, "kubectl scale").is_err());
    }
}

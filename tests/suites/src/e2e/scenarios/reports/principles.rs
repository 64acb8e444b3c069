//! The principles that every answer obeys, whatever its world is. gc-why's README names them.

use serde_json::{Value, json};

use super::answer::Answer;
use super::bystanders::is_write;
use super::files::{Report, parse};
use crate::support::failure::Result;
use crate::support::json::ValueExt;

/// The name of the objects that have nothing to do with any report.
const BYSTANDER: &str = "bystander";
/// The longest line that is no command. A message has at most 700 characters.
const LINE_MAX: usize = 900;

/// Puts a failed hook of another release beside the object, unless the namespace is part of the report.
pub fn add_bystander(report: &mut Report) -> Result<()> {
    let Some((_, namespace)) = report.why.split_once(" -n ") else { return Ok(()) };
    let namespace = namespace.split(' ').next().unwrap_or_default();
    if report.objects.iter().any(|it| it.object == format!("Namespace {namespace}")) {
        return Ok(());
    }
    let failed = ["FailureTarget", "Failed"]
        .map(|it| json!({"type": it, "status": "True", "reason": "BackoffLimitExceeded"}));
    let job = json!({
        "object": format!("Job {namespace}/{BYSTANDER}-uninstall"),
        "created": "1s",
        "labels": {"app.kubernetes.io/instance": BYSTANDER},
        "annotations": {"helm.sh/hook": "post-delete"},
        "status": {"failed": 1, "startTime": "$(ago 1s)", "conditions": failed},
    });
    report.objects.insert(0, parse(BYSTANDER, &job)?);
    Ok(())
}

/// The principles that an answer breaks.
pub fn broken(Answer { text, json, .. }: &Answer) -> Vec<&'static str> {
    let causes = json["causes"].as_array().map_or(&[][..], Vec::as_slice);
    let any = |is_it: &dyn Fn(&Value) -> bool| causes.iter().any(is_it);
    let says =
        |cause: &Value, field: &str, words: &[&str]| words.iter().any(|it| cause[field].text().contains(it));
    let changes: Vec<&str> = causes.iter().flat_map(changes).collect();
    let age = text.split_once("has been terminating for ").and_then(|it| it.1.split([' ', '.']).next());
    let is_old = age.is_some_and(|it| it.contains(['h', 'd', 'y'])) && json["outlook"] != "InProgress";
    let has_end = any(&|it| says(it, "fix", &["wait until 2", "wait until the end"]));
    let last_resort = |words: &str| changes.iter().any(|it| it.contains(words));
    let is_refusal =
        |it: &Value| it["cause"] == "UpdateRefused" && says(it, "reason", &["webhook", "AdmissionPolicy"]);
    let changes_object = |cause: &Value| {
        let name = format!("/{} ", cause["objects"][0]["name"].text());
        changes
            .first()
            .is_some_and(|it| format!("{it} ").contains(&name) && !it.contains("webhookconfiguration"))
    };
    let is_raw = |line: &Value| ["{\"", "time=", "level="].iter().any(|it| line.text().starts_with(it));
    let is_quoted = |it: &Value| ["status", "events", "log"].iter().any(|field| !it[field][0].is_null());
    [
        ("a link needs evidence", text.contains(BYSTANDER)),
        (
            "absence proves little: only an expired Lease proves that a controller is gone",
            any(&|it| says(it, "controller", &[" is gone:"]) && !says(it, "controller", &["Lease"])),
        ),
        (
            "progress is a change",
            is_old && json["outlook"] == "Waiting" && !has_end && text.contains(" times in "),
        ),
        ("a failure is quoted", any(&|it| says(it, "reason", &["keeps failing"]) && !is_quoted(it))),
        (
            "never end at wait",
            is_old
                && changes.is_empty()
                && !any(&|it| says(it, "fix", &["ask somebody", "subresource finalize"])),
        ),
        (
            "the last resort has its price",
            (last_resort("--finalizer") && !any(&|it| it["ifRemoved"].is_string()))
                || (last_resort("--force") && !any(&|it| it["ifForced"].is_string())),
        ),
        (
            "the first command can work",
            any(&|it| is_refusal(it) && (changes_object(it) || causes[0]["cause"] != "UpdateRefused")),
        ),
        (
            "nothing contradicts the first line",
            (text.contains("needs no action") && (last_resort("--finalizer") || last_resort("--force")))
                || (json["outlook"].is_string()
                    && (json["outlook"] == "Stuck") != any(&|it| it["outlook"] == "Stuck")),
        ),
        (
            "nothing contradicts the state of the controller",
            any(&|it| {
                it["controllerState"] == "Healthy"
                    && says(it, "fix", &["again; it then finishes the deletion", "start it\n"])
            }),
        ),
        (
            "short",
            text.lines().any(|it| LINE_MAX < it.len() && !it.trim_start().starts_with("kubectl "))
                || any(&|it| it["log"].as_array().is_some_and(|lines| lines.iter().any(is_raw)))
                || any(&|it| says(it, "destroys", &["unknown"]))
                || (text.contains("About namespace/") && text.contains("NamespaceContentRemaining")),
        ),
    ]
    .into_iter()
    .filter_map(|(principle, is_broken)| is_broken.then_some(principle))
    .collect()
}

/// The commands of the steps that change something.
fn changes(cause: &Value) -> impl Iterator<Item = &str> {
    let commands = cause["commands"].as_array().into_iter().flatten().map(Value::text);
    commands.filter(|it| cause["fix"].text().contains(it)).filter(|it| is_write(it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broken_principles_are_named() {
        let check = |first_line: &str, cause: Value| {
            let json = json!({"outlook": cause["outlook"], "causes": [cause]});
            broken(&Answer { text: first_line.into(), json, ..Answer::default() })
        };
        let waits = json!({"outlook": "Waiting", "fix": "wait"});
        assert_eq!(check("a has been terminating for 5m and waits", waits.clone()), [""; 0]);
        assert_eq!(check("a has been terminating for 5h and waits", waits), ["never end at wait"]);
        let edit = "kubectl edit widget/a -n shop";
        let refused = json!({
            "cause": "UpdateRefused", "outlook": "Stuck", "reason": "admission webhook denied",
            "objects": [{"name": "a"}], "fix": edit, "commands": [edit], "log": ["{\"level\":"],
        });
        assert_eq!(
            check("job/bystander", refused),
            ["a link needs evidence", "the first command can work", "short"]
        );
    }
}

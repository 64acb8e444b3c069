//! Reads the report of Kubernetes' tests, which is in Ginkgo's JSON format. Ginkgo calls a test a spec.

use serde_json::Value;

use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::suite::Tally;

/// The results of a run.
#[derive(Debug, Default)]
pub struct Outcome {
    /// One line for each spec that ran and each failed setup or cleanup step, in the order of the report. If some of
    /// the selected specs never ran, the last line says how many.
    pub lines: Vec<String>,
    /// The numbers of passed and failed specs. A failed setup or cleanup step also counts as a failure.
    pub tally: Tally,
}

/// Parses a report. Selected specs that never ran count as failed, so a run that stops early does not pass.
pub fn read(json: &str) -> Result<Outcome> {
    let reports: Value =
        serde_json::from_str(json).doing(|| "the suite's report is not valid JSON".into())?;
    let report = &reports[0];
    let (Some(will_run), Some(specs)) =
        (report["PreRunStats"]["SpecsThatWillRun"].as_u64(), report["SpecReports"].as_array())
    else {
        return Err(Failure::new("the suite's report holds no specs"));
    };
    let mut outcome = Outcome::default();
    let mut ran = 0;
    for spec in specs.iter().filter(|spec| has_run(spec)) {
        let is_spec = spec["LeafNodeType"] == "It";
        ran += u64::from(is_spec);
        let (name, took_s) = (name(spec), spec["RunTime"].as_f64().unwrap_or_default() / 1e9);
        if spec["State"] != "passed" {
            outcome.tally.failed += 1;
            outcome.lines.push(format!("FAILED {name}: {}", reason(spec)));
        } else if is_spec {
            outcome.tally.passed += 1;
            outcome.lines.push(format!("ok {name} {took_s:.1}s"));
        }
    }
    let never_ran = will_run.saturating_sub(ran);
    if never_ran > 0 {
        outcome.tally.failed += never_ran;
        outcome.lines.push(format!("FAILED {never_ran} more that never ran"));
    }
    Ok(outcome)
}

/// Whether a spec has started. Ginkgo reports both unselected specs and specs that skip themselves as skipped, but only
/// the latter have a duration.
fn has_run(spec: &Value) -> bool {
    let is_left_out = spec["State"] == "skipped" || spec["State"] == "pending";
    !is_left_out || spec["RunTime"].as_f64().is_some_and(|time_ns| time_ns > 0.0)
}

/// The full name of a spec, including its Ginkgo containers. A setup or cleanup step is named after its type.
fn name(spec: &Value) -> String {
    let containers = spec["ContainerHierarchyTexts"].elements();
    let texts = containers.chain([&spec["LeafNodeText"]]).filter_map(Value::as_str);
    let words: Vec<&str> = texts.filter(|text| !text.is_empty()).collect();
    if words.is_empty() { spec["LeafNodeType"].as_str().unwrap_or("?").into() } else { words.join(" ") }
}

/// Failure messages are truncated to this length, because they often contain whole objects. The log has the full text.
const REASON_CHARS: usize = 200;

/// Describes why a spec failed: its state, and the truncated first line of its failure message.
fn reason(spec: &Value) -> String {
    let state = spec["State"].as_str().unwrap_or("no state");
    let message = spec["Failure"]["Message"].text();
    let first_line = message.lines().next().unwrap_or_default();
    let beginning: String = first_line.chars().take(REASON_CHARS).collect();
    if beginning.is_empty() { state.into() } else { format!("{state}: {beginning}") }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use serde_json::json;

    use super::*;

    #[test]
    fn only_specs_that_pass_count_as_passed() {
        let specs = [
            ("SynchronizedBeforeSuite", "", "passed", 0.1, ""),
            ("It", "should collect", "passed", 5.25, ""),
            ("It", "should not be selected", "skipped", 0.0, ""),
            ("It", "should skip itself", "skipped", 0.1, ""),
            ("It", "should orphan", "failed", 30.0, "expect 2 pods, got 1 pods\nand more"),
            ("SynchronizedAfterSuite", "", "timedout", 600.0, ""),
        ];
        let specs = specs.map(|(leaf_type, text, state, took_s, message)| {
            json!({
                "LeafNodeType": leaf_type,
                "LeafNodeText": text,
                "State": state,
                "RunTime": took_s * 1e9,
                "Failure": { "Message": message },
            })
        });
        let report = json!([{ "PreRunStats": { "SpecsThatWillRun": 13 }, "SpecReports": specs }]);
        let Outcome { lines, tally } = read(&report.to_string()).unwrap();
        expect![[r#"
            ok should collect 5.2s
            FAILED should skip itself: skipped
            FAILED should orphan: failed: expect 2 pods, got 1 pods
            FAILED SynchronizedAfterSuite: timedout
            FAILED 10 more that never ran
            1 passed, 13 failed
        "#]]
        .assert_eq(&format!("{}\n{} passed, {} failed\n", lines.join("\n"), tally.passed, tally.failed));
        assert!(read(r#"[{"SpecReports": []}]"#).is_err());
    }
}

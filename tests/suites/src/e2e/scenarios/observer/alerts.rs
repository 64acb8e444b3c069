//! Evaluates the shipped alert rules on real samples, with promtool.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use serde_json::{Value, json};

use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::Result;
use crate::support::process::{find_on_path, output};
use crate::support::skip::skip;

/// Checks that exactly the alerts `expected` fire if Prometheus scrapes the page `before` for five minutes, and then the
/// page `after` for `minutes`.
pub fn check(before: &str, after: &str, minutes: u32, expected: &[&str]) -> Result<()> {
    evaluate(before, after, minutes, ".+", expected)
}

/// Like [`check`], but ignores other alerts, which the objects of earlier scenarios can cause.
pub fn check_one(before: &str, after: &str, minutes: u32, expected: &str) -> Result<()> {
    evaluate(before, after, minutes, expected, &[expected])
}

fn evaluate(before: &str, after: &str, minutes: u32, pattern: &str, expected: &[&str]) -> Result<()> {
    // `.ci/install-tools` installs promtool there.
    let installed = Some(workspace().join("target/tools/usr/bin/promtool")).filter(|it| it.is_file());
    let Some(promtool) = find_on_path("promtool").or(installed) else {
        return skip("promtool", &format!("the evaluation of the alert rules for {expected:?}"));
    };
    let before = samples(before);
    let mut input = vec![json!({ "series": "up{job=\"gc-daemon\"}", "values": "1x60" })];
    for (series, value) in samples(after) {
        let values = format!("{}x4 {value}x{minutes}", before.get(&series).unwrap_or(&"_"));
        input.push(json!({ "series": series, "values": values }));
    }
    let firing = expected.iter().collect::<BTreeSet<_>>().into_iter();
    let firing: Vec<Value> =
        firing.map(|name| json!({ "labels": format!("{{alertname=\"{name}\"}}"), "value": 1 })).collect();
    let query = json!({
        "expr": format!("group by (alertname) (ALERTS{{alertstate=\"firing\", alertname=~\"{pattern}\"}})"),
        "eval_time": format!("{}m", 5 + minutes),
        "exp_samples": firing,
    });
    let test = json!({
        "rule_files": [workspace().join("deploy/monitoring/alerts.yaml")],
        "tests": [{ "interval": "1m", "input_series": input, "promql_expr_test": [query] }],
    });
    let dir = RunDir::new("gc-alerts")?;
    let mut command = Command::new(promtool);
    command.args(["test", "rules"]).arg(dir.write("test.json", &test.to_string())?);
    output("promtool", command).map(drop)
}

/// The value of each series on a metrics page, with the label that Prometheus adds.
fn samples(page: &str) -> BTreeMap<String, &str> {
    let samples = page.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '));
    let with_job = |series: &str| match series.split_once('{') {
        Some((name, labels)) => format!("{name}{{job=\"gc-daemon\",{labels}"),
        None => format!("{series}{{job=\"gc-daemon\"}}"),
    };
    samples.map(|(series, value)| (with_job(series), value)).collect()
}

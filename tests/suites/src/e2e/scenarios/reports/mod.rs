//! Judges `kubectl gc why` by public reports of stuck deletions. `tests/reports/README.md` describes the files.

mod answer;
mod backend;
mod bystanders;
mod control_plane;
mod etcd;
mod files;
mod follow;
mod kopf;
mod logs;
mod objects;
mod operators;
mod play;
mod pods;
mod principles;
mod stage;
mod times;
mod workloads;

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::e2e::scenario::{Scenario, own};
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::World;
use crate::support::dirs::{self, workspace};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::skip::skip;
use crate::support::{interrupt, threads};
use answer::{Answer, Plugin, judge};
use bystanders::Bystanders;
use files::{Report, parse, read_folders};
use stage::Stage;

pub const SCENARIOS: &[Scenario] = &[Scenario {
    needs_default_release: true,
    ..own("reports", run).only_on_rig("it starts its own API server").not_for_reference()
}];

/// The folders with worlds.
const SETS: [&str; 9] = [
    "controller-down",
    "webhooks-and-apis",
    "missing-prerequisite",
    "cleanup-fails",
    "in-use-or-protected",
    "forgotten-finalizer",
    "recreated",
    "controls",
    "principles",
];

/// The pause between the removals of the objects with `goes`.
const REMOVAL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq)]
enum Outcome {
    Right,
    KnownMiss,
    Miss,
    False,
    /// The world could not be built, or the plugin has crashed.
    Broken,
}

fn run(world: &mut World<'_>) -> Result<()> {
    let (flags, root) = (world.flags(), workspace().join("tests/reports"));
    let mut files = read_folders(&root, &SETS)?;
    files.retain(|(name, _)| flags.report.is_empty() || flags.report.iter().any(|part| name.contains(part)));
    ensure(!files.is_empty(), || format!("--report {}: no report has this name", flags.report.join(",")))?;
    let mut reports: Vec<Report> =
        files.iter().map(|(name, file)| parse(name, file)).collect::<Result<_>>()?;
    reports.iter_mut().try_for_each(principles::add_bystander)?;
    let programs = Programs::find(flags)?;
    let operators = read_folders(&root, &["operators"])?;
    let plugin = Plugin::new(programs.dir().join("kubectl-gc"), Bystanders::among(&operators))?;
    let (count, start) = (operators.len(), Instant::now());
    let mut stage = Stage::start(operators.into_iter().collect())?;
    println!("  {count} operators are installed after {:.1}s", start.elapsed().as_secs_f64());
    let (mut outcomes, mut controls, mut followed) = (Vec::new(), Vec::new(), Vec::new());
    // The final error repeats each failure, because CI may show only the end of the output.
    let mut failures = Vec::new();
    for ((name, _), report) in files.iter().zip(&reports) {
        if report.kopf.is_some() && !kopf::program().is_file() {
            skip("kopf", name)?;
            continue;
        }
        let start = Instant::now();
        let asked = ask(&mut stage, &plugin, report);
        interrupt::check()?;
        if let (Some(directory), Ok(answer)) = (&flags.answers, &asked) {
            keep(directory, name, report, answer, &stage)?;
        }
        let cure = asked.as_ref().ok().and_then(|answer| follow(&stage, &plugin, &programs, report, answer));
        interrupt::check()?;
        if asked.is_err() || cure.as_ref().is_some_and(|(has_gone, _)| !has_gone) {
            dirs::keep();
        }
        stage.restore()?;
        let (outcome, word, details) = assess(report, &asked);
        let line = format!("  {word:<10} {name} {:.1}s{details}", start.elapsed().as_secs_f64());
        println!("{line}");
        if !matches!(outcome, Outcome::Right | Outcome::KnownMiss) {
            let text = asked.as_ref().map_or("", |answer| &answer.text);
            failures.push(line + &indented(text.lines()));
        }
        if let Some((has_gone, lines)) = cure {
            println!("{lines}");
            failures.extend((!has_gone).then(|| format!("  {name}\n{lines}")));
            followed.push(has_gone);
        }
        if report.url.is_empty() { &mut controls } else { &mut outcomes }.push(outcome);
    }
    let count = |all: &[Outcome], outcome| all.iter().filter(|it| **it == outcome).count();
    let [right, wrong] = [Outcome::Right, Outcome::False].map(|outcome| count(&outcomes, outcome));
    println!("  {right} of {} reports are right, {wrong} get a false or harmful text", outcomes.len());
    println!("  {} of {} other worlds are right", count(&controls, Outcome::Right), controls.len());
    let gone = followed.iter().filter(|has_gone| **has_gone).count();
    println!("  the advice was followed in {} reports, and the object went in {gone}", followed.len());
    ensure(failures.is_empty(), || format!("these worlds are not as expected:\n{}", failures.join("\n")))
}

fn ask(stage: &mut Stage, plugin: &Plugin, report: &Report) -> Result<Answer> {
    let going = stage.set_up(report)?;
    stage.renew_leases()?;
    let (kubeconfig, is_answered, etcd) =
        (stage.kubeconfig(report)?, AtomicBool::new(false), &stage.builder.etcd);
    thread::scope(|scope| {
        let remover = threads::spawn_scoped(scope, "remover", || {
            let mut keys = going.iter().take_while(|_| !is_answered.load(Ordering::Relaxed));
            keys.try_for_each(|key| etcd.remove(key).map(|()| thread::sleep(REMOVAL_INTERVAL)))
        })?;
        let answer = plugin.ask(&kubeconfig, &report.why, &stage.rig.dir().join("snapshot.json"));
        is_answered.store(true, Ordering::Relaxed);
        threads::join(remover)?.and(answer)
    })
}

/// Follows the advice if the report says how. Returns whether the object has gone, and lines that say what has happened.
fn follow(
    stage: &Stage,
    plugin: &Plugin,
    programs: &Programs,
    report: &Report,
    answer: &Answer,
) -> Option<(bool, String)> {
    let snapshot = stage.rig.dir().join("snapshot.json");
    let ask_again = || plugin.ask(&stage.kubeconfig(report)?, &report.why, &snapshot);
    let start = Instant::now();
    let followed = follow::follow(stage, programs, report, report.follow.as_ref()?, answer, ask_again);
    let seconds = start.elapsed().as_secs_f64();
    Some(match followed {
        Ok(commands) => (true, format!("{:15}gone in {seconds:.1}s after: {}", "", commands.join("; "))),
        Err(failure) => (false, format!("{:15}THE ADVICE FAILS: {failure}", "")),
    })
}

/// Returns the outcome, its word, and lines that explain it.
fn assess(report: &Report, asked: &Result<Answer>) -> (Outcome, &'static str, String) {
    let lines = |lines: &[String]| indented(lines.iter().map(String::as_str));
    let answer = match asked {
        Ok(answer) => answer,
        Err(failure) => return (Outcome::Broken, "BROKEN", lines(&[failure.to_string()])),
    };
    let mut verdict = judge(answer, &report.expect);
    let broken = principles::broken(answer).into_iter();
    verdict.misses.extend(broken.map(|principle| format!("breaks the principle: {principle}")));
    match (&answer.other_offline_text, &report.known_miss) {
        _ if !verdict.false_texts.is_empty() => {
            (Outcome::False, "FALSE", lines(&verdict.false_texts) + &lines(&verdict.misses))
        }
        (Some(text), _) => {
            (Outcome::Broken, "BROKEN", lines(&[format!("--from prints another answer:\n{text}")]))
        }
        (None, None) if verdict.misses.is_empty() => (Outcome::Right, "right", String::new()),
        (None, Some(_)) if verdict.misses.is_empty() => {
            (Outcome::Right, "right", "; remove its knownMiss".into())
        }
        (None, None) => (Outcome::Miss, "MISS", lines(&verdict.misses)),
        (None, Some(reason)) => (Outcome::KnownMiss, "known miss", format!(": {}", reason.trim())),
    }
}

/// Puts a newline before each line, and indents it to stand below the world's name.
fn indented<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    lines.map(|line| format!("\n{:15}{line}", "")).collect()
}

/// Writes the answer and the snapshot into `directory`.
fn keep(directory: &Path, name: &str, report: &Report, answer: &Answer, stage: &Stage) -> Result<()> {
    let cannot = || format!("cannot write into {}", directory.display());
    fs::create_dir_all(directory).doing(cannot)?;
    let Report { url, cause, why, .. } = report;
    let text = format!("# {name} {url}\n# {}\n$ kubectl gc why {why}\n{}\n", cause.trim(), answer.text);
    fs::write(directory.join(format!("{name}.txt")), text).doing(cannot)?;
    let snapshot = stage.rig.dir().join("snapshot.json");
    if snapshot.is_file() {
        fs::copy(snapshot, directory.join(format!("{name}.json"))).doing(cannot)?;
    }
    Ok(())
}

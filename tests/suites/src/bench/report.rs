//! The results as a Markdown table.

use std::path::Path;

use crate::bench::rows::{Goal, ROWS, Row, Unit};
use crate::bench::testbed::Contender;
use crate::bench::{Plan, Results, median};
use crate::support::failure::Result;
use crate::support::process;

/// Describes the date, the machine and the programs of this run.
pub fn conditions(kubernetes: &str, plan: &Plan, baseline: Option<&Path>) -> Result<String> {
    let cpus = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpus.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let model = model.map_or("unknown processor", |(_, name)| name);
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let mut uname = std::process::Command::new("uname");
    uname.args(["-s", "-r"]);
    let kernel = process::output("uname", uname)?;
    let date = jiff::Timestamp::now().strftime("%Y-%m-%d");
    let reference =
        baseline.map_or("kube-controller-manager,".into(), |path| format!("baseline {};", path.display()));
    Ok(format!(
        "{date}; median of {} rounds; {} objects in the filled cluster; {model}, {cores} cores, {}; gc-daemon {}; \
         {reference} kube-apiserver and etcd of Kubernetes {kubernetes}",
        plan.rounds,
        plan.objects,
        kernel.trim(),
        env!("CARGO_PKG_VERSION"),
    ))
}

/// The Markdown table, with notes below it.
pub fn table(plan: &Plan, results: &Results, conditions: &str) -> String {
    // A full run is compared with the goals, and a `--quick` run with the more lenient floors.
    let bound = if plan.is_quick { "floor" } else { "goal" };
    let head = ["row", "ours", "reference", "times as good", bound, ""].map(str::to_owned);
    let mut lines = vec![head];
    lines.extend(chosen(plan, results).map(|row| line(row, plan, results)));
    render(lines, results, conditions)
}

/// The Markdown table for `--baseline`. It shows the range of each result, so that a change can be told from noise.
pub fn baseline_table(plan: &Plan, results: &Results, conditions: &str) -> String {
    let mut lines = vec![["row", "ours", "range", "baseline", "range", ""].map(str::to_owned)];
    for row in chosen(plan, results) {
        let (ours, baseline) =
            (results.samples(row.name, Contender::Ours), results.reference_samples(row.name));
        let show = |figure| format_figure(row.unit, figure);
        let [[our_median, our_range], [baseline_median, baseline_range]] = [ours, baseline].map(|samples| {
            let range = range(samples).map(|(min, max)| format!("{} to {}", show(min), show(max)));
            [median(samples).map(show), range].map(Option::unwrap_or_default)
        });
        let change = compare_ranges(row, ours, baseline).to_owned();
        lines.push([row.name.to_owned(), our_median, our_range, baseline_median, baseline_range, change]);
    }
    render(lines, results, conditions)
}

fn range(samples: &[f64]) -> Option<(f64, f64)> {
    samples.iter().copied().reduce(f64::min).zip(samples.iter().copied().reduce(f64::max))
}

/// Returns "better" or "WORSE" if the range of our samples does not overlap the range of the baseline. Returns ""
/// otherwise, and also for a single round, whose noise is unknown.
fn compare_ranges(row: &Row, ours: &[f64], baseline: &[f64]) -> &'static str {
    if ours.len().min(baseline.len()) < 2 {
        return "";
    }
    let Some(((min, max), (baseline_min, baseline_max))) = range(ours).zip(range(baseline)) else {
        return "";
    };
    match (baseline_max < min, max < baseline_min) {
        (false, false) => "",
        (is_higher, _) if is_higher == row.more_is_better => "better",
        _ => "WORSE",
    }
}

fn render(mut lines: Vec<[String; 6]>, results: &Results, conditions: &str) -> String {
    let widths: [usize; 6] = std::array::from_fn(|column| {
        lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0)
    });
    lines.insert(1, widths.map(|width| "-".repeat(width)));
    let mut text = String::new();
    for line in &lines {
        let cells = line.iter().zip(&widths).map(|(cell, width)| format!(" {cell:<width$} |"));
        text += &format!("|{}\n", cells.collect::<String>());
    }
    text += &format!("\n{conditions}.\n");
    if let Some(limit) = median(&results.plain_rates) {
        text += &format!("The server's limit: {limit:.0} plain DELETEs a second");
        if let Some(watched) = median(&results.watched_rates) {
            text += &format!("; {watched:.0} while a collector watches");
        }
        text += ".\n";
    }
    results.notes.iter().for_each(|note| text += &format!("- {note}\n"));
    text
}

/// The selected rows that were measured.
fn chosen<'r>(plan: &'r Plan, results: &'r Results) -> impl Iterator<Item = &'static Row> + 'r {
    ROWS.iter().filter(|row| plan.selects(&[row.name]) && results.median(row.name, Contender::Ours).is_some())
}

fn line(row: &Row, plan: &Plan, results: &Results) -> [String; 6] {
    let show = |figure: Option<f64>| figure.map(|figure| format_figure(row.unit, figure)).unwrap_or_default();
    let ours = results.median(row.name, Contender::Ours);
    let reference = results.reference(row.name);
    let ratio = ours.zip(reference).and_then(|(ours, reference)| row.ratio(ours, reference));
    let (bound, is_met) = if plan.is_quick {
        let floor = row.floor.map(|floor| format!("≥ {floor}×")).unwrap_or_default();
        (floor, ratio.zip(row.floor).map(|(ratio, floor)| floor <= ratio))
    } else {
        (goal_of(row), ours.and_then(|ours| row.is_met(ours, reference)))
    };
    let met = match is_met {
        Some(true) => "met",
        Some(false) => "MISSED",
        None => "",
    };
    let ratio = ratio.map(|ratio| format!("{ratio:.1}")).unwrap_or_default();
    [row.name.to_owned(), show(ours), show(reference), ratio, bound, met.to_owned()]
}

fn format_figure(unit: Unit, figure: f64) -> String {
    match unit {
        Unit::Megabytes if figure < 99.5e6 => format!("{:.1} MB", figure / 1e6),
        Unit::Megabytes => format!("{:.0} MB", figure / 1e6),
        Unit::Bytes => format!("{figure:.0} B"),
        Unit::Seconds => format!("{figure:.2} s"),
        Unit::Milliseconds => format!("{:.0} ms", figure * 1e3),
        Unit::PerSecond => format!("{figure:.0}/s"),
        Unit::Percent if figure < 10.0 => format!("{figure:.2} %"),
        Unit::Percent => format!("{figure:.0} %"),
        Unit::Count => format!("{figure:.0}"),
        Unit::RequestsEach => format!("{figure:.2}"),
        Unit::Nanoseconds => format!("{figure:.0} ns"),
    }
}

fn goal_of(row: &Row) -> String {
    match row.goal {
        Goal::Times(times) => format!("≥ {times}×"),
        Goal::AtMost(limit) => format!("≤ {}", format_figure(row.unit, limit)),
        Goal::AtLeast(limit) => format!("≥ {}", format_figure(row.unit, limit)),
        Goal::None => String::new(),
    }
}

/// Returns a message for each row in which gc-daemon's result, relative to that of kube-controller-manager, is below
/// the required minimum (`Row::floor`).
pub fn below_floor(plan: &Plan, results: &Results) -> Vec<String> {
    let below = |row: &'static Row| {
        let floor = row.floor?;
        let (ours, reference) = (results.median(row.name, Contender::Ours)?, results.reference(row.name)?);
        // `Row::ratio` returns `None` for a result of zero, but zero throughput must still fail the check.
        let ratio = if row.more_is_better && ours == 0.0 { 0.0 } else { row.ratio(ours, reference)? };
        let words =
            || format!("{}: {ratio:.2} times as good as kube-controller-manager, floor {floor}", row.name);
        (ratio < floor).then(words)
    };
    chosen(plan, results).filter_map(below).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use expect_test::expect;

    use super::*;

    #[test]
    fn rows_are_compared_with_their_goals() {
        let mut plan = Plan {
            rows: vec!["memory-empty", "idle-requests", "background", "background-limited"],
            began: Instant::now(),
            rounds: 1,
            objects: 21,
            is_quick: false,
        };
        let mut results = Results::default();
        for (row, ours, reference) in
            [("memory-empty", 12e6, 90e6), ("idle-requests", 0.0, 5000.0), ("background", 700.0, 500.0)]
        {
            results.add(row, Contender::Ours, ours);
            results.add(row, Contender::Reference, reference);
        }
        results.add("background-limited", Contender::Ours, 700.0);
        results.add("background-limited", Contender::Limited, 12.5);
        expect![[r#"
            | row                | ours    | reference | times as good | goal      |        |
            | ------------------ | ------- | --------- | ------------- | --------- | ------ |
            | memory-empty       | 12.0 MB | 90.0 MB   | 7.5           | ≤ 10.0 MB | MISSED |
            | idle-requests      | 0       | 5000      |               | ≤ 0       | met    |
            | background         | 700/s   | 500/s     | 1.4           |           |        |
            | background-limited | 700/s   | 12/s      | 56.0          |           |        |

            conditions.
        "#]]
        .assert_eq(&table(&plan, &results, "conditions"));
        plan.is_quick = true;
        assert_eq!(below_floor(&plan, &results), Vec::<String>::new());
        results.add("background", Contender::Ours, 300.0);
        expect!["background: 1.00 times as good as kube-controller-manager, floor 1.2"]
            .assert_eq(&below_floor(&plan, &results).join("\n"));
    }

    #[test]
    fn only_ranges_without_overlap_count_as_changes() {
        let rows = vec!["cpu-sync", "time-sync", "background", "foreground-one", "orphan-one"];
        let plan = Plan { rows, began: Instant::now(), rounds: 2, objects: 21, is_quick: false };
        let mut results = Results::default();
        for (row, ours, baseline) in [
            ("cpu-sync", [3.0, 4.0], [1.0, 2.0]),
            ("time-sync", [1.0, 2.0], [3.0, 4.0]),
            ("background", [700.0, 800.0], [500.0, 600.0]),
            ("foreground-one", [500.0, 600.0], [700.0, 800.0]),
            ("orphan-one", [2.0, 4.0], [1.0, 3.0]),
        ] {
            ours.into_iter().for_each(|sample| results.add(row, Contender::Ours, sample));
            baseline.into_iter().for_each(|sample| results.add(row, Contender::Reference, sample));
        }
        expect![[r#"
            | row            | ours   | range            | baseline | range            |        |
            | -------------- | ------ | ---------------- | -------- | ---------------- | ------ |
            | cpu-sync       | 3.50 s | 3.00 s to 4.00 s | 1.50 s   | 1.00 s to 2.00 s | WORSE  |
            | time-sync      | 1.50 s | 1.00 s to 2.00 s | 3.50 s   | 3.00 s to 4.00 s | better |
            | background     | 750/s  | 700/s to 800/s   | 550/s    | 500/s to 600/s   | better |
            | foreground-one | 550/s  | 500/s to 600/s   | 750/s    | 700/s to 800/s   | WORSE  |
            | orphan-one     | 3.00 s | 2.00 s to 4.00 s | 2.00 s   | 1.00 s to 3.00 s |        |

            conditions.
        "#]]
        .assert_eq(&baseline_table(&plan, &results, "conditions"));
        assert_eq!(compare_ranges(&ROWS[0], &[2.0], &[1.0]), "");
    }
}

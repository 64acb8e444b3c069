//! `cargo xtask differential --operators`: compares both collectors with operators that react to them. Such histories
//! can have the same end, and still differ by hundreds of writes. So this compares the number of writes, and the time
//! until all is quiet.

mod cache;
mod cases;
mod operator;
mod play;

use std::time::Duration;

use self::cases::{CASES, Case};
use self::play::{Played, play};
use crate::differential::pair::Pair;
use crate::support::failure::Result;
use crate::support::proxy::Mode;
use crate::support::suite::Tally;

/// The delays that are added to each request of a collector.
const LATENCIES: [Duration; 2] = [Duration::ZERO, Duration::from_millis(50)];
/// The durations of an operator's round.
const PACES: [Duration; 3] =
    [Duration::from_millis(20), Duration::from_millis(100), Duration::from_millis(400)];
/// gc-daemon and the operators may send this many times the writes that are sent with the reference.
const WRITES_RATIO_MAX: f64 = 2.0;
/// How much longer than with the reference a case may take, on average. This covers the noise of a busy machine.
const DELAY_MAX: Duration = Duration::from_millis(1_500);

/// One case with one collector, at each of the [`PACES`]. A single race can double the few writes of one pace, so the
/// paces are judged together.
#[derive(Default)]
struct Runs(Vec<Played>);

impl Runs {
    fn writes(&self) -> u64 {
        self.0.iter().map(|it| it.writes).sum()
    }

    /// The number of writes that is compared: in total, or for each dependent that has existed.
    fn cost(&self, case: &Case) -> f64 {
        if !case.recreates_garbage() {
            return self.writes() as f64;
        }
        // Each run begins with one dependent.
        let dependents: u64 = self.0.iter().map(|it| 1 + it.created).sum();
        self.writes() as f64 / dependents as f64
    }

    fn most_left(&self) -> usize {
        self.0.iter().map(|it| it.left.len()).max().unwrap_or_default()
    }

    fn mean_time(&self) -> Duration {
        let total: Duration = self.0.iter().map(|it| it.busy).sum();
        total / u32::try_from(self.0.len()).unwrap_or(1).max(1)
    }
}

/// Plays all cases with each latency, and prints one line for each. Replaces the collectors of `pair`.
pub fn run(pair: &mut Pair, tally: &mut Tally) -> Result<()> {
    let proxies = [pair.left.restart_behind_proxy()?, pair.right.restart_behind_proxy()?];
    for latency in LATENCIES {
        for proxy in &proxies {
            proxy.set(Mode::Far(latency));
        }
        let mut reference: Vec<Runs> = CASES.iter().map(|_| Runs::default()).collect();
        let mut ours: Vec<Runs> = CASES.iter().map(|_| Runs::default()).collect();
        for pace in PACES {
            let suffix = format!("{}-{}", latency.as_millis(), pace.as_millis());
            let (left, right) = pair.both(|side| play(side, &suffix, pace))?;
            for (runs, played) in reference.iter_mut().zip(left).chain(ours.iter_mut().zip(right)) {
                runs.0.push(played);
            }
        }
        for ((case, reference), ours) in CASES.iter().zip(&reference).zip(&ours) {
            let problem = problem(case, reference, ours);
            tally.add(problem.is_none());
            println!(
                "{} {} at {} ms: {} writes in {:.1} s and {} left, with the reference {} in {:.1} s and {}{}",
                if problem.is_some() { "FAILED" } else { "ok" },
                case.name,
                latency.as_millis(),
                ours.writes(),
                ours.mean_time().as_secs_f64(),
                ours.most_left(),
                reference.writes(),
                reference.mean_time().as_secs_f64(),
                reference.most_left(),
                problem.map(|it| format!(": {it}")).unwrap_or_default()
            );
        }
    }
    Ok(())
}

fn problem(case: &Case, reference: &Runs, ours: &Runs) -> Option<String> {
    if let Some(wrong) = ours.0.iter().find(|it| !case.accepts(&it.left)) {
        return Some(format!("{:?} are left", wrong.left));
    }
    if WRITES_RATIO_MAX * reference.cost(case) < ours.cost(case) {
        return Some("too many writes".into());
    }
    let is_slow = reference.mean_time() + DELAY_MAX < ours.mean_time();
    is_slow.then(|| "too slow".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runs(writes: u64, created: u64, left: &[&str]) -> Runs {
        let left = left.iter().map(|&name| name.to_owned()).collect();
        Runs(vec![Played { writes, created, busy: Duration::ZERO, left }])
    }

    #[test]
    fn only_recreated_garbage_excuses_more_writes() {
        let case = |name| CASES.iter().find(|case| case.name == name).unwrap();
        let judge = |name, ours| problem(case(name), &runs(9, 4, &[]), &ours);
        assert_eq!(judge("recreate-background", runs(29, 14, &[])), None);
        assert_eq!(judge("recreate-background", runs(29, 4, &[])).unwrap(), "too many writes");
        assert_eq!(judge("recreate-background", runs(9, 4, &["child"])).unwrap(), r#"{"child"} are left"#);
        assert_eq!(judge("recreate-foreground", runs(29, 14, &[])).unwrap(), "too many writes");
    }
}

//! Runs the fuzz targets.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

use super::Target;
use super::mutate::{mutate, shrink};
use crate::random::Random;

/// The maximum number of inputs that the fuzzer adds to a target's corpus. It adds one for each new outcome.
const KEPT_MAX: usize = 2_000;
/// A case that exceeds this limit fails. A case usually takes milliseconds.
const CASE_CPU_TIME_MAX: Duration = Duration::from_secs(20);

/// The settings of a fuzz run: which targets to run, with which inputs, and for how long.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of all random choices.
    pub seed: u64,
    /// The number of cases of each target, if `time` is `None`.
    pub cases: u64,
    /// How long to run each target. If set, `cases` is ignored.
    pub time: Option<Duration>,
    /// Run only this target.
    pub target: Option<String>,
    /// Run only this input, without the corpus.
    pub input: Option<Vec<u8>>,
}

impl Default for Plan {
    fn default() -> Plan {
        Plan { seed: 1, cases: 300, time: None, target: None, input: None }
    }
}

/// A callback that runs a function and returns the function's peak memory use in bytes, or 0 if memory is not measured.
/// Measuring needs a global allocator that counts bytes. This library must not install one, so the caller provides the
/// callback.
pub type Measure<'m> = &'m (dyn Fn(&mut dyn FnMut()) -> u64 + Sync);

/// Fuzzes the targets according to `plan`. Each target runs in one thread, first with its corpus and then with mutated
/// inputs. The environment variable `GC_TESTS_FUZZ` overrides the plan, for example with `seconds=60` or
/// `cases=9000 seed=7 target=list input=00ff`.
///
/// # Panics
///
/// If a target fails, no target has the requested name, or `GC_TESTS_FUZZ` is invalid.
pub fn check(targets: &[Target], plan: &Plan, measure: Measure<'_>) {
    let setting = std::env::var("GC_TESTS_FUZZ").unwrap_or_default();
    let Some(plan) = plan.clone().changed_by(&setting) else {
        panic!("GC_TESTS_FUZZ: {setting:?} is invalid")
    };
    let is_chosen = |target: &&Target| plan.target.as_deref().is_none_or(|name| name == target.name);
    let chosen: Vec<&Target> = targets.iter().filter(is_chosen).collect();
    let names: Vec<&str> = targets.iter().map(|target| target.name).collect();
    assert!(!chosen.is_empty(), "no target is called {:?}; there are {names:?}", plan.target);
    if !setting.is_empty() {
        // Silence panics. Otherwise every attempt to shrink a failing input would print a message.
        std::panic::set_hook(Box::new(|_| {}));
    }
    let (next, failures) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        while let Some(target) = chosen.get(next.fetch_add(1, Ordering::Relaxed)) {
            let failure = TargetRunner::new(target, measure, plan.seed).run(&plan).err();
            failures.lock().unwrap_or_else(PoisonError::into_inner).extend(failure);
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
        work();
    });
    if !setting.is_empty() {
        drop(std::panic::take_hook());
    }
    let failures = failures.into_inner().unwrap_or_else(PoisonError::into_inner);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

impl Plan {
    fn changed_by(mut self, words: &str) -> Option<Plan> {
        for word in words.split_whitespace() {
            let (key, value) = word.split_once('=')?;
            match key {
                "seconds" => self.time = Some(Duration::from_secs(value.parse().ok()?)),
                "cases" => self.cases = value.parse().ok()?,
                "seed" => self.seed = value.parse().ok()?,
                "target" => self.target = Some(value.into()),
                "input" => self.input = Some(from_hex(value)?),
                _ => return None,
            }
        }
        Some(self)
    }
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let pairs = (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok());
    pairs.collect()
}

struct TargetRunner<'t> {
    target: &'t Target,
    measure: Measure<'t>,
    random: Random,
    corpus: Vec<Vec<u8>>,
    outcomes: BTreeSet<String>,
}

impl<'t> TargetRunner<'t> {
    fn new(target: &'t Target, measure: Measure<'t>, seed: u64) -> TargetRunner<'t> {
        let name = target.name.bytes().fold(7, |sum: u64, b| sum.wrapping_mul(31).wrapping_add(u64::from(b)));
        let (random, corpus) = (Random::apart(seed, name), (target.corpus)());
        TargetRunner { target, measure, random, corpus, outcomes: BTreeSet::new() }
    }

    /// Runs the corpus, then mutated inputs. Stops at the first failure.
    fn run(mut self, plan: &Plan) -> Result<(), String> {
        if let Some(input) = &plan.input {
            return self.try_one(input);
        }
        self.corpus.clone().iter().try_for_each(|input| self.try_one(input))?;
        let (start, mut cases) = (Instant::now(), 0_u64);
        while plan.time.map_or(cases < plan.cases, |time| start.elapsed() < time) {
            let base = self.random.pick(&self.corpus).cloned().unwrap_or_default();
            let input = mutate(&mut self.random, &base, &self.corpus, self.target.words);
            self.try_one(&input)?;
            cases += 1;
        }
        println!("{:<16} {cases:>9} cases, {:>5} different outcomes", self.target.name, self.outcomes.len());
        Ok(())
    }

    /// Runs one case, and keeps the input if its outcome is new. On failure, shrinks the input and reports it.
    fn try_one(&mut self, input: &[u8]) -> Result<(), String> {
        if let Ok(outcome) = self.attempt(input) {
            if self.outcomes.len() < KEPT_MAX && self.outcomes.insert(outcome) {
                self.corpus.push(input.to_vec());
            }
            return Ok(());
        }
        let smallest = shrink(input, |input| self.attempt(input).is_err());
        let what = self.attempt(&smallest).err().unwrap_or_else(|| "it does not fail every time".into());
        let hex: String = smallest.iter().map(|byte| format!("{byte:02x}")).collect();
        let (Target { name, promise, .. }, shown) = (self.target, smallest.escape_ascii());
        Err(format!(
            "{name}: this does not hold: {promise}\n  {what}\n  input: {shown}\n  again: cargo xtask fuzz --target {name} --input {hex}"
        ))
    }

    /// Runs the target's check once. Returns an error if the check fails, panics, or uses too much memory or CPU time.
    fn attempt(&self, input: &[u8]) -> Result<String, String> {
        let start = cpu_time();
        let mut outcome = Err("the check did not run".to_owned());
        let peak_bytes = (self.measure)(&mut || {
            outcome = catch_unwind(AssertUnwindSafe(|| (self.target.check)(input)))
                .unwrap_or_else(|panic| Err(format!("panic: {}", panic_words(&*panic))));
        });
        let allowed = self.target.memory.for_input(input);
        if outcome.is_ok() && allowed < peak_bytes {
            return Err(format!("{peak_bytes} bytes of memory for {} bytes, {allowed} allowed", input.len()));
        }
        let taken = cpu_time().saturating_sub(start);
        if outcome.is_ok() && CASE_CPU_TIME_MAX < taken {
            return Err(format!("it took {} s", taken.as_secs()));
        }
        outcome
    }
}

/// The CPU time of this thread, which does not depend on the machine's load.
fn cpu_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

fn panic_words(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without words")
}

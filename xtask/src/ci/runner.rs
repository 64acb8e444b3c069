//! Starts each step as soon as the steps before it have passed. The first failure ends the run, and stops all other
//! steps.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};
use xtask::steps::Step;

use crate::workspace;

const POLL_EVERY: Duration = Duration::from_millis(50);
const LOWEST_PRIORITY: &str = "chrt --idle --pid 0 $$ 2> /dev/null || renice -n 19 -p $$ > /dev/null";

/// How the steps of a run share the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// One step after the other, with its output on the terminal.
    Serial,
    /// Steps run side by side. The output of each goes to a file, and is printed when the step has ended.
    Parallel,
}

pub struct Runner<'a> {
    mode: Mode,
    logs: &'a Path,
    is_interrupted: &'a AtomicBool,
    print: &'a mut dyn FnMut(&str),
    running: Vec<Running>,
    passed: Vec<Passed>,
}

/// A row of the table of times.
struct Passed {
    name: &'static str,
    began: Instant,
    took: Duration,
    /// The duration of a step depends on the other steps, but its CPU time does not.
    cpu_seconds: Option<u64>,
}

/// Dropping it stops all processes of the step.
struct Running {
    name: &'static str,
    shell: Child,
    began: Instant,
}

impl<'a> Runner<'a> {
    /// The files of the steps go into the directory `logs`.
    pub fn new(
        mode: Mode,
        logs: &'a Path,
        is_interrupted: &'a AtomicBool,
        print: &'a mut dyn FnMut(&str),
    ) -> Runner<'a> {
        Runner { mode, logs, is_interrupted, print, running: Vec::new(), passed: Vec::new() }
    }

    /// The error says which step has failed.
    pub fn run(mut self, steps: &[Step]) -> Result<(), String> {
        let start = Instant::now();
        let outcome = self.run_steps(steps);
        self.running.clear();
        self.print_times(start);
        outcome?;
        (self.print)(&format!("ci: all {} steps passed in {} s", steps.len(), start.elapsed().as_secs()));
        Ok(())
    }

    fn run_steps(&mut self, steps: &[Step]) -> Result<(), String> {
        let mut waiting: Vec<&Step> = steps.iter().collect();
        while self.passed.len() < steps.len() {
            while let Some(index) = waiting.iter().position(|step| self.may_start(step)) {
                let step = waiting.remove(index);
                self.start(step).map_err(|error| format!("to start {}: {error}", step.name))?;
            }
            if let (None, Some(step)) = (self.running.first(), waiting.first()) {
                return Err(format!("at {}: it waits for a step that does not run", step.name));
            }
            self.finish_next()?;
        }
        Ok(())
    }

    fn may_start(&self, step: &Step) -> bool {
        match self.mode {
            Mode::Serial => self.running.is_empty(),
            Mode::Parallel => step.waits_for().all(|name| self.passed.iter().any(|it| it.name == name)),
        }
    }

    fn start(&mut self, step: &Step) -> io::Result<()> {
        let lines = step.commands.join("\n");
        (self.print)(&format!("==> {}: {lines}", step.name));
        let is_idle = step.is_idle && self.mode == Mode::Parallel;
        let priority = if is_idle { LOWEST_PRIORITY } else { "" };
        // With the trap, bash waits after SIGTERM until the command has cleaned up. `$0` is the file for the CPU time.
        let mut shell = bash(&format!("trap : TERM\n{priority}\n{lines}\ntimes > \"$0\""));
        shell.arg(self.file(step.name, "times")).stdin(Stdio::null()).process_group(0);
        if self.mode == Mode::Parallel {
            let log = File::create(self.file(step.name, "log"))?;
            shell.stdout(log.try_clone()?).stderr(log);
        }
        self.running.push(Running { name: step.name, shell: shell.spawn()?, began: Instant::now() });
        Ok(())
    }

    /// Waits until one of the running steps has ended, and prints its result.
    fn finish_next(&mut self) -> Result<(), String> {
        let (ended, status) = self.wait_for_any()?;
        let name = ended.name;
        let took = ended.began.elapsed();
        if self.mode == Mode::Parallel {
            let output = fs::read(self.file(name, "log")).unwrap_or_default();
            (self.print)(&format!("==> output of {name}\n{}", String::from_utf8_lossy(&output).trim_end()));
        }
        if !status.success() {
            (self.print)(&format!("<== FAILED after {} s: {name}", took.as_secs()));
            return Err(format!("at {name}; to repeat it, run: cargo xtask ci {name}"));
        }
        (self.print)(&format!("<== {} s: {name}", took.as_secs()));
        let times = fs::read_to_string(self.file(name, "times")).unwrap_or_default();
        self.passed.push(Passed { name, began: ended.began, took, cpu_seconds: cpu_seconds(&times) });
        Ok(())
    }

    fn wait_for_any(&mut self) -> Result<(Running, ExitStatus), String> {
        while !self.is_interrupted.load(Ordering::Relaxed) {
            for (index, step) in self.running.iter_mut().enumerate() {
                let status = step.shell.try_wait().map_err(|error| format!("at {}: {error}", step.name))?;
                if let Some(status) = status {
                    return Ok((self.running.remove(index), status));
                }
            }
            std::thread::sleep(POLL_EVERY);
        }
        let names: Vec<&str> = self.running.iter().map(|step| step.name).collect();
        Err(format!("at {}: interrupted", names.join(", ")))
    }

    fn file(&self, step: &str, extension: &str) -> PathBuf {
        self.logs.join(format!("{step}.{extension}"))
    }

    fn print_times(&mut self, start: Instant) {
        self.passed.sort_by_key(|step| step.began);
        (self.print)("step            began at     took      CPU");
        for Passed { name, began, took, cpu_seconds } in &self.passed {
            let began_s = began.duration_since(start).as_secs();
            let cpu_s = cpu_seconds.map_or("?".into(), |seconds| seconds.to_string());
            (self.print)(&format!("{name:15} {began_s:6} s {:6} s {cpu_s:>6} s", took.as_secs()));
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Ok(None) = self.shell.try_wait() {
            kill_process_group(Pid::from_child(&self.shell), Signal::TERM).ok();
            self.shell.wait().ok();
        }
    }
}

/// Adds up the output of bash's `times`, such as `0m0.002s 1m2.500s`.
fn cpu_seconds(times: &str) -> Option<u64> {
    let mut total = 0.0;
    for time in times.split_whitespace() {
        let (minutes, seconds) = time.strip_suffix('s')?.split_once('m')?;
        total += 60.0 * minutes.parse::<f64>().ok()?;
        // The locale decides about the decimal separator.
        total += seconds.replace(',', ".").parse::<f64>().ok()?;
    }
    Some(total.round() as u64)
}

fn bash(script: &str) -> Command {
    let mut bash = workspace::command("bash");
    bash.args(["-euo", "pipefail", "-c", script]);
    // The pinned tools of `.ci/install-tools` come before those of the machine.
    let tools = workspace::root().join("target/tools");
    let path = std::env::var("PATH").unwrap_or_default();
    bash.env("PATH", format!("{0}/conda/bin:{0}/bin:{path}", tools.display()));
    bash
}

/// A mistake in the runner would let the gate pass although a check has failed.
#[cfg(test)]
mod tests {
    use super::*;

    /// The name of the step that has failed, and the output.
    fn run(mode: Mode, steps: &[Step], is_interrupted: bool) -> (Option<String>, String) {
        let logs = tempfile::tempdir().unwrap();
        let mut output = String::new();
        let mut print = |line: &str| output += &format!("{line}\n");
        let outcome = Runner::new(mode, logs.path(), &is_interrupted.into(), &mut print).run(steps);
        (outcome.err().map(|failure| failure.split([' ', ';', ':']).nth(1).unwrap().to_owned()), output)
    }

    #[test]
    fn passing_steps_are_summarized() {
        let steps = [Step::new("a", &["echo $((6 * 7))"]).idle(), Step::new("b", &["true"]).after("a")];
        let (failed, output) = run(Mode::Parallel, &steps, false);
        assert_eq!(failed, None);
        assert!(output.find("\n42\n").unwrap() < output.find("==> b: true").unwrap(), "{output}");
        assert!(output.contains("ci: all 2 steps passed"), "{output}");
        let times = output.split_once(" CPU\n").unwrap().1;
        let names: Vec<_> = times.lines().filter_map(|row| row.split(' ').next()).collect();
        assert_eq!(names, ["a", "b", "ci:"]);
    }

    #[test]
    fn independent_steps_run_side_by_side() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("b").display().to_string();
        let waits = format!("timeout 90 sh -c 'until [ -e {file} ]; do sleep 0.1; done'");
        let steps = [Step::new("a", &[&waits]), Step::new("b", &[&format!(": > {file}")])];
        assert_eq!(run(Mode::Parallel, &steps, false).0, None);
    }

    #[test]
    fn failure_ends_the_run() {
        for mode in [Mode::Serial, Mode::Parallel] {
            for line in ["false", "false | true", "echo $NO_SUCH_VARIABLE", "kill -KILL $$"] {
                let steps = [Step::new("a", &[line, "true"]), Step::new("b", &["true"]).after("a")];
                let (failed, output) = run(mode, &steps, false);
                assert_eq!(failed.as_deref(), Some("a"), "{line}");
                assert!(!output.contains("==> b"), "{output}");
            }
        }
    }

    #[test]
    fn failure_stops_other_steps_and_waits_for_them() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("state").display().to_string();
        let child = format!(
            "(trap 'sleep 0.2; echo stopped > {file}; exit 1' TERM; : > {file}; for _ in {{1..900}}; do sleep 0.1 || :; done)"
        );
        let fails_later = format!("until [[ -e {file} ]]; do sleep 0.1; done; echo $((6 * 7)); false");
        let steps = [Step::new("a", &[&child]), Step::new("b", &[&fails_later])];
        let (failed, output) = run(Mode::Parallel, &steps, false);
        assert_eq!(failed.as_deref(), Some("b"));
        assert_eq!(fs::read_to_string(file).unwrap(), "stopped\n");
        assert!(output.contains("\n42\n"), "{output}");
    }

    #[test]
    fn step_that_cannot_start_fails_the_run() {
        let steps = [Step::new("a", &["true"]), Step::new("b", &["true"]).after("misspelled")];
        assert_eq!(run(Mode::Parallel, &steps, false).0.as_deref(), Some("b"));
    }

    #[test]
    fn signal_fails_the_run() {
        let steps = [Step::new("a", &["for _ in {1..900}; do sleep 0.1; done"])];
        assert_eq!(run(Mode::Serial, &steps, true).0.as_deref(), Some("a"));
    }

    #[test]
    fn cpu_time_includes_that_of_children() {
        assert_eq!(cpu_seconds("0m0.400s 0m0,400s\n2m1.000s 0m3.000s\n"), Some(125));
    }
}

//! Runs steps in the foreground and in the background. The first failure ends the run, and stops all other steps.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use xtask::steps::{Background, Step};

use crate::workspace;

const POLL_EVERY: Duration = Duration::from_millis(50);
const LOWEST_PRIORITY: &str = "chrt --idle --pid 0 $$ 2> /dev/null || renice -n 19 -p $$ > /dev/null";

pub struct Runner<'a> {
    logs: &'a Path,
    is_interrupted: &'a AtomicBool,
    print: &'a mut dyn FnMut(&str),
    started: Vec<Started>,
    passed: Vec<Passed>,
}

/// A row of the table of times.
struct Passed {
    name: &'static str,
    began: Instant,
    ended: Instant,
}

/// A step in the background. Dropping it stops all its processes.
struct Started {
    name: &'static str,
    ends_before: &'static str,
    shell: Child,
    log: PathBuf,
    began: Instant,
    ended: Option<Instant>,
}

impl<'a> Runner<'a> {
    /// The output of background steps goes to files in `logs`, and is printed when they have ended.
    pub fn new(logs: &'a Path, is_interrupted: &'a AtomicBool, print: &'a mut dyn FnMut(&str)) -> Runner<'a> {
        Runner { logs, is_interrupted, print, started: Vec::new(), passed: Vec::new() }
    }

    /// The error says which step has failed.
    pub fn run(mut self, steps: &[Step]) -> Result<(), String> {
        let start = Instant::now();
        let outcome = self.run_steps(steps);
        self.print_times(start);
        outcome?;
        (self.print)(&format!("ci: all {} steps passed in {} s", steps.len(), start.elapsed().as_secs()));
        Ok(())
    }

    fn run_steps(&mut self, steps: &[Step]) -> Result<(), String> {
        for step in steps {
            self.finish(|started| started.ends_before == step.name || started.has_failed())?;
            match step.background {
                Some(background) => {
                    self.start(step, background)
                        .map_err(|error| format!("to start {}: {error}", step.name))?;
                }
                None => {
                    let began = Instant::now();
                    for line in &step.commands {
                        self.run_line(step.name, line)?;
                    }
                    self.passed.push(Passed { name: step.name, began, ended: Instant::now() });
                }
            }
        }
        self.finish(|_| true)
    }

    fn print_times(&mut self, start: Instant) {
        self.passed.sort_by_key(|step| step.began);
        (self.print)("step            began at     took");
        for Passed { name, began, ended } in &self.passed {
            let began_s = began.duration_since(start).as_secs();
            let took_s = ended.duration_since(*began).as_secs();
            (self.print)(&format!("{name:15} {began_s:6} s {took_s:6} s"));
        }
    }

    fn run_line(&mut self, name: &str, line: &str) -> Result<(), String> {
        (self.print)(&format!("==> {line}"));
        let start = Instant::now();
        let has_passed = bash(line).spawn().and_then(|mut shell| {
            self.wait(&mut shell).inspect_err(|_| {
                kill_process(Pid::from_child(&shell), Signal::TERM).ok();
                shell.wait().ok();
            })
        });
        self.report(name, line, start, has_passed)
    }

    fn start(&mut self, step: &Step, Background { ends_before, is_idle }: Background) -> io::Result<()> {
        let (name, lines) = (step.name, step.commands.join("\n"));
        (self.print)(&format!("==> in the background, as {name}: {lines}"));
        let path = self.logs.join(format!("{name}.log"));
        let log = File::create(&path)?;
        // The duration of a step in the background depends on the other steps, so its CPU time is printed too.
        let timed = format!("TIMEFORMAT='{name} used %0U s + %0S s of CPU'\ntime {{\n{lines}\n}}");
        // With the trap, bash waits after SIGTERM until the command has cleaned up.
        let priority = if is_idle { LOWEST_PRIORITY } else { "" };
        let mut shell = bash(&format!("trap : TERM\n{priority}\n{timed}"));
        let shell =
            shell.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).process_group(0).spawn()?;
        self.started.push(Started {
            name,
            ends_before,
            shell,
            log: path,
            began: Instant::now(),
            ended: None,
        });
        Ok(())
    }

    /// Waits for the background steps that are due, and prints their output.
    fn finish(&mut self, is_due: impl Fn(&mut Started) -> bool) -> Result<(), String> {
        while let Some(index) = self.started.iter_mut().position(&is_due) {
            let (mut started, start) = (self.started.remove(index), Instant::now());
            let what = format!("finish {}", started.name);
            (self.print)(&format!("==> {what}"));
            let has_passed = self.wait(&mut started.shell);
            (self.print)(String::from_utf8_lossy(&fs::read(&started.log).unwrap_or_default()).trim_end());
            self.report(started.name, &what, start, has_passed)?;
            let ended = started.ended.unwrap_or_else(Instant::now);
            self.passed.push(Passed { name: started.name, began: started.began, ended });
        }
        Ok(())
    }

    /// Returns whether the process has succeeded, or an error after a signal.
    fn wait(&mut self, shell: &mut Child) -> io::Result<bool> {
        while !self.is_interrupted.load(Ordering::Relaxed) {
            self.started.iter_mut().for_each(Started::note_end);
            if let Some(status) = shell.try_wait()? {
                return Ok(status.success());
            }
            std::thread::sleep(POLL_EVERY);
        }
        Err(io::Error::other("interrupted"))
    }

    fn report(
        &mut self,
        name: &str,
        what: &str,
        start: Instant,
        has_passed: io::Result<bool>,
    ) -> Result<(), String> {
        let seconds = start.elapsed().as_secs();
        if !has_passed.map_err(|error| format!("at {name}: {error}"))? {
            (self.print)(&format!("<== FAILED after {seconds} s: {what}"));
            return Err(format!("at {name}; to repeat it, run: cargo xtask ci {name}"));
        }
        (self.print)(&format!("<== {seconds} s: {what}"));
        Ok(())
    }
}

impl Started {
    fn note_end(&mut self) {
        if let Ok(Some(_)) = self.shell.try_wait() {
            self.ended.get_or_insert_with(Instant::now);
        }
    }

    fn has_failed(&mut self) -> bool {
        self.shell.try_wait().is_ok_and(|status| status.is_some_and(|status| !status.success()))
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        if let Ok(None) = self.shell.try_wait() {
            kill_process_group(Pid::from_child(&self.shell), Signal::TERM).ok();
            self.shell.wait().ok();
        }
    }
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

    const FAILS: &[&str] = &["echo $((6 * 7))", "false", "true"];

    /// The name of the step that has failed, and the output.
    fn run(steps: &[Step], is_interrupted: bool) -> (Option<String>, String) {
        let (logs, mut output) = (tempfile::tempdir().unwrap(), String::new());
        let mut print = |line: &str| output += &format!("{line}\n");
        let outcome = Runner::new(logs.path(), &is_interrupted.into(), &mut print).run(steps);
        (outcome.err().map(|failure| failure.split([' ', ';', ':']).nth(1).unwrap().to_owned()), output)
    }

    #[test]
    fn passing_steps_are_summarized() {
        let (failed, output) =
            run(&[Step::new("a", &FAILS[..1]).idle_until("b"), Step::new("b", &["true"])], false);
        assert_eq!(failed, None);
        assert!(output.find("\n42\n").unwrap() < output.find("==> true").unwrap(), "{output}");
        assert!(output.contains("ci: all 2 steps passed"), "{output}");
        let times = output.split_once(" took\n").unwrap().1;
        let names: Vec<_> = times.lines().filter_map(|row| row.split(' ').next()).collect();
        assert_eq!(names, ["a", "b", "ci:"]);
    }

    #[test]
    fn failure_in_the_foreground_ends_the_run() {
        for line in ["false", "false | true", "echo $NO_SUCH_VARIABLE", "kill -KILL $$"] {
            let (failed, output) = run(&[Step::new("a", &[line, "true"]), Step::new("b", &["true"])], false);
            assert_eq!(failed.as_deref(), Some("a"), "{line}");
            assert!(!output.contains("==> true"), "{output}");
        }
    }

    #[test]
    fn failure_in_the_background_ends_the_run() {
        let many = vec![Step::new("pause", &["sleep 0.1"]); 500];
        for (ends_before, rest) in [("pause", &many[..1]), ("the end", &[]), ("the end", &many[..])] {
            let (failed, output) = run(&[&[Step::new("a", FAILS).until(ends_before)], rest].concat(), false);
            assert_eq!(failed.as_deref(), Some("a"));
            assert!(
                output.contains("\n42\n") && output.matches("==> sleep").count() < many.len(),
                "{output}"
            );
        }
    }

    #[test]
    fn failure_stops_the_background_and_waits_for_it() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("state").display().to_string();
        let child = format!(
            "(trap 'sleep 0.2; echo stopped > {file}; exit 1' TERM; : > {file}; for _ in {{1..900}}; do sleep 0.1 || :; done)"
        );
        let fails_later = format!("until [[ -e {file} ]]; do sleep 0.1; done; false");
        let (failed, _) =
            run(&[Step::new("a", &[&child]).until("the end"), Step::new("b", &[&fails_later])], false);
        assert_eq!((failed.as_deref(), &*fs::read_to_string(file).unwrap()), (Some("b"), "stopped\n"));
    }

    #[test]
    fn signal_fails_the_run() {
        assert_eq!(run(&[Step::new("a", &["sleep 90"])], true).0.as_deref(), Some("a"));
    }
}

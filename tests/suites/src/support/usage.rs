//! Memory, threads and CPU time of a process, read from `/proc` on Linux.

use std::fs;
use std::time::{Duration, Instant};

use crate::support::failure::{Doing, Failure, Result};
use crate::support::interrupt;
use crate::support::process::Process;

/// The unit of time in `/proc/PID/stat`. `USER_HZ` is 100 on every architecture that Rust's standard library supports.
const TICK: Duration = Duration::from_millis(10);

impl Process {
    /// The peak resident memory, in bytes.
    pub fn peak_bytes(&self) -> Result<u64> {
        self.status("VmHWM:", bytes_of)
    }

    /// The current resident memory, in bytes.
    pub fn resident_bytes(&self) -> Result<u64> {
        self.status("VmRSS:", bytes_of)
    }

    /// The current resident memory in bytes, excluding file-backed pages such as the executable.
    pub fn anonymous_bytes(&self) -> Result<u64> {
        self.status("RssAnon:", bytes_of)
    }

    /// The current number of threads.
    pub fn threads(&self) -> Result<u64> {
        self.status("Threads:", |status, field| value_of(status, field)?.parse().ok())
    }

    /// The current number of open files and connections.
    pub fn open_files(&self) -> Result<u64> {
        let path = format!("/proc/{}/fd", self.id());
        Ok(fs::read_dir(&path).doing(|| format!("cannot read {path}"))?.count() as u64)
    }

    /// The CPU time that the process has used, in user mode and in the kernel.
    pub fn cpu(&self) -> Result<Duration> {
        let path = format!("/proc/{}/stat", self.id());
        let stat = fs::read_to_string(&path).doing(|| format!("cannot read {path}"))?;
        cpu_of(&stat).ok_or_else(|| Failure::new(format!("{path} is not understood")))
    }

    /// Sleeps for `duration`, and returns the CPU usage during that time as a share of one core.
    pub fn cpu_share(&self, duration: Duration) -> Result<f64> {
        let (start, before) = (Instant::now(), self.cpu()?);
        interrupt::sleep(duration)?;
        let used = self.cpu()?.saturating_sub(before);
        Ok(used.as_secs_f64() / start.elapsed().as_secs_f64())
    }

    fn status(&self, field: &str, read: fn(&str, &str) -> Option<u64>) -> Result<u64> {
        let path = format!("/proc/{}/status", self.id());
        let status = fs::read_to_string(&path).doing(|| format!("cannot read {path}"))?;
        read(&status, field).ok_or_else(|| Failure::new(format!("{path} has no {field}")))
    }
}

fn value_of<'s>(status: &'s str, field: &str) -> Option<&'s str> {
    status.lines().find_map(|line| line.strip_prefix(field)).map(str::trim)
}

fn bytes_of(status: &str, field: &str) -> Option<u64> {
    Some(value_of(status, field)?.strip_suffix(" kB")?.trim().parse::<u64>().ok()? << 10)
}

fn cpu_of(stat: &str) -> Option<Duration> {
    // The second field is the program's name in parentheses, which may contain spaces. Fields 14 and 15 are utime and
    // stime.
    let (_, rest) = stat.rsplit_once(')')?;
    let mut fields = rest.split_whitespace().skip(11);
    let user: u32 = fields.next()?.parse().ok()?;
    let system: u32 = fields.next()?.parse().ok()?;
    Some(TICK * (user + system))
}

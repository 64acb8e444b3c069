//! The metrics of the process.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::metrics_page::Page;

/// Asks the operating system at each scrape.
#[derive(Debug)]
pub(super) struct ProcessCollector {
    start_time_seconds: f64,
}

impl ProcessCollector {
    /// Reports the current time as the start time of the process.
    pub(super) fn starting_now() -> ProcessCollector {
        let start_time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        ProcessCollector { start_time_seconds: start_time.as_millis() as f64 / 1e3 }
    }
}

impl Collector for ProcessCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut page = Page(encoder);
        let help = "Start time of the process since the Unix epoch in seconds";
        page.gauge("process_start_time_seconds", help, self.start_time_seconds)?;
        // This file exists only on Linux.
        let status = std::fs::read("/proc/self/status").unwrap_or_default();
        if let Some(bytes) = resident_bytes(&String::from_utf8_lossy(&status)) {
            page.gauge("process_resident_memory_bytes", "Resident memory size in bytes", bytes)?;
        }
        let seconds = crate::os::cpu_time().unwrap_or_default().as_secs_f64();
        page.counter("process_cpu_seconds", "Total user and system CPU time spent in seconds", seconds)
    }
}

/// The resident memory from /proc/self/status, which has a line such as `VmRSS:   1234 kB`.
fn resident_bytes(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kilobytes.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2_invalid_proc_values_are_left_out() {
        assert_eq!(resident_bytes("Name:\tgc\nVmRSS:\t    8192 kB\nX: 1\n"), Some(8_388_608));
        for nonsense in ["", "VmRSS:", "VmRSS: 1 MB", "VmRSS: -1 kB", "VmRSS: 99999999999999999999 kB"] {
            assert_eq!(resident_bytes(nonsense), None, "{nonsense}");
        }
    }
}

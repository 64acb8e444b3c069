//! Measures the memory that a program has allocated and not freed. With glibc, resident memory also grows without a
//! leak, because freed memory stays in the heap.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::support::collector::Settings;
use crate::support::dirs::RunDir;
use crate::support::failure::Result;
use crate::support::process::output;

/// The file in which the program reports them.
pub struct LiveBytes(PathBuf);

impl LiveBytes {
    /// Builds the library that reports them, and has the collector load it. Needs glibc 2.33.
    pub fn install(dir: &RunDir, settings: &mut Settings) -> Result<LiveBytes> {
        let library = dir.file("live_bytes.so");
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-pthread", "-o"]).arg(&library);
        compiler.arg(dir.write("live_bytes.c", include_str!("live_bytes.c"))?);
        output("cc", compiler)?;
        let report = dir.file("live-bytes");
        settings.variables.extend([
            ("LD_PRELOAD", library.into()),
            ("LIVE_BYTES_FILE", report.clone().into()),
            // glibc counts the freed memory in each thread's cache as allocated.
            ("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0".into()),
        ]);
        Ok(LiveBytes(report))
    }

    /// `None` for a static program, which loads no library.
    pub fn read(&self) -> Option<u64> {
        fs::read_to_string(&self.0).ok()?.lines().next_back()?.parse().ok()
    }
}

//! Helpers that the unit tests share.

use std::fs;
use std::path::PathBuf;

/// A temporary directory that is removed on drop.
pub(crate) struct TempDir(pub PathBuf);

impl TempDir {
    /// Creates the directory. `name` must be unique among the tests.
    pub(crate) fn new(name: &str) -> TempDir {
        let path = std::env::temp_dir().join(format!("gc-daemon-{name}-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        TempDir(path)
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

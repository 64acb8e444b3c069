//! Finds the root of the workspace, and manages temporary directories.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use tempfile::TempDir;

use crate::support::failure::{Doing, Result};

static IS_KEPT: AtomicBool = AtomicBool::new(false);

/// The root directory of the workspace.
pub fn workspace() -> PathBuf {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    package.ancestors().nth(2).unwrap_or(package).to_owned()
}

/// Prevents the deletion of every [`RunDir`], so that the logs can be read after the run. Called if `--keep` is set,
/// and after a failure.
pub fn keep() {
    IS_KEPT.store(true, Ordering::Relaxed);
}

/// A temporary directory for one run. Dropping it deletes the directory, unless [`keep`] was called.
pub struct RunDir(TempDir);

impl RunDir {
    /// Creates a directory in the system's directory for temporary files. Only its owner can read it, because it will
    /// contain tokens.
    pub fn new(name: &str) -> Result<RunDir> {
        let prefix = format!("{name}-");
        let created =
            tempfile::Builder::new().prefix(&prefix).permissions(Permissions::from_mode(0o700)).tempdir();
        created.map(RunDir).doing(|| "cannot create a temporary directory".into())
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.path().join(name)
    }

    /// Writes a file into the directory, and returns its path.
    pub fn write(&self, name: &str, text: &str) -> Result<PathBuf> {
        let path = self.file(name);
        std::fs::write(&path, text).doing(|| format!("cannot write {}", path.display()))?;
        Ok(path)
    }

    /// Creates a subdirectory.
    pub fn subdirectory(&self, name: &str) -> Result<PathBuf> {
        let path = self.file(name);
        std::fs::create_dir(&path).doing(|| format!("cannot create {}", path.display()))?;
        Ok(path)
    }
}

impl Drop for RunDir {
    fn drop(&mut self) {
        if IS_KEPT.load(Ordering::Relaxed) {
            self.0.disable_cleanup(true);
            eprintln!("logs are kept in {}", self.path().display());
        }
    }
}

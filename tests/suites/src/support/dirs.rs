//! Finds the root of the workspace, and manages temporary directories.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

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
pub struct RunDir(PathBuf);

impl RunDir {
    /// Creates a directory in the system's directory for temporary files. Only its owner can read it, because it will
    /// contain tokens.
    pub fn new(name: &str) -> Result<RunDir> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = std::env::temp_dir().join(format!("{name}-{}-{count}", std::process::id()));
        let created = std::fs::DirBuilder::new().mode(0o700).create(&path);
        created.doing(|| format!("cannot create {}", path.display()))?;
        Ok(RunDir(path))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.0.join(name)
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
            eprintln!("logs are kept in {}", self.0.display());
        } else {
            // Best effort: the system eventually cleans up its temporary directory.
            std::fs::remove_dir_all(&self.0).ok();
        }
    }
}

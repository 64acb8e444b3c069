//! Temporary directories for the kubeconfigs, logs and other files of a demo or a playground.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// A directory that is deleted when this value is dropped. tempfile cannot take over an existing directory, which a
/// playground in the background gets from the process that starts it.
pub struct Directory(PathBuf);

impl Directory {
    /// Creates a directory for this process in cargo's target directory.
    pub fn new(name: &str) -> io::Result<Directory> {
        Directory::at(target()?.join(format!("{name}-{}", std::process::id())))
    }

    /// Creates the directory `path`, or takes over an existing one. In both cases it is deleted on drop.
    pub fn at(path: PathBuf) -> io::Result<Directory> {
        fs::create_dir_all(&path).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot create the directory {}: {error}", path.display()))
        })?;
        Ok(Directory(path))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        // Ignore errors: another process may have deleted the directory.
        fs::remove_dir_all(&self.0).ok();
    }
}

/// Returns Cargo's target directory, assuming that this executable is in `target/<profile>/`.
pub fn target() -> io::Result<PathBuf> {
    let program = std::env::current_exe()?;
    let target = program.ancestors().nth(2).unwrap_or(Path::new("."));
    Ok(target.to_owned())
}

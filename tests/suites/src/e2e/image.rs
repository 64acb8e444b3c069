//! Builds the image of gc-daemon from `deploy/Dockerfile`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use crate::support::cargo::build_static_daemon;
use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::{Doing, Result};
use crate::support::process::output;

/// The name of the image, without its tag.
pub const REPOSITORY: &str = "gc-daemon";

/// An image in Docker. Dropping this value removes it.
pub struct Image(String);

impl Image {
    /// Builds the image from the archive of `cargo xtask dist`, or else from a statically linked debug build.
    pub fn build(tag: &str, is_from_dist: bool) -> Result<Image> {
        let architecture = architecture()?;
        let context = RunDir::new("gc-image")?;
        write_archive(&architecture, is_from_dist, &context)?;
        let image = format!("{REPOSITORY}:{tag}");
        let mut build = docker(&["build", "--quiet", "--tag", &image, "--build-arg"]);
        build.arg(format!("TARGETARCH={architecture}"));
        build.arg("--file").arg(workspace().join("deploy/Dockerfile")).arg(context.path());
        output("docker build", build).map(|_| Image(image))
    }

    /// The name with the tag.
    pub fn name(&self) -> &str {
        &self.0
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        if let Err(failure) = output("docker image rm", docker(&["image", "rm", &self.0])) {
            eprintln!("error: {failure}");
        }
    }
}

/// Fails if this machine cannot provide the program for an image. What it builds is reused later.
pub fn check_program(is_from_dist: bool) -> Result<()> {
    write_archive(&architecture()?, is_from_dist, &RunDir::new("gc-image")?)
}

/// That of Docker's engine, such as `amd64`.
fn architecture() -> Result<String> {
    let printed = output("docker version", docker(&["version", "--format", "{{.Server.Arch}}"]))?;
    Ok(printed.trim().to_owned())
}

/// Writes the archive that `deploy/Dockerfile` expects into `context`.
fn write_archive(architecture: &str, is_from_dist: bool, context: &RunDir) -> Result<()> {
    let platform = format!("linux-{architecture}");
    let name = format!("gc-daemon-{platform}.tar.gz");
    if !is_from_dist {
        return pack(&build_static_daemon()?, &context.file(&name));
    }
    let copied = fs::copy(workspace().join("target/dist").join(&name), context.file(&name));
    copied.map(drop).doing(|| {
        format!("--dist: run `cargo xtask dist {platform}` on Linux; cannot read target/dist/{name}")
    })
}

pub fn docker(arguments: &[&str]) -> Command {
    let mut command = Command::new("docker");
    command.args(arguments);
    command
}

/// Writes an archive with `program`, which every user may run.
fn pack(program: &Path, archive: &Path) -> Result<()> {
    let dir = RunDir::new("gc-archive")?;
    let copy = dir.file("gc-daemon");
    let copied =
        fs::copy(program, &copy).and_then(|_| fs::set_permissions(&copy, PermissionsExt::from_mode(0o755)));
    copied.doing(|| format!("cannot copy {}", program.display()))?;
    let mut tar = Command::new("tar");
    tar.arg("-czf").arg(archive).arg("-C").arg(dir.path()).arg("gc-daemon");
    output("tar", tar).map(drop)
}

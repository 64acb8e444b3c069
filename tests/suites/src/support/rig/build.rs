//! Builds the servers from Go modules and caches them by version in `target/rig`.
//!
//! A Kubernetes release pins all its dependencies in its `go.mod`, so this file only needs to pin the release. The
//! module proxy, GOFLAGS and other Go settings come from the caller's environment.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::dirs;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::eventually;
use crate::support::process::{Process, is_installed, output, tied};

/// The patch release that is built for each minor version. `tests/COMPATIBILITY.md` has the test results for these
/// releases.
const RELEASES: [&str; 7] =
    ["v1.29.4", "v1.32.3", "v1.34.4", "v1.35.4", "v1.36.3", "v1.37.3", DEFAULT_RELEASE];
pub const DEFAULT_RELEASE: &str = "v1.38.0";
const KUBERNETES: &str = "k8s.io/kubernetes";
const KINE_VERSION: &str = "v0.17.6";
const PROVISIONER_LIBRARY: &str = "sigs.k8s.io/sig-storage-lib-external-provisioner/v13@v13.0.0";
const SNAPSHOTTER: Module<'_> =
    Module { path: "github.com/kubernetes-csi/external-snapshotter/v8", version: "v8.7.1" };
const SNAPSHOT_CLIENT: Module<'_> =
    Module { path: "github.com/kubernetes-csi/external-snapshotter/client/v8", version: "v8.7.0" };
const CSI_LIBRARY: Module<'_> =
    Module { path: "github.com/kubernetes-csi/csi-lib-utils", version: "v0.26.0" };
/// The only dependency of snapshot-controller and its libraries that Kubernetes does not pin.
const AUTOMAXPROCS: &str = "go.uber.org/automaxprocs@v1.6.0";

const QUEUE_GO: &str = include_str!("../../../go/queue/main.go");
const PROVISIONER_GO: &str = include_str!("../../../go/provisioner/main.go");
const SNAPSHOTS_GO: &str = include_str!("../../../go/provisioner/snapshots.go");
const E2E_GO: &str = include_str!("../../../go/e2e/main_test.go");

/// The build timeout. A build from scratch takes about ten minutes on two cores.
const BUILD_DEADLINE: Duration = Duration::from_secs(60 * 60);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);

/// A Kubernetes release, for example `v1.38.0`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release(String);

impl Default for Release {
    fn default() -> Release {
        Release(DEFAULT_RELEASE.into())
    }
}

impl FromStr for Release {
    type Err = String;

    /// Accepts a full version such as `1.36.1` or `1.38.0-rc.0`, or a minor version such as `1.36`. For a minor
    /// version, looks up the patch release in [`RELEASES`].
    fn from_str(text: &str) -> Result<Release, String> {
        let version = format!("v{}", text.trim_start_matches('v'));
        let without_suffix = version[1..].split('-').next().unwrap_or_default();
        let numbers: Vec<&str> = without_suffix.split('.').collect();
        let is_version = numbers.iter().all(|number| number.parse::<u32>().is_ok());
        let listed = RELEASES.iter().find(|release| release.rsplit_once('.').is_some_and(|r| r.0 == version));
        match (listed, numbers.as_slice()) {
            (Some(release), _) => Ok(Release((*release).into())),
            (None, ["1", _, _]) if is_version => Ok(Release(version)),
            (None, _) => {
                Err(format!("expected one of {RELEASES:?}, its minor version, or another full version"))
            }
        }
    }
}

/// A program that is built from Go sources for the test cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    Etcd,
    /// Implements the etcd API on an SQLite database, as in k3s.
    Kine,
    KubeApiserver,
    KubeControllerManager,
    Kubectl,
    /// Kubernetes' own end-to-end tests of API machinery.
    E2eTest,
    /// A provisioner whose disks are directories.
    Provisioner,
    SnapshotController,
}

impl Program {
    fn file_name(self) -> &'static str {
        match self {
            Program::Etcd => "etcd",
            Program::Kine => "kine",
            Program::KubeApiserver => "kube-apiserver",
            Program::KubeControllerManager => "kube-controller-manager",
            Program::Kubectl => "kubectl",
            Program::E2eTest => "e2e.test",
            // Raise the number with each change of its source, so that no cached build is used.
            Program::Provisioner => "provisioner-3",
            Program::SnapshotController => "snapshot-controller",
        }
    }

    fn package(self) -> &'static str {
        match self {
            Program::Etcd => "go.etcd.io/etcd/server/v3",
            Program::Kine => "github.com/k3s-io/kine",
            Program::KubeApiserver => "k8s.io/kubernetes/cmd/kube-apiserver",
            Program::KubeControllerManager => "k8s.io/kubernetes/cmd/kube-controller-manager",
            Program::Kubectl => "k8s.io/kubernetes/cmd/kubectl",
            Program::E2eTest => "./e2e",
            Program::Provisioner => "./provisioner",
            Program::SnapshotController => "./snapshot-controller",
        }
    }
}

/// Locates the binaries for one release of Kubernetes and one storage backend.
#[derive(Clone, Debug)]
pub struct Binaries {
    /// For example `v1.38.0`.
    pub version: String,
    /// Where kube-apiserver stores objects.
    pub storage: Storage,
}

impl Binaries {
    /// The directory of this release, for example `target/rig/v1.38.0`.
    pub fn dir(&self) -> PathBuf {
        self.module(Program::KubeApiserver).dir()
    }

    /// The path of a program, which may not have been built yet.
    pub fn path(&self, program: Program) -> PathBuf {
        self.module(program).dir().join(program.file_name())
    }

    /// Builds the programs that are not cached yet. If another process is building, waits for it.
    fn build_missing(&self, programs: &[Program]) -> Result<()> {
        let is_missing = |program: &Program| !self.path(*program).is_file();
        if !programs.iter().any(is_missing) {
            return Ok(());
        }
        let _lock = lock()?;
        programs.iter().copied().filter(is_missing).try_for_each(|program| self.build(program))
    }

    /// Builds `program` under a temporary name and then renames it, so that an interrupted build never looks finished.
    fn build(&self, program: Program) -> Result<()> {
        let module = self.module(program);
        let source = module.write_source()?;
        let (name, path) = (program.file_name(), self.path(program));
        let unfinished = path.with_extension("unfinished");
        // Embed the release that this program is built from, because the embedded version selects the feature gates.
        let release = if module.path == KUBERNETES { module.version } else { DEFAULT_RELEASE };
        let flags = format!("-s -w {}", version_stamp(release)?);
        if program == Program::Provisioner {
            write(&source.join("provisioner/main.go"), PROVISIONER_GO)?;
            write(&source.join("provisioner/snapshots.go"), SNAPSHOTS_GO)?;
            SNAPSHOT_CLIENT.add_without_requirements(&source)?;
            output("go mod edit", go(&source, &["mod", "edit", "-require", PROVISIONER_LIBRARY]))?;
        }
        if program == Program::SnapshotController {
            for module in [SNAPSHOTTER, SNAPSHOT_CLIENT, CSI_LIBRARY] {
                module.add_without_requirements(&source)?;
            }
            output("go mod edit", go(&source, &["mod", "edit", "-require", AUTOMAXPROCS]))?;
            self.copy_snapshot_definitions(&source)?;
            write_snapshot_controller(&source)?;
        }
        let verb: &[&str] = if program == Program::E2eTest {
            write(&source.join("e2e/main_test.go"), E2E_GO)?;
            &["test", "-c", "-vet=off"]
        } else {
            &["build", "-v"]
        };
        let mut command = go(&source, verb);
        command.args(["-trimpath", "-mod=mod", "-ldflags", &flags, "-o"]).arg(&unfinished);
        command.arg(program.package());
        run_go(&format!("{name} {}", module.version), command, &source)?;
        fs::rename(&unfinished, &path).doing(|| format!("cannot move the build to {}", path.display()))
    }

    /// The directory with the CRDs of snapshots. It exists when [`Program::SnapshotController`] has been built.
    pub fn snapshot_definitions(&self) -> PathBuf {
        self.module(Program::SnapshotController).dir().join("snapshot-definitions")
    }

    fn copy_snapshot_definitions(&self, source: &Path) -> Result<()> {
        let originals = SNAPSHOT_CLIENT.download(source)?.join("config/crd");
        for resource in ["volumesnapshotclasses", "volumesnapshotcontents", "volumesnapshots"] {
            let name = format!("snapshot.storage.k8s.io_{resource}.yaml");
            write(&self.snapshot_definitions().join(&name), &read(&originals.join(&name))?)?;
        }
        Ok(())
    }

    fn module(&self, program: Program) -> Module<'_> {
        let version = match program {
            Program::Kine => return Module { path: program.package(), version: KINE_VERSION },
            // Controllers change between releases, and a rescue depends on what they do.
            Program::KubeApiserver | Program::KubeControllerManager => &self.version,
            // These programs work with every API server release, so only their default release is built.
            Program::Etcd
            | Program::Kubectl
            | Program::E2eTest
            | Program::Provisioner
            | Program::SnapshotController => DEFAULT_RELEASE,
        };
        Module { path: KUBERNETES, version }
    }
}

/// Copies the program of snapshot-controller. It imports a function that Kubernetes 1.38 has moved to another package.
fn write_snapshot_controller(source: &Path) -> Result<()> {
    let original = read(&SNAPSHOTTER.download(source)?.join("cmd/snapshot-controller/main.go"))?;
    let program = original.replace("k8s.io/apiserver/pkg/server\"", "k8s.io/apiserver/pkg/server/signals\"");
    write(&source.join("snapshot-controller/main.go"), &program)
}

/// For example 38 for `v1.38.0`.
pub fn minor_version(version: &str) -> u32 {
    version.split('.').nth(1).and_then(|minor| minor.parse().ok()).unwrap_or_default()
}

/// Returns the binaries that `servers` selects. Builds etcd or kine, kube-apiserver and the programs in `more`,
/// unless they are cached.
pub fn binaries_of(servers: &Servers, more: &[Program]) -> Result<Binaries> {
    let Release(version) = servers.kubernetes.clone().unwrap_or_default();
    let binaries = Binaries { version, storage: servers.storage.unwrap_or_default() };
    let storage = match binaries.storage {
        Storage::Etcd => Program::Etcd,
        Storage::Kine => Program::Kine,
    };
    binaries.build_missing(&[storage, Program::KubeApiserver])?;
    binaries.build_missing(more)?;
    Ok(binaries)
}

/// Returns the binaries of the default Kubernetes release: kube-apiserver, etcd and kube-controller-manager. Builds
/// them if necessary.
pub fn binaries() -> Result<Binaries> {
    binaries_of(&Servers::default(), &[Program::KubeControllerManager])
}

/// Builds the benchmark of client-go's work queue, with the client-go of the default Kubernetes release, and returns
/// its path. The build takes seconds.
pub fn queue() -> Result<PathBuf> {
    let _lock = lock()?;
    let module = Module { path: KUBERNETES, version: DEFAULT_RELEASE };
    let source = module.write_source()?;
    write(&source.join("queue/main.go"), QUEUE_GO)?;
    let path = rig_dir().join("queue");
    let mut command = go(&source, &["build", "-v", "-trimpath", "-mod=mod", "-o"]);
    command.arg(&path).arg("./queue");
    run_go("client-go's work queue", command, &source)?;
    Ok(path)
}

fn rig_dir() -> PathBuf {
    dirs::workspace().join("target/rig")
}

/// Takes the build lock, so that concurrent runs do not compile the same packages twice.
fn lock() -> Result<File> {
    if !is_installed("go") {
        return Err(Failure::new(
            "the rig is built with Go, which is not installed: install Go 1.27 or later",
        ));
    }
    let rig_dir = rig_dir();
    fs::create_dir_all(&rig_dir).doing(|| format!("cannot create {}", rig_dir.display()))?;
    let lock = File::create(rig_dir.join(".lock")).doing(|| "cannot create the rig's lock file".into())?;
    lock.lock().doing(|| "cannot lock the rig's directory".into())?;
    Ok(lock)
}

/// A version of a Go module.
struct Module<'v> {
    path: &'static str,
    version: &'v str,
}

impl Module<'_> {
    /// The build directory, for example `target/rig/v1.38.0` for Kubernetes or `target/rig/kine-v0.17.6` for kine.
    fn dir(&self) -> PathBuf {
        let name = self.path.rsplit('/').next().filter(|name| *name != "kubernetes");
        rig_dir().join(name.map_or_else(|| self.version.into(), |name| format!("{name}-{}", self.version)))
    }

    /// Writes a wrapper module that requires this module and the same dependencies, and returns its directory. The
    /// wrapper is needed because `go install PACKAGE@VERSION` rejects Kubernetes' `go.mod`, which replaces modules with
    /// local directories.
    fn write_source(&self) -> Result<PathBuf> {
        let source = self.dir().join("src");
        fs::create_dir_all(&source).doing(|| format!("cannot create {}", source.display()))?;
        let original = self.download(&source)?;
        write(&source.join("go.mod"), &self.go_mod(&read(&original.join("go.mod"))?))?;
        write(&source.join("go.sum"), &read(&original.join("go.sum"))?)?;
        Ok(source)
    }

    /// Returns the directory of this module in Go's module cache.
    fn download(&self, source: &Path) -> Result<PathBuf> {
        let module = format!("{}@{}", self.path, self.version);
        eprintln!("rig: fetching {module}");
        // Inside the wrapper module, a replacement would hide the original.
        let outside = source.parent().unwrap_or(source);
        let download = output("go mod download", go(outside, &["mod", "download", "-json", &module]))?;
        let download: Value = serde_json::from_str(&download).doing(|| "go mod download".into())?;
        Ok(download["Dir"].text().into())
    }

    /// Adds the packages of this module to the wrapper module in `source`. Its requirements would upgrade the
    /// dependencies of Kubernetes, and Go would compile a thousand packages again.
    fn add_without_requirements(&self, source: &Path) -> Result<()> {
        let Module { path, version } = self;
        let original = self.download(source)?;
        let links = source.join("linked").join(path);
        fs::remove_dir_all(&links).ok();
        let go_mod = read(&original.join("go.mod"))?;
        let language = go_mod.lines().find(|line| line.starts_with("go ")).unwrap_or_default();
        write(&links.join("go.mod"), &format!("module {path}\n{language}\n"))?;
        let entries = fs::read_dir(&original).doing(|| format!("cannot list {}", original.display()))?;
        for entry in entries.flatten().filter(|entry| entry.path().is_dir()) {
            let link = links.join(entry.file_name());
            symlink(entry.path(), &link).doing(|| format!("cannot create {}", link.display()))?;
        }
        let require = format!("-require={path}@{version}");
        let replace = format!("-replace={path}=./linked/{path}");
        output("go mod edit", go(source, &["mod", "edit", &require, &replace])).map(drop)
    }

    /// Rewrites `go.mod` to use the published versions of the staging modules, such as client-go, instead of local
    /// directories. For Kubernetes v1.38.0, their version is v0.38.0. The `require` lines get this version too, not
    /// only the `replace` lines, so that the tests of `contrib/gctest` can reuse the compiled packages in Go's build
    /// cache.
    fn go_mod(&self, original: &str) -> String {
        let staging_version = self.version.replacen("v1", "v0", 1);
        let mut go_mod = String::new();
        for line in original.lines() {
            let requirement = line.trim_end_matches(" // indirect");
            if line.starts_with("module ") {
                go_mod.push_str("module rig");
            } else if let Some((replaced, _)) = line.split_once(" => ./staging/") {
                go_mod.push_str(&format!("{replaced} => {} {staging_version}", replaced.trim()));
            } else if let Some(module) = requirement.strip_suffix(" v0.0.0") {
                go_mod.push_str(&format!("{module} {staging_version}"));
            } else {
                go_mod.push_str(line);
            }
            go_mod.push('\n');
        }
        go_mod + &format!("\nrequire {} {}\n", self.path, self.version)
    }
}

/// A `go` command with cgo disabled, so that no C compiler is needed. kine then uses a pure Go port of SQLite.
fn go(source: &Path, args: &[&str]) -> Command {
    let mut command = tied("go");
    command.current_dir(source).env("CGO_ENABLED", "0").args(args);
    command
}

/// Runs a build and reports its progress: `go build -v` writes a line for each package that it compiles.
fn run_go(what: &str, command: Command, source: &Path) -> Result<()> {
    eprintln!("rig: building {what} (minutes, once)");
    let log = source.join("build.log");
    fs::remove_file(&log).ok();
    let mut process = Process::start("go", command, &log)?;
    let start = Instant::now();
    let mut reported = start;
    let status = eventually(&format!("go builds {what}"), BUILD_DEADLINE, || {
        if reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            let packages = process.whole_log().lines().count();
            eprintln!("rig: {what}: {packages} packages compiled, {} s", start.elapsed().as_secs());
        }
        process.poll()
    })?;
    ensure(status.success(), || format!("go build of {what} ended with {status}\n{}", process.log_tail()))?;
    eprintln!("rig: built {what} in {} s", start.elapsed().as_secs());
    Ok(())
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).doing(|| format!("cannot read {}", path.display()))
}

/// Writes a file, and creates its directory if necessary.
fn write(path: &Path, text: &str) -> Result<()> {
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir).doing(|| format!("cannot create {}", dir.display()))?;
    }
    fs::write(path, text).doing(|| format!("cannot write {}", path.display()))
}

/// Linker flags that embed the Kubernetes version. Without them, a server reports `v0.0.0-master+$Format:%H$`, which
/// kubectl cannot parse.
fn version_stamp(version: &str) -> Result<String> {
    let mut numbers = version.trim_start_matches('v').split('.');
    let (Some(major), Some(minor)) = (numbers.next(), numbers.next()) else {
        return Err(Failure::new(format!("{version} is not a Kubernetes version")));
    };
    let set = |name: &str, value: &str| format!("-X k8s.io/component-base/version.{name}={value}");
    let stamps = [
        set("gitVersion", version),
        set("gitMajor", major),
        set("gitMinor", minor),
        set("gitCommit", "0"),
        set("gitTreeState", "clean"),
    ];
    Ok(stamps.join(" "))
}

/// The flags that choose the servers of the rig.
#[derive(clap::Args, Clone, Debug, Default)]
pub struct Servers {
    /// The Kubernetes version: 1.29, 1.32, 1.34, 1.35, 1.36, 1.37, 1.38 (the default), or a full version such as 1.36.1
    #[arg(long, value_name = "VERSION")]
    pub kubernetes: Option<Release>,
    /// Where kube-apiserver stores objects; etcd is the default
    #[arg(long, value_enum)]
    pub storage: Option<Storage>,
}

/// Where kube-apiserver stores objects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Storage {
    /// etcd
    #[default]
    Etcd,
    /// kine with SQLite, as in k3s
    Kine,
}

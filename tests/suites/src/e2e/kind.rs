//! A cluster in Docker, created by [kind](https://kind.sigs.k8s.io).
//!
//! Every command names the cluster and a kubeconfig in a temporary directory. kind therefore changes neither the user's
//! kubeconfig nor another cluster.

use std::cell::Cell;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};

use gc_tests::random::Random;

use crate::e2e::image::Image;
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::poll::eventually;
use crate::support::process::{Process, is_installed, output};

/// The controllers that kubeadm enables, without the garbage collector.
const CONTROLLERS: &str = "*,bootstrapsigner,tokencleaner,-garbage-collector-controller";
/// The timeout of `kind create cluster`, which may have to download the image of the node.
const CREATE_DEADLINE: Duration = Duration::from_secs(15 * 60);

/// A cluster that this process has created. Dropping it calls [`KindCluster::remove`].
pub struct KindCluster {
    name: String,
    dir: RunDir,
    needs_deletion: bool,
    /// Whether the node has the image of gc-daemon.
    has_image: Cell<bool>,
}

impl KindCluster {
    /// Creates a cluster whose kube-controller-manager runs neither the garbage collector nor the controllers in
    /// `replaced`, and waits until its node is ready. `image` is that of the node.
    pub fn create(image: Option<&str>, replaced: &[&str], is_kept: bool) -> Result<KindCluster> {
        let name = format!("gc-e2e-{}-{}", std::process::id(), Random::fresh_seed() % 10_000);
        ensure(!clusters()?.lines().any(|existing| existing == name), || {
            format!("the kind cluster {name} exists already; try again")
        })?;
        let dir = RunDir::new("gc-kind")?;
        let config = dir.write("kind.yaml", &config(replaced))?;
        let log = dir.file("kind.log");
        // This value exists before the cluster does, so that an incomplete cluster is deleted too.
        let cluster = KindCluster { name, dir, needs_deletion: !is_kept, has_image: Cell::new(false) };
        eprintln!("e2e: creating the kind cluster {}; its log is {}", cluster.name, log.display());
        if is_kept {
            eprintln!("e2e: --keep keeps it; afterwards, run `kind delete cluster --name {}`", cluster.name);
        }
        let command = create(&cluster.name, &config, &cluster.kubeconfig(), image);
        let mut kind = Process::start("kind", command, &log)?;
        let status = eventually("kind creates the cluster", CREATE_DEADLINE, || kind.poll());
        // Also stop the docker commands that kind has started. They could create a node after the deletion.
        let status = status.inspect_err(|_| kill_group(&kind))?;
        ensure(status.success(), || format!("kind create cluster ended with {status}\n{}", kind.log_tail()))?;
        Ok(cluster)
    }

    /// The kubeconfig of the cluster's administrator.
    pub fn kubeconfig(&self) -> PathBuf {
        self.dir.file("kubeconfig")
    }

    /// The name of the only node, which is also that of its container.
    pub fn node(&self) -> String {
        format!("{}-control-plane", self.name)
    }

    /// Returns the tag of gc-daemon's image on the node. The first call builds and loads it; see [`Image::build`].
    pub fn daemon_image_tag(&self, is_from_dist: bool) -> Result<&str> {
        if !self.has_image.get() {
            // The tag is unique, so that no image of the user is replaced.
            let image = Image::build(&self.name, is_from_dist)?;
            output("kind load", kind(&["load", "docker-image", image.name(), "--name", &self.name]))?;
            self.has_image.set(true);
        }
        Ok(&self.name)
    }

    /// Deletes the cluster, unless it is kept. A signal does not interrupt this.
    pub fn remove(&mut self) -> Result<()> {
        if !std::mem::take(&mut self.needs_deletion) {
            return Ok(());
        }
        let deleted = output("kind", delete(&self.name, &self.kubeconfig()));
        let advice = format!("cannot delete the cluster; run `kind delete cluster --name {}`", self.name);
        deleted.map_err(|failure| failure.context(advice))?;
        eprintln!("e2e: deleted the kind cluster {}", self.name);
        Ok(())
    }
}

impl Drop for KindCluster {
    fn drop(&mut self) {
        if let Err(failure) = self.remove() {
            eprintln!("error: {failure}");
        }
    }
}

/// Prints the configuration, and the commands that would run.
pub fn print_plan(image: Option<&str>, replaced: &[&str]) {
    let (name, file, kubeconfig) = ("gc-e2e-ID", Path::new("DIR/kind.yaml"), Path::new("DIR/kubeconfig"));
    let print = |command: Command| {
        let arguments: Vec<_> = command.get_args().map(|argument| argument.to_string_lossy()).collect();
        println!("kind {}", arguments.join(" "));
    };
    println!("# {}:\n{}", file.display(), config(replaced));
    print(create(name, file, kubeconfig, image));
    println!("# the scenarios");
    print(delete(name, kubeconfig));
}

/// Fails unless kind and its container engine work.
pub fn check_is_usable() -> Result<()> {
    ensure(is_installed("kind"), || {
        "--provider kind: kind is not installed; see https://kind.sigs.k8s.io, or use --provider rig".into()
    })?;
    clusters().map(drop)
}

/// Returns the names of the existing clusters, one per line. Fails if kind or its container engine does not work.
fn clusters() -> Result<String> {
    let advice = "--provider kind: kind cannot use Docker; install and start Docker, or use --provider rig";
    output("kind get clusters", kind(&["get", "clusters"])).map_err(|failure| failure.context(advice))
}

/// kubeadm's `extraArgs` are a map in v1beta3, and a list in v1beta4. kind chooses the version by the release of
/// Kubernetes, and ignores a patch for another version.
fn config(replaced: &[&str]) -> String {
    let controllers = replaced.iter().fold(CONTROLLERS.to_owned(), |all, name| format!("{all},-{name}"));
    include_str!("kind.yaml").replace("CONTROLLERS", &controllers)
}

fn create(name: &str, config: &Path, kubeconfig: &Path, image: Option<&str>) -> Command {
    let mut command = kind(&["create", "cluster", "--name", name, "--wait", "180s"]);
    command.arg("--config").arg(config).arg("--kubeconfig").arg(kubeconfig);
    command.args(image.into_iter().flat_map(|image| ["--image", image]));
    command
}

fn delete(name: &str, kubeconfig: &Path) -> Command {
    let mut command = kind(&["delete", "cluster", "--name", name]);
    command.arg("--kubeconfig").arg(kubeconfig);
    command
}

/// kind runs in its own process group, so that a Ctrl-C in the terminal cannot abort a deletion.
fn kind(arguments: &[&str]) -> Command {
    let mut command = Command::new("kind");
    command.args(arguments).process_group(0);
    command
}

fn kill_group(leader: &Process) {
    if let Some(group) = i32::try_from(leader.id()).ok().and_then(Pid::from_raw) {
        kill_process_group(group, Signal::KILL).ok();
    }
}

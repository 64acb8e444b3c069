//! The node, the scenario's namespace, and the programs that a user runs against them.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::e2e::cluster::Cluster;
use crate::e2e::image::docker;
use crate::e2e::object::Object;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::World;
use crate::support::api::Api;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::{ValueExt, is_ready};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually_to};
use crate::support::process::output;

/// The timeout of each wait for the kubelet, which may have to pull an image.
const DEADLINE: Duration = Duration::from_secs(180);
const INTERVAL: Duration = Duration::from_secs(2);
const DEFAULT_POD_IMAGE: &str = "busybox:1.37";
/// The grace period of the pods. It outlasts the scenario, so that a pod stays until [`Site::end`].
pub const GRACE_PERIOD_S: u64 = 3600;

pub struct Site<'w> {
    pub cluster: &'w Cluster,
    pub namespace: &'w str,
    pub node: String,
    /// The tag of gc-daemon's image, which the node has.
    pub image_tag: &'w str,
    /// The directory in which the programs run.
    pub dir: RunDir,
    pod_image: &'w str,
    programs: Programs,
}

impl<'w> Site<'w> {
    pub fn new(world: &'w World<'_>) -> Result<Site<'w>> {
        let (cluster, flags) = (world.cluster(), world.flags());
        let kind = cluster.as_kind()?;
        Ok(Site {
            cluster,
            namespace: world.namespace(),
            node: kind.node(),
            image_tag: kind.daemon_image_tag(flags.dist)?,
            dir: RunDir::new("gc-node")?,
            pod_image: flags.pod_image.as_deref().unwrap_or(DEFAULT_POD_IMAGE),
            programs: Programs::with_installed_kubectl(flags)?,
        })
    }

    pub fn api(&self) -> &Api {
        &self.cluster.api
    }

    pub fn eventually<T>(&self, what: &str, look: impl FnMut() -> Result<Poll<T>>) -> Result<T> {
        eventually_to(INTERVAL, what, DEADLINE, look)
    }
}

/// Runs programs.
impl Site<'_> {
    /// Runs a shell script as root on the node.
    pub fn on_node(&self, script: &str) -> Result<String> {
        output("docker exec", docker(&["exec", &self.node, "sh", "-ec", script]))
    }

    /// Runs a shell script in a pod.
    pub fn in_pod(&self, pod: &Object, script: &str) -> Result<String> {
        let mut kubectl = self.command("kubectl");
        kubectl.args(["exec", "--namespace", &pod.namespace, &pod.name, "--", "sh", "-ec", script]);
        output("kubectl exec", kubectl)
    }

    /// Runs the plugin in the scenario's namespace, and returns its output. Fails unless the exit status is 0.
    pub fn gc(&self, arguments: &str) -> Result<String> {
        let mut plugin = self.command(self.programs.dir().join("kubectl-gc"));
        plugin.args(arguments.split_whitespace()).args(["--namespace", self.namespace]);
        let result = plugin.output().doing(|| "cannot run kubectl-gc".into())?;
        let [text, errors] = [&result.stdout, &result.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        ensure(result.status.success(), || {
            format!("kubectl gc {arguments}: {}\n{text}{errors}", result.status)
        })?;
        Ok(text.into_owned())
    }

    /// A command that knows only the cluster of the tests, and none of the user's files.
    pub fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.current_dir(self.dir.path()).env("KUBECONFIG", &self.cluster.kubeconfig);
        command.env("HOME", self.dir.path().join(".home")).env("KUBERC", "off");
        // Helm prefers these variables to the kubeconfig.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("HELM_")) {
            command.env_remove(name);
        }
        command
    }
}

/// Creates and observes workloads.
impl Site<'_> {
    /// A Deployment, DaemonSet or StatefulSet with one pod. The pod has the label `app=NAME`, and ignores SIGTERM.
    pub fn workload(&self, resource: &ApiResource, name: &str) -> Value {
        let script = "trap '' TERM; trap 'exit 0' USR1; sleep 86400 & wait";
        let pod = json!({
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": GRACE_PERIOD_S,
            "containers": [{
                "name": "main",
                "image": self.pod_image,
                "imagePullPolicy": "IfNotPresent",
                "command": ["sh", "-c", script],
            }],
        });
        let labels = json!({ "app": name });
        json!({
            "apiVersion": resource.api_version(),
            "kind": resource.kind,
            "metadata": { "name": name },
            "spec": {
                "selector": { "matchLabels": labels },
                "template": { "metadata": { "labels": labels }, "spec": pod },
            },
        })
    }

    pub fn create(&self, resource: &ApiResource, object: &Value) -> Result<Object> {
        Ok(self.object(resource, &self.api().create(&resource.path(self.namespace, ""), object)?))
    }

    pub fn object(&self, resource: &ApiResource, stored: &Value) -> Object {
        Object::new(resource, self.namespace, stored.meta("name"), stored.meta("uid"))
    }

    /// Reads an object. Fails if it is gone or was replaced.
    pub fn read(&self, object: &Object) -> Result<Value> {
        let stored = self.api().get(&object.path)?.filter(|it| it.meta("uid") == object.uid);
        stored.ok_or_else(|| Failure::new(format!("WRONG DELETE: {object} is gone")))
    }

    /// Waits until the pod of the workload `name` is ready.
    pub fn running_pod(&self, name: &str) -> Result<Object> {
        let path = format!("{}?labelSelector=app%3D{name}", kinds::pod().path(self.namespace, ""));
        self.eventually(&format!("the pod of {name} runs"), || {
            Ok(match self.api().list(&path)?.first() {
                Some(pod) if is_ready(pod) => Poll::Done(self.object(&kinds::pod(), pod)),
                Some(pod) => Poll::NotYet(why_not_ready(pod)),
                None => Poll::NotYet("no pod".into()),
            })
        })
    }

    /// Waits until `pod` is terminating. Fails if its grace period was shortened.
    pub fn terminating(&self, pod: &Object) -> Result<()> {
        let period_s = self.eventually(&format!("{pod} is terminating"), || {
            let period_s = self.read(pod)?["metadata"]["deletionGracePeriodSeconds"].as_u64();
            Ok(period_s.map_or_else(|| Poll::NotYet("it is not deleted".into()), Poll::Done))
        })?;
        ensure(period_s == GRACE_PERIOD_S, || format!("{pod} has a grace period of {period_s} s"))
    }

    /// Makes the container of a terminating pod exit, and waits until the kubelet has removed the pod.
    pub fn end(&self, pod: &Object) -> Result<()> {
        // The command fails if the container exits first, so its error counts only if the pod stays.
        let ended = self.in_pod(pod, "kill -USR1 1");
        self.gone(pod).map_err(|failure| ended.err().unwrap_or(failure))
    }

    pub fn gone(&self, object: &Object) -> Result<()> {
        self.eventually(&format!("{object} is gone"), || {
            Ok(object.state(self.api())?.map_or(Poll::Done(()), |state| Poll::NotYet(state.to_string())))
        })
    }
}

/// Why the container waits, such as for its image. Otherwise the whole status.
fn why_not_ready(pod: &Value) -> String {
    let container = &pod["status"]["containerStatuses"][0];
    let waiting = &container["state"]["waiting"];
    if waiting.is_null() {
        return pod["status"].to_string();
    }
    format!("its container waits: {waiting}; --pod-image chooses another image than {}", container["image"])
}

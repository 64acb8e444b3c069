//! Installs and removes gc-daemon with the steps of docs/node.md.

use std::fs;

use serde_json::{Value, json};

use crate::e2e::image::{REPOSITORY, docker};
use crate::e2e::scenarios::node::site::Site;
use crate::support::dirs::workspace;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::{ValueExt, is_ready};
use crate::support::kinds;
use crate::support::poll::Poll;
use crate::support::process::output;

const NAMESPACE: &str = "kube-system";
const RELEASE: &str = "gc-daemon";
const LABEL: &str = "app.kubernetes.io/name=gc-daemon";

/// The commands of the guide, with a kubeconfig from kubeadm. The cluster already has `deploy/rbac.yaml`.
const INSTALL_STATIC_POD: &str = "
    cd /root
    umask 077
    KUBECONFIG=/etc/kubernetes/admin.conf kubeadm kubeconfig user \
        --client-name=system:serviceaccount:kube-system:gc-daemon-node \
        --org=system:serviceaccounts:kube-system > gc-daemon.conf
    install -o 65532 -m 0400 gc-daemon.conf /etc/kubernetes/gc-daemon.conf
    install -m 0600 static-pod.yaml /etc/kubernetes/manifests/gc-daemon.yaml
    rm gc-daemon.conf";

enum Method {
    StaticPod,
    Chart,
}

/// gc-daemon on the node. Dropping this value removes it, so that it cannot work for a later scenario.
pub struct Installation<'s> {
    site: &'s Site<'s>,
    /// `None` after the removal.
    method: Option<Method>,
}

impl<'s> Installation<'s> {
    /// Installs `deploy/static-pod.yaml`, and waits until it leads.
    pub fn static_pod(site: &'s Site<'s>) -> Result<Installation<'s>> {
        let manifest = fs::read_to_string(workspace().join("deploy/static-pod.yaml"));
        let manifest = manifest.doing(|| "cannot read deploy/static-pod.yaml".into())?;
        let mut pod: Value = serde_saphyr::from_str(&manifest).doing(|| "deploy/static-pod.yaml".into())?;
        pod["spec"]["containers"][0]["image"] = json!(format!("{REPOSITORY}:{}", site.image_tag));
        let mut copy = docker(&["cp"]);
        copy.arg(site.dir.write("static-pod.yaml", &pod.to_string())?).arg(format!("{}:/root/", site.node));
        output("docker cp", copy)?;

        let previous = holder(site)?;
        let installation = Installation { site, method: Some(Method::StaticPod) };
        site.on_node(INSTALL_STATIC_POD)?;
        installation.wait_for_leader(&previous)?;
        Ok(installation)
    }

    /// Installs the chart with its default values, and waits until one of its pods leads.
    pub fn chart(site: &'s Site<'s>) -> Result<Installation<'s>> {
        let previous = holder(site)?;
        let installation = Installation { site, method: Some(Method::Chart) };
        let mut helm = site.command("helm");
        helm.args(["install", RELEASE]).arg(workspace().join("deploy/chart")).args(["-n", NAMESPACE]);
        helm.arg(format!("--set=image.repository={REPOSITORY},image.tag={}", site.image_tag));
        output("helm install", helm)?;
        installation.wait_for_leader(&previous)?;
        Ok(installation)
    }

    /// Waits until all pods are ready, and one of them has taken the Lease from the holder `previous`.
    pub fn wait_for_leader(&self, previous: &str) -> Result<()> {
        let check = || {
            let (pods, holder) = (self.pods()?, holder(self.site)?);
            for pod in &pods {
                ensure(is_ready(pod), || format!("{} is not ready: {}", pod.meta("name"), pod["status"]))?;
            }
            let holds = |pod: &Value| {
                let host = if pod["spec"]["hostNetwork"] == true {
                    pod["spec"]["nodeName"].text()
                } else {
                    pod.meta("name")
                };
                holder.starts_with(&format!("{host}_"))
            };
            ensure(holder != previous && pods.iter().any(holds), || {
                format!("{} pods, and the holder of the Lease is {holder:?}", pods.len())
            })
        };
        self.site.eventually("gc-daemon leads on the node", || Ok(Poll::done_if_ok(check())))
    }

    /// Removes gc-daemon, and checks that it has released its Lease.
    pub fn remove(mut self) -> Result<()> {
        self.uninstall()?;
        let holder = holder(self.site)?;
        ensure(holder.is_empty(), || format!("{holder} has stopped without releasing the Lease"))
    }

    fn uninstall(&mut self) -> Result<()> {
        match self.method.take() {
            None => Ok(()),
            Some(Method::StaticPod) => {
                self.site.on_node("rm -f /etc/kubernetes/manifests/gc-daemon.yaml")?;
                self.wait_until_stopped()
            }
            Some(Method::Chart) => {
                // No other collector runs that would delete the pods of a deleted Deployment.
                let deployment = kinds::deployment().path(NAMESPACE, RELEASE);
                self.site.api().patch_existing(&deployment, &json!({ "spec": { "replicas": 0 } }))?;
                self.wait_until_stopped()?;
                let mut helm = self.site.command("helm");
                helm.args(["uninstall", RELEASE, "-n", NAMESPACE]);
                output("helm uninstall", helm).map(drop)
            }
        }
    }

    fn wait_until_stopped(&self) -> Result<()> {
        self.site.eventually("the pods of gc-daemon are gone", || {
            let pod = self.pods()?.pop();
            Ok(pod.map_or(Poll::Done(()), |pod| Poll::NotYet(pod["metadata"].to_string())))
        })
    }

    fn pods(&self) -> Result<Vec<Value>> {
        let selector = LABEL.replace('=', "%3D");
        self.site.api().list(&format!("{}?labelSelector={selector}", kinds::pod().path(NAMESPACE, "")))
    }
}

impl Drop for Installation<'_> {
    /// Only a failed scenario leaves the removal to this function, so it also prints the end of the log.
    fn drop(&mut self) {
        if self.method.is_none() {
            return;
        }
        let mut logs = self.site.command("kubectl");
        logs.args(["logs", "--prefix", "--tail=15", "-n", NAMESPACE, "-l", LABEL]);
        eprintln!("{}", output("kubectl logs", logs).unwrap_or_else(|failure| failure.to_string()));
        if let Err(failure) = self.uninstall() {
            eprintln!("error: cannot remove gc-daemon from the node: {failure}");
        }
    }
}

/// The holder of gc-daemon's Lease. Empty if there is none.
pub fn holder(site: &Site<'_>) -> Result<String> {
    let lease = site.api().get(&kinds::lease().path(NAMESPACE, "gc-daemon"))?.unwrap_or_default();
    Ok(lease["spec"]["holderIdentity"].text().to_owned())
}

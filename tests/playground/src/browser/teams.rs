//! A cluster in which ten teams have 205 terminating objects, for ten causes.

use std::error::Error;
use std::time::Duration;

use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use serde_json::{Value, json};

const TEAMS: usize = 10;
const HOUR: Duration = Duration::from_secs(3_600);

/// Objects that one finalizer holds. They are spread over the namespaces `team-0` to `team-9`.
struct Held {
    api_version: &'static str,
    kind: &'static str,
    plural: &'static str,
    name: &'static str,
    finalizer: &'static str,
    count: usize,
    hours: u32,
}

#[rustfmt::skip]
const HELD: [Held; 8] = [
    Held { api_version: "v1", kind: "ConfigMap", plural: "configmaps", name: "settings", finalizer: "example.com/cleanup", count: 60, hours: 720 },
    Held { api_version: "keda.sh/v1alpha1", kind: "ScaledObject", plural: "scaledobjects", name: "worker", finalizer: "finalizer.keda.sh", count: 30, hours: 290 },
    Held { api_version: "argoproj.io/v1alpha1", kind: "Application", plural: "applications", name: "preview", finalizer: "resources-finalizer.argocd.argoproj.io", count: 24, hours: 100 },
    Held { api_version: "source.toolkit.fluxcd.io/v1", kind: "GitRepository", plural: "gitrepositories", name: "charts", finalizer: "finalizers.fluxcd.io", count: 20, hours: 50 },
    Held { api_version: "v1", kind: "Service", plural: "services", name: "edge", finalizer: "service.k8s.aws/resources", count: 20, hours: 26 },
    Held { api_version: "v1", kind: "Secret", plural: "secrets", name: "token", finalizer: "vault.example.com/revoke", count: 20, hours: 9 },
    Held { api_version: "v1", kind: "Service", plural: "services", name: "public", finalizer: "service.kubernetes.io/load-balancer-cleanup", count: 10, hours: 5 },
    Held { api_version: "v1", kind: "ServiceAccount", plural: "serviceaccounts", name: "deployer", finalizer: "iam.example.com/role", count: 10, hours: 3 },
];

/// The claim of `team-3` is in use. It becomes the last terminating object when a test deletes it.
pub const CLAIM: &str = "/api/v1/namespaces/team-3/persistentvolumeclaims/orders";

pub fn cluster() -> Result<ApiServer, Box<dyn Error>> {
    let start = Timestamp::now() - 1_000 * HOUR;
    let mut cluster = Cluster { server: ApiServer::started_at(1, start), now: start };
    let teams = (0..TEAMS).map(|team| format!("ns/team-{team}\n"));
    cluster.server.load(start, &teams.collect::<String>())?;
    cluster.add_stopped_operator("keda", "keda-operator")?;
    cluster.add_stopped_operator("flux-system", "source-controller")?;
    cluster.add_claim()?;
    for held in &HELD {
        cluster.now = Timestamp::now() - held.hours * HOUR;
        cluster.add_held(held)?;
    }
    cluster.now = Timestamp::now() - 2 * HOUR;
    cluster.add_pods_of_lost_node()?;
    cluster.now = Timestamp::now();
    cluster.delete_in_all_teams()?;
    Ok(cluster.server)
}

struct Cluster {
    server: ApiServer,
    now: Timestamp,
}

impl Cluster {
    fn send(&mut self, request: &Request) -> Result<Value, Box<dyn Error>> {
        let response = self.server.handle(self.now, request);
        if 300 <= response.code {
            return Err(format!("{}: {}", request.path(), response.value()).into());
        }
        Ok(response.value())
    }

    fn create(&mut self, path: &str, object: &Value) -> Result<Value, Box<dyn Error>> {
        self.send(&Request::post(path, object))
    }

    fn add_stopped_operator(&mut self, namespace: &str, name: &str) -> Result<(), Box<dyn Error>> {
        self.server.load(self.now, &format!("ns/{namespace}"))?;
        let spec = json!({"replicas": 0, "selector": {"matchLabels": {"app": name}}});
        let path = format!("/apis/apps/v1/namespaces/{namespace}/deployments");
        self.create(&path, &json!({"metadata": {"name": name}, "spec": spec}))?;
        Ok(())
    }

    fn add_claim(&mut self) -> Result<(), Box<dyn Error>> {
        let claim = json!({"metadata": {"name": "orders"}, "spec": {"volumeName": "disk-1"}});
        let claim = self.create("/api/v1/namespaces/team-3/persistentvolumeclaims", &claim)?;
        let reference = json!({"namespace": "team-3", "name": "orders", "uid": claim["metadata"]["uid"]});
        let spec = json!({"claimRef": reference, "persistentVolumeReclaimPolicy": "Delete"});
        self.create("/api/v1/persistentvolumes", &json!({"metadata": {"name": "disk-1"}, "spec": spec}))?;
        let mount = json!({"name": "data", "persistentVolumeClaim": {"claimName": "orders"}});
        let pod = json!({"metadata": {"name": "db"}, "spec": {"nodeName": "node-1", "volumes": [mount]}});
        self.create("/api/v1/namespaces/team-3/pods", &pod)?;
        Ok(())
    }

    fn add_held(&mut self, held: &Held) -> Result<(), Box<dyn Error>> {
        let Held { api_version, kind, plural, .. } = held;
        let mut root = "api";
        if let Some((group, version)) = api_version.split_once('/') {
            root = "apis";
            let spec = json!({
                "group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                "versions": [{"name": version, "served": true, "storage": true}],
            });
            let definition = json!({"metadata": {"name": format!("{plural}.{group}")}, "spec": spec});
            self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", &definition)?;
            self.server.settle(self.now);
        }
        for number in 0..held.count {
            let name = format!("{}-{number}", held.name);
            let path = format!("/{root}/{api_version}/namespaces/team-{}/{plural}", number % TEAMS);
            let metadata = json!({"name": name, "finalizers": [held.finalizer]});
            self.create(&path, &json!({"apiVersion": api_version, "kind": kind, "metadata": metadata}))?;
            self.send(&Request::new(Method::Delete, &format!("{path}/{name}")))?;
        }
        Ok(())
    }

    /// Like `kubectl delete -A`, which the history shows as one deletion.
    fn delete_in_all_teams(&mut self) -> Result<(), Box<dyn Error>> {
        for team in 0..TEAMS {
            self.server.load(self.now, &format!("deploy/legacy @team-{team}"))?;
        }
        for team in 0..TEAMS {
            let path = format!("/apis/apps/v1/namespaces/team-{team}/deployments/legacy");
            self.send(&Request::new(Method::Delete, &path))?;
        }
        Ok(())
    }

    fn add_pods_of_lost_node(&mut self) -> Result<(), Box<dyn Error>> {
        for team in 0..TEAMS {
            let path = format!("/api/v1/namespaces/team-{team}/pods");
            self.create(&path, &json!({"metadata": {"name": "web"}, "spec": {"nodeName": "node-9"}}))?;
            self.send(&Request::new(Method::Delete, &format!("{path}/web")))?;
        }
        Ok(())
    }
}

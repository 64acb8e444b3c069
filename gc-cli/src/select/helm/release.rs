//! Reads a release from the records that Helm keeps in the cluster.

use gc_api::ObjectExt;
use gc_client::ListQuery;
use gc_deployers::helm::{self, decode};
use jiff::Timestamp;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::select::manifests::{self, Manifest};

const POLICY: &str = "helm.sh/resource-policy";

/// Where Helm keeps its records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Driver {
    Secrets,
    ConfigMaps,
}

impl Driver {
    /// The driver that Helm would use in this environment.
    pub(crate) fn of_environment() -> Result<Driver, String> {
        match std::env::var("HELM_DRIVER").unwrap_or_default().as_str() {
            "" | "secret" | "secrets" => Ok(Driver::Secrets),
            "configmap" | "configmaps" => Ok(Driver::ConfigMaps),
            other => Err(format!("HELM_DRIVER is {other:?}, but only secret and configmap can be read")),
        }
    }

    fn resource(self) -> &'static str {
        if self == Driver::Secrets { "secrets" } else { "configmaps" }
    }
}

/// The last revision of a release, which is the one that `helm uninstall` removes.
pub(crate) struct Release {
    pub(crate) id: helm::Release,
    pub(crate) revision: i64,
    pub(crate) deployed: Option<Timestamp>,
    /// Empty if the release was uninstalled with `--keep-history`.
    pub(crate) manifests: Vec<Manifest>,
    /// The hooks that run before and after the deletion, each as `kind/name`.
    pub(crate) hooks: Vec<String>,
    /// Those that run before it.
    pub(crate) pre_delete_hooks: Vec<String>,
    /// The Secrets or ConfigMaps of all revisions, without their data.
    pub(crate) records: Vec<Value>,
}

impl Release {
    /// Returns `None` if there is no such release. An error is a clause for the user.
    pub(crate) fn read(
        cluster: &Cluster,
        driver: Driver,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Release>, String> {
        let resource = cluster.built_in("", driver.resource()).ok_or("the records of Helm are not served")?;
        let query =
            ListQuery { namespace, labels: &format!("owner=helm,name={name}"), ..ListQuery::default() };
        let records = cluster.list_whole(resource, query).needed();
        let mut records = records.map_err(|error| cluster.describe_read_failure(resource, &error))?;
        records.retain(|record| record.label("name") == Some(name));
        let revision = |record: &&Value| record.label("version")?.parse::<i64>().ok();
        let Some(last) = records.iter().max_by_key(revision) else { return Ok(None) };
        let source = format!("the record {}", last.name());
        let stored = decode(last).map_err(|cause| format!("{source} is damaged: {cause}"))?;
        let Some(id) = helm::Release::of_record(last) else { return Ok(None) };
        let manifest = stored["manifest"].as_str().filter(|_| stored["info"]["status"] != "uninstalled");
        let manifests = manifests::read_text(&source, manifest.unwrap_or_default(), pass_policy_to_items);
        for record in &mut records {
            *record = serde_json::json!({"apiVersion": "v1", "kind": resource.kind, "metadata": record["metadata"]});
        }
        Ok(Some(Release {
            id,
            revision: stored["version"].as_i64().unwrap_or_default(),
            deployed: stored["info"]["last_deployed"].as_str().and_then(|time| time.parse().ok()),
            manifests: manifests.map_err(|failure| failure.to_string())?,
            hooks: manifest.map(|_| hooks(&stored, &["pre-delete", "post-delete"])).unwrap_or_default(),
            pre_delete_hooks: manifest.map(|_| hooks(&stored, &["pre-delete"])).unwrap_or_default(),
            records,
        }))
    }

    /// The manifests without a resource policy. Helm deletes no object that has one, whatever its value.
    pub(crate) fn deleted_manifests(&self) -> impl Iterator<Item = &Manifest> {
        self.manifests.iter().filter(|manifest| !has_resource_policy(manifest))
    }

    /// The namespace of a manifest's object, if its kind has namespaces.
    pub(crate) fn namespace_of<'a>(&'a self, manifest: &'a Manifest) -> &'a str {
        if manifest.namespace().is_empty() { &self.id.target_namespace } else { manifest.namespace() }
    }

    /// Where the command `helm` looks for that object. It knows only the namespace of the records.
    pub(crate) fn namespace_for_helm<'a>(&'a self, manifest: &'a Manifest) -> &'a str {
        if manifest.namespace().is_empty() { &self.id.storage_namespace } else { manifest.namespace() }
    }

    /// Whether the label and the annotations of a live object say that it belongs to this release.
    pub(crate) fn owns(&self, object: &Value) -> bool {
        object.label("app.kubernetes.io/managed-by") == Some("Helm") && self.id.has_deployed(object)
    }
}

pub(super) fn has_resource_policy(manifest: &Manifest) -> bool {
    !manifest.object["metadata"]["annotations"][POLICY].is_null()
}

/// Helm reads the policy only at the top of a document. The items of a list get that of the list, or none.
fn pass_policy_to_items(document: &mut Value) {
    let policy = document["metadata"]["annotations"][POLICY].clone();
    for item in document.get_mut("items").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(metadata) = item.get_mut("metadata").and_then(Value::as_object_mut) {
            metadata.insert("annotations".into(), serde_json::json!({ POLICY: policy }));
        }
        pass_policy_to_items(item);
    }
}

fn hooks(stored: &Value, wanted: &[&str]) -> Vec<String> {
    let runs = |hook: &&Value| {
        let mut events = hook["events"].as_array().into_iter().flatten();
        events.any(|event| wanted.iter().any(|wanted| event == wanted))
    };
    let name =
        |hook: &Value| Some(format!("{}/{}", hook["kind"].as_str()?.to_lowercase(), hook["name"].as_str()?));
    stored["hooks"].as_array().into_iter().flatten().filter(runs).filter_map(name).collect()
}

//! The objects of the application, in a form that a restore does not change.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;

const LISTS: [&str; 17] = [
    "/api/v1/namespaces?fieldSelector=metadata.name%3Dshop",
    "/api/v1/persistentvolumes",
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
    "/api/v1/namespaces/shop/configmaps",
    "/api/v1/namespaces/shop/secrets",
    "/api/v1/namespaces/shop/serviceaccounts",
    "/api/v1/namespaces/shop/services",
    "/api/v1/namespaces/shop/pods",
    "/api/v1/namespaces/shop/persistentvolumeclaims",
    "/apis/apps/v1/namespaces/shop/deployments",
    "/apis/apps/v1/namespaces/shop/replicasets",
    "/apis/apps/v1/namespaces/shop/statefulsets",
    "/apis/apps/v1/namespaces/shop/controllerrevisions",
    "/apis/batch/v1/namespaces/shop/jobs",
    "/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices",
    "/apis/restore.example/v1/namespaces/shop/databases",
];

pub struct Contents {
    /// Each object as JSON, by resource and name. The name of an object replaces its UID everywhere, so a reference to
    /// an object that is gone stands out.
    objects: BTreeMap<String, Vec<String>>,
    pub uids: BTreeSet<String>,
}

impl Contents {
    pub fn read(api: &Api) -> Result<Contents> {
        let mut all = Vec::new();
        for path in LISTS {
            let resource = path.split('?').next().and_then(|it| it.rsplit('/').next()).unwrap_or_default();
            all.extend(api.list(path)?.into_iter().map(|object| (resource, object)));
        }
        let names: BTreeMap<&str, &str> =
            all.iter().map(|(_, it)| (it.meta("uid"), it.meta("name"))).collect();
        let mut objects: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (resource, object) in &all {
            let generated = Some(object.meta("generateName")).filter(|it| !it.is_empty());
            let name = format!("{resource}/{}", generated.unwrap_or(object.meta("name")));
            objects.entry(name).or_default().push(with_names(lasting(resource, object), &names).to_string());
        }
        Ok(Contents { objects, uids: names.into_keys().map(String::from).collect() })
    }

    /// Something that the controllers have not done yet.
    pub fn missing(&self) -> Option<String> {
        let expected = [
            ("pods/web-", 2, ""),
            ("pods/db-", 1, ""),
            ("pods/migrate-", 1, ""),
            ("endpointslices/", 2, ""),
            ("configmaps/kube-root-ca.crt", 1, ""),
            ("secrets/ci-token", 1, "service-account.uid"),
            ("deployments/web", 1, "revision"),
            ("persistentvolumeclaims/data-db-0", 1, "\"Bound\""),
            ("persistentvolumeclaims/data-db-0", 1, "StatefulSet"),
        ];
        let count = |name: &str, text: &str| {
            let objects = self.objects.iter().filter(|(key, _)| key.starts_with(name)).flat_map(|(_, it)| it);
            objects.filter(|it| it.contains(text)).count()
        };
        expected
            .into_iter()
            .find(|(name, wanted, text)| count(name, text) != *wanted)
            .map(|it| format!("{it:?}"))
    }

    pub fn difference(&self, later: &Contents) -> Option<String> {
        let mut names = self.objects.keys().chain(later.objects.keys());
        let name = names.find(|name| self.objects.get(*name) != later.objects.get(*name))?;
        Some(format!("{name} was {:?}, and is {:?}", self.objects.get(name), later.objects.get(name)))
    }
}

/// The object without what the server and the controllers assign anew.
fn lasting(resource: &str, object: &Value) -> Value {
    let metadata = &object["metadata"];
    let mut lasting = if matches!(resource, "pods" | "endpointslices") { json!({}) } else { object.clone() };
    let kept = ["labels", "annotations", "ownerReferences", "finalizers", "deletionTimestamp"];
    lasting["metadata"] = kept.into_iter().map(|key| (key, metadata[key].clone())).collect();
    lasting["status"] = object["status"]["phase"].clone();
    let assigned = [
        ("/data", "token"),
        ("/spec/claimRef", "resourceVersion"),
        ("/metadata/annotations", "pv.kubernetes.io/bound-by-controller"),
        ("/metadata/annotations", "endpoints.kubernetes.io/last-change-trigger-time"),
    ];
    for (parent, key) in assigned {
        lasting.pointer_mut(parent).and_then(Value::as_object_mut).and_then(|it| it.remove(key));
    }
    if lasting["metadata"]["annotations"] == json!({}) {
        lasting["metadata"]["annotations"] = Value::Null;
    }
    lasting
}

fn with_names(value: Value, names: &BTreeMap<&str, &str>) -> Value {
    match value {
        Value::String(text) => names.get(&*text).map_or(text, |name| format!("the UID of {name}")).into(),
        Value::Array(items) => items.into_iter().map(|it| with_names(it, names)).collect(),
        Value::Object(fields) => fields.into_iter().map(|(key, it)| (key, with_names(it, names))).collect(),
        other => other,
    }
}

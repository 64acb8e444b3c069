//! One namespace with owners and their pods.

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;
use crate::support::{kinds, workloads};

pub struct Tenant<'a> {
    api: &'a Api,
    pub namespace: String,
    owners: Vec<Value>,
    pods_per_owner: usize,
    /// The names of the pods that have existed before the deletion.
    first_pods: Vec<String>,
}

impl<'a> Tenant<'a> {
    pub fn create(
        api: &'a Api,
        namespace: String,
        owners: usize,
        pods_per_owner: usize,
    ) -> Result<Tenant<'a>> {
        api.create_namespace(&namespace)?;
        let mut tenant =
            Tenant { api, namespace, owners: Vec::new(), pods_per_owner, first_pods: Vec::new() };
        for number in 0..owners {
            let metadata = json!({ "name": format!("owner-{number}") });
            tenant.owners.push(api.create_bare(&kinds::config_map(), &tenant.namespace, &metadata)?);
        }
        tenant.first_pods = tenant.create_missing_pods()?;
        Ok(tenant)
    }

    /// One more owner with one pod, in the same namespace. Only for deletions with Background.
    pub fn neighbor(&self, name: &str) -> Result<Tenant<'a>> {
        let namespace = self.namespace.clone();
        let owner = self.api.create_bare(&kinds::config_map(), &namespace, &json!({ "name": name }))?;
        let reference = kinds::reference_to(&kinds::config_map(), &owner, true);
        let mut pod = workloads::pod_body("", &Value::Null);
        pod["metadata"] = json!({ "name": name, "ownerReferences": [reference] });
        self.api.create(&self.pod_path(""), &pod)?;
        Ok(Tenant {
            api: self.api,
            namespace,
            owners: vec![owner],
            pods_per_owner: 1,
            first_pods: vec![name.into()],
        })
    }

    /// Creates an object that all owners own.
    pub fn create_dependent(&self, resource: &ApiResource, name: &str) -> Result<()> {
        let reference = |owner| kinds::reference_to(&kinds::config_map(), owner, true);
        let references: Vec<Value> = self.owners.iter().map(reference).collect();
        let metadata = json!({ "name": name, "ownerReferences": references });
        self.api.create_bare(resource, &self.namespace, &metadata).map(drop)
    }

    /// One round of an operator that ignores `deletionTimestamp`. Returns the names of the new pods.
    pub fn create_missing_pods(&self) -> Result<Vec<String>> {
        let pods = self.pods()?;
        let mut created = Vec::new();
        for owner in self.live_owners()? {
            let is_owned = |pod: &&Value| pod["metadata"]["ownerReferences"][0]["uid"] == owner.meta("uid");
            let reference = kinds::reference_to(&kinds::config_map(), &owner, true);
            let mut pod = workloads::pod_body("", &Value::Null);
            pod["metadata"] = json!({ "generateName": "pod-", "ownerReferences": [reference] });
            for _ in pods.iter().filter(is_owned).count()..self.pods_per_owner {
                created.push(self.api.create(&self.pod_path(""), &pod)?.meta("name").to_owned());
            }
        }
        Ok(created)
    }

    pub fn delete_owners(&self, policy: Propagation) -> Result<()> {
        for owner in &self.owners {
            self.api.delete(&kinds::config_map().path(&self.namespace, owner.meta("name")), policy)?;
        }
        Ok(())
    }

    pub fn has_ended(&self, policy: Propagation) -> Result<bool> {
        if policy == Propagation::Background {
            return Ok(self.lost_pods()? == self.first_pods.len());
        }
        Ok(self.live_owners()?.is_empty())
    }

    pub fn first_pod_path(&self) -> String {
        self.pod_path(self.first_pods.first().map_or("", String::as_str))
    }

    pub fn patch_first_pod(&self, metadata: &Value) -> Result<()> {
        let Some(name) = self.first_pods.first() else { return Ok(()) };
        self.api.patch_existing(&self.pod_path(name), &json!({ "metadata": metadata }))
    }

    pub fn patch_pods(&self, metadata: &Value) -> Result<()> {
        for name in &self.first_pods {
            self.api.patch_existing(&self.pod_path(name), &json!({ "metadata": metadata }))?;
        }
        Ok(())
    }

    pub fn patch_owners(&self, metadata: &Value) -> Result<()> {
        for owner in &self.owners {
            let path = kinds::config_map().path(&self.namespace, owner.meta("name"));
            self.api.patch_existing(&path, &json!({ "metadata": metadata }))?;
        }
        Ok(())
    }

    /// How many of the first pods are gone.
    pub fn lost_pods(&self) -> Result<usize> {
        let pods = self.pods()?;
        Ok(self.first_pods.iter().filter(|name| !pods.iter().any(|pod| pod.meta("name") == *name)).count())
    }

    /// Deletes the pods, and ends the deletion of each owner.
    pub fn remove_all(&self) -> Result<()> {
        self.api.delete(&self.pod_path(""), Propagation::Background)?;
        for owner in &self.owners {
            let path = kinds::config_map().path(&self.namespace, owner.meta("name"));
            self.api.merge_patch(&path, &json!({ "metadata": { "finalizers": null } }))?;
        }
        Ok(())
    }

    fn live_owners(&self) -> Result<Vec<Value>> {
        self.api.list(&kinds::config_map().path(&self.namespace, ""))
    }

    fn pods(&self) -> Result<Vec<Value>> {
        self.api.list(&self.pod_path(""))
    }

    fn pod_path(&self, name: &str) -> String {
        kinds::pod().path(&self.namespace, name)
    }
}

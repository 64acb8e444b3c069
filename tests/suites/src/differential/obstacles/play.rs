//! Plays the steps of one history on one server.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::aggregated::{self, Aggregated};
use super::generate::{OWNER, Spec, Step};
use crate::differential::model::{HOLDS, Kind};
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;
use crate::support::kinds;

pub struct Play<'a> {
    api: &'a Api,
    namespace: String,
    objects: Vec<Created>,
}

struct Created {
    path: String,
    /// A reference to this object.
    reference: Value,
    /// The references with which it was created.
    owners: Vec<Value>,
}

pub fn namespace(seed: u64) -> String {
    format!("obstacles-{seed}")
}

impl<'a> Play<'a> {
    pub fn begin(api: &'a Api, namespace: String) -> Result<Play<'a>> {
        api.create_namespace(&namespace)?;
        Ok(Play { api, namespace, objects: Vec::new() })
    }

    /// A step whose object is gone has no effect.
    pub fn execute(&mut self, step: &Step, aggregated: &Aggregated) -> Result<()> {
        match *step {
            Step::Create(ref spec) => self.create(spec),
            Step::Apply(number) => {
                self.patch(number, &json!({ "ownerReferences": self.objects[number].owners }))
            }
            Step::Delete(number, policy) => self.api.delete(&self.objects[number].path, policy).map(drop),
            Step::RemoveFinalizers => self.patch(OWNER, &json!({ "finalizers": null })),
            Step::Refuse(number, operations) => {
                self.patch(number, &json!({ "labels": { "refused": operations } }))
            }
            Step::Allow(number) => self.patch(number, &json!({ "labels": null })),
            Step::FailApi => {
                aggregated.fail(&self.namespace);
                Ok(())
            }
        }
    }

    /// The objects that exist and are not terminating.
    pub fn kept(&self) -> Result<BTreeSet<usize>> {
        let mut kept = BTreeSet::new();
        for (number, created) in self.objects.iter().enumerate() {
            if self.api.get(&created.path)?.is_some_and(|it| it["metadata"]["deletionTimestamp"].is_null()) {
                kept.insert(number);
            }
        }
        Ok(kept)
    }

    /// The objects that have a reference to the owner.
    pub fn dependents(&self) -> Result<Vec<usize>> {
        let owner = &self.objects[OWNER].reference["uid"];
        let mut dependents = Vec::new();
        for (number, created) in self.objects.iter().enumerate() {
            let object = self.api.get(&created.path)?.unwrap_or_default();
            if object["metadata"]["ownerReferences"].elements().any(|it| it["uid"] == *owner) {
                dependents.push(number);
            }
        }
        Ok(dependents)
    }

    pub fn is_orphaning(&self) -> Result<bool> {
        let owner = self.api.get(&self.objects[OWNER].path)?.unwrap_or_default();
        Ok(owner["metadata"]["finalizers"].elements().any(|it| it == "orphan"))
    }

    fn create(&mut self, spec: &Spec) -> Result<()> {
        let mut owners: Vec<Value> =
            spec.owners.iter().map(|it| self.objects[*it].reference.clone()).collect();
        if spec.has_aggregated_owner {
            owners.push(aggregated::reference(&self.namespace));
        }
        for reference in &mut owners {
            reference["blockOwnerDeletion"] = spec.blocks.into();
        }
        let resource = spec.kind.resource();
        let name = format!("n{}", self.objects.len());
        let finalizers = if spec.is_held { &HOLDS[..1] } else { &[] };
        let mut body = json!({
            "apiVersion": resource.api_version(), "kind": resource.kind,
            "metadata": { "name": name, "ownerReferences": owners, "finalizers": finalizers },
        });
        if spec.kind == Kind::Claim {
            body["spec"] = kinds::claim_spec();
        }
        let object = self.api.create(&resource.path(&self.namespace, ""), &body)?;
        let reference = kinds::reference_to(&resource, &object, false);
        self.objects.push(Created { path: resource.path(&self.namespace, &name), reference, owners });
        Ok(())
    }

    fn patch(&self, number: usize, metadata: &Value) -> Result<()> {
        self.api.merge_patch(&self.objects[number].path, &json!({ "metadata": metadata })).map(drop)
    }
}

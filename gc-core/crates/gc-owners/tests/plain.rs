//! Metadata that needs no Kubernetes client.

use gc_owners::{Metadata, Reference};
use serde_json::Value;

pub struct Plain {
    json: Value,
    references: Vec<([String; 4], [Option<bool>; 2])>,
    finalizers: Vec<String>,
}

impl Plain {
    /// Reads the texts of `json`. The lists begin empty.
    pub fn parse(json: Value) -> Plain {
        Plain { json, references: Vec::new(), finalizers: Vec::new() }
    }

    fn text(&self, field: &str) -> &str {
        self.json[field].as_str().unwrap_or_default()
    }
}

impl Metadata for Plain {
    type OwnerReference = ([String; 4], [Option<bool>; 2]);

    fn borrow_reference(reference: &Self::OwnerReference) -> Reference<'_> {
        let ([api_version, kind, name, uid], [controller, blocks]) = reference;
        Reference { api_version, kind, name, uid, controller: *controller, block_owner_deletion: *blocks }
    }

    fn create_reference(it: Reference<'_>) -> Self::OwnerReference {
        (
            [it.api_version, it.kind, it.name, it.uid].map(String::from),
            [it.controller, it.block_owner_deletion],
        )
    }

    fn namespace(&self) -> &str {
        self.text("namespace")
    }

    fn name(&self) -> &str {
        self.text("name")
    }

    fn uid(&self) -> &str {
        self.text("uid")
    }

    fn resource_version(&self) -> &str {
        self.text("resourceVersion")
    }

    fn owner_references(&self) -> &[Self::OwnerReference] {
        &self.references
    }

    fn set_owner_references(&mut self, references: Vec<Self::OwnerReference>) {
        self.references = references;
    }

    fn finalizers(&self) -> &[String] {
        &self.finalizers
    }

    fn set_finalizers(&mut self, finalizers: Vec<String>) {
        self.finalizers = finalizers;
    }
}

//! A released wrapper around [`ObjectExt`].
#![expect(deprecated, missing_docs, reason = "each method is that of ObjectExt")]

use gc_api::{ObjectExt, Reference};
use serde_json::Value;

#[deprecated(note = "use gc_api::ObjectExt")]
#[derive(Clone, Copy, Debug)]
pub struct Object<'a>(&'a Value);

impl<'a> Object<'a> {
    pub fn new(json: &'a Value) -> Object<'a> {
        Object(json)
    }

    pub fn api_version(self) -> &'a str {
        self.0.api_version()
    }

    pub fn group(self) -> &'a str {
        self.0.group()
    }

    pub fn kind(self) -> &'a str {
        self.0.kind()
    }

    pub fn is(self, group: &str, kind: &str) -> bool {
        self.0.is(group, kind)
    }

    pub fn namespace(self) -> &'a str {
        self.0.namespace()
    }

    pub fn name(self) -> &'a str {
        self.0.name()
    }

    pub fn reference(self) -> Reference {
        self.0.reference()
    }

    pub fn uid(self) -> Option<&'a str> {
        Some(self.0.uid()).filter(|uid| !uid.is_empty())
    }

    pub fn version(self) -> Option<u64> {
        self.0.resource_version().parse().ok()
    }

    pub fn label(self, key: &str) -> Option<&'a str> {
        self.0.label(key)
    }

    pub fn annotation(self, key: &str) -> Option<&'a str> {
        self.0.annotation(key)
    }

    pub fn finalizers(self) -> impl Iterator<Item = &'a str> {
        self.0.finalizers()
    }

    pub fn owners(self) -> &'a [Value] {
        self.0.owners()
    }

    pub fn controller(self) -> Option<&'a Value> {
        self.0.controller()
    }

    pub fn managers(self) -> &'a [Value] {
        self.0.managers()
    }

    pub fn is_terminating(self) -> bool {
        self.0.is_terminating()
    }

    pub fn created_s(self) -> Option<i64> {
        self.0.created_s()
    }

    pub fn deleted_s(self) -> Option<i64> {
        self.0.deleted_s()
    }

    pub fn helm_release(self) -> Option<&'a str> {
        self.0.helm_release()
    }

    pub fn helm_status(self) -> Option<&'a str> {
        self.0.helm_status()
    }
}

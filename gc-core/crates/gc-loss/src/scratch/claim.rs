//! Applies the rule for scratch data to a whole claim, for a controller that has no graph.

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use super::Exemptions;
use super::rule::{Found, Owner, Subject, Traits};
use crate::is_named_after_pod;

/// Reads the whole object that an owner reference names.
type ReadOwner<'a> = &'a dyn Fn(&Value) -> Option<Value>;

struct Object<'a> {
    whole: Value,
    exemptions: &'a Exemptions,
    read_owner: ReadOwner<'a>,
}

impl Exemptions {
    /// Whether a whole claim has scratch data. `namespace` is its whole namespace, or null if that cannot be read.
    /// `read_owner` reads the object that an owner reference names.
    pub fn cover_claim(&self, claim: &Value, namespace: &Value, read_owner: ReadOwner<'_>) -> bool {
        let object = Object { whole: claim.clone(), exemptions: self, read_owner };
        let is_ephemeral_claim = match object.references() {
            [pod] if pod["apiVersion"] == "v1" && pod["kind"] == "Pod" => {
                is_named_after_pod(claim.name(), text(&pod["name"]))
            }
            _ => false,
        };
        let traits = Traits {
            namespace: claim.namespace(),
            has_exempt_label: self.match_labels(claim) || self.match_labels(namespace),
            is_ephemeral_claim,
            is_claim_or_secret: true,
        };
        self.cover(&object, &traits)
    }

    fn match_labels(&self, object: &Value) -> bool {
        let field = |key: &str| match object.label(key) {
            Some(value) => gc_api::Field::Value(value.into()),
            None => gc_api::Field::Absent,
        };
        self.find_label(&Vec::from_iter(self.label_keys().map(field))).is_some()
    }
}

impl<'a> Object<'a> {
    fn references(&self) -> &[Value] {
        self.whole.owners()
    }

    fn look_up(&self, reference: &Value) -> Found<Object<'a>> {
        match (self.read_owner)(reference) {
            Some(owner) if owner.uid() != text(&reference["uid"]) => Found::Unknown,
            Some(owner) if self.exemptions.match_labels(&owner) => Found::Exempt,
            Some(owner) => Found::Object(Object { whole: owner, ..*self }),
            None => Found::Unknown,
        }
    }
}

impl Subject for Object<'_> {
    fn has_only_owners(&self, mut test: impl FnMut(Owner<'_, Self>) -> bool) -> bool {
        !self.references().is_empty()
            && self.references().iter().all(|reference| {
                test(Owner {
                    api_version: text(&reference["apiVersion"]),
                    kind: text(&reference["kind"]),
                    look_up: &|| self.look_up(reference),
                })
            })
    }
}

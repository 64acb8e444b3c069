//! Says whether a TTL will delete an object.

use gc_api::ApiResource;
use gc_core::ttl::Profile;
use gc_print::age;
use serde_json::Value;

/// Describes what will delete an object that has no owners: its TTL or a user. The text completes the sentence "it
/// stays until ...".
pub(crate) fn stays_until(resource: &ApiResource, object: &Value) -> String {
    let is_of = |profile: Profile| profile.name() == resource.to_string();
    let is_job = is_of(Profile::batch_job()) || is_of(Profile::volcano_job());
    match object.pointer("/spec/ttlSecondsAfterFinished").and_then(Value::as_i64) {
        Some(ttl_s) if is_job => format!("its TTL deletes it, {} after its end", age(ttl_s)),
        _ => "somebody deletes it".into(),
    }
}

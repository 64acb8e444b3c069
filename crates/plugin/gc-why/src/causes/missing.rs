//! Objects that an error names as missing.

use serde_json::Value;

use crate::context::Context;
use crate::json::Json;

/// Says what to do about the object that an error about `object` names as not found.
pub(super) fn advice(cx: Context<'_>, object: &Value, message: &str) -> Option<String> {
    let message = message.replace("\\\"", "\"");
    // The API server's error is `secrets "credentials" not found`.
    let (before, _) = message.rsplit_once("\" not found")?;
    let (before, name) = before.rsplit_once(" \"")?;
    let shown = before.rsplit([' ', '"', ':', '=']).next()?;
    let word = shown.split('.').next()?;
    let kind = cx.facts.kinds().iter().find(|it| it.plural == word || it.kind.eq_ignore_ascii_case(word))?;
    // The Service of a webhook does not come back by creating it.
    if message.contains("failed calling webhook")
        || (name == object.name() && object["kind"] == kind.kind.as_str())
    {
        return None;
    }
    let is_closed =
        kind.namespaced && cx.facts.get("namespaces", "", object.namespace()).is_ok_and(Json::is_terminating);
    Some(match is_closed {
        true => format!(
            "{shown} {name:?} is missing, and nothing can be created in a namespace that is being deleted"
        ),
        false => {
            format!("to let the deletion finish, create {shown} {name:?}; the controller retries by itself")
        }
    })
}

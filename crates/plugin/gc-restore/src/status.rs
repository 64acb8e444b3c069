//! What becomes of the saved status, and of the annotations in which an operator records what it has done.

use serde_json::Value;

use crate::archive::Item;
use crate::key::{DEFINITION, Key, SERVICE, is_custom};
use crate::live::Live;
use crate::object::{elements, is_empty, remove, text};
use crate::plan::Remark;
use crate::view::View;

/// Whether the status is written with a request of its own.
pub(crate) fn is_wanted(view: &View<'_>, item: &Item) -> bool {
    view.options.include_status && has_status(item)
}

/// Kubernetes makes the status of its own kinds anew.
pub(crate) fn has_status(item: &Item) -> bool {
    is_custom(&item.key) && !is_empty(&item.object["status"])
}

/// The definition in the cluster that says whether the status of `item` is a subresource.
pub(crate) fn definition_of(live: &Live, item: &Item) -> Option<Key> {
    let target = live.target(&item.key, item.api_version()).filter(|_| has_status(item))?;
    Some(Key::new(DEFINITION, "", &format!("{}.{}", target.resource.resource, item.key.group)))
}

/// Whether the server drops the status when it creates the object. `None` if the definition cannot be read.
fn is_subresource(view: &View<'_>, item: &Item) -> Option<bool> {
    let live = definition_of(view.live, item).and_then(|key| view.live.object(&key));
    let definition =
        live.or_else(|| Some(&view.archive.items[view.archive.definition(&item.key)?].object))?;
    let name = item.api_version().rsplit('/').next()?;
    let version = elements(&definition["spec"]["versions"]).iter().find(|it| it["name"] == name)?;
    Some(version["subresources"]["status"].is_object())
}

/// The reason of an object that is created without its saved status.
pub(crate) const DROPPED: &str = "StatusDropped";

/// The remarks about an object that is created.
pub(crate) fn remarks(view: &View<'_>, item: &Item) -> Vec<Remark> {
    const ADVICE: &str = "if the operator keeps IDs there, add --include-status";
    let mut remarks = Vec::new();
    if has_status(item) {
        remarks.push(match is_subresource(view, item) {
            _ if view.options.include_status => Remark::note("StatusRestored", "the status is restored"),
            Some(false) => Remark::note("StatusRestored", "the status is restored"),
            Some(true) => Remark::note(DROPPED, format!("the status is left out; {ADVICE}")),
            None => Remark::note(DROPPED, format!("the status is left out if it is a subresource; {ADVICE}")),
        });
    }
    if !bookkeeping(&item.object).is_empty() || !is_empty(&item.object["status"]["kopf"]) {
        remarks.push(if view.options.include_status {
            let message = "the operator takes it for set up, and does not make again what it has deleted";
            Remark::note("BookkeepingRestored", message)
        } else {
            let message = "the operator's record of its work is left out, so it sets the object up again; \
                           --include-status prevents that";
            Remark::note("BookkeepingDropped", message)
        });
    }
    let ingress = elements(&item.object["status"]["loadBalancer"]["ingress"]).first();
    if let Some(ingress) = ingress.filter(|_| item.key.kind() == SERVICE) {
        let address = text(ingress.get("hostname").unwrap_or(&ingress["ip"]));
        let message = format!("gets a new load balancer, whose address may not be {address}");
        remarks.push(Remark::note("NewLoadBalancer", message));
    }
    remarks
}

/// Removes what makes an operator take the object for one that it has handled.
pub(crate) fn remove_bookkeeping(object: &mut Value) {
    let keys = bookkeeping(object);
    remove(object, "/metadata/annotations", &keys.iter().map(String::as_str).collect::<Vec<_>>());
    remove(object, "/status", &["kopf"]);
}

/// The annotations of the operator framework Kopf. An operator can choose their prefix, and users can have annotations
/// with the same one.
fn bookkeeping(object: &Value) -> Vec<String> {
    let annotations = &object["metadata"]["annotations"];
    let is_record = |(key, value): &(&String, &Value)| {
        let Some((prefix, name)) = key.split_once('/') else { return false };
        let is_kopf = prefix.split('.').any(|it| it == "kopf")
            || !annotations[format!("{prefix}/kopf-managed")].is_null();
        let is_progress =
            || serde_json::from_str::<Value>(text(value)).is_ok_and(|it| it["started"].is_string());
        name.starts_with("last-handled-configuration") || is_kopf && (name == "touch-dummy" || is_progress())
    };
    annotations.as_object().into_iter().flatten().filter(is_record).map(|(key, _)| key.clone()).collect()
}

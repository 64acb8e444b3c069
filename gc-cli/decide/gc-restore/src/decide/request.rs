//! Turns a decision into its request.

use gc_api::ObjectExt;
use gc_fence::rescue;
use gc_volumes::Volume;
use serde_json::Value;

use crate::decide::status::{self, Status};
use crate::decide::write::{Method, Write};
use crate::decide::{Creation, Decision, History, Next, rollout};
use crate::key::{Key, VOLUME};
use crate::live::endpoints;
use crate::live::kept_volumes::bound_claim;
use crate::live::view::View;
use crate::object::{remove, set};
use crate::saved::archive::Item;
use crate::saved::{body, bookkeeping, embedded, progress_mark};

/// The request that creates an item.
pub(crate) fn create(view: &View<'_>, index: usize, creation: &Creation, history: &History) -> Option<Write> {
    let item = &view.archive.items[index];
    view.live.resource(item.key.kind(), item.api_version())?;
    let mut body = body::fresh(&item.key, &item.object);
    embedded::replace(&mut body, &creation.replacements);
    rollout::adjust_body(view, index, &mut body);
    if endpoints::are_filled(view.archive, view.live, item) {
        endpoints::remove_filled(&mut body);
    }
    if !status::keeps_bookkeeping(view, item) {
        bookkeeping::remove_bookkeeping(&mut body);
    }
    if status::has_status(item) {
        set(&mut body, &["status"], status::to_write(view, item, history.is_zero_refused));
    }
    let status = (status::of(view, item) == Status::Due).then(|| body["status"].clone());
    history.refused.iter().for_each(|allocation| allocation.remove_from(&mut body));
    if !creation.references.is_empty() {
        set(&mut body, &["metadata", "ownerReferences"], creation.references.clone());
    }
    if creation.is_unfinished {
        progress_mark::mark(&mut body);
        let missing = view
            .missing_receivers_of(&item.key)
            .next()
            .map(|receiver| &view.archive.items[receiver.index].key);
        if let Some(receiver) = missing.or(view.postponed_receiver_of(&item.key)) {
            progress_mark::name_receiver(&mut body, receiver);
        }
    }
    if let Some(claim) = surviving_claim(view, item) {
        set(&mut body, &["spec", "claimRef", "uid"], claim.uid());
    }
    if creation.drops_volume {
        remove(&mut body, "/spec", &["volumeName"]);
    }
    if creation.drops_source {
        remove(&mut body, "/spec", &["dataSource", "dataSourceRef"]);
    }
    Some(Write {
        method: Method::Create,
        target: view.live.target(&item.key, item.api_version())?,
        body,
        item: index,
        status,
        starts: Some(item.key.clone()),
    })
}

/// The claim that has outlived a saved volume. Kubernetes calls it Lost, and binds it only to a volume with its UID. If
/// the claim goes after all, that UID releases the volume, so the policy must keep the disk.
fn surviving_claim<'a>(view: &View<'a>, volume: &Item) -> Option<&'a Value> {
    let is_retained = volume.key.kind() == VOLUME && !Volume::new(&volume.object).policy.destroys_data();
    bound_claim(view.live, &volume.object).filter(|claim| is_retained && !view.is_going(&Key::of(claim)))
}

/// The request for `decision.next`.
pub(crate) fn request(
    view: &View<'_>,
    index: usize,
    decision: &Decision<'_>,
    history: &History,
) -> Option<Write> {
    let item = &view.archive.items[index];
    let (method, target, body) = match decision.next.as_ref()? {
        Next::Create => return create(view, index, decision.creation.as_ref()?, history),
        Next::Patch(method, body) => {
            (*method, view.live.target(&item.key, item.api_version())?, body.clone())
        }
        Next::Import(body) => {
            (Method::Create, view.live.target(&Key::of(body), item.api_version())?, body.clone())
        }
        Next::PatchContent(key, method, body) => {
            (*method, view.live.target(key, item.api_version())?, body.clone())
        }
        Next::Revert(key, body) => (Method::Patch, view.live.target(key, "v1")?, body.clone()),
        Next::Reserve(key, volume) => (Method::Patch, view.live.target(key, "v1")?, rescue::reserve(volume)),
    };
    Some(Write { method, target, body, item: index, status: None, starts: None })
}

//! Finds out whether the cause of a deletion may still be at work.

use gc_api::ObjectExt;
use gc_assess::pruning_finalizer;
use gc_deployers::Deployer;

use crate::key::{Key, is_custom};
use crate::live::cluster::Seen;
use crate::live::deployers::{mark, pruner_of};
use crate::live::findings::DeployerFinding;
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;

/// Whether a restored object may be deleted again.
pub(crate) fn to_object(view: &View<'_>, item: &Item) -> Option<DeployerFinding> {
    if !was_deleted(view, item) || pruner_of(view.archive, view.live, item).is_some() {
        return None;
    }
    // Most controllers merely make a deleted dependent again. A deployer takes a whole application with it.
    if let Some(controller) =
        surviving_controller(view, item).filter(|_| pruning_finalizer(&item.object).is_some())
    {
        return Some(DeployerFinding::Generated { controller });
    }
    let mark = mark(item)?;
    match item.deployer.as_ref().map(|key| view.live.get(key)) {
        Some(Seen::Present(deployer)) => {
            let verdict = mark.verdict(&item.object, std::slice::from_ref(deployer));
            if mark.may_prune(&item.object, deployer) {
                return Some(DeployerFinding::MayPrune { verdict });
            }
            // A restored deployer may not have made its list yet.
            let saved = view.archive.item(item.deployer.as_ref()?);
            saved.is_none().then_some(DeployerFinding::Deployed { verdict })
        }
        Some(Seen::Absent | Seen::Unserved) => None,
        Some(Seen::Unknown(_)) | None => {
            let verdict = Deployer::of(&item.object)?.verdict(&item.object, &[]);
            Some(DeployerFinding::Unknown { verdict })
        }
    }
}

/// A manifest does not show that.
fn was_deleted(view: &View<'_>, item: &Item) -> bool {
    let stays = view.live.object(&item.key).is_some_and(|live| is_same(&item.object, live))
        && !view.is_going(&item.key);
    !stays && !item.object.uid().is_empty()
}

/// The custom resource that controls the item, and has not gone with it.
fn surviving_controller(view: &View<'_>, item: &Item) -> Option<Key> {
    let key = item.controller().filter(|key| is_custom(key))?;
    let has_survived = match view.live.get(key) {
        Seen::Present(_) => view.archive.item(key).is_none_or(|saved| !was_deleted(view, saved)),
        Seen::Unknown(_) => true,
        Seen::Absent | Seen::Unserved => false,
    };
    has_survived.then(|| key.clone())
}

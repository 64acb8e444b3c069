//! Decides how a saved Secret, ConfigMap or claim takes the place of a *newcomer*: another object that has its name.
//!
//! A newcomer is patched if it can be. After a deletion, its operator would be quicker than the restore.

use gc_api::{CLAIM_FINALIZER, ObjectExt, Target};
use gc_fence::rescue;
use gc_volumes::managed_reason;
use gc_volumes::{Doubt, Volume, placeholder_reason};
use serde_json::Value;

use crate::decide::findings::{Exchange, Irreplaceable};
use crate::decide::{handover, moved_on};
use crate::key::{CLAIM, Key, SECRET, VOLUME};
use crate::live::claim_state::{LastStep, last_step};
use crate::live::view::View;
use crate::object::{is_same, patch_for, set};
use crate::saved::archive::Item;
use crate::saved::body::{REPLACED, token_account};
use crate::saved::claims::volume_of;

/// An object that has the name of a saved one, but other data.
#[derive(Clone, Debug)]
pub struct Newcomer {
    /// Its name.
    pub key: Key,
    /// Where it is.
    pub target: Target,
    /// The whole object, which the caller saves before any write.
    pub object: Value,
    /// How it is replaced, or why it cannot be.
    pub replacement: Result<Replacement, String>,
}

/// The writes that make way for one saved object. The caller stops at the first that fails.
#[derive(Clone, Debug, Default)]
pub struct Replacement {
    /// Merge patches with the UID and the resourceVersion as preconditions, in their order.
    pub patches: Vec<(Target, Value)>,
    /// Whether this version of the newcomer is deleted afterwards, with the Orphan policy.
    pub deletes: bool,
    /// What happens, as a clause for the user.
    pub description: String,
}

/// `volumes` are those that name a claim in the item's namespace.
pub(crate) fn newcomer(view: &View<'_>, item: &Item, volumes: &[Value]) -> Option<Newcomer> {
    view.restored(&item.key).filter(|_| !view.is_going(&item.key))?;
    let was_replaced = item.object.annotation(REPLACED).is_some();
    let live = view.live.object(&item.key).filter(|live| was_replaced || !is_same(&item.object, live))?;
    let target = view.live.target(&item.key, "v1")?;
    let replacement = match item.key.kind() {
        CLAIM => of_claim(view, item, live, volumes)?,
        // Without a UID, the file is a manifest, and the live object may be the only one that has ever existed.
        SECRET | ("", "ConfigMap") if !item.object.uid().is_empty() => Ok(of_data(item, live, &target)?),
        _ => return None,
    };
    let objection =
        handover::has_new_owner(view, item).or_else(|| moved_on::objection_to_replacing(view, item));
    let finalizer = live.finalizers().find(|name| *name != CLAIM_FINALIZER);
    let replacement = match (objection, replacement, finalizer) {
        (Some(objection), ..) => Err(Irreplaceable::Objection(objection).to_string()),
        (None, Err(cause), _) => Err(cause.to_string()),
        (None, Ok(replacement), Some(name)) if replacement.deletes => {
            Err(Irreplaceable::Finalizer(name.into()).to_string())
        }
        (None, Ok(replacement), _) => Ok(replacement),
    };
    let mut object = live.clone();
    set(&mut object, &["metadata", "annotations", REPLACED], "true");
    Some(Newcomer { key: item.key.clone(), target, object, replacement })
}

fn of_data(item: &Item, live: &Value, target: &Target) -> Option<Replacement> {
    let saved = &item.object;
    // An old token is not valid, and an old record of Helm does not describe what is installed now.
    let is_saved_obsolete = token_account(item).is_some() || saved.label("owner") == Some("helm");
    let mut patch = patch_for(live);
    for field in ["data", "binaryData"] {
        let keys = [saved, live]
            .into_iter()
            .filter_map(|object| object[field].as_object())
            .flat_map(|data| data.keys());
        for key in keys.filter(|key| saved[field][key] != live[field][key]) {
            set(&mut patch, &[field, key], saved[field][key].clone());
        }
    }
    if is_saved_obsolete || patch == patch_for(live) {
        return None;
    }
    Some(if live["immutable"] == true || live["type"] != saved["type"] {
        let description = Exchange::Recreate.to_string();
        Replacement { patches: Vec::new(), deletes: true, description }
    } else {
        let description = Exchange::Patch.to_string();
        Replacement { patches: vec![(target.clone(), patch)], deletes: false, description }
    })
}

fn of_claim(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    volumes: &[Value],
) -> Option<Result<Replacement, Irreplaceable>> {
    let old_key = volume_of(item)?;
    let old = view.live.object(&old_key)?;
    let LastStep::Detached(used) = last_step(item, live, &old_key, old)? else { return None };
    // The offer of `--replace` is made without `volumes`. It is left out if the directory is probably the same.
    let has_fixed_location =
        Volume::new(old).is_exposed_despite_retain() && Volume::new(old).doubt() == Some(Doubt::Location);
    if volumes.is_empty() && has_fixed_location {
        return None;
    }
    let new_key = Key::new(VOLUME, "", used);
    let is_new = |it: &&Value| it.name() == new_key.name && Volume::new(it).claim_uid() == Some(live.uid());
    let Some(new) = volumes.iter().find(is_new) else {
        return Some(Err(Irreplaceable::VolumeNotFound(new_key)));
    };
    if Volume::new(new).has_storage_of(&Volume::new(old)) {
        return Some(Err(Irreplaceable::SameStorage { new: new_key, old: old_key }));
    }
    let needs_retain = Volume::new(new).needs_retain();
    let doubt = placeholder_reason(new)
        .map(String::from)
        .or_else(|| managed_reason(new, &[]).filter(|_| needs_retain));
    if let Some(doubt) = doubt {
        return Some(Err(Irreplaceable::NotRetainable { volume: new_key, doubt }));
    }
    if Volume::new(new).is_terminating() {
        return Some(Err(Irreplaceable::VolumeTerminating(new_key)));
    }
    // Even if the volume is retained already, the patch proves that its policy has not changed since the plan.
    let retain = rescue::retain(new);
    // The next claim of this name gets the old volume, even if a StatefulSet creates it.
    let reserve = rescue::reserve(old);
    Some(Ok(Replacement {
        patches: vec![
            (view.live.target(&new_key, "v1")?, retain),
            (view.live.target(&old_key, "v1")?, reserve),
        ],
        deletes: true,
        description: Exchange::Claim { old: old_key, new: new_key }.to_string(),
    }))
}

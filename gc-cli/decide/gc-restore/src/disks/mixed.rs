//! Holds back an application that would get both empty and rescued disks. Replicas follow their primary, even if its
//! disk is empty.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_volumes::Volume;

use crate::disks::binding::wiped;
use crate::disks::findings::DiskFinding;
use crate::key::{Key, POD, VOLUME, is_custom};
use crate::live::kept_volumes::is_precaution;
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::body::FROM_LATER_DISK;
use crate::saved::claims::{claim_of, volume_of};

/// An application that is yet to get its disks, of which only some have survived.
#[derive(Clone, Debug)]
pub struct MixedDisks {
    /// A custom resource, or a StatefulSet with several replicas.
    pub application: Key,
    /// The other StatefulSets of the application.
    pub others: BTreeSet<Key>,
    /// The claims that would lack their data, or whose volume has gone unexpectedly.
    pub empty: BTreeSet<Key>,
    /// The claims that have theirs.
    pub rescued: BTreeSet<Key>,
    /// Whether it starts all the same, because the user has named it.
    pub is_named: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Disk {
    Rescued,
    Empty,
    /// The disk of another claim of this name. It may lack the old data, but can have the newest.
    Substitute,
    /// It has never had lasting data, or nothing is known.
    Other,
}

/// Whether a disk of any application may lack its data. If none does, the slower [`find`] finds nothing.
pub(crate) fn is_possible(view: &View<'_>) -> bool {
    // The StatefulSets of one application all have the same claims.
    let applications = BTreeSet::from_iter(view.order.receivers.values());
    let claims = BTreeSet::from_iter(applications.into_iter().flatten());
    claims.into_iter().any(|claim| matches!(disk(view, claim), Disk::Empty | Disk::Substitute))
}

/// `returning` has the objects that the restore creates, and the claims that it gives their disks.
pub(crate) fn find(view: &View<'_>, returning: &BTreeSet<&Key>) -> Vec<MixedDisks> {
    let mut found: Vec<MixedDisks> = Vec::new();
    let mut all = Vec::from_iter(&view.order.receivers);
    // A custom resource speaks for its StatefulSets.
    all.sort_by_key(|(application, _)| (!returning.contains(application), !is_custom(application)));
    for (application, claims) in all {
        let with = |wanted| claims.iter().filter(|claim| disk(view, claim) == wanted).cloned().collect();
        let mut empty: BTreeSet<Key> = with(Disk::Empty);
        let mut rescued: BTreeSet<Key> = with(Disk::Rescued);
        // A substitute is a danger to an old disk, and is itself in danger beside an empty one.
        if rescued.is_empty() {
            rescued = with(Disk::Substitute);
        } else {
            empty.extend(with(Disk::Substitute));
        }
        let is_created = returning.contains(application);
        let handed_over: Vec<&Key> = rescued.iter().filter(|claim| returning.contains(claim)).collect();
        if empty.is_empty() || rescued.is_empty() || !is_created && handed_over.is_empty() {
            continue;
        }
        if let Some(same) =
            found.iter_mut().find(|it| it.empty.is_superset(&empty) && it.rescued.is_superset(&rescued))
        {
            if is_created && !is_custom(&same.application) {
                same.others.insert(application.clone());
            }
            continue;
        }
        let is_named = if is_created {
            is_named(view, claims)
        } else {
            handed_over.iter().all(|claim| view.archive.named.contains(claim))
        };
        found.push(MixedDisks {
            application: application.clone(),
            others: BTreeSet::new(),
            empty,
            rescued,
            is_named,
        });
    }
    found
}

/// Whoever names a part of an application takes the risk for all that have these claims.
fn is_named(view: &View<'_>, claims: &BTreeSet<Key>) -> bool {
    view.archive
        .named
        .iter()
        .filter_map(|key| view.order.receivers.get(key))
        .any(|own| own.is_superset(claims))
}

fn disk(view: &View<'_>, claim: &Key) -> Disk {
    let saved = view.archive.item(claim);
    if let Some(saved) = saved
        && let Some(volume) = volume_of(saved)
    {
        return saved_disk(view, saved, &volume);
    }
    let Some(listed) = &view.live.claims else { return Disk::Other };
    match (listed.get(claim), saved) {
        (_, Some(saved)) if saved.object.annotation(FROM_LATER_DISK).is_some() => Disk::Empty,
        (_, Some(saved)) if saved.has_other_source => Disk::Rescued,
        (Some(live), _) if VolumeClaim::new(&live.claim).volume.is_some() => Disk::Rescued,
        (None, None) => Disk::Empty,
        // A manifest for which no volume was found.
        (None, Some(saved)) if saved.object.uid().is_empty() => Disk::Empty,
        _ => Disk::Other,
    }
}

fn saved_disk(view: &View<'_>, claim: &Item, key: &Key) -> Disk {
    if claim.controller().is_some_and(|controller| controller.kind() == POD) {
        return Disk::Other;
    }
    let live = view.live.object(&claim.key).filter(|_| !view.is_going(&claim.key));
    let has_other_volume = live.is_some_and(|live| VolumeClaim::new(live).names_other_than(&key.name));
    let saved_volume = view.archive.item(key);
    let loses_data = view.live.object(key).is_some_and(|volume| {
        live.is_none() && Volume::new(volume).goes_with_claim()
            || wiped(claim, saved_volume, volume).is_some()
    });
    let may_be_freed = saved_volume.is_some_and(|volume| is_precaution(volume) && view.is_made_again(volume));
    if view.is_lost(&claim.key) || has_other_volume && !view.options.replaces || loses_data || may_be_freed {
        Disk::Empty
    } else if claim.has_substitute_volume {
        Disk::Substitute
    } else {
        Disk::Rescued
    }
}

/// Why an item is not created. The claims are held too, or the next sync from Git would start the application on them.
pub(crate) fn objection(mixed: &[MixedDisks], item: &Item) -> Option<DiskFinding> {
    // A volume that is created again is reserved for the name of its claim.
    let claim = if item.key.kind() == VOLUME { claim_of(&item.object) } else { None };
    let key = claim.as_ref().unwrap_or(&item.key);
    let mut held = mixed.iter().filter(|it| !it.is_named);
    let held = held.find(|it| {
        it.application == *key
            || it.others.contains(key)
            || it.empty.contains(key)
            || it.rescued.contains(key)
    })?;
    Some(DiskFinding::Mixed { application: held.application.clone() })
}

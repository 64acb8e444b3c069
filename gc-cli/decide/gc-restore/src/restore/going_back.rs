//! `--from-snapshots` takes back only what the user has deleted. The files can have healthy applications too.

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;

use super::Restore;
use crate::key::{CLAIM, Key, POD, SNAPSHOT, SNAPSHOT_CONTENT};
use crate::live::findings::Skip;
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::body::GUARDED_VOLUME;
use crate::saved::claims::{own_claims, source_of};

impl Restore {
    /// Leaves out each claim whose application runs on its rescued disk, and what would be made for it.
    pub(super) fn spare_running_applications(&mut self) {
        let view = self.view();
        let (spared, going_back): (Vec<&Item>, Vec<&Item>) =
            self.claims().filter(|claim| claim.is_from_snapshot()).partition(|claim| is_in_use(&view, claim));
        let mut skips = Vec::new();
        for claim in spared {
            let name = source_of(&claim.object);
            skips.push((claim.key.clone(), Skip::RunsOnRescuedDisk { is_only: going_back.is_empty() }));
            for key in [Key::new(SNAPSHOT, &claim.key.namespace, name), Key::new(SNAPSHOT_CONTENT, "", name)]
            {
                skips.push((key, Skip::VolumeNotNeeded));
            }
        }
        for (key, skip) in skips {
            let Some(index) = self.archive.find(&key) else { continue };
            self.archive.items[index].is_spared = true;
            self.histories[index].skip = Some(skip);
        }
    }
}

/// Whether the claim has the disk of its safe point, and the user has not deleted what uses it.
fn is_in_use(view: &View<'_>, claim: &Item) -> bool {
    let snapshot = view.archive.item(&Key::new(SNAPSHOT, &claim.key.namespace, source_of(&claim.object)));
    let Some(volume) = snapshot.and_then(|snapshot| snapshot.object.annotation(GUARDED_VOLUME)) else {
        return false;
    };
    if view.staying(&claim.key).is_none_or(|live| !VolumeClaim::new(live).names(volume)) {
        return false;
    }
    let workloads = view.archive.items.iter().filter(|item| ![CLAIM, POD].contains(&item.key.kind()));
    let mut users =
        Vec::from_iter(workloads.filter(|item| own_claims(view.archive, item).contains(&claim.key)));
    users.extend(view.holders_of(&claim.key));
    users.is_empty() || users.iter().any(|user| view.staying(&user.key).is_some())
}

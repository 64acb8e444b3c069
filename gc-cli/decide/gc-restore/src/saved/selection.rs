//! What comes along when only some of the saved objects are restored.

use std::collections::BTreeSet;

use crate::key::{ENDPOINTS, Key, SERVICE, SNAPSHOT, SNAPSHOT_CONTENT, STATEFUL_SET};
use crate::saved::applications;
use crate::saved::archive::{Archive, Item};
use crate::saved::body::token_account;
use crate::saved::claims::{claims_of, of_custom_resources, source_of, volume_of};

/// Removes the items that are not restored, and notes which claims come without their application.
pub(crate) fn keep_selected(archive: &mut Archive) {
    let receivers = applications::saved(archive, &of_custom_resources(archive));
    archive.keep(&with_dependents(archive));
    for (receiver, claims) in receivers {
        for claim in claims {
            if archive.find(&receiver).is_none() && archive.find(&claim).is_some() {
                archive.unselected_receivers.insert(claim, receiver.clone());
            }
        }
    }
}

/// The chosen items, those that a deletion takes with them, those that hold their data, and those without which they
/// cannot exist.
fn with_dependents(archive: &Archive) -> BTreeSet<usize> {
    let mut followers = vec![Vec::new(); archive.items.len()];
    for (index, item) in archive.items.iter().enumerate() {
        let key = &item.key;
        let service = (key.kind() == ENDPOINTS).then(|| Key::new(SERVICE, &key.namespace, &key.name));
        let account = token_account(item);
        let labelled = item.labelled_for();
        let owners = item.owners.iter().flatten().chain(&service).chain(&account).chain(&labelled);
        for leader in owners.filter_map(|it| archive.find(it)).chain(archive.containers(key)) {
            followers[leader].push(index);
        }
        followers[index].extend(volume_of(item).and_then(|volume| archive.find(&volume)));
        followers[index].extend(sources_of(item).filter_map(|source| archive.find(&source)));
        if key.kind() == STATEFUL_SET {
            followers[index].extend(claims_of(archive, item));
        }
    }
    let chosen = archive.chosen.iter().filter_map(|key| archive.find(key));
    let (mut open, mut selected) = (Vec::from_iter(chosen), BTreeSet::new());
    while let Some(index) = open.pop() {
        if selected.insert(index) {
            open.extend(&followers[index]);
        }
    }
    let items = || selected.iter().map(|index| &archive.items[*index]);
    let containers: Vec<usize> =
        items().flat_map(|item| archive.containers(&item.key).chain(archive.provider(item))).collect();
    selected.extend(containers);
    selected
}

/// The objects that `--from-snapshots` has added for a claim.
fn sources_of(claim: &Item) -> impl Iterator<Item = Key> {
    let name = claim.is_from_snapshot().then(|| source_of(&claim.object));
    name.into_iter().flat_map(|name| {
        [Key::new(SNAPSHOT, &claim.key.namespace, name), Key::new(SNAPSHOT_CONTENT, "", name)]
    })
}

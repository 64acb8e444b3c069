//! Whether a claim is known to stay. If it goes after its volume has got the policy Delete back, so does the data.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ApiResource, ObjectExt, is_built_in};
use serde_json::Value;

use super::facts::{Disk, Facts};
use crate::disks::snapshots::GROUP;

/// How many levels of owners are checked above a claim. This also ends a circle of owners.
const OWNER_LEVELS_MAX: usize = 5;

/// Reads the whole object that an owner reference of a dependent in this namespace names. `None` if no object has that
/// name, or the server lacks the kind.
pub type ReadOwner<'a, E> = &'a dyn Fn(&Value, &str) -> Result<Option<Value>, E>;

impl Facts {
    /// Sets [`Facts::endangered_claims`] for the claims of `disks`, after the claims and pods were read.
    ///
    /// # Errors
    ///
    /// The first error of `read_owner`.
    pub fn find_endangered_claims<E>(
        &mut self,
        disks: &[&Disk],
        staying_namespaces: &BTreeSet<String>,
        read_owner: ReadOwner<'_, E>,
    ) -> Result<(), E> {
        let mut endangered = BTreeSet::new();
        let mut staying_owners = BTreeSet::new();
        for claim in disks.iter().filter_map(|disk| self.claim_of(disk)) {
            let mut stays = staying_namespaces.contains(claim.namespace());
            // An operator can delete a claim that it does not own, but it owns the pods.
            for object in self.pods_of(claim).chain([claim]) {
                stays &= do_owners_stay(read_owner, object, OWNER_LEVELS_MAX, &mut staying_owners)?;
            }
            if !stays {
                endangered.insert(claim.uid().to_owned());
            }
        }
        self.endangered_claims = endangered;
        Ok(())
    }

    /// The namespaces that have to be searched for [`Facts::cleaning_namespaces`]. An operator can remove its pods
    /// first, and then nothing leads from a claim to its custom resource.
    pub fn namespaces_of_operators(&self, disks: &[&Disk]) -> BTreeSet<String> {
        let exposed =
            disks.iter().filter(|disk| disk.was_kept_from_operator() && self.claim_of(disk).is_some());
        exposed.map(|disk| disk.namespace.clone()).collect()
    }
}

/// Whether the operator of a terminating object of this resource can delete a claim.
pub fn can_have_operator(resource: &ApiResource) -> bool {
    resource.namespaced && resource.is_searched() && !is_built_in(&resource.group) && resource.group != GROUP
}

/// `staying` has the UIDs of the owners that need no second read.
fn do_owners_stay<E>(
    read_owner: ReadOwner<'_, E>,
    object: &Value,
    levels: usize,
    staying: &mut BTreeSet<String>,
) -> Result<bool, E> {
    if levels == 0 {
        return Ok(true);
    }
    for reference in object.owners() {
        if staying.contains(reference.text("uid")) {
            continue;
        }
        let Some(owner) = read_owner(reference, object.namespace())? else { return Ok(false) };
        let is_same = reference["uid"] == owner.uid();
        if !is_same || owner.is_terminating() || !do_owners_stay(read_owner, &owner, levels - 1, staying)? {
            return Ok(false);
        }
        staying.insert(owner.uid().into());
    }
    Ok(true)
}

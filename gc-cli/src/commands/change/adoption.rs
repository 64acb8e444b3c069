//! Computes the owner references that `adopt` writes.

use gc_client::{ObjectMeta, OwnerReference};
use gc_core::owner::metadata::{self, Error, Metadata};
use gc_core::owner::{Editable, Owner, OwnerError};

/// The references of `dependent` with `owner`, or why it cannot have this owner.
///
/// `owner` must have been read after `dependent`. A reference with its name and another UID is then known to be stale,
/// and is replaced.
pub(super) fn adopt(
    dependent: &ObjectMeta,
    owner: Owner<'_>,
    is_controller: bool,
) -> Result<Vec<OwnerReference>, String> {
    let (mut edited, owner) = (Editable(dependent.clone()), metadata::Owner::from(owner));
    let is_current =
        |it: &OwnerReference| it.uid == owner.uid && owner.is_named_by(&Editable::borrow_reference(it));
    let set = if is_controller { metadata::set_controller_reference } else { metadata::set_owner_reference };
    set(&mut edited, &owner).map_err(|error| match error {
        // The advice of gc-owners is for programs that have not set the namespace yet.
        Error::NamespacedOwner { owner } => OwnerError::NamespacedOwner { owner }.to_string(),
        error => error.to_string(),
    })?;
    let mut references = edited.0.owner_references;
    // gc-owners resets the flags. Another controller could then take the object, and a foreground deletion would no
    // longer wait for it.
    for old in dependent.owner_references.iter().filter(|it| !is_controller && is_current(it)) {
        for new in references.iter_mut().filter(|it| is_current(it)) {
            new.controller = new.controller.max(old.controller);
            new.block_owner_deletion = new.block_owner_deletion.max(old.block_owner_deletion);
        }
    }
    Ok(references)
}

#[cfg(test)]
mod tests {
    use gc_core::owner::{new_controller_ref, new_owner_ref};

    use super::*;

    const WEB: Owner<'_> =
        Owner { api_version: "apps/v1", kind: "Deployment", namespace: "a", name: "web", uid: "new" };
    const EARLIER: Owner<'_> = Owner { uid: "old", ..WEB };

    fn adopted(before: &[OwnerReference], is_controller: bool) -> Result<Vec<OwnerReference>, String> {
        let meta =
            ObjectMeta { namespace: "a".into(), owner_references: before.into(), ..ObjectMeta::default() };
        adopt(&meta, WEB, is_controller)
    }

    #[test]
    fn x6_adopt_does_not_demote_the_controller() {
        let controller = new_controller_ref(&WEB);
        for before in [vec![controller.clone()], vec![new_owner_ref(&EARLIER), controller.clone()]] {
            assert_eq!(adopted(&before, false), Ok(vec![controller.clone()]));
        }
    }

    #[test]
    fn x6_adopt_replaces_a_stale_reference() {
        let before = [new_controller_ref(&EARLIER)];
        assert_eq!(adopted(&before, true), Ok(vec![new_controller_ref(&WEB)]));
        assert_eq!(adopted(&before, false), Ok(vec![new_owner_ref(&WEB)]));
    }

    #[test]
    fn x6_adopt_keeps_another_controller() {
        let other = new_controller_ref(&Owner { name: "db", ..EARLIER });
        let before = std::slice::from_ref(&other);
        assert_eq!(adopted(before, true), Err("Deployment db is already its controller".into()));
        assert_eq!(adopted(before, false), Ok(vec![other.clone(), new_owner_ref(&WEB)]));
    }
}

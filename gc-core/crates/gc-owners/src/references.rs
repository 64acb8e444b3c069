//! Sets, removes and finds owner references.

use crate::error::Error;
use crate::metadata::{Metadata, Reference};
use crate::owner::Owner;

/// Makes `owner` the controller of `dependent`.
///
/// This replaces a reference with the same API group, kind and name. So if the owner was deleted and created again, the
/// dependent gets the new UID.
///
/// # Errors
///
/// The dependent has another controller, or as [`set_owner_reference`].
pub fn set_controller_reference<M: Metadata>(dependent: &mut M, owner: &Owner<'_>) -> Result<(), Error> {
    let references = create::<M>(with_owner(dependent, owner, true)?);
    dependent.set_owner_references(references);
    Ok(())
}

/// Makes `owner` an owner of `dependent`, but not its controller.
///
/// This replaces a reference with the same API group, kind and name. If `owner` was the controller, it no longer is.
///
/// # Errors
///
/// The owner has a namespace that is not that of the dependent, lacks a field such as the UID, has a malformed type, or
/// is the dependent itself.
pub fn set_owner_reference<M: Metadata>(dependent: &mut M, owner: &Owner<'_>) -> Result<(), Error> {
    let references = create::<M>(with_owner(dependent, owner, false)?);
    dependent.set_owner_references(references);
    Ok(())
}

/// Removes the references with the API group, the kind and the name of `owner`, whatever their UID.
///
/// # Errors
///
/// [`Error::NotAnOwner`] if there is none.
pub fn remove_owner_reference<M: Metadata>(dependent: &mut M, owner: &Owner<'_>) -> Result<(), Error> {
    let references = create::<M>(without_owner(dependent, owner)?);
    dependent.set_owner_references(references);
    Ok(())
}

/// Like [`remove_owner_reference`], but only if `owner` is the controller.
///
/// # Errors
///
/// [`Error::NotTheController`] if it is not.
pub fn remove_controller_reference(dependent: &mut impl Metadata, owner: &Owner<'_>) -> Result<(), Error> {
    if !references(dependent).any(|it| it.is_controller() && owner.is_named_by(&it)) {
        return Err(Error::NotTheController { kind: owner.kind.into(), name: owner.name.into() });
    }
    remove_owner_reference(dependent, owner)
}

/// Whether a reference has the API group, the kind and the name of `owner`. [`is_owned_by`] compares the UID instead.
pub fn has_owner_reference(dependent: &impl Metadata, owner: &Owner<'_>) -> bool {
    references(dependent).any(|it| owner.is_named_by(&it))
}

/// Whether `dependent` has a controller.
pub fn has_controller_reference(dependent: &impl Metadata) -> bool {
    controller_of(dependent).is_some()
}

/// The reference to the controller of `dependent`.
pub fn controller_of<M: Metadata>(dependent: &M) -> Option<&M::OwnerReference> {
    dependent.owner_references().iter().find(|it| M::borrow_reference(it).is_controller())
}

/// Whether the controller of `dependent` has the UID of `owner`. An owner without a UID controls nothing.
pub fn is_controlled_by<M: Metadata>(dependent: &M, owner: &Owner<'_>) -> bool {
    !owner.uid.is_empty()
        && controller_of(dependent).is_some_and(|it| M::borrow_reference(it).uid == owner.uid)
}

/// Whether a reference has the UID of `owner`. An owner without a UID owns nothing.
pub fn is_owned_by(dependent: &impl Metadata, owner: &Owner<'_>) -> bool {
    !owner.uid.is_empty() && references(dependent).any(|it| it.uid == owner.uid)
}

/// The references of `dependent` after `owner` is set. The new one takes the place of the first that names the owner.
pub(crate) fn with_owner<'a>(
    dependent: &'a impl Metadata,
    owner: &Owner<'a>,
    is_controller: bool,
) -> Result<Vec<Reference<'a>>, Error> {
    let new = owner.reference(dependent.namespace(), is_controller)?;
    if new.uid == dependent.uid() {
        return Err(Error::OwnsItself);
    }
    let mut others: Vec<_> = references(dependent).filter(|it| !owner.is_named_by(it)).collect();
    if is_controller && let Some(other) = others.iter().find(|it| it.is_controller()) {
        return Err(Error::AlreadyControlled { kind: other.kind.into(), name: other.name.into() });
    }
    let place = references(dependent).take_while(|it| !owner.is_named_by(it)).count();
    others.insert(place, new);
    Ok(others)
}

/// The references of `dependent` after `owner` is removed.
pub(crate) fn without_owner<'a>(
    dependent: &'a impl Metadata,
    owner: &Owner<'_>,
) -> Result<Vec<Reference<'a>>, Error> {
    if !has_owner_reference(dependent, owner) {
        return Err(Error::NotAnOwner { kind: owner.kind.into(), name: owner.name.into() });
    }
    Ok(references(dependent).filter(|it| !owner.is_named_by(it)).collect())
}

fn references<M: Metadata>(dependent: &M) -> impl Iterator<Item = Reference<'_>> {
    dependent.owner_references().iter().map(M::borrow_reference)
}

fn create<M: Metadata>(references: Vec<Reference<'_>>) -> Vec<M::OwnerReference> {
    references.into_iter().map(M::create_reference).collect()
}

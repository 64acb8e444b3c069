//! The facts about whole objects that more than one crate needs. Each has its only definition here.

mod derived;
mod group;
mod identity;
mod pod;
mod reference;
pub mod stateful_set;
mod view;

pub use derived::Derived;
pub use group::{ServedBy, is_built_in, is_reserved};
pub use identity::ObjectId;
pub use pod::{ClaimUse, claims_in, claims_of};
pub use reference::Reference;
pub use view::ObjectExt;

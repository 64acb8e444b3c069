//! Scratch data: data whose deletion is routine, such as the workspace of a build (R5j).
//!
//! `State::is_scratch` of gc-core and [`Exemptions::cover_claim`] apply the same rule. The limit `data`
//! does not hold such objects, the trash does not keep their volumes, and no report counts them as data.

mod claim;
mod exemptions;
mod rule;

pub use exemptions::{ExemptOwner, Exemptions};
pub use rule::{Found, Owner, Subject, Traits};

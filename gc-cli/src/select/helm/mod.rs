//! Helm releases: reading their records, and selecting their objects.

mod release;
mod select;

pub(crate) use self::release::{Driver, Release};
pub(crate) use self::select::{ReleaseObjects, is_gone, select};

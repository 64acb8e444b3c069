//! The limit on mass deletion. A cascade is everything that is deleted because of one owner. If it has more
//! objects than a limit allows, it is held: none of its objects is deleted until a user confirms it.
//! A *release* is the budget of deletions that a confirmation gives to a cascade.
//!
//! A cascade is counted in the graph before its first object is deleted. A held cascade stays held even if it shrinks
//! below the limit, so the list of held cascades must survive a restart.
//!
//! Objects restored from a backup refer to owners that were gone before the objects appeared. Each of these
//! owners may have only a few dependents, so all restored objects of a namespace count as one cascade.
//!
//! With [`CascadeLimit::data`], a cascade of any size is held if it can destroy data, other than
//! [scratch data](gc_loss::scratch).

mod check;
mod count;
mod data;
mod data_index;
mod definitions;
mod handover;
mod hold;
pub mod lease;
mod limit;
mod list;
mod order;
mod owner_groups;
mod recheck;
mod releases;
mod requests;
mod restored;
mod unsaved;
mod unseen_owners;
mod wording;

use std::time::Duration;

use gc_api::Kinds;
use gc_graph::{Graph, Uid};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use crate::scratch_index::ScratchIndex;
use crate::watches::WatchProgress;
use check::Allowance;
pub(crate) use check::limited_owners;
pub use data::{DataAtStake, HeldWithData};
use data_index::DataIndex;
pub(crate) use definitions::DefinitionRead;
use hold::Root;
pub use hold::{CascadeCause, CascadeSize, GroupKind, HeldCascade};
pub use limit::{CASCADE_LIMIT_MAX, CascadeLimit, RESTORED};
use list::Held;
pub use order::HoldOrder;
use owner_groups::OwnerGroups;
use releases::Release;
use restored::Restored;
use unsaved::UnsavedHolds;
use unseen_owners::UnseenOwners;

/// The cascades that are allowed, held or released.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Cascades {
    #[serde(with = "crate::pairs")]
    admitted: HashMap<Root, Allowance>,
    #[serde(with = "crate::pairs")]
    held: HashMap<Root, Held>,
    /// The holds for which `held` has no room. They cause no work until they move there. Each has an object in the graph,
    /// or soon expires.
    #[serde(default, with = "crate::pairs")]
    overflow: HashMap<Root, Held>,
    /// The releases that are in effect, by [`HeldCascade::key`].
    released: HashMap<String, Release>,
    /// The namespaces with restored objects that must not be deleted yet. An entry is removed when [`RESTORE_LASTS`]
    /// has passed and the objects have been counted.
    restored: HashMap<String, Restored>,
    restored_counted_at: Duration,
    pub(crate) groups: OwnerGroups,
    #[serde(default)]
    pub(crate) data_index: DataIndex,
    #[serde(default)]
    unseen_owners: UnseenOwners,
    #[serde(default)]
    unsaved: UnsavedHolds,
    /// The objects of each released `Root::Kind` or `Root::Restored` cascade, until all of them are deleted. The map
    /// needs no limit, because only a manual release adds an entry.
    #[serde(with = "crate::pairs")]
    released_objects: HashMap<Root, HashSet<Uid>>,
    /// The owners of restored objects that an attempt has found absent, but that are still virtual nodes in the graph.
    absent_virtual_owners: HashSet<Uid>,
    pruned_at: Duration,
}

/// The parts of `State` that are read to count a cascade and to compare it with the limits.
#[derive(Clone, Copy)]
pub(crate) struct CascadeContext<'a> {
    pub(crate) graph: &'a Graph,
    pub(crate) kinds: &'a Kinds,
    pub(crate) watches: &'a WatchProgress,
    pub(crate) limits: &'a [CascadeLimit],
    pub(crate) scratch: &'a ScratchIndex,
    /// Whether data is held without the limit `data`, and in spite of the exemptions. It is set for cascades that
    /// earlier settings have held, or may have.
    pub(crate) is_strict: bool,
    pub(crate) now: Duration,
}

impl Cascades {
    /// The total size of the sets that have no fixed limit and are bounded only by the size of the graph.
    pub(crate) fn tracked_len(&self) -> usize {
        let released: usize = self.released_objects.values().map(HashSet::len).sum();
        self.groups.owners_len()
            + self.absent_virtual_owners.len()
            + released
            + self.data_index.len()
            + self.unsaved.len()
            + self.overflow.len()
    }
}

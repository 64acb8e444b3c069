#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod decide;
mod disks;
mod field_path;
mod key;
mod live;
mod object;
mod options;
mod restore;
mod saved;
mod wording;

pub use decide::Action;
pub use decide::cleanup::{may_be_cleaned_up, with_cleanup_note};
pub use decide::field_managers::{FIELD_MANAGER, PATCH_MANAGER};
pub use decide::hold::Hold;
pub use decide::replace::{Newcomer, Replacement};
pub use decide::terminating::{is_deletion_refused, waits_for_controller};
pub use decide::write::{Method, Write, unmarking};
pub use disks::chosen_volumes::{ChoiceError, check_chosen_volumes};
pub use disks::claim_manifests::{claim_for, claims_of_templates};
pub use disks::earlier_volumes::waiting_siblings;
pub use disks::go_back::from_snapshots;
pub use disks::mixed::MixedDisks;
pub use disks::outcome::Outcome;
pub use disks::snapshot_attempt::{SnapshotAttempt, SnapshotRequests};
pub use disks::{finish, snapshots, storage, unmount};
pub use key::Key;
pub use live::cluster::RequestError;
pub use options::Options;
pub use restore::{
    Account, ClaimAccount, Entry, Handover, PrepareError, Prepared, Restore, Step, StorageRead, leftovers,
    prepare,
};
pub use saved::body::early_definition;
pub use saved::file;
pub use wording::reason::Reason;
pub use wording::remark::Remark;

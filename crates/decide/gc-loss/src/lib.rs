#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod appliers;
mod assessment;
mod condition;
mod deployer;
mod deprecated;
mod entries;
mod facts;
mod inventories;
mod metadata;
mod object;
mod operators;
mod pattern;
mod rule;
mod storage;
pub mod volume;
mod walk;

pub use appliers::{has_manifest, managed_reason};
pub use assessment::{Assessment, Claim, Effect, Loss, Pruning, Remedy, Route, Unseen};
pub use condition::Condition;
pub use deployer::Deployer;
#[expect(deprecated, reason = "released names")]
pub use deprecated::{KeptVolume, RETAIN_PATCH, Reprieve};
pub use facts::{Answer, Cluster, Facts, Question};
pub use gc_api::{Derived, Reference};
pub use inventories::{listed_by, pruned_by, prunes_elsewhere, pruning_finalizer};
pub use metadata::{
    RUNS, Stake, belongs_to_runs, claim_uid_of_volume, is_ephemeral_claim, is_named_after_pod,
};
#[expect(deprecated, reason = "a released name")]
pub use object::Object;
pub use operators::{deleted_by_label_with, kinds_deleted_by_label};
pub use pattern::matches;
pub use rule::{Class, FINALIZERS, Rule};
pub use volume::{Countdown, Reclaim, bound_claim, placeholder_reason};
pub use walk::{Options, assess};

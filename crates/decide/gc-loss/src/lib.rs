#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod appliers;
mod assessment;
mod condition;
mod entries;
mod facts;
mod inventories;
mod metadata;
mod pattern;
mod reprieve;
mod rule;
mod storage;
mod volume;
mod walk;

pub use appliers::managed_reason;
pub use assessment::{Assessment, Claim, Effect, Loss, Pruning, Remedy, Route, Unseen};
pub use condition::Condition;
pub use facts::{Answer, Cluster, Facts, Question, Reference};
pub use inventories::pruned_by;
pub use metadata::{RUNS, Stake, belongs_to_runs, claim_uid_of_volume, is_ephemeral_claim};
pub use pattern::matches;
pub use reprieve::{Countdown, Reprieve, has_manifest};
pub use rule::{Class, FINALIZERS, Rule};
pub use volume::{KeptVolume, RETAIN_PATCH, Reclaim, bound_claim, placeholder_reason};
pub use walk::{Options, assess};

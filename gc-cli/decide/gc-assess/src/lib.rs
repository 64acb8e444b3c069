#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod assessment;
mod entries;
mod facts;
mod inventories;
mod operators;
mod walk;

pub use assessment::{Assessment, Claim, Effect, Loss, Pruning, Remedy, Route, Unseen};
pub use facts::{Answer, Cluster, Facts, Question};
pub use inventories::{listed_by, pruned_by, prunes_elsewhere, pruning_finalizer};
pub use operators::{deleted_by_label_with, kinds_deleted_by_label};
pub use walk::{Options, assess};

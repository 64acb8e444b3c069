#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod causes;
mod command;
mod context;
mod controller;
mod diagnose;
mod diagnosis;
mod facts;
mod finding;
mod hold;
mod json;
mod object;
mod price;
mod selector;
mod signs;
mod snapshot;
mod words;

pub use causes::protection::{
    PROTECTION_LABEL, claims_of_protected_volumes, has_protection_label, is_protected,
    is_protection_installed, protected_objects,
};
pub use causes::stale_claims::{WAKE_ANNOTATION, deletes_scaled_claims, desired_pods, stateful_set_of};
pub use causes::webhook::is_refusal;
pub use command::shell_word;
pub use controller::{Controller, State, find_controller};
pub use diagnose::{Subject, diagnose};
pub use diagnosis::{Diagnosis, Style};
pub use facts::{
    Answer, Deletion, Facts, Group, Holders, Loss, Losses, OwnerClass, Owners, Question, Reason,
};
pub use object::{ObjectId, is_built_in};
pub use price::Cost;
pub use snapshot::Snapshot;

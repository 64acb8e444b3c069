#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod ancestors;
mod case;
mod controller;
mod diagnose;
mod diagnosis;
mod effect;
mod facts;
mod finding;
mod health;
mod history;
mod marks;
mod price;
mod rights;
mod rules;
mod selector;
mod signs;
mod snapshot;
mod split;
mod time;
mod vendors;
mod walk;
mod wording;
mod words;

pub use controller::{Controller, find_controller};
pub use diagnose::{Subject, diagnose};
pub use diagnosis::Diagnosis;
pub use facts::{
    Answer, Collected, Deletion, Facts, Group, Holders, Leftovers, Loss, Losses, OwnerClass, Owners,
    Ownership, Question, Reason, WaitingOwner,
};
pub use finding::State;
pub use health::{Health, Outlook};
pub use history::{FieldManager, ObjectHistory};
pub use marks::PROTECTION_LABEL;
pub use price::Cost;
pub use rules::is_refusal;
pub use rules::protection::{has_protection_label, is_protected, is_protection_installed, protected_objects};
pub use snapshot::Snapshot;
pub use wording::{Style, command_to_free_all};

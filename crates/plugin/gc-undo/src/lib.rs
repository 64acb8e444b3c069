#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod burst;
pub mod cause;
pub mod caveats;
mod choice;
mod clock;
mod contents;
mod deletion;
pub mod disk_state;
pub mod disks;
mod findings;
mod history;
mod journal;
mod link;
mod links;
mod listing;
mod neighbors;
mod object;
mod record;
mod replay;
mod rescue;
mod routine;
pub mod search;
mod selection;
mod source;
mod suggest;
mod surroundings;
mod undo;

pub use choice::{NoChoice, parse_choice};
pub use clock::{Clock, Period};
pub use contents::Contents;
pub use deletion::{Deletion, Intent, deletions};
pub use findings::{Findings, Gap};
pub use history::History;
pub use journal::Noted;
pub use links::Links;
pub use listing::ListFiles;
pub use neighbors::Neighbors;
pub use object::{has_never_started, is_being_deleted, uid_of, version_of};
pub use record::{Record, Records};
pub use replay::Replay;
pub use rescue::LiveStorage;
pub use selection::Selection;
pub use source::{Answer, Brief, Origin, Query, Read, Scope, Source, Wanted};
pub use suggest::suggestions;
pub use undo::{Step, Undo};

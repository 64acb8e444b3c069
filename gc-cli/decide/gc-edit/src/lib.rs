#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod editor;
pub mod held;
pub mod wake;

pub use editor::{Editor, Fate, OwnerEditor, Refusal};

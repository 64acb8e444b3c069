//! Runs commands against the simulated API server, over HTTP. Each test describes a cluster as text.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

#[cfg(unix)]
mod account;
mod causes;
mod chains;
mod change;
#[cfg(unix)]
mod daemon;
mod delete;
mod deleted;
mod endings;
mod fence;
mod formats;
mod gone;
mod held;
mod incomplete;
mod jobs;
mod journal;
mod k9s;
mod krew;
mod lists;
mod locked_out;
mod loss;
mod manifests;
mod nested;
mod open_rescues;
mod preview;
mod price;
mod proof;
mod reading;
mod released;
mod rescue;
mod rescues;
mod restore;
mod returned;
mod safe_point;
mod saving;
mod screens;
mod scripts;
mod selection;
mod shared_knowledge;
mod speed;
mod storage;
mod syncs;
mod trash;
mod trashed_volumes;
mod tree;
mod types;
mod unread;
mod usage;
#[cfg(unix)]
mod views;
mod volume_patches;
mod why;
mod wide_accidents;
mod width;
mod world;

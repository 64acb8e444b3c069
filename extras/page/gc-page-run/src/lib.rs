#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Serves the live page: its files, and the data that its script reads.

mod causes;
pub mod commands;
mod data;
mod files;
mod held;
mod live_page;
mod storage_probe;
mod volumes;

use gc_serve::{Answer, Query, Routes, Viewer};

pub use files::file;
pub use live_page::LivePage;

const INDEX: &str = "\
/ui         a page for the browser: what is deleted, what waits, and why
/debug/remaining
            the objects that block the deletion of ?uid=UID, in JSON
";

impl Routes for LivePage {
    fn index(&self) -> &'static str {
        INDEX
    }

    fn file(&self, path: &str) -> Option<Answer> {
        file(path)
    }

    fn page(&self, path: &str, query: &Query, viewer: &Viewer<'_>) -> Option<Answer> {
        data::data(path, query, self, viewer)
    }
}

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

//! Where the files of a trash are, and how frames are fetched from there.

use std::path::{Path, PathBuf};

use gc_trash::{FileFrames, Index, Page, Query, Segment, State};
use gc_trash_store::{read_index, search};

use crate::cluster::daemon::{self, Daemon};
use crate::output::failure::Failure;

/// gc-daemon reads 8 KiB of a request. A longer filter is left out, so the answer has more than was asked for.
const FILTER_BYTES_MAX: usize = 3_000;

pub(super) enum Source {
    Directory(PathBuf),
    Daemon(Daemon),
    /// A gc-daemon that writes format 1. It cannot search, and serves one file for each request.
    OldDaemon(Daemon, Vec<Segment>),
}

impl Source {
    pub(super) fn of_directory(directory: &Path) -> Result<(Source, State), Failure> {
        let index = read_index(directory).map_err(Failure::of)?;
        Ok((Source::Directory(directory.into()), index.state))
    }

    pub(super) fn of_daemon(daemon: Daemon) -> Result<(Source, State), Failure> {
        let Index { state, segments } = daemon.get("/debug/trash").map_err(|failure| {
            let is_off = daemon.flag("trash-dir").is_some_and(|directory| directory.is_empty());
            if is_off { Failure::new("this gc-daemon runs without --trash-dir") } else { failure }
        })?;
        let source =
            if state.format == 1 { Source::OldDaemon(daemon, segments) } else { Source::Daemon(daemon) };
        Ok((source, state))
    }

    pub(super) fn page(&self, query: &Query) -> Result<Page, Failure> {
        match self {
            Source::Directory(directory) => search(directory, query).map_err(Failure::of),
            Source::Daemon(daemon) => daemon.get(&search_path(query)),
            Source::OldDaemon(daemon, segments) => Ok(page_of_one_file(daemon, segments, query)),
        }
    }
}

fn search_path(query: &Query) -> String {
    // No namespace has the name "-", so it selects only the cluster-scoped objects.
    let namespaces = query.namespaces.as_ref().map_or(String::new(), |names| {
        if names.is_empty() { "-".into() } else { Vec::from_iter(names.iter().map(String::as_str)).join(",") }
    });
    let before = query.before.as_ref().map(Segment::file_name).unwrap_or_default();
    daemon::path(
        "/debug/trash",
        &[
            ("key", &query.key),
            ("from", &query.from_s.to_string()),
            ("to", &query.to_s.to_string()),
            ("namespaces", unless_too_long(&namespaces)),
            ("tags", unless_too_long(&query.tags)),
            ("before", &before),
        ],
    )
}

fn unless_too_long(filter: &str) -> &str {
    // Each comma takes three bytes in a URL.
    let bytes = filter.len() + 2 * filter.matches(',').count();
    if bytes <= FILTER_BYTES_MAX { filter } else { "" }
}

fn page_of_one_file(daemon: &Daemon, segments: &[Segment], query: &Query) -> Page {
    let mut page = Page::default();
    if let Some(segment) = query.files(segments).first() {
        let mut file = FileFrames::new(segment.file_name());
        match daemon.get(&daemon::path("/debug/trash", &[("file", &file.name)])) {
            Ok(frames) => file.frames = frames,
            Err(_) => file.problem = Some("gc-daemon has not sent them".into()),
        }
        page.next = Some(file.name.clone());
        page.files.push(file);
    }
    page
}

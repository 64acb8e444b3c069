//! Where the files of a trash are, and how frames are fetched from there.

use std::path::{Path, PathBuf};

use gc_trash::{Index, Page, Query, Segment, State};
use gc_trash_store::{read_index, search};

use crate::cluster::daemon::{self, Daemon};
use crate::output::failure::Failure;

/// gc-daemon reads 8 KiB of a request. A longer filter is left out, so the answer has more than was asked for.
const FILTER_BYTES_MAX: usize = 3_000;

pub(super) enum Source {
    Directory(PathBuf),
    Daemon(Daemon),
}

impl Source {
    pub(super) fn of_directory(directory: &Path) -> Result<(Source, State), Failure> {
        let index = read_index(directory).map_err(Failure::of)?;
        Ok((Source::Directory(directory.into()), index.state))
    }

    pub(super) fn of_daemon(daemon: Daemon) -> Result<(Source, State), Failure> {
        let Index { state, .. } = daemon.get("/debug/trash").map_err(|failure| {
            // A build without the trash has none of its flags, and says so itself.
            let has_trash = daemon.flag("trash-max-age").is_some_and(|age| !age.is_empty());
            let is_off = has_trash && daemon.flag("trash-dir").is_some_and(|directory| directory.is_empty());
            if is_off { Failure::new("this gc-daemon runs without --trash-dir") } else { failure }
        })?;
        if state.format == 1 {
            return Err(Failure::new("this gc-daemon cannot search its trash")
                .hint("upgrade it, or name a copy of its directory with --trash"));
        }
        Ok((Source::Daemon(daemon), state))
    }

    pub(super) fn page(&self, query: &Query) -> Result<Page, Failure> {
        match self {
            Source::Directory(directory) => search(directory, query).map_err(Failure::of),
            Source::Daemon(daemon) => daemon.get(&search_path(query)),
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

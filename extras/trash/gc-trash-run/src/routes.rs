//! Serves the files of the trash as they are on the disk.

use std::path::{Path, PathBuf};

use gc_serve::{Answer, Query, Routes, Viewer, parameter};
use gc_trash::Segment;
use gc_trash_store::{read_index, read_segment, search};

const INDEX: &str = "\
/debug/trash
            the files of --trash-dir, in JSON; ?file=NAME for the encrypted frames of one;
            ?key=ID for those of a search, with ?from=SECONDS, ?to=SECONDS, ?namespaces=LIST, ?tags=TAGS, ?before=NAME
";

/// The page `/debug/trash`, with the value of `--trash-dir`.
#[derive(Debug)]
pub struct TrashRoutes(pub Option<PathBuf>);

impl Routes for TrashRoutes {
    fn index(&self) -> &'static str {
        INDEX
    }

    fn page(&self, path: &str, query: &Query, _viewer: &Viewer<'_>) -> Option<Answer> {
        (path == "/debug/trash").then(|| match &self.0 {
            Some(directory) => page(query, directory),
            None => Answer::error(404, "--trash-dir is not set"),
        })
    }
}

fn page(query: &Query, directory: &Path) -> Answer {
    let answer = match parameter(query, "file") {
        Some(name) => read_segment(directory, name).map(|frames| Answer::json(&frames)),
        None if parameter(query, "key").is_some() => match frame_query(query) {
            Ok(frames) => search(directory, &frames).map(|page| Answer::json(&page)),
            Err(name) => return Answer::error(400, &format!("the parameter {name} is not valid")),
        },
        None => read_index(directory).map(|index| Answer::json(&index)),
    };
    answer.unwrap_or_else(|error| Answer::error(500, &error.to_string()))
}

/// The error is the name of an invalid parameter.
fn frame_query(query: &Query) -> Result<gc_trash::Query, &'static str> {
    let mut frames = gc_trash::Query::new(time(query, "from", 0)?, time(query, "to", i64::MAX)?);
    frames.key = parameter(query, "key").unwrap_or_default().into();
    frames.tags = parameter(query, "tags").unwrap_or_default().into();
    frames.namespaces =
        parameter(query, "namespaces").map(|names| names.split(',').map(String::from).collect());
    if let Some(name) = parameter(query, "before") {
        frames.before = Some(Segment::parse(name, 0).ok_or("before")?);
    }
    Ok(frames)
}

fn time(query: &Query, name: &'static str, default: i64) -> Result<i64, &'static str> {
    parameter(query, name).map_or(Ok(default), |text| text.parse().or(Err(name)))
}

//! Chooses frames by their headers. This needs no key, so gc-daemon does it for a reader on another machine.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use gc_trash::{FileFrames, Header, Page, Query, TAG_LENGTH};

use crate::directory::{Error, list_segments};
use crate::lines::Lines;

/// A page ends once its frames have this size, which bounds the memory of gc-daemon and of the reader.
const PAGE_BYTES_MAX: usize = 2 << 20;
/// A page also ends after files of this size were read, so that a slow disk answers before a timeout.
const READ_BYTES_MAX: u64 = 256 << 20;

/// The next page of the frames that `query` selects.
///
/// # Errors
///
/// If the directory cannot be listed. The page names the files that cannot be read.
pub fn search(directory: &Path, query: &Query) -> Result<Page, Error> {
    let segments = list_segments(directory)?;
    let tags: BTreeSet<&[u8]> = query.tags.as_bytes().chunks(TAG_LENGTH).collect();
    let mut page = Page::default();
    let mut page_bytes: usize = 0;
    let mut read_bytes: u64 = 0;
    for segment in query.files(&segments) {
        let mut file = FileFrames::new(segment.file_name());
        if let Err(error) = select(directory, query, &tags, &mut file) {
            file.problem = Some(format!("they cannot be opened ({error})"));
        }
        page_bytes += file.frames.iter().map(String::len).sum::<usize>();
        read_bytes += segment.bytes;
        if !file.frames.is_empty() || file.problem.is_some() {
            page.files.push(file);
        }
        if PAGE_BYTES_MAX <= page_bytes || READ_BYTES_MAX <= read_bytes {
            page.next = Some(segment.file_name());
            break;
        }
    }
    Ok(page)
}

/// Adds the selected frames to `file`. A frame without a header is always selected.
fn select(directory: &Path, query: &Query, tags: &BTreeSet<&[u8]>, file: &mut FileFrames) -> io::Result<()> {
    let mut lines = Lines::open(&directory.join(&file.name))?;
    while let Some(line) = lines.next_line()? {
        let Ok(line) = std::str::from_utf8(line) else {
            file.problem = Some("they are damaged".into());
            continue;
        };
        let (header, frame) = Header::split(line);
        match header {
            Some(header) if !(query.from_s..=query.to_s).contains(&header.time_s) => {}
            Some(header) if header.key != query.key => {
                file.problem = Some(OTHER_KEY.into());
            }
            Some(header) if !tags.is_empty() && !header.may_have(tags) => {}
            _ => file.frames.push(frame.to_owned()),
        }
    }
    Ok(())
}

/// The problem of a file whose objects the key of the query cannot open.
pub const OTHER_KEY: &str = "they are encrypted for another key";

//! Writes the journal to the file given by `--journal-file`, with one line of JSON per entry.
//!
//! A dedicated thread writes the file, so a slow or full disk never delays the other threads. Entries that cannot be
//! written are dropped and counted.

use std::collections::{BTreeSet, VecDeque};
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use gc_journal::journal::{Query, RECORDS_MAX, Record, StoredRecord};
use gc_telemetry::backlog::{Backlog, FLUSH_WITHIN};
use gc_telemetry::lines::read_line;
use jiff::Timestamp;
use log::{info, warn};

/// The file is rotated before it exceeds this size, which is about 80,000 entries.
const FILE_BYTES_MAX: u64 = 50 << 20;
/// The number of rotated files that are kept. `FILE.1` is the newest.
const OLD_FILES_MAX: usize = 3;
/// How each line begins.
const LINE_START: &str = r#"{"time":""#;

/// Appends journal entries to a file, and searches the file for entries that are no longer in memory.
#[derive(Debug)]
pub(crate) struct JournalFile {
    path: PathBuf,
    queue: Backlog,
}

impl JournalFile {
    /// Creates the file and starts the `journal` thread. File errors are logged, not returned.
    pub(crate) fn start(path: PathBuf) -> io::Result<JournalFile> {
        let mut file = Rotating::new(path.clone(), FILE_BYTES_MAX);
        let lost = file.lost.clone();
        // Write zero lines to create the file now. Skip this for special files: opening a named pipe blocks until the
        // pipe has a reader, so only the writer thread may open it.
        if path.is_file() || !path.exists() {
            file.write_lines(&[]);
        }
        // Resolve symbolic links, so that rotation renames the file and not the link.
        let path = path.canonicalize().unwrap_or(path);
        file.path.clone_from(&path);
        let write = move |lines: &[u8]| {
            if !lines.is_empty() {
                file.write_lines(lines);
            }
        };
        Ok(JournalFile { path, queue: Backlog::start("journal", lost, write)? })
    }

    /// Queues an entry for writing. `None` stands for an entry that was already evicted from memory; it counts as lost.
    pub(crate) fn add(&self, record: Option<StoredRecord>) {
        let Some(Ok(mut line)) = record.map(|record| serde_json::to_vec(&record)) else {
            self.queue.lost.fetch_add(1, Ordering::Relaxed);
            return;
        };
        line.push(b'\n');
        self.queue.send(line);
    }

    /// The number of entries that could not be written.
    pub(crate) fn lost_count(&self) -> u64 {
        self.queue.lost.load(Ordering::Relaxed)
    }

    /// Waits, with a short timeout, until all queued entries are written.
    pub(crate) fn flush(&self) {
        // Entries that are still queued after the timeout are lost when the process exits.
        let _ = self.queue.drain(FLUSH_WITHIN);
    }

    /// Up to [`RECORDS_MAX`] entries that match the query, newest first. Missing and unreadable files count as empty.
    pub(crate) fn find(&self, query: &Query) -> impl Iterator<Item = Record> {
        let paths = (0..=OLD_FILES_MAX).map(|number| numbered(&self.path, number));
        let files = paths.filter(|path| is_regular(path));
        files.flat_map(|path| find_in(&path, query).unwrap_or_default()).take(RECORDS_MAX)
    }

    /// Whether entries can be read back. A pipe and a missing file cannot be read.
    pub(crate) fn is_readable(&self) -> bool {
        (0..=OLD_FILES_MAX).any(|number| is_regular(&numbered(&self.path, number)))
    }

    /// Whether rotation may have deleted entries.
    pub(crate) fn may_have_dropped_files(&self) -> bool {
        numbered(&self.path, OLD_FILES_MAX).exists()
    }

    /// Calls `add` with each entry from `since` on, in the order in which they were written. Returns the time of the
    /// first entry in the files. Missing and unreadable files count as empty.
    pub(crate) fn read_since(
        &self,
        since: Timestamp,
        mut add: impl FnMut(StoredRecord),
    ) -> Option<Timestamp> {
        let mut oldest = None;
        for line in self.all_lines() {
            let Some(time) = time_of(&line) else { continue };
            oldest.get_or_insert(time);
            if since <= time {
                serde_json::from_str(&line).into_iter().for_each(&mut add);
            }
        }
        oldest
    }

    /// The entries of the objects with these UIDs, and those of namespaces and definitions, which may be their causes.
    pub(crate) fn entries_of(&self, uids: &BTreeSet<String>) -> impl Iterator<Item = StoredRecord> {
        let is_wanted = |line: &String| {
            let containers = ["namespaces", "customresourcedefinitions.apiextensions.k8s.io"];
            first_value(line, r#""uid":""#).is_some_and(|uid| uids.contains(uid))
                || first_value(line, r#""resource":""#).is_some_and(|it| containers.contains(&it))
        };
        self.all_lines().filter(is_wanted).filter_map(|line| serde_json::from_str(&line).ok())
    }

    /// The lines of all files, oldest first.
    fn all_lines(&self) -> impl Iterator<Item = String> {
        // Open all files first, so that a rotation during the read skips none.
        let paths = (0..=OLD_FILES_MAX).rev().map(|number| numbered(&self.path, number));
        let files: Vec<File> = paths.filter(|path| is_regular(path)).flat_map(File::open).collect();
        files.into_iter().flat_map(lines)
    }
}

/// The lines of a file. A machine crash can leave a partial line, so callers skip those that they cannot parse.
fn lines(file: File) -> impl Iterator<Item = String> {
    let mut reader = BufReader::new(file);
    let lines = std::iter::from_fn(move || read_line(&mut reader, LINE_START).ok()?);
    lines.flat_map(|(line, _)| String::from_utf8(line))
}

/// Whether a regular file ends in the middle of a line, as after a power cut. Fails for an empty file.
fn has_partial_line(path: &Path) -> io::Result<bool> {
    let mut file = File::open(path)?;
    let mut last = [0];
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut last)?;
    Ok(last != *b"\n")
}

/// Reads the first field of a line, which is much faster than parsing all of it.
fn time_of(line: &str) -> Option<Timestamp> {
    line.strip_prefix(LINE_START)?.split('"').next()?.parse().ok()
}

/// The text between the first `prefix` and the next quote. A line has its own fields before those of its owners.
fn first_value<'a>(line: &'a str, prefix: &str) -> Option<&'a str> {
    line.split_once(prefix)?.1.split('"').next()
}

fn find_in(path: &Path, query: &Query) -> io::Result<VecDeque<Record>> {
    let mut found = VecDeque::new();
    // Searching the text is much faster than parsing each line. JSON does not escape these characters.
    let is_plain = |text: &&String| text.chars().all(|it| it.is_ascii_alphanumeric() || "-.".contains(it));
    let words: Vec<&String> = [&query.uid, &query.name].into_iter().filter(is_plain).collect();
    for line in lines(File::open(path)?).filter(|line| words.iter().all(|word| line.contains(*word))) {
        let Ok(record) = serde_json::from_str::<Record>(&line) else { continue };
        if query.selects(&record) {
            found.push_front(record);
            found.truncate(RECORDS_MAX);
        }
    }
    Ok(found)
}

/// Returns `path` if `number` is 0, and otherwise the path of a rotated file, such as `FILE.1`.
fn numbered(path: &Path, number: usize) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    if 0 < number {
        name.push(format!(".{number}"));
    }
    name.into()
}

/// Whether `path` is a regular file. Pipes and devices such as /dev/stdout cannot be rotated or searched.
fn is_regular(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|metadata| metadata.is_file())
}

/// Says why the journal cannot be written, and what to do.
fn write_problem(path: &Path, error: &io::Error) -> String {
    let advice =
        if error.kind() == io::ErrorKind::NotFound { "create its directory" } else { "use another file" };
    gc_client::file_error(path, error, advice)
}

/// A file that is rotated by size. Each write must consist of whole lines. `write_lines` logs write errors and counts
/// the lost lines.
struct Rotating {
    path: PathBuf,
    bytes_max: u64,
    is_failing: bool,
    lost: Arc<AtomicU64>,
}

impl Rotating {
    fn new(path: PathBuf, bytes_max: u64) -> Rotating {
        Rotating { path, bytes_max, is_failing: false, lost: Arc::default() }
    }

    /// Appends `lines`, after rotating the file if they would not fit. Each call reopens the file, because another
    /// process may have deleted or renamed it.
    fn append(&self, lines: &[u8]) -> io::Result<()> {
        let mut file = self.open()?;
        let size = file.metadata()?.len();
        if 0 < size && self.bytes_max < size + lines.len() as u64 && is_regular(&self.path) {
            for number in (0..OLD_FILES_MAX).rev().filter(|it| numbered(&self.path, *it).exists()) {
                fs::rename(numbered(&self.path, number), numbered(&self.path, number + 1))?;
            }
            file = self.open()?;
        }
        // The first entry would be lost as the rest of a partial line.
        if self.path.is_file() && has_partial_line(&self.path).unwrap_or(false) {
            file.write_all(b"\n")?;
        }
        let size = file.metadata()?.len();
        // After a failed write, truncate the file to remove the partial line. A pipe cannot be truncated, so its reader
        // has to skip that line.
        (&file).write_all(lines).inspect_err(|_| _ = file.set_len(size))
    }

    fn open(&self) -> io::Result<File> {
        gc_telemetry::private_file().create(true).append(true).open(&self.path)
    }

    fn write_lines(&mut self, lines: &[u8]) {
        let (written, path) = (self.append(lines), self.path.display());
        match &written {
            Ok(()) if self.is_failing => info!("--journal-file {path}: the file can be written again"),
            Err(error) if !self.is_failing => {
                let cause = write_problem(&self.path, error);
                warn!("--journal-file {path}: {cause}; entries are lost until the file can be written");
            }
            _ => {}
        }
        self.is_failing = written.is_err();
        if self.is_failing {
            let count = lines.iter().filter(|byte| **byte == b'\n').count();
            self.lost.fetch_add(count as u64, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5c_old_journal_files_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        for number in 0..9 {
            // The size limit fits only one line, so each further line rotates the file. Creating a new `Rotating`
            // simulates a restart.
            let mut file = Rotating::new(path.clone(), 3);
            file.write_lines(format!("{number}\n").as_bytes());
            assert_eq!(file.lost.load(Ordering::Relaxed), 0);
        }
        let read = |number| fs::read_to_string(numbered(&path, number)).unwrap_or_default();
        assert_eq!([0, 1, 2, 3, 4].map(read), ["8\n", "7\n", "6\n", "5\n", ""]);
    }

    #[test]
    fn r5c_lost_journal_entries_are_counted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("missing").join("journal");
        let mut file = Rotating::new(path.clone(), 100);
        file.write_lines(b"a\nb\n");
        assert_eq!(file.lost.load(Ordering::Relaxed), 2);
        fs::create_dir(path.parent().unwrap()).unwrap();
        file.write_lines(b"c\n");
        assert_eq!(file.lost.load(Ordering::Relaxed), 2);
        assert_eq!(fs::read_to_string(path).unwrap(), "c\n");
    }

    #[test]
    fn r5c_a_deleted_journal_file_is_created_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        let mut file = Rotating::new(path.clone(), 100);
        for line in ["a\n", "b\n"] {
            file.write_lines(line.as_bytes());
            assert_eq!(fs::read_to_string(&path).unwrap(), line);
            fs::remove_file(&path).unwrap();
        }
    }

    #[test]
    fn r5c_entry_after_a_power_cut_is_kept() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("journal");
        for before in ["a\nhalf", "a\nhalf\0\0\0"] {
            fs::write(&path, before).unwrap();
            let mut file = Rotating::new(path.clone(), 100);
            file.write_lines(b"b\n");
            file.write_lines(b"c\n");
            assert_eq!(fs::read_to_string(&path).unwrap(), format!("{before}\nb\nc\n"));
        }
    }

    #[test]
    fn r5c_entry_directly_after_zeros_is_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "half\0\0\0entry\n").unwrap();
        assert_eq!(lines(file.reopen().unwrap()).collect::<Vec<_>>(), ["half", "entry"]);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn r5c_a_full_disk_loses_only_journal_entries() {
        let mut file = Rotating::new("/dev/full".into(), 1);
        for _ in 0..3 {
            file.write_lines(b"a\n");
        }
        assert_eq!(file.lost.load(Ordering::Relaxed), 3);
        let problem = write_problem(&file.path, &file.append(b"a\n").unwrap_err());
        assert_eq!(problem, "No space left on device (os error 28); free some space");
    }
}

//! Writes the recording for `--record`: a set of rotated files that `gc-daemon replay` reads.
//!
//! Each line describes a state change or a decision. To keep changes in order, their lines are queued while the state
//! is locked. A dedicated thread encodes and writes the lines. If that thread falls behind, lines are dropped, and the
//! next file begins with a new snapshot of the state.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime};

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};
use gc_api::Reply;
use gc_core::State;
use gc_core::watches::GraphBuilder;
use gc_replay::{ControllerInput, Entry, Line, Start};
use gc_telemetry::FLUSH_WITHIN;
use gc_telemetry::observer::{Event, Observer};
use gc_threads::ThreadError;
use jiff::Timestamp;
use log::{info, warn};

/// The maximum total size of the queued lines. It is enough for the initial lists of 200,000 objects.
const QUEUE_BYTES_MAX: usize = 64 << 20;
/// The size limit of a file, not counting the snapshot at its start. If the snapshot is larger than this, the
/// snapshot's size is the limit instead. The snapshot is therefore at most half of a full file.
const FILE_BYTES_MAX: usize = 64 << 20;
/// This many of the newest files are always kept. Older files are kept as long as all closed files together fit into
/// `2 * FILES_MIN * FILE_BYTES_MAX`. Each restart begins a new file, so keeping only a fixed number of files would lose
/// the history after a few restarts.
const FILES_MIN: usize = 4;
/// The maximum number of files, regardless of their size.
const FILES_MAX: usize = 100;
/// How each line begins.
pub const LINE_START: &str = r#"{"at":"#;
/// The approximate base size of a queued entry. `estimate_bytes` adds the variable parts, such as object metadata.
const ENTRY_BYTES: usize = 1_000;
/// The approximate size of an owner reference without its name.
const REFERENCE_BYTES: usize = 200;

/// A recording cannot start. The message is one line that says what to do.
#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    /// This directory cannot be created.
    #[error("--record {path}: {1}; use another directory", path = .0.display())]
    Directory(PathBuf, io::Error),
    /// The thread that writes the files cannot be started.
    #[error(transparent)]
    Thread(ThreadError),
}

/// A handle that queues lines for the thread that writes the recording.
#[derive(Debug)]
pub struct Recording {
    queue: Sender<Message>,
    /// The instant from which the state's clock counts.
    zero: Instant,
    started: String,
    progress: Arc<Progress>,
}

#[derive(Debug)]
enum Message {
    /// A snapshot of the state that begins a new file, and how long it took to copy the state.
    Start(Box<Start>, Duration),
    /// A line and its approximate size.
    Line(Box<Line>, usize),
    /// Asks the writer thread to reply once all earlier lines are written.
    Flush(Sender<()>),
}

#[derive(Debug, Default)]
struct Progress {
    queued_bytes: AtomicUsize,
    /// Whether lines are being recorded. If false, they are dropped until a new file begins.
    is_recording: AtomicBool,
    /// Whether the file has reached its size limit.
    is_full: AtomicBool,
    /// Whether a snapshot for a new file is queued or being written.
    is_beginning: AtomicBool,
    /// Whether the writer thread has exited, for example after a write error.
    has_failed: AtomicBool,
}

impl Recording {
    /// Creates the directory and starts the thread `recording`. Nothing is recorded before the first tick.
    /// `zero` is the instant from which the state's clock counts.
    ///
    /// # Errors
    ///
    /// The directory cannot be created or the thread cannot be started.
    pub fn start(directory: &Path, zero: Instant) -> Result<Recording, RecordingError> {
        let files = Files::new(directory, FILE_BYTES_MAX)
            .map_err(|error| RecordingError::Directory(directory.to_owned(), error))?;
        let (queue, messages) = unbounded();
        let progress = Arc::<Progress>::default();
        let started = Timestamp::try_from(SystemTime::now() - zero.elapsed()).unwrap_or_default().to_string();
        let recording = Recording { queue, zero, started, progress: Arc::clone(&progress) };
        gc_threads::spawn("recording", move || write_all(&messages, files, &progress))
            .map_err(RecordingError::Thread)?;
        Ok(recording)
    }

    /// Records a decision about a finished Job or a terminating namespace (R5d).
    pub fn record_decision(&self, input: ControllerInput, decision: String) {
        self.record(self.zero.elapsed(), Entry::Controller { input: Box::new(input), decision });
    }

    /// Whether the caller should call [`Recording::begin_file`]: there is no file yet, the current file is full, or
    /// lines were dropped.
    fn needs_file(&self) -> bool {
        let Progress { is_recording, is_full, is_beginning, has_failed, .. } = &*self.progress;
        let [is_beginning, is_recording, is_full, has_failed] =
            [is_beginning, is_recording, is_full, has_failed].map(|flag| flag.load(Ordering::Acquire));
        // After lines were dropped, wait until the queue has mostly drained. Otherwise it would soon overflow again.
        let has_room = self.progress.queued_bytes.load(Ordering::Relaxed) < QUEUE_BYTES_MAX / 8;
        !has_failed && !is_beginning && ((!is_recording && has_room) || is_full)
    }

    /// Begins a file with a snapshot of `state`. The caller must hold the state lock. The snapshot takes as much memory
    /// as the graph.
    fn begin_file(&self, state: &State, builder: &GraphBuilder) {
        let began = Instant::now();
        let mut start = Start::new(&self.started, state.clone(), builder.clone());
        start.continues = self.progress.is_recording.swap(true, Ordering::Relaxed);
        self.progress.is_beginning.store(true, Ordering::Relaxed);
        // Sending fails only if the writer thread has exited after a write error or a panic. Both were already logged.
        if self.queue.send(Message::Start(Box::new(start), began.elapsed())).is_err() {
            self.progress.has_failed.store(true, Ordering::Relaxed);
        }
    }

    /// Queues an entry for writing. For a state change, the caller must still hold the state lock, so that entries stay
    /// in order.
    fn record(&self, at: Duration, what: Entry) {
        if !self.progress.is_recording.load(Ordering::Relaxed) {
            return;
        }
        let bytes = estimate_bytes(&what);
        let queued = self.progress.queued_bytes.fetch_add(bytes, Ordering::Relaxed);
        let line = Box::new(Line { at, what });
        if QUEUE_BYTES_MAX < queued + bytes || self.queue.send(Message::Line(line, bytes)).is_err() {
            self.progress.queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
            self.progress.is_recording.store(false, Ordering::Relaxed);
        }
    }

    /// Waits, with a short timeout, until all queued lines are written.
    fn flush(&self) {
        let (written, is_written) = bounded(1);
        if self.queue.send(Message::Flush(written)).is_ok() {
            // Lines that are still queued after the timeout are lost when the process exits.
            let _ = is_written.recv_timeout(FLUSH_WITHIN);
        }
    }
}

impl Observer for Recording {
    fn observe(&self, event: &Event<'_>) {
        match *event {
            Event::Applied { state, input } => self.record(state.now(), input.clone().into()),
            Event::Step { state, step } => self.record(state.now(), Entry::Step(Box::new(step.clone()))),
            Event::JobDecision { input, decision } => {
                self.record_decision(input.clone().into(), decision.into());
            }
            Event::Tick { lock_state, builder } if self.needs_file() => {
                self.begin_file(&lock_state(), builder);
            }
            Event::Stopped => self.flush(),
            _ => {}
        }
    }

    fn needs_decisions(&self) -> bool {
        true
    }
}

fn estimate_bytes(entry: &Entry) -> usize {
    match entry {
        Entry::Watch { event, .. } => ENTRY_BYTES + event.objects().map_or(0, |objects| objects.bytes()),
        Entry::Step(step) => {
            let live_bytes = match &step.reply {
                // The object can have 100,000 owner references and finalizers.
                Some(Reply::Object(live) | Reply::Malformed(live)) => {
                    let references = live.owner_references.iter().map(|it| it.name.len() + REFERENCE_BYTES);
                    references.chain(live.finalizers.iter().map(String::len)).sum()
                }
                _ => 0,
            };
            ENTRY_BYTES + step.decision.len() + live_bytes
        }
        // The size of a controller entry varies too much to estimate, so serialize the entry to measure it. The cost is
        // acceptable, because controllers record without holding the state lock.
        Entry::Controller { .. } => ENTRY_BYTES + serde_json::to_vec(entry).map_or(0, |line| line.len()),
        _ => ENTRY_BYTES,
    }
}

fn write_all(messages: &Receiver<Message>, mut files: Files, progress: &Progress) {
    while let Ok(message) = messages.recv() {
        let written = match message {
            Message::Start(start, copied_in) => {
                let begun = files.begin(*start).map(|path| {
                    let (path, pause) = (path.display(), copied_in.as_millis());
                    info!("recording to {path}; deletions have waited {pause} ms for a copy of the graph");
                });
                // Clear `is_full` before `is_beginning`. Otherwise `needs_file` could report that the new file is full,
                // and cause another rotation.
                progress.is_full.store(false, Ordering::Release);
                progress.is_beginning.store(false, Ordering::Release);
                begun
            }
            Message::Line(line, bytes) => {
                progress.queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
                files.write(&line)
            }
            Message::Flush(written) => files.flush().inspect(|()| _ = written.try_send(())),
        };
        // Flush whenever the queue is empty, because the last lines matter most after a crash.
        let written = if messages.is_empty() { written.and_then(|()| files.flush()) } else { written };
        if let Err(error) = written {
            warn!("--record {}: {error}; nothing more is recorded", files.directory.display());
            progress.has_failed.store(true, Ordering::Relaxed);
            progress.is_recording.store(false, Ordering::Relaxed);
            return;
        }
        progress.is_full.store(files.is_full(), Ordering::Relaxed);
        // Files are not rotated while a resource is being listed, so an endless list could fill the disk. If the file
        // exceeds twice its size limit, stop recording until the next rotation.
        if files.is_overfull() {
            progress.is_recording.store(false, Ordering::Relaxed);
        }
    }
}

/// The paths of the files in a recording, the oldest first.
pub(crate) fn files_in(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries: io::Result<Vec<_>> = fs::read_dir(directory)?.collect();
    let mut paths: Vec<PathBuf> = entries?.into_iter().map(|entry| entry.path()).collect();
    // The directory may have other files, such as the journal.
    paths.retain(|path| number_of(path).is_some());
    paths.sort();
    Ok(paths)
}

/// The number of a file such as `00000017.jsonl`.
fn number_of(path: &Path) -> Option<u64> {
    let digits = path.file_name()?.to_str()?.strip_suffix(".jsonl")?;
    let is_number = 8 <= digits.len() && digits.bytes().all(|digit| digit.is_ascii_digit());
    if is_number { digits.parse().ok() } else { None }
}

/// The rotated files of a recording. Only the newest file is open.
struct Files {
    directory: PathBuf,
    bytes_max: usize,
    file: Option<BufWriter<File>>,
    snapshot_bytes: usize,
    /// The size of the open file without its snapshot.
    bytes: usize,
}

impl Files {
    fn new(directory: &Path, bytes_max: usize) -> io::Result<Files> {
        fs::create_dir_all(directory)?;
        Ok(Files { directory: directory.to_owned(), bytes_max, file: None, snapshot_bytes: 0, bytes: 0 })
    }

    /// Deletes the oldest files if there are too many or they are too large, and begins a new file. Returns its path.
    fn begin(&mut self, start: Start) -> io::Result<PathBuf> {
        self.flush()?;
        let before = files_in(&self.directory)?;
        let next = before.iter().filter_map(|path| number_of(path)).max().unwrap_or_default() + 1;
        let (mut bytes, bytes_max) = (0, (self.bytes_max as u64).saturating_mul(2 * FILES_MIN as u64));
        for (newer, old) in (1..).zip(before.iter().rev()) {
            bytes += fs::metadata(old)?.len();
            if FILES_MIN <= newer && (bytes_max < bytes || FILES_MAX <= newer) {
                fs::remove_file(old)?;
            }
        }
        let path = self.directory.join(format!("{next:08}.jsonl"));
        let file = gc_telemetry::private_file().create_new(true).append(true).open(&path)?;
        (self.file, self.bytes) = (Some(BufWriter::new(file)), 0);
        let at = start.now();
        let start = Line { at, what: Entry::Start(Box::new(start)) };
        self.write(&start)?;
        if let Entry::Start(start) = &start.what {
            start.graph().try_for_each(|what| self.write(&Line { at, what }))?;
        }
        (self.snapshot_bytes, self.bytes) = (self.bytes, 0);
        Ok(path)
    }

    fn write(&mut self, line: &Line) -> io::Result<()> {
        let Some(file) = &mut self.file else { return Ok(()) };
        let mut line = serde_json::to_vec(line)?;
        line.push(b'\n');
        self.bytes += line.len();
        file.write_all(&line)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.as_mut().map_or(Ok(()), Write::flush)
    }

    fn is_full(&self) -> bool {
        self.bytes_max.max(self.snapshot_bytes) < self.bytes
    }

    fn is_overfull(&self) -> bool {
        2 * self.bytes_max.max(self.snapshot_bytes) < self.bytes
    }
}

#[cfg(test)]
mod tests {
    use gc_core::Options;

    use super::*;

    #[test]
    fn r5d_old_files_of_a_recording_are_deleted() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path();
        let mut files = Files::new(directory, 10_000).unwrap();
        fs::write(directory.join("journal.jsonl"), "").unwrap();
        let line = Line { at: Duration::ZERO, what: Entry::Releases("x".repeat(1_000)) };
        for _ in 0..9 {
            files.begin(Start::new("", State::new(Options::default()), GraphBuilder::default())).unwrap();
            while !files.is_full() {
                files.write(&line).unwrap();
            }
        }
        files.flush().unwrap();
        let kept = files_in(directory).unwrap();
        let bytes: u64 = kept.iter().map(|path| fs::metadata(path).unwrap().len()).sum();
        assert!((FILES_MIN..9).contains(&kept.len()) && bytes < 100_000, "{bytes} bytes in {kept:?}");
        assert_eq!(kept.last().and_then(|path| number_of(path)), Some(9));
        assert!(directory.join("journal.jsonl").exists(), "it is no part of the recording");
    }

    #[test]
    fn r5d_a_slow_disk_leaves_a_gap() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path();
        let (queue, messages) = unbounded();
        let mut recording =
            Recording { queue, zero: Instant::now(), started: String::new(), progress: Arc::default() };
        let (state, builder) = (State::new(Options::default()), GraphBuilder::default());
        recording.begin_file(&state, &builder);
        let count_max = QUEUE_BYTES_MAX / ENTRY_BYTES;
        (0..2 * count_max).for_each(|_| recording.record(state.now(), Entry::FirstListsDue));
        assert_eq!(messages.len(), 1 + count_max);
        recording.queue.send(Message::Flush(bounded(1).0)).unwrap();
        // Replace the channel, so that `write_all` returns when it has written the old messages.
        let (queue, new_messages) = unbounded();
        recording.queue = queue;
        write_all(&messages, Files::new(directory, usize::MAX / 2).unwrap(), &recording.progress);

        assert!(recording.needs_file());
        recording.begin_file(&state, &builder);
        let Ok(Message::Start(start, _)) = new_messages.recv() else { panic!("a file begins") };
        assert!(!start.continues && !recording.needs_file());
    }
}

//! The command `gc-daemon replay`, which replays the decisions in a recording.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use clap::Parser;
use gc_replay::{Replay, Subject};
use gc_telemetry::lines::{End, FOREIGN_LINE_BYTES_MAX, read_line};

use crate::recording::{LINE_START, files_in};

/// Replay the decisions that `gc-daemon --record DIR` has recorded.
///
/// Each decision is made again from the recorded events and responses, and compared with the recorded decision. No
/// cluster is needed. To see what happened to one object, pass --uid or --name.
#[derive(Debug, Parser)]
#[command(name = "gc-daemon replay", bin_name = "gc-daemon replay", no_binary_name = true)]
pub struct Args {
    /// The directory with the recording.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Show each step for the object with this UID.
    #[arg(long, default_value = "", hide_default_value = true)]
    uid: String,
    /// Show each step for the objects with this name; also set --namespace, unless they are cluster-scoped.
    #[arg(long, default_value = "", hide_default_value = true, conflicts_with = "uid")]
    name: String,
    /// The namespace of --name.
    #[arg(long, default_value = "", hide_default_value = true, requires = "name")]
    namespace: String,
}

/// Replays the recording, and writes the steps and a summary to `out`.
///
/// # Errors
///
/// A one-line message if the recording cannot be read, or if a decision differs from the recorded one.
pub fn replay(args: Args, out: &mut impl Write) -> Result<(), String> {
    match replay_files(args, out) {
        // The output pipe is closed, as in `gc-daemon replay DIR | head -1`.
        Err(Error::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        replayed => replayed.map_err(|error| error.to_string()),
    }
}

fn replay_files(args: Args, out: &mut impl Write) -> Result<(), Error> {
    let Args { directory, uid, name, namespace } = args;
    let files = files_in(&directory).map_err(|error| Error::Directory(directory.clone(), error))?;
    let mut replay = Replay::about(Subject { uid, namespace, name });
    let mut line_count = 0;
    for path in &files {
        line_count += replay_file(path, &mut replay, out)?;
    }
    if line_count == 0 {
        return Err(Error::NoRecording(directory));
    }
    let Replay { decisions, differences, unknown, .. } = replay;
    let _ = writeln!(
        out,
        "{decisions} decisions repeated: {differences} differ, {unknown} cannot be compared, because the recording \
         began later"
    );
    if 0 < differences {
        return Err(Error::Differences(differences));
    }
    Ok(())
}

/// Replays one file, up to the place where a crash has cut it off. The next file begins with a snapshot, so it does not
/// need the lost lines. Returns the number of replayed lines.
fn replay_file(path: &Path, replay: &mut Replay, out: &mut impl Write) -> Result<usize, Error> {
    let cannot_read = |error| Error::Read(path.to_owned(), error);
    let mut reader = BufReader::new(File::open(path).map_err(cannot_read)?);
    let mut count = 0;
    while let Some((line, end)) = read_line(&mut reader, LINE_START).map_err(cannot_read)? {
        let number = count + 1;
        let is_last = reader.fill_buf().map_err(cannot_read)?.is_empty();
        let line = match (serde_json::from_slice(&line), end) {
            (_, End::Limit) => return Err(Error::LongLine(path.to_owned(), number)),
            (Ok(line), End::LineBreak | End::EndOfFile) => line,
            (Err(error), End::LineBreak | End::EndOfFile) if !(error.is_eof() && is_last) => {
                return Err(Error::Line(path.to_owned(), number, error));
            }
            _ => {
                let path = path.display();
                writeln!(out, "{path}: skipped from line {number}, which is cut off, as after a crash")
                    .map_err(Error::Output)?;
                break;
            }
        };
        for text in replay.apply(line) {
            writeln!(out, "{text}").map_err(Error::Output)?;
        }
        count = number;
    }
    Ok(count)
}

#[derive(Debug)]
enum Error {
    Directory(PathBuf, io::Error),
    NoRecording(PathBuf),
    Read(PathBuf, io::Error),
    Line(PathBuf, usize, serde_json::Error),
    LongLine(PathBuf, usize),
    Output(io::Error),
    Differences(usize),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const ADVICE: &str = "use the directory of --record";
        match self {
            Self::Directory(path, error) => {
                write!(f, "{}: {}", path.display(), gc_client::file_error(path, error, ADVICE))
            }
            Self::NoRecording(path) => write!(f, "{}: has no recording; {ADVICE}", path.display()),
            Self::Read(path, error) => write!(f, "{}: {error}", path.display()),
            Self::Line(path, number, error) if error.is_data() => {
                write!(f, "{}: line {number}: {error}; use the gc-daemon that recorded it", path.display())
            }
            Self::Line(path, number, error) => write!(
                f,
                "{}: line {number} is damaged: {error}; in a copy, remove it and the later lines",
                path.display()
            ),
            Self::LongLine(path, number) => write!(
                f,
                "{}: line {number} is not from a recording, and is longer than the limit of {} MiB; {ADVICE}",
                path.display(),
                FOREIGN_LINE_BYTES_MAX >> 20
            ),
            Self::Output(error) => write!(f, "cannot write the output: {error}"),
            Self::Differences(count) => write!(f, "{count} decisions differ from the recorded ones"),
        }
    }
}

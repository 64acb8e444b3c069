//! The command `gc-daemon replay`, which replays the decisions in a recording.

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::path::PathBuf;

use clap::Parser;
use gc_core::recording::{Replay, Subject};
use gc_telemetry::recording::files_in;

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
    replay_files(args, out).map_err(|error| error.to_string())
}

fn replay_files(args: Args, out: &mut impl Write) -> Result<(), Error> {
    let Args { directory, uid, name, namespace } = args;
    let cannot_read = |error| Error::Read(directory.clone(), error);
    let files = files_in(&directory).map_err(|error| Error::Directory(directory.clone(), error))?;
    if files.is_empty() {
        return Err(Error::NoRecording(directory));
    }
    let mut replay = Replay::about(Subject { uid, namespace, name });
    for path in &files {
        let lines = BufReader::new(File::open(path).map_err(cannot_read)?).split(b'\n');
        let mut lines = lines.zip(1_usize..).peekable();
        while let Some((line, number)) = lines.next() {
            let line = match serde_json::from_slice(&line.map_err(cannot_read)?) {
                Ok(line) => line,
                // Tolerate a truncated last line: gc-daemon may have been killed while writing it. Replay can continue,
                // because the next file starts with a snapshot.
                Err(error) if error.is_eof() && lines.peek().is_none() => break,
                Err(error) => return Err(Error::Line(path.clone(), number, error)),
            };
            if replay.apply(line).iter().try_for_each(|text| writeln!(out, "{text}")).is_err() {
                // The output pipe is closed, as in `gc-daemon replay DIR | head -1`.
                return Ok(());
            }
        }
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

#[derive(Debug)]
enum Error {
    Directory(PathBuf, io::Error),
    NoRecording(PathBuf),
    Read(PathBuf, io::Error),
    Line(PathBuf, usize, serde_json::Error),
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
            Self::Line(path, number, error) => {
                write!(f, "{}: line {number}: {error}; use the gc-daemon that recorded it", path.display())
            }
            Self::Differences(count) => write!(f, "{count} decisions differ from the recorded ones"),
        }
    }
}

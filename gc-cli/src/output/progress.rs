//! A one-line progress indicator for long scans.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// The minimum interval between redraws.
const INTERVAL: Duration = Duration::from_millis(200);
/// The progress line is padded with spaces to this width, so that it overwrites all of the previous text. The same
/// number of spaces clears the line.
const WIDTH: usize = 50;

/// Settings for the progress line of long scans.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The delay before the indicator appears, so that fast commands show none.
    pub after: Duration,
    /// Writes to the terminal.
    pub write: fn(&str),
}

impl Progress {
    /// Shows how many resources have had their past read, at once. The line is cleared after the last.
    pub(crate) fn show_past(self, done: usize, total: usize) {
        let text = if done < total {
            format!("Read the past of {done} of {total} resources")
        } else {
            String::new()
        };
        (self.write)(&format!("\r{text:WIDTH$}\r"));
    }
}

/// Tracks the progress of a batch of list requests. Dropping a `Scan` clears the progress line.
pub(crate) struct Scan {
    progress: Option<Progress>,
    lists: usize,
    lists_done: AtomicUsize,
    objects: AtomicUsize,
    line: Mutex<Line>,
}

struct Line {
    /// The earliest time of the next redraw.
    next: Instant,
    is_shown: bool,
}

impl Scan {
    /// `lists` is the number of list requests. The indicator appears once [`Progress::after`] has passed since
    /// `started`, the start time of the command.
    pub(crate) fn new(progress: Option<Progress>, started: Instant, lists: usize) -> Scan {
        let after = progress.map_or(Duration::ZERO, |it| it.after);
        let line = Mutex::new(Line { next: started + after, is_shown: false });
        Scan { progress, lists, lists_done: AtomicUsize::new(0), objects: AtomicUsize::new(0), line }
    }

    pub(crate) fn add_object(&self) {
        self.objects.fetch_add(1, Ordering::Relaxed);
        self.show();
    }

    pub(crate) fn finish_list(&self) {
        self.lists_done.fetch_add(1, Ordering::Relaxed);
        self.show();
    }

    fn show(&self) {
        let Some(progress) = self.progress else { return };
        // Skip the redraw if another thread is drawing.
        let Ok(mut line) = self.line.try_lock() else { return };
        let now = Instant::now();
        if line.next <= now {
            *line = Line { next: now + INTERVAL, is_shown: true };
            let [done, objects] = [&self.lists_done, &self.objects].map(|it| it.load(Ordering::Relaxed));
            let text = format!("Listed {done} of {} resources, {objects} objects", self.lists);
            (progress.write)(&format!("\r{text:WIDTH$}"));
        }
    }
}

impl Drop for Scan {
    fn drop(&mut self) {
        let is_shown = self.line.get_mut().is_ok_and(|line| line.is_shown);
        if let Some(progress) = self.progress.filter(|_| is_shown) {
            (progress.write)(&format!("\r{:WIDTH$}\r", ""));
        }
    }
}

//! The line that a terminal shows while a command has nothing to print.

use std::io::{self, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::RequestCounts;
use gc_threads::lock;

/// The minimum interval between redraws.
const INTERVAL: Duration = Duration::from_millis(200);
/// The count of requests replaces a more specific text that is this old.
const TEXT_AGE_MAX: Duration = Duration::from_secs(1);
/// The progress line is padded with spaces to this width, so that it overwrites all of the previous text. The same
/// number of spaces clears the line.
const WIDTH: usize = 50;

/// Settings for the progress line.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// How long a command prints nothing before the line appears, so that fast commands show none.
    pub after: Duration,
    /// Writes to the terminal.
    pub write: fn(&str),
}

/// The progress line of one command. Clones share it. The default shows nothing.
#[derive(Clone, Default)]
pub(crate) struct Indicator(Option<Arc<Mutex<Line>>>);

struct Line {
    settings: Progress,
    started: Instant,
    /// The earliest time of the next redraw. `None` if the line is turned off.
    next: Option<Instant>,
    is_shown: bool,
    /// When [`Indicator::show`] has last drawn a text.
    text_at: Option<Instant>,
    requests: RequestCounts,
    /// The number of requests at the last output.
    requests_at_output: u64,
}

impl Indicator {
    pub(crate) fn new(settings: Option<Progress>) -> Indicator {
        let started = Instant::now();
        Indicator(settings.map(|settings| {
            Arc::new(Mutex::new(Line {
                settings,
                started,
                next: started.checked_add(settings.after),
                is_shown: false,
                text_at: None,
                requests: RequestCounts::default(),
                requests_at_output: 0,
            }))
        }))
    }

    /// Runs a command. Whenever that shows no text of its own, the line has the number of its requests.
    pub(crate) fn during<T>(&self, command: impl FnOnce() -> T) -> T {
        let result = thread::scope(|threads| {
            let (_running, ended) = mpsc::channel::<()>();
            if self.0.is_some() {
                // The command works without this thread too.
                let _ = thread::Builder::new().name("progress".into()).spawn_scoped(threads, move || {
                    while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                        self.with(Line::show_requests);
                    }
                });
            }
            command()
        });
        self.with(Line::clear);
        result
    }

    pub(crate) fn count(&self, requests: RequestCounts) {
        self.with(|line| line.requests = requests);
    }

    /// Shows a text, if it is time for a redraw.
    pub(crate) fn show(&self, text: impl FnOnce() -> String) {
        self.with(|line| {
            if line.is_due() {
                line.draw(&text());
                line.text_at = Some(Instant::now());
            }
        });
    }

    pub(crate) fn turn_off(&self) {
        self.with(|line| {
            line.clear();
            line.next = None;
        });
    }

    /// Wraps an output of the command, so that the line is cleared before each write.
    pub(crate) fn around<'a>(&self, output: &'a mut dyn Write) -> impl Write + use<'a> {
        Output { output, indicator: self.clone() }
    }

    fn with(&self, change: impl FnOnce(&mut Line)) {
        if let Some(line) = &self.0 {
            change(&mut lock(line));
        }
    }
}

impl Line {
    fn is_due(&self) -> bool {
        self.next.is_some_and(|next| next <= Instant::now())
    }

    /// Without a request since the last output, a question or an exec plugin may be waiting for the user.
    fn show_requests(&mut self) {
        let requests = self.requests.begun();
        let has_text = self.text_at.is_some_and(|at| at.elapsed() < TEXT_AGE_MAX);
        if self.is_due() && !has_text && self.requests_at_output < requests {
            self.draw(&format!("Working for {} s; requests: {requests}", self.started.elapsed().as_secs()));
        }
    }

    fn draw(&mut self, text: &str) {
        (self.settings.write)(&format!("\r{text:WIDTH$}\r"));
        self.is_shown = true;
        self.next = Some(Instant::now() + INTERVAL);
    }

    fn clear(&mut self) {
        if std::mem::take(&mut self.is_shown) {
            (self.settings.write)(&format!("\r{:WIDTH$}\r", ""));
        }
    }

    fn make_way(&mut self) {
        self.clear();
        self.next = self.next.and(Instant::now().checked_add(self.settings.after));
        self.requests_at_output = self.requests.begun();
    }
}

struct Output<'a> {
    output: &'a mut dyn Write,
    indicator: Indicator,
}

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.indicator.with(Line::make_way);
        self.output.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// Tracks the progress of a batch of list requests.
pub(crate) struct Scan<'a> {
    indicator: &'a Indicator,
    lists: usize,
    lists_done: AtomicUsize,
    objects: AtomicUsize,
}

impl Scan<'_> {
    /// `lists` is the number of list requests.
    pub(crate) fn new(indicator: &Indicator, lists: usize) -> Scan<'_> {
        Scan { indicator, lists, lists_done: AtomicUsize::new(0), objects: AtomicUsize::new(0) }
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
        self.indicator.show(|| {
            let [done, objects] = [&self.lists_done, &self.objects].map(|it| it.load(Ordering::Relaxed));
            format!("Listed {done} of {} resources, {objects} objects", self.lists)
        });
    }
}

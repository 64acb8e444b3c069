//! The one-line errors for invalid flags, and the output of `--help` and `--version`.

use std::ffi::OsString;
use std::io::Write as _;
use std::process::ExitCode;

use clap::CommandFactory;
use clap::error::{ContextKind, ErrorKind};

use super::defs::{Flags, long_names};

/// Flags of other programs, such as kubectl and kube-controller-manager, each with the closest gc-daemon flag. The
/// error for an unknown flag uses this table to suggest a replacement.
const OTHER_NAMES: [(&str, &str); 9] = [
    ("--enable-garbage-collector", "--controllers"),
    ("--health-probe-bind-address", "--metrics-bind-address"),
    ("--leader-election", "--leader-elect"),
    ("--log-level", "--v"),
    ("--master", "--kubeconfig"),
    ("--server", "--kubeconfig"),
    ("--verbose", "--v"),
    ("--workers", "--concurrent-gc-syncs"),
    ("--zap-log-level", "--v"),
];
/// An error message quotes at most this many characters of a flag's value.
const SHOWN_VALUE_MAX: usize = 80;
/// Error messages from clap are cut to this many characters, because they may quote a long value.
const SHOWN_LINE_MAX: usize = 400;

/// A text to print and an exit code, for `--help`, `--version` and invalid flags.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exit {
    /// The text, without a final newline. For invalid flags, it is one line.
    pub text: String,
    /// 0 for `--help` and `--version`, 2 for an invalid flag.
    pub code: u8,
}

impl Exit {
    /// Prints the text to standard output for code 0, otherwise to standard error. Returns the exit code for `main`.
    pub fn report(&self) -> ExitCode {
        // Ignore write errors: the reader may have exited, as in `gc-daemon --help | head -1`.
        let _ = match self.code {
            0 => writeln!(std::io::stdout(), "{}", self.text),
            _ => writeln!(std::io::stderr(), "{}", self.text),
        };
        ExitCode::from(self.code)
    }

    /// The text without the name of the program.
    pub(crate) fn problem(&self) -> &str {
        self.text.trim_start_matches("gc-daemon: ")
    }

    pub(super) fn bad_flag(what: &str) -> Exit {
        Exit { text: format!("gc-daemon: {what}"), code: 2 }
    }

    /// The error for a flag that does not begin with two hyphens. Examples are `-kubeconfig`, which Go's flag package
    /// accepts, and `–kubeconfig`, copied from a web page that replaces hyphens with dashes.
    pub(super) fn wrong_dash(error: &clap::Error, args: &[OsString]) -> Option<Exit> {
        if error.kind() != ErrorKind::UnknownArgument {
            return None;
        }
        let command = Flags::command();
        let flags: Vec<&str> = command.get_arguments().flat_map(long_names).collect();
        args.iter().skip(1).find_map(|arg| {
            let arg = arg.to_str()?;
            let rest = arg.trim_start_matches(['-', '–', '—']);
            let (dashes, name) = (arg.strip_suffix(rest)?, rest.split('=').next()?);
            let is_wrong = !matches!(dashes, "" | "--") && 1 < name.len() && flags.contains(&name);
            is_wrong.then(|| {
                Exit::bad_flag(&format!("{dashes}{name}: flags begin with two hyphens; write --{name}"))
            })
        })
    }

    /// Converts clap's multi-line error into one line: the flag, its value, the problem and the fix.
    pub(super) fn from_clap(error: &clap::Error) -> Exit {
        let context = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
        // Clap appends the value's placeholder to the flag, as in `--v <N>`. Keep only the flag.
        let argument = context(ContextKind::InvalidArg);
        let flag = argument.split([' ', '[']).next().unwrap_or_default();
        let cause = std::error::Error::source(error).map(ToString::to_string).unwrap_or_default();
        let value = shown(&context(ContextKind::InvalidValue));
        let problem = match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
                return Exit { text: error.to_string().trim_end().to_owned(), code: 0 };
            }
            ErrorKind::ValueValidation => format!("{flag} {value}: {cause}"),
            ErrorKind::InvalidValue => format!("{flag}: needs a value; see gc-daemon --help"),
            ErrorKind::UnknownArgument if argument.starts_with('-') => {
                let similar = context(ContextKind::SuggestedArg);
                let other = OTHER_NAMES.iter().find(|(name, _)| *name == argument).map(|(_, flag)| *flag);
                let advice = match other.or(similar.split(' ').next()) {
                    Some(similar) if similar.starts_with("--") => format!("did you mean {similar}?"),
                    _ => "see gc-daemon --help".to_owned(),
                };
                format!("{}: no such flag; {advice}", shown(&argument))
            }
            ErrorKind::ArgumentConflict => format!("{flag}: is set more than once; remove one"),
            ErrorKind::UnknownArgument => {
                let value = shown(&argument);
                let is_flag = Flags::command().get_opts().flat_map(long_names).any(|name| name == value);
                let advice = match value.as_str() {
                    "help" | "version" => format!("write --{value}"),
                    "why" | "tree" | "stuck" | "orphans" => {
                        format!("for this command, use kubectl gc {value}")
                    }
                    _ if is_flag => format!("write --{value}"),
                    _ if [".yaml", ".yml", "config", ".conf"].iter().any(|end| value.ends_with(end)) => {
                        format!("to use it as the kubeconfig, write --kubeconfig {value}")
                    }
                    _ => "see gc-daemon --help".to_owned(),
                };
                format!("{value}: flags begin with two hyphens; {advice}")
            }
            ErrorKind::InvalidUtf8 => "an argument is not valid UTF-8; use other characters".to_owned(),
            ErrorKind::TooManyValues => format!("{flag} {value}: {flag} takes no value"),
            _ => {
                let text = error.to_string();
                let first = text.lines().next().unwrap_or_default().trim_start_matches("error: ");
                // Clap's message may contain an argument with control characters.
                let printable = |c: char| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c };
                first.chars().take(SHOWN_LINE_MAX).map(printable).collect()
            }
        };
        Exit::bad_flag(&problem)
    }
}

/// Shortens a value for an error message. Quotes the value if it is empty, or has whitespace or control characters.
fn shown(value: &str) -> String {
    let plain = !value.is_empty() && value.chars().all(|c| !c.is_whitespace() && !c.is_control());
    let short: String = value.chars().take(SHOWN_VALUE_MAX).collect();
    let cut = if short.len() < value.len() { "…" } else { "" };
    if plain { format!("{short}{cut}") } else { format!("{short:?}{cut}") }
}

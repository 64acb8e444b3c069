//! Fuzz tests for everything that parses untrusted input.
//!
//! A [`Target`] describes a parser, and a property that must hold for *any* input ([`Target::check`]). No instrumented
//! build is needed: the fuzzer starts with valid inputs (recorded responses and encoded objects) and mutates them. It
//! keeps every input with a new outcome, and mutates that further. `cargo test` runs a few hundred cases of each
//! target. Use `cargo xtask fuzz` for longer runs.
//!
//! A failure report contains the target, the property, the error, the minimized failing input, and the command
//! that runs this input again.

mod dice;
mod documents;
mod fields;
mod http;
mod malformed;
mod mutate;
mod run;
mod secrets;
mod wire;

use dice::ByteSource;
pub use run::{Measure, Plan, check};

/// A parser, and the property that is tested.
#[derive(Clone, Copy)]
pub struct Target {
    /// The name that selects this target in `cargo xtask fuzz --target`.
    pub name: &'static str,
    /// The property that must hold for all inputs, in one line.
    pub promise: &'static str,
    /// Valid inputs to start from.
    pub corpus: fn() -> Vec<Vec<u8>>,
    /// Byte strings that mean something to the parser, such as JSON keys and brackets. Mutations insert them into
    /// inputs.
    pub words: &'static [&'static [u8]],
    /// The memory limit for one call of `check`.
    pub memory: Memory,
    /// Checks the property for one input. `Ok` describes the outcome in a few words, without details that differ
    /// between similar inputs. If the outcome is new, the fuzzer adds the input to the corpus.
    pub check: fn(&[u8]) -> Result<String, String>,
}

/// A limit on the peak memory of one call of [`Target::check`]. It covers the memory of both the parser and the test
/// code.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    /// The number of bytes allowed for an input of any size.
    pub fixed_bytes: u64,
    /// The number of additional bytes allowed for each byte of the input.
    pub per_input_byte: u64,
}

impl Memory {
    /// Returns the memory limit for `input`, in bytes.
    pub fn for_input(self, input: &[u8]) -> u64 {
        self.fixed_bytes + self.per_input_byte * input.len() as u64
    }
}

/// All targets of this package. gc-daemon and gc-serve have their own in src/fuzz.rs.
pub const TARGETS: &[Target] = &[
    wire::LIST,
    wire::WATCH,
    wire::OBJECT,
    wire::SAME_IN_BOTH,
    malformed::MALFORMED,
    fields::FIELDS,
    documents::STATUS,
    documents::DISCOVERY,
    secrets::KUBECONFIG,
    secrets::PEM,
    http::ANSWER,
];

/// Removes digits and quoted text from an error message. The fuzzer then treats errors that differ only in these
/// details as the same outcome.
pub fn outline(message: &str) -> String {
    let mut outline = String::new();
    let mut quote = None;
    for c in message.chars() {
        match quote {
            Some(open) if open == c => quote = None,
            Some(_) => {}
            None if c == '"' || c == '`' => quote = Some(c),
            None if c.is_ascii_digit() => {}
            None => outline.push(c),
        }
    }
    outline.truncate(outline.floor_char_boundary(200));
    outline
}

/// Like `assert!`, but returns the message as an error instead of panicking.
///
/// # Errors
///
/// If `holds` is false.
pub fn ensure(holds: bool, message: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(message()) }
}

/// Checks that a message is a single line and safe to log.
///
/// # Errors
///
/// If the message contains a control character.
pub fn ensure_one_line(message: &str) -> Result<(), String> {
    ensure(!message.chars().any(char::is_control), || {
        format!("a message of more than one clean line: {message:?}")
    })
}

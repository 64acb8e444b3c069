//! Reads the directives in `RUST_LOG`.
//!
//! The syntax is that of `env_logger`. Its parser, env_filter, accepts a misspelled level as the name of a module, and
//! does not show the directives, so no warning could name one that has no effect.

use std::fmt;

use env_logger::Builder;
use log::LevelFilter;

use super::targets::{OWN_PREFIX, shown_target};

/// A part of `RUST_LOG` that has no effect.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Ignored<'a> {
    /// The text after `=` is not a level.
    Level { directive: &'a str },
    /// The directive asks for the details of another library or program.
    Target { directive: &'a str },
    /// The text after the first `/` has another one.
    Text { text: &'a str },
}

impl fmt::Display for Ignored<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const LEVELS: &str = "off, error, warn, info, debug or trace";
        match self {
            Ignored::Level { directive } => {
                write!(f, "RUST_LOG: {directive:?} is ignored: the level must be {LEVELS}")
            }
            Ignored::Target { directive } => write!(
                f,
                "RUST_LOG: {directive:?} is ignored: write a level ({LEVELS}), gc_daemon=LEVEL or gc_client=LEVEL; \
                 other libraries log only warnings and errors, because their details can contain tokens"
            ),
            Ignored::Text { text } => {
                write!(f, "RUST_LOG: the text filter {text:?} is ignored: it must not contain a /")
            }
        }
    }
}

/// Adds the valid directives in `value` to `builder`, and returns the others.
pub(super) fn apply<'a>(value: &'a str, builder: &mut Builder) -> Vec<Ignored<'a>> {
    let (directives, text) = value.split_once('/').unwrap_or((value, ""));
    let mut ignored = Vec::new();
    for directive in directives.split(',').map(str::trim).filter(|it| !it.is_empty()) {
        match parse(directive) {
            Ok((target, level)) => _ = builder.filter(target.map(shown_target).as_deref(), level),
            Err(why) => ignored.push(why),
        }
    }
    if text.contains('/') {
        ignored.push(Ignored::Text { text });
    } else if !text.is_empty() {
        builder.parse_filters(&format!("/{text}"));
    }
    ignored
}

/// Parses `LEVEL`, `TARGET` or `TARGET=LEVEL`.
fn parse(directive: &str) -> Result<(Option<&str>, LevelFilter), Ignored<'_>> {
    if let Ok(level) = directive.parse() {
        return Ok((None, level));
    }
    let (target, level) = directive.split_once('=').unwrap_or((directive, ""));
    let level = match level.trim() {
        "" => LevelFilter::Trace,
        level => level.parse().map_err(|_| Ignored::Level { directive })?,
    };
    let target = target.trim();
    let is_own = target.starts_with(OWN_PREFIX) || OWN_PREFIX.starts_with(target);
    if !is_own && LevelFilter::Warn < level {
        return Err(Ignored::Target { directive });
    }
    Ok((Some(target), level))
}

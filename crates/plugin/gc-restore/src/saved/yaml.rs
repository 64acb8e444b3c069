//! Writes YAML that means the same in YAML 1.1, which kubectl reads, and in YAML 1.2.
//!
//! Libraries quote a string if their own parser would misread it. This module quotes every string that is not
//! certainly safe.

use serde_json::{Map, Value};

/// A longer key needs the explicit form, because parsers look at most 1,024 characters ahead for the colon.
const KEY_BYTES_MAX: usize = 1_000;
/// Words that some parser reads as a boolean, null or a number, in some mix of upper and lower case.
const RESERVED: [&str; 12] =
    ["y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan", "inf", "infinity"];

pub(crate) fn document(value: &Value) -> String {
    let mut out = String::from("---");
    write_value(value, 0, &mut out);
    out
}

/// Writes what follows `key:`, `-` or `---`, up to the end of its last line.
fn write_value(value: &Value, indent: usize, out: &mut String) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            out.push('\n');
            pad(indent, out);
            write_fields(fields, indent, out);
        }
        Value::Array(items) if !items.is_empty() => {
            out.push('\n');
            for item in items {
                pad(indent, out);
                out.push('-');
                match item.as_object().filter(|fields| !fields.is_empty()) {
                    Some(fields) => {
                        out.push(' ');
                        write_fields(fields, indent + 2, out);
                    }
                    None => write_value(item, indent + 2, out),
                }
            }
        }
        Value::String(text) if 0 < indent && fits_block(text) => {
            out.push_str(if text.ends_with('\n') { " |\n" } else { " |-\n" });
            for line in text.lines() {
                pad(if line.is_empty() { 0 } else { indent }, out);
                out.extend([line, "\n"]);
            }
        }
        Value::String(text) => out.extend([" ", &scalar(text), "\n"]),
        other => out.extend([" ", &other.to_string(), "\n"]),
    }
}

/// The first line is already indented.
fn write_fields(fields: &Map<String, Value>, indent: usize, out: &mut String) {
    for (index, (key, value)) in fields.iter().enumerate() {
        pad(if index == 0 { 0 } else { indent }, out);
        let key = scalar(key);
        if KEY_BYTES_MAX < key.len() {
            out.extend(["? ", &key, "\n"]);
            pad(indent, out);
        } else {
            out.push_str(&key);
        }
        out.push(':');
        write_value(value, indent + 2, out);
    }
}

fn pad(indent: usize, out: &mut String) {
    out.extend(std::iter::repeat_n(' ', indent));
}

/// Whether a literal block keeps `text` as it is, also in an editor that removes spaces at the ends of lines.
fn fits_block(text: &str) -> bool {
    text.contains('\n')
        && !text.starts_with(char::is_whitespace)
        && !text.ends_with("\n\n")
        && text.split('\n').all(|line| !line.ends_with(' ') && line.chars().all(is_printable))
}

/// YAML 1.1 treats U+2028 and U+2029 as line breaks, and forbids U+FFFE and U+FFFF.
fn is_printable(character: char) -> bool {
    !character.is_control()
        && !matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte))
        && !RESERVED.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain {
        return text.to_owned();
    }
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            _ if is_printable(character) => quoted.push(character),
            _ => quoted.push_str(&format!("\\u{:04x}", u32::from(character))),
        }
    }
    quoted + "\""
}

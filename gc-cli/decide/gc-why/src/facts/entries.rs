//! Joins the lines of one entry of a log. Often one line names the object, and another one has the error.

use gc_api::json::parse_time;

/// The number of lines that are appended to the first one.
const APPENDED_MAX: usize = 4;

/// Appends each line that continues an entry to the entry's first line, and drops the frames of stack traces.
pub(super) fn join(lines: &[String]) -> Vec<String> {
    let lines: Vec<String> = lines.iter().map(|it| without_colors(it)).collect();
    let mut entries: Vec<String> = Vec::new();
    // klog writes a value with several lines between `err=<` and ` >`.
    let (mut appended, mut value): (usize, Option<Vec<&str>>) = (0, None);
    for line in &lines {
        let text = line
            .split_once(' ')
            .filter(|(time, _)| parse_time(time).is_some())
            .map_or(line.as_str(), |it| it.1);
        match (entries.last_mut(), &mut value) {
            (Some(entry), Some(parts)) if text.starts_with(" >") => {
                entry.pop();
                *entry += &serde_json::Value::from(parts.join(" ")).to_string();
                *entry += &text[" >".len()..];
                value = entry.ends_with("=<").then(Vec::new);
            }
            (Some(_), Some(parts)) if text.starts_with('\t') => {
                parts.extend((parts.len() < APPENDED_MAX).then_some(text.trim()));
            }
            (Some(_), None) if is_frame(text) => {}
            (Some(entry), None) if is_exception(text) || text.starts_with("\t* ") => {
                appended += 1;
                if appended <= APPENDED_MAX {
                    *entry += &format!(" {}", text.trim());
                }
            }
            _ => {
                (appended, value) = (0, text.ends_with("=<").then(Vec::new));
                entries.push(line.clone());
            }
        }
    }
    entries
}

fn without_colors(line: &str) -> String {
    let mut parts = line.split("\u{1b}[");
    let first = parts.next().unwrap_or_default();
    let rest = parts.map(|it| {
        it.trim_start_matches(|it: char| it.is_ascii_digit() || it == ';').strip_prefix('m').unwrap_or(it)
    });
    std::iter::once(first).chain(rest).collect()
}

/// A frame of Java, Python or Go, or the source code that Python prints below one.
fn is_frame(text: &str) -> bool {
    let bare = text.trim_start();
    let is_indented = bare.len() < text.len();
    let is_function = !text.contains(' ') && text.contains('/') && text.contains('.');
    (is_indented
        && (["at ", "File \"", "... ", "/"].iter().any(|it| bare.starts_with(it))
            || text.starts_with("    ")))
        || is_function
        || text.starts_with("Traceback (")
}

/// For example `java.io.IOException: closed`, or `KeyError: 'id'`.
fn is_exception(text: &str) -> bool {
    let class = text.trim_prefix("Caused by: ").split(": ").next().unwrap_or_default();
    !class.contains(' ') && ["Exception", "Error"].iter().any(|it| class.ends_with(it) && class != *it)
}

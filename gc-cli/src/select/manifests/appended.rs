//! Finds YAML documents that follow each other without `---`, as after `kubectl get -o yaml >> FILE`. A YAML parser takes
//! them for one document, in which the last object replaces the others.

use std::collections::BTreeSet;

/// A key at the top level of a document.
struct TopKey<'a> {
    name: &'a str,
    /// Where its line begins, in bytes and in lines.
    offset: usize,
    line: usize,
}

/// Splits `text`, which begins at the line `first_line`, into its documents, each with the number of its first line.
///
/// kubectl sorts the keys, so a document begins where the order begins again. In other files, nobody can tell to which
/// object a key belongs. The error is then the line with the first repeated key.
pub(super) fn split(first_line: usize, text: &str) -> Result<Vec<(usize, &str)>, usize> {
    let (mut parts, mut line, mut start) = (Vec::new(), first_line, 0);
    for keys in top_keys(first_line, text) {
        let count = |keys: &[TopKey<'_>], name: &str| keys.iter().filter(|it| it.name == name).count();
        let is_repeated = |name| 1 < count(&keys, name);
        if !(is_repeated("items")
            || is_repeated("kind") && (is_repeated("metadata") || count(&keys, "items") == 1))
        {
            continue;
        }
        let documents = || keys.chunk_by(|first, second| first.name < second.name);
        if !documents().all(|it| ["apiVersion", "kind", "metadata"].iter().all(|name| count(it, name) == 1)) {
            let mut seen = BTreeSet::new();
            return Err(keys.iter().find(|it| !seen.insert(it.name)).map_or(first_line, |it| it.line));
        }
        for next in documents().skip(1).filter_map(<[_]>::first) {
            parts.push((line, &text[start..next.offset]));
            (line, start) = (next.line, next.offset);
        }
    }
    parts.push((line, &text[start..]));
    Ok(parts)
}

/// The keys of each document that a YAML parser sees in `text`.
fn top_keys(first_line: usize, text: &str) -> Vec<Vec<TopKey<'_>>> {
    let (mut documents, mut keys, mut offset) = (Vec::new(), Vec::new(), 0);
    for (line, content) in (first_line..).zip(text.split_inclusive('\n')) {
        let bare = content.trim_start_matches('\u{feff}');
        let rest = bare.trim_start_matches(|letter: char| letter.is_ascii_alphanumeric() || letter == '_');
        let is_key =
            rest.strip_prefix(':').is_some_and(|it| it.is_empty() || it.starts_with(char::is_whitespace));
        if bare.starts_with("---") || bare.starts_with("...") {
            documents.push(std::mem::take(&mut keys));
        } else if let Some(name) = bare.strip_suffix(rest).filter(|name| is_key && !name.is_empty()) {
            keys.push(TopKey { name, offset, line });
        }
        offset += content.len();
    }
    documents.push(keys);
    documents
}

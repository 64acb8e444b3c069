//! Checks that links, file names and names of Rust items in the documentation, and the pages that code and manifests name, exist.
//! Also checks the quoting of its commands.

use std::fs;
use std::path::{Path, PathBuf};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// The path and the contents of every text file in the repository.
fn text_files() -> Vec<(PathBuf, String)> {
    let mut files = Vec::new();
    let mut folders = vec![root().to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_hidden = name.starts_with('.') && ![".cargo", ".ci", ".github"].contains(&name.as_str());
            if is_hidden || ["target", "node_modules"].contains(&name.as_str()) {
                continue;
            }
            if entry.file_type().unwrap().is_dir() {
                folders.push(entry.path());
            } else if let Ok(text) = fs::read_to_string(entry.path()) {
                files.push((entry.path(), text));
            }
        }
    }
    files
}

fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

/// The lines of a page that are outside of code blocks.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// The anchors that GitHub creates for the headings of a page.
fn anchors(page: &str) -> impl Iterator<Item = String> {
    prose(page).filter(|line| line.starts_with('#')).map(|heading| {
        let title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|&c| c.is_alphanumeric() || c == '-' || c == '_').collect()
    })
}

/// The targets of the links in a page, except for URLs and rustdoc's links to Rust items.
fn relative_links(page: &str) -> impl Iterator<Item = &str> {
    let text = prose(page).flat_map(|line| line.split('`').step_by(2));
    let targets = text.flat_map(|text| text.split("](").skip(1)).filter_map(|rest| rest.split(')').next());
    targets.filter(|target| !target.contains(':'))
}

/// The paths of pages in `docs` that a text names, with their anchors.
fn named_pages(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices("docs/").filter_map(|(start, _)| {
        let path = text[start..].split(|c: char| !c.is_alphanumeric() && !"/.-_#".contains(c)).next()?;
        let path = path.trim_end_matches('.');
        is_markdown(Path::new(path.split('#').next()?)).then_some(path)
    })
}

/// Whether `link` names an existing file and, if it has an anchor, a heading in that file.
fn resolves(link: &str, folder: &Path, own_page: &Path) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { own_page.to_owned() } else { folder.join(file) };
    if anchor.is_empty() {
        return target.exists();
    }
    fs::read_to_string(target).is_ok_and(|page| anchors(&page).any(|it| it == anchor))
}

#[test]
fn links_and_named_pages_exist() {
    let (mut checked, mut broken) = (0, Vec::new());
    for (path, text) in text_files() {
        let mut links: Vec<_> = named_pages(&text).map(|link| (link, root())).collect();
        if is_markdown(&path) {
            links.extend(relative_links(&text).map(|link| (link, path.parent().unwrap())));
        }
        checked += links.len();
        let missing = links.into_iter().filter(|(link, folder)| !resolves(link, folder, &path));
        broken.extend(missing.map(|(link, _)| format!("{}: {link}", path.display())));
    }
    assert!(100 < checked, "only {checked} links were found");
    assert!(broken.is_empty(), "these links lead nowhere: {broken:#?}");
}

#[test]
fn missing_files_and_anchors_are_noticed() {
    let page = "[a](README.md#gc-daemon) [b](#none) `[c](code)` [`d`](none.md) [e](https://example.com)";
    let readme = root().join("README.md");
    let results: Vec<_> = relative_links(page).map(|link| (link, resolves(link, root(), &readme))).collect();
    assert_eq!(results, [("README.md#gc-daemon", true), ("#none", false), ("none.md", false)]);
}

/// The names of source files and pages that a page has in backticks, such as `decide/mod.rs`.
fn quoted_files(page: &str) -> impl Iterator<Item = &str> {
    let quoted = prose(page).flat_map(|line| line.split('`').skip(1).step_by(2));
    quoted.filter(|text| {
        let is_path = text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
        let extension = Path::new(text).extension().and_then(|extension| extension.to_str());
        is_path && matches!(extension, Some("rs" | "md" | "js" | "sh" | "tsv"))
    })
}

#[test]
fn file_names_in_backticks_exist() {
    let files = text_files();
    let mut checked = 0;
    let mut missing = Vec::new();
    for (path, page) in files.iter().filter(|(path, _)| is_markdown(path)) {
        for name in quoted_files(page) {
            checked += 1;
            // A page can leave out the folders that its context makes clear.
            if !files.iter().any(|(file, _)| file.ends_with(name.trim_start_matches("../"))) {
                missing.push(format!("{}: {name}", path.display()));
            }
        }
    }
    assert!(50 < checked, "only {checked} names were found");
    assert!(missing.is_empty(), "there are no such files: {missing:#?}");
}

/// Whether `text` contains `words`, and not only as a part of a longer identifier.
fn has_words(text: &str, words: &str) -> bool {
    let is_inside = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(words)
        .any(|(at, _)| !text[..at].ends_with(is_inside) && !text[at + words.len()..].starts_with(is_inside))
}

/// Whether a source file defines `item` in `parent`, which is a type or a module.
fn defines(path: &Path, source: &str, parent: &str, item: &str) -> bool {
    let declares = |text: &str, keywords: &[&str]| {
        keywords.iter().any(|keyword| has_words(text, &format!("{keyword} {item}")))
    };
    if parent.starts_with(char::is_lowercase) {
        let is_module = path.with_extension("").iter().any(|part| part == parent);
        return is_module && declares(source, &["fn", "struct", "enum", "const"]);
    }
    // rustfmt ends each top-level item with a brace in the first column.
    source.split("\n}\n").any(|block| {
        let is_head = |line: &&str| !line.starts_with([' ', '/']) && line.ends_with('{');
        let head = block.lines().rfind(is_head).unwrap_or_default();
        let is_variant = head.contains("enum ") && has_words(block, item);
        has_words(head, parent) && (is_variant || declares(block, &["fn", "const"]))
    })
}

#[test]
fn pages_for_auditors_name_existing_items() {
    let mut sources = text_files();
    sources.retain(|(path, _)| path.extension().is_some_and(|extension| extension == "rs"));
    let mut missing = Vec::new();
    for page in ["docs/dev/hazards.md", "docs/dev/assumptions.md"] {
        let text = fs::read_to_string(root().join(page)).unwrap();
        // The architecture test checks the names of mistakes, which are not Rust items.
        for name in text.split('`').skip(1).step_by(2).filter(|name| !name.starts_with("Mistake::")) {
            let mut parts = name.rsplit("::");
            let (Some(item), Some(parent)) = (parts.next(), parts.next()) else { continue };
            if !sources.iter().any(|(path, source)| defines(path, source, parent, item)) {
                missing.push(format!("{page}: {name}"));
            }
        }
    }
    assert!(missing.is_empty(), "the code has no such items: {missing:#?}");
}

/// An interactive zsh passes a comment as arguments, and cmd and Windows PowerShell break a patch in JSON.
#[test]
fn commands_can_be_pasted_into_other_shells() {
    for (path, page) in text_files().iter().filter(|(path, _)| is_markdown(path)) {
        for command in page.lines().filter_map(|line| line.trim_start().strip_prefix("$ ")) {
            assert!(!command.contains(" # ") && !command.contains(" -p '"), "{}: {command}", path.display());
        }
    }
}

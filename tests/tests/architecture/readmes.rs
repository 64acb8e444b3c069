//! The examples in the READMEs of libraries compile when a user pastes them.

use crate::tree::{Crate, crates, read, root};

/// Each library with the attributes and the code of one Rust example in its README.
fn examples() -> Vec<(String, String, String)> {
    let mut found = Vec::new();
    for Crate { folder, .. } in crates() {
        if !root().join(&folder).join("src/lib.rs").exists() {
            continue;
        }
        for rest in read(format!("{folder}/README.md")).split("\n```rust").skip(1) {
            let (attributes, code) = rest.split_once("\n```").unwrap().0.split_once('\n').unwrap();
            found.push((folder.clone(), attributes.to_owned(), code.to_owned()));
        }
    }
    assert!(20 < found.len(), "the examples are not where this test looks for them");
    found
}

/// rustdoc compiles such a line without its `#`, but the README shows it.
#[test]
fn examples_have_no_hidden_lines() {
    for (folder, _, code) in examples() {
        let hidden = code.lines().map(str::trim).find(|line| *line == "#" || line.starts_with("# "));
        assert_eq!(hidden, None, "{folder}/README.md: write the example as a function instead");
    }
}

#[test]
fn ci_compiles_every_example() {
    let script = read(".ci/kube-examples");
    let outside = script.lines().find_map(|line| line.strip_prefix("crates=(")).expect("a list of crates");
    assert!(read("xtask/src/steps/slow.rs").contains("\".ci/kube-examples\""));
    for (folder, attributes, _) in examples() {
        let is_compiled = match attributes.as_str() {
            "" | ",no_run" => read(format!("{folder}/src/lib.rs")).contains("include_str!(\"../README.md\")"),
            ",ignore" => outside.split([' ', ')']).any(|it| it == folder),
            _ => false,
        };
        assert!(
            is_compiled,
            "neither rustdoc nor .ci/kube-examples compiles an example of {folder}/README.md"
        );
    }
}

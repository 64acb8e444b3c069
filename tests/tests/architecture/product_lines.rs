//! Separates the code of the product from the tests in the same file.

/// A line without its comment.
pub struct Line<'a> {
    pub number: usize,
    pub code: &'a str,
}

/// The lines of a formatted Rust file, except those inside `#[cfg(test)] mod NAME { … }`.
pub fn product_lines(source: &str) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    let mut previous = "";
    let mut is_in_tests = false;
    for (index, text) in source.lines().enumerate() {
        if previous == "#[cfg(test)]" && text.contains("mod ") && text.ends_with('{') {
            is_in_tests = true;
        }
        if !is_in_tests {
            lines.push(Line { number: index + 1, code: text.split("//").next().unwrap() });
        }
        // rustfmt ends each top-level item with a brace in the first column.
        if text == "}" {
            is_in_tests = false;
        }
        previous = text;
    }
    lines
}

#[test]
fn code_after_tests_is_checked() {
    let source = "#[cfg(test)]\nmod a;\nfn before() {}\n#[cfg(test)]\nmod b {\n    fn test() {\n    }\n}\nfn after() {}";
    let numbers: Vec<usize> = product_lines(source).iter().map(|line| line.number).collect();
    assert_eq!(numbers, [1, 2, 3, 4, 9]);
}

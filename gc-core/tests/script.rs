//! Helpers for snapshot tests that are written as scripts or tables.

use expect_test::Expect;

/// Runs a script that is also its own snapshot: each line is followed by its output, prefixed with `>`.
/// `UPDATE_EXPECT=1 cargo test` updates the output.
#[track_caller]
pub(crate) fn check(script: &Expect, mut run: impl FnMut(&str) -> String) {
    let mut transcript = String::new();
    let lines = script.data().lines().map(str::trim);
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('>')) {
        transcript += &format!("{line}\n");
        if !line.starts_with("//") {
            for printed in run(line).lines() {
                transcript += if printed.is_empty() { ">" } else { "> " };
                transcript += &format!("{printed}\n");
            }
        }
    }
    script.assert_eq(&transcript);
}

/// Checks a snapshot table whose rows have the form `input: result`.
#[track_caller]
pub(crate) fn check_table(table: &Expect, mut result: impl FnMut(&str) -> String) {
    let rows = table.data().lines().map(str::trim).filter(|row| !row.is_empty());
    let inputs = rows.map(|row| row.split(": ").next().unwrap_or(row));
    table.assert_eq(&inputs.map(|input| format!("{input}: {}\n", result(input))).collect::<String>());
}

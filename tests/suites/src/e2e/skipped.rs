//! Collects the tests that cannot run, and prints them by their reason.

use std::collections::BTreeMap;
use std::fmt;

/// The names of skipped tests, by what they need.
#[derive(Default)]
pub struct Skipped(BTreeMap<String, Vec<&'static str>>);

impl Skipped {
    /// Records the test if it has an unmet need. Returns whether it has one.
    pub fn add(&mut self, name: &'static str, need: Option<String>) -> bool {
        need.map(|need| self.0.entry(need).or_default().push(name)).is_some()
    }
}

/// One line for each need, and one with the total. Empty if no test is skipped.
impl fmt::Display for Skipped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (need, names) in &self.0 {
            let subject = if names.len() == 1 { "it" } else { "each" };
            writeln!(f, "SKIPPED {}: {subject} needs {need}", names.join(", "))?;
        }
        match self.0.values().map(Vec::len).sum::<usize>() {
            0 => Ok(()),
            count => writeln!(f, "{count} skipped"),
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn each_reason_gets_one_line() {
        let mut skipped = Skipped::default();
        assert!(!skipped.add("runs", None));
        assert_eq!(skipped.to_string(), "");
        for (name, need) in [("a", "kubectl"), ("b", "helm"), ("c", "kubectl")] {
            assert!(skipped.add(name, Some(need.into())));
        }
        expect![[r"
            SKIPPED b: it needs helm
            SKIPPED a, c: each needs kubectl
            3 skipped
        "]]
        .assert_eq(&skipped.to_string());
    }
}

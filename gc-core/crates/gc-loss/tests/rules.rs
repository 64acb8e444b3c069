//! The table of rules.

use std::collections::BTreeSet;

use gc_loss::{FINALIZERS, Rule};
use serde_json::Value;

#[test]
fn each_row_is_read_once() {
    let rows: Vec<Vec<&str>> = FINALIZERS.lines().skip(1).map(|line| line.split('\t').collect()).collect();
    assert!(rows.iter().all(|row| row.len() == 15 || row.len() == 7 && !row[2].is_empty()));
    assert_eq!(rows.iter().map(|row| &row[..2]).collect::<BTreeSet<_>>().len(), rows.len());
    assert_eq!(Rule::all().count(), rows.iter().filter(|row| !row[2].is_empty()).count());
}

#[test]
fn patch_that_keeps_meets_the_condition() {
    for rule in Rule::all().filter(|rule| !rule.keep.is_empty()) {
        let patch: Value = serde_json::from_str(rule.keep).unwrap();
        assert!(rule.unless.holds(&patch), "{rule:?}");
    }
}

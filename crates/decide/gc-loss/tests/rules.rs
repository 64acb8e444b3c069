//! The table of rules.

use std::collections::BTreeSet;

use gc_loss::Rule;
use serde_json::Value;

const TABLE: &str = include_str!("../src/rules.tsv");

#[test]
fn each_row_is_read_once() {
    assert!(TABLE.lines().all(|line| line.split('\t').count() == 7));
    let keys: BTreeSet<_> = Rule::all().map(|rule| (rule.finalizer, rule.kind)).collect();
    assert_eq!(keys.len(), TABLE.lines().count() - 1);
}

#[test]
fn patch_that_keeps_meets_the_condition() {
    for rule in Rule::all().filter(|rule| !rule.keep.is_empty()) {
        let patch: Value = serde_json::from_str(rule.keep).unwrap();
        assert!(rule.unless.holds(&patch), "{rule:?}");
    }
}

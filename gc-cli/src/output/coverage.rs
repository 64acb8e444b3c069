//! What the output has to know about the source of an answer: a cluster, or a snapshot of one.

use std::collections::BTreeMap;

use crate::output::style::Style;

pub(crate) trait Coverage {
    /// What could not be read because a request failed, each with the reason.
    fn failures(&self) -> BTreeMap<String, String>;
    /// Everything that is missing from the answer, for any reason.
    fn not_included(&self) -> Vec<String>;
    /// The same in sentences, without the failed requests that only add details.
    fn footer(&self, style: &Style) -> Vec<String>;
    /// The namespace that `-o name` omits.
    fn implied_namespace(&self) -> &str;
}

//! Keeps the memory and the time for parsing proportional to the size of the input.
//!
//! All documents in all files of a command share one budget. Otherwise many small documents could each use all of it.

use serde_saphyr::budget::BudgetReport;

/// The objects may take this many times the size of their text. A pod takes about 15 times its YAML, and the smallest
/// objects take 30 times their JSON.
pub(super) const MEMORY_FACTOR: usize = 32;
/// The memory that the objects may take in addition.
pub(super) const EXTRA_MEMORY_BYTES: usize = 64 << 20;
/// Aliases may add this many keys and values, beyond one for each byte of the input.
pub(super) const EXTRA_NODES: usize = 1_000_000;
/// Aliases may add this much text, beyond twice the size of the input. An escape such as `\L` is shorter than its text.
pub(super) const EXTRA_TEXT_BYTES: usize = 64 << 20;

/// What is left.
pub(super) struct Budget {
    pub(super) memory_bytes: usize,
    /// Keys and values of YAML, also those that are not kept.
    pub(super) nodes: usize,
    /// The size of these keys and values.
    pub(super) text_bytes: usize,
}

impl Budget {
    pub(super) fn new() -> Budget {
        Budget { memory_bytes: EXTRA_MEMORY_BYTES, nodes: EXTRA_NODES, text_bytes: EXTRA_TEXT_BYTES }
    }

    /// Adds the share of a text, before it is parsed. Only aliases can exceed its share of `nodes` and `text_bytes`.
    pub(super) fn add_text(&mut self, text: &str) {
        self.memory_bytes = self.memory_bytes.saturating_add(text.len().saturating_mul(MEMORY_FACTOR));
        self.nodes = self.nodes.saturating_add(text.len());
        self.text_bytes = self.text_bytes.saturating_add(text.len().saturating_mul(2));
    }

    /// A file that the plugin has saved has no aliases, so nothing refuses it after this.
    pub(super) fn add_saved_text(&mut self, text: &str) {
        self.add_text(text);
        self.memory_bytes = usize::MAX;
    }

    /// Takes away what the YAML parser has used.
    pub(super) fn charge(&mut self, used: &BudgetReport) {
        self.nodes = self.nodes.saturating_sub(used.nodes);
        self.text_bytes = self.text_bytes.saturating_sub(used.total_scalar_bytes);
    }
}

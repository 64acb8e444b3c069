//! Converts two entries of recordings from 4a564087 and before, which store JSON inside a string.

use gc_core::Options;
use serde::de::Error;
use serde::{Deserialize, Deserializer};

use super::Entry;

/// Marks an [`Entry::Releases`] whose text is an event of the orphan record.
const ORPHAN_RECORD_PREFIX: &str = "orphanRecord=";
/// Marks a cascade limit whose resource is the exemptions.
const EXEMPTIONS_PREFIX: &str = "except ";

pub(super) fn read_entry<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Entry, D::Error> {
    let entry = match Entry::deserialize(deserializer)? {
        Entry::Releases(text) => Ok(read_releases(text)),
        Entry::Options(options) => move_exemptions(options).map(Entry::Options),
        entry => Ok(entry),
    };
    entry.map_err(D::Error::custom)
}

/// Releases come from an annotation, in which a user can write anything. So invalid JSON after the prefix is no error.
fn read_releases(text: String) -> Entry {
    match text.strip_prefix(ORPHAN_RECORD_PREFIX).map(serde_json::from_str) {
        Some(Ok(event)) => Entry::OrphanRecord(event),
        _ => Entry::Releases(text),
    }
}

fn move_exemptions(mut options: Options) -> serde_json::Result<Options> {
    for limit in std::mem::take(&mut options.cascade_limits) {
        match limit.resource.as_deref().and_then(|it| it.strip_prefix(EXEMPTIONS_PREFIX)) {
            Some(json) => options.exemptions = serde_json::from_str(json)?,
            None => options.cascade_limits.push(limit),
        }
    }
    Ok(options)
}

//! How an optional part adds to `/metrics` and `/status`.

use std::fmt::{self, Debug};

use gc_queue::Snapshot;
use prometheus_client::registry::Registry;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::metrics_page::Page;
use crate::problems::Problems;

/// A part of the program that has metrics or a status of its own.
pub trait Reporter: Debug + Send + Sync {
    /// Registers the metrics that the part sets itself.
    fn register_metrics(&self, _registry: &mut Registry) {}

    /// Writes the metrics that are computed at each scrape. The state is not locked.
    ///
    /// # Errors
    ///
    /// The page cannot be written.
    fn encode_metrics(&self, _page: &mut Page<'_>) -> fmt::Result {
        Ok(())
    }

    /// The name and the size of the part's cache, for `gc_cache_entries`. The state is locked.
    fn cache_entries(&self) -> Option<(&'static str, usize)> {
        None
    }

    /// The name and the metrics of the part's work queue.
    fn queue(&self) -> Option<(&'static str, Snapshot)> {
        None
    }

    /// Adds to `/status`. `limit` is the number of objects that the client has asked for. The state is not locked.
    fn add_status(&self, _sections: &mut Sections, _limit: usize) {}
}

/// What the optional parts add to `/status`.
#[derive(Debug, Default, Serialize)]
pub struct Sections {
    /// The fields of the JSON.
    #[serde(flatten)]
    fields: Map<String, Value>,
    /// The lines for the head of the text.
    #[serde(skip)]
    pub head: Vec<String>,
    /// The lines of a paragraph after the head.
    #[serde(skip)]
    pub paragraph: Vec<String>,
    /// The lists of the text, with their titles.
    #[serde(skip)]
    pub lists: Vec<(&'static str, Problems)>,
}

impl Sections {
    /// Adds a field to the JSON.
    pub fn add_field(&mut self, name: &str, value: &impl Serialize) {
        // This fails only for a map whose keys are not strings.
        self.fields.insert(name.to_owned(), serde_json::to_value(value).unwrap_or_default());
    }

    /// Adds a list as a field of the JSON, and under a title in the text.
    pub fn add_list(&mut self, field: &str, title: &'static str, problems: Problems) {
        self.add_field(field, &problems);
        self.lists.push((title, problems));
    }
}

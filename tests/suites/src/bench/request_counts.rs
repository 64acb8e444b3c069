//! Requests by resource and verb, from the API server's metrics.

use std::collections::BTreeMap;

use crate::support::api::Api;
use crate::support::failure::Result;

/// `apiserver_request_total` by resource and verb.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RequestCounts(BTreeMap<(String, String), f64>);

impl RequestCounts {
    /// Reads the current counters from `/metrics`.
    pub fn now(api: &Api) -> Result<RequestCounts> {
        Ok(RequestCounts::of(&api.metrics()?))
    }

    fn of(metrics: &str) -> RequestCounts {
        let mut counts = BTreeMap::new();
        let samples = metrics.lines().filter_map(|line| line.strip_prefix("apiserver_request_total{"));
        for sample in samples {
            let Some((labels, count)) = sample.rsplit_once("} ") else { continue };
            let key = (label(labels, "resource"), label(labels, "verb"));
            *counts.entry(key).or_default() += count.parse().unwrap_or(0.0);
        }
        RequestCounts(counts)
    }

    pub fn since(&self, before: &RequestCounts) -> RequestCounts {
        let less = |(key, count): (&(String, String), &f64)| {
            (key.clone(), count - before.0.get(key).copied().unwrap_or(0.0))
        };
        RequestCounts(self.0.iter().map(less).filter(|(_, count)| *count > 0.0).collect())
    }

    /// The number of requests for single objects of a resource. These are all requests except lists and watches.
    pub fn for_single(&self, resource: &str) -> f64 {
        let is_single = |verb: &str| !["LIST", "WATCH", "WATCHLIST"].contains(&verb);
        let those = self.0.iter().filter(|((of, verb), _)| of == resource && is_single(verb));
        those.fold(0.0, |sum, (_, count)| sum + count)
    }

    /// The number of lists of all resources.
    pub fn lists(&self) -> f64 {
        self.0.iter().filter(|((_, verb), _)| verb == "LIST").fold(0.0, |sum, (_, count)| sum + count)
    }

    /// The requests for a resource by verb, for example `DELETE 7, GET 5`.
    pub fn by_verb(&self, resource: &str) -> String {
        let those = self.0.iter().filter(|((of, _), _)| of == resource);
        let words: Vec<String> = those.map(|((_, verb), count)| format!("{verb} {count}")).collect();
        words.join(", ")
    }
}

fn label(labels: &str, name: &str) -> String {
    let mut all = labels.split(',').filter_map(|label| label.split_once("=\""));
    let value = all.find(|(key, _)| *key == name).map(|(_, value)| value.trim_end_matches('"'));
    value.unwrap_or_default().to_owned()
}

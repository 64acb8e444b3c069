//! `rest_client_requests_total`, which the API clients count themselves.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use gc_client::RequestCounts;
use gc_threads::lock;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use super::registry::Labels;

/// The request counters of the daemon's API clients, each with the host and port of its server.
#[derive(Clone, Debug, Default)]
pub(super) struct Clients(Arc<Mutex<Vec<(String, RequestCounts)>>>);

impl Clients {
    /// Adds a client. `server` is the URL of its API server.
    pub(super) fn add(&self, server: &str, counts: RequestCounts) {
        let behind_scheme = server.split_once("://").map_or(server, |(_, rest)| rest);
        let host = behind_scheme.split('/').next().unwrap_or_default();
        lock(&self.0).push((host.to_owned(), counts));
    }
}

impl Collector for Clients {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut sums: BTreeMap<Labels<3>, u64> = BTreeMap::new();
        for (host, counts) in lock(&self.0).iter() {
            for ((method, status), count) in counts.snapshot() {
                let code = status.map_or("<error>".to_owned(), |status| status.as_str().to_owned());
                let labels = [("code", code), ("host", host.clone()), ("method", method.to_string())];
                *sums.entry(labels).or_default() += count;
            }
        }
        let help = "HTTP requests to the API server, including lists, watches and retries; <error> when no answer came";
        let mut metric =
            encoder.encode_descriptor("rest_client_requests", help, None, MetricType::Counter)?;
        sums.iter()
            .try_for_each(|(labels, sum)| ConstCounter::new(*sum).encode(metric.encode_family(labels)?))
    }
}

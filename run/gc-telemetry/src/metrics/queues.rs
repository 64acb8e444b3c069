//! The seven metrics of client-go's work queue, with the same buckets and equivalent help texts.

use std::fmt;

use gc_queue::Snapshot;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;

use crate::sources::Sources;

/// Reads the queues at each scrape.
#[derive(Debug)]
pub(super) struct QueueCollector(pub Sources);

impl Collector for QueueCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let queues = self.0.queues();
        let mut add = |name, metric_type, help, encode: fn(MetricEncoder<'_>, &Snapshot) -> fmt::Result| {
            let mut metric = encoder.encode_descriptor(name, help, None, metric_type)?;
            queues
                .iter()
                .try_for_each(|(name, queue)| encode(metric.encode_family(&[("name", *name)])?, queue))
        };
        add("workqueue_depth", MetricType::Gauge, "Current depth of workqueue", |mut out, queue| {
            out.encode_gauge(&(queue.depth + queue.pending_again))
        })?;
        let help = "Total number of adds handled by workqueue";
        add("workqueue_adds", MetricType::Counter, help, |out, queue| {
            ConstCounter::new(queue.adds_total).encode(out)
        })?;
        let help = "Total number of retries handled by workqueue";
        add("workqueue_retries", MetricType::Counter, help, |out, queue| {
            ConstCounter::new(queue.retries_total).encode(out)
        })?;
        let help = "How long in seconds an item stays in workqueue before being requested";
        add("workqueue_queue_duration_seconds", MetricType::Histogram, help, |out, queue| {
            encode_histogram(out, &queue.queue_duration_seconds)
        })?;
        let help = "How long in seconds processing an item from workqueue takes";
        add("workqueue_work_duration_seconds", MetricType::Histogram, help, |out, queue| {
            encode_histogram(out, &queue.work_duration_seconds)
        })?;
        let help = "Seconds of work that is in progress and not yet in work_duration; large values mean stuck workers";
        add("workqueue_unfinished_work_seconds", MetricType::Gauge, help, |mut out, queue| {
            out.encode_gauge(&queue.unfinished_work_seconds)
        })?;
        let help = "How many seconds the longest running processor for workqueue has been running";
        add("workqueue_longest_running_processor_seconds", MetricType::Gauge, help, |mut out, queue| {
            out.encode_gauge(&queue.longest_running_processor_seconds)
        })
    }
}

fn encode_histogram(mut out: MetricEncoder<'_>, histogram: &gc_queue::Histogram) -> fmt::Result {
    let bounds = gc_queue::Histogram::BOUNDS_SECONDS.into_iter().chain([f64::INFINITY]);
    let buckets: Vec<(f64, u64)> = bounds.zip(histogram.counts()).collect();
    out.encode_histogram::<NoLabelSet>(histogram.sum_seconds(), histogram.count(), &buckets, None)
}

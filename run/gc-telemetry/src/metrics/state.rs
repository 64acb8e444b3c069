//! The metrics of the graph, the caches, the watched kinds and the optional parts.

use std::fmt;

use gc_threads::lock;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;

use crate::account::WriteAccess;
use crate::metrics_page::Page;
use crate::sources::Sources;

/// Reads the current values at each scrape.
#[derive(Debug)]
pub(super) struct StateCollector(pub Sources);

impl Collector for StateCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut page = Page(encoder);
        encode_state(&mut page, &self.0)?;
        let help = "Whether the objects of a watched kind have been listed";
        let kinds = self.0.health.kinds().into_iter().map(|(it, is_listed)| {
            ([("group", it.group), ("version", it.version), ("resource", it.resource)], is_listed.into())
        });
        page.gauges("gc_kind_synced", help, kinds)?;
        let help = "Resources whose watch gets no events, because the API server's watch cache is stalled";
        page.gauge("gc_watch_cache_stalled", help, self.0.health.stalled_len())?;
        if let Some(expiry) = self.0.health.account().certificate_expiry {
            let help =
                "When the client certificate of the kubeconfig expires, in seconds since the Unix epoch";
            page.gauge("gc_client_certificate_expiration_timestamp_seconds", help, expiry.as_second())?;
        }
        let help = "1 if the account may not delete or patch pods, except with --dry-run, else 0";
        let is_denied = matches!(self.0.health.account().write_access, Some(WriteAccess::Denied(_)));
        page.gauge("gc_permissions_missing", help, usize::from(is_denied && !self.0.health.is_dry_run()))?;
        let help = "Settings that protect data, and that differ between this standby and the leader";
        page.gauge("gc_settings_differing", help, self.0.safeguards.differences_len())?;
        page.gauge("gc_dry_run", "1 with --dry-run, else 0", usize::from(self.0.health.is_dry_run()))?;
        self.0.reporters.iter().try_for_each(|reporter| reporter.encode_metrics(&mut page))
    }
}

/// Writes the values that need the state lock.
fn encode_state(page: &mut Page<'_>, sources: &Sources) -> fmt::Result {
    // A standby keeps nothing waiting, whatever it remembers from its time as the leader. Neither does a dry run.
    let is_standby = sources.health.is_standby();
    let keeps_objects = !is_standby && !sources.health.is_dry_run();
    let state = lock(&sources.state);
    let (graph, scheduler) = (state.graph(), sources.scheduler.as_ref());
    let help = "Nodes of the ownership graph; virtual ones are owners that no watch has reported";
    let nodes = [("observed", graph.len() - graph.virtual_len()), ("virtual", graph.virtual_len())];
    page.gauges("gc_graph_nodes", help, nodes.map(|(state, count)| ([("state", state)], count)))?;
    let help = "Objects whose metadata cannot be read in full, so that they are never deleted";
    page.gauge("gc_malformed_objects", help, graph.malformed_len())?;
    let help = "Objects that fail again and again, up to 100; /status names them";
    page.gauge("gc_failing_objects", help, sources.failures.count_in(graph))?;
    let help = "Estimated memory of the ownership graph in bytes";
    page.gauge("gc_graph_bytes", help, graph.memory_bytes())?;
    page.gauge("gc_absent_owner_cache_entries", "Owners remembered as absent", state.absent_len())?;
    let help = "Owners being orphaned that keep their finalizer until all kinds have been listed";
    page.gauge(
        "gc_orphaning_owners_waiting",
        help,
        if keeps_objects { state.watches().orphaning_len() } else { 0 },
    )?;
    let help = "Cascades that are not deleted, because they have more objects than --cascade-limit allows";
    page.gauge("gc_held_cascades", help, if keeps_objects { state.cascades().held_len() } else { 0 })?;
    let help = "Kinds that are defined and not served";
    page.gauge("gc_kinds_missing", help, state.watches().missing_kinds_len())?;
    let help = "Entries in each cache that grows with the number of objects, besides the graph";
    let caches = state.cache_entries().into_iter().chain([
        ("attempt_to_delete_items", sources.to_delete.items_len()),
        ("attempt_to_orphan_items", sources.to_orphan.items_len()),
        ("owners_waiting_for_search", scheduler.map_or(0, |it| it.owners_waiting_for_search())),
    ]);
    let caches = caches.chain(sources.reporters.iter().filter_map(|reporter| reporter.cache_entries()));
    page.gauges("gc_cache_entries", help, caches.map(|(cache, count)| ([("cache", cache)], count)))?;
    let help = "Resources whose requests are not answered in time; objects that depend on them wait";
    // Only a request can show that a resource answers again, and without work none is sent.
    let has_work = !is_standby && 0 < sources.to_delete.items_len() + sources.to_orphan.items_len();
    let unanswering = scheduler.filter(|_| has_work).map_or(0, |it| it.unanswering_resources());
    page.gauge("gc_unanswering_resources", help, unanswering)?;
    let help = "Reads that did not find an object whose deletion no watch had shown 2 s later";
    page.counter("gc_absence_unconfirmed", help, state.absence_unconfirmed_total())
}

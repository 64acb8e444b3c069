//! What the graph says about the cost of an object, and about the tenant who pays for it (F2).

use gc_api::HUGE_OBJECT_THRESHOLD;
use gc_fair::RetryGroup;
use gc_graph::{Graph, Uid};

use crate::host::Host;

/// The flow ID of an object. Every namespace is a flow, and flows share the workers equally.
pub(crate) fn flow(host: &impl Host, object: &Uid) -> u64 {
    flow_in(host, host.state().graph(), object)
}

/// Like [`flow`], for a caller who has locked the state.
pub(crate) fn flow_in(host: &impl Host, graph: &Graph, object: &Uid) -> u64 {
    let Some(node) = graph.get(object) else { return 0 };
    // A cluster-scoped owner that is known only from references uses the flow of its first dependent. Any tenant can
    // make up such owners, and their retries must not delay real cluster-scoped objects.
    let is_only_named = node.is_virtual() && node.namespace().is_empty();
    host.hash(node.dependents().next().filter(|_| is_only_named).unwrap_or(node).namespace())
}

/// The kind and the flow of an object. `None` if it has left the graph.
pub(crate) fn retry_group(host: &impl Host, object: &Uid) -> Option<RetryGroup> {
    let state = host.state();
    let node = state.graph().get(object)?;
    let resource = host.hash((node.api_version(), node.kind()));
    Some(RetryGroup { resource, namespace: flow_in(host, state.graph(), object) })
}

/// Whether this object has more than [`HUGE_OBJECT_THRESHOLD`] owner references, according to the graph.
pub(crate) fn is_huge(host: &impl Host, object: &Uid) -> bool {
    let state = host.state();
    state.graph().get(object).is_some_and(|node| node.named_owners().nth(HUGE_OBJECT_THRESHOLD).is_some())
}

//! Changes of the graph from the `metadata` of a Kubernetes client.

use crate::change::{Effect, Observation, SourceId};
use crate::graph::Graph;

/// The `metadata` of an object. The features of this crate implement it for `ObjectMeta` of k8s-openapi.
#[diagnostic::on_unimplemented(
    note = "pass `&object.metadata`, and enable the feature of gc-graph for your version of k8s-openapi, such as `k8s-openapi-0_29`"
)]
pub trait Metadata {
    /// Calls `apply` with the object as an [`Observation`].
    fn with_observation(
        &self,
        source: SourceId,
        api_version: &str,
        kind: &str,
        apply: impl FnOnce(&Observation<'_>),
    );
}

impl Graph {
    /// Like [`Graph::observe`], for the `metadata` of an object with this apiVersion and kind.
    pub fn observe_metadata(
        &mut self,
        source: SourceId,
        api_version: &str,
        kind: &str,
        metadata: &impl Metadata,
        effects: &mut Vec<Effect>,
    ) {
        metadata.with_observation(source, api_version, kind, |seen| self.observe(seen, effects));
    }

    /// Like [`Graph::delete`], for the `metadata` of an object with this apiVersion and kind.
    pub fn delete_metadata(
        &mut self,
        source: SourceId,
        api_version: &str,
        kind: &str,
        metadata: &impl Metadata,
        effects: &mut Vec<Effect>,
    ) {
        metadata.with_observation(source, api_version, kind, |seen| self.delete(seen, effects));
    }
}

//! The claims and volumes that the caller has read.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_graph::Uid;
use gc_volumes::bound_claim;
use serde_json::Value;

/// Whole objects. The volumes must be read before the claims, so that a patch fails if a claim has gone in between.
#[derive(Clone, Debug, Default)]
pub struct Storage {
    /// The volumes that [concern](crate::KeepVolumes::concerns) the command.
    pub volumes: Vec<Value>,
    /// The claims in the namespaces that the command affects, and in those of these volumes.
    pub claims: Vec<Value>,
    /// Those of these namespaces that are being deleted.
    pub terminating_namespaces: BTreeSet<String>,
}

/// A whole volume, and its claim if that exists.
#[derive(Clone, Copy, Debug)]
pub struct Pair<'a> {
    /// The PersistentVolume.
    pub volume: &'a Value,
    /// The PersistentVolumeClaim.
    pub claim: Option<&'a Value>,
}

impl Storage {
    pub(crate) fn pairs(&self) -> impl Iterator<Item = Pair<'_>> {
        let claims: BTreeMap<Uid, &Value> =
            self.claims.iter().map(|claim| (claim.graph_uid(), claim)).collect();
        self.volumes.iter().map(move |volume| Pair {
            volume,
            claim: bound_claim(volume).and_then(|uid| claims.get(&uid).copied()),
        })
    }

    /// Whether a claim exists, and nobody has deleted it or its namespace.
    pub(crate) fn is_live(&self, claim: Option<&Value>) -> bool {
        claim.is_some_and(|claim| {
            !claim.is_terminating() && !self.terminating_namespaces.contains(claim.namespace())
        })
    }
}

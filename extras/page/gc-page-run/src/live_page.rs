//! What the live page reads.

use std::sync::Arc;

use gc_client::{Client, Config};
use gc_graph::Coordinate;
use gc_journal_run::SharedJournal;
use gc_serve::FlagValues;
use gc_telemetry::sources::Sources;

use crate::storage_probe::StorageProbe;

/// The live page as a part of gc-daemon.
pub struct LivePage {
    pub(crate) sources: Sources,
    pub(crate) journal: Arc<SharedJournal>,
    pub(crate) flags: FlagValues,
    /// The leader election Lease, if any.
    pub lease: Option<Coordinate>,
    /// Makes the page speak of `kubectl gc ui`, and not of a gc-daemon, which the cluster may not have.
    pub is_in_plugin: bool,
    /// The name of the cluster: its context and the address of its API server.
    pub(crate) cluster: String,
    /// The only namespace that is watched; empty for all.
    pub(crate) watched_namespace: String,
    /// Reads until when a volume is kept. Another instance may be the one that keeps it.
    pub(crate) client: Client,
    pub(crate) storage: StorageProbe,
}

impl LivePage {
    /// The page for the cluster of `config`, which `client` reads.
    pub fn new(
        sources: Sources,
        journal: Arc<SharedJournal>,
        flags: FlagValues,
        config: &Config,
        client: Client,
    ) -> LivePage {
        let cluster = match config.context() {
            "" => config.server().to_owned(),
            context => format!("{context} ({})", config.server()),
        };
        LivePage {
            sources,
            journal,
            flags,
            lease: None,
            is_in_plugin: false,
            cluster,
            watched_namespace: config.watched_namespace().into(),
            client,
            storage: StorageProbe::default(),
        }
    }
}

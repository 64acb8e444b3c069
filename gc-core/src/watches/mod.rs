//! Decides which resources are watched, and applies the events of the watches to the ownership graph.
//!
//! [`GraphBuilder`] does the work of kube-controller-manager's GraphBuilder, without I/O or threads. The caller owns
//! the [`State`](crate::State) and its lock. The caller passes in the time, the events and the discovery responses, and
//! processes the [`Output`].
//!
//! ```
//! use std::time::Duration;
//! use gc_core::{ApiResource, Discovery, MetaBatch, MetaRef, WatchEvent};
//! use gc_core::watches::{GraphBuilder, Notice, Output};
//! use gc_core::{Options, State};
//!
//! let (mut state, mut builder) = (State::new(Options::default()), GraphBuilder::default());
//! let config_maps = ApiResource {
//!     group: "".into(), version: "v1".into(), resource: "configmaps".into(), kind: "ConfigMap".into(),
//!     namespaced: true, preferred: true, can_delete: true, can_list: true, can_watch: true,
//! };
//! let discovery = Discovery { resources: vec![config_maps], ..Discovery::default() };
//!
//! // Discovery returns a resource, so the builder asks the caller to start a reader.
//! let (mut output, now) = (Output::default(), Duration::ZERO);
//! builder.discovered(&mut state, now, &discovery, &mut output);
//! let Notice::Start(monitor, _) = output.notices.remove(0) else { panic!() };
//!
//! // The objects that the reader lists are added to the graph. When the list is complete, collection starts.
//! let meta = MetaRef { uid: "u", name: "a", namespace: "ns", ..MetaRef::default() };
//! let listed = WatchEvent::Listed(MetaBatch::from(&meta));
//! for event in [WatchEvent::ListStarted, listed, WatchEvent::ListDone("7".into())] {
//!     builder.handle_event(&mut state, now, now, monitor, &event, &mut output);
//! }
//! assert_eq!(state.graph().len(), 1);
//! assert!(builder.is_collecting());
//! ```

mod graph_builder;
mod input;
mod monitors;
mod schedule;
mod stored_versions;

pub use graph_builder::GraphBuilder;
pub use input::Input;
pub use monitors::{Monitor, MonitorId, Monitors};
pub use schedule::{DiscoveryResult, DiscoveryTrigger, Schedule};

use gc_graph::{Coordinate, Effect};

pub use crate::cluster::WatchProgress;
pub use crate::state::UnservedOwner;

use gc_api::{ApiResource, Error, Malformed};

/// What the caller must do after an event.
#[derive(Debug, Default)]
pub struct Output {
    /// Objects to add to the queues.
    pub effects: Vec<Effect>,
    /// Readers to start or stop, requests to send, and messages to log. The caller must process them in order.
    pub notices: Vec<Notice>,
}

/// An action that the caller must take, or information that it may log. See [`Output::notices`].
#[derive(Clone, Debug)]
pub enum Notice {
    /// Start a reader that lists and watches this resource, and reports its events with this ID. The new reader
    /// replaces an existing reader with the same [`MonitorId::source`].
    Start(MonitorId, ApiResource),
    /// The resource is no longer served, or may have moved to another server. Stop its reader.
    End(MonitorId, ApiResource),
    /// The resource is not watched, because the maximum number of watches is reached.
    TooMany(ApiResource),
    /// Run discovery earlier than planned.
    Discover(DiscoveryTrigger),
    /// Read the CustomResourceDefinition with this name, and pass its status to [`GraphBuilder::definition_read`]. The
    /// definition exists, but discovery does not return its resource.
    ReadDefinition(ApiResource, String),
    /// List the APIServices, and tell [`GraphBuilder::api_services_listed`] which of them are backed by a Service.
    ListApiServices(ApiResource),
    /// A list is complete. The flag is true for the watch's initial list.
    Listed(MonitorId, bool),
    /// A list or watch failed. The flag is true if the error differs from this watch's previous error.
    Failed(MonitorId, Error, bool),
    /// The resourceVersion of this watch has decreased too often. Further decreases are not treated as restores from a
    /// backup.
    VersionsKeepDecreasing(MonitorId),
    /// An object has become malformed. Until it is repaired, it is neither deleted nor patched, and its owners
    /// wait for it.
    Malformed(Coordinate, Malformed),
    /// Discovery returned no resources. The response is ignored, and the existing watches continue.
    NothingServed,
    /// The first discovery response has arrived. Collection now waits for the initial lists.
    Discovered,
    /// Start no attempts until [`Notice::Collecting`], because a watch cannot reach the API server.
    PausedWithoutServer,
    /// Start no attempts until [`Notice::Collecting`], because the server was restored from a backup. All resources are
    /// listed again. The fields are the resource whose resourceVersion decreased, and the new resourceVersion.
    PausedAfterRestore(ApiResource, String),
    /// An aggregated API was restored or restarted. The resources of this API are listed again, and collection
    /// continues. The fields are the resource whose resourceVersion decreased, and the new resourceVersion.
    ListingAgain(ApiResource, String),
    /// The initial lists have timed out and none has completed, so there is nothing to collect. The string is the last
    /// error of one of the watches, if any has failed.
    NothingListed(String),
    /// Attempts may start. The string gives the reason, for example "everything is listed".
    Collecting(&'static str),
}

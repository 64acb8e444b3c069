//! The settings of the controllers, as plain data.

use gc_core::ttl::Profile;

/// Which controllers run, and how.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Whether the garbage collector runs.
    pub collects_garbage: bool,
    /// The number of workers that delete objects, and also of those that orphan dependents.
    pub concurrent_gc_syncs: usize,
    /// The resources that are not watched, as (group, resource).
    pub ignored_resources: Vec<(String, String)>,
    /// Whether the client limits its requests per second.
    pub is_rate_limited: bool,
    /// One entry for each TTL controller.
    pub ttl: Vec<TtlSettings>,
    /// The initial values of the settings that can change.
    pub reloadable: Reloadable,
}

/// The settings that can change while the controllers run.
#[derive(Clone, Debug, Default)]
pub struct Reloadable {
    /// The options of the garbage collector's decisions.
    pub options: gc_core::Options,
    /// The resources that the user has named, by flag. The event loop warns about those that are not served.
    pub named_resources: Vec<(&'static str, Vec<String>)>,
}

/// The settings of the TTL controller for one resource.
#[derive(Clone, Debug)]
pub struct TtlSettings {
    /// The controller's name in log lines and Events.
    pub name: &'static str,
    /// The resource, and when its objects expire.
    pub profile: Profile,
    /// The number of workers.
    pub workers: usize,
    /// Whether the objects may be deleted even if they are cluster-scoped.
    pub allows_cluster_scoped: bool,
}

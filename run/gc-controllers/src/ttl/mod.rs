//! Deletes finished jobs when their TTL has expired.
//!
//! ```text
//! watches ──▶ engine ──due jobs──▶ queue ──▶ workers ──▶ API server
//!               ▲                               │
//!               └────────────outcomes───────────┘
//! ```
//!
//! `gc_core::ttl` decides which jobs are deleted, and when. A worker reads each job immediately before it deletes it,
//! and sends the resourceVersion of that read as a precondition. Therefore the TTL controllers need no pause during a
//! relist or after a restore from a backup.

pub mod config;
pub mod config_error;
mod controller;
mod empty_values;
pub mod list;

pub(crate) use controller::TtlController;
use gc_client::{ApiResource, Discovery};
use gc_core::ttl::Profile;

/// Returns a warning if the profile's resource is not served and looks like a typo: the API server serves another
/// version or a similar name. Other unserved resources get no warning, because they may be installed later (T4).
fn unserved_profile(profile: &Profile, discovery: &Discovery) -> Option<String> {
    let (name, version) = (profile.name(), profile.resource().version.as_str());
    let is_it = |it: &&ApiResource| it.to_string() == name;
    let served: Vec<&str> = discovery.resources.iter().filter(is_it).map(|it| it.version.as_str()).collect();
    let is_built_in = [Profile::batch_job(), Profile::volcano_job()].iter().any(|it| it.name() == name);
    match served.as_slice() {
        [] if is_built_in => None,
        [] => {
            let similar = gc_client::similar_resource(name, discovery)?;
            Some(format!("--ttl-config: {name} is not served, so none is deleted; did you mean {similar}?"))
        }
        versions if versions.contains(&version) => None,
        versions => {
            let versions = versions.join(", ");
            Some(format!(
                "--ttl-config: {name} is served as {versions}, not as {version}, so none is deleted; correct version"
            ))
        }
    }
}

/// The wall clock, in milliseconds since the Unix epoch.
fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

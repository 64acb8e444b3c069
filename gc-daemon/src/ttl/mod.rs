//! Deletes finished jobs when their TTL has expired (requirements T1 to T7).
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

pub(crate) mod config;
mod controller;
mod eligible;
pub(crate) mod list;
pub(crate) mod metrics;

use gc_client::{ApiResource, Discovery};
use gc_core::Propagation;
use gc_core::ttl::Profile;

use crate::flags::{Controller, Flags};
pub(crate) use controller::TtlController;

/// The profiles of the TTL controllers that the flags enable.
///
/// # Errors
///
/// A one-line message if `--ttl-config` is invalid, or conflicts with another flag.
pub(crate) fn enabled_profiles(flags: &Flags) -> Result<Vec<Profile>, String> {
    let given = config::read(flags, Some(&flags.ttl_allowed_resources))?;
    if let Some(profile) = given.iter().find(|it| !flags.runs(controller_of(it))) {
        let (profile, name) = (profile.name(), controller_of(profile).name());
        return Err(format!(
            "--ttl-config: has a profile for {profile}, but --controllers leaves out {name}"
        ));
    }
    let mut profiles = config::with_built_in(given);
    profiles.retain(|profile| flags.runs(controller_of(profile)));
    // A job that is deleted with Foreground or Orphan stays terminating for ever if the garbage collector ignores its
    // resource.
    for profile in profiles.iter().filter(|_| flags.runs(Controller::GarbageCollector)) {
        let (resource, name, policy) = (profile.name(), controller_of(profile).name(), profile.propagation());
        if policy != Propagation::Background && flags.gc_ignored_resources.iter().any(|it| it == resource) {
            return Err(format!(
                "--gc-ignored-resources {resource}: {name} deletes them with the policy {policy}, which needs the \
                 garbage collector; remove the resource here, or set `propagation: Background` in --ttl-config"
            ));
        }
    }
    Ok(profiles)
}

/// The entry of `--controllers` that enables a profile.
fn controller_of(profile: &Profile) -> Controller {
    let is_volcano = profile.name() == Profile::volcano_job().name();
    if is_volcano { Controller::VolcanoGc } else { Controller::TtlAfterFinished }
}

/// The number of workers for a profile.
pub(crate) fn workers(flags: &Flags, profile: &Profile) -> usize {
    match controller_of(profile) {
        Controller::VolcanoGc => flags.worker_threads_for_gc,
        _ => flags.concurrent_ttl_after_finished_syncs,
    }
}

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

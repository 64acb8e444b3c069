//! Converts the flags to the settings of the controllers.

use gc_api::Propagation;
use gc_controllers::ttl::config;
use gc_controllers::{Reloadable, Settings, TtlSettings};
use gc_core::ttl::Profile;
use gc_loss::scratch::Exemptions;

use crate::error::Error;
use crate::flags::{Controller, Flags};

/// Resources that are never watched, whatever the flags say (S1). Events are numerous, expire by themselves and own
/// nothing.
pub(crate) const ALWAYS_IGNORED: [&str; 2] = ["events", "events.events.k8s.io"];

/// Reads the `--ttl-config` file, and returns the settings.
///
/// # Errors
///
/// `--ttl-config` is invalid, or conflicts with another flag.
pub(crate) fn settings(flags: &Flags) -> Result<Settings, Error> {
    let ignored = flags.gc_ignored_resources.iter().map(String::as_str).chain(ALWAYS_IGNORED);
    let ignored = ignored.map(|name| name.split_once('.').unwrap_or((name, "")));
    Ok(Settings {
        collects_garbage: flags.runs(Controller::GarbageCollector),
        concurrent_gc_syncs: flags.concurrent_gc_syncs,
        ignored_resources: ignored.map(|(resource, group)| (group.to_owned(), resource.to_owned())).collect(),
        is_rate_limited: 0.0 < flags.kube_api_qps,
        ttl: enabled_profiles(flags)?.into_iter().map(|profile| ttl_settings(flags, profile)).collect(),
        reloadable: reloadable(flags),
    })
}

pub(crate) fn exemptions(flags: &Flags) -> Exemptions {
    let mut exemptions = Exemptions::default();
    exemptions.namespaces.clone_from(&flags.scratch_namespaces);
    exemptions.labels.clone_from(&flags.scratch_labels);
    exemptions.owners = flags.scratch_owners.iter().flatten().cloned().collect();
    exemptions
}

/// The settings that a change of the `--config` file applies without a restart.
pub(crate) fn reloadable(flags: &Flags) -> Reloadable {
    let limited = flags.cascade_limit.iter().filter_map(|limit| limit.named_resource().map(String::from));
    let (exemptions, defaults) = (exemptions(flags), Exemptions::default().owners);
    // Few clusters serve all the default kinds.
    let owners = exemptions.owners.iter().filter(|owner| !defaults.contains(owner));
    Reloadable {
        options: gc_core::Options {
            orphan_wait_limit: Some(flags.orphan_wait_limit).filter(|limit| !limit.is_zero()),
            cascade_limits: flags.cascade_limit.clone(),
            exemptions: exemptions.clone(),
            ..gc_core::Options::default()
        },
        named_resources: vec![
            ("--gc-ignored-resources", flags.gc_ignored_resources.clone()),
            ("--cascade-limit", limited.collect()),
            ("--scratch-owners", owners.map(ToString::to_string).collect()),
        ],
    }
}

fn ttl_settings(flags: &Flags, profile: Profile) -> TtlSettings {
    let controller = controller_of(&profile);
    let workers = match controller {
        Controller::VolcanoGc => flags.worker_threads_for_gc,
        _ => flags.concurrent_ttl_after_finished_syncs,
    };
    let allows_cluster_scoped = flags.ttl_allowed_resources.iter().any(|it| it == profile.name());
    TtlSettings { name: controller.name(), profile, workers, allows_cluster_scoped }
}

/// The profiles of the TTL controllers that the flags enable.
fn enabled_profiles(flags: &Flags) -> Result<Vec<Profile>, Error> {
    let given = config::read(flags.ttl_config.as_deref(), Some(&flags.ttl_allowed_resources))
        .map_err(Error::TtlConfig)?;
    if let Some(profile) = given.iter().find(|it| !flags.runs(controller_of(it))) {
        let (profile, controller) = (profile.name(), controller_of(profile).name());
        return Err(Error::ProfileWithoutController { profile: profile.to_owned(), controller });
    }
    let mut profiles = gc_core::ttl::with_built_in(given);
    profiles.retain(|profile| flags.runs(controller_of(profile)));
    // A job that is deleted with Foreground or Orphan stays terminating for ever if the garbage collector ignores its
    // resource.
    for profile in profiles.iter().filter(|_| flags.runs(Controller::GarbageCollector)) {
        let (resource, controller, policy) =
            (profile.name(), controller_of(profile).name(), profile.propagation());
        if policy != Propagation::Background && flags.gc_ignored_resources.iter().any(|it| it == resource) {
            return Err(Error::IgnoredJobs { resource: resource.to_owned(), controller, policy });
        }
    }
    Ok(profiles)
}

/// The entry of `--controllers` that enables a profile.
fn controller_of(profile: &Profile) -> Controller {
    let is_volcano = profile.name() == Profile::volcano_job().name();
    if is_volcano { Controller::VolcanoGc } else { Controller::TtlAfterFinished }
}

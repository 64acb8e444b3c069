//! Chooses the version in which a custom resource is watched while its conversion webhook fails (S10).
//!
//! If the webhook cannot convert even one object, every list of the preferred version fails. The storage version needs
//! no conversion.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::{ApiResource, Discovery, Error};
use serde::{Deserialize, Serialize};

/// How long the watch of a namespaced resource stays on the preferred version after the storage version has failed too.
/// The wait is long because the resource can still be listed per namespace (S11), and each version switch would
/// interrupt those lists.
const NAMESPACED_INTERVAL: Duration = Duration::from_secs(600);
/// Like `NAMESPACED_INTERVAL`, for cluster-scoped resources. It is shorter, because such a resource cannot be listed at
/// all while its watched version fails.
const CLUSTER_SCOPED_INTERVAL: Duration = Duration::from_secs(60);

/// The version to watch and the time of this choice, by `resource.group`. An empty version means the preferred one.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct StoredVersions(BTreeMap<String, (String, Duration)>);

impl StoredVersions {
    /// Records an error of a list or watch. Returns whether the watch should switch to another version.
    pub(super) fn record_error(&mut self, resource: &ApiResource, error: &Error, now: Duration) -> bool {
        let (name, version) = (resource.to_string(), stored_version(resource, error));
        if let Some(chosen) = self.0.get_mut(&name).filter(|(chosen, _)| *chosen == resource.version) {
            // Fall back to the preferred version if the chosen version fails too. The chosen version may be the storage
            // version of just one old object, and the webhook may fail to convert the other objects to it.
            let has_failed =
                version.is_some() || matches!(error, Error::Status(status) if status.code == 500);
            if has_failed {
                *chosen = (String::new(), now);
            }
            return has_failed;
        }
        let Some(version) = version else { return false };
        let interval = if resource.namespaced { NAMESPACED_INTERVAL } else { CLUSTER_SCOPED_INTERVAL };
        let may_change = self.0.get(&name).is_none_or(|(_, since)| *since + interval <= now);
        if may_change {
            self.0.insert(name, (version.to_owned(), now));
        }
        may_change
    }

    pub(super) fn forget(&mut self, resource: &ApiResource) {
        self.0.remove(&resource.to_string());
    }

    /// Returns `discovery` with each chosen storage version marked as preferred, if that version is served.
    pub(super) fn prefer<'a>(&self, discovery: &'a Discovery) -> Cow<'a, Discovery> {
        let mut discovery = Cow::Borrowed(discovery);
        for (name, (version, _)) in &self.0 {
            let is_named = |it: &ApiResource| name.split_once('.') == Some((&it.resource, &it.group));
            if discovery.resources.iter().any(|it| is_named(it) && it.version == *version) {
                for resource in discovery.to_mut().resources.iter_mut().filter(|it| is_named(it)) {
                    resource.preferred = resource.version == *version;
                }
            }
        }
        discovery
    }
}

/// Extracts the storage version from an error such as `conversion webhook for example.com/v1, Kind=Widget failed`.
/// Returns `None` if the message has another format, or names the version that is already watched.
fn stored_version<'a>(resource: &ApiResource, error: &'a Error) -> Option<&'a str> {
    let Error::Status(status) = error else { return None };
    let (_, rest) = status.message.split_once(&format!("conversion webhook for {}/", resource.group))?;
    let (version, _) = rest.split_once(", Kind=")?;
    (version != resource.version).then_some(version)
}

#[cfg(test)]
mod tests {
    use gc_api::Status;

    use super::*;

    #[test]
    fn s10_served_stored_version_replaces_the_preferred_one() {
        let widgets = |version: &str| ApiResource {
            preferred: version == "v3",
            ..ApiResource::new("example.com", version, "widgets", "Widget")
        };
        let discovery =
            Discovery { resources: ["v3", "v2", "v1"].map(widgets).into(), ..Discovery::default() };
        let (mut stored, mut watched) = (StoredVersions::default(), widgets("v3"));
        let mut watched_after = |second, version| {
            let message = format!("conversion webhook for example.com/{version}, Kind=Widget failed");
            let error = Status { code: 500, message, ..Status::default() }.into();
            stored.record_error(&watched, &error, Duration::from_secs(second));
            watched = stored.prefer(&discovery).resources.iter().find(|it| it.preferred).unwrap().clone();
            watched.version.clone()
        };
        assert_eq!(watched_after(0, "v1"), "v1");
        assert_eq!(watched_after(1, "v2"), "v3");
        assert_eq!(watched_after(60, "v2"), "v3");
        assert_eq!(watched_after(61, "v2"), "v2");
        assert_eq!(watched_after(62, "v1"), "v3");
        assert_eq!(watched_after(1200, "unserved"), "v3");
    }
}

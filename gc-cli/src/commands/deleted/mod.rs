//! `kubectl gc deleted`: lists what gc-daemon's journal has seen deleted, grouped by root cause.

mod flags;
mod gaps;
mod recent;
mod risk;
mod text;
mod volumes;

use gc_core::journal::{DELETED_OBJECTS_MAX, DeletedObject, Deletions};
use serde_json::json;

use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
pub(crate) use flags::Flags;

/// Prints the deletions that `flags` select. A past deletion needs no attention, so the result is never true.
pub(crate) fn run(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let filters = flags.filters(cluster)?;
    let daemon = match flags.daemon.as_deref().filter(|url| !url.is_empty()) {
        Some(url) => Daemon::new(url)?,
        None => match PortForward::start(cluster, connection, 0) {
            Ok(forward) => Daemon::behind(forward)?,
            Err(reason) => {
                return recent::run(cluster, flags, &format!("{reason}{}", reason.advice()), out)
                    .map(|()| false);
            }
        },
    };
    let mut deletions = read_all(&daemon, &flags.since.parameter, &filters)?;
    let has_no_collector = || daemon.flag("controllers").is_some_and(|list| list.contains("-garbage"));
    if deletions.objects.is_empty() && has_no_collector() {
        return recent::run(cluster, flags, "this instance runs no garbage collector", out).map(|()| false);
    }
    let causes = deletions.causes.iter_mut().map(|cause| &mut cause.object);
    causes.chain(&mut deletions.objects).for_each(|object| complete_type(cluster, object));
    deletions.objects.sort_by_key(|object| object.time);
    let gaps = gaps::describe(&deletions, !flags.because.is_empty());
    let volumes = risk::assess(cluster, std::mem::take(&mut deletions.volumes.items), out.style);
    if out.format == Format::Text {
        let command = flags.repeated(connection);
        text::write(cluster, flags, &command, &deletions, &volumes, &gaps, out);
    } else {
        gaps.iter().for_each(|gap| out.warn(gap.clone()));
        let volume_count: usize = deletions.volumes.counts.values().sum();
        let Deletions { since, causes, objects, .. } = deletions;
        out.add(json!({
            "since": since.to_string(),
            "gaps": gaps,
            "volumes": volumes,
            "volumeCount": volume_count,
            "rootCauses": causes,
            "objects": objects,
        }));
    }
    Ok(false)
}

/// Reads all pages, and returns the last one with the objects of all.
fn read_all(daemon: &Daemon, since: &str, filters: &[(&str, String)]) -> Result<Deletions, Failure> {
    let limit = DELETED_OBJECTS_MAX.to_string();
    let read = |since: &str, next: &str| {
        let mut parameters =
            vec![("since", since), ("limit", &limit), ("causes", &limit), ("continue", next)];
        parameters.extend(filters.iter().map(|(key, value)| (*key, value.as_str())));
        daemon.get::<Deletions>(&daemon::path("/debug/journal/deleted", &parameters))
    };
    let mut all = read(since, "")?;
    while !all.next.is_empty() {
        let mut page = read(&all.since.to_string(), &all.next)?;
        page.objects.splice(..0, all.objects);
        all = page;
    }
    Ok(all)
}

/// Fills in the kind or the resource from discovery, if the journal knows only the other.
fn complete_type(cluster: &Cluster, object: &mut DeletedObject) {
    if object.kind.is_empty() {
        // kubectl accepts the plural in place of the kind.
        let (plural, group) = object.resource.split_once('.').unwrap_or((&object.resource, ""));
        let served = cluster.resource_named(&object.resource).map(|it| (it.api_version(), it.kind.clone()));
        (object.api_version, object.kind) =
            served.unwrap_or_else(|| (format!("{group}/"), plural.to_owned()));
    } else if object.resource.is_empty() {
        let served = cluster.kinds.resolve(&object.api_version, &object.kind);
        object.resource = served.map(ToString::to_string).unwrap_or_default();
    }
}

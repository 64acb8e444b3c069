//! `kubectl gc why` for an object that does not exist any more: asks gc-daemon's journal why it was deleted (X1b).

use std::io::Write;

use gc_core::Target;
use gc_core::api::escape_into;
use gc_core::journal::{ActionName, DeletionRecord, ReasonName, Record};
use serde_json::json;

use crate::args::Format;
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::daemon::Daemon;
use crate::failure::Failure;
use crate::port_forward::PortForward;
use crate::report::Report;
use crate::text::{self, printable, write_table};

/// An object that does not exist.
pub(crate) enum Deleted<'a> {
    Uid(&'a str),
    Named(&'a Target),
}

/// Prints why an object was deleted. Fails if the journal cannot be read or does not know the deletion.
pub(crate) fn why_it_was_deleted(
    cluster: &Cluster,
    object: &Deleted<'_>,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let (query, absent) = match object {
        Deleted::Uid(uid) => (format!("uid={uid}"), format!("no object has the UID {uid}")),
        Deleted::Named(target) => {
            let place = match target.namespace.as_str() {
                "" => String::new(),
                namespace => format!(" in the namespace {namespace:?}"),
            };
            (query(target), format!("{} {:?} does not exist{place}", target.resource, target.name))
        }
    };
    let path = format!("/debug/journal?{query}");
    let records: Vec<Record> = match &cluster.daemon {
        Some(daemon) => daemon.get(&path)?,
        None => {
            let forward = PortForward::start(cluster, connection, 0).map_err(|reason| {
                Failure::Other(format!(
                    "{absent}; to find out why it was deleted, add --daemon with the address of gc-daemon ({reason})"
                ))
            })?;
            Daemon::new(&forward.url)?.get(&path)?
        }
    };
    let Some(newest) = records.iter().find(|record| is_deletion(record)) else {
        return Err(Failure::Other(format!(
            "{absent}, and gc-daemon does not know its deletion: without --journal-file, it keeps only the \
             newest ones since its start"
        )));
    };
    // Prefer the record of gc-daemon's own delete request. There can be a newer, misleading record: if gc-daemon
    // restarts while the object is terminating, it attributes the deletion to another client.
    let is_own = |record: &&Record| {
        record.uid == newest.uid && record.action == ActionName::Delete && record.answer == "accepted"
    };
    let record = records.iter().find(is_own).unwrap_or(newest);
    out.separate();
    match out.format {
        Format::Text => write(cluster, record, out)?,
        _ => out.add(json!({ "deletion": record })),
    }
    Ok(())
}

fn query(target: &Target) -> String {
    let mut query = format!("resource={}", target.resource);
    for (key, value) in [("&namespace=", &target.namespace), ("&name=", &target.name)] {
        query.push_str(key);
        escape_into(&mut query, value);
    }
    query
}

/// Whether the journal record shows that its object was deleted.
fn is_deletion(record: &Record) -> bool {
    match record.action {
        ActionName::ObservedDeletion => true,
        // `gone` is the time at which the object disappeared. The journal file does not store this time, so an accepted
        // delete request also counts as a deletion.
        ActionName::Delete => !record.gone.is_empty() || record.answer == "accepted",
        ActionName::WouldDelete => !record.gone.is_empty(),
        ActionName::PatchOwnerReferences | ActionName::PatchFinalizers => false,
    }
}

fn write(cluster: &Cluster, record: &Record, out: &mut dyn Write) -> Result<(), Failure> {
    let name = |api_version: &str, kind: &str, name: &str| text::name(kind, api_version, "", name, "");
    let name_of = |cause: &DeletionRecord| name(&cause.api_version, &cause.kind, &cause.name);
    let object = match cluster.resource_named(&record.resource) {
        Some(resource) => name(&resource.api_version(), &resource.kind, &record.name),
        None => format!("{}/{}", record.resource, record.name),
    };
    let owners = record.owners.iter().map(|owner| name(&owner.api_version, &owner.kind, &owner.name));
    let owners = owners.collect::<Vec<_>>().join(", ");
    let by_others = "by a user or a controller, not by the garbage collector";
    let why = match (record.causes.first(), record.reason) {
        (_, ReasonName::Expired) => ", because it had finished and its time to live was over".to_owned(),
        (Some(cause), _) if cause.was_observed => format!(", because {} was deleted", name_of(cause)),
        (Some(cause), _) => format!(", because its owner {} did not exist", name_of(cause)),
        (None, ReasonName::NamespaceDeleted) => ", because its namespace was deleted".to_owned(),
        (None, ReasonName::Owners) => format!(", because its owners did not exist: {owners}"),
        (None, _) if owners.is_empty() => format!(" {by_others}"),
        (None, _) => format!(" {by_others}. Its owner was {owners}"),
    };
    writeln!(out, "{}", printable(&format!("{object} was deleted at {}{why}.", record.time)))?;
    let Some(first) = record.causes.last() else { return Ok(()) };
    let deletions = record.causes.iter().rev().filter(|cause| cause.was_observed);
    let deletions = deletions.map(|cause| vec![cause.time.clone(), name_of(cause)]);
    let heading = vec!["TIME".to_owned(), "DELETED".to_owned()];
    let rows = std::iter::once(heading).chain(deletions).chain([vec![record.time.clone(), object]]);
    writeln!(out)?;
    write_table(out, "", &rows.collect::<Vec<_>>())?;
    let (first_name, time) = (name_of(first), &first.time);
    let advice = if first.was_observed {
        format!("A user or a controller deleted {first_name}. The API server's audit log at {time} says who.")
    } else {
        format!(
            "Nobody has seen {first_name} deleted. It was deleted before gc-daemon started, or the owner reference has \
             the wrong UID."
        )
    };
    writeln!(out, "\n{}", printable(&advice))?;
    Ok(())
}

//! `kubectl gc why` for an object that does not exist any more: asks gc-daemon's journal why it was deleted (X1b).

use gc_core::Target;
use gc_core::journal::{ActionName, DELETED_OBJECTS_MAX, DeletionRecord, Deletions, ReasonName, Record};
use gc_print::Block;
use serde_json::json;

use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::audit::{self, WHY_MISSING};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::{self, printable};

/// How far back the journal is searched for an object of a type that is not served: a week.
const UNSERVED_WITHIN_S: u64 = 7 * 86_400;
/// Without `--daemon`, only an object that is at most a day old is checked for a predecessor.
const RECREATED_WITHIN_S: i64 = 86_400;

/// An object that does not exist.
pub(crate) enum Deleted<'a> {
    Uid(&'a str),
    Named(&'a Target),
}

/// The deletion of an object. Fails if the journal cannot be read or does not know the deletion.
pub(super) fn deletion_of(
    cluster: &ClusterView,
    object: &Deleted<'_>,
    connection: &Connection,
) -> Result<Record, Failure> {
    let (path, absent) = match object {
        Deleted::Uid(uid) => {
            (daemon::path("/debug/journal", &[("uid", uid)]), format!("no object has the UID {uid}"))
        }
        Deleted::Named(target) => {
            let place = match target.namespace.as_str() {
                "" => String::new(),
                namespace => format!(" in the namespace {namespace:?}"),
            };
            (path_of(target), format!("{} {:?} does not exist{place}", target.resource, target.name))
        }
    };
    let records: Vec<Record> = match &cluster.daemon {
        Some(daemon) => daemon.get(&path)?,
        None => {
            let forward = PortForward::start(cluster, connection, 0).map_err(|reason| {
                Failure::new(&absent).hint(format!(
                    "to find out why it was deleted, add --daemon with the address of gc-daemon \
                     ({reason}){}",
                    reason.advice()
                ))
            })?;
            Daemon::behind(forward)?.get(&path)?
        }
    };
    let Some(record) = deletion_among(&records) else {
        return Err(Failure::new(format!(
            "{absent}, and gc-daemon does not know its deletion: it keeps only the newest deletions, \
             and those from before its start only if it has a journal file"
        )));
    };
    Ok(record.clone())
}

/// Explains the deletion of an object whose type is no longer served. `words` are `TYPE/NAME` or `TYPE NAME`. Returns
/// `None`, and prints nothing, if the type is served or no journal knows such an object.
pub(crate) fn why_unserved(
    cluster: &ClusterView,
    words: &[String],
    connection: &Connection,
    out: &mut Report<'_>,
) -> Option<()> {
    let (type_name, name) = match words {
        [word] => word.split_once('/')?,
        [type_name, name] => (type_name.as_str(), name.as_str()),
        _ => return None,
    };
    if cluster.resource(type_name).is_some() || type_name.is_empty() || name.is_empty() {
        return None;
    }
    let records: Vec<Record> = with_daemon(cluster, connection, |daemon| {
        let (since, limit) = (UNSERVED_WITHIN_S.to_string(), DELETED_OBJECTS_MAX.to_string());
        let query = [("since", &*since), ("type", type_name), ("name", name), ("limit", &limit)];
        let found: Deletions = daemon.get(&daemon::path("/debug/journal/deleted", &query)).ok()?;
        let newest = found.objects.iter().rfind(|it| ["", &cluster.namespace].contains(&&*it.namespace))?;
        daemon.get(&daemon::path("/debug/journal", &[("uid", &newest.uid)])).ok()
    })?;
    report(cluster, deletion_among(&records)?, out);
    Some(())
}

/// One line about an earlier object with the name of `target`, whose UID is `uid` and which was created at `created_s`.
/// `None` if there was none, or if no journal can be read.
pub(crate) fn earlier_object(
    cluster: &ClusterView,
    connection: &Connection,
    target: &Target,
    uid: &str,
    created_s: i64,
) -> Option<String> {
    // Reaching gc-daemon starts `kubectl port-forward`. That is too slow for many objects, and seldom useful for old
    // ones.
    if cluster.daemon.is_none() && (cluster.selects_many || created_s < cluster.now_s() - RECREATED_WITHIN_S)
    {
        return None;
    }
    let mut records: Vec<Record> =
        with_daemon(cluster, connection, |daemon| daemon.get(&path_of(target)).ok())?;
    records.retain(|record| record.uid != uid);
    let record = deletion_among(&records)?;
    let why = match record.causes.last() {
        Some(root) if root.was_observed => format!(", because {} was deleted", name_of(root)),
        Some(root) => format!(", because {} did not exist", name_of(root)),
        None => String::new(),
    };
    let Record { uid, time, .. } = record;
    Some(printable(&format!(
        "An earlier object of this name, with the UID {uid}, was deleted at {time}{why}."
    )))
}

/// Calls `ask` with the gc-daemon of `--daemon` or of the cluster, if there is one.
fn with_daemon<T>(
    cluster: &ClusterView,
    connection: &Connection,
    ask: impl FnOnce(&Daemon) -> Option<T>,
) -> Option<T> {
    match &cluster.daemon {
        Some(daemon) => ask(daemon),
        None => ask(&Daemon::reach_quietly(cluster, connection)?),
    }
}

/// The path of the journal's entries for all objects with the name of `target`.
fn path_of(Target { resource, namespace, name }: &Target) -> String {
    daemon::path(
        "/debug/journal",
        &[("resource", &resource.to_string()), ("namespace", namespace), ("name", name)],
    )
}

/// The record for the deletion of the newest object. `records` are sorted newest first.
fn deletion_among(records: &[Record]) -> Option<&Record> {
    let newest = records.iter().find(|record| is_deletion(record))?;
    // Prefer the record of gc-daemon's own delete request. There can be a newer, misleading record: if gc-daemon
    // restarts while the object is terminating, it attributes the deletion to another client.
    let is_own = |record: &&Record| {
        record.uid == newest.uid
            && record.action == ActionName::Delete
            && record.answer == "accepted"
            && is_deletion(record)
    };
    // For the same reason, the first of several observations counts.
    let is_observed =
        |record: &&Record| record.uid == newest.uid && record.action == ActionName::ObservedDeletion;
    let first_observed = || records.iter().rfind(is_observed).filter(|_| is_observed(&newest));
    Some(records.iter().find(is_own).or_else(first_observed).unwrap_or(newest))
}

pub(super) fn report(cluster: &Cluster, record: &Record, out: &mut Report<'_>) {
    out.separate();
    match out.format {
        Format::Text => write(cluster, record, out),
        _ => out.add(json!({ "deletion": record })),
    }
}

fn name_of(cause: &DeletionRecord) -> String {
    text::name(&cause.kind, &cause.api_version, "", &cause.name, "")
}

/// Whether the journal record shows that its object was deleted.
fn is_deletion(record: &Record) -> bool {
    match record.action {
        ActionName::ObservedDeletion => true,
        _ if record.ends_grace_period() => false,
        // `gone` is the time at which the object disappeared. The journal file does not store this time, so an accepted
        // delete request also counts as a deletion.
        ActionName::Delete => !record.gone.is_empty() || record.answer == "accepted",
        ActionName::WouldDelete => !record.gone.is_empty(),
        ActionName::PatchOwnerReferences | ActionName::PatchFinalizers => false,
    }
}

fn write(cluster: &Cluster, record: &Record, out: &mut Report<'_>) {
    let name = |api_version: &str, kind: &str, name: &str| text::name(kind, api_version, "", name, "");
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
    out.lines("", &format!("{object} was deleted at {}{why}.", record.time));
    let Some(first) = record.causes.last() else { return };
    let deletions = record.causes.iter().rev().filter(|cause| cause.was_observed);
    let deletions = deletions.map(|cause| vec![cause.time.clone(), name_of(cause)]);
    let heading = vec!["TIME".to_owned(), "DELETED".to_owned()];
    let rows = std::iter::once(heading).chain(deletions).chain([vec![record.time.clone(), object]]);
    out.blank();
    out.table("", &rows.collect::<Vec<_>>());
    let (first_name, time) = (name_of(first), &first.time);
    let advice = if first.was_observed {
        format!("A user or a controller deleted {first_name}. The API server's audit log at {time} says who.")
    } else {
        format!("The journal has no deletion of {first_name}: {WHY_MISSING}.")
    };
    out.blank();
    out.lines("", &advice);
    if let Some(resource) =
        cluster.kinds.resolve(&first.api_version, &first.kind).filter(|_| first.was_observed)
    {
        let namespace = if resource.namespaced { record.namespace.as_str() } else { "" };
        let query = audit::query(&resource.to_string(), namespace, &first.name);
        out.push(Block::Table("  ", vec![vec![query]]));
    }
}

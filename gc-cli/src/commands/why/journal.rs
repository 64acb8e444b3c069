//! Finds the entry of gc-daemon's journal for an object that does not exist any more (X1b).

use gc_api::Target;
use gc_journal::journal::{DELETED_OBJECTS_MAX, Deletions, Record};

use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::PortForward;
use crate::output::failure::Failure;
use crate::past::journal::deletion_among;

/// How far back the journal is searched for an object of a type that is not served: a week.
const UNSERVED_WITHIN_S: u64 = 7 * 86_400;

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
        Deleted::Named(target) => (path_of(target), absence(target)),
    };
    let records: Vec<Record> = match &cluster.daemon {
        Some(daemon) => daemon.get(&path)?,
        None => {
            let forward = PortForward::start(cluster, connection).map_err(|reason| {
                Failure::new(&absent).hint(format!(
                    "to find out why it was deleted, add --daemon with the address of gc-daemon \
                     ({reason}){}",
                    reason.advice()
                ))
            })?;
            Daemon::behind(forward).get(&path)?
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

pub(super) fn absence(target: &Target) -> String {
    let place = match target.namespace.as_str() {
        "" => String::new(),
        namespace => format!(" in the namespace {namespace:?}"),
    };
    format!("{} {:?} does not exist{place}", target.resource, target.name)
}

/// The deletion of an object whose type is no longer served. `words` are `TYPE/NAME` or `TYPE NAME`. `None` if the type
/// is served, or if no journal knows such an object.
pub(super) fn deletion_of_unserved(
    cluster: &ClusterView,
    words: &[String],
    connection: &Connection,
) -> Option<Record> {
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
    deletion_among(&records).cloned()
}

/// The deletion of an earlier object with the name of `target`, whose own UID is `uid`.
pub(super) fn earlier_deletion(
    cluster: &ClusterView,
    connection: &Connection,
    target: &Target,
    uid: &str,
) -> Option<Record> {
    let mut records: Vec<Record> =
        with_daemon(cluster, connection, |daemon| daemon.get(&path_of(target)).ok())?;
    records.retain(|record| record.uid != uid);
    deletion_among(&records).cloned()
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

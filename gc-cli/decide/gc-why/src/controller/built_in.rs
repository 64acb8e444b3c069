//! The state of a controller of kube-controller-manager, or of gc-daemon in its place.

use gc_api::{NamespaceFilter, ObjectExt, ObjectId};
use gc_core::cascades::lease::{DEFAULT_NAME, DEFAULT_NAMESPACE, is_of_daemon};
use gc_explain::FinalizerEntry;
use serde_json::Value;

use super::lease::{self, Leases};
use crate::facts::Facts;
use crate::finding::{Proof, Standing, State, Step, Unread};

/// `names` are those of the Leases, separated by commas.
pub(super) fn standing(
    facts: &Facts,
    entry: Option<&FinalizerEntry>,
    names: &'static str,
    id: &ObjectId,
) -> Standing {
    let Leases { all, missing } = lease::list(facts, entry);
    let is_own =
        |it: &&Value| names.split(',').any(|name| name.split_once('/') == Some((it.namespace(), it.name())));
    // gc-daemon's Lease can have any name. Outside kube-system it counts only if there is none inside.
    let mut daemons: Vec<&Value> =
        all.iter().copied().filter(|lease| names.contains(DEFAULT_NAME) && is_of_daemon(lease)).collect();
    if daemons.iter().any(|lease| lease.namespace() == DEFAULT_NAMESPACE) {
        daemons.retain(|lease| lease.namespace() == DEFAULT_NAMESPACE);
    }
    let own: Vec<&Value> = all.into_iter().filter(|lease| is_own(lease) || daemons.contains(lease)).collect();
    let all_are = |is_held: bool| own.iter().all(|it| lease::is_renewed(facts, it) == Some(is_held));
    let is_only_daemon = names.contains(DEFAULT_NAME) && missing.is_none() && own.len() == daemons.len();
    if let Some(standing) = excluded(facts, id).filter(|_| is_only_daemon) {
        return standing;
    }
    let (state, join): (State, fn(Proof, Proof) -> Proof) = match (all_are(true), all_are(false)) {
        (true, _) => (State::Healthy, Proof::and),
        (_, true) => (State::NotRunning, Proof::and),
        // kube-controller-manager still holds its Lease after gc-daemon has replaced its garbage collector.
        _ => (State::Unknown, Proof::but),
    };
    let has_daemon_stopped = !daemons.is_empty() && !is_any_renewed(facts, &daemons);
    let is_only_manager_left = has_daemon_stopped && is_any_renewed(facts, &own);
    match (own.iter().map(|it| lease::proof(facts, it)).reduce(join), missing) {
        (Some(proof), _) if state.is_down() => Standing::new(state, proof).advising(Step::StartControlPlane),
        (Some(proof), _) if is_only_manager_left => {
            Standing::new(state, proof.and(Proof::MayBeTurnedOff)).advising(Step::CheckDaemon)
        }
        (Some(proof), _) if has_daemon_stopped => Standing::new(state, proof).advising(Step::CheckDaemon),
        (Some(proof), _) => Standing::new(state, proof),
        (None, Some(missing)) => Standing::new(State::Unknown, Proof::Unread(missing, Unread::Lease)),
        (None, None) => Standing::new(State::Unknown, Proof::NoLease(names)),
    }
}

fn is_any_renewed(facts: &Facts, leases: &[&Value]) -> bool {
    leases.iter().any(|it| lease::is_renewed(facts, it) == Some(true))
}

/// The standing of a gc-daemon whose `--namespaces` does not cover the object.
fn excluded(facts: &Facts, id: &ObjectId) -> Option<Standing> {
    let patterns = &facts.daemon_namespaces;
    let namespace = if id.is("", "Namespace") { &id.name } else { &id.namespace };
    if patterns.is_empty() || NamespaceFilter::only(patterns).has_namespace(namespace) {
        return None;
    }
    let standing = Standing::new(State::ServesAnotherNamespace, Proof::DaemonNamespaces(patterns.clone()));
    Some(standing.advising(Step::WidenDaemon(namespace.clone())))
}

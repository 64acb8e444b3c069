//! Reads and words what [`gc_restore::leftovers`] decides: the claims that go as soon as their namespace exists again.

use gc_api::ObjectExt;
use gc_client::Error;
use gc_print::Command;
use gc_restore::leftovers::{self, ClaimRead, Verdict, new_namespaces};
use gc_restore::{Entry, Write};
use gc_volumes::{Advice, Volume};
use serde_json::Value;

use crate::cluster::{Cluster, Lookup, map_in_parallel};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::volumes::RetainOffers;

/// The namespaces that the plan creates, and that are gone already. [`late_objection`] checks those that are still
/// terminating.
pub(super) fn missing_namespaces(cluster: &Cluster, entries: &[Entry]) -> Vec<String> {
    let missing = map_in_parallel(new_namespaces(entries).collect(), |name| {
        may_be_missing(cluster, name).then(|| name.clone())
    });
    missing.into_iter().flatten().collect()
}

/// The volumes whose data could be destroyed by creating the missing `namespaces`.
///
/// # Errors
///
/// If a claim may be left in one, but the volumes cannot be read, and so cannot be retained.
pub(super) fn volumes_at_risk(
    cluster: &Cluster,
    namespaces: &[String],
    out: &mut Report<'_>,
) -> Result<Vec<Value>, Failure> {
    if namespaces.is_empty() {
        return Ok(Vec::new());
    }
    let error = match list_endangered_volumes(cluster, namespaces) {
        Ok(volumes) => return Ok(volumes),
        Err(error) => error,
    };
    for namespace in namespaces {
        check_claims(cluster, namespace, &error, out)?;
    }
    Ok(Vec::new())
}

/// Why `write` must not be sent, if it creates a namespace that somebody has finalized by force while the restore asked
/// or waited. `checked` has the namespaces that [`volumes_at_risk`] has searched before the question.
pub(super) fn late_objection(cluster: &Cluster, write: &Write, checked: &[String]) -> Option<String> {
    let name = leftovers::unchecked_namespace(write, checked).filter(|name| may_be_missing(cluster, name))?;
    let claims = match list_endangered_volumes(cluster, std::slice::from_ref(name)) {
        Ok(volumes) => claim_names(&volumes),
        Err(_) => match list_leftover_claims(cluster, name) {
            Ok(claims) => claims,
            Err(error) => {
                return Some(format!(
                    "the old namespace has gone, but creating it could destroy the data of claims that are left in \
                     it: {error}. Restore again to see how to go on"
                ));
            }
        },
    };
    if claims.is_empty() {
        return None;
    }
    Some(format!(
        "the old namespace has gone, but creating it now could destroy the data of these claims: {}. Their volumes \
         must be retained first; restore again to see how",
        claims.join(", ")
    ))
}

/// Refuses to go on if one of the `volumes` at risk is still not retained, unless the user has declined to retain it.
pub(super) fn check_retained(
    volumes: Vec<Value>,
    offers: &RetainOffers<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    match leftovers::verdict(volumes, |volume| offers.was_declined(volume)) {
        Verdict::Safe => Ok(()),
        Verdict::Declined(volumes) => {
            advise_retaining(&volumes, out);
            Ok(())
        }
        Verdict::Refused(volumes) => {
            advise_retaining(&volumes, out);
            Err(refusal().hint("retain the volumes first, or ask somebody who may change them"))
        }
    }
}

/// Names the claims of volumes that are not retained, and the command that retains them.
pub(super) fn advise_retaining(volumes: &[Value], out: &mut Report<'_>) {
    let names: Vec<&str> = volumes.iter().map(|volume| Volume::new(volume).name).collect();
    let text = format!(
        "The volumes of these claims are still bound, although their namespace is missing: {}. A terminating claim \
         goes with its data as soon as its namespace exists again. To keep the data, first run:",
        claim_names(volumes).join(", ")
    );
    out.advise(&text, Command::patch_volumes(&names, &Advice::Retain));
}

/// The refusal to create a namespace before the volumes of its leftover claims are retained.
pub(super) fn refusal() -> Failure {
    Failure::refused("nothing was restored, because that could destroy data")
}

fn may_be_missing(cluster: &Cluster, namespace: &str) -> bool {
    !matches!(cluster.look_up("", "namespaces", "", namespace), Lookup::Found(_))
}

fn claim_names(volumes: &[Value]) -> Vec<String> {
    volumes.iter().filter_map(|volume| Some(Volume::new(volume).claim?.to_string())).collect()
}

fn list_endangered_volumes(cluster: &Cluster, namespaces: &[String]) -> Result<Vec<Value>, Error> {
    let exposed = cluster.list_volumes(|volume| leftovers::is_exposed(volume, namespaces)).needed()?;
    let endangered = map_in_parallel(exposed, |volume| {
        read_claim(cluster, &Volume::new(&volume)).may_be_left_over().then_some(volume)
    });
    Ok(endangered.into_iter().flatten().collect())
}

fn read_claim(cluster: &Cluster, volume: &Volume<'_>) -> ClaimRead {
    let Some(claim) = volume.claim else { return ClaimRead::Absent };
    let Some(claims) = cluster.built_in("", "persistentvolumeclaims") else { return ClaimRead::Unknown };
    match cluster.find_metadata(claims, claim.namespace, claim.name).for_advice() {
        Some(Some(metadata)) if metadata.being_deleted => ClaimRead::Terminating,
        Some(Some(_)) => ClaimRead::Staying,
        Some(None) => ClaimRead::Absent,
        None => ClaimRead::Unknown,
    }
}

/// Looks at the claims alone, for a user who cannot read the volumes.
fn check_claims(
    cluster: &Cluster,
    namespace: &str,
    volumes_error: &Error,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let text = match list_leftover_claims(cluster, namespace) {
        Ok(claims) if claims.is_empty() => return Ok(()),
        Ok(claims) => format!(
            "These claims are left in the missing namespace {namespace}, and go as soon as it exists again: {}. That \
             can destroy their data. Have an administrator give their volumes the policy Retain. Only then, or if the \
             data may go, create the namespace yourself, and restore again:",
            claims.join(", ")
        ),
        Err(_) => format!(
            "The claims of the missing namespace {namespace} cannot be read. If it was finalized by force, those that \
             are left go with their data as soon as it exists again. Have an administrator run this restore. Or, if \
             no claim is left, create the namespace yourself, and restore again:"
        ),
    };
    let command = Command::kubectl("create namespace").word(namespace);
    out.advise(&text, command);
    let message = format!("nothing was restored, because the volumes cannot be read: {volumes_error}");
    Err(Failure::refused(message))
}

/// Each terminating claim of a namespace that has a volume, as `CLAIM (volume NAME)`.
fn list_leftover_claims(cluster: &Cluster, namespace: &str) -> Result<Vec<String>, Error> {
    let mut claims = Vec::new();
    let Some(resource) = cluster.built_in("", "persistentvolumeclaims") else { return Ok(claims) };
    cluster
        .list_each(resource, namespace, |json| {
            if let Some(volume) = leftovers::volume_at_stake(&json) {
                claims.push(format!("{} (volume {volume})", json.name()));
            }
        })
        .needed()?;
    Ok(claims)
}

//! Malformed objects: the API server stores them, but gc-client cannot decode them in full (S9). Any tenant can create
//! such objects.

use serde_json::{Value, json};

use super::kinds::Kind;
use super::link::Link;
use super::truth::{Object, Truth, Violation};
use super::users::{NAMESPACES, patch, reference, references};
use crate::random::Random;
use crate::sim::{INVALID_TEXT, Request};

/// The share of runs with malformed objects.
const WORLDS_PERMILLE: u32 = 100;
/// The share of user actions that create a malformed object, in runs that have such objects.
pub(super) const ACTS_PERMILLE: u32 = 50;
/// A number of finalizers that kube-apiserver accepts, but that is too large for gc-client.
const FINALIZERS: u32 = 64_000;

/// Whether users create malformed objects in the run with this seed.
pub(super) fn has_malformed(seed: u64) -> bool {
    Random::apart(seed, 6).permille(WORLDS_PERMILLE)
}

/// Whether an object has too many finalizers, or an owner name that contains [`INVALID_TEXT`]. Half of [`FINALIZERS`]
/// already counts as too many, because users may have removed a few since the object was created.
pub(super) fn is_malformed(object: &Value) -> bool {
    let list = |pointer: &str| object.pointer(pointer).and_then(Value::as_array).map(Vec::as_slice);
    let owners = list("/metadata/ownerReferences").unwrap_or_default();
    owners.iter().any(|owner| owner["name"].as_str().is_some_and(|name| name.contains(INVALID_TEXT)))
        || list("/metadata/finalizers").is_some_and(|finalizers| FINALIZERS as usize / 2 <= finalizers.len())
}

/// Whether the Orphan deletion of this owner is blocked because the owner or one of its dependents is malformed.
pub(super) fn blocks_orphaning(truth: &Truth, owner: &str) -> bool {
    let mut malformed = truth.objects.values().filter(|object| object.is_malformed);
    malformed.any(|object| object.meta.uid == owner || object.names(owner))
}

/// Whether every pending Orphan deletion is blocked by a malformed object.
pub(super) fn all_orphaning_is_blocked(truth: &Truth) -> bool {
    let mut orphaning = truth.objects.values().filter(|object| object.is_orphaning());
    orphaning.all(|owner| blocks_orphaning(truth, &owner.meta.uid))
}

/// Repairs all malformed objects by removing their owner references and finalizers.
pub(super) fn repair(link: &mut Link) -> Result<(), Violation> {
    let malformed: Vec<Object> = link.truth.objects.values().filter(|o| o.is_malformed).cloned().collect();
    for object in malformed {
        let body = json!({"metadata": {"ownerReferences": [], "finalizers": []}});
        patch(link, &object, &body)?;
    }
    Ok(())
}

/// Creates an object with too many finalizers, or with an owner whose name is not valid UTF-8.
pub(super) fn create(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let kinds: Vec<&Kind> = link.truth.kinds_served().collect();
    let Some(kind) = chance.pick(&kinds) else { return Ok(String::new()) };
    let namespace = if kind.namespaced { chance.one_of(&NAMESPACES) } else { "" };
    let mut owner = reference(link, chance, namespace);
    let mut finalizers = Vec::new();
    // An object with this many finalizers makes listing its resource a hundred times slower, so keep this case rare.
    if chance.permille(10) {
        finalizers.extend((0..FINALIZERS).map(|number| format!("a.b/{number}")));
    } else {
        let name = owner["name"].as_str().unwrap_or_default();
        owner["name"] = format!("{name}{INVALID_TEXT}").into();
    }
    let mut owners = references(link, chance, namespace);
    owners.push(owner);
    let name = format!("malformed-{}", chance.below(3));
    let body = json!({
        "apiVersion": kind.preferred(), "kind": kind.kind,
        "metadata": {"name": name, "ownerReferences": owners, "finalizers": finalizers},
    });
    let code = link.ask(Request::post(&kind.path(namespace, ""), &body))?;
    let (owners, finalizers) = (owners.len(), finalizers.len());
    Ok(format!(
        "creates the malformed {}/{name} {namespace} with {owners} owners, {finalizers} finalizers: {code}",
        kind.short
    ))
}

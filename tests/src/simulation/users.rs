//! Users and other controllers. They create, change and delete objects, with valid and invalid owner references.

use serde_json::{Value, json};

use super::kinds::{DEFINITIONS_PATH, KINDS, Kind};
use super::link::Link;
use super::truth::{FINALIZERS, Object, Violation};
use crate::random::Random;
use crate::sim::INVALID_TEXT;
use crate::sim::Request;

pub(super) const NAMESPACES: [&str; 2] = ["a", "b"];
/// Object names. The pool is small, so that names are often reused.
const NAMES: [&str; 5] = ["n0", "n1", "n2", "n3", "n4"];
/// Finalizers of other controllers.
pub(super) const HOLDS: [&str; 2] = ["example.com/hold", "example.com/keep"];
/// The share of user actions that create a malformed object, in runs that have such objects.
const MALFORMED_PERMILLE: u32 = 50;

/// Creates the namespaces and CRDs that exist at the start of a run.
pub(super) fn prepare(link: &mut Link) -> Result<(), Violation> {
    for namespace in NAMESPACES {
        link.ask(Request::post("/api/v1/namespaces", &json!({"metadata": {"name": namespace}})))?;
    }
    for kind in KINDS.iter().filter(|kind| kind.custom) {
        install(link, kind)?;
    }
    Ok(())
}

pub(super) fn install(link: &mut Link, kind: &Kind) -> Result<u16, Violation> {
    link.ask(Request::post(DEFINITIONS_PATH, &kind.definition()))
}

pub(super) fn uninstall(link: &mut Link, kind: &Kind) -> Result<u16, Violation> {
    link.ask(Request::delete(&format!("{DEFINITIONS_PATH}/{}", kind.store())))
}

/// Performs a random user action. Returns a description for the trace.
pub(super) fn act(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    if link.has_malformed && chance.permille(MALFORMED_PERMILLE) {
        return create_malformed(link, chance);
    }
    match chance.below(20) {
        0..=6 => create(link, chance),
        7..=9 => change_owners(link, chance),
        10..=14 => delete(link, chance),
        15..=17 => change_finalizers(link, chance),
        _ => touch(link, chance),
    }
}

pub(super) fn create(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let kinds: Vec<&Kind> = link.truth.kinds_served().collect();
    let Some(kind) = chance.pick(&kinds) else { return Ok(String::new()) };
    let namespace = if kind.namespaced { chance.one_of(&NAMESPACES) } else { "" };
    let name = chance.one_of(&NAMES);
    let owners = references(link, chance, namespace);
    let mut finalizers: Vec<&str> = Vec::new();
    if chance.permille(200) {
        finalizers.extend(chance.pick(&HOLDS));
    }
    if chance.permille(30) {
        finalizers.push(if chance.permille(500) { "orphan" } else { "foregroundDeletion" });
    }
    let body = json!({
        "apiVersion": kind.preferred(), "kind": kind.kind,
        "metadata": {"name": name, "ownerReferences": owners, "finalizers": finalizers},
    });
    let code = link.ask(Request::post(&kind.path(namespace, ""), &body))?;
    let owners = show_owners(&owners);
    Ok(format!("creates {}/{name} {namespace} owners=[{owners}] {finalizers:?}: {code}", kind.short))
}

/// Creates an object of a namespaced kind, whose only owner is `owner`.
pub(super) fn create_dependent(
    link: &mut Link,
    chance: &mut Random,
    kind: &Kind,
    owner: &Object,
) -> Result<String, Violation> {
    let namespace = if owner.kind.namespaced { &owner.meta.namespace } else { chance.one_of(&NAMESPACES) };
    let name = chance.one_of(&NAMES);
    let metadata = json!({"name": name, "ownerReferences": [reference_to(owner)]});
    let body = json!({"apiVersion": kind.preferred(), "kind": kind.kind, "metadata": metadata});
    let code = link.ask(Request::post(&kind.path(namespace, ""), &body))?;
    Ok(format!("creates {}/{name} {namespace} for {}: {code}", kind.short, owner.show()))
}

pub(super) fn reference_to(owner: &Object) -> Value {
    json!({
        "apiVersion": owner.kind.preferred(), "kind": owner.kind.kind, "name": owner.meta.name, "uid": owner.meta.uid,
    })
}

pub(super) fn change_owners(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some(object) = any(link, chance) else { return Ok("finds nothing to re-parent".into()) };
    let owners = references(link, chance, &object.meta.namespace);
    let shown = show_owners(&owners);
    let code = patch(link, &object, &json!({"metadata": {"ownerReferences": owners}}))?;
    Ok(format!("gives {} the owners [{shown}]: {code}", object.show()))
}

fn delete(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let owner = any_owner(link, chance).filter(|_| chance.permille(500));
    let Some(object) = owner.or_else(|| any(link, chance)) else {
        return Ok("finds nothing to delete".into());
    };
    let policies = ["", "Background", "Foreground", "Foreground", "Orphan", "Orphan"];
    delete_with(link, &object, chance.one_of(&policies))
}

pub(super) fn delete_with(link: &mut Link, object: &Object, policy: &str) -> Result<String, Violation> {
    let path = object.path();
    let path = if policy.is_empty() { path } else { format!("{path}?propagationPolicy={policy}") };
    let code = link.ask(Request::delete(&path))?;
    Ok(format!("deletes {} ({policy}): {code}", object.show()))
}

/// Adds another controller's finalizer, or removes finalizers, sometimes even a garbage collection finalizer.
fn change_finalizers(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some(object) = any(link, chance) else { return Ok("finds nothing to hold".into()) };
    let mut finalizers = object.meta.finalizers.clone();
    match chance.below(4) {
        0 => {
            let hold = chance.one_of(&HOLDS);
            if !object.has(hold) {
                finalizers.insert(chance.below(finalizers.len() + 1), hold.into());
            }
        }
        1 | 2 => finalizers.retain(|f| !HOLDS.contains(&f.as_str())),
        _ => {
            let at = chance.below(finalizers.len());
            if at < finalizers.len() {
                finalizers.remove(at);
            }
        }
    }
    let code = patch(link, &object, &json!({"metadata": {"finalizers": finalizers}}))?;
    Ok(format!("sets the finalizers of {} to {finalizers:?}: {code}", object.show()))
}

/// Changes an annotation, so that the resourceVersion changes.
fn touch(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some(object) = any(link, chance) else { return Ok("finds nothing to write to".into()) };
    let stamp = chance.next().to_string();
    let code = patch(link, &object, &json!({"metadata": {"annotations": {"stamp": stamp}}}))?;
    Ok(format!("writes to {}: {code}", object.show()))
}

/// Repairs malformed objects, and removes the finalizers of other controllers from all objects. Returns how many
/// objects had such a finalizer.
pub(super) fn release_held_objects(link: &mut Link) -> Result<usize, Violation> {
    repair_malformed(link)?;
    let held: Vec<Object> =
        link.truth.objects.values().filter(|o| HOLDS.iter().any(|hold| o.has(hold))).cloned().collect();
    for object in &held {
        let rest: Vec<&String> =
            object.meta.finalizers.iter().filter(|f| !HOLDS.contains(&f.as_str())).collect();
        patch(link, object, &json!({"metadata": {"finalizers": rest}}))?;
    }
    Ok(held.len())
}

pub(super) fn any(link: &Link, chance: &mut Random) -> Option<Object> {
    if chance.permille(300)
        && let Some(object) = chance.pick(&link.processing).and_then(|uid| link.truth.objects.get(uid))
    {
        return Some(object.clone());
    }
    let count = link.truth.objects.len();
    link.truth.objects.values().nth(chance.below(count)).cloned()
}

/// Picks a random object, then one of its owners. Returns `None` if it has none, or that owner does not exist.
fn any_owner(link: &Link, chance: &mut Random) -> Option<Object> {
    let dependent = any(link, chance)?;
    let reference = chance.pick(&dependent.meta.owner_references)?;
    link.truth.objects.get(&reference.uid).cloned()
}

pub(super) fn references(link: &Link, chance: &mut Random, namespace: &str) -> Vec<Value> {
    let count = chance.one_of(&[0, 0, 1, 1, 1, 1, 2, 2, 3]);
    (0..count).map(|_| reference(link, chance, namespace)).collect()
}

pub(super) fn reference(link: &Link, chance: &mut Random, namespace: &str) -> Value {
    let target = match chance.below(20) {
        0..=14 => likely_owner(link, chance, namespace),
        15..=17 => chance.pick(&link.truth.past).cloned(),
        _ => None,
    };
    let (kind, name, uid) = match &target {
        Some(target) => (target.kind, target.meta.name.clone(), target.meta.uid.clone()),
        None => {
            let kind = &KINDS[chance.below(KINDS.len())];
            let name = chance.one_of(&NAMES);
            // Draw from only three UIDs, so that dependents share absent owners, possibly under different kinds or
            // names.
            (kind, name.into(), format!("00000000-0000-4000-8000-00000000000{}", chance.below(3)))
        }
    };
    let mut reference = json!({"apiVersion": kind.preferred(), "kind": kind.kind, "name": name, "uid": uid});
    add_mistake(&mut reference, chance, kind);
    match chance.below(10) {
        0..=5 => reference["blockOwnerDeletion"] = true.into(),
        6 => reference["blockOwnerDeletion"] = false.into(),
        _ => {}
    }
    reference
}

/// Sometimes gives an owner reference a wrong name, kind or API version, or a valid API version that is not preferred.
fn add_mistake(reference: &mut Value, chance: &mut Random, kind: &Kind) {
    if kind.versions.len() > 1 && chance.permille(150) {
        reference["apiVersion"] = kind.api_version(kind.versions.last().copied().unwrap_or_default()).into();
    }
    if !chance.permille(100) {
        return;
    }
    match chance.below(6) {
        0 | 1 => reference["name"] = chance.one_of(&NAMES).into(),
        2 => {
            let other = &KINDS[chance.below(KINDS.len())];
            reference["kind"] = other.kind.into();
            reference["apiVersion"] = other.preferred().into();
        }
        3 => reference["kind"] = "Nothing".into(),
        4 => reference["apiVersion"] = "v9".into(),
        _ => reference["name"] = chance.one_of(&["..", "a/b", "x%2Fy"]).into(),
    }
}

/// Picks a random owner, preferring objects that are in `namespace` or cluster-scoped.
fn likely_owner(link: &Link, chance: &mut Random, namespace: &str) -> Option<Object> {
    let mut found = None;
    for _ in 0..3 {
        found = any(link, chance);
        if found.as_ref().is_some_and(|o| o.meta.namespace == namespace || o.meta.namespace.is_empty()) {
            break;
        }
    }
    found
}

fn show_owners(owners: &[Value]) -> String {
    let show = |o: &Value| {
        let text = |key: &str| o[key].as_str().unwrap_or_default().to_owned();
        let block = if o["blockOwnerDeletion"] == true { "!" } else { "" };
        let uid = text("uid");
        let uid = if uid.starts_with("00000000") { uid.as_str() } else { super::truth::short_uid(&uid) };
        format!("{} {}/{}#{uid}{block}", text("apiVersion"), text("kind"), text("name"))
    };
    owners.iter().map(show).collect::<Vec<_>>().join(", ")
}

pub(super) fn patch(link: &mut Link, object: &Object, body: &Value) -> Result<u16, Violation> {
    link.ask(Request::merge_patch(&object.path(), body))
}

/// Repairs all malformed objects by removing their owner references and finalizers.
fn repair_malformed(link: &mut Link) -> Result<(), Violation> {
    let malformed: Vec<Object> = link.truth.objects.values().filter(|o| o.is_malformed).cloned().collect();
    for object in malformed {
        let body = json!({"metadata": {"ownerReferences": [], "finalizers": []}});
        patch(link, &object, &body)?;
    }
    Ok(())
}

/// Creates an object with too many finalizers, or with an owner whose name is not valid UTF-8.
fn create_malformed(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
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

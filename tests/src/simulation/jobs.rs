//! Simulates Jobs, in one run in ten. Users create and finish Jobs and change their TTLs, and clocks are skewed.

use jiff::Timestamp;
use serde_json::{Value, json};

use super::kinds::JOB;
use super::link::Link;
use super::truth::Violation;
use super::users::{HOLDS, NAMESPACES};
use crate::random::Random;
use crate::sim::Request;

/// The share of runs with Jobs.
const WORLDS_PERMILLE: u32 = 100;
/// In runs with Jobs: the share of simulation steps that change a Job or the collector's clock. These changes happen
/// only in the first phase of a run ("Storm" in `mod.rs`).
pub(super) const STEPS_PERMILLE: u32 = 200;
/// The pool of Job names. It is small, so that names are often reused.
const NAMES: [&str; 3] = ["j0", "j1", "j2"];
/// The TTLs that users choose from, in seconds. Most are short enough to expire while faults are still being injected.
const TTLS: [i64; 8] = [0, 0, 1, 2, 5, 10, 30, 300];
/// The possible skews of the collector's clock. Positive means ahead of the server.
const SKEWS_MS: [i64; 7] = [0, 0, 700, 20_000, 3_600_000, -700, -20_000];

pub(super) fn has_jobs(seed: u64) -> bool {
    Random::apart(seed, 4).permille(WORLDS_PERMILLE)
}

/// Creates or changes a random Job, or makes the collector's clock jump. Returns a description for the trace.
pub(super) fn act(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    match chance.below(20) {
        0..=4 => create(link, chance),
        5..=10 => finish(link, chance),
        11..=15 => change_ttl(link, chance),
        16 => create_again(link, chance),
        17 => label(link, chance),
        _ => {
            link.clock_ahead_ms = chance.one_of(&SKEWS_MS);
            Ok(format!("the collector's clock is {} ms ahead", link.clock_ahead_ms))
        }
    }
}

pub(super) fn create(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let namespace = chance.one_of(&NAMESPACES);
    let name = chance.one_of(&NAMES);
    create_named(link, chance, namespace, name)
}

fn create_named(
    link: &mut Link,
    chance: &mut Random,
    namespace: &str,
    name: &str,
) -> Result<String, Violation> {
    let finalizers: Vec<&str> = if chance.permille(150) { vec![HOLDS[0]] } else { Vec::new() };
    let spec = if chance.permille(800) {
        json!({"ttlSecondsAfterFinished": chance.one_of(&TTLS)})
    } else {
        json!({})
    };
    let body = json!({
        "apiVersion": "batch/v1", "kind": "Job",
        "metadata": {"name": name, "finalizers": finalizers}, "spec": spec,
    });
    let code = link.ask(Request::post(&JOB.path(namespace, ""), &body))?;
    Ok(format!("creates job/{name} @{namespace} {spec} {finalizers:?}: {code}"))
}

/// Finishes a Job, like the Job controller. Sometimes the finish time is in the future or missing, or the condition has
/// the status `False`.
fn finish(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some((path, shown)) = any(link, chance) else { return Ok("finds no job to finish".into()) };
    let ahead_s = if chance.below(12) == 0 { 20 } else { 0 };
    let at = Timestamp::from_second(link.server_ms() / 1_000 + ahead_s);
    let kind = if chance.permille(700) { "Complete" } else { "Failed" };
    let status = if chance.permille(900) { "True" } else { "False" };
    let mut condition = json!({"type": kind, "status": status});
    if chance.permille(950) {
        condition["lastTransitionTime"] = at.unwrap_or_default().to_string().into();
    }
    let status = json!({"status": {"conditions": [condition]}});
    let code = link.ask(Request::merge_patch(&format!("{path}/status"), &status))?;
    Ok(format!("finishes {shown} {condition}: {code}"))
}

/// Changes or removes a TTL, or sets an invalid one.
fn change_ttl(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some((path, shown)) = any(link, chance) else { return Ok("finds no job with a TTL".into()) };
    let ttl = match chance.below(8) {
        0 | 1 => Value::Null,
        2 => json!(-1),
        _ => json!(chance.one_of(&TTLS)),
    };
    let body = json!({"spec": {"ttlSecondsAfterFinished": ttl}});
    let code = link.ask(Request::merge_patch(&path, &body))?;
    Ok(format!("sets the TTL of {shown} to {ttl}: {code}"))
}

/// Changes a label of a Job, so that its resourceVersion changes.
fn label(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some((path, shown)) = any(link, chance) else { return Ok("finds no job to label".into()) };
    let body = json!({"metadata": {"labels": {"stamp": chance.next().to_string()}}});
    let code = link.ask(Request::merge_patch(&path, &body))?;
    Ok(format!("labels {shown}: {code}"))
}

/// Deletes a Job, and creates another one with its name.
fn create_again(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some((path, shown)) = any(link, chance) else { return Ok("finds no job to run again".into()) };
    let path = format!("{path}?propagationPolicy=Background");
    let code = link.ask(Request::delete(&path))?;
    let (namespace, name) = shown.split_once('/').unwrap_or_default();
    let text = create_named(link, chance, namespace, name)?;
    Ok(format!("deletes {shown}: {code}, and {text}"))
}

/// Picks a random Job, and returns its URL path and its `namespace/name`.
fn any(link: &Link, chance: &mut Random) -> Option<(String, String)> {
    let is_job = |object: &&super::truth::Object| object.kind == &JOB;
    let count = link.truth.objects.values().filter(is_job).count();
    let job = link.truth.objects.values().filter(is_job).nth(chance.below(count))?;
    let (namespace, name) = (&job.meta.namespace, &job.meta.name);
    Some((JOB.path(namespace, name), format!("{namespace}/{name}")))
}

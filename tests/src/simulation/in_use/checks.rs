//! The rules for the writes of the controllers. They read only the server, and share no code with gc-protection.

use std::time::Duration;

use gc_api::PROOF_AGE_MAX;
use serde_json::Value;

use super::NAMESPACE;
use crate::sim::{ApiServer, Timestamp, Write, object_meta};
use crate::simulation::{Check, Violation};

const CLAIMS: &str = "persistentvolumeclaims";
const VOLUMES: &str = "persistentvolumes";

/// When the attempt that sent a write began, and when it decided.
#[derive(Clone, Copy)]
pub(super) struct Times {
    /// The server's resourceVersion at the first step.
    pub began_at_version: u64,
    pub decided_at: Duration,
}

/// Checks a write that the server has just carried out.
pub(super) fn after_write(server: &ApiServer, write: &Write, times: Times) -> Result<(), Violation> {
    let fail =
        |check, what: &str| Err(Violation::new(check, format!("{} {}: {what}", write.resource, write.key)));
    let Some(before) = write.before.as_deref() else { return fail(Check::OtherWrite, "was created") };
    let own = protection(&write.resource);
    let others = |object: Option<&Value>| {
        let finalizers = object.map(|object| object_meta(object).finalizers).unwrap_or_default();
        finalizers.into_iter().filter(|finalizer| finalizer != own).collect::<Vec<_>>()
    };
    if others(Some(before)) != others(write.after.as_deref()) {
        return fail(Check::Finalizers, "the finalizers of others have changed");
    }
    if !object_meta(before).being_deleted {
        let after = write.after.as_deref().map(object_meta);
        let is_protected = after.is_some_and(|after| !after.being_deleted && after.has_finalizer(own));
        return if is_protected { Ok(()) } else { fail(Check::InUseReleased, "nobody had deleted it") };
    }
    let is_blocked = match write.resource.as_str() {
        // No kubelet starts a pod whose claim is terminating, so a pod that got its node later does not count.
        CLAIMS => server.objects("pods").iter().any(|pod| {
            let scheduled = first_write(server, pod, |pod| pod["spec"]["nodeName"] != "");
            let deleted = first_write(server, before, |claim| object_meta(claim).being_deleted);
            uses(pod, before)
                && scheduled.map(|write| write.resource_version) < deleted.map(|write| write.resource_version)
        }),
        VOLUMES => is_bound(server, before),
        // A Node may appear during the attempt, because no precondition covers it, but only within the age of a proof.
        _ => node_of(server, before).and_then(|node| first_write(server, &node, |_| true)).is_some_and(
            |created| {
                created.resource_version <= times.began_at_version
                    || created.time + PROOF_AGE_MAX < Timestamp::UNIX_EPOCH + times.decided_at
            },
        ),
    };
    if is_blocked { fail(Check::InUseReleased, "was released although its blocker exists") } else { Ok(()) }
}

/// Checks the objects that are left when the controllers are idle.
pub(super) fn at_rest(server: &ApiServer) -> Result<(), Violation> {
    for resource in [CLAIMS, VOLUMES, "pods"] {
        for object in server.objects(resource) {
            let meta = object_meta(&object);
            let is_protected = meta.has_finalizer(protection(resource));
            let is_left = match (resource, meta.being_deleted) {
                (CLAIMS, true) => {
                    is_protected && !server.objects("pods").iter().any(|pod| uses(pod, &object))
                }
                (VOLUMES, true) => is_protected && !is_bound(server, &object),
                (CLAIMS | VOLUMES, false) => !is_protected,
                (_, is_deleted) => is_deleted && !is_shut_down(&object) && node_of(server, &object).is_none(),
            };
            if is_left {
                return Err(Violation::new(Check::InUseLeft, format!("{resource} {}: {object}", meta.name)));
            }
        }
    }
    Ok(())
}

fn protection(resource: &str) -> &'static str {
    match resource {
        CLAIMS => "kubernetes.io/pvc-protection",
        VOLUMES => "kubernetes.io/pv-protection",
        _ => "",
    }
}

/// The first write after which `holds` was true of this object.
fn first_write<'s>(server: &'s ApiServer, object: &Value, holds: fn(&Value) -> bool) -> Option<&'s Write> {
    let is_first = |after: &Value| after["metadata"]["uid"] == object["metadata"]["uid"] && holds(after);
    server.writes().find(|write| write.after.as_deref().is_some_and(is_first))
}

fn uses(pod: &Value, claim: &Value) -> bool {
    let (source, claim) = (&pod["spec"]["volumes"][0], &claim["metadata"]);
    let is_ephemeral_claim = source["ephemeral"].is_object()
        && claim["name"] == format!("{}-scratch", object_meta(pod).name)
        && claim["ownerReferences"][0]["uid"] == pod["metadata"]["uid"];
    let is_named = source["persistentVolumeClaim"]["claimName"] == claim["name"];
    pod["spec"]["nodeName"] != "" && (is_named || (is_ephemeral_claim && !is_shut_down(pod)))
}

fn is_shut_down(pod: &Value) -> bool {
    pod["metadata"]["deletionGracePeriodSeconds"] == 0
}

fn is_bound(server: &ApiServer, volume: &Value) -> bool {
    let reference = &volume["spec"]["claimRef"];
    let claim = server.object(CLAIMS, NAMESPACE, reference["name"].as_str().unwrap_or_default());
    volume["status"]["phase"] == "Bound"
        && claim.is_some_and(|claim| claim["metadata"]["uid"] == reference["uid"])
}

fn node_of(server: &ApiServer, pod: &Value) -> Option<std::sync::Arc<Value>> {
    server.object("nodes", "", pod["spec"]["nodeName"].as_str()?)
}

//! Handles DELETE requests: options, preconditions, the three propagation policies and graceful deletion of Pods.
//! Namespaces and CRDs stay terminating until their objects are deleted.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::object::set_condition;
use super::object::{self, FOREGROUND, ORPHAN};
use super::protobuf;
use super::registry::{Actor, Registry, Scope};
use super::request::{Method, Request};
use super::resources::{DefaultPolicy, Resource};
use super::status::{ApiError, Named};

/// The finalizer that blocks the removal of a CRD until its custom resources are deleted.
pub(crate) const CLEANUP: &str = "customresourcecleanup.apiextensions.k8s.io";

/// `DeleteOptions` of meta.k8s.io/v1.
#[derive(Clone, Debug, Default)]
pub(crate) struct DeleteOptions {
    pub grace_period_s: Option<i64>,
    pub uid: Option<String>,
    pub resource_version: Option<String>,
    pub orphan_dependents: Option<bool>,
    pub propagation: Option<String>,
    pub dry_run: bool,
}

/// The result of a DELETE.
pub(crate) enum Deleted {
    /// The object was removed. This is its last state.
    Gone(Arc<Value>),
    /// The object is being deleted, but still exists.
    Waiting(Arc<Value>),
}

impl DeleteOptions {
    /// Reads the options from the body, or from the query if there is no body.
    pub fn parse(request: &Request) -> Result<DeleteOptions, ApiError> {
        let options = if request.body.is_empty() { from_query(request) } else { from_body(request)? };
        let is_valid = match options.propagation.as_deref() {
            None => true,
            Some("Foreground" | "Background" | "Orphan") => options.orphan_dependents.is_none(),
            Some(_) => false,
        };
        if is_valid {
            return Ok(options);
        }
        Err(ApiError::invalid("meta.k8s.io", "DeleteOptions", "", "propagationPolicy: Invalid value"))
    }
}

fn from_query(request: &Request) -> DeleteOptions {
    DeleteOptions {
        grace_period_s: request.query("gracePeriodSeconds").and_then(|v| v.parse().ok()),
        orphan_dependents: request.query("orphanDependents").map(|v| v != "false" && v != "0"),
        propagation: request.query("propagationPolicy").filter(|v| !v.is_empty()),
        dry_run: request.query("dryRun").is_some_and(|v| v == "All"),
        ..DeleteOptions::default()
    }
}

fn from_body(request: &Request) -> Result<DeleteOptions, ApiError> {
    let value: Value = if request.content_type == "application/vnd.kubernetes.protobuf" {
        protobuf::decode(&request.body)
            .ok_or_else(|| ApiError::bad_request("provided data does not appear to be a protobuf message"))?
    } else {
        serde_json::from_slice(&request.body).map_err(|error| ApiError::bad_request(&error.to_string()))?
    };
    let kind = value.get("kind").and_then(Value::as_str).unwrap_or("DeleteOptions");
    if kind != "DeleteOptions" {
        return Err(ApiError::bad_request(&format!("{kind} instead of DeleteOptions")));
    }
    let dry_run = value.pointer("/dryRun/0").and_then(Value::as_str);
    check_dry_run(Method::Delete, dry_run)?;
    let text = |pointer: &str| value.pointer(pointer).and_then(Value::as_str).map(str::to_string);
    Ok(DeleteOptions {
        grace_period_s: value.get("gracePeriodSeconds").and_then(Value::as_i64),
        uid: text("/preconditions/uid"),
        resource_version: text("/preconditions/resourceVersion"),
        orphan_dependents: value.get("orphanDependents").and_then(Value::as_bool),
        propagation: text("/propagationPolicy"),
        dry_run: dry_run.is_some(),
    })
}

impl Registry {
    /// Deletes one object, like `Store.Delete` in kube-apiserver.
    pub fn delete(
        &mut self,
        actor: Actor<'_>,
        scope: &Scope,
        name: &str,
        options: &DeleteOptions,
    ) -> Result<Deleted, ApiError> {
        let resource = &*scope.resource;
        let old = self.get(scope, name)?;
        check_preconditions(resource, name, &old, options)?;
        let mut new = Value::clone(&old);
        if resource.is_built_in("customresourcedefinitions") && !object::being_deleted(&old) {
            start_definition_deletion(&mut new, actor.now);
            return Ok(Deleted::Waiting(self.put(actor, resource, new)));
        }
        let finalizers = finalizers_for_deletion(resource, &old, options);
        let has_finalizers = !finalizers.is_empty();
        object::set_meta(&mut new, "finalizers", finalizers.into());
        if resource.is_built_in("namespaces") {
            // The first DELETE only marks a namespace as terminating, because its contents must be deleted first.
            if !object::being_deleted(&old) {
                object::set_meta(&mut new, "deletionTimestamp", object::rfc3339(actor.now).into());
                new["status"]["phase"] = "Terminating".into();
                return Ok(Deleted::Waiting(self.put(actor, resource, new)));
            }
            if old.pointer("/spec/finalizers/0").is_some() {
                return Ok(Deleted::Waiting(old));
            }
        }
        let last = match graceful(resource, &old, options) {
            Grace::Pending => return Ok(Deleted::Waiting(old)),
            Grace::Start { period_s } => {
                begin_graceful(&mut new, actor.now, period_s);
                let stored = self.put_if_changed(actor, resource, &old, new);
                if period_s > 0 || has_finalizers {
                    return Ok(Deleted::Waiting(stored));
                }
                stored
            }
            Grace::None if has_finalizers => {
                mark_as_deleting(&mut new, actor.now);
                return Ok(Deleted::Waiting(self.put_if_changed(actor, resource, &old, new)));
            }
            Grace::None => old,
        };
        // The response has the version of the deletion, and a dry run has none.
        Ok(Deleted::Gone(if options.dry_run { last } else { self.remove(actor, resource, &last) }))
    }
}

/// The first DELETE of a CRD marks it as terminating and adds the `CLEANUP` finalizer.
fn start_definition_deletion(definition: &mut Value, now: Timestamp) {
    object::set_meta(definition, "deletionTimestamp", object::rfc3339(now).into());
    let mut finalizers = object::finalizers(definition);
    if !finalizers.iter().any(|f| f == CLEANUP) {
        finalizers.push(CLEANUP.into());
    }
    object::set_meta(definition, "finalizers", finalizers.into());
    let message = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon";
    set_condition(definition, "Terminating", "InstanceDeletionPending", message, now);
}

fn check_preconditions(
    resource: &Resource,
    name: &str,
    old: &Value,
    options: &DeleteOptions,
) -> Result<(), ApiError> {
    let is_other =
        |given: &Option<String>, present: &str| given.as_ref().is_some_and(|given| given != present);
    if is_other(&options.uid, object::uid(old))
        || is_other(&options.resource_version, object::resource_version(old))
    {
        // kube-apiserver checks the preconditions of namespaces and CRDs in separate code. For these, its error message
        // names the resource instead of the kind.
        let has_own_check = ["namespaces", "customresourcedefinitions"].contains(&resource.plural.as_str());
        let named = if has_own_check && !resource.custom { Named::Resource } else { Named::Kind };
        return Err(ApiError::conflict(resource, named, name, "the precondition does not match the object"));
    }
    Ok(())
}

/// The finalizers of the object after this DELETE, as in `deletionFinalizersForGarbageCollection`. A propagation
/// policy in the request overrides an existing `orphan` or `foregroundDeletion` finalizer.
fn finalizers_for_deletion(resource: &Resource, old: &Value, options: &DeleteOptions) -> Vec<String> {
    let before = object::finalizers(old);
    let (gc_finalizers, mut after): (Vec<String>, Vec<String>) =
        before.iter().cloned().partition(|f| f == ORPHAN || f == FOREGROUND);
    let wanted = match (options.orphan_dependents, options.propagation.as_deref()) {
        _ if resource.default_policy == DefaultPolicy::Unsupported => None,
        (Some(true), _) | (None, Some("Orphan")) => Some(ORPHAN),
        (None, Some("Foreground")) => Some(FOREGROUND),
        (Some(false), _) | (None, Some(_)) => None,
        (None, None) if gc_finalizers.is_empty() && resource.default_policy == DefaultPolicy::Orphan => {
            Some(ORPHAN)
        }
        (None, None) => gc_finalizers.first().map(String::as_str),
    };
    after.extend(wanted.map(String::from));
    let same = before.len() == after.len() && before.iter().all(|f| after.contains(f));
    if same { before } else { after }
}

/// Marks an object as terminating, for a deletion that waits only for finalizers. Sets the grace period to 0, and sets
/// `deletionTimestamp` if it is missing.
fn mark_as_deleting(object: &mut Value, now: Timestamp) {
    if !object::being_deleted(object) {
        bump_generation(object);
        object::set_meta(object, "deletionTimestamp", object::rfc3339(now).into());
    }
    object::set_meta(object, "deletionGracePeriodSeconds", 0.into());
}

fn bump_generation(object: &mut Value) {
    if let Some(generation) = object::meta_number(object, "generation").filter(|g| *g > 0) {
        object::set_meta(object, "generation", (generation + 1).into());
    }
}

enum Grace {
    /// Not a graceful deletion.
    None,
    /// A graceful deletion is already in progress, and this request does not shorten its grace period.
    Pending,
    /// Starts or shortens a graceful deletion, with this grace period.
    Start { period_s: i64 },
}

/// Decides the grace period of a DELETE, like `rest.BeforeDelete` in kube-apiserver. Only a Pod that is assigned to a
/// node and has not finished gets a grace period above 0.
fn graceful(resource: &Resource, old: &Value, options: &DeleteOptions) -> Grace {
    if !resource.is_built_in("pods") {
        return Grace::None;
    }
    let requested_s = options.grace_period_s.map(|s| if s < 0 { 1 } else { s });
    if object::being_deleted(old) {
        let present = object::meta_number(old, "deletionGracePeriodSeconds").unwrap_or(0);
        return match requested_s {
            _ if present == 0 => Grace::None,
            Some(period_s) if period_s < present => Grace::Start { period_s },
            _ => Grace::Pending,
        };
    }
    let phase = old.pointer("/status/phase").and_then(Value::as_str).unwrap_or_default();
    let scheduled = old.pointer("/spec/nodeName").and_then(Value::as_str).is_some_and(|n| !n.is_empty());
    let wanted = old.pointer("/spec/terminationGracePeriodSeconds").and_then(Value::as_i64).unwrap_or(30);
    let done = !scheduled || phase == "Succeeded" || phase == "Failed";
    Grace::Start { period_s: if done { 0 } else { requested_s.unwrap_or(wanted) } }
}

fn begin_graceful(new: &mut Value, now: Timestamp, period_s: i64) {
    if !object::being_deleted(new) {
        bump_generation(new);
    }
    // Limit the period to one day, so that the timestamp cannot overflow. No test needs more.
    let deletion = now + SignedDuration::from_secs(period_s.clamp(0, 86_400));
    object::set_meta(new, "deletionTimestamp", object::rfc3339(deletion).into());
    object::set_meta(new, "deletionGracePeriodSeconds", period_s.into());
}

/// Like `ValidateDryRun` in apimachinery: `All` is the only valid value of `dryRun`.
pub(super) fn check_dry_run(method: Method, wanted: Option<&str>) -> Result<(), ApiError> {
    let kind = match method {
        Method::Get => return Ok(()),
        Method::Post => "CreateOptions",
        Method::Put => "UpdateOptions",
        Method::Patch => "PatchOptions",
        Method::Delete => "DeleteOptions",
    };
    match wanted {
        None | Some("All") => Ok(()),
        Some(_) => Err(ApiError::invalid("meta.k8s.io", kind, "", "dryRun: Unsupported value")),
    }
}

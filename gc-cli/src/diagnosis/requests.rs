//! Answers the questions of gc-why that need one request, or the pages of one list.

use gc_api::{ObjectId, escape_into};
use gc_client::wire::{self, Format};
use gc_client::{ApiResource, Error, Request};
use gc_why::{Answer, Owners, Question, is_refusal};
use gc_why_client::{failed, get, list};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::owners::judge;
use crate::output::ttl::stays_until;

/// The end of a log that is searched. The kubelet applies `limitBytes` to the beginning of these lines.
const LOG_TAIL: &str = "tailLines=2000&limitBytes=8000000";

/// Returns `None` for a question about the inventory. Records failed requests in `cluster`.
pub(super) fn answer(cluster: &Cluster, question: &Question) -> Option<Answer> {
    let with = |name: &str, request: &dyn Fn(&ApiResource) -> Result<Answer, Error>| {
        let Some(resource) = cluster.resource_named(name) else {
            return Answer::Failed(404, format!("{name} is not served"));
        };
        request(resource).unwrap_or_else(|error| {
            cluster.gaps.add_unread(resource, &error);
            failed(&error)
        })
    };
    Some(match question {
        Question::Get { resource, namespace, name } => {
            with(resource, &|it| get(&cluster.client, it, namespace, name))
        }
        Question::List { resource, namespace, labels, fields } => {
            with(resource, &|it| list(&cluster.client, it, namespace, labels, fields))
        }
        Question::Update { resource, namespace, name } => {
            with(resource, &|it| update(cluster, it, namespace, name))
        }
        // A kubelet that cannot be reached is part of the answer, and does not make it incomplete.
        Question::Log { namespace, pod, container, is_previous, .. } => with("pods", &|it| {
            Ok(log(cluster, &it.path(namespace, pod), container, *is_previous)
                .unwrap_or_else(|error| failed(&error)))
        }),
        // If this fails, the advice only lacks a remark.
        Question::Allowed { verb, resource, namespace, name } => {
            let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
            let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
            let attributes = json!({
                "verb": verb, "group": group, "resource": resource, "subresource": subresource,
                "namespace": namespace, "name": name,
            });
            cluster.client.is_allowed(&attributes).map_or_else(|error| failed(&error), Answer::Allowed)
        }
        _ => return None,
    })
}

fn update(cluster: &Cluster, resource: &ApiResource, namespace: &str, name: &str) -> Result<Answer, Error> {
    let Err(error) = cluster.client.check_update(resource, namespace, name) else {
        return Ok(Answer::Accepted);
    };
    match &error {
        Error::Status(it)
            if is_refusal(it.code, &it.message) || !matches!(it.code, 401 | 408 | 429 | 500..) =>
        {
            Ok(failed(&error))
        }
        _ => Err(error),
    }
}

fn log(cluster: &Cluster, pod: &str, container: &str, is_previous: bool) -> Result<Answer, Error> {
    let mut path = format!("{pod}/log?{LOG_TAIL}&timestamps=true&previous={is_previous}&container=");
    escape_into(&mut path, container);
    let response = cluster.client.send_ok(&Request::get(&path, "*/*"))?;
    Ok(Answer::Lines(String::from_utf8_lossy(&response.body).lines().map(String::from).collect()))
}

/// Reads the owners of a full object.
pub(super) fn owners(cluster: &Cluster, id: &ObjectId, object: &Value) -> Answer {
    let Ok(meta) = wire::read_object(Format::Json, object.to_string().as_bytes()) else {
        return Answer::Owners(Owners::default());
    };
    let (owners, verdict) = judge(cluster, &meta);
    let mut found = gc_why_client::owners(&cluster.discovery, &cluster.kinds, &meta.namespace, owners);
    found.is_garbage = matches!(verdict, Some(gc_core::Verdict::Delete { .. }));
    found.stays_until = cluster
        .kinds
        .resolve(&id.api_version, &id.kind)
        .map(|it| stays_until(it, object))
        .unwrap_or_default();
    Answer::Owners(found)
}

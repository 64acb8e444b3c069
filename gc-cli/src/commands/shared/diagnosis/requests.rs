//! Answers the questions of gc-why that need one request, or the pages of one list.

use gc_client::wire::{self, Format};
use gc_client::{ApiResource, Error, Request};
use gc_core::Class;
use gc_core::api::escape_into;
use gc_graph::Node;
use gc_why::{Answer, ObjectId, OwnerClass, Owners, Question, is_refusal};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::owners::judge;
use crate::commands::shared::ttl::stays_until;

/// The end of a log that is searched. The kubelet applies `limitBytes` to the beginning of these lines.
const LOG_TAIL: &str = "tailLines=2000&limitBytes=8000000";

/// Returns `None` for a question about the inventory. Records failed requests in `cluster`.
pub(super) fn answer(cluster: &Cluster, question: &Question) -> Option<Answer> {
    let with = |name: &str, request: &dyn Fn(&ApiResource) -> Result<Answer, Error>| {
        let Some(resource) = cluster.resource_named(name) else {
            return Answer::Failed(404, format!("{name} is not served"));
        };
        request(resource).unwrap_or_else(|error| {
            cluster.note_read_failure(resource, &error);
            failed(&error)
        })
    };
    Some(match question {
        Question::Get { resource, namespace, name } => {
            with(resource, &|it| get(cluster, it, namespace, name))
        }
        Question::List { resource, namespace, labels, fields } => {
            with(resource, &|it| list(cluster, it, namespace, [labels, fields]))
        }
        Question::Update { resource, namespace, name } => {
            with(resource, &|it| update(cluster, it, namespace, name))
        }
        // A kubelet that cannot be reached is part of the answer, and does not make it incomplete.
        Question::Log { namespace, pod, container, is_previous, .. } => with("pods", &|it| {
            Ok(log(cluster, &it.path(namespace, pod), container, *is_previous)
                .unwrap_or_else(|error| failed(&error)))
        }),
        _ => return None,
    })
}

fn failed(error: &Error) -> Answer {
    match error {
        Error::Status(status) => Answer::Failed(status.code, status.message.clone()),
        error => Answer::Failed(0, error.to_string()),
    }
}

fn get(cluster: &Cluster, resource: &ApiResource, namespace: &str, name: &str) -> Result<Answer, Error> {
    match cluster.client.read_object(resource, namespace, name) {
        Err(Error::Status(status)) if status.proves_absent(resource, name) => Ok(Answer::Absent),
        read => Ok(Answer::Objects(vec![typed(resource, read?)])),
    }
}

/// The items of a list have no kind.
fn typed(resource: &ApiResource, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".into(), resource.api_version().into());
        fields.insert("kind".into(), resource.kind.as_str().into());
    }
    object
}

fn list(
    cluster: &Cluster,
    resource: &ApiResource,
    namespace: &str,
    selectors: [&String; 2],
) -> Result<Answer, Error> {
    const METADATA: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";
    let accept = if resource.kind == "Secret" { METADATA } else { "application/json" };
    let (mut objects, mut token) = (Vec::new(), String::new());
    loop {
        let mut path = resource.path(if resource.namespaced { namespace } else { "" }, "") + "?limit=500";
        let parameters =
            [("&labelSelector=", selectors[0]), ("&fieldSelector=", selectors[1]), ("&continue=", &token)];
        for (key, value) in parameters.into_iter().filter(|(_, value)| !value.is_empty()) {
            path.push_str(key);
            escape_into(&mut path, value);
        }
        let response = cluster.client.send_ok(&Request::get(&path, accept))?;
        let mut page: Value = serde_json::from_slice(&response.body)
            .map_err(|error| Error::Decode { request: format!("GET {path}"), cause: error.to_string() })?;
        let items = page.get_mut("items").and_then(Value::as_array_mut).map(std::mem::take);
        objects.extend(items.into_iter().flatten().map(|it| typed(resource, it)));
        match page["metadata"]["continue"].as_str().filter(|next| !next.is_empty() && *next != token) {
            Some(next) => token = next.to_owned(),
            None => return Ok(Answer::Objects(objects)),
        }
    }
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
    let mut found = Owners::default();
    let Ok(meta) = wire::read_object(Format::Json, object.to_string().as_bytes()) else {
        return Answer::Owners(found);
    };
    let (owners, verdict) = judge(cluster, &meta);
    for (owner, (class, state)) in owners {
        let class = match class {
            Some(Class::Solid) => OwnerClass::Solid,
            Some(Class::Waiting) => OwnerClass::Waiting,
            Some(Class::Orphaned) => OwnerClass::Orphaning,
            Some(Class::Dangling) => OwnerClass::Gone,
            None => OwnerClass::Unknown,
        };
        let id =
            |api_version: &str, kind: &str| ObjectId::new(api_version, kind, "", &owner.name, &owner.uid);
        let (api_version, kind) = (&owner.api_version, &owner.kind);
        if cluster.kinds.resolve(api_version, kind).is_none()
            && !cluster.note_unavailable(|it| it == api_version)
        {
            let similar = cluster.kinds.similar(api_version, kind).map(|it| {
                let namespace = if it.namespaced { meta.namespace.as_str() } else { "" };
                ObjectId::new(&it.api_version(), &it.kind, namespace, &owner.name, &owner.uid)
            });
            found.unserved.push((id(api_version, kind), similar));
        }
        found.owners.push((id(api_version, kind), class, state));
    }
    found.is_garbage = matches!(verdict, Some(gc_core::Verdict::Delete { .. }));
    found.stays_until = cluster
        .kinds
        .resolve(&id.api_version, &id.kind)
        .map(|it| stays_until(it, object))
        .unwrap_or_default();
    Answer::Owners(found)
}

pub(crate) fn object_id(node: Node<'_>) -> ObjectId {
    ObjectId::new(node.api_version(), node.kind(), node.namespace(), node.name(), &node.uid().to_string())
}

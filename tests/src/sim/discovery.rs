//! Responses for discovery, in the aggregated form (`apidiscovery.k8s.io`) and the legacy form, and for `/version`.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::Switches;
use super::render::{Clause, clauses};
use super::request::Response;
use super::resources::{Resource, compare_versions};
use super::status::ApiError;
use super::store::State;

/// The versions of each group, with the preferred one first.
type Groups = BTreeMap<String, Vec<String>>;

/// The response for `/version`.
pub(crate) fn version() -> Response {
    let version = json!({
        "major": "1", "minor": "36", "gitVersion": "v1.36.3", "gitCommit": "0", "gitTreeState": "clean",
        "buildDate": "1970-01-01T00:00:00Z", "goVersion": "none", "compiler": "none", "platform": "simulator",
    });
    Response::json(200, &version)
}

/// The response for `/api` (the core group) or `/apis` (all other groups).
pub(crate) fn root(state: &State, switches: &Switches, core: bool, accept: &str) -> Response {
    let groups = if switches.empty_discovery { Groups::new() } else { groups(state, switches) };
    if let Some(version) = aggregated_version(accept).filter(|_| switches.aggregated_discovery) {
        let items: Vec<Value> = groups
            .iter()
            .filter(|(group, _)| group.is_empty() == core)
            .map(|(group, versions)| aggregated_group(state, switches, group, versions))
            .collect();
        let api_version = format!("apidiscovery.k8s.io/{version}");
        let mut list = json!({"kind": "APIGroupDiscoveryList", "apiVersion": api_version, "metadata": {}});
        // `json!` would copy the items.
        list["items"] = items.into();
        let mut response = Response::json(200, &list);
        response.content_type =
            format!("application/json;g=apidiscovery.k8s.io;v={version};as=APIGroupDiscoveryList");
        return response;
    }
    if core {
        let versions = groups.get("").cloned().unwrap_or_default();
        let list = json!({"kind": "APIVersions", "versions": versions, "serverAddressByClientCIDRs": []});
        return Response::json(200, &list);
    }
    // In legacy discovery, a server that is starting lists only the kube-aggregator's API group.
    let is_named = |group: &str| !switches.is_starting || group == "apiregistration.k8s.io";
    let groups: Vec<Value> = groups
        .iter()
        .filter(|(group, _)| !group.is_empty() && is_named(group))
        .map(|(group, versions)| legacy_group(group, versions))
        .collect();
    Response::json(200, &json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}))
}

/// The response for `/apis/GROUP`.
pub(crate) fn group(state: &State, switches: &Switches, group: &str) -> Result<Response, ApiError> {
    let groups = groups(state, switches);
    let versions = groups.get(group).ok_or_else(ApiError::page_not_found)?;
    let mut value = legacy_group(group, versions);
    value["kind"] = "APIGroup".into();
    value["apiVersion"] = "v1".into();
    Ok(Response::json(200, &value))
}

/// The response for `/api/v1` or `/apis/GROUP/VERSION`.
pub(crate) fn resources(state: &State, group: &str, version: &str) -> Result<Response, ApiError> {
    let found: Vec<&Arc<Resource>> =
        state.resources.iter().filter(|r| r.group == group && r.serves(version)).collect();
    let first = found.first().ok_or_else(|| state.not_served(group))?;
    let mut list = Vec::new();
    for resource in &found {
        list.push(legacy_resource(resource));
        if resource.traits.status {
            list.push(json!({
                "name": format!("{}/status", resource.plural), "singularName": "", "namespaced": resource.namespaced,
                "kind": resource.kind, "verbs": ["get", "patch", "update"],
            }));
        }
    }
    let group_version = first.api_version(version);
    Ok(Response::json(
        200,
        &json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group_version, "resources": list}),
    ))
}

/// All groups with their versions, including those whose APIService is unavailable.
fn groups(state: &State, switches: &Switches) -> Groups {
    let mut groups = Groups::new();
    let is_served = |r: &&Arc<Resource>| !(r.versions.is_empty() || r.custom && switches.is_starting);
    for resource in state.resources.iter().filter(is_served) {
        groups.entry(resource.group.clone()).or_default().extend(resource.versions.iter().cloned());
    }
    for (group, version) in switches.groups_down.iter().filter_map(|down| down.split_once('/')) {
        groups.entry(group.into()).or_default().push(version.into());
    }
    for versions in groups.values_mut() {
        versions.sort_by(|a, b| compare_versions(a, b));
        versions.dedup();
    }
    groups
}

/// The version of aggregated discovery that the client accepts, if any.
fn aggregated_version(accept: &str) -> Option<String> {
    let is_aggregated = |clause: &Clause| {
        clause.convert.as_deref() == Some("APIGroupDiscoveryList")
            && clause.group == "apidiscovery.k8s.io"
            && ["v2", "v2beta1"].contains(&clause.version.as_str())
    };
    clauses(accept).into_iter().find(is_aggregated).map(|clause| clause.version)
}

fn aggregated_group(state: &State, switches: &Switches, group: &str, versions: &[String]) -> Value {
    let versions: Vec<Value> = versions
        .iter()
        .map(|version| {
            let served = state.resources.iter().filter(|r| r.group == group && r.serves(version));
            let resources: Vec<Value> = served.map(|r| aggregated_resource(r, version)).collect();
            let down = switches.groups_down.contains(&format!("{group}/{version}"));
            let mut value = json!({"version": version, "freshness": if down { "Stale" } else { "Current" }});
            if !resources.is_empty() {
                value["resources"] = resources.into();
            }
            value
        })
        .collect();
    let metadata = if group.is_empty() { json!({}) } else { json!({"name": group}) };
    Value::from_iter([("metadata", metadata), ("versions", versions.into())])
}

fn aggregated_resource(resource: &Resource, version: &str) -> Value {
    // For built-in kinds, kube-apiserver leaves the group and version of `responseKind` empty.
    let (group, shown_version) = if resource.custom { (resource.group.as_str(), version) } else { ("", "") };
    let response_kind = json!({"group": group, "version": shown_version, "kind": resource.kind});
    let mut value = json!({
        "resource": resource.plural, "responseKind": response_kind,
        "scope": if resource.namespaced { "Namespaced" } else { "Cluster" },
        "singularResource": resource.singular, "verbs": resource.verbs(),
    });
    add_names(&mut value, resource);
    if resource.traits.status {
        value["subresources"] = json!([{"subresource": "status", "responseKind": response_kind, "verbs": ["get", "patch", "update"]}]);
    }
    value
}

fn legacy_resource(resource: &Resource) -> Value {
    let mut value = json!({
        "name": resource.plural, "singularName": resource.singular, "namespaced": resource.namespaced,
        "kind": resource.kind, "verbs": resource.verbs(),
    });
    let hash = Sha256::digest(format!("{}/{}/{}", resource.group, resource.storage_version, resource.kind));
    value["storageVersionHash"] = STANDARD.encode(&hash[..8]).into();
    add_names(&mut value, resource);
    value
}

fn add_names(value: &mut Value, resource: &Resource) {
    if !resource.short_names.is_empty() {
        value["shortNames"] = resource.short_names.clone().into();
    }
    if !resource.categories.is_empty() {
        value["categories"] = resource.categories.clone().into();
    }
}

fn legacy_group(group: &str, versions: &[String]) -> Value {
    let list: Vec<Value> =
        versions.iter().map(|v| json!({"groupVersion": format!("{group}/{v}"), "version": v})).collect();
    json!({"name": group, "versions": list, "preferredVersion": list.first().cloned().unwrap_or_default()})
}

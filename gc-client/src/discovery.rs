//! Discovers the resources of a server.

use std::time::Duration;

use crate::api::ACCEPT_JSON;
use crate::error::shorten;
use crate::http::require_success;
use crate::{ApiResource, Client, Discovery, Error, Request, Response};
use hashbrown::HashMap;
use serde::Deserialize;

/// The `Accept` header. It requests aggregated discovery, with plain (unaggregated) discovery as the fallback for
/// servers before Kubernetes 1.26.
const ACCEPT: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,\
                      application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json";

/// The timeout for `/api`, which is cheap to serve. After a timeout, the request is retried on a new connection.
const ANSWERED_WITHIN: Duration = Duration::from_secs(10);

/// The maximum number of requests for plain discovery, which needs one for each version of each group. Versions beyond
/// the limit are reported in [`Discovery::failed`].
const GROUP_VERSIONS_MAX: usize = 2_000;

/// Reads which resources the server serves. This takes two requests, or one for each version of each group if the
/// server has no aggregated discovery. The first request is a [`probe`](Client::probe), so that regular discovery also
/// finds dead connections.
///
/// A resource is [`preferred`](ApiResource::preferred) as in client-go's `ServerPreferredResources`: in the preferred
/// version of its group, or in the first version that has it. With aggregated discovery, the preferred version is the
/// first one that is not stale.
///
/// # Errors
///
/// If `/api` or `/apis` cannot be read. An unreadable group version is only reported in [`Discovery::failed`]. A 404
/// for `/api` is treated the same way, since the server may just be starting.
///
/// # Example
///
/// ```no_run
/// use gc_client::{Client, Config, Options, discover};
///
/// let client = Client::new(&Config::plain("http://127.0.0.1:8080"), &Options::default())?;
/// let deletable = discover(&client)?.resources.into_iter().filter(|r| r.preferred && r.can_delete);
/// for resource in deletable {
///     println!("{} {}", resource.api_version(), resource.resource);
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn discover(client: &Client) -> Result<Discovery, Error> {
    discover_with(&|path, accept| {
        let request = Request::get(path, accept);
        if path == "/api" { client.probe(&request, ANSWERED_WITHIN) } else { client.send(&request) }
    })
}

/// Sends a GET for a path with an `Accept` header.
pub type Get<'g> = &'g dyn Fn(&str, &str) -> Result<Response, Error>;

/// Like [`discover`], but the caller sends the requests, for example to a simulated server.
///
/// # Errors
///
/// As [`discover`].
pub fn discover_with(get: Get<'_>) -> Result<Discovery, Error> {
    let mut groups = read_groups(get, "/api")?;
    groups.extend(read_groups(get, "/apis")?);
    let (mut discovery, mut requests) = (Discovery::default(), 0);
    for mut group in groups {
        // Validate twice: group and version names before they are used in request paths, and resource names once they
        // are fetched.
        reject_invalid_names(&mut group);
        for version in &mut group.versions {
            if matches!(version.contents, Contents::Missing) {
                requests += 1;
                version.contents = fetch(get, &group.name, &version.name, requests);
            }
        }
        reject_invalid_names(&mut group);
        add_group(&mut discovery, group);
    }
    Ok(discovery)
}

/// An API group, from aggregated or plain discovery.
struct Group {
    /// Empty for the core group.
    name: String,
    /// Empty if the server reports no preferred version.
    preferred_version: String,
    versions: Vec<Version>,
}

struct Version {
    name: String,
    contents: Contents,
}

enum Contents {
    /// The resources, each with its singular and short names.
    Known(Vec<(ApiResource, Vec<String>)>),
    /// Not fetched yet. Plain discovery needs a separate request for each version.
    Missing,
    Failed(String),
}

impl Group {
    /// Creates a group from plain discovery. The resources of its versions are fetched later.
    fn plain(
        name: String,
        preferred_version: Option<String>,
        versions: impl Iterator<Item = String>,
    ) -> Group {
        let versions = versions.map(|name| Version { name, contents: Contents::Missing }).collect();
        Group { name, preferred_version: preferred_version.unwrap_or_default(), versions }
    }
}

/// Reads the core group at `/api`, or the others at `/apis`.
fn read_groups(get: Get<'_>, path: &str) -> Result<Vec<Group>, Error> {
    let response = negotiate(get, path)?;
    if path == "/api" && response.code == 404 {
        let contents = Contents::Failed(response.status().to_string());
        let versions = vec![Version { name: "v1".into(), contents }];
        return Ok(vec![Group { name: String::new(), preferred_version: String::new(), versions }]);
    }
    let response = require_success(response)?;
    if is_aggregated(&response) {
        let list = read(path, &response, "APIGroupDiscoveryList")?;
        return Ok(list.items.into_iter().flatten().map(aggregated_group).collect());
    }
    if path == "/api" {
        let versions = read(path, &response, "APIVersions")?.versions.unwrap_or_default();
        return Ok(vec![Group::plain(String::new(), versions.first().cloned(), versions.into_iter())]);
    }
    let Document { groups, .. } = read(path, &response, "APIGroupList")?;
    let group = |group: ApiGroup| {
        let versions = group.versions.into_iter().flatten().map(|v| v.version);
        Group::plain(group.name, group.preferred_version.map(|v| v.version), versions)
    };
    Ok(groups.into_iter().flatten().map(group).collect())
}

fn negotiate(get: Get<'_>, path: &str) -> Result<Response, Error> {
    let response = get(path, ACCEPT)?;
    if response.code == 406 { get(path, ACCEPT_JSON) } else { Ok(response) }
}

/// Whether this is aggregated discovery. The parameters of the content type may be in any order.
fn is_aggregated(response: &Response) -> bool {
    let has = |wanted: &str| response.content_type.split(';').any(|p| p.trim().eq_ignore_ascii_case(wanted));
    has("as=APIGroupDiscoveryList") && has("g=apidiscovery.k8s.io") && (has("v=v2") || has("v=v2beta1"))
}

/// Parses a discovery document, and fails unless its kind is `expected`. Otherwise unrelated JSON would look like a
/// server without resources.
fn read(path: &str, response: &Response, expected: &str) -> Result<Document, Error> {
    let decode = |cause: String| Error::Decode { request: format!("GET {path}"), cause: shorten(&cause) };
    if response.content_type.starts_with("text/") {
        let found = response.content_type.split(';').next().unwrap_or_default();
        return Err(decode(format!(
            "it is {found:.40}, so this is not a Kubernetes API server; check the server's URL in the kubeconfig"
        )));
    }
    let document: Document = serde_json::from_slice(&response.body).map_err(|e| decode(e.to_string()))?;
    match document.kind.as_deref().unwrap_or("document without a kind") {
        found if found == expected => Ok(document),
        // Discovery begins with /api, so another kind of server fails here.
        found if path == "/api" => Err(decode(format!(
            "expected {expected}, found a {found:.100}; check that the server's URL in the kubeconfig is that of a \
             Kubernetes API server"
        ))),
        found => Err(decode(format!("expected {expected}, found a {found:.100}"))),
    }
}

fn aggregated_group(found: GroupDiscovery) -> Group {
    let name = found.metadata.name;
    let is_stale = |v: &VersionDiscovery| v.freshness == "Stale";
    let versions = found.versions.unwrap_or_default();
    let preferred_version =
        versions.iter().find(|v| !is_stale(v)).map(|v| v.version.clone()).unwrap_or_default();
    let version = |v: VersionDiscovery| {
        let contents = if is_stale(&v) {
            Contents::Failed("the server knows only a stale state of it".into())
        } else {
            let resources = v.resources.into_iter().flatten();
            Contents::Known(resources.filter_map(|r| resource(&name, &v.version, r)).collect())
        };
        Version { name: v.version, contents }
    };
    let versions = versions.into_iter().map(version).collect();
    Group { name, preferred_version, versions }
}

/// Returns the resource, and its singular and short names. `None` for an entry without a kind, which only has
/// subresources.
fn resource(group: &str, version: &str, found: ResourceEntry) -> Option<(ApiResource, Vec<String>)> {
    let kind = found.response_kind.map_or(found.kind, |it| it.kind);
    let can = |verb: &str| found.verbs.iter().flatten().any(|it| it == verb);
    let resource = ApiResource {
        group: group.to_owned(),
        version: version.to_owned(),
        namespaced: found.namespaced || found.scope == "Namespaced",
        preferred: false,
        can_delete: can("delete"),
        can_list: can("list"),
        can_watch: can("watch"),
        resource: found.resource,
        kind,
    };
    let names = found.short_names.into_iter().flatten().chain([found.singular_resource]);
    let names = names.filter(|name| !name.is_empty()).collect();
    (!resource.kind.is_empty()).then_some((resource, names))
}

/// Marks a version as failed if its name, its group's name or a resource name is not a valid URL path segment. Such a
/// name could redirect requests to another path.
fn reject_invalid_names(group: &mut Group) {
    let is_possible_group = group.name.is_empty() || is_path_segment(&group.name);
    for version in &mut group.versions {
        let is_possible = is_possible_group
            && is_path_segment(&version.name)
            && match &version.contents {
                Contents::Known(resources) => resources.iter().all(|(r, _)| is_path_segment(&r.resource)),
                Contents::Missing | Contents::Failed(_) => true,
            };
        if !is_possible {
            version.contents = Contents::Failed("the server gives a name that cannot stand in a path".into());
        }
    }
}

/// Whether `name` is a valid group, version or resource name in a URL path.
fn is_path_segment(name: &str) -> bool {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b"-._".contains(&b);
    (1..=253).contains(&name.len()) && name.bytes().all(is_plain) && !name.bytes().all(|b| b == b'.')
}

fn fetch(get: Get<'_>, group: &str, version: &str, requests: usize) -> Contents {
    if GROUP_VERSIONS_MAX < requests {
        return Contents::Failed("the server has too many versions".into());
    }
    let path = if group.is_empty() { format!("/api/{version}") } else { format!("/apis/{group}/{version}") };
    let response = get(&path, ACCEPT_JSON).and_then(require_success);
    match response.and_then(|response| read(&path, &response, "APIResourceList")) {
        Ok(Document { resources, .. }) => {
            let main = resources.into_iter().flatten().filter(|r| !r.resource.contains('/'));
            Contents::Known(main.filter_map(|r| resource(group, version, r)).collect())
        }
        Err(error) => Contents::Failed(error.to_string()),
    }
}

/// Adds a group and marks the preferred version of each resource.
fn add_group(discovery: &mut Discovery, group: Group) {
    // Maps each resource name to the index of its preferred version in `discovery.resources`.
    let mut preferred_versions: HashMap<String, usize> = HashMap::new();
    for version in group.versions {
        let is_preferred = version.name == group.preferred_version;
        let resources = match version.contents {
            Contents::Known(resources) => resources,
            Contents::Failed(why) => {
                discovery.failed.push((shorten(&group_version(&group.name, &version.name)), why));
                continue;
            }
            Contents::Missing => continue,
        };
        if resources.is_empty() {
            discovery.without_resources.push(shorten(&group_version(&group.name, &version.name)));
        }
        for (resource, names) in resources {
            let index = discovery.resources.len();
            discovery.names.extend(names.into_iter().map(|name| (name, index)));
            if is_preferred {
                preferred_versions.insert(resource.resource.clone(), index);
            } else {
                preferred_versions.entry(resource.resource.clone()).or_insert(index);
            }
            discovery.resources.push(resource);
        }
    }
    preferred_versions.into_values().for_each(|index| discovery.resources[index].preferred = true);
}

fn group_version(group: &str, version: &str) -> String {
    if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") }
}

/// Any discovery document. `kind` determines which field is set. Go encodes an empty list as `null`.
#[derive(Deserialize)]
struct Document {
    kind: Option<String>,
    /// Aggregated discovery: `apidiscovery.k8s.io/v2` and `v2beta1`, which are equal in these fields.
    items: Option<Vec<GroupDiscovery>>,
    /// Plain discovery at `/api`.
    versions: Option<Vec<String>>,
    /// Plain discovery at `/apis`.
    groups: Option<Vec<ApiGroup>>,
    /// Plain discovery at `/api/v1` and `/apis/GROUP/VERSION`.
    resources: Option<Vec<ResourceEntry>>,
}

#[derive(Deserialize)]
struct GroupDiscovery {
    #[serde(default)]
    metadata: Named,
    versions: Option<Vec<VersionDiscovery>>,
}

/// The metadata of a group. The core group has no name.
#[derive(Default, Deserialize)]
struct Named {
    #[serde(default)]
    name: String,
}

#[derive(Deserialize)]
struct VersionDiscovery {
    version: String,
    resources: Option<Vec<ResourceEntry>>,
    #[serde(default)]
    freshness: String,
}

/// A resource in either form of discovery.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResourceEntry {
    /// The plural name. Plain discovery also lists subresources, with names such as `pods/status`.
    #[serde(alias = "name")]
    resource: String,
    #[serde(default, alias = "singularName")]
    singular_resource: String,
    short_names: Option<Vec<String>>,
    verbs: Option<Vec<String>>,
    /// Only in aggregated discovery.
    response_kind: Option<ResponseKind>,
    #[serde(default)]
    scope: String,
    /// Only in plain discovery.
    #[serde(default)]
    kind: String,
    #[serde(default)]
    namespaced: bool,
}

#[derive(Deserialize)]
struct ResponseKind {
    #[serde(default)]
    kind: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ApiGroup {
    name: String,
    versions: Option<Vec<VersionDiscovery>>,
    preferred_version: Option<VersionDiscovery>,
}

#[cfg(test)]
mod tests;

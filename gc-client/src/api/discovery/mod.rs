//! Discovers the resources of a server.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::http::{ACCEPT_JSON, require_success};
use crate::wire::status::shorten;
use crate::{ApiResource, Client, Discovery, Error, Request, Response};
use hashbrown::HashMap;
use serde::Deserialize;

/// The `Accept` header. It requests aggregated discovery; older servers fall back to plain (unaggregated) discovery.
const ACCEPT: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,\
                      application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json";

/// The timeout for `/api`, which is cheap to serve. After a timeout, the request is retried on a new connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of requests for plain discovery, which needs one for each version of each group. Versions beyond
/// the limit are reported in [`Discovery::failed`].
const GROUP_VERSIONS_MAX: usize = 2_000;

/// Discovers which resources the server serves. This takes two requests; a server without aggregated discovery needs
/// one more for each version of each group. The first request is a [`probe`](Client::probe), so that periodic discovery
/// also detects dead connections.
///
/// One version of each resource is marked as [`preferred`](ApiResource::preferred), as in client-go's
/// `ServerPreferredResources`: the group's preferred version if it has the resource, otherwise the first version that
/// does. With aggregated discovery, a group's preferred version is its first version that is not stale.
///
/// # Errors
///
/// If `/api` or `/apis` cannot be read. A 404 for `/api` is not an error, because the server may still be starting. It
/// is reported in [`Discovery::failed`] instead, like any group version that cannot be read. The exception is a server
/// without a core group: one that has shown this client only groups of third parties.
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
    Ok(client.discover_with_names()?.0)
}

/// The names besides its plural and its kind by which users can refer to a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResourceNames {
    /// For example `deployment`. Servers before Kubernetes 1.27 leave it empty for built-in resources.
    pub singular: String,
    /// For example `deploy`.
    pub short_names: Vec<String>,
    /// The sets of resources that the resource belongs to, for example `all`.
    pub categories: Vec<String>,
}

impl Client {
    /// Like [`discover`], but also returns the names of each resource, in the order of [`Discovery::resources`].
    ///
    /// # Errors
    ///
    /// As [`discover`].
    pub fn discover_with_names(&self) -> Result<(Discovery, Vec<ResourceNames>), Error> {
        let get = |path: &str, accept: &str| {
            let request = Request::get(path, accept);
            if path != "/api" {
                return self.send(&request);
            }
            // This response is small, so its `Date` is still recent when it has arrived.
            self.probe(&request, PROBE_TIMEOUT).inspect(|response| self.measure_clock(response))
        };
        discover_all(&get, self.has_seen_kubernetes_group())
    }
}

/// A function that sends a GET. Its arguments are the path and the value of the `Accept` header.
pub type Get<'g> = &'g dyn Fn(&str, &str) -> Result<Response, Error>;

/// Like [`discover`], but the caller sends the requests, for example to a simulated server.
///
/// # Errors
///
/// As [`discover`].
// The simulation and the fuzz tests answer these requests without a server.
#[doc(hidden)]
pub fn discover_with(get: Get<'_>) -> Result<Discovery, Error> {
    Ok(discover_all(get, &AtomicBool::new(false))?.0)
}

/// `has_seen_kubernetes_group` is kept between the discoveries of one server.
fn discover_all(
    get: Get<'_>,
    has_seen_kubernetes_group: &AtomicBool,
) -> Result<(Discovery, Vec<ResourceNames>), Error> {
    let (mut discovery, mut names) = (Discovery::default(), Vec::new());
    let core = negotiate(get, "/api")?;
    let core_not_found = (core.code == 404).then(|| core.status().to_string());
    let mut groups = match core_not_found {
        Some(_) => Vec::new(),
        None => read_groups("/api", &require_success(core)?)?,
    };
    groups.extend(read_groups("/apis", &require_success(negotiate(get, "/apis")?)?)?);

    // A kube-apiserver always has the core group. If that counted as absent, an owner could be orphaned without its pods.
    if core_not_found.is_none() || groups.iter().any(Group::belongs_to_kubernetes) {
        has_seen_kubernetes_group.store(true, Ordering::SeqCst);
    }
    let may_have_core_group = groups.is_empty() || has_seen_kubernetes_group.load(Ordering::SeqCst);
    if may_have_core_group && let Some(error) = core_not_found {
        discovery.failed.push(("v1".into(), error));
    }

    let mut requests = 0;
    for group in groups {
        add_group(&mut discovery, &mut names, get, group, &mut requests);
    }
    Ok((discovery, names))
}

/// Parses the core group at `/api`, or the other groups at `/apis`.
fn read_groups(path: &str, response: &Response) -> Result<Vec<Group>, Error> {
    if is_aggregated(response) {
        let list = read(path, response, "APIGroupDiscoveryList")?;
        return Ok(list.items.into_iter().flatten().map(Group::from).collect());
    }
    if path == "/apis" {
        return Ok(read(path, response, "APIGroupList")?.groups.unwrap_or_default());
    }
    let names = read(path, response, "APIVersions")?.versions.unwrap_or_default();
    let preferred_version = names.first().cloned().map(Version::named);
    let versions = Some(names.into_iter().map(Version::named).collect());
    Ok(vec![Group { name: String::new(), versions, preferred_version, is_aggregated: false }])
}

fn negotiate(get: Get<'_>, path: &str) -> Result<Response, Error> {
    let response = get(path, ACCEPT)?;
    if response.code == 406 { get(path, ACCEPT_JSON) } else { Ok(response) }
}

/// Whether `response` is an aggregated discovery document. The parameters of its content type may be in any order.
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
        // `/api` is requested first, so a wrong document here suggests that the URL is not that of an API server.
        found if path == "/api" => Err(decode(format!(
            "expected {expected}, found a {found:.100}; check that the server's URL in the kubeconfig is that of a \
             Kubernetes API server"
        ))),
        found => Err(decode(format!("expected {expected}, found a {found:.100}"))),
    }
}

/// Adds the resources of a group, and marks the preferred version of each. `requests` counts the requests for plain
/// discovery.
fn add_group(
    discovery: &mut Discovery,
    all_names: &mut Vec<ResourceNames>,
    get: Get<'_>,
    mut group: Group,
    requests: &mut usize,
) {
    // Maps each resource name to the index of its preferred version in `discovery.resources`.
    let mut preferred_versions: HashMap<String, usize> = HashMap::new();
    for mut version in group.versions.take().into_iter().flatten() {
        let is_preferred = group.preferred_version.as_ref().is_some_and(|it| it.name == version.name);
        let api_version = shorten(&group_version(&group.name, &version.name));
        let entries = match take_resources(get, &group, &mut version, requests) {
            Ok(entries) => entries,
            Err(why) => {
                discovery.failed.push((api_version, why.to_string()));
                continue;
            }
        };
        if entries.is_empty() {
            discovery.without_resources.push(api_version);
        }
        for entry in entries {
            let index = discovery.resources.len();
            discovery.resources.push(entry.to_resource(&group.name, &version.name));
            let (singular, short_names) = (entry.singular_resource, entry.short_names.unwrap_or_default());
            let names = short_names.iter().chain([&singular]).filter(|name| !name.is_empty());
            discovery.names.extend(names.map(|name| (name.clone(), index)));
            all_names.push(ResourceNames {
                singular,
                short_names,
                categories: entry.categories.unwrap_or_default(),
            });
            if is_preferred || !preferred_versions.contains_key(&entry.resource) {
                preferred_versions.insert(entry.resource, index);
            }
        }
    }
    preferred_versions.into_values().for_each(|index| discovery.resources[index].preferred = true);
}

/// Why the resources of a version are unknown.
#[derive(Debug, thiserror::Error)]
enum VersionError {
    #[error("the server gives a name that cannot stand in a path")]
    InvalidName,
    #[error("the server has too many versions")]
    TooManyVersions,
    #[error("{0}")]
    Request(Error),
    #[error("the API server cannot reach this API")]
    Stale,
}

/// Returns the resources of a version, or the reason why they are unknown. With plain discovery, this sends a request.
///
/// Fails unless the names of the group, the version and the resources are valid URL path segments. A name such as `..`
/// could redirect requests to another path.
fn take_resources(
    get: Get<'_>,
    group: &Group,
    version: &mut Version,
    requests: &mut usize,
) -> Result<Vec<ResourceEntry>, VersionError> {
    if !(group.name.is_empty() || is_path_segment(&group.name)) || !is_path_segment(&version.name) {
        return Err(VersionError::InvalidName);
    }
    let mut entries = if !group.is_aggregated {
        *requests += 1;
        if GROUP_VERSIONS_MAX < *requests {
            return Err(VersionError::TooManyVersions);
        }
        fetch_resources(get, &group.name, &version.name).map_err(VersionError::Request)?
    } else if version.is_stale() {
        return Err(VersionError::Stale);
    } else {
        version.resources.take().unwrap_or_default()
    };
    // Skip entries without a kind, which describe only subresources.
    entries.retain(|entry| !entry.kind().is_empty());
    let is_valid = entries.iter().all(|entry| is_path_segment(&entry.resource));
    if is_valid { Ok(entries) } else { Err(VersionError::InvalidName) }
}

/// Whether `name` is a valid group, version or resource name in a URL path.
fn is_path_segment(name: &str) -> bool {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b"-._".contains(&b);
    (1..=253).contains(&name.len()) && name.bytes().all(is_plain) && !name.bytes().all(|b| b == b'.')
}

/// Requests the resources of a version with plain discovery. Subresources are left out.
fn fetch_resources(get: Get<'_>, group: &str, version: &str) -> Result<Vec<ResourceEntry>, Error> {
    let path = if group.is_empty() { format!("/api/{version}") } else { format!("/apis/{group}/{version}") };
    let document = read(&path, &require_success(get(&path, ACCEPT_JSON)?)?, "APIResourceList")?;
    Ok(document.resources.into_iter().flatten().filter(|entry| !entry.resource.contains('/')).collect())
}

fn group_version(group: &str, version: &str) -> String {
    if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") }
}

/// A discovery document of any kind. `kind` determines which of the lists is set. Even that list can be `None`, because
/// Go encodes an empty list as `null`.
#[derive(Deserialize)]
struct Document {
    kind: Option<String>,
    /// The groups in aggregated discovery. `apidiscovery.k8s.io/v2` and `v2beta1` do not differ in the fields that are
    /// read here.
    items: Option<Vec<AggregatedGroup>>,
    /// Plain discovery at `/api`.
    versions: Option<Vec<String>>,
    /// Plain discovery at `/apis`.
    groups: Option<Vec<Group>>,
    /// Plain discovery at `/api/v1` and `/apis/GROUP/VERSION`.
    resources: Option<Vec<ResourceEntry>>,
}

/// An API group, in the format of plain discovery.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Group {
    /// Empty for the core group.
    name: String,
    versions: Option<Vec<Version>>,
    preferred_version: Option<Version>,
    /// Whether the group was converted from an [`AggregatedGroup`]. If so, `versions` already contains the resources.
    #[serde(skip)]
    is_aggregated: bool,
}

impl Group {
    /// Whether the name is reserved for Kubernetes, such as `apps` or `apiregistration.k8s.io`.
    fn belongs_to_kubernetes(&self) -> bool {
        !self.name.contains('.') || self.name.ends_with(".k8s.io")
    }
}

/// An API group in aggregated discovery.
#[derive(Deserialize)]
struct AggregatedGroup {
    #[serde(default)]
    metadata: Named,
    versions: Option<Vec<Version>>,
}

impl From<AggregatedGroup> for Group {
    fn from(AggregatedGroup { metadata, versions }: AggregatedGroup) -> Group {
        let first_fresh = versions.iter().flatten().find(|version| !version.is_stale());
        let preferred_version = first_fresh.map(|version| Version::named(version.name.clone()));
        Group { name: metadata.name, versions, preferred_version, is_aggregated: true }
    }
}

/// The metadata of a group. The core group has no name.
#[derive(Default, Deserialize)]
struct Named {
    #[serde(default)]
    name: String,
}

/// A version of an API group. With plain discovery, only `name` is set.
#[derive(Deserialize)]
struct Version {
    #[serde(rename = "version")]
    name: String,
    resources: Option<Vec<ResourceEntry>>,
    #[serde(default)]
    freshness: String,
}

impl Version {
    fn named(name: String) -> Version {
        Version { name, resources: None, freshness: String::new() }
    }

    fn is_stale(&self) -> bool {
        self.freshness == "Stale"
    }
}

/// A resource in aggregated or plain discovery.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ResourceEntry {
    /// The plural name. Plain discovery also lists subresources, with names such as `pods/status`.
    #[serde(alias = "name")]
    resource: String,
    #[serde(default, alias = "singularName")]
    singular_resource: String,
    short_names: Option<Vec<String>>,
    categories: Option<Vec<String>>,
    verbs: Option<Vec<String>>,
    /// `response_kind` and `scope` are set only by aggregated discovery.
    response_kind: Option<ResponseKind>,
    #[serde(default)]
    scope: String,
    /// `kind` and `namespaced` are set only by plain discovery.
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

impl ResourceEntry {
    fn kind(&self) -> &str {
        self.response_kind.as_ref().map_or(&self.kind, |it| &it.kind)
    }

    fn to_resource(&self, group: &str, version: &str) -> ApiResource {
        let can = |verb: &str| self.verbs.iter().flatten().any(|it| it == verb);
        ApiResource {
            namespaced: self.namespaced || self.scope == "Namespaced",
            can_delete: can("delete"),
            can_list: can("list"),
            can_watch: can("watch"),
            ..ApiResource::new(group, version, &self.resource, self.kind())
        }
    }
}

#[cfg(test)]
mod tests;

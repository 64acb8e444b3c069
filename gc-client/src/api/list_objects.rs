//! Lists whole objects, for commands.

use std::io::Read;

use gc_api::{ListQuery, ObjectExt, is_stub, parse_object_or_stub};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::api::list::{FULL_PAGE_SIZE, PAGES_MAX, SILENCE_MAX, can_continue, is_cache_behind, page_path};
use crate::http::ACCEPT_JSON;
use crate::{ApiResource, Client, Error};

#[derive(Deserialize)]
#[serde(bound = "Item: Deserialize<'de>")]
struct Page<Item> {
    metadata: PageMeta,
    /// May be null, but must be present: other JSON is not an empty list.
    #[serde(deserialize_with = "Option::deserialize")]
    items: Option<Vec<Item>>,
}

/// Parses a page. An item whose contents cannot be parsed becomes a [stub](gc_api::parse_object_or_stub).
fn parse_page(body: &[u8]) -> serde_json::Result<Page<Value>> {
    // Parsing the items one by one reads each twice.
    if let Ok(page) = serde_json::from_slice(body) {
        return Ok(page);
    }
    let text = String::from_utf8_lossy(body);
    let Page::<&RawValue> { metadata, items } = serde_json::from_str(&text)?;
    let mut objects = Vec::new();
    for item in items.unwrap_or_default() {
        objects.push(parse_object_or_stub(item.get().as_bytes())?);
    }
    Ok(Page { metadata, items: Some(objects) })
}

#[derive(Deserialize)]
struct PageMeta {
    #[serde(rename = "continue")]
    continue_token: Option<String>,
    #[serde(rename = "resourceVersion")]
    version: Option<String>,
}

pub(crate) const ACCEPT_METADATA_JSON: &str =
    "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

/// Why a list fails whose next page is the one that was just read.
pub(super) const REPEATED_PAGE: &str = "the list repeats a page";

impl Client {
    /// Like [`Client::list`], but `sink` receives whole objects, each with its `apiVersion` and `kind`.
    ///
    /// # Errors
    ///
    /// As [`Client::open`], and [`Error::Decode`] if the response is not a list.
    pub fn list_objects(
        &self,
        resource: &ApiResource,
        namespace: &str,
        sink: &mut dyn FnMut(Value),
    ) -> Result<(), Error> {
        self.list_selected(resource, ListQuery { namespace, ..ListQuery::default() }, sink).map(drop)
    }

    /// Like [`Client::list_objects`], for a query. Returns the resourceVersion of the list, if that is a number. If the
    /// list has to start again, `sink` receives some objects twice.
    ///
    /// # Errors
    ///
    /// As [`Client::list_objects`]. The status is 410 if the version has expired. It is an [`Error::Decode`] if the
    /// server answers with another version, or repeats a continue token.
    pub fn list_selected(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(Value),
    ) -> Result<Option<u64>, Error> {
        let mut unparsed = None;
        let version = self.list_with_stubs(resource, query, &mut |object| {
            if is_stub(&object) {
                unparsed = Some(object.reference());
            } else {
                sink(object);
            }
        })?;
        let Some(object) = unparsed else { return Ok(version) };
        let request = format!("GET {}", resource.path(query.namespace, ""));
        Err(Error::Decode { request, cause: format!("{} cannot be parsed", object.shown("")) })
    }

    /// Like [`Client::list_selected`], but `sink` receives a [stub](gc_api::parse_object_or_stub) for an object that
    /// cannot be parsed.
    ///
    /// # Errors
    ///
    /// As [`Client::list_selected`].
    pub fn list_with_stubs(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(Value),
    ) -> Result<Option<u64>, Error> {
        let path = resource.path(query.namespace, "");
        let selectors = query.selector_parameters();
        let accept = if query.is_metadata_enough { ACCEPT_METADATA_JSON } else { ACCEPT_JSON };
        // Servers before 1.19 ignore `resourceVersionMatch`, but a limit has the same effect.
        let parameters = selectors.clone() + &query.version_parameters();
        let unpaged = path.clone() + &parameters.replacen('&', "?", 1);
        let invalid = |cause| Error::Decode { request: format!("GET {path}"), cause };
        let mut page_request = page_path(&path, FULL_PAGE_SIZE, "") + &parameters;
        for _ in 0..PAGES_MAX {
            let body = match self.read_whole(&page_request, accept) {
                Err(error) if is_cache_behind(&error) => self.read_whole(&unpaged, accept)?,
                body => body?,
            };
            let page = parse_page(&body).map_err(|cause| invalid(cause.to_string()))?;
            let version = page.metadata.version.and_then(|version| version.parse().ok());
            if query.version.is_some() && version != query.version {
                if !query.name.is_empty() {
                    // Kubernetes 1.17 ignores the version in a list of one name.
                    let is_named = |object: &Value| object["metadata"]["name"] == query.name;
                    let mut sink = |object| Some(object).filter(is_named).into_iter().for_each(&mut *sink);
                    return self.list_with_stubs(resource, ListQuery { name: "", ..query }, &mut sink);
                }
                return Err(invalid("the server does not list earlier versions".into()));
            }
            for mut object in page.items.unwrap_or_default() {
                let fields =
                    object.as_object_mut().ok_or_else(|| invalid("an item is not an object".into()))?;
                fields.insert("apiVersion".into(), resource.api_version().into());
                fields.insert("kind".into(), resource.kind.as_str().into());
                sink(object);
            }
            let next = match page.metadata.continue_token.as_deref() {
                None | Some("") => return Ok(version),
                Some(token) if can_continue(token) => page_path(&path, FULL_PAGE_SIZE, token) + &selectors,
                Some(_) => unpaged.clone(),
            };
            if next == page_request {
                return Err(invalid(REPEATED_PAGE.into()));
            }
            page_request = next;
        }
        Err(invalid(format!("the list has more than {PAGES_MAX} pages")))
    }

    /// Reads a response that may be larger than [`Client::send`] allows.
    fn read_whole(&self, path: &str, accept: &str) -> Result<Vec<u8>, Error> {
        let mut retry = self.retry();
        let mut stream = loop {
            match self.open(path, accept, self.command_timeout().unwrap_or(SILENCE_MAX)) {
                Err(ref error @ Error::Status(ref status)) if !is_cache_behind(error) => {
                    let wait = retry.after_status(status.code, status.retry_after);
                    self.gate().pause(wait.ok_or_else(|| error.clone())?)?;
                }
                opened => break opened?,
            }
        };
        let mut body = Vec::new();
        let request = format!("GET {}", path.split('?').next().unwrap_or_default());
        stream.read_to_end(&mut body).map_err(|cause| self.transport_error(&request, cause.to_string()))?;
        Ok(body)
    }
}

//! Lists whole objects, for commands.

use std::io::Read;

use serde::Deserialize;
use serde_json::Value;

use crate::api::list::{FULL_PAGE_SIZE, PAGES_MAX, SILENCE_MAX, can_continue, is_cache_behind, page_path};
use crate::http::ACCEPT_JSON;
use crate::{ApiResource, Client, Error};

#[derive(Deserialize)]
struct Page {
    metadata: PageMeta,
    /// May be null, but must be present: other JSON is not an empty list.
    #[serde(deserialize_with = "Option::deserialize")]
    items: Option<Vec<Value>>,
}

#[derive(Deserialize)]
struct PageMeta {
    #[serde(rename = "continue")]
    continue_token: Option<String>,
}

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
        let path = resource.path(namespace, "");
        let invalid = |cause| Error::Decode { request: format!("GET {path}"), cause };
        let mut page_request = page_path(&path, FULL_PAGE_SIZE, "");
        for _ in 0..PAGES_MAX {
            let body = match self.read_whole(&page_request) {
                Err(error) if is_cache_behind(&error) => self.read_whole(&path)?,
                body => body?,
            };
            let page: Page = serde_json::from_slice(&body).map_err(|cause| invalid(cause.to_string()))?;
            for mut object in page.items.unwrap_or_default() {
                let fields =
                    object.as_object_mut().ok_or_else(|| invalid("an item is not an object".into()))?;
                fields.insert("apiVersion".into(), resource.api_version().into());
                fields.insert("kind".into(), resource.kind.as_str().into());
                sink(object);
            }
            page_request = match page.metadata.continue_token.as_deref() {
                None | Some("") => return Ok(()),
                Some(token) if can_continue(token) => page_path(&path, FULL_PAGE_SIZE, token),
                Some(_) => path.clone(),
            };
        }
        Err(invalid(format!("the list has more than {PAGES_MAX} pages")))
    }

    /// Reads a response that may be larger than [`Client::send`] allows.
    fn read_whole(&self, path: &str) -> Result<Vec<u8>, Error> {
        let mut retry = self.retry();
        let mut stream = loop {
            match self.open(path, ACCEPT_JSON, self.command_timeout().unwrap_or(SILENCE_MAX)) {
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

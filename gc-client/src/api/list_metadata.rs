//! Lists the metadata of objects at any version, as a stream.

use std::ops::ControlFlow;

use crate::api::list::{PAGE_SIZE, PAGES_MAX, SILENCE_MAX, can_continue, is_cache_behind, page_path};
use crate::api::list_objects::REPEATED_PAGE;
use crate::api::read::ACCEPT_METADATA_LIST;
use crate::http::ACCEPT_JSON;
use crate::{ApiResource, Client, Error, ListQuery, MetaRef};

impl Client {
    /// Like [`Client::list_selected`], but as cheap as [`Client::list`]. If the list has to start again, `sink` receives
    /// some objects twice.
    ///
    /// # Errors
    ///
    /// As [`Client::list_selected`]. If the server answers with another version, `sink` has received objects of that.
    pub fn list_metadata(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(MetaRef<'_>),
    ) -> Result<Option<u64>, Error> {
        let path = resource.path(query.namespace, "");
        let selectors = query.selector_parameters();
        let parameters = selectors.clone() + &query.version_parameters();
        let unpaged = path.clone() + &parameters.replacen('&', "?", 1);
        let invalid = |cause| Error::Decode { request: format!("GET {path}"), cause };
        let silence_max = self.command_timeout().unwrap_or(SILENCE_MAX);
        let mut sink = |meta: MetaRef<'_>| {
            sink(meta);
            ControlFlow::Continue(())
        };

        let mut page = page_path(&path, PAGE_SIZE, "") + &parameters;
        let mut accept = ACCEPT_METADATA_LIST;
        for _ in 0..PAGES_MAX {
            let end = match self.list_page(&page, accept, None, silence_max, &mut sink) {
                Err(Error::Status(status)) if status.code == 406 && accept != ACCEPT_JSON => {
                    accept = ACCEPT_JSON;
                    continue;
                }
                Err(error) if page != unpaged && is_cache_behind(&error) => {
                    page.clone_from(&unpaged);
                    continue;
                }
                end => end?.unwrap_or_default(),
            };
            let version = end.resource_version.parse().ok();
            if query.version.is_some() && version != query.version {
                return Err(invalid("the server does not list earlier versions".into()));
            }
            let next = match &*end.continue_token {
                "" => return Ok(version),
                token if can_continue(token) => page_path(&path, PAGE_SIZE, token) + &selectors,
                _ => unpaged.clone(),
            };
            if next == page {
                return Err(invalid(REPEATED_PAGE.into()));
            }
            page = next;
        }
        Err(invalid(format!("the list has more than {PAGES_MAX} pages")))
    }
}

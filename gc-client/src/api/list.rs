//! Lists a resource once, without a watch.

use std::cell::Cell;
use std::ops::ControlFlow;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use crossbeam_channel::{Receiver, never};
use gc_api::escape_into;

use crate::api::read::ACCEPT_METADATA_LIST;
use crate::http::retry::Retry;
use crate::http::timeout_reader::TimeoutReader;
use crate::http::{ACCEPT_JSON, format_of};
use crate::wire::fields::need_full_objects;
use crate::wire::{ItemSink, ListEnd, WireError, read_list};
use crate::{ApiResource, Client, Error, Fields, MetaRef};

/// The number of objects in each page of a metadata-only list. The client decodes pages as a stream, so large pages
/// cost memory only on the server.
pub(crate) const PAGE_SIZE: u32 = 5_000;
/// The page size if the caller requests [`Fields`]. It is smaller, because the server then sends full objects of
/// several kilobytes each.
pub(crate) const FULL_PAGE_SIZE: u32 = 500;
/// The length limit for a continue token. A URL with a longer token might not fit into the output buffer.
const CONTINUE_TOKEN_BYTES_MAX: usize = 7_000;
/// The maximum number of pages in a list. A longer list is assumed to be endless. With 5,000 objects per page, the
/// limit allows fifty million objects.
pub(crate) const PAGES_MAX: u32 = 10_000;
/// The timeout for the response headers of a page, and for each read of its body.
pub(crate) const SILENCE_MAX: Duration = Duration::from_secs(15);
/// The timeout for reading a whole page.
const PAGE_TIME_MAX: Duration = Duration::from_secs(60);

/// The same timeout for a command, whose user may have a slow link, and can interrupt it or set `--request-timeout`.
const COMMAND_PAGE_TIME_MAX: Duration = Duration::from_secs(3_600);

/// The path of one page of a list. `continue_token` is empty for the first page.
pub(crate) fn page_path(collection: &str, limit: u32, continue_token: &str) -> String {
    let mut path = format!("{collection}?limit={limit}");
    if !continue_token.is_empty() {
        path.push_str("&continue=");
        escape_into(&mut path, continue_token);
    }
    path
}

/// Whether this continue token is safe to use. If not, the caller must restart the list without pagination.
///
/// kube-apiserver's token is JSON that contains the name of the page's last object. Some resources allow names that are
/// not valid UTF-8. JSON encoding alters such a name, so the next page would skip or repeat objects.
pub(crate) fn can_continue(token: &str) -> bool {
    let has_replaced_bytes = |json: Vec<u8>| {
        str::from_utf8(&json)
            .is_ok_and(|it| it.contains(r"\ufffd") || it.contains(char::REPLACEMENT_CHARACTER))
    };
    token.len() <= CONTINUE_TOKEN_BYTES_MAX && !URL_SAFE_NO_PAD.decode(token).is_ok_and(has_replaced_bytes)
}

/// Whether a request failed because the server's watch cache is behind etcd. The server reads the first page of a list
/// from etcd, but later pages wait for the cache and can time out. A list without pagination avoids this error.
pub(crate) fn is_cache_behind(error: &Error) -> bool {
    let message = "Timeout: Too large resource version";
    matches!(error, Error::Status(status) if status.code == 504 && status.message.starts_with(message))
}

/// Whether a request was refused because the server's watch cache has not loaded the resource. This is normal for a few
/// seconds after the server has started.
pub(crate) fn is_cache_initializing(error: &Error) -> bool {
    let message = "storage is (re)initializing";
    matches!(error, Error::Status(status) if status.code == 429 && status.message.starts_with(message))
}

impl Client {
    /// Lists the metadata of all objects of a resource, in `namespace`, or in all namespaces if `namespace` is empty.
    /// The list is a consistent read: it reflects every write that was confirmed before it began. If the list has to
    /// start again, `sink` receives some objects twice.
    ///
    /// # Errors
    ///
    /// As [`Client::open`], and [`Error::Decode`] if the response is not a list, or has objects of another namespace.
    /// `sink` may have received a part of the list before the error.
    pub fn list(
        &self,
        resource: &ApiResource,
        namespace: &str,
        sink: &mut dyn FnMut(MetaRef<'_>),
    ) -> Result<(), Error> {
        let mut sink = |meta: MetaRef<'_>| {
            sink(meta);
            ControlFlow::Continue(())
        };
        self.list_fields(resource, namespace, None, &mut sink)
    }

    /// Like [`Client::list`], but also reads the requested `fields` of each object, and stops if `sink` returns
    /// `Break`.
    ///
    /// # Errors
    ///
    /// As [`Client::list`].
    pub fn list_fields(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: Option<&Fields>,
        sink: ItemSink<'_>,
    ) -> Result<(), Error> {
        self.list_within(resource, namespace, fields, self.command_timeout().unwrap_or(SILENCE_MAX), sink)
    }

    /// Like [`Client::list_fields`], but `silence_max` is the timeout for the response headers and for each read.
    ///
    /// # Errors
    ///
    /// As [`Client::list`].
    pub fn list_within(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: Option<&Fields>,
        silence_max: Duration,
        sink: ItemSink<'_>,
    ) -> Result<(), Error> {
        let path = resource.path(namespace, "");
        // Fail the list if it contains an object from another namespace. Such an object means that the response belongs
        // to another request, or that an aggregated API server ignores the namespace.
        let mut other_namespace = None;
        let mut sink = |meta: MetaRef<'_>| {
            if namespace.is_empty() || [namespace, ""].contains(&meta.namespace) {
                return sink(meta);
            }
            other_namespace = Some(meta.namespace.to_owned());
            ControlFlow::Break(())
        };
        let page_size = if need_full_objects(fields) { FULL_PAGE_SIZE } else { PAGE_SIZE };
        let mut continue_token = String::new();
        let mut is_paged = true;
        let invalid = |cause| Error::Decode { request: format!("GET {path}"), cause };
        for _ in 0..PAGES_MAX {
            is_paged = is_paged && can_continue(&continue_token);
            let page = if is_paged { page_path(&path, page_size, &continue_token) } else { path.clone() };
            let mut read = |accept| self.list_page(&page, accept, fields, silence_max, &mut sink);
            let accept = if need_full_objects(fields) { ACCEPT_JSON } else { ACCEPT_METADATA_LIST };
            let end = match read(accept) {
                Err(Error::Status(status)) if status.code == 406 => read(ACCEPT_JSON)?,
                Err(error) if is_paged && is_cache_behind(&error) => {
                    is_paged = false;
                    continue;
                }
                end => end?,
            };
            match end {
                Some(end) if !end.continue_token.is_empty() => {
                    (continue_token, is_paged) = (end.continue_token, true);
                }
                _ => {
                    let Some(other) = other_namespace else { return Ok(()) };
                    return Err(invalid(format!("the list has objects of another namespace, {other:.100?}")));
                }
            }
        }
        Err(invalid(format!("the list has more than {PAGES_MAX} pages")))
    }

    /// Reads one page with a permit. For a command, tries again if the server asks for that with `Retry-After`. A
    /// controller has its own back-off.
    pub(crate) fn list_page(
        &self,
        path: &str,
        accept: &str,
        fields: Option<&Fields>,
        silence_max: Duration,
        sink: ItemSink<'_>,
    ) -> Result<Option<ListEnd>, Error> {
        let (mut retry, time_max) = match self.command_timeout() {
            Some(_) => (Retry::like_kubectl(), COMMAND_PAGE_TIME_MAX),
            None => (Retry::without_waiting(), PAGE_TIME_MAX),
        };
        loop {
            let permit = self.gate().acquire_list()?;
            let end = self.read_page(path, accept, fields, (silence_max, time_max), &never(), sink);
            drop(permit);
            let wait = match &end {
                // The caller has a faster way around a cache that is behind.
                Err(error @ Error::Status(status)) if !is_cache_behind(error) => {
                    retry.after_status(status.code, status.retry_after)
                }
                _ => None,
            };
            let Some(wait) = wait else { return end };
            self.gate().pause(wait)?;
        }
    }

    /// Reads one page, and passes its objects to `sink`. `silence_max` is the timeout for the headers and for each
    /// read, and `time_max` is the timeout for the whole page. Returns `None` if `sink` stopped the list.
    pub(crate) fn read_page(
        &self,
        path: &str,
        accept: &str,
        fields: Option<&Fields>,
        (silence_max, time_max): (Duration, Duration),
        stop: &Receiver<()>,
        sink: ItemSink<'_>,
    ) -> Result<Option<ListEnd>, Error> {
        let request = || format!("GET {}", path.split('?').next().unwrap_or_default());
        let stream = self.open(path, accept, silence_max)?;
        let format = format_of(stream.content_type(), request)?;
        let silence_max = Cell::new(silence_max);
        let stream = TimeoutReader::new(stream, stop, time_max, &silence_max);
        match read_list(format, stream, fields, sink) {
            Ok(end) => Ok(Some(end)),
            Err(WireError::Stopped) => Ok(None),
            Err(error) => Err(self.stream_error(request(), error)),
        }
    }

    /// Converts an error from reading or decoding the response to `request` into an [`Error`].
    pub(crate) fn stream_error(&self, request: String, error: WireError) -> Error {
        match error {
            WireError::Status(status) => Error::Status(status),
            WireError::Io(error) => self.transport_error(&request, error.to_string()),
            WireError::Malformed { .. } | WireError::Stopped => {
                Error::Decode { request, cause: error.to_string() }
            }
        }
    }
}

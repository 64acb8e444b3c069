//! Checks the answer to a GET against the server's storage.
//!
//! From Kubernetes 1.38, a GET is answered from the watch cache. A server that keeps running while etcd is restored
//! keeps its old cache, and denies objects that exist again. But it passes a list of one name at an exact version on to
//! etcd, which has the object, or refuses a version that it has not reached.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::api::list_objects::ACCEPT_METADATA_JSON;
use crate::http::{ACCEPT_JSON, Client, ReadSource, Request, Response};
use crate::{ApiResource, Error, ListQuery};

/// The first minor version with the feature `ConsistentGetFromCache`.
const CACHED_READS_SINCE: u32 = 38;
/// How soon an upgrade of the server is noticed.
const VERSION_VALID_FOR: Duration = Duration::from_secs(60);

impl Client {
    /// A client that checks reads against etcd, if the server may answer them from its cache. That takes two more
    /// requests.
    ///
    /// An object that [`Client::read`] or [`Client::read_fields`] has found is not checked. They are for objects that
    /// are written next, with their resourceVersion as a precondition.
    #[must_use]
    pub fn checking_cached_reads(&self) -> Client {
        let mut client = self.clone();
        client.read_source = Some(Arc::new(Mutex::default()));
        client
    }

    /// Replaces the answer to a GET of an object with the stored object, or with an error.
    pub(crate) fn check_read(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        accept: &str,
        answer: Result<Response, Error>,
    ) -> Result<Response, Error> {
        let query =
            ListQuery { namespace, name, is_metadata_enough: accept != ACCEPT_JSON, ..ListQuery::default() };
        let has_failed = answer.as_ref().is_err_and(|error| !proves_absent(error, resource, query));
        if has_failed || self.read_source.is_none() {
            return answer;
        }
        let mut client = self.clone();
        client.continues_read = true;
        if client.may_read_from_cache() { client.read_stored(resource, query, answer) } else { answer }
    }

    fn read_stored(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        answer: Result<Response, Error>,
    ) -> Result<Response, Error> {
        let stored = match self.listed_version(resource, query) {
            // Objects without versions, such as ComponentStatuses, are not stored.
            Ok(None) => return answer,
            Ok(version) => self.read_by_list(resource, ListQuery { version, ..query }),
            Err(error) => Err(error),
        };
        match stored {
            Ok(stored) => Ok(stored),
            Err(error) if proves_absent(&error, resource, query) && answer.is_err() => answer,
            Err(error) if self.cannot_be_checked(resource, &error) => answer,
            // An empty list alone is no proof. Usually the object was deleted a moment ago.
            Err(error) if proves_absent(&error, resource, query) => Err(Error::Decode {
                request: format!("GET {}", resource.path(query.namespace, query.name)),
                cause: "the server's cache has the object, but its storage does not".into(),
            }),
            Err(Error::Status(mut status)) if status.code == 504 => {
                status.message += "; if etcd was restored from a backup, restart all API servers";
                Err(Error::Status(status))
            }
            Err(error) => Err(error),
        }
    }

    fn may_read_from_cache(&self) -> bool {
        let Some(source) = &self.read_source else { return false };
        let lock = || source.lock().unwrap_or_else(PoisonError::into_inner);
        match *lock() {
            ReadSource::Cache => return true,
            ReadSource::Storage { asked_at } if asked_at.elapsed() < VERSION_VALID_FOR => return false,
            ReadSource::Storage { .. } | ReadSource::Unknown => {}
        }
        let Some(minor) = self.minor_version() else { return true };
        let mut source = lock();
        let is_cached = CACHED_READS_SINCE <= minor || matches!(*source, ReadSource::Cache);
        *source =
            if is_cached { ReadSource::Cache } else { ReadSource::Storage { asked_at: Instant::now() } };
        is_cached
    }

    fn minor_version(&self) -> Option<u32> {
        let version = self.get_json("/version", ACCEPT_JSON).ok()?;
        // Managed clusters answer with "38+".
        version["minor"].as_str()?.trim_end_matches('+').parse().ok()
    }

    /// The resourceVersion of a consistent list. `None` if it is not a number.
    fn listed_version(&self, resource: &ApiResource, query: ListQuery<'_>) -> Result<Option<u64>, Error> {
        let first_page = resource.path(query.namespace, "") + "?limit=1";
        let list =
            match self.get_json(&(first_page.clone() + &query.selector_parameters()), ACCEPT_METADATA_JSON) {
                // While one unreadable object keeps the cache from starting, only lists without a selector are served.
                Err(Error::Status(status)) if status.code == 429 => {
                    self.get_json(&first_page, ACCEPT_METADATA_JSON)?
                }
                list => list?,
            };
        Ok(list["metadata"]["resourceVersion"].as_str().and_then(|version| version.parse().ok()))
    }

    /// Whether the lists would fail with this error for ever: the verb is missing, or the resource belongs to an
    /// aggregated API, which need not support them.
    fn cannot_be_checked(&self, resource: &ApiResource, error: &Error) -> bool {
        match error {
            Error::Status(status) if matches!(status.code, 403 | 405) => true,
            Error::Status(status) if matches!(status.code, 429 | 504) => false,
            Error::Status(_) | Error::Decode { .. } => {
                let path = format!(
                    "/apis/apiregistration.k8s.io/v1/apiservices/{}.{}",
                    resource.version, resource.group
                );
                self.get_json(&path, ACCEPT_JSON).is_ok_and(|it| it["spec"]["service"].is_object())
            }
            _ => false,
        }
    }

    fn get_json(&self, path: &str, accept: &str) -> Result<Value, Error> {
        let request = Request::get(path, accept);
        let response = self.send_without_waiting(&request)?;
        serde_json::from_slice(&response.body)
            .map_err(|cause| Error::Decode { request: request.label(), cause: cause.to_string() })
    }
}

fn proves_absent(error: &Error, resource: &ApiResource, query: ListQuery<'_>) -> bool {
    matches!(error, Error::Status(status) if status.proves_absent(resource, query.name))
}

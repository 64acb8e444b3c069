//! Reads of single objects.

use crate::http::{ACCEPT_JSON, Client, Method, Request, Response, format_of};
use crate::wire::{self, Parts};
use crate::{ApiResource, Error, Field, Fields, ObjectFields, ObjectMeta};

/// The `Accept` header for one object. In order of preference: protobuf metadata, JSON metadata, the full JSON object.
pub(crate) const ACCEPT_METADATA: &str = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,\
                               application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

/// Like [`ACCEPT_METADATA`], for a list.
pub(crate) const ACCEPT_METADATA_LIST: &str = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,\
                           application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

/// The `Content-Type` of a JSON merge patch (RFC 7386).
pub const MERGE_PATCH: &str = "application/merge-patch+json";

impl Client {
    /// Reads one object's metadata. A 429 or 503 is not retried: it is returned at once as an error that has the
    /// `Retry-After` delay.
    ///
    /// # Errors
    ///
    /// As [`Client::send_ok`]. [`Error::Decode`] if the response is not the requested object. [`Error::Invalid`] for a
    /// name that client-go also rejects: one that is empty, is `.` or `..`, or contains `/` or `%`.
    pub fn read(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<ObjectMeta, Error> {
        self.read_metadata(resource, namespace, name, Parts::Metadata)
    }

    /// Like [`Client::read`], but decodes only these `parts`, to save memory.
    ///
    /// # Errors
    ///
    /// As [`Client::read`].
    pub fn read_metadata(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        parts: Parts<'_>,
    ) -> Result<ObjectMeta, Error> {
        let path = object_path(&Method::GET, resource, namespace, name)?;
        let request = Request::get(&path, ACCEPT_METADATA);
        let response = match parts {
            Parts::WithoutOwners => self.read_response(resource, namespace, name, ACCEPT_METADATA)?,
            _ => self.read_before_write(resource, namespace, name, ACCEPT_METADATA)?,
        };
        Ok(decode(&request, &response, namespace, name, parts)?.0)
    }

    /// Reads one object's metadata and the requested `fields`. The values have the same order as the paths in `fields`.
    ///
    /// # Errors
    ///
    /// As [`Client::read`]. A metadata-only or protobuf response is an [`Error::Decode`].
    pub fn read_fields(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        fields: &Fields,
    ) -> Result<ObjectFields, Error> {
        let path = object_path(&Method::GET, resource, namespace, name)?;
        let request = Request::get(&path, ACCEPT_JSON);
        let response = self.read_before_write(resource, namespace, name, ACCEPT_JSON)?;
        let (meta, values) = decode(&request, &response, namespace, name, Parts::Fields(fields))?;
        Ok(ObjectFields { meta, values, server_time_ms: response.server_time_ms() })
    }

    /// Reads one complete object as JSON.
    ///
    /// # Errors
    ///
    /// As [`Client::read`], but any JSON response is accepted, even if it is not the requested object.
    pub fn read_object(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Result<serde_json::Value, Error> {
        let path = object_path(&Method::GET, resource, namespace, name)?;
        let request = Request::get(&path, ACCEPT_JSON);
        decode_object(&request, &self.read_response(resource, namespace, name, ACCEPT_JSON)?)
    }

    /// Reads one object in the media type `accept`, and does not decode it.
    ///
    /// # Errors
    ///
    /// As [`Client::read_object`].
    pub fn read_response(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        accept: &str,
    ) -> Result<Response, Error> {
        let answer = self.read_unchecked(resource, namespace, name, accept);
        self.check_read(resource, namespace, name, accept, answer)
    }

    /// Checks only a 404; see [`Client::checking_cached_reads`].
    fn read_before_write(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        accept: &str,
    ) -> Result<Response, Error> {
        let answer = self.read_unchecked(resource, namespace, name, accept);
        answer.or_else(|error| self.check_read(resource, namespace, name, accept, Err(error)))
    }

    fn read_unchecked(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        accept: &str,
    ) -> Result<Response, Error> {
        let path = object_path(&Method::GET, resource, namespace, name)?;
        let request = Request::get(&path, accept);
        match &self.reads_by_lists {
            Some(has_listed) => self.get_or_list(has_listed, &request, resource, namespace, name),
            None => self.send_without_waiting(&request),
        }
    }
}

pub(crate) fn object_path(
    method: &Method,
    resource: &ApiResource,
    namespace: &str,
    name: &str,
) -> Result<String, Error> {
    let collection = resource.path(namespace, "");
    check_segment(method, &collection, name)?;
    if resource.namespaced {
        check_segment(method, &collection, namespace)?;
    }
    Ok(resource.path(namespace, name))
}

/// Fails if `segment`, an object or namespace name, is empty or violates apimachinery's `IsValidPathSegmentName`.
///
/// A path with an empty name addresses the whole collection, so a DELETE would delete all its objects. A name with a
/// slash, even an escaped one, would address another object, because servers unescape a path before they split it.
pub(crate) fn check_segment(method: &Method, collection: &str, segment: &str) -> Result<(), Error> {
    if matches!(segment, "" | "." | "..") || segment.contains(['/', '%']) {
        let cause = format!("{segment:?} cannot be the name of an object or a namespace");
        return Err(Error::Invalid { request: format!("{method} {collection}"), cause });
    }
    Ok(())
}

pub(crate) fn decode_object(request: &Request<'_>, response: &Response) -> Result<serde_json::Value, Error> {
    gc_api::parse_object(&response.body).map_err(|cause| undecodable(request, cause.to_string()))
}

fn undecodable(request: &Request<'_>, cause: String) -> Error {
    Error::Decode { request: request.label(), cause }
}

/// Decodes the response, and fails unless it is the requested object. Without this check, unrelated JSON would decode
/// with an empty UID, and callers would take the UID mismatch as proof that the object was deleted.
pub(crate) fn decode(
    request: &Request<'_>,
    response: &Response,
    namespace: &str,
    name: &str,
    parts: Parts<'_>,
) -> Result<(ObjectMeta, Vec<Field>), Error> {
    let format = format_of(&response.content_type, || request.label())?;
    let (meta, values) = wire::read_object_parts(format, response.body.as_slice(), parts)
        .map_err(|cause| undecodable(request, cause.to_string()))?;
    let is_elsewhere = !meta.namespace.is_empty() && meta.namespace != namespace;
    if meta.name != name || meta.uid.is_empty() || is_elsewhere {
        let ObjectMeta { name, namespace, uid, .. } = meta;
        let cause = format!(
            "the answer is not the object that was asked for, but one with name {name:.100?}, namespace \
             {namespace:.100?} and UID {uid:.100?}"
        );
        return Err(undecodable(request, cause));
    }
    Ok((meta, values))
}

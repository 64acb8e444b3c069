//! The connection to an API server, and the reads that return their result.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Mutex;
use std::time::{SystemTime, UNIX_EPOCH};

use gc_api::{Kinds, ObjectExt, Reference, ServedBy, Target};
use gc_client::{ApiResource, Client, Discovery, Error, Options, Request};
use gc_graph::group_of;
use serde_json::Value;

use super::connection::Connection;
use super::gaps::{Fault, Gap, Gaps};
use super::parallel::map_in_parallel;
use super::types::Types;
use crate::output::failure::Failure;
use crate::output::progress::Indicator;

/// The result of reading one object. A failed request does not show that the object is absent.
pub(crate) enum Lookup {
    Found(Value),
    Absent,
    Unknown,
}

impl Lookup {
    /// A failed read counts, for callers that have to assume the worst.
    pub(crate) fn may_be_terminating(&self) -> bool {
        match self {
            Lookup::Found(object) => object.is_terminating(),
            Lookup::Absent => false,
            Lookup::Unknown => true,
        }
    }
}

/// An API server, with the user's permissions. It keeps no objects.
pub(crate) struct Cluster {
    pub(crate) client: Client,
    pub(crate) discovery: Discovery,
    pub(crate) kinds: Kinds,
    pub(crate) types: Types,
    /// Where a change would go, for example `context prod, server https://10.0.0.1`.
    pub(crate) server: String,
    /// The value of `--namespace`, or else the namespace of the kubeconfig context.
    pub(crate) namespace: String,
    /// Whether `--namespace` was given. If so, searches cover only that namespace instead of the whole cluster.
    pub(crate) is_namespace_given: bool,
    /// Whether `--all-namespaces` was given.
    pub(crate) is_all_namespaces: bool,
    pub(crate) progress: Indicator,
    /// What could not be read. Each read adds to it, so that no caller can forget a failure.
    pub(crate) gaps: Gaps,
    /// The answers of [`Cluster::served_by`], by the name of the APIService.
    pub(super) servers: Mutex<BTreeMap<String, Option<ServedBy>>>,
    /// How far the API server's clock is ahead of the local clock.
    clock_skew_s: i64,
}

impl Cluster {
    pub(crate) fn connect(connection: &Connection, progress: Indicator) -> Result<Cluster, Failure> {
        let config = connection.config()?;
        let user_agent = concat!("kubectl-gc/", env!("CARGO_PKG_VERSION")).into();
        let client =
            Client::new(&config, &Options { user_agent, ..Options::default() }).map_err(Failure::of)?;
        progress.count(client.request_counts());
        let of_context = if config.namespace().is_empty() { "default" } else { config.namespace() };
        let (discovery, types) = Types::discover(&client)?;
        Ok(Cluster {
            kinds: Kinds::new(discovery.resources.iter().cloned()),
            discovery,
            types,
            server: connection.describe(&config),
            clock_skew_s: client.clock_skew_s(),
            client,
            is_namespace_given: connection.namespace.is_some(),
            is_all_namespaces: connection.all_namespaces,
            progress,
            namespace: connection.namespace.clone().unwrap_or_else(|| of_context.to_owned()),
            gaps: Gaps::default(),
            servers: Mutex::default(),
        })
    }

    /// The only namespace that is searched, or an empty string for all.
    pub(crate) fn searched_namespace(&self) -> &str {
        if self.is_namespace_given || self.gaps.is_confined() { &self.namespace } else { "" }
    }

    /// Finds the resource that kubectl means by `word`, such as `deploy`, `Deployment.apps` or `deployments.v1.apps`.
    pub(crate) fn resource(&self, word: &str) -> Option<&ApiResource> {
        self.types.resolve(word).map(|found| found.resource)
    }

    /// Finds a resource by its exact name, such as `deployments.apps`, and returns its preferred version.
    pub(crate) fn resource_named(&self, name: &str) -> Option<&ApiResource> {
        let (resource, group) = name.split_once('.').unwrap_or((name, ""));
        self.built_in(group, resource)
    }

    /// Where the requests for an object go, in the preferred version of its kind.
    pub(crate) fn locate(
        &self,
        Reference { group, kind, namespace, name }: &Reference,
    ) -> Result<Target, Error> {
        let Some(resource) = self.kinds.resolve_in_group(group, kind) else {
            return Err(Error::Invalid {
                request: name.clone(),
                cause: format!("the server has no kind {kind}"),
            });
        };
        let namespace = if resource.namespaced { namespace.clone() } else { String::new() };
        Ok(Target { resource: resource.clone(), namespace, name: name.clone() })
    }

    /// The namespace that the names of the selected objects omit. With `--all-namespaces`, there is none.
    pub(crate) fn shown_namespace(&self) -> &str {
        if self.is_all_namespaces { "" } else { &self.namespace }
    }

    /// Finds a resource by its API group and plural name, and returns its preferred version.
    pub(crate) fn built_in(&self, group: &str, resource: &str) -> Option<&ApiResource> {
        self.discovery
            .resources
            .iter()
            .find(|it| it.preferred && it.group == group && it.resource == resource)
    }

    /// Reads a full object, and records a failed request.
    pub(crate) fn look_up(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Lookup {
        let Some(resource) = self.built_in(group, resource) else {
            let is_unavailable = self.note_unavailable(|version| group_of(version) == group);
            return if is_unavailable { Lookup::Unknown } else { Lookup::Absent };
        };
        match self.client.read_object(resource, namespace, name) {
            Err(Error::Status(status)) if status.proves_absent(resource, name) => Lookup::Absent,
            read => self.noting(resource, read).map_or(Lookup::Unknown, Lookup::Found),
        }
    }

    /// Reads a full object. Returns `None` if it does not exist or cannot be read, and records a failed request.
    pub(crate) fn read_if_possible(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Option<Value> {
        match self.client.read_object(resource, namespace, name) {
            Err(Error::Status(status)) if status.proves_absent(resource, name) => None,
            read => self.noting(resource, read),
        }
    }

    /// Lists the full objects at `path` in one request, without pagination. Use this only for short lists.
    pub(crate) fn list_objects(&self, path: &str) -> Result<Vec<Value>, Error> {
        let response = self.client.send_ok(&Request::get(path, "application/json"))?;
        let list: Value = serde_json::from_slice(&response.body)
            .map_err(|error| Error::Decode { request: format!("GET {path}"), cause: error.to_string() })?;
        Ok(list["items"].as_array().cloned().unwrap_or_default())
    }

    /// The whole objects of a resource in some namespaces. There are none if the server lacks the resource.
    pub(crate) fn list_in(
        &self,
        group: &str,
        resource: &str,
        namespaces: &BTreeSet<String>,
    ) -> Result<Vec<Value>, Error> {
        /// With more namespaces than this, one list of the whole cluster is faster.
        const NAMESPACES_MAX: usize = 8;
        let Some(resource) = self.built_in(group, resource) else { return Ok(Vec::new()) };
        let list = |namespace: &str| {
            let mut objects = Vec::new();
            self.client.list_objects(resource, namespace, &mut |object| {
                if namespaces.contains(object.namespace()) {
                    objects.push(object);
                }
            })?;
            Ok(objects)
        };
        if NAMESPACES_MAX < namespaces.len() {
            match list("") {
                Err(Error::Status(status)) if status.code == 403 => {}
                listed => return listed,
            }
        }
        let mut objects = Vec::new();
        for listed in map_in_parallel(namespaces.iter().map(String::as_str).collect(), list) {
            objects.extend(listed?);
        }
        Ok(objects)
    }

    /// The whole PersistentVolumes that are wanted.
    pub(crate) fn list_volumes(&self, is_wanted: impl Fn(&Value) -> bool) -> Result<Vec<Value>, Error> {
        let mut volumes = Vec::new();
        if let Some(resource) = self.built_in("", "persistentvolumes") {
            self.client
                .list_objects(resource, "", &mut |volume| volumes.extend(Some(volume).filter(&is_wanted)))?;
        }
        Ok(volumes)
    }

    /// The API server's time in seconds since the Unix epoch.
    pub(crate) fn now_s(&self) -> i64 {
        local_time_s() + self.clock_skew_s
    }

    /// Calls [`Gaps::add_unread`], and returns the cause as a clause for the user.
    pub(crate) fn describe_read_failure(&self, resource: &ApiResource, error: &Error) -> String {
        self.gaps.add_unread(resource, error);
        match error {
            Error::Status(status) if status.code == 403 => format!("you may not read {resource}"),
            _ => format!("{resource} cannot be read"),
        }
    }

    /// Like `Result::ok`, but calls [`Gaps::add_unread`] for an error.
    pub(crate) fn noting<T>(&self, what: &dyn Display, result: Result<T, Error>) -> Option<T> {
        result.map_err(|error| self.gaps.add_unread(what, &error)).ok()
    }

    /// Records the failed discovery of each API version for which `is_needed` is true. Returns whether there is one.
    pub(crate) fn note_unavailable(&self, is_needed: impl Fn(&str) -> bool) -> bool {
        let failed: Vec<_> = self.discovery.failed.iter().filter(|(version, _)| is_needed(version)).collect();
        self.gaps.extend(
            failed.iter().map(|(version, cause)| Gap::Unread(version.clone(), Fault::Outage(cause.clone()))),
        );
        !failed.is_empty()
    }
}

fn local_time_s() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

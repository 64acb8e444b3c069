//! The connection to an API server, and the resources that it serves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{SystemTime, UNIX_EPOCH};

use gc_api::{Kinds, ObjectExt, Reference, ServedBy, Target};
use gc_client::{ApiResource, Client, Discovery, Error, Options};
use gc_graph::group_of;
use serde_json::Value;

use super::connection::Connection;
use super::gaps::{Fault, Gap, Gaps};
use super::objects::CLUSTER_LIST_FROM;
use super::parallel::map_in_parallel;
use super::read::{Door, Read};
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
    pub(super) door: Door,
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
            door: Door::new(client),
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
        match self.find(resource, namespace, name).optional() {
            Some(found) => found.map_or(Lookup::Absent, Lookup::Found),
            None => Lookup::Unknown,
        }
    }

    /// The whole objects of a resource in some namespaces. There are none if the server lacks the resource.
    pub(crate) fn list_in(
        &self,
        group: &str,
        resource: &str,
        namespaces: &BTreeSet<String>,
    ) -> Read<'_, Vec<Value>> {
        self.ask(&resource, |_| {
            let Some(resource) = self.built_in(group, resource) else { return Ok(Vec::new()) };
            let mut objects = Vec::new();
            if namespaces.len() >= CLUSTER_LIST_FROM {
                let keep = |object: Value| {
                    objects.extend(Some(object).filter(|it| namespaces.contains(it.namespace())))
                };
                match self.list_each(resource, "", keep).needed() {
                    Err(Error::Status(status)) if status.code == 403 => {}
                    Ok(()) if self.gaps.has_unparsed_in(namespaces) => {}
                    listed => return listed.map(|()| objects),
                }
            }
            let lists =
                map_in_parallel(namespaces.iter().collect(), |it| self.list_whole(resource, it).needed());
            Ok(lists.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
        })
    }

    /// The whole PersistentVolumes that are wanted.
    pub(crate) fn list_volumes(&self, is_wanted: impl Fn(&Value) -> bool) -> Read<'_, Vec<Value>> {
        self.ask(&"persistentvolumes", |_| {
            let mut volumes = Vec::new();
            if let Some(resource) = self.built_in("", "persistentvolumes") {
                self.list_each(resource, "", |it| volumes.extend(Some(it).filter(&is_wanted))).needed()?;
            }
            Ok(volumes)
        })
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

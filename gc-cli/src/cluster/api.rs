//! The connection to an API server, and the resources that it serves.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_api::{Kinds, Reference, ServedBy, Target};
use gc_client::{ApiResource, Client, Discovery, Error, Options};

use super::connection::Connection;
use super::gaps::{Fault, Gap, Gaps};
use super::types::Types;
use crate::output::failure::Failure;
use crate::output::progress::Indicator;

/// An API server, with the user's permissions. It keeps no objects.
pub(crate) struct Cluster {
    /// Only `read.rs` uses it.
    pub(super) client: Client,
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
    i64::try_from(gc_threads::unix_time().as_secs()).unwrap_or(i64::MAX)
}

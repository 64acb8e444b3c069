//! The connection to an API server, and the resources that it serves.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, Mutex};

use gc_api::ServedBy;
use gc_client::{ApiResource, Client, Error, Options};
use gc_read::Api;
use gc_read_client::Server;

use super::connection::Connection;
use super::gaps::Gaps;
use super::types::Types;
use crate::output::failure::Failure;
use crate::output::progress::Indicator;

/// An API server, with the user's permissions. It keeps no objects.
pub(crate) struct Cluster {
    api: Api,
    /// For the few requests that are not part of the trait for reading, such as dry runs.
    pub(crate) requests: Server,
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
    pub(crate) gaps: Arc<Gaps>,
    /// The answers of [`Cluster::served_by`], by the name of the APIService.
    pub(super) servers: Mutex<BTreeMap<String, Option<ServedBy>>>,
    /// How far the API server's clock is ahead of the local clock.
    clock_skew_s: i64,
}

impl Deref for Cluster {
    type Target = Api;

    fn deref(&self) -> &Api {
        &self.api
    }
}

impl Cluster {
    pub(crate) fn connect(connection: &Connection, progress: Indicator) -> Result<Cluster, Failure> {
        let config = connection.config()?;
        let user_agent = concat!("kubectl-gc/", env!("CARGO_PKG_VERSION")).into();
        let client =
            Client::new(&config, &Options { user_agent, ..Options::default() }).map_err(Failure::of)?;
        progress.count(client.request_counts());
        let requests = Server::new(client);
        let of_context = if config.namespace().is_empty() { "default" } else { config.namespace() };
        let namespace = connection.namespace.clone().unwrap_or_else(|| of_context.to_owned());
        let (discovery, types) = Types::discover(&requests)?;
        let gaps = Arc::new(Gaps::default());
        let recorded = Arc::clone(&gaps);
        let api = Api::new(Arc::new(requests.clone()), discovery);
        Ok(Cluster {
            api: api.with_gaps(&namespace, move |gap| recorded.extend([gap])),
            types,
            server: connection.describe(&config),
            clock_skew_s: requests.clock_skew_s(),
            requests,
            is_namespace_given: connection.namespace.is_some(),
            is_all_namespaces: connection.all_namespaces,
            progress,
            namespace,
            gaps,
            servers: Mutex::default(),
        })
    }

    /// Runs discovery again.
    pub(super) fn rediscover(&mut self) -> Result<(), Error> {
        let (discovery, types) = Types::discover(&self.requests)?;
        self.api.set_discovery(discovery);
        self.types = types;
        Ok(())
    }

    /// The only namespace that is searched, or an empty string for all.
    pub(crate) fn searched_namespace(&self) -> &str {
        if self.is_namespace_given || self.gaps.is_confined() { &self.namespace } else { "" }
    }

    /// Finds the resource that kubectl means by `word`, such as `deploy`, `Deployment.apps` or `deployments.v1.apps`.
    pub(crate) fn resource(&self, word: &str) -> Option<&ApiResource> {
        self.types.resolve(word).map(|found| found.resource)
    }

    /// The namespace that the names of the selected objects omit. With `--all-namespaces`, there is none.
    pub(crate) fn shown_namespace(&self) -> &str {
        if self.is_all_namespaces { "" } else { &self.namespace }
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
}

fn local_time_s() -> i64 {
    i64::try_from(gc_threads::unix_time().as_secs()).unwrap_or(i64::MAX)
}

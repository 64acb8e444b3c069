//! The requests of the simulated controllers and of kubectl. The kind of an object decides its namespace.

use std::sync::Arc;

use gc_api::ObjectExt;
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::{Value, json};

#[derive(Clone, Copy)]
pub struct Kind {
    pub name: &'static str,
    pub api_version: &'static str,
    /// Empty for a cluster-scoped kind.
    namespace: &'static str,
}

const SNAPSHOT_API: &str = "snapshot.storage.k8s.io/v1";
pub const NAMESPACE: Kind = Kind { name: "Namespace", api_version: "v1", namespace: "" };
pub const VOLUME: Kind = Kind { name: "PersistentVolume", ..NAMESPACE };
pub const POD: Kind = Kind { name: "Pod", api_version: "v1", namespace: "shop" };
pub const CLAIM: Kind = Kind { name: "PersistentVolumeClaim", ..POD };
pub const SET: Kind = Kind { name: "StatefulSet", api_version: "apps/v1", ..POD };
pub const DAEMON_SET: Kind = Kind { name: "DaemonSet", ..SET };
pub const DEPLOYMENT: Kind = Kind { name: "Deployment", ..SET };
pub const REPLICA_SET: Kind = Kind { name: "ReplicaSet", ..SET };
pub const REVISION: Kind = Kind { name: "ControllerRevision", ..SET };
pub const SECRET: Kind = Kind { name: "Secret", ..POD };
pub const DATABASE: Kind = Kind { name: "Database", api_version: "unknown.example/v1", ..POD };
pub const SNAPSHOT: Kind = Kind { name: "VolumeSnapshot", api_version: SNAPSHOT_API, ..POD };
pub const CONTENT: Kind = Kind { name: "VolumeSnapshotContent", api_version: SNAPSHOT_API, namespace: "" };
pub const CLASS: Kind = Kind { name: "VolumeSnapshotClass", ..CONTENT };
pub const RECORD: Kind = Kind { name: "Secret", api_version: "v1", namespace: "gitops" };
pub const APPLICATION: Kind = Kind { name: "Application", api_version: "argoproj.io/v1", ..RECORD };
pub const STAGING_APPLICATION: Kind = Kind { namespace: "staging", ..APPLICATION };
pub const APPLICATION_SET: Kind = Kind { name: "ApplicationSet", ..APPLICATION };
pub const RELEASE: Kind = Kind { name: "HelmRelease", api_version: "helm.toolkit.fluxcd.io/v1", ..RECORD };

impl Kind {
    fn plural(self) -> String {
        self.name.to_lowercase() + if self.name.ends_with('s') { "es" } else { "s" }
    }

    fn resource(self) -> String {
        match self.api_version.split_once('/') {
            Some((group, _)) => format!("{}.{group}", self.plural()),
            None => self.plural(),
        }
    }

    fn collection(self) -> String {
        let root = if self.api_version == "v1" { "api" } else { "apis" };
        let place =
            if self.namespace.is_empty() { String::new() } else { format!("/namespaces/{}", self.namespace) };
        format!("/{root}/{}{place}/{}", self.api_version, self.plural())
    }

    fn path(self, name: &str) -> String {
        format!("{}/{name}", self.collection())
    }

    pub fn define(self, server: &mut ApiServer) {
        let scope = if self.namespace.is_empty() { " cluster" } else { "" };
        crate::world::apply(
            server,
            Timestamp::now(),
            &format!("define {} {}{scope}", self.name, self.resource()),
        );
    }

    pub fn list(self, server: &ApiServer) -> Vec<Arc<Value>> {
        server.objects(&self.resource())
    }

    pub fn get(self, server: &ApiServer, name: &str) -> Option<Arc<Value>> {
        server.object(&self.resource(), self.namespace, name)
    }

    /// Returns whether the server has accepted the object.
    pub fn create(self, server: &mut ApiServer, name: &str, mut object: Value) -> bool {
        object["apiVersion"] = self.api_version.into();
        object["kind"] = self.name.into();
        object["metadata"]["name"] = name.into();
        server.handle(Timestamp::now(), &Request::post(&self.collection(), &object)).code == 201
    }

    pub fn patch(self, server: &mut ApiServer, name: &str, patch: &Value) {
        crate::storage::patch(server, &self.path(name), patch);
    }

    pub fn set_finalizer(self, server: &mut ApiServer, name: &str, finalizer: &str, is_wanted: bool) {
        let Some(object) = self.get(server, name) else { return };
        if object.has_finalizer(finalizer) != is_wanted {
            let others = object.finalizers().filter(|other| *other != finalizer);
            let finalizers = Vec::from_iter(others.chain(is_wanted.then_some(finalizer)));
            self.patch(server, name, &json!({"metadata": {"finalizers": finalizers}}));
        }
    }

    pub fn set_status(self, server: &mut ApiServer, name: &str, status: &Value) {
        self.patch(server, &format!("{name}/status"), &json!({"status": status}));
    }

    pub fn delete(self, server: &mut ApiServer, name: &str) {
        server.handle(Timestamp::now(), &Request::delete(&self.path(name)));
    }

    /// Deletes an object without a grace period, and removes its finalizers.
    pub fn remove(self, server: &mut ApiServer, name: &str) {
        crate::storage::delete(server, &self.path(name));
        crate::storage::finalize(server, &self.path(name));
    }
}

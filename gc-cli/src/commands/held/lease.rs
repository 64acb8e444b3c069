//! gc-daemon's Lease, which lists held deletions and takes requests for them.

use gc_api::{ObjectExt, Target};
use gc_core::cascades::lease::{DEFAULT_NAME, DEFAULT_NAMESPACE, has_holds};
use gc_core::cascades::{HeldCascade, HeldWithData};
use serde_json::{Map, Value};

use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, leases};
use crate::output::failure::Failure;

/// The Lease as it was last read.
#[derive(Clone)]
pub(super) struct Lease {
    pub(super) target: Target,
    pub(super) object: Value,
}

impl Lease {
    /// Returns `None` if the Lease does not exist.
    pub(super) fn read(cluster: &Cluster, namespace: &str, name: &str) -> Result<Option<Lease>, Failure> {
        let Some(resource) = cluster.built_in("coordination.k8s.io", "leases") else { return Ok(None) };
        let target =
            Target { resource: resource.clone().into(), namespace: namespace.into(), name: name.into() };
        Ok(cluster.find(resource, namespace, name).needed()?.map(|object| Lease { target, object }))
    }

    /// The Leases of gc-daemon in `namespace`, or in all if that is empty. The most likely one comes first.
    pub(super) fn all_in(
        cluster: &Cluster,
        connection: &Connection,
        namespace: &str,
    ) -> Result<Vec<Lease>, Failure> {
        let new = |object: Value| {
            let resource = cluster.built_in("coordination.k8s.io", "leases")?.clone().into();
            let target =
                Target { resource, namespace: object.namespace().into(), name: object.name().into() };
            Some(Lease { target, object })
        };
        let mut all: Vec<Lease> =
            leases::in_namespace(cluster, connection, namespace)?.into_iter().filter_map(new).collect();
        all.sort_by_key(|lease| {
            (!lease.has_leader(cluster), !lease.has_holds(), lease.target.name != DEFAULT_NAME)
        });
        Ok(all)
    }

    pub(super) fn has_holds(&self) -> bool {
        has_holds(&self.object)
    }

    /// The flags that select this Lease.
    pub(super) fn flags(&self) -> String {
        let Target { namespace, name, .. } = &self.target;
        let name = format!("--daemon-lease={name}");
        if namespace == DEFAULT_NAMESPACE { name } else { format!("--daemon-namespace={namespace} {name}") }
    }

    pub(super) fn read_again(&self, cluster: &Cluster) -> Result<Lease, Failure> {
        Lease::read(cluster, &self.target.namespace, &self.target.name)?
            .ok_or_else(|| Failure::new(format!("{} was deleted", self.name())).hint("run the command again"))
    }

    pub(super) fn name(&self) -> String {
        format!("the Lease {}/{}", self.target.namespace, self.target.name)
    }

    pub(super) fn annotation(&self, name: &str) -> &str {
        self.object.annotation(name).unwrap_or_default()
    }

    pub(super) fn duration_s(&self) -> u32 {
        self.object["spec"]["leaseDurationSeconds"]
            .as_u64()
            .and_then(|it| it.try_into().ok())
            .unwrap_or_default()
    }

    /// Whether an instance holds the Lease. A leader's clock may be a minute behind that of the API server.
    pub(super) fn has_leader(&self, cluster: &Cluster) -> bool {
        let spec = &self.object["spec"];
        let renewed = spec["renewTime"].as_str().and_then(|it| it.parse::<jiff::Timestamp>().ok());
        spec["holderIdentity"].as_str().is_some_and(|it| !it.is_empty())
            && renewed.is_some_and(|it| cluster.now_s() < it.as_second() + i64::from(self.duration_s()) + 60)
    }

    /// The held deletions that the next leader would hold too.
    pub(super) fn saved(&self) -> Result<Vec<HeldCascade>, Failure> {
        Ok(self.saved_with_data()?.into_iter().map(|hold| hold.cascade).collect())
    }

    pub(super) fn saved_with_data(&self) -> Result<Vec<HeldWithData>, Failure> {
        let (name, text) = (HeldCascade::ANNOTATION, self.annotation(HeldCascade::ANNOTATION));
        serde_json::from_str(if text.is_empty() { "[]" } else { text }).map_err(|error| {
            Failure::new(format!("the annotation {name} of {} is invalid", self.name())).because(error)
        })
    }

    /// The changes to the annotations that withdraw all earlier confirmations of `holds`.
    pub(super) fn withdrawals(&self, holds: &[HeldCascade]) -> Map<String, Value> {
        let confirms = |text: &str| holds.iter().any(|hold| hold.is_confirmed_by(text));
        let names = self.object.annotations().map(|(name, _)| name);
        let requests =
            names.filter(|it| it.starts_with(HeldCascade::REQUEST_PREFIX) && confirms(self.annotation(it)));
        let mut changes: Map<String, Value> = requests.map(|name| (name.clone(), Value::Null)).collect();
        let (withdrawn, others): (Vec<&str>, Vec<&str>) =
            self.annotation(HeldCascade::RELEASE_ANNOTATION).split(',').partition(|it| confirms(it));
        if !withdrawn.is_empty() {
            let others = Some(others.join(",")).filter(|it| !it.is_empty());
            changes.insert(HeldCascade::RELEASE_ANNOTATION.into(), others.into());
        }
        changes
    }
}

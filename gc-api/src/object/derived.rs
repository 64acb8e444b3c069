//! The objects that Kubernetes makes by itself, so that their deletion loses nothing.

/// How Kubernetes makes an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Derived {
    /// From the present state of the cluster.
    Always,
    /// From a Service, if that has a selector.
    FromService,
    /// From its controller, if it has one.
    FromController,
    /// As a record of the past.
    Event,
    /// As a sign of life.
    Lease,
}

impl Derived {
    /// `None` if a person or an operator makes such objects. `name` may be empty.
    pub fn of(group: &str, kind: &str, name: &str) -> Option<Derived> {
        Some(match (group, kind) {
            ("", "ConfigMap") if matches!(name, "kube-root-ca.crt" | "openshift-service-ca.crt") => {
                Derived::Always
            }
            ("networking.k8s.io", "IPAddress")
            | ("storage.k8s.io", "VolumeAttachment" | "CSIStorageCapacity") => Derived::Always,
            ("", "Endpoints") => Derived::FromService,
            ("apps", "ReplicaSet" | "ControllerRevision") | ("discovery.k8s.io", "EndpointSlice") => {
                Derived::FromController
            }
            ("" | "events.k8s.io", "Event") => Derived::Event,
            ("coordination.k8s.io", "Lease") => Derived::Lease,
            _ => return None,
        })
    }
}

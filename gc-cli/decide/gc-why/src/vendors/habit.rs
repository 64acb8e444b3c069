//! The kinds of things that can be known about a product.

/// One thing that a product does.
pub(crate) enum Habit {
    /// This field manager applies manifests. It copies a finalizer from a file, and does not remove it.
    Tool(&'static str),
    /// This field manager applies manifests, but is the controller of the finalizers that contain `own`.
    Deployer { manager: &'static str, own: Option<&'static str> },
    /// The field managers that begin like this are named after a library, which many programs use.
    Library(&'static str),
    /// All operators of a framework have a finalizer that begins like this.
    SharedFinalizer(&'static str),
    /// For a finalizer that contains this, the workload is named after the owner of the definition.
    NamedAfterInstaller(&'static str),
    /// The controller of a finalizer runs in a pod of another object, and not in the operator.
    RunsIn(Host),
    /// This variable limits a controller to namespaces.
    NamespaceVariable(&'static str),
    /// This annotation of a pod has the namespaces of its controller.
    NamespaceAnnotation(&'static str),
    /// For this program, `-n` and `--namespace` say what it watches, and not where it runs.
    WatchesByFlag(&'static str),
    /// This field of the status has the progress of each handler. Annotations with any prefix can have it too.
    Progress(&'static str),
    /// This field of the status is not about the deletion.
    OtherOperation(&'static str),
    /// Objects and keys of this domain finish a deletion although they are paused.
    IgnoresPause(&'static str),
    /// This label of a deployed object names the namespace that has the records of its Helm release by default.
    ReleaseNamespaceLabel(&'static str),
    /// A key of this domain pauses its controller if it has this name and value.
    Pause { domain: &'static str, name: &'static str, value: &'static str },
    /// An object also counts as paused if the object of `resource` that this label names is paused.
    PausedWith { label: &'static str, resource: &'static str },
    /// This field has references to what the controller deletes before it removes its finalizer.
    Parts(&'static str),
    /// This field has the name of such a part.
    Part { path: &'static str, api_version: &'static str, kind: &'static str },
    /// The controller works in another cluster if this field is set, and not to one of `local`.
    Remote { path: &'static str, local: &'static [&'static str] },
    /// An object is kept while others use it.
    KeptForUsers(Users),
    /// An object whose kind ends like this only stands for the object that owns it.
    Proxy(&'static str),
    /// An object of this kind stands for the node that this field or label names.
    Machine { kind: &'static str, path: &'static str, label: &'static str },
    /// The controller of a finalizer drains the node.
    Drains(Drain),
    /// A Job is a hook of a deletion if this annotation contains "delete".
    HookAnnotation(&'static str),
    /// For a finalizer that contains this, the hooks run in the namespace that this field names.
    RunsHooks { finalizer: &'static str, namespace: &'static str },
    /// This label or annotation has the name of the object that has deployed an object, before any colon.
    DeployedBy(Source),
    /// An object of `resource` installs the object of this kind that its field `path` names.
    InstalledBy { group: &'static str, kind: &'static str, resource: &'static str, path: &'static str },
}

pub(crate) struct Users {
    /// The end of the kind that is kept.
    pub(crate) kind: &'static str,
    /// A part of its finalizer.
    pub(crate) finalizer: &'static str,
    /// The resource of the users. If it ends with a dot, it is in the same API group.
    pub(crate) resource: &'static str,
    /// The field of a user that has the name.
    pub(crate) path: &'static str,
}

/// An object in the same namespace and API group, whose pod is a controller.
pub(crate) struct Host {
    /// The beginning of the finalizer.
    pub(crate) finalizer: &'static str,
    pub(crate) kind: &'static str,
    /// The field that has the name of the host.
    pub(crate) path: &'static str,
    /// The selector of the pod, up to the name of the host.
    pub(crate) selector: &'static str,
    pub(crate) container: &'static str,
    /// The annotations of the host that stop the pod, each with the value that does not.
    pub(crate) stops: &'static [(&'static str, &'static str)],
}

pub(crate) struct Drain {
    pub(crate) finalizer: &'static str,
    /// The annotations with which a pod asks not to be evicted.
    pub(crate) exemptions: &'static [&'static str],
    /// The annotation of the node's owner that says when the drain is forced.
    pub(crate) deadline: &'static str,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Source {
    pub(crate) key: &'static str,
    /// What users call the object that deploys.
    pub(crate) noun: &'static str,
    /// When it creates a deleted object again.
    pub(crate) condition: &'static str,
}

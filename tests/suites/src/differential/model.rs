//! The objects, owner references and steps of a history, and their text format. Objects are numbered in the order of
//! their creation, and identified by these numbers, because their UIDs differ between the two servers.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::support::json::ValueExt;
use crate::support::kinds;

/// The API group of the custom resources in histories.
pub const GROUP: &str = "gc-differential.example";

/// A second API version of the custom resources. Collectors do not watch it, because `v1` is preferred.
pub const OTHER_VERSION: &str = "v1beta1";

/// Finalizers of other controllers. Only the steps of a history remove them. The second one destroys data, according
/// to the table of gc-loss.
pub const HOLDS: [&str; 2] = ["history.example/x", "strimzi.io/topic-operator"];

/// The finalizer of an object in foreground deletion.
pub const FOREGROUND: &str = "foregroundDeletion";

/// A name that no object can have, because the API server does not allow `%` in names.
pub const IMPOSSIBLE_NAME: &str = "im%2Fpossible";

/// The kinds used in histories. They cover built-in and custom kinds, both namespaced and cluster-scoped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    ConfigMap,
    Secret,
    Widget,
    ClusterRole,
    Gadget,
    Claim,
}

impl Kind {
    pub const ALL: [Kind; 6] =
        [Kind::ConfigMap, Kind::Secret, Kind::Claim, Kind::Widget, Kind::ClusterRole, Kind::Gadget];

    pub fn resource(self) -> ApiResource {
        match self {
            Kind::ConfigMap => kinds::config_map(),
            Kind::Secret => kinds::secret(),
            Kind::Claim => kinds::claim(),
            Kind::Widget => kinds::namespaced(GROUP, "v1", "widgets", "Widget"),
            Kind::ClusterRole => kinds::cluster_role(),
            Kind::Gadget => kinds::cluster_scoped(GROUP, "v1", "gadgets", "Gadget"),
        }
    }

    pub fn is_namespaced(self) -> bool {
        matches!(self, Kind::ConfigMap | Kind::Secret | Kind::Claim | Kind::Widget)
    }

    /// Whether a CustomResourceDefinition defines this kind.
    pub fn is_custom(self) -> bool {
        matches!(self, Kind::Widget | Kind::Gadget)
    }

    /// Finds a kind by its short name, such as `cm`.
    pub fn from_short(short: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.short() == short)
    }

    fn short(self) -> &'static str {
        match self {
            Kind::ConfigMap => "cm",
            Kind::Secret => "secret",
            Kind::Claim => "pvc",
            Kind::Widget => "widget",
            Kind::ClusterRole => "role",
            Kind::Gadget => "gadget",
        }
    }
}

/// The namespace of an object: one of the history's two namespaces, or none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    One,
    Two,
    Cluster,
}

impl Place {
    /// The name of this namespace in the given history. Empty for `Place::Cluster`.
    pub fn namespace(self, history: &str) -> String {
        match self {
            Place::One => format!("{history}-one"),
            Place::Two => format!("{history}-two"),
            Place::Cluster => String::new(),
        }
    }
}

impl Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Place::One => "@one",
            Place::Two => "@two",
            Place::Cluster => "@cluster",
        })
    }
}

/// The name of an object on the server. Names of cluster-scoped objects are prefixed with the name of the history, so
/// that histories do not conflict.
pub fn full_name(kind_is_namespaced: bool, history: &str, name: &str) -> String {
    if kind_is_namespaced { name.into() } else { format!("{history}-{name}") }
}

/// A server-independent stand-in for a UID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Uid {
    /// The n-th object that was created in the history.
    Object(u32),
    /// An object that never existed.
    Nobody(u32),
}

impl Uid {
    /// The object's number, or `None` if the object never existed.
    pub fn number(self) -> Option<u32> {
        match self {
            Uid::Object(number) => Some(number),
            Uid::Nobody(_) => None,
        }
    }

    /// A made-up UID for an owner that never existed.
    pub fn of_nobody(number: u32) -> String {
        format!("00000000-dead-4bad-8bad-{number:012}")
    }
}

/// An owner reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    pub api_version: String,
    pub kind: String,
    /// The owner's name without the history prefix, see [`full_name`].
    pub name: String,
    pub uid: Uid,
    pub block: bool,
    pub controller: bool,
}

impl Reference {
    /// A correct reference to an object.
    pub fn to(number: u32, identity: &Identity) -> Reference {
        let resource = identity.kind.resource();
        Reference {
            api_version: resource.api_version(),
            kind: resource.kind,
            name: identity.name.clone(),
            uid: Uid::Object(number),
            block: false,
            controller: false,
        }
    }

    /// Changes the API version to `OTHER_VERSION` if the owner is a custom resource. References to built-in kinds stay
    /// unchanged.
    pub fn by_other_version(self) -> Reference {
        if self.named_kind().is_some_and(Kind::is_custom) {
            return Reference { api_version: format!("{GROUP}/{OTHER_VERSION}"), ..self };
        }
        self
    }

    /// Whether the reference uses the version that collectors do not watch.
    pub fn is_by_other_version(&self) -> bool {
        self.named_kind().is_some_and(|kind| kind.resource().api_version() != self.api_version)
    }

    /// The referenced kind, in any served version, or `None` if it is not in [`Kind::ALL`].
    pub fn named_kind(&self) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| {
            let resource = kind.resource();
            let is_other = kind.is_custom() && self.api_version == format!("{GROUP}/{OTHER_VERSION}");
            (is_other || resource.api_version() == self.api_version) && resource.kind == self.kind
        })
    }

    /// Converts the reference to JSON for one server. `uid` is the owner's UID on that server.
    pub fn to_json(&self, history: &str, uid: &str) -> Value {
        let is_namespaced = self.named_kind().is_none_or(Kind::is_namespaced);
        let mut reference = json!({
            "apiVersion": self.api_version,
            "kind": self.kind,
            "name": full_name(is_namespaced, history, &self.name),
            "uid": uid,
        });
        if self.block {
            reference["blockOwnerDeletion"] = json!(true);
        }
        if self.controller {
            reference["controller"] = json!(true);
        }
        reference
    }

    /// Reads a reference from a server's JSON.
    pub fn from_json(history: &str, value: &Value, uid: Uid) -> Reference {
        let text = |field: &str| value[field].text().to_owned();
        let flag = |field: &str| value[field].as_bool().unwrap_or_default();
        let name = text("name");
        let name = name.strip_prefix(&format!("{history}-")).unwrap_or(&name).to_owned();
        Reference {
            api_version: text("apiVersion"),
            kind: text("kind"),
            name,
            uid,
            block: flag("blockOwnerDeletion"),
            controller: flag("controller"),
        }
    }
}

/// The kind, namespace and name of an object, which never change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub kind: Kind,
    pub place: Place,
    /// The name without the history prefix, see [`full_name`].
    pub name: String,
}

impl Identity {
    /// The object's URL path on the API server.
    pub fn path(&self, history: &str) -> String {
        let name = full_name(self.kind.is_namespaced(), history, &self.name);
        self.kind.resource().path(&self.place.namespace(history), &name)
    }
}

/// The state of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    pub identity: Identity,
    pub owners: Vec<Reference>,
    pub finalizers: Vec<String>,
    pub deleting: bool,
}

impl Object {
    /// Whether one of the finalizers in [`HOLDS`] blocks the deletion.
    pub fn is_held(&self) -> bool {
        self.finalizers.iter().any(|name| HOLDS.contains(&name.as_str()))
    }

    /// Whether the object is in foreground deletion.
    pub fn is_waiting(&self) -> bool {
        self.deleting && self.finalizers.iter().any(|name| name == FOREGROUND)
    }
}

/// The objects of one history, by their numbers.
pub type Snapshot = BTreeMap<u32, Object>;

/// Describes the objects, one per line.
pub fn text(snapshot: &Snapshot) -> String {
    let line = |(number, Object { identity, owners, finalizers, deleting }): (&u32, &Object)| {
        describe(*number, identity, owners, finalizers) + if *deleting { " deleting\n" } else { "\n" }
    };
    snapshot.iter().map(line).collect()
}

/// Formats an object, for example as `cm/a#1 @one owners=[cm/b#2]`.
fn describe(number: u32, identity: &Identity, owners: &[Reference], finalizers: &[String]) -> String {
    let Identity { kind, place, name } = identity;
    let place = if *place == Place::Cluster { String::new() } else { format!(" {place}") };
    let (owners, finalizers) = (list("owners", owners), list("finalizers", finalizers));
    format!("{}/{name}#{number}{place}{owners}{finalizers}", kind.short())
}

impl Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.named_kind() {
            Some(kind) if self.is_by_other_version() => {
                write!(f, "{}@{OTHER_VERSION}/{}", kind.short(), self.name)?;
            }
            Some(kind) => write!(f, "{}/{}", kind.short(), self.name)?,
            None => write!(f, "{}.{}/{}", self.kind, self.api_version, self.name)?,
        }
        match self.uid {
            Uid::Object(number) => write!(f, "#{number}")?,
            Uid::Nobody(number) => write!(f, "#nobody{number}")?,
        }
        f.write_str(if self.block { "!" } else { "" })?;
        f.write_str(if self.controller { "*" } else { "" })
    }
}

/// ` name=[a, b]`, or nothing if there are no items.
fn list<T: Display>(name: &str, items: &[T]) -> String {
    let items: Vec<String> = items.iter().map(T::to_string).collect();
    if items.is_empty() { String::new() } else { format!(" {name}=[{}]", items.join(", ")) }
}

/// An action of a user or of another controller, or an event that affects the collector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Creates an object, which gets the next number.
    Create { number: u32, identity: Identity, owners: Vec<Reference>, finalizers: Vec<String> },
    /// Deletes an object. Without a policy, the server chooses one.
    Delete { number: u32, policy: Option<Propagation> },
    /// Replaces the owner references of an object.
    Own { number: u32, owners: Vec<Reference> },
    /// Adds a finalizer.
    Hold { number: u32, finalizer: String },
    /// Removes a finalizer.
    Release { number: u32, finalizer: String },
    /// Sets a label, to change the resourceVersion without affecting garbage collection.
    Touch { number: u32 },
    /// Deletes a namespace. Then deletes its objects as the namespace controller would: one kind after the other, with
    /// the policy Background.
    EndNamespace { place: Place },
    /// Kills the collector. The test restarts the collector at the end of the burst.
    Kill,
    /// Deletes the CRD of [`Kind::Widget`], and with it all widgets. Waits until the collector notices the removal.
    Undefine,
    /// Recreates the CRD of [`Kind::Widget`]. Waits until the collector notices the new CRD.
    Define,
}

impl Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Create { number, identity, owners, finalizers } => {
                write!(f, "create  {}", describe(*number, identity, owners, finalizers))
            }
            Step::Delete { number, policy: None } => write!(f, "delete  #{number}"),
            Step::Delete { number, policy: Some(policy) } => write!(f, "delete  #{number} {policy:?}"),
            Step::Own { number, owners } if owners.is_empty() => write!(f, "own     #{number} nothing"),
            Step::Own { number, owners } => write!(f, "own     #{number}{}", list("owners", owners)),
            Step::Hold { number, finalizer } => write!(f, "hold    #{number} {finalizer}"),
            Step::Release { number, finalizer } => write!(f, "release #{number} {finalizer}"),
            Step::Touch { number } => write!(f, "touch   #{number}"),
            Step::EndNamespace { place } => write!(f, "end     {place}"),
            Step::Kill => f.write_str("kill    collector"),
            Step::Undefine => f.write_str("undefine widgets"),
            Step::Define => f.write_str("define  widgets"),
        }
    }
}

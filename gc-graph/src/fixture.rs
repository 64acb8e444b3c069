//! A text format for tests. Objects and changes are written one per line, and effects and graphs are printed as text.
//!
//! An object is its kind and name, followed by attributes in any order:
//!
//! ```text
//! cm/child @ns uid=c rv=12 owners=[cm/owner!, deploy/d*#d-uid] finalizers=[x, foreground] deleting malformed source=3
//! ```
//!
//! - The kind is a short name such as `cm`, `pod` or `deploy`, or is written with group and version:
//!   `deployment.extensions/v1beta1/d`, `secret/v1/s`. [`Fixture::run`] returns an error for an unknown short name.
//! - `@ns` is the namespace. Without it the object is cluster-scoped.
//! - `rv=` defaults to 1, and `source=` to a separate number for each kind.
//! - After an owner, `!` sets blockOwnerDeletion and `*` sets controller. `#` comes last and introduces the UID, which
//!   may be empty.
//! - An object without `uid=` or an owner without `#` gets the `uid=` of an object with the same kind and name in this
//!   text or an earlier one, preferably in the same namespace. If there is no such object, the UID is the name.
//! - `foreground` is short for `foregroundDeletion`, and `deleting` sets the deletion timestamp.
//!
//! A change is a verb, followed by an object or a kind if the verb needs one. The default verb is `observe`:
//!
//! ```text
//! observe cm/child @ns      an object was added or updated
//! delete cm/child @ns       a watch has shown its deletion
//! vdelete cm/child @ns      a worker found it absent
//! choose cm/child           a virtual node gets this coordinate, to be checked next
//! relist cm                 a new list begins
//! listed cm                 the list is complete
//! unserve cm                the resource is no longer served
//! forget                    all proofs of absence and resourceVersions are discarded
//! ```
//!
//! Empty lines and lines that begin with `#` are skipped.
//!
//! ```
//! let mut fixture = gc_graph::fixture::Fixture::new();
//! let effects = fixture.run("cm/child @ns owners=[cm/owner!]")?;
//! assert_eq!(effects, "cm/child @ns owners=[cm/owner!]\n    attempt-to-delete owner\n");
//! assert_eq!(
//!     gc_graph::fixture::print(&fixture.graph),
//!     "ConfigMap.v1 ns/child (child) rv=1 owners=[owner!]\nConfigMap.v1 ns/owner (owner) virtual\n",
//! );
//! # Ok::<(), gc_graph::fixture::FixtureError>(())
//! ```

mod invariants;

use std::fmt::{self, Write};

use crate::{
    Coordinate, Effect, Graph, Node, Observation, OwnerReference, OwnerReferenceRef, OwnerState, SourceId,
    Uid,
};

/// Short names of kinds, with apiVersion and kind.
const KINDS: &[(&str, &str, &str)] = &[
    ("cm", "v1", "ConfigMap"),
    ("configmap", "v1", "ConfigMap"),
    ("namespace", "v1", "Namespace"),
    ("node", "v1", "Node"),
    ("ns", "v1", "Namespace"),
    ("pod", "v1", "Pod"),
    ("pvc", "v1", "PersistentVolumeClaim"),
    ("rc", "v1", "ReplicationController"),
    ("sa", "v1", "ServiceAccount"),
    ("secret", "v1", "Secret"),
    ("svc", "v1", "Service"),
    ("deploy", "apps/v1", "Deployment"),
    ("deployment", "apps/v1", "Deployment"),
    ("ds", "apps/v1", "DaemonSet"),
    ("rs", "apps/v1", "ReplicaSet"),
    ("sts", "apps/v1", "StatefulSet"),
    ("cronjob", "batch/v1", "CronJob"),
    ("job", "batch/v1", "Job"),
    ("clusterrole", "rbac.authorization.k8s.io/v1", "ClusterRole"),
    ("role", "rbac.authorization.k8s.io/v1", "Role"),
    ("crd", "apiextensions.k8s.io/v1", "CustomResourceDefinition"),
    ("widget", "example.com/v1", "Widget"),
];

/// A graph, together with the source IDs and UIDs that earlier fixture texts have assigned.
#[derive(Debug, Default)]
pub struct Fixture {
    /// The graph that the changes are applied to.
    pub graph: Graph,
    sources: Vec<(String, String)>,
    uids: Vec<Coordinate>,
}

/// One parsed line of a fixture text.
#[derive(Clone, Debug)]
pub struct Step {
    /// The line as written.
    pub line: String,
    /// The change that the line describes.
    pub change: Change,
}

/// One change to the graph.
#[derive(Clone, Debug)]
pub enum Change {
    /// See [`Graph::observe`].
    Observe(Object),
    /// See [`Graph::delete`].
    Delete(Object),
    /// See [`Graph::virtual_delete`].
    VirtualDelete(Coordinate),
    /// See [`Graph::choose_coordinate`].
    ChooseCoordinate(Coordinate),
    /// See [`Graph::begin_list`].
    BeginList(SourceId),
    /// See [`Graph::end_list`].
    EndList(SourceId),
    /// See [`Graph::unserve`].
    Unserve(SourceId),
    /// See [`Graph::forget_proofs_and_versions`].
    ForgetProofsAndVersions,
}

/// An object parsed from the text format. Unlike `Observation`, it owns its data.
#[derive(Clone, Debug)]
pub struct Object {
    /// The coordinates of the object.
    pub coordinate: Coordinate,
    /// The watch that reports the object.
    pub source: SourceId,
    /// The object's resourceVersion.
    pub resource_version: String,
    /// Whether `metadata.deletionTimestamp` is set.
    pub being_deleted: bool,
    /// The object's finalizers.
    pub finalizers: Vec<String>,
    /// The object's owner references, in order.
    pub owner_references: Vec<OwnerReference>,
    /// Whether some of the metadata could not be read.
    pub is_malformed: bool,
}

/// A line that is not valid in the text format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FixtureError {
    line: String,
    problem: String,
}

impl fmt::Display for FixtureError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in the fixture line {:?}", self.problem, self.line)
    }
}

impl std::error::Error for FixtureError {}

impl Fixture {
    /// Creates a fixture with an empty graph.
    pub fn new() -> Fixture {
        Fixture::default()
    }

    /// Applies the changes in `text`. Returns a transcript in which each line is followed by its indented effects.
    pub fn run(&mut self, text: &str) -> Result<String, FixtureError> {
        let mut printed = String::new();
        for step in self.parse(text)? {
            let mut effects = Vec::new();
            step.change.apply(&mut self.graph, &mut effects);
            // Writing to a String never fails.
            let _ = writeln!(printed, "{}", step.line);
            for effect in effects {
                let _ = writeln!(printed, "    {effect}");
            }
        }
        Ok(printed)
    }

    /// Parses the changes of a text without applying them.
    pub fn parse(&mut self, text: &str) -> Result<Vec<Step>, FixtureError> {
        let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let error = |line: &str, problem| FixtureError { line: line.to_owned(), problem };
        // A line may refer to an object whose UID is on a later line.
        for line in lines().filter(|line| line.contains(" uid=")) {
            if let ("observe" | "delete", rest) = split_verb(line) {
                let object = self.object(rest).map_err(|problem| error(line, problem))?;
                self.uids.push(object.coordinate);
            }
        }
        let parse = |line: &str| {
            let change = self.change(line).map_err(|problem| error(line, problem))?;
            Ok(Step { line: line.to_owned(), change })
        };
        lines().map(parse).collect()
    }

    /// Parses the objects in `text` without adding them to the graph. Any other change, such as `delete`, is an error.
    pub fn objects(&mut self, text: &str) -> Result<Vec<Object>, FixtureError> {
        let object = |step: Step| match step.change {
            Change::Observe(object) => Ok(object),
            _ => Err(FixtureError {
                line: step.line,
                problem: "a change where an object was expected".to_owned(),
            }),
        };
        self.parse(text)?.into_iter().map(object).collect()
    }

    fn change(&mut self, line: &str) -> Result<Change, String> {
        let (verb, rest) = split_verb(line);
        Ok(match verb {
            "observe" => Change::Observe(self.object(rest)?),
            "delete" => Change::Delete(self.object(rest)?),
            "vdelete" => Change::VirtualDelete(self.object(rest)?.coordinate),
            "choose" => Change::ChooseCoordinate(self.object(rest)?.coordinate),
            "relist" => Change::BeginList(self.source_of(rest)?),
            "listed" => Change::EndList(self.source_of(rest)?),
            "unserve" => Change::Unserve(self.source_of(rest)?),
            _ => Change::ForgetProofsAndVersions,
        })
    }

    fn source_of(&mut self, kind: &str) -> Result<SourceId, String> {
        let (api_version, kind) = parse_kind(kind)?;
        Ok(self.source(&api_version, &kind))
    }

    fn source(&mut self, api_version: &str, kind: &str) -> SourceId {
        let is = |(a, k): &(String, String)| a == api_version && k == kind;
        let at = self.sources.iter().position(is).unwrap_or_else(|| {
            self.sources.push((api_version.to_owned(), kind.to_owned()));
            self.sources.len() - 1
        });
        SourceId(u16::try_from(at).unwrap_or(u16::MAX))
    }

    fn object(&mut self, text: &str) -> Result<Object, String> {
        let mut words = split_words(text)?.into_iter();
        let coordinate = parse_named(words.next().unwrap_or_default())?;
        let mut object = Object {
            source: self.source(&coordinate.api_version, &coordinate.kind),
            coordinate,
            resource_version: "1".to_owned(),
            being_deleted: false,
            finalizers: Vec::new(),
            owner_references: Vec::new(),
            is_malformed: false,
        };
        let (mut uid, mut owners) = (None, "");
        for word in words {
            if let Some(namespace) = word.strip_prefix('@') {
                object.coordinate.namespace = namespace.to_owned();
            } else if let Some(text) = word.strip_prefix("uid=") {
                uid = Some(text);
            } else if let Some(version) = word.strip_prefix("rv=") {
                object.resource_version = version.to_owned();
            } else if let Some(number) = word.strip_prefix("source=") {
                object.source = SourceId(number.parse().map_err(|_| format!("bad source {number:?}"))?);
            } else if let Some(list) = word.strip_prefix("owners=") {
                owners = list;
            } else if let Some(list) = word.strip_prefix("finalizers=") {
                object.finalizers = items(list).map(finalizer).collect();
            } else if word == "deleting" {
                object.being_deleted = true;
            } else if word == "malformed" {
                object.is_malformed = true;
            } else {
                return Err(format!("unknown attribute {word:?}"));
            }
        }
        object.coordinate.uid = uid.map_or_else(|| self.uid_of(&object.coordinate), Uid::new);
        for owner in items(owners) {
            object.owner_references.push(self.owner(owner, &object.coordinate.namespace)?);
        }
        Ok(object)
    }

    fn owner(&self, text: &str, namespace: &str) -> Result<OwnerReference, String> {
        let (text, uid) = text.split_once('#').map_or((text, None), |(text, uid)| (text, Some(uid)));
        let bare = text.trim_end_matches(['!', '*']);
        let marks = &text[bare.len()..];
        let named = Coordinate { namespace: namespace.to_owned(), ..parse_named(bare)? };
        Ok(OwnerReference {
            uid: uid.map_or_else(|| self.uid_of(&named).to_string(), str::to_owned),
            controller: marks.contains('*').then_some(true),
            block_owner_deletion: marks.contains('!').then_some(true),
            api_version: named.api_version,
            kind: named.kind,
            name: named.name,
        })
    }

    fn uid_of(&self, named: &Coordinate) -> Uid {
        let same = |held: &&Coordinate| held.kind == named.kind && held.name == named.name;
        let mut fitting = self.uids.iter().filter(same);
        let near = fitting.clone().find(|held| held.namespace == named.namespace);
        near.or_else(|| fitting.next()).map_or_else(|| Uid::new(&named.name), |held| held.uid.clone())
    }
}

impl Change {
    /// Applies the change to a graph.
    pub fn apply(&self, graph: &mut Graph, effects: &mut Vec<Effect>) {
        match self {
            Change::Observe(object) => object.observed(|seen| graph.observe(seen, effects)),
            Change::Delete(object) => object.observed(|seen| graph.delete(seen, effects)),
            Change::VirtualDelete(absent) => graph.virtual_delete(absent, effects),
            Change::ChooseCoordinate(coordinate) => graph.choose_coordinate(coordinate, effects),
            Change::BeginList(source) => graph.begin_list(*source),
            Change::EndList(source) => graph.end_list(*source, effects),
            Change::Unserve(source) => graph.unserve(*source, effects),
            Change::ForgetProofsAndVersions => graph.forget_proofs_and_versions(None, effects),
        }
    }
}

impl Object {
    /// Calls `callback` with an `Observation` that borrows from this object.
    pub fn observed<T>(&self, callback: impl FnOnce(&Observation<'_>) -> T) -> T {
        let owners: Vec<OwnerReferenceRef<'_>> =
            self.owner_references.iter().map(OwnerReference::as_ref).collect();
        let Coordinate { kind, api_version, namespace, name, uid } = &self.coordinate;
        let has = |finalizer: &str| self.finalizers.iter().any(|held| held == finalizer);
        callback(&Observation {
            source: self.source,
            api_version,
            kind,
            namespace,
            name,
            uid: &uid.to_string(),
            resource_version: &self.resource_version,
            being_deleted: self.being_deleted,
            has_foreground_finalizer: has("foregroundDeletion"),
            has_orphan_finalizer: has("orphan"),
            owner_references: &owners,
            is_malformed: self.is_malformed,
            _extensible: crate::extensible::Extensible,
        })
    }
}

/// The graph as text, one node per line, sorted by UID. Owner references include the owner's coordinates only if they
/// differ from those of the owner's node.
pub fn print(graph: &Graph) -> String {
    let mut nodes: Vec<Node<'_>> = graph.nodes().collect();
    nodes.sort_by_cached_key(|node| node.uid());
    nodes.into_iter().map(|node| print_node(node) + "\n").collect()
}

fn print_node(node: Node<'_>) -> String {
    let mut line = node.coordinate().to_string();
    let flags = [
        ("virtual", node.is_virtual()),
        ("being-deleted", node.is_being_deleted()),
        ("deleting-dependents", node.is_in_foreground_deletion()),
        ("orphaning", node.is_orphaning()),
        ("names-policy", node.has_policy_finalizer()),
        ("malformed", node.is_malformed()),
    ];
    if !node.is_virtual() {
        line += &format!(" rv={}", node.version());
    }
    for (flag, _) in flags.iter().filter(|(_, is)| *is) {
        line += &format!(" {flag}");
    }
    let owners: Vec<String> = node.owner_states().map(print_owner).collect();
    if !owners.is_empty() {
        line += &format!(" owners=[{}]", owners.join(", "));
    }
    line
}

fn print_owner((reference, state): (OwnerReference, OwnerState<'_>)) -> String {
    let mut text = reference.uid.clone();
    text += if reference.controller == Some(true) { "*" } else { "" };
    text += if reference.blocks() { "!" } else { "" };
    let OwnerReference { api_version, kind, name, .. } = &reference;
    match state {
        OwnerState::Observed(owner) | OwnerState::Virtual(owner) => {
            if [owner.api_version(), owner.kind(), owner.name()] != [api_version, kind, name] {
                text += &format!(" as {kind}.{api_version} {name}");
            }
        }
        OwnerState::Absent => text += " absent",
        OwnerState::Unknown => text += " unknown",
    }
    text
}

fn split_verb(line: &str) -> (&str, &str) {
    let (first, rest) = line.split_once(' ').unwrap_or((line, ""));
    if ["observe", "delete", "vdelete", "choose", "relist", "listed", "unserve", "forget"].contains(&first) {
        (first, rest.trim())
    } else {
        ("observe", line)
    }
}

/// Splits `text` at spaces, except inside square brackets.
fn split_words(text: &str) -> Result<Vec<&str>, String> {
    let mut words = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let space = rest.find(char::is_whitespace).unwrap_or(rest.len());
        let end = match rest.find('[') {
            Some(open) if open < space => rest.find(']').ok_or("a list without its end")? + 1,
            _ => space,
        };
        words.push(&rest[..end]);
        rest = rest[end..].trim_start();
    }
    Ok(words)
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    let inner = list.trim_start_matches('[').trim_end_matches(']');
    inner.split([',', ' ']).filter(|item| !item.is_empty())
}

fn finalizer(text: &str) -> String {
    if text == "foreground" { "foregroundDeletion".to_owned() } else { text.to_owned() }
}

/// Parses `cm/name`, `deployment.extensions/v1beta1/name` or `secret/v1/name`.
fn parse_named(text: &str) -> Result<Coordinate, String> {
    let (kind, name) = text.rsplit_once('/').ok_or_else(|| format!("no name in {text:?}"))?;
    let (api_version, kind) = parse_kind(kind)?;
    Ok(Coordinate { kind, api_version, name: name.to_owned(), ..Coordinate::default() })
}

fn parse_kind(text: &str) -> Result<(String, String), String> {
    let known = |short: &str| KINDS.iter().find(|(alias, _, _)| *alias == short);
    let Some((dotted, version)) = text.split_once('/') else {
        let (_, api_version, kind) = known(text).ok_or_else(|| format!("unknown kind {text:?}"))?;
        return Ok(((*api_version).to_owned(), (*kind).to_owned()));
    };
    let (kind, api_version) = match dotted.split_once('.') {
        Some((kind, group)) => (kind, format!("{group}/{version}")),
        None => (dotted, version.to_owned()),
    };
    Ok((api_version, known(kind).map_or(kind, |(_, _, kind)| kind).to_owned()))
}

/// All permutations of `0..len`, for exhaustive tests.
pub fn permutations(len: usize) -> Vec<Vec<usize>> {
    if len == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for shorter in permutations(len - 1) {
        for at in 0..len {
            let mut order = shorter.clone();
            order.insert(at, len - 1);
            all.push(order);
        }
    }
    all
}

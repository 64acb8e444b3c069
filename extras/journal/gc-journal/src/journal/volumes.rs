//! What has become of deleted claims and their volumes, for the log, `kubectl gc deleted` and the live page.

use std::collections::BTreeMap;

use gc_core::State;
use gc_fair::{BACKLOG_MIN, Shares};
use gc_graph::{Coordinate, Graph, Node, Uid};
use gc_loss::{claim_uid_of_volume, is_ephemeral_claim};
use gc_volumes::Volume;
use hashbrown::HashMap;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::reclaim::{claim_in, is_claim, is_volume};
use super::{Entry, Journal, as_text};

/// The maximum length of [`Volumes::items`].
const ITEMS_MAX: usize = 1_000;
/// Of many similar volumes, this many are listed before the rest of any others.
const EXAMPLES_MAX: usize = 2;

/// What metadata shows of a deleted claim or volume. The most urgent comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Fate {
    /// The claim is terminating. The policy `Retain` keeps its volume.
    ClaimTerminating,
    /// The claim's namespace is terminating, and has not reached the claim yet. The policy `Retain` keeps its volume.
    NamespaceTerminating,
    /// The volume is terminating, and its claim exists or is unknown. The policy `Retain` keeps the disk of a bound volume.
    VolumeTerminating,
    /// The volume is terminating, and its claim is gone. A provisioner destroys the disk before it deletes the volume.
    VolumeReclaiming,
    /// The volume is gone, a moment after it had the finalizer that its provisioner removes when the disk is destroyed.
    Destroyed,
    /// The volume is gone. Its disk may still exist.
    VolumeDeleted,
    /// The claim is gone, and its volume exists: it is retained, or not reclaimed yet.
    VolumeRemains,
    /// The claim is gone, and no volume is named after it.
    ClaimDeleted,
}

/// A claim and its volume, of which at least one was deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedVolume {
    /// When the claim was seen deleted. If it was not, when the volume was.
    #[serde(with = "as_text")]
    pub time: Timestamp,
    /// What has become of them.
    pub fate: Fate,
    /// The claim, if it is known.
    pub claim: Option<Coordinate>,
    /// Whether `claim` is terminating or gone.
    pub is_claim_deleted: bool,
    /// The volume, if it is known.
    pub volume: Option<Coordinate>,
    /// The root cause, unless that is the claim or the volume itself.
    pub cause: Option<Coordinate>,
    /// The command that sets the volume's reclaim policy to `Retain`. Empty if it is too late for that.
    pub retain_command: String,
    /// Whether the last state of its deleted volume had the policy Retain. Metadata does not show that.
    #[serde(skip)]
    pub was_retained: bool,
}

/// The deleted claims and volumes, without those that have scratch data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volumes {
    /// How many have each fate, including those that `items` omits.
    pub counts: BTreeMap<Fate, usize>,
    /// Up to 1,000, those that can be saved first. Many similar ones in a namespace come after the others. Otherwise
    /// the order is by fate and then by name.
    pub items: Vec<DeletedVolume>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Life {
    Exists,
    /// It is not deleted yet, but its namespace is.
    InDeletedNamespace,
    Terminating,
    Gone,
}

/// A claim and its volume, before permissions are applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimAndVolume {
    time: Timestamp,
    claim: Option<(Coordinate, Life)>,
    volume: Option<(Coordinate, Life)>,
    is_destroyed: bool,
    cause: Option<Coordinate>,
}

/// The pairs by the UID of the claim, or of the volume if that is not named after one.
pub(super) type Pairs = HashMap<Uid, ClaimAndVolume>;

/// The command that sets the reclaim policy of `volumes` to `Retain`. The API server allows only names that are safe in
/// a shell.
pub fn retain_command(volumes: &str) -> String {
    format!("kubectl patch pv {volumes} -p {}", Volume::QUOTED_RETAIN_PATCH)
}

impl Journal {
    /// What is known about a claim or a volume whose deletion has just begun. `None` for other objects and scratch data.
    /// The volume of a claim is left out, because finding it needs a scan of the graph.
    pub fn deleted_volume(&self, graph: &Graph, uid: &Uid) -> Option<DeletedVolume> {
        let entry = self.deletion_entry(uid)?;
        let mut pair = self.pair_of(entry)?;
        if let Some(claim) = claim_in(graph, &entry.name).filter(|_| is_volume(&entry.resource)) {
            pair.claim = pair.claim.or(Some(describe(claim)));
        }
        pair.into_item()
    }

    /// The claims that go with `node`, if that is a namespace whose deletion has just begun. Scans the graph then.
    pub fn claims_in_deleted_namespace(&self, graph: &Graph, node: Node<'_>) -> Vec<DeletedVolume> {
        let Some(entry) = self.deletion_entry(&node.uid()).filter(|_| is_namespace(node)) else {
            return Vec::new();
        };
        let namespaces = HashMap::from([(node.name(), (node, self.timestamp(entry.at)))]);
        waiting_claims(graph, &namespaces).filter_map(|(_, pair)| pair.into_item()).collect()
    }

    /// The claim after which a volume is named, if it exists or the journal has its deletion.
    pub fn claim_of(&self, graph: &Graph, volume: &str) -> Option<Coordinate> {
        let deleted = || Some(self.claim_entry(volume)?.to_deletion().coordinate());
        claim_in(graph, volume).map(Node::coordinate).or_else(deleted)
    }

    /// Adds the claim or the volume of `entry` to its pair.
    pub(super) fn add_to_pairs(
        &self,
        pairs: &mut Pairs,
        entry: &Entry,
        cause: impl FnOnce() -> Option<Coordinate>,
    ) {
        let Some(new) = self.pair_of(entry) else { return };
        let key =
            if is_volume(&entry.resource) { key_of(&entry.name, &entry.uid) } else { entry.uid.clone() };
        let pair = pairs.entry(key).or_insert_with(|| new.clone());
        pair.is_destroyed |= new.is_destroyed;
        pair.claim = pair.claim.take().or(new.claim);
        pair.volume = pair.volume.take().or(new.volume);
        let is_other = |root: &Coordinate| pair.claim.as_ref().is_none_or(|(claim, _)| claim.uid != root.uid);
        pair.cause = pair.cause.take().or(cause().filter(is_other));
    }

    fn pair_of(&self, entry: &Entry) -> Option<ClaimAndVolume> {
        let (claim, volume) = match &*entry.resource {
            _ if entry.is_scratch => return None,
            resource if is_claim(resource) => (Some(entry), None),
            resource if is_volume(resource) => (self.claim_entry(&entry.name), Some(entry)),
            _ => return None,
        };
        let describe = |entry: &Entry| {
            (
                entry.to_deletion().coordinate(),
                if entry.gone_at.is_some() { Life::Gone } else { Life::Terminating },
            )
        };
        Some(ClaimAndVolume {
            time: self.timestamp(claim.unwrap_or(entry).at),
            claim: claim.map(describe),
            volume: volume.map(describe),
            is_destroyed: entry.is_destroyed,
            cause: None,
        })
    }
}

/// See `Deletions::claims_and_volumes`.
pub(super) fn in_present_state(
    mut pairs: Pairs,
    state: &State,
    whole_namespace: Option<&str>,
    started_at: Timestamp,
) -> Vec<ClaimAndVolume> {
    let graph = state.graph();
    let mut namespaces = HashMap::new();
    for (uid, &gc_core::Deletion { first_seen, .. }) in
        state.terminating().iter().filter(|_| whole_namespace.is_some())
    {
        let Some(node) = graph.get(uid).filter(|node| node.is_being_deleted()) else { continue };
        let time = started_at.checked_add(first_seen).unwrap_or(started_at);
        if is_namespace(node) && whole_namespace.is_some_and(|chosen| ["", node.name()].contains(&chosen)) {
            namespaces.insert(node.name(), (node, time));
        }
        let claim = match (node.api_version(), node.kind()) {
            ("v1", "PersistentVolumeClaim") => Some(node),
            ("v1", "PersistentVolume") if claim_uid_of_volume(node.name()).is_none() => None,
            // Without its claim, the volume may have scratch data.
            ("v1", "PersistentVolume") if claim_in(graph, node.name()).is_some() => {
                claim_in(graph, node.name())
            }
            _ => continue,
        };
        let is_selected = |namespace: &str| ["", claim.map_or("", Node::namespace)].contains(&namespace);
        if whole_namespace.is_some_and(is_selected) && !state.is_scratch(claim.unwrap_or(node)) {
            pairs.entry(claim.unwrap_or(node).uid()).or_insert_with(|| ClaimAndVolume {
                time,
                claim: claim.map(describe),
                volume: claim.is_none().then(|| describe(node)),
                is_destroyed: false,
                cause: None,
            });
        }
    }
    if !namespaces.is_empty() {
        for (uid, waiting) in waiting_claims(graph, &namespaces) {
            if !graph.get(&uid).is_some_and(|claim| state.is_scratch(claim)) {
                pairs.entry(uid).or_insert(waiting);
            }
        }
    }
    if pairs.is_empty() {
        return Vec::new();
    }
    for pair in pairs.values_mut() {
        for (object, life) in pair.claim.iter_mut().chain(&mut pair.volume) {
            // An object can go while no gc-daemon runs.
            let exists = graph.get(&object.uid).is_some_and(|node| !node.is_virtual());
            *life = if exists { *life } else { Life::Gone };
        }
        let claim = pair.volume.as_ref().and_then(|(volume, _)| claim_in(graph, &volume.name));
        pair.claim = pair.claim.take().or(claim.map(describe));
    }
    for volume in graph.nodes_of_kind("v1", "PersistentVolume").filter(|node| !node.is_virtual()) {
        if let Some(pair) = pairs.get_mut(&key_of(volume.name(), &volume.uid())) {
            pair.volume = Some(describe(volume));
        }
    }
    pairs.into_values().collect()
}

/// The claims that terminating `namespaces` have not deleted yet. A namespace first waits until its pods are gone, and
/// that is the only time in which a user can save the volumes.
fn waiting_claims<'a>(
    graph: &'a Graph,
    namespaces: &'a HashMap<&str, (Node<'_>, Timestamp)>,
) -> impl Iterator<Item = (Uid, ClaimAndVolume)> {
    let claims = graph.nodes_of_kind("v1", "PersistentVolumeClaim");
    claims.filter(|claim| !claim.is_virtual() && !claim.is_being_deleted()).filter_map(|claim| {
        let (namespace, time) = namespaces.get(claim.namespace()).filter(|_| !is_ephemeral_claim(claim))?;
        let pair = ClaimAndVolume {
            time: *time,
            claim: Some((claim.coordinate(), Life::InDeletedNamespace)),
            volume: None,
            is_destroyed: false,
            cause: Some(namespace.coordinate()),
        };
        Some((claim.uid(), pair))
    })
}

fn is_namespace(node: Node<'_>) -> bool {
    (node.api_version(), node.kind()) == ("v1", "Namespace")
}

impl Volumes {
    /// `may_list` gets a resource and a namespace. Nothing is said about claims and volumes for which it returns false.
    pub fn new(pairs: Vec<ClaimAndVolume>, may_list: &dyn Fn(&str, &str) -> bool) -> Volumes {
        let mut sorted = BTreeMap::new();
        for mut pair in pairs {
            pair.claim.take_if(|(claim, _)| !may_list("persistentvolumeclaims", &claim.namespace));
            pair.volume.take_if(|_| !may_list("persistentvolumes", ""));
            sorted.extend(pair.into_item().map(|item| {
                let object = item.claim.as_ref().or(item.volume.as_ref()).cloned();
                ((item.fate, object), item)
            }));
        }
        let mut volumes = Volumes::default();
        for item in rare_first(&Vec::from_iter(sorted.into_values())) {
            *volumes.counts.entry(item.fate).or_default() += 1;
            if volumes.items.len() < ITEMS_MAX {
                volumes.items.push(item.clone());
            }
        }
        volumes
    }
}

/// Sorts the items so that a list that is cut still shows each namespace and each kind of cause.
fn rare_first(items: &[DeletedVolume]) -> impl Iterator<Item = &DeletedVolume> {
    fn group(item: &DeletedVolume) -> (Fate, Option<&str>, Option<&str>) {
        (
            item.fate,
            item.claim.as_ref().map(|claim| &*claim.namespace),
            item.cause.as_ref().map(|cause| &*cause.kind),
        )
    }
    let sizes: Shares<_> = items.iter().map(|item| (group(item), 1)).collect();
    let mut positions: HashMap<_, usize> = HashMap::new();
    let ranks = items.iter().map(|item| {
        let position = positions.entry(group(item)).or_default();
        *position += 1;
        let many = Some(sizes.of(&group(item))).filter(|size| BACKLOG_MIN <= *size);
        (Fate::Destroyed <= item.fate, many.is_some() && EXAMPLES_MAX < *position, many)
    });
    let mut ranked: Vec<_> = ranks.zip(items).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, item)| item)
}

impl ClaimAndVolume {
    pub(super) fn retain_cause(&mut self, is_visible: impl FnOnce(&Uid) -> bool) {
        self.cause.take_if(|cause| !is_visible(&cause.uid));
    }

    fn into_item(self) -> Option<DeletedVolume> {
        let life = |object: &Option<(Coordinate, Life)>| object.as_ref().map(|(_, life)| *life);
        let fate = match (life(&self.claim), life(&self.volume)) {
            (_, Some(Life::Gone)) if self.is_destroyed => Fate::Destroyed,
            (_, Some(Life::Gone)) => Fate::VolumeDeleted,
            (Some(Life::Gone), Some(Life::Terminating)) => Fate::VolumeReclaiming,
            (_, Some(Life::Terminating)) => Fate::VolumeTerminating,
            (Some(Life::Terminating), _) => Fate::ClaimTerminating,
            (Some(Life::InDeletedNamespace), _) => Fate::NamespaceTerminating,
            (Some(Life::Gone), Some(Life::Exists | Life::InDeletedNamespace)) => Fate::VolumeRemains,
            (Some(Life::Gone), None) => Fate::ClaimDeleted,
            (Some(Life::Exists) | None, _) => return None,
        };
        let retain_command = match (&self.claim, &self.volume) {
            (_, Some((volume, Life::Exists | Life::Terminating))) => retain_command(&volume.name),
            (
                Some((Coordinate { namespace, name, .. }, Life::Terminating | Life::InDeletedNamespace)),
                None,
            ) => retain_command(&format!(
                "$(kubectl get pvc {name} -n {namespace} -o \"jsonpath={{.spec.volumeName}}\")"
            )),
            _ => String::new(),
        };
        let is_claim_deleted =
            life(&self.claim).is_some_and(|life| matches!(life, Life::Terminating | Life::Gone));
        let [claim, volume] = [self.claim, self.volume].map(|object| Some(object?.0));
        Some(DeletedVolume {
            time: self.time,
            fate,
            claim,
            is_claim_deleted,
            volume,
            cause: self.cause,
            retain_command,
            was_retained: false,
        })
    }
}

fn key_of(volume: &str, uid: &Uid) -> Uid {
    claim_uid_of_volume(volume).unwrap_or_else(|| uid.clone())
}

fn describe(node: Node<'_>) -> (Coordinate, Life) {
    (node.coordinate(), if node.is_being_deleted() { Life::Terminating } else { Life::Exists })
}

//! Virtual deletes (G9): removes an object from the graph when a worker finds that it does not exist. Dependents may
//! refer to one owner UID by several coordinates (apiVersion, kind, namespace and name), which are checked in turn.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use gc_api::Finding;
use gc_graph::{Coordinate, Effect, Node, Uid};

use super::owner_cache::AbsentPrefix;
use crate::State;

/// A virtual node with more coordinates than this gets an [`AbsentPrefix`], because the cache of absent owners keeps
/// only a limited number for one UID. An owner has only one coordinate unless some references are wrong.
const CACHED_COORDINATES_MAX: usize = 64;

impl State {
    /// Applies an attempt's finding to the graph. If the server was restored from a backup after the read, the
    /// finding is stale and the object is requeued instead.
    pub fn apply(&mut self, finding: &Finding, effects: &mut Vec<Effect>) {
        let coordinate = match finding {
            Finding::Absent(coordinate, evidence) if self.clock.is_void(*evidence) => {
                return effects.push(Effect::AttemptToDelete(coordinate.uid.clone()));
            }
            Finding::Absent(coordinate, evidence) => {
                let since = evidence.since();
                self.change(since, effects, |graph, effects| graph.virtual_delete(coordinate, effects));
                coordinate
            }
            Finding::Impossible(coordinate) => coordinate,
        };
        let is_unmoved = |node: Node<'_>| node.is_virtual() && node.coordinate() == *coordinate;
        if self.graph.get(&coordinate.uid).is_some_and(is_unmoved) {
            self.choose_coordinate(coordinate, effects);
        }
    }

    /// Chooses the coordinate at which a virtual node (an owner known only from references) is read next: the first one
    /// after `last`, wrapping around (G9). To avoid endless retries (D17), skips the coordinates where the owner is
    /// known to be absent, and the impossible ones, which no object can have (D6).
    ///
    /// If the owner is absent at all coordinates, the node is deleted. If all coordinates are skipped but some are
    /// impossible, the node keeps an impossible one. Any valid reference that is added later then differs from the
    /// node's coordinate, and so triggers a check.
    fn choose_coordinate(&mut self, last: &Coordinate, effects: &mut Vec<Effect>) {
        let mut coordinates = self.sorted_coordinates(&last.uid);
        let (prefix, proved) = self.absent_prefix(&last.uid, &coordinates);
        if CACHED_COORDINATES_MAX < coordinates.len() {
            let prefixes = &mut self.owners.absent_prefixes;
            if prefixes.insert(last.uid.clone(), prefix).is_none() {
                prefixes.retain(|uid, _| self.graph.get(uid).is_some_and(Node::is_virtual));
            }
        }
        let next = coordinates.partition_point(|coordinate| coordinate <= last);
        coordinates.rotate_left(next);
        let mut oldest_proof = self.now();
        let (mut impossible, mut last_absent) = (None, None);
        let mut has_other_absent = false;
        for coordinate in coordinates {
            if self.is_impossible(&coordinate) {
                impossible = Some(coordinate);
                continue;
            }
            let is_in_prefix = Some(&coordinate) <= proved.as_ref() && self.is_readable(&coordinate);
            let absent_since = is_in_prefix
                .then_some(prefix.oldest_proof)
                .or_else(|| self.absent_since_anywhere(&coordinate));
            let Some(absent_since) = absent_since else {
                // One read of a cluster-scoped owner is enough for the dependents in all namespaces.
                let coordinate = self.cluster_scoped(&coordinate).unwrap_or(coordinate);
                return self.graph.choose_coordinate(&coordinate, effects);
            };
            oldest_proof = oldest_proof.min(absent_since);
            has_other_absent |= coordinate != *last;
            last_absent = Some(coordinate);
        }
        let has_impossible = impossible.is_some();
        if let Some(coordinate) = impossible.or(last_absent) {
            // This coordinate needs no read, so discard the effects.
            self.graph.choose_coordinate(&coordinate, &mut Vec::new());
        }
        if !has_impossible {
            self.owners.absent_prefixes.remove(&last.uid);
            self.change(oldest_proof, effects, |graph, effects| graph.virtual_delete_all(&last.uid, effects));
        } else if has_other_absent {
            // The proof may come from the attempt for one dependent, which has not queued the others.
            let dependents = self.graph.get(&last.uid).into_iter().flat_map(Node::dependents);
            effects.extend(dependents.map(|dependent| Effect::AttemptToDelete(dependent.uid())));
        }
    }

    /// Whether a dependent refers to the owner `uid` by a coordinate that is worth reading: the coordinate is valid,
    /// its kind is served, and the owner is not known to be absent there.
    pub(crate) fn has_readable_coordinate(&self, uid: &Uid) -> bool {
        let coordinates = self.sorted_coordinates(uid);
        let (_, proved) = self.absent_prefix(uid, &coordinates);
        coordinates.iter().any(|it| proved.as_ref() < Some(it) && self.is_readable(it))
    }

    fn sorted_coordinates(&self, uid: &Uid) -> Vec<Coordinate> {
        let mut coordinates: Vec<_> = self.graph.get(uid).into_iter().flat_map(Node::coordinates).collect();
        coordinates.sort_unstable();
        coordinates
    }

    fn is_readable(&self, coordinate: &Coordinate) -> bool {
        self.kinds.resource_at(coordinate).is_some()
    }

    /// Extends the stored prefix of the owner `uid` by the proofs in the cache. Also returns the last coordinate of
    /// the prefix. `sorted` has all coordinates of the owner.
    fn absent_prefix(&self, uid: &Uid, sorted: &[Coordinate]) -> (AbsentPrefix, Option<Coordinate>) {
        let readable: Vec<&Coordinate> = sorted.iter().filter(|it| self.is_readable(it)).collect();
        let mut hasher = DefaultHasher::new();
        readable.hash(&mut hasher);
        let empty = AbsentPrefix { hash: hasher.finish(), len: 0, oldest_proof: self.now() };
        let stored = self.owners.absent_prefixes.get(uid).filter(|it| it.hash == empty.hash);
        let mut prefix = stored.copied().unwrap_or(empty);
        while let Some(since) = readable.get(prefix.len).and_then(|it| self.absent_since_anywhere(it)) {
            prefix =
                AbsentPrefix { len: prefix.len + 1, oldest_proof: prefix.oldest_proof.min(since), ..prefix };
        }
        (prefix, readable.into_iter().take(prefix.len).next_back().cloned())
    }

    /// When the owner was proved absent at `coordinate`. For a cluster-scoped kind, a proof without the namespace
    /// counts too.
    fn absent_since_anywhere(&self, coordinate: &Coordinate) -> Option<Duration> {
        let as_named = self.owners.absent_since(coordinate);
        as_named.or_else(|| self.owners.absent_since(&self.cluster_scoped(coordinate)?))
    }

    /// The coordinate without its namespace, if the kind is cluster-scoped. A coordinate from an owner reference has
    /// the dependent's namespace even if the owner has none.
    fn cluster_scoped(&self, coordinate: &Coordinate) -> Option<Coordinate> {
        let is_namespaced = self.kinds.is_namespaced(&coordinate.api_version, &coordinate.kind)?;
        (!is_namespaced).then(|| Coordinate { namespace: String::new(), ..coordinate.clone() })
    }
}

//! Virtual deletes (G9): removes an object from the graph when a worker finds that it does not exist. Dependents may
//! refer to one owner UID by several coordinates (apiVersion, kind, namespace and name), which are checked in turn.

use std::time::Duration;

use gc_graph::{Coordinate, Effect, Node, Uid};

use crate::{Finding, State};

/// The maximum number of coordinates that one call of `choose_coordinate` skips because the cache says that the owner
/// is absent there. The limit is rarely reached: an owner has only one coordinate unless some references are wrong.
const ABSENT_SKIPPED_MAX: usize = 64;

impl State {
    /// Applies an attempt's finding to the graph (G9). If the server was restored from a backup after the read, the
    /// finding is stale and the object is requeued instead (S7).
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
        let node = self.graph.get(&last.uid).into_iter();
        let mut coordinates: Vec<Coordinate> = node.flat_map(Node::coordinates).collect();
        coordinates.sort_unstable();
        let next = coordinates.partition_point(|coordinate| coordinate <= last);
        coordinates.rotate_left(next);
        let (mut oldest_proof, mut absent) = (self.now(), 0);
        let (mut impossible, mut last_absent) = (None, None);
        for coordinate in coordinates {
            if self.is_impossible(&coordinate) {
                impossible = Some(coordinate);
                continue;
            }
            let absent_since =
                self.absent_since_anywhere(&coordinate).filter(|_| absent < ABSENT_SKIPPED_MAX);
            let Some(absent_since) = absent_since else {
                // One read of a cluster-scoped owner is enough for the dependents in all namespaces.
                let coordinate = self.cluster_scoped(&coordinate).unwrap_or(coordinate);
                return self.graph.choose_coordinate(&coordinate, effects);
            };
            oldest_proof = oldest_proof.min(absent_since);
            absent += 1;
            last_absent = Some(coordinate);
        }
        let has_impossible = impossible.is_some();
        if let Some(coordinate) = impossible.or(last_absent) {
            // This coordinate needs no read, so discard the effects.
            self.graph.choose_coordinate(&coordinate, &mut Vec::new());
        }
        if !has_impossible {
            self.change(oldest_proof, effects, |graph, effects| graph.virtual_delete_all(&last.uid, effects));
        }
    }

    /// Whether a dependent refers to the owner `uid` by a coordinate that is worth reading: the coordinate is valid,
    /// its kind is served, and the owner is not known to be absent there.
    pub(crate) fn has_readable_coordinate(&self, uid: &Uid) -> bool {
        let mut coordinates = self.graph.get(uid).into_iter().flat_map(Node::coordinates);
        coordinates.any(|it| self.target(&it).is_some() && self.absent_since_anywhere(&it).is_none())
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

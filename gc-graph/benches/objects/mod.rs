//! Objects like those of a large cluster: groups of an owner and 19 dependents, such as a ReplicaSet and its Pods, with
//! random UIDs and names of 24 characters.

#![allow(clippy::unwrap_used, reason = "the input of a benchmark")]

use gc_graph::{Effect, Graph, Observation, OwnerReferenceRef, SourceId};

/// The number of objects in each group: an owner and its dependents.
const GROUP: usize = 20;
const OBJECTS_PER_NAMESPACE: usize = 100;

/// The metadata of one object. An `Observation` borrows from it.
#[derive(Clone)]
pub struct Object {
    uid: [u8; 36],
    name: [u8; 24],
    namespace: [u8; 16],
    /// The owner's UID and name.
    owner: Option<([u8; 36], [u8; 24])>,
}

/// Creates `count` objects. Each owner comes before its dependents.
pub fn objects(count: usize) -> Vec<Object> {
    let mut random = Random(0x9e37_79b9_7f4a_7c15);
    let mut owner = None;
    let object = |number: usize| {
        let (high, low) = (random.next(), random.next());
        let (a, b, c) = (high >> 32, high >> 16 & 0xffff, high & 0xffff);
        let uid = format!("{a:08x}-{b:04x}-{c:04x}-{:04x}-{:012x}", low >> 48, low & 0xffff_ffff_ffff);
        let (uid, name) = (bytes(&uid), bytes(&format!("web-7f9c6d8b54-{number:09}")));
        let namespace = bytes(&format!("namespace-{:06}", number / OBJECTS_PER_NAMESPACE));
        let is_owner = number.is_multiple_of(GROUP);
        if is_owner {
            owner = Some((uid, name));
        }
        Object { uid, name, namespace, owner: owner.filter(|_| !is_owner) }
    };
    (0..count).map(object).collect()
}

/// Returns a deterministically shuffled copy. Copying, instead of shuffling indexes, lets the benchmark read its input
/// sequentially.
pub fn shuffled(objects: &[Object]) -> Vec<Object> {
    let mut random = Random(0x2545_f491_4f6c_dd1d);
    let mut shuffled = objects.to_vec();
    for at in (1..shuffled.len()).rev() {
        shuffled.swap(at, usize::try_from(random.next()).unwrap() % (at + 1));
    }
    shuffled
}

/// Returns all objects except the first, with the first object as their owner.
pub fn under_one_owner(objects: &[Object]) -> Vec<Object> {
    let owner = (objects[0].uid, objects[0].name);
    objects[1..].iter().map(|object| Object { owner: Some(owner), ..object.clone() }).collect()
}

impl Object {
    pub fn observe(&self, version: &str, graph: &mut Graph, effects: &mut Vec<Effect>) {
        let reference = self.owner.as_ref().map(|(uid, name)| OwnerReferenceRef {
            api_version: "apps/v1",
            kind: "ReplicaSet",
            name: text(name),
            uid: text(uid),
            controller: Some(true),
            block_owner_deletion: Some(true),
        });
        graph.observe(&self.seen(version, reference.as_slice()), effects);
    }

    pub fn delete(&self, graph: &mut Graph, effects: &mut Vec<Effect>) {
        graph.delete(&self.seen("1", &[]), effects);
    }

    fn seen<'a>(
        &'a self,
        version: &'a str,
        owner_references: &'a [OwnerReferenceRef<'a>],
    ) -> Observation<'a> {
        let is_owner = self.owner.is_none();
        Observation {
            resource_version: version,
            owner_references,
            ..Observation::new(
                SourceId(u16::from(is_owner)),
                if is_owner { "apps/v1" } else { "v1" },
                if is_owner { "ReplicaSet" } else { "Pod" },
                text(&self.namespace),
                text(&self.name),
                text(&self.uid),
            )
        }
    }
}

fn bytes<const N: usize>(text: &str) -> [u8; N] {
    text.as_bytes().try_into().unwrap()
}

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap()
}

/// A deterministic xorshift generator.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }
}

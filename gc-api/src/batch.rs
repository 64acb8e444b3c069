//! Metadata of objects, packed for sending to another thread.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Malformed, MetaRef, ObjectMeta, OwnerReference};

/// The owned metadata of several objects.
///
/// One thread decodes a list and another one processes its objects. Allocating each string separately would be
/// expensive, so a batch uses only a few allocations, however many objects it contains.
///
/// # Example
///
/// ```
/// use gc_api::{MetaBatch, MetaRef};
///
/// let mut batch = MetaBatch::default();
/// for name in ["web-0", "web-1"] {
///     batch.push(&MetaRef { name, namespace: "shop", ..MetaRef::default() });
/// }
/// let mut seen = Vec::new();
/// batch.for_each(|meta| seen.push(format!("{}/{}", meta.namespace, meta.name)));
/// assert_eq!(seen, ["shop/web-0", "shop/web-1"]);
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetaBatch {
    /// The strings of all objects, one after another, in the order in which `push` adds them.
    text: Vec<u8>,
    /// The length of each string.
    lengths: Vec<usize>,
    objects: Vec<Object>,
    /// The flags `controller` and `blockOwnerDeletion` of all owner references.
    owner_flags: Vec<OwnerReference<()>>,
}

/// The metadata of one object, except its strings, which are in `MetaBatch::text`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Object {
    being_deleted: bool,
    has_label: bool,
    malformed: Option<Malformed>,
    finalizers: usize,
    owner_references: usize,
}

impl MetaBatch {
    /// Adds a copy of the metadata, except `meta.fields`.
    pub fn push(&mut self, meta: &MetaRef<'_>) {
        self.push_with_label(meta, None);
    }

    /// Like [`MetaBatch::push`], with one label of the object that matters to the receiver.
    pub fn push_with_label(&mut self, meta: &MetaRef<'_>, label: Option<&str>) {
        let mut add = |piece: &str| {
            append(&mut self.text, piece.as_bytes());
            self.lengths.push(piece.len());
        };
        [meta.name, meta.namespace, meta.uid, meta.resource_version].into_iter().for_each(&mut add);
        label.into_iter().for_each(&mut add);
        meta.finalizers.iter().copied().for_each(&mut add);
        for owner in meta.owner_references {
            self.owner_flags.push(owner.map(|text| add(text)));
        }
        self.objects.push(Object {
            being_deleted: meta.being_deleted,
            has_label: label.is_some(),
            malformed: meta.malformed,
            finalizers: meta.finalizers.len(),
            owner_references: meta.owner_references.len(),
        });
    }

    /// Removes the objects, but keeps the memory.
    pub fn clear(&mut self) {
        self.text.clear();
        self.lengths.clear();
        self.objects.clear();
        self.owner_flags.clear();
    }

    /// Number of objects.
    pub fn len(&self) -> usize {
        self.objects.len()
    }

    /// Whether there are no objects.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// The approximate memory that the objects use, in bytes. Callers use it to limit the size of batches.
    pub fn bytes(&self) -> usize {
        self.text.len() + self.lengths.len() * size_of::<usize>() + self.objects.len() * size_of::<Object>()
    }

    /// Whether any of the objects is being deleted.
    pub fn any_being_deleted(&self) -> bool {
        self.objects.iter().any(|object| object.being_deleted)
    }

    /// Calls a function for each object, in the order in which they were added.
    pub fn for_each(&self, mut call: impl FnMut(MetaRef<'_>)) {
        self.for_each_with_label(|meta, _| call(meta));
    }

    /// Like [`MetaBatch::for_each`], with the label of [`MetaBatch::push_with_label`].
    pub fn for_each_with_label(&self, mut call: impl FnMut(MetaRef<'_>, Option<&str>)) {
        // Only complete strings are added, so the text is valid UTF-8.
        let mut rest = std::str::from_utf8(&self.text).unwrap_or_default();
        let mut lengths = self.lengths.iter();
        let mut next = || {
            let (piece, behind) =
                lengths.next().and_then(|at| rest.split_at_checked(*at)).unwrap_or_default();
            rest = behind;
            piece
        };
        let mut owner_flags = self.owner_flags.iter();
        let (mut finalizers, mut owner_references) = (Vec::new(), Vec::new());
        for object in &self.objects {
            let [name, namespace, uid, resource_version] = [(); 4].map(|()| next());
            let label = object.has_label.then(&mut next);
            finalizers.clear();
            finalizers.extend((0..object.finalizers).map(|_| next()));
            owner_references.clear();
            for flags in owner_flags.by_ref().take(object.owner_references) {
                owner_references.push(flags.map(|()| next()));
            }
            let meta = MetaRef {
                name,
                namespace,
                uid,
                resource_version,
                being_deleted: object.being_deleted,
                finalizers: &finalizers,
                owner_references: &owner_references,
                malformed: object.malformed,
                fields: &[],
            };
            call(meta, label);
        }
    }

    /// A batch of one object; see [`MetaBatch::push_with_label`].
    pub fn with_label(meta: &MetaRef<'_>, label: Option<&str>) -> MetaBatch {
        // Each watch event creates a batch. These capacities fit a typical object with one owner, and save
        // reallocations.
        let mut batch = MetaBatch {
            text: Vec::with_capacity(256),
            lengths: Vec::with_capacity(8),
            ..MetaBatch::default()
        };
        batch.push_with_label(meta, label);
        batch
    }
}

impl From<&MetaRef<'_>> for MetaBatch {
    fn from(meta: &MetaRef<'_>) -> MetaBatch {
        MetaBatch::with_label(meta, None)
    }
}

#[derive(Serialize, Deserialize)]
struct SerializedObject {
    #[serde(flatten)]
    meta: ObjectMeta,
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<String>,
}

/// Serializes the batch as a list of [`ObjectMeta`].
impl Serialize for MetaBatch {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut objects = Vec::with_capacity(self.len());
        self.for_each_with_label(|meta, label| {
            objects.push(SerializedObject { meta: meta.to_owned(), label: label.map(String::from) });
        });
        objects.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for MetaBatch {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<MetaBatch, D::Error> {
        let mut batch = MetaBatch::default();
        for SerializedObject { meta, label } in Vec::deserialize(deserializer)? {
            meta.lend(&[], |meta| batch.push_with_label(meta, label.as_deref()));
        }
        Ok(batch)
    }
}

/// Appends `piece` to `text`, faster than `extend_from_slice` if `piece` is short. With musl, each `memcpy` call has an
/// overhead of 30 ns, and each object has about ten short strings. Copies of a fixed size avoid the call, because each
/// compiles to a single instruction.
#[inline]
pub fn append(text: &mut Vec<u8>, piece: &[u8]) {
    const SHORT: usize = 128;
    if SHORT < piece.len() {
        return text.extend_from_slice(piece);
    }
    text.reserve(piece.len());
    let (sixteens, rest) = piece.as_chunks::<16>();
    for bytes in sixteens {
        text.extend_from_slice(bytes);
    }
    let (fours, rest) = rest.as_chunks::<4>();
    for bytes in fours {
        text.extend_from_slice(bytes);
    }
    for byte in rest {
        text.push(*byte);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    /// A regex for test strings. Some exceed `SHORT`, so that both paths of `append` are covered.
    const TEXT: &str = "[a-zé]{0,20}|[a-z]{130}";

    fn object() -> impl Strategy<Value = ObjectMeta> {
        let owner = ([TEXT; 4], any::<Option<bool>>(), any::<Option<bool>>()).prop_map(
            |([api_version, kind, name, uid], controller, block_owner_deletion)| OwnerReference {
                api_version,
                kind,
                name,
                uid,
                controller,
                block_owner_deletion,
            },
        );
        ([TEXT; 4], any::<bool>(), vec(TEXT, 0..7), vec(owner, 0..7)).prop_map(
            |([name, namespace, uid, resource_version], being_deleted, finalizers, owner_references)| {
                ObjectMeta {
                    name,
                    namespace,
                    uid,
                    resource_version,
                    being_deleted,
                    finalizers,
                    owner_references,
                    malformed: None,
                }
            },
        )
    }

    proptest! {
        #[test]
        fn batch_returns_its_objects_after_reuse(
            first in vec(object(), 0..4),
            second in vec(object(), 0..4),
        ) {
            let mut batch = MetaBatch::default();
            for objects in [first, second] {
                batch.clear();
                objects.iter().for_each(|object| object.lend(&[], |meta| batch.push(meta)));
                let mut lent = Vec::new();
                batch.for_each(|meta| lent.push(meta.to_owned()));
                prop_assert_eq!(batch.len(), objects.len());
                prop_assert_eq!(batch.is_empty(), objects.is_empty());
                prop_assert_eq!(batch.any_being_deleted(), objects.iter().any(|object| object.being_deleted));
                prop_assert_eq!(lent, objects);
            }
        }
    }

    #[test]
    fn text_of_any_length_is_copied() {
        let all: Vec<u8> = (0..=255).collect();
        for length in 0..=all.len() {
            let mut text = b"before".to_vec();
            append(&mut text, &all[..length]);
            assert_eq!(text, [b"before", &all[..length]].concat());
        }
    }
}

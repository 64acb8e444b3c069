//! A reusable buffer for the metadata of the object being decoded.

use std::borrow::Cow;
use std::io::Read;
use std::ops::Range;

use gc_api::{NAME_BYTES_MAX, append};

use super::source::Source;
use super::{ItemSink, Parts, WireError};
use crate::{Field, Malformed, MetaRef, OwnerReference, OwnerReferenceRef, Status};

/// The size limit for the metadata of one object, in bytes. The size is the length of all strings, plus `ENTRY_BYTES`
/// for each finalizer and owner reference.
pub(super) const METADATA_BYTES_MAX: usize = 10 << 20;

// The following limits for finalizers and owner references are below `METADATA_BYTES_MAX`. This leaves room for the
// name and UID of an object that has a huge number of finalizers or owners.

/// Once the buffered metadata exceeds this size, further finalizers are skipped, except `POLICY_FINALIZERS`.
const FINALIZERS_LIMIT: usize = 2 << 20;
/// Once the buffered metadata exceeds this size, only owner references whose UID is as long as a UUID are kept.
const OWNERS_LIMIT: usize = 4 << 20;
/// Once the buffered metadata exceeds this size, all further owner references are skipped. References with real UIDs
/// cannot reach this limit in an object that fits into etcd.
const UUID_OWNERS_LIMIT: usize = 6 << 20;

/// The length limit for a UID, kind or apiVersion in an owner reference; real values have at most 317 bytes. Queues and
/// caches store these strings and limit only their number of entries, so this limit bounds their memory.
const IDENTIFIER_BYTES_MAX: usize = 512;
/// An overlong name is truncated to this length, which is enough to recognize the object.
const NAME_PREFIX_BYTES: usize = 100;

/// How many bytes each finalizer or owner reference counts towards the size limits, in addition to its text.
const ENTRY_BYTES: usize = 64;

/// The capacity to which the buffers shrink after a large object.
const IDLE_BYTES: usize = 16 * 1024;

/// The length of a UUID as text. kube-apiserver gives every stored object a UUID as its UID.
const UUID_LENGTH: u32 = 36;

/// A string in `MetaBuffer::text`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Span {
    start: u32,
    length: u32,
}

impl Span {
    fn new(start: usize, length: usize) -> Span {
        // The casts cannot truncate: `METADATA_BYTES_MAX` is far below `u32::MAX`.
        Span { start: start as u32, length: length as u32 }
    }

    fn range(self) -> Range<usize> {
        let start = self.start as usize;
        start..start + self.length as usize
    }
}

/// An owner reference whose strings are stored in `MetaBuffer::text`.
pub(super) type OwnerSpans = OwnerReference<Span>;

/// The metadata of an object or of a list, or a Status.
#[derive(Debug, Default)]
pub(super) struct MetaBuffer {
    text: Vec<u8>,
    pub event_type: Span,
    pub api_version: Span,
    pub kind: Span,
    pub name: Span,
    pub namespace: Span,
    uid: Span,
    /// Whether `uid` is reliable: either it was decoded, or the object definitely has no UID.
    pub is_uid_known: bool,
    pub resource_version: Span,
    pub continue_token: Span,
    pub has_metadata: bool,
    pub being_deleted: bool,
    finalizers: Vec<Span>,
    owners: Vec<OwnerSpans>,
    skips_owners: bool,
    /// Whether the object has exceeded `OWNERS_LIMIT`.
    has_too_many_owners: bool,
    /// Why some of the metadata is missing (S9).
    pub malformed: Option<Malformed>,
    /// Set if the server answered with a Status in place of an object or a list.
    pub status: Option<Status>,
    /// The requested fields, in the order of their paths.
    pub fields: Vec<Field>,
}

/// The finalizers that encode the propagation policy. They are kept even above `FINALIZERS_LIMIT`.
const POLICY_FINALIZERS: [&[u8]; 2] = [b"orphan", b"foregroundDeletion"];

impl MetaBuffer {
    /// Creates a buffer for a single object. The initial capacity fits typical metadata, and saves reallocations.
    pub(super) fn for_object(parts: Parts<'_>) -> MetaBuffer {
        let skips_owners = matches!(parts, Parts::WithoutOwners);
        MetaBuffer { text: Vec::with_capacity(256), skips_owners, ..MetaBuffer::default() }
    }

    /// Empties the buffer for the next object, but keeps a small allocation.
    pub(super) fn clear(&mut self) {
        let MetaBuffer { mut text, mut finalizers, mut owners, mut fields, skips_owners, .. } =
            std::mem::take(self);
        fields.clear();
        text.clear();
        text.shrink_to(IDLE_BYTES);
        finalizers.clear();
        finalizers.shrink_to(IDLE_BYTES / size_of::<Span>());
        owners.clear();
        owners.shrink_to(IDLE_BYTES / size_of::<OwnerSpans>());
        *self = MetaBuffer { text, finalizers, owners, fields, skips_owners, ..MetaBuffer::default() };
    }

    /// Adds a finalizer whose text begins at `start`. Above `FINALIZERS_LIMIT`, marks the object as malformed and keeps
    /// only `POLICY_FINALIZERS`.
    pub(super) fn push_finalizer(&mut self, finalizer: Span, start: usize) {
        if self.size() <= FINALIZERS_LIMIT {
            return self.finalizers.push(finalizer);
        }
        self.malformed = Some(Malformed::TooLarge);
        let text = self.bytes(finalizer);
        // Skip duplicates. Above the limit only policy finalizers are added, so checking the last entries is enough.
        let mut last = self.finalizers.iter().rev().take(POLICY_FINALIZERS.len());
        if POLICY_FINALIZERS.contains(&text) && !last.any(|other| self.bytes(*other) == text) {
            self.finalizers.push(finalizer);
        } else {
            self.text.truncate(start);
        }
    }

    /// Adds an owner reference whose text begins at `start`. If the reference exceeds a size limit, marks the object as
    /// malformed and drops all or part of the reference.
    pub(super) fn push_owner(&mut self, mut owner: OwnerSpans, start: usize) {
        if self.skips_owners {
            return self.text.truncate(start);
        }
        for (text, bytes_max) in [
            (&mut owner.uid, IDENTIFIER_BYTES_MAX),
            (&mut owner.kind, IDENTIFIER_BYTES_MAX),
            (&mut owner.api_version, IDENTIFIER_BYTES_MAX),
            (&mut owner.name, NAME_BYTES_MAX),
        ] {
            if bytes_max < text.length as usize {
                *text = Span::default();
                self.malformed = Some(Malformed::TooLarge);
            }
        }
        if self.size() <= OWNERS_LIMIT && !self.has_too_many_owners {
            return self.owners.push(owner);
        }
        // Above the limit, keep a reference only if its UID may be a UUID; other UIDs match no real object. The UID is
        // enough to find the owner, so drop the other strings.
        let may_exist = |owner: &OwnerSpans| owner.uid.length == UUID_LENGTH;
        if !std::mem::replace(&mut self.has_too_many_owners, true) {
            self.malformed = Some(Malformed::TooLarge);
            self.owners.retain(may_exist);
        }
        if !may_exist(&owner) || UUID_OWNERS_LIMIT < self.size() {
            return self.text.truncate(start);
        }
        self.text.copy_within(owner.uid.range(), start);
        let uid = Span { start: start as u32, length: UUID_LENGTH };
        self.text.truncate(uid.range().end);
        let OwnerSpans { controller, block_owner_deletion, .. } = owner;
        self.owners.push(OwnerSpans { uid, controller, block_owner_deletion, ..OwnerSpans::default() });
    }

    /// Copies the value of a label to the fields whose path ends with its key. Drops its text, which begins at `start`.
    pub(super) fn take_label(&mut self, paths: &[Vec<String>], key: Span, value: Span, start: usize) {
        let [key, value] = [key, value].map(|span| self.text.get(span.range()).unwrap_or_default());
        for (field, path) in self.fields.iter_mut().zip(paths) {
            if path.last().is_some_and(|wanted| wanted.as_bytes() == key) {
                *field = str::from_utf8(value).map_or(Field::TooLarge, |text| Field::Value(text.into()));
            }
        }
        self.text.truncate(start);
    }

    /// Sets the object's UID. In a malformed object, an empty UID counts as unknown, because the decoders also return
    /// an empty string for a value that they cannot read.
    pub(super) fn set_uid(&mut self, uid: Span) {
        self.uid = uid;
        self.is_uid_known = uid.length > 0 || self.malformed.is_none();
    }

    /// The length of the text so far, which is where the next string begins.
    pub(super) fn text_len(&self) -> usize {
        self.text.len()
    }

    /// Appends a string. Returns `None`, and appends nothing, if the object would exceed [`METADATA_BYTES_MAX`].
    pub(super) fn add_text(&mut self, text: &[u8]) -> Option<Span> {
        if !self.fits(text.len() as u64) {
            return None;
        }
        let start = self.text.len();
        append(&mut self.text, text);
        Some(Span::new(start, text.len()))
    }

    /// Appends the next `length` bytes of `source`. The caller has checked that they fit.
    pub(super) fn read_text(
        &mut self,
        source: &mut Source<impl Read>,
        length: usize,
    ) -> Result<Span, WireError> {
        let start = self.text.len();
        source.take(length, &mut self.text)?;
        Ok(Span::new(start, length))
    }

    /// Whether the object stays within [`METADATA_BYTES_MAX`] with `length` more bytes of text.
    pub(super) fn fits(&self, length: u64) -> bool {
        length <= METADATA_BYTES_MAX as u64 && self.size() + length as usize <= METADATA_BYTES_MAX
    }

    /// The size that counts towards `METADATA_BYTES_MAX` and the limits for finalizers and owners.
    fn size(&self) -> usize {
        self.text.len() + (self.finalizers.len() + self.owners.len()) * ENTRY_BYTES
    }

    /// Whether this is a `v1` Status. The apiVersion is checked because a custom resource can also have the kind
    /// `Status`.
    pub(super) fn is_status(&self) -> bool {
        self.bytes(self.kind) == b"Status" && self.bytes(self.api_version) == b"v1"
    }

    /// Whether the server has sent metadata only.
    pub(super) fn is_metadata_only(&self) -> bool {
        self.bytes(self.kind).starts_with(b"PartialObjectMetadata")
            && self.bytes(self.api_version).starts_with(b"meta.k8s.io/")
    }

    /// Returns the string, or an error that reports `offset` if it is not valid UTF-8.
    pub(super) fn text(&self, span: Span, offset: u64) -> Result<&str, WireError> {
        std::str::from_utf8(self.bytes(span))
            .map_err(|_| WireError::malformed(offset, "text that is not UTF-8"))
    }

    fn bytes(&self, span: Span) -> &[u8] {
        self.text.get(span.range()).unwrap_or_default()
    }

    /// Fails if the object has no metadata, or if its UID could not be decoded reliably.
    pub(super) fn check_identity(&self, offset: u64) -> Result<(), WireError> {
        if !self.has_metadata {
            return Err(WireError::malformed(offset, "an object without metadata"));
        }
        if !self.is_uid_known {
            return Err(WireError::malformed(offset, "an object whose UID cannot be read"));
        }
        Ok(())
    }

    /// Passes the buffered list item to `sink`. Fails if the item has no metadata or no reliable UID. `offset` is used
    /// in errors.
    pub(super) fn send_item(&self, offset: u64, sink: ItemSink<'_>) -> Result<(), WireError> {
        self.check_identity(offset)?;
        self.with_meta(sink).continue_value().ok_or(WireError::Stopped)
    }

    /// Passes the metadata and the requested fields to `call`. Does not allocate for a valid object with only a few
    /// finalizers and owners.
    ///
    /// If a finalizer or a string in an owner reference is not valid UTF-8, it is replaced by an empty string. A
    /// corrupted UID therefore never matches another owner (S9).
    pub(super) fn with_meta<T>(&self, call: impl FnOnce(MetaRef<'_>) -> T) -> T {
        const FEW: usize = 4;
        // For speed, validate the whole text as UTF-8 once. A string is validated separately only if it cannot be
        // sliced from the validated text.
        let whole = str::from_utf8(&self.text).unwrap_or_default();
        let mut malformed = self.malformed;
        let mut text = |span: Span| {
            let text = whole.get(span.range()).or_else(|| str::from_utf8(self.bytes(span)).ok());
            text.unwrap_or_else(|| {
                malformed.get_or_insert(Malformed::InvalidUtf8);
                ""
            })
        };
        let (mut few_finalizers, mut many_finalizers) = ([""; FEW], Vec::new());
        let finalizers = slots(&mut few_finalizers, &mut many_finalizers, self.finalizers.len());
        for (slot, span) in finalizers.iter_mut().zip(&self.finalizers) {
            *slot = text(*span);
        }
        let (mut few_owners, mut many_owners) = ([OwnerReferenceRef::default(); FEW], Vec::new());
        let owner_references = slots(&mut few_owners, &mut many_owners, self.owners.len());
        for (slot, owner) in owner_references.iter_mut().zip(&self.owners) {
            *slot = owner.map(|span| text(*span));
        }
        let meta = MetaRef {
            name: text(self.name),
            namespace: text(self.namespace),
            uid: text(self.uid),
            resource_version: text(self.resource_version),
            being_deleted: self.being_deleted,
            finalizers,
            owner_references,
            malformed,
            fields: &self.fields,
        };
        let is_valid = malformed.is_none() && meta.name.len() <= NAME_BYTES_MAX;
        if is_valid { call(meta) } else { self.with_safe_identity(meta, call) }
    }

    /// Passes a malformed object to `call`. Escapes invalid bytes in its name, namespace, UID and resourceVersion, so
    /// that the object cannot be confused with another one. Truncates an overlong name.
    #[cold]
    fn with_safe_identity<T>(&self, mut meta: MetaRef<'_>, call: impl FnOnce(MetaRef<'_>) -> T) -> T {
        let spans = [self.name, self.namespace, self.uid, self.resource_version];
        let [mut name, namespace, uid, version] = spans.map(|span| escape_if_invalid(self.bytes(span)));
        if NAME_BYTES_MAX < name.len() {
            let prefix = self.bytes(self.name).get(..NAME_PREFIX_BYTES).unwrap_or_default();
            // Valid names cannot contain `%`, so the truncated name cannot collide with a real name.
            name = format!("{}%...", prefix.escape_ascii()).into();
            meta.malformed = Some(Malformed::TooLarge);
        }
        call(MetaRef { name: &name, namespace: &namespace, uid: &uid, resource_version: &version, ..meta })
    }
}

fn escape_if_invalid(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| bytes.escape_ascii().to_string().into(), Cow::Borrowed)
}

/// Returns a slice of `count` elements. It uses `few` if that is long enough, to avoid an allocation, and otherwise
/// `many`.
fn slots<'a, T: Clone + Default>(few: &'a mut [T], many: &'a mut Vec<T>, count: usize) -> &'a mut [T] {
    few.get_mut(..count).unwrap_or_else(|| {
        many.resize(count, T::default());
        many
    })
}

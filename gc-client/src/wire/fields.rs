//! The paths of fields that are requested besides an object's metadata.

use std::sync::Arc;

/// The maximum number of paths in one [`Fields`].
pub(crate) const FIELDS_MAX: usize = 16;
/// The maximum number of keys in one path.
const FIELD_KEYS_MAX: usize = 16;
/// The size limit for the value of one field, as JSON text. As a parsed value it can take eighty times as much memory.
pub(crate) const FIELD_BYTES_MAX: usize = 64 << 10;

/// The paths of the fields that a list, a watch or a read returns besides the metadata. Each path is a list of keys
/// from the top of the object.
///
/// Clones are cheap.
///
/// ```
/// use gc_client::Fields;
///
/// let fields = Fields::new([["status", "conditions"], ["spec", "ttlSecondsAfterFinished"]])?;
/// assert_eq!(fields.paths().len(), 2);
/// assert!(Fields::new([["metadata", "name"]]).is_err());
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fields {
    paths: Arc<[Vec<String>]>,
    are_labels: bool,
}

/// The paths that [`Fields::new`] rejects, because these fields are decoded for every object anyway.
const ALWAYS_DECODED: &str = "apiVersion kind metadata metadata.name metadata.namespace metadata.uid metadata.resourceVersion \
    metadata.deletionTimestamp metadata.finalizers metadata.ownerReferences";

impl Fields {
    /// Validates `paths`. Reads, lists and watches return the values in the order of `paths`. One path may be a prefix
    /// of another.
    ///
    /// # Errors
    ///
    /// If there are no paths or more than 16, if a path has no keys, an empty key or more than 16 keys, or if it refers
    /// to a field that is always decoded, such as `metadata.name`.
    pub fn new<P, K>(paths: impl IntoIterator<Item = P>) -> Result<Fields, String>
    where
        P: IntoIterator<Item = K>,
        K: Into<String>,
    {
        let paths: Vec<Vec<String>> =
            paths.into_iter().map(|path| path.into_iter().map(Into::into).collect()).collect();
        if paths.is_empty() || paths.len() > FIELDS_MAX {
            let count = paths.len();
            return Err(format!("{count} fields are requested; the limit is 1 to {FIELDS_MAX}"));
        }
        for path in &paths {
            if path.is_empty() || path.len() > FIELD_KEYS_MAX || path.iter().any(String::is_empty) {
                let rule = format!("must have 1 to {FIELD_KEYS_MAX} keys, none of them empty");
                return Err(format!("the path {path:?} {rule}"));
            }
            let top = path[..path.len().min(2)].join(".");
            if ALWAYS_DECODED.split(' ').any(|read| read == top) {
                let path = path.join(".");
                return Err(format!("{path} is read for every object and cannot be requested"));
            }
        }
        Ok(Fields { paths: paths.into(), are_labels: false })
    }

    /// Requests the values of the labels with these keys. Unlike other fields, they are part of the metadata, so lists
    /// and watches do not transfer full objects for them.
    ///
    /// # Errors
    ///
    /// If there are no keys or more than 16, or if one is empty.
    pub fn labels<'k>(keys: impl IntoIterator<Item = &'k str>) -> Result<Fields, String> {
        let fields = Fields::new(keys.into_iter().map(|key| ["metadata", "labels", key]))?;
        Ok(Fields { are_labels: true, ..fields })
    }

    /// The paths, in order. There is at least one.
    pub fn paths(&self) -> &[Vec<String>] {
        &self.paths
    }
}

/// Whether the server has to send full objects in JSON.
pub(crate) fn need_full_objects(fields: Option<&Fields>) -> bool {
    fields.is_some_and(|fields| !fields.are_labels)
}

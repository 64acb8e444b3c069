//! A release of Helm, and the records in which Helm stores it.

use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::read::GzDecoder;
use gc_api::ObjectExt;
use gc_assess::{Question, pruned_by};
use serde_json::Value;

/// The limit for an unpacked record. A packed one has at most 1 MiB.
const RECORD_BYTES_MAX: u64 = 128 << 20;
const GZIP_START: [u8; 3] = [0x1f, 0x8b, 0x08];

/// A release. The command `helm` uses one namespace for both purposes, but Flux need not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// Its name.
    pub name: String,
    /// Where its records are.
    pub storage_namespace: String,
    /// Where its objects are by default. They have this namespace in their annotation.
    pub target_namespace: String,
}

impl Release {
    /// The release of a Secret or ConfigMap of Helm. Without readable data, the target is the record's own namespace.
    pub fn of_record(record: &Value) -> Option<Release> {
        let name = record.helm_release()?;
        let stored = decode(record).unwrap_or_default();
        Some(Release::new(name, record.namespace(), &stored["namespace"]))
    }

    /// The release that the finalizer of a whole object uninstalls, such as that of a HelmRelease.
    pub fn uninstalled_by(holder: &Value) -> Option<Release> {
        let (_, Some(Question::Release { namespace, name })) = pruned_by(holder) else { return None };
        Some(Release::new(&name, &namespace, &holder["status"]["history"][0]["namespace"]))
    }

    fn new(name: &str, storage_namespace: &str, target: &Value) -> Release {
        let target_namespace = target.as_str().filter(|it| !it.is_empty()).unwrap_or(storage_namespace);
        Release {
            name: name.into(),
            storage_namespace: storage_namespace.into(),
            target_namespace: target_namespace.into(),
        }
    }

    /// Whether the annotations of an object name this release.
    pub fn has_deployed(&self, object: &Value) -> bool {
        object.annotation("meta.helm.sh/release-name") == Some(&self.name)
            && object.annotation("meta.helm.sh/release-namespace") == Some(&self.target_namespace)
    }
}

/// What a whole Secret or ConfigMap of Helm stores: JSON, usually in gzip, in base64.
///
/// # Errors
///
/// A clause that says how the record is damaged.
pub fn decode(record: &Value) -> Result<Value, String> {
    let text = record["data"]["release"].as_str().ok_or("it has no data")?;
    let mut bytes = STANDARD.decode(text).map_err(|error| error.to_string())?;
    // The API encodes the data of a Secret once more.
    if record.kind() == "Secret" {
        bytes = STANDARD.decode(&bytes).map_err(|error| error.to_string())?;
    }
    if bytes.starts_with(&GZIP_START) {
        let mut unpacked = Vec::new();
        let mut decoder = GzDecoder::new(bytes.as_slice()).take(RECORD_BYTES_MAX);
        decoder.read_to_end(&mut unpacked).map_err(|error| error.to_string())?;
        bytes = unpacked;
    }
    serde_json::from_slice(&bytes).map_err(|error| error.to_string())
}

//! The words by which an entry can be found: those that name its object, and those that link it to other objects.

use std::collections::BTreeSet;

use serde::Deserialize;

use crate::select::Entry;

#[derive(Deserialize)]
struct Object {
    kind: String,
    metadata: Metadata,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Metadata {
    name: String,
    uid: String,
    owner_references: Option<Vec<Owner>>,
    labels: Option<Labels>,
    annotations: Option<Annotations>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Owner {
    kind: String,
    uid: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Labels {
    owner: String,
    name: String,
}

#[derive(Default, Deserialize)]
struct Annotations {
    #[serde(rename = "meta.helm.sh/release-name")]
    release: Option<String>,
    #[serde(rename = "kubernetes.io/service-account.uid")]
    account: Option<String>,
}

impl Entry<'_> {
    /// The kind, name and UID of the object, the kinds and UIDs of its owners, its Helm release, and the UID of the
    /// service account of a token. `None` if its metadata is not valid.
    pub fn words(&self) -> Option<Vec<String>> {
        let Object { kind, metadata } = serde_json::from_str(self.object.get()).ok()?;
        let mut words = vec![kind, metadata.name, metadata.uid];
        for owner in metadata.owner_references.unwrap_or_default() {
            words.extend([owner.kind, owner.uid]);
        }
        words.extend(metadata.labels.filter(|labels| labels.owner == "helm").map(|labels| labels.name));
        let annotations = metadata.annotations.unwrap_or_default();
        words.extend(annotations.release);
        words.extend(annotations.account);
        Some(words)
    }
}

/// The [words](Entry::words) of these lines of entries. `None` if a line is not valid.
pub fn words_of(lines: &[u8]) -> Option<BTreeSet<String>> {
    let mut words = BTreeSet::new();
    for entry in serde_json::Deserializer::from_slice(lines).into_iter::<Entry<'_>>() {
        words.extend(entry.ok()?.words()?);
    }
    Some(words)
}

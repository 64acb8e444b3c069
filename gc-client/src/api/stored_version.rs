//! Finds the version in which the server stores a custom resource. Another version can lack some of its fields.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};

use crate::http::ACCEPT_JSON;
use crate::{Client, Error, Request};

#[derive(Default, Deserialize)]
struct Group {
    versions: Option<Vec<Version>>,
}

#[derive(Deserialize)]
struct Version {
    version: String,
}

#[derive(Default, Deserialize)]
struct ResourceList {
    resources: Option<Vec<Resource>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Resource {
    name: String,
    kind: String,
    storage_version_hash: String,
}

impl Client {
    /// The stored version of each resource of a group that is served in that version, by its plural name. It is
    /// empty if the group has only one version.
    ///
    /// This reads discovery, and not the definitions, which most users may not read.
    ///
    /// # Errors
    ///
    /// As [`Client::send_ok`], and [`Error::Decode`] if a response is not a discovery document.
    pub fn stored_versions(&self, group: &str) -> Result<BTreeMap<String, String>, Error> {
        let versions = self.read_discovery::<Group>(&format!("/apis/{group}"))?.versions.unwrap_or_default();
        let mut stored = BTreeMap::new();
        if versions.len() < 2 {
            return Ok(stored);
        }
        for Version { version } in versions {
            let mut path = format!("/apis/{group}/");
            gc_api::escape_into(&mut path, &version);
            for resource in self.read_discovery::<ResourceList>(&path)?.resources.unwrap_or_default() {
                if resource.storage_version_hash == hash(group, &version, &resource.kind) {
                    stored.insert(resource.name, version.clone());
                }
            }
        }
        Ok(stored)
    }

    /// The document is empty if the path is no longer served, or belongs to an aggregated API that is down.
    fn read_discovery<T: DeserializeOwned + Default>(&self, path: &str) -> Result<T, Error> {
        match self.send_ok(&Request::get(path, ACCEPT_JSON)) {
            Err(Error::Status(status)) if matches!(status.code, 404 | 503) => Ok(T::default()),
            response => serde_json::from_slice(&response?.body)
                .map_err(|cause| Error::Decode { request: format!("GET {path}"), cause: cause.to_string() }),
        }
    }
}

/// The `storageVersionHash` that discovery shows for a kind that is stored in `version`.
fn hash(group: &str, version: &str, kind: &str) -> String {
    STANDARD.encode(&Sha256::digest(format!("{group}/{version}/{kind}"))[..8])
}

//! Reads the private key of the trash.

use std::path::Path;

use gc_trash_store::PrivateKey;

use super::find::DEFAULT_KEY_SECRET;
use crate::cluster::Cluster;
use crate::output::failure::Failure;

/// `secret` is `NAMESPACE/NAME`, or empty if the trash has lost its state.
pub(super) fn of_secret(cluster: &Cluster, secret: &str) -> Result<PrivateKey, Failure> {
    let secret = if secret.is_empty() { DEFAULT_KEY_SECRET } else { secret };
    let failure = || {
        Failure::new(format!("cannot read its key from the Secret {secret}"))
            .hint("ask an administrator, or name a copy with --trash-key")
    };
    let resource = cluster.built_in("", "secrets").ok_or_else(failure)?;
    let (namespace, name) = secret.split_once('/').ok_or_else(failure)?;
    let object = cluster.get(resource, namespace, name).needed().map_err(|error| failure().because(error))?;
    PrivateKey::of_secret(&object).ok_or_else(|| failure().because("it has no key"))
}

pub(super) fn of_file(path: &Path) -> Result<PrivateKey, Failure> {
    let failure = || Failure::new(format!("--trash-key {}", path.display()));
    let bytes = gc_client::read_file(path, "check the path").map_err(|error| failure().because(error))?;
    let text = gc_client::decode_text(&bytes);
    // An editor or a terminal can have broken the line.
    let key: Option<String> = text.map(|text| text.split_whitespace().collect());
    key.as_deref().and_then(PrivateKey::parse).ok_or_else(|| {
        failure()
            .because(if key.as_deref() == Some("") { "the file is empty" } else { "this is not a key" })
            .hint("save the output of: `kubectl get secret NAME -o \"jsonpath={.data.key}\"`")
    })
}

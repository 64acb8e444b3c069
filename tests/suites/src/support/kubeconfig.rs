//! Writes kubeconfig files as JSON, which is valid YAML.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use serde_json::{Value, json};

use crate::support::failure::{Doing, Result};

/// Writes a kubeconfig with one cluster, one user and one context. Without a CA, TLS verification is turned off.
pub fn write(
    path: &Path,
    server: &str,
    certificate_authority: Option<&Path>,
    token: Option<&str>,
) -> Result<()> {
    let cluster = match certificate_authority {
        Some(file) => json!({ "server": server, "certificate-authority": file }),
        None => json!({ "server": server, "insecure-skip-tls-verify": server.starts_with("https:") }),
    };
    let user = token.map_or_else(|| json!({}), |token| json!({ "token": token }));
    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{ "name": "it", "cluster": cluster }],
        "users": [{ "name": "it", "user": user }],
        "contexts": [{ "name": "it", "context": { "cluster": "it", "user": "it" } }],
        "current-context": "it",
    });
    fs::write(path, config.to_string()).doing(|| format!("cannot write {}", path.display()))
}

/// Copies the kubeconfig `from` to `to`, and applies `change` to the copy.
pub fn change(from: &Path, to: &Path, change: impl FnOnce(&mut Value)) -> Result<()> {
    let usual = fs::read_to_string(from).doing(|| format!("cannot read {}", from.display()))?;
    let mut kubeconfig = serde_saphyr::from_str(&usual).doing(|| from.display().to_string())?;
    change(&mut kubeconfig);
    fs::write(to, kubeconfig.to_string()).doing(|| format!("cannot write {}", to.display()))
}

/// Copies the kubeconfig `from` to `to`, with the address of a proxy in place of that of the API server.
pub fn redirect(from: &Path, to: &Path, proxy: SocketAddr) -> Result<()> {
    change(from, to, |it| it["clusters"][0]["cluster"]["server"] = json!(format!("https://{proxy}")))
}

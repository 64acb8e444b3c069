//! The settings of a new installation of the Helm chart. Its service account is that of the rig; `cargo xtask deploy`
//! compares the two.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::{Doing, Result};
use crate::support::json::ValueExt;
use crate::support::process::{find_on_path, output};
use crate::support::skip::skip;

/// Helm on the `PATH`, or where `.ci/install-tools` installs it.
pub fn find_helm() -> Option<PathBuf> {
    find_on_path("helm").or(Some(workspace().join("target/tools/conda/bin/helm")).filter(|it| it.is_file()))
}

/// Writes the chart's default configuration to `dir`, and returns the flag that names it. `None` without Helm.
pub fn default_config(dir: &RunDir) -> Result<Option<String>> {
    let Some(helm) = find_helm() else {
        skip("helm", "the chart's configuration")?;
        return Ok(None);
    };
    let mut command = Command::new(helm);
    command
        .args(["template", "--set=image.repository=unused", "--show-only", "templates/configmap.yaml"])
        .arg(workspace().join("deploy/chart"));
    let map: Value =
        serde_saphyr::from_str(&output("helm", command)?).doing(|| "read the chart's ConfigMap".into())?;
    Ok(Some(format!("--config={}", dir.write("config.yaml", map["data"]["config.yaml"].text())?.display())))
}

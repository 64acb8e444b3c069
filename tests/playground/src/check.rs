//! `cargo xtask play --check`: tests that the installed kubectl works with the simulated API server. It runs the
//! example commands that `cargo xtask play` prints, and a few more.

use std::error::Error;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::directory::Directory;
use crate::play::{LESSON, Playground, programs};

/// Shell commands, each with a text that its output must contain. Every command must succeed without a warning.
const COMMANDS: &[(&str, &str)] = &[
    ("kubectl api-resources", "configmaps"),
    ("kubectl explain deployment", "FIELDS:"),
    ("kubectl create namespace team", "namespace/team created"),
    ("kubectl create deployment api --image=x --namespace=team", "deployment.apps/api created"),
    ("kubectl describe deployment api --namespace=team", "Name:"),
    ("kubectl describe pod shop-1-a", "Controlled By:"),
    ("kubectl describe replicaset shop-1", "Replicas:"),
    ("kubectl create secret generic key --from-literal=a=b", "created"),
    ("kubectl get secret key --output=jsonpath={.data.a}", "Yg=="),
    ("kubectl delete deployment api --namespace=team --cascade=foreground", "deleted"),
    (
        "echo '{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\": {\"name\": \"a\"}}' > a.json",
        "",
    ),
    ("kubectl apply --filename=a.json", "configmap/a created"),
    ("kubectl apply --filename=a.json", "configmap/a unchanged"),
    ("kubectl label configmap a color=red", "labeled"),
    ("kubectl get configmaps --selector=color=red --output=name", "configmap/a"),
    ("kubectl apply --filename=a.json --dry-run=server", "dry run"),
    ("kubectl delete --filename=a.json", "deleted"),
    ("kubectl delete namespace team", "deleted"),
];

/// Runs the kubectl commands and checks their output.
pub fn run() -> Result<(), Box<dyn Error>> {
    let mut playground = Playground::start(Directory::new("play-check")?)?;
    let shell = |script: &str| run_script(script, playground.directory());
    if !shell("kubectl version --client")?.status.success() {
        return Err("this check needs kubectl on the PATH; install it".into());
    }
    let lesson: Vec<&str> = LESSON.lines().filter_map(|line| line.strip_prefix("  ")).collect();
    let output = expect_success(&lesson.join("\n"), &shell)?;
    // After the Deployment `web` is deleted, its Pods must no longer be listed.
    let (_, after) = output.split_once("deployment.apps \"web\" deleted").ok_or("web was not deleted")?;
    if after.contains("web-1-a") || !after.contains("pod/shop-1-a") {
        return Err(format!("wrong Pods after the deletion of web:\n{output}").into());
    }
    for (command, expected) in COMMANDS {
        let output = expect_success(command, &shell)?;
        if !output.contains(expected) {
            return Err(format!("{command}\nexpected {expected:?} in:\n{output}").into());
        }
    }
    // Check that gc-daemon exits when its standard input closes. Otherwise it would outlive a killed playground.
    playground.collector.stop()?;
    println!("kubectl works: {} commands", lesson.len() + COMMANDS.len());
    Ok(())
}

/// Returns the output of a script that must succeed, and must print nothing to standard error.
fn expect_success(
    script: &str,
    shell: &impl Fn(&str) -> Result<Output, Box<dyn Error>>,
) -> Result<String, Box<dyn Error>> {
    let output = shell(script)?;
    let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    if output.status.success() && errors.is_empty() {
        return Ok(text.into_owned());
    }
    Err(format!("{script}\nended with {}:\n{text}{errors}", output.status).into())
}

fn run_script(script: &str, directory: &Path) -> Result<Output, Box<dyn Error>> {
    let mut command = Command::new("sh");
    command.args(["-e", "-c", script]).current_dir(directory).stdin(Stdio::null());
    command.env("KUBECONFIG", directory.join("kubeconfig"));
    command.env("PATH", format!("{}:{}", programs().display(), std::env::var("PATH")?));
    // Redirect `HOME`, so that kubectl does not write its cache to the user's home directory.
    command.env("HOME", directory.join(".home"));
    Ok(command.output()?)
}

//! Runs kubectl-gc through kubectl, as the plugin `kubectl gc` (X5, X7).

use std::process::Command;

use gc_client::Propagation;

use crate::e2e::scenarios::chains::Chain;
use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::World;
use crate::support::dirs::workspace;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::kinds;

/// Checks that the plugin's commands and its shell completion work through kubectl.
pub fn of_kubectl(world: &mut World<'_>) -> Result<()> {
    let programs = match world.cluster().as_rig() {
        Ok(_) => Programs::find(world.flags()),
        Err(_) => Programs::with_installed_kubectl(world.flags()),
    }?;
    let chain = Chain::create_held(world, "web")?;
    let shop = world.second_namespace()?;
    let held = world.config_map("held").in_namespace(&shop).held().create()?;
    let expect = |world: &World<'_>, status: i32, command: &str, expected: &str| {
        check(world, &programs, status, command, expected)
    };
    expect(world, 0, "gc tree rs/web", "   └─ pod/web")?;
    let deleted = ["deployment.apps", "pod", "replicaset.apps"];
    let deleted = deleted.map(|kind| format!("{kind}/web -n {}\n", world.namespace())).concat();
    expect(world, 0, "gc preview delete deploy web -o name", &deleted)?;
    expect(world, 0, "__complete gc why deployments/w", "deployments/web\n:4")?;
    expect(world, 0, "__complete gc stuck -n kube-sys", "kube-system\n:4")?;

    world.delete(&chain.deployment, Propagation::Foreground)?;
    world.becomes(&chain.pod, "is being deleted", |state| state.being_deleted)?;
    expect(world, 2, "gc why deploy/web", "Finalizer article.example/hold on pod/web\n")?;

    world.api().delete(&kinds::namespace().path("", &shop), Propagation::Background)?;
    world.delete(&held, Propagation::Background)?;
    expect(world, 2, &format!("gc why ns {shop}"), "Finalizer article.example/hold on configmap/held\n")
}

/// Runs `kubectl COMMAND` in the scenario's namespace. Checks that kubectl exits with `status` and that its output
/// contains `expected`.
fn check(world: &World<'_>, programs: &Programs, status: i32, command: &str, expected: &str) -> Result<()> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let plugins = [programs.dir().to_owned(), workspace().join("deploy")].into_iter();
    let path = std::env::join_paths(plugins.chain(std::env::split_paths(&path)));
    let mut kubectl = Command::new(programs.dir().join("kubectl"));
    kubectl.env("PATH", path.doing(|| "PATH".into())?).env("KUBECONFIG", &world.cluster().kubeconfig);
    kubectl.env("KUBECACHEDIR", programs.dir()).env("KUBERC", "off");
    // The credentials of an existing cluster may come from a program that needs the user's home directory.
    if !world.cluster().is_existing() {
        kubectl.env("HOME", programs.dir());
    }
    // Put the flags after `gc`, because kubectl forwards only the arguments that follow the plugin's name.
    let (plugin, arguments) = command.split_once("gc ").unwrap_or_default();
    kubectl.args(plugin.split_whitespace()).args(["gc", "--namespace", world.namespace()]);
    kubectl.args(["--context", &world.cluster().context]);
    let output = kubectl.args(arguments.split(' ')).output().doing(|| "cannot run kubectl".into())?;
    let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    let actual = output.status;
    ensure(actual.code() == Some(status) && text.contains(expected), || {
        format!(
            "kubectl {command}: {actual}; expected the exit status {status} and {expected:?}\n{text}{errors}"
        )
    })
}

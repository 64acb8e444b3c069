//! Checks what `kubectl gc` says about protected objects.

use std::process::Command;

use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::World;
use crate::support::failure::{Doing, Result, ensure};

/// Runs `kubectl gc COMMAND` in the scenario's namespace, and checks that it prints all `expected` texts.
pub fn says(world: &World<'_>, programs: &Programs, command: &str, expected: &[&str]) -> Result<()> {
    let mut plugin = Command::new(programs.dir().join("kubectl-gc"));
    plugin.env("KUBECONFIG", &world.cluster().kubeconfig).env("HOME", programs.dir());
    plugin.args(["--context", &world.cluster().context, "--namespace", world.namespace()]);
    let output = plugin.args(command.split(' ')).output().doing(|| "cannot run kubectl-gc".into())?;
    let [text, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    ensure(expected.iter().all(|it| text.contains(it)), || {
        format!("kubectl gc {command}: expected {expected:?}\n{text}{errors}")
    })
}

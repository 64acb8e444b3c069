//! Checks that cannot run on this machine. `.ci/skip` decides whether that is a failure.

use std::process::Command;

use crate::support::dirs::workspace;
use crate::support::failure::Result;
use crate::support::process::output;

/// Prints that `check` is skipped, because this machine lacks `need`. In CI, fails instead.
pub fn skip(need: &str, check: &str) -> Result<()> {
    output(".ci/skip", command(need, check)).map(|line| print!("{line}"))
}

fn command(need: &str, check: &str) -> Command {
    let mut command = Command::new(workspace().join(".ci/skip"));
    command.args([need, check]);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ci_skips_only_what_is_allowed() {
        let run = |ci: &str, allowed: &str| {
            let mut command = command("helm", "charts");
            command.env("CI", ci).env("ALLOW_SKIP", allowed);
            output("skip", command)
        };
        for (ci, allowed) in [("", ""), ("true", "helm"), ("true", "docker,helm")] {
            assert_eq!(run(ci, allowed).unwrap(), "SKIPPED charts: it needs helm\n");
        }
        for allowed in ["", "docker,helmfile"] {
            assert!(run("true", allowed).unwrap_err().to_string().ends_with("set ALLOW_SKIP=helm"));
        }
    }
}

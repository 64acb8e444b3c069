//! Runs `kubectl gc ui` as a child process.

use std::error::Error;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::collector::kubeconfig;
use crate::play::programs;

/// A running `kubectl gc ui`. Dropping it ends the process.
pub struct Ui(Child);

impl Ui {
    /// Also returns the address of the page.
    pub fn start(server: &str, directory: &Path) -> Result<(Ui, String), Box<dyn Error>> {
        Ui::start_with(server, directory, &[])
    }

    /// The flags by which each command on the page names its cluster.
    pub fn cluster_flags(directory: &Path, context: &str) -> String {
        format!("--kubeconfig={} --context={context}", directory.join("kubeconfig").display())
    }

    /// The current context is `play`, and there is also `prod`.
    pub fn start_with(
        server: &str,
        directory: &Path,
        flags: &[&str],
    ) -> Result<(Ui, String), Box<dyn Error>> {
        let config = directory.join("kubeconfig");
        let contexts = "contexts: [{name: prod, context: {cluster: play, user: play}}, ";
        fs::write(&config, kubeconfig(server).replace("contexts: [", contexts))?;
        let mut command = Command::new(programs().join("kubectl-gc"));
        command.args(["ui", "--no-browser"]).args(flags).env("KUBECONFIG", config).stdout(Stdio::piped());
        let mut ui = Ui(command.spawn()?);
        let output = BufReader::new(ui.0.stdout.as_mut().ok_or("kubectl gc ui has no output")?);
        let address =
            |line: String| line.split(' ').find(|word| word.starts_with("http://")).map(String::from);
        let url = output.lines().map_while(Result::ok).find_map(address).ok_or("kubectl gc ui has ended")?;
        Ok((ui, url))
    }
}

impl Drop for Ui {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

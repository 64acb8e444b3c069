//! A user who types each printed command. None may be offered again in an unchanged cluster, or have nothing to do.

use std::collections::{BTreeMap, VecDeque};

use gc_api::json::{Json, text};
use serde_json::Value;

use super::coverage::Situation;
use super::user::User;

/// The end of a step that the user does not want, because it destroys data or gives it up.
const UNWANTED: [&str; 3] = ["this destroys it:", "without that data:", "name it:"];

impl User {
    /// Runs `first`, and the steps that it prints. Each restore prints the steps that are left. Returns the number of
    /// commands, without `--finish`.
    pub fn type_all(&mut self, first: &str, commands_max: usize) -> usize {
        let mut steps = VecDeque::from([first.to_owned()]);
        // The version of the cluster at which each command has begun.
        let mut typed: BTreeMap<String, u64> = BTreeMap::new();
        let mut count = 0;
        while let Some(command) = steps.pop_front().filter(|_| count <= commands_max) {
            count += usize::from(!command.contains("--finish"));
            let version = self.shell.with(|_, server| server.resource_version());
            if typed.insert(command.clone(), version) == Some(version) {
                self.complain(format!("OfferedAgain: {command}"));
                break;
            }
            // A deletion that names no claim ends while the pods are still stopping.
            if command.contains(" delete ") && !command.contains("persistentvolumeclaim") {
                self.shell.with(|world, _| world.pods_linger = true);
            }
            if let Some(output) = self.shell.paste(&command).filter(|it| it["existing"].is_array()) {
                if has_nothing_to_do(&output) && !self.shell.with(|world, _| world.check.has_synced) {
                    self.complain(format!("NothingToDo: {command}"));
                }
                self.pause_by_hand(&output);
                steps = steps_in(&output);
            }
            self.shell.with(|world, server| world.heal(server));
        }
        count
    }

    fn pause_by_hand(&self, output: &Value) {
        if output
            .items("findings")
            .iter()
            .any(|it| it.text("text").contains("Turn the automatic sync off there"))
        {
            self.shell.with(|world, _| {
                world.is_paused_by_hand = true;
                world.check.reached.insert(Situation::SetNamed);
            });
        }
    }

    pub fn complain(&self, violation: String) {
        self.shell.with(|world, _| world.check.violations.push(violation));
    }
}

fn has_nothing_to_do(output: &Value) -> bool {
    let has_step = steps_in(output).iter().any(|command| command.contains(" restore "));
    !has_step && ["objects", "failed", "replaced", "disks"].iter().all(|list| output.items(list).is_empty())
}

/// In the order of the screen.
fn steps_in(output: &Value) -> VecDeque<String> {
    let mut steps = VecDeque::new();
    for finding in output.items("findings") {
        let commands = finding.items("commands").iter().map(|command| text(command).to_owned());
        let is_wanted = !UNWANTED.iter().any(|ending| finding.text("text").ends_with(ending));
        steps.extend(
            commands.filter(|it| is_wanted && (finding["topic"] == "Todo" || it.contains("--finish"))),
        );
    }
    steps
}

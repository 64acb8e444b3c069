//! The user, who has an accident and then tries one thing after the other.

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use gc_tests::random::Random;
use serde_json::{Value, json};

use super::api::{CLAIM, NAMESPACE, POD, SNAPSHOT};
use super::operator::claim_spec;
use super::setup::{Accident, Setup, Snapshots};
use super::shell::{Interruption, Shell};

pub struct Ending {
    pub seed: u64,
    pub violations: Vec<String>,
    pub story: String,
}

struct User {
    setup: Setup,
    random: Random,
    shell: Shell,
    /// The arguments of the command that takes the accident back.
    rescue: String,
    /// What the last command that has ended has printed.
    output: Value,
}

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let setup = Setup::new(&mut random);
    let mut user =
        User { setup, random, shell: Shell::new(setup), rescue: String::new(), output: Value::Null };
    user.have_accident();
    if user.random.below(8) == 0 {
        user.reinstall();
    }
    user.insist(&user.rescue.clone());
    user.continue_after_timeout();
    user.shell.with(|world, server| world.judge_first_rescue(server));
    for _ in 0..=user.random.below(2) {
        match user.random.below(7) {
            0 => user.rescue_again(),
            1..=3 => user.paste(),
            4 => user.go_back(),
            _ => {
                user.start_over();
                user.rescue_again();
            }
        }
    }
    user.shell.with(|world, _| Ending {
        seed,
        violations: world.check.violations.clone(),
        story: user.shell.story.clone(),
    })
}

impl User {
    fn have_accident(&mut self) {
        let Setup { accident, loses_first_disk, .. } = self.setup;
        let objects = match accident {
            Accident::Namespace | Accident::KeptNamespace => "namespace/shop".to_owned(),
            _ if self.setup.owns_claims => "database/db".into(),
            _ if self.setup.is_custom => format!("database/db{}", self.claim_arguments()),
            _ => format!("statefulset/db{}", self.claim_arguments()),
        };
        let saved = self.shell.folder("accident");
        if matches!(accident, Accident::KeptNamespace | Accident::KeptApplication) {
            self.begin_rescue();
            let first_disk = self.shell.with(|world, server| world.mounted_disks(server).remove(0));
            self.insist(&format!("delete {objects} --keep-volumes --ignore-not-found --save {saved}"));
            self.shell.with(|world, server| {
                if loses_first_disk && CLAIM.list(server).is_empty() {
                    world.destroy(server, &first_disk);
                }
            });
            self.rescue = self.restore_command();
        } else {
            self.shell.with(|world, _| world.pods_linger = true);
            match accident {
                Accident::Namespace => self.shell.with(|_, server| NAMESPACE.delete(server, "shop")),
                _ => self.delete_application(),
            }
            if loses_first_disk {
                self.shell.with(|_, server| POD.remove(server, "db-0"));
            }
            self.rescue = format!("undo {objects} --save {saved}");
        }
        self.begin_rescue();
    }

    fn claim_arguments(&self) -> String {
        self.setup.claims().iter().map(|claim| format!(" pvc/{claim}")).collect()
    }

    /// At a terminal, `undo` offers the claims that went with the application, but not those that are back.
    fn without_returned_claims(&self, arguments: &str) -> String {
        let claims = self.shell.with(|_, server| CLAIM.list(server));
        let are_back =
            claims.len() == self.setup.replicas && claims.iter().all(|claim| !claim.is_terminating());
        if are_back && arguments.starts_with("undo") {
            return arguments.replace(&self.claim_arguments(), "");
        }
        arguments.into()
    }

    fn begin_rescue(&self) {
        self.shell.with(|world, _| world.check.protected = world.rows());
    }

    fn restore_command(&self) -> String {
        format!("restore -f {}", self.shell.folder("accident"))
    }

    fn delete_application(&self) {
        self.shell.with(|world, server| {
            world.application().delete(server, "db");
            for claim in world.setup.claims() {
                CLAIM.delete(server, &claim);
            }
        });
    }

    /// Repeats a command until it is not interrupted.
    fn insist(&mut self, arguments: &str) {
        loop {
            let interruption =
                Interruption { writes: self.random.below(20), requests: self.random.below(12) };
            let interrupts = self.random.below(5) < 2;
            if let Some(output) =
                self.shell.gc(&self.without_returned_claims(arguments), interrupts.then_some(interruption))
            {
                self.output = output;
                return;
            }
            if !arguments.starts_with("delete") && self.random.below(6) == 0 {
                self.start_over();
            }
        }
    }

    /// With failing snapshots, the timeout is so short that a busy machine can miss it.
    fn continue_after_timeout(&mut self) {
        let mut remarks = self.output.items("failed").iter().flat_map(|entry| entry.items("remarks"));
        if self.setup.snapshots == Snapshots::Failing && remarks.any(|it| it["reason"] == "Terminating") {
            self.insist(&self.restore_command());
        }
    }

    fn rescue_again(&mut self) {
        let command = if self.random.below(3) == 0 { self.rescue.clone() } else { self.restore_command() };
        self.insist(&command);
    }

    fn reinstall(&mut self) {
        self.shell.story += "$ kubectl apply\n";
        self.shell.with(|world, server| {
            world.install(server);
            world.check.has_reinstalled = world.application().get(server, "db").is_some();
        });
    }

    /// Nobody starts over if the first deletion was refused.
    fn start_over(&mut self) {
        if self.shell.with(|world, server| world.is_untouched(server)) {
            return;
        }
        self.shell.story += "$ kubectl delete namespace shop\n";
        self.shell.with(|world, server| {
            world.check.has_deleted_again = true;
            NAMESPACE.delete(server, "shop");
        });
    }

    /// Follows the advice of the last command, once or twice.
    fn paste(&mut self) {
        let times = 1 + self.random.below(2);
        for finding in self.output.clone().items("findings") {
            let advice = finding.text("text");
            let is_clean_up = advice.contains("checked the data");
            if is_clean_up && !self.shell.with(|world, server| world.runs_on_its_data(server)) {
                continue;
            }
            self.shell.with(|world, _| world.check.accepts_empty_disk |= advice.contains("empty"));
            if advice.contains("add --replace") {
                self.insist(&(self.restore_command() + " --replace"));
            }
            for command in std::iter::repeat_n(finding.items("commands"), times).flatten() {
                if let Some(output) = self.shell.paste(text(command)) {
                    self.output = output;
                }
            }
            if advice.contains("only the rescued claims") && self.random.below(2) == 0 {
                // This command knows nothing of the application.
                self.insist(&format!("undo pvc/data-db-1 --save {}", self.shell.folder("claim")));
                return self.start_over();
            }
            if is_clean_up {
                self.shell.with(|world, server| {
                    world.judge_clean_up(server);
                    world.check.protected.clear();
                });
            }
        }
    }

    /// Goes back to the snapshots of the last command, as in docs/volumes.md.
    fn go_back(&mut self) {
        let mut disks = self.output.items("disks").to_vec();
        self.shell.with(|_, server| disks.retain(|it| SNAPSHOT.get(server, it.text("snapshot")).is_some()));
        if disks.is_empty() || disks.iter().any(|disk| disk["cut"] != true) {
            return;
        }
        self.shell.story +=
            "$ kubectl delete the application and its claims; kubectl create claims from snapshots\n";
        self.delete_application();
        self.shell.with(|world, server| {
            for disk in &disks {
                let mut spec = claim_spec();
                spec["dataSource"] =
                    json!({"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": disk["snapshot"]});
                assert!(CLAIM.create(server, disk.text("claim"), json!({"spec": spec})));
                world.check.chosen_claims.insert(CLAIM.get(server, disk.text("claim")).unwrap().uid().into());
            }
        });
        self.insist(&self.restore_command());
    }
}

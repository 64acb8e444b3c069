//! The user, who has an accident and then tries one thing after the other.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use gc_tests::random::Random;
use serde_json::{Value, json};

use super::agreement::Reason;
use super::api::{CLAIM, DAEMON_SET, DEPLOYMENT, NAMESPACE, POD, SNAPSHOT, VOLUME};
use super::coverage::Situation;
use super::operator::claim_spec;
use super::setup::{Accident, Setup};
use super::shell::{Interruption, Shell};
use super::storage::provisioned_for;

pub struct Ending {
    pub seed: u64,
    pub violations: Vec<String>,
    /// The reasons for which rows were lost.
    pub excused: BTreeSet<Reason>,
    pub reached: BTreeSet<Situation>,
    pub story: String,
}

pub struct User {
    seed: u64,
    setup: Setup,
    random: Random,
    pub shell: Shell,
    /// The arguments of the command that takes the accident back.
    pub rescue: String,
    /// What the last command that has ended has printed.
    pub output: Value,
}

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let mut setup = Setup::new(&mut random);
    if seed % 8 == 5 {
        setup = setup.with_late_start(&mut random);
    }
    if matches!(seed % 16, 0 | 2) {
        setup = setup.with_rollouts(&mut random);
    }
    let mut user = User::new(seed, setup, random);
    user.have_accident();
    if user.random.below(4) == 0 {
        user.reinstall();
    }
    if setup.has_tenant {
        user.try_as_tenant();
    }
    user.insist(&user.rescue.clone());
    user.shell.with(|world, server| world.judge_first_rescue(server));
    user.judge_sameness();
    if setup.loses_first_disk
        && user.shell.with(|world, _| world.check.has_reinstalled)
        && user.random.below(2) == 0
    {
        user.press_on();
    }
    for _ in 0..=user.random.below(3) {
        match user.random.below(10) {
            0 => user.rescue_again(),
            1..=3 => user.paste(),
            4 => user.go_back_by_hand(),
            5 => user.go_back(),
            6 => user.insist(&(user.restore_command() + " --replace")),
            7 => {
                user.shell.story += "$ the sync prunes the application\n";
                user.shell.with(|world, server| world.prune(server));
                user.insist(&user.restore_command());
            }
            _ => {
                user.start_over();
                user.rescue_again();
            }
        }
    }
    user.end()
}

impl User {
    pub fn new(seed: u64, setup: Setup, random: Random) -> User {
        User {
            seed,
            setup,
            random,
            shell: Shell::new(setup, seed),
            rescue: String::new(),
            output: Value::Null,
        }
    }

    pub fn end(mut self) -> Ending {
        self.finish_unchecked();
        self.shell.with(|world, server| world.empty_trash(server));
        self.shell.with(|world, _| Ending {
            seed: self.seed,
            excused: world.check.excused.clone(),
            reached: world.check.reached.clone(),
            violations: world.check.violations.clone(),
            story: self.shell.story.clone(),
        })
    }

    pub fn have_accident(&mut self) {
        let Setup { accident, loses_first_disk, .. } = self.setup;
        let objects = match accident {
            Accident::Namespace | Accident::KeptNamespace => "namespace/shop".to_owned(),
            _ if self.setup.owns_claims => "database/db".into(),
            _ if self.setup.is_custom => format!("database/db{}", self.claim_arguments()),
            _ if self.setup.rollouts.is_some() => {
                format!("statefulset/db deployment/web daemonset/agent{}", self.claim_arguments())
            }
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
            if self.setup.rollouts.is_some() {
                self.shell.with(|_, server| {
                    DEPLOYMENT.delete(server, "web");
                    DAEMON_SET.delete(server, "agent");
                });
            }
            if loses_first_disk {
                self.shell.with(|_, server| POD.remove(server, "db-0"));
                self.shell.with(|world, server| world.empty_trash(server));
            }
            if let Some(late) = self.setup.late_start {
                self.shell.with(|world, server| {
                    world.pods_linger = !late.are_all_claims_gone;
                    POD.remove(server, "db-0");
                });
            }
            // With a trash, the user need not win the race.
            self.shell.with(|world, _| world.pods_linger = world.setup.trash_s.is_none());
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
        let has_old_disk =
            |claim: &Value| !["", &provisioned_for(claim)].contains(&claim.text("spec.volumeName"));
        let are_back = claims.len() == self.setup.replicas
            && claims.iter().all(|claim| !claim.is_terminating() && has_old_disk(claim));
        if are_back && arguments.starts_with("undo") {
            return arguments.replace(&self.claim_arguments(), "");
        }
        arguments.into()
    }

    pub fn begin_rescue(&self) {
        self.shell.with(|world, _| {
            let disks = world.disks.iter().filter(|(name, _)| world.has_disk(name)).map(|(_, rows)| rows);
            world.check.protected =
                disks.chain(world.copies.values().map(|copy| &copy.rows)).flatten().cloned().collect();
        });
    }

    pub fn restore_command(&self) -> String {
        format!("restore -f {}", self.shell.folder("accident"))
    }

    pub fn delete_application(&self) {
        self.shell.with(|world, server| {
            world.give_up_unkept_rows(server);
            world.application().delete(server, "db");
            for claim in world.setup.claims() {
                CLAIM.delete(server, &claim);
            }
        });
    }

    /// Repeats a command until it is neither interrupted nor hit by an error.
    fn insist(&mut self, arguments: &str) {
        loop {
            let interruption =
                Interruption { writes: self.random.below(20), requests: self.random.below(12) };
            let interrupts = self.random.below(5) < 2;
            if let Some(output) =
                self.shell.gc(&self.without_returned_claims(arguments), interrupts.then_some(interruption))
            {
                self.output = output;
                if !self.shell.had_error {
                    return;
                }
            }
            if !arguments.starts_with("delete") && self.random.below(6) == 0 {
                self.start_over();
            }
        }
    }

    fn rescue_again(&mut self) {
        let command = if self.random.below(3) == 0 { self.rescue.clone() } else { self.restore_command() };
        self.insist(&command);
    }

    pub fn reinstall(&mut self) {
        self.shell.story += "$ kubectl apply\n";
        self.shell.with(|world, server| world.apply_again(server));
    }

    /// As docs/undo.md says, an administrator retains the volumes first, and gets the file afterwards.
    pub fn try_as_tenant(&mut self) {
        self.shell.story += "$ kubectl patch pv; as a tenant:\n";
        self.shell.with(|world, server| {
            for volume in VOLUME.list(server) {
                VOLUME.patch(
                    server,
                    volume.name(),
                    &json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}),
                );
                world.retained_by_hand.insert(volume.name().into());
            }
            world.is_tenant = true;
        });
        self.insist(&self.rescue.clone());
        self.shell.with(|world, _| world.is_tenant = false);
        self.rescue = self.restore_command();
    }

    /// Nobody starts over if the first deletion was refused.
    fn start_over(&mut self) {
        if self.shell.with(|world, server| world.is_untouched(server)) {
            return;
        }
        self.shell.story += "$ kubectl delete namespace shop\n";
        let was_lingering = self.shell.with(|world, _| world.pods_linger);
        let lingers = self.random.below(2) == 0;
        self.shell.with(|world, server| {
            world.pods_linger |= lingers;
            world.check.has_deleted_again = true;
            world.give_up_unkept_rows(server);
            NAMESPACE.delete(server, "shop");
        });
        // A colleague finishes the first rescue, during or after the second deletion.
        if self.random.below(2) == 0 {
            self.shell.gc("undo --finish -n shop", None);
        }
        self.shell.with(|world, _| world.pods_linger = was_lingering);
    }

    /// Follows the advice of the last command, once or twice.
    fn paste(&mut self) {
        let times = 1 + self.random.below(2);
        for finding in self.output.clone().items("findings") {
            let advice = finding.text("text");
            if advice.contains("checked the data") {
                self.finish(text(&finding["commands"][0]));
                continue;
            }
            // The user would answer no to the question of this command.
            if finding["commands"].to_string().contains("--finish") {
                continue;
            }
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
        }
    }

    /// Runs each printed restore and deletion until the old application starts on mixed disks.
    fn press_on(&mut self) {
        for _ in 0..2 {
            let output = self.output.clone();
            let commands = output.items("findings").iter().flat_map(|finding| finding.items("commands"));
            for command in commands.map(text).filter(|command| !command.contains("--finish")) {
                if let Some(output) = self.shell.paste(command) {
                    self.output = output;
                }
            }
        }
    }

    /// Goes back to the safe point, after the application or its namespace has gone.
    fn go_back(&mut self) {
        let disks = self.output.items("disks");
        let has_copies = disks.len() == self.setup.replicas && disks.iter().all(|disk| disk["cut"] == true);
        if !has_copies || self.shell.with(|world, _| world.check.protected.is_empty()) {
            return;
        }
        if self.random.below(2) == 0 {
            self.start_over();
        } else {
            self.delete_application();
        }
        self.insist(&(self.restore_command() + " --from-snapshots"));
        // A user who has once started the application on mixed disks does so again.
        let findings = self.output.items("findings").to_vec();
        let risk = findings.iter().find(|finding| finding.text("text").contains("To take that risk"));
        if let Some(risk) = risk.filter(|_| self.setup.loses_first_disk) {
            let command = text(&risk["commands"][0]).trim_start_matches("kubectl gc ");
            self.insist(command.split(" --kubeconfig").next().unwrap());
        }
        self.shell.with(|world, server| world.judge_going_back(server));
    }

    /// Creates the claims from the snapshots of the last command with kubectl.
    fn go_back_by_hand(&mut self) {
        let mut disks = self.output.items("disks").to_vec();
        self.shell.with(|_, server| disks.retain(|it| SNAPSHOT.get(server, it.text("snapshot")).is_some()));
        if disks.is_empty() || disks.iter().any(|disk| disk["cut"] != true) {
            return;
        }
        self.shell.story +=
            "$ kubectl delete the application and its claims; kubectl create claims from snapshots\n";
        self.shell.with(|world, _| world.check.has_deleted_again = true);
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

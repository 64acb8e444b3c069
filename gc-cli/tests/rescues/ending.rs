//! Compares the state that the ending of a command gives each claim with its real disk.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::Value;

use super::api::CLAIM;
use super::coverage::Situation;
use super::world::World;

impl World {
    /// `status` is the exit status.
    pub fn untrue_in_ending(&mut self, server: &ApiServer, output: &Value, status: u8) -> Vec<String> {
        let mut untrue = Vec::new();
        for account in output.items("claims") {
            untrue
                .extend(self.untrue_state(server, account, status).map(|what| format!("{what}: {account}")));
            if account["state"] == "InDoubt" && self.deletions_in_flight.contains_key(account.text("volume"))
            {
                self.check.reached.insert(Situation::DoubtedDeletionInFlight);
            }
        }
        let has_lost_claim = output.items("claims").iter().any(|account| account["state"] == "Lost");
        let mut findings = output.items("findings").iter();
        let says_lost =
            findings.any(|it| it["topic"] == "Lost" && it.text("text").starts_with("persistentvolumeclaim/"));
        if output["claims"].is_array() && has_lost_claim != says_lost {
            untrue.push("TwoAccounts: the text and the JSON disagree about a loss".into());
        }
        let has_started =
            output.items("objects").iter().any(|it| it["name"] == "db" && it["action"] == "Create");
        let lacks_snapshot = |disk: &Value| disk["snapshotClass"].is_string() && disk["cut"] != true;
        if has_started && output.items("disks").iter().any(lacks_snapshot) {
            untrue.push("UnsafeStart: the planned snapshot is missing".into());
        }
        untrue
    }

    /// Whether the disk is gone, and a command has to say that it may be.
    pub fn is_missed(&self, disk: &str) -> bool {
        !self.has_disk(disk) && !self.check.accepted_doubts.contains(disk)
    }

    fn untrue_state(&self, server: &ApiServer, account: &Value, status: u8) -> Option<&'static str> {
        let disk = account.text("volume");
        let claim = CLAIM.get(server, account.text("name")).filter(|claim| !claim.is_terminating());
        let is_in_use = claim.is_some_and(|claim| claim.text("spec.volumeName") == disk);
        match account.text("state") {
            "Restored" if self.is_missed(disk) => Some("NoDisk"),
            "Restored" if !is_in_use => Some("NotBack"),
            // A claim from a snapshot has no disk until it is bound.
            "Waiting" if !disk.is_empty() && self.is_missed(disk) => Some("WaitsInVain"),
            "Lost" if self.disks.contains_key(disk) => Some("NotLost"),
            "InDoubt" | "Lost" if status == 0 => Some("SilentEnding"),
            "Restored" | "Waiting" | "InDoubt" | "Lost" => None,
            _ => Some("UnknownState"),
        }
    }
}

//! A sync from Git in the namespace `gitops`. It acts like Argo CD 3.5 with self-heal, or like Flux's helm-controller.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use gc_api::ObjectExt;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{APPLICATION, APPLICATION_SET, CLAIM, Kind, NAMESPACE, RECORD, RELEASE, VOLUME};
use super::world::World;

const RECORD_NAME: &str = "sh.helm.release.v1.db.v1";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sync {
    Application,
    /// An ApplicationSet, which takes back a pause of its Application.
    Set,
    /// One that ignores `/spec/syncPolicy`. It leaves the pause, but removes foreign annotations.
    IgnoringSet,
    /// One whose `templatePatch` sets `automated`.
    PatchingSet,
    /// A HelmRelease whose target is `shop`. The chart has the claims. As flux-operator 0.58 does, its manager reverts
    /// what kubectl has written.
    Release,
}

fn automated() -> Value {
    json!({"syncPolicy": {"automated": {"prune": false, "selfHeal": true}}})
}

impl World {
    pub fn start_sync(&mut self, server: &mut ApiServer, sync: Sync) {
        self.sync = Some(sync);
        NAMESPACE.create(server, "gitops", json!({}));
        for kind in [APPLICATION, APPLICATION_SET, RELEASE] {
            kind.define(server);
        }
        self.mark_application(server);
        let mut application = json!({"spec": automated()});
        match sync {
            Sync::Application => {}
            Sync::Set | Sync::IgnoringSet | Sync::PatchingSet => {
                let spec = match sync {
                    Sync::IgnoringSet => {
                        let ignored = json!([{"jsonPointers": ["/spec/syncPolicy"]}]);
                        json!({"template": application, "ignoreApplicationDifferences": ignored})
                    }
                    Sync::PatchingSet => {
                        json!({"template": {"spec": {}}, "templatePatch": application.to_string()})
                    }
                    _ => json!({"template": application}),
                };
                APPLICATION_SET.create(server, "db", json!({ "spec": spec }));
                let set = APPLICATION_SET.get(server, "db").unwrap();
                let owner = json!({"apiVersion": set["apiVersion"], "kind": set["kind"], "name": "db", "uid": set.uid(), "controller": true});
                application["metadata"] = json!({"ownerReferences": [owner]});
            }
            Sync::Release => return self.install_release(server),
        }
        APPLICATION.create(server, "db", application);
        let kind = self.application();
        let entry = json!({"group": gc_graph::group_of(kind.api_version), "kind": kind.name, "namespace": "shop", "name": "db"});
        APPLICATION.set_status(server, "db", &json!({"resources": [entry]}));
    }

    fn install_release(&self, server: &mut ApiServer) {
        RELEASE.create(server, "db", json!({"metadata": {"finalizers": ["finalizers.fluxcd.io"]}, "spec": {"targetNamespace": "shop"}}));
        let release = json!({"name": "db", "namespace": "shop"});
        RELEASE.set_status(server, "db", &json!({"storageNamespace": "gitops", "history": [release]}));
        let labels = json!({"owner": "helm", "name": "db", "status": "deployed", "version": "1"});
        let data = json!({"release": STANDARD.encode(STANDARD.encode(release.to_string()))});
        RECORD.create(
            server,
            RECORD_NAME,
            json!({"metadata": {"labels": labels}, "type": "helm.sh/release.v1", "data": data}),
        );
        for claim in self.setup.claims() {
            CLAIM.patch(server, &claim, &self.marks());
        }
    }

    fn marks(&self) -> Value {
        let metadata = match self.sync {
            Some(Sync::Release) => json!({
                "annotations": {"meta.helm.sh/release-name": "db", "meta.helm.sh/release-namespace": "shop"},
                "labels": {"helm.toolkit.fluxcd.io/name": "db", "helm.toolkit.fluxcd.io/namespace": "gitops"},
            }),
            _ => {
                let kind = self.application();
                let id = format!("db:{}/{}:shop/db", gc_graph::group_of(kind.api_version), kind.name);
                json!({"annotations": {"argocd.argoproj.io/tracking-id": id}})
            }
        };
        json!({"metadata": metadata})
    }

    fn mark_application(&self, server: &mut ApiServer) {
        self.application().patch(server, "db", &self.marks());
    }

    /// What the sync does at once.
    pub fn run_sync(&mut self, server: &mut ApiServer) {
        if self.sync == Some(Sync::Set) {
            let set = APPLICATION_SET.get(server, "db").unwrap();
            let automated = &set["spec"]["template"]["spec"]["syncPolicy"]["automated"];
            APPLICATION.patch(server, "db", &json!({"spec": {"syncPolicy": {"automated": automated}}}));
        }
        if self.sync == Some(Sync::PatchingSet) {
            APPLICATION.patch(server, "db", &json!({"spec": automated()}));
        }
        if matches!(self.sync, Some(Sync::Set | Sync::IgnoringSet | Sync::PatchingSet)) {
            APPLICATION.patch(server, "db", &json!({"metadata": {"annotations": null}}));
        }
        if self.sync == Some(Sync::Release) && RELEASE.get(server, "db").is_some_and(|it| it.is_terminating())
        {
            RECORD.patch(server, RECORD_NAME, &json!({"metadata": {"labels": {"status": "uninstalling"}}}));
            self.application().delete(server, "db");
            for claim in self.setup.claims() {
                CLAIM.delete(server, &claim);
            }
            RECORD.delete(server, RECORD_NAME);
            RELEASE.remove(server, "db");
        }
    }

    /// The user pauses or resumes a sync with this `command`.
    pub fn patch_sync(&mut self, server: &mut ApiServer, kind: Kind, patch: &Value, command: &str) {
        if self.sync == Some(Sync::Release) && !command.contains("--field-manager=flux-client-side-apply") {
            return;
        }
        let was_syncing = self.is_syncing(server);
        kind.patch(server, "db", patch);
        self.settle(server);
        let mut volumes = self.mounted_disks(server).into_iter().filter_map(|disk| VOLUME.get(server, &disk));
        let is_exposed = volumes.any(|volume| volume["spec"]["persistentVolumeReclaimPolicy"] != "Retain");
        if !was_syncing && self.is_syncing(server) && is_exposed {
            self.check.violations.push("FinishedBeforeResume: a prune would destroy the disks".into());
        }
    }

    /// Whether the sync runs, with the settings that it had.
    pub fn is_syncing(&self, server: &ApiServer) -> bool {
        match self.sync {
            None => false,
            _ if self.is_paused_by_hand => false,
            Some(Sync::Release) => RELEASE.get(server, "db").is_some_and(|it| it["spec"]["suspend"] != true),
            Some(_) => APPLICATION.get(server, "db").is_some_and(|it| it["spec"] == automated()),
        }
    }

    /// Creates the application if it is missing. Returns whether it was.
    pub fn heal(&mut self, server: &mut ApiServer) -> bool {
        let heals = self.is_syncing(server) && self.application().get(server, "db").is_none();
        if heals {
            self.apply_again(server);
            self.mark_application(server);
            self.settle(server);
        }
        heals
    }
}

//! The objects have returned, but Git may still lack one of them. The user finishes, and then the sync prunes.

use gc_api::ObjectExt;
use gc_api::json::{Json, text};
use gc_tests::random::Random;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{APPLICATION, CLAIM, Kind, NAMESPACE, RELEASE, STAGING_APPLICATION, VOLUME};
use super::setup::{Accident, Setup};
use super::user::{Ending, User};
use super::world::World;

/// The largest number of requests that one `undo --finish` sends in this test.
const FINISH_REQUESTS_MAX: usize = 36;
const FINISH: &str = "undo --finish -n shop";

/// How the application is deployed. All but the last one prune what Git lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Setting {
    Automated,
    /// The Application has `Prune=false`, which Argo CD ignores before 3.4.
    IgnoredOption,
    /// Nothing is automated, but a sync with pruning runs.
    ManualSync,
    /// Tracking by label, with server-side apply.
    Label,
    /// This cluster has only the marks of Argo CD.
    OtherCluster,
    /// A HelmRelease of helm-controller 1.5.
    Flux,
    /// `kubectl apply` of a chart that has the common label. The user may not list Applications.
    NoSync,
}

const SETTINGS: [Setting; 7] = {
    use Setting::*;
    [Automated, IgnoredOption, ManualSync, Label, OtherCluster, Flux, NoSync]
};

/// An object that a sync has applied.
#[derive(Clone, Copy)]
struct Tracked {
    kind: Kind,
    name: &'static str,
    sync: &'static str,
}

/// What the status of a sync says of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    InGit,
    /// Argo CD announces the prune. Flux has failed before it.
    Due,
    /// Argo CD has not seen the object since it has returned. Flux is suspended.
    Unseen,
}

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let accident = *random.pick(&[Accident::Namespace, Accident::Application]).unwrap();
    let setup = Setup { accident, ..Setup::new(&mut random).undisturbed() };
    let mut user = User::new(seed, setup, Random::new(seed));
    user.have_accident();
    user.shell.gc(&user.rescue.clone(), None);

    // In turn, so that a few seeds have them all. In the last turn, Git has everything.
    let setting = SETTINGS[seed as usize % SETTINGS.len()];
    let tracked = user.shell.with(|world, server| {
        world.judge_first_rescue(server);
        world.tracked(setting)
    });
    let turn = if setting == Setting::NoSync { tracked.len() } else { seed as usize % (tracked.len() + 1) };
    let lacking = tracked.get(turn).copied();
    let entry = *random.pick(&[Entry::Due, Entry::Unseen]).unwrap();
    user.shell.story += &format!("{setting:?}; Git lacks {:?}: {entry:?}\n", lacking.map(|it| it.kind.name));
    let creates_namespace = lacking.is_none() && setting.has_application() && random.below(2) == 0;
    user.shell.with(|_, server| {
        setting.start(server);
        for (index, object) in tracked.iter().enumerate() {
            if creates_namespace && object.kind.name == NAMESPACE.name {
                NAMESPACE.patch(server, "shop", &json!({"metadata": {"managedFields": applied_by_argo()}}));
            } else {
                object.track(server, setting, if index == turn { entry } else { Entry::InGit });
            }
        }
    });

    // The first attempt lacks a permission, or meets an error. Nothing disturbs the second.
    if random.below(3) == 0 {
        let resource = if setting == Setting::Flux { "helmreleases" } else { "applications" };
        user.shell.with(|world, _| world.forbidden_resource = Some(resource));
    } else {
        user.shell.failing_request = Some(random.below(FINISH_REQUESTS_MAX));
    }
    if setting.has_application() && random.below(2) == 0 {
        user.shell.story += "Another namespace has an Application of the same name.\n";
        user.shell.with(|_, server| add_namesake(server));
    }
    user.finish_unchecked();
    user.shell
        .with(|world, _| world.forbidden_resource = (setting == Setting::NoSync).then_some("applications"));
    let output = user.shell.gc(FINISH, None).unwrap();
    if setting == Setting::OtherCluster && lacking.is_none() {
        finish_by_name(&mut user, &output);
    }
    user.shell.with(|world, server| match lacking {
        Some(object) => {
            // A release that is behind, or a sync that cannot be read, keeps the other disks too.
            let is_alone = setting.has_application() && object.kind.name == CLAIM.name;
            if is_alone {
                world.judge_finish_beside_sync(server, object.name);
            }
            object.prune(server, &tracked);
        }
        None => world.judge_finish_beside_sync(server, ""),
    });
    user.shell.with(|world, _| {
        let destroyed = world.originals.iter().filter(|original| !world.has_disk(&original.disk));
        let violations = Vec::from_iter(destroyed.map(|original| format!("Pruned: {}", original.disk)));
        world.check.violations.extend(violations);
    });
    user.end()
}

/// The user has looked into Git, and runs the printed command.
fn finish_by_name(user: &mut User, output: &Value) {
    for command in output.items("findings").iter().flat_map(|finding| finding.items("commands")).map(text) {
        if !command.contains("--delete-snapshots") {
            user.shell.paste(command);
        }
    }
}

fn applied_by_argo() -> Value {
    json!([{"manager": "argocd-controller", "operation": "Apply"}])
}

impl Setting {
    fn has_application(self) -> bool {
        !matches!(self, Setting::OtherCluster | Setting::Flux | Setting::NoSync)
    }

    /// The sync `db` deploys the application, and `root` deploys `db`.
    fn start(self, server: &mut ApiServer) {
        let automated = json!({"prune": true, "selfHeal": true});
        let sync = match self {
            Setting::OtherCluster => return,
            Setting::NoSync => return APPLICATION.define(server),
            Setting::Automated | Setting::Label => json!({"spec": {"syncPolicy": {"automated": automated}}}),
            Setting::IgnoredOption => {
                json!({"spec": {"syncPolicy": {"automated": automated, "syncOptions": ["Prune=false"]}}})
            }
            Setting::ManualSync => json!({"spec": {}, "operation": {"sync": {"prune": true}}}),
            Setting::Flux => json!({"spec": {}}),
        };
        let kind = if self == Setting::Flux { RELEASE } else { APPLICATION };
        NAMESPACE.create(server, "gitops", json!({}));
        kind.define(server);
        for name in ["db", "root"] {
            kind.create(server, name, sync.clone());
            if self == Setting::Flux {
                set_ready(server, name, "True");
            }
        }
    }
}

fn set_ready(server: &mut ApiServer, release: &str, status: &str) {
    let generation = &RELEASE.get(server, release).unwrap()["metadata"]["generation"];
    let ready = json!({"type": "Ready", "status": status, "observedGeneration": generation});
    RELEASE.set_status(server, release, &json!({"conditions": [ready]}));
}

/// The marks of the objects name `db` without a namespace, so they also fit this Application, which prunes nothing.
fn add_namesake(server: &mut ApiServer) {
    NAMESPACE.create(server, "staging", json!({}));
    assert!(STAGING_APPLICATION.create(server, "db", json!({"spec": {}})));
}

impl Tracked {
    fn track(self, server: &mut ApiServer, setting: Setting, entry: Entry) {
        let object = self.kind.get(server, self.name).unwrap();
        self.kind.patch(server, self.name, &json!({"metadata": self.marks(&object, setting)}));
        if setting == Setting::Flux {
            self.list_in_release(server, &object, entry);
        } else if setting.has_application() && entry != Entry::Unseen {
            let mut resources =
                APPLICATION.get(server, self.sync).unwrap().items("status.resources").to_vec();
            resources.push(json!({
                "group": object.group(), "kind": object.kind(), "namespace": object.namespace(), "name": self.name,
                "requiresPruning": entry == Entry::Due,
            }));
            APPLICATION.set_status(server, self.sync, &json!({ "resources": resources }));
        }
    }

    fn marks(self, object: &Value, setting: Setting) -> Value {
        let common_label = json!({"app.kubernetes.io/instance": self.sync});
        match setting {
            Setting::Label => json!({"labels": common_label, "managedFields": applied_by_argo()}),
            Setting::NoSync => {
                let applied = json!({"kind": object.kind(), "metadata": {"name": self.name}}).to_string();
                json!({"labels": common_label, "annotations": {"kubectl.kubernetes.io/last-applied-configuration": applied}})
            }
            Setting::Flux => {
                json!({"labels": {"helm.toolkit.fluxcd.io/name": self.sync, "helm.toolkit.fluxcd.io/namespace": "gitops"}})
            }
            _ => {
                let place = format!("{}/{}", object.namespace(), self.name);
                let id = format!("{}:{}/{}:{place}", self.sync, object.group(), object.kind());
                json!({"annotations": {"argocd.argoproj.io/tracking-id": id}})
            }
        }
    }

    /// Flux lists what it has applied last, whatever Git has now.
    fn list_in_release(self, server: &mut ApiServer, object: &Value, entry: Entry) {
        let id = format!("{}_{}_{}_{}", object.namespace(), self.name, object.group(), object.kind());
        let mut entries = RELEASE.get(server, self.sync).unwrap().items("status.inventory.entries").to_vec();
        entries.push(json!({ "id": id }));
        RELEASE.set_status(server, self.sync, &json!({"inventory": {"entries": entries}}));
        match entry {
            Entry::InGit => {}
            Entry::Due => set_ready(server, self.sync, "False"),
            Entry::Unseen => RELEASE.patch(server, self.sync, &json!({"spec": {"suspend": true}})),
        }
    }

    /// A pruned sync has a finalizer, and so takes its objects along.
    fn prune(self, server: &mut ApiServer, tracked: &[Tracked]) {
        if self.sync == "root" {
            for object in tracked.iter().filter(|object| object.sync == self.name) {
                object.kind.delete(server, object.name);
            }
        }
        self.kind.delete(server, self.name);
    }
}

impl World {
    fn tracked(&self, setting: Setting) -> Vec<Tracked> {
        let mut tracked = vec![
            Tracked { kind: self.application(), name: "db", sync: "db" },
            Tracked { kind: NAMESPACE, name: "shop", sync: "db" },
        ];
        if setting.has_application() {
            tracked.push(Tracked { kind: APPLICATION, name: "db", sync: "root" });
        } else if setting == Setting::Flux {
            tracked.push(Tracked { kind: RELEASE, name: "db", sync: "root" });
        }
        if !self.setup.owns_claims {
            tracked.push(Tracked { kind: CLAIM, name: "data-db-0", sync: "db" });
        }
        tracked
    }

    /// The rescue of each disk must end, except for that of the claim that Git lacks. Without this check, a `--finish`
    /// that does nothing would pass.
    fn judge_finish_beside_sync(&mut self, server: &ApiServer, lacking_claim: &str) {
        for volume in VOLUME.list(server).iter().filter(|it| it.text("spec.claimRef.name") != lacking_claim) {
            if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete" {
                self.check.violations.push(format!("NotFinished: {}", volume.name()));
            }
        }
    }
}

//! The objects have returned, but Git may still lack one of them. The user finishes, and then Argo CD prunes.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::random::Random;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{APPLICATION, CLAIM, Kind, NAMESPACE, STAGING_APPLICATION, VOLUME};
use super::setup::{Accident, Setup};
use super::user::{Ending, User};
use super::world::World;

/// The largest number of requests that one `undo --finish` sends in this test.
const FINISH_REQUESTS_MAX: usize = 36;

/// An object that an Application has applied.
#[derive(Clone, Copy)]
struct Tracked {
    kind: Kind,
    name: &'static str,
    application: &'static str,
}

/// What an Application's status says of an object.
#[derive(Clone, Copy, Debug)]
enum Entry {
    InGit,
    RequiresPruning,
    /// Argo CD has not seen the object since it has returned.
    Missing,
}

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let accident = *random.pick(&[Accident::Namespace, Accident::Application]).unwrap();
    let setup = Setup { accident, ..Setup::new(&mut random).undisturbed() };
    let mut user = User::new(seed, setup, Random::new(seed));
    user.have_accident();
    user.shell.gc(&user.rescue.clone(), None);

    let tracked = user.shell.with(|world, server| {
        world.judge_first_rescue(server);
        world.tracked()
    });
    // In turn, so that a few seeds have them all. In the last turn, Git has everything.
    let turn = seed as usize % (tracked.len() + 1);
    let lacking = tracked.get(turn).copied();
    let entry = *random.pick(&[Entry::RequiresPruning, Entry::Missing]).unwrap();
    user.shell.story += &format!("Git lacks {:?}: {entry:?}\n", lacking.map(|it| it.kind.name));
    user.shell.with(|_, server| {
        start_argo(server);
        for (index, object) in tracked.iter().enumerate() {
            object.track(server, if index == turn { entry } else { Entry::InGit });
        }
    });

    // The first attempt lacks a permission, or meets an error. Nothing disturbs the second.
    if random.below(3) == 0 {
        user.shell.with(|world, _| world.forbidden_resource = Some("applications"));
    } else {
        user.shell.failing_request = Some(random.below(FINISH_REQUESTS_MAX));
    }
    if random.below(2) == 0 {
        user.shell.story += "Another namespace has an Application of the same name.\n";
        user.shell.with(|_, server| add_namesake(server));
    }
    user.finish_unchecked();
    user.shell.with(|world, _| world.forbidden_resource = None);
    user.finish_unchecked();
    user.shell.with(|world, server| match lacking {
        Some(object) => object.prune(server, &tracked),
        None => world.judge_finish_beside_argo(server),
    });
    user.shell.with(|world, _| {
        let destroyed = world.originals.iter().filter(|original| !world.has_disk(&original.disk));
        let violations = Vec::from_iter(destroyed.map(|original| format!("Pruned: {}", original.disk)));
        world.check.violations.extend(violations);
    });
    user.end()
}

/// The Application `db` deploys the application, and `root` deploys `db`.
fn start_argo(server: &mut ApiServer) {
    NAMESPACE.create(server, "gitops", json!({}));
    APPLICATION.define(server);
    for name in ["db", "root"] {
        let policy = json!({"automated": {"prune": true, "selfHeal": true}});
        APPLICATION.create(server, name, json!({"spec": {"syncPolicy": policy}}));
    }
}

/// The marks of the objects name `db` without a namespace, so they also fit this Application, which prunes nothing.
fn add_namesake(server: &mut ApiServer) {
    NAMESPACE.create(server, "staging", json!({}));
    assert!(STAGING_APPLICATION.create(server, "db", json!({"spec": {}})));
}

impl Tracked {
    fn track(self, server: &mut ApiServer, entry: Entry) {
        let Tracked { kind, name, application } = self;
        let object = kind.get(server, name).unwrap();
        let group = gc_graph::group_of(kind.api_version);
        let id = format!("{application}:{group}/{}:{}/{name}", kind.name, object.namespace());
        kind.patch(
            server,
            name,
            &json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": id}}}),
        );

        let mut listed =
            json!({"group": group, "kind": kind.name, "namespace": object.namespace(), "name": name});
        match entry {
            Entry::InGit => {}
            Entry::RequiresPruning => listed["requiresPruning"] = true.into(),
            Entry::Missing => return,
        }
        let before = APPLICATION.get(server, application).unwrap();
        let mut resources: Vec<Value> = before.items("status.resources").to_vec();
        resources.push(listed);
        APPLICATION.set_status(server, application, &json!({ "resources": resources }));
    }

    /// A pruned Application has Argo CD's finalizer, and so takes its objects along.
    fn prune(self, server: &mut ApiServer, tracked: &[Tracked]) {
        if self.kind.name == APPLICATION.name {
            for object in tracked.iter().filter(|object| object.application == self.name) {
                object.kind.delete(server, object.name);
            }
        }
        self.kind.delete(server, self.name);
    }
}

impl World {
    fn tracked(&self) -> Vec<Tracked> {
        let mut tracked = vec![
            Tracked { kind: self.application(), name: "db", application: "db" },
            Tracked { kind: NAMESPACE, name: "shop", application: "db" },
            Tracked { kind: APPLICATION, name: "db", application: "root" },
        ];
        if !self.setup.owns_claims {
            tracked.push(Tracked { kind: CLAIM, name: "data-db-0", application: "db" });
        }
        tracked
    }

    /// If Git has everything, the rescue must end. Without this check, a `--finish` that does nothing would pass.
    fn judge_finish_beside_argo(&mut self, server: &ApiServer) {
        for volume in VOLUME.list(server) {
            if volume["spec"]["persistentVolumeReclaimPolicy"] != "Delete" {
                self.check.violations.push(format!("NotFinished: {}", volume.name()));
            }
        }
    }
}

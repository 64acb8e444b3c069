//! A namespace has the StatefulSets `db` and `queue`. The user takes only `db` back, as docs/undo.md says, and then
//! wants its rescued disks again.

use gc_api::json::{Json, text};
use gc_tests::random::Random;
use gc_tests::sim::ApiServer;
use serde_json::json;

use super::api::{CLAIM, SET};
use super::coverage::Situation;
use super::operator::claim_spec;
use super::setup::Setup;
use super::user::{Ending, User};
use super::world::World;

const QUEUE_CLAIMS: [&str; 2] = ["data-queue-0", "data-queue-1"];
const COMMANDS_MAX: usize = 6;

pub fn play(seed: u64) -> Ending {
    let mut random = Random::new(seed);
    let setup = Setup {
        is_custom: false,
        owns_claims: false,
        copies_annotations: false,
        binds_at_first_consumer: false,
        replicas: 2 + random.below(2),
        promotes: None,
        ..Setup::new(&mut random).undisturbed()
    };
    let mut user = User::new(seed, setup, random);
    user.shell.with(|_, server| install_queue(server));
    let queue_disks = user.shell.with(|world, server| world.fill_queue(server));
    user.have_accident();
    user.shell.gc(&user.rescue.clone(), None);

    let claims = String::from_iter(setup.claims().iter().map(|claim| format!(" pvc/{claim}")));
    user.shell.gc(&format!("delete statefulset/db{claims} -n shop --keep-volumes"), None);
    user.type_all(&format!("kubectl gc {} --from-snapshots", user.restore_command()), COMMANDS_MAX);
    let has_gone_back = user.shell.with(|world, server| {
        let mounted = world.mounted_disks(server);
        mounted.len() == setup.replicas && world.originals.iter().all(|it| !mounted.contains(&it.disk))
    });
    if !has_gone_back {
        user.complain("NotBack: db lacks the disks from its snapshots".into());
    }

    user.shell.with(|world, _| world.obeys_scale = true);
    let listed = user.shell.gc("undo --finish -n shop", None).unwrap();
    let offers = listed.items("findings").iter().flat_map(|finding| finding.items("commands"));
    match offers.map(text).find(|command| command.contains(" restore pv/")) {
        Some(command) => _ = user.type_all(command, COMMANDS_MAX),
        None => user.complain("NoOffer: nothing leads back to the rescued disks".into()),
    }
    user.shell.with(|world, server| {
        if world.mounted_disks(server) != Vec::from_iter(world.originals.iter().map(|it| it.disk.clone())) {
            world.check.violations.push("NotRescued: db lacks its rescued disks".into());
        }
        if SET.get(server, "queue").is_none_or(|queue| queue["spec"]["replicas"] != 2)
            || disks_of_queue(server) != queue_disks
        {
            world.check.violations.push("NeighborHarmed: queue is stopped, or lacks its disks".into());
        }
        world.check.reached.insert(Situation::WentBackBesideNeighbor);
    });
    user.end()
}

fn install_queue(server: &mut ApiServer) {
    let spec = json!({"replicas": 2, "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim_spec()}]});
    SET.create(server, "queue", json!({ "spec": spec }));
    for claim in QUEUE_CLAIMS {
        CLAIM.create(server, claim, json!({"spec": claim_spec()}));
    }
}

fn disks_of_queue(server: &ApiServer) -> Vec<String> {
    let claims = QUEUE_CLAIMS.iter().filter_map(|name| CLAIM.get(server, name));
    claims.map(|claim| claim.text("spec.volumeName").to_owned()).collect()
}

impl World {
    /// Returns its disks. Its pods would hold its claims during the accident, and these finalizers stand for them.
    fn fill_queue(&mut self, server: &mut ApiServer) -> Vec<String> {
        for claim in QUEUE_CLAIMS {
            CLAIM.set_finalizer(server, claim, "kubernetes.io/pvc-protection", true);
        }
        let disks = disks_of_queue(server);
        for disk in &disks {
            self.disks.insert(disk.clone(), ["messages".into()].into());
        }
        disks
    }
}

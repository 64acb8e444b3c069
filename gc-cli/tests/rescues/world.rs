//! What exists outside the API server, and the order in which the controllers act.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::ObjectExt;
use gc_tests::sim::{ApiServer, Method, Request};
use serde_json::json;

use super::api::{CLAIM, CLASS, CONTENT, DATABASE, SNAPSHOT};
use super::check::Check;
use super::clock;
use super::disturbance::is_search;
use super::operator::Operator;
use super::rollouts::{self, Rollouts};
use super::sameness::{self, Deleted};
use super::setup::Setup;
use super::snapshots::SOURCE_PROTECTION;
use super::sync::Sync;

/// The contents of a disk or a snapshot.
pub type Rows = BTreeSet<String>;

/// A command that reads one claim this often is waiting for it. A provisioner is no faster than that here, because
/// nothing could save a disk from it.
const READS_WHILE_WAITING: usize = 6;

/// A pod is not ready at once, so a controller that may replace such pods would do so.
const REQUESTS_UNTIL_READY: usize = 8;

const LATENCY: Duration = Duration::from_millis(50);
/// The requests of a search come one after the other here, but a real search sends dozens at once.
const SEARCH_LATENCY: Duration = Duration::from_millis(2);
/// A restore trusts its reads for a shorter time than this.
const SLOW_LATENCY: Duration = Duration::from_secs(6);

pub struct World {
    pub setup: Setup,
    /// By the name of their volume.
    pub disks: BTreeMap<String, Rows>,
    /// By the name of their content.
    pub copies: BTreeMap<String, Backup>,
    /// The names of the copies that were cut, and have died with their disks.
    pub dead_copies: BTreeSet<String>,
    pub operator: Operator,
    pub sync: Option<Sync>,
    pub check: Check,
    pub deleted: Deleted,
    /// Whether terminating pods still hold their claims.
    pub pods_linger: bool,
    /// Whether the running command may not read volumes and snapshot contents.
    pub is_tenant: bool,
    /// Whether `kubectl scale` has an effect.
    pub obeys_scale: bool,
    /// Whether somebody has turned the sync off in a way that the plugin does not know.
    pub is_paused_by_hand: bool,
    /// The user may not list this resource.
    pub forbidden_resource: Option<&'static str>,
    /// The disks that the driver is destroying, each with the number of requests until it is done.
    pub deletions_in_flight: BTreeMap<String, usize>,
    /// The volumes that an administrator has retained with kubectl.
    pub retained_by_hand: BTreeSet<String>,
    /// How often the running command has read each path.
    pub reads: BTreeMap<String, usize>,
    pub has_driver_recovered: bool,
    /// Whether a snapshot was asked for whose disk is lost. It fails at each try.
    pub has_snapshot_without_disk: bool,
    /// While the next command waits, a manifest replaces this content, which gets the policy Delete again.
    pub reapplied_content: Option<String>,
    /// The read of each PVC with this number is slow, in each command.
    pub slow_read: Option<usize>,
    /// The disk of each replica before the accident.
    pub originals: Vec<Backup>,
    /// The rows with which each disk was provisioned.
    pub first_rows: BTreeMap<String, Rows>,
    /// The UID of the application before the accident.
    first_application: String,
    settled_at: u64,
    /// After how many more requests of the running command new pods get ready.
    pub requests_until_ready: usize,
}

/// The rows that a disk had at some moment, such as a snapshot in the storage system.
pub struct Backup {
    pub disk: String,
    pub rows: Rows,
}

impl World {
    /// The application runs. Only its last replica has the newest rows.
    pub fn new(setup: Setup, server: &mut ApiServer) -> World {
        let mut world = World {
            setup,
            disks: BTreeMap::new(),
            copies: BTreeMap::new(),
            dead_copies: BTreeSet::new(),
            operator: Operator::default(),
            sync: None,
            check: Check::default(),
            deleted: Deleted::default(),
            pods_linger: false,
            is_tenant: false,
            obeys_scale: false,
            is_paused_by_hand: false,
            forbidden_resource: None,
            deletions_in_flight: BTreeMap::new(),
            retained_by_hand: BTreeSet::new(),
            reads: BTreeMap::new(),
            has_driver_recovered: false,
            has_snapshot_without_disk: false,
            reapplied_content: None,
            slow_read: None,
            originals: Vec::new(),
            first_rows: BTreeMap::new(),
            first_application: String::new(),
            settled_at: 0,
            requests_until_ready: 0,
        };
        for kind in [DATABASE, SNAPSHOT, CONTENT, CLASS] {
            kind.define(server);
        }
        world.create_snapshot_classes(server);
        world.install(server);
        world.settle(server);
        if let Some(rollouts) = setup.rollouts {
            sameness::install_secret(server);
            Rollouts::install(server);
            world.settle(server);
            rollouts.begin(server, setup.replicas);
            world.settle(server);
        }
        world.deleted = Deleted::new(server);
        world.first_application = world.application().get(server, "db").unwrap().uid().into();
        let mounted = world.mounted_disks(server);
        assert_eq!(mounted.len(), setup.replicas);
        for disk in &mounted {
            world.disks.insert(disk.clone(), ["old rows".into()].into());
        }
        world
            .disks
            .insert(mounted[setup.replicas - 1].clone(), ["old rows".into(), "newest rows".into()].into());
        world.originals =
            mounted.into_iter().map(|disk| Backup { rows: world.disks[&disk].clone(), disk }).collect();
        // A backup is under way.
        CLAIM.set_finalizer(server, "data-db-0", SOURCE_PROTECTION, true);
        world
    }

    pub fn before_request(&mut self, server: &mut ApiServer, request: &Request) {
        self.read_screen(server);
        self.judge_request(server, request);
        self.run_driver(server);
        let path = request.path();
        let mut is_due = self.settled_at != server.resource_version();
        is_due |= self.requests_until_ready == 1;
        self.requests_until_ready = self.requests_until_ready.saturating_sub(1);
        if request.method != Method::Get && (path.contains("/statefulsets") || path.contains("/daemonsets")) {
            self.requests_until_ready = REQUESTS_UNTIL_READY;
        }
        if request.method == Method::Get {
            let reads = self.reads.entry(path.into()).or_default();
            *reads += 1;
            if path.contains("/persistentvolumeclaims/") && *reads == READS_WHILE_WAITING {
                self.pods_linger = false;
                is_due = true;
            }
            let has_begun_to_wait =
                path.contains("/persistentvolumeclaims/") && *reads == READS_WHILE_WAITING - 2;
            if let Some(name) = self.reapplied_content.take_if(|_| has_begun_to_wait) {
                let replaced =
                    json!({"metadata": {"annotations": null}, "spec": {"deletionPolicy": "Delete"}});
                CONTENT.patch(server, &name, &replaced);
            }
            is_due |= path.contains("/volumesnapshots/");
        }
        if is_due {
            self.settle(server);
        }
    }

    /// How long the API server takes for a request. Call it after [`World::before_request`].
    pub fn latency_of(&self, request: &Request) -> Duration {
        let path = request.path();
        let is_claim_read = request.method == Method::Get && path.contains("/persistentvolumeclaims/");
        if is_claim_read && self.reads.get(path).copied() == self.slow_read {
            SLOW_LATENCY
        } else if is_search(request) {
            SEARCH_LATENCY
        } else {
            LATENCY
        }
    }

    pub fn read_screen(&mut self, server: &ApiServer) {
        while let Some((line, _)) = self.check.warnings[self.check.read_bytes..].split_once('\n') {
            let line = line.to_owned();
            self.check.read_bytes += line.len() + 1;
            self.read_warning(server, &line);
        }
    }

    /// Runs all controllers until none writes.
    pub fn settle(&mut self, server: &mut ApiServer) {
        loop {
            self.settled_at = server.resource_version();
            server.settle(clock::now(server));
            self.run_sync(server);
            if self.setup.rollouts.is_some() {
                rollouts::run_controllers(server);
                if self.requests_until_ready == 0 {
                    rollouts::run_kubelet(server);
                }
                sameness::rotate_secret(server);
            }
            self.deleted.update(server);
            self.run_operator(server);
            self.note_planned_end(server);
            self.run_storage(server);
            self.run_snapshots(server);
            if self.settled_at == server.resource_version() {
                return;
            }
        }
    }

    pub fn is_untouched(&self, server: &ApiServer) -> bool {
        self.application().get(server, "db").is_some_and(|it| it.uid() == self.first_application)
    }

    /// The rows that have a copy.
    pub fn rows(&self) -> Rows {
        self.disks.values().chain(self.copies.values().map(|copy| &copy.rows)).flatten().cloned().collect()
    }

    /// Whether the disk exists, and no call is under way that destroys it.
    pub fn has_disk(&self, name: &str) -> bool {
        self.disks.contains_key(name) && !self.deletions_in_flight.contains_key(name)
    }
}

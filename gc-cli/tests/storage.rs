//! A simulated cluster with the controllers of claims and volumes, which knows the disks that they have destroyed.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Mutex;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use gc_threads::Scheduler;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::delete::run_beside;
use crate::world::{apply, run, start};

pub const CLAIMS: &str = "persistentvolumeclaims";
pub const VOLUMES: &str = "persistentvolumes";

pub struct Site {
    pub front: Front,
    directory: TempDir,
    destroyed: Mutex<Vec<String>>,
}

/// Hands each pause of a command to the controllers, and waits until they have acted.
struct Stepper {
    now: Cell<Duration>,
    pause: Sender<Sender<()>>,
}

impl Scheduler for Stepper {
    fn now(&self) -> Duration {
        self.now.get()
    }

    fn sleep(&self, duration: Duration) {
        let (resume, resumed) = mpsc::channel();
        self.pause.send(resume).unwrap();
        resumed.recv().unwrap();
        self.now.set(self.now.get() + duration);
    }

    fn choose(&self, count: usize) -> usize {
        count - 1
    }
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn is_terminating(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}

/// The path of an object of the core group.
pub fn path(resource: &str, object: &Value) -> String {
    let place =
        object["metadata"]["namespace"].as_str().map(|it| format!("namespaces/{it}/")).unwrap_or_default();
    format!("/api/v1/{place}{resource}/{}", text(&object["metadata"]["name"]))
}

pub fn patch(server: &mut ApiServer, path: &str, patch: &Value) {
    server.handle(Timestamp::now(), &Request::merge_patch(path, patch).from_agent("world"));
}

pub fn delete(server: &mut ApiServer, path: &str) {
    let request = Request::new(Method::Delete, path).json(&json!({"gracePeriodSeconds": 0}));
    server.handle(Timestamp::now(), &request.from_agent("world"));
}

pub fn finalize(server: &mut ApiServer, path: &str) {
    patch(server, path, &json!({"metadata": {"finalizers": null}}));
}

impl Site {
    /// Besides those of [`crate::world`], there is the line `disk NAMESPACE/CLAIM POLICY`. The volume is `disk-CLAIM`.
    pub fn new(world: &str) -> Site {
        let site = Site {
            front: start("ns/shop").0,
            directory: TempDir::new().unwrap(),
            destroyed: Mutex::default(),
        };
        site.apply(world);
        site
    }

    pub fn apply(&self, world: &str) {
        self.front.with(|server| {
            for line in world.lines().map(str::trim).filter(|line| !line.is_empty()) {
                let lines = match line.split([' ', '/']).collect::<Vec<_>>()[..] {
                    ["disk", namespace, claim, policy] => {
                        let body = json!({"metadata": {"name": claim}, "spec": {"volumeName": format!("disk-{claim}")}});
                        format!("post /api/v1/namespaces/{namespace}/{CLAIMS} {body}\nvolume pv/disk-{claim} {namespace}/{claim} {policy}")
                    }
                    _ => line.into(),
                };
                lines.lines().for_each(|line| apply(server, Timestamp::now(), line));
                self.reconcile(server);
            }
        });
    }

    pub fn write(&self, name: &str, content: &Value) {
        std::fs::write(self.directory.path().join(name), content.to_string()).unwrap();
    }

    /// Runs `kubectl gc` beside the controllers. `DIR` stands for a directory of this site.
    pub fn run(&self, args: &str) -> String {
        self.run_beside(args, |_| ())
    }

    pub fn run_beside(&self, args: &str, operator: impl Fn(&mut ApiServer) + Sync) -> String {
        let directory = self.directory.path().display().to_string();
        let round = |server: &mut ApiServer| {
            operator(server);
            self.reconcile(server);
        };
        let output = run_beside(&self.front, &args.replace("DIR", &directory), None, round);
        self.front.with(round);
        // The order of parallel writes differs from run to run.
        output[..output.find("exit status").unwrap() + "exit status 0\n".len()].replace(&directory, "DIR")
    }

    /// Like [`Site::run_beside`], for a command with a short timeout. Its time passes only in its pauses, and the
    /// controllers act once in each, so a busy machine changes nothing. It is too slow for a search of `undo`.
    pub fn run_in_steps(&self, args: &str, operator: impl Fn(&mut ApiServer)) -> String {
        let directory = self.directory.path().display().to_string();
        let args = args.replace("DIR", &directory);
        let (pause, pauses) = mpsc::channel();
        let output = thread::scope(|scope| {
            let command = scope.spawn(|| {
                let scheduler = Stepper { now: Cell::new(gc_threads::unix_time()), pause };
                gc_threads::simulate(Rc::new(scheduler), || run(&self.front, &args).0)
            });
            for resume in pauses {
                self.front.with(|server| {
                    operator(server);
                    self.reconcile(server);
                });
                resume.send(()).unwrap();
            }
            command.join().unwrap()
        });
        output.replace(&directory, "DIR")
    }

    /// The policy and the phase of each volume, and the disks that were destroyed.
    pub fn volumes(&self) -> String {
        let volumes = self.front.with(|server| server.objects(VOLUMES));
        let fields = ["/metadata/name", "/spec/persistentVolumeReclaimPolicy", "/status/phase"];
        let states =
            volumes.iter().map(|volume| fields.map(|field| text(volume.pointer(field).unwrap())).join(" "));
        let destroyed = self.destroyed.lock().unwrap();
        Vec::from_iter(states.chain(destroyed.iter().map(|name| format!("{name} DESTROYED")))).join(", ")
    }

    pub fn reconcile(&self, server: &mut ApiServer) {
        for pod in server.objects("pods") {
            let owner = pod["metadata"]["ownerReferences"][0]["name"].as_str();
            let is_gone = |name| {
                ["statefulsets.apps", "widgets.example.com"]
                    .iter()
                    .all(|kind| server.object(kind, "shop", name).is_none())
            };
            if is_terminating(&pod) || owner.is_some_and(is_gone) {
                delete(server, &path("pods", &pod));
            }
        }
        let pods = server.objects("pods");
        for claim in server.objects(CLAIMS).iter().filter(|claim| is_terminating(claim)) {
            if pods.iter().all(|pod| {
                pod["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"] != claim["metadata"]["name"]
            }) {
                finalize(server, &path(CLAIMS, claim));
            }
        }
        server.objects(VOLUMES).iter().for_each(|volume| self.reconcile_volume(server, volume));
    }

    fn reconcile_volume(&self, server: &mut ApiServer, volume: &Value) {
        let (reference, at) = (&volume["spec"]["claimRef"], path(VOLUMES, volume));
        let claim = server.object(CLAIMS, text(&reference["namespace"]), text(&reference["name"]));
        // A claim that has another volume keeps it.
        let claim = claim.filter(|claim| {
            let used = &claim["spec"]["volumeName"];
            reference["uid"].is_string() || used.is_null() || *used == volume["metadata"]["name"]
        });
        let phase = match claim {
            Some(claim) if reference["uid"].is_null() => {
                patch(server, &at, &json!({"spec": {"claimRef": {"uid": claim["metadata"]["uid"]}}}));
                patch(
                    server,
                    &path(CLAIMS, &claim),
                    &json!({"spec": {"volumeName": volume["metadata"]["name"]}}),
                );
                "Bound"
            }
            Some(claim) if claim["metadata"]["uid"] == reference["uid"] => "Bound",
            None if reference["uid"].is_null() => "Available",
            _ => "Released",
        };
        if volume["status"]["phase"] != phase {
            patch(server, &format!("{at}/status"), &json!({"status": {"phase": phase}}));
        }
        let is_destroyed = phase == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] != "Retain";
        self.destroyed.lock().unwrap().extend(is_destroyed.then(|| text(&volume["metadata"]["name"]).into()));
        if is_destroyed || phase != "Bound" && is_terminating(volume) {
            delete(server, &at);
            finalize(server, &at);
        }
    }
}

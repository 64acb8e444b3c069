//! `cargo xtask bench-delete --commands`: the time, requests and bytes of the plugin's commands, each beside the closest
//! command of kubectl. "Far" is a link with a round trip of 60 ms and 50 Mbit/s.

mod applications;
mod many;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::bench::load::{CONNECTIONS, Loader};
use crate::bench::slow_link::{self, Traffic};
use crate::bench::undo::{DEFINITIONS, custom_kind};
use crate::bench::undo_secret::{AUDIT, count_requests};
use crate::support::dirs::RunDir;
use crate::support::failure::{Result, ensure};
use crate::support::poll::{Poll, eventually};
use crate::support::process::Process;
use crate::support::rig::{Binaries, Extras, Program, Rig, start_controllers};
use crate::support::threads::in_parallel;
use crate::support::workloads::pod_body;
use crate::support::{interrupt, kinds, kubeconfig};

/// A command that takes longer is ended, so that the whole table takes a few minutes.
const TIME_MAX: Duration = Duration::from_secs(60);
const FINALIZER: &str = "example.com/hold";
/// With 100 of them, a namespace has 20 MB. The text is valid base64.
const LARGE_SECRET_CHARACTERS: usize = 200_000;

#[derive(Clone, Copy)]
enum Link {
    Near,
    Far,
}

/// One row of the table. The commands are split at spaces.
struct Row<'a> {
    name: &'a str,
    link: Link,
    plugin: &'a str,
    /// A part of the plugin's right output.
    expected: &'a str,
    kubectl: &'a str,
}

#[derive(Default)]
struct Cost {
    first_output: Option<Duration>,
    time: Duration,
    cpu: Duration,
    peak_bytes: u64,
    requests: usize,
    bytes: usize,
    output: String,
}

struct Bench<'a> {
    rig: &'a Rig,
    loader: Loader,
    dir: &'a RunDir,
    cli: PathBuf,
    kubectl: PathBuf,
    traffic: Arc<Traffic>,
    near: PathBuf,
    far: PathBuf,
}

/// Prints the table. Fails if an answer is wrong.
pub fn run(binaries: Binaries, cli: &Path, dir: &RunDir) -> Result<bool> {
    println!(
        "| Case | First output | Time | CPU | Memory | Requests | Bytes | kubectl: time | Requests | Bytes |"
    );
    println!("|---|---|---|---|---|---|---|---|---|---|");
    without_collector(binaries.clone(), cli, dir)?;
    applications::run(binaries, cli, dir)?;
    Ok(true)
}

/// A garbage collector would delete the objects of some of these rows.
fn without_collector(binaries: Binaries, cli: &Path, dir: &RunDir) -> Result<()> {
    let rig = Rig::start_with(binaries, Extras { audit_policy: Some(AUDIT), ..Extras::default() })?;
    let _controllers = start_controllers(&rig, "namespace,serviceaccount", dir.path())?;
    let bench = Bench::new(&rig, cli, dir)?;
    bench.questions()?;
    bench.changes()?;
    bench.large_secrets()?;
    // These come last, because they leave many objects behind.
    for count in [100, 1_000] {
        bench.stuck_objects(count)?;
        bench.chain(count)?;
        bench.waiting_chain(count)?;
        bench.shared_dependent(count)?;
    }
    bench.large_dependents()?;
    bench.stuck_namespaces()?;
    bench.neighbors(0..50)?;
    bench.neighbors(50..500)?;
    bench.definitions()
}

impl<'a> Bench<'a> {
    fn new(rig: &'a Rig, cli: &Path, dir: &'a RunDir) -> Result<Bench<'a>> {
        let bench = Bench {
            rig,
            loader: Loader::new(&rig.admin_kubeconfig())?,
            dir,
            cli: std::path::absolute(cli).unwrap_or_else(|_| cli.into()),
            kubectl: rig.binaries().path(Program::Kubectl),
            traffic: Arc::default(),
            near: dir.file("near.kubeconfig"),
            far: dir.file("far.kubeconfig"),
        };
        for (file, bits_per_second, round_trip_ms) in [(&bench.near, 1e12, 0), (&bench.far, 5e7, 60)] {
            let round_trip = Duration::from_millis(round_trip_ms);
            let link =
                slow_link::start_counting(rig.address(), bits_per_second, round_trip, bench.traffic.clone())?;
            kubeconfig::redirect(&rig.admin_kubeconfig(), file, link)?;
        }
        bench.warm_kubectl()?;
        Ok(bench)
    }

    fn questions(&self) -> Result<()> {
        let (api, maps) = (self.rig.api(), kinds::config_map());
        api.create_namespace("shop")?;
        api.create(&kinds::deployment().path("shop", ""), &deployment("web"))?;
        self.compare(&Row {
            name: "`why`, a healthy Deployment of today, far",
            link: Link::Far,
            plugin: "why deploy/web -n shop",
            expected: "is not being deleted",
            kubectl: "describe deploy/web -n shop",
        })?;

        let owners = in_parallel(CONNECTIONS, 100, |number| {
            let owner = api.create_bare(&maps, "shop", &json!({"name": format!("owner-{number}")}))?;
            Ok(kinds::reference_to(&maps, &owner, false))
        })?;
        api.create_bare(&maps, "shop", &json!({"name": "shared", "ownerReferences": owners}))?;
        self.compare(&Row {
            name: "`why`, an object with 100 owners, far",
            link: Link::Far,
            plugin: "why cm/shared -n shop",
            expected: "configmap/owner-0",
            kubectl: "get cm -n shop -o json",
        })?;

        let account = kinds::service_account().path("shop", "default");
        eventually("the service account exists", TIME_MAX, || {
            Ok(api.get(&account)?.map_or_else(|| Poll::NotYet("missing".into()), |_| Poll::Done(())))
        })?;
        let gone = kinds::owner_reference(
            &kinds::replica_set(),
            "gone",
            "11111111-1111-1111-1111-111111111111",
            false,
        );
        self.create_each(&kinds::pod(), "shop", 100, |number| {
            let mut pod = pod_body("", &Value::Null);
            pod["metadata"] = json!({"name": format!("pod-{number}"), "ownerReferences": [gone]});
            pod
        })?;
        self.compare(&Row {
            name: "`why pods --all`, 100 pods whose owner is gone, far",
            link: Link::Far,
            plugin: "why pods --all -n shop",
            expected: "99 more",
            kubectl: "get pods -n shop -o json",
        })?;

        api.delete(&maps.path("shop", "shared"), Propagation::Background)?;
        self.compare(&Row {
            name: "Completion after `undo`, far",
            link: Link::Far,
            plugin: "__complete undo -n shop cm/",
            expected: "cm/shared",
            kubectl: "__complete get -n shop cm/",
        })
    }

    fn changes(&self) -> Result<()> {
        let (api, maps) = (self.rig.api(), kinds::config_map());
        let mut owners = Vec::new();
        for namespace in ["plugin", "kubectl"] {
            api.create_namespace(namespace)?;
            let owner = api.create_bare(&maps, namespace, &json!({"name": "owner"}))?;
            owners = vec![kinds::reference_to(&maps, &owner, false)];
            self.create_each(
                &maps,
                namespace,
                50,
                |number| json!({"metadata": {"name": format!("part-{number}"), "labels": {"app": "web"}}}),
            )?;
        }
        let names = Vec::from_iter((0..50).map(|number| format!("part-{number}"))).join(" ");
        for (command, references) in [("adopt", json!(owners)), ("release", Value::Null)] {
            let patch = json!({"metadata": {"ownerReferences": references}});
            self.compare(&Row {
                name: &format!("`{command} --owner`, 50 objects, far"),
                link: Link::Far,
                plugin: &format!("{command} cm -l app=web -n plugin --owner cm/owner --yes"),
                expected: "configmap/part-9 was changed",
                kubectl: &format!("patch cm {names} -n kubectl --type=merge -p {patch}"),
            })?;
        }
        Ok(())
    }

    fn large_secrets(&self) -> Result<()> {
        let (api, secrets) = (self.rig.api(), kinds::secret());
        let large = |number: usize| {
            let metadata = json!({"name": format!("large-{number}")});
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"key": noise(number)}})
        };
        api.create_namespace("vault")?;
        self.create_each(&secrets, "vault", 100, large)?;
        for (namespace, label) in [("vault", "plugin"), ("kubectl", "kubectl")] {
            self.create_each(
                &secrets,
                namespace,
                20,
                |number| json!({"metadata": {"name": format!("small-{number}"), "labels": {"app": label}}}),
            )?;
        }
        self.compare(&Row {
            name: "`delete`, 20 small Secrets beside 100 large ones, far",
            link: Link::Far,
            plugin: "delete secrets -l app=plugin -n vault --yes --save=.",
            expected: "20 objects",
            kubectl: "delete secrets -l app=kubectl -n kubectl",
        })?;

        let namespace = kinds::namespace().path("", "vault");
        api.delete(&namespace, Propagation::Background)?;
        eventually("the namespace is gone", TIME_MAX, || api.is_gone(&namespace))?;
        self.write_list("secrets.json", &(0..100).map(large).collect())?;
        self.compare(&Row {
            name: "`undo`, a namespace of 20 MB, far",
            link: Link::Far,
            plugin: "undo namespace/vault --yes --save=.",
            expected: "Created 10",
            kubectl: "create -f secrets.json -n kubectl",
        })
    }

    fn stuck_objects(&self, count: usize) -> Result<()> {
        let (namespace, maps) = (format!("stuck-{count}"), kinds::config_map());
        self.rig.api().create_namespace(&namespace)?;
        self.create_each(&maps, &namespace, count, |number| held(&format!("held-{number}")))?;
        self.loader
            .delete_at(count, Propagation::Background, |it| maps.path(&namespace, &format!("held-{it}")))?;
        self.compare(&Row {
            name: &format!("`why cm --all`, {count} stuck objects"),
            link: Link::Near,
            plugin: &format!("why cm --all -n {namespace}"),
            expected: FINALIZER,
            kubectl: &format!("get cm -n {namespace} -o json"),
        })?;
        self.compare(&Row {
            name: &format!("`wait --all`, {count} objects, for 5 s"),
            link: Link::Near,
            plugin: &format!("wait cm --all -n {namespace} --timeout=5s"),
            expected: "timed out",
            kubectl: &format!("wait --for=delete cm --all -n {namespace} --timeout=5s"),
        })
    }

    /// Each object is the owner of the next.
    fn chain(&self, count: usize) -> Result<()> {
        let link = |number: usize| {
            let owner = |it| {
                kinds::owner_reference(
                    &kinds::config_map(),
                    &format!("link-{it}"),
                    &format!("old-{it}"),
                    false,
                )
            };
            let owners = Vec::from_iter(number.checked_sub(1).map(owner));
            let metadata = json!({"name": format!("link-{number}"), "uid": format!("old-{number}"), "ownerReferences": owners});
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
        };
        self.write_list("chain.json", &(0..count).map(link).collect())?;
        self.rig.api().create_namespace(&format!("chain-{count}"))?;
        self.rig.api().create_namespace(&format!("copy-{count}"))?;
        self.compare(&Row {
            name: &format!("`restore`, a chain of {count} objects"),
            link: Link::Near,
            plugin: &format!("restore -f chain.json -n chain-{count} --yes"),
            expected: "Created 10",
            kubectl: &format!("create -f chain.json -n copy-{count}"),
        })
    }

    /// Adds namespaces that each have three Deployments and an object with a finalizer.
    fn neighbors(&self, numbers: std::ops::Range<usize>) -> Result<()> {
        let api = self.rig.api();
        in_parallel(CONNECTIONS, numbers.len(), |index| {
            let namespace = format!("team-{}", numbers.start + index);
            api.create_namespace(&namespace)?;
            for name in ["web", "api", "worker"] {
                api.create(&kinds::deployment().path(&namespace, ""), &deployment(name))?;
            }
            api.create(&kinds::config_map().path(&namespace, ""), &held("held")).map(drop)
        })?;
        self.compare(&Row {
            name: &format!("`preview delete deploy/web`, beside {} namespaces", numbers.end),
            link: Link::Near,
            plugin: "preview delete deploy/web -n shop",
            expected: "DELETED",
            kubectl: "get deployments,configmaps -A -o name",
        })
    }

    fn definitions(&self) -> Result<()> {
        self.loader.define(DEFINITIONS, custom_kind)?;
        (0..DEFINITIONS).try_for_each(|number| self.rig.api().wait_until_served(&custom_kind(number)))?;
        self.compare(&Row {
            name: "`why`, a stuck object beside 300 definitions, far",
            link: Link::Far,
            plugin: "why cm/held-0 -n stuck-100",
            expected: FINALIZER,
            kubectl: "describe cm/held-0 -n stuck-100",
        })
    }

    /// kubectl keeps the result of discovery on disk, so a user seldom waits for that.
    fn warm_kubectl(&self) -> Result<()> {
        [Link::Near, Link::Far]
            .into_iter()
            .try_for_each(|link| self.measure(&self.kubectl, link, "get cm").map(drop))
    }

    fn create_each(
        &self,
        resource: &ApiResource,
        namespace: &str,
        count: usize,
        object: impl Fn(usize) -> Value + Sync,
    ) -> Result<()> {
        let collection = resource.path(namespace, "");
        in_parallel(CONNECTIONS, count, |number| self.loader.create(&collection, &object(number).to_string()))
            .map(drop)
    }

    fn write_list(&self, file: &str, items: &Value) -> Result<()> {
        self.dir
            .write(file, &json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string())
            .map(drop)
    }

    fn compare(&self, row: &Row<'_>) -> Result<()> {
        self.compare_with(&self.kubectl, row)
    }

    /// `peer` runs in place of kubectl.
    fn compare_with(&self, peer: &Path, row: &Row<'_>) -> Result<()> {
        let ours = self.measure(&self.cli, row.link, row.plugin)?;
        ensure(TIME_MAX <= ours.time || ours.output.contains(row.expected), || {
            format!("{}: expected {:?}\n{}", row.plugin, row.expected, ours.output)
        })?;
        let theirs = self.measure(peer, row.link, row.kubectl)?;
        let is_refused = theirs.output.lines().any(|it| it.starts_with("error") || it.starts_with("Error"));
        ensure(!is_refused || theirs.output.contains("timed out"), || {
            format!("kubectl {}: {}", row.kubectl, theirs.output)
        })?;
        println!(
            "| {} | {} | {} | {} | {} | {} | {} | {} | {} | {} |",
            row.name,
            seconds(ours.first_output.unwrap_or(ours.time)),
            seconds(ours.time),
            seconds(ours.cpu),
            size(ours.peak_bytes as f64),
            ours.requests,
            size(ours.bytes as f64),
            seconds(theirs.time),
            theirs.requests,
            size(theirs.bytes as f64),
        );
        Ok(())
    }

    fn measure(&self, program: &Path, link: Link, arguments: &str) -> Result<Cost> {
        let mut command = Command::new(program);
        command.args(arguments.split(' ')).current_dir(self.dir.path()).env("HOME", self.dir.path());
        command.env("KUBECONFIG", if matches!(link, Link::Far) { &self.far } else { &self.near });
        // The plugin runs kubectl for `-k`.
        let inherited = env::var_os("PATH").unwrap_or_default();
        let directories =
            self.kubectl.parent().map(Path::to_owned).into_iter().chain(env::split_paths(&inherited));
        command.env("PATH", env::join_paths(directories).unwrap_or_default());
        let log = self.dir.write("command.log", "")?;
        let earlier_requests = count_requests(self.rig)?;
        let earlier_bytes = self.traffic.bytes.load(Ordering::Relaxed);

        let mut cost = Cost::default();
        let start = Instant::now();
        let mut process = Process::start(arguments, command, &log)?;
        while start.elapsed() < TIME_MAX {
            // The kernel forgets these when the process ends.
            cost.cpu = process.cpu().unwrap_or(cost.cpu);
            cost.peak_bytes = process.peak_bytes().unwrap_or(cost.peak_bytes);
            if cost.first_output.is_none() && log.metadata().is_ok_and(|file| 0 < file.len()) {
                cost.first_output = Some(start.elapsed());
            }
            if let Poll::Done(_) = process.poll()? {
                break;
            }
            interrupt::sleep(Duration::from_millis(5))?;
        }
        cost.time = start.elapsed();
        process.kill();

        cost.requests = count_requests(self.rig)? - earlier_requests;
        cost.bytes = self.traffic.bytes.load(Ordering::Relaxed) - earlier_bytes;
        cost.output = process.whole_log();
        Ok(cost)
    }
}

fn deployment(name: &str) -> Value {
    let labels = json!({"app": name});
    let pod = json!({"containers": [{"name": "main", "image": format!("example.com/{name}")}]});
    let template = json!({"metadata": {"labels": labels}, "spec": pod});
    json!({"metadata": {"name": name}, "spec": {"selector": {"matchLabels": labels}, "template": template}})
}

fn held(name: &str) -> Value {
    json!({"metadata": {"name": name, "finalizers": [FINALIZER]}})
}

/// The data of a large Secret, which gzip shrinks as little as a key or an archive.
fn noise(seed: usize) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let next = |state: &u64| Some(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1));
    let states = std::iter::successors(Some(seed as u64), next);
    states.take(LARGE_SECRET_CHARACTERS).map(|state| char::from(DIGITS[(state >> 58) as usize])).collect()
}

fn seconds(time: Duration) -> String {
    format!("{}{:.2} s", if TIME_MAX <= time { "over " } else { "" }, time.as_secs_f64())
}

fn size(bytes: f64) -> String {
    if bytes < 1e6 { format!("{:.0} KB", bytes / 1e3) } else { format!("{:.1} MB", bytes / 1e6) }
}

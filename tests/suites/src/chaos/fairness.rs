//! Checks how much a hostile tenant, or a kind whose requests fail, slows down garbage collection for everybody else
//! (F1 to F3).
//!
//! During the attack, each scenario deletes owners in another namespace, and measures how long it takes until their
//! dependents are deleted. The output calls this time *others' cascade*. `gc-core/crates/gc-fair/FAIRNESS.md` has the figures.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use crate::chaos::scenario_run::{Figures, Setup};
use crate::support::api::Api;
use crate::support::collector::{Collector, sum_of_samples};
use crate::support::failure::{Failure, Result, ensure};
use crate::support::interrupt::sleep;
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::net;
use crate::support::poll::{Poll, eventually, eventually_to};
use crate::support::proxy::{Mode, Proxy};
use crate::support::rig::DAEMON_USER;
use crate::support::threads::{self, in_parallel};

/// The limit for the median duration of a cascade in the namespace that is not attacked.
const CASCADE_MAX: Duration = Duration::from_secs(1);
/// The limit for the slowest cascade. It is higher than the limit for the median, because the attacker, the servers and
/// gc-daemon share two cores.
const LONGEST_CASCADE_MAX: Duration = Duration::from_secs(3);
/// How many bytes of resident memory an attack may add to gc-daemon.
const MEMORY_GROWTH_MAX: u64 = 64 << 20;
/// How many cascades `Attack::measure` runs per call.
const SAMPLES: usize = 9;
/// The timeout for one cascade in the namespace that is not attacked, and for an attack to take effect.
const DEADLINE: Duration = Duration::from_secs(60);
/// How many threads the attacker uses.
pub(super) const ATTACKERS: usize = 8;
/// The delay that the proxy adds to each request in some scenarios. It is typical between nearby cloud regions.
const LATENCY: Duration = Duration::from_millis(10);
/// The namespace that is not attacked.
const OTHERS: &str = "fair-others";

/// Sixty objects have owners of a kind whose conversion webhook accepts connections but never responds.
pub fn hanging_kind(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 60;
    let (_listener, address) = net::listen()?;
    let mut attack = Attack::start(setup, "fair-hanging", false)?;
    let gadgets = kinds::namespaced("fair-hanging.example", "v1", "gadgets", "Gadget");
    attack.api.define(&gadgets, &kinds::simple_definition(&gadgets))?;
    for i in 0..OBJECTS {
        attack.api.create_bare(&gadgets, attack.namespace, &json!({ "name": format!("gadget-{i}") }))?;
    }
    let definition = kinds::definition_path(&gadgets);
    let webhook = kinds::conversion_webhook(&format!("https://{address}/convert"));
    attack.api.merge_patch(&definition, &webhook)?;
    let converted = ApiResource { version: "v2".into(), ..gadgets.clone() };
    for i in 0..OBJECTS {
        let owner = reference(&converted, &format!("gadget-{i}"), i);
        attack.create(&format!("dependent-{i}"), &[owner])?;
    }
    attack.wait_for_metric("workqueue_unfinished_work_seconds", "attempt_to_delete", 5.0)?;
    attack.measure()?;
    let figures = attack.finish()?;
    setup.api.merge_patch(&definition, &json!({ "spec": { "conversion": null } }))?;
    setup.api.delete(&definition, Propagation::Background)?;
    Ok(figures)
}

/// A hundred objects have Secrets as owners, and the API server responds with 429 whenever gc-daemon reads a Secret.
pub fn busy_kind(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 100;
    let mut attack = Attack::start(setup, "fair-busy", false)?;
    let flow_control = |resource: &str| format!("/apis/flowcontrol.apiserver.k8s.io/v1/{resource}");
    let levels = flow_control("prioritylevelconfigurations");
    let limited = json!({ "nominalConcurrencyShares": 0, "limitResponse": { "type": "Reject" } });
    let spec = json!({ "type": "Limited", "limited": limited });
    attack.api.create(&levels, &json!({ "metadata": { "name": "fair-busy" }, "spec": spec }))?;
    let schemas = flow_control("flowschemas");
    let rule = json!({
        "subjects": [{ "kind": "User", "user": { "name": DAEMON_USER } }],
        "resourceRules": [{ "verbs": ["get"], "apiGroups": [""], "resources": ["secrets"], "namespaces": ["*"] }],
    });
    let level = json!({ "name": "fair-busy" });
    let spec = json!({ "priorityLevelConfiguration": level, "matchingPrecedence": 10, "rules": [rule] });
    attack.api.create(&schemas, &json!({ "metadata": { "name": "fair-busy" }, "spec": spec }))?;
    eventually("the server applies the FlowSchema", DEADLINE, || {
        let schema = attack.api.get(&format!("{schemas}/fair-busy"))?.unwrap_or_default();
        let mut conditions = schema["status"]["conditions"].elements();
        let is_applied = conditions.any(|c| c["type"] == "Dangling" && c["status"] == "False");
        Ok(if is_applied { Poll::Done(()) } else { Poll::NotYet(schema["status"].to_string()) })
    })?;
    let secrets = kinds::secret();
    for i in 0..OBJECTS {
        attack.create(&format!("dependent-{i}"), &[reference(&secrets, &format!("nobody-{i}"), i)])?;
    }
    attack.wait_for_metric("gc_requests_total", "code=\"429\"", 1.0)?;
    attack.measure()?;
    for path in [schemas, levels] {
        attack.api.delete(&format!("{path}/fair-busy"), Propagation::Background)?;
    }
    attack.wait_until_collected()?;
    attack.finish()
}

/// The attacker creates an object that takes the API server seconds of CPU time to read. A ConfigMap has 900 owner
/// references to that object. Each reference has a different wrong UID, so each causes a separate read.
pub fn slow_reads(setup: &mut Setup<'_>) -> Result<Figures> {
    const UIDS: usize = 900;
    // Allows one read of the slow object, plus the reads for the cascades and the API server's own reads.
    const READS_IN_FLIGHT_MAX: f64 = 6.0;
    let mut attack = Attack::start(setup, "fair-slow", false)?;
    let gadgets = kinds::namespaced("fair-slow.example", "v1", "gadgets", "Gadget");
    attack.api.define(&gadgets, &kinds::simple_definition(&gadgets))?;
    // The API server is slow to read this object, because Go parses subnormal floats such as 5e-324 very slowly.
    let gadget = json!({
        "apiVersion": gadgets.api_version(),
        "kind": gadgets.kind,
        "metadata": { "name": "slow", "managedFields": [{}] },
        "spec": { "numbers": vec![5e-324; 100_000] },
    });
    attack.api.create(&gadgets.path(attack.namespace, ""), &gadget)?;
    let owners: Vec<Value> = (0..UIDS).map(|i| reference(&gadgets, "slow", i)).collect();
    let reads = attack.reads()?;
    attack.create("dependent", &owners)?;
    attack.wait_for_metric("gc_requests_total", "verb=\"GET\"", reads + 1.0)?;
    let (start, mut reads_in_flight) = (Instant::now(), Vec::new());
    while start.elapsed() < Duration::from_secs(15) {
        attack.measure()?;
        reads_in_flight.push(attack.reads_in_flight()?);
    }
    // Check directly that gc-daemon does not read the slow object in parallel. Parallel reads multiply the attacker's
    // load on the API server, but this server is otherwise idle, so the cascades would hardly slow down.
    let parallel = reads_in_flight.iter().filter(|reads| READS_IN_FLIGHT_MAX < **reads).count();
    ensure(parallel <= reads_in_flight.len() / 2, || {
        format!("the slow object is read in parallel: {reads_in_flight:.0?}")
    })?;
    attack.note(format!("at most {} reads in flight", reads_in_flight.into_iter().fold(0.0, f64::max)));
    let figures = attack.finish()?;
    setup.api.undefine(&gadgets)?;
    Ok(figures)
}

/// Twenty ConfigMaps have `Setup::objects` absent owners each, by default more than a thousand. A proxy delays every
/// request by 10 ms.
pub fn absent_owners(setup: &mut Setup<'_>) -> Result<Figures> {
    const OBJECTS: usize = 20;
    let owners = setup.objects;
    let mut attack = Attack::start(setup, "fair-owners", true)?;
    let before = attack.reads()?;
    for i in 0..OBJECTS {
        let absent = absent_owner_references(&kinds::config_map(), i * owners, owners);
        attack.create(&format!("dependent-{i}"), &absent)?;
    }
    attack.measure()?;
    attack.wait_until_collected()?;
    let reads = attack.reads()? - before;
    let owners = (OBJECTS * owners) as f64;
    // gc-daemon reads each owner twice: once to find that it is absent, and again right before deleting the dependent.
    ensure(reads <= 2.2 * owners, || format!("{reads} reads for {owners} owners"))?;
    attack.note(format!("{reads} reads for {owners} owners"));
    attack.finish()
}

/// One owner has thousands of dependents. A proxy delays every request by 10 ms.
pub fn large_cascade(setup: &mut Setup<'_>) -> Result<Figures> {
    let dependents = 4 * setup.objects;
    let mut attack = Attack::start(setup, "fair-cascade", true)?;
    let owner = attack.create("owner", &[])?;
    in_parallel(ATTACKERS, dependents, |i| {
        attack.create(&format!("dependent-{i}"), std::slice::from_ref(&owner))
    })?;
    attack.api.delete(&kinds::config_map().path(attack.namespace, "owner"), Propagation::Background)?;
    attack.measure()?;
    attack.wait_until_collected()?;
    attack.finish()
}

/// About once per second, the attacker replaces the owner references of each of six ConfigMaps with thousands of new
/// ones. Half of the owners have kinds that do not exist.
pub fn rewritten_owners(setup: &mut Setup<'_>) -> Result<Figures> {
    const OWNERS: usize = 2_500;
    const WRITERS: usize = 6;
    // On two cores, the API server needs 0.1 s to write an object with this many owners. At a higher rate, the test
    // would measure an overloaded server instead of gc-daemon.
    const WRITE_INTERVAL: Duration = Duration::from_millis(150);
    let mut attack = Attack::start(setup, "fair-rewritten", false)?;
    let path = kinds::config_map().path(attack.namespace, "");
    let (reads, start) = (attack.reads()?, Instant::now());
    let writes = attack.while_writing(WRITERS, Duration::from_secs(15), |api, write| {
        let due = start + WRITE_INTERVAL * u32::try_from(write).unwrap_or(u32::MAX);
        thread::sleep(due.saturating_duration_since(Instant::now()));
        let (name, first) = (format!("rewritten-{}", write % WRITERS), write * OWNERS);
        let unknown = kinds::namespaced("nowhere.example", "v1", "things", &format!("Thing{first}"));
        let mut references = absent_owner_references(&kinds::config_map(), first, OWNERS / 2);
        references.extend(absent_owner_references(&unknown, first + OWNERS / 2, OWNERS / 2));
        // An empty `managedFields` entry turns off field tracking, to keep the write cheap.
        let metadata =
            json!({ "metadata": { "name": name, "ownerReferences": references, "managedFields": [{}] } });
        // Create the ConfigMap if it does not exist.
        if matches!(api.merge_patch(&format!("{path}/{name}"), &metadata), Ok(None)) {
            api.create(&path, &metadata).ok();
        }
    })?;
    let reads = attack.reads()? - reads;
    attack.note(format!("{writes} writes of {OWNERS} owners, {reads} reads"));
    attack.finish()
}

/// An attack on a running gc-daemon.
pub(super) struct Attack<'p> {
    /// A client with the permissions of an administrator.
    pub api: Api,
    /// The namespace of the attacker.
    pub namespace: &'static str,
    collector: Collector,
    /// The timeout for gc-daemon to delete the attacker's garbage, or to remove the finalizers of the attacker's
    /// objects.
    collected_within: Duration,
    dir: &'p std::path::Path,
    resident_before: u64,
    cascades: Vec<Duration>,
    notes: Vec<String>,
    _proxy: Option<Proxy>,
}

impl<'p> Attack<'p> {
    pub fn start(setup: &Setup<'p>, namespace: &'static str, is_far: bool) -> Result<Attack<'p>> {
        let api = setup.api.clone();
        for name in [namespace, OTHERS] {
            if api.get(&kinds::namespace().path("", name))?.is_none() {
                api.create_namespace(name)?;
            }
        }
        let (mut kubeconfig, mut proxy) = (setup.rig.daemon_kubeconfig(), None);
        if is_far {
            let far = Proxy::start(setup.rig.address(), setup.seed)?;
            far.set(Mode::Far(LATENCY));
            kubeconfig = setup.proxied_kubeconfig(&far)?;
            proxy = Some(far);
        }
        let collector = setup.launcher(kubeconfig).start()?;
        let mut attack = Attack {
            api,
            namespace,
            resident_before: collector.process.resident_bytes()?,
            collector,
            collected_within: Duration::from_secs(60 + setup.objects as u64 / 10),
            dir: setup.dir,
            cascades: Vec::new(),
            notes: Vec::new(),
            _proxy: proxy,
        };
        let idle = attack.cascade()?;
        attack.note(format!("others' cascade takes {} ms when idle", idle.as_millis()));
        Ok(attack)
    }

    pub fn note(&mut self, what: String) {
        self.notes.push(what);
    }

    /// Creates a ConfigMap in the attacker's namespace, and returns an owner reference to it.
    pub fn create(&self, name: &str, owners: &[Value]) -> Result<Value> {
        self.api.create_owned(&kinds::config_map(), self.namespace, name, owners)
    }

    /// For `duration`, calls `write` in a loop on several threads, and passes it an increasing counter.
    /// Meanwhile, measures cascades in the namespace that is not attacked. Returns the number of calls.
    pub fn while_writing(
        &mut self,
        threads: usize,
        duration: Duration,
        write: impl Fn(&Api, usize) + Sync,
    ) -> Result<usize> {
        let (writes, is_over, api) = (AtomicUsize::new(0), AtomicBool::new(false), self.api.clone());
        let writer = || {
            while !is_over.load(Ordering::Relaxed) {
                write(&api, writes.fetch_add(1, Ordering::Relaxed));
            }
        };
        thread::scope(|scope| {
            let mut outcome = Ok(());
            for i in 0..threads {
                outcome = outcome.and(threads::spawn_scoped(scope, &format!("writer-{i}"), writer).map(drop));
            }
            let start = Instant::now();
            while outcome.is_ok() && start.elapsed() < duration {
                outcome = self.measure();
            }
            is_over.store(true, Ordering::Relaxed);
            outcome
        })?;
        Ok(writes.load(Ordering::Relaxed))
    }

    /// The number of GET requests that gc-daemon has sent, not counting lists and watches.
    fn reads(&self) -> Result<f64> {
        self.collector.metric("gc_requests_total", "verb=\"GET\"")
    }

    /// The highest number of concurrent reads that the API server has served within the last second.
    fn reads_in_flight(&self) -> Result<f64> {
        Ok(sum_of_samples(&self.api.metrics()?, "apiserver_current_inflight_requests", "readOnly"))
    }

    fn wait_for_metric(&self, name: &str, label: &str, least: f64) -> Result<()> {
        eventually(&format!("{name} reaches {least}"), DEADLINE, || {
            let value = self.collector.metric(name, label)?;
            Ok(if value >= least { Poll::Done(()) } else { Poll::NotYet(value.to_string()) })
        })
    }

    pub fn measure(&mut self) -> Result<()> {
        for _ in 0..SAMPLES {
            let took = self.cascade()?;
            self.cascades.push(took);
            sleep(Duration::from_millis(100))?;
        }
        Ok(())
    }

    /// Waits until gc-daemon has patched finalizers `objects` times. Meanwhile, measures cascades in the namespace that
    /// is not attacked.
    pub fn wait_for_finalizers(&mut self, objects: usize) -> Result<()> {
        let start = Instant::now();
        while self.collector.metric("gc_patches_total", "op=\"finalizers\"")? < objects as f64 {
            if self.collected_within < start.elapsed() {
                return Err(Failure::new(format!("{objects} finalizers are not removed in time")));
            }
            self.measure()?;
        }
        self.note(format!("{objects} finalizers removed in {:.1} s", start.elapsed().as_secs_f64()));
        Ok(())
    }

    /// Deletes an owner in the namespace that is not attacked, and returns the time until its dependent is gone.
    fn cascade(&mut self) -> Result<Duration> {
        let number = self.cascades.len();
        let owner = self.api.create_owned(&kinds::config_map(), OTHERS, &format!("owner-{number}"), &[])?;
        self.api.create_owned(&kinds::config_map(), OTHERS, &format!("dependent-{number}"), &[owner])?;
        let path = |name: &str| kinds::config_map().path(OTHERS, &format!("{name}-{number}"));
        self.api.delete(&path("owner"), Propagation::Background)?;
        let start = Instant::now();
        let collector = &mut self.collector;
        eventually_to(Duration::from_millis(5), "others' cascade", DEADLINE, || {
            collector.process.check_alive()?;
            self.api.is_gone(&path("dependent"))
        })?;
        Ok(start.elapsed())
    }

    /// Waits until the attacker's garbage is deleted. Meanwhile, measures cascades in the namespace that is not
    /// attacked.
    fn wait_until_collected(&mut self) -> Result<()> {
        let path = format!("{}?limit=1", kinds::config_map().path(self.namespace, ""));
        let start = Instant::now();
        while !self.api.list(&path)?.is_empty() {
            let waited_s = self.collected_within.as_secs();
            ensure(start.elapsed() <= self.collected_within, || {
                format!("some of the attacker's garbage is left after {waited_s} s")
            })?;
            self.measure()?;
        }
        self.notes.push(format!("the attacker's garbage gone {:.1} s later", start.elapsed().as_secs_f64()));
        Ok(())
    }

    pub fn finish(mut self) -> Result<Figures> {
        self.cascades.sort_unstable();
        let median = self.cascades.get(self.cascades.len() / 2).copied().unwrap_or_default();
        let longest = self.cascades.last().copied().unwrap_or_default();
        let peak_bytes = self.collector.process.peak_bytes()?;
        let grown = peak_bytes.saturating_sub(self.resident_before);
        self.api.delete(&kinds::config_map().path(self.namespace, ""), Propagation::Background)?;
        let figures = format!(
            "others' cascade {} ms (limit {}), at most {} ms (limit {}); memory grown by {} MiB (limit {})",
            median.as_millis(),
            CASCADE_MAX.as_millis(),
            longest.as_millis(),
            LONGEST_CASCADE_MAX.as_millis(),
            grown >> 20,
            MEMORY_GROWTH_MAX >> 20
        );
        if median > CASCADE_MAX || longest > LONGEST_CASCADE_MAX || grown > MEMORY_GROWTH_MAX {
            return Err(Failure::new(format!("{figures}\n# its logs: {}", self.dir.display())));
        }
        self.notes.push(figures);
        Ok(Figures { notes: self.notes, peak_bytes, ..Figures::default() })
    }
}

/// Owner references to `count` objects that never existed.
pub(super) fn absent_owner_references(resource: &ApiResource, first: usize, count: usize) -> Vec<Value> {
    (first..first + count).map(|i| reference(resource, &format!("nobody-{i}"), i)).collect()
}

/// An owner reference with a UID that no object has. The UID is derived from `number`.
pub(super) fn reference(resource: &ApiResource, name: &str, number: usize) -> Value {
    kinds::owner_reference(resource, name, &format!("00000000-fa12-4000-8000-{number:012x}"), false)
}

//! Runs `gc_trash`. It shares no lock, channel or watch with the garbage collector, and runs on standby instances too.
//!
//! ```text
//! one watch of whole objects for each resource ─▶ Pending ─▶ writer ─▶ Store
//! ```

mod key;
mod watcher;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Discovery, discover};
use gc_controllers::{Context, Controller, Threads};
use gc_graph::group_of;
use gc_threads::{ThreadError, lock};
use gc_trash::{Cursor, Gap, Limits};
use gc_trash_store::{Error, PublicKey, Store};
use log::warn;

use self::writer::Pending;
use crate::metrics::TrashMetrics;

const PAUSE: Duration = Duration::from_millis(100);
/// How often the key is read again.
const KEY_EVERY: Duration = Duration::from_secs(60);
/// For this long after a definition has changed, discovery runs every second. A new kind is served by then.
const DISCOVER_FOR_S: i64 = 6;

/// The values of the `--trash` flags.
#[derive(Clone, Debug)]
pub struct TrashSettings {
    /// The directory.
    pub directory: PathBuf,
    /// The Secret with the key, as `NAMESPACE/NAME`.
    pub key_secret: String,
    /// How long entries are kept.
    pub age_max: Duration,
    /// The size of all files together.
    pub bytes_max: u64,
    /// The namespaces whose objects are not kept. A name that ends with `*` is a prefix.
    pub scratch_namespaces: Vec<String>,
}

/// The controller that keeps deleted objects.
pub struct TrashController {
    context: Arc<Context>,
    metrics: Arc<TrashMetrics>,
    settings: TrashSettings,
    /// Only the writer takes this lock.
    store: Mutex<Store>,
    pending: Mutex<Pending>,
    key: Mutex<Option<PublicKey>>,
    /// The key with which an earlier process has written last.
    stored_key_id: Option<String>,
    /// Whether the last read of the key has failed. An earlier key stays in use, because a copy of it may exist.
    is_key_missing: AtomicBool,
    /// The resources whose watches are open, or have ended without an error.
    watching: Mutex<BTreeSet<String>>,
    /// The latest discovery of the event loop, until the supervisor takes it.
    discovery: Mutex<Option<Discovery>>,
    /// When a watch last showed a change of a definition.
    definition_changed_s: AtomicI64,
}

fn now_s() -> i64 {
    jiff::Timestamp::now().as_second()
}

impl TrashController {
    /// Opens the trash.
    ///
    /// # Errors
    ///
    /// The directory cannot be used.
    pub fn new(
        context: &Arc<Context>,
        settings: TrashSettings,
        metrics: Arc<TrashMetrics>,
    ) -> Result<TrashController, Error> {
        let age_s = i64::try_from(settings.age_max.as_secs()).unwrap_or(i64::MAX);
        let mut store =
            Store::open(&settings.directory, Limits { age_s, bytes: settings.bytes_max }, now_s())?;
        if store.was_recovered {
            let directory = settings.directory.display();
            warn!(
                "{directory}/state.json is damaged or missing; the trash keeps its entries, but may lack some"
            );
        }
        store.state.key_secret.clone_from(&settings.key_secret);
        Ok(TrashController {
            context: Arc::clone(context),
            metrics,
            settings,
            pending: Mutex::new(Pending::new(store.state.cursors.clone())),
            stored_key_id: store.key_id(),
            store: Mutex::new(store),
            key: Mutex::default(),
            is_key_missing: AtomicBool::new(false),
            watching: Mutex::default(),
            discovery: Mutex::default(),
            definition_changed_s: AtomicI64::new(0),
        })
    }

    /// Sleeps. Returns false as soon as the daemon is stopping.
    fn pause(&self, time: Duration) -> bool {
        let start = Instant::now();
        while start.elapsed() < time && !self.context.is_stopping() {
            thread::sleep(PAUSE);
        }
        !self.context.is_stopping()
    }

    /// Records whether the watch of a resource works. Readers learn of a change with the next write.
    fn set_watching(&self, resource: &str, is_watching: bool) {
        let is_changed = match is_watching {
            true => lock(&self.watching).insert(resource.into()),
            false => lock(&self.watching).remove(resource),
        };
        lock(&self.pending).has_new_cursor |= is_changed;
    }

    fn use_key(&self, key: PublicKey) {
        let id = key.id();
        let earlier = lock(&self.key).replace(key);
        let earlier_id = earlier.map(|key| key.id()).or_else(|| self.stored_key_id.clone());
        if earlier_id.is_some_and(|earlier_id| earlier_id != id) {
            warn!(
                "the Secret {} has a new key; keep your copy of the earlier one, because the entries until now can be \
                 read only with that, in the flag --trash-key of kubectl gc undo",
                self.settings.key_secret
            );
        }
    }

    /// Keeps the key current, and a watch running for each resource. Without a key, the watches wait.
    fn supervise(self: &Arc<Self>) {
        let (mut watchers, mut keys) = (BTreeMap::new(), key::Source::default());
        let (mut key_read, mut discovered_s) = (Instant::now(), None);
        while self.pause(Duration::from_millis(if watchers.is_empty() { 100 } else { 1_000 })) {
            if lock(&self.key).is_none() || KEY_EVERY < key_read.elapsed() {
                key_read = Instant::now();
                if let Some(key) = keys.read(&self.context, &self.settings.key_secret) {
                    self.use_key(key);
                }
                self.is_key_missing.store(keys.has_problem(), Ordering::Relaxed);
            }
            let is_changing = now_s() < self.definition_changed_s.load(Ordering::Relaxed) + DISCOVER_FOR_S;
            let given = lock(&self.discovery).take();
            if let Some(discovery) =
                is_changing.then(|| discover(&self.context.client).ok()).flatten().or(given)
            {
                self.start_watchers(&discovery, discovered_s.replace(now_s()), &mut watchers);
            }
        }
    }

    /// `previous_s` is the time of the discovery before this one.
    fn start_watchers(
        self: &Arc<Self>,
        discovery: &Discovery,
        previous_s: Option<i64>,
        watchers: &mut BTreeMap<String, JoinHandle<()>>,
    ) {
        watchers.retain(|_, thread| !thread.is_finished());
        let is_ignored = |it: &ApiResource| {
            self.context.settings.ignored_resources.contains(&(it.group.clone(), it.resource.clone()))
        };
        let served = discovery.resources.iter().filter(|it| gc_trash::is_watched(it) && !is_ignored(it));
        let served: BTreeMap<String, &ApiResource> =
            served.map(|resource| (resource.to_string(), resource)).collect();
        let Pending { cursors, gaps, .. } = &mut *lock(&self.pending);
        // A new trash begins now. A kind that appears later is replayed from its start.
        let known_s = previous_s.or(cursors.values().map(|cursor| cursor.time_s).max());
        cursors.retain(|name, cursor| {
            let group = name.split_once('.').unwrap_or_default().1;
            let is_down = discovery.failed.iter().any(|(version, _)| group_of(version) == group);
            let stays = served.contains_key(name) || watchers.contains_key(name) || is_down;
            gaps.extend((!stays).then(|| Gap::of_resource(name, cursor.time_s, now_s(), watcher::UNSERVED)));
            stays
        });
        for (name, resource) in served {
            if watchers.contains_key(&name) {
                continue;
            }
            let cursor = *cursors
                .entry(name.clone())
                .or_insert(Cursor { version: 0, time_s: known_s.unwrap_or(now_s()) });
            let watcher =
                watcher::Watcher::new(Arc::clone(self), resource.clone(), cursor, known_s.is_some());
            match gc_threads::spawn(&format!("trash-{}", resource.resource), move || watcher.run()) {
                Ok(thread) => _ = watchers.insert(name, thread),
                Err(error) => warn!("the trash does not record {name}: {error}"),
            }
        }
    }
}

impl Controller for TrashController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("trash-writer", 1, &self, Self::write)?;
        threads.workers.push(gc_threads::spawn("trash", move || self.supervise())?);
        Ok(())
    }

    fn discovered(self: Arc<Self>, discovery: &Discovery) {
        *lock(&self.discovery) = Some(discovery.clone());
    }

    /// One kind with a broken webhook must not make the instance unready, so only the core resources count.
    fn is_watched(&self) -> bool {
        let cursors = &lock(&self.pending).cursors;
        !cursors.is_empty() && cursors.iter().all(|(name, cursor)| name.contains('.') || cursor.version != 0)
    }

    fn tick(&self) {}

    /// The watches end when the client is shut down.
    fn stop(&self) -> Option<JoinHandle<()>> {
        None
    }
}

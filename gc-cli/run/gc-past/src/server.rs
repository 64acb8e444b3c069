//! Measures which versions the server still has, and lists objects at them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use gc_api::{ApiResource, Derived, Error, ListQuery, MetaRef, ObjectExt, is_built_in};
use gc_read::Reader;
use gc_threads::{Instant, for_each_in_parallel, lock};
use gc_undo::search::{first_version_in_rounds, samples};
use gc_undo::{Clock, Findings, Gap, Record, version_of};
use serde_json::Value;

use crate::watch::{Replayed, Span, Watch};

/// The number of threads for lists. The `Reader` limits the requests that all threads have in flight.
pub(crate) const LISTS_MAX: usize = 16;
/// The number of threads for watches, each of which is idle for a second. macOS allows 256 open files.
pub(crate) const WATCHES_MAX: usize = 192;
/// Rust's default, because these threads parse whole objects.
const STACK_BYTES: usize = 2 << 20;
/// With ten minutes of history, this gives a time for every 10 s.
const LEASE_SAMPLES: u32 = 60;
/// With two API servers, this many connections all reach the same one in less than 1 % of the runs.
const CONNECTIONS: usize = 8;
/// This many versions are probed at once in the search for the oldest.
const PROBES: u64 = 4;
/// The shortest silence after which a watch in a hurry ends.
const QUIET_MIN: Duration = Duration::from_millis(150);
/// A list of one name is cheap. No object needs to have it.
const PROBE_NAME: &str = "kubectl-gc-probe";

/// The objects of one resource that are read together.
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    pub(crate) resource: &'a ApiResource,
    pub(crate) namespace: &'a str,
    pub(crate) name: &'a str,
    /// A field selector that leaves out some objects, or nothing.
    pub(crate) except: &'a str,
    /// The last version before its definition was deleted, if that has happened.
    pub(crate) defined_until: Option<u64>,
    /// How many of its versions may be listed at once.
    pub(crate) lists_max: usize,
    /// Whether deleted objects are read whole only if their metadata does not say enough.
    pub(crate) skips_contents: bool,
}

impl<'a> Place<'a> {
    /// All objects in a namespace, or in all if it is empty. It is ignored for a cluster-scoped resource.
    pub fn new(resource: &'a ApiResource, namespace: &'a str) -> Place<'a> {
        Place {
            resource,
            namespace: if resource.namespaced { namespace } else { "" },
            name: "",
            except: "",
            defined_until: None,
            lists_max: 1,
            skips_contents: false,
        }
    }

    /// Only the objects of one name, or all if it is empty.
    pub fn named(self, name: &'a str) -> Place<'a> {
        Place { name, ..self }
    }

    /// Whether Kubernetes itself does not define the resource.
    pub(crate) fn is_custom(&self) -> bool {
        !is_built_in(&self.resource.group)
    }

    pub(crate) fn query(&self, version: Option<u64>, is_metadata_enough: bool) -> ListQuery<'a> {
        ListQuery {
            namespace: self.namespace,
            name: self.name,
            fields: self.except,
            version,
            is_metadata_enough,
            ..ListQuery::default()
        }
    }
}

/// The recent past of one API server.
pub struct Past {
    pub(crate) reader: Arc<dyn Reader>,
    /// One version of each resource that the server has.
    pub resources: Vec<ApiResource>,
    /// See [`Past::oldest`].
    oldest: OnceLock<Oldest>,
    /// The resource that is listed to find that version.
    probed: ApiResource,
    pub(crate) newest: u64,
    /// Whether watches were seen to reach API servers whose caches begin at different versions.
    has_several_caches: OnceLock<bool>,
    /// How long the first request has taken.
    round_trip: Duration,
    /// See [`Watch::quiet`].
    quiet: Option<Duration>,
    pub(crate) has_read_clock: AtomicBool,
    pub(crate) skips_contents: AtomicBool,
    /// The paths of the places that had no object just before a deletion.
    pub(crate) empty: Mutex<BTreeSet<String>>,
    pub(crate) unused: Mutex<BTreeSet<String>>,
    pub(crate) replayed_definitions: Mutex<Option<Replayed>>,
    home: String,
    progress: Box<dyn Fn(usize, usize) + Send + Sync>,
}

/// The server's present version, and the first of `resources` that the user may list in the namespace `home`.
///
/// # Errors
///
/// If none can be listed.
pub fn current_version<'a>(
    reader: &dyn Reader,
    resources: &'a [ApiResource],
    home: &'a str,
) -> Result<(u64, Place<'a>), Error> {
    let mut first_error = None;
    for resource in resources.iter().filter(|resource| is_restorable(resource)) {
        let probe = Place::new(resource, home).named(PROBE_NAME);
        match reader.list(resource, probe.query(None, true), &mut drop) {
            Ok(Some(version)) => return Ok((version, probe)),
            Ok(None) => {}
            Err(error @ Error::Status(_)) => first_error = first_error.or(Some(error)),
            Err(error) => return Err(error),
        }
    }
    let cause = "no list has a number as its resourceVersion".into();
    Err(first_error.unwrap_or(Error::Decode { request: "GET".into(), cause }))
}

/// Events and Leases are of no use later, change all the time, and often have a storage of their own.
fn is_restorable(resource: &ApiResource) -> bool {
    let derived = Derived::of(&resource.group, &resource.kind, "");
    resource.can_list
        && resource.can_delete
        && !matches!(derived, Some(Derived::Event | Derived::Lease))
        // Before 1.22, this group served the objects of other groups a second time.
        && resource.group != "extensions"
}

impl Past {
    /// Reads the present version of the server. The namespace `home` is read where the user may not read all.
    /// `progress` receives the number of finished reads and their total.
    ///
    /// # Errors
    ///
    /// If nothing can be listed.
    pub fn open(
        reader: Arc<dyn Reader>,
        resources: Vec<ApiResource>,
        home: &str,
        progress: impl Fn(usize, usize) + Send + Sync + 'static,
    ) -> Result<Past, Error> {
        let started = Instant::now();
        let (newest, probe) = current_version(&*reader, &resources, home)?;
        let probed = probe.resource.clone();
        Ok(Past {
            reader,
            resources,
            oldest: OnceLock::new(),
            probed,
            newest,
            has_several_caches: OnceLock::new(),
            round_trip: started.elapsed(),
            quiet: None,
            has_read_clock: AtomicBool::new(false),
            skips_contents: AtomicBool::new(false),
            empty: Mutex::default(),
            unused: Mutex::default(),
            replayed_definitions: Mutex::default(),
            home: home.into(),
            progress: Box::new(progress),
        })
    }

    /// The oldest version that is known to be listable. The first call takes several round trips. If one of these fails,
    /// [`Past::read_each`] reports a gap.
    pub(crate) fn oldest(&self) -> u64 {
        self.oldest.get_or_init(|| self.find_oldest()).version
    }

    /// Whether `version` is known to be too old for a list. This sends no request.
    pub(crate) fn has_expired(&self, version: u64) -> bool {
        self.oldest.get().is_some_and(|oldest| oldest.failure.is_none() && version < oldest.version)
    }

    fn find_oldest(&self) -> Oldest {
        let probe = Place::new(&self.probed, &self.home).named(PROBE_NAME);
        let mut failure = None;
        let found = first_version_in_rounds(1, self.newest, PROBES, |versions| {
            let replies = map_in_parallel(versions, |version| {
                self.reader.list(probe.resource, probe.query(Some(version), true), &mut drop)
            });
            let listed = replies.iter().take_while(|reply| reply.is_ok()).count();
            match replies.into_iter().nth(listed) {
                // A busy server may well have that version. The newer ones are still worth a search.
                Some(Err(Error::Status(status))) if matches!(status.code, 429 | 500..) => {
                    failure = Some(Error::Status(status).into());
                    Ok(listed)
                }
                // The watch cache may still work if a server refuses old versions in its own way.
                None | Some(Ok(_) | Err(Error::Status(_) | Error::Decode { .. })) => Ok(listed),
                Some(Err(error)) => Err(Gap::from(error)),
            }
        });
        match found {
            Ok(version) => Oldest { version, failure },
            Err(gap) => Oldest { version: self.newest, failure: Some(gap) },
        }
    }

    /// For shell completion, which needs a fast answer more than a complete one. A watch ends as soon as it is quiet, and
    /// only one API server's cache is asked.
    #[must_use]
    pub fn in_a_hurry(self) -> Past {
        let quiet = Some((2 * self.round_trip).max(QUIET_MIN));
        Past { quiet, has_several_caches: OnceLock::from(false), ..self }
    }

    /// For a caller that only lists deletions. A search of all kinds then has only the metadata of most objects, so its
    /// records must not be saved or restored.
    pub fn skip_contents(&self) {
        self.skips_contents.store(true, Ordering::Relaxed);
    }

    /// Every resource in a namespace, or in the whole cluster if that is empty.
    pub fn places<'p>(&'p self, namespace: &'p str) -> impl Iterator<Item = Place<'p>> {
        let is_wanted = move |it: &&ApiResource| is_restorable(it) && (it.namespaced || namespace.is_empty());
        self.resources.iter().filter(is_wanted).map(move |resource| Place::new(resource, namespace))
    }

    /// The resource of a kind, if the server has it.
    pub fn resource(&self, group: &str, kind: &str) -> Option<&ApiResource> {
        self.resources.iter().find(|resource| resource.kind == kind && resource.group == group)
    }

    /// Where the object of a record was.
    pub(crate) fn place_of<'p>(&'p self, Record { id, .. }: &'p Record) -> Option<Place<'p>> {
        Some(Place::new(self.resource(&id.group, &id.kind)?, &id.namespace).named(&id.name))
    }

    /// The times at which the control plane has renewed its Leases. It is empty if they cannot be read.
    pub(crate) fn lease_clock(&self) -> Clock {
        let Some(leases) = self.resource("coordination.k8s.io", "Lease") else { return Clock::default() };
        let place = Place::new(leases, "kube-system");
        let clock = Mutex::new(Clock::default());
        let mark = |lease: Value| lock(&clock).mark_lease(&lease);
        let mut last_renewal = 0;
        let listed = self.list(place, None, false, &mut |lease| {
            last_renewal = last_renewal.max(version_of(&lease));
            mark(lease);
        });
        let later =
            current_version(&*self.reader, &self.resources, &self.home).map_or(0, |(version, _)| version);
        // The versions of another storage say nothing about this one.
        if !listed.is_ok_and(|version| (self.newest..=later).contains(&version)) {
            return Clock::default();
        }
        let span = Span { from: 1, oldest: &|| self.oldest(), written: 0, now: last_renewal };
        let mut is_silent = true;
        let watched = self.replay(place, span, &mut |_, lease| {
            is_silent = false;
            mark(lease);
        });
        let watched = watched.filter(|_| !is_silent).unwrap_or(self.newest);
        let versions = samples(self.oldest(), watched, self.unwatched_share(watched, LEASE_SAMPLES));
        // An error only makes the times less precise.
        in_parallel(versions, LISTS_MAX, |version| drop(self.list(place, Some(version), false, &mut &mark)));
        clock.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    /// See [`Watch::replay`].
    pub(crate) fn replay(
        &self,
        place: Place<'_>,
        span: Span<'_>,
        sink: &mut dyn FnMut(&str, Value),
    ) -> Option<u64> {
        let tries = || {
            if *self.has_several_caches.get_or_init(|| self.probe_caches(place)) { CONNECTIONS } else { 1 }
        };
        Watch {
            reader: &*self.reader,
            resource: place.resource,
            query: place.query(None, place.skips_contents),
            tries: &tries,
            quiet: self.quiet,
        }
        .replay(span, sink)
    }

    /// Whether the caches behind the server's address begin at different versions, as after the restart of one API
    /// server. A busy cache looks the same, which only costs some requests.
    fn probe_caches(&self, place: Place<'_>) -> bool {
        let versions = Mutex::new(BTreeSet::new());
        in_parallel(Vec::from_iter(0..CONNECTIONS), CONNECTIONS, |_| {
            let query = place.query(None, false);
            let watch = Watch {
                reader: &*self.reader,
                resource: place.resource,
                query,
                tries: &|| CONNECTIONS,
                quiet: None,
            };
            let oldest = watch.oldest_cached();
            lock(&versions).insert(oldest);
        });
        1 < lock(&versions).len()
    }

    /// Like [`Past::list`], for the little that tells objects apart.
    pub(crate) fn list_metadata(
        &self,
        place: Place<'_>,
        version: Option<u64>,
        sink: &mut dyn FnMut(MetaRef<'_>),
    ) -> Result<u64, Gap> {
        if place.name.is_empty() {
            return Ok(self
                .reader
                .list_metadata(place.resource, place.query(version, true), sink)?
                .unwrap_or(self.newest));
        }
        // Only this list knows how to get one name at an earlier version from an old server.
        self.list(place, version, true, &mut |json| {
            sink(MetaRef {
                name: json.name(),
                namespace: json.namespace(),
                uid: json.uid(),
                resource_version: json.resource_version(),
                being_deleted: json.is_terminating(),
                ..MetaRef::default()
            });
        })
    }

    /// Returns the version of the list. `sink` receives a [stub](gc_api::parse_object_or_stub) for an unreadable object.
    pub(crate) fn list(
        &self,
        place: Place<'_>,
        version: Option<u64>,
        is_metadata_enough: bool,
        sink: &mut dyn FnMut(Value),
    ) -> Result<u64, Gap> {
        let listed = self.reader.list(place.resource, place.query(version, is_metadata_enough), sink)?;
        Ok(listed.unwrap_or(self.newest))
    }

    /// Calls `read` for each place, and merges what it has found, also before an error.
    pub(crate) fn read_each(
        &self,
        places: Vec<Place<'_>>,
        threads: usize,
        read: impl Fn(Place<'_>, &mut Findings) -> Result<(), Gap> + Sync,
    ) -> Findings {
        let total = places.len();
        let all = Mutex::new((0, Findings::default()));
        in_parallel(places, threads, |place| {
            let mut found = Findings::default();
            let mut result = read(place, &mut found);
            if result == Err(Gap::Forbidden) && place.resource.namespaced && place.namespace.is_empty() {
                result =
                    read(Place { namespace: &self.home, ..place }, &mut found).and(Err(Gap::OtherNamespaces));
            }
            let failed_probe = self.oldest.get().and_then(|oldest| oldest.failure.clone());
            found.gaps.extend(result.err().or(failed_probe).map(|gap| (place.resource.to_string(), gap)));
            let (done, all) = &mut *lock(&all);
            all.merge(found);
            *done += 1;
            (self.progress)(*done, total);
        });
        all.into_inner().unwrap_or_else(PoisonError::into_inner).1
    }
}

/// The result of the search for the oldest version that can be listed.
struct Oldest {
    version: u64,
    /// After a failed request, the server may have older versions too.
    failure: Option<Gap>,
}

/// Calls `read` for all `versions` at once, and returns the results in their order.
pub(crate) fn map_in_parallel<T: Send>(versions: &[u64], read: impl Fn(u64) -> T + Sync) -> Vec<T> {
    let results = Mutex::new(BTreeMap::new());
    in_parallel(versions.iter().enumerate().collect(), versions.len(), |(index, version)| {
        let result = read(*version);
        lock(&results).insert(index, result);
    });
    std::mem::take(&mut *lock(&results)).into_values().collect()
}

pub(crate) fn in_parallel<T: Send>(items: Vec<T>, threads: usize, handle: impl Fn(T) + Sync) {
    for_each_in_parallel(items.into_iter(), threads, "past", STACK_BYTES, handle);
}

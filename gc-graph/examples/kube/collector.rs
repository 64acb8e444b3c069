//! A garbage collector for Background, Foreground and Orphan, with kube-rs, gc-graph and gc-queue.
//!
//! The graph only says which objects to check. Reads from the API server decide what is deleted.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::{StreamExt, future, stream};
use gc_graph::{
    Class, Coordinate, Effect, FOREGROUND_FINALIZER, Facts, Graph, Node, ORPHAN_FINALIZER, OwnerReference,
    Propagation, SourceId, Uid, Verdict, policy_of_finalizers, verdict,
};
use gc_queue::Queue;
use kube::api::{
    Api, ApiResource, DeleteParams, ListParams, PartialObjectMeta, Patch, PatchParams, Preconditions,
};
use kube::core::GroupVersion;
use kube::discovery::{Discovery, Scope, pinned_kind};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Client, ResourceExt};
use serde_json::json;
use tokio::time::sleep;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// How often to look for new kinds, and at objects that wait for something.
const PERIOD: Duration = Duration::from_secs(10);

#[tokio::main]
async fn main() -> Result<()> {
    let client = Client::try_default().await?;
    let collector = Collector { client, graph: Mutex::default(), queue: Queue::default() };
    let mut kinds = collector.discover().await?;
    let watches = async {
        loop {
            tokio::select! {
                () = collector.watch(kinds.clone()) => {}
                changed = collector.wait_for_other_kinds(kinds.clone()) => kinds = changed,
            }
        }
    };
    let workers = future::join_all((0..4).map(|_| collector.work()));
    future::join(watches, workers).await;
    Ok(())
}

struct Collector {
    client: Client,
    graph: Mutex<Graph>,
    queue: Queue<Uid>,
}

#[derive(Clone, PartialEq)]
struct Kind {
    resource: ApiResource,
    scope: Scope,
}

enum Outcome {
    Done,
    Wait,
}

/// The watches, which fill the graph and the queue.
impl Collector {
    fn graph(&self) -> MutexGuard<'_, Graph> {
        self.graph.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// All kinds that can be collected. Fails if one API group does not answer.
    async fn discover(&self) -> Result<Vec<Kind>> {
        let discovery = Discovery::new(self.client.clone()).run().await?;
        let mut kinds = Vec::new();
        for (resource, capabilities) in discovery.groups().flat_map(|group| group.resources_by_stability()) {
            if ["list", "watch", "delete"].iter().all(|verb| capabilities.supports_operation(verb)) {
                kinds.push(Kind { resource, scope: capabilities.scope });
            }
        }
        kinds.sort_by_key(|kind| (kind.resource.group.clone(), kind.resource.plural.clone()));
        Ok(kinds)
    }

    async fn wait_for_other_kinds(&self, known: Vec<Kind>) -> Vec<Kind> {
        loop {
            sleep(PERIOD).await;
            match self.discover().await {
                Ok(kinds) if kinds != known => return kinds,
                Ok(_) => {}
                Err(error) => eprintln!("discovery failed: {error}"),
            }
        }
    }

    /// Builds a new graph, and keeps it up to date.
    async fn watch(&self, kinds: Vec<Kind>) {
        *self.graph() = Graph::new();
        let mut events = stream::select_all((0..).zip(&kinds).map(|(number, kind)| {
            let events = watcher(self.api(kind, ""), watcher::Config::default()).default_backoff();
            events.map(move |event| (SourceId(number), &kind.resource, event)).boxed()
        }));
        while let Some((source, ApiResource { api_version, kind, .. }, event)) = events.next().await {
            self.change_graph(|graph, effects| match event {
                Ok(watcher::Event::Init) => graph.begin_list(source),
                Ok(watcher::Event::InitApply(object) | watcher::Event::Apply(object)) => {
                    graph.observe_metadata(source, api_version, kind, &object.metadata, effects);
                }
                Ok(watcher::Event::InitDone) => graph.end_list(source, effects),
                Ok(watcher::Event::Delete(object)) => {
                    graph.delete_metadata(source, api_version, kind, &object.metadata, effects);
                }
                Err(error) => eprintln!("the watch of {kind} failed: {error}"),
            });
        }
    }

    fn change_graph(&self, change: impl FnOnce(&mut Graph, &mut Vec<Effect>)) {
        let mut effects = Vec::new();
        change(&mut self.graph(), &mut effects);
        for effect in effects {
            match effect {
                Effect::AttemptToDelete(uid) | Effect::AttemptToOrphan(uid) => self.queue.add(uid),
                Effect::AttemptToDeleteRateLimited(uid) => self.queue.add_rate_limited(uid),
                Effect::Absent(_) | Effect::InvalidOwnerReference(_) => {}
            }
        }
    }
}

/// The workers.
impl Collector {
    async fn work(&self) {
        while let Some(guard) = self.queue.get_async(sleep).await {
            match self.attempt(&guard).await {
                Ok(Outcome::Done) => guard.finish_ok(),
                Ok(Outcome::Wait) => guard.finish_ok_and_requeue_after(PERIOD),
                // After a conflict too: never repeat a write with a newer version, but decide again.
                Err(error) => {
                    eprintln!("the check of {} failed: {error}", *guard);
                    guard.retry();
                }
            }
        }
    }

    async fn attempt(&self, uid: &Uid) -> Result<Outcome> {
        let (at, guesses) = match self.graph().get(uid) {
            Some(node) => (node.coordinate(), node.coordinates().collect::<Vec<_>>()),
            None => return Ok(Outcome::Done),
        };
        if !guesses.is_empty() {
            return self.look_for_owner(uid, &guesses).await;
        }
        let Some(object) = self.read(&at).await? else { return Ok(Outcome::Done) };
        match object.deletion() {
            Some(Propagation::Orphan) => self.finish_orphan(&object).await,
            Some(Propagation::Foreground) => self.finish_foreground(&object).await,
            Some(Propagation::Background) => Ok(Outcome::Done),
            None => self.check_owners(&object, None).await.map(|()| Outcome::Done),
        }
    }

    /// Looks for an owner that no watch has shown. Its dependents can disagree about its kind, namespace and name.
    async fn look_for_owner(&self, uid: &Uid, guesses: &[Coordinate]) -> Result<Outcome> {
        let mut outcome = Ok(Outcome::Done);
        for guess in guesses {
            match self.read(guess).await {
                Ok(None) => self.change_graph(|graph, effects| graph.virtual_delete(guess, effects)),
                // The owner may be deleted before a watch shows it.
                Ok(Some(_)) => outcome = Ok(Outcome::Wait),
                Err(error) => outcome = Err(error),
            }
        }
        if let Ok(Outcome::Done) = outcome {
            self.change_graph(|graph, effects| graph.virtual_delete_all(uid, effects));
        }
        outcome
    }

    /// Deletes the object if it is garbage. Otherwise removes its references to owners that are going or gone.
    ///
    /// The owners are read after the object. If an Orphan deletion ends in between, it has changed the object, so the
    /// precondition of the DELETE fails.
    ///
    /// `orphaning` is the UID of an owner that is known to be deleted with Orphan, whatever name a reference gives it.
    async fn check_owners(&self, object: &Object, orphaning: Option<&Uid>) -> Result<()> {
        let mut classes = Vec::new();
        for reference in object.meta.owner_references() {
            let at = OwnerReference::from(reference).coordinate_in(&object.at.namespace);
            if orphaning == Some(&at.uid) {
                classes.push(Class::Orphaned);
                continue;
            }
            classes.push(match self.read(&at).await?.map(|owner| owner.deletion()) {
                None => Class::Dangling,
                Some(Some(Propagation::Orphan)) => Class::Orphaned,
                Some(Some(Propagation::Foreground)) => Class::Waiting,
                Some(Some(Propagation::Background) | None) => Class::Solid,
            });
        }
        let facts = Facts {
            classes: &classes,
            has_dependents: self.may_have_dependents(&object.at.uid),
            // `finish_foreground` breaks each cycle once it has formed.
            has_dependent_in_foreground_deletion: false,
            finalizer_policy: object.finalizer_policy(),
        };
        match verdict(&facts) {
            Verdict::Keep => Ok(()),
            Verdict::RemoveReferences(indexes) => {
                let mut references = object.meta.owner_references().to_vec();
                for index in indexes.into_iter().rev() {
                    references.remove(index);
                }
                object.patch("ownerReferences", json!(references)).await
            }
            Verdict::Delete { policy, .. } => object.delete(policy).await,
        }
    }

    fn may_have_dependents(&self, uid: &Uid) -> bool {
        let graph = self.graph();
        graph.listing_sources().next().is_some() || graph.get(uid).is_none_or(Node::has_dependents)
    }

    /// A dependent that still names its owner afterwards would be garbage. So this does not rely on the graph, and the
    /// finalizer stays if any request fails.
    async fn finish_orphan(&self, owner: &Object) -> Result<Outcome> {
        for dependent in self.list_dependents(owner).await? {
            self.check_owners(&dependent, Some(&owner.at.uid)).await?;
        }
        // More dependents may have appeared meanwhile.
        if !self.list_dependents(owner).await?.is_empty() {
            return Ok(Outcome::Wait);
        }
        owner.remove_finalizer(ORPHAN_FINALIZER).await
    }

    async fn finish_foreground(&self, owner: &Object) -> Result<Outcome> {
        // Objects in a cycle would wait for each other for ever.
        let cycle = self.waited_for(&owner.at.uid);
        let mut references = owner.meta.owner_references().to_vec();
        for reference in &mut references {
            if reference.block_owner_deletion == Some(true) && cycle.contains(&Uid::new(&reference.uid)) {
                reference.block_owner_deletion = Some(false);
            }
        }
        if references != owner.meta.owner_references() {
            owner.patch("ownerReferences", json!(references)).await?;
            return Ok(Outcome::Wait);
        }

        // The graph does not queue a dependent that appears after the deletion has begun.
        if let Some(node) = self.graph().get(&owner.at.uid).filter(|node| node.is_blocked()) {
            for dependent in node.blocking_dependents().filter(|dependent| !dependent.is_being_deleted()) {
                self.queue.add(dependent.uid());
            }
            return Ok(Outcome::Wait);
        }

        // A watch can be behind, so only lists show that no dependent is left.
        let dependents = self.list_dependents(owner).await?;
        let mut references = dependents.iter().flat_map(|dependent| dependent.references_to(owner));
        if references.any(|reference| reference.blocks()) {
            return Ok(Outcome::Wait);
        }
        owner.remove_finalizer(FOREGROUND_FINALIZER).await
    }

    /// This object, and the others in foreground deletion that it waits for, directly or not.
    fn waited_for(&self, uid: &Uid) -> BTreeSet<Uid> {
        let graph = self.graph();
        let nodes = graph.blocking_chain(uid).steps.into_iter().map(|step| step.node);
        nodes.filter(|node| node.is_in_foreground_deletion()).map(Node::uid).collect()
    }
}

/// The reads.
impl Collector {
    /// An empty namespace means all namespaces.
    fn api(&self, kind: &Kind, namespace: &str) -> Api<PartialObjectMeta> {
        Api::dynamic(self.client.clone(), &kind.resource, &kind.scope).constrain(namespace)
    }

    /// Returns `None` only if the object is proved absent: by another UID under its name, or by a `NotFound` that names
    /// it. The code 404 is not enough, because a proxy sends it too, and so does a server that is still starting.
    async fn read(&self, at: &Coordinate) -> Result<Option<Object>> {
        let version: GroupVersion = at.api_version.parse()?;
        let (resource, capabilities) = pinned_kind(&self.client, &version.with_kind(&at.kind)).await?;
        let kind = Kind { resource, scope: capabilities.scope };
        if kind.scope == Scope::Namespaced && at.namespace.is_empty() {
            return Err(format!("a cluster-scoped object names the namespaced owner {at}").into());
        }
        match self.api(&kind, &at.namespace).get(&at.name).await {
            Ok(meta) => Ok(Some(self.object(&kind, meta)?).filter(|object| object.at.uid == at.uid)),
            Err(kube::Error::Api(status))
                if status.reason == "NotFound"
                    && let Some(details) = &status.details
                    && details.kind == kind.resource.plural
                    && details.name == at.name =>
            {
                Ok(None)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Lists all kinds, also those that are too new to be watched.
    async fn list_dependents(&self, owner: &Object) -> Result<Vec<Object>> {
        let mut dependents = Vec::new();
        for kind in self.discover().await? {
            if kind.scope == Scope::Cluster && !owner.at.namespace.is_empty() {
                continue;
            }
            for meta in self.api(&kind, &owner.at.namespace).list(&ListParams::default()).await? {
                if meta.owner_references().iter().any(|reference| Uid::new(&reference.uid) == owner.at.uid) {
                    dependents.push(self.object(&kind, meta)?);
                }
            }
        }
        Ok(dependents)
    }

    fn object(&self, kind: &Kind, meta: PartialObjectMeta) -> Result<Object> {
        // Some aggregated APIs leave these out. Such an object proves nothing, and cannot be written safely.
        let uid = meta.uid().filter(|uid| !uid.is_empty()).ok_or("an object has no UID")?;
        let version = meta.resource_version().filter(|version| !version.is_empty());
        let version = version.ok_or("an object has no resourceVersion")?;
        let at = Coordinate {
            api_version: kind.resource.api_version.clone(),
            kind: kind.resource.kind.clone(),
            namespace: meta.namespace().unwrap_or_default(),
            name: meta.name_any(),
            uid: Uid::new(&uid),
        };
        Ok(Object { api: self.api(kind, &at.namespace), at, version, meta })
    }
}

/// One version of an object. Each write names its UID and its resourceVersion, so it fails if the object has changed.
struct Object {
    api: Api<PartialObjectMeta>,
    at: Coordinate,
    version: String,
    meta: PartialObjectMeta,
}

impl Object {
    fn finalizer_policy(&self) -> Propagation {
        policy_of_finalizers(|name| self.meta.finalizers().iter().any(|finalizer| finalizer == name))
    }

    /// The policy with which the object is being deleted, if it is.
    fn deletion(&self) -> Option<Propagation> {
        self.meta.metadata.deletion_timestamp.is_some().then(|| self.finalizer_policy())
    }

    fn references_to(&self, owner: &Object) -> impl Iterator<Item = OwnerReference> {
        let references = self.meta.owner_references().iter().map(OwnerReference::from);
        references.filter(|reference| Uid::new(&reference.uid) == owner.at.uid)
    }

    async fn delete(&self, policy: Propagation) -> Result<()> {
        // A second DELETE could replace the policy of the first.
        if self.deletion().is_some() {
            return Ok(());
        }
        let options = match policy {
            Propagation::Background => DeleteParams::background(),
            Propagation::Foreground => DeleteParams::foreground(),
            Propagation::Orphan => DeleteParams::orphan(),
        };
        let preconditions =
            Preconditions { uid: self.meta.uid(), resource_version: Some(self.version.clone()) };
        self.api.delete(&self.at.name, &options.preconditions(preconditions)).await?;
        println!("deleted {} with {policy}", self.at);
        Ok(())
    }

    async fn remove_finalizer(&self, name: &str) -> Result<Outcome> {
        let others: Vec<&String> = self.meta.finalizers().iter().filter(|other| *other != name).collect();
        self.patch("finalizers", json!(others)).await?;
        Ok(Outcome::Done)
    }

    async fn patch(&self, field: &str, value: serde_json::Value) -> Result<()> {
        let patch =
            json!({ "metadata": { "uid": self.meta.uid(), "resourceVersion": self.version, field: value } });
        self.api.patch(&self.at.name, &PatchParams::default(), &Patch::Merge(patch)).await?;
        Ok(())
    }
}

//! The simulated API server as a state machine. Each state is saved as a snapshot, and the results of user actions are
//! memoized.
//!
//! A state consists of the *content* of each object: its metadata without the resourceVersion, and how often a user has
//! changed it. An object never returns to an earlier content, because the collector only removes references and
//! finalizers, nothing can undo a deletion, and changes by users are counted. So each distinct content of an object
//! gets a *content number*, from which its resourceVersion is derived.

use std::sync::Arc;

use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Reply, Request};
use gc_client::{ObjectMeta, OwnerReference};
use hashbrown::HashMap;
use jiff::Timestamp;
use serde_json::{Value, json};

use super::super::kinds::{DEFINITIONS_PATH, KINDS, Kind};
use super::super::link::{reply, to_wire};
use super::super::truth::{COLLECTOR, Check, Violation, precondition};
use super::graphs::{OBJECTS_MAX, World};
use crate::sim::{self, ApiServer, Snapshot, object_meta};

pub(super) const NAMESPACE: &str = "default";
pub(super) const HOLD: &str = "example.com/hold";
/// The content number of an object that does not exist.
pub(super) const GONE: u8 = u8::MAX;
/// A resourceVersion that no object has on the simulated server. It replaces a stale precondition in a request, so that
/// the server rejects the request.
const STALE: &str = "1";
const CONFIG_MAP: &Kind = &KINDS[0];
const WIDGET: &Kind = &KINDS[4];

/// For each object, the number that identifies its current `Content`, or `GONE`.
pub(super) type Contents = [u8; OBJECTS_MAX];

/// One version of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Content {
    /// The metadata, with a synthetic resourceVersion.
    pub meta: ObjectMeta,
    /// How often a user has changed the object.
    user_changes: u8,
    /// Bit sets of the owners that the object references, and of the owners that it blocks.
    pub names: u8,
    pub blocks: u8,
}

impl Content {
    pub(super) fn has(&self, finalizer: &str) -> bool {
        self.meta.finalizers.iter().any(|f| f == finalizer)
    }

    pub(super) fn is_orphaning(&self) -> bool {
        self.meta.being_deleted && self.has(ORPHAN_FINALIZER)
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.meta.being_deleted && self.has(FOREGROUND_FINALIZER) && !self.has(ORPHAN_FINALIZER)
    }
}

/// An action of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Act {
    Delete(usize, &'static str),
    /// Removes the finalizer of another controller.
    RemoveFinalizer(usize),
}

/// The API server of one world, with a snapshot of each state that it has been in.
pub(super) struct Server {
    pub kind: &'static Kind,
    /// The UIDs of the objects, followed by that of the owner that never exists.
    pub uids: Vec<String>,
    api: ApiServer,
    contents: Vec<Vec<Content>>,
    snapshots: HashMap<Contents, Snapshot>,
    acts: HashMap<(Contents, Act), Contents>,
}

impl Server {
    /// Creates a server with the objects of a world, and returns it with their initial contents.
    pub(super) fn new(world: &World, is_custom: bool) -> Result<(Server, Contents), Violation> {
        let kind = if is_custom { WIDGET } else { CONFIG_MAP };
        let mut server = Server {
            kind,
            uids: Vec::new(),
            api: ApiServer::new(1),
            contents: vec![Vec::new(); OBJECTS_MAX],
            snapshots: HashMap::new(),
            acts: HashMap::new(),
        };
        if kind.custom {
            server.must(&sim::Request::post(DEFINITIONS_PATH, &kind.definition()))?;
        }
        for object in 0..world.objects {
            let body = json!({
                "apiVersion": kind.preferred(), "kind": kind.kind, "metadata": {"name": name(object)},
            });
            server.must(&sim::Request::post(&kind.path(NAMESPACE, ""), &body))?;
            let uid = server.object(object).map(|o| object_meta(&o).uid).unwrap_or_default();
            server.uids.push(uid);
        }
        server.uids.push("00000000-0000-4000-8000-000000000000".into());
        for object in 0..world.objects {
            let owners: Vec<Value> =
                world.owners(object).map(|(owner, blocks)| server.reference(owner, blocks)).collect();
            let finalizers: &[&str] = if world.held == Some(object) { &[HOLD] } else { &[] };
            let body = json!({"metadata": {"ownerReferences": owners, "finalizers": finalizers}});
            server.must(&sim::Request::merge_patch(&kind.path(NAMESPACE, &name(object)), &body))?;
        }
        let contents = server.look([GONE; OBJECTS_MAX], None);
        Ok((server, contents))
    }

    fn reference(&self, owner: usize, blocks: bool) -> Value {
        let kind = self.kind;
        json!({
            "apiVersion": kind.preferred(), "kind": kind.kind, "name": name(owner),
            "uid": self.uids.get(owner), "blockOwnerDeletion": blocks,
        })
    }

    fn must(&mut self, request: &sim::Request) -> Result<(), Violation> {
        let code = self.api.handle(Timestamp::UNIX_EPOCH, request).code;
        if code < 300 { Ok(()) } else { Check::OtherWrite.fail(format!("{code} for {request:?}")) }
    }

    fn object(&self, number: usize) -> Option<Arc<Value>> {
        self.api.object(&self.kind.store(), NAMESPACE, &name(number))
    }

    /// Reads all objects from the server and returns their content numbers. `before` has the previous numbers. If the
    /// last step was a user's action, `by_user` is the index of the object that the user acted on.
    fn look(&mut self, before: Contents, by_user: Option<usize>) -> Contents {
        let mut contents = [GONE; OBJECTS_MAX];
        for (object, place) in contents.iter_mut().enumerate() {
            let Some(value) = self.object(object) else { continue };
            let mut meta = object_meta(&value);
            meta.resource_version.clear();
            let known = self.at(before, object);
            let is_changed =
                by_user == Some(object) && known.is_some_and(|known| !is_same(&known.meta, &meta));
            let user_changes = known.map_or(0, |known| known.user_changes) + u8::from(is_changed);
            *place = self.number_of(object, meta, user_changes);
        }
        if !self.snapshots.contains_key(&contents) {
            self.snapshots.insert(contents, self.api.snapshot());
        }
        contents
    }

    fn number_of(&mut self, object: usize, mut meta: ObjectMeta, user_changes: u8) -> u8 {
        let known = &mut self.contents[object];
        let same = |content: &Content| content.user_changes == user_changes && is_same(&content.meta, &meta);
        if let Some(at) = known.iter().position(same) {
            return u8::try_from(at).unwrap_or(GONE);
        }
        let bits = |blocking: bool| {
            let counts = |r: &&OwnerReference| !blocking || r.block_owner_deletion == Some(true);
            let references = meta.owner_references.iter().filter(counts);
            references.fold(0, |bits, r| bits | bit_of(&self.uids, &r.uid))
        };
        let (names, blocks) = (bits(false), bits(true));
        // Content numbers follow the order in which the search finds the contents, so a later change can have a lower
        // number. Adding 1,000 per user change ensures that each user change increases the resourceVersion.
        meta.resource_version = (1_000 * usize::from(user_changes) + known.len() + 1).to_string();
        known.push(Content { meta, user_changes, names, blocks });
        u8::try_from(known.len() - 1).unwrap_or(GONE)
    }

    pub(super) fn content(&self, object: usize, number: u8) -> Option<&Content> {
        self.contents.get(object)?.get(usize::from(number))
    }

    /// The content of `object` in the state `contents`. `None` if the object does not exist.
    pub(super) fn at(&self, contents: Contents, object: usize) -> Option<&Content> {
        self.content(object, *contents.get(object)?)
    }

    pub(super) fn present(&self, contents: Contents) -> impl Iterator<Item = (usize, &Content)> {
        (0..OBJECTS_MAX).filter_map(move |object| Some((object, self.at(contents, object)?)))
    }

    /// Applies a user's action to the state `from`, and returns the resulting state. This is `from` again if the action
    /// has no effect.
    pub(super) fn act(&mut self, from: Contents, act: Act) -> Contents {
        if let Some(&to) = self.acts.get(&(from, act)) {
            return to;
        }
        let (Act::Delete(object, _) | Act::RemoveFinalizer(object)) = act;
        let path = self.kind.path(NAMESPACE, &name(object));
        let request = match act {
            Act::Delete(_, policy) => sim::Request::delete(&format!("{path}?propagationPolicy={policy}")),
            Act::RemoveFinalizer(_) => {
                let finalizers =
                    self.at(from, object).into_iter().flat_map(|content| &content.meta.finalizers);
                let rest: Vec<&String> = finalizers.filter(|f| *f != HOLD).collect();
                sim::Request::merge_patch(&path, &json!({"metadata": {"finalizers": rest}}))
            }
        };
        self.api.restore(&self.snapshots[&from]);
        self.api.handle(Timestamp::UNIX_EPOCH, &request);
        let to = self.look(from, Some(object));
        self.acts.insert((from, act), to);
        to
    }

    /// Handles a request of the collector in the state `from`, and returns the reply and the resulting state.
    /// Translates between the synthetic resourceVersions that the collector sees and those of the simulated server.
    pub(super) fn answer(&mut self, from: Contents, request: &Request) -> (Reply, Contents) {
        self.api.restore(&self.snapshots[&from]);
        let object = self.object_of(request);
        let real = object.and_then(|object| self.object(object)).map(|o| object_meta(&o).resource_version);
        let known = object.map(|object| self.version(object, from)).unwrap_or_default();
        let request = with_version(request, |text| match &real {
            Some(real) if text == known => real.clone(),
            _ => STALE.into(),
        });
        let response = self.api.handle(Timestamp::UNIX_EPOCH, &to_wire(&request, COLLECTOR, None));
        let to = self.look(from, None);
        let mut reply = reply(&request, &response);
        if let (Reply::Object(live), Some(object)) = (&mut reply, object) {
            live.resource_version = self.version(object, to);
        }
        (reply, to)
    }

    /// The resourceVersion of `object` in the state `contents`, or an empty string if the object does not exist.
    fn version(&self, object: usize, contents: Contents) -> String {
        self.at(contents, object).map(|content| content.meta.resource_version.clone()).unwrap_or_default()
    }

    /// The index of the object that a request targets.
    pub(super) fn object_of(&self, request: &Request) -> Option<usize> {
        (0..OBJECTS_MAX).find(|&object| name(object) == request.target().name)
    }
}

/// Whether two versions of an object have the same deletion state, finalizers and owner references.
fn is_same(a: &ObjectMeta, b: &ObjectMeta) -> bool {
    a.being_deleted == b.being_deleted
        && a.finalizers == b.finalizers
        && a.owner_references == b.owner_references
}

pub(super) fn name(object: usize) -> String {
    format!("o{object}")
}

pub(super) fn bit_of(uids: &[String], uid: &str) -> u8 {
    uids.iter().position(|held| held == uid).map_or(0, |at| 1 << at)
}

/// Replaces the resourceVersion in a request, if there is one.
fn with_version(request: &Request, change: impl Fn(&str) -> String) -> Request {
    let mut request = request.clone();
    match &mut request {
        Request::Read(_) => {}
        Request::Delete { resource_version, .. } => *resource_version = change(resource_version),
        Request::Patch { body, .. } => {
            if let Some(version) = precondition(body, "resourceVersion") {
                // The first key matches a strategic merge patch, the second a JSON patch.
                for key in [r#""resourceVersion":"#, r#""path":"/metadata/resourceVersion","value":"#] {
                    let new = format!("{key}\"{}\"", change(&version));
                    *body = body.replace(&format!("{key}\"{version}\""), &new);
                }
            }
        }
    }
    request
}

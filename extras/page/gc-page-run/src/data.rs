//! The data that the script of the live page reads (R14).
//!
//! The data names only objects that the client may list (R14b). The state is never locked during an access review.

use std::collections::{BTreeMap, BTreeSet};

use gc_explain::{Relative, Relatives, Remaining, Stuck, search, terminating};
use gc_graph::{Coordinate, Node, Uid};
use gc_journal::journal::{Record, Summary};
use gc_serve::{Answer, EVENTS, Query, Viewer, parameter};
use gc_telemetry::status::{HoldFilter, Status};
use gc_threads::lock;
use serde_json::{Value, json};

use crate::held::HeldObjects;
use crate::live_page::LivePage;
use crate::{causes, commands, volumes};

/// Answers a data request from the live page's script. Returns `None` if `path` is not one of the data endpoints.
pub(crate) fn data(path: &str, query: &Query, page: &LivePage, viewer: &Viewer<'_>) -> Option<Answer> {
    let parameter = |name| parameter(query, name).unwrap_or_default();
    let view = View { page, viewer, namespace: parameter("namespace") };
    Some(match path {
        "/ui/events" => {
            let data = json!({"status": view.status(), "stuck": view.stuck(), "deletions": view.deletions()});
            Answer::ok(EVENTS, format!("data: {data}\n\n"))
        }
        "/ui/status" => Answer::json(&view.status()),
        "/ui/stuck" => Answer::json(&view.stuck()),
        "/ui/deletions" => Answer::json(&view.deletions()),
        "/ui/search" => Answer::json(&view.with_claims(json!(view.search(parameter("text"))))),
        "/ui/relatives" => Answer::json(&view.with_claims(view.relatives(&Uid::new(parameter("uid"))))),
        "/ui/journal" => Answer::json(&view.journal(parameter("name"))),
        "/ui/deleted" => {
            let may_list = |resource: &str, namespace: &str| viewer.may_list(resource, namespace);
            match page.journal.deleted_with_volumes(&page.sources.state, query, &may_list) {
                Ok(found) => {
                    let mut deletions = json!(found);
                    let is_whole =
                        ["because", "type", "name", "search"].iter().all(|it| parameter(it).is_empty());
                    let is_wanted = |namespace: &str| {
                        is_whole
                            && ["", namespace].contains(&parameter("namespace"))
                            && may_list("persistentvolumeclaims", namespace)
                    };
                    // An observer of one namespace runs with the rights of a tenant.
                    let may_read = may_list("persistentvolumes", "") && page.watched_namespace.is_empty();
                    let client = may_read.then_some(&page.client);
                    if is_whole || !found.volumes.items.is_empty() {
                        deletions["volumes"] =
                            volumes::present_state(found.volumes, client, page, &is_wanted);
                    }
                    commands::add_undo(&mut deletions);
                    mark_recreated(&mut deletions, page);
                    causes::explain_absent_owners(&mut deletions, page, &|owner| view.is_visible(owner));
                    Answer::json(&deletions)
                }
                Err(error) => Answer::error(400, &error.to_string()),
            }
        }
        "/debug/remaining" => Answer::json(&remaining(query, page)),
        _ => return None,
    })
}

/// The objects that block the deletion of a terminating object, for `kubectl gc why` (X1c).
fn remaining(query: &Query, page: &LivePage) -> Option<Remaining> {
    let uid = Uid::new(parameter(query, "uid")?);
    let state = lock(&page.sources.state);
    let remaining = Remaining::new(&state, &uid, page.journal.now())?;
    let target = state.graph().get(&uid)?.coordinate();
    drop(state);
    Some(Remaining { last_gone_seconds: page.journal.last_gone_seconds(&target), ..remaining })
}

/// Sets `isRecreated` for the causes and single deletions whose name another object has now.
fn mark_recreated(deletions: &mut Value, page: &LivePage) {
    let fields = deletions.as_object_mut().into_iter().flatten();
    let lists = fields.filter(|(field, _)| ["causes", "others"].contains(&field.as_str()));
    let mut by_name: BTreeMap<String, Vec<&mut Value>> = BTreeMap::new();
    for object in lists.filter_map(|(_, list)| list.as_array_mut()).flatten() {
        by_name.entry(object["name"].as_str().unwrap_or_default().into()).or_default().push(object);
    }
    if by_name.is_empty() {
        return;
    }
    for node in lock(&page.sources.state).graph().nodes().filter(|node| !node.is_virtual()) {
        for old in by_name.get_mut(node.name()).into_iter().flatten() {
            let is_same_kind = old["kind"] == node.kind() && old["apiVersion"] == node.api_version();
            let uid = node.uid().to_string();
            if is_same_kind && old["namespace"] == node.namespace() && old["uid"] != uid {
                old["isRecreated"] = true.into();
            }
        }
    }
}

/// The data that one client may see.
struct View<'a> {
    page: &'a LivePage,
    viewer: &'a Viewer<'a>,
    /// The namespace that the user has chosen for holds, searches and terminating objects; empty for all.
    namespace: &'a str,
}

impl View<'_> {
    fn is_visible(&self, object: &Coordinate) -> bool {
        self.may_list(&object.api_version, &object.kind, &object.namespace)
    }

    fn may_list(&self, api_version: &str, kind: &str, namespace: &str) -> bool {
        self.viewer.may_list_all() || {
            let resource = lock(&self.page.sources.state).kinds().resolve(api_version, kind).cloned();
            resource.is_some_and(|it| {
                self.viewer.may_list(&it.to_string(), if it.namespaced { namespace } else { "" })
            })
        }
    }

    /// Returns the status. Its messages can mention any object, so they are withheld from a client without access to
    /// `/status`. Such a client still gets the counts.
    fn status(&self) -> Value {
        let holds = HoldFilter { namespace: self.namespace, ..HoldFilter::default() };
        let mut status = json!(Status::filtered(&self.page.sources, self.page.lease.as_ref(), &holds));
        if status["notReady"] == ""
            && !self.page.storage.is_readable(&self.page.client, &self.page.watched_namespace)
        {
            status["notReady"] = "the API server does not answer a read from its storage".into();
        }
        if let Some(fields) = status.as_object_mut().filter(|_| !self.viewer.may_get("/status")) {
            for (name, field) in fields {
                match name.as_str() {
                    "version" | "leader" => {}
                    "notReady" if *field == "" => {}
                    "notReady" => *field = "reason withheld".into(),
                    _ => {
                        *field =
                            field.get("count").map(|count| json!({ "count": count, "items": [] })).into();
                    }
                }
            }
        }
        status["isDryRun"] = self.is_dry_run().into();
        status["hasCascadeLimit"] =
            lock(&self.page.flags).get("cascade-limit").is_some_and(|it| !it.is_empty()).into();
        status["terminatingCount"] =
            terminating::count_long(&lock(&self.page.sources.state), self.page.journal.now()).into();
        status["allTerminatingCount"] = terminating::count(&lock(&self.page.sources.state)).into();
        status["watchedNamespace"] = self.page.watched_namespace.as_str().into();
        let ignored = lock(&self.page.flags).get("gc-ignored-resources").cloned().unwrap_or_default();
        status["ignoredKindCount"] = ignored.split_terminator(',').count().into();
        // `kubectl gc ui` sets this value for the dry run in its own process.
        status["isInPlugin"] = self.page.is_in_plugin.into();
        status["cluster"] = self.page.cluster.as_str().into();
        status["mayListAll"] = self.viewer.may_list_all().into();
        status["namespaceGap"] = self.namespace_gap().into();
        commands::add_general(&mut status);
        status
    }

    /// Why empty lists say nothing good about the chosen namespace.
    fn namespace_gap(&self) -> Option<&'static str> {
        if self.namespace.is_empty() {
            return None;
        }
        if !["", self.namespace].contains(&self.page.watched_namespace.as_str()) {
            return Some("unwatched");
        }
        if !self.viewer.may_list("*.*", self.namespace) {
            return Some("forbidden");
        }
        let is_sign = |node: Node<'_>| {
            node.namespace() == self.namespace || node.kind() == "Namespace" && node.name() == self.namespace
        };
        let is_seen = lock(&self.page.sources.state).graph().nodes().any(is_sign);
        (!is_seen).then_some("unseen")
    }

    /// The causes of `kubectl gc stuck`. A cause without a visible object keeps only its count.
    fn stuck(&self) -> Value {
        let now = self.page.journal.now();
        let mut stuck = Stuck::new(&lock(&self.page.sources.state), now, self.namespace);
        for cause in &mut stuck.causes {
            cause.objects.retain(|object| self.is_visible(object));
            cause.holds.retain(|object| self.is_visible(object));
            if cause.objects.is_empty() {
                let count = std::mem::take(cause).count;
                cause.count = count;
            }
        }
        // A count for one namespace would say too much about a namespace that the client may not list.
        if !self.namespace.is_empty() && !self.viewer.may_list_all() {
            stuck.causes.retain(|cause| !cause.objects.is_empty());
            stuck.cause_count = stuck.causes.len();
            stuck.count = if stuck.causes.is_empty() { 0 } else { stuck.count };
        }
        let mut stuck = self.with_claims(json!(stuck));
        commands::add_why(&mut stuck);
        stuck
    }

    /// Adds the field `claim` to each volume in `data`, if the client may list the claim after which it is named.
    fn with_claims(&self, mut data: Value) -> Value {
        if let (Some("PersistentVolume"), Some(name)) = (data["kind"].as_str(), data["name"].as_str()) {
            let claim = self.page.journal.claim_of(lock(&self.page.sources.state).graph(), name);
            if let Some(claim) = claim.filter(|claim| self.is_visible(claim)) {
                data["claim"] = format!("{}/{}", claim.namespace, claim.name).into();
            }
            return data;
        }
        let complete = |part: &mut Value| *part = self.with_claims(part.take());
        match &mut data {
            Value::Array(items) => items.iter_mut().for_each(complete),
            Value::Object(fields) => fields.values_mut().for_each(complete),
            _ => {}
        }
        data
    }

    fn deletions(&self) -> Summary {
        let mut summary = self.page.journal.summary();
        summary.causes.retain(|cause| self.is_visible(&cause.object));
        summary
    }

    /// Searches the objects that the client may list. Permissions are checked before the results are truncated;
    /// otherwise the number of results would reveal whether hidden objects match. If the client may not list
    /// everything, only cluster-scoped objects and the namespaces named in `text` are searched, to limit access
    /// reviews.
    fn search(&self, text: &str) -> Vec<Coordinate> {
        let is_chosen = |node: Node<'_>| ["", node.namespace()].contains(&self.namespace);
        if self.viewer.may_list_all() {
            return search(lock(&self.page.sources.state).graph(), text, is_chosen);
        }
        let scope_of =
            |node: Node<'_>| [node.api_version(), node.kind(), node.namespace()].map(str::to_owned);
        let namespaces: BTreeSet<&str> = text.split([' ', '/']).chain(["", self.namespace]).collect();
        let is_searched =
            |node: Node<'_>| !node.is_virtual() && is_chosen(node) && namespaces.contains(node.namespace());
        let mut scopes = BTreeSet::new();
        search(lock(&self.page.sources.state).graph(), text, |node| {
            is_searched(node) && scopes.insert(scope_of(node))
        });
        scopes.retain(|[api_version, kind, namespace]| self.may_list(api_version, kind, namespace));
        let is_included = |node: Node<'_>| is_searched(node) && scopes.contains(&scope_of(node));
        let mut found = search(lock(&self.page.sources.state).graph(), text, is_included);
        found.retain(|object| self.is_visible(object));
        found
    }

    /// Returns the relatives of an object. Those that are held have the field `isHeld`, and those that are terminating
    /// have `finalizers`.
    fn relatives(&self, uid: &Uid) -> Value {
        let mut relatives = Relatives::new(lock(&self.page.sources.state).graph(), uid);
        if !relatives.objects.first().is_some_and(|it| self.is_visible(&it.object)) {
            relatives = Relatives { objects: Vec::new(), is_complete: true };
        }
        for hidden in relatives.objects.iter_mut().filter(|it| !self.is_visible(&it.object)) {
            hidden.object = Coordinate { name: "(no permission)".into(), ..Coordinate::default() };
        }
        let is_dry_run = self.is_dry_run();
        let state = lock(&self.page.sources.state);
        let mut held = HeldObjects::new(&state);
        let describe = |relative: &Relative| {
            let mut fields = json!(relative);
            match state.graph().get(&relative.object.uid) {
                Some(node) if node.is_being_deleted() => {
                    fields["finalizers"] = terminating::awaited_by(&state, node).collect();
                }
                Some(node) if !is_dry_run && held.contains(node) => fields["isHeld"] = true.into(),
                _ => {}
            }
            fields
        };
        let objects: Value = relatives.objects.iter().map(describe).collect();
        json!({ "objects": objects, "isComplete": relatives.is_complete })
    }

    fn is_dry_run(&self) -> bool {
        lock(&self.page.flags).get("dry-run").is_some_and(|it| it == "true")
    }

    fn journal(&self, name: &str) -> Vec<Record> {
        let mut records = self
            .page
            .journal
            .find(&[("name".into(), name.into()), ("namespace".into(), self.namespace.into())])
            .unwrap_or_default();
        records.retain(|record| self.viewer.may_list(&record.resource, &record.namespace));
        // Hide owners and causes unless the client may list everything. A more precise check is not possible, because
        // the journal does not store the namespaces of owners.
        for record in records.iter_mut().filter(|_| !self.viewer.may_list_all()) {
            (record.owners, record.causes) = Default::default();
        }
        records
    }
}

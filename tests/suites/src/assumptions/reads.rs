//! Checks what reads and lists prove: that an object is absent, that its state is current, and that a list is complete.

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::wire::{Format, read_list};
use gc_client::{ApiResource, Propagation, Request};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, delete, get, patch, version_of};
use crate::assumptions::servers::{NAMESPACE, Servers, ensure_refused, object, thing, widgets};
use crate::support::api::Api;
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::threads;

/// The pause in each loop iteration of the checks that run continuously. It leaves server capacity for the other
/// checks.
const PAUSE: Duration = Duration::from_millis(10);
/// How often `keep_changing` updates a CRD. Each update makes the server replace the handler for the CRD's objects.
const CHANGE_EVERY: Duration = Duration::from_secs(2);
const METADATA_LIST: &str =
    "application/vnd.kubernetes.protobuf;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

pub fn named_404(servers: &Servers) -> Result<String> {
    let definitions = kinds::custom_resource_definition();
    let mut existing = Vec::new();
    for resource in
        [kinds::config_map(), kinds::namespace(), definitions.clone(), widgets(), thing(0), thing(299)]
    {
        let made = servers.create(&resource, Value::Null)?;
        existing.push((resource, made.name, made.path));
    }
    let ask_one = |api: &Api| -> Result<(u64, u64)> {
        let (mut reads, mut refusals) = (0, 0);
        while !servers.is_over() {
            for (resource, name, path) in &existing {
                let reply = get(api, path);
                ensure(!reply.proves_absent(resource, name), || format!("{path} exists, but: {reply}"))?;
                reads += u64::from(matches!(reply, Reply::Ok(_)));
                refusals += u64::from(matches!(reply, Reply::Refused(_)));
            }
            thread::sleep(PAUSE);
        }
        Ok((reads, refusals))
    };
    thread::scope(|scope| {
        let second = scope.spawn(|| ask_one(&servers.second));
        let changing = scope.spawn(|| keep_changing(servers, &thing(0)));
        let (reads, refusals) = ask_one(&servers.first)?;
        let (second_reads, second_refusals) = threads::join(second)??;
        let changes = threads::join(changing)?;
        ensure(reads > 0 && second_reads > 0 && changes > 0, || {
            format!("{reads} and {second_reads} reads, {changes} changes: nothing was tried")
        })?;
        let (reads, refusals) = (reads + second_reads, refusals + second_refusals);
        Ok(format!("{reads} reads, {refusals} refusals, {changes} changes of a definition"))
    })
}

/// Updates the CRD of `resource` every [`CHANGE_EVERY`] until the checks end. Returns the number of successful updates.
fn keep_changing(servers: &Servers, resource: &ApiResource) -> usize {
    let path = kinds::definition_path(resource);
    let mut changes = 0;
    let mut next = Instant::now();
    while !servers.is_over() {
        if Instant::now() >= next {
            let mut version = kinds::version("v1", true);
            version["schema"]["openAPIV3Schema"]["description"] = format!("change {changes}").into();
            let reply = patch(&servers.first, &path, &json!({ "spec": { "versions": [version] } }));
            changes += usize::from(matches!(reply, Reply::Ok(_)));
            next += CHANGE_EVERY;
        }
        thread::sleep(PAUSE);
    }
    changes
}

pub fn unreadable_kinds(servers: &Servers) -> Result<String> {
    let resources = [
        kinds::cluster_scoped("authentication.k8s.io", "v1", "tokenreviews", "TokenReview"),
        kinds::cluster_scoped("", "v1", "componentstatuses", "ComponentStatus"),
        kinds::namespaced("", "v1", "bindings", "Binding"),
    ];
    let mut codes = Vec::new();
    for resource in &resources {
        let path = resource.path(NAMESPACE, "nobody");
        match get(&servers.first, &path) {
            Reply::Refused(status) if [404, 405].contains(&status.code) => codes.push(status.code),
            other => return Err(Failure::new(format!("{path}: {other}"))),
        }
    }
    Ok(format!("answered with {codes:?}"))
}

pub fn reads_are_current(servers: &Servers) -> Result<String> {
    each_change_shows(servers, &|api, resource, name| match get(api, &resource.path(NAMESPACE, name)) {
        Reply::Ok(found) => Some(version_of(&found)),
        reply if reply.proves_absent(resource, name) => Some(0),
        _ => None,
    })
}

pub fn lists_are_current(servers: &Servers) -> Result<String> {
    each_change_shows(servers, &|api, resource, name| {
        let items = list_in_pages(api, &resource.path("", ""), 500)?;
        let found = items.iter().find(|item| item.meta("name") == name);
        Some(found.map_or(0, version_of))
    })
}

/// Lists all items page by page. `None` if any request fails.
fn list_in_pages(api: &Api, collection: &str, limit: usize) -> Option<Vec<Value>> {
    let mut items = Vec::new();
    let mut path = format!("{collection}?limit={limit}");
    loop {
        let mut page = get(api, &path).ok()?;
        items.append(page["items"].as_array_mut()?);
        match page.meta("continue") {
            "" => return Some(items),
            token => path = format!("{collection}?limit={limit}&continue={token}"),
        }
    }
}

/// Creates, changes and deletes objects on one server, and reads them on the other server after each acknowledged
/// write. `look` returns the version of an object, 0 if it does not exist, or `None` if the server does not answer.
fn each_change_shows(
    servers: &Servers,
    look: &dyn Fn(&Api, &ApiResource, &str) -> Option<u64>,
) -> Result<String> {
    let resources = [kinds::config_map(), widgets(), kinds::service_account()];
    let (mut looks, mut unknown) = (0, 0);
    let mut compare = |reader: &Api, resource: &ApiResource, name: &str, expected: u64, change: &str| {
        let Some(found) = look(reader, resource, name) else {
            unknown += 1;
            return Ok(());
        };
        looks += 1;
        ensure(found == expected, || {
            format!("{} {name} {change}: version {found}, not {expected}", resource.resource)
        })
    };
    for round in 0.. {
        if servers.is_over() {
            break;
        }
        thread::sleep(PAUSE);
        let resource = &resources[round % resources.len()];
        // The number of kinds is odd and the servers alternate, so each kind is written through both servers.
        let [writer, reader] = servers.in_alternating_order(round);
        let name = servers.fresh_name("shown");
        let path = resource.path(NAMESPACE, &name);
        let created = ask::create_named(writer, resource, NAMESPACE, &name);
        let Some(created) = created.ok() else { continue };
        compare(reader, resource, &name, version_of(&created), "after its creation")?;
        let changed = patch(writer, &path, &json!({ "metadata": { "labels": { "changed": "yes" } } }));
        let Some(changed) = changed.ok() else { continue };
        compare(reader, resource, &name, version_of(&changed), "after a change")?;
        if delete(writer, &path, Propagation::Background, &Value::Null).ok().is_some() {
            compare(reader, resource, &name, 0, "after its deletion")?;
        }
    }
    ensure(looks > 0, || "no server answered".into())?;
    Ok(format!("{looks} looks, {unknown} without an answer"))
}

pub fn versions_grow(servers: &Servers) -> Result<String> {
    let resources = [kinds::config_map(), widgets(), thing(1), kinds::namespace(), kinds::api_service()];
    let highest = AtomicU64::new(0);
    let ask_one = |api: &Api| -> Result<u64> {
        let mut lists = 0;
        for resource in resources.iter().cycle() {
            if servers.is_over() {
                break;
            }
            thread::sleep(PAUSE);
            let before = highest.load(Ordering::Relaxed);
            let path = format!("{}?limit=1", resource.path("", ""));
            let Some(list) = get(api, &path).ok() else { continue };
            let version = version_of(&list);
            ensure(version >= before, || {
                format!("{path} has version {:?} after {before}", list.meta("resourceVersion"))
            })?;
            highest.fetch_max(version, Ordering::Relaxed);
            lists += 1;
        }
        Ok(lists)
    };
    thread::scope(|scope| {
        let second = scope.spawn(|| ask_one(&servers.second));
        let (first, second) = (ask_one(&servers.first)?, threads::join(second)??);
        ensure(first > 0 && second > 0, || "one server answered no list".into())?;
        Ok(format!("{} lists", first + second))
    })
}

pub fn pages(servers: &Servers) -> Result<String> {
    let mut expired = 0;
    for (resource, compacts) in
        [(kinds::config_map(), false), (widgets(), false), (kinds::config_map(), true), (widgets(), true)]
    {
        // Use a separate namespace, because the other checks keep creating and deleting objects in the shared one.
        let namespace = servers.create(&kinds::namespace(), Value::Null)?.name;
        let collection = resource.path(&namespace, "");
        let create =
            |name: &str| ask::create_named(&servers.first, &resource, &namespace, name).expect(&collection);
        let names: Vec<String> = (10..30).map(|number| format!("page-{number}")).collect();
        names.iter().try_for_each(|name| create(name).map(drop))?;

        let mut page = ask::list(&servers.first, &format!("{collection}?limit=5"))?;
        let mut seen: Vec<String> = Vec::new();
        for round in 0.. {
            seen.extend(page["items"].elements().map(|item| item.meta("name").to_owned()));
            let token = page.meta("continue").to_owned();
            if token.is_empty() {
                ensure(seen == names, || format!("{collection}: {seen:?} on all pages"))?;
                break;
            }
            // Between two pages, create one object that sorts before the continue token and one that sorts after it.
            // Also delete an object that has not been listed yet. The remaining pages must show none of these changes,
            // because a list is a snapshot from the time of its first page.
            create(&format!("page-{}x", 10 + 5 * round))?;
            create(&format!("page-{}x", 28 - round))?;
            let last = format!("{collection}/page-{}", 29 - round);
            delete(&servers.first, &last, Propagation::Background, &Value::Null).expect(&last)?;
            if compacts && round == 1 {
                servers.compact()?;
            }
            let next = format!("{collection}?limit=5&continue={token}");
            match get(servers.in_alternating_order(round)[1], &next) {
                Reply::Ok(found) => page = found,
                reply => {
                    ensure_refused(&reply, &[410], &next)?;
                    ensure(compacts, || format!("{next} was refused without a compaction"))?;
                    expired += 1;
                    break;
                }
            }
        }
    }
    Ok(format!("4 lists, {expired} refused after a compaction"))
}

pub fn page_on_a_stale_server(servers: &Servers) -> Result<String> {
    let collection = widgets().path(NAMESPACE, "");
    // Wait until the second server's watch cache is ready: `list` retries until then. Before that, the server reads all
    // pages from etcd, so a stale cache would have no effect.
    ask::list(&servers.second, &collection)?;
    servers.while_second_is_stale(|| {
        servers.create(&widgets(), Value::Null)?;
        let last = servers.create(&widgets(), Value::Null)?;
        let first = ask::list(&servers.second, &format!("{collection}?limit=1"))?;
        let next = get(&servers.second, &format!("{collection}?limit=1&continue={}", first.meta("continue")));
        let is_refused = matches!(&next, Reply::Refused(status)
            if status.code == 504 && status.message.starts_with("Timeout: Too large resource version"));
        ensure(is_refused, || format!("the second page: {next}"))?;
        let whole = ask::list(&servers.second, &format!("{collection}?limit=0"))?;
        let mut items = whole["items"].elements();
        ensure(items.any(|item| item.meta("name") == last.name), || format!("the list lacks {}", last.path))?;
        Ok("504 for the second page, and a current list without pages".into())
    })
}

pub fn metadata_lists(servers: &Servers) -> Result<String> {
    let owner =
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "u", "controller": false });
    let mut compared = 0;
    for resource in [kinds::config_map(), widgets(), kinds::service()] {
        let namespace = servers.create(&kinds::namespace(), Value::Null)?.name;
        let collection = resource.path(&namespace, "");
        for metadata in [json!({}), json!({ "ownerReferences": [owner] }), json!({ "finalizers": ["a.b/c"] })]
        {
            let name = servers.fresh_name("listed");
            let new = object(&resource, &name, metadata);
            ask::create(&servers.first, &collection, &new).expect(&collection)?;
        }
        let full = ask::list(&servers.first, &collection)?;
        let fields = |item: &Value| {
            let metadata = &item["metadata"];
            let (owner, finalizer) = (&metadata["ownerReferences"][0]["uid"], &metadata["finalizers"][0]);
            [&metadata["uid"], &metadata["resourceVersion"], owner, finalizer].map(|it| it.text().to_owned())
        };
        let expected: Vec<[String; 4]> = full["items"].elements().map(fields).collect();

        let mut found = Vec::new();
        ask::list(&servers.second, &collection)?;
        let stream = servers.second.client().open(&collection, METADATA_LIST, Duration::from_secs(10))?;
        let end = read_list(Format::Protobuf, stream, None, &mut |item| {
            let item = item.to_owned();
            let owner = item.owner_references.first().map(|owner| owner.uid.to_string()).unwrap_or_default();
            let finalizer = item.finalizers.first().map(ToString::to_string).unwrap_or_default();
            found.push([item.uid.to_string(), item.resource_version.to_string(), owner, finalizer]);
            ControlFlow::Continue(())
        });
        end.doing(|| format!("the metadata of {collection}"))?;
        ensure(found == expected && found.len() == 3, || {
            format!("{collection}: {found:?}, not {expected:?}")
        })?;
        compared += found.len();
    }
    Ok(format!("{compared} objects of 3 kinds"))
}

pub fn date_header(servers: &Servers) -> Result<String> {
    for api in [&servers.first, &servers.second] {
        let made = servers.create(&kinds::config_map(), Value::Null)?;
        let created: Timestamp = made.value.meta("creationTimestamp").parse().doing(|| made.path.clone())?;
        let response = api.client().send_ok(&Request::get(&made.path, "application/json"))?;
        let date = jiff::fmt::rfc2822::parse(&response.date).doing(|| format!("Date: {}", response.date))?;
        let after_s = date.timestamp().as_second() - created.as_second();
        ensure((0..=3).contains(&after_s), || format!("Date is {after_s} s after the creation"))?;
    }
    Ok("2 servers".into())
}

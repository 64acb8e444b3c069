//! Authentication and authorization on the secure port (R13).

use std::io::{BufRead, BufReader};

use gc_client::{Client, Propagation, Request};
use serde_json::json;

use crate::e2e::object::Object;
use crate::e2e::world::{DEADLINE, World};
use crate::support::api::Api;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::net::ReservedPort;
use crate::support::poll::Poll;
use crate::support::{kinds, kubeconfig};

/// Manifests for two service accounts. Only `prometheus` may read the metrics, as in docs/operating.md.
const ACCOUNTS: &str = "
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus, namespace: gc-e2e-secure-port}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: stranger, namespace: gc-e2e-secure-port}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: gc-e2e-secure-port}
rules:
- {nonResourceURLs: [/metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: gc-e2e-secure-port}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: gc-e2e-secure-port}
subjects:
- {kind: ServiceAccount, name: prometheus, namespace: gc-e2e-secure-port}
";

pub fn checks_permissions(world: &mut World<'_>) -> Result<()> {
    world.create_manifests(ACCOUNTS)?;
    let reserved = ReservedPort::new()?;
    let port = reserved.number;
    let flags = ["--bind-address=127.0.0.1", &format!("--secure-port={port}")];
    let _instance = world.start_instance(&flags)?;
    let (prometheus, stranger) = (token(world, "prometheus")?, token(world, "stranger")?);
    for (token, path, expected) in [
        ("", "/livez", 200),
        ("", "/readyz", 200),
        ("", "/metrics", 401),
        ("invalid", "/metrics", 401),
        (&stranger, "/metrics", 403),
        (&prometheus, "/metrics", 200),
        (&prometheus, "/debug/journal", 403),
    ] {
        let client = client(port, token)?;
        // Retry, because a new role binding takes a moment to become effective.
        world.eventually(&format!("{path} answers {expected}"), |_| {
            let answer = client.send(&Request::get(path, ""))?;
            let text = || format!("{}: {}", answer.code, String::from_utf8_lossy(&answer.body));
            Ok(if answer.code == expected { Poll::Done(()) } else { Poll::NotYet(text()) })
        })?;
    }
    Ok(())
}

/// Manifests for a tenant who may open the live page (gc-daemon's web UI) and list the ConfigMaps of one namespace.
const TENANT: &str = "
apiVersion: v1
kind: ServiceAccount
metadata: {name: tenant, namespace: gc-e2e-live-page}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: tenant, namespace: gc-e2e-live-page}
rules: [{apiGroups: [''], resources: [configmaps], verbs: [list]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: tenant, namespace: gc-e2e-live-page}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: tenant}
subjects: [{kind: ServiceAccount, name: tenant}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: gc-e2e-live-page}
rules: [{nonResourceURLs: ['/ui/*'], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: gc-e2e-live-page}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: gc-e2e-live-page}
subjects: [{kind: ServiceAccount, name: tenant, namespace: gc-e2e-live-page}]
";

/// R14b: on the secure port, the live page hides the objects that the tenant may not list. In this test, the names of
/// those objects contain "private". To prove that there is data to hide, the test also reads the pages from the plain
/// HTTP port, which hides nothing.
pub fn hides_objects(world: &mut World<'_>) -> Result<()> {
    world.create_manifests(TENANT)?;
    let other = world.second_namespace()?;
    let own = world.config_map("held-own").held().create()?;
    let private = world.config_map("held-private").in_namespace(&other).held().create()?;
    world.object(&kinds::service_account(), "private").owner(&own).create()?;
    let unserved =
        Object::nonexistent(&kinds::namespaced("private.example", "v1", "things", "Thing"), &other);
    world.config_map("waiting").in_namespace(&other).owner(&unserved).create()?;
    let gone = [
        world.config_map("gone-private").in_namespace(&other).create()?,
        world.config_map("gone-own").create()?,
    ];
    [&own, &private].into_iter().try_for_each(|it| world.delete(it, Propagation::Background))?;
    let reserved = ReservedPort::new()?;
    let port = reserved.number;
    let instance = world.start_instance(&["--bind-address=127.0.0.1", &format!("--secure-port={port}")])?;
    gone.iter().try_for_each(|it| world.delete(it, Propagation::Background))?;
    // The tenant's object `probe` has an owner reference with the UID of `gone-private` and a made-up name. The journal
    // must not reveal the owner's real name.
    let guessed = Object { name: "guessed".into(), ..gone[0].clone() };
    let probe = world.config_map("probe").owner(&guessed).create()?;
    world.all_gone(&[&probe])?;
    let tenant = client(port, &token(world, "tenant")?)?;
    for (path, expected) in [
        ("/ui/stuck", "held-own"),
        (&format!("/ui/search?text={}", world.namespace()), "held-own"),
        (&format!("/ui/relatives?uid={}", own.uid), "held-own"),
        (&format!("/ui/relatives?uid={}", private.uid), r#""objects": []"#),
        ("/ui/deletions", "gone-own"),
        ("/ui/journal", "gone-own"),
        ("/ui/deleted", "gone-own"),
        (&format!("/ui/stuck?namespace={other}"), r#""count": 0"#),
        ("/ui/status", "unservedKinds"),
    ] {
        let seen = world.eventually(&format!("{path} shows {expected}"), |_| {
            let all = instance.page(path)?;
            let seen = String::from_utf8_lossy(&tenant.send(&Request::get(path, ""))?.body).into_owned();
            let is_ready = all.contains("private") && seen.contains(expected);
            Ok(if is_ready { Poll::Done(seen) } else { Poll::NotYet(all + &seen) })
        })?;
        if seen.contains("private") {
            return Err(Failure::new(format!("{path} shows too much to a tenant: {seen}")));
        }
    }
    // Each event of the stream `/ui/events` has the data of `/ui/status`, `/ui/stuck` and `/ui/deletions`.
    let mut event = String::new();
    let mut events = BufReader::new(tenant.open("/ui/events", "text/event-stream", DEADLINE)?);
    events.read_line(&mut event).doing(|| "cannot read /ui/events".into())?;
    if event.contains("private") || !event.contains("held-own") || !event.contains("gone-own") {
        return Err(Failure::new(format!("/ui/events does not show exactly the tenant's objects: {event}")));
    }
    Ok(())
}

fn client(port: u16, token: &str) -> Result<Client> {
    let dir = RunDir::new("gc-secure-port")?;
    let file = dir.file("kubeconfig");
    let token = Some(token).filter(|token| !token.is_empty());
    kubeconfig::write(&file, &format!("https://127.0.0.1:{port}"), None, token)?;
    Ok(Api::load(&file)?.client().clone())
}

fn token(world: &World<'_>, account: &str) -> Result<String> {
    world.api().create_token(world.namespace(), account, &json!({}))
}

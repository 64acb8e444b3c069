//! `kubectl gc restore`, and the file that `kubectl gc delete` saves for it.

mod accidents;
mod cases;
mod differences;
mod files;
mod holds;
mod leftovers;
mod operators;
mod random;
mod rollouts;
mod selecting;
mod undo;

use std::collections::BTreeSet;
use std::fs;
use std::sync::Arc;

use expect_test::Expect;
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::world::{apply, run, start};

/// The resources of the tests, each with the start of its path.
const RESOURCES: [(&str, &str); 12] = [
    ("namespaces", "/api/v1"),
    ("configmaps", "/api/v1"),
    ("secrets", "/api/v1"),
    ("services", "/api/v1"),
    ("pods", "/api/v1"),
    ("persistentvolumeclaims", "/api/v1"),
    ("deployments.apps", "/apis/apps/v1"),
    ("replicasets.apps", "/apis/apps/v1"),
    ("statefulsets.apps", "/apis/apps/v1"),
    ("clusterroles.rbac.authorization.k8s.io", "/apis/rbac.authorization.k8s.io/v1"),
    ("customresourcedefinitions.apiextensions.k8s.io", "/apis/apiextensions.k8s.io/v1"),
    ("widgets.example.com", "/apis/example.com/v1"),
];

/// A simulated cluster, and a directory that is removed with it.
struct Lab {
    front: Front,
    directory: TempDir,
}

impl Lab {
    fn new(world: &str) -> Lab {
        Lab { front: start(world).0, directory: TempDir::new().unwrap() }
    }

    /// Runs `kubectl gc`. `DIR` stands for the directory.
    fn run(&self, args: &str) -> String {
        let path = self.directory.path().display().to_string();
        run(&self.front, &args.replace("DIR", &path)).0.replace(&path, "DIR")
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.directory.path().join(name), content).unwrap();
    }

    fn object(&self, resource: &str, namespace: &str, name: &str) -> Value {
        self.front
            .with(|server| server.object(resource, namespace, name))
            .map_or(Value::Null, |it| (*it).clone())
    }

    /// The writes of kubectl gc since the last call, each as method and path.
    fn writes(&self) -> Vec<String> {
        self.front.with(|server| {
            let writes = server
                .requests()
                .filter(|it| it.method != Method::Get && it.user_agent.starts_with("kubectl-gc"));
            let writes =
                writes.map(|it| format!("{:?} {}", it.method, it.target.replace("/namespaces/shop", "")));
            let mut writes: Vec<_> = writes.map(|it| it.split('?').next().unwrap().to_owned()).collect();
            // Definitions and namespaces are created in parallel.
            let is_first =
                |it: &&String| it.ends_with("/customresourcedefinitions") || it.ends_with("/namespaces");
            let count = writes.iter().take_while(is_first).count();
            writes[..count].sort_by(|a, b| b.cmp(a));
            server.forget_requests();
            writes
        })
    }
}

/// All objects, each with its path.
fn objects(server: &mut ApiServer) -> Vec<(String, Arc<Value>)> {
    server.settle(Timestamp::now());
    let mut found = Vec::new();
    for (resource, api) in RESOURCES {
        for object in server.objects(resource) {
            let (metadata, plural) = (&object["metadata"], resource.split('.').next().unwrap());
            let place =
                metadata["namespace"].as_str().map(|it| format!("/namespaces/{it}")).unwrap_or_default();
            found.push((format!("{api}{place}/{plural}/{}", metadata["name"].as_str().unwrap()), object));
        }
    }
    found
}

fn references(object: &Value) -> &[Value] {
    object["metadata"]["ownerReferences"].as_array().map_or(&[], Vec::as_slice)
}

/// One round of a garbage collector. Returns the paths of the objects that it has deleted or changed.
fn collect_once(server: &mut ApiServer) -> Vec<String> {
    let objects = objects(server);
    let uids: BTreeSet<_> = objects.iter().map(|(_, it)| it["metadata"]["uid"].as_str()).collect();
    let mut changed = Vec::new();
    for (path, object) in objects.iter().filter(|(_, it)| it["metadata"]["deletionTimestamp"].is_null()) {
        let alive: Vec<_> =
            references(object).iter().filter(|it| uids.contains(&it["uid"].as_str())).collect();
        let request = match alive.len() {
            count if count == references(object).len() => continue,
            0 => Request::new(Method::Delete, path).json(&json!({"gracePeriodSeconds": 0})),
            _ => Request::merge_patch(path, &json!({"metadata": {"ownerReferences": alive}})),
        };
        server.handle(Timestamp::now(), &request.from_agent("world"));
        changed.push(path.clone());
    }
    changed
}

fn collect(server: &mut ApiServer) {
    while !collect_once(server).is_empty() {}
}

/// Runs a script with the lines of [`crate::world`], and with these:
///
/// ```text
/// saved TEXT     adds an object, in YAML on one line, to DIR/dump.yaml
/// post PATH YAML creates an object
/// dump           writes all objects to DIR/dump.yaml, as `kubectl get -o json` does
/// collect        runs a garbage collector
/// show           prints all objects
/// writes         prints the writes since the last such line
/// get RESOURCE NAME POINTER...   prints fields of an object in the namespace shop, or of a cluster-scoped one
/// ```
#[track_caller]
fn check(script: &Expect) {
    let (lab, mut dump) = (Lab::new("ns/shop"), String::new());
    gc_fixtures::script::check(script, |line| {
        let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
        match verb {
            "$" => return without_digest(&lab.run(rest)),
            "show" => return lab.front.with(|server| server.show()),
            "writes" => {
                // Definitions are sent in parallel with namespaces, and links to owners with the next objects.
                let mut writes = lab.writes();
                let is_link = |it: &String| it.starts_with("Patch") && !it.contains("/persistentvolumes/");
                writes.sort_by_key(|it| (is_link(it), !it.ends_with("/customresourcedefinitions")));
                return writes.join("\n");
            }
            "get" => return fields(&lab, rest),
            "collect" => lab.front.with(collect),
            "saved" => {
                dump += &format!("---\n{rest}\n");
                lab.write("dump.yaml", &dump);
            }
            "post" => {
                let (path, object) = rest.split_once(' ').unwrap();
                let request =
                    Request::post(path, &serde_saphyr::from_str(object).unwrap()).from_agent("world");
                assert_eq!(lab.front.with(|server| server.handle(Timestamp::now(), &request).code), 201);
            }
            "dump" => {
                let all = lab.front.with(objects).into_iter().map(|(_, it)| it);
                let items: Vec<_> = all.filter(|it| it["kind"] != "Namespace").collect();
                lab.write(
                    "dump.yaml",
                    json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string(),
                );
            }
            _ => lab.front.with(|server| apply(server, Timestamp::now(), line)),
        }
        String::new()
    });
}

fn fields(lab: &Lab, words: &str) -> String {
    let [resource, name, pointers @ ..] = &words.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{words}")
    };
    let object = [lab.object(resource, "shop", name), lab.object(resource, "", name)]
        .into_iter()
        .find(Value::is_object);
    pointers
        .iter()
        .map(|it| format!("{}\n", object.as_ref().unwrap().pointer(it).unwrap_or(&Value::Null)))
        .collect()
}

fn without_digest(output: &str) -> String {
    match output.split_once("--dry-run with --expect ") {
        Some((_, rest)) => output.replace(&rest[..16], "DIGEST"),
        None => output.to_owned(),
    }
}

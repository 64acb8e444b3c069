//! Test harness: builds a simulated cluster from a text description, and runs commands against it.
//!
//! Each line is an object, as in `gc_tests::sim`, or one of these:
//!
//! ```text
//! define Challenge challenges.acme.cert-manager.io   a custom resource; append `cluster` to make it cluster-scoped
//! define App apps.a.io short=ap category=all         a custom resource with a short name and a category
//! label cm/a @shop app=web                           a label of an object
//! lease kube-system/kube-controller-manager 10s      a Lease renewed this long ago; append a name to set its holder
//! delete ns/shop                                     somebody deletes an object
//! forced shop                                        somebody deletes a namespace, and removes its finalizer
//! uses pod/db-0 @shop data                           a pod on node-1 with the claim `data` as a volume
//! post /api/v1/namespaces/shop/pods {"spec": …}      an object as JSON
//! runs pod/db-0 @shop node-1                         a pod on this node
//! finished backup @shop 1h 100                       a job that finished 1h ago, with this TTL in seconds or `none`
//! owns cm/b cm/a @shop                               the first object becomes the owner of the second
//! blocked pod/b pvc/a @shop                          the same, and the second blocks the deletion of the first
//! controls statefulsets.apps/db pod/db-0 @shop       the same as `owns`, and the first is the controller
//! failed jobs.batch/backup @shop                     a job that has failed
//! patch pv/disk-1 {"spec": …}                        a merge patch of a cluster-scoped object
//! volume pv/disk-1 rook-ceph/data Retain             a volume bound to a claim; default reclaim policy: `Delete`
//! status node/a {"conditions": []}                   the status of an object
//! condition pod/a @shop Ready MESSAGE                a condition of this type, with the status `False`
//! warning pod/a @shop Failed MESSAGE                 a Warning event about an object, half an hour ago
//! operator NAME @ns                                  a Deployment with a pod that is ready
//! daemon NAME node-1                                 a running pod of gc-daemon
//! answer */pods/a {"kind": "Pod"}                    the response to GET requests for a path
//! vanishes */pods/a                                  an object is in lists, but gone when it is read
//! stopped namespace-controller                       nobody deletes the contents of namespaces
//! down metrics.k8s.io/v1beta1                        an aggregated API does not respond
//! broken challenges.acme.cert-manager.io             the conversion webhook of a resource fails
//! refused challenges                                 patches of a resource fail: its admission webhook is gone
//! invalid pods MESSAGE                               the server rejects all patches of a resource as invalid
//! forbidden secrets                                  the user may not list a resource
//! failing 500 */pods/a                               requests for a path fail with this code
//! ```
//!
//! Unless the list above gives another time, everything happened three days ago. A line that begins with `$` runs
//! `kubectl gc` with the rest of the line as its arguments (`''` is an empty one), and `---` begins a new cluster.

use std::fs;
use std::io::BufRead;

use expect_test::Expect;
use gc_cli::Terminal;
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use jiff::SignedDuration;
use serde_json::{Value, json};
use tempfile::{NamedTempFile, TempPath};

/// Runs the commands in `script`, and compares their output and exit status with the lines that follow each command.
#[track_caller]
pub fn check(script: &Expect) {
    check_with(script, |world, args| {
        let output = run_reading(world, args);
        match output.rsplit_once("exit status") {
            Some((json, status)) if args.ends_with("-o json") => {
                let (json, errors) = json.split_at(json.rfind("\n}\n").unwrap() + 3);
                format!("{}\n{errors}exit status{status}", folded(&serde_json::from_str(json).unwrap(), ""))
            }
            _ => output,
        }
    });
}

/// Like [`check`], but `run` executes each command. `run` receives the server and the time at which the cluster was
/// created.
#[track_caller]
pub fn check_with(script: &Expect, run: impl Fn(&(Front, Timestamp), &str) -> String) {
    let (mut objects, mut world) = (String::new(), None);
    gc_fixtures::script::check(script, |line| {
        if let Some(args) = line.strip_prefix("$ ") {
            return run(world.get_or_insert_with(|| start(&std::mem::take(&mut objects))), args);
        }
        match line {
            "---" => world = None,
            _ => objects += &format!("{line}\n"),
        }
        String::new()
    });
}

/// Pretty-prints JSON, but keeps flat objects and arrays on one line.
fn folded(value: &Value, indent: &str) -> String {
    let (brackets, parts): (_, Vec<(String, &Value)>) = match value {
        Value::Array(items) => (["[", "]"], items.iter().map(|item| (String::new(), item)).collect()),
        Value::Object(fields) => {
            (["{", "}"], fields.iter().map(|(name, field)| (format!("{name:?}: "), field)).collect())
        }
        _ => return value.to_string(),
    };
    if !parts.iter().any(|(_, part)| part.is_object() || part.is_array()) {
        return value.to_string();
    }
    let inner = format!("{indent}  ");
    let parts: Vec<String> =
        parts.iter().map(|(name, part)| format!("{inner}{name}{}", folded(part, &inner))).collect();
    format!("{}\n{}\n{indent}{}", brackets[0], parts.join(",\n"), brackets[1])
}

/// Runs `kubectl gc` with `args`, and checks that the command changes nothing. Returns the output and the exit status.
/// In the output, `THEN` replaces the cluster's creation time.
pub fn run_reading((front, then): &(Front, Timestamp), args: &str) -> String {
    let then_s = Timestamp::from_second(then.as_second()).unwrap().to_string();
    let output = run(front, args).0.replace(&then_s, "THEN");
    let is_read = |request: &gc_tests::sim::LogEntry| {
        request.method == Method::Get
            || request.target.contains("dryRun=All")
            || request.user_agent == "world"
    };
    let writes = front.with(|server| server.requests().filter(|it| it.time > *then && !is_read(it)).count());
    assert_eq!(writes, 0, "the command has changed something");
    output
}

/// Starts a simulated API server with the cluster that `world` describes. Also returns the cluster's creation time.
pub fn start(world: &str) -> (Front, Timestamp) {
    let then = Timestamp::now() - SignedDuration::from_hours(72);
    let mut server = ApiServer::started_at(1, then);
    for line in world.lines().map(str::trim).filter(|line| !line.is_empty()) {
        apply(&mut server, then, line);
    }
    (Front::start(server).unwrap(), then)
}

/// Runs a command, and returns two strings. The first has standard output, standard error and the exit status. The
/// second has only standard output.
pub fn run(front: &Front, args: &str) -> (String, String) {
    run_on(front, args, Terminal::default())
}

/// Runs a command whose confirmation prompts read from `input`.
pub fn run_with(front: &Front, args: &str, input: Option<&mut dyn BufRead>) -> (String, String) {
    run_on(front, args, Terminal { input, ..Terminal::default() })
}

/// Writes a temporary kubeconfig for `front` and returns its path. Dropping the path deletes the file.
pub fn kubeconfig(front: &Front) -> TempPath {
    let file = NamedTempFile::new().unwrap().into_temp_path();
    let config = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": front.url()}}],
        "users": [{"name": "test", "user": {}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "shop"}}],
    });
    fs::write(&file, config.to_string()).unwrap();
    file
}

/// Like [`run`], but with the input, progress indicator and color setting of `terminal`.
pub fn run_on(front: &Front, args: &str, terminal: Terminal<'_>) -> (String, String) {
    let file = kubeconfig(front);
    // These tests are about decisions, so they see the details too. `screens` has what a person sees.
    let details = if args.starts_with("restore") || args.starts_with("undo") { "-v=1" } else { "" };
    let args = format!("kubectl-gc --kubeconfig {} {details} {args}", file.display());
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let status = gc_cli::run(
        args.split_whitespace().map(|it| it.replace("''", "").into()),
        terminal,
        &mut out,
        &mut err,
    );
    let text = |bytes| {
        let text = String::from_utf8(bytes).unwrap().replace(&front.url().to_string(), "URL");
        // A path of Windows is quoted.
        text.replace(&file.display().to_string(), "KUBECONFIG").replace("=\"KUBECONFIG\"", "=KUBECONFIG")
    };
    let out = text(out).replace("context test, server URL", "CLUSTER");
    (format!("{out}{}exit status {status}\n", text(err)), out)
}

/// Applies one line of a cluster description to `server`.
pub fn apply(server: &mut ApiServer, then: Timestamp, line: &str) {
    let (verb, rest) = line.split_once(' ').unwrap_or((line, ""));
    let words: Vec<&str> = rest.split(' ').collect();
    match (verb, words.as_slice()) {
        ("define", [kind, name, options @ ..]) => {
            send(
                server,
                then,
                Method::Post,
                "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                &definition(kind, name, options),
            );
            server.settle(then);
        }
        ("lease", [name, age, holder @ ..]) => {
            let holder = holder.first().unwrap_or(&"node-1");
            let (namespace, name) = name.split_once('/').unwrap();
            let renewed = Timestamp::now() - age.parse::<SignedDuration>().unwrap();
            let spec = json!({"holderIdentity": holder, "renewTime": renewed.to_string(), "leaseDurationSeconds": 15});
            let path = format!("/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases");
            send(server, then, Method::Post, &path, &json!({"metadata": {"name": name}, "spec": spec}));
        }
        ("delete", object) => {
            send(server, then, Method::Delete, &path(object), &json!({}));
        }
        ("post", [path, body @ ..]) => {
            send(server, then, Method::Post, path, &serde_json::from_str(&body.join(" ")).unwrap());
        }
        ("finished", [job, namespace, age, ttl]) => finish(server, then, (job, namespace), age, ttl),
        ("uses" | "runs", [pod, namespace, what]) => {
            let (_, name) = pod.split_once('/').unwrap();
            let claim = json!([{"name": "data", "persistentVolumeClaim": {"claimName": what}}]);
            let user = json!({"nodeName": "node-1", "volumes": claim});
            let spec = if verb == "uses" { user } else { json!({"nodeName": what}) };
            let path = format!("/api/v1/namespaces/{}/pods", namespace.trim_start_matches('@'));
            send(server, then, Method::Post, &path, &json!({"metadata": {"name": name}, "spec": spec}));
        }
        ("owns" | "blocked" | "controls", [owner, dependent, namespace]) => {
            own(server, then, verb, [owner, dependent, namespace]);
        }
        ("volume", [volume, claim, policy @ ..]) => {
            let (_, name) = volume.split_once('/').unwrap();
            let (namespace, claim) = claim.split_once('/').unwrap();
            let uid =
                server.object("persistentvolumeclaims", namespace, claim).unwrap()["metadata"]["uid"].clone();
            let reference = json!({"namespace": namespace, "name": claim, "uid": uid});
            let policy = policy.first().unwrap_or(&"Delete");
            let spec = json!({"claimRef": reference, "persistentVolumeReclaimPolicy": policy});
            send(
                server,
                then,
                Method::Post,
                "/api/v1/persistentvolumes",
                &json!({"metadata": {"name": name}, "spec": spec}),
            );
        }
        ("status" | "condition" | "warning", _) => say(server, then, verb, (&words, rest)),
        ("invalid", [what, message @ ..]) => reject_patches(server, what, 422, &message.join(" ")),
        ("stopped" | "down" | "broken" | "refused" | "forbidden", [what]) => inject_fault(server, verb, what),
        _ => apply_other(server, then, line),
    }
}

/// Makes one object the only owner of another.
fn own(server: &mut ApiServer, then: Timestamp, verb: &str, [owner, dependent, namespace]: [&str; 3]) {
    let mut read = |path: &str| server.handle(then, &Request::get(path)).value();
    let owner = read(&path(&[owner, namespace]));
    let (path, name, uid) =
        (path(&[dependent, namespace]), &owner["metadata"]["name"], &owner["metadata"]["uid"]);
    let (mut value, kind, blocks) = (read(&path), &owner["kind"], verb == "blocked");
    value["metadata"]["ownerReferences"] =
        json!([{"apiVersion": "v1", "kind": kind, "name": name, "uid": uid, "blockOwnerDeletion": blocks}]);
    if verb == "controls" {
        let reference = &mut value["metadata"]["ownerReferences"][0];
        (reference["apiVersion"], reference["controller"]) = (owner["apiVersion"].clone(), true.into());
    }
    send(server, then, Method::Put, &path, &value);
}

fn apply_other(server: &mut ApiServer, then: Timestamp, line: &str) {
    match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
        ["daemon", name, node] => {
            let path = "/api/v1/namespaces/kube-system/pods";
            let metadata = json!({"name": name, "labels": {"app.kubernetes.io/name": "gc-daemon"}});
            send(
                server,
                then,
                Method::Post,
                path,
                &json!({"metadata": metadata, "spec": {"nodeName": node}}),
            );
            set_status(server, then, &format!("{path}/{name}"), json!({"phase": "Running"}));
        }
        ["operator", name, namespace] => {
            let (namespace, labels) = (namespace.trim_start_matches('@'), json!({"app": name}));
            let path = format!("/apis/apps/v1/namespaces/{namespace}/deployments");
            let spec = json!({"selector": {"matchLabels": labels}});
            send(server, then, Method::Post, &path, &json!({"metadata": {"name": name}, "spec": spec}));
            let path = format!("/api/v1/namespaces/{namespace}/pods");
            let (metadata, spec) = (
                json!({"name": format!("{name}-0"), "labels": labels}),
                json!({"containers": [{"name": "manager"}]}),
            );
            send(server, then, Method::Post, &path, &json!({"metadata": metadata, "spec": spec}));
            let ready = json!({"conditions": [{"type": "Ready", "status": "True"}]});
            set_status(server, then, &format!("{path}/{name}-0"), ready);
            apply_other(server, then, &format!("failing 403 */{name}-0/log*"));
        }
        ["answer", path, body] => {
            let effect = Effect::Json(serde_json::from_str(body).unwrap());
            server.faults.push(FaultRule::new(path, effect).for_method(Method::Get));
        }
        ["failing", code, path] => {
            let (code, reason, message) = (code.parse().unwrap(), "Failure".into(), format!("error {code}"));
            server
                .faults
                .push(FaultRule::new(path, Effect::Status { code, reason, message, retry_after_s: None }));
        }
        ["label", object, rest] => {
            let (namespace, (key, value)) =
                rest.split_once(' ').and_then(|(a, b)| Some((a, b.split_once('=')?))).unwrap();
            let patch = json!({"metadata": {"labels": {key: value}}});
            let request = Request::merge_patch(&path(&[object, namespace]), &patch).from_agent("world");
            assert_eq!(server.handle(then, &request).code, 200, "{line}");
        }
        ["patch", object, patch] => {
            let request = Request::merge_patch(&path(&[object]), &serde_json::from_str(patch).unwrap());
            assert_eq!(server.handle(then, &request.from_agent("world")).code, 200, "{line}");
        }
        ["failed", job, namespace] => {
            let status = json!({"conditions": [{"type": "Failed", "status": "True"}]});
            set_status(server, then, &path(&[job, namespace]), status);
        }
        ["forced", namespace] => finalize_by_force(server, then, namespace),
        ["vanishes", path] => server.faults.push(FaultRule::new(path, Effect::NotFound)),
        _ => server.load(then, line).unwrap(),
    }
}

/// Removes a namespace and leaves its objects. Like a real API server, `server` then refuses to change them.
fn finalize_by_force(server: &mut ApiServer, then: Timestamp, namespace: &str) {
    server.switches.namespace_controller = false;
    let path = format!("/api/v1/namespaces/{namespace}");
    send(server, then, Method::Delete, &path, &json!({}));
    let mut value = server.handle(then, &Request::get(&path)).value();
    value["spec"] = json!({});
    send(server, then, Method::Put, &format!("{path}/finalize"), &value);
    let message = format!("namespaces {namespace:?} not found");
    let effect = Effect::Status { code: 404, reason: "NotFound".into(), message, retry_after_s: None };
    server
        .faults
        .push(FaultRule::new(&format!("*/namespaces/{namespace}/*"), effect).for_method(Method::Patch));
}

/// Sets the status of an object, or creates an event about it.
fn say(server: &mut ApiServer, then: Timestamp, verb: &str, (words, rest): (&[&str], &str)) {
    match (verb, words) {
        ("condition", [object, namespace, name, message @ ..]) => {
            let message = message.join(" ");
            let condition = json!({"type": name, "status": "False", "lastTransitionTime": then.to_string(), "message": message});
            set_status(server, then, &path(&[object, namespace]), json!({"conditions": [condition]}));
        }
        ("warning", [object, namespace, reason, message @ ..]) => {
            let about = server.handle(then, &Request::get(&path(&[object, namespace]))).value();
            let time = (Timestamp::now() - SignedDuration::from_mins(30)).to_string();
            let event = json!({
                "metadata": {"generateName": "event-"}, "type": "Warning", "reason": reason,
                "message": message.join(" "), "lastTimestamp": time,
                "involvedObject": {"kind": about["kind"], "name": about["metadata"]["name"], "uid": about["metadata"]["uid"]},
            });
            let namespace = namespace.trim_start_matches('@');
            send(server, then, Method::Post, &format!("/api/v1/namespaces/{namespace}/events"), &event);
        }
        _ => {
            let status = serde_json::from_str(rest.split_once(' ').unwrap().1).unwrap();
            set_status(server, then, &path(&words[..1]), status);
        }
    }
}

fn set_status(server: &mut ApiServer, then: Timestamp, path: &str, status: Value) {
    let mut value = server.handle(then, &Request::get(path)).value();
    value["status"] = status;
    send(server, then, Method::Put, &format!("{path}/status"), &value);
}

fn reject_patches(server: &mut ApiServer, what: &str, code: u16, message: &str) {
    let reason = if code == 422 { "Invalid" } else { "InternalError" };
    let effect = Effect::Status { code, reason: reason.into(), message: message.into(), retry_after_s: None };
    server.faults.push(FaultRule::new(&format!("*/{what}/*"), effect).for_method(Method::Patch));
}

/// Creates a job that finished `age` ago.
fn finish(server: &mut ApiServer, then: Timestamp, (job, namespace): (&str, &str), age: &str, ttl: &str) {
    let path = format!("/apis/batch/v1/namespaces/{}/jobs", namespace.trim_start_matches('@'));
    let spec = json!({"ttlSecondsAfterFinished": ttl.parse::<i64>().ok()});
    send(server, then, Method::Post, &path, &json!({"metadata": {"name": job}, "spec": spec}));
    let path = format!("{path}/{job}");
    let mut value = server.handle(then, &Request::get(&path)).value();
    let finished = (Timestamp::now() - age.parse::<SignedDuration>().unwrap()).to_string();
    value["status"] =
        json!({"conditions": [{"type": "Complete", "status": "True", "lastTransitionTime": finished}]});
    send(server, then, Method::Put, &format!("{path}/status"), &value);
}

fn inject_fault(server: &mut ApiServer, verb: &str, what: &str) {
    match verb {
        "stopped" => server.switches.namespace_controller = false,
        "down" => {
            server.switches.groups_down.insert(what.into());
        }
        "broken" => {
            server.switches.broken_resources.insert(what.into());
        }
        "refused" => {
            let message = "Internal error occurred: failed calling webhook \"webhook.example.com\": service \"webhook\" not found";
            reject_patches(server, what, 500, message);
        }
        _ => {
            let message = format!("{what} is forbidden: User \"alice\" cannot list resource {what:?}");
            let effect =
                Effect::Status { code: 403, reason: "Forbidden".into(), message, retry_after_s: None };
            server.faults.push(FaultRule::new(&format!("*/{what}"), effect));
        }
    }
}

/// The URL path of an object. `words` is `TYPE/NAME` or `PLURAL.GROUP/NAME`, optionally followed by `@NAMESPACE`.
/// A bare `@` is no namespace.
fn path(words: &[&str]) -> String {
    let words = words.strip_suffix(&["@"]).unwrap_or(words);
    let (kind, name) = words[0].split_once('/').unwrap();
    if let Some((plural, group)) = kind.split_once('.') {
        let namespace = words.get(1).map(|it| format!("namespaces/{}/", it.trim_start_matches('@')));
        return format!("/apis/{group}/v1/{}{plural}/{name}", namespace.unwrap_or_default());
    }
    let plural = match kind {
        "ns" => "namespaces",
        "cm" => "configmaps",
        "pv" => "persistentvolumes",
        "crd" => return format!("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{name}"),
        "apiservice" => return format!("/apis/apiregistration.k8s.io/v1/apiservices/{name}"),
        _ => &format!("{kind}s"),
    };
    match words.get(1) {
        Some(namespace) => {
            format!("/api/v1/namespaces/{}/{plural}/{name}", namespace.trim_start_matches('@'))
        }
        None => format!("/api/v1/{plural}/{name}"),
    }
}

fn send(server: &mut ApiServer, then: Timestamp, method: Method, path: &str, body: &Value) {
    let response = server.handle(then, &Request::new(method, path).json(body).from_agent("world"));
    assert!(response.code < 300, "{method:?} {path}: {}", response.value());
}

fn definition(kind: &str, name: &str, options: &[&str]) -> Value {
    let scope = if options.contains(&"cluster") { "Cluster" } else { "Namespaced" };
    let values = |key| options.iter().filter_map(|it| it.strip_prefix(key)).collect::<Vec<_>>();
    let (plural, group) = name.split_once('.').unwrap();
    let names = json!({"kind": kind, "plural": plural, "singular": kind.to_lowercase(),
        "shortNames": values("short="), "categories": values("category=")});
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    let version = json!({"name": "v1", "served": true, "storage": true, "schema": schema, "subresources": {"status": {}}});
    json!({"metadata": {"name": name}, "spec": {"group": group, "names": names, "scope": scope, "versions": [version]}})
}

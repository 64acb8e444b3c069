//! `kubectl gc delete`.

use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, thread};

use expect_test::{Expect, expect};
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{apply, check_with, run_with, start};

const FINALIZER: &str = "example.com/clean";
const WIDGETS: &str = "define Widget widgets.example.com";
const ROLE_BINDINGS: &str = "define RoleBinding rolebindings.rbac.authorization.k8s.io";

fn create(server: &mut ApiServer, path: &str, object: &Value) {
    let request = Request::new(Method::Post, path).json(object).from_agent("world");
    let response = server.handle(Timestamp::now(), &request);
    assert_eq!(response.code, 201, "{}", response.value());
}

/// Installs an operator for widgets in the namespace `system`, with a Service in front of it.
pub fn install_operator(server: &mut ApiServer) {
    let now = Timestamp::now();
    apply(server, now, "sa/widget-operator @system");
    let (named, labels) = (json!({"name": "widget-operator"}), json!({"app": "widget-operator"}));
    let template = json!({"metadata": {"labels": labels}, "spec": {"serviceAccountName": "widget-operator"}});
    let spec = json!({"replicas": 1, "selector": {"matchLabels": labels}, "template": template});
    create(server, "/apis/apps/v1/namespaces/system/deployments", &json!({"metadata": named, "spec": spec}));
    let mut pod = template;
    let owner = server.object("deployments.apps", "system", "widget-operator").unwrap();
    pod["metadata"]["name"] = "widget-operator-1".into();
    pod["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "Deployment",
        "name": "widget-operator", "uid": owner["metadata"]["uid"], "controller": true}]);
    create(server, "/api/v1/namespaces/system/pods", &pod);
    let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
    let path = "/api/v1/namespaces/system/pods/widget-operator-1/status";
    server.handle(now, &Request::merge_patch(path, &json!({ "status": status })).from_agent("world"));
    let service = json!({"metadata": named, "spec": {"selector": labels}});
    create(server, "/api/v1/namespaces/system/services", &service);
    let rbac = "/apis/rbac.authorization.k8s.io/v1";
    let rules = json!([{"apiGroups": ["example.com"], "resources": ["widgets"], "verbs": ["*"]}]);
    create(server, &format!("{rbac}/clusterroles"), &json!({"metadata": named, "rules": rules}));
    let binding = json!({
        "metadata": named,
        "roleRef": {"kind": "ClusterRole", "name": "widget-operator"},
        "subjects": [{"kind": "ServiceAccount", "namespace": "system", "name": "widget-operator"}],
    });
    create(server, &format!("{rbac}/clusterrolebindings"), &binding);
}

/// One round of the operator: while its Deployment exists, it removes its finalizer from terminating widgets.
fn reconcile(server: &mut ApiServer) {
    if server.object("deployments.apps", "system", "widget-operator").is_none() {
        return;
    }
    for widget in server.objects("widgets.example.com") {
        let metadata = &widget["metadata"];
        if metadata["deletionTimestamp"].is_string() && metadata["finalizers"] == json!([FINALIZER]) {
            let [namespace, name] = ["namespace", "name"].map(|key| metadata[key].as_str().unwrap());
            let path = format!("/apis/example.com/v1/namespaces/{namespace}/widgets/{name}");
            let patch = Request::merge_patch(&path, &json!({"metadata": {"finalizers": null}}));
            server.handle(Timestamp::now(), &patch.from_agent("world"));
        }
    }
}

/// Runs a command while `controller` acts on the server. Appends the command's writes to its output.
pub fn run_beside(
    front: &Front,
    args: &str,
    input: Option<&mut dyn BufRead>,
    controller: impl Fn(&mut ApiServer) + Sync,
) -> String {
    front.with(ApiServer::forget_requests);
    let has_ended = AtomicBool::new(false);
    let output = thread::scope(|scope| {
        scope.spawn(|| {
            while !has_ended.load(Ordering::Relaxed) {
                front.with(&controller);
                thread::sleep(Duration::from_millis(10));
            }
        });
        let output =
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| run_with(front, args, input).0));
        has_ended.store(true, Ordering::Relaxed);
        output.unwrap()
    });
    // The times, and the lines about long waits, depend on the machine.
    let lines = output.lines().map(|line| match line.split_once("s  ") {
        Some((seconds, rest)) if seconds.parse::<u32>().is_ok() => rest.trim_start(),
        _ => line,
    });
    let mut lines: Vec<&str> = lines.collect();
    lines.dedup_by(|line, before| line.contains(": waiting for") && before.starts_with("Stage "));
    format!("{}\n{}", lines.join("\n"), writes(front))
}

/// The writes of the command, in order.
fn writes(front: &Front) -> String {
    front.with(|server| {
        let writes = server.requests().filter(|it| it.method != Method::Get && it.user_agent != "world");
        // `why` checks with an empty dry run whether updates are refused.
        let writes = writes.filter(|it| it.method != Method::Patch || !it.target.ends_with("?dryRun=All"));
        writes.map(|it| format!("{:?} {} {}\n", it.method, it.target, it.code)).collect()
    })
}

/// Runs a script in clusters that have the operator, and answers yes to every question.
#[track_caller]
fn check(script: &Expect) {
    check_with(script, |(front, _), args| {
        front.with(|server| {
            if server.object("serviceaccounts", "system", "widget-operator").is_none()
                && server.objects("clusterroles.rbac.authorization.k8s.io").is_empty()
            {
                install_operator(server);
            }
        });
        let args = if args.starts_with("delete") { format!("{args} --no-save") } else { args.into() };
        run_beside(front, &args, Some(&mut &b"y\n"[..]), reconcile)
    });
}

fn cluster(objects: &str) -> Front {
    let (front, _) = start(&format!("{WIDGETS}\n{objects}"));
    front.with(install_operator);
    front
}

/// A user who answers yes, after the cluster has changed.
struct SlowUser<'a, F>(&'a Front, F);

impl<F: FnMut(&mut ApiServer)> Read for SlowUser<'_, F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.with(&mut self.1);
        (&b"y\n"[..]).read(buffer)
    }
}

#[test]
fn objects_with_finalizers_go_before_their_operator() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widgets/a @system finalizers=[example.com/clean]
        secret/password @system
        $ delete ns/system crd/widgets.example.com clusterrolebinding/widget-operator --allow-data-loss
        > DESTROYED FOR GOOD
        >   The passwords and keys in Secrets:
        >     secret/password -n system
        >
        > NOT KNOWN
        >   What the finalizer example.com/clean destroys with widget.example.com/a -n system
        >
        > DELETED                    COUNT   NAMES
        > Namespace                  1       system
        > CustomResourceDefinition   1       widgets.example.com
        > ClusterRoleBinding         1       widget-operator
        > Deployment                 1       system/widget-operator
        > Pod                        1       system/widget-operator-1
        > Secret                     1       system/password
        > Service                    1       system/widget-operator
        > ServiceAccount             1       system/widget-operator
        > Widget                     1       system/a
        >
        > WAITS FOR FINALIZER   COUNT   CONTROLLER
        > example.com/clean     1       widget-operator, which runs: deployment.apps/widget-operator -n system is ready
        >
        > STAGE   WHAT                             COUNT   OBJECTS
        > 1       objects that need a controller   1       Widget
        > 2       the rest                         3       ClusterRoleBinding, CustomResourceDefinition, Namespace
        >
        > Do you want to delete 9 objects in CLUSTER? [y/N] 
        > Stage 1: deleting widget.example.com/a -n system
        > Stage 2: deleting clusterrolebinding.rbac.authorization.k8s.io/widget-operator, customresourcedefinition.apiextensions.k8s.io/widgets.example.com, namespace/system
        > Done.
        > exit status 0
        > Delete /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com?dryRun=All 200
        > Delete /api/v1/namespaces/system?dryRun=All 200
        > Delete /apis/rbac.authorization.k8s.io/v1/clusterrolebindings/widget-operator?dryRun=All 200
        > Delete /apis/example.com/v1/namespaces/system/widgets/a 200
        > Delete /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com 200
        > Delete /api/v1/namespaces/system 200
        > Delete /apis/rbac.authorization.k8s.io/v1/clusterrolebindings/widget-operator 200
    "#]]);
}

#[test]
fn stranded_objects_stop_it_unless_included_or_accepted() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widgets/a @shop finalizers=[example.com/clean]
        $ delete clusterrole/widget-operator --dry-run=client
        > DELETED       COUNT   NAMES
        > ClusterRole   1       widget-operator
        >
        > Stranded: clusterrolebinding.rbac.authorization.k8s.io/widget-operator
        >   Need      the role widget-operator
        >   Deleted   clusterrole.rbac.authorization.k8s.io/widget-operator
        >   Effect    their subjects lose these permissions
        >
        > Stranded: widget.example.com/a
        >   Need      widget-operator, for the finalizer example.com/clean
        >   Deleted   clusterrole.rbac.authorization.k8s.io/widget-operator
        >   Effect    when they are deleted, they stay terminating
        > error: the deletion would strand clusterrolebinding.rbac.authorization.k8s.io/widget-operator, widget.example.com/a; leave out the role, or select its bindings too; to accept that, add --allow-stranded
        > exit status 3
        $ delete deploy/widget-operator -n system --include-stranded
        > NOT KNOWN
        >   What the finalizer example.com/clean destroys with widget.example.com/a -n shop
        >
        > DELETED      COUNT   NAMES
        > Deployment   1       widget-operator
        > Pod          1       widget-operator-1
        > Widget       1       shop/a
        >
        > WAITS FOR FINALIZER   COUNT   CONTROLLER
        > example.com/clean     1       widget-operator, which runs: deployment.apps/widget-operator -n system is ready
        >
        > STAGE   WHAT                             COUNT   OBJECTS
        > 1       objects that need a controller   1       Widget
        > 2       the rest                         1       Deployment
        >
        > Do you want to delete 3 objects in CLUSTER? [y/N] 
        > Stage 1: deleting widget.example.com/a -n shop
        > Stage 2: deleting deployment.apps/widget-operator
        > Done.
        > exit status 0
        > Delete /apis/apps/v1/namespaces/system/deployments/widget-operator?dryRun=All 200
        > Delete /apis/example.com/v1/namespaces/shop/widgets/a 200
        > Delete /apis/apps/v1/namespaces/system/deployments/widget-operator 200
        ---
        define Widget widgets.example.com
        widgets/a @shop finalizers=[example.com/clean]
        $ delete deploy/widget-operator -n system --allow-stranded
        > DELETED      COUNT   NAMES
        > Deployment   1       widget-operator
        > Pod          1       widget-operator-1
        >
        > Stranded: widget.example.com/a -n shop
        >   Need      widget-operator, for the finalizer example.com/clean
        >   Deleted   deployment.apps/widget-operator
        >   Effect    when they are deleted, they stay terminating
        >
        > Do you want to delete 2 objects in CLUSTER? [y/N] 
        > Stage 1: deleting deployment.apps/widget-operator
        > Done.
        > exit status 0
        > Delete /apis/apps/v1/namespaces/system/deployments/widget-operator 200
    "#]]);
}

#[test]
fn built_in_objects_are_never_included() {
    check(&expect![[r#"
        deploy/keda-operator @keda
        secret/password @shop finalizers=[finalizer.keda.sh]
        $ delete deploy/keda-operator -n keda --include-stranded
        > DELETED      COUNT   NAMES
        > Deployment   1       keda-operator
        >
        > Stranded: secret/password -n shop
        >   Need      KEDA, for the finalizer finalizer.keda.sh
        >   Deleted   deployment.apps/keda-operator
        >   Effect    when they are deleted, they stay terminating
        > error: the deletion would strand secret/password -n shop; to delete these too, run the command again, and name those of built-in kinds; to accept that, add --allow-stranded
        > exit status 3
    "#]]);
}

/// An earlier run was killed after it had deleted the owner.
#[test]
fn second_run_waits_for_remaining_dependents() {
    let front = cluster(&format!("widgets/child @system owners=[widget/parent] finalizers=[{FINALIZER}]"));
    let args = "delete -n system widgets/parent deploy/widget-operator --yes --no-save";
    let output = run_beside(&front, &format!("{args} --timeout 0"), None, reconcile);
    assert!(output.contains("Stage 1: waiting for widget.example.com/child\n"), "{output}");
    assert!(output.contains("exit status 2\n") && output.ends_with("?dryRun=All 200\n"), "{output}");

    front.with(|server| apply(server, Timestamp::now(), "delete widgets.example.com/child @system"));
    let output = run_beside(&front, args, None, reconcile);
    let write = "Delete /apis/apps/v1/namespaces/system/deployments/widget-operator 200";
    assert!(output.ends_with(&format!("exit status 0\n{write}\n")), "{output}");
}

#[test]
fn stuck_stage_leaves_the_operator_running() {
    let front = cluster("widgets/a @system finalizers=[backup.io/hold]");
    let args = "delete -n system widgets/a deploy/widget-operator --yes --no-save --timeout 0";
    let end = "exit status 2\nDelete /apis/apps/v1/namespaces/system/deployments/widget-operator?dryRun=All 200\n\
               Delete /apis/example.com/v1/namespaces/system/widgets/a 200\n";
    let output = run_beside(&front, args, None, reconcile);
    assert!(output.contains("Later stages have not begun.") && output.ends_with(end), "{output}");
    assert!(output.contains("\nFinalizer backup.io/hold on widget.example.com/a\n"), "{output}");
    let output = run_beside(&front, &format!("{args} -o json"), None, reconcile);
    let result: Value = serde_json::from_str(output.strip_suffix(end).unwrap()).unwrap();
    assert_eq!(result["outcome"], "Stuck");
    assert_eq!(result["why"][0]["causes"][0]["finalizer"], "backup.io/hold");
}

#[test]
fn proved_cause_stops_it_before_the_timeout() {
    let front =
        cluster("cm/a @shop finalizers=[finalizer.keda.sh] deleting\nlease kube-system/operator.keda.sh 72h");
    let output = run_beside(&front, "delete cm/a --yes --no-save --timeout 10m", None, reconcile);
    assert!(output.contains("and is stuck.") && output.contains("exit status 2\n"), "{output}");
    let looks =
        front.with(|server| server.requests().filter(|it| it.target.ends_with("/configmaps/a")).count());
    assert!(looks < 100, "it has looked at the object {looks} times");
}

#[test]
fn nothing_is_deleted_without_a_yes() {
    let front = cluster("cm/a @shop");
    for (answer, error) in
        [(Some("n\n"), "nothing was deleted\n"), (Some(""), "nothing was deleted\n"), (None, "add --yes")]
    {
        let mut answer = answer.map(str::as_bytes);
        let input = answer.as_mut().map(|it| it as &mut dyn BufRead);
        let output = run_beside(&front, "delete cm/a", input, reconcile);
        assert!(output.contains(error) && output.ends_with("exit status 3\n"), "{output}");
    }
}

#[test]
fn dry_run_deletes_nothing_and_gives_the_digest() {
    let front = cluster("cm/a @shop\ncm/b @shop owners=[cm/a]");
    let run = |args: &str| run_beside(&front, &format!("delete cm/a --no-save {args}"), None, reconcile);
    assert!(run("--dry-run=client").ends_with("exit status 0\n"));
    let output = run("--dry-run");
    assert!(output.ends_with("exit status 0\nDelete /api/v1/namespaces/shop/configmaps/a?dryRun=All 200\n"));
    assert!(front.with(|server| server.object("configmaps", "shop", "a")).is_some());
    let digest = output.split_once("--expect ").unwrap().1.lines().next().unwrap();
    assert!(run_with(&front, "preview delete cm/a -o json", None).1.contains(digest));
    assert!(run("--yes --expect 0").ends_with("exit status 3\n"));
    assert!(run(&format!("--yes --expect {digest}")).ends_with("configmaps/a 200\n"));
}

#[test]
fn incomplete_plan_is_not_applied() {
    check(&expect![[r#"
        cm/a @shop
        failing 500 */secrets
        $ delete cm/a
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > Not included, because the API server cannot list them: secrets
        > error: the plan is incomplete, so it was not applied: requests failed for secrets (error 500)
        > exit status 1
        ---
        cm/a @shop
        forbidden secrets
        $ delete cm/a
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > Not included, because you may not list them: secrets
        > error: the plan may lack objects, because you may not list secrets; to delete anyway, add --allow-unlisted
        > exit status 3
        $ delete cm/a --allow-unlisted
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > Not included, because you may not list them: secrets
        >
        > Do you want to delete 1 object in CLUSTER? [y/N] 
        > Stage 1: deleting configmap/a
        > Done.
        > exit status 0
        > Delete /api/v1/namespaces/shop/configmaps/a 200
    "#]]);
}

#[test]
fn missing_names_fail_only_if_all_are_missing() {
    check(&expect![[r#"
        cm/a @shop
        $ delete cm/a cm/gone --yes
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > Stage 1: deleting configmap/a
        > Done.
        > Warning: not found, and skipped: configmap/gone
        > exit status 0
        > Delete /api/v1/namespaces/shop/configmaps/a 200
        $ delete cm/a cm/gone --yes
        > Error from server (NotFound): configmaps "a" not found
        > Error from server (NotFound): configmaps "gone" not found
        > error: nothing was deleted
        > exit status 1
        $ delete cm/a --yes --ignore-not-found
        > exit status 0
    "#]]);
}

#[test]
fn manifests_can_be_deleted_twice() {
    let (front, directory) = (cluster("widgets/a @shop"), tempfile::tempdir().unwrap());
    let file = directory.path().join("bundle.yaml");
    let definition = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: widgets.example.com}";
    fs::write(
        &file,
        format!("{definition}\n---\napiVersion: example.com/v1\nkind: Widget\nmetadata: {{name: a}}"),
    )
    .unwrap();
    let run =
        || run_beside(&front, &format!("delete -f {} --yes --no-save", file.display()), None, reconcile);
    assert!(run().contains("Done.\nexit status 0"));
    expect![[r#"
        Warning: the server has no kind Widget in example.com/v1; skipping its objects
        Warning: not found, and skipped: customresourcedefinition.apiextensions.k8s.io/widgets.example.com
        exit status 0
    "#]]
    .assert_eq(&run());
    // The object of a manifest with an outdated version may still exist.
    fs::write(&file, "apiVersion: rbac.authorization.k8s.io/v1beta1\nkind: ClusterRole\nmetadata: {name: a}")
        .unwrap();
    assert!(run().ends_with("nothing was deleted\nexit status 1\n"));
}

#[test]
fn object_that_appears_during_the_question_stops_it() {
    let front = cluster("ns/shop\ncm/a @shop");
    let mut user = BufReader::new(SlowUser(&front, |server: &mut ApiServer| {
        apply(server, Timestamp::now(), "secret/new @shop");
    }));
    expect![[r#"
        DELETED     COUNT   NAMES
        Namespace   1       shop
        ConfigMap   1       a

        Do you want to delete 2 objects in CLUSTER? [y/N] error: the deletion would now also remove objects that were not shown: secret/new
        error: nothing was deleted
        exit status 3
    "#]]
    .assert_eq(&run_beside(&front, "delete ns/shop --no-save", Some(&mut user), reconcile));
}

#[test]
fn object_that_appears_during_a_stage_stops_it() {
    let front = cluster(&format!("widgets/a @shop finalizers=[{FINALIZER}]"));
    let controller = |server: &mut ApiServer| {
        let widget = server.object("widgets.example.com", "shop", "a");
        if widget.is_some_and(|it| it["metadata"]["deletionTimestamp"].is_string()) {
            apply(server, Timestamp::now(), "widgets/new @other");
            reconcile(server);
        }
    };
    let output = run_beside(&front, "delete crd/widgets.example.com --no-save --yes", None, controller);
    expect![[r#"
        : deleting widget.example.com/a
        error: the deletion would now also remove objects that were not shown: widget.example.com/new -n other
        error: stopped after the start of stage 1; to continue, run the command again
        exit status 3
        Delete /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com?dryRun=All 200
        Delete /apis/example.com/v1/namespaces/shop/widgets/a 200
    "#]]
    .assert_eq(output.split_once("Stage 1").unwrap().1);
}

#[test]
fn object_with_the_same_name_stays() {
    let front = cluster("cm/a @shop\ncm/b @shop");
    let replace = |server: &mut ApiServer| {
        apply(server, Timestamp::now(), "delete cm/a @shop");
        apply(server, Timestamp::now(), "cm/a @shop");
    };
    let output = run_beside(
        &front,
        "delete cm a b --no-save",
        Some(&mut BufReader::new(SlowUser(&front, replace))),
        reconcile,
    );
    assert!(output.ends_with("exit status 0\nDelete /api/v1/namespaces/shop/configmaps/b 200\n"), "{output}");
}

/// The lists and the first read show an earlier object, so only the precondition protects the real one.
#[test]
fn request_names_the_uid_that_was_shown() {
    let front = cluster("cm/a @shop");
    let earlier = json!({"apiVersion": "v1", "kind": "ConfigMap",
        "metadata": {"name": "a", "namespace": "shop", "uid": "earlier", "resourceVersion": "1"}});
    let rule = FaultRule::new("*/configmaps/a", Effect::Json(earlier)).for_method(Method::Get).times(1);
    front.with(|server| server.faults.push(rule));
    expect![[r#"
        DELETED     COUNT   NAMES
        ConfigMap   1       a

        Stage 1: deleting configmap/a
        Done.
        Warning: configmap/a was created again in the meantime; the new object stays
        exit status 0
        Delete /api/v1/namespaces/shop/configmaps/a 409
    "#]]
    .assert_eq(&run_beside(&front, "delete cm/a --no-save --yes", None, reconcile));
}

#[test]
fn refused_request_stops_the_later_ones() {
    let front = cluster(&format!("widgets/a @system finalizers=[{FINALIZER}]"));
    let status = |code, message: &str| Effect::Status {
        code,
        reason: "Forbidden".into(),
        message: message.into(),
        retry_after_s: Some(0),
    };
    front.with(|server| {
        server
            .faults
            .push(FaultRule::new("*/widgets/a", status(429, "busy")).for_method(Method::Delete).times(1));
        server.faults.push(FaultRule::new("*/widgets/a", status(403, "denied")).for_method(Method::Delete));
    });
    let output = run_beside(
        &front,
        "delete -n system widgets/a deploy/widget-operator --no-save --yes",
        None,
        reconcile,
    );
    expect![[r#"
        : deleting widget.example.com/a
        error: cannot delete widget.example.com/a: the server answered 403 Forbidden: denied
        error: stopped after the start of stage 1; to continue, run the command again
        exit status 1
        Delete /apis/apps/v1/namespaces/system/deployments/widget-operator?dryRun=All 200
        Delete /apis/example.com/v1/namespaces/system/widgets/a 429
        Delete /apis/example.com/v1/namespaces/system/widgets/a 403
    "#]]
    .assert_eq(output.split_once("Stage 1").unwrap().1);
}

#[test]
fn objects_are_saved_or_nothing_is_deleted() {
    let (front, directory) =
        (cluster("cm/a @shop\nsecret/b @shop owners=[cm/a]"), tempfile::tempdir().unwrap());
    let run = |file: &Path| {
        run_beside(&front, &format!("delete cm/a --yes -o json --save {}", file.display()), None, reconcile)
    };
    let output = run(&directory.path().join("no/such/directory"));
    assert!(
        output.contains(r#""outcome": "Failed""#) && output.ends_with("--no-save\nexit status 1\n"),
        "{output}"
    );
    let output = run(&directory.path().join("saved.yaml"));
    assert!(output.contains(r#""outcome": "Deleted""#) && output.contains("exit status 0"), "{output}");
    let saved = fs::read_to_string(directory.path().join("saved.yaml")).unwrap();
    assert!(saved.contains("kind: 'ConfigMap'") && saved.contains("kind: 'Secret'"), "{saved}");
}

#[test]
fn last_stage_is_not_awaited_without_wait() {
    check(&expect![[r#"
        cm/a @shop finalizers=[example.com/other]
        $ delete cm/a --wait=false --yes
        > NOT KNOWN
        >   What the finalizer example.com/other destroys with configmap/a
        >
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > WAITS FOR FINALIZER   COUNT   CONTROLLER
        > example.com/other     1       unknown; nothing shows who has added the finalizer, and no workload was found for it
        >
        > Stage 1: deleting configmap/a
        > All requests were sent.
        > exit status 0
        > Delete /api/v1/namespaces/shop/configmaps/a 200
    "#]]);
}

#[test]
fn api_service_keeps_its_server() {
    let front = cluster("");
    let service = json!({"namespace": "system", "name": "widget-operator"});
    let spec = json!({"group": "metrics.example.com", "version": "v1", "service": service});
    let object = json!({"metadata": {"name": "v1.metrics.example.com"}, "spec": spec});
    front.with(|server| create(server, "/apis/apiregistration.k8s.io/v1/apiservices", &object));
    let run = |args: &str| run_beside(&front, &format!("{args} -n system"), None, reconcile);
    let output = run("preview delete deploy/widget-operator")
        + &run("delete svc/widget-operator --yes --no-save")
        + &run("delete svc/widget-operator --yes --no-save --include-stranded");
    expect![[r#"
        DELETED      COUNT   NAMES
        Deployment   1       widget-operator
        Pod          1       widget-operator-1

        Stranded: apiservice.apiregistration.k8s.io/v1.metrics.example.com
          Need      service/widget-operator
          Deleted   deployment.apps/widget-operator
          Effect    their API will fail, and no namespace can be deleted
        exit status 2
        DELETED   COUNT   NAMES
        Service   1       widget-operator

        Stranded: apiservice.apiregistration.k8s.io/v1.metrics.example.com
          Need      service/widget-operator
          Deleted   service/widget-operator
          Effect    their API will fail, and no namespace can be deleted
        error: the deletion would strand apiservice.apiregistration.k8s.io/v1.metrics.example.com; to delete these too, add --include-stranded; to accept that, add --allow-stranded
        exit status 3
        DELETED      COUNT   NAMES
        APIService   1       v1.metrics.example.com
        Service      1       widget-operator

        STAGE   WHAT                        COUNT   OBJECTS
        1       webhooks and API services   1       APIService
        2       the rest                    1       Service

        Stage 1: deleting apiservice.apiregistration.k8s.io/v1.metrics.example.com
        Stage 2: deleting service/widget-operator
        Done.
        exit status 0
        Delete /api/v1/namespaces/system/services/widget-operator?dryRun=All 200
        Delete /apis/apiregistration.k8s.io/v1/apiservices/v1.metrics.example.com 200
        Delete /api/v1/namespaces/system/services/widget-operator 200
    "#]].assert_eq(&output);
}

/// Makes the server answer DELETE requests for `path` with an error.
fn deny(front: &Front, path: &str, code: u16, message: &str) {
    let effect =
        Effect::Status { code, reason: "Forbidden".into(), message: message.into(), retry_after_s: None };
    front.with(|server| server.faults.push(FaultRule::new(path, effect).for_method(Method::Delete)));
}

/// Runs `delete` without a question, checks its exit status and its output, and returns its real writes.
#[track_caller]
fn delete(front: &Front, args: &str, status: u8, expected: &str) -> Vec<String> {
    let output = run_beside(front, &format!("delete {args} --yes --no-save"), None, reconcile);
    assert!(output.contains(&format!("exit status {status}\n")) && output.contains(expected), "{output}");
    writes(front).lines().filter(|it| !it.contains("dryRun")).map(str::to_owned).collect()
}

const DENIED: &str = "admission webhook \"a.example.com\" denied the request: it has children";

#[test]
fn forbidden_deletion_leaves_the_contents() {
    for (args, path) in [
        ("ns/shop", "*/namespaces/shop"),
        ("crd/widgets.example.com", "*/widgets.example.com"),
        ("deploy/parent", "*/deployments/parent"),
    ] {
        let front = cluster(&format!(
            "ns/shop\ndeploy/parent @shop\nwidgets/a @shop owners=[deploy/parent] finalizers=[{FINALIZER}]"
        ));
        deny(&front, path, 403, DENIED);
        assert_eq!(delete(&front, args, 3, "was denied"), [""; 0]);
    }
}

#[test]
fn kind_without_a_definition_gets_no_dry_run() {
    let front = cluster("widgets/a @shop");
    let dry_runs = || {
        front.with(|server| server.requests().filter(|it| it.target.contains("/widgets/a?dryRun")).count())
    };
    crate::world::run(&front, "delete widgets/a --dry-run=server");
    assert_eq!(dry_runs(), 1);
    front.with(|server| {
        apply(server, Timestamp::now(), "vanishes */widgets.example.com");
    });
    let output = crate::world::run(&front, "delete widgets/a --dry-run=server").0;
    assert!(output.ends_with("exit status 0\n"), "{output}");
    assert_eq!(dry_runs(), 1);
}

#[test]
fn aggregated_api_under_k8s_io_gets_no_dry_run() {
    let front = cluster("define Plan plans.catalog.k8s.io\nplans/a @shop finalizers=[example.com/a]");
    let service =
        json!({"metadata": {"name": "v1.catalog.k8s.io"}, "spec": {"service": {"name": "catalog"}}});
    front.with(|server| {
        apply(server, Timestamp::now(), &format!("answer */apiservices/v1.catalog.k8s.io {service}"));
    });
    for command in ["delete plans/a --dry-run=server", "release plans/a --finalizer example.com/a --yes"] {
        let output = crate::world::run(&front, command).0;
        assert!(output.ends_with("exit status 0\n"), "{output}");
    }
    let dry_runs = front.with(|server| server.requests().filter(|it| it.target.contains("dryRun")).count());
    assert_eq!(dry_runs, 0);
}

#[test]
fn new_kind_of_kubernetes_does_not_stop_a_tenant() {
    let schemas = json!({"components": {"schemas": {"io.k8s.api.future.v1.Thing": {}}}});
    let known = format!("answer /openapi/v3/apis/future.k8s.io/v1 {schemas}");
    for (group, more, status) in [
        ("certificates.k8s.io", "", 0),
        ("future.k8s.io", &*known, 0),
        ("future.k8s.io", "", 3),
        (
            "certificates.k8s.io",
            "things/b @shop\ncm/c @shop\nowns things.certificates.k8s.io/b cm/c @shop",
            3,
        ),
    ] {
        let front = cluster(&format!("define Thing things.{group}\ncm/a @shop\n{more}\nforbidden things"));
        let output = crate::world::run(&front, "delete cm/a --yes --no-save").0;
        assert!(output.ends_with(&format!("exit status {status}\n")), "{group} {more}\n{output}");
    }
}

#[test]
fn only_a_webhook_may_change_its_answer() {
    let args = "widgets/a cm/b";
    let objects = format!("cm/b @shop\nwidgets/a @shop finalizers=[{FINALIZER}]");
    for (code, message, status) in [(403, "alice cannot delete", 3), (500, "failed calling webhook", 1)] {
        let front = cluster(&objects);
        deny(&front, "*/configmaps/b", code, message);
        assert_eq!(delete(&front, args, status, "nothing was deleted"), [""; 0]);
    }
    let front = cluster(&objects);
    deny(&front, "*/configmaps/b?dryRun=All", 403, DENIED);
    assert_eq!(delete(&front, args, 0, "configmap/b cannot be deleted now").len(), 2);

    let front = cluster("cm/b @shop");
    let path = "/apis/apiregistration.k8s.io/v1/apiservices";
    front.with(|server| create(server, path, &json!({"metadata": {"name": "dead"}})));
    deny(&front, "*/configmaps/b?dryRun=All", 500, "failed calling webhook");
    assert_eq!(delete(&front, "apiservices/dead cm/b", 0, "cannot be deleted now").len(), 2);
}

#[test]
fn large_stage_is_checked_by_samples() {
    let maps: Vec<String> = (0..50).map(|it| format!("cm/c{it} @shop")).collect();
    let front = cluster(&format!("{}\nwidgets/a @shop finalizers=[{FINALIZER}]", maps.join("\n")));
    assert_eq!(delete(&front, "cm,widgets --all", 0, "Done.").len(), 51);
    assert_eq!(writes(&front).matches("dryRun").count(), 20);
}

#[test]
fn tokens_of_an_account_are_shown() {
    let front = cluster("sa/ci @shop\nsa/other @shop");
    for account in ["ci", "other"] {
        let metadata =
            json!({"name": account, "annotations": {"kubernetes.io/service-account.name": account}});
        let token = json!({"metadata": metadata, "type": "kubernetes.io/service-account-token"});
        front.with(|server| create(server, "/api/v1/namespaces/shop/secrets", &token));
    }
    assert_eq!(
        delete(&front, "sa/ci --cascade=orphan --wait=false", 0, "Secret           1       ci\n").len(),
        1
    );
}

#[test]
fn objects_that_helm_keeps_stay() {
    let (front, directory) = (cluster("ns/shop\ncm/a @shop\ncm/b @shop"), tempfile::tempdir().unwrap());
    let map = "---\napiVersion: v1\nkind: ConfigMap\nmetadata:";
    let (release, namespace) =
        (directory.path().join("release.yaml"), directory.path().join("namespace.yaml"));
    fs::write(
        &release,
        format!("{map} {{name: a, annotations: {{helm.sh/resource-policy: keep}}}}\n{map} {{name: b}}"),
    )
    .unwrap();
    fs::write(&namespace, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}").unwrap();
    let args = format!("-f {}", release.display());
    assert!(run_with(&front, &format!("preview delete {args}"), None).0.contains("keep: configmap/a\n"));
    assert_eq!(delete(&front, &format!("{args} -f {}", namespace.display()), 3, "would still go"), [""; 0]);
    assert_eq!(
        delete(&front, &args, 0, "--include-kept: configmap/a"),
        ["Delete /api/v1/namespaces/shop/configmaps/b 200"]
    );
    assert_eq!(delete(&front, &format!("{args} --include-kept"), 0, "Done.").len(), 1);
}

#[test]
fn outages_can_be_accepted() {
    for outage in ["down other.example/v1", "broken widgets.example.com"] {
        let front = cluster(&format!("cm/a @shop\nwidgets/a @shop\n{outage}"));
        assert_eq!(delete(&front, "cm/a", 1, "add --allow-unlisted"), [""; 0]);
        assert_eq!(delete(&front, "cm/a --allow-unlisted", 0, "not shown and not saved").len(), 1);
    }
    let front = cluster("cm/a @shop\nfailing 500 */secrets");
    assert_eq!(delete(&front, "cm/a --allow-unlisted", 1, "the plan is incomplete"), [""; 0]);

    let front = cluster("down other.example/v1");
    let object = json!({"metadata": {"name": "v1.other.example"}, "spec": {"group": "other.example", "version": "v1"}});
    front.with(|server| create(server, "/apis/apiregistration.k8s.io/v1/apiservices", &object));
    assert_eq!(delete(&front, "apiservices/v1.other.example", 0, "Done.").len(), 1);
}

#[test]
fn claim_in_use_is_not_deleted() {
    let front = cluster("pvc/data @shop\nuses pod/db-0 @shop data");
    let preview = run_with(&front, "preview delete pvc/data", None).0;
    assert!(preview.contains("Stranded: pod/db-0\n") && preview.ends_with("exit status 2\n"), "{preview}");
    assert_eq!(delete(&front, "pvc/data --include-stranded", 3, "would strand pod/db-0"), [""; 0]);
    assert_eq!(delete(&front, "pvc/data pod/db-0 --wait=false", 0, "All requests").len(), 2);
}

#[test]
fn role_in_use_is_not_deleted() {
    let front =
        cluster(&format!("ns/shop\nns/other\ndefine Role roles.rbac.authorization.k8s.io\n{ROLE_BINDINGS}"));
    let add = |place: &str, kind: &str, name: &str, role: &str| {
        let (role_kind, role) = role.split_once('/').unwrap_or_default();
        let object = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": kind, "metadata": {"name": name},
            "roleRef": {"kind": role_kind, "name": role},
        });
        let path = format!("/apis/rbac.authorization.k8s.io/v1/{place}{}s", kind.to_lowercase());
        front.with(|server| create(server, &path, &object));
    };
    add("", "ClusterRole", "ops", "");
    add("namespaces/shop/", "Role", "ops", "");
    add("", "ClusterRoleBinding", "team", "ClusterRole/ops");
    add("namespaces/other/", "RoleBinding", "tenant", "ClusterRole/ops");
    add("namespaces/other/", "RoleBinding", "unrelated", "Role/ops");
    add("namespaces/shop/", "RoleBinding", "local", "Role/ops");
    let bindings = "strand clusterrolebinding.rbac.authorization.k8s.io/team, \
                    rolebinding.rbac.authorization.k8s.io/tenant -n other; leave out the role";
    assert_eq!(delete(&front, "clusterrole/ops --include-stranded", 3, bindings), [""; 0]);
    assert_eq!(delete(&front, "role/ops", 3, "strand rolebinding.rbac.authorization.k8s.io/local;"), [""; 0]);
    assert_eq!(delete(&front, "role/ops rolebinding/local", 0, "Done.").len(), 2);
}

#[test]
fn unsafe_flags_of_kubectl_are_refused() {
    let front = cluster("cm/a @shop");
    for (flags, reason) in
        [("--force", "may still run"), ("--now --grace-period 3", "cannot be combined"), ("-i", "--yes")]
    {
        assert_eq!(delete(&front, &format!("cm/a {flags}"), 1, reason), [""; 0]);
    }
    assert_eq!(delete(&front, "cm/a --force=false --grace-period=-1 --now", 0, "Done.").len(), 1);
}

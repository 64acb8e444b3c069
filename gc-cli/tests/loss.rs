//! What `preview delete` and `delete` say about data, and when `delete` refuses to destroy it.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use expect_test::expect;
use flate2::Compression;
use flate2::write::GzEncoder;
use gc_cli::Terminal;
use gc_tests::http::Front;
use gc_tests::sim::{Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{apply, check, kubeconfig, run, start};

const DATABASE: &str = r#"
    ns/shop
    secret/password @shop
    post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data"}, "spec": {"volumeName": "disk"}}
    volume pv/disk shop/data"#;

const FLUX: &str = r#"
    define Kustomization kustomizations.kustomize.toolkit.fluxcd.io
    deploy/kustomize-controller @flux-system
    post /api/v1/namespaces {"metadata": {"name": "app", "labels": {"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "flux-system"}}}
    secret/password @app
    post /apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations {"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": "apps", "finalizers": ["finalizers.fluxcd.io"]}, "spec": {"prune": true}}"#;

fn patch(front: &Front, path: &str, patch: &Value) {
    let request = Request::merge_patch(path, patch).from_agent("world");
    assert_eq!(front.with(|server| server.handle(Timestamp::now(), &request).code), 200, "{path}");
}

/// The claim has no finalizer, because no controller would remove it here.
fn database(more: &str) -> Front {
    let (front, _) = start(&format!("{DATABASE}\n{more}"));
    patch(
        &front,
        "/api/v1/namespaces/shop/persistentvolumeclaims/data",
        &json!({"metadata": {"finalizers": null}}),
    );
    front
}

fn flux() -> Front {
    let (front, _) = start(FLUX);
    let path = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps/status";
    patch(
        &front,
        path,
        &json!({"status": {"inventory": {"entries": [{"id": "_app__Namespace", "v": "v1"}]}}}),
    );
    front
}

/// The writes of the commands so far, without dry runs.
fn writes(front: &Front) -> Vec<String> {
    front.with(|server| {
        let writes = server
            .requests()
            .filter(|it| it.method != Method::Get && it.user_agent.starts_with("kubectl-gc"));
        let writes = writes.filter(|it| !it.target.contains("dryRun"));
        writes.map(|it| format!("{:?} {}", it.method, it.target.split('?').next().unwrap())).collect()
    })
}

#[test]
fn x10_unselected_volume_stops_delete() {
    let front = database("");
    expect![[r#"
        DESTROYED FOR GOOD
          The volume and its data:
            persistentvolumeclaim/data: in persistentvolume/disk

        LOST WITHOUT THE SAVED FILE
          The passwords and keys in Secrets:
            secret/password

        DELETED                 COUNT   NAMES
        PersistentVolumeClaim   1       data
        PersistentVolume        1       disk
        Namespace               1       shop
        Secret                  1       password

        To keep the data of the volumes for a restore, add --keep-volumes.
        error: the deletion would destroy the data of persistentvolumeclaim/data; to keep the volumes, add --keep-volumes; to accept the loss, add --allow-data-loss
        exit status 3
    "#]].assert_eq(&run(&front, "delete ns/shop --yes --include-stranded").0);
    let result: Value = serde_json::from_str(&run(&front, "delete ns/shop --yes -o json").1).unwrap();
    assert_eq!(
        (&result["outcome"], &result["destroyed"][0]["claims"][0]["name"]),
        (&json!("Refused"), &json!("data"))
    );
    assert!(run(&front, "delete ns/shop --yes --no-save --keep-volumes").0.contains("leave out --no-save"));
    assert_eq!(writes(&front), [""; 0]);
    assert!(run(&front, "delete pvc/data --yes --no-save").0.ends_with("exit status 0\n"));
    assert_eq!(writes(&front), ["Delete /api/v1/namespaces/shop/persistentvolumeclaims/data"]);
}

#[test]
fn x10_unreadable_volume_may_be_destroyed() {
    let front = database("forbidden persistentvolumes");
    expect![[r#"
        DESTROYED FOR GOOD
          Perhaps the volume and its data (you may not read persistentvolumes):
            persistentvolumeclaim/data: in persistentvolume/disk

        DELETED                 COUNT   NAMES
        PersistentVolumeClaim   1       data
        error: --keep-volumes cannot keep the data of persistentvolumeclaim/data: you may not read persistentvolumes; if the volumes are kept in another way, or may go, leave out --keep-volumes
        exit status 3
    "#]].assert_eq(&run(&front, "delete pvc/data --yes --keep-volumes --allow-data-loss").0);
    assert_eq!(writes(&front), [""; 0]);
}

#[test]
fn x10_kept_volume_gets_its_policy_back_once_bound() {
    let (front, temporary) = (database(""), tempfile::tempdir().unwrap());
    let directory = temporary.path().display();
    let output =
        run(&front, &format!("delete pvc/data --yes --keep-volumes --save {directory}/saved.yaml")).0;
    assert!(
        output.contains("undo --finish pv/disk --allow-data-loss") && output.ends_with("exit status 0\n"),
        "{output}"
    );
    let deleted = "Delete /api/v1/namespaces/shop/persistentvolumeclaims/data";
    assert_eq!(writes(&front)[..2], ["Patch /api/v1/persistentvolumes/disk", deleted]);
    let policy = || {
        front.with(|server| server.object("persistentvolumes", "", "disk").unwrap()["spec"]["persistentVolumeReclaimPolicy"].clone())
    };

    // Nothing binds the volume here. With the policy Delete, a released volume would be destroyed.
    let restore = format!("restore -f {directory}/saved.yaml --yes --timeout 0");
    let output = run(&front, &restore).0;
    assert!(output.contains("is not bound yet") && output.ends_with("exit status 2\n"), "{output}");
    assert_eq!(policy(), "Retain");

    let claim = front.with(|server| server.object("persistentvolumeclaims", "shop", "data").unwrap());
    patch(
        &front,
        "/api/v1/persistentvolumes/disk",
        &json!({"spec": {"claimRef": {"uid": claim["metadata"]["uid"]}}}),
    );
    front.with(|server| apply(server, Timestamp::now(), r#"status pv/disk {"phase": "Bound"}"#));
    let output = run(&front, &restore).0;
    assert!(output.contains("undo --finish -n shop") && output.ends_with("exit status 0\n"), "{output}");
    assert_eq!(policy(), "Retain");
    run(&front, "undo --finish -n shop --yes");
    assert_eq!(policy(), "Delete");
}

#[test]
fn x10_volume_that_cannot_be_retained_stops_delete() {
    let front = database("refused persistentvolumes");
    let output = run(&front, "delete pvc/data --yes --keep-volumes").0;
    assert!(
        output.contains("cannot set persistentvolume/disk to Retain") && output.ends_with("exit status 1\n"),
        "{output}"
    );
    assert_eq!(writes(&front), [""; 0]);
}

#[test]
fn x10_uninstalling_flux_does_not_prune_unasked() {
    let front = flux();
    expect![[r#"
        LOST WITHOUT THE SAVED FILE
          The passwords and keys in Secrets:
            secret/password -n app

        PRUNED
          With kustomization.kustomize.toolkit.fluxcd.io/apps -n flux-system, Flux deletes:
            namespace/app

        DELETED         COUNT   NAMES
        Namespace       2       app, flux-system
        Deployment      1       flux-system/kustomize-controller
        Kustomization   1       flux-system/apps
        Secret          1       app/password

        WAITS FOR FINALIZER    COUNT   CONTROLLER
        finalizers.fluxcd.io   1       Flux's kustomize-controller, which is not running: deployment.apps/kustomize-controller -n flux-system has no pod

        STAGE   WHAT                             COUNT   OBJECTS
        1       objects that need a controller   1       Kustomization
        2       the rest                         1       Namespace

        To keep what Flux has deployed, run this first:
          kubectl patch kustomization.kustomize.toolkit.fluxcd.io/apps -n flux-system --type=merge -p '{"spec":{"suspend":true}}' --kubeconfig=KUBECONFIG
        If Git or a controller manages these objects, make the change there too. To remove all of Flux and keep its workloads, you can also run flux uninstall.
        error: the deletion would prune the objects of kustomization.kustomize.toolkit.fluxcd.io/apps -n flux-system; to keep it, first run the commands above; to accept the loss, add --allow-data-loss
        exit status 3
    "#]].assert_eq(&run(&front, "delete ns/flux-system --yes").0);
    expect![[r#"
        DELETED      COUNT   NAMES
        Deployment   1       kustomize-controller

        Stranded: kustomization.kustomize.toolkit.fluxcd.io/apps
          Need      Flux's kustomize-controller, for the finalizer finalizers.fluxcd.io
          Deleted   deployment.apps/kustomize-controller
          Effect    when they are deleted, they stay terminating

        If the stranded objects are deleted too:

        LOST WITHOUT THE SAVED FILE
          The passwords and keys in Secrets:
            secret/password -n app

        PRUNED
          With kustomization.kustomize.toolkit.fluxcd.io/apps, Flux deletes:
            namespace/app

        To keep what Flux has deployed, run this first:
          kubectl patch kustomization.kustomize.toolkit.fluxcd.io/apps -n flux-system --type=merge -p '{"spec":{"suspend":true}}' --kubeconfig=KUBECONFIG
        If Git or a controller manages these objects, make the change there too. To remove all of Flux and keep its workloads, you can also run flux uninstall.
        error: the deletion would strand kustomization.kustomize.toolkit.fluxcd.io/apps; --include-stranded deletes these too, but would prune the objects of kustomization.kustomize.toolkit.fluxcd.io/apps; to leave them stranded, add --allow-stranded
        exit status 3
    "#]].assert_eq(&run(&front, "delete deploy/kustomize-controller -n flux-system --yes").0);
    let output = run(&front, "delete deploy/kustomize-controller -n flux-system --yes --include-stranded").0;
    assert!(output.ends_with("add --allow-data-loss\nexit status 3\n"), "{output}");
    assert_eq!(writes(&front), [""; 0]);
}

#[test]
fn x10_pruned_objects_are_saved_but_get_no_request() {
    let (front, temporary) = (flux(), tempfile::tempdir().unwrap());
    let directory = temporary.path().display();
    run(
        &front,
        &format!("delete ns/flux-system --yes --allow-data-loss --timeout 0 --save {directory}/saved.yaml"),
    );
    let saved = std::fs::read_to_string(format!("{directory}/saved.yaml")).unwrap();
    assert!(saved.contains("name: 'password'") && saved.contains("name: 'app'"), "{saved}");
    assert_eq!(
        writes(&front),
        ["Delete /apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps"]
    );
}

#[test]
fn x10_node_takes_its_pods() {
    check(&expect![[r#"
        ns/shop
        ns/other
        node/worker
        runs pod/web @shop worker
        runs pod/api @other worker
        runs pod/db @shop another
        $ preview delete node/worker
        > DELETED   COUNT   NAMES
        > Node      1       worker
        > Pod       2       other/api, web
        > exit status 0
    "#]]);
}

#[test]
fn x10_no_line_is_wider_than_the_terminal() {
    let front = flux();
    let file = kubeconfig(&front);
    let args = format!(
        "kubectl-gc --kubeconfig {} delete ns/flux-system crd/kustomizations.kustomize.toolkit.fluxcd.io --yes",
        file.display()
    );
    for columns in [60, 80, 120] {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        gc_cli::run(
            args.split(' ').map(Into::into),
            Terminal { columns: Some(columns), ..Terminal::default() },
            &mut out,
            &mut err,
        );
        let text = String::from_utf8([out, err].concat()).unwrap();
        crate::width::check(&text, columns);
    }
}

/// Stores a revision of the release `web` as Helm does.
fn store_release(front: &Front, revision: u32, manifest: &str) {
    store_release_for(front, revision, manifest, "shop");
}

/// The record is in `shop`, and the objects are in `target`.
fn store_release_for(front: &Front, revision: u32, manifest: &str, target: &str) {
    let hooks = json!([{"kind": "Job", "name": "clean", "events": ["pre-delete"]}, {"kind": "Job", "name": "check", "events": ["test"]}]);
    let release = json!({"name": "web", "namespace": target, "version": revision, "manifest": manifest, "hooks": hooks, "info": {"status": "deployed"}});
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(release.to_string().as_bytes()).unwrap();
    let labels = json!({"owner": "helm", "name": "web", "version": revision.to_string()});
    let secret = json!({
        "metadata": {"name": format!("sh.helm.release.v1.web.v{revision}"), "labels": labels},
        "data": {"release": STANDARD.encode(STANDARD.encode(packed.finish().unwrap()))},
    });
    front.with(|server| {
        apply(server, Timestamp::now(), &format!("post /api/v1/namespaces/shop/secrets {secret}"));
    });
}

#[test]
fn x10_helm_release_is_read_as_helm_does() {
    let (front, _) = start(
        "cm/own @shop\ncm/own @default\ncm/lock @kube-system\ncm/kept @shop\ncm/old @shop\ncm/taken @shop",
    );
    let annotations = json!({"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"});
    let marks =
        json!({"metadata": {"labels": {"app.kubernetes.io/managed-by": "Helm"}, "annotations": annotations}});
    for place in ["shop/configmaps/own", "kube-system/configmaps/lock"] {
        patch(&front, &format!("/api/v1/namespaces/{place}"), &marks);
    }
    let manifest = |metadata: &str| {
        format!("---\n# Source: web\napiVersion: v1\nkind: ConfigMap\nmetadata: {{{metadata}}}\n")
    };
    store_release(&front, 9, &manifest("name: old"));
    let objects = [
        "name: own",
        "name: lock, namespace: kube-system",
        "name: taken",
        "name: kept, annotations: {helm.sh/resource-policy: keep}",
    ];
    store_release(&front, 10, &objects.map(manifest).concat());
    let commands = [
        "preview delete --helm web",
        "preview delete --helm web -n default",
        "delete --helm web --yes --user test",
    ];
    expect![[r#"
        DELETED     COUNT   NAMES
        ConfigMap   3       kube-system/lock, own, taken
        Secret      2       sh.helm.release.v1.web.v10, sh.helm.release.v1.web.v9
        Warning: these no longer have the label and annotations of the release; they count as deleted, although Helm leaves them since version 4.3: configmap/taken
        Warning: Helm runs hooks, and what they delete is neither shown nor saved: job/clean
        Warning: Helm keeps these because of helm.sh/resource-policy: keep: configmap/kept
        exit status 0
        error: there is no release web in the namespace default; helm list -A shows all releases
        exit status 1
        Warning: these no longer have the label and annotations of the release; they count as deleted, although Helm leaves them since version 4.3: configmap/taken
        Warning: Helm runs hooks, and what they delete is neither shown nor saved: job/clean
        Warning: Helm keeps these because of helm.sh/resource-policy: keep: configmap/kept
        error: --helm cannot be combined with --user, which Helm lacks; use a context instead
        exit status 1
    "#]].assert_eq(&commands.map(|args| run(&front, args).0).concat());
}

#[test]
fn x10_claim_that_git_has_recreated_gets_its_volume() {
    for (spec, expected) in [
        ("{}", "bound to persistentvolume/disk again"),
        (r#"{"volumeName": "empty"}"#, "its saved data is in persistentvolume/disk"),
    ] {
        let (front, temporary) = (database(""), tempfile::tempdir().unwrap());
        let directory = temporary.path().display();
        run(&front, &format!("delete pvc/data --yes --keep-volumes --save {directory}/saved.yaml"));
        let claim = format!(
            r#"post /api/v1/namespaces/shop/persistentvolumeclaims {{"metadata": {{"name": "data"}}, "spec": {spec}}}"#
        );
        front.with(|server| apply(server, Timestamp::now(), &claim));
        let output = run(&front, &format!("restore -f {directory}/saved.yaml --yes --timeout 0")).0;
        assert!(output.contains(expected) && output.ends_with("exit status 2\n"), "{output}");
        let volume = front.with(|server| server.object("persistentvolumes", "", "disk").unwrap());
        assert_eq!(volume["spec"]["claimRef"]["uid"].is_null(), spec == "{}");
        assert_eq!(volume["spec"]["persistentVolumeReclaimPolicy"], "Retain");
    }
}

#[test]
fn x10_failed_save_changes_no_volume() {
    let front = database("");
    assert!(
        run(&front, "delete pvc/data --yes --keep-volumes --save /no/such/file")
            .0
            .ends_with("exit status 1\n")
    );
    assert_eq!(writes(&front), [""; 0]);
}

#[test]
fn x10_helm_ignores_a_policy_inside_a_list() {
    let keep = "annotations: {helm.sh/resource-policy: keep}";
    for (of_list, of_item, is_kept) in [("", keep, false), (keep, "", true)] {
        let (front, item) = (
            database(""),
            format!("{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data, {of_item}}}}}"),
        );
        store_release(
            &front,
            1,
            &format!("apiVersion: v1\nkind: List\nmetadata: {{{of_list}}}\nitems: [{item}]"),
        );
        let output = run(&front, "preview delete --helm web").0;
        assert_eq!(
            (output.contains("Helm keeps these"), output.contains("DESTROYED")),
            (is_kept, !is_kept),
            "{output}"
        );
    }
}

#[test]
fn x10_helm_release_of_flux_has_a_target_namespace() {
    let front = database(
        r#"ns/app
        post /api/v1/namespaces/app/persistentvolumeclaims {"metadata": {"name": "data"}}
        volume pv/of-app app/data
        define HelmRelease helmreleases.helm.toolkit.fluxcd.io
        helmreleases/web @shop finalizers=[finalizers.fluxcd.io]"#,
    );
    let status = json!({"status": {"storageNamespace": "shop", "history": [{"name": "web"}]}});
    patch(&front, "/apis/helm.toolkit.fluxcd.io/v1/namespaces/shop/helmreleases/web/status", &status);
    store_release_for(
        &front,
        1,
        "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}",
        "app",
    );
    let result: Value =
        serde_json::from_str(&run(&front, "preview delete helmrelease/web -o json").1).unwrap();
    assert_eq!(result["volumes"]["destroyed"], json!(["of-app"]));
}

#[test]
fn x10_finalizer_without_a_known_controller_names_its_loss() {
    let (front, _) =
        start("define Stack stacks.pulumi.com\nstacks/prod @shop finalizers=[finalizer.stack.pulumi.com]");
    let result: Value = serde_json::from_str(&run(&front, "preview delete stack/prod -o json").1).unwrap();
    assert!(result["finalizers"][0]["destroys"].is_string(), "{result}");
}

#[test]
fn x10_large_release_is_read_with_lists() {
    let [few, many] = [40, 400].map(|count| {
        let (front, _) = start(&String::from_iter((0..count).map(|number| format!("cm/c{number} @shop\n"))));
        let manifest =
            |number| format!("---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: c{number}}}}}\n");
        store_release(&front, 1, &String::from_iter((0..count).map(manifest)));
        front.with(|server| server.forget_requests());
        let output = run(&front, "preview delete --helm web -o name").1;
        assert_eq!(output.matches("configmap/").count(), count, "{output}");
        front.with(|server| server.requests().count())
    });
    assert_eq!(few, many);
}

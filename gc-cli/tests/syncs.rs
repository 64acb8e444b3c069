//! Rescues beside Argo CD and Flux. The simulation in `rescues` plays whole ones.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use crate::storage::{CLAIMS, Site, delete, finalize, patch};

const RECORD: &str = "/api/v1/namespaces/flux/secrets/sh.helm.release.v1.web.v1";
const DELETION: &str = "delete persistentvolumeclaim/data @shop";

/// A release whose record is in `flux`, and whose claim is in `shop`.
fn release() -> Site {
    let manifest = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}";
    let stored = json!({"name": "web", "namespace": "shop", "version": 1, "manifest": manifest});
    let record = json!({
        "metadata": {"name": "sh.helm.release.v1.web.v1", "labels": {"owner": "helm", "name": "web", "version": "1", "status": "deployed"}},
        "type": "helm.sh/release.v1", "data": {"release": STANDARD.encode(STANDARD.encode(stored.to_string()))},
    });
    let site = Site::new(&format!(
        "ns/flux\ndisk shop/data Delete\nuses pod/db @shop data\npost /api/v1/namespaces/flux/secrets {record}"
    ));
    let annotations = json!({"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"});
    let marks =
        json!({"metadata": {"annotations": annotations, "labels": {"app.kubernetes.io/managed-by": "Helm"}}});
    site.front.with(|server| patch(server, &format!("/api/v1/namespaces/shop/{CLAIMS}/data"), &marks));
    site
}

#[test]
fn release_has_its_objects_in_its_target() {
    let site = release();
    let output = site.run("preview delete --helm web -n flux");
    assert!(output.contains("DESTROYED FOR GOOD") && !output.contains("no longer have"), "{output}");
    let output = site.run("delete --helm web -n flux --yes --allow-data-loss --save DIR");
    assert!(output.contains("Helm cannot uninstall this release"), "{output}");

    site.front
        .with(|server| patch(server, RECORD, &json!({"metadata": {"labels": {"status": "uninstalling"}}})));
    site.apply(DELETION);
    site.front.with(|server| delete(server, RECORD));
    let output = site.run("undo --helm web -n flux --yes --timeout=0 --save DIR");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn claim_of_the_same_time_is_named() {
    let site = release();
    site.apply(&format!("cm/unknown @flux\ndelete cm/unknown @flux\n{DELETION}"));
    let output = site.run("undo cm/unknown -n flux --yes --save DIR");
    assert!(
        output.contains("persistentvolumeclaim/data -n shop")
            && output.contains("kubectl patch pv disk-data"),
        "{output}"
    );
}

#[test]
fn older_disk_of_the_same_name_is_named() {
    let site = Site::new(&format!("disk shop/data Retain\n{DELETION}"));
    // Creation times have whole seconds.
    std::thread::sleep(std::time::Duration::from_secs(1));
    let claim = json!({"metadata": {"name": "data"}, "spec": {"volumeName": "empty"}});
    site.apply(&format!("post /api/v1/namespaces/shop/{CLAIMS} {claim}\nvolume pv/empty shop/data Retain"));
    let newer = site.front.with(|server| server.object(CLAIMS, "shop", "data")).unwrap();
    site.apply(DELETION);
    let output = site.run("undo pvc/data --yes --save DIR");
    assert_eq!(output.matches(", lived ").count(), 2, "{output}");
    let output = site.run(&format!("undo {} --yes --save DIR", newer["metadata"]["uid"].as_str().unwrap()));
    assert!(output.contains("kubectl gc restore pv/disk-data --replace"), "{output}");
    let output = site.run("restore pv/disk-data --replace --yes --save DIR");
    assert_eq!(site.volumes(), "disk-data Retain Bound, empty Retain Released", "{output}");
}

#[test]
fn moved_kustomization_returns_only_by_name() {
    let site = Site::new(
        "define Kustomization kustomizations.kustomize.toolkit.fluxcd.io
        kustomizations/old @shop
        disk shop/data Delete
        label persistentvolumeclaim/data @shop kustomize.toolkit.fluxcd.io/name=new",
    );
    let path = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/shop/kustomizations/old";
    let status = json!({"status": {"inventory": {"entries": [{"id": "shop_data__PersistentVolumeClaim"}]}}});
    site.front.with(|server| {
        patch(server, &format!("{path}/status"), &status);
        delete(server, path);
    });
    for (command, count) in
        [("undo kustomization/old --save DIR", 0), ("restore -f DIR kustomization/old", 1)]
    {
        let output = site.run(&format!("{command} --yes"));
        assert!(output.contains("fluxcd.io/new"), "{output}");
        let live = site.front.with(|server| server.objects("kustomizations.kustomize.toolkit.fluxcd.io"));
        assert_eq!(live.len(), count, "{output}");
    }
}

#[test]
fn application_does_not_start_on_newer_disks() {
    let set = json!({"metadata": {"name": "db"}, "spec": {"replicas": 2, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]}});
    let site = Site::new(&format!(
        "disk shop/data-db-0 Retain\ndisk shop/data-db-1 Retain\npost /apis/apps/v1/namespaces/shop/statefulsets {set}"
    ));
    site.run("delete sts,pvc --all --yes --save DIR");
    for name in ["data-db-0", "data-db-1"] {
        let claim = json!({"metadata": {"name": name}, "spec": {"volumeName": name}});
        site.apply(&format!("post /api/v1/namespaces/shop/{CLAIMS} {claim}\nvolume pv/{name} shop/{name}"));
    }
    for (flags, count) in [("", 0), ("--replace --no-snapshot --save DIR", 1)] {
        let output = site.run(&format!("restore -f DIR --yes {flags}"));
        assert_eq!(site.front.with(|server| server.objects("statefulsets.apps")).len(), count, "{output}");
    }
    assert!(site.volumes().ends_with("disk-data-db-0 Retain Bound, disk-data-db-1 Retain Bound"));
}

#[test]
fn volume_is_reserved_before_its_namespace_goes() {
    let holder = json!({"metadata": {"name": "holder", "finalizers": ["example.com/hold"]}});
    let site = Site::new(&format!(
        "disk shop/data Retain\npost /api/v1/namespaces/shop/configmaps {holder}\ndelete namespace/shop\n{DELETION}"
    ));
    let output = site.run("undo namespace/shop --yes --timeout=1s --save DIR");
    assert_eq!(site.volumes(), "disk-data Retain Available", "{output}");
}

#[test]
fn rescue_stays_open_while_its_sync_is_paused() {
    let sync = json!({"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": "web", "annotations": {"kubectl-gc/paused": "true"}}, "spec": {"suspend": true}});
    let syncs = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/shop/kustomizations";
    let site = Site::new(&format!(
        "define Kustomization kustomizations.kustomize.toolkit.fluxcd.io
        post {syncs} {sync}
        disk shop/data Delete
        uses pod/db @shop data
        label persistentvolumeclaim/data @shop kustomize.toolkit.fluxcd.io/name=web
        {DELETION}"
    ));
    site.run("undo pvc/data --yes --timeout=0 --save DIR");
    let output = site.run("restore -f DIR");
    assert!(output.contains("resume the sync") && output.ends_with("exit status 3\n"), "{output}");
    site.apply("delete pod/db @shop");
    site.run("restore -f DIR --yes");

    let output = site.run("undo --finish -n shop --yes");
    assert!(
        output.contains("is paused") && output.contains("--field-manager=flux-client-side-apply"),
        "{output}"
    );
    assert_eq!(site.volumes(), "disk-data Retain Bound");
    site.front.with(|server| patch(server, &format!("{syncs}/web"), &json!({"spec": {"suspend": null}})));

    // The resume is the second generation. Until Flux has applied that, its inventory is from before the accident.
    let listed = json!([{"id": "shop_data__PersistentVolumeClaim"}]);
    for (generation, entries, policy) in
        [(1, &listed, "Retain"), (2, &json!([]), "Retain"), (2, &listed, "Delete")]
    {
        let ready = json!({"type": "Ready", "status": "True", "observedGeneration": generation});
        let status = json!({"status": {"conditions": [ready], "inventory": {"entries": entries}}});
        site.front.with(|server| patch(server, &format!("{syncs}/web/status"), &status));
        let output = site.run("undo --finish -n shop --yes");
        assert_eq!(site.volumes(), format!("disk-data {policy} Bound"), "{output}");
    }
}

const APPLICATION: &str = "/apis/argoproj.io/v1/namespaces/shop/applications/web";

/// An Application of Argo CD has deployed a claim, which has been deleted. Its last sync has this phase.
fn argo(phase: &str) -> Site {
    let application = json!({"apiVersion": "argoproj.io/v1", "kind": "Application", "metadata": {"name": "web"}, "spec": {"syncPolicy": {"automated": {"selfHeal": true}}}});
    let site = Site::new(&format!(
        "define Application applications.argoproj.io
        post {} {application}
        disk shop/data Delete
        uses pod/db @shop data
        label persistentvolumeclaim/data @shop argocd.argoproj.io/instance=web
        {DELETION}",
        APPLICATION.trim_end_matches("/web")
    ));
    let listed = json!({"kind": "PersistentVolumeClaim", "namespace": "shop", "name": "data"});
    set_status(
        &site,
        &json!({"resources": [listed], "operationState": {"phase": phase, "startedAt": "2020-01-01T00:00:00Z"}}),
    );
    site.run("undo pvc/data --yes --timeout=0 --save DIR");
    site
}

fn set_status(site: &Site, status: &serde_json::Value) {
    site.front.with(|server| patch(server, &format!("{APPLICATION}/status"), &json!({ "status": status })));
}

#[test]
fn pause_ends_the_retries_and_resume_ends_their_failure() {
    for (phase, restarts) in [("Succeeded", false), ("Running", true), ("Failed", true)] {
        let output = argo(phase).run("restore -f DIR");
        let (pause, resume) = output.split_once("resume the sync").expect(&output);
        assert!(pause.contains(r#""operation":null"#), "{output}");
        assert_eq!(resume.contains(r#""status":{"operationState":null}"#), restarts, "{output}");
        assert!(resume.contains(r#""argocd.argoproj.io/refresh":"normal""#), "{output}");
        assert_eq!(resume.contains("hooks"), restarts, "{output}");
    }
}

#[test]
fn application_that_still_lists_a_claim_has_not_deleted_it() {
    for (is_listed, status) in [(true, 0), (false, 2)] {
        let site = argo("Succeeded");
        if !is_listed {
            set_status(&site, &json!({"resources": []}));
        }
        site.apply("delete pod/db @shop");
        let output = site.run("restore -f DIR --yes");
        assert!(output.ends_with(&format!("exit status {status}\n")), "{output}");
        assert_eq!(output.contains("no longer lists it"), !is_listed, "{output}");
        assert_eq!(site.volumes(), "disk-data Retain Bound");
    }
}

#[test]
fn finish_waits_for_a_self_heal_that_the_accident_has_ended() {
    let site = argo("Failed");
    site.apply("delete pod/db @shop");
    site.run("restore -f DIR --yes");
    let output = site.run("undo --finish -n shop --yes");
    assert!(output.contains(r#""status":{"operationState":null}"#), "{output}");
    assert_eq!(site.volumes(), "disk-data Retain Bound");

    set_status(&site, &json!({"operationState": {"startedAt": "2999-01-01T00:00:00Z"}}));
    site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound");
}

#[test]
fn only_its_name_finishes_an_unwanted_disk() {
    let site = argo("Succeeded");
    site.apply("delete pod/db @shop");
    site.run("restore -f DIR --yes");
    let entry = json!({"kind": "PersistentVolumeClaim", "namespace": "shop", "name": "data", "requiresPruning": true});
    set_status(&site, &json!({"resources": [entry]}));
    let output = site.run("undo --finish -f DIR --yes");
    assert!(
        output.contains("kubectl gc undo --finish pv/disk-data") && output.ends_with("status 2\n"),
        "{output}"
    );
    assert_eq!(site.volumes(), "disk-data Retain Bound");

    let output = site.run("undo --finish pv/disk-data --yes");
    assert!(output.contains("A prune can then destroy") && output.ends_with("status 0\n"), "{output}");
    assert_eq!(site.volumes(), "disk-data Delete Bound");
}

#[test]
fn finish_waits_for_an_unknown_program() {
    for (manager, policy) in [("unknown-sync", "Retain"), ("kubectl", "Delete"), ("helm", "Delete")] {
        let site = Site::new("disk shop/data Delete");
        site.run("delete pvc/data --keep-volumes --yes --save DIR");
        site.run("restore -f DIR --yes");
        let entry = json!({"manager": manager, "operation": "Apply", "fieldsV1": {"f:spec": {}}});
        let managers = json!({"metadata": {"managedFields": [entry]}});
        site.front
            .with(|server| patch(server, "/api/v1/namespaces/shop/persistentvolumeclaims/data", &managers));
        let output = site.run("undo --finish -n shop --yes");
        assert_eq!(site.volumes(), format!("disk-data {policy} Bound"), "{output}");
    }
}

#[test]
fn namespace_that_argo_cd_has_created_is_no_threat() {
    let site = Site::new("disk shop/data Delete");
    let managers =
        json!({"metadata": {"managedFields": [{"manager": "argocd-controller", "operation": "Apply"}]}});
    site.front.with(|server| patch(server, "/api/v1/namespaces/shop", &managers));
    let pod = "/api/v1/namespaces/shop/pods/db";
    site.apply("uses pod/db @shop data");
    site.front.with(|server| patch(server, pod, &json!({"metadata": {"finalizers": ["example.com/hold"]}})));
    site.apply(&format!("delete namespace/shop\n{DELETION}"));
    site.run("undo namespace/shop --yes --timeout=0 --save DIR");
    site.front.with(|server| finalize(server, pod));
    let output = site.run("restore -f DIR --yes");
    assert!(!output.contains("may delete") && output.ends_with("status 0\n"), "{output}");
    site.front.with(|server| patch(server, "/api/v1/namespaces/shop", &managers));
    assert_finishes(&site);
}

/// The claim has returned. The Application prunes by itself, and its status has the claim and these other entries.
fn restored_beside_pruning(others: &[serde_json::Value]) -> Site {
    let site = argo("Succeeded");
    site.apply("delete pod/db @shop");
    site.run("restore -f DIR --yes");
    let policy = json!({"spec": {"syncPolicy": {"automated": {"prune": true}}}});
    site.front.with(|server| patch(server, APPLICATION, &policy));
    let claim = json!({"kind": "PersistentVolumeClaim", "namespace": "shop", "name": "data"});
    set_status(&site, &json!({"resources": ([&[claim], others].concat())}));
    site
}

fn assert_held_for(site: &Site, object: &str) {
    let output = site.run("undo --finish -n shop --yes");
    assert!(output.contains(&format!("shows that Git has {object}")), "{output}");
    assert_eq!(site.volumes(), "disk-data Retain Bound");
}

fn assert_finishes(site: &Site) {
    let output = site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound", "{output}");
}

#[test]
fn finish_waits_for_the_prune_of_an_owner() {
    let site = restored_beside_pruning(&[
        json!({"kind": "ConfigMap", "namespace": "shop", "name": "db", "requiresPruning": true}),
    ]);
    site.apply("cm/db @shop");
    site.apply("owns configmap/db persistentvolumeclaim/data @shop");
    assert_held_for(&site, "configmap/db");
}

#[test]
fn finish_waits_for_the_prune_of_the_namespace() {
    let site =
        restored_beside_pruning(&[json!({"kind": "Namespace", "name": "shop", "requiresPruning": true})]);
    assert_held_for(&site, "namespace/shop");
}

#[test]
fn finish_waits_for_the_prune_of_the_application() {
    let site = restored_beside_pruning(&[]);
    let parent = json!({"apiVersion": "argoproj.io/v1", "kind": "Application", "metadata": {"name": "root"}, "spec": {"syncPolicy": {"automated": {"prune": true}}}});
    site.apply(&format!("post {} {parent}", APPLICATION.trim_end_matches("/web")));
    let mark = json!({"argocd.argoproj.io/tracking-id": "root:argoproj.io/Application:shop/web"});
    site.front.with(|server| patch(server, APPLICATION, &json!({"metadata": {"annotations": mark}})));
    assert_held_for(&site, "application.argoproj.io/web");
}

#[test]
fn finish_waits_until_argo_cd_has_seen_the_claim() {
    let with_mark = |id: &str| {
        let site = restored_beside_pruning(&[]);
        set_status(&site, &json!({"resources": []}));
        let mark = json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": id}}});
        site.front.with(|server| patch(server, "/api/v1/namespaces/shop/persistentvolumeclaims/data", &mark));
        site
    };
    assert_held_for(&with_mark("web:/PersistentVolumeClaim:shop/data"), "persistentvolumeclaim/data");
    // Argo CD never lists a claim to which an operator has copied the mark of its own resource.
    assert_finishes(&with_mark("web:example.com/Database:shop/data"));
}

//! `kubectl gc undo` and `--replace`. The end-to-end scenario `undo` has the usual cases, on a real server.

use gc_tests::sim::{Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use super::{Lab, collect};
use crate::world::{apply, run_with};

impl Lab {
    /// Applies lines of a cluster description now, and collects the garbage after each.
    pub(super) fn then(&self, lines: &str) {
        for line in lines.lines().map(str::trim) {
            self.front.with(|server| {
                apply(server, Timestamp::now(), line);
                collect(server);
            });
        }
    }

    #[track_caller]
    pub(super) fn says(&self, args: &str, status: u8, expected: &str) -> String {
        let output = self.run(&format!("{args} --save DIR"));
        assert!(output.contains(expected) && output.ends_with(&format!("status {status}\n")), "{output}");
        output
    }

    pub(super) fn answer(&self, args: &str, answers: &str) -> String {
        let args = format!("{args} --save {}", self.directory.path().display());
        run_with(&self.front, &args, Some(&mut answers.as_bytes())).0
    }

    pub(super) fn has(&self, resource: &str, name: &str) -> bool {
        self.object(resource, "shop", name).is_object()
    }

    pub(super) fn policy(&self, volume: &str) -> String {
        self.object("persistentvolumes", "", volume)["spec"]["persistentVolumeReclaimPolicy"]
            .as_str()
            .unwrap()
            .into()
    }

    fn saved(&self) -> String {
        let files = std::fs::read_dir(self.directory.path()).unwrap();
        files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect()
    }
}

const SECRETS: &str = "post /api/v1/namespaces/shop/secrets";
pub(super) const MOUNTED: &str = r#"ns/shop
    post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data", "finalizers": ["kubernetes.io/pvc-protection"]}, "spec": {"volumeName": "disk"}}
    volume pv/disk shop/data
    patch pv/disk {"metadata": {"finalizers": ["kubernetes.io/pv-protection"]}}
    status pv/disk {"phase": "Bound"}
    uses pod/db @shop data"#;

#[test]
fn saves_before_asking_and_restores_only_the_choice() {
    let lab = Lab::new("ns/shop\nns/other\ncm/first @shop\nsecret/second @other");
    lab.then("delete cm/first @shop\ndelete secret/second @other");
    let output = lab.answer("undo", "\n");
    assert!(output.find("Saved").unwrap() < output.find("Which do you").unwrap(), "{output}");
    assert!(lab.saved().contains("first") && lab.saved().contains("second") && lab.writes().is_empty());
    let output = lab.answer("undo", "7\n2\ny\n");
    assert!(output.contains("The numbers go from 1 to 2"), "{output}");
    assert!(lab.has("configmaps", "first") && lab.object("secrets", "other", "second").is_null(), "{output}");
}

#[test]
fn yes_never_chooses_between_two_of_one_name() {
    let lab = Lab::new(&format!(
        "ns/shop\n{SECRETS} {}",
        json!({"metadata": {"name": "key"}, "data": {"a": "MQ=="}})
    ));
    let first = lab.object("secrets", "shop", "key");
    lab.then("delete secret/key @shop\nsecret/key @shop\ndelete secret/key @shop");
    for args in ["", "secret/key", "secrets", "--since 9d"] {
        lab.says(&format!("undo {args} --yes"), 3, "do not say which deletion");
    }
    lab.says("undo secret/key", 3, "-earlier");
    assert!(lab.writes().is_empty());
    lab.says(&format!("undo {} --yes", first["metadata"]["uid"].as_str().unwrap()), 0, "Created 1 object");
    assert_eq!(lab.object("secrets", "shop", "key")["data"], first["data"]);
}

#[test]
fn lists_alone_find_the_deletion() {
    let lab = Lab::new(
        "ns/shop\ncm/owner @shop\ncm/old @shop\ncm/new @shop\nowns cm/owner cm/old @shop\nowns cm/owner cm/new @shop",
    );
    lab.then("delete cm/old @shop\ndelete cm/owner @shop\nfailing 403 *?watch=1*");
    lab.says("undo cm/owner --yes", 0, "Created 2 objects");
    assert!(lab.has("configmaps", "new") && !lab.has("configmaps", "old"));
}

#[test]
fn inventory_comes_back_with_its_holder() {
    let holder = json!({
        "metadata": {"name": "app", "finalizers": ["finalizers.fluxcd.io"]}, "spec": {"prune": true},
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
    });
    let path = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/shop/kustomizations";
    let lab = Lab::new(&format!(
        "ns/shop\nns/other\ndefine Kustomization kustomizations.kustomize.toolkit.fluxcd.io\npost {path} {holder}
         cm/listed @other\ncm/bystander @shop
         label cm/listed @other kustomize.toolkit.fluxcd.io/name=app"
    ));
    let send = |request: Request| {
        assert!(lab.front.with(|server| server.handle(Timestamp::now(), &request).code) < 300);
    };
    let status = json!({"status": {"inventory": {"entries": [{"id": "other_listed__ConfigMap"}]}}});
    send(Request::merge_patch(&format!("{path}/app/status"), &status));
    send(Request::new(Method::Delete, &format!("{path}/app")));
    lab.then("delete cm/listed @other\ndelete cm/bystander @shop");
    send(Request::merge_patch(&format!("{path}/app"), &json!({"metadata": {"finalizers": null}})));
    let output = lab.says("undo kustomization/app --yes", 2, "but not selected: configmap/bystander");
    assert!(!output.contains("no longer lists"), "{output}");
    assert!(lab.object("configmaps", "other", "listed").is_object() && !lab.has("configmaps", "bystander"));
}

#[test]
fn pods_are_stopped_only_for_retained_volume() {
    let lab = Lab::new(MOUNTED);
    lab.then("delete persistentvolumeclaim/data @shop");
    for output in [lab.answer("undo pvc/data", "n\nn\n"), lab.answer("undo pvc/data --dry-run", "")] {
        assert!(output.contains("Do not stop the pods") && !output.contains("kubectl delete"), "{output}");
    }
    assert_eq!(lab.policy("disk"), "Delete");
    assert!(lab.answer("undo pvc/data", "y\nn\n").contains("kubectl delete pod db"));
    assert_eq!(lab.policy("disk"), "Retain");
    lab.then("forbidden persistentvolumes");
    let output = lab.answer("undo pvc/data", "n\n");
    assert!(output.contains("before an administrator") && !output.contains("kubectl delete"), "{output}");
}

#[test]
fn terminating_volume_stays_retained_until_it_is_back() {
    let lab = Lab::new(MOUNTED);
    lab.then("delete pv/disk");
    lab.says("undo pv/disk --yes --timeout 0", 1, "kubectl delete pvc data");
    assert_eq!(lab.policy("disk"), "Retain");
    lab.says("restore -f DIR --yes --timeout 0", 1, "timed out");
    assert_eq!(lab.policy("disk"), "Retain");
}

#[test]
fn replace_deletes_no_newcomer_with_a_finalizer() {
    let key = |value: &str, finalizers: &[&str]| json!({"metadata": {"name": "key", "finalizers": finalizers}, "immutable": true, "data": {"a": value}});
    let lab = Lab::new(&format!("ns/shop\n{SECRETS} {}", key("MQ==", &[])));
    lab.then(&format!("delete secret/key @shop\n{SECRETS} {}", key("Mg==", &["example.com/revoke"])));
    lab.says("undo secret/key --replace --yes", 1, "its finalizer example.com/revoke");
    assert!(lab.writes().is_empty());
}

#[test]
fn replace_keeps_claim_whose_volume_cannot_be_retained() {
    let lab = Lab::new(MOUNTED);
    let claim = json!({"namespace": "shop", "name": "data", "uid": "old"});
    let spec = json!({"claimRef": claim, "persistentVolumeReclaimPolicy": "Retain"});
    lab.then(&format!(
        "post /api/v1/persistentvolumes {}",
        json!({"metadata": {"name": "old"}, "spec": spec})
    ));
    let saved = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": claim, "spec": {"volumeName": "old"}});
    lab.write("claim.json", saved.to_string());
    lab.then("refused persistentvolumes");
    lab.says("restore -f DIR --replace --yes", 1, "cannot replace persistentvolumeclaim/data");
    assert!(lab.writes().iter().all(|write| !write.starts_with("Delete")));
}

#[test]
fn delete_saves_what_it_has_not_predicted() {
    let lab = Lab::new(&format!(
        "ns/shop\ncm/earlier @shop\ncm/surprise @shop\ndelete cm/earlier @shop\n{SECRETS} {}",
        json!({"metadata": {"name": "app", "finalizers": ["example.com/cleanup"]}})
    ));
    let output = std::thread::scope(|scope| {
        let command = scope
            .spawn(|| lab.says("delete secret/app --yes --allow-data-loss", 0, "has caused that is unknown"));
        while lab.object("secrets", "shop", "app")["metadata"]["deletionTimestamp"].is_null()
            && !command.is_finished()
        {
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        lab.then("delete cm/surprise @shop");
        let release = Request::merge_patch(
            "/api/v1/namespaces/shop/secrets/app",
            &json!({"metadata": {"finalizers": null}}),
        );
        lab.front.with(|server| server.handle(Timestamp::now(), &release));
        command.join().unwrap()
    });
    assert!(output.contains("not in the plan: configmap/surprise -n shop."), "{output}");
    lab.says("restore -f DIR --yes", 0, "Created 2 objects");
}

#[test]
fn list_rescues_what_a_namespace_has_not_deleted_yet() {
    let lab = Lab::new(&format!("{MOUNTED}\nsecret/key @shop\nstopped namespace-controller"));
    lab.then("delete ns/shop");
    lab.says("undo pvc/data", 1, "run at once: kubectl gc undo namespace/shop");
    let output = lab.answer("undo", "y\n\n");
    assert!(lab.saved().contains("Secret") && lab.policy("disk") == "Retain", "{output}");
}

#[test]
fn restore_of_the_file_also_rescues() {
    let lab = Lab::new(&format!("{MOUNTED}\nowns pod/db persistentvolumeclaim/data @shop"));
    lab.then("delete persistentvolumeclaim/data @shop");
    lab.says("undo pvc/data --dry-run", 2, "will be destroyed");
    assert_eq!(lab.policy("disk"), "Delete");
    lab.says("restore -f DIR --yes --timeout 0", 1, "Retained persistentvolume/disk");
}

#[test]
fn x10_workload_waits_for_a_retried_policy() {
    let lab = Lab::new("ns/shop\ncm/policy @shop\ndeploy/web @shop");
    lab.then("delete cm/policy @shop\ndelete deployments.apps/web @shop");
    let effect =
        Effect::Status { code: 500, reason: "Failure".into(), message: "no".into(), retry_after_s: None };
    // The first request is the dry run.
    let fault = FaultRule::new("*/configmaps", effect).for_method(Method::Post).times(3);
    lab.front.with(|server| server.faults.push(fault));
    lab.says("undo cm/policy deploy/web --yes", 0, "Created 2 objects");
    let writes = lab.writes();
    let last = |resource| writes.iter().rposition(|it| it.starts_with("Post") && it.ends_with(resource));
    assert!(last("configmaps") < last("deployments"), "{writes:?}");
}

#[test]
fn x10_neighbors_are_offered_after_the_save() {
    let lab = Lab::new("ns/shop\ncm/chosen @shop\nsecret/nearby @shop");
    lab.then("lease kube-system/before 0s\ndelete secret/nearby @shop\ndelete cm/chosen @shop");
    let output = lab.answer("undo cm/chosen", "y\n\n");
    assert!(output.find("Saved").unwrap() < output.find("these back too").unwrap(), "{output}");
    // The restore was declined, and one file has both objects.
    assert_eq!(std::fs::read_dir(lab.directory.path()).unwrap().count(), 1, "{output}");
    assert!(lab.saved().contains("chosen") && lab.saved().contains("nearby"), "{output}");
    assert!(!lab.has("configmaps", "chosen"), "{output}");
}

#[test]
fn x10_failed_save_does_not_prevent_retaining() {
    // The arguments name the PVC's owner, so the PV is found only after the search.
    for (args, answers) in [("undo cm/owner --yes", ""), ("undo", "n\n")] {
        let lab =
            Lab::new(&format!("{MOUNTED}\ncm/owner @shop\nowns cm/owner persistentvolumeclaim/data @shop"));
        lab.then("delete cm/owner @shop");
        lab.write("file", "");
        let args = format!("{args} --save {}/file/below.yaml", lab.directory.path().display());
        let output = run_with(&lab.front, &args, Some(&mut answers.as_bytes())).0;
        assert!(output.contains("below.yaml") && output.ends_with("status 1\n"), "{output}");
        assert_eq!(lab.policy("disk") == "Retain", answers.is_empty(), "{output}");
        assert!(!lab.has("configmaps", "owner") && !output.contains("Which do you"), "{output}");
    }
}

//! Which pods stop before a claim can go, and in which order.

use gc_restore::unmount::{Caution, Mounted, Namespace, Plan, Step, may_scale_to_zero};
use serde_json::{Value, json};

struct Shop {
    set: Value,
    terminating_claims: Option<Vec<String>>,
}

impl Namespace for Shop {
    fn stateful_set(&self, _: &str) -> Value {
        self.set.clone()
    }

    fn is_claim_terminating(&self, name: &str) -> bool {
        self.terminating_claims.iter().flatten().any(|it| it == name)
    }

    fn terminating_claims(&self) -> Option<Vec<String>> {
        self.terminating_claims.clone()
    }
}

fn shop(replicas: u64, manager: &str, when_scaled: &str, terminating_claims: &[&str]) -> Shop {
    let managers = json!([{"manager": manager, "fieldsV1": {"f:spec": {}}}]);
    let set = json!({
        "metadata": {"name": "db", "uid": "set", "managedFields": managers},
        "spec": {"replicas": replicas, "persistentVolumeClaimRetentionPolicy": {"whenScaled": when_scaled}},
    });
    Shop { set, terminating_claims: Some(terminating_claims.iter().map(ToString::to_string).collect()) }
}

/// The claim `data`, whose pod `db-0` also mounts the claim `logs`.
fn mounted(is_volume_terminating: bool) -> Mounted {
    let volumes =
        ["data", "logs"].map(|name| json!({"name": name, "persistentVolumeClaim": {"claimName": name}}));
    let owner = json!({"kind": "StatefulSet", "name": "db", "controller": true});
    let pod = json!({"metadata": {"name": "db-0", "ownerReferences": [owner]}, "spec": {"volumes": volumes}});
    let deleted = is_volume_terminating.then_some("2026-01-01T00:00:00Z");
    let volume = json!({
        "metadata": {"name": "disk", "deletionTimestamp": deleted},
        "spec": {"claimRef": {"name": "data", "uid": "old"}},
    });
    Mounted {
        namespace: "shop".into(),
        claim: "data".into(),
        pods: Some(vec![pod]),
        volume: Some(volume),
        needs_deletion: is_volume_terminating,
    }
}

fn scale_down(replicas: u64) -> Step {
    Step::ScaleDown { name: "db".into(), uid: "set".into(), replicas }
}

#[test]
fn volume_is_reserved_unless_scaling_is_safe() {
    let reserve = Step::ReserveVolume { name: "disk".into(), claim_uid: "old".into() };
    let reserving = vec![reserve, Step::DeletePod("db-0".into())];
    for (case, namespace, steps) in [
        ("all pods stop", shop(1, "helm", "Retain", &[]), vec![scale_down(1)]),
        ("an operator scales up", shop(1, "operator", "Retain", &[]), reserving.clone()),
        ("scaling deletes claims", shop(1, "helm", "Delete", &[]), reserving.clone()),
        ("other replicas run on", shop(3, "helm", "Retain", &[]), reserving.clone()),
        ("another claim would go", shop(1, "helm", "Retain", &["logs"]), vec![]),
    ] {
        assert_eq!(Plan::new(&namespace, &[&mounted(false)]).steps, steps, "{case}");
    }
}

#[test]
fn deleted_volume_is_retained_before_its_claim_goes() {
    let delete_pod = Step::DeletePod("db-0".into());
    for (namespace, last_step, caution) in [
        (shop(3, "helm", "Retain", &["data"]), scale_down(3), Caution::Replicas),
        (shop(3, "operator", "Retain", &[]), scale_down(3), Caution::MayBeScaledUp("db".into())),
        (shop(3, "helm", "Retain", &["unrelated"]), delete_pod, Caution::MayCreateEmptyClaim("db".into())),
    ] {
        let plan = Plan::new(&namespace, &[&mounted(true)]);
        assert_eq!(
            plan.steps,
            [Step::RetainVolume("disk".into()), Step::DeleteClaim("data".into()), last_step]
        );
        assert!(plan.cautions.contains(&caution), "{plan:?}");
    }
}

#[test]
fn scaling_to_zero_lets_no_claim_go() {
    for (case, namespace, is_safe) in [
        ("plain", shop(3, "helm", "Retain", &[]), true),
        ("scaling deletes claims", shop(3, "helm", "Delete", &[]), false),
        ("a claim is terminating", shop(3, "helm", "Retain", &["logs"]), false),
        ("the claims are hidden", Shop { terminating_claims: None, ..shop(3, "helm", "Retain", &[]) }, false),
        ("the set is hidden", Shop { set: Value::Null, ..shop(3, "helm", "Retain", &[]) }, false),
    ] {
        assert_eq!(may_scale_to_zero(&namespace, "db"), is_safe, "{case}");
    }
}

#[test]
fn x10_stopped_pods_keep_their_revision_or_the_upgrade_is_named() {
    let reserve = Step::ReserveVolume { name: "disk".into(), claim_uid: "old".into() };
    let partition = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}});
    let on_delete = json!({"type": "OnDelete"});
    for (case, strategy, manager, is_volume_terminating, step, is_upgraded) in [
        ("a partition", &partition, "helm", false, reserve.clone(), false),
        ("a terminating volume cannot be reserved", &partition, "helm", true, scale_down(1), true),
        ("OnDelete", &on_delete, "helm", false, scale_down(1), true),
        ("OnDelete with an operator", &on_delete, "operator", false, reserve, true),
    ] {
        let mut namespace = shop(1, manager, "Retain", &[]);
        namespace.set["spec"]["updateStrategy"] = strategy.clone();
        namespace.set["status"] = json!({"replicas": 1, "currentRevision": "15", "updateRevision": "16"});
        let mut claim = mounted(is_volume_terminating);
        claim.pods.as_mut().unwrap()[0]["metadata"]["labels"] = json!({"controller-revision-hash": "15"});
        let plan = Plan::new(&namespace, &[&claim]);
        assert!(plan.steps.contains(&step), "{case}: {plan:?}");
        assert_eq!(plan.cautions.contains(&Caution::Upgrade("db".into())), is_upgraded, "{case}");
    }
}

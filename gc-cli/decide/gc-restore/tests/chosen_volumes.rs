//! Which volumes `restore pv/NAME` accepts.

use gc_restore::{ChoiceError, check_chosen_volumes};
use gc_volumes::ClaimRef;
use serde_json::{Value, json};

/// A released volume that a rescue has retained. Its disk has the name of the volume.
fn rescued(name: &str, claim: &str) -> Value {
    json!({
        "metadata": { "name": name, "annotations": { "kubectl-gc/reclaim-policy": "Delete,claim-uid" } },
        "spec": {
            "accessModes": ["ReadWriteOnce"],
            "claimRef": { "namespace": "shop", "name": claim, "uid": "claim-uid" },
            "csi": { "driver": "disks.example.com", "volumeHandle": name },
            "persistentVolumeReclaimPolicy": "Retain",
        },
        "status": { "phase": "Released" },
    })
}

#[test]
fn disk_of_a_bound_volume_gets_a_second_claim_only_if_it_is_shared() {
    let mut bound = rescued("copy", "other");
    bound["spec"]["csi"]["volumeHandle"] = "disk".into();
    bound["status"]["phase"] = "Bound".into();
    let mut all = [rescued("disk", "data"), bound];
    let claim = ClaimRef { namespace: "shop", name: "other", uid: Some("claim-uid") };
    assert_eq!(check_chosen_volumes(&[&all[0]], &all), Err(ChoiceError::DiskInUse { volume: "disk", claim }));

    all[0]["spec"]["accessModes"] = json!(["ReadWriteMany"]);
    assert_eq!(check_chosen_volumes(&[&all[0]], &all), Ok(()));
}

#[test]
fn each_replica_needs_exactly_one_disk() {
    let all = [rescued("a", "data-0"), rescued("b", "data-1"), rescued("c", "logs"), rescued("d", "logs")];
    let [a, b, c, d] = &all;
    let cases = [
        (vec![a, b], Ok(())),
        (vec![c], Ok(())),
        (vec![a], Err(ChoiceError::MissingReplicas(["b"].into()))),
        (vec![c, d], Err(ChoiceError::SameClaim)),
    ];
    for (chosen, expected) in cases {
        assert_eq!(check_chosen_volumes(&chosen, &all), expected);
    }
}

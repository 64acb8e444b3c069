//! Whether a later volume can get the storage of a volume. The sources are as the drivers write them.

use gc_volumes::{Doubt, Problem, StorageClass, Volume};
use serde_json::{Value, json};

const UID: &str = "6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b";

/// In the source, `UID` stands for the UID in the volume's name.
fn volume(source: &Value) -> Value {
    let source =
        source.to_string().replace("_UID", &format!("_{}", UID.replace('-', "_"))).replace("UID", UID);
    json!({"metadata": {"name": format!("pvc-{UID}")}, "spec": source.parse::<Value>().unwrap()})
}

fn csi(driver: &str, handle: &str) -> Value {
    with_attribute(driver, handle, "storage.kubernetes.io/csiProvisionerIdentity", "1")
}

fn with_attribute(driver: &str, handle: &str, key: &str, value: &str) -> Value {
    json!({"csi": {"driver": driver, "volumeHandle": handle, "volumeAttributes": {key: value}}})
}

fn democratic(handle: &str, protocol: &str, key: &str, export: &str) -> Value {
    let attributes = json!({"provisioner_driver": "freenas", "node_attach_driver": protocol, key: export});
    json!({"csi": {"driver": "nas", "volumeHandle": handle, "volumeAttributes": attributes}})
}

#[test]
fn visible_reuse_gets_no_advice_to_keep_the_class() {
    for (source, is_visible) in [
        (json!({"hostPath": {"path": "/tmp/hostpath-provisioner/shop/data"}}), true),
        (csi("files.example", "nas/shop/data"), true),
        (csi("files.example", "17"), false),
    ] {
        let mut object = volume(&source);
        object["spec"]["claimRef"] = json!({"namespace": "shop", "name": "data"});
        let volume = Volume::new(&object);
        assert_eq!(volume.doubt().unwrap().is_visible(), is_visible);
        assert_eq!(
            Problem::NoLongerKept { flag: "FLAG".into() }.describe(&volume).contains("FLAG"),
            !is_visible
        );
    }
}

#[test]
fn usual_classes_show_storage_of_their_own() {
    for source in [
        csi("ebs.csi.aws.com", "vol-0a1"),
        csi("ebs.csi.eks.amazonaws.com", "vol-0a1"),
        json!({"awsElasticBlockStore": {"volumeID": "aws://eu-west-1a/vol-0a1"}}),
        csi("pd.csi.storage.gke.io", "projects/p/zones/z/disks/pvc-UID"),
        json!({"gcePersistentDisk": {"pdName": "pvc-UID"}}),
        csi("filestore.csi.storage.gke.io", "modeInstance/z/pvc-UID/vol1"),
        csi(
            "disk.csi.azure.com",
            "/subscriptions/s/resourceGroups/g/providers/Microsoft.Compute/disks/pvc-UID",
        ),
        csi("file.csi.azure.com", "g#account#pvcn-UID###shop"),
        csi("blob.csi.azure.com", "g#account#pvc-UID##shop#"),
        json!({"local": {"path": "/var/lib/rancher/k3s/storage/pvc-UID_shop_data"}}),
        json!({"hostPath": {"path": "/var/local-path-provisioner/pvc-UID_shop_data"}}),
        json!({"nfs": {"server": "nas", "path": "/export/shop-data-pvc-UID"}}),
        csi("cinder.csi.openstack.org", "1b2c"),
        csi("csi.vsphere.vmware.com", "1b2c"),
        with_attribute("driver.longhorn.io", "pvc-UID", "numberOfReplicas", "3"),
        csi("rook-ceph.rbd.csi.ceph.com", "0001-0009-rook-ceph-01-1b2c"),
        csi("cephfs.csi.ceph.com", "0001-0009-ceph-01-1b2c"),
        csi("nfs.csi.k8s.io", "nas#export#pvc-UID##"),
        csi("nfs.csi.k8s.io", "nas#export#shop/pvc-UID#pvc-UID#"),
        with_attribute("smb.csi.k8s.io", "nas/share#pvc-UID##", "subdir", "pvc-UID"),
        with_attribute("csi.trident.netapp.io", "pvc-UID", "internalName", "trident_pvc_UID"),
        csi("disks.example", "pvc-UID"),
        with_attribute("io.openebs.csi-mayastor", "UID", "repl", "3"),
        democratic("pvc-UID", "nfs", "share", "/mnt/tank/k8s/pvc-UID"),
        democratic("pvc-UID", "iscsi", "iqn", "iqn.2005-10.org.freenas.ctl:csi-pvc-UID"),
    ] {
        assert_eq!(Volume::new(&volume(&source)).doubt(), None, "{source}");
    }
}

#[test]
fn name_outside_the_location_is_no_evidence() {
    for source in [
        csi("nfs.csi.k8s.io", "nas#export#shop/data#pvc-UID#"),
        csi("smb.csi.k8s.io", "nas/share#pvc-UID##"),
        with_attribute("smb.csi.k8s.io", "nas/share#shop#pvc-UID#", "subDir", "shop"),
        csi("file.csi.azure.com", "g#account#shop-data##pvc-UID#shop"),
        csi("blob.csi.azure.com", "g#account#shop-data#pvc-UID#shop#"),
        csi("disk.csi.azure.com", "/subscriptions/s/resourceGroups/g/providers/Microsoft.Compute/disks/data"),
        csi("ebs.csi.aws.com", "local-ebs://dev/xvdb"),
        csi("efs.csi.aws.com", "fs-1::fsap-1"),
        with_attribute("csi.juicefs.com", "pvc-UID", "subPath", "shop-data"),
        csi("disk.hwameistor.io", "pvc-UID"),
        json!({"hostPath": {"path": "/tmp/hostpath-provisioner/shop/data"}}),
        json!({"local": {"path": "/mnt/disks/a"}}),
        json!({"flexVolume": {"driver": "files.example", "options": {"name": "pvc-UID"}}}),
        csi("files.example", "shop/data/pvc-UID"),
        democratic("shop-data", "nfs", "share", "/mnt/tank/k8s/shop-data"),
        democratic("shop-data", "iscsi", "iqn", "iqn.2005-10.org.freenas.ctl:csi-pvc-UID"),
        democratic("pvc-UID", "iscsi", "iqn", "iqn.2005-10.org.freenas.ctl:csi-shop-data"),
        with_attribute("files.example", "pvc-UID", "path", "/shared"),
    ] {
        assert!(Volume::new(&volume(&source)).may_be_used_again(), "{source}");
    }
}

#[test]
fn name_that_can_come_again_is_no_evidence() {
    for name in ["disk-a", "a-b-c-d-1", "postgres-prod-east-main-primarydisk1"] {
        let object = json!({"metadata": {"name": name}, "spec": {"local": {"path": format!("/mnt/{name}")}}});
        assert_eq!(Volume::new(&object).doubt(), Some(Doubt::Location));
    }
}

#[test]
fn two_handles_can_name_one_directory() {
    let disk = |handle: &str| Volume::new(&volume(&csi("nfs.csi.k8s.io", handle))).disk().unwrap();
    assert!(disk("nas#export#shop/data#pvc-1#").may_be(&disk("nas#export#shop/data#pvc-2#")));
    assert!(!disk("nas#export#pvc-1##").may_be(&disk("nas#export#pvc-2##")));
}

#[test]
fn class_vouches_only_for_its_own_volumes() {
    let mut object = volume(&csi("efs.csi.aws.com", "fs-1::fsap-1"));
    object["metadata"]["creationTimestamp"] = "2026-02-01T00:00:00Z".into();
    for (month, provisioner, parameters, vouches) in [
        (1, "efs.csi.aws.com", json!({"subPathPattern": "${.PVC.name}"}), true),
        (1, "efs.csi.aws.com", json!({"ensureUniqueDirectory": "true", "reuseAccessPoint": "false"}), true),
        (1, "efs.csi.aws.com", json!({"ensureUniqueDirectory": "0"}), false),
        (1, "efs.csi.aws.com", json!({"reuseAccessPoint": "True"}), false),
        (1, "ebs.csi.aws.com", json!({}), false),
        (3, "efs.csi.aws.com", json!({}), false),
    ] {
        let metadata = json!({"creationTimestamp": format!("2026-0{month}-01T00:00:00Z")});
        let class = json!({"metadata": metadata, "provisioner": provisioner, "parameters": parameters});
        assert_eq!(StorageClass(&class).vouches_for(&Volume::new(&object)), vouches, "{class}");
    }
}

#[test]
fn doubt_about_a_disk_is_no_proof() {
    let on = |node: &str, mut source: Value| {
        source["nodeAffinity"] = json!({"required": {"nodeSelectorTerms": [node]}});
        source
    };
    let path = |kind: &str, path: &str| json!({kind: {"path": path}});
    let ebs = |handle: &str| csi("ebs.csi.aws.com", handle);
    let smb = |handle: &str| csi("smb.csi.k8s.io", handle);
    for (first, second, may_be_same, is_same) in [
        (on("a", ebs("vol-1")), on("b", ebs("vol-1")), true, true),
        (ebs("vol-1"), csi("disks.example", "vol-1"), true, false),
        (ebs("vol-1"), json!({"awsElasticBlockStore": {"volumeID": "aws://eu-1a/vol-1"}}), true, false),
        (ebs("vol-1"), ebs("vol-11"), false, false),
        (ebs("l-1"), ebs("vol-1"), false, false),
        (smb("nas/share#shop#pvc-1#"), smb("nas/share#shop#pvc-2#"), true, true),
        (on("a", path("local", "/mnt/1")), on("a", path("local", "/mnt/1")), true, true),
        (on("a", path("local", "/mnt/1")), path("hostPath", "/mnt/1/"), true, false),
        (on("a", path("local", "/mnt/1")), on("b", path("hostPath", "/mnt/1")), false, false),
    ] {
        let objects = [volume(&first), volume(&second)];
        for [one, other] in [[0, 1], [1, 0]].map(|pair| pair.map(|index| Volume::new(&objects[index]))) {
            assert_eq!(one.disk().unwrap().may_be(&other.disk().unwrap()), may_be_same, "{first} {second}");
            assert_eq!(one.has_storage_of(&other), is_same, "{first} {second}");
        }
    }
}

#[test]
fn retain_does_not_protect_a_fixed_directory() {
    for (provisioner, path, evidence, is_exposed) in [
        (Some("paths.example"), "/shop/data", "none", true),
        (Some("paths.example"), "/shop/data", "class", false),
        (Some("paths.example"), "/shop/data", "administrator", false),
        (Some("paths.example"), "/pvc-UID", "none", false),
        (Some("local-volume-provisioner-a"), "/shop/data", "none", false),
        (None, "/shop/data", "none", false),
    ] {
        let mut object = volume(&json!({"local": {"path": path}}));
        object["metadata"]["annotations"] = json!({"pv.kubernetes.io/provisioned-by": provisioner});
        object["metadata"]["labels"] = json!({"gc-daemon/trash-evidence": evidence});
        assert_eq!(Volume::new(&object).is_exposed_despite_retain(), is_exposed, "{object}");
    }
}

#[test]
fn parameter_without_the_volumes_name_is_doubted() {
    let doubt = |sub_dir: &str| {
        StorageClass(&json!({"provisioner": "nfs.csi.k8s.io", "parameters": {"subdir": sub_dir}})).doubt()
    };
    assert_eq!([doubt(""), doubt("shop/${pv.metadata.name}")], [None, None]);
    assert!(doubt("${pvc.metadata.name}").unwrap().to_string().starts_with("the parameter subDir chooses"));
}

#[test]
fn random_directory_counts_only_for_its_provisioner() {
    for (provisioner, is_exposed) in [("kubernetes.io/host-path", false), ("disks.example", true)] {
        let object = json!({
            "metadata": {"name": "disk", "annotations": {"pv.kubernetes.io/provisioned-by": provisioner}},
            "spec": {"hostPath": {"path": "/tmp/hostpath_pv/798e92f6-8a07-442f-81df-3f1bdd3ba813"}},
        });
        assert_eq!(Volume::new(&object).is_exposed_despite_retain(), is_exposed, "{provisioner}");
    }
}

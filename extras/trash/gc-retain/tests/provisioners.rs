//! Provisioners that choose where a new claim's data is. Their volumes look like those of the real programs.

use serde_json::{Value, json};

use crate::cluster::{Cluster, DISK_ANNOTATION, PROVISIONER_FINALIZER, disk_of, text};

/// A later volume can get the storage of an earlier one.
pub const REUSING_CLASSES: [&str; 5] =
    ["nfs-by-claim", "path-by-claim", "fixed-path", "pool", "unknown-driver"];
/// Each volume has storage of its own.
pub const SAFE_CLASSES: [&str; 3] = ["nfs", "path", "ebs"];

const POOL: [&str; 2] = ["/mnt/disks/a", "/mnt/disks/b"];

impl Cluster {
    /// Creates a claim that names no volume.
    pub fn request(&mut self, name: &str, class: &str) {
        if !self.claims.contains_key(name) {
            self.create_claim(name, "");
            self.claims.get_mut(name).unwrap()["spec"]["storageClassName"] = class.into();
        }
    }

    /// Gives each such claim a volume, unless its pool is empty.
    pub fn serve_requests(&mut self) {
        for (name, claim) in self.claims.clone() {
            if claim["spec"]["volumeName"] != "" {
                continue;
            }
            let class = text(&claim["spec"]["storageClassName"]);
            let number = text(&claim["metadata"]["uid"]).trim_start_matches("claim-");
            let volume = format!("pvc-6f9b6dae-6f4c-47a8-aac2-{number:0>12}");
            let Some(disk) = self.choose_disk(class, &name, &volume) else { continue };
            let mut spec = source(class, &disk, &volume);
            spec["persistentVolumeReclaimPolicy"] = "Delete".into();
            spec["storageClassName"] = class.into();
            let finalizers = Vec::from_iter(spec["csi"].is_object().then_some(PROVISIONER_FINALIZER));
            let annotations = json!({"pv.kubernetes.io/provisioned-by": class, DISK_ANNOTATION: disk});
            let metadata = json!({"name": volume, "finalizers": finalizers, "annotations": annotations});
            self.create(json!({"metadata": metadata, "spec": spec}));
            self.disks.insert(disk);
            self.claims.get_mut(&name).unwrap()["spec"]["volumeName"] = volume.into();
        }
    }

    fn choose_disk(&self, class: &str, claim: &str, volume: &str) -> Option<String> {
        match class {
            "nfs-by-claim" | "path-by-claim" | "unknown-driver" => Some(format!("{class}/shop/{claim}")),
            "fixed-path" => Some("shared".into()),
            // The provisioner offers each disk that no volume names, with whatever is on it.
            "pool" => POOL
                .into_iter()
                .find(|disk| self.volumes.values().all(|other| disk_of(other) != *disk))
                .map(String::from),
            _ => Some(volume.into()),
        }
    }

    /// `None` unless the claim is bound.
    fn disk_of_claim(&self, claim: &str) -> Option<String> {
        let claim = self.claims.get(claim).filter(|claim| claim["status"]["phase"] == "Bound")?;
        Some(disk_of(&self.volumes[text(&claim["spec"]["volumeName"])]).into())
    }

    pub fn write(&mut self, claim: &str, file: usize) {
        if let Some(disk) = self.disk_of_claim(claim) {
            self.files.entry(disk).or_default().push(file);
        }
    }

    /// The files that the claim can read. `None` unless it is bound.
    pub fn read(&self, claim: &str) -> Option<Vec<usize>> {
        Some(self.files.get(&self.disk_of_claim(claim)?).cloned().unwrap_or_default())
    }
}

fn source(class: &str, disk: &str, volume: &str) -> Value {
    match class {
        "nfs" => csi("nfs.csi.k8s.io", &format!("nas#export#{disk}##"), &json!({"subdir": disk})),
        "nfs-by-claim" => {
            csi("nfs.csi.k8s.io", &format!("nas#export#{disk}#{volume}#"), &json!({"subDir": disk}))
        }
        "unknown-driver" => csi("files.example", volume, &json!({"folder": disk})),
        "ebs" => csi("ebs.csi.aws.com", &format!("vol-{}", &volume[28..]), &json!({})),
        "pool" => json!({"local": {"path": disk}}),
        _ => json!({"nfs": {"server": "nas", "path": format!("/export/{disk}")}}),
    }
}

fn csi(driver: &str, handle: &str, attributes: &Value) -> Value {
    json!({"csi": {"driver": driver, "volumeHandle": handle, "volumeAttributes": attributes}})
}

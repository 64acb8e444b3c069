//! How storage drivers choose the location of a new volume. Each row names the version whose source shows that.

use serde_json::Value;

use gc_loss::matches;

/// How a driver chooses the location of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Location {
    /// Each volume gets a new disk.
    New,
    /// The same, if its handle begins with this text.
    NewWithPrefix(&'static str),
    /// The volume's [`Disk`](super::Disk) is its location. It has the volume's name, unless this parameter is set.
    Disk { parameter: &'static str },
    /// This attribute of the volume is its location.
    Attribute(&'static str),
    /// An access point of EFS. Only the storage class shows whether it has a directory of its own.
    AccessPoint,
    /// One of a fixed set of disks.
    Pool,
}

/// The provisioner of kube-controller-manager (1.36). It names each directory after a new random UUID.
pub(super) const HOST_PATH: &str = "kubernetes.io/host-path";

/// A driver's names are patterns. They are its CSI name, its name as a provisioner, and its field in a volume's spec.
const DRIVERS: &[(&[&str], Location)] = &[
    // 1.69. EKS Auto Mode has no public source; none of its documented parameters chooses a location.
    (&["ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com"], Location::NewWithPrefix("vol-")),
    (&["kubernetes.io/aws-ebs", "awsElasticBlockStore"], Location::New),
    // a4fc6760
    (&["efs.csi.aws.com"], Location::AccessPoint),
    // 1.29
    (&["pd.csi.storage.gke.io", "kubernetes.io/gce-pd", "gcePersistentDisk"], Location::New),
    // 1.14. A volume from a volume pool has another prefix.
    (&["filestore.csi.storage.gke.io"], Location::NewWithPrefix("mode")),
    // 1.34
    (
        &["disk.csi.azure.com", "kubernetes.io/azure-disk", "azureDisk"],
        Location::Disk { parameter: "diskName" },
    ),
    // 1.35
    (
        &["file.csi.azure.com", "kubernetes.io/azure-file", "azureFile"],
        Location::Disk { parameter: "shareName" },
    ),
    // 0744a60b
    (&["blob.csi.azure.com"], Location::Disk { parameter: "containerName" }),
    // c453fb7c
    (&["cinder.csi.openstack.org", "kubernetes.io/cinder", "cinder"], Location::New),
    // bf809025
    (&["csi.vsphere.vmware.com", "kubernetes.io/vsphere-volume", "vsphereVolume"], Location::New),
    // 1.13
    (&["driver.longhorn.io"], Location::New),
    // 52fcb7b0. Rook puts its namespace in front.
    (&["*rbd.csi.ceph.com", "*cephfs.csi.ceph.com"], Location::New),
    // 53ead0b, 0711283d, 83e3dcee and 1f2b2e64
    (&["csi.hetzner.cloud", "dobs.csi.digitalocean.com", "topolvm.io", "hostpath.csi.k8s.io"], Location::New),
    // d52f9a9 and f3276f4
    (&["zfs.csi.openebs.io", "local.csi.openebs.io"], Location::New),
    // c02e0cb7 of mayastor-control-plane. The ID of a disk is the UID in its volume's name.
    (&["io.openebs.csi-mayastor"], Location::New),
    // Kubernetes 1.36
    (&[HOST_PATH], Location::New),
    // 0.0.37 and 59a3ca2
    (
        &["rancher.io/local-path", "*nfs-subdir-external-provisioner"],
        Location::Disk { parameter: "pathPattern" },
    ),
    // d3b27c00
    (&["nfs.csi.k8s.io"], Location::Disk { parameter: "subDir" }),
    // 95c69680. Without this attribute, the root of the share is mounted, whatever the handle says.
    (&["smb.csi.k8s.io"], Location::Attribute("subdir")),
    // 5e5a4b3b
    (&["csi.juicefs.com"], Location::Attribute("subPath")),
    // 71dd7161
    (&["csi.trident.netapp.io"], Location::Attribute("internalName")),
    // 6cbe253c of local-static-provisioner, and e806f9f6
    (&["kubernetes.io/no-provisioner", "local-volume-provisioner-*", "disk.hwameistor.io"], Location::Pool),
];

/// `None` for a driver that the table lacks.
pub(super) fn location(driver: &str) -> Option<Location> {
    let row = DRIVERS.iter().find(|(names, _)| names.iter().any(|name| matches(name, driver)));
    row.map(|(_, location)| *location)
}

/// The attribute with the share or target through which democratic-csi (8a4a28a) reaches a volume. Each installation
/// gives that driver another name, so only the attributes identify it.
pub(super) fn democratic_export(attributes: &Value) -> Option<&'static str> {
    attributes["provisioner_driver"].as_str()?;
    match attributes["node_attach_driver"].as_str()? {
        "nfs" | "smb" | "lustre" => Some("share"),
        "iscsi" => Some("iqn"),
        "nvmeof" => Some("nqn"),
        "hostpath" => Some("path"),
        "zfs-local" => Some("zfs_asset_name"),
        _ => None,
    }
}

/// The part of a CSI handle that is the location. Some drivers append the volume's name to a directory or a share, so
/// that two volumes with the same data have different handles.
pub(super) fn location_in_handle<'a>(driver: &str, handle: &'a str) -> &'a str {
    let fields = match driver {
        "nfs.csi.k8s.io" | "file.csi.azure.com" | "blob.csi.azure.com" => 3,
        "smb.csi.k8s.io" => 2,
        _ => return handle,
    };
    let end = handle.match_indices('#').nth(fields - 1);
    end.and_then(|(index, _)| handle.get(..index)).unwrap_or(handle)
}

//! The objects in which storage drivers keep volumes. A driver is one row.

use serde_json::Value;

use gc_loss::field;
use gc_loss::matches;

/// A kind whose objects have the data of PersistentVolumes. The table of rules says what their deletion destroys.
pub struct Backend {
    /// The CSI driver of the volumes. `*` matches any text.
    driver: &'static str,
    /// The kind of the objects.
    pub kind: &'static str,
    /// The API group of the objects.
    pub group: &'static str,
    /// The field of a volume that has the name of the object.
    name: &'static str,
    /// Whether each volume has an object of its own, which the driver deletes with it.
    pub goes_with_volume: bool,
    /// Whether the driver deletes the volume and its claim with the object.
    pub deletes_claim: bool,
}

const HANDLE: &str = "/spec/csi/volumeHandle";
const NAME: &str = "/metadata/name";

const fn own(driver: &'static str, kind: &'static str, group: &'static str, name: &'static str) -> Backend {
    Backend { driver, kind, group, name, goes_with_volume: true, deletes_claim: false }
}

const fn shared(
    driver: &'static str,
    kind: &'static str,
    group: &'static str,
    name: &'static str,
) -> Backend {
    Backend { goes_with_volume: false, ..own(driver, kind, group, name) }
}

/// The comment of each row names the vendor's source file that it follows.
pub const BACKENDS: &[Backend] = &[
    // longhorn/longhorn-manager: csi/controller_server.go, controller/volume_controller.go
    Backend { deletes_claim: true, ..own("driver.longhorn.io", "Volume", "longhorn.io", HANDLE) },
    // openebs/lvm-localpv and openebs/zfs-localpv: pkg/driver/controller.go
    own("local.csi.openebs.io", "LVMVolume", "local.openebs.io", HANDLE),
    own("zfs.csi.openebs.io", "ZFSVolume", "zfs.openebs.io", HANDLE),
    // topolvm/topolvm: internal/controller
    own("topolvm.io", "LogicalVolume", "topolvm.io", NAME),
    // minio/directpv: pkg/csi/controller/server.go
    own("directpv-min-io", "DirectPVVolume", "directpv.min.io", HANDLE),
    // rook/rook: pkg/operator/ceph/pool and pkg/operator/ceph/file
    shared("*rbd.csi.ceph.com", "CephBlockPool", "ceph.rook.io", "/spec/csi/volumeAttributes/pool"),
    shared("*cephfs.csi.ceph.com", "CephFilesystem", "ceph.rook.io", "/spec/csi/volumeAttributes/fsName"),
];

impl Backend {
    /// Whether a volume of this driver must have an object of its own. A person can give a volume any name.
    pub(crate) fn has_object_for(&self, is_provisioned: bool) -> bool {
        self.goes_with_volume && (self.name == HANDLE || is_provisioned)
    }

    /// The name of the object that has the data of a whole PersistentVolume, if it is of this kind.
    pub fn name_in<'a>(&self, volume: &'a Value) -> Option<&'a str> {
        let driver = volume["spec"]["csi"]["driver"].as_str()?;
        field(self.name, volume).as_str().filter(|_| matches(self.driver, driver))
    }
}

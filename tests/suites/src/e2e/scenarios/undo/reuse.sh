# shellcheck shell=bash disable=SC2154
# The cases of volumes.rs in which each claim of one name gets the same directory.

directory_claim() { PROVISIONER=nfs.csi.k8s.io PARAMETERS="subDir: $ns" claim "$1"; }
write_file() { echo "$1" > "../disks/$ns/$1"; }
has_file() { [[ -f ../disks/$ns/$1 ]] || fail "DATA LOST: the file $1 is gone"; }

reused() {
    begin; directory_claim old; write_file old
    soon status_says "storage class $ns: not kept: the parameter subDir"
    soon grep -q "storage class $ns: not kept" ../first.log
    gc '[02]' preview delete pvc/data; said "DESTROYED FOR GOOD"; said "Do not count on the trash"
    k delete pvc data
    soon gone "$(pv old)"
    directory_claim new
    [[ ! -e ../disks/$ns/old ]] || fail "the new claim has the old files"
}

retained_directory() {
    begin; directory_claim old; write_file old
    gc 0 delete pvc/data --keep-volumes --dry-run=client -o json; said exposedDespiteRetain
    gc 0 delete pvc/data --keep-volumes --yes --save saved.yaml; said "despite Retain"
    directory_claim new
    gc 3 delete pvc/data --yes; said "$(volume old)"; said "--allow-data-loss"
    gc '[12]' restore -f saved.yaml --replace --yes; said "no other data to bring back"
    is pvc/data .spec.volumeName "$(volume new)"
    gc 0 why "$(pv old)"; said "despite Retain"; follow "to keep the disk for good"
    gc '[02]' preview delete pvc/data; said "despite Retain"
    k delete pvc data
    soon has "$(pv new)" .status.phase Released
    gc 0 why "$(pv new)"; said "despite Retain"
    gc 2 restore -f saved.yaml --yes; said "check its files"
    soon has pvc/data .status.phase Bound; has_file old
}

# Commit b585f1f7 has marked each volume like this, whatever its storage.
mark_blindly() {
    k patch "$(pv "$1")" -p 'metadata: {labels: {gc-daemon/trash: "true"}, annotations: {gc-daemon/trash-period: "6"}}'
}

marked_blindly--before() {
    begin; directory_claim old; mark_blindly old
    k delete pvc data
    directory_claim new; mark_blindly new; write_file new
}

marked_blindly--upgraded() {
    soon has_event "$(volume old)" VolumeNotFreed
    soon has_event "$(volume new)" VolumeNoLongerKept
    soon has_metric "gc_volumes_no_longer_kept{storage_class=\"$ns\"}" 1
    status_says "$ns"
    ! status_says "--keep-volumes-classes='*,$ns'" || fail "the flag is advised, although the storage is reused"
    gc '[02]' preview delete "$(pv old)"; said "the files stay"
    is "$(pv new)" .metadata.labels.gc-daemon/trash ''
}

# This follows the end of the period, the uninstall, and the command that frees all that nothing needs.
marked_blindly--uninstalled() { in_trash old; has_file new; }

# shellcheck shell=bash disable=SC2154
# The cases of volumes.rs. The name of a case after `--` is one of its phases.

key() { kubectl -n kube-system create secret generic gc-daemon-trash; }
retain() { k patch "$(pv "$1")" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'; }
status_says() { curl -fsS "$(address)/status" | grep -F -- "$1" > /dev/null; }
# This compares whole lines, because the help text of a metric follows its name too, and can begin with a number.
has_metric() { curl -fsS "$(address)/metrics" | grep -Fx -- "$1 $2" > /dev/null; }
has_event() { kubectl get events -A --field-selector "involvedObject.name=$1,reason=$2" -o name | grep . > /dev/null; }
trashed_claim() { kept_claim "$@"; k delete pvc data; in_trash "$1"; }
is_back() { soon has pvc/data .status.phase Bound; is pvc/data .spec.volumeName "$(volume "$1")"; kept_disk "$1"; }

# Runs the command that the last output has in the line after these words.
follow() {
    local command
    command=$(grep -A 2 -F -- "$1" output | grep -o 'kubectl .*' | sed -n 1p) || fail "no command follows: $1"
    eval "$command"
}

# Creates a second volume for the disk $1, with a claim, as one does to move a disk.
second_volume() {
    k create -f - << END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $ns-second}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: "", persistentVolumeReclaimPolicy: Retain,
  csi: {driver: disks.example, volumeHandle: $(volume "$1")}}
END
    claim_for second "$ns-second" '""'
    soon has pvc/second .status.phase Bound
}

# Creates the claim $1, which names the volume $2 and has the class $3.
claim_for() {
    k create -f - << END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {volumeName: $2, storageClassName: $3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END
}

no_policy() {
    begin; kept_claim old
    soon grep -q 'volumes are not kept' ../first.log
    soon status_says 'volumes are not kept'; soon has_metric gc_volumes_not_kept 1
    gc '[02]' preview delete pvc/data; said "DESTROYED FOR GOOD"
    kubectl apply -f "$DEPLOY/trash.yaml"
    soon has_metric gc_volumes_not_kept 0
    gc '[02]' preview delete pvc/data; said "kept until"
}

restored() {
    begin; kept_claim old
    k delete namespace "$ns"
    in_trash old
    gc 0 why "$(pv old)"; said "is in the trash. Its data is kept until"
    gc 0 undo "namespace/$ns" --yes
    is_back old; finish old; soon is_marked old
    k delete pvc data
    in_trash old; kept_disk old
}

with_the_trash() {
    begin; kept_claim old
    soon status_says "storage class $ns: kept"
    for part in validatingadmissionpolicybinding clusterrole; do
        gc '[02]' preview delete pvc/data "$part/gc-daemon-trash"
        said "DESTROYED FOR GOOD"; said "includes a part of the trash"
    done
}

moved() {
    begin; kept_claim old
    retain old | grep -v 'no change'
    second_volume old
    k delete pvc data
    soon has "$(pv old)" .status.phase Released
    k delete "$(pv old)"
    kept_disk old
}

retained_in_trash() {
    begin; trashed_claim old
    retain old
    soon has "$(pv old)" .status.phase Released
    is "$(pv old)" .spec.claimRef.name data; is "$(pv old)" .metadata.labels ''
    kept_disk old
}

exempt() {
    begin; kept_claim old
    k label "$(pv old)" gc-daemon/trash=false --overwrite
    k delete pvc data
    destroyed old
}

deleted_first() {
    begin; kept_claim old
    k delete "$(pv old)" --wait=false
    k delete pvc data
    in_trash old
    gc 2 why "$(pv old)"; said "kept until"
    ! grep -F 'gc release' output || fail "the advice would leave the disk behind"
    eval "gc '[02]' $(grep -o 'kubectl gc undo .*' output | head -n 1 | cut -d ' ' -f 3-) --yes"
    is_back old; is "$(pv old)" .metadata.deletionTimestamp ''; finish old
}

deleted_together() {
    begin; kept_claim old
    k delete pvc/data
    in_trash old
    k delete "$(pv old)" --wait=false
    sleep 3
    gc '[02]' undo pvc/data "$(pv old)" --yes
    is_back old; finish old
}

backup() {
    begin; trashed_claim old
    k get "$(pv old)" -o json | jq ".metadata |= {name: \"$ns-copy\", labels, annotations} | .spec.csi.volumeHandle = \"elsewhere\"" |
        k create -f -
    soon has_event "$ns-copy" VolumeNotFreed
    gc 2 why "pv/$ns-copy"; said "comes from a backup"
    claim_for data "$(volume old)" "$ns"
    soon has_event "$(volume old)" VolumeInTrash; soon has_event data VolumeInTrash
    gc 2 why pvc/data; said "its volume is in the trash"
    follow "to give the claim this volume"
    is_back old
}

lost_claim() {
    begin; kept_claim old
    gc '[02]' preview delete "$(pv old)"; said "kept until"
    k get pvc/data -o yaml > claim.yaml
    k delete pvc data; in_trash old
    k create -f claim.yaml
    soon has pvc/data .status.phase Lost; soon has_event "$(volume old)" VolumeInTrash
    gc 2 why pvc/data
    follow "to give the claim this volume"; follow "because the claim is Lost"
    is_back old
}

manifest() {
    begin; trashed_claim old
    jq -n '{apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: {name: "data"},
        spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Gi"}}}}' > claim.json
    gc 0 restore -f claim.json --yes; said "finish the rescue"
    is_back old
    k get "$(pv old)" -o yaml > volume.yaml
    gc 2 restore -f volume.yaml --yes; said "undo --finish $(pv old)"
    finish old
}

not_restored() {
    begin; trashed_claim old
    k patch "$(pv old)" --field-manager kubectl-gc -p "spec: {persistentVolumeReclaimPolicy: Retain}
metadata: {annotations: {kubectl-gc/reclaim-policy: 'Delete,$(volume old | cut -c 5-)'}}"
    gc 0 why "$(pv old)"; said "Kept for a restore"
    said "undo --finish $(pv old) --allow-data-loss"
    gc 0 undo --finish "$(pv old)" --allow-data-loss --yes; said "when its time in the trash is over"
    is "$(pv old)" .spec.persistentVolumeReclaimPolicy Delete; in_trash old; kept_disk old
    gc 0 why "$(pv old)"; follow "to destroy the disk"
    destroyed old
}

made_again() {
    begin; trashed_claim old; kept_claim new
    gc 2 undo pvc/data; said "kept until"
    gc '[02]' undo pvc/data --yes --replace
    is_back old; kept_disk new; finish old
}

three_deletions() {
    begin; trashed_claim first; trashed_claim second; trashed_claim third
    local chosen
    chosen=$(volume second)
    gc 2 undo "${chosen#pvc-}" --yes; said "had another disk before: $(pv first)"
    is_back second
    for other in first third; do kept_disk "$other"; has_policy "$other" Retain || fail "$other is not retained"; done
}

# These are the annotations and the field manager of the earlier trash.
legacy_claim() {
    claim "$1"
    k patch "$(pv "$1")" --field-manager gc-daemon -p "spec: {persistentVolumeReclaimPolicy: Retain}
metadata: {annotations: {gc-daemon/keep-for: '1,$(field "$(pv "$1")" .metadata.uid)'}}"
}

legacy--before() {
    begin
    legacy_claim released; k delete pvc data
    legacy_claim converted
}

legacy--upgraded() {
    for name in released converted; do soon has_event "$(volume "$name")" VolumeNotConverted; done
    status_says "$(volume released)"
    gc 0 why "$(pv converted)"
    follow "give it the policy Delete back"
    soon is_marked converted
    k delete pvc data; in_trash converted
    legacy_claim bound
}

legacy--turned_off() {
    soon has_policy bound Delete
    is "$(pv bound)" .metadata.annotations.gc-daemon/keep-for ''
    has_policy released Retain; kept_disk released
    gc 0 why "$(pv released)"
    follow "to destroy the disk"
    destroyed released
}

deleted_in_trash--before() {
    begin; trashed_claim old
    kubectl delete storageclass "$ns"
    PROVISIONER=paths.example trashed_claim plain
    date +%s > since
}

deleted_in_trash--after() {
    # A volume that is deleted within 30 s after its claim counts as deleted with it.
    until (($(date +%s) > $(< since) + 31)); do sleep 1; done
    # Only the leader reports a disk that is left behind.
    soon has_metric 'leader_election_master_status{name="gc-daemon-trash"}' 1
    k delete "$(pv old)" "$(pv plain)" --timeout 60s
    destroyed old
    soon has_event "$(volume plain)" DiskLeftBehind; kept_disk plain
}

stopped--before() { begin; kept_claim old; }

stopped--during() {
    k delete pvc data
    soon grep -q "$(volume old).*has the label gc-daemon/trash" ../kube-controller-manager.log
    gc 2 why "$(pv old)"; said "is not released"
    gc '[02]' preview delete validatingadmissionpolicy/gc-daemon-trash; said "DESTROYED FOR GOOD"; said "$(volume old)"
    kept_disk old
}

stopped--after() {
    destroyed old
    grep -q "$(volume old).*kept until" ../first.log || fail "the volume was not kept"
}

expiry() {
    begin; kept_claim old
    SECONDS=0
    k delete pvc data
    destroyed old
    ((6 <= SECONDS)) || fail "WRONG DELETE: the volume went after $SECONDS s"
    soon grep -q "\"$(volume old)\".*\"expired\"" ../first.jsonl
}

shared_disk() {
    begin; kept_claim old
    second_volume old
    k delete pvc data
    soon has_event "$(volume old)" VolumeNotFreed
    gc 2 why "$(pv old)"; said "persistentvolume/$ns-second names the same disk"
    ! grep -F 'to destroy' output || fail "the advice would destroy a disk that is in use"
    kept_disk old
}

for_good() {
    begin; kept_claim old
    gc 0 delete pvc/data --keep-volumes --yes
    sleep 9
    has_policy old Retain; kept_disk old
    said "undo --finish"
    gc 2 undo --finish --yes; kept_disk old
    gc 0 undo --finish --allow-data-loss --yes
    destroyed old
}

turned_off--before() { begin; kept_claim old; }
turned_off--after() { soon has "$(pv old)" .metadata.labels ''; k delete pvc data; destroyed old; }

uninstalled--before() { begin; trashed_claim first; trashed_claim second; claim bound; }

uninstalled--after() {
    k label "$(pv bound)" gc-daemon/trash=true --overwrite
    kubectl delete -f "$DEPLOY/trash.yaml"
    k delete pvc data
    destroyed bound
    kept_disk first; kept_disk second
    gc '[02]' why pv -l gc-daemon/trash=kept
    follow "To destroy the data of all volumes"
    destroyed first; destroyed second
    (cd ../shared_disk && kept_disk old)
}

# shellcheck shell=bash disable=SC2154
# The safe point beside the real snapshot-controller, and "Go back to a snapshot" of docs/undo.md. The cases check
# the rows on the disks.

define_snapshots() {
    kubectl create -f "$SNAPSHOT_DEFINITIONS"
    soon gone volumesnapshotclasses,volumesnapshotcontents,volumesnapshots
    kubectl create -f - << END
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: copies}
driver: snapshots.example
deletionPolicy: Delete
END
}

replica_disk() { echo "../disks/$(field "pvc/data-db-$1" .spec.volumeName)"; }
replica_rows() { seq -f "replica $1, row %g" 100; }
holds_rows() { replica_rows "$1" | cmp - "$2/rows" || fail "DATA LOST: $2 lacks the rows of replica $1"; }

# Acts as the scheduler, which chooses a node for a pending claim only when that has a pod.
bind_replica_claim() {
    soon has "pod/db-$1" .metadata.name "db-$1"
    has "pvc/data-db-$1" .status.phase Bound && return
    k annotate "pvc/data-db-$1" "volume.kubernetes.io/selected-node=$ns"
    soon has "pvc/data-db-$1" .status.phase Bound
}

replicas_have_rows() {
    for replica in 0 1; do
        bind_replica_claim $replica
        holds_rows $replica "$(replica_disk $replica)"
    done
}

# Creates two replicas with rows, in the binding mode $1. Their pods hold the claims until they are deleted by force.
replicated_database() {
    begin
    k create -f - << END
apiVersion: v1
kind: Node
metadata: {name: $ns}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $ns}
provisioner: snapshots.example
volumeBindingMode: $1
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db}], tolerations: [{operator: Exists}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], storageClassName: $ns, resources: {requests: {storage: 10Gi}}}
END
    for replica in 0 1; do
        bind_replica_claim $replica
        k create --validate=false -f - <<< "{\"apiVersion\": \"v1\", \"kind\": \"Binding\", \"metadata\": {\"name\": \"db-$replica\"},
            \"target\": {\"name\": \"$ns\"}}"
        field pvc/data-db-$replica .spec.volumeName > $replica.volume
        replica_rows $replica > "../disks/$(volume $replica)/rows"
    done
}

rescue_replicas() {
    k delete statefulset/db pvc/data-db-0 pvc/data-db-1 --wait=false
    gc 0 undo statefulset/db pvc/data-db-0 pvc/data-db-1 --yes --save accident.yaml &
    soon grep -qs Waiting output
    k delete pod db-0 db-1 --force
    wait $!
    replicas_have_rows
}

damage_replicas() { for replica in 0 1; do echo damaged > "../disks/$(volume $replica)/rows"; done; }

# Prints the code block number $1 of the manual's section, for this namespace.
going_back_block() {
    sed -n '/^### Go back to a snapshot/,/^## /p' "$DOCS/undo.md" |
        awk -v block="$1" '/^```/ { fences++; next } fences == 2 * block - 1' |
        sed "s/^[$] //; s/shop/$ns/; s/FILE/accident.yaml/"
}

# Runs the plugin's command in the block $1, and agrees to its questions.
going_back_command() {
    local words
    read -ra words <<< "$(going_back_block "$1" | sed "s/ -n $ns//")"
    [[ ${words[*]:0:2} == "kubectl gc" ]] || fail "the block $1 has no command of the plugin"
    gc 0 "${words[@]:2}" --yes
}

# Saves the content of each replica's snapshot.
find_snapshots() {
    kubectl get volumesnapshotcontent -l kubectl-gc/safe-point | tee listed
    for replica in 0 1; do
        k get volumesnapshotcontent "$(grep " $ns " listed | awk "/data-db-$replica/ { print \$1 }")" -o json > $replica.content
        holds_rows $replica "$(snapshot_directory $replica)"
    done
}

content_field() { jq -er "$2" "$1.content"; }
snapshot_directory() { echo "../disks/$(content_field "$1" .status.snapshotHandle)"; }

restore_from_snapshots() {
    going_back_command 3 &
    replicas_have_rows
    wait $!
    is "pv/$(field pvc/data-db-0 .spec.volumeName)" .spec.persistentVolumeReclaimPolicy Retain
}

go_back() {
    replicated_database "$1"; rescue_replicas; damage_replicas
    find_snapshots
    eval "$(going_back_block 1)" | grep data-db-1
    going_back_command 2
    restore_from_snapshots
}

# Deletes the namespace after a rescue. The disks and their snapshots must stay.
start_over() {
    replicated_database "$1"; rescue_replicas
    kubectl delete namespace "$ns"
    for replica in 0 1; do
        soon has "$(pv $replica)" .status.phase Released
        has_policy $replica Retain || fail "the volume of replica $replica is not retained"
        holds_rows $replica "../disks/$(volume $replica)"
    done
    find_snapshots
}

go_back_without_namespace() {
    start_over "$1"; damage_replicas
    restore_from_snapshots
}

# The plain command ends with the status $1, and destroys nothing. The snapshots go with the flag $2.
clean_up_safe_point() {
    said "undo --finish -n $ns"
    gc "${1-2}" undo --finish --yes
    for replica in 0 1; do holds_rows $replica "$(snapshot_directory $replica)"; kept_disk $replica; done
    gc 0 undo --finish "${2---allow-data-loss}" --yes
    for replica in 0 1; do
        soon gone "volumesnapshotcontent/$(content_field $replica .metadata.name)"
        [[ ! -e $(snapshot_directory $replica) ]] || fail "the snapshot of replica $replica is left behind"
    done
    soon gone volumesnapshots -l kubectl-gc/safe-point
    replicas_have_rows
}

back_immediate() { go_back Immediate; }
back_delayed() { go_back WaitForFirstConsumer; }
pairs_immediate() { go_back_without_namespace Immediate; }
pairs_delayed() { go_back_without_namespace WaitForFirstConsumer; }
back_immediate--clean_up() { clean_up_safe_point; }
back_delayed--clean_up() { clean_up_safe_point; }
pairs_immediate--clean_up() { clean_up_safe_point; }
pairs_delayed--clean_up() { clean_up_safe_point; }

second_rescue() {
    start_over WaitForFirstConsumer
    gc 0 restore -f accident.yaml --yes
    replicas_have_rows
}

second_rescue--clean_up() {
    clean_up_safe_point 0 --delete-snapshots
    for replica in 0 1; do is "$(pv $replica)" .spec.persistentVolumeReclaimPolicy Delete; done
}

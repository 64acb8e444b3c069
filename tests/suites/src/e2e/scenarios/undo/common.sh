# shellcheck shell=bash
# Helpers for the cases. Each case is a function that runs in a directory of its own, with the namespace $ns.
set -euo pipefail
ns=${CASE//_/-}
ns=${ns%%--*}

k() { kubectl -n "$ns" "$@"; }
fail() { echo "FAILED: $*" >&2 && exit 1; }
field() { k get "$1" -o "jsonpath={$2}"; }
has() { [[ $(field "$1" "$2" 2> /dev/null) == "$3" ]]; }
is() { has "$@" || fail "$2 of $1 is '$(field "$1" "$2")', and not '$3'"; }
gone() { [[ -z $(k get "$@" --ignore-not-found -o name 2>&1) ]]; }
absent() { gone "$@" || fail "$* exists"; }
said() { grep -qF -- "$1" output || fail "the output lacks: $1"; }

soon() {
    for _ in {1..240}; do
        "$@" && return
        sleep 0.5
    done
    fail "timed out: $*"
}

# Runs kubectl gc. The first argument is a pattern for its exit status.
gc() {
    local status=0
    kubectl-gc -n "$ns" "${@:2}" > output 2>&1 < /dev/null || status=$?
    echo "$ kubectl gc ${*:2}" && cat output
    [[ $status =~ ^$1$ ]] || fail "the exit status is $status"
    ! grep -E 'hunter2|aHVudGVyMg' output || fail "the output has the value of a Secret"
}

begin() {
    kubectl create namespace "$ns"
    soon has serviceaccount/default .metadata.name default
}

secret() { k create secret generic "$1" --from-literal=password=hunter2; }
has_password() { is "secret/$1" .data.password aHVudGVyMg==; }

# Makes the first object the owner of the second.
owns() {
    local reference
    reference=$(k get "$1" -o 'go-template={apiVersion: {{.apiVersion}}, kind: {{.kind}}, name: {{.metadata.name}}, uid: {{.metadata.uid}} }')
    k patch "$2" --type merge -p "metadata: {ownerReferences: [$reference]}"
}

is_owner() { is "$2" '.metadata.ownerReferences[0].uid' "$(field "$1" .metadata.uid)"; }

# Creates the claim `data`, with the volume $ns-$1. kube-controller-manager deletes the directory of such a volume.
claim() {
    local disk
    disk=$(mktemp -d /tmp/gc-disk.XXXXXX) && ln -s "$disk" "$1.disk"
    k create -f - << END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $ns-$1, annotations: {pv.kubernetes.io/provisioned-by: kubernetes.io/host-path}}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: $disk}, storageClassName: $ns,
  persistentVolumeReclaimPolicy: Delete}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: $ns, volumeName: $ns-$1, resources: {requests: {storage: 1Gi}}}
END
    soon has pvc/data .status.phase Bound
}

# Removes the directory of a volume, and fails if it is gone.
kept_disk() { rmdir "$(readlink "$1.disk")" || fail "DATA LOST: the disk $1 is gone"; }

# Creates a pod that holds the claim until it is deleted by force.
mount_claim() {
    k create -f - << END
apiVersion: v1
kind: Node
metadata: {name: $ns}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec: {nodeName: $ns, containers: [{name: db, image: db}], tolerations: [{operator: Exists}],
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
END
}

# Defines the kind Widget in the group $ns.example.
define_widgets() {
    k create -f - << END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.$ns.example}
spec:
  group: $ns.example
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
END
    soon gone "widgets.$ns.example"
}

widgets() {
    printf "{\"apiVersion\": \"$ns.example/v1\", \"kind\": \"Widget\", \"metadata\": {\"name\": \"%s\"}, \"spec\": {\"size\": 3}}\n" "$@" |
        k create --validate=false -f - > /dev/null
}

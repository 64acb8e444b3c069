# shellcheck shell=bash
# Helpers for the cases. Each case is a function that runs in a directory of its own, with the namespace $ns.
set -euo pipefail
ns=${CASE//_/-}
ns=${ns%%--*}

k() { kubectl -n "$ns" "$@"; }
fail() { echo "FAILED: $*" >&2 && exit 1; }
field() { k get "$1" -o "jsonpath={$2}"; }
is() { has "$@" || fail "$2 of $1 is '$(field "$1" "$2")', and not '$3'"; }
gone() { [[ -z $(k get "$@" --ignore-not-found -o name 2>&1) ]]; }
absent() { gone "$@" || fail "$* exists"; }
said() { grep -qF -- "${1:?}" output || fail "the output lacks: $1"; }

# has OBJECT PATH VALUE. The object must exist, even if the value is empty.
has() {
    local value
    value=$(field "$1" "$2" 2> /dev/null) && [[ $value == "$3" ]]
}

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

is_owner() {
    local uid
    uid=$(field "$1" .metadata.uid)
    is "$2" '.metadata.ownerReferences[0].uid' "$uid"
}

# Creates the claim `data`. The other functions call its volume and its disk $1.
claim() {
    k get storageclass "$ns" &> /dev/null || k apply -f - << END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $ns}
provisioner: ${PROVISIONER:-disks.example}
parameters: {${PARAMETERS:-}}
END
    k create -f - << END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: $ns, resources: {requests: {storage: 1Gi}}}
END
    soon has pvc/data .status.phase Bound
    field pvc/data .spec.volumeName > "$1.volume"
}

volume() { cat "$1.volume"; }
pv() { echo "pv/$(volume "$1")"; }
has_policy() { has "$(pv "$1")" .spec.persistentVolumeReclaimPolicy "$2"; }
kept_disk() { [[ -s $1.volume && -d ../disks/$(volume "$1") ]] || fail "DATA LOST: the disk $1 is gone"; }
destroyed() { soon gone "$(pv "$1")"; [[ ! -e ../disks/$(volume "$1") ]] || fail "the disk $1 is left behind"; }

# The rescued disk $1 must stay retained until its rescue is finished.
finish() {
    soon has "$(pv "$1")" .status.phase Bound
    is "$(pv "$1")" .spec.persistentVolumeReclaimPolicy Retain
    gc 0 undo --finish "$(pv "$1")" --yes
    is "$(pv "$1")" .spec.persistentVolumeReclaimPolicy Delete; kept_disk "$1"
}

# These need a gc-daemon with a trash, whose log is first.log.
address() { echo "http://$(grep -o '"metricsBindAddress":"[^"]*' ../first.log | tail -n 1 | cut -d '"' -f 4)"; }
is_marked() { has "$(pv "$1")" .metadata.labels.gc-daemon/trash true; }
kept_claim() { claim "$1"; soon is_marked "$1"; }
in_trash() { soon has "$(pv "$1")" .status.phase Available; is "$(pv "$1")" .spec.claimRef.name deleted:data; }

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

# Writes a chart with a Deployment and a Secret whose password is random.
chart() {
    mkdir -p chart/templates
    printf '%s\n' 'apiVersion: v2' 'name: chart' 'version: 1.0.0' > chart/Chart.yaml
    kubectl create deployment app --image app --dry-run=client -o yaml > chart/templates/deployment.yaml
    printf '%s\n' 'apiVersion: v1' 'kind: Secret' 'metadata: {name: key}' 'data: {password: {{ randAlpha 12 | b64enc }} }' \
        > chart/templates/secret.yaml
}

# Creates the Gadget `a`. Its kind is stored as v1beta1, with a field that the preferred v1 lacks.
gadget() {
    k apply -f - << END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.$ns.example}
spec:
  group: $ns.example
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets}
  versions:
  - {name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {size: {type: integer}}}}}
END
    soon gone "gadgets.$ns.example"
    k create -f - <<< "{\"apiVersion\": \"$ns.example/v1beta1\", \"kind\": \"Gadget\", \"metadata\": {\"name\": \"a\"}, \"size\": 3}"
}

has_whole_gadget() { is "gadgets.v1beta1.$ns.example/a" .size 3; }

# shellcheck shell=bash disable=SC2154
# Undo beside a stand-in for CloudNativePG 1.30.0. The cases check the rows on the disks.

# Defines the kind $1 in the group $2, with the subresources $3.
define_kind() {
    kubectl create -f - << END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${1,,}s.$2}
spec:
  group: $2
  scope: Namespaced
  names: {kind: $1, plural: ${1,,}s}
  versions:
  - {name: v1, served: true, storage: true, subresources: {${3-}}, schema: {openAPIV3Schema: {type: object,
      x-kubernetes-preserve-unknown-fields: true, properties: {status: {type: object,
      x-kubernetes-preserve-unknown-fields: true, properties: {observedGeneration: {type: integer, minimum: 1}}}}}}}
END
    soon gone "${1,,}s.$2"
}

define_operators() {
    define_kind Database db.example 'status: {}'
    for kind in Application ApplicationSet AppProject; do define_kind "$kind" argoproj.io; done
}

controls() {
    owns "$1" "$2"
    k patch "$2" --type json -p '[{"op": "add", "path": "/metadata/ownerReferences/0/controller", "value": true}]'
}

write_rows() { seq 100 > "../disks/$(volume old)/rows"; }
kept_rows() { seq 100 | cmp - "../disks/$(volume old)/rows" || fail "DATA LOST: the disk lacks rows"; }
has_rows() { is pvc/data .spec.volumeName "$(volume old)"; kept_rows; }
retain() { k patch "$(pv old)" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'; }

database() {
    begin; claim old; write_rows
    k create -f - <<< '{"apiVersion": "db.example/v1", "kind": "Database", "metadata": {"name": "db"}}'
    k patch database/db --subresource status --type merge -p 'status: {primary: data, observedGeneration: 7}'
    controls database/db pvc/data
    field pvc/data .metadata.resourceVersion > version
    field pvc/data .metadata.uid > uid
}

# If the claim has an owner whose status names no primary, the operator promotes a replica that lags, and rewinds this
# disk. It acts on each state that the claim has had, as the fastest possible operator would.
run_operator() {
    local version
    k get --raw "/api/v1/namespaces/$ns/persistentvolumeclaims?watch=1&timeoutSeconds=3&resourceVersion=$(< version)" |
        jq -r --arg old "$(< uid)" '.object.metadata | select(.uid != $old) | "\(.resourceVersion) \(.ownerReferences != null)"' > states
    [[ -s states ]] || fail "the operator has not seen the restored claim"
    while read -r version is_owned; do
        [[ $is_owned == true ]] || continue
        k get --raw "/apis/db.example/v1/namespaces/$ns/databases?resourceVersionMatch=Exact&resourceVersion=$version" |
            jq -e '.items[0].status.primary == "data"' || seq 27 > "../disks/$(volume old)/rows"
    done < states
}

database_undo() {
    database; retain
    # The garbage collector may not know the new kind yet.
    k delete database/db pvc/data --ignore-not-found
    gc 3 undo database/db --yes; said "No VolumeSnapshotClass fits"
    absent database/db; kept_rows
    eval "$(commands_after "go on without a snapshot") --yes"
    run_operator; has_rows
    is_owner database/db pvc/data; is database/db .status.observedGeneration ''
}

database_restore() {
    database
    gc 0 delete database/db --keep-volumes --yes --save saved.yaml
    soon gone pvc/data
    gc 0 restore -f saved.yaml --yes --no-snapshot
    run_operator; has_rows; is_owner database/db pvc/data
}

database_of_tenant() {
    database; retain
    k create role tenant --resource databases,pvc --verb '*'
    k create rolebinding tenant --role tenant --user tenant
    k delete database/db pvc/data --ignore-not-found
    gc 3 undo database/db --as tenant; said "you may not write its status"
    gc 1 undo database/db --yes --as tenant --save saved.yaml; said "you may not write its status"
    absent database/db
    # The administrator completes it.
    gc 0 restore -f saved.yaml --yes --no-snapshot
    run_operator; has_rows; is_owner database/db pvc/data
}

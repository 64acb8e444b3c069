# shellcheck shell=bash disable=SC2154
# Undo beside stand-ins for operators that can harm a rescued disk. The cases check the rows on the disks.

define_more_operators() {
    define_kind Restore db.example 'status: {}'
    define_kind postgresql acid.zalan.do 'status: {}'
}

# mariadb-operator 26.6 loads its backup for each new Restore.
finished_order() {
    database; retain
    k create -f - <<< '{"apiVersion": "db.example/v1", "kind": "Restore", "metadata": {"name": "old"}}'
    k patch restore/old --subresource status --type merge -p 'status: {conditions: [{type: Complete, status: "True"}]}'
    k delete database/db restore/old pvc/data --ignore-not-found
    gc 2 undo database/db restore/old --yes --no-snapshot; said --include-finished
    gc 2 undo database/db restore/old --yes --no-snapshot; said --include-finished
    gone restore/old || seq 10 > "../disks/$(volume old)/rows"
    has_rows
}

# Zalando's operator 2.0.1 deletes the claims and Secrets by their labels, long after its object is gone. It makes no pods
# if anybody writes to the new object before it does.
deleted_by_label() {
    begin; claim old; write_rows; secret key
    k label pvc/data secret/key application=spilo cluster-name=db
    k create -f - <<< '{"apiVersion": "acid.zalan.do/v1", "kind": "postgresql", "metadata": {"name": "db"}, "spec": {}}'
    k patch postgresql/db --subresource status --type merge -p 'status: {PostgresClusterStatus: Running}'
    k delete postgresql/db
    local version
    version=$(field secret/key .metadata.resourceVersion)
    gc 0 undo postgresql/db --yes --no-snapshot &
    soon grep -qs Waiting output
    k delete pvc/data secret/key --wait=false
    wait $!
    has_rows; has_password key
    k get --raw "/apis/acid.zalan.do/v1/namespaces/$ns/postgresqls?watch=1&timeoutSeconds=3&resourceVersion=$version" |
        jq -se 'last.type == "ADDED"'
}

# Crossplane's provider-sql 0.16.0 drops the database when its last client has gone, unless the policy has changed.
doomed_database() {
    begin; claim old; write_rows
    k create -f - <<< '{"apiVersion": "db.example/v1", "kind": "Database", "spec": {"deletionPolicy": "Delete"},
        "metadata": {"name": "db", "finalizers": ["finalizer.managedresource.crossplane.io"]}}'
    k delete database/db --wait=false
    gc 2 undo database/db --yes &
    soon grep -qs '^  kubectl patch' output
    eval "$(grep -m 1 '^  kubectl patch' output)"
    k get database/db -o json | jq -e '.spec | .deletionPolicy == "Orphan" or (.managementPolicies // ["*"] | index("*") == null)' ||
        rm "../disks/$(volume old)/rows"
    k patch database/db --type merge -p 'metadata: {finalizers: null}'
    wait $!
    kept_rows; is database/db .metadata.deletionTimestamp ''
}

# Rook keeps the finalizer of a CephCluster while a pool exists, and says so in this condition.
refused_deletion() {
    begin; claim old; write_rows
    k create -f - <<< '{"apiVersion": "db.example/v1", "kind": "Database",
        "metadata": {"name": "db", "finalizers": ["db.example/pools"]}}'
    owns database/db pvc/data
    local uid command
    uid=$(field pvc/data .metadata.uid)
    k delete database/db --wait=false
    k patch database/db --subresource status --type merge -p 'status: {conditions: [{type: DeletionIsBlocked, status: "True"}]}'
    gc '[02]' why database/db; said "kubectl gc undo database.db.example/db"
    gc 1 undo database/db --yes --no-snapshot --timeout 1h
    commands_after "Scale the operator down" > steps
    while read -r command; do
        [[ $command != "kubectl gc "* ]] || command+=" --yes"
        eval "$command" <<< y || (($? == 2))
        # `release` asks for another run if the collector changes the object under it.
        [[ $command != *--cascade=orphan* ]] || soon has database/db '.metadata.finalizers[*]' db.example/pools
    done < steps
    is database/db .metadata.deletionTimestamp ''; is pvc/data .metadata.uid "$uid"
    is_owner database/db pvc/data; has_rows
}

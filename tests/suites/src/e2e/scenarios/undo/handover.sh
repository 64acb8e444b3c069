# shellcheck shell=bash disable=SC2154
# A tenant deletes a claim. Only the printed commands are run from then on, by an administrator. Needs tenant.sh.

tenants_database() {
    begin; claim old; echo 42 > "../disks/$(volume old)/rows"
    k create -f - << END
apiVersion: v1
kind: Node
metadata: {name: $ns}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {nodeName: $ns, containers: [{name: db, image: db}], tolerations: [{operator: Exists}],
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
END
    soon has pod/db-0 .spec.nodeName "$ns"
}

# Prints the commands that directly follow the line of the output with these words.
commands_after() { awk -v words="$1" 'found && !/^ +kubectl /{exit} found{print} index($0, words){found=1}' output; }
has_commands_after() { [[ -n $(commands_after "$1") ]]; }
is_pod_stopping() { [[ -n $(field pod/db-0 .metadata.deletionTimestamp) ]]; }

# The rig has no kubelet.
end_stopping_pod() { soon is_pod_stopping; k delete pod db-0 --force; }

runs_on_its_rows() {
    soon has pvc/data .status.phase Bound
    is pvc/data .spec.volumeName "$(volume old)"; is pvc/data .metadata.deletionTimestamp ''
    is statefulset/db .spec.replicas 1; soon has pod/db-0 .metadata.deletionTimestamp ''
    [[ $(cat "../disks/$(volume old)/rows") == 42 ]] || fail "DATA LOST: the rows are gone"
}

rescue_mounted_claim() {
    (become_editor; k delete pvc data --wait=false; editor 1 undo pvc/data --yes)
    local retain restore
    retain=$(commands_after "before an administrator has run")
    restore="$(commands_after "Hand over the file") --yes"
    eval "${retain:?}"; eval "$retain"
    eval "$restore" > output 2>&1 < /dev/null &
    soon has_commands_after "in another terminal"
    eval "$(commands_after "in another terminal")"
    end_stopping_pod
    wait $! || { cat output; fail "the administrator's restore has failed"; }
    cat output
    eval "$(grep -F -- --replicas=1 output)"
    runs_on_its_rows
    eval "$restore"; runs_on_its_rows
}

handed_over() { tenants_database; rescue_mounted_claim; }
handed_over_with_trash() { tenants_database; soon is_marked old; rescue_mounted_claim; }

handed_over_from_trash() {
    tenants_database; soon is_marked old
    k delete statefulset/db pvc/data --wait=false; end_stopping_pod; in_trash old
    (become_editor; editor 2 undo statefulset/db pvc/data --yes)
    local restore
    restore="$(commands_after "Hand over the file") --yes"
    eval "$restore"; runs_on_its_rows
    eval "$restore"; runs_on_its_rows
}

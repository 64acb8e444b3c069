# shellcheck shell=bash disable=SC2154
# Every command, for a user who has only the role `edit` in the namespace of the context.

become_editor() {
    k create rolebinding editor --clusterrole edit --serviceaccount "$ns:default"
    local token
    token=$(k create token default)
    kubectl config view --flatten > kubeconfig
    export KUBECONFIG=$PWD/kubeconfig
    kubectl config set-credentials editor --token "$token"
    kubectl config set-context --current --user editor --namespace "$ns"
    soon kubectl auth can-i list configmaps
}

# Like gc, without -n. One line may be about permissions, besides the warning of a deletion about other namespaces.
editor() {
    ns='' gc "$@"
    (($(grep -v 'may need what is deleted' output | grep -ciE 'may not list|forbidden') <= 1)) || fail "several lines are about permissions"
}

hold_config() {
    k create configmap held
    k patch configmap held -p '{"metadata": {"finalizers": ["example.com/hold"]}}'
    k delete configmap held --wait=false
}

editor_reads() {
    begin; become_editor; hold_config
    editor 2 stuck; said configmap/held; said "only the namespace $ns"
    editor 1 stuck -A; said "add -n"
    editor 2 why configmap/held; said example.com/hold
    editor 0 tree "$(field configmap/held .metadata.uid)"; said configmap/held
    for command in orphans lint jobs; do
        editor 0 "$command"; said "in the namespace $ns."
    done
    editor 1 held; said "unknown whether a deletion is held"
    editor 0 release configmap/held --finalizer example.com/hold --yes
    editor 0 wait configmap/held --timeout 60s
    editor 0 stuck; said "No object that you can see"
    editor 1 undo role/reader; said "ask an administrator"
    editor 0 deleted; said configmap/held
}

editor_changes() {
    begin; become_editor; secret key; k create configmap owner
    editor 0 adopt secret/key --owner configmap/owner --yes
    editor 0 preview delete configmap/owner; said secret/key
    editor 0 delete configmap/owner --allow-data-loss --yes --save saved.yaml; absent secret/key
    editor 0 restore -f saved.yaml --yes; has_password key; is_owner configmap/owner secret/key
    secret other; k delete secret other
    editor 3 undo; said secret/other; said "only the namespace $ns"
    editor 0 undo secret/other --yes; has_password other
}

editor_release() {
    begin; claim old; become_editor; helm create chart
    k create configmap owner; owns configmap/owner pvc/data
    gc 3 delete configmap/owner --yes; said "have an administrator run"; kept_disk old
    helm install web chart > /dev/null
    editor 0 delete --helm web --yes; absent deployment/web-chart
    editor 0 undo --helm web --yes; is deployment/web-chart .spec.replicas 1
}

page_has() { kubectl --kubeconfig /dev/null --server "$(grep -o 'http://[0-9.:]*' output)" get --raw "/ui/$1" | grep -F "$2"; }

editor_page() {
    begin; become_editor; hold_config
    kubectl-gc ui --no-browser > output 2>&1 &
    trap 'kill $!' EXIT
    soon grep -s "The page is at" output
    soon page_has "stuck?namespace=$ns" example.com/hold
    page_has status watchedNamespace | grep -F "\"$ns\""
}

# shellcheck shell=bash disable=SC2154
# Ten accidents from public reports, rebuilt from their descriptions with stand-ins for the applications. Each is taken
# back as docs/undo.md says, while an ordinary day goes on. They affect the whole cluster, so one runs at a time.

# Pods of a pipeline, a rotated Secret, and preview namespaces.
ordinary_day() {
    kubectl create namespace ci 2> /dev/null || true
    local name
    for ((;;)); do
        name=run-$RANDOM
        kubectl -n ci run "$name" --image build --restart Never
        kubectl -n ci create secret generic token --from-literal "token=$name"
        kubectl create namespace "preview-$name"
        sleep 2
        kubectl -n ci delete "pod/$name" secret/token --wait=false
        kubectl delete namespace "preview-$name" --wait=false
    done
}

# Prints what people have written into the objects of these types.
state() {
    k get "$@" -o 'go-template={{range .items}}{{.kind}}/{{.metadata.name}} {{.metadata.labels}} {{.spec}} {{.data}} {{.rules}} {{.subjects}}{{"\n"}}{{end}}'
}

# Notes the state of the types in the arguments, and begins the day.
before() {
    watched=("$@")
    (set +e; ordinary_day) > day.log 2>&1 &
    day=$!
    trap 'kill $day' EXIT
    soon grep -qs '^pod .* deleted' day.log
    state "${watched[@]}" > before
    [[ -s before ]] || fail "there is nothing to compare: $*"
}

is_whole() { state "${watched[@]}" > after; diff before after || fail "not as before"; }

# Runs the command of the plugin that follows this text in the last output. The first argument is as for `gc`.
follow() {
    local words
    said "$2"
    read -ra words < <(grep -F -A 1 -- "$2" output | tail -n 1)
    gc "$1" "${words[@]:2}" --yes
}

application() {
    secret "$1-key"
    k create configmap "$1-settings" --from-literal mode=fast
    k create deployment "$1" --image "$1"
    k create service clusterip "$1" --tcp 80
}

# An operator that may change the objects of one resource.
operator() {
    k create serviceaccount operator
    kubectl create clusterrole "$ns" --verb get,list,watch,update --resource "$1"
    kubectl create clusterrolebinding "$ns" --clusterrole "$ns" --serviceaccount "$ns:operator"
    k create deployment operator --image operator
    k set serviceaccount deployment/operator operator
}

# kubernetes/kubernetes#88250
all_bindings() {
    begin; operator configmaps
    before clusterrolebindings
    kubectl delete clusterrolebinding --all > /dev/null
    # The operator of `deleting_cluster` must not get its permission back unasked.
    gc 1 undo clusterrolebindings --yes; said "Held back: "
    follow 0 "by naming it"
    is_whole
}

# kubernetes/kubernetes#79004
all_services() {
    ns=default; application web; application api
    before services
    k delete svc --all
    gc '[02]' undo svc --yes
    is_whole
}

# helm/helm#12598
helm_records() {
    begin; chart
    helm -n "$ns" install ranger chart > /dev/null; helm -n "$ns" upgrade ranger chart > /dev/null
    before secrets,deployments
    k delete secret -l owner=helm
    gc '[02]' undo --helm ranger --yes
    is_whole
    helm -n "$ns" upgrade ranger chart > /dev/null
}

# bitnami/charts#2929
reinstalled() {
    begin; chart
    helm -n "$ns" install cassandra chart > /dev/null
    before secrets --field-selector metadata.name=key
    helm -n "$ns" uninstall cassandra; helm -n "$ns" install cassandra chart > /dev/null
    gc 2 undo --helm cassandra --yes
    follow '[02]' "bring the old data back"
    is_whole
    helm -n "$ns" upgrade cassandra chart > /dev/null
}

# helm/helm#10621
kept_history() {
    begin; chart; claim first; k delete pvc data
    cat > chart/templates/claim.yaml << END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: $ns, resources: {requests: {storage: 1Gi}}}
END
    helm -n "$ns" install grafana chart > /dev/null
    soon has pvc/data .status.phase Bound; field pvc/data .spec.volumeName > old.volume
    before deployments
    helm -n "$ns" uninstall grafana --keep-history
    destroyed old
    gc 2 undo --helm grafana --yes; said "without the old data"; said "helm rollback grafana 1"
    is_whole
}

# rook/rook#10671
deleting_cluster() {
    begin; define_widgets; widgets ceph; operator "widgets.$ns.example"
    local cluster=widgets.$ns.example/ceph
    k patch "$cluster" --type merge -p '{"metadata":{"finalizers":["cephcluster.ceph.rook.io"]}}'
    secret mon; owns "$cluster" secret/mon
    before secrets,deployments
    k delete "$cluster" --wait=false
    gc 1 undo "$cluster" --yes --timeout 3s; said cephcluster.ceph.rook.io; said "gc why"
    is_whole
}

# apprenda/kismatic#1143
dns() {
    ns=kube-system; application coredns; application kube-dns
    before deployments
    k delete deployment coredns kube-dns
    gc '[02]' undo deployment/coredns deployment/kube-dns --yes
    is_whole
}

# rancher/rancher#41101
system_namespace() {
    begin; chart; operator secrets; application fleet
    helm -n "$ns" install fleet chart > /dev/null
    before deployments,services,secrets,configmaps,serviceaccounts
    k delete namespace "$ns"
    gc '[02]' undo "namespace/$ns" --yes
    is_whole
}

# Shopify/krane#515. The user notices one missing Deployment.
pruned_others() {
    begin; application web; application api
    k get deployments,services,secrets -o yaml | k apply -f - > /dev/null 2>&1
    before deployments,services,secrets
    k create configmap new --dry-run=client -o yaml | k apply --prune --all -f -
    gc 2 undo deployment/web --yes
    follow '[02]' "To bring these back too"
    is_whole
}

# kubernetes/kubernetes#66430
pruned_namespace() {
    kubectl create namespace "$ns" --save-config; application web
    before deployments,services,secrets,configmaps
    kubectl create configmap base --dry-run=client -o yaml | kubectl apply --prune --all -f -
    soon gone "namespace/$ns"
    gc '[02]' undo "namespace/$ns" --yes
    is_whole
}

# shellcheck shell=bash disable=SC2154
# What comes back is what was there. No kubelet runs, so a pod is ready only if `make_ready` says so.

# workload KIND SPEC: creates a workload with the image app:15. Its name is its kind in lower case.
workload() {
    k create -f - << END
apiVersion: apps/v1
kind: $1
metadata: {name: ${1,,}}
spec: {$2, selector: {matchLabels: {app: ${1,,}}}, template: {metadata: {labels: {app: ${1,,}}},
  spec: {nodeSelector: {case: $ns}, tolerations: [{operator: Exists}], containers: [{name: app, image: "app:15"}]}}}
END
}

# runs NAME TAGS. The tags of a StatefulSet are in the order of its replicas, and the others are sorted.
runs() {
    local order='.spec.containers[0].image'
    [[ $1 != statefulset ]] || order=.metadata.name
    [[ $(k get pods -l "app=$1" --sort-by "$order" -o 'jsonpath={..spec.containers[0].image}' | sed 's/app://g') == "$2" ]]
}

make_ready() {
    k patch "$@" --subresource status -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
}

node() { k create -f - <<< "{apiVersion: v1, kind: Node, metadata: {name: $ns-$1, labels: {case: $ns}}}"; }
specs() { k get "$@" -o 'jsonpath={.items[*].spec}'; }
# Unlike `gone`, this ignores the warning that a kind is deprecated.
has_no() { [[ -z $(k get "$1" -o name) ]]; }

held_rollouts() {
    begin; become_editor
    workload StatefulSet 'replicas: 3, podManagementPolicy: Parallel, updateStrategy: {rollingUpdate: {partition: 2}}'
    workload Deployment 'replicas: 3'
    soon runs statefulset '15 15 15'; soon runs deployment '15 15 15'
    k rollout pause deployment/deployment
    k set image statefulset/statefulset deployment/deployment app=app:16
    soon has statefulset/statefulset .status.observedGeneration 2
    k delete pod statefulset-2
    soon runs statefulset '15 15 16'
    local before
    before=$(specs statefulsets,deployments)
    k delete statefulset/statefulset deployment/deployment
    soon has_no pods
    editor 0 undo statefulset/statefulset deployment/deployment --yes
    [[ $(specs statefulsets,deployments) == "$before" ]] || fail "the workloads differ"
    soon runs statefulset '15 15 16'; soon runs deployment '15 15 15'
    soon has statefulset/statefulset .status.observedGeneration 2
    k delete pods --all
    soon runs statefulset '15 15 16'; soon runs deployment '15 15 15'
    k patch statefulset/statefulset -p '{"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}}'
    soon has statefulset/statefulset .status.observedGeneration 3
    k delete pods -l app=statefulset
    soon runs statefulset '16 16 16'
}

stalled_rollouts() {
    begin
    workload StatefulSet 'replicas: 2, podManagementPolicy: Parallel'
    workload Deployment 'replicas: 3'
    soon runs statefulset '15 15'; soon runs deployment '15 15 15'
    for pod in $(k get pods -o name); do make_ready "$pod"; done
    k set image statefulset/statefulset deployment/deployment app=app:16
    soon runs statefulset '15 16'; soon runs deployment '15 15 15 16'
    gc 0 delete statefulset/statefulset deployment/deployment --yes --save saved.yaml
    soon has_no pods
    # From Kubernetes 1.37, the controller would replace the old pod while it is not ready.
    gc 1 restore -f saved.yaml --yes --timeout 5s; said "statefulset-0 is not ready yet"
    runs statefulset '15 16' || fail "the rollout has gone on"
    rm output
    gc 0 restore -f saved.yaml --yes &
    soon grep -qs "is not ready yet" output
    has statefulset/statefulset .spec.updateStrategy.type OnDelete || fail "the second run has not waited"
    make_ready pod/statefulset-0
    wait $!
    soon has statefulset/statefulset .status.observedGeneration 2
    soon has deployment/deployment .status.updatedReplicas 1
    soon runs statefulset '15 16'; soon runs deployment '15 15 15 16'
    gc 0 restore -f saved.yaml --yes; said "Nothing to do"
}

# Its controller would replace an old pod that is not ready.
stalled_daemons() {
    begin; node a; node b
    workload DaemonSet 'minReadySeconds: 0'
    soon runs daemonset '15 15'
    for pod in $(k get pods -o name); do make_ready "$pod"; done
    k set image daemonset/daemonset app=app:16
    soon runs daemonset '15 16'
    k delete daemonset/daemonset
    soon has_no pods
    gc 0 undo daemonset/daemonset --yes &
    soon grep -qs "is not ready yet" output
    absent daemonset/daemonset
    make_ready "$(k get pods -l pod-template-generation=1 -o name)"
    wait $!
    soon has daemonset/daemonset .status.currentNumberScheduled 2
    runs daemonset '15 16' || fail "the rollout has gone on"
}

manual_rollouts() {
    begin
    node a
    workload StatefulSet 'replicas: 2, podManagementPolicy: Parallel, updateStrategy: {type: OnDelete}'
    workload DaemonSet 'updateStrategy: {type: OnDelete}'
    soon runs statefulset '15 15'; soon runs daemonset 15
    k set image statefulset/statefulset daemonset/daemonset app=app:16
    soon has statefulset/statefulset .status.observedGeneration 2
    k delete pod statefulset-0
    soon runs statefulset '16 15'
    kubectl delete namespace "$ns"
    gc 0 undo "namespace/$ns" --yes
    soon has statefulset/statefulset .status.replicas 2
    soon has daemonset/daemonset .status.currentNumberScheduled 1
    soon runs statefulset '16 15'; soon runs daemonset 15
}

leader_in_endpoints() {
    begin
    k create service clusterip db --tcp 5432
    k create service clusterip web --tcp 80
    soon has endpoints/db .metadata.name db; soon has endpoints/web .metadata.name web
    k annotate endpoints/db leader=db-1
    k delete service/db service/web
    soon has_no endpoints
    gc 0 undo service/db service/web --yes --save saved.yaml; said "Endpoints, EndpointSlice: a controller makes new ones"
    is endpoints/db .metadata.annotations.leader db-1
    # Here the controller is faster than the restore.
    local uid
    uid=$(field endpoints/db .metadata.uid)
    k delete endpoints/db
    soon has endpoints/db .metadata.name db
    ! has endpoints/db .metadata.uid "$uid" || fail "the Endpoints were not deleted"
    gc 0 restore -f saved.yaml --yes
    is endpoints/db .metadata.annotations.leader db-1
}

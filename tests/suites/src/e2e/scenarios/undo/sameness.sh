# shellcheck shell=bash disable=SC2154
# What comes back is what was there. No kubelet runs, so a pod is ready only if `make_ready` says so.

# workload KIND SPEC: creates a workload with the image app:15. Its name is its kind in lower case.
workload() {
    k create -f - << END
apiVersion: apps/v1
kind: $1
metadata: {name: ${1,,}}
spec: {$2, selector: {matchLabels: {app: ${1,,}}}, template: {metadata: {labels: {app: ${1,,}}},
  spec: {nodeSelector: {case: $ns}, tolerations: [{operator: Exists}],
  containers: [{name: app, image: "app:15", command: [sh, -c, "a && b < 'é' > \\u2028"]}]}}}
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

# stalled_set POLICY: the first replica is ready on app:15, and the second never gets ready on app:16.
stalled_set() {
    workload StatefulSet "replicas: 2, podManagementPolicy: $1"
    soon has pod/statefulset-0 .kind Pod; make_ready pod/statefulset-0
    soon runs statefulset '15 15'; make_ready pod/statefulset-1
    k set image statefulset/statefulset app=app:16
    soon runs statefulset '15 16'
}

# Passes if `kubectl rollout undo` gives the workload the image app:15 again.
rolls_back() {
    soon k rollout undo "$1" --dry-run=client
    k rollout undo "$1"
    is "$1" '.spec.template.spec.containers[0].image' app:15
}

stalled_rollouts() {
    begin
    stalled_set Parallel
    workload Deployment 'replicas: 3'
    soon runs deployment '15 15 15'
    for pod in $(k get pods -l app=deployment -o name); do make_ready "$pod"; done
    k set image deployment/deployment app=app:16
    soon runs deployment '15 15 15 16'
    gc 0 delete statefulset/statefulset deployment/deployment --yes --save saved.yaml
    soon has_no pods
    gc 2 restore -f saved.yaml --yes; said "as after kubectl rollout undo"
    soon runs statefulset '15 15'
    soon has deployment/deployment .status.replicas 6
    rolls_back deployment/deployment
}

# The controller would replace an old pod that is not ready.
stalled_daemons() {
    begin; node a; node b
    workload DaemonSet 'minReadySeconds: 0'
    soon runs daemonset '15 15'
    for pod in $(k get pods -o name); do make_ready "$pod"; done
    k set image daemonset/daemonset app=app:16
    soon runs daemonset '15 16'; soon has daemonset/daemonset .status.updatedNumberScheduled 1
    k delete daemonset/daemonset
    soon has_no pods
    gc 2 undo daemonset/daemonset --yes; said "as after kubectl rollout undo"
    soon runs daemonset '15 15'
    is daemonset/daemonset .spec.updateStrategy.type RollingUpdate
}

# No pod is on the earlier revisions any more.
finished_rollouts() {
    begin
    workload StatefulSet 'replicas: 0'; workload Deployment 'replicas: 0'; workload DaemonSet 'minReadySeconds: 0'
    local all=(statefulset/statefulset deployment/deployment daemonset/daemonset) one
    for one in "${all[@]}"; do soon has "$one" .status.observedGeneration 1; done
    k set image "${all[@]}" app=app:16
    for one in "${all[@]}"; do soon has "$one" .status.observedGeneration 2; done
    k delete "${all[@]}"
    soon has_no controllerrevisions,replicasets
    gc 0 undo "${all[@]}" --yes
    # A controller that cannot adopt its revisions writes no status.
    for one in "${all[@]}"; do soon has "$one" .status.observedGeneration 1; rolls_back "$one"; done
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

# shellcheck shell=bash disable=SC2154
# Undo beside a stand-in for Argo CD 3.5.1, and among manifests. The cases check the rows on the disks.

argo_object() { k create -f - <<< "{\"apiVersion\": \"argoproj.io/v1\", \"kind\": \"$1\", \"metadata\": {\"name\": \"$ns\"}}"; }
let_go() { k patch "$1" --type merge -p 'metadata: {finalizers: null}'; }

# An Application that has deployed the claim `data`. It and its project have the name of the namespace.
application() {
    begin; argo_object AppProject; argo_object Application
    claim old; write_rows
    k patch "application/$ns" --type merge -p "
        metadata: {finalizers: [resources-finalizer.argocd.argoproj.io]}
        spec: {project: $ns, destination: {name: in-cluster}, syncPolicy: {automated: {prune: true}}}
        status: {resources: [{kind: PersistentVolumeClaim, namespace: $ns, name: data}]}"
    k annotate pvc/data "argocd.argoproj.io/tracking-id=$ns:/PersistentVolumeClaim:$ns/data"
}

# One round of the controller. Without the project, it deletes nothing.
sync_application() {
    ! gone "appproject/$ns" || return 0
    if ! has "application/$ns" .metadata.deletionTimestamp ''; then
        k delete pvc/data; let_go "application/$ns"
    elif has "application/$ns" .status.resources ''; then
        k delete pvc/data
    fi
}

outlives_claim() { soon has "$(pv old)" .status.phase Released; is "$(pv old)" .spec.persistentVolumeReclaimPolicy Retain; kept_rows; }

# Runs the plugin while a pod holds the terminating claim, and lets the accident finish meanwhile.
undo_pruning() {
    gc 2 undo "$1" --yes --save saved.yaml &
    soon grep -qs "Waiting to restore" output
    k delete pod db --force --grace-period 0
    soon grep -qs "$2" output
    "${@:3}"
    wait $!
    has_rows
    k delete pod db --force --grace-period 0 --ignore-not-found
}

pruned_claim() {
    application; mount_claim
    k patch "application/$ns" --type merge -p 'status: {resources: null}'
    k delete pvc/data --wait=false
    undo_pruning pvc/data "expect it to be deleted again" true
    sync_application; outlives_claim
    gc 2 restore -f saved.yaml --yes; has_rows
    said "undo --finish -n $ns"
    gc 2 undo --finish --yes; said "shows that Git has"; said "undo --finish $(pv old)"
    is "$(pv old)" .spec.persistentVolumeReclaimPolicy Retain
    # The claim is back in Git.
    k patch "application/$ns" --type merge -p "status: {resources: [{kind: PersistentVolumeClaim, namespace: $ns, name: data}]}"
    gc 0 undo --finish --yes; is "$(pv old)" .spec.persistentVolumeReclaimPolicy Delete
}

# A terminating Application also deletes what is created meanwhile.
finish_application() { soon gone pvc/data; sleep 3; absent pvc/data; let_go "application/$ns"; }

generated_application() {
    application; mount_claim
    argo_object ApplicationSet; controls "applicationset/$ns" "application/$ns"
    k delete "application/$ns" pvc/data --wait=false
    undo_pruning "application/$ns" "can still be stopped" finish_application
    said "unless it still generates it"
    k delete "application/$ns" --wait=false
    sync_application; outlives_claim
}

project_first() {
    # Times of creation are in whole seconds.
    application; sleep 1
    k delete "appproject/$ns" "application/$ns" --wait=false
    gc 1 undo "appproject/$ns" "application/$ns" --yes --save saved.yaml; said "Held back: appproject"
    sync_application; has_rows
    gc 0 release --finalizer resources-finalizer.argocd.argoproj.io "application/$ns" --yes
    gc 0 restore -f saved.yaml --yes
    sync_application; has_rows; is "application/$ns" .spec.project "$ns"
    # Git has moved on. No restore puts the policy back, and the end of the rescue sees that the claim is not wanted.
    gc 0 restore -f saved.yaml pvc/data --yes
    k patch "application/$ns" --type merge -p 'status: {resources: null}'
    gc 2 undo --finish --yes; said "shows that Git has"
    sync_application; outlives_claim
}

controller_namespace() {
    begin; argo_object Application
    k patch "application/$ns" --type merge -p 'metadata: {finalizers: [example.com/prune]}'
    k create deployment controller --image controller
    k create role controller --resource applications --verb patch
    k create rolebinding controller --role controller --serviceaccount "$ns:default"
    k delete namespace "$ns" --wait=false
    soon gone deployment/controller; soon has "application/$ns" .metadata.deletionGracePeriodSeconds 0
    gc 1 undo "namespace/$ns" --yes --save saved.yaml; said "The restore does not wait"
    ! grep "Waiting to restore" output || fail "it has waited in vain"
    gc 0 release --finalizer example.com/prune "application/$ns" --yes
    gc 0 restore -f saved.yaml --yes; is deployment/controller .spec.replicas 1
}

own_files() {
    begin; claim old; write_rows; secret key
    mkdir -p manifests clone/.git clone/docs empty .home
    k create configmap settings -o yaml > manifests/settings.yaml
    for place in manifests clone/docs empty .home; do
        (cd "$place" || exit; gc 0 delete secret/key --yes); secret key
    done
    [[ $(find . -name 'kubectl-gc-*' -printf '%h\n' | LC_ALL=C sort | xargs) == "./.home/.kube/gc ./.home/.kube/gc ./.home/.kube/gc ./.home/.kube/gc" ]] ||
        fail "the files are in other places"
    gc 0 delete secret/key --keep-volumes --yes --save manifests
    gc 0 delete -f manifests --keep-volumes --yes; said "skipped what kubectl gc has saved"
    absent cm/settings; has_rows
    # The Secret changes while the command waits, just before it goes with its owner.
    k create configmap owner; k patch cm/owner -p 'metadata: {finalizers: [example.com/hold]}'
    k create secret generic rotated --from-literal=password=old; owns cm/owner secret/rotated
    gc 0 delete cm/owner --yes --save rotated.yaml &
    soon has cm/owner .metadata.deletionGracePeriodSeconds 0
    k patch secret/rotated -p 'stringData: {password: hunter2}'
    k patch cm/owner -p 'metadata: {finalizers: null}'
    wait $!; soon gone secret/rotated
    gc 0 restore -f rotated.yaml --yes; has_password rotated
}

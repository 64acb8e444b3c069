# shellcheck shell=bash disable=SC2154
# Deletions with plain kubectl and Helm, and their undo. The name of a case after `--` is one of its phases.

delete_application() {
    begin
    k label namespace "$ns" team=a
    secret key; secret old
    k create deployment web --image web
    k create service nodeport web --tcp 80
    field service/web .spec.clusterIP > address
    k delete secret old
    k delete namespace "$ns"
}

application_is_back() {
    has_password key
    absent secret/old
    is "namespace/$ns" .metadata.labels.team a
    is service/web .spec.clusterIP "$(< address)"
    is deployment/web .spec.replicas 1
}

namespace() {
    delete_application
    gc 0 why secret/key; said "It went with namespace/$ns"
    gc 0 deleted secrets; said secret/old
    gc 3 undo --yes; absent "namespace/$ns"
    gc 2 undo "namespace/$ns" --yes --save saved.yaml; said "not selected: secret/old"
    application_is_back
    [[ $(ls -l saved.yaml) == -rw-------* ]] || fail "others can read the file"
    gc 0 restore -f saved.yaml; said "Nothing to do"
}

definition() {
    begin; define_widgets; widgets a b old
    secret key; owns "widgets.$ns.example/a" secret/key
    k delete "widgets.$ns.example/old"
    k delete "crd/widgets.$ns.example"
    gc '[02]' undo "crd/widgets.$ns.example" --yes
    is "widgets.$ns.example/b" .spec.size 3
    absent "widgets.$ns.example/old"
    has_password key; is_owner "widgets.$ns.example/a" secret/key
    gadget
    gc 0 delete "gadgets.$ns.example/a" --yes --save saved.yaml
    gc 0 restore -f saved.yaml --yes; has_whole_gadget
    local uid
    uid=$(field "gadgets.$ns.example/a" .metadata.uid)
    k delete "gadgets.$ns.example/a"
    gc '[02]' undo "$uid" --yes; has_whole_gadget
}

policies() {
    begin
    for policy in Background Foreground Orphan; do
        local name=${policy,}
        k create configmap "$name"
        for dependent in "$name" "$name-old"; do secret "$dependent"; owns "cm/$name" "secret/$dependent"; done
        [[ $policy == Orphan ]] || k delete "secret/$name-old"
        k delete --raw "/api/v1/namespaces/$ns/configmaps/$name?propagationPolicy=$policy" > /dev/null
        soon gone "cm/$name"
        if [[ $policy == Orphan ]]; then k delete "secret/$name-old"; else soon gone "secret/$name"; fi
        gc 2 undo "cm/$name" --yes; said "secret/$name-old"
        has_password "$name"; is_owner "cm/$name" "secret/$name"
        is "cm/$name" .metadata.finalizers ''
        absent "secret/$name-old"
    done
}

delete_all() {
    begin
    for name in a b c; do secret "$name"; done
    k delete secrets --all
    gc 0 undo secrets --all --yes
    for name in a b c; do has_password "$name"; done
}

release() {
    begin; helm create chart
    printf '%s\n' 'apiVersion: rbac.authorization.k8s.io/v1' 'kind: ClusterRole' 'metadata: {name: release}' > chart/templates/role.yaml
    helm -n "$ns" install web chart > /dev/null
    helm -n "$ns" upgrade web chart --set replicaCount=2 > /dev/null
    helm -n "$ns" uninstall web
    gc 0 undo --helm web --yes
    is deployment/web-chart .spec.replicas 2
    is clusterrole/release .metadata.name release
    helm -n "$ns" upgrade web chart --set replicaCount=3 > /dev/null
    is deployment/web-chart .spec.replicas 3
    helm -n "$ns" rollback web 1
    helm -n "$ns" uninstall web --keep-history
    gc 2 undo "$(field secret/sh.helm.release.v1.web.v4 .metadata.uid)" --yes; said "helm rollback web 4"
    helm -n "$ns" rollback web 4
    helm -n "$ns" upgrade web chart > /dev/null
    helm -n "$ns" uninstall web; helm -n "$ns" install web chart > /dev/null
    gc 2 undo secret/sh.helm.release.v1.web.v6 --yes; said "mix the two histories"
    absent secret/sh.helm.release.v1.web.v6
}

# An operator has made the Secret of an uninstalled release again.
replaced_release() {
    # Only server-side apply makes the last upgrade fail if the undo leaves a wrong field manager.
    if [[ $(helm version --short) == v3.* ]]; then
        "$DEPLOY/../.ci/skip" helm-4 "the field managers after undo --replace"
    fi
    begin; mkdir -p chart/templates
    printf '%s\n' 'apiVersion: v2' 'name: chart' 'version: 1.0.0' > chart/Chart.yaml
    printf '%s\n' 'apiVersion: v1' 'kind: Secret' 'metadata: {name: key}' 'data: {password: {{ .Values.password | b64enc }} }' \
        > chart/templates/secret.yaml
    helm -n "$ns" install web chart --set password=hunter2 > /dev/null
    helm -n "$ns" uninstall web
    helm -n "$ns" install web chart --set password=other > /dev/null
    gc '[02]' undo --helm web --yes --replace --save saved.yaml
    has_password key
    helm -n "$ns" upgrade web chart --set password=third > /dev/null
    is secret/key .data.password dGhpcmQ=
}

directory() {
    mkdir manifests
    kubectl create namespace "$ns" --dry-run=client -o yaml > manifests/namespace.yaml
    k create deployment web --image web --dry-run=client -o yaml > manifests/deployment.yaml
    k create configmap settings --dry-run=client -o yaml > manifests/configmap.yaml
    kubectl apply -f manifests/namespace.yaml; kubectl apply -f manifests
    kubectl delete -f manifests
    gc 2 undo "namespace/$ns" --yes --save saved.yaml; said "not selected: deployment.apps/web"
    gc 0 restore -f saved.yaml -f saved-nearby.yaml --yes
    is deployment/web .spec.replicas 1; is cm/settings .metadata.name settings
}

same_files() {
    begin; mkdir app; secret key; secret stays
    k create secret generic key --dry-run=client -o yaml > app/key.yaml
    k create configmap settings -o yaml > app/settings.yaml
    echo 'resources: [key.yaml, settings.yaml]' > app/kustomization.yaml
    k delete -k app; k delete secret stays
    gc 2 undo -k app --yes; said "not selected: secret/stays"
    has_password key; is configmap/settings .metadata.name settings; absent secret/stays
}

# The objects go before their definition, and that before their namespace.
same_bundle() {
    begin; define_widgets; widgets a b; secret key
    k get "widgets.$ns.example/a" secret/key "widgets.$ns.example/b" "crd/widgets.$ns.example" "namespace/$ns" -o yaml > bundle.yaml
    kubectl delete -f bundle.yaml
    ns='' gc '[02]' undo -f bundle.yaml --yes
    has_password key; is "widgets.$ns.example/a" .spec.size 3; is "widgets.$ns.example/b" .spec.size 3
}

dead_ends() {
    begin; secret key; k create serviceaccount hook
    k delete serviceaccount/hook secret/key
    gc 3 undo; said "secret/key"
    gc 1 restore secret key; said "kubectl gc undo secret key -n $ns"
    gc 1 undo secret/typo; said "context $(kubectl config current-context)"
}

tenant() {
    begin; secret key
    k create role secrets --resource secrets --verb get,list,watch,create,patch,delete
    k create rolebinding secrets --role secrets --user tenant
    soon k delete secret key --as tenant
    gc 0 undo secret/key --yes --as tenant; said "Not included, because you may not list them"
    has_password key
}

# Runs the undo, and then its advice, which is the last argument.
undo_mounted() {
    gc 0 undo "$1" --yes &
    soon grep -qs "Waiting to restore" output
    grep -q 'pod.db' output || fail "the pod is not named"
    "${@:2}"
    k delete pod db --force --grace-period 0 --wait=false
    wait $!
    is pvc/data .spec.volumeName "$(volume old)"; is pvc/data .metadata.deletionTimestamp ''
    finish old; is "$(pv old)" .metadata.deletionTimestamp ''
    is pod/db .metadata.deletionTimestamp ''
    kept_disk old
}

terminating_claim() {
    begin; claim old; mount_claim
    k delete pvc data --wait=false
    undo_mounted pvc/data true
}

terminating_volume() {
    begin; claim old; mount_claim
    k delete "$(pv old)" --wait=false
    undo_mounted "$(pv old)" k delete pvc data --wait=false
}

terminating_namespace() {
    begin; claim old; mount_claim
    k delete namespace "$ns" --wait=false
    undo_mounted "namespace/$ns" true
}

destroyed_disk() {
    begin; claim old
    k delete pvc data
    soon gone "$(pv old)"
    gc 2 undo pvc/data --yes; said "without the old data"
    gc 2 undo pvc/data --yes; said "does not have the old data"
}

deleted_volume() {
    begin; claim old
    k patch "$(pv old)" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
    k delete "$(pv old)" pvc/data
    gc 0 undo pvc/data --yes
    is pvc/data .spec.volumeName "$(volume old)"; kept_disk old
}

made_again() {
    begin; claim old; secret key
    k patch "$(pv old)" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
    k delete pvc/data secret/key
    claim new; k create secret generic key --from-literal=other=new
    gc 2 undo pvc/data secret/key --yes; said --replace
    is pvc/data .spec.volumeName "$(volume new)"
    gc 0 undo pvc/data secret/key --yes --replace --save saved.yaml
    has_password key; is secret/key .data.other ''; is pvc/data .spec.volumeName "$(volume old)"
    soon has pvc/data .status.phase Bound
    gc 0 restore -f saved-2.yaml --replace --yes
    is secret/key .data.other bmV3; is pvc/data .spec.volumeName "$(volume new)"
    kept_disk old; kept_disk new
}

restart--before() { delete_application; }
restart--after() { gc '[02]' undo "namespace/$ns" --yes; application_is_back; }

compaction--before() { delete_application; }
compaction--after() { gc '[02]' undo "namespace/$ns" --yes; application_is_back; }

# The server has been restarted and compacted since.
too_late--before() { begin; secret key; k delete secret key; }
too_late--after() { gc 1 undo secret/key --yes; said "The API server remembers"; }

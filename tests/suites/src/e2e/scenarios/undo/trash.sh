# shellcheck shell=bash disable=SC2154
# The cases of trash.rs. Between `before` and `after`, everything is restarted, and the server's past is compacted.

address() { echo "http://$(grep -o '"metricsBindAddress":"[^"]*' ../first.log | tail -n 1 | cut -d '"' -f 4)"; }
has_policy() { has "pv/$ns-old" .spec.persistentVolumeReclaimPolicy "$1"; }
has_count() { [[ $(k get "$1" -o name | grep -c /n) == "$2" ]]; }
records() { grep -qs "\"$2\":{\"version\":[1-9]" "../$1/state.json"; }
has_finished() { ! records "$@"; }
kept_claim() { begin; claim old; soon has_policy Retain; }

key() {
    kubectl -n kube-system create secret generic gc-daemon-trash
    soon records first secrets
    kubectl -n kube-system get secret gc-daemon-trash -o 'jsonpath={.data.key}' > key
}

later--before() {
    kept_claim; secret key; secret old
    gc '[02]' preview delete "namespace/$ns"; said "kept until"
    k delete secret old
    k delete namespace "$ns"
    soon has "pv/$ns-old" .status.phase Released
    gc '[02]' why "pv/$ns-old"; said "kept only until"
}

later--after() {
    gc 1 undo "namespace/$ns" --yes
    soon grep -q 'may lack' ../first.log
    gc '[02]' undo "namespace/$ns" --yes --trash "$(address)"
    has_password key; absent secret/old; is pvc/data .spec.volumeName "$ns-old"
    soon has pvc/data .status.phase Bound; soon has_policy Retain
    kept_disk old
    ! grep -r aHVudGVyMg ../first ../first.log || fail "a Secret is stored in the clear"
}

many--before() {
    begin; define_widgets
    widgets n{1..1000}
    soon records first "widgets.$ns.example"
    k delete "crd/widgets.$ns.example"
    # The events go with the definition, so a kill before the next write would leave a gap.
    soon has_finished first "widgets.$ns.example"
}

many--after() {
    gc '[02]' undo "crd/widgets.$ns.example" --yes --trash ../first --trash-key ../key/key
    has_count "widgets.$ns.example" 1000
}

killed--before() {
    begin; k create configmap owner
    local owner
    owner="{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"name\": \"owner\", \"uid\": \"$(field cm/owner .metadata.uid)\"}"
    printf "{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\": {\"name\": \"n%s\", \"ownerReferences\": [$owner]}}\n" {1..300} |
        k create --validate=false -f - > /dev/null
    soon records second configmaps
}

# The marker goes last, and into a file of its own.
killed--during() {
    soon has_count configmaps 0
    kubectl -n default create configmap marker; kubectl -n default delete configmap marker
    soon compgen -G '../first/default_*'; soon compgen -G '../second/default_*'
    sleep 1
}

killed--after() {
    gc '[02]' undo cm/owner --dry-run=client --trash ../second; said "Create 301 objects"
    gc '[02]' undo cm/owner --yes --trash ../first
    has_count configmaps 300
}

downtime--prepare() { begin; secret key; }
downtime--before() { k delete secret key; }

downtime--after() {
    soon grep -q 'downtime","resources":[^]]*"secrets"' ../first/state.json
    gc 1 undo secret/key --yes --trash ../first; said "The trash may lack deletions"
}

expiry() {
    kept_claim
    SECONDS=0
    k delete pvc data
    soon gone "pv/$ns-old"
    ((8 <= SECONDS)) || fail "WRONG DELETE: the volume went after $SECONDS s"
    [[ ! -e old.disk ]] || fail "the disk is still there"
    soon grep -q "\"$ns-old\".*\"expired\"" ../first.jsonl
}

for_good() {
    kept_claim
    gc 0 delete pvc/data --keep-volumes --yes
    sleep 12
    has_policy Retain; kept_disk old
}

uninstall--before() { kept_claim; }
uninstall--after() { soon has_policy Delete; is "pv/$ns-old" '.metadata.annotations.gc-daemon/keep-for' ''; kept_disk old; }

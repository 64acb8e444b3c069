# shellcheck shell=bash disable=SC2154
# The cases of trash.rs. Between `before` and `after`, everything is restarted, and the server's past is compacted.

records() { grep -qs "\"$2\":{\"version\":[1-9]" "../$1/state.json"; }
has_finished() { ! records "$@"; }

has_count() {
    local names
    names=$(k get "$1" -o name) && [[ $(grep -c /n <<< "$names") == "$2" ]]
}

# Prints all that a reader without the key gets from these files of a trash. The FORMAT.md of gc-trash describes them.
read_without_key() {
    local header payload
    cat "$@" | while read -r header _ payload; do
        echo "$header"
        # With --force, gzip copies what is not compressed.
        base64 --decode <<< "${payload:?}" | gzip --decompress --force
    done
}

shows_password() { grep -rlE 'hunter2|aHVudGVyMg' "$@"; }

password_is_encrypted() {
    local files=(../first/"$ns"_*.trash) header key
    # The control is a frame that lacks only the encryption. The search must find the password in it.
    read -r header key _ < "${files[0]}"
    echo "$header $key $(k get secret/key -o json | gzip | base64 | tr -d '\n')" > control.trash
    read_without_key "${files[@]}" control.trash > decoded
    shows_password decoded || fail "the search misses a Secret that is not encrypted"

    read_without_key "${files[@]}" > decoded
    # The output decides, because grep also fails after a match if gc-daemon renames a file meanwhile.
    shows_password decoded ../first ../first.log ../first.jsonl > leaks || true
    [[ ! -s leaks ]] || fail "a Secret is stored in the clear: $(< leaks)"
}

key() {
    kubectl apply -f "$DEPLOY/trash.yaml"
    kubectl -n kube-system create secret generic gc-daemon-trash
    soon records first secrets
    kubectl -n kube-system get secret gc-daemon-trash -o 'jsonpath={.data.key}' > key
}

# This comes first, because it would delete the namespaces of the other cases.
everything--before() {
    for ns in everything-{a,b,c}; do
        begin; secret key; k create deployment web --image=web
        printf '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "n%s"}}\n' {1..20} | k create -f - > /dev/null
        kept_claim "$ns"
    done
    # The API server refuses default, kube-public and kube-system.
    kubectl delete namespaces --all --wait=false || true
    for ns in everything-{a,b,c}; do
        soon gone "namespace/$ns"; in_trash "$ns"
    done
}

everything--after() {
    soon grep -q 'may lack' ../first.log
    gc '[02]' undo namespace/everything-{a,b,c} --yes --trash "$(address)"
    for ns in everything-{a,b,c}; do
        has_password key; has_count configmaps 20; is deployment/web .metadata.name web
        is pvc/data .spec.volumeName "$(volume "$ns")"; soon has pvc/data .status.phase Bound; kept_disk "$ns"
    done
}

later--before() {
    begin; kept_claim old; secret key; secret old; gadget
    soon records first "gadgets.$ns.example"
    k create deployment web --image=web:1
    soon has deployment/web .status.replicas 1
    k rollout pause deployment/web; k set image deployment/web web=web:2
    k delete secret old
    k delete namespace "$ns"
    in_trash old
}

later--after() {
    gc 1 undo "namespace/$ns" --yes; said "The API server remembers"
    soon grep -q 'may lack' ../first.log
    gc '[02]' undo "namespace/$ns" --yes --trash "$(address)"
    has_password key; has_whole_gadget; absent secret/old; is pvc/data .spec.volumeName "$(volume old)"
    is replicasets '.items[*].spec.template.spec.containers[0].image' web:1
    soon has pvc/data .status.phase Bound; finish old
    kept_disk old
    password_is_encrypted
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

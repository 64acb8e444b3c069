# shellcheck shell=bash disable=SC2154
# Asks `deleted`, `why`, `undo` and the live page about the same accidents, while sources come and go.

observer() { grep -o '"metricsBindAddress":"[^"]*' ../observer.log | tail -n 1 | cut -d '"' -f 4; }
is_observing() { curl -fs "http://$(observer)/readyz" > /dev/null; }

# The plugin finds a source by its pod. The node is that of support/kubelet.rs.
announce() {
    kubectl -n kube-system run "$1" --image none --labels "app.kubernetes.io/name=$1" \
        --overrides '{"spec": {"nodeName": "forwarding", "tolerations": [{"operator": "Exists"}]}}'
    kubectl -n kube-system patch "pod/$1" --subresource status -p 'status: {phase: Running}'
}

forward_ports() {
    address | cut -d / -f 3 > ../kube-system.gc-daemon-trash.address
    observer > ../kube-system.gc-daemon.address
}

# The namespace and the subject of each row in the last output.
rows() { sed -nE 's/^[0-9]+ .* ago +([^ ]+) +([^ ]+).*/\1 \2/p' output; }
disks() { grep '^  persistentvolumeclaim/' output; }

# The first answers are those without a source of ours. No later one may lack anything of them.
ask_commands() {
    gc 0 deleted; said "kubectl gc undo -n $ns"
    [[ -e first.rows ]] || { rows > first.rows; disks > first.disks; }
    rows | diff first.rows -; disks | diff first.disks -
    gc 0 why "namespace/$ns"; said "kubectl gc undo namespace/$ns"; disks | diff first.disks -
    gc 0 why secret/key; said "kubectl gc undo namespace/$ns"
    gc 3 undo --dry-run=client; rows | diff first.rows -
}

page_has_the_disk() {
    local expected
    expected=$(volume old),$(grep -o '[0-9T:-]*Z' first.disks)
    [[ $(curl -fsS "http://$(observer)/ui/deleted?namespace=$ns" |
        jq -r '.volumes.items[] | .volume.name + "," + .keptUntil') == "$expected" ]]
}

# The claim is deleted twice, and restored in between, so its volume has the name of an earlier claim.
account--alone() {
    soon is_observing
    begin; secret key; kept_claim old
    k delete pvc data; in_trash old
    gc 0 undo pvc/data --yes; finish old; soon is_marked old
    gc 0 deleted --daemon "http://$(observer)"
    ! disks || fail "a restored claim counts as deleted"
    # After a pause, the two deletions cannot count as one command.
    sleep 4
    k delete namespace "$ns"; in_trash old
    ask_commands
    grep "namespace/$ns" first.rows; grep "persistentvolumeclaim/data -n $ns: kept until" first.disks
}

account--with_sources() {
    forward_ports
    announce gc-daemon; ask_commands; soon page_has_the_disk
    gc 0 deleted -o wide; said "The journal begins"
    announce gc-daemon-trash; ask_commands; said "The trash reaches back"
}

account--after_restart() {
    soon is_observing; forward_ports
    ask_commands; soon page_has_the_disk
    kubectl -n kube-system delete pods gc-daemon gc-daemon-trash --force
    kubectl delete node forwarding
}

# The cause and the offered command of each accident below, from `why`, `deleted` and the page.
page() {
    curl -fsS "$(grep -o 'http://[0-9.:]*' ui.log)/ui/past" |
        jq -r ".rows[] | select(any(.objects[]; .namespace == \"$ns\" or .name == \"$(volume old)\")) | $1"
}

# agree OBJECT CAUSE [COMMAND]. Only a journal makes a cause certain, so "probably" is left out.
agree() {
    gc 0 deleted "$1"; sed -i 's/probably //' output; said "$2"
    [[ -z ${3:-} ]] || said "kubectl gc undo"
    gc '[02]' why "$1"; sed -i 's/probably //' output
    [[ $(grep -cF -- "$2" output) == 1 ]] || fail "why does not say once: $2"
    [[ -z ${3:-} ]] || { said "$3"; page_offers "${1#*/}" "$3"; }
}

# page_offers NAME COMMAND. For a row with several deletions, the page offers the command of `deleted` instead.
page_offers() {
    local row wanted=$2
    row=$(jq -c "first(.[] | select(any(.objects[]; .name == \"$1\")))" page.rows)
    [[ $(jq .rootCount <<< "$row") == 1 ]] || wanted="kubectl gc undo$(jq -r '.confinedTo | select(. != "") | " -n " + .' <<< "$row")"
    wanted+=" --kubeconfig=$KUBECONFIG --context=$(kubectl config current-context)"
    [[ $(jq -r .command <<< "$row") == "$wanted" ]] || fail "the page does not offer $wanted for $1: $(cat page.rows)"
}

compare_causes() {
    rm -f ui.log
    kubectl-gc ui --no-browser > ui.log 2>&1 &
    trap 'kill $!' EXIT
    soon grep -s "The page is at" ui.log
    page . | jq -s . > page.rows; page .explanation > page.causes
    local stale="The garbage collector has deleted it, because its owner configmap/owner was not found; the present one has another UID"
    agree secret/stale "$stale" "kubectl gc undo secret/stale -n $ns"
    agree secret/foreign "its owner configmap/foreign is in another namespace ($ns-other)"; said "kubectl gc undo secret/foreign"
    sed 's/probably //' page.causes | grep -F "$stale"
    agree deployment/app "the Helm release web -n $ns was uninstalled" "kubectl gc undo --helm web -n $ns"
    agree configmap/again "A user or a controller has deleted it"
    gc 2 why "$(pv old)"; said "kubectl gc undo persistentvolume/$(volume old)"
    page_offers "$(volume old)" "kubectl gc undo persistentvolume/$(volume old)"
}

# Creates a Secret whose owner is the ConfigMap $2 with the UID $3, and waits until the collector has deleted it.
wrong_reference() {
    k create -f - << END
apiVersion: v1
kind: Secret
metadata: {name: $1, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: $2, uid: $3}]}
END
    soon gone "secret/$1"
}

causes--alone() {
    soon is_observing
    begin; claim old; chart; helm install web chart -n "$ns"
    k create configmap owner; k create configmap again
    kubectl create namespace "$ns-other"
    k delete "$(pv old)" --wait=false
    helm uninstall web -n "$ns"
    wrong_reference stale owner 00000000-0000-0000-0000-000000000001
    wrong_reference foreign foreign "$(kubectl -n "$ns-other" create configmap foreign -o 'jsonpath={.metadata.uid}')"
    k delete configmap again; k create configmap again
    compare_causes
    gc 0 why secret/stale; said "has probably deleted"
}

# The case `account` has announced the sources.
causes--with_sources() {
    compare_causes
}

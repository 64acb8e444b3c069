# shellcheck shell=bash disable=SC2034 # The rows use the variables.
# Functions for the rows.

# The fields of an exec plugin, without interactiveMode.
EXEC='apiVersion: client.authentication.k8s.io/v1, command: get-token'

# kubeconfig CLUSTER USER: prints a kubeconfig whose current context has these fields.
kubeconfig() {
    cat << END
apiVersion: v1
kind: Config
current-context: main
contexts:
- {name: main, context: {cluster: main, user: main, namespace: shop}}
- {name: other, context: {cluster: other, user: bob, namespace: depot}}
- {name: no-namespace, context: {cluster: main, user: main}}
clusters:
- {name: main, cluster: {$1}}
- {name: other, cluster: {server: $RELAY, certificate-authority: $PKI/ca.crt}}
users:
- {name: main, user: {$2}}
- {name: bob, user: {token: $BOB}}
END
}

# edit SED-SCRIPT [FILE]: writes a changed copy of ~/.kube/config to FILE, or changes it in place.
edit() {
    sed "$1" .kube/config > edited
    cmp -s edited .kube/config && echo "edit $1: no change" >&2 && return 1
    mv edited "${2:-.kube/config}"
}

# kuberc LINE...
kuberc() {
    printf '%s\n' 'apiVersion: kubectl.config.k8s.io/v1beta1' 'kind: Preference' "$@"
}

# allow ENTRY: writes a kuberc that allows only one exec plugin.
allow() {
    kuberc 'credentialPluginPolicy: Allowlist' "credentialPluginAllowlist: [{$1}]" > .kube/kuberc
}

# data FILE: a certificate or a key in base64.
data() {
    openssl base64 -A -in "$PKI/$1"
}

# utf16: converts standard input as the redirection of Windows PowerShell does.
utf16() {
    printf '\377\376'
    awk '{ printf "%s\r\n", $0 }' | iconv -f UTF-8 -t UTF-16LE
}

# manifest NAME [FIELDS]: a ConfigMap as a YAML document, with more fields of its metadata.
manifest() {
    printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, %s}\n' "$1" "$2"
}

# json NAME [FIELDS]: a ConfigMap in JSON.
json() {
    printf '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {%s"name": "%s"}}\n' "${2:+$2, }" "$1"
}

# list: joins the JSON objects on the lines of standard input to a List.
list() {
    printf '{"apiVersion": "v1", "kind": "List", "items": [%s]}\n' "$(paste -s -d , -)"
}

# Metadata that lint reports, because the owner does not exist.
ORPHAN='"ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "1"}]'

# repeat COUNT COMMAND [FIELDS]: calls manifest or json with different names.
repeat() {
    for n in $(seq "$1"); do "$2" "map-$n" "$3"; done
}

# Makes the file descriptor 4 a pipe whose reader has exited.
close_pipe() {
    mkfifo pipe
    # shellcheck disable=SC2094 # The first descriptor only keeps the second from blocking.
    exec 3<> pipe 4> pipe 3<&-
}

# Mounts a service account. This needs a mount namespace.
enter_pod() {
    mount -t tmpfs tmpfs /var/run
    account=/var/run/secrets/kubernetes.io/serviceaccount
    mkdir -p $account
    printf %s "$POD" > $account/token
    printf pod > $account/namespace
    cp "$PKI/ca.crt" $account/ca.crt
    export KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT="${SERVER##*:}"
}

# knows_flags COMMAND...: fails unless the command accepts each of the flags on standard input. With --help, it
# parses the flags and does nothing else.
knows_flags() {
    kuberc > ./1
    # shellcheck disable=SC2046 # Each line is a flag.
    "$@" $(sed -E 's/$/=1/; s/(timeout|frequency)=1/&s/; s/(vmodule|extra)=/&a=/; s/profile=1/profile=none/') --help
}

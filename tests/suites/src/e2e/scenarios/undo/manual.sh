# shellcheck shell=bash disable=SC2154
# The commands of docs/without-the-plugin.md, which save disks and deleted objects with kubectl alone.

# Runs the function in a new shell, as pasted from the page. The first argument is its exit status.
save_as_in_manual() {
    local lines status=0
    lines=$(sed -n '/^save_deleted() ($/,/^)$/p' "$DOCS/without-the-plugin.md")
    bash -c "umask 022; $lines; save_deleted ${*:2}" > output 2>&1 || status=$?
    cat output
    ((status == $1)) || fail "the exit status is $status"
    ((status != 0)) || ! grep 'NOT SAVED' output || fail "a resource was not saved"
}

saved_directory() { sed -n 's/^To restore: kubectl gc restore -f "\(.*\)"$/\1/p' output; }

manual--define() { define_widgets; }

manual--before() {
    begin
    save_as_in_manual 1 "$ns"; said "found no deletion"
    # Only the last deletion of the name counts.
    secret earlier; kubectl delete namespace "$ns"
    begin; kubectl label namespace "$ns" team=shop
    secret key; widgets web; owns "widgets.$ns.example/web" secret/key
    secret unwanted; k delete secret unwanted
    k patch "widgets.$ns.example/web" --type merge -p '{"spec": {"size": 4}}'
    kubectl delete namespace "$ns"
    save_as_in_manual 0 "$ns"; saved_directory > directory
    [[ -z $(find "$(< directory)" -perm -g+r -o -perm -o+r) ]] || fail "others can read the saved files"
    save_as_in_manual 0 "$ns"
    [[ $(saved_directory) != "$(< directory)" ]] || fail "the second run has overwritten the first"
}

# The server has forgotten the deletion by now, as it would during the build of the plugin.
manual--after() {
    save_as_in_manual 1 "$ns"; said "NOT SAVED"
    gc 0 restore -f "$(< directory)" --yes
    has_password key; is "widgets.$ns.example/web" .spec.size 4; is_owner "widgets.$ns.example/web" secret/key
    is "namespace/$ns" .metadata.labels.team shop
    absent secret earlier unwanted
}

manual_objects--before() {
    begin; kubectl label namespace "$ns" team=shop
    secret first; secret second; k delete secret/first secret/second "namespace/$ns"
    save_as_in_manual 0 "$ns"; said "lack whatever was deleted before"
    ! grep secrets.json output || fail "it names a file without objects"
    save_as_in_manual 0 "$ns" "/api/v1/namespaces/$ns/secrets/first"; saved_directory > directory
    said secrets.json
}

# The watch cache still has the deletion, but etcd is compacted.
manual_objects--after() {
    save_as_in_manual 1 "$ns" "/api/v1/namespaces/$ns/secrets/first"; said "cannot read the state before"
    gc 0 restore -f "$(< directory)" --yes; has_password first; has_password second
    is "namespace/$ns" .metadata.labels.team shop
}

manual_release() {
    begin; chart
    helm -n "$ns" install web chart > /dev/null
    helm -n "$ns" upgrade web chart > /dev/null
    local password
    password=$(field secret/key .data.password)
    helm -n "$ns" uninstall web
    save_as_in_manual 0 "$ns" web
    gc 0 restore -f "$(saved_directory)" --yes
    is secret/key .data.password "${password:?}"
    helm -n "$ns" upgrade web chart
}

# The volume's object goes too, so only the output of the page's first command still names the disk.
manual_volumes() {
    local retain
    retain=$(sed -n "/claimRef.namespace/ { s/^. //; s/shop/$ns/; p; }" "$DOCS/without-the-plugin.md")
    # An earlier accident has left the file, in the encoding of Windows PowerShell.
    begin; claim obsolete
    k get "$(pv obsolete)" -o json | sed 's/$/\r/' | iconv -t UTF-16 > retained-volumes.json
    k delete pvc/data; destroyed obsolete
    claim old; mount_claim
    k delete pvc/data "$(pv old)" --wait=false
    # Twice, as a worried user would.
    HOME=$PWD bash -o noclobber -c "${retain:?}; $retain" > /dev/null
    k delete pod db --force
    soon gone "$(pv old)"; kept_disk old
    HOME=$PWD save_as_in_manual 0 "$ns" "/api/v1/namespaces/$ns/persistentvolumeclaims/data"
    gc 0 restore -f "$(saved_directory)" --yes
    soon has pvc/data .status.phase Bound
    is pvc/data .spec.volumeName "$(volume old)"; kept_disk old
    absent "$(pv obsolete)"
}

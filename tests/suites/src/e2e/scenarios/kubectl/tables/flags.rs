//! kubectl's global flags, and the flags that the plugin's commands share with kubectl's.

use crate::e2e::scenarios::kubectl::row::Outcome::Exits;
use crate::e2e::scenarios::kubectl::row::{Row, connecting, typing};

const DEPOT: &str = "depot/configmap/a";
const WRONG_AUTHORITY: &str = "server: $SERVER, certificate-authority-data: $(data other-ca.crt)";
const PATCH: &str = "kubectl patch secret/held -n attic -p {}";
const RELEASE: &str = "kubectl-gc release secret/held -n attic --finalizer example.com/hold";

pub const ROWS: &[Row] = &[
    connecting("every flag of kubectl options is known")
        .setup(
            r"kubectl options | grep -o -- '--[a-z-]*=' | sed 's/=$//' > flags; test $(wc -l < flags) -gt 25",
        )
        .commands("knows_flags kubectl delete", "knows_flags kubectl-gc stuck")
        .typed("< flags")
        .outcomes(Exits(0, ""), Exits(0, ""))
        .by_anyone(),
    // Contexts and namespaces
    flags("cm/a -n depot").selects(DEPOT),
    flags("cm/a -ndepot").selects(DEPOT),
    flags("cm/a -n=depot").selects(DEPOT),
    flags("-n pod cm/a --namespace depot").selects(DEPOT),
    flags("cm/a --context other").selects(DEPOT).by("bob").via("relay"),
    flags("cm/a --context other --user main --cluster main -n shop"),
    flags("cm/a --cluster other").via("relay"),
    flags("cm/a --user bob").by("bob"),
    flags("cm/a --context nowhere").refused("nowhere", "nowhere"),
    flags("cm/a --cluster nowhere").refused("nowhere", "nowhere"),
    flags("cm/a --user nowhere").refused("nowhere", "nowhere"),
    connecting("flags before the command")
        .commands(
            "kubectl -n depot --as bob delete --dry-run=server",
            "kubectl-gc -n depot --as bob preview delete -o json",
        )
        .selects(DEPOT)
        .by("alice as bob"),
    flags("-A -n depot")
        .commands("kubectl get secrets -o name", "kubectl-gc stuck -o name")
        .outcomes(Exits(0, "secret/held"), Exits(2, "secret/held")),
    // Servers
    flags("cm/a -s $RELAY").via("relay"),
    connecting("--server drops tls-server-name")
        .cluster("server: $UNUSED, certificate-authority: $PKI/ca.crt, tls-server-name: wrong.invalid")
        .typed("cm/a --server $SERVER"),
    connecting("only flags, and no kubeconfig")
        .setup("rm .kube/config")
        .typed("cm/a --server=$SERVER --token=$BOB --certificate-authority=$PKI/ca.crt")
        .selects("default/configmap/a")
        .by("bob"),
    flags("cm/a --certificate-authority ca.crt").cluster(WRONG_AUTHORITY).setup("cp $PKI/ca.crt ."),
    flags("cm/a --certificate-authority $PKI/other-ca.crt")
        .cluster("server: $SERVER, insecure-skip-tls-verify: true")
        .refused("unknown authority", "authority|issuer|signed"),
    flags("cm/a --tls-server-name wrong.invalid").refused("not wrong.invalid", "wrong.invalid"),
    flags("--insecure-skip-tls-verify cm/a").cluster(WRONG_AUTHORITY),
    flags("cm/a --insecure-skip-tls-verify=true").cluster(WRONG_AUTHORITY),
    flags("cm/a --insecure-skip-tls-verify=false")
        .cluster(WRONG_AUTHORITY)
        .refused("unknown authority", "authority|issuer|signed"),
    // Users
    flags("cm/a --token $BOB").by("bob"),
    connecting("--token beside tokenFile")
        .user("tokenFile: $HOME/token")
        .setup("echo $ALICE > token")
        .typed("cm/a --token $BOB")
        .by_plugin("bob")
        .differs("kubectl silently ignores the flag; the plugin acts as the user that was typed"),
    flags("cm/a --client-certificate $PKI/p384.crt --client-key $PKI/p384.key")
        .user("client-certificate-data: $(data carol.crt), client-key-data: $(data carol.key)")
        .by("p384"),
    flags("cm/a --username alice --password secret")
        .refused("more than one", "anonymous")
        .differs("for the plugin, the flags replace the token; kube-apiserver ignores passwords"),
    flags("cm/a --as bob").by("alice as bob"),
    flags("cm/a --as nobody").refused("forbidden", "forbidden").by("alice as nobody"),
    flags("cm/a --as dave --as-group staff --as-group a,b --as-uid 7 --as-user-extra scope=x=y")
        .by("alice as dave group=staff group=a,b uid=7 scope=x=y"),
    connecting("--as keeps as-groups")
        .user("token: $ALICE, as: eve, as-groups: [staff]")
        .typed("cm/a --as dave")
        .by("alice as dave group=staff"),
    connecting("--as-group replaces as-groups")
        .user("token: $ALICE, as: dave, as-groups: [ops]")
        .typed("cm/a --as-group staff")
        .by("alice as dave group=staff"),
    flags("cm/a --as-group staff").refused("without impersonating", "--as|impersonat"),
    // Empty values, as from a variable that is not set
    flags("cm/a -n ''"),
    typing("cm/a -o ''")
        .commands("kubectl get", "kubectl-gc why")
        .outcomes(Exits(0, "NAME"), Exits(0, "configmap/a")),
    flags("cm/a --namespace="),
    flags("cm/a --context ''"),
    flags("cm/a --kubeconfig ''"),
    flags("cm/a --cluster= --user= --server= --token= --as= --as-uid= --username= --password="),
    typing(
        "cm/a --certificate-authority= --client-certificate= --client-key= --tls-server-name= --cache-dir=",
    ),
    flags("cm/a --request-timeout="),
    // Others
    flags("cm/a --request-timeout 0"),
    flags("cm/a --request-timeout 30"),
    flags("cm/a --request-timeout 1m0.5s"),
    flags("cm/a --request-timeout soon").refused("timeout", "timeout"),
    flags("cm/a -v 2 --vmodule loader=1 --log-flush-frequency 1s"),
    connecting("-v=9 shows requests, but no token")
        .typed("cm/a -v=9")
        .check("grep /namespaces/shop/configmaps err && ! grep -F $ALICE out err"),
    typing("cm/a --cache-dir cache --profile none --profile-output file"),
    flags("cm/a --warnings-as-errors --match-server-version=false"),
    typing("cm/a --cascade=foreground"),
    typing("cm/a --cascade=false"),
    typing("cm/a --cascade"),
    typing("--cascade cm/a").by_anyone().but(
        Exits(1, "--cascade"),
        "the plugin has always read the next word as the value, as in --cascade orphan",
    ),
    connecting("--timeout=0 checks once")
        .commands("kubectl wait --for=delete", "kubectl-gc wait")
        .typed("secret/held -n attic --timeout=0")
        .outcomes(Exits(1, "held"), Exits(1, "held")),
    connecting("--timeout=0 for an object that is gone")
        .commands("kubectl wait --for=delete", "kubectl-gc wait")
        .typed("secret/gone --timeout=0")
        .outcomes(Exits(0, ""), Exits(0, "")),
    dry_run("--dry-run=server"),
    dry_run("--dry-run=client"),
    dry_run("--dry-run"),
];

const fn flags(typed: &'static str) -> Row {
    connecting(typed).typed(typed)
}

const fn dry_run(flag: &'static str) -> Row {
    typing(flag)
        .commands(PATCH, RELEASE)
        .outcomes(Exits(0, "secret/held"), Exits(0, "secret/held"))
        .checks("", "kubectl get secret/held -n attic")
}

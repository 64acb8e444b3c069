//! Exec plugins, and kuberc's policy for them. The plugin is `setup/get-token`.

use crate::e2e::scenarios::kubectl::row::Outcome::Selects;
use crate::e2e::scenarios::kubectl::row::{Row, connecting, row};

const RAN_ONCE: &str = "test $(wc -l < runs) -eq 1";
const NEVER_RAN: &str = "test ! -e runs";
const WAS_INTERACTIVE: &str = r#"grep '"interactive": *true' exec-info"#;
const WAS_NOT_INTERACTIVE: &str = r#"grep '"interactive": *false' exec-info"#;

pub const ROWS: &[Row] = &[
    listing("a token").check(RAN_ONCE),
    exec("v1beta1 needs no interactiveMode")
        .user("exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: get-token}"),
    exec("null for args and env").user("exec: {$EXEC, interactiveMode: Never, args: null, env: null}"),
    exec("env").user("exec: {$EXEC, interactiveMode: Never, env: [{name: TOKEN, value: $LONG}]}").by("long"),
    exec("a command relative to the kubeconfig")
        .user("exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: ./login}")
        .setup("ln -s $(command -v get-token) .kube/login"),
    exec("provideClusterInfo")
        .cluster(
            "server: $SERVER, certificate-authority: $PKI/ca.crt, \
             extensions: [{name: client.authentication.k8s.io/exec, extension: {audience: shop}}]",
        )
        .user("exec: {$EXEC, interactiveMode: Never, provideClusterInfo: true}")
        .check("grep -F $SERVER exec-info | grep certificate-authority-data | grep audience"),
    exec("a certificate")
        .user("exec: {$EXEC, interactiveMode: Never, args: [certificate, carol.crt, carol.key]}")
        .by("carol"),
    exec("a certificate with X.509 v1")
        .user("exec: {$EXEC, interactiveMode: Never, args: [certificate, version1.crt, rsa.key]}")
        .by("version1"),
    exec("its messages reach the user")
        .user("exec: {$EXEC, interactiveMode: Never, args: [talk]}")
        .check("grep 'login page' err"),
    exec("a null expiry").user("exec: {$EXEC, interactiveMode: Never, args: [null-expiry]}").check(RAN_ONCE),
    listing("a token that has already expired")
        .user("exec: {$EXEC, interactiveMode: Never, args: [expired]}")
        .checks("test $(wc -l < runs) -gt 2", "test $(wc -l < runs) -le 2")
        .differs("kubectl runs it for each request, but the plugin sends dozens of requests"),
    exec("a child that keeps standard error")
        .user("exec: {$EXEC, interactiveMode: Never, args: [child-with-stderr]}"),
    exec("a child that keeps standard output")
        .user("exec: {$EXEC, interactiveMode: Never, args: [child-with-stdout]}")
        .commands(
            "CHILD_SECONDS=0.1 kubectl delete --dry-run=server",
            "CHILD_SECONDS=60 kubectl-gc preview delete -o json",
        )
        .differs("kubectl waits until the child exits"),
    // Not used
    connecting("exec beside a token")
        .user("token: $ALICE, exec: {$EXEC, interactiveMode: Never}")
        .check(NEVER_RAN),
    exec("exec beside --token").typed("cm/a --token $ALICE").by("alice").check(NEVER_RAN),
    exec("exec beside a certificate")
        .user(
            "client-certificate: $PKI/carol.crt, client-key: $PKI/carol.key, exec: {$EXEC, \
             interactiveMode: Never}",
        )
        .by("carol")
        .check(NEVER_RAN),
    // Refused
    exec("it fails")
        .user("exec: {$EXEC, interactiveMode: Never, args: [fail]}")
        .refused("exit code 7", "get-token"),
    exec("it returns no token")
        .user("exec: {$EXEC, interactiveMode: Never, args: [empty]}")
        .refused("a token", "token"),
    exec("it returns another version")
        .user("exec: {$EXEC, interactiveMode: Never, args: [other-version]}")
        .refused("v1beta1", "version"),
    exec("it is not installed")
        .user(
            "exec: {apiVersion: client.authentication.k8s.io/v1beta1, \
             command: not-installed, installHint: ask Bob}",
        )
        .refused("ask Bob", "ask Bob"),
    exec("v1alpha1")
        .user("exec: {apiVersion: client.authentication.k8s.io/v1alpha1, command: get-token}")
        .refused("invalid apiVersion", "apiVersion"),
    exec("an unknown interactiveMode")
        .user("exec: {$EXEC, interactiveMode: Sometimes}")
        .refused("interactiveMode", "")
        .by_plugin("bob")
        .but(Selects("shop/configmap/a"), "the plugin has always accepted such a kubeconfig"),
    // Terminals
    asking("Always with a terminal").user("exec: {$EXEC, interactiveMode: Always, args: [ask]}"),
    asking("IfAvailable with a terminal").user("exec: {$EXEC, interactiveMode: IfAvailable, args: [ask]}"),
    asking("v1beta1 with a terminal")
        .user("exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: get-token, args: [ask]}"),
    exec("Never with a terminal")
        .on_terminal("")
        .user("exec: {$EXEC, interactiveMode: Never, args: [no-terminal]}")
        .check(WAS_NOT_INTERACTIVE),
    exec("IfAvailable without a terminal")
        .user("exec: {$EXEC, interactiveMode: IfAvailable}")
        .check(WAS_NOT_INTERACTIVE),
    exec("Always without a terminal")
        .user("exec: {$EXEC, interactiveMode: Always}")
        .refused("not a terminal", "terminal")
        .check(NEVER_RAN),
    listing("it cannot take the manifests from standard input")
        .user("exec: {$EXEC, interactiveMode: IfAvailable, args: [read-input]}")
        .setup("manifest a > a.yaml")
        .typed("-f - < a.yaml"),
    // kuberc
    exec("kuberc: AllowAll").setup("kuberc 'credentialPluginPolicy: AllowAll' > .kube/kuberc"),
    denied("kuberc: DenyAll").setup("kuberc 'credentialPluginPolicy: DenyAll' > .kube/kuberc"),
    denied("kuberc: KUBERC").setup("kuberc 'credentialPluginPolicy: DenyAll' > rc; export KUBERC=rc"),
    denied("kuberc: --kuberc")
        .setup("kuberc 'credentialPluginPolicy: DenyAll' > rc")
        .typed("cm/a --kuberc rc"),
    exec("kuberc: KUBERC=off")
        .setup("kuberc 'credentialPluginPolicy: DenyAll' > .kube/kuberc; export KUBERC=off"),
    denied("kuberc: KUBECTL_KUBERC=false")
        .setup("kuberc 'credentialPluginPolicy: DenyAll' > .kube/kuberc; export KUBECTL_KUBERC=false"),
    connecting("kuberc: DenyAll with a token")
        .setup("kuberc 'credentialPluginPolicy: DenyAll' > .kube/kuberc"),
    exec("kuberc: allowed by its name").setup("allow 'command: get-token'"),
    exec("kuberc: allowed by its path").setup(r#"allow "command: $(command -v get-token)""#),
    exec("kuberc: allowed by the older field").setup("allow 'name: get-token'"),
    denied("kuberc: another command is allowed").setup("allow 'command: other'"),
    denied("kuberc: its name in another directory is allowed")
        .setup(r#"cp $(command -v get-token) .; allow "command: $HOME/get-token""#),
    denied("kuberc: an empty allowlist").setup("kuberc 'credentialPluginPolicy: Allowlist' > .kube/kuberc"),
    denied("kuberc: an unknown policy").setup("kuberc 'credentialPluginPolicy: Deny' > .kube/kuberc"),
];

const fn exec(name: &'static str) -> Row {
    connecting(name).user("exec: {$EXEC, interactiveMode: Never}").by("bob")
}

/// The plugin sends many requests, from several threads.
const fn listing(name: &'static str) -> Row {
    row(name).user("exec: {$EXEC, interactiveMode: Never}").by("bob")
}

const fn asking(name: &'static str) -> Row {
    listing(name).on_terminal("sesame\n").check(WAS_INTERACTIVE)
}

const fn denied(name: &'static str) -> Row {
    exec(name).refused("policy|allowlist", "policy|allowlist").check(NEVER_RAN)
}

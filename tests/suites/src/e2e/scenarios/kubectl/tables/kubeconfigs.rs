//! Finding, merging and reading kubeconfigs, and the tokens in them.

use crate::e2e::scenarios::kubectl::row::Outcome::Selects;
use crate::e2e::scenarios::kubectl::row::{Row, connecting};

pub const ROWS: &[Row] = &[
    // Files
    connecting("through kubectl")
        .commands("kubectl delete --dry-run=server", "kubectl gc preview delete -o json"),
    connecting("UTF-16 from PowerShell").setup("utf16 < .kube/config > new; mv new .kube/config"),
    connecting("UTF-8 with a byte order mark")
        .setup(r"printf '\357\273\277' | cat - .kube/config > new; mv new .kube/config"),
    connecting("JSON").setup("kubectl config view --raw -o json > new; mv new .kube/config"),
    connecting("no apiVersion and no kind").setup("edit '/^apiVersion/d; /^kind/d'"),
    connecting("a second document").setup(r"printf -- '---\ncurrent-context: other\n' >> .kube/config"),
    connecting("unknown fields")
        .user("token: $ALICE, color: red")
        .setup("echo 'preferences: {colors: true}' >> .kube/config"),
    connecting("a merge key").user("<<: {token: $BOB}").by("bob"),
    connecting("the last of duplicate keys wins").user("token: $ALICE, token: $BOB").by("bob"),
    in_other_context("a duplicate current-context").setup("echo 'current-context: other' >> .kube/config"),
    connecting("a duplicate name")
        .setup(r#"echo "- {name: main, user: {token: $BOB}}" >> .kube/config"#)
        .refused("duplicate name", "main"),
    connecting("a damaged file")
        .setup("echo 'users: [' >> .kube/config")
        .refused(".kube/config", ".kube/config"),
    connecting("a broken entry that is not used").setup(
        "echo '- {name: old, user: {client-certificate: missing, \
         auth-provider: {name: gcp}}}' >> .kube/config",
    ),
    connecting("a context without a namespace")
        .typed("cm/a --context no-namespace")
        .selects("default/configmap/a"),
    // KUBECONFIG
    in_other_context("the first current-context wins")
        .setup("echo 'current-context: other' > first; export KUBECONFIG=first:.kube/config"),
    connecting("the first user wins as a whole")
        .user("token: $ALICE, as: nobody")
        .setup(r#"echo "users: [{name: main, user: {token: $BOB}}]" > f; export KUBECONFIG=f:.kube/config"#)
        .by("bob"),
    connecting("missing and empty files in KUBECONFIG")
        .setup(": > empty; export KUBECONFIG=missing::empty:.kube/config"),
    connecting("--kubeconfig wins over KUBECONFIG")
        .setup("edit 's/^current-context: main/current-context: other/' file; export KUBECONFIG=file")
        .typed("cm/a --kubeconfig .kube/config"),
    connecting("paths are relative to their file")
        .cluster("server: $SERVER, certificate-authority: ca.crt")
        .user("tokenFile: ../token")
        .setup("cp $PKI/ca.crt .kube; echo $ALICE > token; : > first; export KUBECONFIG=first:.kube/config"),
    // Empty values
    connecting("as-user-extra: {}").user("token: $ALICE, as-user-extra: {}"),
    connecting("as-groups: []").user("token: $ALICE, as-groups: []"),
    connecting("empty strings")
        .cluster(
            "server: $SERVER, certificate-authority: $PKI/ca.crt, \
             certificate-authority-data: '', proxy-url: ''",
        )
        .user(
            "token: $ALICE, tokenFile: '', as: '', username: '', client-certificate: '', \
             client-key-data: ''",
        ),
    connecting("null values")
        .user("token: $ALICE, as-groups: null, exec: null, auth-provider: null, extensions: null"),
    // Users
    connecting("a token of 12 KB").user("token: $LONG").by("long"),
    connecting("a token of 60 KB").user("token: $HUGE").by("huge"),
    connecting("tokenFile wins over token")
        .user("token: $ALICE, tokenFile: $HOME/token")
        .setup("echo $BOB > token")
        .by("bob"),
    connecting("a token beside a missing tokenFile").user("token: $ALICE, tokenFile: missing"),
    connecting("a missing tokenFile").user("tokenFile: missing").refused("missing", "missing"),
    connecting("a token beside a password")
        .user("token: $ALICE, username: alice, password: secret")
        .refused("more than one authentication method", "")
        .by_plugin("alice")
        .but(Selects("shop/configmap/a"), "the plugin has always preferred the token"),
    connecting("impersonation")
        .user(
            "token: $ALICE, as: dave, as-uid: '7', as-groups: [staff, ops], \
             as-user-extra: {example.com/scope: [a, b]}",
        )
        .by("alice as dave group=staff group=ops uid=7 example.com/scope=a example.com/scope=b"),
    connecting("as-groups without as")
        .user("token: $ALICE, as-groups: [staff]")
        .refused("without impersonating", "impersonat"),
    connecting("oidc with a valid id-token")
        .user(
            "auth-provider: {name: oidc, config: {idp-issuer-url: $UNUSED, client-id: gc, \
             id-token: $OIDC}}",
        )
        .by("oidc"),
    connecting("oidc with an expired id-token")
        .user(
            "auth-provider: {name: oidc, config: {idp-issuer-url: $UNUSED, client-id: gc, \
             id-token: $STALE}}",
        )
        .refused("no valid id-token", "id-token"),
    connecting("a removed auth-provider")
        .user("auth-provider: {name: gcp}")
        .refused("gcp", "gcp|auth-provider"),
];

const fn in_other_context(name: &'static str) -> Row {
    connecting(name).selects("depot/configmap/a").by("bob").via("relay")
}

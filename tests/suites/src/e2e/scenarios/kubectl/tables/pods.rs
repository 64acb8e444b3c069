//! Which cluster a command in a pod reaches. The relay stands for another cluster than the pod's own.

use crate::e2e::scenarios::kubectl::row::Outcome::Exits;
use crate::e2e::scenarios::kubectl::row::{Row, row};

const OTHER_CONTEXT: &str = "edit 's/^current-context: main/current-context: other/'";

pub const ROWS: &[Row] = &[
    in_other_cluster("~/.kube/config wins over the pod").setup(OTHER_CONTEXT),
    in_other_cluster("release follows ~/.kube/config")
        .setup(OTHER_CONTEXT)
        .commands(
            "kubectl patch -p {} --dry-run=server",
            "kubectl gc release --finalizer example.com/hold --dry-run",
        )
        .typed("secret/held -n attic")
        .outcomes(Exits(0, "secret/held"), Exits(0, "secret/held")),
    in_other_cluster("KUBECONFIG wins over the pod")
        .setup("edit 's/^current-context: main/current-context: other/' file; export KUBECONFIG=file"),
    in_other_cluster("an empty KUBECONFIG in a pod")
        .setup("edit 's/^current-context: main/current-context: other/'; export KUBECONFIG="),
    in_other_cluster("--context in a pod").typed("cm/a --context other"),
    row("a context without a namespace gets the pod's")
        .in_pod()
        .typed("cm/a --context no-namespace")
        .selects("pod/configmap/a"),
    row("a context with the namespace default keeps it")
        .in_pod()
        .setup("edit 's/namespace: shop/namespace: default/'")
        .selects("default/configmap/a"),
    in_own_cluster("a pod without a kubeconfig"),
    in_own_cluster("a pod with an empty kubeconfig").setup(": > .kube/config"),
    in_own_cluster("a pod without a current context").setup("edit /^current-context/d"),
    in_own_cluster("KUBECONFIG names a missing file in a pod").setup("export KUBECONFIG=missing"),
    in_own_cluster("POD_NAMESPACE")
        .setup("rm .kube/config; export POD_NAMESPACE=depot")
        .selects("depot/configmap/a"),
    in_own_cluster("-n in a pod").typed("cm/a -n shop").selects("shop/configmap/a"),
    in_own_cluster("--token in a pod").typed("cm/a --token $BOB").by("bob"),
    in_own_cluster("an unknown context in a pod")
        .typed("cm/a --context nowhere")
        .refused("nowhere", "nowhere|no kubeconfig"),
    in_own_cluster("a missing --kubeconfig in a pod")
        .typed("cm/a --kubeconfig missing")
        .refused("missing", "missing"),
    row("a damaged kubeconfig in a pod")
        .in_pod()
        .setup("echo '{' > .kube/config")
        .refused("config", "config"),
    row("an unknown current context in a pod")
        .in_pod()
        .setup("edit 's/^current-context: main/current-context: nowhere/'")
        .refused("nowhere", "nowhere"),
    question(
        "release names the context and the server",
        "kubectl gc release secret/held --finalizer example.com/hold",
    ),
    question(
        "adopt names the context and the server",
        "kubectl gc adopt secret/dependent --owner cm/owner --controller",
    ),
];

const fn in_other_cluster(name: &'static str) -> Row {
    row(name).in_pod().selects("depot/configmap/a").by("bob").via("relay")
}

const fn in_own_cluster(name: &'static str) -> Row {
    row(name).in_pod().setup("rm .kube/config").selects("pod/configmap/a").by("pod")
}

/// The user answers the question with no.
const fn question(name: &'static str, plugin: &'static str) -> Row {
    row(name)
        .on_terminal("n\n")
        .setup("edit 's/name: other, context/name: production, context/'")
        .commands("kubectl delete secret/held --interactive --dry-run=server", plugin)
        .typed("-n attic --context production")
        .outcomes(Exits(0, "cancelled"), Exits(3, "[y/N]"))
        .by_anyone()
        .via("relay")
        .checks("", "cat out err | grep production && cat out err | grep -F $RELAY")
        .differs("every question before a write says where the write goes")
}

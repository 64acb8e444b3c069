//! Reading manifests: to select objects, and for `lint`.

use crate::e2e::scenarios::kubectl::row::Outcome::{Exits, Refuses};
use crate::e2e::scenarios::kubectl::row::{Row, row};

const A_AND_B: &str = "shop/configmap/a shop/configmap/b";
const DIRECTORY: &str = "mkdir -p d/sub; manifest a > d/a.yml; json b > d/b.json; manifest c > d/sub/c.yaml; \
                         echo text > d/README.md";
const KUSTOMIZATION: &str = "mkdir k; manifest a > k/a.yaml; \
                             echo '{namespace: depot, resources: [a.yaml]}' > k/kustomization.yaml";
const LARGE_LIST: &str = r#"
    labels=$(seq -s '' -f '"l%g":"v",' 200)
    { repeat 800 json "\"labels\": {$labels \"a\": \"b\"}"; json last "$ORPHAN"; } | list > f
    test $(wc -c < f) -gt 1500000"#;

pub const ROWS: &[Row] = &[
    file("-f FILE", "manifest a > f"),
    file(
        "empty documents and comments",
        "{ echo '# Source'; echo ---; manifest a; manifest b; echo ---; } > f",
    )
    .selects(A_AND_B),
    file("a stream of JSON objects", "{ json a; json b; } > f").selects(A_AND_B),
    file("a List", r#"{ json a; json b; } | list > f"#).selects(A_AND_B),
    file("the output of kubectl get", "kubectl get cm -l app=web -o yaml > f").selects(A_AND_B),
    file(
        "a ConfigMapList",
        "kubectl get --raw '/api/v1/namespaces/shop/configmaps?labelSelector=app=web' > f",
    )
    .selects(A_AND_B),
    file("UTF-16", "manifest a | utf16 > f"),
    file("the last of duplicate names wins", "manifest b 'name: a' > f"),
    file("a UID in the manifest is ignored", "manifest a 'uid: old' > f"),
    file("several namespaces", "{ manifest a; manifest a 'namespace: depot'; } > f")
        .selects("shop/configmap/a depot/configmap/a"),
    file("-n fills in the namespace", "manifest a > f").typed("-f f -n depot").selects("depot/configmap/a"),
    file("-n contradicts the manifest", "manifest a 'namespace: depot' > f")
        .typed("-f f -n shop")
        .refused("depot", "depot"),
    file(
        "a namespace for a cluster-scoped kind",
        "manifest shop:reader 'namespace: depot' | \
         sed 's,v1,rbac.authorization.k8s.io/v1,; s/ConfigMap/ClusterRole/' > f",
    )
    .selects("/clusterrole.rbac.authorization.k8s.io/shop:reader"),
    file(
        "the group in the manifest decides",
        "manifest a | sed 's,v1,serving.knative.dev/v1,; s/ConfigMap/Service/' > f",
    )
    .selects("shop/service.serving.knative.dev/a"),
    file("-f with -l", "{ manifest a 'labels: {app: db}'; manifest c; } > f").typed("-f f -l app=db"),
    file("-f twice", "manifest a > f; manifest b > g").typed("-f f --filename g").selects(A_AND_B),
    file("-f with a comma", "manifest a > f; manifest b > g").typed("-f f,g").selects(A_AND_B),
    file("-f with a pattern", "manifest a > a.yaml; manifest b > b.yaml")
        .typed("-f '*.yaml'")
        .selects(A_AND_B),
    file("-f -", "manifest a > f").typed("-f - < f"),
    file("-f DIRECTORY", DIRECTORY).typed("-f d").selects(A_AND_B),
    file("-R", DIRECTORY).typed("-Rf d").selects("shop/configmap/a shop/configmap/b shop/configmap/c"),
    file("-k", KUSTOMIZATION).typed("-k k").selects("depot/configmap/a"),
    file("-f URL", "")
        .typed("-f $PLAIN/a.yaml")
        .via("plain")
        .but(Refuses("URL|-f -"), "the plugin downloads nothing"),
    file("-k without a kustomization", "mkdir k").typed("-k k").refused("kustomization", "kustomization"),
    file("-k with -f", KUSTOMIZATION).typed("-k k -f k/a.yaml").refused("only one of", "-k"),
    file("-f with a name", "manifest a > f").typed("-f f cm/b").refused("cannot be provided", "-f|file"),
    file("a missing file", "").typed("-f missing.yaml").refused("missing.yaml", "missing.yaml"),
    file("a directory without manifests", "mkdir empty").typed("-f empty").refused("extensions", "empty"),
    file("a missing object", "manifest missing > f").refused("not found", "not found"),
    file("an unknown kind", "manifest a | sed s/ConfigMap/Nothing/ > f").refused("Nothing", "Nothing"),
    file("a version that is not served", "manifest a | sed s/v1/v2/ > f").refused("v2", "v2"),
    file("no name", "manifest '' 'generateName: a' > f")
        .refused("name may not be empty", "has no metadata.name"),
    // lint
    lint("lint: 1,100 documents", r#"{ repeat 1099 manifest; manifest last "$ORPHAN"; } > f"#),
    lint("lint: a List of 1.5 MB", LARGE_LIST),
    lint("lint: a duplicate label", r#"manifest last "labels: {app: a, app: b}, $ORPHAN" > f"#),
    lint("lint: UTF-16", r#"manifest last "$ORPHAN" | utf16 > f"#),
    lint("lint: anchors", r#"manifest last "labels: &l {app: a}, annotations: {<<: *l}, $ORPHAN" > f"#),
    lint("lint: a directory", r#"mkdir f; manifest last "$ORPHAN" > f/a.yaml"#),
    lint("lint: -R", r#"mkdir -p f/sub; manifest last "$ORPHAN" > f/sub/a.yaml"#).typed("-R -f f"),
    lint("lint: -f -", r#"manifest last "$ORPHAN" > f"#).typed("-f - < f"),
    lint("lint: -k", r#"manifest last "$ORPHAN" > a.yaml; echo 'resources: [a.yaml]' > kustomization.yaml"#)
        .typed("-k ."),
    lint("lint: no mistakes", "manifest last > f")
        .outcomes(Exits(0, "configmap/last"), Exits(0, "no mistakes")),
    lint("lint: only replicas: 2", "echo 'replicas: 2' > f").refused("kind", "kind|apiVersion"),
    lint("lint: an empty file", ": > f").refused("no objects", "no object|no manifest"),
    lint("lint: damaged YAML", r"printf 'kind: ConfigMap\nmetadata: {name: [\n' > f")
        .refused("line", "line")
        .check("! grep '<input>' err"),
];

const fn file(name: &'static str, setup: &'static str) -> Row {
    row(name).setup(setup).typed("-f f")
}

/// Both programs must read the object `last`, whose owner does not exist.
const fn lint(name: &'static str, setup: &'static str) -> Row {
    file(name, setup)
        .commands("kubectl create --dry-run=client --validate=false -o name", "kubectl-gc lint")
        .outcomes(Exits(0, "configmap/last"), Exits(2, "configmap/last"))
        .by_anyone()
}

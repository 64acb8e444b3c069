//! Selecting objects by name, label and field.

use crate::e2e::scenarios::kubectl::row::Outcome::Exits;
use crate::e2e::scenarios::kubectl::row::{Row, row, typing};

const A_AND_B: &str = "shop/configmap/a shop/configmap/b";
const WEB: &str = "shop/deployment.apps/web shop/service/web";

pub const ROWS: &[Row] = &[
    typing("cm a b").selects(A_AND_B),
    typing("cm/a secret/a cm/a").selects("shop/configmap/a shop/secret/a"),
    typing("deploy,svc web").selects(WEB),
    typing("deploy,svc --all").selects(WEB),
    typing("cm --all").selects("shop/configmap/a shop/configmap/b shop/configmap/c"),
    typing("all --all").selects(WEB),
    typing("all,cm -l app=web")
        .selects("shop/configmap/a shop/configmap/b shop/deployment.apps/web shop/service/web"),
    row("a custom category")
        .typed("cert-manager --all")
        .selects("shop/certificate.cert-manager.io/a shop/certificatemap.cert-manager.io/a"),
    typing("cm -l app=web").selects(A_AND_B),
    typing("cm --selector 'app in (web, cache),!tier'").selects("shop/configmap/b"),
    typing("cm -l app!=web").selects("shop/configmap/c"),
    typing("cm -l app=db -l app=web").selects(A_AND_B),
    typing("cm -l app=none").selects(""),
    typing("cm --field-selector metadata.name=b").selects("shop/configmap/b"),
    typing("cm -l app=web -A").selects("depot/configmap/a shop/configmap/a shop/configmap/b"),
    typing("cm -l app=web --all-namespaces=false").selects(A_AND_B),
    typing("cm,clusterrole -l app=web -n depot")
        .selects("depot/configmap/a /clusterrole.rbac.authorization.k8s.io/shop:reader"),
    typing("cm/a -l ''"),
    typing("cm/a cm/missing --ignore-not-found"),
    // An empty selector or name must never select everything.
    typing("cm").refused("no name", "names no object"),
    typing("cm -l ''").refused("no name", "names no object"),
    typing("cm ''").refused("name may not be empty", "names no object"),
    typing("cm/").refused("single resource and name", "names no object"),
    typing("cm --all=false").refused("no name", "names no object"),
    typing("cm/a cm/missing").refused("not found", "not found"),
    typing("cm a -A").refused("across all namespaces", "use -n instead of -A"),
    typing("cm a -l app=web").refused("name cannot be provided", "cannot be combined with names"),
    typing("cm/a --all").refused("cannot be used", "cannot be combined with names"),
    typing("cm --all -l app=web").refused("selector", "--all"),
    typing("-l app=web").refused("at least one resource", "need a type"),
    typing("cm -l 'app in web'").refused("parse", "parse|selector"),
    typing("cm cm/a").refused("no need to specify", "names no object"),
    typing("cm,secret/a").refused("single resource", "names no object"),
    typing("cm/a/b").refused("more than one slash", "names no object"),
    typing("cm ..").refused("may not be", "cannot be the name"),
    typing("cm 'a?x=1'").refused("not found", "not found"),
    // The other commands that take objects
    other_command("why -l", "kubectl-gc why -o json").typed("cm -l tier=front"),
    other_command("why -f", "kubectl-gc why -o json").typed("-f a.yaml"),
    other_command("tree -l", "kubectl-gc tree -o json").typed("cm -l tier=front"),
    other_command("tree -f", "kubectl-gc tree -o json").typed("-f a.yaml"),
    other_command("adopt -f", "kubectl-gc adopt --owner deploy/web --dry-run -o json").typed("-f a.yaml"),
    row("release -l")
        .commands("kubectl get -o name", "kubectl-gc release --finalizer example.com/hold --dry-run")
        .typed("secrets -l state=held -n attic")
        .outcomes(Exits(0, "secret/held"), Exits(0, "secret/held")),
    row("wait -l")
        .commands("kubectl wait --for=delete --timeout=0", "kubectl-gc wait --timeout=0")
        .typed("secrets -l state=held -n attic")
        .outcomes(Exits(1, "held"), Exits(1, "held")),
];

/// Both programs must print the ConfigMap `a` as JSON.
const fn other_command(name: &'static str, plugin: &'static str) -> Row {
    let names_it = Exits(0, r#""name": "a""#);
    row(name)
        .setup("manifest a > a.yaml")
        .commands("kubectl get -o json", plugin)
        .outcomes(names_it, names_it)
}

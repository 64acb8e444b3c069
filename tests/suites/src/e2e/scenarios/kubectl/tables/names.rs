//! The names of resource types. `objects.rs` defines the custom resources.

use crate::e2e::scenarios::kubectl::row::Outcome::Selects;
use crate::e2e::scenarios::kubectl::row::{Row, row, typing};

const DEPLOYMENT: &str = "shop/deployment.apps/web";
const CATTLE_APP: &str = "shop/app.catalog.cattle.io/a";
const ARGO_APPLICATION: &str = "shop/application.argoproj.io/a";
const CERTIFICATE: &str = "shop/certificate.cert-manager.io/a";
const UNKNOWN: &str = "doesn't have a resource type";

pub const ROWS: &[Row] = &[
    row("a singular name wins over a short name").typed("app/a").selects(CATTLE_APP),
    row("a plural name wins over a short name").typed("apps/a").selects(CATTLE_APP),
    typing("App/a").selects(CATTLE_APP),
    typing("application/a").selects(ARGO_APPLICATION),
    row("a short name with its group").typed("app.argoproj.io/a").selects(ARGO_APPLICATION),
    row("a short name with the start of its group").typed("app.argo/a").selects(ARGO_APPLICATION),
    row("a real name with the start of its group").typed("applications.argo/a").selects(ARGO_APPLICATION),
    typing("applications.v1alpha1.argoproj.io/a").selects(ARGO_APPLICATION),
    row("a built-in short name wins over a custom one")
        .typed("sts/a")
        .refused("statefulsets.apps", "statefulsets.apps")
        .by("alice"),
    row("the core group wins over a custom one").typed("service/web").selects("shop/service/web"),
    row("no search in the next group").typed("service/a").refused("not found", "not found"),
    typing("ksvc/a").selects("shop/service.serving.knative.dev/a"),
    row("one name in two groups").typed("certificate/a").selects(CERTIFICATE),
    row("one short name in two groups").typed("cert/a").selects("shop/order.acme.cert-manager.io/a"),
    typing("kcert/a").selects("shop/certificate.networking.internal.knative.dev/a"),
    row("a kind that the preferred version lacks")
        .typed("certificatemap/a")
        .selects("shop/certificatemap.cert-manager.io/a"),
    typing("ConfigMap a"),
    typing("CONFIGMAPS/a"),
    typing("configmaps.v1./a"),
    typing("configmap./a"),
    typing("deploy.apps/web").selects(DEPLOYMENT),
    typing("deploy.v1.apps/web").selects(DEPLOYMENT),
    typing("Deployment.v1.apps/web").selects(DEPLOYMENT),
    typing("clusterrole.rbac/shop:reader").selects("/clusterrole.rbac.authorization.k8s.io/shop:reader"),
    typing("deployments.v2.apps/web").refused(UNKNOWN, UNKNOWN),
    typing("deployments.batch/web").refused(UNKNOWN, UNKNOWN),
    typing("nothing/a").refused(UNKNOWN, UNKNOWN),
    typing("CM/a")
        .refused(UNKNOWN, UNKNOWN)
        .but(Selects("shop/configmap/a"), "the plugin has always accepted short names in upper case"),
];

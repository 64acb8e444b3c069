//! The names of types mean what they mean in kubectl.

use expect_test::expect;

use crate::world::check;

#[test]
fn x2_real_names_win_over_short_names() {
    check(&expect![[r#"
        define Application applications.argoproj.io short=app short=apps
        define App apps.catalog.cattle.io
        applications/a @shop
        App/a @shop
        $ preview delete app/a -o name
        > app.catalog.cattle.io/a
        > exit status 0
        $ preview delete apps a -o name
        > app.catalog.cattle.io/a
        > exit status 0
        $ preview delete app.argoproj.io/a -o name
        > application.argoproj.io/a
        > exit status 0
        $ preview delete application/a -o name
        > application.argoproj.io/a
        > exit status 0
    "#]]);
}

#[test]
fn x2_ambiguous_names_follow_the_group_priority() {
    check(&expect![[r#"
        define Gadget gadgets.a.example.com short=gw
        define Gateway gateways.b.example.com short=gw
        define Service services.serving.knative.dev
        gadgets/a @shop
        gateways/a @shop
        svc/a @shop
        $ preview delete gw/a -o name
        > gadget.a.example.com/a
        > Warning: short name "gw" could also match lower priority resource gateways.b.example.com
        > exit status 0
        $ preview delete gw.b/a -o name
        > gateway.b.example.com/a
        > exit status 0
        $ preview delete service/a -o name
        > service/a
        > exit status 0
        $ preview delete service.serving/a -o name
        > Error from server (NotFound): services.serving.knative.dev "a" not found
        > exit status 1
    "#]]);
}

#[test]
fn x2_types_with_groups_and_versions() {
    check(&expect![[r#"
        deploy/web @shop
        cm/web @shop
        $ preview delete deploy.app/web -o name
        > deployment.apps/web
        > exit status 0
        $ preview delete deployments.ap/web -o name
        > deployment.apps/web
        > exit status 0
        $ preview delete Deployment.v1.apps/web -o name
        > deployment.apps/web
        > exit status 0
        $ preview delete deploy.v9.apps/web -o name
        > deployment.apps/web
        > exit status 0
        $ preview delete configmaps.v1./web -o name
        > configmap/web
        > exit status 0
        $ preview delete CM/web -o name
        > configmap/web
        > exit status 0
        $ preview delete deployments.v9.apps/web -o name
        > error: the server doesn't have a resource type "deployments.v9.apps"; did you mean deployments.apps?
        > exit status 1
        $ preview delete deployments.v1.app/web -o name
        > error: the server doesn't have a resource type "deployments.v1.app"; did you mean deployments.apps?
        > exit status 1
    "#]]);
}

#[test]
fn x2_categories_stand_for_their_types() {
    check(&expect![[r#"
        define Widget widgets.example.com category=all category=toys
        widgets/w @shop
        deploy/web @shop
        cm/settings @shop
        $ preview delete all --all -o name
        > deployment.apps/web
        > widget.example.com/w
        > exit status 0
        $ preview delete toys,cm --all -o name
        > configmap/settings
        > widget.example.com/w
        > exit status 0
        $ preview delete toys w -o name
        > widget.example.com/w
        > exit status 0
        $ preview delete all web
        > error: "all" stands for several types; use -l or --all instead of a name
        > exit status 1
    "#]]);
}

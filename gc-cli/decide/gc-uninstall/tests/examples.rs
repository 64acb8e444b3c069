//! Plans for typical installations.

use expect_test::{Expect, expect};
use gc_api::Propagation;
use gc_graph::Uid;
use gc_uninstall::Approval;

use crate::world::World;

const OPERATOR: &str = "
    Namespace system
    CustomResourceDefinition widgets.example.com
    ServiceAccount account @system
    ClusterRoleBinding binding
    Secret settings @system
    Deployment operator @system
    Pod operator-1 @system ^operator
    Service service @system
    ValidatingWebhookConfiguration hook
    controller f operator account binding settings
    webhook service operator
";
const BUNDLE: &str = "system widgets.example.com account binding settings operator service hook";

fn names<'a>(objects: impl IntoIterator<Item = &'a Uid>) -> String {
    objects.into_iter().map(Uid::to_string).collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn check_with(objects: &str, targets: &str, policy: Propagation, expected: &Expect) {
    let plan =
        World::parse(&format!("{OPERATOR}{objects}")).plan(&Vec::from_iter(targets.split(' ')), policy);
    let mut text = String::new();
    for stage in &plan.stages {
        let deletes = names(stage.deletes().map(|it| &it.uid));
        text += &format!("{:?}: delete [{deletes}], await [{}]\n", stage.kind, names(&stage.awaited));
    }
    for it in &plan.stranded {
        let how = if it.is_circular { "circular" } else { "stranded" };
        text += &format!("{how}: [{}] without [{}]\n", names(&it.objects), names(&it.lost));
    }
    expected.assert_eq(&text);
}

#[track_caller]
fn check(objects: &str, targets: &str, expected: &Expect) {
    check_with(objects, targets, Propagation::Background, expected);
}

#[test]
fn objects_of_a_definition_go_first() {
    check(
        "Widget a @shop !f\nWidget b @system !f\nWidget plain @shop",
        BUNDLE,
        &expect![[r#"
            Clients: delete [a b], await [a b]
            Registrations: delete [hook], await [hook]
            Rest: delete [operator service settings widgets.example.com system account binding], await [account binding operator service settings system widgets.example.com]
        "#]],
    );
}

#[test]
fn controller_outlives_objects_in_its_namespace() {
    check(
        "Widget a @system !f",
        "system hook",
        &expect![[r#"
        Clients: delete [a], await [a]
        Registrations: delete [hook], await [hook]
        Rest: delete [system], await [system]
    "#]],
    );
}

#[test]
fn owner_is_deleted_and_its_dependent_awaited() {
    let objects = "Widget parent @system\nWidget child @system ^parent !f";
    check(
        objects,
        "system hook",
        &expect![[r#"
        Clients: delete [parent], await [child parent]
        Registrations: delete [hook], await [hook]
        Rest: delete [system], await [system]
    "#]],
    );
}

#[test]
fn owner_of_the_controller_is_deleted_last() {
    let objects = "
        Gadget release
        Deployment second @shop ^release
        Widget a @shop ^release !g
        controller g second";
    check(
        objects,
        "release",
        &expect![[r#"
        Clients: delete [a], await [a]
        Rest: delete [release], await [release]
    "#]],
    );
}

#[test]
fn operator_of_an_operator_goes_after_it() {
    let objects = "
        Gadget installation !f
        Deployment second @shop ^installation
        Widget a @shop !g
        controller g second";
    check(
        objects,
        "operator hook installation a",
        &expect![[r#"
        Clients: delete [a], await [a]
        Clients: delete [installation], await [installation]
        Registrations: delete [hook], await [hook]
        Rest: delete [operator], await [operator]
    "#]],
    );
}

#[test]
fn unknown_controller_outlives_its_own_dependents() {
    check(
        "Deployment unknown @shop\nWidget a @shop ^unknown !g",
        "unknown",
        &expect![[r#"
        Clients: delete [a], await [a]
        Rest: delete [unknown], await [unknown]
    "#]],
    );
}

#[test]
fn claim_goes_together_with_its_pods() {
    let objects = "
        PersistentVolumeClaim data @shop !f
        Deployment web @shop
        Pod web-1 @shop ^web +data";
    check(
        objects,
        "operator hook data web",
        &expect![[r#"
        Clients: delete [web data], await [data web]
        Registrations: delete [hook], await [hook]
        Rest: delete [operator], await [operator]
    "#]],
    );
}

#[test]
fn objects_outside_the_selection_are_stranded() {
    check(
        "Widget a @shop !f",
        "binding service",
        &expect![[r#"
        Rest: delete [service binding], await [binding service]
        stranded: [a] without [binding]
        stranded: [hook] without [service]
    "#]],
    );
}

#[test]
fn second_run_waits_for_what_is_leaving() {
    let objects = "
        Widget terminating @shop !f terminating
        Widget garbage @shop ^gone
        Widget below-garbage @shop ^garbage !f";
    check(
        objects,
        "gone operator hook",
        &expect![[r#"
        Clients: delete [], await [below-garbage terminating]
        Registrations: delete [hook], await [hook]
        Rest: delete [operator], await [operator]
    "#]],
    );
}

#[test]
fn orphaned_dependents_are_stranded() {
    let objects = "Widget parent @shop !f terminating\nWidget child @shop ^parent !f";
    check_with(
        objects,
        "parent binding",
        Propagation::Orphan,
        &expect![[r#"
        Clients: delete [parent], await [parent]
        Rest: delete [binding], await [binding]
        stranded: [child] without [binding]
    "#]],
    );
}

#[test]
fn namespace_that_needs_its_contents_is_circular() {
    check(
        "Namespace own !g\nDeployment second @own\ncontroller g second",
        "own",
        &expect![[r#"
        Clients: delete [own], await [own]
        circular: [own] without [second]
    "#]],
    );
}

#[test]
fn object_may_own_its_controller_in_background() {
    let objects = "Gadget root !g\nDeployment second @shop ^root\ncontroller g second";
    check(
        objects,
        "root",
        &expect![[r#"
        Clients: delete [root], await [root]
    "#]],
    );
    check_with(
        objects,
        "root",
        Propagation::Foreground,
        &expect![[r#"
        Clients: delete [root], await [root]
        circular: [root] without [second]
    "#]],
    );
}

#[test]
fn only_replaced_dependents_may_appear_later() {
    let mut world = World::parse(&format!("{OPERATOR}Secret kept @shop"));
    let targets = Vec::from_iter(BUNDLE.split(' '));
    let approval = Approval::new(&world.inventory(), &world.plan(&targets, Propagation::Background));
    world.objects.retain(|it| it.name != "kept");
    for line in [
        "Pod operator-2 @system ^operator",
        "Secret in-namespace @system",
        "Widget of-definition @shop",
        "Widget needs-a-request @system ^operator !f",
        "PersistentVolumeClaim with-data @system ^operator",
        "Secret kept @shop ^binding",
        "Secret unrelated @shop",
    ] {
        world.add(line);
    }
    let mut unapproved =
        approval.unapproved(&world.inventory(), &world.plan(&targets, Propagation::Background));
    unapproved.sort_by_key(Uid::to_string);
    assert_eq!(names(&unapproved), "in-namespace kept needs-a-request of-definition with-data");
}

#[test]
fn pruned_client_is_awaited_but_gets_no_request() {
    check(
        "Gadget apps !flux\nWidget db @shop !f\nprunes apps db",
        "apps operator",
        &expect![[r#"
        Clients: delete [apps], await [apps db]
        Rest: delete [operator], await [operator]
        stranded: [hook] without [operator]
    "#]],
    );
}

#[test]
fn holder_that_prunes_its_controller_is_circular() {
    check(
        "Gadget self !f\nprunes self operator",
        "self",
        &expect![[r#"
        Clients: delete [self], await [self]
        stranded: [hook] without [operator]
        circular: [self] without [operator]
    "#]],
    );
}

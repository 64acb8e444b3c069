//! The reasons against a plan, the order around Helm, and the registrations that return.

use gc_api::Propagation::Background;
use gc_assess::{Assessment, Effect, Options};
use gc_graph::{Graph, Uid};
use gc_uninstall::registrations::{Shown, Verdict};
use gc_uninstall::{Approval, checks, hooks};
use serde_json::json;

use crate::world::{World, uids};

const OPERATOR: &str = "
    CustomResourceDefinition widgets.example.com
    Deployment operator @system
    Pod pod @system ^operator
    ValidatingWebhookConfiguration hook
    Widget db @shop !clean
    PersistentVolumeClaim data @shop ^db
    Secret password @shop !clean
    Pod user @shop +data
    controller clean operator
    webhook operator";

#[test]
fn checks_name_the_objects_that_speak_against_a_plan() {
    let world = World::parse(OPERATOR);
    let plan = world.plan(&["operator", "data"], Background);
    assert_eq!(checks::lost_although_kept(&plan, &uids::<Vec<_>>("db pod")), [Uid::new("pod")]);
    assert_eq!(checks::stranded(&plan, |uid| *uid == Uid::new("hook")), uids::<Vec<_>>("db password user"));
    assert_eq!(checks::includable(&world.inventory(), &plan), uids("db hook"));
    assert_eq!(checks::listed_although_gone(&plan, &uids("db operator")), [Uid::new("operator")]);
}

#[test]
fn data_goes_before_helm_only_in_an_early_stage() {
    let world = World::parse(OPERATOR);
    let mut plan = world.plan(&["operator", "db"], Background);
    let early =
        |plan: &_| hooks::data_before_helm(&world.inventory(), &World::kinds(), plan, &Assessment::default());
    assert_eq!(early(&plan), [Uid::new("data")]);
    hooks::put_helm_first(&mut plan);
    assert_eq!((early(&plan), &plan.stages[0].awaited), (Vec::new(), &uids("db operator")));
}

#[test]
fn only_a_useless_namesake_is_deleted_again() {
    let world = World::parse(&format!("{OPERATOR}\nValidatingWebhookConfiguration accepted"));
    let shown = Shown::new(&world.inventory(), &world.plan(&["operator", "hook"], Background));
    assert!(!shown.is_empty() && Shown::default().is_empty());
    for (name, uid, services, verdict) in [
        ("hook", "new", "dead", Verdict::DeleteAgain),
        ("hook", "new", "dead alive", Verdict::Report),
        ("hook", "new", "alive", Verdict::Leave),
        ("hook", "new", "", Verdict::Leave),
        ("hook", "hook", "dead", Verdict::Report),
        ("other", "new", "dead", Verdict::Report),
        ("accepted", "accepted", "dead", Verdict::Leave),
    ] {
        let webhooks = services
            .split_whitespace()
            .map(|name| json!({"clientConfig": {"service": {"namespace": "system", "name": name}}}));
        let object = json!({"kind": "ValidatingWebhookConfiguration", "metadata": {"name": name, "uid": uid}, "webhooks": Vec::from_iter(webhooks)});
        assert_eq!(shown.judge(&object, |service| service.1 == "dead"), verdict, "{object}");
    }
    let api = json!({"kind": "APIService", "spec": {"service": {"namespace": "system", "name": "api"}}});
    assert_eq!(
        [true, false].map(|is_dead| shown.judge(&api, |_| is_dead)),
        [Verdict::Report, Verdict::Leave]
    );
}

/// A deletion of all objects.
struct Everything<'a>(&'a Graph);

impl gc_assess::Cluster for Everything<'_> {
    fn graph(&self) -> &Graph {
        self.0
    }

    fn finalizers(&self, _: &Uid) -> &[String] {
        &[]
    }

    fn cascade(&self, _: &[Effect]) -> Vec<Uid> {
        self.0.nodes().map(|node| node.uid()).collect()
    }
}

#[test]
fn new_loss_is_neither_shown_nor_saved() {
    let inventory = World::parse("Secret saved @shop\nSecret shown @shop\nSecret new @shop").inventory();
    let mut losses =
        gc_assess::assess(&Everything(inventory.graph()), &[].into(), &Options::default()).unwrap().losses;
    losses.iter_mut().for_each(|loss| loss.is_in_object = loss.object == Uid::new("saved"));
    let new = checks::new_losses(&losses, &uids("shown"));
    assert_eq!(Vec::from_iter(new.iter().map(|loss| loss.object.to_string())), ["new"]);
}

#[test]
fn new_dependent_of_an_unseen_owner_is_not_approved() {
    let mut world = World::parse("Namespace shop");
    let approval = Approval::new(&world.inventory(), &world.plan(&["shop"], Background));
    world.add("Pod new @shop ^unseen");
    assert_eq!(
        approval.unapproved(&world.inventory(), &world.plan(&["shop"], Background)),
        [Uid::new("new")]
    );
}

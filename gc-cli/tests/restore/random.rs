//! Deletes and restores random worlds, with interruptions, a garbage collector that runs at random moments, and an
//! operator that races with the restore.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};

use super::{Lab, collect, collect_once, objects, references};

const KINDS: [&str; 11] =
    ["cm", "cm", "secret", "svc", "widget", "widget", "deploy", "rs", "pod", "sts", "clusterrole"];

#[derive(Clone, Debug)]
struct Case {
    /// For each object its kind, the objects that own it, and whether the command names it.
    objects: Vec<(&'static str, Vec<usize>, bool)>,
    /// Objects that have a template, each with the owner that the template names.
    templates: Vec<(usize, usize)>,
    has_operator: bool,
    deletes_namespace: bool,
    deletes_definition: bool,
    /// After how many DELETE requests the first run ends.
    delete_ends: Option<u32>,
    /// After how many POST and PATCH requests the first run ends.
    restore_ends: Option<(u32, u32)>,
    /// Whether the server carries out the requests whose answers are lost.
    is_carried_out: bool,
    /// The rounds of the garbage collector after each of the first three runs.
    rounds: [u8; 3],
}

fn cases() -> impl Strategy<Value = Case> {
    let object = (
        prop::sample::select(KINDS.to_vec()),
        prop::collection::vec(0..100_usize, 0..3),
        prop::bool::weighted(0.4),
    );
    let containers = (prop::bool::weighted(0.25), prop::bool::weighted(0.25));
    let ends = (prop::option::of(0..4_u32), prop::option::of((0..8_u32, 0..4_u32)), any::<bool>());
    let templates = prop::collection::vec((0..100_usize, 0..100_usize), 0..5);
    (
        (prop::collection::vec(object, 2..14), templates, any::<bool>()),
        containers,
        ends,
        [0..3_u8, 0..4_u8, 0..4_u8],
    )
        .prop_map(
            |(
                (objects, templates, has_operator),
                (deletes_namespace, deletes_definition),
                (delete_ends, restore_ends, is_carried_out),
                rounds,
            )| Case {
                objects,
                templates,
                has_operator,
                deletes_namespace,
                deletes_definition,
                delete_ends,
                restore_ends,
                is_carried_out,
                rounds,
            },
        )
}

/// Creates the objects. Any object can own any other, also in cycles. The first owner is the controller.
fn build(case: &Case) -> Lab {
    let lines = case.objects.iter().enumerate().map(|(index, (kind, ..))| {
        format!("{kind}/o{index}{}\n", if *kind == "clusterrole" { "" } else { " @shop" })
    });
    let lab = Lab::new(&format!("ns/shop\ndefine Widget widgets.example.com\n{}", lines.collect::<String>()));
    lab.front.with(|server| {
        let all = objects(server);
        let find = |index: usize| all.iter().find(|(path, _)| path.ends_with(&format!("/o{index}"))).unwrap();
        for (index, (kind, owners, _)) in case.objects.iter().enumerate() {
            let owners: BTreeSet<usize> = owners.iter().map(|it| it % case.objects.len()).collect();
            let owners = owners
                .into_iter()
                .filter(|it| *kind != "clusterrole" || case.objects[*it].0 == "clusterrole");
            let references: Vec<_> =
                owners.enumerate().map(|(position, it)| reference_to(&find(it).1, position == 0)).collect();
            let mut patch =
                json!({"metadata": {"labels": {"number": index.to_string()}, "ownerReferences": references}});
            let template = case.templates.iter().find(|it| it.0 % case.objects.len() == index);
            if let Some((_, owner)) = template.filter(|_| ["widget", "deploy", "rs", "sts"].contains(kind)) {
                let reference = reference_to(&find(owner % case.objects.len()).1, false);
                patch["spec"] =
                    json!({"replicas": 1, "template": {"metadata": {"ownerReferences": [reference]}}});
            }
            let patch = Request::merge_patch(&find(index).0, &patch);
            assert_eq!(server.handle(Timestamp::now(), &patch).code, 200);
        }
    });
    lab
}

fn reference_to(owner: &Value, is_controller: bool) -> Value {
    let (name, uid) = (&owner["metadata"]["name"], &owner["metadata"]["uid"]);
    json!({"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": name, "uid": uid, "controller": is_controller})
}

/// Makes the missing objects that a restored Widget controlled in `before`, with other labels.
fn operate(server: &mut ApiServer, before: &[(String, Arc<Value>)]) {
    for widget in server.objects("widgets.example.com") {
        for (path, object) in before {
            let is_own = |it: &Value| {
                it["controller"] == true
                    && it["name"] == widget["metadata"]["name"]
                    && it["uid"] != widget["metadata"]["uid"]
            };
            if references(object).iter().any(is_own) && object["kind"] != "Widget" {
                let (collection, name) = path.rsplit_once('/').unwrap();
                let metadata = json!({"name": name, "labels": {"number": "new"}, "ownerReferences": [reference_to(&widget, true)]});
                let new =
                    json!({"apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": metadata});
                server.handle(Timestamp::now(), &Request::post(collection, &new).from_agent("world"));
            }
        }
    }
}

/// Runs `restore` while the operator runs, if the case has one.
fn beside_operator(
    lab: &Lab,
    case: &Case,
    before: &[(String, Arc<Value>)],
    restore: impl Fn() -> String,
) -> String {
    let is_over = AtomicBool::new(!case.has_operator);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                lab.front.with(|server| operate(server, before));
                thread::sleep(Duration::from_micros(100));
            }
        });
        let output = restore();
        is_over.store(true, Ordering::Relaxed);
        output
    })
}

/// Each object without what the server assigns, and with its owners by path.
fn state(server: &mut ApiServer) -> BTreeMap<String, Value> {
    let all = objects(server);
    let paths: BTreeMap<_, _> = all.iter().map(|(path, it)| (it["metadata"]["uid"].as_str(), path)).collect();
    let describe = |object: &Value| {
        let owner = |it: &Value| format!("{:?} {}", paths.get(&it["uid"].as_str()), it["controller"]);
        let (metadata, mut spec) = (&object["metadata"], object["spec"].clone());
        let template = spec.as_object_mut().and_then(|it| it.remove("template")).unwrap_or_default();
        json!({
            "template": references(&template).iter().map(owner).collect::<Vec<_>>(),
            "owners": references(object).iter().map(owner).collect::<BTreeSet<_>>(),
            "annotations": metadata["annotations"].as_object().map_or(0, |it| it.len()),
            "labels": metadata["labels"], "deleted": metadata["deletionTimestamp"], "spec": spec,
        })
    };
    all.iter().map(|(path, object)| (path.clone(), describe(object))).collect()
}

/// Runs a command whose connection breaks after a number of requests with each method, as if it was killed.
fn interrupted(lab: &Lab, args: &str, limits: &[(Method, u32)], is_carried_out: bool) -> String {
    lab.front.with(|server| {
        for (method, limit) in limits {
            let rule = |effect| FaultRule::new("", effect).for_method(*method);
            server.faults.push(rule(Effect::Delay(Duration::ZERO)).times(*limit));
            server.faults.push(rule(Effect::CutAfter).times(is_carried_out.into()));
            server.faults.push(rule(Effect::CutBefore));
        }
    });
    let output = lab.run(&format!("{args} --timeout 1ms"));
    lab.front.with(|server| server.faults.clear());
    output
}

fn delete_and_restore(case: &Case) {
    let lab = build(case);
    let (before, originals) = (lab.front.with(state), lab.front.with(objects));
    let collect_rounds = |rounds| (0..rounds).for_each(|_| drop(lab.front.with(collect_once)));
    let named = case.objects.iter().enumerate().filter(|(index, it)| *index == 0 || it.2);
    let mut named: Vec<String> = named.map(|(index, it)| format!("{}/o{index}", it.0)).collect();
    named.extend(case.deletes_namespace.then(|| "ns/shop".into()));
    named.extend(case.deletes_definition.then(|| "crd/widgets.example.com".into()));
    let delete = |named: &[String]| {
        format!("delete {} --yes --ignore-not-found --save DIR/saved.yaml", named.join(" "))
    };
    let mut log = String::new();
    if let Some(deletes) = case.delete_ends {
        log += &interrupted(&lab, &delete(&named), &[(Method::Delete, deletes)], case.is_carried_out);
        collect_rounds(case.rounds[0]);
    }
    // As with kubectl, a type that is no longer defined cannot be named.
    let is_defined = lab.front.with(state).keys().any(|it| it.ends_with("/widgets.example.com"));
    named.retain(|it| is_defined || !it.starts_with("widget/"));
    log += &lab.run(&format!("{} --timeout 10s", delete(&named)));
    assert!(log.ends_with("exit status 0\n") && lab.front.with(state) != before, "{log}");
    collect_rounds(case.rounds[1]);

    let restore = "restore -f DIR --yes --include-controlled";
    if let Some((posts, patches)) = case.restore_ends {
        let limits = [(Method::Post, posts), (Method::Patch, patches)];
        log += &interrupted(&lab, restore, &limits, case.is_carried_out);
        if case.has_operator {
            lab.front.with(|server| operate(server, &originals));
        }
        collect_rounds(case.rounds[2]);
    }
    let output =
        beside_operator(&lab, case, &originals, || lab.run(&format!("{restore} --timeout 10s -o json")));
    log += &output;
    let warnings = warnings(&output);
    let status = if output.contains(r#""warning": true"#) { 2 } else { 0 };
    assert!(log.ends_with(&format!("exit status {status}\n")), "{log}");
    lab.front.with(collect);
    let after = lab.front.with(state);
    assert!(after.keys().eq(before.keys()), "{after:#?} {log}");
    for (path, old) in &before {
        let (new, name) = (&after[path], path.rsplit('/').next().unwrap());
        let Some(is_warned) = warnings.get(name) else {
            // A restore does not see the template of an object that was not saved.
            assert!(
                ["owners", "labels", "spec", "deleted"].iter().all(|it| new[it] == old[it]),
                "{path}\n{log}"
            );
            continue;
        };
        assert_eq!(new != old, *is_warned, "{path} was {old} and is {new}\n{log}");
        let is_of_operator = new["labels"]["number"] == "new";
        assert!(new == old || is_of_operator || new["template"] != old["template"], "{path} is {new}\n{log}");
        let is_unique = path.contains("/secrets/") || path.contains("/services/");
        assert!(!(is_of_operator && is_unique && case.restore_ends.is_none()), "{path} is replaced\n{log}");
    }
    assert!(lab.run(restore).contains("Nothing to do.\n"), "{log}");
}

/// The name of each object in the JSON that `output` begins with, and whether it has a warning or is said to differ.
fn warnings(output: &str) -> BTreeMap<String, bool> {
    let result: Value = serde_json::Deserializer::from_str(output).into_iter().next().unwrap().unwrap();
    let entries = ["objects", "existing"].into_iter().flat_map(|list| result[list].as_array().unwrap());
    let is_warned = |entry: &Value| {
        entry["remarks"]
            .as_array()
            .unwrap()
            .iter()
            .any(|it| it["warning"] == true || it["reason"] == "Differs")
    };
    entries.map(|it| (it["name"].as_str().unwrap().to_owned(), is_warned(it))).collect()
}

/// `PROPTEST_CASES=2000` runs more worlds.
#[test]
fn delete_then_restore_gives_the_same_world_or_names_each_difference() {
    let cases_wanted = std::env::var("PROPTEST_CASES").map_or(50, |it| it.parse().unwrap());
    let config =
        Config { cases: cases_wanted, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&cases(), |case| {
        delete_and_restore(&case);
        Ok(())
    });
    assert!(result.is_ok(), "{result:?}");
}

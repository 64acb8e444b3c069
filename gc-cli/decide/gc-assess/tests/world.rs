//! A cluster of whole objects in memory. The name of an object is also its UID.

use std::collections::BTreeSet;

use gc_assess::{Answer, Assessment, Cluster, Effect, Facts, Options, Question, assess};
use gc_graph::{Graph, Observation, OwnerReferenceRef, SourceId, Uid, group_of};
use serde_json::{Value, json};

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// `id` is `API-VERSION KIND NAME` or `API-VERSION KIND NAMESPACE/NAME`. The fields of `metadata` in `rest` are merged.
pub fn object(id: &str, mut rest: Value) -> Value {
    let [api_version, kind, place] = id.split(' ').collect::<Vec<_>>()[..] else { panic!("{id}") };
    let (namespace, name) = place.split_once('/').unwrap_or(("", place));
    (rest["apiVersion"], rest["kind"]) = (api_version.into(), kind.into());
    for (key, value) in [("namespace", namespace), ("name", name), ("uid", name)] {
        rest["metadata"][key] = value.into();
    }
    rest
}

/// `object` with a field set. Missing objects on the path are created.
pub fn with(mut object: Value, path: &[&str], value: impl Into<Value>) -> Value {
    *path.iter().fold(&mut object, |field, key| &mut field[key]) = value.into();
    object
}

pub fn owned_by(object: Value, owner: &Value) -> Value {
    let name = &owner["metadata"]["name"];
    let reference =
        json!({"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": name, "uid": name});
    with(object, &["metadata", "ownerReferences"], json!([reference]))
}

#[derive(Default)]
pub struct World {
    pub objects: Vec<Value>,
    /// The manifests of the only Helm release.
    pub release: Vec<Value>,
    /// The kind that the user may not read.
    pub forbidden: &'static str,
    pub keeps_volumes: bool,
}

struct Deletion<'a> {
    world: &'a World,
    graph: Graph,
    finalizers: Vec<(Uid, Vec<String>)>,
    targets: Vec<Uid>,
}

impl World {
    pub fn of(objects: impl IntoIterator<Item = Value>) -> World {
        World { objects: objects.into_iter().collect(), ..World::default() }
    }

    pub fn assess(&self, targets: &str) -> Assessment {
        let (deletion, mut facts, mut options) = (self.deletion(targets), Facts::new(), Options::default());
        options.selected = deletion.targets.iter().cloned().collect();
        options.keeps_volumes = self.keeps_volumes;
        loop {
            match assess(&deletion, &facts, &options) {
                Ok(assessment) => return assessment,
                Err(questions) => {
                    facts.extend(questions.into_iter().map(|asked| (asked.clone(), self.answer(&asked))));
                }
            }
        }
    }

    /// The names of the deleted objects, sorted.
    pub fn deleted(&self, targets: &str) -> String {
        let names: BTreeSet<String> = self.assess(targets).deleted.iter().map(Uid::to_string).collect();
        Vec::from_iter(names).join(" ")
    }

    /// Each loss as `OBJECT:CLASS`, followed by its claims, by `?` if it is in doubt and by `!` if it needs consent.
    pub fn losses(&self, targets: &str) -> String {
        let describe = |loss: &gc_assess::Loss| {
            let claims: String = loss.claims.iter().map(|claim| format!(":{}", claim.name)).collect();
            let marks = [(loss.doubt.is_some(), '?'), (loss.needs_consent(true), '!')];
            let marks: String =
                marks.into_iter().filter_map(|(applies, mark)| applies.then_some(mark)).collect();
            format!("{}:{:?}{claims}{marks}", loss.object, loss.class)
        };
        Vec::from_iter(self.assess(targets).losses.iter().map(describe).collect::<BTreeSet<_>>()).join(" ")
    }

    fn deletion(&self, targets: &str) -> Deletion<'_> {
        let (mut graph, mut finalizers) = (Graph::new(), Vec::new());
        for object in &self.objects {
            let metadata = &object["metadata"];
            let owners =
                metadata["ownerReferences"].as_array().into_iter().flatten().map(|owner| OwnerReferenceRef {
                    api_version: text(&owner["apiVersion"]),
                    kind: text(&owner["kind"]),
                    name: text(&owner["name"]),
                    uid: text(&owner["uid"]),
                    controller: None,
                    block_owner_deletion: None,
                });
            let seen = Observation {
                resource_version: "1",
                owner_references: &owners.collect::<Vec<_>>(),
                ..Observation::new(
                    SourceId(0),
                    text(&object["apiVersion"]),
                    text(&object["kind"]),
                    text(&metadata["namespace"]),
                    text(&metadata["name"]),
                    text(&metadata["uid"]),
                )
            };
            graph.observe(&seen, &mut Vec::new());
            finalizers.push((
                Uid::new(seen.uid),
                serde_json::from_value(metadata["finalizers"].clone()).unwrap_or_default(),
            ));
        }
        Deletion { world: self, graph, finalizers, targets: targets.split(' ').map(Uid::new).collect() }
    }

    fn answer(&self, question: &Question) -> Answer {
        let is_asked = |object: &&Value| {
            let (metadata, kind, group) =
                (&object["metadata"], &object["kind"], group_of(text(&object["apiVersion"])));
            match question {
                Question::Object(uid) => Uid::new(text(&metadata["uid"])) == *uid,
                Question::Named(named) => {
                    (*kind == named.kind && group == named.group && metadata["name"] == named.name)
                        && ["", &named.namespace].contains(&text(&metadata["namespace"]))
                }
                Question::Volumes => kind == "PersistentVolume",
                Question::Kind(asked, _) => kind == asked,
                Question::PodsOnNode(node) => object["spec"]["nodeName"] == **node,
                Question::Release { .. } | Question::Family(_) => false,
            }
        };
        let mut found: Vec<Value> = self.objects.iter().filter(is_asked).cloned().collect();
        if matches!(question, Question::Release { namespace, name } if namespace == "records" && name == "shop-web")
        {
            found.clone_from(&self.release);
        }
        if found.iter().any(|object| object["kind"] == self.forbidden) {
            Err("forbidden".into())
        } else {
            Ok(found)
        }
    }
}

impl Cluster for Deletion<'_> {
    fn graph(&self) -> &Graph {
        &self.graph
    }

    fn finalizers(&self, uid: &Uid) -> &[String] {
        self.finalizers.iter().find(|(of, _)| of == uid).map_or(&[], |(_, finalizers)| finalizers)
    }

    fn cascade(&self, effects: &[Effect]) -> Vec<Uid> {
        let mut deleted = self.targets.clone();
        loop {
            let goes = |object: &&Value| {
                let (metadata, is_gone) =
                    (&object["metadata"], |name: &Value| deleted.contains(&Uid::new(text(name))));
                let is_caused = |effect: &Effect| {
                    effect.object == Uid::new(text(&metadata["uid"])) && deleted.contains(&effect.cause)
                };
                !is_gone(&metadata["uid"])
                    && (is_gone(&metadata["namespace"])
                        || is_gone(&metadata["ownerReferences"][0]["uid"])
                        || effects.iter().any(is_caused))
            };
            let Some(next) = self.world.objects.iter().find(goes) else { return deleted };
            deleted.push(Uid::new(text(&next["metadata"]["uid"])));
        }
    }
}

//! Sends the requests of [`gc_edit::wake`], which makes a StatefulSet create its pods after their claims were kept.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gc_api::stateful_set::{WAKE_ANNOTATION, deletes_scaled_claims};
use gc_api::{ObjectExt, Reference, Target};
use gc_client::{Error, OwnerReference};
use gc_edit::wake;
use gc_print::Command;
use gc_threads::Instant;
use serde_json::Value;

use crate::args::Format;
use crate::cluster::{Cluster, ClusterView};
use crate::driver::Sender;
use crate::output::report::Report;
use crate::output::style::Style;

/// How often a patch is tried if the controller keeps changing the status.
const TRIES_MAX: usize = 5;
/// How long to wait for pods after each of the two patches.
const WAIT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The StatefulSets that may wait for claims which a command changes, by namespace and name.
#[derive(Default)]
pub(crate) struct Wakeups(BTreeMap<(String, String), Wakeup>);

#[derive(Clone)]
struct Wakeup {
    target: Target,
    /// Null if the StatefulSet cannot be read. Then the user has to change it.
    uid: Value,
    /// The pods whose claims change.
    pods: BTreeSet<String>,
}

impl Wakeups {
    /// Notes that `object` loses `owner`.
    pub(crate) fn add(&mut self, cluster: &Cluster, object: &Target, owner: &OwnerReference) {
        let (Some(name), Some(sets)) =
            (wake::stateful_set(object, owner), cluster.built_in("apps", "statefulsets"))
        else {
            return;
        };
        let key = (object.namespace.clone(), name.to_owned());
        if !self.0.contains_key(&key) {
            let uid = match cluster.find(sets, &key.0, name).needed() {
                Ok(Some(set)) if deletes_scaled_claims(&set) => set.uid().into(),
                Ok(_) => return,
                Err(_) => Value::Null,
            };
            let target =
                Target { resource: Arc::new(sets.clone()), namespace: key.0.clone(), name: name.into() };
            self.0.insert(key.clone(), Wakeup { target, uid, pods: BTreeSet::new() });
        }
        self.0.entry(key).and_modify(|wakeup| wakeup.pods.extend([owner.name.clone()]));
    }

    pub(crate) fn merge(&mut self, other: &Wakeups) {
        for (key, wakeup) in &other.0 {
            self.0.entry(key.clone()).or_insert_with(|| wakeup.clone()).pods.extend(wakeup.pods.clone());
        }
    }

    /// One sentence for each StatefulSet that [`Wakeups::apply`] may change.
    pub(crate) fn describe(&self) -> impl Iterator<Item = String> {
        self.0.values().filter(|wakeup| !wakeup.uid.is_null()).map(|Wakeup { target, .. }| {
            format!(
                "if statefulset.apps/{} lacks pods, annotate it for a moment, so that it creates them",
                target.name
            )
        })
    }

    /// Annotates each StatefulSet that lacks one of the pods, and reports the result. A failure is only a warning,
    /// because the claims are safe.
    pub(crate) fn apply(mut self, cluster: &ClusterView, sender: &Sender, out: &mut Report<'_>) {
        let mut woken = Vec::new();
        for wakeup in self.0.values_mut() {
            match wakeup.begin(cluster, sender) {
                Ok(true) => woken.push(&*wakeup),
                Ok(false) => {}
                Err(error) => out.warn(wakeup.manual_step(cluster, &error, out.style)),
            }
        }
        wait_for_pods(cluster, &woken);
        // This is also the second attempt, in case the controller's cache of claims was stale at the first.
        for wakeup in &woken {
            if let Err(error) = wakeup.annotate(cluster, sender, false) {
                let name = wakeup.name();
                out.warn(format!(
                    "{name} keeps the annotation {WAKE_ANNOTATION}, which has no effect: {error}"
                ));
            }
        }
        wait_for_pods(cluster, &woken);
        woken.iter().for_each(|wakeup| wakeup.report(cluster, out));
    }
}

fn wait_for_pods(cluster: &Cluster, woken: &[&Wakeup]) {
    let (deadline, mut waiting) = (Instant::now() + WAIT, woken.to_vec());
    loop {
        waiting.retain(|wakeup| wakeup.created(cluster).next().is_none());
        if waiting.is_empty() || deadline <= Instant::now() {
            return;
        }
        gc_threads::sleep(POLL_INTERVAL);
    }
}

impl Wakeup {
    /// Reduces `pods` to those that are missing, and sets the annotation if there are any.
    fn begin(&mut self, cluster: &ClusterView, sender: &Sender) -> Result<bool, String> {
        let set = self.read(cluster)?;
        let created: BTreeSet<String> = self.created(cluster).cloned().collect();
        self.pods = wake::missing_pods(&set, &self.pods, &created);
        if self.pods.is_empty() {
            return Ok(false);
        }
        self.annotate(cluster, sender, true).map(|()| true)
    }

    fn read(&self, cluster: &Cluster) -> Result<Value, String> {
        let Target { resource, namespace, name } = &self.target;
        let set = cluster.get(resource, namespace, name).needed().map_err(|error| error.to_string())?;
        if set.uid() == self.uid { Ok(set) } else { Err("it was not part of the plan".into()) }
    }

    /// Sets or removes the annotation.
    fn annotate(&self, cluster: &ClusterView, sender: &Sender, is_set: bool) -> Result<(), String> {
        for _ in 0..TRIES_MAX {
            match sender.patch_metadata(&self.target, &wake::patch(&self.read(cluster)?, is_set)) {
                Err(Error::Status(status)) if status.code == 409 => {}
                result => return result.map_err(|error| error.to_string()),
            }
        }
        Err("it has changed again and again".into())
    }

    fn created(&self, cluster: &Cluster) -> impl Iterator<Item = &String> {
        let pods = cluster.built_in("", "pods");
        self.pods.iter().filter(move |name| {
            pods.is_some_and(|pods| {
                cluster.get_metadata(pods, &self.target.namespace, name).for_advice().is_some()
            })
        })
    }

    /// The name with `-n`, as in a command.
    fn reference(&self) -> Reference {
        Reference::new("apps", "StatefulSet", &self.target.namespace, &self.target.name)
    }

    fn name(&self) -> String {
        self.reference().shown("")
    }

    fn manual_step(&self, cluster: &Cluster, error: &str, style: &Style) -> String {
        let name = self.name();
        let annotation = format!("{WAKE_ANNOTATION}={}", cluster.now_s());
        let command = Command::kubectl("annotate --overwrite").object(&self.reference()).word(&annotation);
        let line = style.renderer.line(&command);
        format!(
            "{name} may not create its pods until it changes, and cannot be annotated: {error}. Have this run: \
             `{line}`"
        )
    }

    fn report(&self, cluster: &Cluster, out: &mut Report<'_>) {
        let name = self.name();
        let created: Vec<String> = self.created(cluster).map(|pod| format!("pod/{pod}")).collect();
        if created.is_empty() {
            let why = out.style.renderer.line(&Command::plugin("why").object(&self.reference()));
            out.warn(format!("{name} has not created its pods yet; see `{why}`"));
        } else if out.format == Format::Text {
            let line = format!("{name} has created {}.", created.join(", "));
            out.lines("", &line);
        }
    }
}

//! Tracks the objects that are being deleted and what they wait for, to show them on the live page (R14).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_graph::{Coordinate, Graph, Node, Uid};
use hashbrown::HashMap;
use serde::Serialize;

use crate::State;
use crate::api::MetaRef;
use crate::explain::{KnownFinalizer, NAMESPACE_FINALIZER};
use crate::journal::shorten;

/// The maximum number of tracked objects. With typical finalizers, this many objects take 3 MB.
const OBJECTS_MAX: usize = 20_000;
/// The maximum number of finalizers that are stored per object.
const FINALIZERS_MAX: usize = 8;
/// An object is shown only after it has been terminating for this long, because most deletions finish sooner. An object
/// that was already terminating when it was listed is shown at once, because it may have waited longer.
const AGE_MIN: Duration = Duration::from_secs(60);
/// The maximum number of [`Holder`]s that are shown. Only a hostile user creates more distinct finalizers.
const HOLDERS_MAX: usize = 50;
/// The maximum number of example objects per holder.
const EXAMPLES_MAX: usize = 10;

/// A finalizer, and the terminating objects that wait for its removal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Holder {
    /// The finalizer that the controller has to remove; empty for pods that only wait for their containers to stop.
    pub finalizer: String,
    /// The controller that is responsible for the finalizer; empty if it is not known.
    pub controller: &'static str,
    /// Advice on how to unblock the controller; empty if there is none.
    pub fix: &'static str,
    /// The number of objects that wait.
    pub count: usize,
    /// Up to ten of the waiting objects, longest wait first.
    pub objects: Vec<WaitingObject>,
}

/// An object that is being deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WaitingObject {
    /// The object.
    #[serde(flatten)]
    pub object: Coordinate,
    /// Seconds since this process first saw the object terminating.
    pub seconds: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Terminating {
    objects: HashMap<Uid, Deletion>,
}

#[derive(Clone, Debug)]
struct Deletion {
    first_seen: Duration,
    /// Whether the deletion was first seen in a list. If so, it can be much older than `first_seen`.
    is_from_list: bool,
    finalizers: Box<[Box<str>]>,
}

impl Terminating {
    pub fn observe(&mut self, now: Duration, meta: &MetaRef<'_>, is_from_list: bool) {
        if !meta.being_deleted {
            return;
        }
        let uid = Uid::new(meta.uid);
        let known = self.objects.get(&uid).map(|known| (known.first_seen, known.is_from_list));
        if known.is_some() || self.objects.len() < OBJECTS_MAX {
            let finalizers = meta.finalizers.iter().take(FINALIZERS_MAX).map(|it| shorten(it)).collect();
            let (first_seen, is_from_list) = known.unwrap_or((now, is_from_list));
            self.objects.insert(uid, Deletion { first_seen, is_from_list, finalizers });
        }
    }

    /// The finalizers of a terminating object. `None` if the object is not tracked, or if it has so many finalizers
    /// that some may not have been stored.
    pub fn finalizers(&self, uid: &Uid) -> Option<Vec<String>> {
        let finalizers = &self.objects.get(uid)?.finalizers;
        (finalizers.len() < FINALIZERS_MAX).then(|| finalizers.iter().map(ToString::to_string).collect())
    }

    pub fn forget(&mut self, uid: &Uid) {
        self.objects.remove(uid);
    }

    /// Forgets the objects that are no longer in `graph` or no longer terminating. Call this after a list.
    pub fn forget_absent(&mut self, graph: &Graph) {
        self.objects.retain(|uid, _| graph.get(uid).is_some_and(Node::is_being_deleted));
    }

    pub fn len(&self) -> usize {
        self.objects.len()
    }
}

impl State {
    /// Groups terminating objects by finalizer. Omits objects that are known to have waited for less than a minute. The
    /// group with the longest wait comes first.
    pub fn holders(&self, now: Duration) -> Vec<Holder> {
        let mut waiting: BTreeMap<&str, Vec<(Duration, Node<'_>)>> = BTreeMap::new();
        for (uid, deletion) in &self.terminating.objects {
            let age = now.saturating_sub(deletion.first_seen);
            let may_be_old = deletion.is_from_list || AGE_MIN <= age;
            let node = self.graph.get(uid).filter(|node| may_be_old && node.is_being_deleted());
            let Some(node) = node else { continue };
            let own = deletion.finalizers.iter().map(|finalizer| &**finalizer);
            let implied = match (node.api_version(), node.kind()) {
                ("v1", "Namespace") => Some(NAMESPACE_FINALIZER),
                ("v1", "Pod") if deletion.finalizers.is_empty() => Some(""),
                _ => None,
            };
            own.chain(implied).for_each(|holder| waiting.entry(holder).or_default().push((age, node)));
        }
        let mut waiting: Vec<(&str, Vec<(Duration, Node<'_>)>)> = waiting.into_iter().collect();
        waiting.sort_by_key(|(_, objects)| Reverse(objects.iter().map(|(age, _)| *age).max()));
        waiting.into_iter().take(HOLDERS_MAX).map(|(finalizer, objects)| holder(finalizer, objects)).collect()
    }
}

fn holder(finalizer: &str, mut objects: Vec<(Duration, Node<'_>)>) -> Holder {
    objects.sort_by_cached_key(|(age, node)| (Reverse(*age), node.uid()));
    // An object can have the same finalizer twice.
    objects.dedup_by_key(|(_, node)| node.uid());
    let known = KnownFinalizer::find(finalizer).map(|known| (known.controller, known.fix));
    let (controller, fix) = match finalizer {
        "" => ("the kubelet, which stops the containers", "check that the node of the pod runs"),
        _ => known.unwrap_or_default(),
    };
    let named = objects.iter().take(EXAMPLES_MAX);
    Holder {
        finalizer: finalizer.to_owned(),
        controller,
        fix,
        count: objects.len(),
        objects: named
            .map(|(age, node)| WaitingObject { object: node.coordinate(), seconds: age.as_secs() })
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_graph::SourceId;

    use super::*;
    use crate::Options;

    /// The holders one minute after the deletion of `objects`. Each object is given as kind, name and finalizers.
    fn holders(objects: &[(&str, &str, &[&str])]) -> Vec<Holder> {
        let mut state = State::new(Options::default());
        for (kind, name, finalizers) in objects {
            let meta = MetaRef { name, uid: name, being_deleted: true, finalizers, ..MetaRef::default() };
            state.terminating.observe(Duration::ZERO, &meta, false);
            state.observe(&meta.observation(SourceId(0), "v1", kind), &mut Vec::new());
        }
        assert_eq!(state.holders(AGE_MIN / 2), []);
        state.holders(AGE_MIN)
    }

    #[test]
    fn r14_waiting_objects_are_grouped_by_holder() {
        let found = holders(&[
            ("PersistentVolumeClaim", "data", &["kubernetes.io/pvc-protection", "example.com/hold"]),
            ("ConfigMap", "settings", &["example.com/hold"]),
            ("Namespace", "shop", &[]),
            ("Pod", "web", &[]),
            ("Pod", "worker", &["example.com/hold"]),
            ("ConfigMap", "gone-in-a-moment", &[]),
        ]);
        let line = |it: &Holder| {
            let names: Vec<&str> = it.objects.iter().map(|it| &*it.object.name).collect();
            format!("{:?} {}: {} {}\n", it.finalizer, it.controller, it.count, names.join(" "))
        };
        expect![[r#"
            "" the kubelet, which stops the containers: 1 web
            "example.com/hold" : 3 data settings worker
            "kubernetes" the namespace controller: 1 shop
            "kubernetes.io/pvc-protection" kube-controller-manager: 1 data
        "#]]
        .assert_eq(&found.iter().map(line).collect::<String>());
    }

    #[test]
    fn r14_f3_waiting_objects_are_limited_and_forgotten() {
        let mut terminating = Terminating::default();
        for n in 0..=OBJECTS_MAX {
            let uid = &n.to_string();
            terminating.observe(
                Duration::ZERO,
                &MetaRef { uid, being_deleted: true, ..MetaRef::default() },
                false,
            );
        }
        assert_eq!(terminating.len(), OBJECTS_MAX);
        terminating.forget(&Uid::new("7"));
        assert_eq!(terminating.len(), OBJECTS_MAX - 1);
        terminating.forget_absent(&Graph::new());
        assert_eq!(terminating.len(), 0);
    }

    #[test]
    fn x1_finalizers_are_returned_only_if_complete() {
        let mut terminating = Terminating::default();
        // A list with `FINALIZERS_MAX` entries may have been truncated.
        for (count, is_returned) in [(1, true), (FINALIZERS_MAX, false), (FINALIZERS_MAX + 1, false)] {
            let finalizers = &vec!["example.com/hold"; count];
            let meta = MetaRef { uid: "a", being_deleted: true, finalizers, ..MetaRef::default() };
            terminating.observe(Duration::ZERO, &meta, false);
            let expected = is_returned.then(|| vec!["example.com/hold".to_owned()]);
            assert_eq!(terminating.finalizers(&Uid::new("a")), expected);
        }
    }
}

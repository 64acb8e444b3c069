//! Groups the objects that are being deleted by what they wait for, to show them on the live page (R14).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::NAMESPACE_FINALIZER;
use gc_explain::KnownFinalizer;
use gc_graph::{Coordinate, Node};
use serde::Serialize;

use crate::State;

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

impl State {
    /// Groups terminating objects by finalizer. Omits objects that are known to have waited for less than a minute. The
    /// group with the longest wait comes first.
    pub fn holders(&self, now: Duration) -> Vec<Holder> {
        self.holders_in(now, "")
    }

    /// Like [`State::holders`], for one namespace and the objects in it. An empty `namespace` means the whole cluster.
    pub fn holders_in(&self, now: Duration, namespace: &str) -> Vec<Holder> {
        let mut waiting: BTreeMap<&str, Vec<(Duration, Node<'_>)>> = BTreeMap::new();
        for (age, node) in self.long_terminating(now) {
            let home = if is_namespace(node) { node.name() } else { node.namespace() };
            if ["", home].contains(&namespace) {
                self.awaited_by(node).for_each(|holder| waiting.entry(holder).or_default().push((age, node)));
            }
        }
        let mut waiting: Vec<(&str, Vec<(Duration, Node<'_>)>)> = waiting.into_iter().collect();
        waiting.sort_by_key(|(_, objects)| Reverse(objects.iter().map(|(age, _)| *age).max()));
        waiting.into_iter().take(HOLDERS_MAX).map(|(finalizer, objects)| holder(finalizer, objects)).collect()
    }

    /// The number of objects in all groups of [`State::holders`]. An object with several finalizers counts once.
    pub fn long_terminating_len(&self, now: Duration) -> usize {
        self.long_terminating(now).filter(|(_, node)| self.awaited_by(*node).next().is_some()).count()
    }

    /// The number of objects that are being deleted, for however long. At most 20,000 are counted.
    pub fn terminating_len(&self) -> usize {
        let nodes = self.terminating.objects.keys().filter_map(|uid| self.graph.get(uid));
        nodes.filter(|node| node.is_being_deleted()).count()
    }

    /// The finalizers that a terminating object waits for, as in [`Holder::finalizer`].
    pub fn awaited_by(&self, node: Node<'_>) -> impl Iterator<Item = &str> + use<'_> {
        let deletion = self.terminating.objects.get(&node.uid()).filter(|_| node.is_being_deleted());
        let implied = deletion.and_then(|deletion| match (node.api_version(), node.kind()) {
            ("v1", "Namespace") => Some(NAMESPACE_FINALIZER),
            ("v1", "Pod") if deletion.finalizers.is_empty() => Some(""),
            _ => None,
        });
        deletion.into_iter().flat_map(|it| &it.finalizers).map(|finalizer| &**finalizer).chain(implied)
    }

    fn long_terminating(&self, now: Duration) -> impl Iterator<Item = (Duration, Node<'_>)> {
        self.terminating.objects.iter().filter_map(move |(uid, deletion)| {
            let age = now.saturating_sub(deletion.first_seen);
            let may_be_old = deletion.is_from_list || AGE_MIN <= age;
            Some((age, self.graph.get(uid).filter(|node| may_be_old && node.is_being_deleted())?))
        })
    }
}

fn is_namespace(node: Node<'_>) -> bool {
    (node.api_version(), node.kind()) == ("v1", "Namespace")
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
    use crate::api::MetaRef;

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
}

//! Counts the objects that are being deleted, and says which finalizers they wait for (R14).

use std::time::Duration;

use gc_api::NAMESPACE_FINALIZER;
use gc_core::State;
use gc_graph::Node;

/// Most deletions finish within this time.
const AGE_MIN: Duration = Duration::from_secs(60);

/// The number of objects that are being deleted, for however long. At most 20,000 are counted.
pub fn count(state: &State) -> usize {
    let nodes = state.terminating().iter().filter_map(|(uid, _)| state.graph().get(uid));
    nodes.filter(|node| node.is_being_deleted()).count()
}

/// The number of objects that have waited for a finalizer for a minute. An object that was already terminating when it
/// was listed counts at once, because it may have waited longer.
pub fn count_long(state: &State, now: Duration) -> usize {
    let deletions = state.terminating().iter();
    let old = deletions.filter(|(_, it)| it.is_from_list || AGE_MIN <= now.saturating_sub(it.first_seen));
    let nodes = old.filter_map(|(uid, _)| state.graph().get(uid));
    nodes.filter(|node| awaited_by(state, *node).next().is_some()).count()
}

/// The finalizers that a terminating object waits for. An empty name stands for the containers of a pod.
pub fn awaited_by<'a>(state: &'a State, node: Node<'_>) -> impl Iterator<Item = &'a str> + use<'a> {
    let deletion = state.terminating().get(&node.uid()).filter(|_| node.is_being_deleted());
    let implied = deletion.and_then(|deletion| match (node.api_version(), node.kind()) {
        ("v1", "Namespace") => Some(NAMESPACE_FINALIZER),
        ("v1", "Pod") if deletion.finalizers.is_empty() => Some(""),
        _ => None,
    });
    deletion.into_iter().flat_map(|it| &it.finalizers).map(|finalizer| &**finalizer).chain(implied)
}

#[cfg(test)]
mod tests {
    use gc_api::MetaRef;
    use gc_core::Options;
    use gc_graph::SourceId;

    use super::*;

    #[test]
    fn r14_objects_count_as_waiting_after_a_minute() {
        let mut state = State::new(Options::default());
        for (kind, name, finalizers) in [
            ("ConfigMap", "settings", &["example.com/a", "example.com/b"][..]),
            ("Namespace", "shop", &[]),
            ("Pod", "web", &[]),
            ("ConfigMap", "gone-in-a-moment", &[]),
        ] {
            let meta = MetaRef { name, uid: name, being_deleted: true, finalizers, ..MetaRef::default() };
            state.observe_terminating(Duration::ZERO, &meta);
            state.observe(&meta.observation(SourceId(0), "v1", kind), &mut Vec::new());
        }
        assert_eq!(count(&state), 4);
        assert_eq!(count_long(&state, AGE_MIN / 2), 0);
        assert_eq!(count_long(&state, AGE_MIN), 3);
    }
}

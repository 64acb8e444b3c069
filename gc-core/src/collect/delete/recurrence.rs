//! Recognizes the writes that an operator keeps undoing, for the back-off (D19).

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;

use gc_graph::{Node, Uid};

use crate::collect::decision::Decision;
use crate::state::{Delay, Round};
use crate::{Class, State};

/// An operator's cache is always a little behind, so it is normal that garbage comes back a few times.
const FREE_DELETIONS: u32 = 10;
/// It does not grow: a claim that lives longer seems to work, and takes writes that are then lost.
const DELETION_DELAY: Duration = Duration::from_secs(1);
const RELEASE_DELAY_MAX: Duration = Duration::from_secs(300);

fn delay_after_deletions(rounds: u32) -> Duration {
    if rounds < FREE_DELETIONS { Duration::ZERO } else { DELETION_DELAY }
}

/// An orphan stays anyway, so its release can wait twice as long each time.
fn delay_after_releases(rounds: u32) -> Duration {
    (Duration::from_millis(500) * 2_u32.saturating_pow(rounds)).min(RELEASE_DELAY_MAX)
}

/// The deletion of an object whose owners are all absent, if it begins a new round.
pub(super) struct Deletion {
    key: u64,
    /// An owner that exists, but not where the reference says. Its operator may use a new name each time.
    misnamed_owner: Option<Uid>,
}

impl Deletion {
    pub(super) fn of(state: &State, decision: &Decision) -> Option<Deletion> {
        // A delay would also delay an owner in foreground deletion.
        if decision.classes.iter().any(|class| *class != Class::Dangling) {
            return None;
        }
        let object = &decision.item.coordinate;
        let owner = Uid::new(&decision.live.owner_references.first()?.uid);
        let is_misnamed = state.graph.get(&owner).is_some_and(|node| !node.is_virtual());
        let name = if is_misnamed { "" } else { &object.name };
        let key = hash(&(&owner, &object.kind, &object.namespace, name));
        let version = decision.live.resource_version.parse().unwrap_or(u64::MAX);
        let last = state.back_off.last_round(key);
        if last.is_some_and(|round| round.first == object.uid || version <= round.newest_version) {
            return None;
        }
        Some(Deletion { key, misnamed_owner: is_misnamed.then_some(owner) })
    }

    pub(super) fn delay(&self, state: &mut State) -> Option<Delay> {
        state.back_off.delay(self.key, state.clock.now())
    }

    /// Begins the round. It includes the dependents that exist already, so that many of them go at full speed.
    pub(super) fn count(self, state: &mut State, decision: &Decision) {
        let object = &decision.item.coordinate;
        let owner = self.misnamed_owner.and_then(|owner| state.graph.get(&owner));
        let siblings = owner.into_iter().flat_map(Node::dependents).filter(|it| it.kind() == object.kind);
        let newest_version = siblings.map(Node::version).max().unwrap_or_default();
        let round = Round { first: object.uid.clone(), newest_version };
        state.back_off.count(self.key, round, delay_after_deletions, state.clock.now());
    }
}

/// Call this when the object of a [`release_key`] has lost references.
pub(super) fn count_release(state: &mut State, key: u64) {
    state.back_off.count(key, Round::default(), delay_after_releases, state.clock.now());
}

/// `None` unless the object has an orphaned owner that is still terminating, and no owner that needs a prompt answer.
pub(super) fn release_key(state: &State, object: &Uid) -> Option<u64> {
    let node = state.graph.get(object)?;
    let owner = node.owners().find(|owner| state.was_orphaned(owner))?;
    let is_awaited = node.owners().any(|it| it.is_in_foreground_deletion() || it.is_orphaning());
    (!is_awaited).then(|| hash(&(object, owner.uid())))
}

/// The same in each process, so that a recording can be replayed.
fn hash(value: &impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

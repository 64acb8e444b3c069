//! Changes of the leader, in runs that have an orphan record.

use gc_core::orphan_record::RecordEvent;

use super::World;
use crate::random::Random;
use crate::simulation::kinds::Kind;
use crate::simulation::truth::{Object, Truth, Violation};
use crate::simulation::users;

/// The share of starts that are those of an older build, which does not know the record.
pub(super) const OLDER_BUILD_PERMILLE: u32 = 150;

/// The share of steps in the storm phase that call [`act`].
pub(super) fn steps_permille(truth: &Truth) -> u32 {
    if depends_on_record(truth) { 100 } else { 20 }
}

/// Whether only the record keeps some object from being deleted by a new process.
fn depends_on_record(truth: &Truth) -> bool {
    let mut references = truth.objects.values().flat_map(|object| &object.meta.owner_references);
    references.any(|it| !truth.objects.contains_key(&it.uid) && truth.record.has(&it.uid))
}

pub(super) fn act(world: &mut World<'_>, chance: &mut Random) -> Result<String, Violation> {
    match chance.below(if depends_on_record(&world.link.truth) { 4 } else { 24 }) {
        0 => Ok(world.kill()),
        1 => Ok(close(world)),
        2 | 3 => Ok(take_over(world)),
        _ => orphan_unseen(world, chance),
    }
}

/// Begins an orderly stop, which ends when the record is settled.
fn close(world: &mut World<'_>) -> String {
    let Some(collector) = &mut world.collector else { return "nothing to stop".into() };
    collector.is_closing = true;
    collector.apply_record_event(&RecordEvent::Closing, &mut world.link)
}

/// Suspends the leader in the middle of its work, while its requests are still on their way. The next leader is the one
/// that was suspended before, with all that it knew then, or a new process.
fn take_over(world: &mut World<'_>) -> String {
    let Some(mut leader) = world.collector.take() else { return "there is no leader".into() };
    leader.cut_requests(&mut world.link);
    let Some(mut next) = world.former_leader.replace(leader) else {
        world.start_at = world.link.now;
        return "the leader is suspended".into();
    };
    world.link.truth.resume_life();
    next.elect(&mut world.link);
    world.collector = Some(next);
    "the leader is suspended, and the former one leads again".into()
}

/// Deletes an owner with Orphan, after it has got a dependent that the watch does not show for some time.
fn orphan_unseen(world: &mut World<'_>, chance: &mut Random) -> Result<String, Violation> {
    if world.link.is_away() {
        return Ok("no server responds".into());
    }
    let living: Vec<&Object> =
        world.link.truth.objects.values().filter(|it| !it.meta.being_deleted).collect();
    let Some(&owner) = chance.pick(&living) else { return users::create(&mut world.link, chance) };
    let owner = owner.clone();
    let kinds: Vec<&Kind> =
        world.link.truth.kinds_served().filter(|it| it.namespaced && *it != owner.kind).collect();
    let Some(&kind) = chance.pick(&kinds) else { return Ok("no other kind is served".into()) };
    let created = users::create_dependent(&mut world.link, chance, kind, &owner)?;
    for reader in world.collector.iter_mut().flat_map(|collector| &mut collector.readers) {
        if reader.resource.kind == kind.kind {
            reader.stalled_until = world.link.now + chance.millis(1_000, 120_000);
        }
    }
    let deleted = users::delete_with(&mut world.link, &owner, "Orphan")?;
    Ok(format!("{created}; its watch is held up; somebody {deleted}"))
}

//! The phase in which the server cannot read an object, so that its resource is listed by namespace (S11).

use super::World;
use crate::random::Random;
use crate::simulation::kinds::{KINDS, Kind};
use crate::simulation::truth::{Object, Violation};
use crate::simulation::users::{self, NAMESPACES};

/// The share of runs with this phase.
const WORLDS_PERMILLE: u32 = 100;
/// The share of steps in which users act.
const USERS_PERMILLE: u32 = 80;
/// The share of steps in which a namespace is repaired, or gets an unreadable object.
const TOGGLE_PERMILLE: u32 = 10;

/// Plays the phase if the seed has it. The collector must be at rest.
pub(super) fn run(world: &mut World<'_>) -> Result<(), Violation> {
    let mut chance = Random::apart(world.seed, 40);
    if !chance.permille(WORLDS_PERMILLE) {
        return Ok(());
    }
    let kinds: Vec<&Kind> =
        KINDS.iter().filter(|it| it.namespaced && world.link.truth.is_served(it)).collect();

    // Few dependents outlive the earlier phases. The collector must observe the new ones before their watch fails.
    for _ in 0..3 {
        world.disturb(|world, chance| users::create(&mut world.link, chance))?;
    }
    let owners: Vec<&Object> =
        world.link.truth.objects.values().filter(|it| kinds.contains(&it.kind)).collect();
    let Some(owner) = chance.pick(&owners).copied().cloned() else { return Ok(()) };
    for kind in kinds {
        world.disturb(|world, chance| users::create_dependent(&mut world.link, chance, kind, &owner))?;
    }
    world.settle()?;

    world.disturb(|world, _| Ok(toggle(world, owner.kind, &owner.meta.namespace)))?;
    let fault_permille = chance.one_of(&[0, 50, 150]);
    if world.options.has_faults {
        world.link.fault_permille = fault_permille;
    }
    for _ in 0..chance.within(100, 300).min(world.options.steps_max) {
        if chance.permille(USERS_PERMILLE) {
            world.disturb(|world, chance| users::act(&mut world.link, chance))?;
        } else if chance.permille(TOGGLE_PERMILLE) {
            world.disturb(|world, chance| Ok(toggle(world, owner.kind, chance.one_of(&NAMESPACES))))?;
        } else {
            world.any_move()?;
        }
    }

    world.trace_step("all objects are readable", "");
    world.link.server.switches.unreadable.clear();
    world.link.fault_permille = 0;
    world.storm_ended_at = world.link.now;
    world.settle()
}

/// Makes the lists of `kind` in `namespace` fail, or repairs them. Returns a description for the trace.
fn toggle(world: &mut World<'_>, kind: &Kind, namespace: &str) -> String {
    let unreadable = &mut world.link.server.switches.unreadable;
    let place = (kind.store(), namespace.to_owned());
    if unreadable.contains(&place) {
        unreadable.remove(&place);
        return format!("all {} in {namespace} are readable", kind.plural);
    }
    unreadable.insert(place);
    let readers = world.collector.iter_mut().flat_map(|collector| &mut collector.readers);
    for reader in readers.filter(|reader| reader.resource.kind == kind.kind) {
        reader.close_watch(&mut world.link);
    }
    format!("one of the {} in {namespace} is unreadable", kind.plural)
}

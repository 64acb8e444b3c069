//! The actions of runs with obstacles: admission, an API that fails, an operator that works on a terminating owner, and
//! a user who loses patience.

use std::time::Duration;

use serde_json::{Value, json};

use crate::random::Random;
use crate::simulation::kinds::Kind;
use crate::simulation::link::Link;
use crate::simulation::obstacles::{Failing, Obstacle};
use crate::simulation::truth::{Object, Violation};
use crate::simulation::users;

/// The share of steps in the storm phase that call [`act`].
pub(super) const STEPS_PERMILLE: u32 = 70;
/// How often [`act_on_orphaning`] is called after the storm, and the most steps between two calls.
pub(super) const CALM_ACTIONS: u32 = 5;
pub(super) const CALM_STEPS_MAX: u32 = 150;

pub(super) fn act(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let owner = pick(link, chance, |it| it.meta.being_deleted);
    act_on(link, chance, owner)
}

pub(super) fn act_on_orphaning(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let owner = pick(link, chance, Object::is_orphaning);
    act_on(link, chance, owner)
}

fn act_on(link: &mut Link, chance: &mut Random, owner: Option<Object>) -> Result<String, Violation> {
    let Some(owner) = owner else { return delete_with_obstacle(link, chance) };
    match chance.below(10) {
        0 | 1 => delete_with_obstacle(link, chance),
        2..=4 => create_dependent(link, chance, &owner),
        5 | 6 => add_reference(link, chance, &owner),
        7 | 8 => users::delete_with(link, &owner, chance.one_of(&["Background", "Foreground"])),
        _ => {
            let code = users::patch(link, &owner, &json!({"metadata": {"finalizers": []}}))?;
            Ok(format!("removes the finalizers of {}: {code}", owner.show()))
        }
    }
}

/// Deletes an owner, after it, a dependent or the dependent's second owner has got an obstacle.
fn delete_with_obstacle(link: &mut Link, chance: &mut Random) -> Result<String, Violation> {
    let Some(owner) = pick(link, chance, |it| !it.meta.being_deleted) else {
        return users::create(link, chance);
    };
    let mut steps = vec![create_dependent(link, chance, &owner)?];
    let Some(dependent) = pick(link, chance, |it| it.names(&owner.meta.uid) && !it.is_malformed) else {
        return Ok(steps.concat());
    };
    let refusal = chance.one_of(&[Failing::Updates, Failing::Updates, Failing::Writes]);
    let second = pick(link, chance, |it| can_own(it, &dependent) && it.meta.uid != owner.meta.uid);
    match (chance.below(8), second) {
        (0..=2, Some(second)) => {
            steps.push(own(link, &second, &dependent)?);
            steps.push(obstruct(link, chance, &second, Failing::Everything));
            if chance.permille(500) {
                steps.push(obstruct(link, chance, &dependent, refusal));
                steps.push(users::delete_with(link, &second, "Background")?);
            }
        }
        (3, _) => steps.push(obstruct(link, chance, &owner, refusal)),
        _ => steps.push(obstruct(link, chance, &dependent, refusal)),
    }
    let policy = chance.one_of(&["Orphan", "Orphan", "Orphan", "Foreground", "Background"]);
    steps.push(users::delete_with(link, &owner, policy)?);
    Ok(steps.join("; "))
}

fn obstruct(link: &mut Link, chance: &mut Random, object: &Object, failing: Failing) -> String {
    let until = if chance.permille(500) { Duration::MAX } else { link.now + chance.millis(100, 60_000) };
    link.obstacles.add(object, Obstacle { failing, until });
    format!("{failing:?} for {} will fail until {} s", object.show(), until.as_secs())
}

fn create_dependent(link: &mut Link, chance: &mut Random, owner: &Object) -> Result<String, Violation> {
    let kinds: Vec<&Kind> = link.truth.kinds_served().filter(|kind| kind.namespaced).collect();
    let Some(&kind) = chance.pick(&kinds) else { return Ok(String::new()) };
    users::create_dependent(link, chance, kind, owner)
}

/// Gives the reference to an object without owners, such as one that was just released.
fn add_reference(link: &mut Link, chance: &mut Random, owner: &Object) -> Result<String, Violation> {
    match pick(link, chance, |it| it.meta.owner_references.is_empty() && can_own(owner, it)) {
        Some(dependent) => own(link, owner, &dependent),
        None => Ok("finds nothing to apply again".into()),
    }
}

fn own(link: &mut Link, owner: &Object, dependent: &Object) -> Result<String, Violation> {
    let mut references: Vec<Value> = dependent.meta.owner_references.iter().map(|it| json!(it)).collect();
    references.push(users::reference_to(owner));
    let code = users::patch(link, dependent, &json!({"metadata": {"ownerReferences": references}}))?;
    Ok(format!("makes {} an owner of {}: {code}", owner.show(), dependent.show()))
}

fn can_own(owner: &Object, dependent: &Object) -> bool {
    owner.meta.uid != dependent.meta.uid
        && (!owner.kind.namespaced || owner.meta.namespace == dependent.meta.namespace)
}

fn pick(link: &Link, chance: &mut Random, fits: impl Fn(&Object) -> bool) -> Option<Object> {
    let objects: Vec<&Object> = link.truth.objects.values().filter(|object| fits(object)).collect();
    chance.pick(&objects).copied().cloned()
}

//! Tests that the work of a cascade grows linearly with the number of dependents. The tests count operations for 625
//! and for 6,250 dependents instead of measuring time, so the speed of the machine does not matter.

mod world;

use gc_api::Propagation;

use self::world::{Object, Work, World};

/// The number of dependents in the large run; the small one has a tenth. With it, the hash tables are almost full and
/// waste little memory, so the tests can set tight memory limits.
const MANY: usize = 6_250;

/// Asserts that the work grows linearly up to `MANY` dependents. `edges_max`, `bytes_max` and `requests_max`
/// are limits per dependent.
#[track_caller]
fn is_linear(run: impl Fn(usize) -> Work, edges_max: u64, bytes_max: u64, requests_max: f64) {
    is_linear_up_to(MANY, run, edges_max, bytes_max, requests_max);
}

#[track_caller]
fn is_linear_up_to(
    count: usize,
    run: impl Fn(usize) -> Work,
    edges_max: u64,
    bytes_max: u64,
    requests_max: f64,
) {
    let few = run(count / 10);
    let many = run(count);
    println!("a tenth: {few:?}\n{count}: {many:?}");
    let times = |few: u64, many: u64| many as f64 / few.max(1) as f64;
    // Ten times the dependents may cost up to 12 times the work, because hash tables grow by doubling and their load
    // factors can differ.
    assert!(times(few.edges_read, many.edges_read) < 12.0, "{few:?}\n{many:?}");
    assert!(times(few.allocations, many.allocations) < 12.0, "{few:?}\n{many:?}");
    assert!(many.edges_read <= edges_max * count as u64, "{many:?}");
    assert!(many.bytes_max <= bytes_max * count as u64, "{many:?}");
    assert!(many.requests as f64 <= requests_max * count as f64, "{many:?}");
}

/// Creates a world with an owner, which has the number 0, and `n` dependents.
fn owner_and(n: usize, dependent: &Object) -> World {
    let mut objects: Vec<Object> = vec![dependent.clone(); n + 1];
    objects[0] = Object::default();
    World::new(objects)
}

fn deleted(mut world: World, policy: Propagation) -> (World, Work) {
    let work = world.count(|world| {
        world.delete(0, policy);
        world.settle();
    });
    (world, work)
}

/// Deletes the owner, and asserts that all objects are deleted as a result.
fn all_deleted(world: World, policy: Propagation) -> Work {
    let (world, work) = deleted(world, policy);
    assert!(world.objects.iter().all(|object| object.is_gone));
    work
}

/// The dependents terminate slowly, like Pods: all are marked for deletion first, and then disappear one by one.
#[test]
fn d3_foreground_with_slow_dependents_is_linear() {
    let dependent = Object { owners: vec![(0, true)], terminates: true, ..Object::default() };
    let run = |n: usize| all_deleted(owner_and(n, &dependent), Propagation::Foreground);
    is_linear(run, 60, 200, 1.1);
}

/// One dependent cannot be deleted and must keep blocking the owner, while all other dependents are deleted one by one.
#[test]
fn d3_foreground_with_a_stuck_dependent_is_linear() {
    let dependent = Object { owners: vec![(0, true)], terminates: true, ..Object::default() };
    let run = |n: usize| {
        let mut world = owner_and(n, &dependent);
        world.objects[n / 2].is_denied = true;
        let (mut world, work) = deleted(world, Propagation::Foreground);
        let left: Vec<usize> = (0..=n).filter(|&number| !world.objects[number].is_gone).collect();
        assert_eq!(left, [0, n / 2]);
        world.objects[n / 2].is_gone = true;
        world.list_without(|_| false);
        world.settle();
        assert!(world.objects[0].is_gone, "what held it is gone");
        work
    };
    is_linear(run, 100, 250, 1.1);
}

#[test]
fn d3_foreground_with_one_blocking_dependent_is_linear() {
    let dependent = Object { owners: vec![(0, false)], terminates: true, ..Object::default() };
    let run = |n: usize| {
        let mut objects: Vec<Object> = vec![dependent.clone(); n + 1];
        objects[0] = Object::default();
        objects[n].owners = vec![(0, true)];
        all_deleted(World::new(objects), Propagation::Foreground)
    };
    is_linear(run, 60, 200, 1.1);
}

/// Each dependent has a second, live owner, so it only loses its reference to the deleted owner. Each patch may
/// need a read of the dependent and of both owners.
#[test]
fn d8_releasing_dependents_of_a_waiting_owner_is_linear() {
    let dependent = Object { owners: vec![(0, true), (1, true)], ..Object::default() };
    let run = |n: usize| {
        let mut objects: Vec<Object> = vec![dependent.clone(); n + 2];
        objects[0] = Object::default();
        objects[1] = Object::default();
        let (world, work) = deleted(World::new(objects), Propagation::Foreground);
        assert!(world.objects[0].is_gone && world.objects[2..].iter().all(|o| o.owners == [(1, true)]));
        work
    };
    is_linear(run, 100, 200, 4.1);
}

/// Each object is owned by all later objects, and finalizers keep all objects in foreground deletion. The cycle search
/// must be bounded, because it runs while the graph is locked.
#[test]
fn d3_f2_cycle_search_is_bounded() {
    const OBJECTS: usize = 300;
    let held = |number: usize| Object {
        owners: (number + 1..OBJECTS).map(|owner| (owner, true)).collect(),
        finalizers: vec!["example.com/hold"],
        ..Object::default()
    };
    let mut world = World::new((0..OBJECTS).map(held).collect());
    (0..OBJECTS).for_each(|number| world.delete(number, Propagation::Foreground));
    world.settle();
    let work = world.count(|world| {
        world.delete(1, Propagation::Foreground);
        world.settle();
    });
    assert!((1..30_000).contains(&work.edges_read), "{work:?}");
}

#[test]
fn o1_orphaning_is_linear() {
    let dependent = Object { owners: vec![(0, true)], ..Object::default() };
    let run = |n: usize| {
        let (world, work) = deleted(owner_and(n, &dependent), Propagation::Orphan);
        assert!(world.objects[0].is_gone && world.objects[1..].iter().all(|o| o.owners.is_empty()));
        work
    };
    is_linear(run, 60, 200, 1.1);
}

#[test]
fn g8_background_deletion_is_linear() {
    let dependent = Object { owners: vec![(0, true)], ..Object::default() };
    let run = |n: usize| all_deleted(owner_and(n, &dependent), Propagation::Background);
    is_linear(run, 60, 200, 1.1);
}

/// A relist reveals that `n` owners were deleted. Each owner had one dependent. The list proves their absence for only
/// five seconds, so with 25,000 owners the collector must still send a read for most of them.
#[test]
fn s5_relist_with_many_deleted_owners_is_linear() {
    let run = |n: usize| {
        let dependent = |owner| Object { owners: vec![(owner, true)], ..Object::default() };
        let objects: Vec<Object> = (0..n).flat_map(|i| [Object::default(), dependent(2 * i)]).collect();
        let mut world = World::new(objects);
        let work = world.count(|world| {
            world.list_without(|number| number % 2 == 0);
            world.settle();
        });
        assert!(world.objects.iter().all(|object| object.is_gone));
        work
    };
    is_linear_up_to(4 * MANY, run, 60, 400, 2.0);
}

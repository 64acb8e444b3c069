//! Faults of the servers, the network and the collector's process.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Backup, World};
use crate::random::Random;
use crate::simulation::collector::Collector;
use crate::simulation::kinds::KINDS;
use crate::simulation::link::Replica;
use crate::simulation::reader::Reader;
use crate::simulation::truth::Violation;
use crate::simulation::ttl::TtlController;
use crate::simulation::users;

/// How long a restarted server may take to serve custom resources. Each restart picks one of these limits, and then a
/// random delay up to that limit. A real kube-apiserver needs 6 s with 300 CRDs, and longer on a busy machine.
const STARTING_MS_MAX: [u32; 4] = [1_000, 8_000, 8_000, 30_000];
/// The minimum downtime during a restore. The collector trusts a proof that an owner is absent for gc-core's
/// `PROOF_AGE_MAX`. The downtime is longer, so that all such proofs have expired when the server is back.
const AWAY_MIN: Duration = Duration::from_millis(5_001);
/// The maximum number of restores in a run. After more restores, the collector would assume that the server's
/// resourceVersions are unreliable, and would no longer treat a decrease as a restore.
const RESTORES_MAX: u32 = 3;

/// The share of runs with frequent restores.
const RESTORE_WORLDS_PERMILLE: u32 = 50;
/// The numbers that select a backup and a restore in the `match` of [`cause_fault`].
const BACK_UP_OR_RESTORE: [usize; 2] = [16, 18];
/// In runs with frequent restores: how long the watch cache of one server stays at the resourceVersion of a backup.
const BEHIND_AFTER_BACKUP: Duration = Duration::from_secs(60);

/// [`cause_fault`] selects a fault with a random number below this limit. To make a fault more likely, its `match` arm
/// covers several numbers.
const FAULT_NUMBERS: usize = 28;

/// Picks the faults that a run injects most often, as numbers for [`cause_fault`]. Half of the runs get two such
/// faults, and the other runs have no preference. Repeating a few faults finds different bugs than mixing all of them.
pub(super) fn usual_faults(chance: &mut Random) -> Vec<usize> {
    let count = if chance.permille(500) { 2 } else { 0 };
    (0..count).map(|_| chance.below(FAULT_NUMBERS)).collect()
}

/// Whether a run has frequent restores. Such a run has two servers, one of which lags after each backup. Watches on the
/// up-to-date server detect the restore. Watches on the lagging server cannot, because they never received the writes
/// that the restore undoes.
pub(super) fn has_restores(seed: u64) -> bool {
    Random::apart(seed, 7).permille(RESTORE_WORLDS_PERMILLE)
}

/// Configures a run with frequent restores: it has two servers, and most of its faults are backups and restores.
pub(super) fn expect_restores(world: &mut World<'_>) {
    world.link.replicas = vec![Replica::default(); 2];
    world.usual_faults = BACK_UP_OR_RESTORE.to_vec();
    world.faults_permille = 300;
}

/// Injects a random fault, preferring the run's `usual_faults`. Returns a description for the trace.
pub(super) fn cause_fault(world: &mut World<'_>, chance: &mut Random) -> Result<String, Violation> {
    let usual = chance.pick(&world.usual_faults).copied().filter(|_| chance.permille(800));
    match usual.unwrap_or_else(|| chance.below(FAULT_NUMBERS)) {
        0..=2 => Ok(close_watch(world, chance)),
        3 => {
            world.link.server.close_all_watches();
            Ok("all watches end".into())
        }
        4 | 5 => Ok(compact(world, chance)),
        6 | 7 => Ok(stall(world, chance)),
        8 | 9 => {
            let group = chance.one_of(&["example.com/v1", "example.com/v1beta1", "apps/v1"]);
            Ok(toggle("groups down", &mut world.link.server.switches.groups_down, group))
        }
        10 => {
            let switch = &mut world.link.server.switches.empty_discovery;
            *switch = !*switch;
            Ok(format!("discovery is empty: {switch}"))
        }
        11 => {
            let resource = chance.one_of(&["widgets.example.com", "gadgets.example.com"]);
            Ok(toggle("broken resources", &mut world.link.server.switches.broken_resources, resource))
        }
        12 | 13 => definition(world, chance),
        16 | 17 => Ok(back_up(world)),
        18 | 19 => Ok(restore(world, chance)),
        14 | 15 | 20 | 21 => Ok(restart_server(world, chance)),
        26 | 27 => {
            let killed = world.kill();
            Ok(format!("{killed}; {}", restart_server(world, chance)))
        }
        22..=24 => Ok(pause(world, chance)),
        _ => Ok(world.kill()),
    }
}

/// Ends the faults, with two exceptions: deleted CRDs stay deleted, and an outage of all servers lasts as planned.
pub(super) fn clear(world: &mut World<'_>) {
    let switches = &mut world.link.server.switches;
    switches.empty_discovery = false;
    switches.groups_down.clear();
    switches.broken_resources.clear();
    world.link.fault_permille = 0;
    world.link.replicas.fill(Replica::default());
    world.link.clock_ahead_ms = 0;
    world.paused_until = Duration::ZERO;
    for reader in readers(&mut world.collector) {
        reader.stalled_until = Duration::ZERO;
    }
    world.start_if_dead();
}

fn readers(collector: &mut Option<Collector>) -> &mut [Reader] {
    collector.as_mut().map_or(&mut [], |collector| &mut collector.readers)
}

fn any_reader<'c>(collector: &'c mut Option<Collector>, chance: &mut Random) -> Option<&'c mut Reader> {
    let readers = &mut collector.as_mut()?.readers;
    let at = chance.below(readers.len());
    readers.get_mut(at)
}

fn close_watch(world: &mut World<'_>, chance: &mut Random) -> String {
    let Some(reader) = any_reader(&mut world.collector, chance) else { return "nothing to cut".into() };
    reader.close_watch(&mut world.link);
    format!("the watch of {} is cut", reader.resource.resource)
}

/// Compacts the server's event history, so that watches that lag behind fail with 410 Gone.
fn compact(world: &mut World<'_>, chance: &mut Random) -> String {
    let now = world.link.server.resource_version();
    let behind = u64::from(chance.within(0, 20));
    world.link.server.compact(now.saturating_sub(behind));
    if chance.permille(700) {
        world.link.server.close_all_watches();
    }
    format!("the server forgets all but {behind} versions")
}

fn stall(world: &mut World<'_>, chance: &mut Random) -> String {
    let until = world.link.now + chance.millis(100, 60_000);
    let Some(reader) = any_reader(&mut world.collector, chance) else { return "nothing to stall".into() };
    reader.stalled_until = until;
    format!("{} is held up until {} ms", reader.resource.resource, until.as_millis())
}

/// Adds `name` to the set, or removes it if it is there. Returns a description of the set.
fn toggle(what: &str, set: &mut BTreeSet<String>, name: &str) -> String {
    if !set.remove(name) {
        set.insert(name.into());
    }
    format!("{what}: {set:?}")
}

fn starts_for(chance: &mut Random) -> Duration {
    let max = chance.one_of(&STARTING_MS_MAX);
    chance.millis(0, max)
}

/// Starts an Orphan deletion of an owner with a dependent that the collector cannot see. The dependent is a custom
/// resource. This function first breaks the conversion webhook of the dependent's kind and kills the collector, so
/// that the restarted collector cannot list that kind.
pub(super) fn hide_dependents(world: &mut World<'_>, chance: &mut Random) -> Result<String, Violation> {
    let objects = &world.link.truth.objects;
    let mut hidden = Vec::new();
    for dependent in objects.values().filter(|o| o.kind.custom && !o.meta.being_deleted) {
        let owners = dependent.meta.owner_references.iter().filter_map(|r| objects.get(&r.uid));
        let owners = owners.filter(|owner| !owner.meta.being_deleted && owner.kind != dependent.kind);
        hidden.extend(owners.map(|owner| (dependent.kind, owner.clone())));
    }
    let Some((kind, owner)) = chance.pick(&hidden) else {
        return Ok("no custom resource has an owner".into());
    };
    world.link.server.switches.broken_resources.insert(kind.store());
    let killed = world.kill();
    let deleted = users::delete_with(&mut world.link, owner, "Orphan")?;
    Ok(format!("{} is broken; {killed}; somebody {deleted}", kind.plural))
}

/// Starts an outage: cuts all connections and takes all servers down. After the outage, each server needs a random time
/// to start serving custom resources.
fn go_away(world: &mut World<'_>, for_so_long: Duration, chance: &mut Random) {
    let link = &mut world.link;
    link.server.close_all_watches();
    link.down_until = link.now + for_so_long;
    // In a third of outages, reads hang instead of failing. The choice depends on the outage's duration, because
    // drawing another random number would change the runs of existing seeds.
    link.keeps_reads = for_so_long.as_millis().is_multiple_of(3);
    link.late.clear();
    link.late_records.clear();
    link.late_expiries.clear();
    for replica in &mut link.replicas {
        let starting_until = link.down_until + starts_for(chance);
        *replica = Replica { starting_until, ..Replica::default() };
    }
    if let Some(collector) = &mut world.collector {
        collector.for_each_request(|traffic, _| traffic.fail_in_flight(link.keeps_reads));
        collector.keeper.cut();
        collector.expirer.iter_mut().for_each(TtlController::fail_requests);
    }
}

fn restart_server(world: &mut World<'_>, chance: &mut Random) -> String {
    let away_max = chance.one_of(&[500, 2_000, 20_000]);
    let away = chance.millis(0, away_max);
    if world.link.replicas.len() > 1 && chance.permille(700) {
        return restart_replica(world, chance, away);
    }
    go_away(world, away, chance);
    let link = &mut world.link;
    let now = link.server.resource_version();
    let mut text = format!("the server is restarted, and away for {} ms", away.as_millis());
    if chance.permille(500) {
        link.server.compact(now);
    } else if let Some(replica) = link.replicas.first_mut() {
        text = format!("{text}; {}", fall_behind(replica, now, link.down_until, chance));
    }
    text
}

/// Restarts a random server, while the other one keeps serving requests. Does nothing if a server is already down.
fn restart_replica(world: &mut World<'_>, chance: &mut Random, away: Duration) -> String {
    let link = &mut world.link;
    let number = chance.below(link.replicas.len());
    let (now, version) = (link.now, link.server.resource_version());
    if link.replicas.iter().any(|replica| now < replica.down_until) {
        return "one server is away already".into();
    }
    link.close_watches_of(number);
    let replica = &mut link.replicas[number];
    replica.down_until = now + away;
    replica.starting_until = replica.down_until + starts_for(chance);
    let text = format!(
        "server {number} is restarted, away until {} ms, and without custom resources until {} ms",
        replica.down_until.as_millis(),
        replica.starting_until.as_millis()
    );
    if chance.permille(500) {
        return text;
    }
    let back_at = replica.down_until;
    format!("{text}; {}", fall_behind(replica, version, back_at, chance))
}

/// Makes a replica's watch cache lag behind the store for a random time.
fn fall_behind(replica: &mut Replica, version: u64, from: Duration, chance: &mut Random) -> String {
    let (behind, until) = (u64::from(chance.within(0, 30)), from + chance.millis(0, 60_000));
    replica.cache = Some((version.saturating_sub(behind), until));
    format!("its cache is {behind} versions behind until {} ms", until.as_millis())
}

/// Pauses the collector's process, like SIGSTOP and SIGCONT, or a machine that is suspended.
fn pause(world: &mut World<'_>, chance: &mut Random) -> String {
    if world.collector.is_none() {
        return "nothing to stop".into();
    }
    let long = chance.permille(500);
    let pause = if long { chance.millis(10_000, 120_000) } else { chance.millis(10, 10_000) };
    world.paused_until = world.link.now + pause;
    let mut text = format!("the collector is stopped for {} ms", pause.as_millis());
    // Sometimes restore the server during the pause. The collector must then discard its earlier reads.
    if long && world.backup.is_some() && chance.permille(600) {
        text = format!("{text}; {}", restore(world, chance));
        world.paused_until = world.paused_until.max(world.link.down_until);
    }
    text
}

fn back_up(world: &mut World<'_>) -> String {
    let version = world.link.server.resource_version();
    let (server, truth) = (world.link.server.snapshot(), world.link.truth.clone());
    world.backup = Some(Backup { server, version, truth });
    let mut text = format!("the server is backed up at version {version}");
    if has_restores(world.seed)
        && let Some(replica) = world.link.replicas.last_mut()
    {
        replica.cache = Some((version, world.link.now + BEHIND_AFTER_BACKUP));
        text += ", and the cache of one server stays there";
    }
    text
}

/// Restores the server from its backup, with a downtime of at least [`AWAY_MIN`]. Skips restores that the collector
/// could not detect; see "Restores from a backup" in `mod.rs`.
fn restore(world: &mut World<'_>, chance: &mut Random) -> String {
    if RESTORES_MAX <= world.link.restores {
        return "no more restores".into();
    }
    let Some(Backup { server, version, truth }) = &world.backup else { return "there is no backup".into() };
    let before = world.link.server.resource_version();
    let moves_forward = chance.permille(300);
    let is_noticed = |collector: &Collector| {
        let mut readers = collector.readers.iter();
        if moves_forward {
            readers.all(|reader| reader.is_quiet(&world.link))
        } else {
            readers.any(|reader| reader.is_ahead_of(*version))
        }
    };
    // While the collector is paused, restore only if no attempt is running and all its watches are open. Otherwise the
    // collector could trust a response from before the restore, or miss the restore (docs/gaps.md).
    let is_stopped = world.link.now < world.paused_until;
    let is_between = |collector: &Collector| {
        let asks_nothing =
            collector.workers.iter().all(|worker| worker.attempt.is_none()) && collector.keeper.is_idle();
        is_stopped && !(asks_nothing && collector.readers.iter().all(Reader::is_watching))
    };
    if !world.collector.as_ref().is_none_or(is_noticed) || world.collector.as_ref().is_some_and(is_between) {
        return "no restore: it would undo what no watch has shown".into();
    }
    let (server, truth) = (server.clone(), truth.clone());
    // A suspended instance could miss the restore.
    world.former_leader = None;
    let away = AWAY_MIN + chance.millis(0, 40_000);
    go_away(world, away, chance);
    let link = &mut world.link;
    link.server.restore(&server);
    link.truth.go_back_to(&truth);
    link.restores += 1;
    // Bump the resourceVersion and compact the history, as etcd's documentation recommends.
    if moves_forward {
        link.server.move_forward(before + 1_000);
    }
    link.restored_to = link.server.resource_version();
    readers(&mut world.collector).iter_mut().for_each(Reader::server_was_restored);
    let (after, away_ms) = (link.restored_to, away.as_millis());
    format!("the server is restored: from version {before} to {after}, and away for {away_ms} ms")
}

fn definition(world: &mut World<'_>, chance: &mut Random) -> Result<String, Violation> {
    let kind = if chance.permille(500) { &KINDS[4] } else { &KINDS[5] };
    if world.link.truth.is_served(kind) {
        let code = users::uninstall(&mut world.link, kind)?;
        Ok(format!("the definition of {} is deleted: {code}", kind.kind))
    } else {
        let code = users::install(&mut world.link, kind)?;
        Ok(format!("the definition of {} is installed: {code}", kind.kind))
    }
}

//! R3: several instances elect one that may write.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use std::time::Duration;

use gc_election::{LeaderElector, Lease, LeaseReply, LeaseRequest, Next, Timing};

const SECOND: Duration = Duration::from_secs(1);

/// A fake API server that stores one Lease.
#[derive(Default)]
struct Server {
    lease: Option<Lease>,
    version: u32,
    is_away: bool,
}

impl Server {
    fn answer(&mut self, request: LeaseRequest) -> LeaseReply {
        let (sent, is_create) = match request {
            _ if self.is_away => return LeaseReply::Failed,
            LeaseRequest::Read => return self.lease.clone().map_or(LeaseReply::NotFound, LeaseReply::Lease),
            LeaseRequest::Create(lease) => (lease, true),
            LeaseRequest::Update(lease) => (lease, false),
        };
        let is_current = |lease: &Lease| {
            !is_create && lease.uid == sent.uid && lease.resource_version == sent.resource_version
        };
        if !self.lease.as_ref().map_or(is_create, is_current) {
            return LeaseReply::Conflict;
        }
        let uid = if is_create { format!("uid-{}", self.version) } else { sent.uid.clone() };
        self.store(Lease { uid, ..sent });
        LeaseReply::Lease(self.lease.clone().unwrap())
    }

    fn store(&mut self, lease: Lease) {
        self.version += 1;
        self.lease = Some(Lease { resource_version: self.version.to_string(), ..lease });
    }
}

/// Several leader electors, which the test runs one after another, and a server that responds instantly.
struct Cluster {
    server: Server,
    instances: Vec<LeaderElector>,
    now: Duration,
}

impl Cluster {
    fn new(names: &[&str]) -> Cluster {
        let instances = names.iter().map(|name| LeaderElector::new(name, Timing::default())).collect();
        Cluster { server: Server::default(), instances, now: Duration::ZERO }
    }

    /// Runs the instances for `duration`, except those whose index is in `paused`. Returns the start and end of each
    /// leader's term, in seconds, for example `a 0.0-15.0`.
    fn run(&mut self, duration: Duration, paused: &[usize]) -> String {
        let end = self.now + duration;
        let mut terms: Vec<(usize, Duration, Duration)> = Vec::new();
        while self.now < end {
            for (at, elector) in self.instances.iter_mut().enumerate() {
                // The instances start at different moments, so their requests alternate.
                let is_started = SECOND * 7 * u32::try_from(at).unwrap() / 10 <= self.now;
                while is_started
                    && !paused.contains(&at)
                    && let Next::Send(request) = elector.next(self.now)
                {
                    let reply = self.server.answer(request);
                    elector.handle(self.now, reply);
                }
            }
            let leaders: Vec<usize> =
                (0..self.instances.len()).filter(|&at| self.instances[at].is_leader(self.now)).collect();
            assert!(leaders.len() <= 1, "{leaders:?} lead at {:?}", self.now);
            if let Some(&leader) = leaders.first() {
                match terms.last_mut() {
                    Some((last, _, to)) if *last == leader && *to == self.now => *to += SECOND / 10,
                    _ => terms.push((leader, self.now, self.now + SECOND / 10)),
                }
            }
            self.now += SECOND / 10;
        }
        let name = |at: usize| char::from(b'a' + u8::try_from(at).unwrap());
        let term = |(at, from, to): &(usize, Duration, Duration)| {
            format!("{} {:.1}-{:.1}", name(*at), from.as_secs_f32(), to.as_secs_f32())
        };
        terms.iter().map(term).collect::<Vec<_>>().join(", ")
    }
}

#[test]
fn r3_first_instance_leads_at_once() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    assert_eq!(cluster.run(60 * SECOND, &[]), "a 0.0-60.0");
    let views: Vec<_> = cluster.instances.iter().map(|it| (it.holder(), it.leader_until())).collect();
    assert_eq!(views, [(Some("a"), Some(68 * SECOND)), (Some("a"), None), (Some("a"), None)]);
    let lease = cluster.server.lease.unwrap();
    assert_eq!((lease.holder.as_str(), lease.transitions), ("a", 0));
}

#[test]
fn r3_paused_leader_stops_before_another_starts() {
    let mut cluster = Cluster::new(&["a", "b"]);
    cluster.run(SECOND, &[]);
    assert_eq!(cluster.run(29 * SECOND, &[0]), "a 1.0-10.0, b 15.7-30.0");
    // The paused process resumes. It must not consider itself the leader, even before its first request.
    assert!(!cluster.instances[0].is_leader(cluster.now));
    assert_eq!(cluster.run(10 * SECOND, &[]), "b 30.0-40.0");
    assert_eq!(cluster.server.lease.unwrap().transitions, 1);
}

#[test]
fn r3_released_lease_is_taken_over_at_once() {
    let mut cluster = Cluster::new(&["a", "b"]);
    cluster.run(3 * SECOND, &[]);
    let release = cluster.instances[0].release().unwrap();
    assert!(matches!(cluster.server.answer(release), LeaseReply::Lease(_)));
    assert_eq!(cluster.instances[0].release(), None);
    // A watch event notifies the other instance, so it does not wait for its next read.
    let now = cluster.now;
    cluster.instances[1].notify(now);
    assert_eq!(cluster.run(2 * SECOND, &[0]), "b 3.0-5.0");
}

#[test]
fn r3_leader_recreates_a_deleted_lease_at_once() {
    let mut cluster = Cluster::new(&["a", "b"]);
    cluster.run(10 * SECOND, &[]);
    cluster.server.lease = None;
    assert_eq!(cluster.run(30 * SECOND, &[]), "a 10.0-40.0");
}

#[test]
fn r3_conflicts_and_notifications_cause_no_busy_loop() {
    for reply in [LeaseReply::Conflict, LeaseReply::Failed] {
        let mut elector = LeaderElector::new("a", Timing::default());
        elector.next(SECOND);
        elector.handle(SECOND, reply);
        elector.notify(SECOND);
        assert_eq!(elector.next(SECOND), Next::Wait(SECOND + SECOND / 10));
    }
}

#[test]
fn r3_one_instance_leads_again_after_an_outage() {
    let mut cluster = Cluster::new(&["a", "b", "c"]);
    cluster.run(SECOND, &[]);
    cluster.server.is_away = true;
    assert_eq!(cluster.run(59 * SECOND, &[]), "a 1.0-10.0");
    cluster.server.is_away = false;
    let after = cluster.run(10 * SECOND, &[]);
    assert!(after.ends_with("-70.0") && !after.contains(','), "one leads soon: {after}");
}

/// `/readyz` fails if no leader is known, so each instance must remember the leader until the Lease expires.
#[test]
fn r3_the_leader_is_known_until_its_lease_expires() {
    let mut cluster = Cluster::new(&["a", "b"]);
    assert_eq!(cluster.instances[1].known_until(), None);
    cluster.run(10 * SECOND, &[]);
    cluster.server.is_away = true;
    for instance in &cluster.instances {
        let until = instance.known_until().unwrap() - cluster.now;
        assert!((23 * SECOND..=25 * SECOND).contains(&until), "15 s of the Lease and a margin: {until:?}");
    }
}

#[test]
fn r3_edited_or_deleted_lease_never_gives_two_leaders() {
    type Edit = fn(&mut Server);
    let edits: [(&str, Edit); 5] = [
        ("deleted", |server| server.lease = None),
        ("no holder", |server| edit(server, |lease| lease.holder.clear())),
        ("names b", |server| edit(server, |lease| lease.holder = "b".into())),
        ("names a stranger", |server| edit(server, |lease| lease.holder = "stranger".into())),
        ("short", |server| edit(server, |lease| lease.duration = SECOND)),
    ];
    for (name, edit) in edits {
        for tenths in 0..30 {
            let mut cluster = Cluster::new(&["a", "b", "c"]);
            cluster.run(10 * SECOND + tenths * SECOND / 10, &[]);
            edit(&mut cluster.server);
            cluster.run(40 * SECOND, &[]);
            let leader = cluster.instances.iter().position(|instance| instance.is_leader(cluster.now));
            assert!(leader.is_some(), "{name}, {tenths}: nobody leads");
        }
    }
}

fn edit(server: &mut Server, change: fn(&mut Lease)) {
    let mut lease = server.lease.clone().unwrap();
    change(&mut lease);
    server.store(lease);
}

/// There must never be more than one leader, even if clocks differ by hours and run up to 10 % fast or slow, messages
/// take up to three seconds, the server is unavailable, and processes are paused.
#[test]
fn r3_slow_networks_and_clock_skew_allow_one_leader() {
    let mut elections = 0;
    for seed in 1..=2_000_u64 {
        let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut random = move |below: u64| {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            state % below
        };
        let mut server = Server::default();
        let mut candidates: Vec<Candidate> = (0..3)
            .map(|at| Candidate {
                elector: LeaderElector::new(&format!("{at}"), Timing::default()),
                offset: SECOND * u32::try_from(random(100_000)).unwrap(),
                clock_speed_percent: 90 + u32::try_from(random(21)).unwrap(),
                request: None,
                reply: None,
                paused_until: Duration::ZERO,
            })
            .collect();
        let mut last_leader = None;
        for tick in 0..1_500 {
            let now = tick * SECOND / 10;
            server.is_away = random(200) == 0 || (server.is_away && random(50) != 0);
            for candidate in &mut candidates {
                candidate.step(&mut server, now, &mut random);
            }
            let is_leader = |at: &usize| {
                let candidate: &Candidate = &candidates[*at];
                candidate.elector.is_leader(candidate.clock(now))
            };
            let leaders: Vec<usize> = (0..3).filter(is_leader).collect();
            assert!(leaders.len() <= 1, "seed {seed}: {leaders:?} lead at {now:?}");
            if !leaders.is_empty() && last_leader != leaders.first().copied() {
                last_leader = leaders.first().copied();
                elections += 1;
            }
        }
    }
    assert!(4_000 < elections, "the leader changed only {elections} times");
}

struct Candidate {
    elector: LeaderElector,
    offset: Duration,
    clock_speed_percent: u32,
    /// The request on its way to the server, and when it arrives.
    request: Option<(Duration, LeaseRequest)>,
    /// The reply on its way back, and when it arrives.
    reply: Option<(Duration, LeaseReply)>,
    paused_until: Duration,
}

impl Candidate {
    fn clock(&self, now: Duration) -> Duration {
        self.offset + now * self.clock_speed_percent / 100
    }

    fn step(&mut self, server: &mut Server, now: Duration, random: &mut impl FnMut(u64) -> u64) {
        let delay = SECOND * u32::try_from(random(30)).unwrap() / 10;
        if let Some((_, request)) = self.request.take_if(|(at, _)| *at <= now) {
            self.reply = Some((now + delay, server.answer(request)));
        }
        if random(300) == 0 {
            self.paused_until = now + SECOND * u32::try_from(random(40)).unwrap();
        }
        if now < self.paused_until {
            return;
        }
        let clock = self.clock(now);
        if let Some((_, reply)) = self.reply.take_if(|(at, _)| *at <= now) {
            self.elector.handle(clock, reply);
        }
        if self.request.is_none()
            && self.reply.is_none()
            && let Next::Send(request) = self.elector.next(clock)
        {
            self.request = Some((now + delay, request));
        }
    }
}

/// client-go ignores the fraction of `renewTime`, so it can count the duration from a renewal that is up to a second
/// older than the last one.
#[test]
fn r3_written_duration_outlasts_the_leader() {
    let millis = Duration::from_millis;
    for (lease_duration, renew_deadline, written) in [
        (900, 600, 2),
        (1_000, 500, 2),
        (1_900, 1_800, 3),
        (10_001, 5_000, 11),
        (3_000, 2_000, 3),
        (15_000, 10_000, 15),
    ] {
        let (lease_duration, renew_deadline) = (millis(lease_duration), millis(renew_deadline));
        let mut elector =
            LeaderElector::new("a", Timing { lease_duration, renew_deadline, retry_period: millis(100) });
        elector.next(SECOND);
        elector.handle(SECOND, LeaseReply::NotFound);
        let Next::Send(LeaseRequest::Create(lease)) = elector.next(SECOND) else {
            panic!("no Lease is created")
        };
        assert_eq!(lease.duration, written * SECOND, "{lease_duration:?}");
    }
}

//! Clients that each need many connections, beside a model of the API servers.

use super::*;

const TICK: Duration = Duration::from_millis(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns when a handshake that begins now is complete. `None` if it never is.
type Server<'a> = &'a mut dyn FnMut(Duration) -> Option<Duration>;

#[derive(Clone, Copy)]
struct Running {
    id: HandshakeId,
    began_at: Duration,
    done_at: Option<Duration>,
}

/// A thread that needs a connection, and tries again after each timeout.
#[derive(Clone, Default)]
struct Opener {
    first: Option<Running>,
    hedge: Option<Running>,
    is_connected: bool,
}

impl Opener {
    /// Does what [`HedgedConnector`](crate::tls::hedge) does.
    fn step(&mut self, budget: &mut Handshakes, server: Server<'_>, now: Duration) {
        let is_done = |running: Running| running.done_at.is_some_and(|at| at <= now);
        let mut start = |id| Running { id, began_at: now, done_at: server(now) };
        let Some(first) = self.first else {
            self.first = budget.begin(now).map(start);
            return;
        };
        if let Some(hedge) = self.hedge {
            if is_done(hedge) {
                budget.end(hedge.id, HandshakeEnd::Connected, now);
                budget.end(first.id, HandshakeEnd::Connected, now);
                self.is_connected = true;
            } else if now >= hedge.began_at + LATE_AFTER {
                budget.end(hedge.id, HandshakeEnd::Failed, now);
                self.hedge = None;
            }
        } else if is_done(first) {
            budget.end(first.id, HandshakeEnd::Connected, now);
            self.is_connected = true;
        } else if now >= first.began_at + CONNECT_TIMEOUT {
            budget.end(first.id, HandshakeEnd::Failed, now);
            self.first = None;
        } else if now >= first.began_at + LATE_AFTER {
            self.hedge = budget.begin_hedge(first.id, now).map(&mut start);
        }
    }
}

/// Returns the time until each of the `clients` has all its `connections`, or `time_max`.
fn connect(clients: usize, connections: usize, time_max: Duration, server: Server<'_>) -> Duration {
    let client = |_| (Handshakes::new(Limited::All), vec![Opener::default(); connections]);
    let mut clients = Vec::from_iter((0..clients).map(client));
    let mut now = Duration::ZERO;
    while now < time_max && clients.iter().any(|(_, openers)| !openers.is_empty()) {
        for (budget, openers) in &mut clients {
            for opener in openers.iter_mut() {
                opener.step(budget, server, now);
            }
            openers.retain(|opener| !opener.is_connected);
        }
        now += TICK;
    }
    now
}

#[test]
fn f5_busy_server_stays_open_to_other_clients() {
    for clients in [1, 5] {
        let mut free_at = Duration::ZERO;
        let mut longest_queue = Duration::ZERO;
        let mut handshakes = 0;
        // It completes ten handshakes a second, also those that were abandoned.
        let took = connect(clients, 100, Duration::from_secs(120), &mut |now| {
            free_at = free_at.max(now) + Duration::from_millis(100);
            longest_queue = longest_queue.max(free_at - now);
            handshakes += 1;
            Some(free_at)
        });
        let needed = clients * 100;
        let queue_max = Duration::from_secs(if clients == 1 { 2 } else { 5 });
        assert!(longest_queue < queue_max, "{clients} clients: {longest_queue:?}");
        assert!(handshakes <= needed * 5 / 4, "{clients} clients: {handshakes} handshakes");
        assert!(took.as_secs_f64() < needed as f64 / 7.0, "{clients} clients: {took:?}");
    }
}

#[test]
fn s5_frozen_third_delays_connections_only_briefly() {
    let mut handshakes = 0;
    let took = connect(1, 100, CONNECT_TIMEOUT, &mut |now| {
        handshakes += 1;
        (handshakes % 3 != 0).then_some(now + TICK)
    });
    assert!(took < Duration::from_secs(5), "{took:?}");
}

#[test]
fn s5_hung_first_handshakes_do_not_block_the_others() {
    let mut handshakes = 0;
    let took = connect(1, 100, CONNECT_TIMEOUT, &mut |now| {
        handshakes += 1;
        (handshakes > WINDOW_MIN).then_some(now + TICK)
    });
    assert!(took < 2 * LATE_AFTER, "{took:?}");
}

#[test]
fn f5_silent_server_gets_few_handshakes() {
    let mut handshakes = 0;
    connect(1, 100, Duration::from_secs(60), &mut |_| {
        handshakes += 1;
        None
    });
    assert!(handshakes <= 40, "{handshakes}");
}

#[test]
fn s5_distant_server_gets_many_handshakes_at_once() {
    let took = connect(1, 600, CONNECT_TIMEOUT, &mut |now| Some(now + Duration::from_millis(130)));
    assert!(took < Duration::from_secs(2), "{took:?}");
}

#[test]
fn f5_window_starts_small_again_after_a_pause() {
    let mut budget = Handshakes::new(Limited::All);
    for _ in 0..100 {
        let id = budget.begin(Duration::ZERO).unwrap();
        budget.end(id, HandshakeEnd::Connected, Duration::ZERO);
    }
    assert_eq!(std::iter::from_fn(|| budget.begin(IDLE_MAX)).count(), WINDOW_MIN);
}

#[test]
fn command_waits_only_for_its_hedges() {
    let mut budget = Handshakes::new(Limited::OnlyHedges);
    let firsts = Vec::from_iter((0..200).map(|_| budget.begin(Duration::ZERO).unwrap()));
    assert_eq!(firsts.iter().filter_map(|first| budget.begin_hedge(*first, LATE_AFTER)).count(), 1);
}

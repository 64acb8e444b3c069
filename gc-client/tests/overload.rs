//! Which 429 makes the client send fewer requests at once, and which requests then wait.

use std::thread;
use std::time::{Duration, Instant};

use gc_client::{Client, Request};

use crate::support::{Server, anonymous_client, json, response, stalled_stream};

/// A request stops counting after a second. An observation that took longer says nothing, and is repeated.
const SEAT_LASTS: Duration = Duration::from_secs(1);

fn server() -> Server {
    Server::plain(|seen| match seen.line.as_str() {
        "GET /rejected" => response(
            429,
            "Content-Type: text/plain; charset=utf-8\r\n",
            "Too many requests, please try again later.",
        ),
        "GET /webhook" => {
            json(429, "", r#"{"kind":"Status","apiVersion":"v1","message":"denied","code":429}"#)
        }
        "GET /watch" => stalled_stream(""),
        _ => json(200, "", "{}"),
    })
}

/// Sends `first` with a new client. Then takes a seat, and returns what `observe` finds on another thread.
fn beside_taken_seat<T: Send>(first: fn(&Client), observe: fn(&Client) -> T) -> T {
    let server = server();
    for _ in 0..30 {
        let client = anonymous_client(&server.url());
        let began = Instant::now();
        first(&client);
        let _seat = client.wait_for_seat(Duration::ZERO).unwrap();
        let observed = thread::scope(|scope| {
            thread::Builder::new()
                .name("other".into())
                .spawn_scoped(scope, || observe(&client))
                .unwrap()
                .join()
        });
        if began.elapsed() < SEAT_LASTS {
            return observed.unwrap();
        }
    }
    panic!("the other thread waits for the seat");
}

fn get(client: &Client, path: &str) -> u16 {
    client.send(&Request::get(path, "")).unwrap().code
}

fn has_free_seat(client: &Client) -> bool {
    client.wait_for_seat(Duration::ZERO).is_some()
}

#[test]
fn f5_rejection_limits_the_whole_client() {
    assert!(!beside_taken_seat(|client| _ = get(client, "/rejected"), has_free_seat));
    assert!(!beside_taken_seat(|client| _ = client.open_watch("/rejected", "", SEAT_LASTS), has_free_seat));
}

#[test]
fn f5_429_of_a_webhook_limits_nothing() {
    assert!(beside_taken_seat(|client| _ = get(client, "/webhook"), has_free_seat));
}

#[test]
fn f5_watches_and_urgent_requests_never_wait() {
    let send_both = |client: &Client| {
        client.open_watch("/watch", "", Duration::from_secs(60)).unwrap();
        get(&client.urgent(), "/lease")
    };
    assert_eq!(beside_taken_seat(|client| _ = get(client, "/rejected"), send_both), 200);
}

#[test]
fn f5_requests_wait_for_a_seat() {
    let server = server();
    let client = anonymous_client(&server.url());
    get(&client, "/rejected");
    let began = Instant::now();
    let _seat = client.wait_for_seat(Duration::ZERO).unwrap();
    thread::scope(|scope| {
        let list = || client.open("/list", "", Duration::from_secs(60)).map(|_| began.elapsed());
        let list = thread::Builder::new().name("list".into()).spawn_scoped(scope, list).unwrap();
        assert_eq!(get(&client, "/own"), 200, "the seat is for this thread's requests");
        assert!(list.join().unwrap().unwrap() >= SEAT_LASTS);
    });
}

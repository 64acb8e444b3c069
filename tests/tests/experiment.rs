//! Tests that the demo scenario (`gc_tests::experiment`) fails if no garbage collector is running.

use std::time::Duration;

use gc_client::{Client, Config, Options};
use gc_tests::http::Front;
use gc_tests::sim::ApiServer;

#[test]
fn experiment_fails_without_a_garbage_collector() {
    let front = Front::start(ApiServer::new(7)).unwrap();
    let client = Client::new(&Config::plain(&front.url()), &Options::default()).unwrap();
    let mut out = Vec::new();
    let result = gc_tests::experiment::run(&client, "experiment", Duration::from_millis(200), &mut out);
    let error = result.unwrap_err().to_string();
    assert!(
        error.contains("foreground-child: it is terminating, with its finalizer; found: alive"),
        "{error}"
    );
    assert_eq!(out, b"");
}

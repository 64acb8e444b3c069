//! Checks how many requests `kubectl gc why` sends.

use std::collections::BTreeMap;

use crate::world::{run, start};

const OBJECTS_PER_KIND: u32 = 500;

/// This test only counts requests; `cargo xtask bench-why` measures the time.
#[test]
fn x1_why_lists_each_kind_once() {
    let objects: u32 = 1_000;
    let kinds = objects / OBJECTS_PER_KIND;
    let define = |kind| format!("define Thing{kind} thing{kind}s.example.com\n");
    let create = |number| format!("thing{}s/t{number} @shop\n", number / OBJECTS_PER_KIND);
    let world: String = (0..kinds).map(define).chain((0..objects).map(create)).collect();
    let (front, _) = start(&(world + "stopped namespace-controller\ndelete ns/shop"));
    front.with(|server| server.forget_requests());
    let output = run(&front, "why ns/shop").0;
    assert!(output.contains("Not deleted yet: thing0.example.com/t0, "), "{output}");
    let mut lists: BTreeMap<String, u32> = BTreeMap::new();
    front.with(|server| {
        for request in
            server.requests().filter(|it| it.target.contains("?limit=") && it.target.contains("/shop/"))
        {
            *lists.entry(request.target.clone()).or_default() += 1;
        }
    });
    assert!(kinds as usize <= lists.len() && lists.values().all(|count| *count == 1), "{lists:?}");
}

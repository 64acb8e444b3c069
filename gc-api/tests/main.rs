//! Tests of the data types.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod meta;
mod objects;
mod replies;
mod syntax;

use gc_api::{MetaBatch, MetaRef, Status, WatchEvent};

#[test]
fn kubernetes_83520_code_or_reason_requires_a_relist() {
    let is_expired = [(410, ""), (500, "Expired"), (500, "Gone"), (500, "InternalError")]
        .map(|(code, reason)| Status { code, reason: reason.into(), ..Status::default() }.is_expired());
    assert_eq!(is_expired, [true, true, true, false]);
}

#[test]
fn s5_event_size_is_close_to_its_allocated_memory() {
    let mut batch = MetaBatch::default();
    for _ in 0..100 {
        batch.push(&MetaRef { name: "web-5d9c7b6f4-x2k8p", namespace: "shop", ..MetaRef::default() });
    }
    let event = WatchEvent::Listed(batch);
    let allocated = allocation_counter::measure(|| drop(std::hint::black_box(event.clone()))).bytes_total;
    let estimate = event.objects().unwrap().bytes() as u64;
    assert!(estimate.abs_diff(allocated) < allocated / 10, "{estimate} instead of {allocated}");
}

#[test]
fn recorded_batch_keeps_its_objects() {
    let batch = MetaBatch::from(&MetaRef { name: "a", finalizers: &["orphan"], ..MetaRef::default() });
    let json = serde_json::to_string(&batch).unwrap();
    assert_eq!(serde_json::from_str::<MetaBatch>(&json).unwrap(), batch);
}

//! A relist of objects that are already in the graph must not allocate memory per object.

use std::time::Duration;

use gc_api::{Discovery, MetaBatch, MetaRef, OwnerReferenceRef, WatchEvent};
use gc_core::watches::{GraphBuilder, Notice, Output};
use gc_core::{Options, State};

use crate::resource;

#[test]
fn s5_an_unchanged_object_is_listed_without_allocating() {
    let owner = OwnerReferenceRef { api_version: "v1", kind: "ConfigMap", name: "o", ..Default::default() };
    let owners = ["o", "p"].map(|uid| OwnerReferenceRef { uid, ..owner });
    let dependent = MetaRef { resource_version: "7", owner_references: &owners, ..Default::default() };
    let mut batch = MetaBatch::default();
    for uid in (0..1_000).map(|n| n.to_string()) {
        batch.push(&MetaRef { uid: &uid, name: &uid, ..dependent });
    }
    let (mut state, mut builder) = (State::new(Options::default()), GraphBuilder::default());
    let (mut output, now) = (Output::default(), Duration::ZERO);
    let discovery =
        Discovery { resources: vec![resource("", "configmaps", "ConfigMap")], ..Discovery::default() };
    builder.discovered(&mut state, now, &discovery, &mut output);
    let Notice::Start(monitor, _) = output.notices.remove(0) else { panic!("nothing is watched") };
    let event = WatchEvent::Listed(batch);
    let mut list = || {
        builder.handle_event(&mut state, now, now, monitor, &event, &mut output);
        output.effects.clear();
    };
    list();
    let memory = allocation_counter::measure(list);
    assert!(memory.count_total < 10, "{} allocations for 1,000 objects", memory.count_total);
}

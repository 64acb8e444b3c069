//! Tests of gc-core's decision logic. Most of them are text scripts that run in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::needless_pass_by_value, reason = "an `Expect` is written in place, by value")]

mod attempts;
mod breaker;
mod leader_election;
mod live_page;
mod namespaces;
mod owner;
mod preview;
mod recording;
mod script;
mod ttl;
mod watches;

use gc_core::ApiResource;

/// A namespaced resource, as discovery returns it.
fn resource(group: &str, resource: &str, kind: &str) -> ApiResource {
    ApiResource {
        group: group.into(),
        version: "v1".into(),
        resource: resource.into(),
        kind: kind.into(),
        namespaced: true,
        preferred: true,
        can_delete: true,
        can_list: true,
        can_watch: true,
    }
}

/// Joins short lines with `; ` to keep transcripts compact.
fn fill(text: &str) -> String {
    let mut filled = String::new();
    let mut width = 0;
    for line in text.lines() {
        width += line.len() + 2;
        if width <= 110 && !filled.is_empty() {
            filled += "; ";
        } else if !filled.is_empty() {
            width = line.len();
            filled += "\n";
        }
        filled += line;
    }
    filled
}

//! Runs a small garbage collector against a server in memory. `collector.rs` is the part to copy, and the crate's
//! README lists its limits.
#![allow(clippy::print_stdout, reason = "an example prints its result")]

mod collector;
mod server;
#[cfg(test)]
mod tests;

use server::{Server, config_map};

fn main() {
    for deletion in collect_cascade() {
        println!("deleted {deletion}");
    }
}

fn collect_cascade() -> Vec<String> {
    let server = Server::new(&[
        config_map("grandchild", &["child"]),
        config_map("child", &["gone"]),
        config_map("shared", &["gone", "alive"]),
        config_map("alive", &[]),
    ]);
    collector::run(&server, server.watch());
    server.deletions.take()
}

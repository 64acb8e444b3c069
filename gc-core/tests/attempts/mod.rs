//! Tests of attempts, with the environment described as text.

mod cascades;
mod coordinates;
mod data;
mod delete;
mod doubts;
mod from_graph;
mod guards;
mod journal;
mod limits;
mod malformed;
mod operators;
mod orphan;
mod state;
mod world;

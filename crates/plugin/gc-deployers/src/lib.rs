#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod helm;
pub mod sync;
pub mod wanted;

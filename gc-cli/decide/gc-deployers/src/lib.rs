#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod deployer;
pub mod helm;
pub mod sync;
pub mod wanted;

pub use deployer::Deployer;

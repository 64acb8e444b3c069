//! The steps that several commands have in common. No module here imports a command.

pub(crate) mod audit;
pub(crate) mod diagnosis;
pub(crate) mod driver;
pub(crate) mod loss;
pub(crate) mod mounts;
pub(crate) mod past;
pub(crate) mod safe_point;
pub(crate) mod save;
pub(crate) mod syncs;
pub(crate) mod ttl;
pub(crate) mod unread;
pub(crate) mod volumes;
pub(crate) mod wake;

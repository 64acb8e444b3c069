//! Prints results and errors: as text for people, as JSON or YAML for scripts, or as a graph. Sends no request.

pub(crate) mod coverage;
pub(crate) mod failure;
pub(crate) mod finding;
pub(crate) mod graph;
pub(crate) mod json;
pub(crate) mod kinds;
pub(crate) mod progress;
pub(crate) mod report;
pub(crate) mod rights;
pub(crate) mod row;
pub(crate) mod section;
pub(crate) mod style;
pub(crate) mod text;
pub(crate) mod ttl;

//! The targets of log lines: the names that the log shows and that filters match.

use std::borrow::Cow;

use log::{Level, Metadata};

/// The names of all crates of this project begin with this.
pub(super) const OWN_PREFIX: &str = "gc_";

/// Whether a line may be logged at all (R2). The crates of this project never log secrets. Of other libraries, only
/// warnings and errors are safe: `ureq` traces the bytes of each request, including the token.
pub(super) fn is_safe(metadata: &Metadata<'_>) -> bool {
    metadata.level() <= Level::Warn || metadata.target().starts_with(OWN_PREFIX)
}

/// The target that the log shows for a module. The crates that make up the daemon all appear as `gc_daemon`, and the
/// crate `gc-NAME-run` of an optional part appears as `gc_daemon::NAME`.
pub(super) fn shown_target(module: &str) -> Cow<'_, str> {
    let (package, path) = module.split_at(module.find("::").unwrap_or(module.len()));
    if let Some(name) = package.strip_prefix(OWN_PREFIX).and_then(|name| name.strip_suffix("_run")) {
        return format!("gc_daemon::{name}{path}").into();
    }
    let parts = [
        ("gc_controllers", "gc_daemon"),
        ("gc_serve", "gc_daemon::serve"),
        ("gc_telemetry", "gc_daemon"),
        ("gc_threads", "gc_daemon"),
    ];
    let shown = parts.iter().find_map(|(name, shown)| Some(format!("{shown}{}", module.strip_prefix(name)?)));
    shown.map_or(module.into(), Cow::Owned)
}

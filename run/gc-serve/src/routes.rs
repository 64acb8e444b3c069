//! Maps each path to its page. The verbosity has its own module, and optional parts have their own pages.

use std::time::{Duration, Instant};

use gc_graph::Uid;
use gc_telemetry::metrics;
use gc_telemetry::status::{HoldFilter, Status};
use gc_threads::lock;

use crate::answer::{Answer, JSON, PLAIN_TEXT};
use crate::pages::Pages;
use crate::request::{Query, parameter};

/// The maximum number of UIDs in a request for a part of the graph. For more objects, the whole graph is more useful.
const UIDS_MAX: usize = 100;
/// The content type that kube-controller-manager uses for the graph.
const GRAPHVIZ: &str = "text/vnd.graphviz";

const INDEX: &str = "\
gc-daemon, the Kubernetes garbage collector

/healthz    whether the process lives (as /livez)
/livez      whether the process lives; ?verbose lists the checks
/readyz     whether it collects; ?verbose lists the checks
/status     what keeps objects from being deleted; ?format=json for programs;
            ?namespace=NAMESPACE and ?limit=N select the held deletions; ?limit=N also the objects of a dry run
/metrics    OpenMetrics where the scraper asks for it, else Prometheus text
/debug/controllers/garbage-collector-controller/graph
            the ownership graph in DOT; ?uid=UID (up to 100 of them) for the part around these objects
/debug/controllers/garbagecollector/graph
            the same, under the name that older versions of Kubernetes use
/flagz      the flags that are in effect, also those from --config
/configz    the same in JSON, which --config can read
/statusz    the version, the commit, and when gc-daemon was started
/debug/flags/v
            PUT changes how much is logged: the body 4, or ?to=4, has the effect of -v 4
";

fn index(pages: &Pages) -> String {
    std::iter::once(INDEX).chain(pages.parts.iter().map(|part| part.index())).collect()
}

/// Renders `/statusz`, with some of the fields that Kubernetes' own components show there.
fn statusz(uptime: Duration, commit: &str) -> String {
    let started = jiff::Timestamp::now().checked_sub(uptime).unwrap_or_default();
    let (seconds, version) = (uptime.as_secs(), env!("CARGO_PKG_VERSION"));
    format!(
        "gc-daemon statusz\n\nStarted: {started:.0}\nUp: {seconds} s\nBinary version: {version}\nCommit: {commit}\n"
    )
}

/// Renders a health check. Its reasons can name objects, so only a trusted client gets them.
pub(crate) fn health_check(
    path: &str,
    query: &Query,
    pages: &Pages,
    is_trusted: &dyn Fn() -> bool,
) -> Answer {
    let health = &pages.sources.health;
    let endpoint = path.trim_start_matches('/');
    let now = Instant::now();
    let mut report = if endpoint == "readyz" { health.readyz(now) } else { health.livez(now) };
    if report.has_reasons() && !is_trusted() {
        report = report.without_reasons();
    }
    let body = report.body(endpoint, parameter(query, "verbose").is_some());
    Answer { code: report.code(), ..Answer::ok(PLAIN_TEXT, body) }
}

/// Renders the page for an authorized request. `accepts` says whether the client has asked for a media type.
pub(crate) fn page(path: &str, query: &Query, accepts: &dyn Fn(&str) -> bool, pages: &Pages) -> Answer {
    let Pages { sources, metrics, graph_dot, .. } = pages;
    let flags = || lock(&pages.flags).clone();
    match path {
        "/" => Answer::ok(PLAIN_TEXT, index(pages)),
        "/status" => status(query, accepts(JSON), pages),
        "/metrics" => {
            let (content_type, page) = if accepts("application/openmetrics-text") {
                (metrics::OPEN_METRICS_CONTENT_TYPE, metrics.open_metrics())
            } else {
                (metrics::PROMETHEUS_TEXT_CONTENT_TYPE, metrics.prometheus_text())
            };
            page.map_or_else(|e| Answer::error(500, &e.to_string()), |page| Answer::ok(content_type, page))
        }
        "/debug/controllers/garbage-collector-controller/graph"
        | "/debug/controllers/garbagecollector/graph" => {
            let uids = query.iter().filter(|(key, _)| key == "uid");
            let uids: Vec<Uid> = uids.map(|(_, uid)| Uid::new(uid)).collect();
            if uids.len() > UIDS_MAX {
                return Answer::error(400, "more than 100 UIDs; ask for the whole graph without ?uid=");
            }
            Answer::ok(GRAPHVIZ, graph_dot(&uids))
        }
        "/flagz" => Answer::ok(PLAIN_TEXT, flags().iter().map(|(key, it)| format!("{key}={it}\n")).collect()),
        "/configz" => Answer::json(&(pages.to_config)(flags())),
        "/statusz" => Answer::ok(PLAIN_TEXT, statusz(sources.start.elapsed(), pages.commit)),
        _ => Answer::error(404, "no such page; / lists them"),
    }
}

fn status(query: &Query, accepts_json: bool, pages: &Pages) -> Answer {
    let Ok(limit) = parameter(query, "limit").map(str::parse).transpose() else {
        return Answer::error(400, "limit must be a whole number");
    };
    let mut holds = HoldFilter::default();
    (holds.namespace, holds.limit) = (parameter(query, "namespace").unwrap_or_default(), limit);
    let status = || Status::filtered(&pages.sources, pages.lease.as_ref(), &holds);
    match parameter(query, "format").unwrap_or(if accepts_json { "json" } else { "text" }) {
        "json" => Answer::json(&status()),
        "text" => Answer::ok(PLAIN_TEXT, status().to_string()),
        other => Answer::error(400, &format!("unknown format {other:?}; use json or text")),
    }
}

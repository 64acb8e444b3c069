//! Fuzz targets for `Status` objects and discovery.

use std::time::Duration;

use gc_client::{ApiResource, Discovery, Response, discover_with, parse_status};
use serde_json::Value;

use super::{Memory, Target, ensure, ensure_one_line, outline};
use crate::fuzz::wire::{WORDS, recorded};
use crate::sim::{ApiServer, Request, Timestamp};

/// Fuzzes the parsing of error responses.
pub(super) const STATUS: Target = Target {
    name: "status",
    promise: "an error response becomes one short line, and proves an absence only if it names the object",
    corpus: || recorded(|value| value["kind"] == "Status").into_iter().map(String::into_bytes).collect(),
    words: WORDS,
    memory: Memory { fixed_bytes: 64 << 10, per_input_byte: 200 },
    check: check_status,
};

fn check_status(body: &[u8]) -> Result<String, String> {
    let status = parse_status(404, Some(Duration::from_secs(1)), body);
    let line = status.to_string();
    ensure_one_line(&line)?;
    ensure(line.len() <= 4 << 10, || format!("a line of {} bytes", line.len()))?;
    let kept = [&status.reason, &status.message, &status.kind, &status.group, &status.uid];
    ensure(kept.iter().all(|text| text.len() <= 4 << 10), || "a field of more than 4 KiB is kept".into())?;
    // Parse the body independently with serde_json, to check that `proves_absent` is true only for a `NotFound` status
    // that names the requested object.
    let value: Value = serde_json::from_slice(body).unwrap_or_default();
    let name = value["details"]["name"].as_str().unwrap_or_default();
    let says_so = value["kind"] == "Status" && value["apiVersion"] == "v1" && value["reason"] == "NotFound";
    let resource = ApiResource { resource: status.kind.clone(), ..ApiResource::default() };
    for asked in ["a", name, &status.name] {
        ensure(
            !status.proves_absent(&resource, asked) || (says_so && asked == name && !name.is_empty()),
            || format!("this proves the absence of {asked:?}: {status:?}"),
        )?;
    }
    Ok(format!("{} {}", status.is_status, status.reason.len()))
}

/// Fuzzes the parsing of discovery responses. Each line of the input is one response, `PATH TYPE CODE BODY`, where
/// `TYPE` is an index into `CONTENT_TYPES`.
pub(super) const DISCOVERY: Target = Target {
    name: "discovery",
    promise: "discovery is deterministic, has one-line errors, and returns no more resources than the responses have",
    corpus: discovery_corpus,
    words: &[
        b"\"kind\":\"APIGroupDiscoveryList\",", b"\"kind\":\"APIVersions\",", b"\"kind\":\"APIGroupList\",", b"\"items\":[", b"\"versions\":[",
        b"\"resources\":[", b"{\"resource\":\"a\",\"responseKind\":{\"kind\":\"A\"},\"scope\":\"Namespaced\",\"verbs\":[\"delete\"]},",
        b"\"freshness\":\"Stale\",", b"null", b"\"metadata\":{\"name\":\"g\"},", b"{\"version\":\"v1\"}", b"\n/apis/g/v1 0 200 ", b"\n/api 1 200 ",
        b"404 ", b"406 ", b"503 ", b"\\n", b"..", b"?", b"#", b"%2f",
    ],
    memory: Memory { fixed_bytes: 512 << 10, per_input_byte: 400 },
    check: check_discovery,
};

const CONTENT_TYPES: &[&str] = &[
    "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList",
    "application/json",
    "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList;charset=utf-8",
    "text/plain",
];

fn answers(input: &[u8], path: &str) -> Response {
    for line in input.split(|b| *b == b'\n') {
        let mut words = line.splitn(4, |b| *b == b' ');
        let mut word = || String::from_utf8_lossy(words.next().unwrap_or_default()).into_owned();
        if word() == path {
            let content_type = word().parse::<usize>().unwrap_or_default() % CONTENT_TYPES.len();
            return Response {
                code: word().parse().unwrap_or(200),
                content_type: CONTENT_TYPES[content_type].into(),
                body: words.next().unwrap_or_default().to_vec(),
                ..Response::default()
            };
        }
    }
    Response { code: 404, body: b"404 page not found".to_vec(), ..Response::default() }
}

fn check_discovery(input: &[u8]) -> Result<String, String> {
    let ask = || discover_with(&|path, _| Ok(answers(input, path)));
    let found = ask();
    ensure(found == ask(), || "another answer the second time".into())?;
    match found {
        Err(error) => {
            ensure_one_line(&error.to_string())?;
            Ok(outline(&error.to_string()))
        }
        Ok(Discovery { resources, failed, .. }) => {
            ensure(resources.len() <= input.len(), || "more resources than bytes".into())?;
            for (version, why) in &failed {
                ensure_one_line(version)?;
                ensure_one_line(why)?;
            }
            for resource in &resources {
                ensure(!resource.kind.is_empty() || !resource.preferred, || {
                    format!("no kind: {resource:?}")
                })?;
                let twice = resources.iter().filter(|other| {
                    other.preferred
                        && resource.preferred
                        && (&other.group, &other.resource) == (&resource.group, &resource.resource)
                });
                ensure(twice.count() <= 1, || format!("preferred in two versions: {resource:?}"))?;
                let path = resource.path("n", "a");
                ensure(is_plain_path(&path), || format!("{path:?} would be another path"))?;
            }
            Ok(format!("{} {}", resources.len().min(9), failed.len().min(9)))
        }
    }
}

/// Whether a URL path has only ordinary segments, and nothing with a special meaning, such as `..` or `?`.
fn is_plain_path(path: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-._~%/".contains(c);
    path.chars().all(plain)
        && path.split('/').skip(1).all(|part| !part.is_empty() && part != "." && part != "..")
}

/// The simulated API server's responses for aggregated discovery and for legacy discovery.
fn discovery_corpus() -> Vec<Vec<u8>> {
    let mut server = ApiServer::new(1);
    let mut answers = |accept: &str, paths: &[&str]| {
        let mut lines = String::new();
        for path in paths {
            let body = server.handle(Timestamp::UNIX_EPOCH, &Request::get(path).accepting(accept)).value();
            let content_type = if body["kind"] == "APIGroupDiscoveryList" { 0 } else { 1 };
            lines += &format!("{path} {content_type} 200 {body}\n");
        }
        lines.into_bytes()
    };
    vec![
        answers(CONTENT_TYPES[0], &["/api", "/apis"]),
        answers("", &["/api", "/apis", "/api/v1", "/apis/apps/v1", "/apis/batch/v1"]),
    ]
}

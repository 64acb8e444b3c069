//! Handles list requests, including pagination and lists at an earlier resourceVersion.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::registry::Scope;
use super::render::{Form, List};
use super::request::{Request, Response};
use super::select::Selector;
use super::status::{ApiError, ErrorBody};
use super::store::{State, in_namespace};

/// The options of a list, except the selectors.
struct ListOptions {
    limit: usize,
    continue_token: Option<Token>,
    /// If set, the objects are listed as they were at this resourceVersion. `None` means the current state.
    exactly: Option<u64>,
}

/// A decoded continue token.
struct Token {
    /// The resourceVersion at which every page of the list is read. If `None`, the next page is read from the current
    /// state, and may be inconsistent with the earlier pages.
    resource_version: Option<u64>,
    /// The last key of the previous page.
    after: String,
}

/// Handles a list request. If `cached` is set, it holds the resourceVersion and the objects of a stale watch cache.
/// These objects are listed unless the request asks for an exact resourceVersion.
pub(crate) fn list(
    state: &State,
    cached: Option<(u64, BTreeMap<String, Arc<Value>>)>,
    scope: &Scope,
    request: &Request,
    form: Form,
    now: Timestamp,
) -> Result<Response, ApiError> {
    let resource = &*scope.resource;
    let selector = Selector::parse(resource, request)?;
    let options = ListOptions::parse(request, state.resource_version)?;
    let exactly = options.continue_token.as_ref().map_or(options.exactly, |t| t.resource_version);
    let past = match (exactly, cached) {
        (Some(version), _) => Some((version, past(state, scope, version, options.continue_token.as_ref())?)),
        (None, cached) => cached,
    };
    let empty = BTreeMap::new();
    let present = state.stores.get(&resource.store).map_or(&empty, |s| &s.objects);
    let objects = past.as_ref().map_or(present, |(_, objects)| objects);
    let after = options.continue_token.as_ref().map_or("", |t| t.after.as_str());
    let wanted: Vec<(&String, &Arc<Value>)> = objects
        .iter()
        .filter(|(key, object)| {
            key.as_str() > after && in_namespace(key, &scope.namespace) && selector.matches(object)
        })
        .collect();
    let resource_version = past.as_ref().map_or(state.resource_version, |(version, _)| *version);
    let take = if options.limit == 0 { wanted.len() } else { options.limit.min(wanted.len()) };
    let more = wanted.len() - take;
    let page = &wanted[..take];
    let continue_token = match page.last() {
        Some((last, _)) if more > 0 => encode_token(&json!(resource_version), last),
        _ => String::new(),
    };
    let page = List {
        scope,
        items: page.iter().map(|(_, object)| &***object).collect(),
        resource_version,
        continue_token,
        remaining: (more > 0 && selector.is_empty()).then_some(more),
    };
    form.list(&page, now)
}

/// Returns the objects as they were at `version`. Fails if the server has not reached that version, or has compacted
/// it.
fn past(
    state: &State,
    scope: &Scope,
    version: u64,
    continue_token: Option<&Token>,
) -> Result<BTreeMap<String, Arc<Value>>, ApiError> {
    if version > state.resource_version {
        return Err(ApiError::too_large_resource_version(version, state.resource_version));
    }
    if let Some(objects) = state.at_version(&scope.resource, version) {
        return Ok(objects);
    }
    let Some(token) = continue_token else {
        return Err(ApiError::expired("The resourceVersion for the provided list is too old."));
    };
    let mut error =
        ApiError::expired("The continue token is too old. The one in this response gives the other objects.");
    if let ErrorBody::Status(status) = &mut error.body {
        status["metadata"] = json!({"continue": inconsistent_token(&token.after)});
    }
    Err(error)
}

impl ListOptions {
    fn parse(request: &Request, current: u64) -> Result<ListOptions, ApiError> {
        let version_text = request.query("resourceVersion").unwrap_or_default();
        let version_match = request.query("resourceVersionMatch").unwrap_or_default();
        let continue_text = request.query("continue").unwrap_or_default();
        check_match(&version_text, &version_match, &continue_text, request)?;
        let version = parse_version(&version_text).map_err(|why| ApiError::bad_request(&why))?;
        let mut limit = parse_limit(&request.query("limit").unwrap_or_default())?;
        // kube-apiserver serves `resourceVersion=0` from its watch cache, and then ignores `limit`.
        if version_text == "0" {
            limit = 0;
        }
        if continue_text.is_empty() {
            let exact = version_match == "Exact" || version_match.is_empty() && limit > 0;
            if version > current {
                return Err(ApiError::too_large_resource_version(version, current));
            }
            let exactly = (version > 0 && exact).then_some(version);
            return Ok(ListOptions { limit, continue_token: None, exactly });
        }
        if version > 0 {
            let message = "specifying resource version is not allowed when using continue";
            return Err(ApiError::bad_request(message));
        }
        let token =
            parse_token(&continue_text).ok_or_else(|| ApiError::bad_request("invalid continue token"))?;
        Ok(ListOptions { limit, continue_token: Some(token), exactly: None })
    }
}

/// Rejects invalid uses of `resourceVersionMatch` and `sendInitialEvents` in a list request, like `ValidateListOptions`
/// in apimachinery.
fn check_match(version: &str, version_match: &str, token: &str, request: &Request) -> Result<(), ApiError> {
    let is_valid = match version_match {
        "" => true,
        "Exact" => !["", "0"].contains(&version) && token.is_empty(),
        "NotOlderThan" => !version.is_empty() && token.is_empty(),
        _ => false,
    };
    if is_valid && request.query("sendInitialEvents").is_none() {
        return Ok(());
    }
    let why = "resourceVersionMatch or sendInitialEvents: Invalid value";
    Err(ApiError::invalid("meta.k8s.io", "ListOptions", "", why))
}

/// Parses a resourceVersion. An empty string is 0.
pub(crate) fn parse_version(text: &str) -> Result<u64, String> {
    if text.is_empty() {
        return Ok(0);
    }
    text.parse().map_err(|_| format!("resourceVersion: Invalid value: {text:?}"))
}

/// Parses a limit. An empty or negative value is 0, which means no limit.
fn parse_limit(text: &str) -> Result<usize, ApiError> {
    if text.is_empty() {
        return Ok(0);
    }
    let limit: i64 =
        text.parse().map_err(|_| ApiError::bad_request(&format!("limit: Invalid value: {text:?}")))?;
    Ok(usize::try_from(limit).unwrap_or(0))
}

/// The encoding of continue tokens. Like `RawURLEncoding` in Go, it has no padding and ignores unused bits in the last
/// character.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &URL_SAFE,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(base64::engine::DecodePaddingMode::RequireNone),
);

/// Encodes a continue token like `pkg/storage/continue.go` in k8s.io/apiserver.
fn encode_token(version: &Value, after: &str) -> String {
    let token = json!({"v": "meta.k8s.io/v1", "rv": version, "start": format!("{after}\0")});
    BASE64.encode(token.to_string())
}

/// A token that continues the list from the current state.
fn inconsistent_token(after: &str) -> String {
    encode_token(&json!(-1), after)
}

fn parse_token(text: &str) -> Option<Token> {
    let token: Value = serde_json::from_slice(&BASE64.decode(text).ok()?).ok()?;
    let after = token["start"].as_str()?.strip_suffix('\0').filter(|_| token["v"] == "meta.k8s.io/v1")?;
    Some(Token { resource_version: token["rv"].as_u64(), after: after.into() })
}

//! Parses the value of each kind of flag, and checks its limits.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use gc_api::parse_duration;
use gc_core::cascades::{CASCADE_LIMIT_MAX, CascadeLimit, RESTORED};
use gc_loss::scratch::ExemptOwner;
use gc_serve::TlsVersion;
use gc_telemetry::logging::{LogFormat, VERBOSITY_MAX};
use gc_telemetry::text::{DNS_SUBDOMAIN_BYTES_MAX, is_dns_subdomain};

use super::controllers::{Controller, ControllerChoice};

/// The upper bound for flags that set a number of workers. More workers would only wait for the API server, which
/// limits concurrent writes.
const WORKERS_MAX: usize = 1_000;
/// The upper bound for `--kube-api-qps` and `--kube-api-burst`. No API server handles more, so a larger value is a
/// typo.
const REQUESTS_MAX: usize = 10_000;
/// The lowest nonzero `--kube-api-qps`. At a lower rate, the collector could not keep up with new garbage.
const QPS_MIN: f32 = 0.1;
/// The upper bound for duration flags: ten years. For an unlimited wait, `--orphan-wait-limit` accepts 0.
const DURATION_MAX: Duration = Duration::from_secs(10 * 365 * 86_400);

/// The loopback address for metrics and health checks; `None` turns them off. This is a type alias, because clap would
/// treat a plain `Option` as "the flag is absent".
pub(crate) type MetricsBindAddress = Option<SocketAddr>;

/// Why a value is refused. The message follows the flag and its value.
#[derive(Debug, thiserror::Error)]
pub(super) enum Invalid {
    /// The value breaks a rule whose text is constant.
    #[error("{0}")]
    Rule(&'static str),
    #[error("must be a whole number from {min} to {max}")]
    WholeNumber { min: usize, max: usize },
    #[error("must be data, a whole number from 1 to {CASCADE_LIMIT_MAX}, or RESOURCE=N such as pods=10")]
    TotalLimit,
    #[error("must be a number from {QPS_MIN} to {REQUESTS_MAX}, or 0 for no limit")]
    Qps,
    #[error(
        "is not a controller; use {}, or * for the first four",
        Controller::ALL.map(Controller::name).join(", ")
    )]
    Controller,
}

pub(super) fn path(text: &str) -> Result<PathBuf, Invalid> {
    // An empty path may come from an unset shell variable. Ignoring the flag, as kubectl does, could then select the
    // wrong cluster.
    if text.trim().is_empty() {
        return Err(Invalid::Rule("is empty; set it to a file, or remove the flag"));
    }
    if text.contains('\0') {
        return Err(Invalid::Rule("contains a NUL character; correct the path"));
    }
    Ok(PathBuf::from(text))
}

pub(super) fn context_name(text: &str) -> Result<String, Invalid> {
    if text.is_empty() {
        return Err(Invalid::Rule(
            "is empty; set it to a context, or remove the flag to use the current one",
        ));
    }
    if text.chars().any(char::is_control) {
        return Err(Invalid::Rule(
            "contains a control character; kubectl config get-contexts lists the names",
        ));
    }
    Ok(text.to_owned())
}

pub(super) fn namespace_name(text: &str) -> Result<String, Invalid> {
    if !is_dns_label(text) {
        return Err(Invalid::Rule(
            "must be a name of at most 63 lowercase letters, digits and hyphens, such as kube-system",
        ));
    }
    Ok(text.to_owned())
}

pub(super) fn namespace_pattern(text: &str) -> Result<String, Invalid> {
    let text = text.trim();
    let example = text.strip_suffix('*').map_or_else(|| text.to_owned(), |prefix| format!("{prefix}a"));
    if !is_dns_label(&example) {
        return Err(Invalid::Rule("must be the name of a namespace, or a prefix and *, such as test-*"));
    }
    Ok(text.to_owned())
}

pub(super) fn label(text: &str) -> Result<String, Invalid> {
    let text = text.trim();
    let (key, value) = text.split_once('=').unwrap_or((text, ""));
    let is_name = |name: &str| is_dns_label(&name.to_ascii_lowercase().replace(['_', '.'], "-"));
    let is_key =
        key.split_once('/').map_or(is_name(key), |(prefix, name)| is_dns_subdomain(prefix) && is_name(name));
    if !is_key || !(value.is_empty() || is_name(value)) {
        return Err(Invalid::Rule("must be a label as KEY or KEY=VALUE, such as example.com/scratch=true"));
    }
    Ok(text.to_owned())
}

pub(super) fn owner_kind(text: &str) -> Result<Option<ExemptOwner>, Invalid> {
    match text.trim() {
        "none" => Ok(None),
        kind => ExemptOwner::parse(kind)
            .map(Some)
            .ok_or(Invalid::Rule("must be KIND.GROUP such as Job.batch, KIND.GROUP:direct, or none")),
    }
}

pub(super) fn object_name(text: &str) -> Result<String, Invalid> {
    if !is_dns_subdomain(text) {
        return Err(Invalid::Rule(
            "must be a name of lowercase letters, digits, hyphens and dots, such as my-name.example",
        ));
    }
    Ok(text.to_owned())
}

pub(super) fn object_name_or_all(text: &str) -> Result<String, Invalid> {
    if text == "*" { Ok(text.to_owned()) } else { object_name(text) }
}

pub(super) fn workers(text: &str) -> Result<usize, Invalid> {
    whole_number(text, 1, WORKERS_MAX)
}

pub(super) fn controller_choice(text: &str) -> Result<ControllerChoice, Invalid> {
    let text = text.trim();
    if text == "*" {
        return Ok(ControllerChoice { controller: None, runs: true });
    }
    let (name, runs) = text.strip_prefix('-').map_or((text, true), |name| (name, false));
    let controller = Controller::ALL.into_iter().find(|it| it.names().0 == name || it.names().1 == name);
    if controller.is_none() {
        return Err(Invalid::Controller);
    }
    Ok(ControllerChoice { controller, runs })
}

pub(super) fn cascade_limit(text: &str) -> Result<CascadeLimit, Invalid> {
    // The word has no number, because `data=N` limits a resource of that name.
    if text.trim() == "data" {
        return Ok(CascadeLimit::data());
    }
    let (text, share) = text.split_once(':').unwrap_or((text, "0%"));
    let percent = share.strip_suffix('%').and_then(|number| whole_number(number, 0, 99).ok());
    let percent = percent.ok_or(Invalid::Rule("must end in a share below 100%, as in pods=100:5%"))?;
    let Some((resource, number)) = text.split_once('=') else {
        // Reject 0 as ambiguous: here it would allow no deletions, but in other flags it means "no limit".
        let objects = whole_number(text, 1, CASCADE_LIMIT_MAX).map_err(|_| Invalid::TotalLimit)?;
        return Ok(CascadeLimit { resource: None, objects, percent });
    };
    let resource = Some(group_resource(resource)?);
    if 0 < percent && resource.as_deref() == Some(RESTORED) {
        return Err(Invalid::Rule("cannot have a share; remove it"));
    }
    Ok(CascadeLimit { resource, objects: whole_number(number, 0, CASCADE_LIMIT_MAX)?, percent })
}

pub(super) fn burst(text: &str) -> Result<u32, Invalid> {
    whole_number(text, 0, REQUESTS_MAX)
}

pub(super) fn verbosity(text: &str) -> Result<u8, Invalid> {
    whole_number(text, 0, VERBOSITY_MAX.into())
}

pub(super) fn port(text: &str) -> Result<u16, Invalid> {
    whole_number(text, 0, u16::MAX.into())
}

pub(super) fn bind_address(text: &str) -> Result<IpAddr, Invalid> {
    text.parse().map_err(|_| Invalid::Rule("must be an IP address such as 0.0.0.0 or ::, without a port"))
}

/// Parses a duration in Go's notation, such as `1h30m`, `45s` or `0`.
pub(super) fn duration(text: &str) -> Result<Duration, Invalid> {
    let duration = parse_duration(text).and_then(|duration| Duration::try_from(duration).ok());
    let duration = duration.filter(|duration| *duration <= DURATION_MAX);
    duration.ok_or(Invalid::Rule("must be a duration such as 45s, 10m or 1h30m"))
}

pub(super) fn whole_seconds(text: &str) -> Result<Duration, Invalid> {
    let duration = duration(text)?;
    if duration.subsec_nanos() == 0 {
        Ok(duration)
    } else {
        Err(Invalid::Rule("must be whole seconds, such as 24h"))
    }
}

/// 0 could be meant as "no limit", and would empty the trash.
pub(super) fn trash_age(text: &str) -> Result<Duration, Invalid> {
    Some(duration(text)?).filter(|age| 3_600 <= age.as_secs()).ok_or(Invalid::Rule("must be at least 1h"))
}

pub(super) fn trash_size(text: &str) -> Result<u64, Invalid> {
    let bytes = gc_api::quantity(&text.into()).map(|bytes| bytes as u64).filter(|bytes| 4 << 20 <= *bytes);
    bytes.ok_or(Invalid::Rule("must be a size of at least 4Mi, such as 500Mi or 2Gi"))
}

pub(super) fn namespaced_name(text: &str) -> Result<String, Invalid> {
    let (namespace, name) = text.split_once('/').ok_or(Invalid::Rule("must be NAMESPACE/NAME"))?;
    Ok(format!("{}/{}", namespace_name(namespace)?, object_name(name)?))
}

fn whole_number<N: TryFrom<usize>>(text: &str, min: usize, max: usize) -> Result<N, Invalid> {
    let number = text.parse().ok().filter(|number| (min..=max).contains(number));
    number.and_then(|number| N::try_from(number).ok()).ok_or(Invalid::WholeNumber { min, max })
}

pub(super) fn qps(text: &str) -> Result<f32, Invalid> {
    match text.parse::<f32>() {
        // The range excludes NaN and infinity.
        Ok(number) if number == 0.0 || (QPS_MIN..=REQUESTS_MAX as f32).contains(&number) => Ok(number),
        _ => Err(Invalid::Qps),
    }
}

pub(super) fn boolean(text: &str) -> Result<bool, Invalid> {
    gc_api::parse_boolean(text).map_err(Invalid::Rule)
}

pub(super) fn log_format(text: &str) -> Result<LogFormat, Invalid> {
    match text {
        "text" => Ok(LogFormat::Text),
        "json" => Ok(LogFormat::Json),
        _ => Err(Invalid::Rule("must be text or json")),
    }
}

pub(super) fn tls_version(text: &str) -> Result<TlsVersion, Invalid> {
    match text {
        "VersionTLS10" | "VersionTLS11" | "VersionTLS12" => Ok(TlsVersion::Tls12),
        "VersionTLS13" => Ok(TlsVersion::Tls13),
        _ => Err(Invalid::Rule("must be VersionTLS12 or VersionTLS13")),
    }
}

pub(super) fn metrics_bind_address(text: &str) -> Result<MetricsBindAddress, Invalid> {
    if text == "0" {
        return Ok(None);
    }
    if let Some(port) = text.strip_prefix("localhost:").and_then(|port| port.parse().ok()) {
        return Ok(Some(SocketAddr::from((Ipv4Addr::LOCALHOST, port))));
    }
    match text.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_loopback() => Ok(Some(address)),
        Ok(_) => {
            Err(Invalid::Rule("is not a loopback address, and only these are allowed; use 127.0.0.1:PORT"))
        }
        Err(_) => Err(Invalid::Rule("must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off")),
    }
}

/// Validates a resource name as kubectl prints it: `deployments.apps`, or `pods` for the core group.
pub(super) fn group_resource(text: &str) -> Result<String, Invalid> {
    let text = text.trim();
    let group = text.split_once('.').map(|(_, group)| group);
    // The core group has no name, so reject `pods.core` and `pods.v1`.
    let is_valid_group =
        group.is_none_or(|group| group.len() <= DNS_SUBDOMAIN_BYTES_MAX && !matches!(group, "core" | "v1"));
    if !text.split('.').all(is_dns_label) || !is_valid_group {
        return Err(Invalid::Rule(
            "is not a resource; write the plural and the group, such as deployments.apps or pods",
        ));
    }
    Ok(text.to_owned())
}

/// Checks for a DNS label (RFC 1123): at most 63 lower-case letters, digits and inner hyphens.
fn is_dns_label(text: &str) -> bool {
    text.len() <= 63 && !text.contains('.') && is_dns_subdomain(text)
}

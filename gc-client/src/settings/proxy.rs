//! Reads the proxy from environment variables by the rules of Go's `net/http.ProxyFromEnvironment`, as client-go does.
//!
//! ureq's built-in handling of `NO_PROXY` does not support CIDR blocks, which clusters use for their networks.

use std::net::IpAddr;

use ureq::http::Uri;

use crate::settings::environment::Environment;
use crate::settings::error::Location;
use crate::settings::secret::Secret;

/// Returns the proxy URL from `HTTPS_PROXY` or `HTTP_PROXY`, depending on the server's scheme, and the variable that it
/// came from. Returns `None` if the variable is not set, or if the server is on loopback or matches `NO_PROXY`.
pub(crate) fn from_environment(environment: &Environment<'_>, server: &Uri) -> Option<(Secret, Location)> {
    let (names, default_port) = match server.scheme_str() {
        Some("https") => (["HTTPS_PROXY", "https_proxy"], 443),
        _ => (["HTTP_PROXY", "http_proxy"], 80),
    };
    let (name, url) = names.into_iter().find_map(|name| environment.get(name).map(|url| (name, url)))?;
    let exempt = environment.get("NO_PROXY").or_else(|| environment.get("no_proxy")).unwrap_or_default();
    let host = without_brackets(server.host().unwrap_or_default());
    let port = server.port_u16().unwrap_or(default_port);
    if is_loopback(host) || exempt.split(',').any(|entry| matches(entry.trim(), host, port)) {
        return None;
    }
    Some((Secret::new(url), Location::new("the environment", format!("${name}"))))
}

pub(crate) fn is_loopback(host: &str) -> bool {
    let host = without_brackets(host);
    host.eq_ignore_ascii_case("localhost")
        || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

pub(crate) fn without_brackets(host: &str) -> &str {
    host.strip_circumfix('[', ']').unwrap_or(host)
}

/// Whether an entry of `NO_PROXY` matches `host` and `port`. An entry can be `*`, an address, a CIDR block
/// (`10.0.0.0/8`), a domain with its subdomains (`example.com`), or only the subdomains (`.example.com`,
/// `*.example.com`). Addresses and domains may end in `:port`.
fn matches(entry: &str, host: &str, port: u16) -> bool {
    if entry == "*" {
        return true;
    }
    let address = host.parse::<IpAddr>().ok();
    if let Some((network, bits)) = entry.split_once('/') {
        return address.is_some_and(|address| in_block(address, network, bits));
    }
    let (name, wanted_port) = split_port(entry);
    if name.is_empty() || wanted_port.is_some_and(|wanted| wanted != port) {
        return false;
    }
    if let Ok(wanted) = without_brackets(name).parse::<IpAddr>() {
        return address == Some(wanted);
    }
    let (name, host) = (name.to_ascii_lowercase(), host.to_ascii_lowercase());
    let domain = name.trim_prefix('*');
    match domain.strip_prefix('.') {
        Some(_) => host.ends_with(domain),
        None => host == domain || host.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.')),
    }
}

fn split_port(entry: &str) -> (&str, Option<u16>) {
    if entry.parse::<IpAddr>().is_ok() {
        return (entry, None);
    }
    match entry.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?))) {
        Some((name, port)) => (name, Some(port)),
        None => (entry, None),
    }
}

fn in_block(address: IpAddr, network: &str, bits: &str) -> bool {
    let (Ok(network), Ok(bits)) = (network.parse::<IpAddr>(), bits.parse::<u32>()) else { return false };
    let (address, network, width) = match (address, network) {
        (IpAddr::V4(a), IpAddr::V4(n)) => (u128::from(a.to_bits()), u128::from(n.to_bits()), 32),
        (IpAddr::V6(a), IpAddr::V6(n)) => (a.to_bits(), n.to_bits(), 128),
        (IpAddr::V4(_), IpAddr::V6(_)) | (IpAddr::V6(_), IpAddr::V4(_)) => return false,
    };
    bits <= width && (address ^ network).checked_shr(width - bits).unwrap_or(0) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r1_no_proxy_follows_go() {
        let cases = [
            ("*", "a.b", true),
            ("10.0.0.0/8", "10.1.2.3", true),
            ("10.0.0.0/8", "11.1.2.3", false),
            ("0.0.0.0/0", "11.1.2.3", true),
            ("10.0.0.0/33", "10.1.2.3", false),
            ("fd00::/8", "fd12::1", true),
            ("::/0", "fd12::1", true),
            ("10.0.0.0/8", "ten.example", false),
            ("10.1.2.3", "10.1.2.3", true),
            ("[fd12::1]:6443", "fd12::1", true),
            ("fd12::1", "fd12::1", true),
            ("example.com", "example.com", true),
            ("example.com", "api.EXAMPLE.com", true),
            ("example.com", "badexample.com", false),
            (".example.com", "example.com", false),
            ("*.example.com", "api.example.com", true),
            ("example.com:6443", "example.com", true),
            ("example.com:443", "example.com", false),
            ("", "example.com", false),
        ];
        for (entry, host, expected) in cases {
            assert_eq!(matches(entry, host, 6443), expected, "{entry} {host}");
        }
    }

    #[test]
    fn r1_proxy_variable_depends_on_scheme_and_host() {
        let proxy_for = |url: &str| {
            let get = |name: &str| match name {
                "HTTPS_PROXY" => Some("http://secure:1".to_owned()),
                "http_proxy" => Some("http://plain:2".to_owned()),
                "NO_PROXY" => Some("10.0.0.0/8, internal".to_owned()),
                _ => None,
            };
            let environment = Environment { get: &get, service_account: "/none".into() };
            from_environment(&environment, &url.parse().unwrap()).map(|(url, _)| url.reveal_str().to_owned())
        };
        assert_eq!(proxy_for("https://api.example.com"), Some("http://secure:1".into()));
        assert_eq!(proxy_for("http://api.example.com"), Some("http://plain:2".into()));
        assert_eq!(proxy_for("https://10.0.0.1:443"), None);
        assert_eq!(proxy_for("https://api.internal"), None);
        assert_eq!(proxy_for("https://127.0.0.1:6443"), None);
        assert_eq!(proxy_for("https://[::1]:6443"), None);
        assert_eq!(proxy_for("https://localhost:6443"), None);
    }
}

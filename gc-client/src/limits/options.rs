//! The limits and timeouts of a client.

use std::time::Duration;

/// The default of [`Options::response_timeout`]. It is slightly longer than the API server's default request timeout of
/// 60 s, so that the server times out first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(65);

/// The options of a [`Client`](crate::Client). The server and the credentials are in [`Config`](crate::Config).
#[derive(Clone, Debug)]
pub struct Options {
    /// The maximum number of requests in flight; 0 is treated as 1. Lists and watches do not count against this limit.
    pub max_in_flight: usize,
    /// The maximum number of requests per second, like `--kube-api-qps` of kube-controller-manager; 0 for no limit.
    pub qps: f32,
    /// The number of requests that may be sent at once before `qps` limits the rate, like `--kube-api-burst` of
    /// kube-controller-manager.
    pub burst: u32,
    /// The timeout for the response headers, and for each read of the body. Lists and watches have separate timeouts.
    pub response_timeout: Duration,
    /// The `User-Agent` header, which appears in the audit log. The API server uses the part before the first `/` as
    /// the field manager of patches.
    pub user_agent: String,
}

impl Default for Options {
    /// 64 requests in flight, no rate limit, 65 s for a response, the user agent `gc-client/VERSION`.
    fn default() -> Options {
        Options {
            max_in_flight: 64,
            qps: 0.0,
            burst: 0,
            response_timeout: RESPONSE_TIMEOUT,
            user_agent: concat!("gc-client/", env!("CARGO_PKG_VERSION")).into(),
        }
    }
}

//! The credentials that a request carries.

use crate::settings::secret::Secret;
use crate::tls::pem::PemText;

/// The credentials for a request.
#[derive(Clone, Debug)]
pub(crate) struct Credential {
    /// The value of the header `Authorization`.
    pub(crate) authorization: Option<Secret>,
    /// A client certificate and its key, from a plugin.
    pub(crate) identity: Option<(PemText, PemText)>,
    /// When the exec plugin must run again.
    pub(crate) renew_at: Option<jiff::Timestamp>,
}

impl Credential {
    /// Whether the credential has expired or is about to expire, so that the exec plugin must run again.
    pub(crate) fn is_stale(&self) -> bool {
        self.renew_at.is_some_and(|at| at <= jiff::Timestamp::now())
    }
}

pub(crate) fn bearer(token: &str) -> Secret {
    Secret::new(format!("Bearer {token}"))
}

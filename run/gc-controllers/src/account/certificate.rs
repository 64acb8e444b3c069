//! Warns before the client certificate expires. Afterwards, the API server answers 401 without a reason.

use jiff::{SignedDuration, Timestamp};
use log::warn;

use crate::context::Context;

/// The alert GcDaemonCertificateExpires has the same period.
const WARN_BEFORE: SignedDuration = SignedDuration::from_hours(14 * 24);
/// The time between two warnings about a certificate that is still valid.
const WARNING_INTERVAL: SignedDuration = SignedDuration::from_hours(24);

#[derive(Debug, Default)]
pub(crate) struct CertificateCheck {
    warned_at: Option<Timestamp>,
}

impl CertificateCheck {
    /// Reads the date anew each time, because the client reloads certificate files.
    pub(crate) fn run(&mut self, context: &Context) {
        let expiry = context.client.certificate_expiry();
        context.metrics.account().certificate_expiry = expiry;
        let Some(expiry) = expiry else { return };
        if let Some(warning) = self.take_warning(expiry, Timestamp::now()) {
            warn!(
                "{warning}; renew it in the kubeconfig and restart gc-daemon, as in docs/alerts.md#gcdaemoncertificateexpires"
            );
        }
    }

    fn take_warning(&mut self, expiry: Timestamp, now: Timestamp) -> Option<String> {
        if expiry < now {
            // This line must not get lost among the 401s. The logger prints it at most once a minute.
            return Some(format!("the client certificate expired at {expiry}"));
        }
        let has_warned = self.warned_at.is_some_and(|at| now.duration_since(at) < WARNING_INTERVAL);
        if has_warned || WARN_BEFORE <= expiry.duration_since(now) {
            return None;
        }
        self.warned_at = Some(now);
        Some(format!("the client certificate expires at {expiry}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2c_certificate_warns_daily_and_after_expiry() {
        let expiry: Timestamp = "2030-01-01T00:00:00Z".parse().unwrap();
        let soon = Some("the client certificate expires at 2030-01-01T00:00:00Z");
        let past = Some("the client certificate expired at 2030-01-01T00:00:00Z");
        let mut check = CertificateCheck::default();
        for (hours_left, expected) in
            [(337, None), (335, soon), (312, None), (311, soon), (1, soon), (-1, past), (-2, past)]
        {
            let now = expiry - SignedDuration::from_hours(hours_left);
            assert_eq!(check.take_warning(expiry, now).as_deref(), expected, "{hours_left}");
        }
    }
}

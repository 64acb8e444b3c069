//! Checks of gc-daemon's own account, which the discovery thread runs (R2c). They only report, and stop no request.

mod certificate;
mod permissions;

pub(crate) use certificate::CertificateCheck;
pub(crate) use permissions::PermissionCheck;

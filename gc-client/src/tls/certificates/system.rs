//! The certificate authorities that the operating system trusts.

use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls_native_certs::{load_certs_from_paths, load_native_certs};

/// The bundles that Go looks for on Linux. It uses the first one that exists.
const SYSTEM_BUNDLES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The directories that Go reads on Linux.
const SYSTEM_DIRECTORIES: [&str; 2] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/// Reads the platform's trust store, or `$SSL_CERT_FILE` and `$SSL_CERT_DIR`. Unreadable files are skipped.
pub(super) fn system_roots() -> Vec<CertificateDer<'static>> {
    let mut roots = load_native_certs().certs;
    // In Go, each variable replaces only its own default. In rustls-native-certs, each replaces both defaults.
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    match (is_set("SSL_CERT_FILE"), is_set("SSL_CERT_DIR")) {
        (false, true) => {
            let bundle = SYSTEM_BUNDLES.map(Path::new).into_iter().find(|path| path.exists());
            roots.extend(load_certs_from_paths(bundle, None).certs);
        }
        (true, false) => {
            let read = |directory| load_certs_from_paths(None, Some(Path::new(directory))).certs;
            roots.extend(SYSTEM_DIRECTORIES.into_iter().flat_map(read));
        }
        _ => {}
    }
    roots
}

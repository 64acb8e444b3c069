//! Keeps a statically linked glibc from loading libraries of the node (R1).
//!
//! glibc loads each name service (NSS module) that /etc/nsswitch.conf lists, such as `myhostname` or `resolve`. Such a
//! module needs the node's own glibc, and a static program crashes if that is another version. Only `files` and `dns`
//! need no library, from glibc 2.34 on.
#![allow(unsafe_code, reason = "no safe interface or environment variable replaces nsswitch.conf")]

use std::ffi::{CStr, c_char, c_int};

/// The databases that the program can ask, and the services for each.
const BUILT_IN_SERVICES: [(&CStr, &CStr); 2] = [
    // `getaddrinfo`, for the API server and for proxies.
    (c"hosts", c"files dns"),
    // `getpwuid_r`, for the home directory if `HOME` is not set.
    (c"passwd", c"files"),
];

unsafe extern "C" {
    /// Declared in `<nss.h>`. Returns 0 after a success.
    fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
}

/// Replaces the node's name services with those that are part of glibc. Call this before any other thread starts.
pub(crate) fn use_built_in_name_services() -> Result<(), String> {
    for (database, services) in BUILT_IN_SERVICES {
        // SAFETY: Both arguments are static strings that end with NUL. glibc changes its table without a lock, but no
        // other thread exists that could read it.
        let status = unsafe { __nss_configure_lookup(database.as_ptr(), services.as_ptr()) };
        if status != 0 {
            return Err(format!(
                "glibc cannot set the name services of {database:?}; check that /etc/nsswitch.conf is readable and valid"
            ));
        }
    }
    Ok(())
}

//! Why the daemon cannot start or continue. Each message is one line that says what to do.

use std::{fmt, io};

use gc_api::Propagation;
use gc_controllers::ttl::config_error::ConfigError as TtlConfigError;
use gc_controllers::ttl::list::ListError;
use gc_serve::CertificateError;
use gc_threads::ThreadError;

#[derive(Debug)]
pub(crate) enum Error {
    Client(gc_client::ConfigError),
    Controllers(gc_controllers::Error),
    Thread(ThreadError),
    Certificate(CertificateError),
    /// An optional part cannot start.
    #[cfg_attr(not(feature = "default"), allow(dead_code, reason = "not every part can fail"))]
    Extra(String),
    TtlConfig(TtlConfigError),
    TtlList(ListError),
    /// `--ttl-config` has a profile for a controller that does not run.
    ProfileWithoutController {
        profile: String,
        controller: &'static str,
    },
    /// The garbage collector ignores a resource whose deletions it would have to finish.
    IgnoredJobs {
        resource: String,
        controller: &'static str,
        policy: Propagation,
    },
    /// The address cannot be bound. `flag` includes its value.
    Listen {
        flag: String,
        error: io::Error,
    },
    Sighup(io::Error),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(error) => error.fmt(f),
            Self::Controllers(error) => error.fmt(f),
            Self::Thread(error) => error.fmt(f),
            Self::Certificate(error) => error.fmt(f),
            Self::Extra(message) => f.write_str(message),
            Self::TtlConfig(error) => error.fmt(f),
            Self::TtlList(error) => error.fmt(f),
            Self::ProfileWithoutController { profile, controller } => {
                write!(
                    f,
                    "--ttl-config: has a profile for {profile}, but --controllers leaves out {controller}"
                )
            }
            Self::IgnoredJobs { resource, controller, policy } => write!(
                f,
                "--gc-ignored-resources {resource}: {controller} deletes them with the policy {policy}, which needs \
                 the garbage collector; remove the resource here, or set `propagation: Background` in --ttl-config"
            ),
            Self::Listen { flag, error } => match error.kind() {
                io::ErrorKind::WouldBlock => ThreadError::cannot_start("http", error).fmt(f),
                io::ErrorKind::PermissionDenied => {
                    write!(f, "{flag}: {error}; ports below 1024 need root, use another one")
                }
                io::ErrorKind::AddrNotAvailable => {
                    write!(f, "{flag}: {error}; use an address of this machine")
                }
                _ => write!(f, "{flag}: {error}; use a free port"),
            },
            Self::Sighup(error) => write!(f, "cannot wait for SIGHUP: {error}"),
        }
    }
}

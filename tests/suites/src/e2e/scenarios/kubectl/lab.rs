//! The servers and files that all rows share.
//!
//! | Variable | Value |
//! |---|---|
//! | `SERVER` | The URL of the API server |
//! | `RELAY`, `PLAIN` | The URLs of the relays with and without TLS, see [`super::relay`] |
//! | `PROXY`, `SOCKS` | The URLs of the proxies, see [`super::proxies`] |
//! | `FAR_SERVER`, `FAR_PLAIN` | `SERVER` and `PLAIN` with a host name that only the proxies resolve |
//! | `UNUSED` | The URL of a server that no row may contact |
//! | `PKI` | The directory with the files from `setup/certificates.sh` |

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::proxies::Proxies;
use super::relay::{Relay, Traffic};
use super::row::{Part, Place, Row};
use super::shell::{self, Shell, Variables};
use super::users::{self, AUDIT_POLICY, User};
use super::verdict::Observation;
use super::{Programs, objects};
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::flags::E2e;
use crate::support::net;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{is_installed, output};
use crate::support::rig::{self, Extras, Rig};
use crate::support::threads::lock;

const CERTIFICATES: &str = include_str!("setup/certificates.sh");
const EXEC_PLUGIN: &str = include_str!("setup/get-token");
/// How long the audit log may lag behind a response.
const AUDIT_DELAY: Duration = Duration::from_secs(2);

/// An API server with objects and users, and what each of the two programs needs to reach it.
pub struct Lab {
    rig: Rig,
    /// For kubectl and for the plugin.
    sides: [Side; 2],
    has_terminals: bool,
    has_pods: bool,
    dir: RunDir,
    _programs: Programs,
}

/// Each program has its own relays and proxies, so that both can run at the same time.
struct Side {
    variables: Variables,
    traffic: Arc<Mutex<Traffic>>,
}

impl Lab {
    pub fn start(flags: &E2e) -> Result<Lab> {
        ensure(is_installed("openssl"), || "the comparison with kubectl needs openssl; install it".into())?;
        let (programs, dir) = (Programs::find(flags)?, RunDir::new("gc-kubectl")?);
        let exec_plugin = programs.dir().join("get-token");
        fs::write(&exec_plugin, EXEC_PLUGIN)
            .and_then(|()| fs::set_permissions(&exec_plugin, fs::Permissions::from_mode(0o700)))
            .doing(|| format!("cannot write {}", exec_plugin.display()))?;
        let pki = dir.subdirectory("pki")?;
        let mut openssl = Command::new("sh");
        openssl.args(["-ec", CERTIFICATES]).current_dir(&pki);
        output("certificates.sh", openssl)?;

        let users = users::all(&format!("of-{}-{}", std::process::id(), Timestamp::now().as_nanosecond()));
        let extras = Extras {
            audit_policy: Some(AUDIT_POLICY),
            apiserver_flags: certificate_flags(&pki)?,
            authority: Some(pki.join("ca.crt")),
            users: users::token_file(&users),
            ..Extras::default()
        };
        let rig = Rig::start_with(rig::binaries_of(&flags.suite.servers, &[])?, extras)?;
        objects::create(rig.api())?;
        let side = || Side::start(&rig, &pki, &users, &programs);
        let sides = [side()?, side()?];
        let [has_terminals, has_pods] =
            [Place::Terminal(""), Place::Pod].map(|it| shell::is_possible(it, dir.path()));
        Ok(Lab { rig, sides, has_terminals, has_pods, dir, _programs: programs })
    }

    /// What rows in `place` need and this machine lacks.
    pub fn unmet_need(&self, place: Place) -> Option<&'static str> {
        match place {
            Place::Terminal(_) if !self.has_terminals => Some("util-linux-script"),
            Place::Pod if !self.has_pods => Some("user-namespaces"),
            _ => None,
        }
    }

    /// Runs kubectl and the plugin at the same time, in directories below `name`.
    pub fn run(&self, name: &str, row: &Row) -> Result<[Observation; 2]> {
        let audit_log = self.rig.audit_log();
        let (offset, since) = (fs::metadata(&audit_log).map_or(0, |it| it.len()), Timestamp::now());
        let ([for_kubectl, for_plugin], dir) = (&self.sides, self.dir.file(name));
        let kubectl = for_kubectl.start_shell(&dir.join("kubectl"), row, &row.kubectl)?;
        let plugin = for_plugin.start_shell(&dir.join("plugin"), row, &row.plugin)?;
        let mut seen =
            [for_kubectl.observe(kubectl, &row.kubectl)?, for_plugin.observe(plugin, &row.plugin)?];
        let ended = Instant::now();
        let is_expected = [(&seen[0], &row.kubectl), (&seen[1], &row.plugin)]
            .map(|(seen, part)| part.identity.is_some() && seen.status != Some(1));
        [seen[0].identities, seen[1].identities] =
            eventually("the audit log is written", Duration::MAX, || {
                let found = users::identities(&audit_log, offset, since)?;
                let is_missing =
                    is_expected.iter().zip(&found).any(|(is_expected, it)| *is_expected && it.is_empty());
                let is_late = is_missing && ended.elapsed() < AUDIT_DELAY;
                Ok(if is_late { Poll::NotYet(String::new()) } else { Poll::Done(found) })
            })?;
        Ok(seen)
    }
}

impl Side {
    fn start(rig: &Rig, pki: &Path, users: &[User], programs: &Programs) -> Result<Side> {
        let traffic = Arc::new(Mutex::new(Traffic::default()));
        let (server, relay) = (rig.address(), Relay::new(rig.address(), pki, Arc::clone(&traffic))?);
        let token = users.iter().find(|user| user.name == "gateway").map(|user| user.token.clone());
        let plain = relay.clone().serve_plain(token.unwrap_or_default())?;
        let proxies = Proxies { ports: [server.port(), plain.port()], traffic: Arc::clone(&traffic) };
        let recorded = Arc::clone(&traffic);
        let unused = net::serve("unused", move |_| {
            lock(&recorded).route.insert("unused");
            Ok(())
        })?;
        let variables = [
            ("PATH", format!("{}:{}", programs.dir().display(), std::env::var("PATH").unwrap_or_default())),
            // This replaces kubectl's default server, localhost:8080, which could be somebody's cluster.
            ("KUBERNETES_MASTER", format!("http://{unused}")),
            ("UNUSED", format!("https://{unused}")),
            ("SERVER", format!("https://{server}")),
            ("RELAY", format!("https://{}", relay.serve_tls()?)),
            ("PLAIN", format!("http://{plain}")),
            ("PROXY", format!("http://{}", proxies.clone().serve_http()?)),
            ("SOCKS", format!("socks5://{}", proxies.serve_socks()?)),
            ("FAR_SERVER", format!("https://api.invalid:{}", server.port())),
            ("FAR_PLAIN", format!("http://api.invalid:{}", plain.port())),
            ("PKI", pki.display().to_string()),
        ];
        let tokens = users.iter().map(|user| (user.name, user.token.clone()));
        let variables = variables.into_iter().chain(tokens).map(|(name, value)| (name.to_uppercase(), value));
        Ok(Side { variables: variables.collect(), traffic })
    }

    fn start_shell(&self, home: &Path, row: &Row, part: &Part) -> Result<Shell<'_>> {
        *lock(&self.traffic) = Traffic { fault: row.fault, ..Traffic::default() };
        Shell::start(home.to_owned(), &self.variables, row, part)
    }

    /// Waits for the command. The identities are left empty.
    fn observe(&self, mut shell: Shell<'_>, part: &Part) -> Result<Observation> {
        let status = shell.wait()?;
        let Traffic { route, requests, .. } = std::mem::take(&mut *lock(&self.traffic));
        Ok(Observation {
            status,
            out: shell.read("out"),
            err: shell.read("err"),
            route,
            passes_check: shell.passes(part.check, &requests)?,
            home: shell.home().to_owned(),
            ..Observation::default()
        })
    }
}

/// The flags that make kube-apiserver use the certificates in `pki`.
fn certificate_flags(pki: &Path) -> Result<Vec<String>> {
    let names = fs::read_to_string(pki.join("servers")).doing(|| "cannot read the list of servers".into())?;
    let pki = pki.display();
    let mut flags = vec![
        format!("--tls-cert-file={pki}/server.crt"),
        format!("--tls-private-key-file={pki}/server.key"),
        format!("--client-ca-file={pki}/ca.crt"),
    ];
    flags.extend(
        names.lines().map(|it| format!("--tls-sni-cert-key={pki}/{it}.crt,{pki}/{it}.key:{it}.invalid")),
    );
    Ok(flags)
}

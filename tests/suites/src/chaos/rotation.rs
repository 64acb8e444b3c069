//! Rotates credentials and certificates while gc-daemon runs. During each rotation, gc-daemon temporarily loses access
//! to the server.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::chaos::RECOVERY;
use crate::chaos::pki::write;
use crate::chaos::plan::Kind;
use crate::chaos::scenario_run::{ScenarioRun, Victim};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::interrupt::sleep;
use crate::support::kubeconfig;
use crate::support::rig::DAEMON_ACCOUNT;

/// How long a scenario leaves gc-daemon without access to the server before it takes the next step. Also the maximum
/// random wait before a rotation.
const IN_BETWEEN: Duration = Duration::from_secs(4);
/// How long to wait after revoking a token. The API server caches tokens, so it may accept a revoked token for
/// up to 10 s.
const REVOCATION_DELAY: Duration = Duration::from_secs(12);
/// The delay between replacing a certificate and replacing its key.
const KEY_DELAY: Duration = Duration::from_millis(500);

/// Revokes gc-daemon's token. Then writes an invalid token to the token file, and later a valid token.
pub fn token(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    let file = run.setup.dir.join("token");
    let (secret, token) = new_token(run)?;
    write(&file, &token)?;
    start_daemon(run, json!({ "tokenFile": file }), None)?;
    run.setup.api.delete(&secret, Propagation::Background)?;
    sleep(REVOCATION_DELAY)?;
    let late = late_garbage(run)?;
    run.quiet(IN_BETWEEN)?;
    write(&file, "invalid")?;
    run.quiet(IN_BETWEEN)?;
    still_there(run, &late)?;
    write(&file, &new_token(run)?.1)?;
    check_collection(run, &late)
}

/// The API server switches to another client CA. Later, gc-daemon gets a certificate from the new CA, and shortly
/// afterwards the matching key.
pub fn certificate(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    let [certificate, key] = ["client.crt", "client.key"].map(|name| run.setup.dir.join(name));
    let before = run.setup.pki.client_index.get();
    run.setup.pki.write_client(before, &certificate, &key)?;
    let user = json!({ "client-certificate": certificate, "client-key": key });
    start_daemon(run, user, None)?;
    run.setup.pki.set_client_authority(1 - before)?;
    run.kill(Victim::ApiServer, Duration::ZERO)?;
    let late = late_garbage(run)?;
    run.quiet(IN_BETWEEN)?;
    still_there(run, &late)?;
    let [new_certificate, new_key] = ["next.crt", "next.key"].map(|name| run.setup.dir.join(name));
    run.setup.pki.write_client(1 - before, &new_certificate, &new_key)?;
    let rename = |from: PathBuf, to: PathBuf| {
        fs::rename(&from, &to).doing(|| format!("cannot replace {}", to.display()))
    };
    rename(new_certificate, certificate)?;
    sleep(KEY_DELAY)?;
    rename(new_key, key)?;
    check_collection(run, &late)
}

/// The API server gets a certificate from another CA. gc-daemon's CA file is updated only later.
pub fn authority(run: &mut ScenarioRun<'_, '_>) -> Result<()> {
    let file = run.setup.dir.join("authority.crt");
    let before = run.setup.pki.server_index.get();
    write(&file, &run.setup.pki.authority(before))?;
    let user = json!({ "token": new_token(run)?.1 });
    start_daemon(run, user, Some(&file))?;
    run.setup.pki.set_server(1 - before)?;
    run.kill(Victim::ApiServer, Duration::ZERO)?;
    let late = late_garbage(run)?;
    run.quiet(IN_BETWEEN)?;
    still_there(run, &late)?;
    write(&file, &run.setup.pki.authority(1 - before))?;
    check_collection(run, &late)
}

/// Creates a garbage object and returns its path. Called after gc-daemon has lost access, so the object can only be
/// deleted once gc-daemon uses the new credentials.
fn late_garbage(run: &mut ScenarioRun<'_, '_>) -> Result<String> {
    run.canary("default", Kind::Secret)
}

/// Checks that the garbage still exists, which confirms that gc-daemon has lost access.
fn still_there(run: &ScenarioRun<'_, '_>, path: &str) -> Result<()> {
    let found = run.setup.api.get(path)?;
    found.map(drop).ok_or_else(|| Failure::new("it collects with credentials that the server does not take"))
}

fn check_collection(run: &mut ScenarioRun<'_, '_>, path: &str) -> Result<()> {
    let took = run.wait_for_canary(path, RECOVERY)?;
    run.note(format!("collects {:.1} s after the replacement", took.as_secs_f64()));
    Ok(())
}

/// Creates a token for gc-daemon that is bound to a new Secret, and returns the Secret's path and the token. Deleting
/// the Secret revokes the token.
fn new_token(run: &mut ScenarioRun<'_, '_>) -> Result<(String, String)> {
    let (api, secrets) = (run.setup.api, Kind::Secret.resource());
    let name = format!("token-{}", run.random.number_below(u64::MAX));
    api.create_bare(&secrets, "kube-system", &json!({ "name": name }))?;
    let spec = json!({ "boundObjectRef": { "apiVersion": "v1", "kind": "Secret", "name": name } });
    Ok((secrets.path("kube-system", &name), api.create_token("kube-system", DAEMON_ACCOUNT, &spec)?))
}

/// Starts gc-daemon with the credentials in `user`, and waits for a random time. If `authority` is given, gc-daemon
/// trusts that CA file.
fn start_daemon(run: &mut ScenarioRun<'_, '_>, user: Value, authority: Option<&PathBuf>) -> Result<()> {
    let path = run.setup.dir.join("daemon.kubeconfig");
    kubeconfig::change(&run.setup.rig.daemon_kubeconfig(), &path, |kubeconfig| {
        kubeconfig["users"][0]["user"] = user;
        if let Some(file) = authority {
            kubeconfig["clusters"][0]["cluster"]["certificate-authority"] = json!(file);
        }
    })?;
    run.daemon.launcher.kubeconfig = path;
    run.daemon.start()?;
    run.wait_random_time(IN_BETWEEN)
}

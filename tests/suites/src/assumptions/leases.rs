//! Checks what leader election relies on: only one of several simultaneous updates of a Lease succeeds.

use std::thread;

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, delete, get, put};
use crate::assumptions::servers::{NAMESPACE, Servers, ensure_refused, object};
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;

/// How many instances claim a Lease at the same moment. Each server gets half of the requests.
const CANDIDATES: usize = 6;
const RACES: usize = 25;

pub fn leases(servers: &Servers) -> Result<String> {
    let leases = kinds::lease();
    let (collection, name) = (leases.path(NAMESPACE, ""), servers.fresh_name("lease"));
    let (path, new) = (leases.path(NAMESPACE, &name), object(&leases, &name, Value::Null));
    let create = |api: &Api, claim: &Value| ask::create(api, &collection, claim);
    let mut lease = one_wins(servers, &new, create)?;
    for _ in 0..RACES {
        let before = std::mem::take(&mut lease);
        lease = one_wins(servers, &before, |api, claim| put(api, &path, claim))?;
    }
    let repeated = put(&servers.second, &path, &lease).expect(&path)?;
    ensure(repeated == lease, || format!("{path} has changed without a change: {repeated}"))?;
    // Updates by a former leader must be rejected after its Lease was deleted, and also after it was recreated.
    delete(&servers.first, &path, Propagation::Background, &Value::Null).expect(&path)?;
    ensure_refused(&put(&servers.second, &path, &lease), &[409], "an update of a deleted Lease")?;
    let new = one_wins(servers, &new, create)?;
    let update = put(&servers.second, &path, &lease);
    ensure_refused(&update, &[409], "an update of a Lease that was created again")?;
    let now = get(&servers.second, &path).expect(&path)?;
    ensure(now["spec"] == new["spec"], || format!("{path} has changed hands: {}", now["spec"]))?;
    Ok(format!("{RACES} races of {CANDIDATES} instances"))
}

/// Lets all candidates claim `lease` at the same time, and checks that exactly one wins. Returns the winner's Lease.
///
/// Each race uses new holder identities. Otherwise a claim could be a no-op update, which succeeds without changing the
/// resourceVersion.
fn one_wins(servers: &Servers, lease: &Value, claim: impl Fn(&Api, &Value) -> Reply + Sync) -> Result<Value> {
    let version = lease.meta("resourceVersion");
    let claim = |number: usize| {
        let mut claimed = lease.clone();
        claimed["spec"] = json!({ "holderIdentity": format!("candidate-{number}-after-{version}") });
        claim(servers.in_alternating_order(number)[0], &claimed)
    };
    let replies: Vec<Reply> = thread::scope(|scope| {
        let candidates: Vec<_> = (0..CANDIDATES).map(|number| scope.spawn(move || claim(number))).collect();
        candidates.into_iter().filter_map(|candidate| candidate.join().ok()).collect()
    });
    let lost = replies.iter().filter(|reply| reply.is_refused_with(&[409])).count();
    let outcomes: Vec<String> = replies.iter().map(ToString::to_string).collect();
    let mut winners: Vec<Value> = replies.into_iter().filter_map(Reply::ok).collect();
    let explain = || format!("claims to version {version:?} of a Lease: {}", outcomes.join("; "));
    ensure((winners.len(), lost) == (1, CANDIDATES - 1), explain)?;
    winners.pop().ok_or_else(|| Failure::new("nobody has the Lease"))
}

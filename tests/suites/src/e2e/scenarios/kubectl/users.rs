//! The users who have tokens, and what the audit log says about them.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::support::failure::{Doing, Result};
use crate::support::json::ValueExt;

/// Records who requests objects. The log of a request has the impersonated user only after the response.
pub const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [
        { "level": "None", "users": ["system:apiserver", "admin"] },
        { "level": "None", "nonResourceURLs": ["*"] },
        { "level": "Metadata" }
    ]
}"#;

/// A user. The shell variable with the name in upper case contains the token.
pub struct User {
    pub name: &'static str,
    pub token: String,
}

/// All users. Their tokens contain `secret`. [`super::objects`] gives them their permissions.
pub fn all(secret: &str) -> Vec<User> {
    let plain = |name| User { name, token: format!("{name}-{secret}") };
    let long = |name, bytes| User { name, token: format!("{secret}-{}", "x".repeat(bytes)) };
    // The API server knows these as static tokens. A client only reads the expiry from them.
    let jwt = |name, expiry: i64| {
        let parts =
            [json!({ "alg": "RS256" }).to_string(), json!({ "exp": expiry }).to_string(), secret.into()];
        User { name, token: parts.map(|part| URL_SAFE_NO_PAD.encode(part)).join(".") }
    };
    let now = Timestamp::now().as_second();
    let mut users = Vec::from(["alice", "bob", "pod", "gateway", "reader", "nobody"].map(plain));
    users.extend([
        long("long", 12_000),
        long("huge", 60_000),
        jwt("oidc", now + 86_400),
        jwt("stale", now - 3_600),
    ]);
    users
}

/// The lines for kube-apiserver's token file. All users except `reader` and `nobody` are in the group `staff`.
pub fn token_file(users: &[User]) -> String {
    let group = |name| if matches!(name, "reader" | "nobody") { "guests" } else { "staff" };
    users.iter().map(|User { name, token }| format!("{token},{name},{name},{}\n", group(name))).collect()
}

/// Who has requested objects since the time `since`: first with kubectl, then with other programs. Reads the log from
/// the byte offset `from`.
pub fn identities(audit_log: &Path, from: u64, since: Timestamp) -> Result<[BTreeSet<String>; 2]> {
    let cannot = || format!("cannot read {}", audit_log.display());
    let mut log = File::open(audit_log).doing(cannot)?;
    log.seek(SeekFrom::Start(from)).doing(cannot)?;
    let mut found = [BTreeSet::new(), BTreeSet::new()];
    for line in BufReader::new(log).lines() {
        // The server may still be writing the last line.
        let event: Value = serde_json::from_str(&line.doing(cannot)?).unwrap_or_default();
        if event["requestReceivedTimestamp"].text().parse().is_ok_and(|time: Timestamp| time >= since) {
            found[usize::from(!event["userAgent"].text().starts_with("kubectl/"))].insert(identity(&event));
        }
    }
    Ok(found)
}

/// For example `alice`, or `alice as bob group=staff uid=7 scope=all`.
fn identity(event: &Value) -> String {
    let mut text = event["user"]["username"].text().to_owned();
    let Some(other) = event.get("impersonatedUser") else { return text };
    text += &format!(" as {}", other["username"].text());
    let groups = other["groups"].elements().filter(|group| !group.text().starts_with("system:"));
    let extras = other["extra"].as_object().into_iter().flatten();
    let extras = extras.flat_map(|(key, values)| values.elements().map(move |value| (key.as_str(), value)));
    let attributes = groups.map(|group| ("group", group)).chain(other.get("uid").map(|uid| ("uid", uid)));
    text.extend(attributes.chain(extras).map(|(key, value)| format!(" {key}={}", value.text())));
    text
}

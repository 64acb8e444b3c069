//! Turns the user of a kubeconfig into credentials and headers for impersonation.

use std::path::is_separator;

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use ureq::http::{HeaderName, HeaderValue};

use super::file::{AuthProvider, Cluster, Exec, User};
use super::{Entry, non_empty, refuse_contents, refuse_redacted, tls_of_cluster};
use crate::login::auth::Auth;
use crate::login::exec::{ExecPlugin, Terminal};
use crate::settings::error::{ConfigError, Location};
use crate::settings::secret::Secret;
use crate::tls::pem::Pem;

/// A client certificate and its key.
type Identity = (Pem, Pem);

/// Returns the user's client certificate, and the credential that is sent with each request. A user may have both.
pub(super) fn credentials(
    user: &Entry<User>,
    cluster: &Entry<Cluster>,
    terminal: Terminal,
) -> Result<(Option<Identity>, Auth), ConfigError> {
    let User { client_certificate_data, client_certificate, client_key_data, client_key, .. } = &user.value;
    let certificate = user.pem("client-certificate", client_certificate_data, client_certificate)?;
    let key = user.pem("client-key", client_key_data, client_key)?;
    let auth = match (header_of(user)?, &user.value.exec, &user.value.auth_provider) {
        (Some(auth), _, _) => auth,
        // Like client-go, run the plugin only if the user has no other credentials.
        (None, Some(exec), _) if certificate.is_none() => {
            Auth::Exec(Box::new(plugin(exec, user, cluster, terminal)?))
        }
        (None, _, Some(provider)) => id_token(provider, user.location("auth-provider"))?,
        (None, _, None) => Auth::None,
    };
    let (missing, present) = match (certificate, key, &auth) {
        (Some(_), None, _) => ("client-key", "certificate"),
        (None, Some(_), Auth::None) => ("client-certificate", "key"),
        (certificate, key, _) => return Ok((certificate.zip(key), auth)),
    };
    let cause = format!("it is not set, but there is a client {present}");
    Err(user.error(missing, &cause, &format!("set {missing} or {missing}-data")))
}

/// Returns the user's token file, token or password, in this order of precedence.
fn header_of(user: &Entry<User>) -> Result<Option<Auth>, ConfigError> {
    let value = &user.value;
    let location = |field: &str| user.location(field);
    if let Some(path) = non_empty(&value.token_file) {
        refuse_contents(path, &location("tokenFile"), "rename the field to token")?;
        let auth = Auth::TokenFile { path: user.relative(path), location: location("tokenFile") };
        // Like client-go, fall back to the token if the file cannot be read.
        if non_empty(&value.token).is_none() || auth.read().is_ok() {
            return Ok(Some(auth));
        }
    }
    if let Some(token) = non_empty(&value.token) {
        refuse_redacted(token, &location("token"))?;
        if token.trim_start().to_ascii_lowercase().starts_with("bearer ") {
            return Err(location("token").error("it begins with the word Bearer", "remove this word"));
        }
        return Ok(Some(Auth::bearer(token.trim(), location("token"))));
    }
    let Some(username) = non_empty(&value.username) else { return Ok(None) };
    let password = value.password.as_deref().unwrap_or_default();
    refuse_redacted(password, &location("password"))?;
    Ok(Some(Auth::basic(username, password, location("username"))))
}

/// Returns the ID token of the auth provider `oidc`. Renewing it is left to kubectl: a refresh token may be valid only
/// once, so the program that uses it must also rewrite the kubeconfig.
fn id_token(provider: &AuthProvider, location: Location) -> Result<Auth, ConfigError> {
    let name = provider.name.as_deref().unwrap_or_default();
    if name != "oidc" {
        let cause = format!("the auth provider {name:?} is not supported");
        return Err(location.error(&cause, "use the provider's exec plugin instead"));
    }
    let fix = "run `kubectl auth whoami` with the same context to renew it, or log in again";
    let token = provider.config.as_ref().and_then(|config| non_empty(config.get("id-token")?));
    let token = token.ok_or_else(|| location.error("it has no id-token", fix))?;
    refuse_redacted(token, &location)?;
    match expiry_of(token) {
        Some(at) if at <= jiff::Timestamp::now() => {
            Err(location.error(&format!("its id-token expired at {at}"), fix))
        }
        _ => Ok(Auth::bearer(token.trim(), location)),
    }
}

/// Reads the claim `exp` of a JSON Web Token. The API server checks everything else.
fn expiry_of(token: &str) -> Option<jiff::Timestamp> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims: serde_json::Value = serde_json::from_slice(&claims).ok()?;
    jiff::Timestamp::from_second(claims["exp"].as_f64()? as i64).ok()
}

fn plugin(
    exec: &Exec,
    user: &Entry<User>,
    cluster: &Entry<Cluster>,
    terminal: Terminal,
) -> Result<ExecPlugin, ConfigError> {
    let location = |field: &str| user.location(&format!("exec.{field}"));
    let command = non_empty(&exec.command).ok_or_else(|| {
        location("command").error("it is not set", "set it to the command that prints the credentials")
    })?;
    let api_version = exec.api_version.clone().unwrap_or_default();
    if !matches!(&*api_version, "client.authentication.k8s.io/v1" | "client.authentication.k8s.io/v1beta1") {
        let fix = "use client.authentication.k8s.io/v1, and update the plugin if it does not support that";
        return Err(location("apiVersion").error(&format!("{api_version:?} is not supported"), fix));
    }
    let terminal = match exec.interactive_mode.as_deref() {
        Some("Always") if terminal != Terminal::Input => {
            let cause = "the plugin needs a terminal, which this program does not have";
            let fix = "run kubectl gc with a terminal as its standard input, or use a plugin that needs none";
            return Err(location("interactiveMode").error(cause, fix));
        }
        Some("Never") => terminal.min(Terminal::Output),
        _ => terminal,
    };
    // A command with a slash is a path relative to the kubeconfig. Others are found in PATH.
    let command = if command.contains(is_separator) { user.relative(command) } else { command.into() };
    let env = exec.env.iter().flatten();
    Ok(ExecPlugin {
        command,
        args: exec.args.clone().unwrap_or_default(),
        env: env.map(|e| (e.name.clone(), Secret::new(e.value.clone().unwrap_or_default()))).collect(),
        api_version,
        terminal,
        cluster: exec.provide_cluster_info.unwrap_or(false).then(|| cluster_info(cluster)).transpose()?,
        install_hint: exec.install_hint.clone().unwrap_or_default(),
    })
}

/// The description of the cluster for a plugin (`Cluster` of `client.authentication.k8s.io`).
fn cluster_info(cluster: &Entry<Cluster>) -> Result<serde_json::Value, ConfigError> {
    let value = &cluster.value;
    let mut info = serde_json::json!({ "server": value.server });
    for (name, field) in [("tls-server-name", &value.tls_server_name), ("proxy-url", &value.proxy_url)] {
        if let Some(text) = non_empty(field) {
            info[name] = text.into();
        }
    }
    if value.insecure_skip_tls_verify == Some(true) {
        info["insecure-skip-tls-verify"] = true.into();
    }
    if value.disable_compression == Some(true) {
        info["disable-compression"] = true.into();
    }
    if let Some(roots) = tls_of_cluster(cluster)?.roots {
        info["certificate-authority-data"] = BASE64_STANDARD.encode(roots.read()?.text.reveal()).into();
    }
    let extensions = value.extensions.iter().flatten();
    let mut ours = extensions.filter(|e| e.name.as_deref() == Some("client.authentication.k8s.io/exec"));
    if let Some(config) = ours.next().and_then(|e| e.extension.clone()) {
        info["config"] = config;
    }
    Ok(info)
}

pub(super) fn impersonation(user: &Entry<User>) -> Result<Vec<(HeaderName, HeaderValue)>, ConfigError> {
    let value = &user.value;
    let Some(name) = non_empty(&value.impersonate) else {
        let has_groups = value.as_groups.iter().flatten().next().is_some();
        let has_extra = value.as_user_extra.iter().flatten().next().is_some();
        if non_empty(&value.as_uid).is_some() || has_groups || has_extra {
            let cause = "it is not set, but other fields of impersonation are";
            return Err(user.error("as", cause, "set it to the name of a user"));
        }
        return Ok(Vec::new());
    };
    let mut texts = vec![("as", "Impersonate-User".to_owned(), name)];
    texts.extend(non_empty(&value.as_uid).map(|uid| ("as-uid", "Impersonate-Uid".to_owned(), uid)));
    for group in value.as_groups.iter().flatten() {
        texts.push(("as-groups", "Impersonate-Group".to_owned(), group));
    }
    for (key, values) in value.as_user_extra.iter().flatten() {
        let mut name = String::from("Impersonate-Extra-");
        gc_api::escape_into(&mut name, key);
        texts.extend(values.iter().map(|text| ("as-user-extra", name.clone(), text.as_str())));
    }
    let header = |(field, name, text): (&str, String, &str)| {
        let name = HeaderName::from_bytes(name.as_bytes()).ok();
        name.zip(HeaderValue::from_bytes(text.as_bytes()).ok())
            .ok_or_else(|| user.error(field, "an HTTP header cannot contain it", "remove control characters"))
    };
    texts.into_iter().map(header).collect()
}

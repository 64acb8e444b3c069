//! Checks which credentials the client sends, when it renews them, and that errors never leak them.

use std::time::{Duration, Instant};

use crate::support::pki::{Authority, data};
use crate::support::{Scratch, Server, json, print_credential, server_version};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use expect_test::expect;
use gc_client::{Client, Error, Options, Request};

fn client(scratch: &Scratch, server: &Server, user: &str) -> Client {
    scratch.client(&format!("server: {}", server.url()), user)
}

/// A server that accepts one token.
fn server(accepted: &'static str) -> Server {
    Server::plain(move |seen| {
        let is_known = seen.header("authorization") == accepted;
        json(if is_known { 200 } else { 401 }, "", r#"{"gitVersion":"v1.36.3"}"#)
    })
}

fn code(client: &Client) -> u16 {
    client.send(&Request::get("/version", "")).unwrap().code
}

#[test]
fn r1_token_file_is_reread_after_a_401() {
    let (server, scratch) = (server("Bearer new"), Scratch::new());
    scratch.write("token", "old\n");
    let client = client(&scratch, &server, "token: ignored\ntokenFile: token");
    scratch.write("token", "new\n");
    assert_eq!(code(&client), 200);
    assert_eq!(server.authorizations(), ["Bearer old", "Bearer new"]);
}

#[test]
fn r1_permanent_401_is_returned_without_retries() {
    let (server, scratch) = (server("Bearer new"), Scratch::new());
    scratch.write("token", "old");
    let client = client(&scratch, &server, "tokenFile: token");
    for _ in 0..3 {
        assert_eq!(code(&client), 401);
    }
    assert_eq!(server.authorizations(), ["Bearer old"; 3]);
}

#[test]
fn r1_basic_authentication_and_impersonation() {
    let (server, scratch) = (server(""), Scratch::new());
    let user = "username: aladdin\npassword: open sesame\n\
                as: jane\nas-uid: u-1\nas-groups: [a, b]\nas-user-extra: {'acme.com/x': [p, q]}";
    code(&client(&scratch, &server, user));
    expect![[r#"
        GET /version
        authorization: Basic YWxhZGRpbjpvcGVuIHNlc2FtZQ==
        impersonate-user: jane
        impersonate-uid: u-1
        impersonate-group: a, b
        impersonate-extra-acme.com%2fx: p, q
    "#]]
    .assert_eq(&server.seen()[0].text(&[
        "authorization",
        "impersonate-user",
        "impersonate-uid",
        "impersonate-group",
        "impersonate-extra-acme.com%2fx",
    ]));
}

/// Creates an exec plugin, and returns the kubeconfig user that calls it. The plugin appends a line to the file `runs`,
/// and prints a credential with the given `status`, in which `$N` expands to the run number.
fn plugin(scratch: &Scratch, status: &str) -> String {
    let count = r#"cd "$(dirname "$0")"; echo "$KUBERNETES_EXEC_INFO $FLAVOUR $*" >> runs; N=$(wc -l < runs | tr -d ' ')"#;
    scratch.plugin(&format!("{count}\n{}", print_credential(status)))
}

fn runs(scratch: &Scratch) -> usize {
    std::fs::read_to_string(scratch.path("runs")).map_or(0, |text| text.lines().count())
}

#[test]
fn r1_plugin_runs_again_after_a_401() {
    let (server, scratch) = (server("Bearer token-2"), Scratch::new());
    let client = client(&scratch, &server, &plugin(&scratch, r#"{"token":"token-$N"}"#));
    assert_eq!(runs(&scratch), 0);
    assert_eq!(code(&client), 200);
    assert_eq!(code(&client), 200);
    assert_eq!(server.authorizations(), ["Bearer token-1", "Bearer token-2", "Bearer token-2"]);
    assert_eq!(runs(&scratch), 2);
}

#[test]
fn r1_plugin_runs_again_after_expiry() {
    let (server, scratch) = (server("Bearer t"), Scratch::new());
    let user = plugin(&scratch, r#"{"token":"t","expirationTimestamp":"$(cat expires)"}"#);
    let expires = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(12);
    scratch.write("expires", expires.to_string());
    let client = client(&scratch, &server, &user);
    assert_eq!(code(&client), 200);
    scratch.write("expires", "2999-01-01T00:00:00Z");
    while runs(&scratch) == 1 {
        assert!(jiff::Timestamp::now() < expires + jiff::SignedDuration::from_secs(90));
        std::thread::sleep(Duration::from_millis(100));
        assert_eq!(code(&client), 200);
    }
    assert_eq!((code(&client), runs(&scratch)), (200, 2));
}

#[test]
fn r1_expired_token_does_not_rerun_the_plugin() {
    let (server, scratch) = (server("Bearer t"), Scratch::new());
    let user = plugin(&scratch, r#"{"token":"t","expirationTimestamp":"2000-01-01T00:00:00Z"}"#);
    let client = client(&scratch, &server, &user);
    assert_eq!(([(); 3].map(|()| code(&client)), runs(&scratch)), ([200; 3], 1));
}

/// Login helpers leave an agent or a browser behind, which inherits the plugin's output.
#[test]
fn r1_child_of_a_plugin_may_keep_running() {
    let (server, scratch) = (server("Bearer t"), Scratch::new());
    let child = "while [ -e \"$0\" ]; do sleep 0.1; done 2>/dev/null &";
    let user = scratch.plugin(&format!("{child}\n{}", print_credential(r#"{"token":"t"}"#)));
    assert_eq!(code(&client(&scratch, &server, &user)), 200);
}

#[test]
fn r1_users_that_kubectl_accepts() {
    let token =
        |exp: i64| format!("e30.{}.c2ln", BASE64_URL_SAFE_NO_PAD.encode(format!(r#"{{"exp":{exp}}}"#)));
    let oidc =
        |exp| format!("auth-provider: {{name: oidc, config: {{client-id: a, id-token: {}}}}}", token(exp));
    let leaf = Authority::new("a").client();
    let cases = [
        ("token: t\nas-groups: []\nas-user-extra: {}\nas-uid: ''".to_owned(), "Bearer t".to_owned()),
        ("token: old\ntoken: t".to_owned(), "Bearer t".to_owned()),
        ("token: t\ntokenFile: missing".to_owned(), "Bearer t".to_owned()),
        (format!("token: t\nclient-key-data: {}", data(&leaf.key)), "Bearer t".to_owned()),
        (format!("{}\nexec: {{command: missing, interactiveMode: Always}}", leaf.user()), String::new()),
        (oidc(32_000_000_000), format!("Bearer {}", token(32_000_000_000))),
    ];
    for (user, authorization) in cases {
        let (server, scratch) = (server(""), Scratch::new());
        code(&client(&scratch, &server, &user));
        assert_eq!(server.authorizations(), [authorization], "{user}");
    }
    let error =
        Scratch::new().load("server: http://localhost", &oidc(1_000_000_000)).unwrap_err().to_string();
    assert!(
        error.contains("its id-token expired at 2001-09-09T01:46:40Z; run `kubectl auth whoami`"),
        "{error}"
    );
}

#[test]
fn r1_plugin_gets_arguments_environment_and_cluster() {
    let (server, scratch) = (server("Bearer t"), Scratch::new());
    let user = format!(
        "{}\n  - get\n  - a b\n  env: [{{name: FLAVOUR, value: mint}}]\n  provideClusterInfo: true",
        plugin(&scratch, r#"{"token":"t"}"#)
    );
    let cluster = "server: https://prod.example:6443\ntls-server-name: inside\ninsecure-skip-tls-verify: true\n\
                   proxy-url: URL\nextensions: [{name: client.authentication.k8s.io/exec, extension: {audience: x}}]";
    let client = scratch.client(&cluster.replace("URL", &server.url()), &user);
    // The test server is not a real proxy, so the request fails, but only after the plugin has run.
    server_version(&client).unwrap_err();
    let ran = std::fs::read_to_string(scratch.path("runs")).unwrap().replace(server.port(), "PORT");
    expect![[r#"
        {"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","spec":{"cluster":{"config":{"audience":"x"},"insecure-skip-tls-verify":true,"proxy-url":"http://127.0.0.1:PORT","server":"https://prod.example:6443","tls-server-name":"inside"},"interactive":false}} mint get a b
    "#]].assert_eq(&ran);
    assert_eq!(server.lines(), ["CONNECT prod.example:6443"]);
}

#[test]
fn r1_kube_rs_2003_plugin_may_answer_in_yaml() {
    let (server, scratch) = (server("Bearer yaml"), Scratch::new());
    let user = scratch.plugin(
        "printf 'apiVersion: client.authentication.k8s.io/v1\\nkind: ExecCredential\\nstatus:\\n  token: yaml\\n'",
    );
    assert_eq!(code(&client(&scratch, &server, &user)), 200);
}

#[test]
fn r7_plugin_errors_hide_its_output() {
    let scripts = [
        "exit 3".to_owned(),
        "echo s3cr3t".to_owned(),
        "echo '{\"kind\":\"ExecCredential\",\"apiVersion\":\"v9\",\"status\":{\"token\":\"s3cr3t\"}}'"
            .to_owned(),
        print_credential("{}"),
        print_credential("null"),
        print_credential("{\"clientCertificateData\":\"s3cr3t\"}"),
        print_credential("{\"token\":\"s3cr3t\",\"expirationTimestamp\":\"s3cr3t\"}"),
        print_credential("{\"token\":\"s3cr3t\\nX-Evil: 1\"}"),
        print_credential("{\"clientCertificateData\":\"s3cr3t\",\"clientKeyData\":\"s3cr3t\"}"),
        "head -c 2000000 /dev/zero".to_owned(),
    ];
    let mut errors = String::new();
    for script in &scripts {
        let (server, scratch) = (server("never"), Scratch::new());
        let user = scratch.plugin(script);
        let error = server_version(&client(&scratch, &server, &user)).unwrap_err();
        assert!(matches!(error, Error::Credentials { .. }), "{error:?}");
        errors += &format!("{error}\n").replace(&scratch.path("./plugin").display().to_string(), "PLUGIN");
        assert!(server.lines().is_empty());
    }
    assert!(!errors.contains("s3cr3t"), "{errors}");
    expect![[r#"
        credentials from the exec plugin PLUGIN: it failed (exit status: 3); run it by hand to see why
        credentials from the exec plugin PLUGIN: it printed no ExecCredential in JSON or YAML; run it by hand to see what it prints
        credentials from the exec plugin PLUGIN: it does not answer in client.authentication.k8s.io/v1; set exec.apiVersion in the kubeconfig to the version of the plugin
        credentials from the exec plugin PLUGIN: it printed neither a token nor a client certificate
        credentials from the exec plugin PLUGIN: its answer has no status; update the plugin
        credentials from the exec plugin PLUGIN: it printed only one of clientCertificateData and clientKeyData
        credentials from the exec plugin PLUGIN: its expirationTimestamp is not an RFC 3339 time such as 2026-01-31T12:00:00Z
        credentials from the exec plugin PLUGIN: status.token: an HTTP header cannot contain the token; write the token on one line, without control characters
        credentials from the exec plugin PLUGIN: status.clientCertificateData: it contains no certificate; use certificates in PEM, which begin with -----BEGIN CERTIFICATE-----
        credentials from the exec plugin PLUGIN: it printed more than 1 MiB; run it by hand to see what it prints
    "#]].assert_eq(&errors);
}

#[test]
fn r7_missing_plugin_error_has_install_hint() {
    let (server, scratch) = (server("never"), Scratch::new());
    let exec = scratch.plugin("").replace("./plugin", "no-such-plugin-anywhere");
    let error = |user: &str| server_version(&client(&scratch, &server, user)).unwrap_err().to_string();
    expect!["credentials from the exec plugin no-such-plugin-anywhere: it cannot be started (No such file or directory (os error 2)); install it, or set users[].user.exec.command to its full path"].assert_eq(&error(&exec));
    expect!["credentials from the exec plugin no-such-plugin-anywhere: it cannot be started (No such file or directory (os error 2)); brew install it or so"].assert_eq(&error(&format!("{exec}\n  installHint: |\n    brew install it\n    or so")));
}

#[test]
fn r1_failed_plugin_is_not_run_by_every_worker() {
    let (server, scratch) = (server("never"), Scratch::new());
    let client = client(&scratch, &server, &scratch.plugin("echo x >> \"$(dirname \"$0\")/runs\"; exit 1"));
    std::thread::scope(|scope| {
        for _ in 0..20 {
            scope.spawn(|| server_version(&client).unwrap_err());
        }
    });
    assert_eq!(runs(&scratch), 1);
}

#[test]
fn r6_shut_down_ends_a_running_plugin() {
    let (server, scratch) = (server("never"), Scratch::new());
    let user = scratch.plugin("cd \"$(dirname \"$0\")\"; echo x > runs; exec sleep 3600");
    let client = client(&scratch, &server, &user);
    let started = Instant::now();
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| server_version(&client));
        while runs(&scratch) == 0 && started.elapsed() < Duration::from_secs(30) {
            std::thread::yield_now();
        }
        client.shut_down();
        assert_eq!(waiting.join().unwrap(), Err(Error::ShutDown));
    });
    assert!(started.elapsed() < Duration::from_secs(50));
}

#[test]
fn r2_no_secret_is_in_any_debug_output() {
    let (server, scratch) = (server("never"), Scratch::new());
    scratch.write("token", "s3cr3t-file");
    let exec = format!("{}\n  env: [{{name: A, value: s3cr3t-env}}]", scratch.plugin(""));
    for user in ["token: s3cr3t", "tokenFile: token", "username: u\npassword: s3cr3t", &exec] {
        let cluster = format!("server: {}\nproxy-url: http://u:s3cr3t@proxy:1", server.url());
        let config = scratch.load(&cluster, user).unwrap();
        let client = Client::new(&config, &Options::default()).unwrap();
        let shown = format!("{config:?} {config:#?} {client:?} {:?}", server_version(&client));
        assert!(!shown.contains("s3cr3t"), "{shown}");
        assert!(shown.contains("redacted"), "{shown}");
    }
}

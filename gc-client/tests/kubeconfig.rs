//! Tests of loading valid and invalid kubeconfig files.

use crate::support::Scratch;
use crate::support::pki::{Authority, data, user};
use expect_test::expect;
use gc_client::{Config, ConfigError};

/// Returns the error of `load` as one line, without the temporary directory in its paths.
fn error_line(load: impl FnOnce(&Scratch) -> Result<Config, ConfigError>) -> String {
    let scratch = Scratch::new();
    let error = load(&scratch).unwrap_err().to_string();
    assert!(error.lines().count() == 1 && !error.contains("s3cr3t"), "{error}");
    error.replace(&scratch.path("").display().to_string(), "") + "\n"
}

/// The error for a kubeconfig with this cluster and user.
fn error(cluster: &str, user: &str) -> String {
    error_line(|scratch| scratch.load(cluster, user))
}

/// The error for a kubeconfig file with this name and content.
fn file_error((name, content): (&str, &[u8])) -> String {
    error_line(|scratch| Config::load(Some(&scratch.write(name, content)), None))
}

/// The error for a path at which there is no file.
fn path_error(name: &str) -> String {
    error_line(|scratch| Config::load(Some(&scratch.path(name)), None))
}

#[test]
fn r7_line_break_in_name_is_escaped() {
    let kubeconfig = br#"{"contexts":[{"name":"a\n0","":{}}]}"#;
    let error = file_error(("kubeconfig", kubeconfig));
    assert!(error.trim_end().ends_with(r"the file defines the contexts a\n0"), "{error}");
}

const SERVER: &str = "server: https://prod.example:6443\ninsecure-skip-tls-verify: true";

#[test]
fn r1_boolean_may_have_quotes() {
    Scratch::new().load(&SERVER.replace("true", "'true'"), "token: t").unwrap();
}

#[test]
fn r7_cluster_errors_name_field_and_fix() {
    let authority = Authority::new("a");
    let roots = format!("certificate-authority-data: {}", data(&authority.pem()));
    let broken = data("-----BEGIN CERTIFICATE-----\ns3cr3t\n-----END CERTIFICATE-----\n");
    let no_certificate = data("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
    let with = |field: &str| format!("server: https://a\n{field}");
    let cases = [
        "insecure-skip-tls-verify: true".to_owned(),
        "server: 'https://a b'".to_owned(),
        "server: ftp://a".to_owned(),
        "server: https://u:s3cr3t@a".to_owned(),
        "server: https://a?x=1".to_owned(),
        "server: https://a#x".to_owned(),
        "server: https://a:999999".to_owned(),
        "server: https://a:0".to_owned(),
        "server: 'https://[::1]:'".to_owned(),
        with("certificate-authority-data: '!!!'"),
        with("certificate-authority-data: aGVsbG8="),
        with(&format!("certificate-authority-data: {broken}")),
        with(&format!("certificate-authority-data: {no_certificate}")),
        with("certificate-authority: missing.crt"),
        with("certificate-authority: ."),
        with("certificate-authority: /dev/zero"),
        with(&format!("{roots}\ninsecure-skip-tls-verify: true")),
        with(&format!("{roots}\ntls-server-name: 'a b'")),
        with(&format!("{roots}\nproxy-url: 'gopher://u:s3cr3t@a'")),
        with(&format!("{roots}\nproxy-url: 'http://u:s3cr3t@a:99999'")),
        with(&format!("{roots}\nproxy-url: 'a:b'")),
    ];
    expect![[r#"
        config: clusters[prod].cluster.server: it is not set; write the API server's URL, https://HOST:PORT
        config: clusters[prod].cluster.server: it is not a URL; use https://HOST:PORT
        config: clusters[prod].cluster.server: the URL does not begin with https:// or http://; use https://HOST:PORT
        config: clusters[prod].cluster.server: the URL contains a user name; move it to the fields username and password of the user
        config: clusters[prod].cluster.server: the URL has no host, or it has a query; use https://HOST:PORT
        config: clusters[prod].cluster.server: the URL has a fragment (#); use https://HOST:PORT
        config: clusters[prod].cluster.server: the port must be a number from 1 to 65535; use https://HOST:PORT
        config: clusters[prod].cluster.server: the port must be a number from 1 to 65535; use https://HOST:PORT
        config: clusters[prod].cluster.server: the port must be a number from 1 to 65535; use https://HOST:PORT
        config: clusters[prod].cluster.certificate-authority-data: it is not valid base64; encode the PEM file with `base64 -w0`
        config: clusters[prod].cluster.certificate-authority-data: it contains no certificate; use certificates in PEM, which begin with -----BEGIN CERTIFICATE-----
        config: clusters[prod].cluster.certificate-authority-data: a certificate cannot be used as an authority: invalid peer certificate: BadEncoding; use the certificate of the authority that signed the server's certificate, as X.509 v3 in PEM
        config: clusters[prod].cluster.certificate-authority-data: a certificate cannot be used as an authority: invalid peer certificate: BadEncoding; use the certificate of the authority that signed the server's certificate, as X.509 v3 in PEM
        config: clusters[prod].cluster.certificate-authority: missing.crt: no such file; check the path
        config: clusters[prod].cluster.certificate-authority: .: it is a directory; use a file in this directory
        config: clusters[prod].cluster.certificate-authority: /dev/zero: it is larger than the limit of 4 MiB; check that this is the right file
        config: clusters[prod].cluster.insecure-skip-tls-verify: it is set together with a certificate authority; remove one of them
        config: clusters[prod].cluster.tls-server-name: it is not a host name; use a name from the server's certificate
        config: clusters[prod].cluster.proxy-url: it is not the URL of a proxy; use http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT
        config: clusters[prod].cluster.proxy-url: it is not the URL of a proxy; use http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT
        config: clusters[prod].cluster.proxy-url: it is not the URL of a proxy; use http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT
    "#]].assert_eq(&cases.map(|cluster| error(&cluster, "token: t")).concat());
}

#[test]
fn r7_ureq_1077_user_errors_name_field_and_fix() {
    let authority = Authority::new("a");
    let (one, other) = (authority.client(), authority.client());
    let cases = [
        format!("client-certificate-data: {}", data(&one.certificate)),
        format!("client-key-data: {}", data(&one.key)),
        user(&one.certificate, &other.key),
        user(&one.certificate, "s3cr3t"),
        user(&one.certificate, "-----BEGIN PRIVATE KEY-----\ns3cr3t\n-----END PRIVATE KEY-----\n"),
        user(&one.certificate, "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"),
        user(
            &one.certificate,
            "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n",
        ),
        user("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", &one.key),
        format!("client-certificate-data: {}\nclient-key-data: 's3cr3t!'", data(&one.certificate)),
        format!("client-certificate-data: {}\nclient-key: missing.key", data(&one.certificate)),
        "tokenFile: missing".to_owned(),
        "token: \"s3cr3t\\nX: y\"".to_owned(),
        "auth-provider: {name: gcp, config: {access-token: s3cr3t}}".to_owned(),
        "exec: {apiVersion: client.authentication.k8s.io/v1}".to_owned(),
        "exec: {command: x, apiVersion: client.authentication.k8s.io/v1alpha1}".to_owned(),
        "exec: {command: x, apiVersion: client.authentication.k8s.io/v1, interactiveMode: Always}".to_owned(),
        "as-groups: [a]".to_owned(),
        "as: \"a\\nb\"".to_owned(),
    ];
    expect![[r#"
        config: users[dev].user.client-key: it is not set, but there is a client certificate; set client-key or client-key-data
        config: users[dev].user.client-certificate: it is not set, but there is a client key; set client-certificate or client-certificate-data
        config: users[dev].user.client-key-data: the key does not belong to the client certificate; give the key that the certificate was made for
        config: users[dev].user.client-key-data: it contains no private key; use an unencrypted key in PEM (PKCS#8, PKCS#1 or SEC1); `openssl pkey` converts other formats
        config: users[dev].user.client-key-data: the key cannot be used: failed to parse private key as RSA, ECDSA, or EdDSA; use an RSA (2048 bits or more), ECDSA P-256, P-384 or Ed25519 key
        config: users[dev].user.client-key-data: the key cannot be used: failed to parse private key as RSA, ECDSA, or EdDSA; use an RSA (2048 bits or more), ECDSA P-256, P-384 or Ed25519 key
        config: users[dev].user.client-key-data: it contains no private key; use an unencrypted key in PEM (PKCS#8, PKCS#1 or SEC1); `openssl pkey` converts other formats
        config: users[dev].user.client-certificate-data: the certificate cannot be used: invalid peer certificate: BadEncoding; give the client's certificate first and those that signed it after it, in PEM
        config: users[dev].user.client-key-data: it is not valid base64; encode the PEM file with `base64 -w0`
        config: users[dev].user.client-key: missing.key: no such file; check the path
        config: users[dev].user.tokenFile: missing: no such file; write a token to this file
        config: users[dev].user.token: an HTTP header cannot contain the token; write the token on one line, without control characters
        config: users[dev].user.auth-provider: the auth provider "gcp" is not supported; use the provider's exec plugin instead
        config: users[dev].user.exec.command: it is not set; set it to the command that prints the credentials
        config: users[dev].user.exec.apiVersion: "client.authentication.k8s.io/v1alpha1" is not supported; use client.authentication.k8s.io/v1, and update the plugin if it does not support that
        config: users[dev].user.exec.interactiveMode: the plugin needs a terminal, which this program does not have; run kubectl gc with a terminal as its standard input, or use a plugin that needs none
        config: users[dev].user.as: it is not set, but other fields of impersonation are; set it to the name of a user
        config: users[dev].user.as: an HTTP header cannot contain it; remove control characters
    "#]].assert_eq(&cases.map(|user| error(SERVER, &user)).concat());
}

#[test]
fn r7_yaml_errors_quote_no_values() {
    let cases = [
        "token: [s3cr3t]",
        "token: {s3cr3t: s3cr3t}",
        "exec: s3cr3t",
        "exec: {command: x, args: s3cr3t}",
        "exec: {env: [{value: s3cr3t}]}",
        "token: 's3cr3t",
        "token: *s3cr3t",
        "token: a: s3cr3t",
        "token: !!int s3cr3t",
    ];
    expect![[r#"
        config: line 15, column 12 (token): expected string scalar; fix the YAML there
        config: line 15, column 12 (token): expected string scalar; fix the YAML there
        config: line 15, column 11 (exec): expected a mapping; fix the YAML there
        config: line 15, column 30 (exec): expected a list; fix the YAML there
        config: line 15, column 18 (exec): missing field name; fix the YAML there
        config: line 15, column 12 (token): unclosed quote; fix the YAML there
        config: line 15, column 12 (token): alias references unknown anchor; fix the YAML there
        config: line 15, column 13 (token): mapping values are not allowed in this context; fix the YAML there
        config: line 15, column 18 (token): cannot deserialize tagged scalar into string; fix the YAML there
    "#]]
    .assert_eq(&cases.map(|user| error(SERVER, user)).concat());
}

#[test]
fn r7_files_that_are_no_kubeconfig() {
    let cases: [(&str, &[u8]); 5] = [
        ("empty", b""),
        ("binary", b"\xff\xfe\0"),
        ("list", b"- a"),
        ("text", b"hello"),
        ("other", b"kind: Pod"),
    ];
    let errors = cases.map(file_error).concat() + &path_error("missing");
    expect![[r#"
        empty: it has no contexts, clusters or users; check that this is the right file
        binary: it is not a text file; use a kubeconfig in YAML
        list: line 1, column 1: expected a mapping; fix the YAML there
        text: line 1, column 1: expected a mapping; fix the YAML there
        other: it is a Pod, not a kubeconfig; a kubeconfig has kind: Config
        missing: no such file; check the path in --kubeconfig or $KUBECONFIG
    "#]]
    .assert_eq(&errors);
}

#[test]
fn r7_common_mistakes_get_their_fix() {
    let authority = Authority::new("a");
    let twice = data(&data(&authority.pem()));
    let (expired, future) = (authority.client_of_year(2021).user(), authority.client_of_year(2990).user());
    let cases = [
        ("server: https://a\ncertificate-authority-data: DATA+OMITTED", "token: t"),
        ("server: https://a\ncertificate-authority: ~/.minikube/ca.crt", "token: t"),
        (&format!("server: https://a\ncertificate-authority-data: {twice}"), "token: t"),
        (SERVER, "client-certificate-data: DATA+OMITTED\nclient-key-data: DATA+OMITTED"),
        (SERVER, "token: REDACTED"),
        (SERVER, "{username: u, password: REDACTED}"),
        (SERVER, "token: Bearer s3cr3t"),
        (SERVER, "tokenFile: $HOME/token"),
        (SERVER, &expired),
        (SERVER, &future),
    ];
    expect![[r#"
        config: clusters[prod].cluster.certificate-authority-data: its value was left out (DATA+OMITTED) by `kubectl config view`; write the file with `kubectl config view --raw`
        config: clusters[prod].cluster.certificate-authority: ~/.minikube/ca.crt: no such file; ~ and $VARIABLES are not expanded here; write the full path
        config: clusters[prod].cluster.certificate-authority-data: it is encoded in base64 twice; decode it once with `base64 -d`
        config: users[dev].user.client-certificate-data: its value was left out (DATA+OMITTED) by `kubectl config view`; write the file with `kubectl config view --raw`
        config: users[dev].user.token: its value was left out (REDACTED) by `kubectl config view`; write the file with `kubectl config view --raw`
        config: users[dev].user.password: its value was left out (REDACTED) by `kubectl config view`; write the file with `kubectl config view --raw`
        config: users[dev].user.token: it begins with the word Bearer; remove this word
        config: users[dev].user.tokenFile: $HOME/token: no such file; ~ and $VARIABLES are not expanded here; write the full path
        config: users[dev].user.client-certificate-data: the client certificate expired at 2021-12-31T00:00:00Z; get a new kubeconfig for the same account from the administrator of the cluster
        config: users[dev].user.client-certificate-data: the client certificate is not valid before 2990-01-01T00:00:00Z (check the clock of this machine); get a new kubeconfig for the same account from the administrator of the cluster
    "#]].assert_eq(&cases.map(|(cluster, user)| error(cluster, user)).concat());
}

#[test]
fn r7_credentials_given_as_path_are_not_shown() {
    let client = Authority::new("a").client();
    let certificate = format!("client-certificate-data: {}", data(&client.certificate));
    let encoded = format!("{certificate}\nclient-key: {}", data(&client.key));
    let pem = format!("{certificate}\nclient-key: {:?}", client.key);
    let cases = [encoded.as_str(), &pem, "tokenFile: eyJhbGciOiJ9.s3cr3t.s3cr3t"];
    expect![[r#"
        config: users[dev].user.client-key: it has the contents of a file instead of its path; move the value to client-key-data, in base64
        config: users[dev].user.client-key: it has the contents of a file instead of its path; move the value to client-key-data, in base64
        config: users[dev].user.tokenFile: it has the contents of a file instead of its path; rename the field to token
    "#]].assert_eq(&cases.map(|user| error(SERVER, user)).concat());
}

#[test]
fn kubeconfig_with_800_contexts_is_read() {
    let mut text = "current-context: c799\nclusters:\n".to_owned();
    text += "- {name: c0, cluster: &shared {server: 'http://prod.example'}}\n";
    text.extend((1..800).map(|number| format!("- {{name: c{number}, cluster: *shared}}\n")));
    text += "contexts:\n";
    text.extend((0..800).map(|number| format!("- {{name: c{number}, context: {{cluster: c{number}}}}}\n")));
    text += &format!("# {}\n", "x".repeat(5 << 20));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("config");
    std::fs::write(&file, text).unwrap();
    assert_eq!(Config::load(Some(&file), None).unwrap().server().to_string(), "http://prod.example");
}

#[test]
fn r7_files_mistaken_for_a_kubeconfig() {
    let good = "clusters: []\ncontexts: []\nusers: []\n";
    let large = "#".repeat(65 << 20);
    let aliases = format!("a: &a {}\nb: [{}]", "x".repeat(100_000), "*a,".repeat(700));
    let encoded = data(&format!("apiVersion: v1\n{good}"));
    let cases: [(&str, &[u8]); 14] = [
        ("large", large.as_bytes()),
        ("aliases", aliases.as_bytes()),
        ("base64", encoded.as_bytes()),
        ("certificate", b"-----BEGIN CERTIFICATE-----\nAAAA\n"),
        ("login", b"<!DOCTYPE html><html>Log in</html>"),
        ("secret", b"kind: Secret\ndata: {value: s3cr3t}\n"),
        ("colon", b"preferences: {a\n: b}"),
        ("clusters", b"clusters: hello"),
        ("users", b"users: {name: dev}"),
        ("insecure", b"clusters:\n- name: a\n  cluster:\n    insecure-skip-tls-verify: 'maybe'"),
        ("unnamed", b"users:\n- name:\n  user: {}"),
        ("tab", b"clusters:\n\t- name: a"),
        ("unclosed", b"users:\n- name: dev\n  user:\n    token: 's3cr3t"),
        ("indent", b"contexts:\n- name: a\n   context: {}\n"),
    ];
    let errors = cases.map(file_error).concat() + &[".", "~/config", "missing"].map(path_error).concat();
    expect![[r#"
        large: it is larger than the limit of 64 MiB; check that this is the right file
        aliases: it has more than the limit of 64 MiB of text, with aliases expanded; check that this is the right file
        base64: it is encoded in base64, as in a Secret; decode it with `base64 -d`
        certificate: it is a certificate or a key; use the kubeconfig that refers to it
        login: it is a web page; download the kubeconfig again, logged in
        secret: it is a Secret, not a kubeconfig; a kubeconfig has kind: Config
        colon: line 2, column 1: illegal placement of ':' indicator; fix the YAML there
        clusters: line 1, column 11 (clusters): expected a list; fix the YAML there
        users: line 1, column 8 (users): expected a list; fix the YAML there
        insecure: line 4, column 31 (insecure-skip-tls-verify): invalid boolean; fix the YAML there
        unnamed: line 2, column 7 (name): a value is missing; fix the YAML there
        tab: line 2, column 2: tabs disallowed within this context (block indentation); fix the YAML there
        unclosed: line 4, column 12 (token): unclosed quote; fix the YAML there
        indent: line 3, column 11 (context): mapping values are not allowed in this context; fix the YAML there
        .: it is a directory; use a file in this directory
        ~/config: no such file; ~ and $VARIABLES are not expanded here; write the full path
        missing: no such file; check the path in --kubeconfig or $KUBECONFIG
    "#]].assert_eq(&errors);
}

#[test]
fn r1_unusual_yaml_is_read_as_kubectl_does() {
    let kubeconfig = "apiVersion: v1\nkind: Config\npreferences: {}\nnew-key: {a: [1]}\ncurrent-context: 7\n\
         contexts:\n- name: 7\n  context: {cluster: 1.0, user: null, namespace: 0x10, extensions: [{name: m}]}\n\
         clusters:\n- name: 1.0\n  cluster: {server: 'http://127.0.0.1:1/k8s/clusters/c-1/', certificate-authority-data: null, x: y}\n\
         users: null\n";
    let config = Config::load(Some(&Scratch::new().write("config", kubeconfig)), None).unwrap();
    assert_eq!((config.server(), config.namespace()), ("http://127.0.0.1:1/k8s/clusters/c-1", "0x10"));
}

#[test]
fn r1_server_without_scheme_follows_client_go() {
    let server = |cluster| Scratch::new().load(cluster, "token: t").unwrap().server().to_owned();
    assert_eq!(server("server: localhost:8080"), "http://localhost:8080");
    assert_eq!(server("server: prod:6443\ninsecure-skip-tls-verify: true"), "https://prod:6443");
}

#[test]
fn r1_json_is_yaml_too() {
    let kubeconfig = r#"{"current-context":"c","contexts":[{"name":"c","context":{"cluster":"p","user":"u"}}],
            "clusters":[{"name":"p","cluster":{"server":"http://127.0.0.1:1"}}],"users":[{"name":"u","user":{"token":"t"}}]}"#;
    assert_eq!(
        Config::load(Some(&Scratch::new().write("config", kubeconfig)), None).unwrap().server(),
        "http://127.0.0.1:1"
    );
}

#[test]
fn r1_files_as_people_save_them() {
    let of = |port: u16| {
        format!(
            "current-context: c\ncontexts: [{{name: c, context: {{cluster: p}}}}]\n\
             clusters: [{{name: p, cluster: {{server: 'http://127.0.0.1:{port}'}}}}]\n"
        )
    };
    let marked = format!("\u{feff}{}", of(1).replace('\n', "\r\n"));
    let cases: [(&str, Vec<u8>); 5] = [
        ("UTF-8 with a mark", marked.clone().into()),
        ("UTF-16LE", marked.encode_utf16().flat_map(u16::to_le_bytes).collect()),
        ("UTF-16BE", marked.encode_utf16().flat_map(u16::to_be_bytes).collect()),
        ("the last key wins", (of(2) + &of(1)).into()),
        ("the first document wins", format!("---\n{}---\n{}", of(1), of(2)).into()),
    ];
    for (case, bytes) in cases {
        let config = Config::load(Some(&Scratch::new().write("config", bytes)), None);
        assert_eq!(config.map(|it| it.server().to_owned()), Ok("http://127.0.0.1:1".into()), "{case}");
    }
}

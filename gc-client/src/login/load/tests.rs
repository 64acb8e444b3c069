//! Which configuration a controller finds, and which one a kubectl plugin finds.

use expect_test::expect;
use hashbrown::HashMap;
use tempfile::TempDir;

use super::*;
use crate::login::exec::Terminal;
use crate::login::kubectl;
use crate::login::kubectl_flags::KubectlFlags;

/// A temporary directory and fake environment variables for one test.
struct World {
    root: TempDir,
    variables: HashMap<&'static str, String>,
}

impl World {
    fn new() -> World {
        World { root: TempDir::new().unwrap(), variables: HashMap::new() }
    }

    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.root.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        path
    }

    fn set(&mut self, name: &'static str, value: &str) {
        self.variables.insert(name, value.replace("ROOT", &self.root.path().display().to_string()));
    }

    fn load(&self, kubeconfig: Option<&Path>, context: Option<&str>) -> Result<Config, ConfigError> {
        let get = |name: &str| self.variables.get(name).cloned();
        let environment = Environment { get: &get, service_account: self.root.path().join("account") };
        Config::load_from(&environment, kubeconfig, context)
    }

    /// Loads the configuration, and returns its server, namespace and credential, or the error.
    fn found(&self, kubeconfig: Option<&Path>, context: Option<&str>) -> String {
        let found = match self.load(kubeconfig, context) {
            Ok(config) => {
                let credential = config.auth.read().unwrap().authorization.unwrap_or_default();
                format!("{} {:?} {}", config.server(), config.namespace(), credential.reveal_str())
            }
            Err(error) => error.to_string(),
        };
        found.replace(&self.root.path().display().to_string(), "ROOT")
    }

    fn load_like_kubectl(
        &self,
        set: impl FnOnce(&mut KubectlFlags),
        terminal: Terminal,
    ) -> Result<Config, String> {
        let get = |name: &str| self.variables.get(name).cloned();
        let environment = Environment { get: &get, service_account: self.root.path().join("account") };
        let mut flags = KubectlFlags::default();
        set(&mut flags);
        let hide_root =
            |error: ConfigError| error.to_string().replace(&self.root.path().display().to_string(), "ROOT");
        kubectl::load(&environment, &flags, terminal).map_err(hide_root)
    }

    /// Like `found`, for a kubectl plugin. The result also has the headers for impersonation.
    fn found_by_plugin(&self, set: impl FnOnce(&mut KubectlFlags)) -> String {
        let config = match self.load_like_kubectl(set, Terminal::None) {
            Ok(config) => config,
            Err(error) => return error,
        };
        let credential = config.auth.read().unwrap().authorization.unwrap_or_default();
        let headers = config.impersonate.iter().map(|(name, value)| format!(" {name}={value:?}"));
        let headers: String = headers.collect();
        format!("{} {:?} {}{headers}", config.server(), config.namespace(), credential.reveal_str())
    }

    fn enter_pod(&mut self) {
        self.write("account/token", "pod");
        self.write("account/ca.crt", &authority());
        self.write("account/namespace", "ci");
        self.set("KUBERNETES_SERVICE_HOST", "10.0.0.1");
        self.set("KUBERNETES_SERVICE_PORT", "443");
    }
}

/// A kubeconfig with one context, cluster and user, all called `name`.
fn kubeconfig(name: &str, host: &str, token: &str) -> String {
    format!(
        "current-context: {name}\ncontexts: [{{name: {name}, context: {{cluster: {name}, user: {name}, namespace: {name}}}}}]\n\
         clusters: [{{name: {name}, cluster: {{server: 'https://{host}', insecure-skip-tls-verify: true}}}}]\nusers: [{{name: {name}, user: {token}}}]\n"
    )
}

fn authority() -> String {
    let mut params = rcgen::CertificateParams::default();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem()
}

#[test]
fn r1_configuration_sources_have_an_order() {
    let mut world = World::new();
    expect!["found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and this is not a pod with a service account; set --kubeconfig FILE"]
        .assert_eq(&world.found(None, None));

    world.write("home/.kube/config", &kubeconfig("home", "home", "{token: t1}"));
    world.set("USERPROFILE", "ROOT/home");
    assert_eq!(world.found(None, None), r#"https://home "home" Bearer t1"#);
    world.set("HOME", "ROOT/home");
    assert_eq!(world.found(None, None), r#"https://home "home" Bearer t1"#);

    world.write("account/token", "t2\n");
    world.write("account/ca.crt", &authority());
    world.write("account/namespace", "kube-system");
    world.set("KUBERNETES_SERVICE_PORT", "443");
    assert_eq!(world.found(None, None), r#"https://home "home" Bearer t1"#);
    world.set("KUBERNETES_SERVICE_HOST", "fd00::1");
    assert_eq!(world.found(None, None), r#"https://[fd00::1]:443 "kube-system" Bearer t2"#);
    assert_eq!(world.found(None, Some("home")), r#"https://home "home" Bearer t1"#);
    world.set("HOME", "ROOT/missing");
    expect!["found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and --context needs one; set --kubeconfig FILE"]
        .assert_eq(&world.found(None, Some("home")));

    world.write("named", &kubeconfig("named", "named", "{token: t3}"));
    world.set("KUBECONFIG", "ROOT/named");
    assert_eq!(world.found(None, None), r#"https://named "named" Bearer t3"#);

    let explicit = world.write("explicit", &kubeconfig("explicit", "explicit", "{token: t4}"));
    assert_eq!(world.found(Some(&explicit), None), r#"https://explicit "explicit" Bearer t4"#);
}

#[test]
fn r1_several_files_are_merged_and_the_first_wins() {
    let mut world = World::new();
    world.write("one/config", &kubeconfig("a", "one", "{tokenFile: token}"));
    world.write("one/token", "of one");
    world.write("two", &kubeconfig("b", "two", "{token: t2}"));
    world.write("three", &kubeconfig("a", "three", "{token: t3}"));
    world.set("KUBECONFIG", "ROOT/missing:ROOT/one/config::ROOT/two:ROOT/three");
    assert_eq!(world.found(None, None), r#"https://one "a" Bearer of one"#);
    assert_eq!(world.found(None, Some("b")), r#"https://two "b" Bearer t2"#);
    expect![[r#"ROOT/missing, ROOT/one/config, ROOT/two, ROOT/three: --context: there is no context "c"; the file defines the contexts a, b"#]]
        .assert_eq(&world.found(None, Some("c")));
}

#[test]
fn r7_kubeconfig_variable_with_only_missing_files() {
    let mut world = World::new();
    world.set("KUBECONFIG", "ROOT/a:ROOT/b");
    expect!["ROOT/a, ROOT/b: none of these files exists; correct $KUBECONFIG, or set --kubeconfig FILE"]
        .assert_eq(&world.found(None, None));
    world.set("KUBECONFIG", "ROOT/a");
    expect!["ROOT/a: no such file; check the path in --kubeconfig or $KUBECONFIG"]
        .assert_eq(&world.found(None, None));
}

#[test]
fn r7_kubeconfig_given_as_path_is_not_shown() {
    use base64::Engine;

    let mut world = World::new();
    let yaml = format!("apiVersion: v1\n{}", kubeconfig("a", "a", "{token: s3cr3t}"));
    let json = r#"{"users":[{"user":{"token":"s3cr3t"}}]}"#;
    let encoded = |text: &str| base64::prelude::BASE64_STANDARD.encode(text);
    for contents in [&yaml, &yaml.replace('\n', " "), json, &encoded(&yaml), &encoded(json)] {
        world.set("KUBECONFIG", contents);
        expect!["the environment: $KUBECONFIG: it has the contents of a file instead of its path; write the contents to a file, and use the path of this file"]
            .assert_eq(&world.found(None, None));
        expect!["the command line: --kubeconfig: it has the contents of a file instead of its path; write the contents to a file, and use the path of this file"]
            .assert_eq(&world.found(Some(Path::new(contents)), None));
    }
}

#[test]
fn r7_incomplete_service_account_is_explained() {
    let mut world = World::new();
    world.set("KUBERNETES_SERVICE_HOST", "10.0.0.1");
    world.write("account/token", "t");
    expect!["in-cluster configuration: $KUBERNETES_SERVICE_PORT: it is not set; it is set in every pod; outside of a cluster, set --kubeconfig FILE"]
        .assert_eq(&world.found(None, None));
    world.set("KUBERNETES_SERVICE_PORT", "443");
    expect!["the pod's service account: ca.crt: ROOT/account/ca.crt: no such file; check the path"]
        .assert_eq(&world.found(None, None));
    world.write("account/ca.crt", "nonsense");
    expect!["the pod's service account: ca.crt: it contains no certificate; use certificates in PEM, which begin with -----BEGIN CERTIFICATE-----"].assert_eq(&world.found(None, None));
    world.write("account/ca.crt", &authority());
    world.write("account/token", "");
    expect!["the pod's service account: token: ROOT/account/token is empty; write a token to this file"]
        .assert_eq(&world.found(None, None));
}

#[test]
fn r1_proxy_variables_do_not_apply_in_cluster() {
    let mut world = World::new();
    world.set("HTTPS_PROXY", "http://proxy:3128");
    world.set("HTTP_PROXY", "http://proxy:3128");
    let file = world.write("config", &kubeconfig("a", "prod.example", "{}"));
    let proxy = |config: Config| config.proxy().unwrap().map(|proxy| proxy.host().to_owned());
    assert_eq!(proxy(world.load(Some(&file), None).unwrap()), Some("proxy".into()));
    let location = world.load(Some(&file), None).unwrap().proxy_place();
    assert_eq!(location.as_deref(), Some("proxy:3128 (the environment: $HTTPS_PROXY)"));
    world.set("NO_PROXY", "example");
    assert_eq!(proxy(world.load(Some(&file), None).unwrap()), None);
    world.write("account/token", "t");
    world.write("account/ca.crt", &authority());
    world.set("KUBERNETES_SERVICE_HOST", "10.0.0.1");
    world.set("KUBERNETES_SERVICE_PORT", "443");
    world.set("NO_PROXY", "");
    assert_eq!(proxy(world.load(None, None).unwrap()), None);
}

#[test]
fn x9_plugin_prefers_the_kubeconfig_to_the_pod() {
    let mut world = World::new();
    world.set("HOME", "ROOT/home");
    expect![
        "found no kubeconfig: there is no file ROOT/home/.kube/config; set $KUBECONFIG, or --kubeconfig FILE"
    ]
    .assert_eq(&world.found_by_plugin(|_| {}));
    world.enter_pod();
    assert_eq!(world.found_by_plugin(|_| {}), r#"https://10.0.0.1:443 "ci" Bearer pod"#);
    let as_other = |flags: &mut KubectlFlags| (flags.token, flags.as_user) = ("t".into(), "jane".into());
    assert_eq!(
        world.found_by_plugin(as_other),
        r#"https://10.0.0.1:443 "ci" Bearer t impersonate-user="jane""#
    );
    // The pod's token must not go to another server.
    let elsewhere = |flags: &mut KubectlFlags| {
        (flags.server, flags.insecure_skip_tls_verify) = ("https://other".into(), true);
    };
    assert_eq!(world.found_by_plugin(elsewhere), r#"https://other "ci" "#);

    let file = kubeconfig("home", "home", "{token: t1}");
    world.write("home/.kube/config", &file);
    assert_eq!(world.found_by_plugin(|_| {}), r#"https://home "home" Bearer t1"#);
    assert_eq!(
        world.found(None, None),
        r#"https://10.0.0.1:443 "ci" Bearer pod"#,
        "a controller keeps its order"
    );

    world.write("home/.kube/config", &file.replace(", namespace: home", ""));
    assert_eq!(world.found_by_plugin(|_| {}), r#"https://home "ci" Bearer t1"#);
    world.set("POD_NAMESPACE", "shop");
    assert_eq!(world.found_by_plugin(|_| {}), r#"https://home "shop" Bearer t1"#);

    world.write("home/.kube/config", &file.replace("current-context: home", ""));
    assert_eq!(world.found_by_plugin(|_| {}), r#"https://10.0.0.1:443 "shop" Bearer pod"#);
    world.write("home/.kube/config", &file.replace("cluster: home,", "cluster: gone,"));
    expect![[r#"ROOT/home/.kube/config: contexts[home].context.cluster: there is no cluster "gone"; the file defines the clusters home"#]]
        .assert_eq(&world.found_by_plugin(|_| {}));
}

#[test]
fn x9_flags_override_the_kubeconfig() {
    let mut world = World::new();
    world.write(
        "a",
        &kubeconfig("a", "one", "{token: t1, as: joe, as-groups: [x], as-user-extra: {k: [v], l: [w]}}"),
    );
    world.write("b", &kubeconfig("b", "two", "{token: t2}"));
    world.set("KUBECONFIG", "ROOT/b:ROOT/a");
    let cases: [fn(&mut KubectlFlags); 12] = [
        |_| {},
        |flags| flags.cluster = "a".into(),
        |flags| flags.user = "a".into(),
        |flags| flags.server = "https://three".into(),
        |flags| flags.server = "http://127.0.0.1:8001".into(),
        |flags| flags.token = "t3".into(),
        |flags| (flags.context, flags.as_groups) = ("a".into(), vec!["y".into(), "z".into()]),
        |flags| (flags.context, flags.as_user_extra) = ("a".into(), vec![("k".into(), "u".into())]),
        |flags| flags.as_groups = vec!["y".into()],
        |flags| flags.user = "c".into(),
        |flags| flags.certificate_authority = "missing.crt".into(),
        |flags| flags.token = "a\nb".into(),
    ];
    expect![[r#"
        https://two "b" Bearer t2
        https://one "b" Bearer t2
        https://two "b" Bearer t1 impersonate-user="joe" impersonate-group="x" impersonate-extra-k="v" impersonate-extra-l="w"
        https://three "b" Bearer t2
        http://127.0.0.1:8001 "b" 
        https://two "b" Bearer t3
        https://one "a" Bearer t1 impersonate-user="joe" impersonate-group="y" impersonate-group="z" impersonate-extra-k="v" impersonate-extra-l="w"
        https://one "a" Bearer t1 impersonate-user="joe" impersonate-group="x" impersonate-extra-k="u" impersonate-extra-l="w"
        the command line: --as: it is not set, but other fields of impersonation are; set it to the name of a user
        the command line: --user: there is no user "c"; the file defines the users b, a
        the command line: --certificate-authority: missing.crt: no such file; check the path
        the command line: --token: an HTTP header cannot contain the token; write the token on one line, without control characters
    "#]].assert_eq(&cases.map(|set| world.found_by_plugin(set) + "\n").concat());
}

#[test]
fn x9_plugin_refuses_two_clusters_of_one_name() {
    let mut world = World::new();
    let file = kubeconfig("a", "one", "{}")
        .replace("clusters: [", "clusters: [{name: a, cluster: {server: 'http://two'}}, ");
    world.write("config", &file);
    world.set("KUBECONFIG", "ROOT/config");
    expect![[r#"ROOT/config: clusters: there are two clusters "a"; remove or rename one of them"#]]
        .assert_eq(&world.found_by_plugin(|_| {}));
}

#[test]
fn r2_only_loopback_gets_credentials_without_tls() {
    let mut world = World::new();
    world.set("KUBECONFIG", "ROOT/config");
    world.write("config", &kubeconfig("a", "prod", "{token: t}").replace("https", "http"));
    assert_eq!(world.found(None, None), r#"http://prod "a" "#);
    world.write("config", &kubeconfig("a", "localhost", "{token: t}").replace("https", "http"));
    assert_eq!(world.found(None, None), r#"http://localhost "a" Bearer t"#);
    assert_eq!(world.found_by_plugin(|_| {}), r#"http://localhost "a" "#);
}

/// A kubeconfig whose user has the exec plugin `/bin/sh`.
fn with_exec_plugin(interactive_mode: &str) -> String {
    let exec = "command: /bin/sh, apiVersion: client.authentication.k8s.io/v1";
    kubeconfig("a", "a", &format!("{{exec: {{{exec}, interactiveMode: {interactive_mode}}}}}"))
}

#[test]
fn x9_interactive_mode_decides_about_the_terminal() {
    let mut world = World::new();
    world.set("KUBECONFIG", "ROOT/config");
    let terminal_of = |mode, terminal| {
        world.write("config", &with_exec_plugin(mode));
        match world.load_like_kubectl(|_| {}, terminal).ok()?.auth {
            Auth::Exec(plugin) => Some(plugin.terminal),
            _ => None,
        }
    };
    let all = [Terminal::None, Terminal::Output, Terminal::Input];
    assert_eq!(all.map(|it| terminal_of("IfAvailable", it)), all.map(Some));
    assert_eq!(all.map(|it| terminal_of("Never", it)), [all[0], all[1], all[1]].map(Some));
    assert_eq!(all.map(|it| terminal_of("Always", it)), [None, None, Some(all[2])]);
}

#[test]
fn x9_kuberc_decides_which_exec_plugins_run() {
    let mut world = World::new();
    world.set("HOME", "ROOT");
    world.write(".kube/config", &with_exec_plugin("Never"));
    let outcome = |world: &World, policy: &str| {
        let head = "apiVersion: kubectl.config.k8s.io/v1beta1\nkind: Preference";
        world.write(".kube/kuberc", &format!("{head}\ncredentialPluginPolicy: {policy}\n"));
        world.load_like_kubectl(|_| {}, Terminal::None).err().unwrap_or_else(|| "allowed".into()) + "\n"
    };
    let policies = [
        "AllowAll",
        "DenyAll",
        "Allowlist\ncredentialPluginAllowlist: [{command: other}, {command: /bin/sh}]",
        "Allowlist\ncredentialPluginAllowlist: [{name: /bin/sh}]",
        "Allowlist\ncredentialPluginAllowlist: [{command: /bin/cat}]",
        "Allowlist",
        "''\ncredentialPluginAllowlist: [{command: other}]",
        "denyall",
    ];
    expect![[r#"
        allowed
        ROOT/.kube/kuberc: credentialPluginPolicy: the exec plugin /bin/sh is not allowed; change the policy DenyAll if you trust the plugin
        allowed
        allowed
        ROOT/.kube/kuberc: credentialPluginPolicy: the exec plugin /bin/sh is not allowed; add it to credentialPluginAllowlist if you trust it
        ROOT/.kube/kuberc: credentialPluginPolicy: the exec plugin /bin/sh is not allowed; add it to credentialPluginAllowlist if you trust it
        ROOT/.kube/kuberc: credentialPluginPolicy: it is not Allowlist, but there is an allowlist; set it to Allowlist
        ROOT/.kube/kuberc: credentialPluginPolicy: "denyall" is no policy; use AllowAll, DenyAll or Allowlist
    "#]].assert_eq(&policies.map(|policy| outcome(&world, policy)).concat());
    world.set("KUBERC", "off");
    assert_eq!(outcome(&world, "DenyAll"), "allowed\n");
    world.set("KUBERC", "ROOT/missing");
    assert_eq!(
        outcome(&world, "AllowAll"),
        "ROOT/missing: no such file; check the path in --kuberc or $KUBERC\n"
    );
}

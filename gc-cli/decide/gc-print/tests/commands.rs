//! Commands as lines for a shell.

use gc_print::{Command, Renderer};
use gc_volumes::Advice;

fn prod() -> Renderer {
    Renderer::new("kubectl cascade").with_flag("context", "prod").with_flag("server", "")
}

#[test]
fn each_program_gets_the_cluster() {
    let get = Command::kubectl("get pv");
    let cases = [
        (
            get.clone().words(["-o", "yaml"]).piped_to(Command::plugin("restore -f -")),
            "kubectl get pv -o yaml --context=prod | kubectl cascade restore -f - --context=prod",
        ),
        (get.clone().writing_to("a"), "kubectl get pv --context=prod > a"),
        (get.clone().select_cluster().flag("a", "b"), "kubectl get pv --context=prod --a=b"),
        (Command::plugin("undo").for_other_user(), "kubectl cascade undo"),
        (Command::local("echo").output_of(get), "echo $(kubectl get pv --context=prod)"),
        (Command::kubectl("exec a").running("sh"), "kubectl exec a --context=prod -- sh"),
    ];
    for (command, line) in cases {
        assert_eq!(prod().line(&command), line);
    }
}

#[test]
fn helm_gets_its_own_flags() {
    let renderer = prod().with_flag("server", "https://a").with_flag("kubeconfig", "b");
    assert_eq!(
        renderer.line(&Command::helm("list")),
        "helm list --kube-context=prod --kube-apiserver=https://a --kubeconfig=b"
    );
}

#[test]
fn helm_never_falls_back_to_another_cluster() {
    for renderer in [prod(), Renderer::default()] {
        let line = renderer.with_flag("cluster", "x").line(&Command::helm("list"));
        assert_eq!(line, "helm list --kube-context=CONTEXT_OF_CLUSTER_x");
    }
}

#[cfg(unix)]
#[test]
fn values_stay_text() {
    let renderer = Renderer::default().with_flag("context", "it's --server=a").with_flag("server", "b");
    let line = renderer.line(&Command::helm("status").words(["$(id)", ""]));
    assert_eq!(line, r"helm status '$(id)' '' --kube-context='it'\''s --server=a' --kube-apiserver=b");
}

#[test]
fn only_commands_that_do_the_same_merge() {
    let mut commands = Vec::new();
    for (name, namespace) in [("b", "x"), ("c", "y"), ("a", "x"), ("a", "x")] {
        Command::kubectl("delete pod").mergeable(name).namespace(namespace).add_to(&mut commands);
    }
    let lines: Vec<String> = commands.iter().map(Command::to_string).collect();
    assert_eq!(lines, ["kubectl delete pod a b -n x", "kubectl delete pod c -n y"]);
}

#[test]
fn volume_commands_match_those_of_the_daemon() {
    for advice in [Advice::Retain, Advice::RetainAndPrint, Advice::Free] {
        assert_eq!(Command::patch_volumes(&["a"], &advice).to_string(), advice.command(&["a"]));
    }
}

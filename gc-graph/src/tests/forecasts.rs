//! Tests of the questions that tools ask: dangling references, what goes with some objects, and the ends of a chain.

use expect_test::expect;

use super::world;
use crate::{BLOCKING_CHAIN_LIMIT, Graph, Observation, OwnerReferenceRef, SourceId, Uid, edges_read};

fn deleted_with_all(graph: &Graph, uids: &[&str]) -> String {
    let uids: Vec<Uid> = uids.iter().map(|uid| Uid::new(uid)).collect();
    let mut names: Vec<&str> = graph.deleted_with_all(&uids).iter().map(|node| node.name()).collect();
    names.sort_unstable();
    names.join(" ")
}

fn dangling(graph: &Graph) -> String {
    graph.dangling_references().map(|it| format!("{it}\n")).collect()
}

#[test]
fn g11_each_dangling_reference_has_its_reason() {
    let graph = world(
        "deploy/o @ns
        node/n
        cm/gone @ns
        ns/two
        project.project.openshift.io/v1/two uid=two
        cm/fine @ns owners=[deploy/o, deployment.apps/v1beta1/o#o, node/n, project.project.openshift.io/v1/two#two]
        cm/a @ns owners=[cm/gone, cm/unseen, cm/none#]
        cm/b @ns owners=[cm/o#o, deployment.extensions/v1beta1/o#o, deploy/x#o, cm/other-name#gone]
        cm/c @other owners=[deploy/o#o]
        node/d owners=[deploy/o#o]
        cm/e @ns owners=[cm/missing]
        vdelete cm/missing @ns
        cm/e @ns owners=[cm/renamed#missing]
        delete cm/gone @ns",
    );
    expect![[r#"
        ConfigMap.v1 ns/a (a) refers to ConfigMap.v1 gone (gone): the owner does not exist
        ConfigMap.v1 ns/a (a) refers to ConfigMap.v1 unseen (unseen): the owner is not in the graph, but may exist
        ConfigMap.v1 ns/a (a) refers to ConfigMap.v1 none (): the reference has no UID
        ConfigMap.v1 ns/b (b) refers to ConfigMap.v1 o (o): the kind or API group differs from that of Deployment.apps/v1 ns/o (o)
        ConfigMap.v1 ns/b (b) refers to Deployment.extensions/v1beta1 o (o): the kind or API group differs from that of Deployment.apps/v1 ns/o (o)
        ConfigMap.v1 ns/b (b) refers to Deployment.apps/v1 x (o): the name differs from that of Deployment.apps/v1 ns/o (o)
        ConfigMap.v1 ns/b (b) refers to ConfigMap.v1 other-name (gone): the owner does not exist
        ConfigMap.v1 other/c (c) refers to Deployment.apps/v1 o (o): Deployment.apps/v1 ns/o (o) is in another namespace
        Node.v1 d (d) refers to Deployment.apps/v1 o (o): Deployment.apps/v1 ns/o (o) cannot own a cluster-scoped object
        ConfigMap.v1 ns/e (e) refers to ConfigMap.v1 renamed (missing): the owner is not in the graph, but may exist
    "#]].assert_eq(&dangling(&graph));
    assert_eq!(graph.kept_by(&"fine".into()).len(), 3);
}

#[test]
fn g11_reference_with_only_a_uid_shows_as_dangling() {
    let owner = Observation::new(SourceId(0), "apps/v1", "Deployment", "ns", "web", "o");
    let dependent = Observation::new(SourceId(1), "v1", "Secret", "ns", "key", "d");
    let only_uid = OwnerReferenceRef { uid: "o", ..OwnerReferenceRef::default() };
    for (reference, dangling_len, keepers_len) in [(only_uid, 1, 0), (owner.as_owner(), 0, 1)] {
        let mut graph = Graph::new();
        graph.observe(&owner, &mut Vec::new());
        graph.observe(&Observation { owner_references: &[reference], ..dependent }, &mut Vec::new());
        assert_eq!(graph.dangling_references().count(), dangling_len);
        assert_eq!(graph.kept_by(&"d".into()).len(), keepers_len);
    }
}

#[test]
fn g11_deleted_with_stops_at_an_orphaning_dependent() {
    let graph = world(
        "cm/o @ns
        cm/orphaning @ns owners=[cm/o] finalizers=[orphan] deleting
        cm/orphaned @ns owners=[cm/orphaning]",
    );
    assert_eq!(deleted_with_all(&graph, &["o"]), "orphaning");
    assert_eq!(deleted_with_all(&graph, &["o", "orphaning"]), "");
}

#[test]
fn g11_deleted_with_does_not_count_on_a_terminating_owner() {
    let graph = world("cm/a @ns\ncm/b @ns finalizers=[x] deleting\ncm/shared @ns owners=[cm/a, cm/b]");
    assert_eq!(deleted_with_all(&graph, &["a"]), "shared");
    assert_eq!(deleted_with_all(&graph, &["b"]), "");
}

#[test]
fn g11_objects_that_go_together_take_what_they_share() {
    let graph = world(
        "cm/a @ns
        cm/b @ns owners=[cm/a]
        cm/c @ns
        cm/elsewhere @other
        cm/shared @ns owners=[cm/c, cm/b]
        cm/below @ns owners=[cm/shared]
        cm/own @other owners=[cm/elsewhere]
        cm/foreign @other owners=[cm/a#a]",
    );
    assert_eq!(deleted_with_all(&graph, &["a"]), "b");
    assert_eq!(deleted_with_all(&graph, &["c", "a", "a", "unknown"]), "b below shared");
    assert_eq!(deleted_with_all(&graph, &["elsewhere", "b", "a"]), "own");
}

#[test]
fn g11_deleted_with_reads_each_reference_a_few_times() {
    const OWNERS: usize = 500;
    let middle: String = (0..OWNERS).map(|at| format!("cm/m{at} @ns owners=[cm/o]\n")).collect();
    let forward: Vec<String> = (0..OWNERS).map(|at| format!("cm/m{at}")).collect();
    let backward: Vec<String> = forward.iter().rev().cloned().collect();
    for (owners, last, len) in
        [(&forward, "", OWNERS + 1), (&backward, "", OWNERS + 1), (&forward, ", cm/k", OWNERS)]
    {
        let graph =
            world(&format!("cm/o @ns\ncm/k @ns\n{middle}cm/shared @ns owners=[{}{last}]", owners.join(", ")));
        let before = edges_read();
        assert_eq!(graph.deleted_with(&"o".into()).len(), len);
        assert!(edges_read() - before < 40 * OWNERS as u64, "{}", edges_read() - before);
    }
}

#[test]
fn g11_chain_says_what_each_end_waits_for() {
    let graph = world(
        "cm/o @ns finalizers=[foreground] deleting
        cm/held @ns owners=[cm/o!] finalizers=[example.com/backup] deleting
        cm/idle @ns owners=[cm/o!, cm/unseen]
        cm/orphaning @ns owners=[cm/o!] finalizers=[orphan] deleting
        cm/done @ns owners=[cm/o!] finalizers=[foreground] deleting",
    );
    let chains = format!("{}{}", graph.blocking_chain(&"o".into()), graph.blocking_chain(&"unseen".into()));
    expect![[r#"
        ConfigMap.v1 ns/o (o)
        ConfigMap.v1 ns/held (held) blocks ConfigMap o: it waits for a finalizer or its grace period
        ConfigMap.v1 ns/idle (idle) blocks ConfigMap o: it is not being deleted
        ConfigMap.v1 ns/orphaning (orphaning) blocks ConfigMap o: it waits for the finalizer orphan
        ConfigMap.v1 ns/done (done) blocks ConfigMap o: it is being deleted, and no dependent blocks it
        ConfigMap.v1 ns/unseen (unseen): it is known only from owner references
    "#]]
    .assert_eq(&chains);
}

#[test]
fn g11_chain_does_not_end_at_its_limit() {
    let links = (1..=BLOCKING_CHAIN_LIMIT)
        .map(|at| format!("cm/{at} @ns owners=[cm/{}!] finalizers=[foreground] deleting\n", at - 1));
    let graph = world(&format!("cm/0 @ns finalizers=[foreground] deleting\n{}", links.collect::<String>()));
    let chain = graph.blocking_chain(&"0".into());
    assert!(chain.truncated && chain.steps.iter().all(|step| !step.is_end));
}

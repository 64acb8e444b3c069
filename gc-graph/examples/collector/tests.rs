use std::cell::Cell;

use gc_graph::Coordinate;

use crate::collector::{Api, DeleteOptions, Event, Failure, Object, Resource, run};
use crate::server::{SOURCE, Server, config_map};

const NOTHING: [&str; 0] = [];
const CHILD: [&str; 1] = ["child with Background"];

/// A server that calls `before_read` before each read of the object `owner`.
struct Intercepted<'a, F> {
    server: &'a Server,
    before_read: F,
}

impl<F: Fn(&Server) -> Result<(), Failure>> Api for Intercepted<'_, F> {
    fn resource(&self, api_version: &str, kind: &str) -> Option<Resource> {
        self.server.resource(api_version, kind)
    }

    fn get(&self, at: &Coordinate) -> Result<Object, Failure> {
        if at.name == "owner" {
            (self.before_read)(self.server)?;
        }
        self.server.get(at)
    }

    fn delete(&self, at: &Coordinate, options: &DeleteOptions<'_>) -> Result<(), Failure> {
        self.server.delete(at, options)
    }
}

fn deletions(objects: &[Object]) -> Vec<String> {
    let server = Server::new(objects);
    run(&server, server.watch());
    server.deletions.take()
}

/// Deletes the owner of `child`. The collector reads the owner between its read and its DELETE of `child`.
fn delete_owner(before_read: impl Fn(&Server) -> Result<(), Failure>) -> Vec<String> {
    let server = Server::new(&[config_map("owner", &[]), config_map("child", &["owner"])]);
    let owner = server.objects.borrow_mut().remove(0);
    server.events.borrow_mut().extend([Event::Deleted(SOURCE, owner), Event::Retry]);
    run(&Intercepted { server: &server, before_read }, server.watch());
    server.deletions.take()
}

fn node(name: &str, owners: &[&str]) -> Object {
    let mut node = config_map(name, owners);
    node.at.kind = "Node".into();
    node.at.namespace.clear();
    node
}

#[test]
fn cascade_spares_objects_with_a_live_owner() {
    assert_eq!(crate::collect_cascade(), ["child with Background", "grandchild with Background"]);
}

#[test]
fn owner_missing_from_the_graph_keeps_dependents() {
    let child = config_map("child", &["owner"]);
    let server = Server::new(&[child.clone(), config_map("owner", &[])]);
    let wrong_list = [Event::ListStarted(SOURCE), Event::Applied(SOURCE, child), Event::ListDone(SOURCE)];
    run(&server, server.watch().chain(wrong_list));
    assert_eq!(server.deletions.take(), NOTHING);
}

#[test]
fn only_another_uid_replaces_an_owner() {
    let mut objects = [config_map("owner", &[]), config_map("child", &["owner"])];
    objects[0].at.uid = "new".into();
    assert_eq!(deletions(&objects), CHILD);
    objects[0].at.uid = "".into();
    assert_eq!(deletions(&objects), NOTHING);
}

#[test]
fn other_failures_prove_no_absence() {
    for fields in [
        ["", "", ""],
        ["NotFound", "configmaps", ""],
        ["NotFound", "namespaces", "owner"],
        ["Forbidden", "configmaps", "owner"],
    ] {
        let [reason, details_kind, details_name] = fields.map(String::from);
        let failure = Failure { reason, details_kind, details_name };
        assert_eq!(delete_owner(|_| Err(failure.clone())), NOTHING, "{failure:?}");
    }
}

#[test]
fn failed_read_is_retried() {
    let failure = Cell::new(Some(Failure::default()));
    assert_eq!(delete_owner(|_| failure.take().map_or(Ok(()), Err)), CHILD);
}

#[test]
fn change_before_the_delete_is_decided_again() {
    let updated = |owners| Object { resource_version: "2".into(), ..config_map("child", owners) };
    let mut replaced = config_map("child", &[]);
    replaced.at.uid = "new".into();
    for (child, expected) in [(updated(&[]), 0), (replaced, 0), (updated(&["owner"]), 1)] {
        let deleted = delete_owner(|server| {
            server.objects.replace(vec![child.clone()]);
            Ok(())
        });
        assert_eq!(deleted.len(), expected, "{child:?}");
    }
}

#[test]
fn unresolvable_references_keep_their_objects() {
    let mut of_unserved = config_map("a", &["widget", "gone"]);
    of_unserved.owners[0].kind = "Widget".into();
    assert_eq!(deletions(&[of_unserved, config_map("b", &["x/y"]), node("c", &["namespaced"])]), NOTHING);
}

#[test]
fn cluster_scoped_owner_is_read_without_namespace() {
    let mut child = config_map("child", &["owner"]);
    child.owners[0].kind = "Node".into();
    assert_eq!(deletions(&[child.clone(), node("owner", &[])]), NOTHING);
    assert_eq!(deletions(&[child]), CHILD);
}

#[test]
fn absence_in_another_namespace_spares_valid_dependents() {
    let mut stranger = config_map("child", &["owner"]);
    stranger.at.namespace = "other".into();
    assert_eq!(deletions(&[config_map("valid", &["owner"]), stranger, config_map("owner", &[])]), CHILD);
}

#[test]
fn finalizers_decide_the_policy() {
    for (finalizer, policy) in [("orphan", "Orphan"), ("foregroundDeletion", "Foreground")] {
        let child = Object { finalizers: vec![finalizer.into()], ..config_map("child", &["gone"]) };
        assert_eq!(deletions(&[child]), [format!("child with {policy}")]);
    }
}

//! What each function does. `notation` explains the tables.

use gc_owners::{Metadata, add_finalizer, contains_finalizer, remove_finalizer};
use serde_json::{Value, json};

/// controllerutil of controller-runtime 0.24, and `IsControlledBy` and `GetControllerOf` of apimachinery, give the same
/// references and answers, and fail in the same cases.
pub const AS_CONTROLLERUTIL: &str = "
    a plain reference has no flags        |                      | set web#1                        | web#1
    it can block on request               |                      | set web#1+B                      | web#1+B
    setting it twice changes nothing      | web#1                | set web#1                        | web#1
    a new owner comes last                | db#2+CB              | set web#1                        | db#2+CB web#1
    a replaced one keeps its place        | x#7 web#1 y#8        | set web#2                        | x#7 web#2 y#8
    the version is updated                | web#1                | set apps/v2:Deployment:web#1     | apps/v2:Deployment:web#1
    so is one of the core group           | v1:Pod:p#1           | set v2:Pod:p#1                   | v2:Pod:p#1
    another group is another owner        | web#1                | set x.io/v1:Deployment:web#2     | web#1 x.io/v1:Deployment:web#2
    another kind is another owner         | web#1                | set apps/v1:DaemonSet:web#2      | web#1 apps/v1:DaemonSet:web#2
    a malformed reference names nobody    | apps/v1/x:Deployment:web#1 | set web#2                  | apps/v1/x:Deployment:web#1 web#2
    a controller becomes a plain owner    | web#1+CB             | set web#1                        | web#1
    an owner in another namespace         |                      | set web#1@b                      | OtherNamespace { owner: b, dependent: a }
    a cluster-scoped dependent            |                      | set@ web#1                       | NamespacedOwner { owner: a }
    a cluster-scoped owner                |                      | set v1:Node:n#1@                 | v1:Node:n#1
    both are cluster-scoped               |                      | set@ v1:Node:n#1@                | v1:Node:n#1
    the kind is not known                 |                      | set apps/v1::web#1               | IncompleteOwner { field: kind }
    the version is not known              |                      | set :Deployment:web#1            | IncompleteOwner { field: apiVersion }

    a controller has both flags           |                      | control web#1                    | web#1+CB
    it does not block on request          |                      | control web#1+b                  | web#1+Cb
    setting it twice changes nothing      | web#1+CB             | control web#1                    | web#1+CB
    a plain owner becomes the controller  | web#1+cb             | control web#1                    | web#1+CB
    other owners stay                     | db#2+cB              | control web#1                    | db#2+cB web#1+CB
    the owner was created again           | web#1+CB             | control web#2                    | web#2+CB
    the version is updated                | web#1+CB             | control apps/v2:Deployment:web#1 | apps/v2:Deployment:web#1+CB
    a controller with another name        | db#2+C               | control web#1                    | AlreadyControlled { kind: Deployment, name: db }
    a controller of another kind          | v1:Pod:web#2+C       | control web#1                    | AlreadyControlled { kind: Pod, name: web }
    a controller of another group         | x.io/v1:Deployment:web#1+C | control web#1              | AlreadyControlled { kind: Deployment, name: web }
    a plain owner cannot take over        | web#1 db#2+C         | control web#1                    | AlreadyControlled { kind: Deployment, name: db }
    the namespace is checked first        | db#2+C               | control web#1@b                  | OtherNamespace { owner: b, dependent: a }
    a cluster-scoped dependent            |                      | control@ web#1                   | NamespacedOwner { owner: a }

    the others keep their order           | x#7 web#1 y#8        | remove web#1                     | x#7 y#8
    a controller is removed too           | web#1+CB             | remove web#1                     |
    UID and version do not matter         | web#1                | remove apps/v2:Deployment:web#   |
    the namespace does not matter         | web#1                | remove web#1@b                   |
    there is no reference                 |                      | remove web#1                     | NotAnOwner { kind: Deployment, name: web }
    there are only others                 | db#1                 | remove web#1                     | NotAnOwner { kind: Deployment, name: web }

    only the controller is removed        | db#2 web#1+CB        | remove_controller web#1          | db#2
    the UID does not matter               | web#1+C              | remove_controller web#2          |
    there is no controller                | web#1+c              | remove_controller web#1          | NotTheController { kind: Deployment, name: web }
    another owner is the controller       | web#1 db#2+C         | remove_controller web#1          | NotTheController { kind: Deployment, name: web }
    it is no owner at all                 | db#2+C               | remove_controller web#1          | NotTheController { kind: Deployment, name: web }

    a plain owner is found                | db#2 web#1           | has web#1                        | true
    so is an earlier one of that name     | web#1                | has apps/v2:Deployment:web#2     | true
    the UID alone is not enough           | db#1                 | has web#1                        | false
    a controller is found                 | db#2 web#1+C         | has_controller                   | true
    plain owners are no controllers       | db#2 web#1+cB        | has_controller                   | false
    the controller is returned            | db#2+c web#1+C       | controller_of                    | web
    there is none to return               | db#2                 | controller_of                    | none
    the controller has this UID           | db#2 web#1+C         | is_controlled web#1              | true
    it was created again                  | web#1+C              | is_controlled web#2              | false
    it is only a plain owner              | web#1 db#2+C         | is_controlled web#1              | false
";

/// The differences that the README lists, and `is_owned_by`, which controllerutil lacks.
pub const STRICTER: &str = "
    an owner without a UID                |                      | set web#                         | IncompleteOwner { field: uid }
    it does not erase a UID               | web#1+CB             | control web#                     | IncompleteOwner { field: uid }
    an owner without a name               |                      | control #1                       | IncompleteOwner { field: name }
    a group without a version             |                      | set apps/:Deployment:web#1       | IncompleteOwner { field: apiVersion }
    a malformed version                   |                      | set a/b/c:Deployment:web#1       | IncompleteOwner { field: apiVersion }
    its own owner                         |                      | set web#self                     | OwnsItself
    its own controller                    |                      | control web#self                 | OwnsItself
    such a reference can be removed       | web#self             | remove web#self                  |
    kind and apiVersion are swapped       |                      | set Deployment:apps/v1:web#1     | InvalidType { api_version: Deployment, kind: apps/v1 }
    the same in the core group            |                      | control Pod:v1:p#1               | InvalidType { api_version: Pod, kind: v1 }
    the kind has its group                |                      | set batch/v1:Job.batch:j#1       | InvalidType { api_version: batch/v1, kind: Job.batch }
    two references become one             | web#1 x#7 web#2+C    | control web#2                    | web#2+CB x#7
    no stale reference remains            | web#2 web#1          | remove web#2                     |
    the controller is the second of two   | web#1 web#2+C        | remove_controller web#2          |
    a second controller is noticed        | web#1+C db#2+C       | control web#1                    | AlreadyControlled { kind: Deployment, name: db }
    empty UIDs are not equal              | web#+C               | is_controlled web#               | false
    a plain owner has this UID            | db#2+C web#1         | is_owned web#1                   | true
    it was created again                  | web#1                | is_owned web#2                   | false
    empty UIDs are not equal              | web#                 | is_owned web#                    | false
";

pub fn check_finalizers<M: Metadata>(parse: fn(Value) -> M) {
    // The finalizers before, whether they contain `f`, and the finalizers after adding it and after removing it.
    let cases = [
        ("", false, "f", ""),
        ("a ff", false, "a ff f", "a ff"),
        ("f", true, "f", ""),
        ("a f b", true, "a f b", "a b"),
        ("f a f", true, "f a f", "a"),
    ];
    for (before, contains, added, removed) in cases {
        let [mut adding, mut removing] = [(); 2].map(|()| {
            let mut metadata = parse(json!({}));
            metadata.set_finalizers(before.split_whitespace().map(String::from).collect());
            metadata
        });
        assert_eq!(contains_finalizer(&adding, "f"), contains, "{before}");
        assert_eq!(add_finalizer(&mut adding, "f"), !contains, "{before}");
        assert_eq!(remove_finalizer(&mut removing, "f"), contains, "{before}");
        assert_eq!([adding, removing].map(|it| it.finalizers().join(" ")), [added, removed]);
    }
}

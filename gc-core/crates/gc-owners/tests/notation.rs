//! Reads and runs a table of cases. A row is `description | references before | call | result`.
//!
//! A reference is `[API_VERSION:KIND:]NAME#UID`, by default of a Deployment in `apps/v1`. Flags follow after `+`: `C` and
//! `c` for `controller` true and false, `B` and `b` for `blockOwnerDeletion`. Owner and dependent are in the namespace
//! `a`, unless `@NAMESPACE` follows the owner or the function. The result is the references afterwards, an answer, or an
//! error. The dependent has the UID `self`.

use gc_owners::*;
use serde_json::{Value, json};

pub fn reference(text: &str) -> Reference<'_> {
    let (text, flags) = text.split_once('+').unwrap_or((text, ""));
    let (text, uid) = text.split_once('#').unwrap();
    let (api_version, kind, name) = match text.split(':').collect::<Vec<_>>()[..] {
        [api_version, kind, name] => (api_version, kind, name),
        _ => ("apps/v1", "Deployment", text),
    };
    let flag = |yes, no| flags.contains([yes, no]).then(|| flags.contains(yes));
    Reference {
        api_version,
        kind,
        name,
        uid,
        controller: flag('C', 'c'),
        block_owner_deletion: flag('B', 'b'),
    }
}

pub fn owner(text: &str) -> Owner<'_> {
    let (text, namespace) = text.split_once('@').unwrap_or((text, "a"));
    let Reference { api_version, kind, name, uid, block_owner_deletion, .. } = reference(text);
    let owner = Owner { api_version, kind, namespace, name, uid, block_owner_deletion: None };
    block_owner_deletion.map_or(owner, |blocks| owner.with_block_owner_deletion(blocks))
}

pub fn with_references<M: Metadata>(mut metadata: M, references: &str) -> M {
    metadata.set_owner_references(
        references.split_whitespace().map(reference).map(M::create_reference).collect(),
    );
    metadata
}

pub fn check<M: Metadata>(table: &str, parse: fn(Value) -> M) {
    for row in table.lines().map(str::trim).filter(|row| !row.is_empty()) {
        let [_, before, call, result] = row.split('|').map(str::trim).collect::<Vec<_>>()[..] else {
            panic!("not four columns: {row}")
        };
        let (function, argument) = call.split_once(' ').unwrap_or((call, "#"));
        let (function, namespace) = function.split_once('@').unwrap_or((function, "a"));
        let mut dependent = with_references(parse(json!({ "namespace": namespace, "uid": "self" })), before);
        let after = match run(function, &mut dependent, &owner(argument)) {
            Some(answer) => {
                assert_eq!(answer, result, "{row}");
                before
            }
            None => result,
        };
        let found: Vec<_> = dependent.owner_references().iter().map(M::borrow_reference).collect();
        assert_eq!(found, after.split_whitespace().map(reference).collect::<Vec<_>>(), "{row}");
    }
}

/// Returns the answer or the error, or `None` after a change.
fn run<M: Metadata>(function: &str, dependent: &mut M, owner: &Owner<'_>) -> Option<String> {
    let error = |result: Result<(), Error>| result.err().map(|error| format!("{error:?}").replace('"', ""));
    match function {
        "set" => error(set_owner_reference(dependent, owner)),
        "control" => error(set_controller_reference(dependent, owner)),
        "remove" => error(remove_owner_reference(dependent, owner)),
        "remove_controller" => error(remove_controller_reference(dependent, owner)),
        "has" => Some(has_owner_reference(dependent, owner).to_string()),
        "has_controller" => Some(has_controller_reference(dependent).to_string()),
        "is_owned" => Some(is_owned_by(dependent, owner).to_string()),
        "is_controlled" => Some(is_controlled_by(dependent, owner).to_string()),
        "controller_of" => {
            Some(controller_of(dependent).map_or("none", |it| M::borrow_reference(it).name).into())
        }
        _ => panic!("no function {function}"),
    }
}

//! Formats object names and lists of names for text output, and computes the digests for `--expect`.

use gc_api::Reference;
use gc_api::Target;
pub(crate) use gc_api::and_more;
pub(crate) use gc_api::printable;
use gc_graph::{Node, group_of};

/// How many names are listed if the output does not go to a terminal.
const NAMES_IN_PIPE: usize = 3;

/// The name of an object as kubectl prints it, for example `deployment.apps/web`. If the object is not in
/// `shown_namespace`, `-n NAMESPACE` is appended, so that the name can be pasted into a command.
pub(crate) fn name(
    kind: &str,
    api_version: &str,
    namespace: &str,
    name: &str,
    shown_namespace: &str,
) -> String {
    Reference::new(group_of(api_version), kind, namespace, name).shown(shown_namespace)
}

/// Like `name`, for a node of the graph.
pub(crate) fn node_name(node: Node<'_>, shown_namespace: &str) -> String {
    name(node.kind(), node.api_version(), node.namespace(), node.name(), shown_namespace)
}

/// The namespace in which the target's blockers usually are: the target itself if it is a Namespace, otherwise the
/// target's namespace. The output omits this namespace from object names.
pub(crate) fn contents_namespace(target: &Target) -> &str {
    let is_namespace = target.resource.kind == "Namespace" && target.resource.group.is_empty();
    if is_namespace { &target.name } else { &target.namespace }
}

/// Joins the first `shown_max` names, as in "a, b and 5 more".
pub(crate) fn shorten(names: Vec<&str>, shown_max: usize) -> String {
    let count = names.len();
    gc_api::list_names(names, count, shown_max)
}

/// Joins as many names as fit into `width` columns, but at least one, as in "a, b and 5 more".
pub(crate) fn fit(names: &[String], width: Option<usize>) -> String {
    let joined = |count: usize| and_more(names[..count].join(", "), names.len() - count);
    let Some(width) = width else { return joined(names.len().min(NAMES_IN_PIPE)) };
    let count = (1..=names.len().min(width)).rev().find(|count| joined(*count).chars().count() <= width);
    joined(count.unwrap_or(names.len().min(1)))
}

/// Hashes the description of a plan for `--expect`. FNV-1a gives the same result on all machines, so a digest from one
/// run can be checked in another.
pub(crate) fn digest(plan: &str) -> String {
    let hash = plan.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    format!("{hash:016x}")
}

/// "1 object", or "2 objects".
pub(crate) fn objects(count: usize) -> String {
    if count == 1 { "1 object".into() } else { format!("{count} objects") }
}

/// For example "1 disk" or "2 disks".
pub(crate) fn counted(number: usize, noun: &str) -> String {
    if number == 1 { format!("1 {noun}") } else { format!("{number} {noun}s") }
}

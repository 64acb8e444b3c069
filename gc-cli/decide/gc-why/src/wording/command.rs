//! The commands about the objects of a diagnosis.

use std::borrow::Borrow;

use gc_api::ObjectId;
pub use gc_api::shell_word;
use gc_print::{Command, Renderer};
use gc_volumes::Advice;
use serde_json::json;

/// How to print a diagnosis.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style<'a> {
    /// Whether text may have colors.
    pub has_color: bool,
    /// The end of each command, such as ` --context=prod`, so that it goes to the same cluster.
    pub cluster_flags: &'a str,
}

impl Style<'_> {
    pub(super) fn renderer(self) -> Renderer {
        Renderer::default().with_quoted_flags(self.cluster_flags)
    }

    pub(super) fn line(self, command: &Command) -> String {
        self.renderer().line(command)
    }
}

/// A command of kubectl about one object.
pub(super) fn on(words: &'static str, object: &ObjectId) -> Command {
    on_each(words, &[object])
}

/// A command of kubectl about those of `objects` that are in the namespace of the first.
pub(super) fn on_each(words: &'static str, objects: &[impl Borrow<ObjectId>]) -> Command {
    let namespace = objects.first().map_or("", |it| &it.borrow().namespace);
    let objects = objects.iter().map(Borrow::borrow).filter(|it| it.namespace == namespace);
    Command::kubectl(words).words(objects.map(|it| it.reference().type_and_name())).namespace(namespace)
}

/// Applies one JSON merge patch to those of `objects` that are in the namespace of the first.
pub(super) fn patch(objects: &[&ObjectId], patch: &str) -> Command {
    on_each("patch", objects).merge_patch(patch)
}

pub(super) fn on_volumes(volumes: &[&ObjectId], advice: &Advice) -> Command {
    let names: Vec<&str> = volumes.iter().map(|volume| volume.name.as_str()).collect();
    Command::patch_volumes(&names, advice)
}

/// Sets the finalizers in the spec of a namespace. The subresource accepts only a whole object, so kubectl patches a
/// local copy. With the resourceVersion as a precondition, it cannot put back a finalizer that has gone meanwhile.
pub(super) fn finalize(namespace: &ObjectId, version: &str, finalizers: &[String]) -> Command {
    let metadata = json!({"uid": namespace.uid, "resourceVersion": version});
    let patch = json!({"metadata": metadata, "spec": {"finalizers": finalizers}});
    let patched = on("patch --dry-run=client -o json", namespace).merge_patch(&patch.to_string());
    let path = format!("/api/v1/namespaces/{}/finalize", namespace.name);
    patched.piped_to(Command::kubectl("replace -f - --raw").word(&path))
}

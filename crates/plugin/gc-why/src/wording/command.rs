//! Commands that a user can paste into a POSIX shell.

use std::borrow::Borrow;

use gc_api::ObjectId;
pub use gc_graph::shell_word;
use gc_loss::volume::Advice;
use gc_print::Renderer;

/// How to print a diagnosis.
#[derive(Clone, Copy, Debug, Default)]
pub struct Style<'a> {
    /// Whether text may have colors.
    pub has_color: bool,
    /// The end of each command, such as ` --context=prod`, so that it goes to the same cluster.
    pub cluster_flags: &'a str,
}

/// Builds the commands of a diagnosis.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Command(gc_print::Command);

impl Command {
    /// `words` is fixed text. Text from the cluster goes through [`Command::word`].
    pub(super) fn new(words: &'static str) -> Command {
        Command(gc_print::Command::kubectl(words))
    }

    pub(super) fn helm(words: &'static str) -> Command {
        Command(gc_print::Command::helm(words))
    }

    /// The whole command. `cluster_flags` are those of kubectl.
    pub(super) fn line(&self, cluster_flags: &str) -> String {
        Renderer::default().with_quoted_flags(cluster_flags).line(&self.0)
    }

    /// A command about one object.
    pub(super) fn on(words: &'static str, object: &ObjectId) -> Command {
        Command::on_each(words, &[object])
    }

    /// A command about those of `objects` that are in the namespace of the first.
    pub(super) fn on_each(words: &'static str, objects: &[impl Borrow<ObjectId>]) -> Command {
        let namespace = objects.first().map_or("", |it| &it.borrow().namespace);
        let objects = objects.iter().map(Borrow::borrow).filter(|it| it.namespace == namespace);
        objects
            .fold(Command::new(words), |command, it| command.word(&it.reference().type_and_name()))
            .namespace(namespace)
    }

    /// Appends one argument, in quotes if the shell would interpret it.
    pub(super) fn word(self, word: &str) -> Command {
        Command(self.0.word(word))
    }

    pub(super) fn running(self, program: &'static str) -> Command {
        Command(self.0.running(program))
    }

    pub(super) fn namespace(self, namespace: &str) -> Command {
        if namespace.is_empty() { self } else { self.word("-n").word(namespace) }
    }

    /// Applies one JSON merge patch to those of `objects` that are in the namespace of the first.
    pub(super) fn patch(objects: &[&ObjectId], patch: &str) -> Command {
        Command::on_each("patch", objects).word("--type=merge").word("-p").word(patch)
    }

    pub(super) fn on_volumes(volumes: &[&ObjectId], advice: &Advice) -> Command {
        let names: Vec<&str> = volumes.iter().map(|volume| volume.name.as_str()).collect();
        Command(gc_print::Command::patch_volumes(&names, advice))
    }

    /// Appends a JSON merge patch.
    pub(super) fn merging(self, patch: &serde_json::Value) -> Command {
        self.word("--type=merge").word("-p").word(&patch.to_string())
    }
}

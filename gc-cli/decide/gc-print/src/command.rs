//! A command that the user can paste.

use std::collections::BTreeSet;

use gc_api::Reference;

use crate::flags::Renderer;

/// A program and its unquoted arguments. [`Renderer::line`] makes a command line of it.
///
/// `Display` has the flags that select the cluster only after [`Command::pinned_to`].
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Command {
    pub(crate) program: Program,
    pub(crate) arguments: Vec<Argument>,
    /// What [`Argument::Objects`] stands for.
    pub(crate) objects: BTreeSet<Argument>,
    pub(crate) end: Option<End>,
    pub(crate) is_for_other_user: bool,
    pub(crate) pinned: Option<Box<Renderer>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Program {
    Kubectl,
    Plugin,
    Helm,
    /// The first argument names it, and it gets no flags for the cluster.
    #[default]
    Other,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Argument {
    Word(String),
    Flag(&'static str, String),
    Portable(&'static str),
    OutputOf(Box<Command>),
    Objects,
    ClusterFlags,
    /// Text that another program has quoted already.
    Verbatim(String),
}

/// What has to follow the flags for the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum End {
    Exec(&'static str),
    Pipe(Box<Command>),
    File(String),
}

impl Command {
    /// A command of kubectl. `words` is fixed text, such as `get pods -A`, and is split at its spaces.
    pub fn kubectl(words: &'static str) -> Command {
        Command::new(Program::Kubectl, words)
    }

    /// A command of this plugin, under the name with which it is installed.
    pub fn plugin(words: &'static str) -> Command {
        Command::new(Program::Plugin, words)
    }

    /// A command of this plugin whose `arguments` gc-daemon has quoted already.
    pub fn plugin_with_quoted(arguments: &str) -> Command {
        Command::plugin("").with(Argument::Verbatim(arguments.into()))
    }

    /// A command of Helm.
    pub fn helm(words: &'static str) -> Command {
        Command::new(Program::Helm, words)
    }

    /// A command that does not contact the cluster. The first word is the program.
    pub fn local(words: &'static str) -> Command {
        Command::new(Program::Other, words)
    }

    fn new(program: Program, words: &'static str) -> Command {
        Command { program, ..Command::default() }.words(words.split_whitespace())
    }

    fn verbatim(start: String, end: String) -> Command {
        Command::default()
            .with(Argument::Verbatim(start))
            .with(Argument::Objects)
            .with(Argument::Verbatim(end))
    }

    fn with(mut self, argument: Argument) -> Command {
        self.arguments.push(argument);
        self
    }

    /// Appends one argument, which can be any text.
    pub fn word(self, word: &str) -> Command {
        self.with(Argument::Word(word.into()))
    }

    /// Appends one argument for each item.
    pub fn words(self, words: impl IntoIterator<Item = impl AsRef<str>>) -> Command {
        words.into_iter().fold(self, |command, word| command.word(word.as_ref()))
    }

    /// Appends `--NAME=VALUE`.
    pub fn flag(self, name: &'static str, value: &str) -> Command {
        self.with(Argument::Flag(name, value.into()))
    }

    /// Appends fixed text that means the same between the double quotes of every shell.
    pub fn portable(self, text: &'static str) -> Command {
        self.with(Argument::Portable(text))
    }

    /// Appends `-n NAMESPACE`, unless `namespace` is empty.
    pub fn namespace(self, namespace: &str) -> Command {
        if namespace.is_empty() { self } else { self.words(["-n", namespace]) }
    }

    /// Appends `TYPE/NAME` and the namespace.
    pub fn object(self, object: &Reference) -> Command {
        self.word(&object.type_and_name()).namespace(&object.namespace)
    }

    /// Appends a name, beside which [`Command::add_to`] may put others.
    pub fn mergeable(mut self, name: &str) -> Command {
        if self.objects.is_empty() {
            self.arguments.push(Argument::Objects);
        }
        self.objects.insert(Argument::Word(name.into()));
        self
    }

    /// Appends a JSON merge patch.
    pub fn merge_patch(self, patch: &str) -> Command {
        self.words(["--type=merge", "-p", patch])
    }

    /// Appends what `other` prints.
    pub fn output_of(self, other: Command) -> Command {
        self.with(Argument::OutputOf(other.into()))
    }

    /// Puts the flags for the cluster here instead of at the end, where the user may want to edit the command.
    pub fn select_cluster(self) -> Command {
        self.with(Argument::ClusterFlags)
    }

    /// Ends with the program that `kubectl exec` runs.
    pub fn running(self, program: &'static str) -> Command {
        Command { end: Some(End::Exec(program)), ..self }
    }

    /// Redirects the output to `file`.
    pub fn writing_to(self, file: &str) -> Command {
        Command { end: Some(End::File(file.into())), ..self }
    }

    /// Passes the output to `next`.
    pub fn piped_to(self, next: Command) -> Command {
        Command { end: Some(End::Pipe(next.into())), ..self }
    }

    /// Makes the command go to the cluster of `renderer`, whoever prints it.
    pub fn pinned_to(self, renderer: &Renderer) -> Command {
        Command { pinned: Some(renderer.clone().into()), ..self }
    }

    /// Leaves out the flags for the cluster, because somebody with another kubeconfig runs the command.
    pub fn for_other_user(self) -> Command {
        Command { is_for_other_user: true, ..self }
    }

    /// Adds this command to `commands`, or only its objects to one that does the same with others.
    pub fn add_to(mut self, commands: &mut Vec<Command>) {
        match commands.iter_mut().find(|other| other.differs_only_in_objects(&self)) {
            Some(other) => other.objects.append(&mut self.objects),
            None => commands.push(self),
        }
    }

    fn differs_only_in_objects(&self, other: &Command) -> bool {
        let Command { program, arguments, objects: _, end, is_for_other_user, pinned } = self;
        *program == other.program
            && *arguments == other.arguments
            && *end == other.end
            && *is_for_other_user == other.is_for_other_user
            && *pinned == other.pinned
    }
}

/// A whole command line, which is printed as it is.
impl From<String> for Command {
    fn from(line: String) -> Command {
        Command::verbatim(line, String::new())
    }
}

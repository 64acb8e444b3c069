//! The layout of `--help`: the commands by task, and for each command only the flags and formats that it has.

use clap::{Arg, Command, CommandFactory};

use super::{Args, examples};

/// Each task, with its commands. The most needed are first.
const TASKS: [(&str, &[&str]); 5] = [
    ("Finish a stuck deletion", &["why", "stuck", "wait", "release"]),
    ("Take back a deletion", &["undo", "deleted", "restore", "held"]),
    ("Delete safely", &["preview", "delete"]),
    ("Inspect and change owners", &["tree", "orphans", "lint", "adopt"]),
    ("Look at the cluster", &["ui", "jobs"]),
];

/// As in kubectl, the examples come before the flags.
const COMMAND_TEMPLATE: &str = "{about}{after-help}\n\n{usage-heading} {usage}\n\n{all-args}";

const GRAPH_FORMATS: &str = "The format: text, wide (names all objects), json, yaml, name, dot (for Graphviz) or mermaid (for Markdown)";

/// The command line of `program`, such as `kubectl gc`.
pub(crate) fn command(program: &str) -> Command {
    let root = Args::command().bin_name(program);
    let template = format!(
        "{{about}}\n\n{}{{usage-heading}} {{usage}}\n\nOptions:\n{{options}}{{after-help}}",
        tasks(&root)
    );
    // clap passes a global flag down only to the commands that have no flag with its ID.
    let globals = root.get_arguments().filter(|flag| flag.is_global_set() && !flag.is_hide_set());
    let hidden: Vec<Arg> = globals.map(|flag| flag.clone().hide(true)).collect();
    root.help_template(template)
        .mut_subcommand("preview", |preview| {
            preview.mut_subcommand("delete", |it| it.after_help(examples::PREVIEW))
        })
        .mut_subcommands(|command| lay_out(command.args(&hidden), program))
        .mut_subcommand("tree", |tree| {
            tree.mut_arg("output", |flag| flag.help(GRAPH_FORMATS).help_heading(None).hide(false))
        })
}

fn tasks(root: &Command) -> String {
    let mut text = String::new();
    for (task, names) in TASKS {
        text += &format!("{task}:\n");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            text += &format!("  {:9}{about}\n", command.get_name());
        }
        text += "\n";
    }
    text
}

fn lay_out(command: Command, program: &str) -> Command {
    let examples = command.get_after_help().map(|text| text.to_string().replace("kubectl gc", program));
    let command = match examples {
        Some(examples) => command.after_help(examples),
        None => command,
    };
    let globals =
        format!("Global options: -n, -A, -o, --context and others; `{program} --help` describes them.");
    command
        .help_template(format!("{COMMAND_TEMPLATE}\n\n{globals}"))
        .mut_subcommands(|below| lay_out(below, program))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn visible(command: &Command) -> Vec<&Command> {
        let shown = command.get_subcommands().filter(|it| !it.is_hide_set());
        shown.flat_map(|it| [vec![it], visible(it)].concat()).collect()
    }

    #[test]
    fn each_command_belongs_to_one_task() {
        let root = Args::command();
        let mut names: Vec<&str> =
            root.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name).collect();
        let mut grouped: Vec<&str> = TASKS.iter().flat_map(|(_, names)| *names).copied().collect();
        names.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(names, grouped);
    }

    #[test]
    fn each_command_has_examples_that_parse() {
        let root = command("kubectl gc");
        for page in visible(&root) {
            let text = page.get_after_help().map(ToString::to_string).unwrap_or_default();
            let examples: Vec<&str> =
                text.lines().filter_map(|it| it.trim().strip_prefix("kubectl ")).collect();
            assert!(!examples.is_empty(), "{}", page.get_name());
            for example in examples {
                let parsed = root.clone().try_get_matches_from(example.split_whitespace());
                assert!(parsed.is_ok(), "{example}: {parsed:?}");
            }
        }
    }
}

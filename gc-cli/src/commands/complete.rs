//! Shell completion. kubectl runs the script deploy/kubectl_complete-gc, which calls the hidden subcommand
//! `__complete`.

use std::io::Write;

use clap::{Arg, Args as _, Command, CommandFactory, FromArgMatches};

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::commands::Args;
use crate::output::failure::Failure;
use crate::output::progress::Indicator;
use crate::past;

const FILE_FLAGS: [&str; 5] = ["-f", "--filename", "-k", "--kustomize", "--kubeconfig"];

/// Prints the completions of the last word, followed by `:4`, the Cobra directive that disables file name completion.
pub(crate) fn complete(
    connection: &Connection,
    words: &[String],
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let (word, before) = words.split_last().map_or(("", words), |(last, before)| (last.as_str(), before));
    let args = Args::command();
    let (mut command, mut objects) = (&args, Vec::new());
    let connection_flags = Connection::augment_args(Command::new("")).no_binary_name(true);
    let (mut connection_words, mut is_flag_value) = (Vec::new(), false);
    let is_namespace = before
        .last()
        .is_some_and(|flag| ["-n", "--namespace", "--daemon-namespace"].contains(&flag.as_str()));
    // The directive 0 lets the shell complete file names.
    if before.last().is_some_and(|flag| FILE_FLAGS.contains(&flag.as_str())) {
        return Ok(writeln!(out, ":0")?);
    }
    let mut before = before.iter();
    while let Some(word) = before.next() {
        match word.as_str() {
            flag if flag.starts_with('-') => {
                let (name, has_value) = split_flag(flag);
                let is_it = |it: &&Arg| {
                    it.get_long() == Some(name)
                        || it.get_short().is_some_and(|short| name == short.to_string())
                };
                let found = args.get_arguments().chain(command.get_arguments()).find(is_it);
                let needs_value = |it: &Arg| it.get_action().takes_values() && !it.is_require_equals_set();
                let value = if !has_value && found.is_some_and(needs_value) { before.next() } else { None };
                // The last flag may still lack its value, which is the word to complete.
                let is_complete = has_value || value.is_some() || !found.is_some_and(needs_value);
                is_flag_value = !is_complete && name != "owner";
                if is_complete && connection_flags.get_arguments().any(|it| is_it(&it)) {
                    connection_words.extend([word].into_iter().chain(value));
                }
            }
            word => match command.find_subcommand(word) {
                Some(found) => command = found,
                None => objects.push(word),
            },
        }
    }
    let connection = typed_connection(connection, connection_flags, &connection_words);
    let connect = || Cluster::connect(connection.as_ref()?, Indicator::default()).ok();
    let values: Vec<String> = if is_namespace {
        connect().and_then(|it| types_or_names(&it, &["namespaces"], word, None)).unwrap_or_default()
    } else if is_flag_value {
        Vec::new()
    } else if word.starts_with('-') {
        flags(&args).chain(flags(command)).collect()
    } else if command.has_subcommands() {
        let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
        visible.map(|it| it.get_name().to_owned()).collect()
    } else if command.get_positionals().next().is_some() {
        // Ignore errors: if the cluster cannot be reached, there are simply no suggestions.
        let is_about_past =
            ["undo", "deleted"].contains(&command.get_name()) && !words.iter().any(|it| it == "--finish");
        let past = connection.as_ref().filter(|_| is_about_past);
        connect().and_then(|it| types_or_names(&it, &objects, word, past)).unwrap_or_default()
    } else {
        Vec::new()
    };
    for value in values.iter().filter(|value| value.starts_with(word)) {
        writeln!(out, "{value}")?;
    }
    writeln!(out, ":4")?;
    Ok(())
}

/// Returns the name of a flag, and whether the word contains its value, as `--context=prod` and `-nshop` do.
fn split_flag(word: &str) -> (&str, bool) {
    match word.strip_prefix("--") {
        Some(long) => long.split_once('=').map_or((long, false), |(name, _)| (name, true)),
        None => (word.get(1..2).unwrap_or_default(), word.len() > 2),
    }
}

/// Applies the flags that the user has typed so far. Returns `None` if they are invalid, so that no names of another
/// cluster are suggested.
fn typed_connection(base: &Connection, flags: Command, words: &[&String]) -> Option<Connection> {
    let mut connection = base.clone();
    let matches = flags.args_override_self(true).try_get_matches_from(words).ok()?;
    connection.update_from_arg_matches(&matches).ok()?;
    connection.drop_unused_namespace();
    connection.never_prompt = true;
    Some(connection)
}

fn flags(command: &Command) -> impl Iterator<Item = String> {
    command.get_arguments().filter_map(|it| Some(format!("--{}", it.get_long()?)))
}

/// With the connection in `past`, the names are those of deleted objects.
fn types_or_names(
    cluster: &Cluster,
    objects: &[&str],
    word: &str,
    past: Option<&Connection>,
) -> Option<Vec<String>> {
    let (kind, prefix) = match (word.split_once('/'), objects) {
        (Some((kind, _)), _) => (kind, format!("{kind}/")),
        (None, [kind, ..]) if !kind.contains('/') => (*kind, String::new()),
        (None, _) => {
            let resources = cluster.discovery.resources.iter().filter(|it| it.preferred && it.can_list);
            return Some(resources.map(ToString::to_string).collect());
        }
    };
    let resource = cluster.resource(kind)?;
    let namespace = if resource.namespaced { cluster.namespace.as_str() } else { "" };
    if let Some(connection) = past {
        let names = past::deleted_names(cluster, connection, resource, namespace);
        return Some(names.iter().map(|name| format!("{prefix}{name}")).collect());
    }
    let mut names = Vec::new();
    cluster.scan(resource, namespace, |meta| names.push(format!("{prefix}{}", meta.name))).for_advice()?;
    Some(names)
}
